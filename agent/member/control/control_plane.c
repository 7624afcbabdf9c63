/* SPDX-License-Identifier: MIT */
/* The keys that all control planes share, and the settings of this machine. */
#include "member/control/control_plane.h"

#include <errno.h>
#include <stdio.h>

#include "base/fs.h"
#include "crypto/secret.h"
#include "formats/json.h"
#include "kube/api/delivery.h"
#include "kube/assets/versions.h"
#include "kube/pki/kubeadm_certs.h"
#include "member/config/secrets.h"
#include "record/record.h"

#define PKI_DIR "/etc/kubernetes/pki"
#define CREDENTIAL_BYTES_MAX (256U * 1024U)
#define CLIENT_SECONDS 3600 /* of the client certificates that stay in memory */

/* A virtual machine may have neither UUID nor serial number. */
static const char *machine_id(const struct control_plane_config *config)
{
	const char *mac = config->role->match.mac;

	if (*config->facts->uuid)
		return config->facts->uuid;
	return *config->facts->serial || !mac ? config->facts->serial : mac;
}

struct claim control_plane_claim(const struct control_plane_config *config)
{
	return (struct claim){.machine = machine_id(config),
		.node = config->role->name,
		.address = config->address,
		.pins = &config->role->cluster.ca_cert_hashes};
}

void control_plane_say(const struct control_plane *node, const char *what)
{
	if (node->config->say)
		node->config->say(node->config->say_context, what);
}

int control_plane_check(
	const struct control_plane_config *config, const char *what, struct err *err)
{
	if (!*config->address)
		return err_set(err, E_ROLE,
			"%s needs the address that this node will always have: neither a lease nor the installed OS's network configuration tells it; add cluster.advertiseAddress to the role",
			what);
	if (config->env->initramfs && !config->facts->clock_synced)
		return err_set(err, E_NOT_YET,
			"%s needs the right time, and no NTP server has given it: name NTP servers by DHCP option 42, promenade.ntp= or the role",
			what);
	return 0;
}

static bool target_has(const struct control_plane_config *config, const char *path)
{
	return fs_exists(config->env->target_fd, path);
}

/* A role's archives may hold an earlier release's default image, and the site may have no internet access. */
static void prefer_archived(
	const struct env *env, const char *name, char image[PARAMS_IMAGE_SIZE])
{
	struct buf list CLEANUP(buf_done) = BUF_INIT;
	const char *found;

	if (*image || record_read(env->target_fd, RECORD_IMAGES "/list", &list, NULL) < 0)
		return;
	found = strstr(buf_text(&list), PATH(" " FLANNEL_REGISTRY "/%s:", name));
	if (found)
		str_copy_bytes(
			image, PARAMS_IMAGE_SIZE, found + 1, strcspn(found + 1, "\n"));
}

int control_plane_params(struct control_plane *node, struct err *err)
{
	const struct control_plane_config *config = node->config;
	struct cluster_params *params = &node->params;

	TRY(params_from_role(config->role, params, err));
	params->settings = &config->role->cluster;
	(void)str_copy(params->advertise_address, sizeof(params->advertise_address),
		config->address);
	if (!config->role->cluster.images.mirror) {
		prefer_archived(config->env, FLANNEL_NAME, params->images.flannel);
		prefer_archived(
			config->env, FLANNEL_CNI_NAME, params->images.flannel_cni);
	}
	params->ca_dirs = (struct cluster_ca_dirs){
		.etc_pki_ca_trust = target_has(config, "/etc/pki/ca-trust"),
		.etc_pki_tls_certs = target_has(config, "/etc/pki/tls/certs"),
		.etc_ca_certificates = target_has(config, "/etc/ca-certificates"),
		.usr_share_ca_certificates =
			target_has(config, "/usr/share/ca-certificates"),
		.usr_local_share_ca_certificates =
			target_has(config, "/usr/local/share/ca-certificates")};
	return params_finish(params, err);
}

int control_plane_load_keys(
	const struct env *env, struct authorities *ret, struct err *err)
{
	for (size_t i = 0; i < AUTHORITIES_PARTS; i++) {
		const struct authorities_part *part = &authorities_parts[i];
		struct buf pem CLEANUP(secret_done) = BUF_INIT;
		char path[128];
		int rc;

		(void)snprintf(path, sizeof(path), PKI_DIR "/%s", part->path);
		rc = fs_read(env->target_fd, path, CREDENTIAL_BYTES_MAX, &pem, NULL);
		if (rc < 0 ||
			authorities_part_take(ret, part, pem.bytes, pem.len, NULL) < 0)
			return err_set(err, E_EXISTS,
				"'%s' is %s. Copy it from another control plane, from the site's 'pki' directory or from a backup",
				path,
				rc == -ENOENT ? "missing"
				: rc < 0
					? "unreadable"
					: "unreadable: it is damaged, encrypted or of an unsupported type");
	}
	return 0;
}

