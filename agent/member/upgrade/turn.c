/* SPDX-License-Identifier: MIT */
#include "member/upgrade/turn.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/fs.h"
#include "base/log.h"
#include "crypto/hmac.h"
#include "formats/json.h"
#include "kube/api/shared_config.h"
#include "member/data/local_etcd.h"
#include "member/upgrade/drain.h"
#include "record/record.h"
#include "role/yaml.h"

#define LOCK_METADATA "  metadata: {name: " LOCK_NAME ", namespace: kube-system}\n"
#define RBAC "rbac.authorization.k8s.io"

#define ETCD_STABLE_MS 3000U
#define ETCD_PATIENCE_MS 20000U

/* Leases would not do: NodeRestriction lets a node change none but its own. */
static const char lock_objects[] =
	"kind: List\n"
	"items:\n"
	"- apiVersion: v1\n"
	"  kind: ConfigMap\n" LOCK_METADATA "- apiVersion: " RBAC "/v1\n"
	"  kind: Role\n" LOCK_METADATA "  rules:\n"
	"  - apiGroups: [\"\"]\n"
	"    resources: [configmaps]\n"
	"    resourceNames: [" LOCK_NAME "]\n"
	"    verbs: [get, list, watch, patch]\n"
	"- apiVersion: " RBAC "/v1\n"
	"  kind: RoleBinding\n" LOCK_METADATA "  roleRef: {apiGroup: " RBAC
	", kind: Role, name: " LOCK_NAME "}\n"
	"  subjects: [{apiGroup: " RBAC ", kind: Group, name: \"system:nodes\"}]\n";

/* A drain needs to know where pods can go. kube-proxy's account on every node may list Nodes too. */
static const char drain_rights[] =
	"kind: List\n"
	"items:\n"
	"- apiVersion: " RBAC "/v1\n"
	"  kind: ClusterRole\n"
	"  metadata: {name: promenade-drain}\n"
	"  rules:\n"
	"  - {apiGroups: [\"\"], resources: [nodes], verbs: [list]}\n"
	"  - {apiGroups: [policy], resources: [poddisruptionbudgets], verbs: [list]}\n"
	"- apiVersion: " RBAC "/v1\n"
	"  kind: ClusterRoleBinding\n"
	"  metadata: {name: promenade-drain}\n"
	"  roleRef: {apiGroup: " RBAC ", kind: ClusterRole, name: promenade-drain}\n"
	"  subjects: [{apiGroup: " RBAC ", kind: Group, name: \"system:nodes\"}]\n";

static const char *const state_names[] = {TURN_STATE_NAMES, NULL};

/* A note that is damaged counts as begun, so that the turn is given back. */
int turn_read(const struct env *env, struct turn_note *ret, struct err *err)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	json_t *note CLEANUP(json_done) = NULL;
	int rc = record_read(env->target_fd, RECORD_TURN, &text, err);

	*ret = (struct turn_note){.state = rc < 0 ? TURN_NONE : TURN_BEGUN};
	if (rc < 0)
		return rc == -ENOENT ? 0 : rc;
	note = json_loads(buf_text(&text), 0, NULL);
	rc = *json_text_at(note, "state")
		     ? record_state(
			       RECORD_TURN, json_text_at(note, "state"), state_names, err)
		     : TURN_BEGUN;
	if (rc < 0)
		return rc;
	ret->state = (enum turn_state)rc;
	(void)str_copy(ret->role, sizeof(ret->role), json_text_at(note, "role"));
	(void)str_copy(ret->before, sizeof(ret->before), json_text_at(note, "before"));
	(void)str_copy(ret->boot, sizeof(ret->boot), json_text_at(note, "boot"));
	(void)str_copy(ret->group, sizeof(ret->group), json_text_at(note, "group"));
	(void)str_copy(ret->fleet_lock, sizeof(ret->fleet_lock),
		json_text_at(note, "fleetLock"));
	return 0;
}

