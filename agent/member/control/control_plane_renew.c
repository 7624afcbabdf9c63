/* SPDX-License-Identifier: MIT */
/* Renews the certificate files of a control plane, at a boot or for member/running/rotation.h. */
#include <stdio.h>

#include "member/control/control_plane_join.h"
#include "member/data/local_etcd.h"
#include "member/running/restart.h"
#include "record/record.h"

/* Reads the CA's pin and the API server's names that were recorded when this machine
 * became a control plane. 1: there is no record. */
static int read_record(struct control_plane *node, struct strlist *pins, struct err *err)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;

	TRY(join_record_read(node->config->env, &text, err));
	return OOM_IF(record_values(&text, "caCertHash", pins) < 0 ||
			      record_values(&text, "apiName", &node->api_names) < 0,
		err);
}

/* The role may name a version that this agent does not know, and the cluster may even run it. The
 * version decides only the layout of a kubeconfig here. */
static int read_params(struct control_plane *node, struct err *err)
{
	const struct control_plane_config *given = node->config;
	struct control_plane_config config = *given;
	struct role role = *given->role; /* borrows */
	char newest[16];
	int rc;

	(void)snprintf(newest, sizeof(newest), "1.%u.0", PARAMS_MINOR_MAX);
	if (!role.cluster.version ||
		params_init(&node->params, role.cluster.version, NULL) < 0)
		role.cluster.version = newest;
	config.role = &role;
	node->config = &config;
	rc = control_plane_params(node, err);
	node->config = given;
	node->params.settings = &given->role->cluster;
	return rc;
}

/* Fills node with the shared keys and the settings. 1: nothing can be renewed, because
 * the address, the right time, the record or the CA's key is missing. */
static int load_node(struct control_plane *node, struct err *err)
{
	const struct control_plane_config *config = node->config;
	struct strlist pins CLEANUP(strlist_done) = STRLIST_INIT;

	if (!*config->address || (config->env->initramfs && !config->facts->clock_synced))
		return 1;
	TRY(read_record(node, &pins, err));
	/* After a CA rotation only the role has the right pin. */
	if (control_plane_keys_found(node, &pins) != 0)
		TRY(control_plane_keys_found(
			node, &config->role->cluster.ca_cert_hashes));
	return read_params(node, err);
}

int control_plane_renew_look(const struct control_plane_config *config,
	struct strlist *ret_changes, struct strlist *ret_warnings, struct err *err)
{
	struct control_plane node CLEANUP(control_plane_done) = {.config = config};
	struct pki_state state;
	int rc = load_node(&node, err);

	if (rc != 0)
		return rc < 0 ? rc : 0;
	TRY(control_plane_examine(&node, &state, err));
	for (size_t i = 0; i < PKI_ENTRIES; i++)
		if (state.reason[i])
			strlist_printf(ret_changes, "renew '%s': %s", pki_entry_name(i),
				state.reason[i]);
		else if (state.is_external[i] && ret_warnings)
			strlist_printf(ret_warnings,
				"'/etc/kubernetes/%s.crt' is not from the cluster's CA, so you must renew it yourself. To get one from that CA, move it and its key to a backup directory",
				pki_entry_name(i));
	return OOM_IF(ret_changes->failed, err);
}

int control_plane_can_renew(const struct control_plane_config *config, struct err *err)
{
	struct control_plane node CLEANUP(control_plane_done) = {.config = config};
	int rc = load_node(&node, err);

	if (rc <= 0)
		return rc;
	return err_set(err, E_TRUST,
		"this machine cannot renew its certificates, because a CA or its key in '/etc/kubernetes/pki' is missing, expired or not the cluster's: check the clock and caCertHashes, and copy missing files from another control plane or from 'pki' in the site directory");
}

/* etcd loads its certificates at each handshake (cluster.md#reloading-certificates). */
static int request_restarts(const struct control_plane *node, struct err *err)
{
	static const struct {
		const char *prefix;
		enum component component;
	} users[] = {{"pki/apiserver", COMPONENT_API_SERVER},
		{"pki/front-proxy-client", COMPONENT_API_SERVER},
		{"controller-manager.conf", COMPONENT_CONTROLLER_MANAGER},
		{"scheduler.conf", COMPONENT_SCHEDULER}};
	struct pki_state state;

	TRY(control_plane_examine(node, &state, err));
	for (size_t i = 0; i < PKI_ENTRIES; i++)
		for (size_t k = 0; state.reason[i] && k < ARRAY_LEN(users); k++)
			if (str_has_prefix(pki_entry_name(i), users[k].prefix))
				TRY(restart_request(
					node->config->env, users[k].component, err));
	return 0;
}

int control_plane_renew(const struct control_plane_config *config, struct err *err)
{
	struct control_plane node CLEANUP(control_plane_done) = {.config = config};
	int rc = load_node(&node, err);

	if (rc != 0)
		return rc < 0 ? rc : 0;
	if (local_etcd_may_run(config->env))
		TRY(request_restarts(&node, err));
	return control_plane_write_pki(&node, err);
}
