/* SPDX-License-Identifier: MIT */
#include "member/upgrade/settle.h"

#include <string.h>

#include "formats/json.h"
#include "kube/api/client.h"
#include "kube/api/shared_config.h"
#include "member/data/local_etcd.h"
#include "member/running/self_host.h"
#include "member/worker/node_object.h"
#include "record/record.h"

#define PAUSE_MS 1000U
/* A server that ends soon after each start may be seen running once. */
#define STABLE_MS 5000U

/* What a look finds, beside 0 and the error of a fault of this machine. */
#define FAULT_ELSEWHERE 1

/* On the Node of a control plane that may still go back: workers must not follow it yet. */
#define ON_TRIAL "promenade/on-trial"

/* An administrator's client of all API servers of a control plane's cluster; the last URL is its own. */
static int open_servers(struct env *env, struct client *client, struct err *err)
{
	struct local_etcd local CLEANUP(local_etcd_done) = {.pod = NULL};
	struct strlist urls CLEANUP(strlist_done) = STRLIST_INIT;

	TRY(local_etcd_open(env, &local, err));
	TRY(local_etcd_api_urls(env, &local, &urls, err));
	return client_open(env, CLIENT_ADMIN, urls.items, urls.count, client, err);
}

int settle_mark_trial(
	struct env *env, const char *name, const char *version, struct err *err)
{
	struct client client CLEANUP(client_done) = {.api = NULL};
	json_t *patch CLEANUP(json_done) =
		json_pack("{s:{s:{s:s?}}}", "metadata", "annotations", ON_TRIAL, version);

	TRY(open_servers(env, &client, err));
	return patch ? api_patch(client.api, API_PATCH_MERGE,
			       PATH("/api/v1/nodes/%s", name), patch, NULL, err)
		     : ERR_OOM(err);
}

/* A Node is Ready for up to 50 s after its machine has gone down; the boot's ID tells. */
static int judge_node(const struct env *env, const json_t *node,
	const struct upgrade_record *record, struct err *err)
{
	const json_t *status = json_object_get(node, "status");
	const json_t *info = json_object_get(status, "nodeInfo");
	const char *version = json_text_at(info, "kubeletVersion");
	char boot[ENV_BOOT_ID_SIZE];

	if (strcmp(json_text_at(info, "bootID"), env_boot_id(env, boot)) != 0)
		return err_set(err, E_NOT_YET,
			"kubelet has not reported to the cluster ('journalctl -u kubelet')");
	if (record && record->new_kubelet &&
		!params_is_version(version, record->to.kubernetes))
		return err_set(err, E_NOT_YET, "kubelet is %.40s and not v%s", version,
			record->to.kubernetes);
	if (!node_object_is_ready(status))
		return err_set(err, E_NOT_YET,
			"the Node is not Ready ('kubectl describe node')");
	return 0;
}

static int look_at_node(struct env *env, const struct role *role,
	const struct upgrade_record *record, struct err *err)
{
	struct strlist urls CLEANUP(strlist_done) = STRLIST_INIT;
	struct client client CLEANUP(client_done) = {.api = NULL};
	json_t *node CLEANUP(json_done) = NULL;
	int rc;

	/* kubelet.conf of a control plane names its own server. */
	if (role->cluster.role == ROLE_NODE_WORKER)
		TRY(api_endpoints(&role->cluster, &urls, err));
	TRY(client_open(env, CLIENT_NODE, urls.items, urls.count, &client, err));
	rc = api_get(client.api, PATH("/api/v1/nodes/%s", role->name), &node, err);
	/* New settings can lock kubelet out of a healthy API server. */
	if (rc < 0 && record && role->cluster.role != ROLE_NODE_WORKER &&
		(upgrade_is_of_settings(record) || rc == -E_FORBIDDEN))
		return err_wrap(err, "kubelet's access to kube-apiserver");
	if (rc < 0 && rc != -E_NOT_FOUND)
		return FAULT_ELSEWHERE;
	if (record && role->cluster.self_hosted && role->cluster.role != ROLE_NODE_WORKER)
		TRY(self_host_check_static(client.api, role->name, err));
	return judge_node(env, node, record, err);
}