int turn_write(struct turn *turn, enum turn_state state, struct err *err)
{
	struct turn_note *note = &turn->note;
	const struct env *env = turn->env;
	json_t *json CLEANUP(json_done) = NULL;
	char *text CLEANUP(str_free) = NULL;

	note->state = state;
	if (state == TURN_NONE)
		return env_remove(env, RECORD_TURN, err);
	(void)env_boot_id(env, note->boot);
	json = json_pack("{s:s, s:s, s:s, s:s, s:s, s:s}", "state", state_names[state],
		"role", note->role, "before", note->before, "boot", note->boot,
		"fleetLock", note->fleet_lock, "group", note->group);
	text = json_dumps(json, JSON_INDENT(1));
	TRY(OOM_IF(!text, err));
	return env_write_record(env, RECORD_TURN, BUF_OF(text), err);
}

static bool is_worker(const struct turn *turn)
{
	return turn->role->cluster.role == ROLE_NODE_WORKER;
}

int turn_open(struct turn *turn, struct err *err)
{
	struct strlist urls CLEANUP(strlist_done) = STRLIST_INIT;

	TRY(turn_read(turn->env, &turn->note, err));
	/* kubelet.conf of a control plane names its own server. */
	if (is_worker(turn) && turn->role->cluster.endpoint)
		TRY(api_endpoints(&turn->role->cluster, &urls, err));
	return client_open(
		turn->env, CLIENT_NODE, urls.items, urls.count, &turn->client, err);
}

void turn_done(struct turn *turn)
{
	client_done(&turn->client);
}

static int apply_as_admin(struct turn *turn, const char *text, struct err *err)
{
	struct client admin CLEANUP(client_done) = {.api = NULL};
	json_t *objects CLEANUP(json_done) = NULL;

	TRY(client_open(turn->env, CLIENT_ADMIN, turn->client.urls.items,
		turn->client.urls.count, &admin, err));
	TRY(yaml_read(text, strlen(text), LOCK_NAME, &objects, err));
	return api_apply(admin.api, objects, err);
}

int turn_grant_lists(struct turn *turn, struct err *err)
{
	return apply_as_admin(turn, drain_rights, err);
}

int turn_make_lock(struct turn *turn, struct err *err)
{
	struct err why = ERR_INIT;
	int rc;

	if (is_worker(turn))
		return 0;
	if (api_get(turn->client.api, DRAIN_BUDGETS_PATH "?limit=1", NULL, &why) ==
			-E_FORBIDDEN &&
		turn_grant_lists(turn, &why) < 0)
		log_event(LOG_LEVEL_WARN, "update", "warn",
			"nodes cannot tell whether another node can take their pods, and always evict them: %s",
			why.text);
	rc = api_get(turn->client.api, LOCK_PATH, NULL, err);
	/* The role of an earlier release does not allow a watch. */
	if (rc == 0 && turn->role->cluster.update.on_change)
		rc = api_get(turn->client.api,
			LOCK_COLLECTION "?fieldSelector=metadata.name%3D" LOCK_NAME, NULL,
			err);
	return rc == -E_FORBIDDEN || rc == -E_NOT_FOUND
		       ? apply_as_admin(turn, lock_objects, err)
		       : rc;
}

/* Sets the machine's key, or with NULL removes it, unless the lock has changed since it was
 * read. */
static int change_lock(
	struct turn *turn, const json_t *lock, const char *value, struct err *err)
{
	json_t *patch CLEANUP(json_done) = json_pack("{s:{s:s*}, s:{s:s?}}", "metadata",
		"resourceVersion",
		value && lock ? json_find_text(lock, "metadata.resourceVersion") : NULL,
		"data", turn->role->name, value);
	int rc = patch ? api_patch(turn->client.api, API_PATCH_MERGE, LOCK_PATH, patch,
				 NULL, err)
		       : ERR_OOM(err);

