/* SPDX-License-Identifier: MIT */
#include "member/worker/join.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/fs.h"
#include "crypto/secret.h"
#include "formats/json.h"
#include "kube/api/api.h"
#include "kube/api/delivery.h"
#include "kube/api/enroll.h"
#include "kube/api/shared_config.h"
#include "kube/api/token.h"
#include "kube/assets/params.h"
#include "kube/pki/kubeconfig.h"
#include "member/worker/node_csr.h"
#include "member/worker/node_object.h"
#include "record/record.h"

#define CREDENTIAL_MAX (256U * 1024U)
#define CONFIG_MAX (256U * 1024U)

struct join {
	struct join_config config;
	struct strlist endpoints;
	struct identity identity;
	bool identity_is_new;
	struct api *api; /* as the node */
	unsigned int minor;
	struct buf kubelet_conf, kubelet_config, instance_config;
};

static struct identity_wanted wanted_of(const struct join_config *config)
{
	return (struct identity_wanted){.node = config->role->name,
		.pins = &config->role->cluster.ca_cert_hashes,
		.now = config->now};
}

/* Whether kubelet.conf names this cluster's endpoint and CA, and kubelet's certificate.
 */
static bool conf_fits(const struct join_config *config, const struct identity *identity)
{
	struct kubeconfig conf CLEANUP(kubeconfig_done) = {.server = NULL};
	struct buf text CLEANUP(secret_done) = BUF_INIT;

	return fs_read(config->env->target_fd, JOIN_KUBELET_CONF, CONFIG_MAX, &text,
		       NULL) == 0 &&
	       kubeconfig_read(text.bytes, text.len, JOIN_KUBELET_CONF, &conf, NULL) ==
		       0 &&
	       strcmp(conf.server, config->role->cluster.endpoint) == 0 &&
	       strcmp(conf.certificate_path, KUBECONFIG_KUBELET_PEM) == 0 &&
	       strcmp(buf_text(&conf.ca_pem), buf_text(&identity->ca)) == 0;
}

/* Reads the identity that an earlier boot left, and checks it; it stays in identity only
 * if it is good. */
static int find_earlier(const struct join_config *config, struct identity *identity,
	enum join_found *ret, char why[ERR_TEXT_MAX], struct err *err)
{
	struct identity_wanted wanted = wanted_of(config);
	struct err found = ERR_INIT;
	int rc = identity_read(config->env, identity, &found);

	if (rc == 1) {
		bool conf = fs_exists(config->env->target_fd, JOIN_KUBELET_CONF);

		*ret = conf ? JOIN_FOUND_STALE : JOIN_FOUND_NONE;
		(void)str_copy(why, ERR_TEXT_MAX,
			conf ? "kubelet.conf without certificate" : "no certificate yet");
		return 0;
	}
	if (rc == 0) {
		wanted.now = identity_time(identity, config->now);
		rc = identity_check(identity, &wanted, "kubelet's certificate", &found);
	}
	if (rc == 0) {
		*ret = JOIN_FOUND_GOOD;
		(void)snprintf(why, ERR_TEXT_MAX, "certificate of %s", wanted.node);
		return 0;
	}
	identity_done(identity);
	*ret = JOIN_FOUND_STALE;
	(void)str_copy(why, ERR_TEXT_MAX, found.text);
	if (rc == -E_TRUST || rc == -E_FORMAT || rc == -E_UNSUPPORTED)
		return 0;
	*err = found;
	return rc;
}

int join_look(const struct join_config *config, enum join_found *ret, bool *ret_conf,
	char why[ERR_TEXT_MAX], struct err *err)
{
	struct identity identity CLEANUP(identity_done) = IDENTITY_INIT;

	TRY(find_earlier(config, &identity, ret, why, err));
	*ret_conf = *ret == JOIN_FOUND_GOOD && conf_fits(config, &identity);
	return 0;
}

static struct node_object node_of(const struct join *join)
{
	const struct role *role = join->config.role;

	return (struct node_object){.name = role->name,
		.machine_uuid = join->config.facts->uuid,
		.instance = fs_exists(join->config.env->target_fd, RECORD_DISK_OWNER)
				    ? join->config.facts->instance.id
				    : "",
		.address = join->config.address,
		.labels = &role->node.kubelet.labels,
		.env = join->config.env,
		.extra_args = &role->node.kubelet.extra_args,
		.taints = &role->node.kubelet.taints,
		.cri_socket = kubelet_config_socket(&join->config.local, join->minor),
		.is_member = join->config.is_member && !join->identity_is_new,
		.now = join->config.now};
}