static int look_at_server(struct env *env, const char *name, char *url, struct err *err)
{
	return client_ask_health(env, url, err) < 0 ? err_wrap(err, "%s", name) : 0;
}

static int look_at_etcd(const struct local_etcd *local,
	const struct upgrade_record *record, struct err *err)
{
	struct etcd_status status;

	if (etcd_status(local->client, local->client_url, &status, err) < 0)
		return err_wrap(err, "etcd");
	if (!status.leader)
		return err_set(err, E_NOT_YET, "etcd has no leader");
	if (record && ETCD_MINOR(etcd_version_of(status.version)) !=
			      ETCD_MINOR(etcd_version_of(record->to.etcd)))
		return err_set(err, E_NOT_YET, "etcd is %s and not that of '%.150s'",
			status.version, record->to.etcd);
	return 0;
}

static bool others_make_quorum(const struct local_etcd *local)
{
	struct etcd_status status;
	size_t up = 1;

	for (size_t i = 0; i + 1 < local->urls.count; i++)
		up += etcd_status(local->client, local->urls.items[i], &status, NULL) ==
		      0;
	return up > local->urls.count / 2;
}

static int look_at_api_server(
	struct env *env, char *url, const struct upgrade_record *record, struct err *err)
{
	struct client client CLEANUP(client_done) = {.api = NULL};
	char version[API_VERSION_SIZE];

	TRY(client_open(env, CLIENT_ADMIN, &url, 1, &client, err));
	if (api_get(client.api, "/readyz", NULL, err) < 0 ||
		api_get_version(client.api, version, err) < 0)
		return err_wrap(err, "kube-apiserver");
	if (record && !params_is_version(version, record->to.kubernetes))
		return err_set(err, E_NOT_YET, "kube-apiserver is %s and not v%s",
			version, record->to.kubernetes);
	return 0;
}

static int look_at_control_plane(
	struct env *env, const struct upgrade_record *record, struct err *err)
{
	struct local_etcd local CLEANUP(local_etcd_done) = {.pod = NULL};
	struct strlist urls CLEANUP(strlist_done) = STRLIST_INIT;

	TRY(local_etcd_open(env, &local, err));
	TRY(local_etcd_api_urls(env, &local, &urls, err));
	if (look_at_etcd(&local, record, err) < 0)
		return others_make_quorum(&local) ||
				       (record && upgrade_is_of_settings(record) &&
					       !local_etcd_runs(env))
			       ? err->code
			       : FAULT_ELSEWHERE;
	TRY(look_at_api_server(env, urls.items[urls.count - 1], record, err));
	TRY(look_at_server(env, "kube-controller-manager",
		(char[]){"https://127.0.0.1:10257"}, err));
	return look_at_server(
		env, "kube-scheduler", (char[]){"https://127.0.0.1:10259"}, err);
}

int settle_look_at_control_plane(
	struct env *env, const struct upgrade_record *record, struct err *err)
{
	return look_at_control_plane(env, record, err) == 0 ? 0
							    : (err->code = -E_NOT_YET);
}

int settle_look(struct env *env, const struct role *role, struct err *err)
{
	if ((role->cluster.role != ROLE_NODE_WORKER &&
		    look_at_control_plane(env, NULL, err) != 0) ||
		look_at_node(env, role, NULL, err) != 0)
		return err->code = -E_NOT_YET;
	return 0;
}

