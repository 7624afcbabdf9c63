/* SPDX-License-Identifier: MIT */
/* Running the two servers of a bootstrap. Both listen on the loopback only; the addresses
 * that they write about themselves are the final ones. */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>

#include "base/fs.h"
#include "crypto/secret.h"
#include "kube/etcd/data_dir.h"
#include "member/bootstrap/bootstrap_parts.h"
#include "record/record.h"

/* The servers run with the flags of the agent's own static pods. */
#define DB_PATH ETCD_DEFAULT_DATA_DIR "/member/snap/db"
#define LOCAL_CERTIFICATE RECORD_BOOTSTRAP_WORK "/local.pem"
#define LOCAL_CERTIFICATE_SECONDS 86400
/* Before this the API server does not give up waiting for etcd or its own first objects.
 */
#define GIVES_UP_MS 15000U
#define LOOK_MS 1000U
#define STOP_SECONDS 60U /* for each server, times probe_factor */

static unsigned int stop_seconds(const struct bootstrap *bootstrap)
{
	unsigned int factor = bootstrap->node.config->role->cluster.probe_factor;

	return STOP_SECONDS * (factor ? factor : 1);
}

/* The API server's own certificate is not valid for the loopback, as with kubeadm. */
static int write_local_certificate(struct bootstrap *bootstrap, struct err *err)
{
	const struct control_plane *node = &bootstrap->node;
	const struct env *env = node->config->env;
	struct strlist addresses CLEANUP(strlist_done) = STRLIST_INIT;
	const struct certificate_spec spec = {.common_name = "kube-apiserver",
		.server = true,
		.addresses = &addresses,
		.not_after = node->config->now + LOCAL_CERTIFICATE_SECONDS};
	struct issued_pair pair CLEANUP(issued_pair_done) = {0};

	strlist_add(&addresses, node->params.localhost);
	TRY(authority_issue(&node->authorities.ca, KEY_EC_P256, &spec, &pair, err));
	TRY(OOM_IF(addresses.failed || secret_add(&pair.key, pair.certificate.bytes,
					       pair.certificate.len) < 0,
		err));
	return env_write(env, LOCAL_CERTIFICATE, &pair.key, 0600, err);
}

/* A single member waits for no votes of others. It need not sync its writes: the data of
 * a bootstrap that fails are deleted, and check_free() syncs the others at the end. */
static void hurry_etcd(const struct bootstrap *bootstrap, struct strlist *command)
{
	command_set(command, "heartbeat-interval", "10");
	command_set(command, "election-timeout", "100");
	if (bootstrap->node.params.etcd_minor >= 5)
		command_set(command, "unsafe-no-fsync", "true");
}

/* Sets the flags that differ from those of the static pod. */
static void localize_command(const struct bootstrap *bootstrap, enum component component,
	struct strlist *command)
{
	const struct cluster_params *params = &bootstrap->node.params;
	char client[80], peer[80];

	if (component == COMPONENT_ETCD) {
		(void)snprintf(
			client, sizeof(client), "https://%s:2379", params->localhost_url);
		(void)snprintf(
			peer, sizeof(peer), "https://%s:2380", params->localhost_url);
		command_set(command, "listen-client-urls", client);
		command_set(command, "listen-peer-urls", peer);
		hurry_etcd(bootstrap, command);
		return;
	}
	/* While the cache fills, the server tells its own controllers to retry in a second. */
	command_set(command, "watch-cache", "false");
	command_set(command, "bind-address", params->localhost);
	command_set(command, "tls-cert-file", LOCAL_CERTIFICATE);
	command_set(command, "tls-private-key-file", LOCAL_CERTIFICATE);
}