	return rc == -E_CONFLICT ? err_set(err, E_NOT_YET, "another machine was faster")
				 : rc;
}

/* A key with any other value stops all machines. */
static bool may_share(const char *own, const char *other)
{
	if (strcmp(own, "worker") == 0)
		return strcmp(other, own) == 0;
	if (strcmp(own, TURN_LIVE) == 0 && strcmp(other, TURN_LIVE_CONTROL_PLANE) == 0)
		return true;
	return str_has_prefix(own, TURN_LIVE) && strcmp(other, TURN_LIVE) == 0;
}

bool turn_has_room(const json_t *lock, const char *name, struct turn_claim claim)
{
	json_t *data = json_object_get(lock, "data"), *value = NULL;
	const char *own = json_text_at(data, name), *other = NULL;
	size_t holders = 0;

	json_object_foreach(data, other, value)
	{
		const char *text = json_text_at(data, other);

		/* Machines that have failed together must not wait for each other. */
		if (strcmp(other, name) == 0 ||
			(strcmp(own, TURN_FAILED) == 0 && strcmp(text, own) == 0))
			continue;
		/* Any node can write a control plane's key, so that counts only alone. */
		if (!may_share(claim.value, text))
			return false;
		holders++;
	}
	return holders < claim.at_once || strcmp(own, claim.value) == 0;
}

int turn_read_lock(struct turn *turn, json_t **ret, struct err *err)
{
	const int rc = api_get(turn->client.api, LOCK_PATH, ret, err);

	if (rc == -E_FORBIDDEN || rc == -E_NOT_FOUND)
		return err_set(err, E_NOT_YET,
			"the cluster has no reboot lock yet: 'promenade update' on a control plane creates it");
	return rc;
}

#define REMOVE_LINE                                                                      \
	"remove its line by 'kubectl -n kube-system edit configmap " LOCK_NAME "'"

static int refuse_claim(const struct turn *turn, json_t *data, struct err *err)
{
	char holders[200] = "";
	const char *name = NULL;
	json_t *value = NULL;

	json_object_foreach(data, name, value)
	{
		if (strcmp(name, turn->role->name) == 0)
			continue;
		if (strcmp(json_text_at(data, name), TURN_FAILED) == 0)
			return err_set(err, E_NOT_YET,
				"the rollout has stopped, because %.63s has rolled a change back: correct the cluster file, or if that machine is gone, " REMOVE_LINE,
				name);
		str_add_item(holders, sizeof(holders), "%s", name);
	}
	return err_set(err, E_NOT_YET,
		"the reboot lock is held by %s; if a machine is permanently gone, " REMOVE_LINE,
		holders);
}

int turn_claim(
	struct turn *turn, const json_t *lock, struct turn_claim claim, struct err *err)
{
	json_t *data = json_object_get(lock, "data");
	int rc = 0;

	if (!turn_has_room(lock, turn->role->name, claim))
		rc = refuse_claim(turn, data, err);
	else if (strcmp(json_text_at(data, turn->role->name), claim.value) != 0)
		rc = change_lock(turn, lock, claim.value, err);
	if (rc == -E_NOT_YET)
		turn->awaited = claim;
	return rc;
}

int turn_stop_others(struct turn *turn, struct err *err)
{
	return change_lock(turn, NULL, TURN_FAILED, err);
}

static int take_in_cluster(struct turn *turn, unsigned int at_once, struct err *err)
{
	json_t *lock CLEANUP(json_done) = NULL;

	TRY(turn_read_lock(turn, &lock, err));
	return turn_claim(turn, lock,
		(struct turn_claim){
			is_worker(turn) ? "worker" : "control-plane", .at_once = at_once},
		err);
}

