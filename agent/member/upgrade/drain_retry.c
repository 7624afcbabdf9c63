/* SPDX-License-Identifier: MIT */
/*
 * The record of a drain that has begun to evict pods, and whether to repeat that drain.
 *
 * The record is written before the first eviction, so that it survives a kill. It is in /run, because a reboot
 * permits another drain. It has "boot", "role", the UID of the "blocker", "why", and "pods" by their UIDs.
 */
#include "member/upgrade/drain_parts.h"

#include <errno.h>
#include <string.h>

#include "base/fs.h"
#include "formats/json_text.h"

#define DRAIN_RECORD "run/promenade/drain"

/* The node's pods, compared with those of the record. */
struct aftermath {
	const json_t *blocker;     /* the pod that was in the way, or its replacement */
	const json_t *terminating; /* a pod of the drain that has not ended */
	bool is_replaced;          /* the blocker is a replacement */
	bool has_returned;         /* a pod may replace one that was evicted */
	bool is_starting;          /* such a pod is not ready yet */
};

static const char *owner_of(const json_t *pod)
{
	return json_text_at(
		json_array_get(json_find(pod, "metadata.ownerReferences"), 0), "uid");
}

int drain_record_pod(json_t *record, const json_t *pod, bool is_refused,
	const json_t *budgets, struct err *err)
{
	json_t *entry = json_pack("{s:s, s:s, s:b, s:I}", "name",
		PATH("%s/%s", DRAIN_POD_NAME(pod)), "owner", owner_of(pod), "isRefused",
		is_refused, "allowed", drain_allowed_by(drain_find_budget(budgets, pod)));

	return OOM_IF(json_object_set_new(json_ensure(record, "pods"),
			      json_find_text(pod, "metadata.uid"), entry) < 0,
		err);
}

static int store(const struct env *env, const json_t *record, struct err *err)
{
	char *text CLEANUP(str_free) = json_dumps(record, JSON_COMPACT);

	TRY(OOM_IF(!text, err));
	return env_write_run(env, DRAIN_RECORD, BUF_OF(text), 0600, err);
}

int drain_record_write(const struct drain_target *target, json_t *record,
	const json_t *blocker, const char *why, struct err *err)
{
	char boot[ENV_BOOT_ID_SIZE];

	TRY(OOM_IF(json_object_update_new(record,
			   json_pack("{s:s, s:s, s:s, s:o}", "boot",
				   env_boot_id(target->env, boot), "role", target->role,
				   "blocker", json_find_text(blocker, "metadata.uid"),
				   "why", json_text(why))) < 0,
		err));
	return store(target->env, record, err);
}

/* *ret is NULL unless the record is of this boot and of the role. */
static int load(const struct env *env, const char *role, json_t **ret, struct err *err)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	const int rc = fs_read(env->run_fd, DRAIN_RECORD, FS_TEXT_MAX, &text, err);
	char boot[ENV_BOOT_ID_SIZE];

	if (rc < 0)
		return rc == -ENOENT ? 0 : rc;
	*ret = json_loads(buf_text(&text), 0, NULL);
	if (strcmp(json_text_at(*ret, "role"), role) != 0 ||
		strcmp(json_text_at(*ret, "boot"), env_boot_id(env, boot)) != 0)
		json_done(ret);
	return 0;
}

int drain_forget(const struct env *env, const char *except_role, struct err *err)
{
	json_t *record CLEANUP(json_done) = NULL;

	if (except_role)
		TRY(load(env, except_role, &record, err));
	return record || !fs_exists(env->run_fd, DRAIN_RECORD)
		       ? 0
		       : fs_remove(env->sys, env->run_fd, DRAIN_RECORD, err);
}

static bool replaces(const json_t *pod, const json_t *entry)
{
	return strcmp(json_text_at(entry, "name"), PATH("%s/%s", DRAIN_POD_NAME(pod))) ==
		       0 ||
	       (*owner_of(pod) &&
		       strcmp(json_text_at(entry, "owner"), owner_of(pod)) == 0);
}