static int start_server(struct bootstrap *bootstrap, enum component component,
	const char *path, struct temporary **ret, struct err *err)
{
	struct strlist command CLEANUP(strlist_done) = STRLIST_INIT;
	const struct temporary_program program = {.name = component_name(component),
		.path = path,
		.command = &command,
		.node = bootstrap->node.params.node_name,
		.address = bootstrap->node.params.advertise_address};

	TRY(manifest_command(&bootstrap->node.params, component, &command, err));
	localize_command(bootstrap, component, &command);
	TRY(OOM_IF(command.failed, err));
	return temporary_start(bootstrap->node.config->env, &program, ret, err);
}

static int make_clients(struct bootstrap *bootstrap, struct err *err)
{
	const struct control_plane *node = &bootstrap->node;
	const char *host = node->params.localhost_url;
	struct call_config etcd = control_plane_etcd_client(node, &bootstrap->etcd_urls);
	struct call_config api = control_plane_api_client(node, &bootstrap->api_urls);

	strlist_printf(&bootstrap->etcd_urls, "https://%s:2379", host);
	strlist_printf(&bootstrap->api_urls, "https://%s:6443", host);
	TRY(OOM_IF(bootstrap->etcd_urls.failed || bootstrap->api_urls.failed, err));
	/* One attempt for each call: between them, the process is checked. */
	etcd.limits = (struct call_limits){.connect_ms = 5000,
		.request_ms = 10000,
		.retry_base_ms = 20,
		.retry_cap_ms = 250};
	TRY(etcd_new(node->config->env, &etcd, &bootstrap->etcd_client, err));
	/* Short pauses: nobody else asks this server. */
	api.limits.retry_base_ms = 10;
	api.limits.retry_cap_ms = 500;
	return api_new(node->config->env, &api, &bootstrap->api_client, err);
}

struct etcd_probe {
	struct etcd *etcd;
	struct etcd_status status;
};

static int probe_etcd(void *context, struct err *err)
{
	struct etcd_probe *probe = context;

	return etcd_status(probe->etcd, NULL, &probe->status, err);
}

static int wait_for_etcd(struct bootstrap *bootstrap, struct err *err)
{
	struct etcd_probe etcd = {.etcd = bootstrap->etcd_client};
	const struct temporary_probe probe = {.ready = probe_etcd,
		.context = &etcd,
		.timeout_s = bootstrap->node.config->role->cluster.timeouts.etcd};

	TRY(temporary_wait(bootstrap->etcd, &probe, err));
	return bootstrap_check_etcd(bootstrap, etcd.status.version, err);
}

/* The server makes this namespace itself, and our objects go into it. */
static int probe_namespace(void *context, struct err *err)
{
	return api_await(context, "/api/v1/namespaces/kube-system", LOOK_MS, err);
}

/* /readyz is not waited for: at each start it fails for a second and more, until the
 * server has made its own roles, priority classes and a service. Our client needs none
 * of them, because system:masters may do everything. */
static int fill_api(struct bootstrap *bootstrap, struct err *err)
{
	const struct temporary_probe probe = {.ready = probe_namespace,
		.context = bootstrap->api_client,
		.timeout_s = bootstrap->node.config->role->cluster.timeouts.api};
	int rc;

	TRY(temporary_wait(bootstrap->api_server, &probe, err));
	TRY(bootstrap_check_api_server(bootstrap, err));
	control_plane_say(&bootstrap->node, "make the cluster's objects");
	rc = bootstrap_apply_objects(bootstrap, err);
	/* Where the server has ended, its log says more than a refused connection. */
	TRY(temporary_check(bootstrap->api_server, err));
	return rc;
}

/* The server ends by itself when it has not reached etcd in 20 s or not made its first
 * objects in 30 s (storagebackend/factory/etcd3.go, storage_rbac.go). On a slow machine
 * it gets there at the next start, because what it has made is kept; kubelet would start
 * it again, too. A server that ends sooner would do so again. */
