/* SPDX-License-Identifier: MIT */
/* The files that a control plane has on the target, and its Node. */
#include <stdio.h>
#include <string.h>

#include "base/fs.h"
#include "base/fs_copy.h"
#include "formats/json.h"
#include "formats/url.h"
#include "kube/assets/manifests.h"
#include "kube/assets/objects.h"
#include "member/config/agreement.h"
#include "member/config/pod_settings.h"
#include "member/control/control_plane.h"
#include "member/control/join_record.h"
#include "member/worker/node_object.h"

#define KUBELET_CONFIG "/var/lib/kubelet/config.yaml"
/* During an upgrade, a certificate that is at most this old counts as renewed. */
#define JUST_RENEWED_S 3600
#define HOST_CHARACTERS                                                                  \
	"abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-.:"

/* kubeadm gave this certificate the group system:masters before 1.29, and then its
 * administrators' until the releases below (cluster.md#pki). A cluster that it made may
 * have rights for that group alone; ours has them for the user name. */
static const char *kubelet_client_group(const struct control_plane *node)
{
	static const struct {
		unsigned int minor, first_without;
	} changes[] = {{33, 12}, {34, 8}, {35, 5}, {36, 1}};
	const struct cluster_params *params = &node->params;

	if (node->config->role->cluster.action != ROLE_CLUSTER_JOIN || params->minor > 36)
		return NULL;
	if (params->minor < 29)
		return "system:masters";
	for (size_t i = 0; i < ARRAY_LEN(changes); i++)
		if (changes[i].minor == params->minor &&
			params->patch >= changes[i].first_without)
			return NULL;
	return PKI_ADMIN_GROUP;
}

static bool is_wildcard(const char *address)
{
	return strcmp(address, "0.0.0.0") == 0 || strcmp(address, "::") == 0;
}

/* Appends the hosts of a flag that has an address, a name, or URLs with commas between them. */
static void add_hosts(const json_t *pod, const char *flag, struct strlist *ret)
{
	for (const char *at = manifest_flag(pod, flag); *at; at += *at == ',') {
		const size_t len = strcspn(at, ",");
		char item[URL_SERVER_SIZE], host[URL_HOST_SIZE];

		(void)snprintf(item, sizeof(item), "%.*s", (int)len, at);
		at += len;
		if (!url_host(item, host) && !str_copy(host, sizeof(host), item))
			continue;
		if (*host && !host[strspn(host, HOST_CHARACTERS)] && !is_wildcard(host))
			strlist_add(ret, host);
	}
}

static bool serves_at(const json_t *api_server, const char *address)
{
	static const char *const flags[] = {"advertise-address", "bind-address"};

	for (size_t i = 0; i < ARRAY_LEN(flags); i++) {
		const char *value = manifest_flag(api_server, flags[i]);

		if (*value && !is_wildcard(value) && strcmp(value, address) != 0)
			return false;
	}
	return api_server != NULL;
}

static void member_done(struct pki_member *member)
{
	strlist_done(&member->api_names);
	strlist_done(&member->etcd_names);
}

/* Fills ret from the static pods; one that cannot be read adds nothing. Returns ret, or NULL for a
 * machine that is not a control plane yet. */
static const struct pki_member *read_member(
	const struct control_plane_config *config, struct pki_member *ret)
{
	const struct role_cluster *cluster = &config->role->cluster;
	json_t *api CLEANUP(json_done) = NULL, *etcd CLEANUP(json_done) = NULL;
	struct err ignored = ERR_INIT;

	if (!join_record_exists(config->env))
		return NULL;
	ret->root_fd = config->env->target_fd;
	IGNORE_RESULT(
		manifest_read(ret->root_fd, "", COMPONENT_API_SERVER, &api, &ignored));
	IGNORE_RESULT(manifest_read(ret->root_fd, "", COMPONENT_ETCD, &etcd, &ignored));
	(void)str_copy(ret->api_port, sizeof(ret->api_port), manifest_api_port(api));
	ret->serves_at_address = serves_at(api, config->address);
	add_hosts(api, "bind-address", &ret->api_names);
	add_hosts(api, "advertise-address", &ret->api_names);
	add_hosts(api, "external-hostname", &ret->api_names);
	if (*cluster->next_host)
		strlist_add(&ret->api_names, cluster->next_host);
	if (*cluster->next_address)
		strlist_add(&ret->api_names, cluster->next_address);
	add_hosts(etcd, "advertise-client-urls", &ret->etcd_names);
	add_hosts(etcd, "initial-advertise-peer-urls", &ret->etcd_names);
	if (config->renews_all || config->upgrades)
		ret->renew_before = config->now + PKI_VALID_S -
				    (config->renews_all ? 0 : JUST_RENEWED_S);
	return ret;
}

/* Borrows from node and member. */
static struct pki_spec spec_of(
	const struct control_plane *node, struct pki_member *member)
{
	const struct role_cluster *cluster = &node->config->role->cluster;

	return (struct pki_spec){.authorities = &node->authorities,
		.member = read_member(node->config, member),
		.keys = pki_key_kind(cluster->keys),
		.now = node->config->now,
		.minor = node->params.minor,
		.node = node->config->role->name,
		.address = node->params.advertise_address,
		.service_address = node->params.service_ip,
		.dns_domain = node->params.dns_domain,
		.endpoint = cluster->endpoint,
		.virtual_address = cluster->virtual_address.address,
		.api_names = &node->api_names,
		.settings = cluster,
		.kubelet_client_group = kubelet_client_group(node)};
}

