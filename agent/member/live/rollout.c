/* SPDX-License-Identifier: MIT */
#include "member/live/rollout.h"

#include <string.h>

#include "base/fs.h"
#include "formats/json.h"
#include "member/worker/node_object.h"
#include "units/units.h"

/* Without a restart, each machine that has passed lets so many others try at once. */
#define GROWTH 4U
#define CHANGES_MAX 32U
#define WITNESSES_MAX 4U /* the first machine of a change, and the latest ones */
#define CONFLICTS_MAX 30

#define WATCH_S 30U
#define SPREAD_MS 1500U /* all machines see an event at the same moment */
#define BLIND_MS 60000U

static const char *annotation(const json_t *lock, const char *key)
{
	return json_text_at(json_find(lock, "metadata.annotations"), key);
}

/* {ID of a change: {count, machines}}. The caller json_decref()s. */
static json_t *read_changes(const json_t *lock)
{
	json_t *changes CLEANUP(json_done) =
		json_loads(annotation(lock, LOCK_CHANGES), 0, NULL);

	return json_is_object(changes) ? json_incref(changes) : json_object();
}

static int refuse_unready(void *context UNUSED, const json_t *node, struct err *err)
{
	if (node_object_is_ready(json_object_get(node, "status")))
		return 0;
	return err_set(err, E_NOT_YET,
		"the rollout has stopped, because %.63s has this change and is not Ready: repair that machine, or correct the cluster file",
		json_find_text(node, "metadata.name"));
}