/* The origin of a pod without an owner is unknown. */
static bool may_replace_any(const json_t *pod, json_t *entries)
{
	const char *uid;
	json_t *entry;

	json_object_foreach(entries, uid, entry)
	{
		if (replaces(pod, entry))
			return true;
	}
	return !*owner_of(pod);
}

static struct aftermath compare(const json_t *record, const json_t *pods)
{
	json_t *entries = json_object_get(record, "pods");
	const char *blocker = json_text_at(record, "blocker");
	struct aftermath found = {.blocker = NULL};

	for (size_t i = 0; i < json_array_size(pods); i++) {
		const json_t *pod = json_array_get(pods, i);
		const char *uid = json_find_text(pod, "metadata.uid");
		const bool is_new = !json_object_get(entries, uid);

		if (strcmp(uid, blocker) == 0 ||
			(is_new && !found.blocker &&
				replaces(pod, json_object_get(entries, blocker)))) {
			found.blocker = pod;
			found.is_replaced = is_new;
		}
		if (!is_new && drain_is_terminating(pod))
			found.terminating = pod;
		if (is_new && may_replace_any(pod, entries)) {
			found.has_returned = true;
			found.is_starting |=
				json_is_true(json_object_get(pod, "isStarting"));
		}
	}
	return found;
}

static int refuse(const json_t *pod, const char *why, struct err *err)
{
	return err_set(err, E_TIMEOUT,
		"the node is not drained: pod %s/%s is in the way; " DRAIN_REMEDY ": %s",
		DRAIN_POD_NAME(pod), why);
}

/*
 * A dry run that passes is no change by itself. The same dry run passed before the failed drain, and passes again
 * when the evicted pods are back: they fill the budget that they had used up, or they serve the webhook that failed.
 */
static int check_blocker(const struct drain_target *target, json_t *record,
	const struct aftermath *found, struct err *err)
{
	json_t *entry = json_object_get(
		json_object_get(record, "pods"), json_text_at(record, "blocker"));
	json_t *budgets CLEANUP(json_done) = NULL;
	struct err why = ERR_INIT;

	if (drain_evict(target->api, found->blocker, true, &why) < 0) {
		/* A refusal that outlasts their return has another cause, whose end is a change. */
		if (found->has_returned && !found->is_starting) {
			TRY(OOM_IF(json_put(entry, "isRefused", json_true()) < 0, err));
			TRY(store(target->env, record, err));
		}
		return refuse(found->blocker, why.text, err);
	}
	if (!found->has_returned || json_is_true(json_object_get(entry, "isRefused")))
		return 0;
	budgets = drain_list_budgets(target->api, &why);
	if (budgets && drain_allowed_by(drain_find_budget(budgets, found->blocker)) >
			       json_integer_value(json_object_get(entry, "allowed")))
		return 0;
	return refuse(found->blocker,
		PATH("%s: %s",
			found->is_replaced
				? "it replaces the pod that stopped the last drain"
				: "it stopped the last drain",
			json_text_at(record, "why")),
		err);
}

bool drain_is_recorded(const struct env *env)
{
	return fs_exists(env->run_fd, DRAIN_RECORD);
}

int drain_check_retry(const struct drain_target *target, struct err *err)
{
	json_t *record CLEANUP(json_done) = NULL, *pods CLEANUP(json_done) = json_array();
	struct aftermath found;
	int room;

	TRY(load(target->env, target->role, &record, err));
	if (!record)
		return 0;
	room = drain_find_room(target, err);
	if (room < 0 || room == DRAIN_ROOM_NONE)
		return room < 0 ? room : 0;
	TRY(drain_list_pods(target, pods, err));
	found = compare(record, pods);
	if (found.terminating)
		return refuse(found.terminating, "it has not ended", err);
	if (found.blocker)
		return check_blocker(target, record, &found, err);
	if (*json_text_at(record, "blocker") || !found.has_returned)
		return 0;
	return err_set(err, E_TIMEOUT,
		"the node is not drained: its pods were evicted once without a reboot (%s); to try again, run 'promenade update --retry' on the node",
		json_text_at(record, "why"));
}