static int give_to_cluster(struct turn *turn, struct err *err)
{
	json_t *lock CLEANUP(json_done) = NULL;
	int rc = api_get(turn->client.api, LOCK_PATH, &lock, err);

	/* An API server that has just started forbids everything, but the caller has read the
	 * Node by then. */
	if (rc < 0)
		return rc == -E_FORBIDDEN || rc == -E_NOT_FOUND ? 0 : rc;
	return json_object_get(json_object_get(lock, "data"), turn->role->name)
		       ? change_lock(turn, lock, NULL, err)
		       : 0;
}

/* Zincati's ID of a machine: `systemd-id128 machine-id -a de35106b6ec24688b63afddaa156679b`. The
 * server of poseidon/fleetlock finds the Node by it, and never takes the turn back from another
 * ID. */
static int make_fleet_id(const struct env *env, char ret[65], struct err *err)
{
	char app[] = "\xde\x35\x10\x6b\x6e\xc2\x46\x88\xb6\x3a\xfd\xda\xa1\x56\x67\x9b";
	uint8_t id[32];
	char line[40];

	if (fs_read_line(env->target_fd, "/etc/machine-id", line, sizeof(line)) < 0 ||
		strspn(line, "0123456789abcdef") != 32)
		return err_set(err, E_FORMAT,
			"'/etc/machine-id' has no ID: run systemd-machine-id-setup");
	for (size_t i = 0; i < 16; i++)
		(void)sscanf(line + 2 * i, "%2hhx", &id[i]);
	TRY(OOM_IF(
		!hmac_sha256(id, 16, &(struct buf){.bytes = app, .len = 16}, id), err));
	id[6] = (uint8_t)((id[6] & 0x0f) | 0x40);
	id[8] = (uint8_t)((id[8] & 0x3f) | 0x80);
	str_hex32(id, ret);
	ret[32] = '\0';
	return 0;
}

/* coreos.github.io/zincati/development/fleetlock/protocol. 1: another machine has the turn, for
 * which poseidon/fleetlock says 423. */
static int call_fleet_lock(struct turn *turn, const char *action, struct err *err)
{
	const struct turn_note *note = &turn->note;
	char *header = (char[]){"fleet-lock-protocol: true"};
	const struct strlist headers = {.items = &header, .count = 1};
	struct fetch_config config = *turn->http;
	struct fetch *fetch CLEANUP(fetch_free) = NULL;
	struct fetch_answer answer = {.status = 0};
	char id[65], body[400], url[sizeof(note->fleet_lock) + 20];
	struct fetch_request request = {.url = url,
		.limit = 4096,
		.allow_http = true,
		.identify = true,
		.body_type = "application/json",
		.body_bytes = body};
	int rc;

	TRY(make_fleet_id(turn->env, id, err));
	config.headers = &headers;
	TRY(fetch_new(turn->env, &config, &fetch, err));
	(void)snprintf(url, sizeof(url), "%s%sv1/%s", note->fleet_lock,
		str_has_suffix(note->fleet_lock, "/") ? "" : "/", action);
	request.body_len = (size_t)snprintf(body, sizeof(body),
		"{\"client_params\":{\"id\":\"%s\",\"group\":\"%s\"}}", id, note->group);
	rc = fetch_status(fetch, &request, &answer, err);
	return answer.status == 423 ? 1 : rc;
}

/* kubeadm-config gets a version when all control planes have it (upgrade_objects()). */
int turn_check_order(struct turn *turn, const char *wanted, struct err *err)
{
	json_t *config CLEANUP(json_done) = NULL;
	const char *version;

	if (!wanted || !is_worker(turn))
		return 0;
	if (shared_config_cluster(turn->client.api, &config, err) < 0 &&
		err->code != -E_FORBIDDEN)
		return err->code;
	version = json_text_at(config, "kubernetesVersion");
	if (*version == 'v' && strverscmp(version + 1, wanted) < 0)
		return err_set(err, E_NOT_YET,
			"the control planes come first, and the cluster is still on %.30s",
			version + 1);
	return 0;
}

/* A group of FleetLock may have several turns, so that control planes always take the cluster's
 * too. */