int control_plane_keys_found(struct control_plane *node, const struct strlist *pins)
{
	struct authorities found CLEANUP(authorities_done) = {0};
	struct certificate_text ca = {.name = "pki/ca.crt"};

	if (!pins->count ||
		control_plane_load_keys(node->config->env, &found, NULL) < 0 ||
		authorities_check(&found, node->config->now, NULL) < 0)
		return 1;
	ca.pem = found.ca.certificate_pem.bytes;
	ca.len = found.ca.certificate_pem.len;
	if (certificate_pin_check(&ca, pins, NULL) < 0)
		return 1;
	node->authorities = found;
	found = (struct authorities){0};
	return 0;
}

int control_plane_read_keys(const struct buf *text, const char *from, int64_t now,
	struct authorities *ret, struct err *err)
{
	json_t *secret CLEANUP(json_done) = NULL;

	/* jansson's own message would quote the secret. */
	secret = json_loadb(buf_text(text), text->len, JSON_REJECT_DUPLICATES, NULL);
	if (!secret)
		return err_set(err, E_FORMAT,
			"the credential from %s is no JSON; the Secret that 'promenade render' wrote for this machine belongs there",
			from);
	if (kubeadm_certs_read(secret, NULL, now, ret, err) < 0)
		return err_wrap(err, "the credential from %s", from);
	return 0;
}

int control_plane_keys_delivered(struct control_plane *node, struct err *err)
{
	const struct control_plane_config *config = node->config;
	const struct role_cluster *cluster = &config->role->cluster;
	const struct delivery delivery = {.env = config->env,
		.fetch = config->fetch,
		.what = "credential",
		.url = cluster->credential_url,
		.role = config->role,
		.max = CREDENTIAL_BYTES_MAX,
		.timeout_s = cluster->timeouts.api};
	struct buf text CLEANUP(secret_done) = BUF_INIT;
	char from[256];

	TRY(delivery_get(&delivery, &text, from, sizeof(from), err));
	TRY(control_plane_read_keys(&text, from, config->now, &node->authorities, err));
	return secrets_store_delivered(config->env, &text, err);
}

/* Checks the CA against the role's pins, if it has any, and notes its pin. */
static int check_pin(struct control_plane *node, struct err *err)
{
	const struct strlist *pins = &node->config->role->cluster.ca_cert_hashes;
	const struct buf *pem = &node->authorities.ca.certificate_pem;
	const struct certificate_text ca = {pem->bytes, pem->len, "ca.crt"};
	struct certificate_info info CLEANUP(certificate_info_done) = {.ca = false};

	if (pins->count)
		TRY(certificate_pin_check(&ca, pins, err));
	TRY(certificate_read(ca.pem, ca.len, ca.name, &info, err));
	(void)str_copy(node->pin, sizeof(node->pin), info.spki_pin);
	return 0;
}

int control_plane_clients(struct control_plane *node, struct err *err)
{
	struct certificate_spec client = {.common_name = "promenade",
		.organization = "system:masters",
		.client = true,
		.not_after = node->config->now + CLIENT_SECONDS};

	TRY(check_pin(node, err));
	TRY(authority_issue(
		&node->authorities.ca, KEY_EC_P256, &client, &node->api_admin, err));
	client.organization = NULL; /* etcd has no groups */
	return authority_issue(
		&node->authorities.etcd, KEY_EC_P256, &client, &node->etcd_admin, err);
}

static struct call_config client_of(const struct authority *ca,
	const struct issued_pair *pair, const struct strlist *endpoints)
{
	return (struct call_config){.endpoints = endpoints,
		.ca_pem = ca->certificate_pem.bytes,
		.client_cert_pem = pair->certificate.bytes,
		.client_key_pem = pair->key.bytes,
		.limits = CALL_LIMITS_DEFAULT};
}

struct call_config control_plane_api_client(
	const struct control_plane *node, const struct strlist *endpoints)
{
	return client_of(&node->authorities.ca, &node->api_admin, endpoints);
}

struct call_config control_plane_etcd_client(
	const struct control_plane *node, const struct strlist *endpoints)
{
	return client_of(&node->authorities.etcd, &node->etcd_admin, endpoints);
}

void control_plane_done(struct control_plane *node)
{
	authorities_done(&node->authorities);
	strlist_done(&node->api_names);
	issued_pair_done(&node->api_admin);
	issued_pair_done(&node->etcd_admin);
}
