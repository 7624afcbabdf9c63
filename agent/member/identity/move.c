/* SPDX-License-Identifier: MIT */
#include "member/identity/move.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/fs.h"
#include "crypto/secret.h"
#include "formats/host_replace.h"
#include "formats/json.h"
#include "formats/url.h"
#include "kube/api/client.h"
#include "kube/assets/manifests.h"
#include "member/control/join_record.h"
#include "member/data/local_etcd.h"
#include "member/upgrade/upgrade.h"
#include "member/worker/join.h"
#include "record/record.h"
#include "units/units.h"

#define SCHEME "https://"
#define CLUSTER_INFO "/api/v1/namespaces/kube-public/configmaps/cluster-info"
#define KUBE_SYSTEM "/api/v1/namespaces/kube-system"

/* Where a static pod names its own machine. An image registry, a token issuer or a webhook at the
 * same address is the operator's to change: tokens and pulled images depend on those names. */
static const char *const pod_keys[] = {"advertise", "--bind-address", "--listen-",
	"--initial-cluster=", "--etcd-servers", "host:", "\"host\"", NULL};
static const char *const kubelet_keys[] = {"address:", "healthzBindAddress:", NULL};
static const char *const endpoint_keys[] = {"server:", "controlPlaneEndpoint:", NULL};

/* The content of RECORD_MOVE. */
struct note {
	struct strlist addresses;
	bool interrupted, restored;
};

static void note_done(struct note *note)
{
	strlist_done(&note->addresses);
}

/* 1: there is none. */
static int read_note(const struct env *env, struct note *ret, struct err *err)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	int rc = record_read(env->target_fd, RECORD_MOVE, &text, err);
	char flag[2];

	if (rc < 0)
		return rc == -ENOENT ? 1 : rc;
	record_value(&text, "interrupted", flag, sizeof(flag));
	ret->interrupted = *flag == '1';
	record_value(&text, "restored", flag, sizeof(flag));
	ret->restored = *flag == '1';
	return OOM_IF(record_values(&text, "address", &ret->addresses) < 0, err);
}

static int write_note(const struct env *env, const struct note *note, struct err *err)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;

	buf_printf(&text, "interrupted=%d\nrestored=%d\n", note->interrupted,
		note->restored);
	for (size_t i = 0; i < note->addresses.count; i++)
		buf_printf(&text, "address=%s\n", note->addresses.items[i]);
	TRY(OOM_IF(text.failed || note->addresses.failed, err));
	return env_write_record(env, RECORD_MOVE, &text, err);
}

bool move_url_is_at(const char *url, const char *address)
{
	char prefix[URL_SERVER_SIZE];

	return str_has_prefix(url, url_of_server(address, "", prefix));
}

bool move_is_interrupted(const struct env *env)
{
	struct note note CLEANUP(note_done) = {.interrupted = false};

	return read_note(env, &note, NULL) == 0 && note.interrupted;
}

/* Replaces each of the addresses in text, by an address or by an endpoint's HOST:PORT. */
static int replace_all(struct buf *text, const struct strlist *addresses,
	struct host_replacement how, struct err *err)
{
	for (size_t i = 0; i < addresses->count; i++) {
		struct buf changed CLEANUP(secret_done) = BUF_INIT;
		const char *address = addresses->items[i];
		char bracketed[72];

		(void)snprintf(bracketed, sizeof(bracketed), "[%s]", address);
		how.from = how.with_port && strchr(address, ':') ? bracketed : address;
		TRY(OOM_IF(host_replace(buf_text(text), &how, &changed) < 0, err));
		secret_done(text);
		*text = buf_move(&changed);
	}
	return 0;
}

static int move_file(const struct env *env, const char *path, const struct note *note,
	struct host_replacement how, struct err *err)
{
	struct buf before CLEANUP(secret_done) = BUF_INIT;
	struct buf text CLEANUP(secret_done) = BUF_INIT;

	if (!fs_exists(env->target_fd, path))
		return 0;
	TRY(env_read(env, path, &before, err));
	TRY(OOM_IF(secret_add(&text, buf_text(&before), before.len) < 0, err));
	TRY(replace_all(&text, &note->addresses, how, err));
	if (strcmp(buf_text(&text), buf_text(&before)) == 0)
		return 0;
	return env_write(env, path, &text, 0600, err);
}