static int run_api_server(struct bootstrap *bootstrap, const char *path, struct err *err)
{
	const struct control_plane_config *config = bootstrap->node.config;
	const uint64_t end =
		config->env->now_ms() + 1000ULL * config->role->cluster.timeouts.api;

	for (;;) {
		const uint64_t began = config->env->now_ms();
		uint64_t now;
		int rc;

		TRY(start_server(bootstrap, COMPONENT_API_SERVER, path,
			&bootstrap->api_server, err));
		rc = fill_api(bootstrap, err);
		now = config->env->now_ms();
		if (rc != -E_CHILD || now - began < GIVES_UP_MS || now >= end)
			return rc;
		control_plane_say(&bootstrap->node, "start kube-apiserver again");
		temporary_free(&bootstrap->api_server);
	}
}

int bootstrap_fill(struct bootstrap *bootstrap, struct err *err)
{
	const struct env *env = bootstrap->node.config->env;
	char etcd[BOOTSTRAP_PATH_SIZE], api_server[BOOTSTRAP_PATH_SIZE];

	TRY(make_clients(bootstrap, err));
	TRY(temporary_loopback_up(env, err));
	/* A killed attempt may have left something there. */
	TRY(env_remove_tree(env, RECORD_BOOTSTRAP_WORK, err));
	TRY(bootstrap_find_program(bootstrap, COMPONENT_ETCD, etcd, err));
	TRY(start_server(bootstrap, COMPONENT_ETCD, etcd, &bootstrap->etcd, err));
	/* etcd starts while the other program is extracted. */
	TRY(bootstrap_find_program(bootstrap, COMPONENT_API_SERVER, api_server, err));
	TRY(write_local_certificate(bootstrap, err));
	TRY(wait_for_etcd(bootstrap, err));
	return run_api_server(bootstrap, api_server, err);
}

/* This node must be the only member, and have a vote. */
static int check_members(struct bootstrap *bootstrap, struct err *err)
{
	struct etcd_members members CLEANUP(etcd_members_done) = {NULL, 0};

	TRY(etcd_member_list(bootstrap->etcd_client, &members, err));
	if (members.count == 1 && !members.items[0].learner &&
		strcmp(members.items[0].name, bootstrap->node.params.node_name) == 0)
		return 0;
	return err_set(err, E_VERIFY,
		"etcd has %zu members where the new node '%s' alone was expected",
		members.count, bootstrap->node.params.node_name);
}

/* Syncs etcd's data, once no process uses it: bbolt keeps this lock for as long as it
 * has the file open (bolt_unix.go). */
static int check_free(const struct env *env, struct err *err)
{
	int fd CLEANUP(fd_close) = fs_open_file(env->target_fd, DB_PATH, 0, err);

	if (fd < 0)
		return err_wrap(err, "after etcd has ended");
	if (flock(fd, LOCK_EX | LOCK_NB) < 0)
		return err_errno(err, errno,
			"lock '" DB_PATH
			"' after etcd has ended: another process uses it");
	if (env->sys->syncfs(fd) < 0 || env->sys->syncfs(env->target_fd) < 0)
		return err_errno(err, errno, "sync '" ETCD_DEFAULT_DATA_DIR "'");
	return 0;
}

int bootstrap_stop_servers(
	struct bootstrap *bootstrap, uint64_t *ret_cluster, struct err *err)
{
	const struct env *env = bootstrap->node.config->env;
	struct etcd_status status;

	TRY(check_members(bootstrap, err));
	TRY(etcd_status(bootstrap->etcd_client, NULL, &status, err));
	/* Open connections would delay the end of the servers. */
	api_free(&bootstrap->api_client);
	etcd_free(&bootstrap->etcd_client);
	TRY(temporary_stop(&bootstrap->api_server, stop_seconds(bootstrap), err));
	TRY(temporary_stop(&bootstrap->etcd, stop_seconds(bootstrap), err));
	*ret_cluster = status.cluster_id;
	/* First, so that the extracted binaries are never written to the disk. */
	TRY(env_remove_tree(env, RECORD_BOOTSTRAP_WORK, err));
	return check_free(env, err);
}