int control_plane_examine(
	const struct control_plane *node, struct pki_state *ret, struct err *err)
{
	struct pki_member member CLEANUP(member_done) = {.root_fd = -1};
	const struct pki_spec spec = spec_of(node, &member);

	return pki_examine(&spec, node->config->env->target_fd, ret, err);
}

/* A component or a person may read the file as another user than root. Access for others is never
 * wider than that of a new file. */
static int renew_file(
	const struct control_plane *node, const struct pki_file *file, struct err *err)
{
	const struct env *env = node->config->env;
	struct fs_content content = {file->bytes.bytes, file->bytes.len, file->mode};
	struct stat old;

	if (fs_stat(env->target_fd, file->path, true, &old) < 0)
		return fs_replace(env->sys, env->target_fd, file->path, &content, err);
	content.mode = old.st_mode & (file->mode | S_IRGRP);
	return fs_replace_owned(
		env->sys, env->target_fd, file->path, &content, &old, err);
}

int control_plane_write_pki(const struct control_plane *node, struct err *err)
{
	struct pki_member member CLEANUP(member_done) = {.root_fd = -1};
	const struct pki_spec spec = spec_of(node, &member);
	const struct env *env = node->config->env;
	struct pki_files files CLEANUP(pki_files_done) = {.count = 0};
	struct pki_state state;

	TRY(pki_examine(&spec, env->target_fd, &state, err));
	TRY(pki_make(&spec, &state, &files, err));
	for (size_t i = 0; i < files.count; i++) {
		const struct pki_file *file = &files.items[i];

		if (*file->link)
			TRY(fs_replace_link(
				env->sys, env->target_fd, file->path, file->link, err));
		else if (spec.member)
			TRY(renew_file(node, file, err));
		else
			TRY(env_write(env, file->path, &file->bytes, file->mode, err));
	}
	return 0;
}

int control_plane_write_kubelet_config(
	const struct control_plane *node, json_t *config, struct err *err)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	struct buf instance CLEANUP(buf_done) = BUF_INIT;
	int rc;

	TRY(kubelet_config_write(
		config, node->params.minor, &node->config->local, &text, &instance, err));
	rc = kubelet_config_merge(node->config->env->target_fd, KUBELET_CONFIG,
		KUBELET_CONFIG_OF_CLUSTER, &text, err);
	if (rc < 0)
		return rc;
	TRY(env_write(node->config->env, KUBELET_CONFIG, &text, 0644, err));
	return instance.len ? env_write(node->config->env, KUBELET_INSTANCE_CONFIG,
				      &instance, 0644, err)
			    : 0;
}

int control_plane_write_first(const struct control_plane *node, struct err *err)
{
	const struct secret_source source = {node->config->env, node->config->fetch,
		node->config->role, &node->authorities};
	json_t *config CLEANUP(json_done) = NULL;

	TRY(control_plane_write_pki(node, err));
	TRY(pod_settings_write_files(&source, false, err));
	TRY(agreement_install_keys(&source, NULL, true, err));
	TRY(kubelet_config_base(&node->params, &config, err));
	return control_plane_write_kubelet_config(node, config, err);
}

/* With the modes that kubeadm gives the folder and its files. */
int control_plane_write_manifests(const struct control_plane *node, struct err *err)
{
	const struct env *env = node->config->env;

	TRY(fs_make_private(env->sys, env->target_fd, MANIFEST_DIR, err));
	for (int i = 0; i < COMPONENT_COUNT; i++) {
		struct buf text CLEANUP(buf_done) = BUF_INIT;
		char path[MANIFEST_PATH_SIZE];

		TRY(manifest_write(&node->params, (enum component)i, &text, err));
		TRY(env_write(env, manifest_path((enum component)i, false, path), &text,
			0600, err));
	}
	return 0;
}

static struct node_object object_of(const struct control_plane *node)
{
	const struct control_plane_config *config = node->config;

	return (struct node_object){.name = node->params.node_name,
		.machine_uuid = config->facts->uuid,
		.instance = "", /* member_guard.c checks whose a control plane is */
		.address = node->params.advertise_address,
		.labels = &config->role->node.kubelet.labels,
		.env = config->env,
		.extra_args = &config->role->node.kubelet.extra_args,
		.taints = &config->role->node.kubelet.taints,
		.cri_socket = kubelet_config_socket(&config->local, node->params.minor),
		.now = config->now};
}

int control_plane_check_name(
	const struct control_plane *node, struct api *api, struct err *err)
{
	const struct node_object object = object_of(node);

	return node_object_check_owner(api, &object, err);
}

int control_plane_register(
	const struct control_plane *node, struct api *api, struct err *err)
{
	const struct node_object object = object_of(node);
	json_t *marks CLEANUP(json_done) = objects_control_plane_marks(&node->params);

	TRY(OOM_IF(!marks, err));
	TRY(node_object_register(api, &object, err));
	return node_object_mark(api, object.name, marks, err);
}