/* Also those that are parked or have stepped aside, and those that a rollback would restore. */
static int move_pods(const struct control_plane_config *config, const struct note *note,
	struct err *err)
{
	static const char *const tops[] = {"", RECORD_PARKED, UPGRADE_FILES};
	const struct host_replacement how = {pod_keys, .to = config->address};

	for (size_t top = 0; top < ARRAY_LEN(tops); top++)
		for (int i = 0; i < 2 * COMPONENT_COUNT; i++) {
			char own[MANIFEST_PATH_SIZE], path[2 * MANIFEST_PATH_SIZE];

			(void)snprintf(path, sizeof(path), "%s%s", tops[top],
				manifest_path((enum component)(i / 2), i % 2, own));
			TRY(move_file(config->env, path, note, how, err));
		}
	return 0;
}

static int move_kubeconfigs(const struct control_plane_config *config,
	const struct note *note, struct err *err)
{
	static const char *const local[] = {"/etc/kubernetes/controller-manager.conf",
		"/etc/kubernetes/scheduler.conf"};
	static const char *const shared[] = {
		CLIENT_NODE, "/etc/kubernetes/super-admin.conf", CLIENT_ADMIN};
	const struct host_replacement address = {endpoint_keys, .to = config->address};
	const struct host_replacement endpoint = {endpoint_keys,
		.to = config->role->cluster.endpoint + strlen(SCHEME), .with_port = true};

	for (size_t i = 0; i < ARRAY_LEN(local); i++)
		TRY(move_file(config->env, local[i], note, address, err));
	for (size_t i = 0; i < ARRAY_LEN(shared); i++)
		TRY(move_file(config->env, shared[i], note, endpoint, err));
	return 0;
}

int move_run(const struct control_plane_config *config, const char *from, struct err *err)
{
	struct note note CLEANUP(note_done) = {.interrupted = false};
	const struct env *env = config->env;

	if (read_note(env, &note, err) < 0)
		return err->code;
	if (!strlist_has(&note.addresses, from))
		strlist_add(&note.addresses, from);
	if (!strlist_has(&note.addresses, config->address))
		strlist_add(&note.addresses, config->address);
	note.interrupted = true;
	TRY(write_note(env, &note, err));
	TRY(unit_install(env, MOVE_UNIT, err));
	TRY(move_pods(config, &note, err));
	TRY(move_kubeconfigs(config, &note, err));
	TRY(move_file(env, JOIN_KUBELET_CONFIG, &note,
		(struct host_replacement){kubelet_keys, .to = config->address}, err));
	TRY(join_record_set(env, "address", config->address, err));
	note.interrupted = false;
	return write_note(env, &note, err);
}

int move_expect_restored(const struct env *env, struct err *err)
{
	TRY(write_note(env, &(struct note){.restored = true}, err));
	return unit_install(env, MOVE_UNIT, err);
}

/* etcd takes its peer URL from the flags only once, and then from its data. */
static int update_peer(
	const struct local_etcd *local, struct strlist *changes, struct err *err)
{
	struct etcd_status status;
	char id[24];

	if (etcd_members_by_peer(&local->database.members, local->peer_url))
		return 0;
	TRY(etcd_status(local->client, local->client_url, &status, err));
	(void)snprintf(id, sizeof(id), "%" PRIu64, status.member_id);
	TRY(etcd_post(local->client, local->client_url, "/v3/cluster/member/update",
		json_pack("{s:s, s:[s]}", "ID", id, "peerURLs", local->peer_url), NULL,
		err));
	strlist_printf(changes, "etcd's peer URL is now %s", local->peer_url);
	return 0;
}

int move_repair_peer(struct env *env, struct strlist *changes, struct err *err)
{
	struct local_etcd local CLEANUP(local_etcd_done) = {.pod = NULL};

	if (local_etcd_open(env, &local, &(struct err)ERR_INIT) < 0 ||
		local.database.members.count != 1 || !*local.peer_url ||
		!etcd_members_by_peer(&local.database.members, MOVE_DEFAULT_PEER_URL))
		return 0;
	return update_peer(&local, changes, err);
}

/* One key of a ConfigMap that names the endpoint. */
struct stored {
	const char *path, *key;
	struct buf text; /* as it shall be */
	bool differs;
};

/* kube-proxy comes first and cluster-info last, so that a repeated run still finds a difference,
 * and restarts kube-proxy. */
struct stored_all {
	struct stored maps[3];
};

static void stored_done(struct stored_all *all)
{
	for (size_t i = 0; i < ARRAY_LEN(all->maps); i++)
		buf_done(&all->maps[i].text);
}