static bool uses_cluster(const struct turn *turn)
{
	return !is_worker(turn) || !*turn->note.fleet_lock;
}

static bool may_have_turn(const struct turn *turn)
{
	return turn->note.state != TURN_NONE && turn->note.state != TURN_MISSED;
}

/* A FleetLock server is not asked: it may be a pod that the drain has just evicted. */
int turn_confirm(struct turn *turn, const struct role *next, struct err *err)
{
	return uses_cluster(turn)
		       ? take_in_cluster(turn, next->cluster.update.at_once, err)
		       : 0;
}

int turn_take(struct turn *turn, const struct role *next, bool leaves, struct err *err)
{
	const struct role_update *update = &next->cluster.update;
	const char *server = update->fleet_lock ? update->fleet_lock : "";
	const char *group = update->group ? update->group : "default";
	struct turn_note *note = &turn->note;
	int rc;

	TRY(turn_check_order(turn, leaves ? NULL : next->cluster.version, err));
	if (strcmp(note->fleet_lock, server) != 0 || strcmp(note->group, group) != 0)
		TRY(turn_end(turn, TURN_NONE, err));
	(void)str_copy(note->fleet_lock, sizeof(note->fleet_lock), server);
	(void)str_copy(note->group, sizeof(note->group), group);
	/* Once the note names a server, only that one can end the turn. So a wrong URL must fail
	 * before: by the call that Zincati makes at each start. */
	if (*server && !may_have_turn(turn) &&
		call_fleet_lock(turn, "steady-state", err) < 0)
		return err_wrap(err, "cluster.update.fleetLock");
	TRY(turn_write(turn, TURN_BEGUN, err));
	TRY(turn_confirm(turn, next, err));
	rc = *server ? call_fleet_lock(turn, "pre-reboot", err) : 0;
	return rc > 0 ? err_set(err, E_NOT_YET,
				"the reboot lock is held by another machine in the group '%s' of the FleetLock server",
				group)
		      : rc;
}

int turn_end(struct turn *turn, enum turn_state state, struct err *err)
{
	const bool gives = may_have_turn(turn) && state != TURN_KEPT;

	if (may_have_turn(turn))
		TRY(drain_undo(turn->client.api, turn->role->name, err));
	if (gives && uses_cluster(turn) && give_to_cluster(turn, err) < 0)
		return err_wrap(err, "release the reboot lock");
	if (gives && *turn->note.fleet_lock &&
		call_fleet_lock(turn, "steady-state", err) < 0)
		return err_wrap(err,
			"release the reboot lock (if the server is permanently gone, rename '" RECORD_TURN
			"')");
	return turn_write(turn, state, err);
}

void turn_drop_lost(struct turn *turn)
{
	struct err ignored = ERR_INIT;

	if (turn->note.state == TURN_NONE &&
		drain_undo(turn->client.api, turn->role->name, &ignored) == 0)
		IGNORE_RESULT(give_to_cluster(turn, &ignored));
}

int turn_check_etcd(struct turn *turn, struct err *err)
{
	struct local_etcd local CLEANUP(local_etcd_done) = {.pod = NULL};
	struct etcd_members members CLEANUP(etcd_members_done) = {NULL, 0};

	if (is_worker(turn))
		return 0;
	TRY(local_etcd_open(turn->env, &local, err));
	TRY(etcd_wait_healthy(local.client, ETCD_STABLE_MS, ETCD_PATIENCE_MS, err));
	TRY(etcd_member_list(local.client, &members, err));
	for (size_t i = 0; i < members.count; i++)
		if (members.items[i].learner)
			return err_set(err, E_NOT_YET,
				"etcd's member '%s' has no vote yet: let that machine finish its join",
				members.items[i].name);
	if (members.count == 2)
		return err_set(err, E_UNSUPPORTED,
			"etcd has two members, and no quorum while one reboots: add a third control plane, or reboot each by hand");
	return 0;
}