int settle_await_node(struct env *env, const struct role *role,
	const struct upgrade_record *record, struct err *err)
{
	struct wait wait = {.what = "the node to be Ready",
		.since_ms = env->now_ms(),
		.seen = err->text};
	uint64_t left_ms = 1000ULL * role->cluster.timeouts.ready, bad_ms = wait.since_ms;
	bool is_unmarked = record && !upgrade_is_of_settings(record) &&
			   role->cluster.role != ROLE_NODE_WORKER;

	for (uint64_t last_ms = wait.since_ms, now_ms;; last_ms = now_ms) {
		int rc = role->cluster.role == ROLE_NODE_WORKER
				 ? 0
				 : look_at_control_plane(env, record, err);

		if (is_unmarked)
			is_unmarked =
				settle_mark_trial(env, role->name, record->to.kubernetes,
					&(struct err)ERR_INIT) < 0;
		if (rc == 0)
			rc = look_at_node(env, role, record, err);
		now_ms = env->now_ms();
		if (rc == 0 && now_ms - bad_ms >= STABLE_MS)
			return 0;
		if (rc < 0 && now_ms - last_ms >= left_ms)
			return err->code = -E_TIMEOUT;
		left_ms -= rc < 0 ? now_ms - last_ms : 0;
		bad_ms = rc ? now_ms : bad_ms;
		wait.seen = rc ? err->text : NULL;
		wait.end = rc < 0 && record ? "the machine rolls back" : NULL;
		wait.end_ms = wait.end ? now_ms + left_ms : 0;
		env_wait(env, PAUSE_MS, &wait);
	}
}

static int refuse_trial(void *version, const json_t *node, struct err *err)
{
	const json_t *metadata = json_object_get(node, "metadata");
	const char *name = json_text_at(metadata, "name");

	if (strcmp(json_text_at(json_object_get(metadata, "annotations"), ON_TRIAL),
		    version) != 0)
		return 0;
	return err_set(err, E_NOT_YET,
		"'%.63s' has not proved itself yet; if it is gone, run 'kubectl annotate node %.63s " ON_TRIAL
		"-'",
		name, name);
}

static int try_cluster(struct env *env, const struct role *role,
	const struct upgrade_record *record, struct strlist *ret_kept, struct err *err)
{
	struct client client CLEANUP(client_done) = {.api = NULL};
	int rc = 0;

	TRY(open_servers(env, &client, err));
	TRY(settle_mark_trial(env, role->name, NULL, err));
	TRY(upgrade_rights(client.api, role, record, err));
	for (size_t i = 0; i + 1 < client.urls.count; i++) {
		char version[API_VERSION_SIZE];

		if (client_version_at(
			    env, CLIENT_ADMIN, client.urls.items[i], version, err) < 0)
			rc = err->code;
		else if (!params_is_version(version, record->to.kubernetes))
			return 1;
	}
	if (rc < 0)
		return rc;
	TRY(api_each(client.api,
		"/api/v1/nodes?labelSelector=node-role.kubernetes.io%2Fcontrol-plane",
		refuse_trial, (void *)(uintptr_t)record->to.kubernetes, err));
	strlist_done(ret_kept);
	return upgrade_objects(client.api, role, record, ret_kept, err);
}

int settle_find_rest(struct env *env, struct upgrade_record *ret, struct err *err)
{
	struct client client CLEANUP(client_done) = {.api = NULL};
	json_t *config CLEANUP(json_done) = NULL;
	struct cluster_params from, to;
	char own[API_VERSION_SIZE];

	TRY(open_servers(env, &client, err));
	TRY(client_version_at(
		env, CLIENT_ADMIN, client.urls.items[client.urls.count - 1], own, err));
	if (shared_config_cluster(client.api, &config, err) < 0)
		return err->code;
	if (params_init(&from, json_text_at(config, "kubernetesVersion"), NULL) < 0 ||
		params_init(&to, own, NULL) < 0 || from.minor > to.minor ||
		(from.minor == to.minor && from.patch >= to.patch))
		return 0;
	*ret = (struct upgrade_record){.state = UPGRADE_PROVEN};
	(void)str_copy(ret->from.kubernetes, sizeof(ret->from.kubernetes), from.version);
	(void)str_copy(ret->to.kubernetes, sizeof(ret->to.kubernetes), to.version);
	return 1;
}

int settle_cluster(struct env *env, const struct role *role,
	const struct upgrade_record *record, struct strlist *ret_kept, struct err *err)
{
	const struct wait wait = {.what = "all control planes, to upgrade the add-ons",
		.since_ms = env->now_ms(),
		.seen = err->text};

	for (;;) {
		int rc = try_cluster(env, role, record, ret_kept, err);

		if (rc >= 0 || (rc != -E_CONFLICT && err_class(rc) != ERR_CLASS_RETRY))
			return rc;
		env_wait(env, 5 * PAUSE_MS, &wait);
	}
}