/* The text is empty where the cluster has no such ConfigMap. */
static int read_stored(struct api *api, const char *path, const char *key,
	struct buf *ret, struct err *err)
{
	json_t *map CLEANUP(json_done) = NULL;
	int rc = api_get(api, path, &map, err);

	if (rc < 0)
		return rc == -E_NOT_FOUND ? 0 : rc;
	return OOM_IF(
		buf_add_str(ret, json_text_at(json_object_get(map, "data"), key)) < 0,
		err);
}

/* Adds the host of the endpoint in the restored data. */
static int add_restored_host(struct api *api, struct note *note, struct err *err)
{
	struct kubeconfig config CLEANUP(kubeconfig_done) = {.server = NULL};
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	char host[URL_HOST_SIZE];

	TRY(read_stored(api, CLUSTER_INFO, "kubeconfig", &text, err));
	if (kubeconfig_read(buf_text(&text), text.len, "cluster-info", &config, NULL) <
			0 ||
		!url_host(config.server, host))
		return 0;
	return OOM_IF(strlist_add(&note->addresses, host) < 0, err);
}

static int write_stored(struct api *api, const struct stored *map, struct err *err)
{
	json_t *patch CLEANUP(json_done) =
		json_pack("{s:{s:s}}", "data", map->key, buf_text(&map->text));

	return patch ? api_patch(api, API_PATCH_MERGE, map->path, patch, NULL, err)
		     : ERR_OOM(err);
}

/* kube-proxy reads its kubeconfig once. Its pods are deleted, because a rolling update would wait
 * for workers that cannot reach the API yet. */
static int update_endpoint(struct api *api, const struct note *note, const char *endpoint,
	struct strlist *changes, struct err *err)
{
	struct stored_all all CLEANUP(stored_done) = {
		{{.path = KUBE_SYSTEM "/configmaps/kube-proxy", .key = "kubeconfig.conf"},
			{.path = KUBE_SYSTEM "/configmaps/kubeadm-config",
				.key = "ClusterConfiguration"},
			{.path = CLUSTER_INFO, .key = "kubeconfig"}}};
	const struct host_replacement how = {
		endpoint_keys, .to = endpoint + strlen(SCHEME), .with_port = true};
	bool differs = false;

	for (size_t i = 0; i < ARRAY_LEN(all.maps); i++) {
		struct buf before CLEANUP(buf_done) = BUF_INIT;
		struct stored *map = &all.maps[i];

		TRY(read_stored(api, map->path, map->key, &before, err));
		TRY(OOM_IF(buf_add_str(&map->text, buf_text(&before)) < 0, err));
		TRY(replace_all(&map->text, &note->addresses, how, err));
		map->differs = strcmp(buf_text(&map->text), buf_text(&before)) != 0;
		differs |= map->differs;
	}
	for (size_t i = 0; differs && i < ARRAY_LEN(all.maps); i++) {
		if (all.maps[i].differs)
			TRY(write_stored(api, &all.maps[i], err));
		if (i == 0)
			TRY(api_delete(api,
				KUBE_SYSTEM "/pods?labelSelector=k8s-app%3Dkube-proxy",
				err));
	}
	if (differs)
		strlist_printf(changes,
			"the cluster's endpoint is now %s; netboot each worker with a role that names it",
			endpoint);
	return 0;
}

int move_finish(struct env *env, struct api *api, const char *endpoint,
	struct strlist *changes, struct err *err)
{
	struct local_etcd local CLEANUP(local_etcd_done) = {.pod = NULL};
	struct note note CLEANUP(note_done) = {.interrupted = false};
	char own[URL_SERVER_SIZE];
	int rc = read_note(env, &note, err);

	if (rc != 0)
		return rc < 0 ? rc : 0;
	if (note.interrupted)
		return err_set(err, E_CONFLICT,
			"the move to a new address was interrupted: netboot this machine to resume it");
	TRY(local_etcd_open(env, &local, err));
	TRY(update_peer(&local, changes, err));
	if (note.restored &&
		str_has_prefix(endpoint, url_at_port(local.peer_url, "", own)))
		TRY(add_restored_host(api, &note, err));
	TRY(update_endpoint(api, &note, endpoint, changes, err));
	TRY(unit_uninstall(env, MOVE_UNIT, err));
	return env_remove(env, RECORD_MOVE, err);
}