/* A node may list other Nodes, but not get them. */
static int check_witnesses(struct turn *turn, const json_t *names, struct err *err)
{
	for (size_t i = 0; i < json_array_size(names) && i < WITNESSES_MAX; i++) {
		const char *name = json_string_value(json_array_get(names, i));

		if (name &&
			!name[strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789.-")] &&
			strcmp(name, turn->role->name) != 0)
			TRY(api_each(turn->client.api,
				PATH("/api/v1/nodes?fieldSelector=metadata.name%%3D%s",
					name),
				refuse_unready, NULL, err));
	}
	return 0;
}

static unsigned int count_passes(const json_t *changes, const char *change_id)
{
	return (uint16_t)json_integer_value(
		json_object_get(json_object_get(changes, change_id), "count"));
}

/* The claim as far as its change has earned it. */
static struct turn_claim limit_claim(const json_t *lock, struct turn_claim claim)
{
	json_t *changes CLEANUP(json_done) = read_changes(lock);
	const unsigned int count = count_passes(changes, claim.change_id);

	if (*claim.change_id && !count)
		claim.at_once = 1;
	else if (str_has_prefix(claim.value, TURN_LIVE))
		claim.at_once = GROWTH * count;
	return claim;
}

int rollout_take(struct turn *turn, const struct role_change *change,
	const struct role *next, struct err *err)
{
	const bool is_worker = turn->role->cluster.role == ROLE_NODE_WORKER;
	struct turn_claim claim = {is_worker ? "worker" : "control-plane",
		.at_once = next->cluster.update.at_once};
	json_t *lock CLEANUP(json_done) = NULL, *changes CLEANUP(json_done) = NULL;

	TRY(turn_check_order(turn, change->upgrade ? next->cluster.version : NULL, err));
	/* The note of a FleetLock server's turn must not be lost. */
	if (*turn->note.fleet_lock)
		TRY(turn_end(turn, TURN_NONE, err));
	*turn->note.fleet_lock = *turn->note.group = '\0';
	/* After a power cut, only that unit may be left to end the turn. */
	if (!fs_exists(turn->env->target_fd, unit_paths(SETTLE_UNIT).link))
		TRY(unit_install(turn->env, SETTLE_UNIT, err));
	TRY(turn_write(turn, TURN_BEGUN, err));
	TRY(turn_read_lock(turn, &lock, err));
	changes = read_changes(lock);
	(void)str_copy(claim.change_id, sizeof(claim.change_id), change->id);
	if (change->cost == COST_APPLY)
		claim.value = is_worker ? TURN_LIVE : TURN_LIVE_CONTROL_PLANE;
	if (turn_has_room(lock, turn->role->name, limit_claim(lock, claim)))
		TRY(check_witnesses(turn,
			json_object_get(json_object_get(changes, change->id), "machines"),
			err));
	if (turn_claim(turn, lock, limit_claim(lock, claim), err) == 0)
		return count_passes(changes, change->id) == 0;
	if (turn->awaited.value)
		turn->awaited = claim;
	return err->code;
}

static int try_pass(struct turn *turn, const char *change_id, struct err *err)
{
	json_t *lock CLEANUP(json_done) = NULL, *changes CLEANUP(json_done) = NULL;
	json_t *patch CLEANUP(json_done) = NULL, *passed = NULL;
	char *text CLEANUP(str_free) = NULL;

	TRY(turn_read_lock(turn, &lock, err));
	changes = read_changes(lock);
	if (json_object_size(changes) >= CHANGES_MAX &&
		!json_object_get(changes, change_id))
		(void)json_object_del(
			changes, json_object_iter_key(json_object_iter(changes)));
	passed = json_ensure(changes, change_id);
	if (json_array_size(json_object_get(passed, "machines")) >= WITNESSES_MAX)
		(void)json_array_remove(json_object_get(passed, "machines"), 1);
	if (json_push(passed, "machines", json_string(turn->role->name)) == 0 &&
		json_put(passed, "count",
			json_integer(count_passes(changes, change_id) + 1)) == 0)
		text = json_dumps(changes, JSON_COMPACT);
	patch = json_pack("{s:{s:s, s:{s:s}}}", "metadata", "resourceVersion",
		json_find_text(lock, "metadata.resourceVersion"), "annotations",
		LOCK_CHANGES, text);
	return patch ? api_patch(turn->client.api, API_PATCH_MERGE, LOCK_PATH, patch,
			       NULL, err)
		     : ERR_OOM(err);
}

int rollout_pass(struct turn *turn, const char *change_id, struct err *err)
{
	int rc = try_pass(turn, change_id, err);

	for (int i = 0; rc == -E_CONFLICT && i < CONFLICTS_MAX; i++) {
		turn->env->sleep_ms(env_jitter(turn->env, 200));
		rc = try_pass(turn, change_id, err);
	}
	return rc;
}

int rollout_wake(struct turn *turn, const char *news, struct err *err)
{
	json_t *patch CLEANUP(json_done) =
		json_pack("{s:{s:{s:s}}}", "metadata", "annotations", LOCK_ROLES, news);

	return patch ? api_patch(turn->client.api, API_PATCH_MERGE, LOCK_PATH, patch,
			       NULL, err)
		     : ERR_OOM(err);
}

static bool is_stopped(const json_t *lock)
{
	json_t *data = json_object_get(lock, "data");

	for (void *at = json_object_iter(data); at; at = json_object_iter_next(data, at))
		if (strcmp(json_text_at(data, json_object_iter_key(at)), TURN_FAILED) ==
			0)
			return true;
	return false;
}

void rollout_look(struct turn *turn, struct rollout_wait *wait)
{
	json_t *lock CLEANUP(json_done) = NULL;

	if (turn_read_lock(turn, &lock, &(struct err)ERR_INIT) < 0)
		return;
	(void)str_copy(wait->roles, sizeof(wait->roles), annotation(lock, LOCK_ROLES));
	wait->is_stopped = is_stopped(lock);
}

struct watcher {
	struct turn turn;
	struct api *api; /* like the turn's, but patient enough for a watch */
	struct api_watch watch;
	struct rollout_wait *wait;
	bool has_new_roles;
};

static void watcher_done(struct watcher *watcher)
{
	api_free(&watcher->api);
	turn_done(&watcher->turn);
}

static int open_watcher(struct watcher *watcher, struct err *err)
{
	const struct client *client = &watcher->turn.client;
	struct call_config config = {
		.endpoints = &client->urls, .limits = CALL_LIMITS_ONCE};

	TRY(turn_open(&watcher->turn, err));
	config.ca_pem = client->config.ca_pem.bytes;
	config.client_cert_pem = client->config.certificate_pem.bytes;
	config.client_key_pem = client->config.key_pem.bytes;
	config.limits.request_ms += 1000 * WATCH_S;
	return api_new(watcher->turn.env, &config, &watcher->api, err);
}

static bool has_news(struct watcher *watcher, const json_t *lock)
{
	struct rollout_wait *wait = watcher->wait;
	const char *roles = annotation(lock, LOCK_ROLES);

	watcher->has_new_roles |=
		strncmp(roles, wait->roles, sizeof(wait->roles) - 1) != 0;
	(void)str_copy(wait->roles, sizeof(wait->roles), roles);
	if (watcher->has_new_roles || !wait->claim.value)
		return watcher->has_new_roles;
	return is_stopped(lock) != wait->is_stopped ||
	       turn_has_room(
		       lock, watcher->turn.role->name, limit_claim(lock, wait->claim));
}

static void take_event(void *context, json_t *event)
{
	struct watcher *watcher = context;

	if (strcmp(json_text_at(event, "type"), "BOOKMARK") != 0)
		watcher->watch.is_done =
			has_news(watcher, json_object_get(event, "object"));
}

/* Returns 1 if there is news. A watch without a resourceVersion begins with the present state. */
static int watch_once(struct watcher *watcher, uint64_t left_ms, struct err *err)
{
	struct env *env = watcher->turn.env;
	const uint64_t start_ms = env->now_ms();
	json_t *lock CLEANUP(json_done) = NULL;

	watcher->watch = (struct api_watch){.path = LOCK_COLLECTION,
		.name = LOCK_NAME,
		.seconds = left_ms < 1000 * WATCH_S ? (unsigned int)(left_ms + 999) / 1000
						    : WATCH_S,
		.visit = take_event,
		.context = watcher};
	TRY(api_watch(watcher->api, &watcher->watch, err));
	if (!watcher->watch.is_done)
		return env->now_ms() - start_ms < 500
			       ? err_set(err, E_NOT_YET, "the watch has ended at once")
			       : 0;
	env->sleep_ms(100 + env_jitter(env, SPREAD_MS));
	TRY(api_get(watcher->api, LOCK_PATH, &lock, err));
	return has_news(watcher, lock);
}

bool rollout_await(struct env *env, const struct role *role, struct rollout_wait *wait,
	uint64_t limit_ms)
{
	struct env quiet = *env;
	struct watcher watcher CLEANUP(watcher_done) = {
		.turn = {.env = &quiet, .role = role}, .wait = wait};
	struct backoff backoff = {.first_ms = 1000, .last_ms = 8000};
	const uint64_t end_ms = env->now_ms() + limit_ms;
	uint64_t seen_ms = env->now_ms();
	struct err ignored = ERR_INIT;
	int opened = 0;

	quiet.waits.step = NULL; /* a watch is no slow answer */
	quiet.random_seed += env_jitter(env, UINT16_MAX);
	opened = open_watcher(&watcher, &ignored);
	for (uint64_t now_ms = seen_ms; now_ms < end_ms; now_ms = env->now_ms()) {
		const int rc = opened < 0
				       ? opened
				       : watch_once(&watcher, end_ms - now_ms, &ignored);

		if (rc > 0 || watcher.has_new_roles)
			return watcher.has_new_roles;
		if (rc == 0) {
			seen_ms = env->now_ms();
			backoff.tries = 0;
		} else if (env->now_ms() - seen_ms >= BLIND_MS) {
			return true;
		} else {
			env->sleep_ms(env_back_off(env, &backoff));
		}
	}
	return false;
}