static int get_credential(struct join *join, struct err *err)
{
	const struct role_cluster *cluster = &join->config.role->cluster;
	const struct delivery delivery = {.env = join->config.env,
		.fetch = join->config.fetch,
		.what = "credential",
		.url = cluster->credential_url,
		.role = join->config.role,
		.max = CREDENTIAL_MAX,
		.timeout_s = cluster->timeouts.api};
	struct identity_wanted wanted = wanted_of(&join->config);
	struct buf pem CLEANUP(secret_done) = BUF_INIT;
	char from[512] = "", name[560];

	TRY((cluster->credential_group ? enroll_request : delivery_get)(
		&delivery, &pem, from, sizeof(from), err));
	(void)snprintf(name, sizeof(name), "credential of %s", from);
	TRY(identity_parse(&pem, name, &join->identity, err));
	return identity_check(&join->identity, &wanted, name, err);
}

/* A request for a certificate, while tokens are tried for it. */
struct request {
	struct join *join;
	struct node_csr csr;
};

static void request_done(struct request *request)
{
	node_csr_done(&request->csr);
}

/* Before a certificate is asked for, so that none is issued for the name of a node that
 * runs on another machine. Where tokens may not read Nodes (kubeadm:get-nodes), the node
 * itself checks this later. */
static int check_name_by_token(const struct join *join, struct api *api, struct err *err)
{
	struct node_object node = node_of(join);
	int rc = node_object_check(api, &node, err);

	return rc == -E_FORBIDDEN ? 0 : rc;
}

/* Gets the certificate with one token; what an earlier token has got stays. */
static int try_token(void *context, struct api *api, struct err *err)
{
	struct request *request = context;
	struct join *join = request->join;
	const struct role_cluster *cluster = &join->config.role->cluster;

	TRY(check_name_by_token(join, api, err));
	return node_csr_run(&request->csr, join->config.env, api,
		cluster->timeouts.certificate, &join->identity.certificates, err);
}

static int request_certificate(struct join *join, struct err *err)
{
	struct identity_wanted wanted = wanted_of(&join->config);
	struct request request CLEANUP(request_done) = {.join = join};
	const struct token_use use = {.env = join->config.env,
		.fetch = join->config.fetch,
		.role = join->config.role,
		.endpoints = &join->endpoints,
		.ca = &join->identity.ca,
		.use = try_token,
		.context = &request};

	/* kubelet's own keys are of P-256, whatever cluster.keys says. */
	TRY(node_csr_init(&request.csr, KEY_EC_P256, wanted.node, err));
	TRY(token_run(&use, err));
	TRY(key_pem(request.csr.key, &join->identity.key, err));
	return identity_check(&join->identity, &wanted, "issued certificate", err);
}

/* limits: NULL for those of the role. */
static int connect_as_node(
	struct join *join, const struct call_limits *limits, struct err *err)
{
	struct call_config call = api_config(
		&join->config.role->cluster, &join->endpoints, join->identity.ca.bytes);

	if (limits)
		call.limits = *limits;
	call.client_cert_pem = join->identity.certificates.bytes;
	call.client_key_pem = join->identity.key.bytes;
	return api_new(join->config.env, &call, &join->api, err);
}

/* Drops an identity that came with another instance's disk, unless the cluster shows that this is the same VM. */
static int check_inherited(struct join *join, enum join_found *found, struct err *err)
{
	const struct node_object node = node_of(join);
	int rc;

	TRY(connect_as_node(join, NULL, err));
	rc = node_object_is_proven(join->api, &node, err);
	api_free(&join->api);
	if (rc == 0) {
		identity_done(&join->identity);
		*found = JOIN_FOUND_STALE;
	}
	return rc < 0 ? rc : 0;
}

static int find_identity(struct join *join, struct err *err)
{
	enum join_found found;
	char why[ERR_TEXT_MAX];

	TRY(find_earlier(&join->config, &join->identity, &found, why, err));
	if (found == JOIN_FOUND_GOOD &&
		fs_exists(join->config.env->target_fd, RECORD_CLONED))
		TRY(check_inherited(join, &found, err));
	if (found == JOIN_FOUND_GOOD)
		return 0;
	join->identity_is_new = true;
	return join->config.role->cluster.token_url ? request_certificate(join, err)
						    : get_credential(join, err);
}

/* kubelet may be older than the API server but not newer
 * (kubernetes.io/releases/version-skew-policy). served: "v1.34.2". */
static int check_skew(const struct role *role, const char *served, struct err *err)
{
	unsigned int own = params_kubelet_minor(role), minor = params_minor_of(served);
	const char *version = role->cluster.version;
	bool newer = own > minor;
	char asked[64];

	if (!own || !minor ||
		(!newer && (own == minor || role->cluster.role == ROLE_NODE_WORKER)))
		return 0;
	if (version && params_minor_of(version) == own)
		(void)snprintf(asked, sizeof(asked), "cluster.version is %s", version);
	else
		(void)snprintf(asked, sizeof(asked), "the role's kubelet is 1.%u", own);
	return err_set(err, E_ROLE,
		"%s and the API server's 1.%u: %s; give the role a version of 1.%u and its kubelet%s",
		asked, minor,
		newer ? "kubelet must not be newer"
		      : "a new control plane must not be older",
		minor, newer ? ", or upgrade the control planes first" : "");
}

int join_check_version(struct env *env, const struct role *role, struct err *err)
{
	struct strlist endpoints CLEANUP(strlist_done) = STRLIST_INIT;
	struct api *api CLEANUP(api_free) = NULL;
	char served[API_VERSION_SIZE];
	struct call_config call;

	if (role->cluster.action != ROLE_CLUSTER_JOIN)
		return 0;
	TRY(api_endpoints(&role->cluster, &endpoints, err));
	call = api_config(&role->cluster, &endpoints, NULL);
	call.unverified = true;
	call.limits = (struct call_limits){.connect_ms = 3000, .request_ms = 5000};
	TRY(api_new(env, &call, &api, err));
	return api_get_version(api, served, NULL) < 0 ? 0 : check_skew(role, served, err);
}

/* The minor of kubelet: the role's, else the API server's. A node that joined before and has
 * its version from the role does not ask. */
static int find_minor(struct join *join, struct err *err)
{
	char served[API_VERSION_SIZE];

	join->minor = params_kubelet_minor(join->config.role);
	if (join->minor && !join->identity_is_new && join->config.is_member)
		return 0;
	TRY(api_get_version(join->api, served, err));
	if (!join->minor)
		join->minor = params_minor_of(served);
	if (!join->minor)
		return err_set(err, E_FORMAT,
			"'/version' of the API server names no version 1.x; give cluster.version in the role");
	return check_skew(join->config.role, served, err);
}

static int make_kubelet_config(struct join *join, struct err *err)
{
	json_t *config CLEANUP(json_done) = NULL;
	int rc;

	TRY(shared_config_kubelet(join->api, join->minor, &config, err));
	TRY(kubelet_config_write(config, join->minor, &join->config.local,
		&join->kubelet_config, &join->instance_config, err));
	rc = kubelet_config_merge(join->config.env->target_fd, JOIN_KUBELET_CONFIG,
		KUBELET_CONFIG_OF_CLUSTER, &join->kubelet_config, err);
	return rc < 0 ? rc : 0;
}

static int make_kubelet_conf(struct join *join, struct err *err)
{
	struct kubeconfig_cluster cluster = {
		.server = join->config.role->cluster.endpoint,
		.ca_pem = join->identity.ca.bytes,
		.ca_len = join->identity.ca.len,
		.minor = join->minor};

	return OOM_IF(kubeconfig_write_kubelet(&cluster, &join->kubelet_conf) < 0, err);
}

int join_begin(const struct join_config *config, struct join **ret, struct err *err)
{
	struct join *join CLEANUP(join_free) = calloc(1, sizeof(*join));
	struct node_object node;

	TRY(OOM_IF(!join, err));
	join->config = *config;
	TRY(api_endpoints(&config->role->cluster, &join->endpoints, err));
	TRY(find_identity(join, err));
	TRY(connect_as_node(join, NULL, err));
	node = node_of(join);
	if (!config->is_running)
		TRY(node_object_check(join->api, &node, err));
	TRY(find_minor(join, err));
	TRY(make_kubelet_config(join, err));
	TRY(make_kubelet_conf(join, err));
	*ret = join;
	join = NULL;
	return 0;
}

int join_check_instance(const struct join_config *config, struct err *err)
{
	const struct call_limits limits = {.connect_ms = 3000, .request_ms = 5000};
	struct join *join CLEANUP(join_free) = calloc(1, sizeof(*join));
	struct node_object node;

	TRY(OOM_IF(!join, err));
	join->config = *config;
	node = node_of(join);
	TRY(api_endpoints(&config->role->cluster, &join->endpoints, err));
	TRY(identity_read(config->env, &join->identity, err));
	TRY(connect_as_node(join, &limits, err));
	return node_object_check_instance(join->api, &node, err);
}

struct join_files join_files(const struct join *join)
{
	return (struct join_files){.identity = &join->identity,
		.identity_is_new = join->identity_is_new,
		.kubelet_conf = &join->kubelet_conf,
		.kubelet_config = &join->kubelet_config,
		.instance_config = &join->instance_config};
}

int join_register(struct join *join, struct err *err)
{
	struct node_object node = node_of(join);

	return node_object_register(join->api, &node, err);
}

void join_free(struct join **join)
{
	if (!*join)
		return;
	api_free(&(*join)->api);
	strlist_done(&(*join)->endpoints);
	identity_done(&(*join)->identity);
	buf_done(&(*join)->kubelet_conf);
	buf_done(&(*join)->kubelet_config);
	buf_done(&(*join)->instance_config);
	free(*join);
	*join = NULL;
}
