/* SPDX-License-Identifier: MIT */
#include "member/upgrade/drain_parts.h"

#include <stdio.h>
#include <string.h>

#include "kube/api/api_status.h"

#define MARK "promenade/cordoned"
#define PAUSE_MS 2000U
#define CONFLICTS_MAX 5

/* The order of the evictions. While one is refused, the pods of all later ranks stay. */
enum rank {
	/* Some admission webhooks refuse an eviction and then move the pod themselves, which a dry
	 * run does not trigger. */
	RANK_WEBHOOK,
	/* Dry runs do not use up a budget, so they all pass where it allows one eviction at a time.
	 * A node may lack the right to read budgets, but pods under one budget share a namespace and
	 * usually a label. */
	RANK_SHARES_LABEL,
	RANK_SHARES_NAMESPACE,
	RANK_ALONE,
	/* Longhorn lifts the budget of its instance managers only after the pods with volumes have
	 * left, so a dry run would always fail. */
	RANK_STORAGE,
	RANK_COUNT
};

struct drain {
	const struct drain_target *target;
	json_t *pods; /* that must still leave, as drain_list_pods() gives them */
	/* The rank of each pod of the last dry run, by UID. A pod that tolerates the cordon may come
	 * back under another UID, and would be evicted for ever. */
	json_t *ranks;
	json_t *record; /* drain_retry.c */
	bool has_begun, has_evicted;
	json_t *blocker; /* the pod that is in the way, or NULL */
	struct err why;  /* a refusal says more than a pod that ends */
};

static void drain_done(struct drain *drain)
{
	json_done(&drain->pods);
	json_done(&drain->ranks);
	json_done(&drain->record);
	json_done(&drain->blocker);
}

static int try_cordon(struct api *api, const char *path, bool cordons, struct err *err)
{
	json_t *node CLEANUP(json_done) = NULL, *patch CLEANUP(json_done) = NULL;
	const json_t *metadata, *spec;

	TRY(api_get(api, path, &node, err));
	metadata = json_object_get(node, "metadata");
	spec = json_object_get(node, "spec");
	if (cordons ? json_is_true(json_object_get(spec, "unschedulable"))
		    : !json_object_get(json_object_get(metadata, "annotations"), MARK))
		return 0;
	patch = json_pack("{s:{s:s, s:{s:s?}}, s:{s:b}}", "metadata", "resourceVersion",
		json_text_at(metadata, "resourceVersion"), "annotations", MARK,
		cordons ? "for an update" : NULL, "spec", "unschedulable", cordons);
	return patch ? api_patch(api, API_PATCH_MERGE, path, patch, NULL, err)
		     : ERR_OOM(err);
}

static int set_cordon(struct api *api, const char *name, bool cordons, struct err *err)
{
	char path[128];
	int rc = -E_CONFLICT;

	(void)snprintf(path, sizeof(path), "/api/v1/nodes/%s", name);
	for (int i = 0; i < CONFLICTS_MAX && rc == -E_CONFLICT; i++)
		rc = try_cordon(api, path, cordons, err);
	if (rc == 0 || (rc == -E_NOT_FOUND && !cordons))
		return 0;
	return err_wrap(err, "%scordon the node", cordons ? "" : "un");
}

int drain_undo(struct api *api, const char *name, struct err *err)
{
	return set_cordon(api, name, false, err);
}

/* Pods that came after the first list were not evicted; without the cordon any may have come. */
static int check_cordon(struct api *api, const char *name, struct err *err)
{
	json_t *node CLEANUP(json_done) = NULL;

	TRY(api_get(api, PATH("/api/v1/nodes/%s", name), &node, err));
	if (json_is_true(json_object_get(json_object_get(node, "spec"), "unschedulable")))
		return 0;
	return err_set(
		err, E_NOT_YET, "somebody has uncordoned the node during the drain");
}

bool drain_skips(const json_t *pod)
{
	const json_t *metadata = json_object_get(pod, "metadata");
	const json_t *owners = json_object_get(metadata, "ownerReferences");
	const char *phase = json_text_at(json_object_get(pod, "status"), "phase");

	return api_json_find(owners, "kind", "DaemonSet") ||
	       strcmp(phase, "Succeeded") == 0 || strcmp(phase, "Failed") == 0 ||
	       json_object_get(
		       json_object_get(metadata, "annotations"), DRAIN_STATIC_POD);
}

static const char *metadata_text(const json_t *pod, const char *key)
{
	return json_text_at(json_object_get(pod, "metadata"), key);
}

bool drain_is_terminating(const json_t *pod)
{
	return *metadata_text(pod, "deletionTimestamp");
}

/* The answer to an eviction that a budget forbids is 429, and names the budget. */
int drain_evict(struct api *api, const json_t *pod, bool is_dry_run, struct err *err)
{
	const char *space = metadata_text(pod, "namespace"),
		   *name = metadata_text(pod, "name");
	json_t *eviction CLEANUP(json_done) =
		json_pack("{s:s, s:s, s:{s:s, s:s}}", "apiVersion", "policy/v1", "kind",
			"Eviction", "metadata", "namespace", space, "name", name);
	char path[400];
	int rc;

	if (drain_is_terminating(pod))
		return 0;
	TRY(OOM_IF(!eviction, err));
	(void)snprintf(path, sizeof(path), "/api/v1/namespaces/%s/pods/%s/eviction%s",
		space, name, is_dry_run ? "?dryRun=All" : "");
	rc = api_post(api, path, eviction, NULL, err);
	return rc == -E_NOT_FOUND ? 0 : rc;
}

static int collect_pod(void *pods, const json_t *pod, struct err *err)
{
	const json_t *ready =
		api_json_find(json_find(pod, "status.conditions"), "type", "Ready");
	const bool is_starting =
		strcmp(json_find_text(pod, "status.phase"), "Pending") == 0 ||
		strcmp(json_text_at(ready, "status"), "False") == 0;

	if (drain_skips(pod))
		return 0;
	return OOM_IF(
		json_array_append_new(pods, json_pack("{s:O, s:b}", "metadata",
						    json_object_get(pod, "metadata"),
						    "isStarting", is_starting)) < 0,
		err);
}

int drain_list_pods(const struct drain_target *target, json_t *pods, struct err *err)
{
	(void)json_array_clear(pods);
	return api_each(
		target->api, PATH(DRAIN_PODS_PATH, target->name), collect_pod, pods, err);
}

static int list_remaining(struct drain *drain, struct err *err)
{
	TRY(drain_list_pods(drain->target, drain->pods, err));
	for (size_t i = json_array_size(drain->pods); drain->has_begun && i > 0; i--)
		if (!json_object_get(drain->ranks,
			    metadata_text(json_array_get(drain->pods, i - 1), "uid")))
			(void)json_array_remove(drain->pods, i - 1);
	return 0;
}

static void set_blocker(struct drain *drain, json_t *pod, const struct err *why)
{
	json_done(&drain->blocker);
	drain->blocker = json_incref(pod);
	drain->why = *why;
}

static json_t *labels_of(const json_t *pod)
{
	return json_object_get(json_object_get(pod, "metadata"), "labels");
}

bool drain_is_storage(const json_t *pod)
{
	return strcmp(json_text_at(labels_of(pod), "longhorn.io/component"),
		       "instance-manager") == 0;
}

static enum rank rank_of(const struct drain *drain, const json_t *pod)
{
	enum rank rank = RANK_ALONE;
	json_t *other, *value;
	const char *key;
	size_t i;

	if (drain_is_storage(pod))
		return RANK_STORAGE;
	json_array_foreach(drain->pods, i, other)
	{
		if (other == pod || strcmp(metadata_text(other, "namespace"),
					    metadata_text(pod, "namespace")) != 0)
			continue;
		rank = RANK_SHARES_NAMESPACE;
		json_object_foreach(labels_of(other), key, value)
		{
			if (json_equal(value, json_object_get(labels_of(pod), key)))
				return RANK_SHARES_LABEL;
		}
	}
	return rank;
}

static int store_record(struct drain *drain, struct err *err)
{
	return drain_record_write(
		drain->target, drain->record, drain->blocker, drain->why.text, err);
}

/* Begins the drain if a dry run shows that no budget blocks it. */
static int try_begin(struct drain *drain, struct err *err)
{
	json_t *budgets CLEANUP(json_done) = drain_list_budgets(drain->target->api, err),
			*pod;
	size_t i;

	(void)json_object_clear(drain->ranks);
	(void)json_object_clear(drain->record);
	set_blocker(drain, NULL, &(struct err){.text = "the drain was interrupted"});
	json_array_foreach(drain->pods, i, pod)
	{
		enum rank rank = rank_of(drain, pod);
		struct err why = ERR_INIT;
		const bool is_refused =
			drain_evict(drain->target->api, pod, true, &why) < 0;

		if (is_refused)
			set_blocker(drain, pod, &why);
		if (is_refused && rank != RANK_STORAGE) {
			/* Only the message tells a webhook's refusal from a budget's. */
			if (!strstr(why.text, "admission webhook")) {
				*err = why;
				return why.code;
			}
			rank = RANK_WEBHOOK;
		}
		TRY(OOM_IF(json_object_set_new(drain->ranks, metadata_text(pod, "uid"),
				   json_integer(rank)) < 0,
			err));
		TRY(drain_record_pod(drain->record, pod, is_refused, budgets, err));
	}
	TRY(store_record(drain, err));
	drain->has_begun = true;
	return 0;
}

/* False if an eviction is refused. Refusals are expected in the first two ranks, whose pods are
 * all tried so that their replacements start in parallel. */
static bool evict_rank(struct drain *drain, enum rank rank)
{
	bool is_accepted = true;
	json_t *pod;
	size_t i;

	json_array_foreach(drain->pods, i, pod)
	{
		const json_t *own =
			json_object_get(drain->ranks, metadata_text(pod, "uid"));
		struct err why = ERR_INIT;

		if (json_integer_value(own) != rank || drain_is_terminating(pod))
			continue;
		if (drain_evict(drain->target->api, pod, false, &why) == 0) {
			drain->has_evicted = true;
			continue;
		}
		/* Without an answer, the eviction may have been accepted. */
		drain->has_evicted |= why.code == -E_NET || why.code == -E_TIMEOUT;
		set_blocker(drain, pod, &why);
		is_accepted = false;
		if (rank > RANK_SHARES_LABEL)
			break;
	}
	return is_accepted;
}

static void blame_slow_pod(struct drain *drain, json_t *pod)
{
	struct err why = ERR_INIT;

	(void)err_set(&why, E_NOT_YET, "pod %s/%s has not ended", DRAIN_POD_NAME(pod));
	set_blocker(drain, pod, &why);
}

static int evict_pods(struct drain *drain, struct err *err)
{
	blame_slow_pod(drain, json_array_get(drain->pods, 0));
	for (enum rank rank = RANK_WEBHOOK; rank < RANK_COUNT; rank++)
		if (!evict_rank(drain, rank))
			break;
	return store_record(drain, err);
}

static int give_up(struct drain *drain, struct err *err)
{
	const bool is_final = drain->has_evicted;
	struct str_path way = {""};
	json_t *pod;
	size_t i;

	/* The storage waits for the pods that use it. */
	json_array_foreach(drain->pods, i, pod)
	{
		if (is_final && drain_is_storage(drain->blocker) &&
			drain_is_terminating(pod))
			blame_slow_pod(drain, pod);
	}
	TRY(is_final ? store_record(drain, err)
		     : drain_forget(drain->target->env, NULL, err));
	if (drain->blocker)
		way = str_path(
			": pod %s/%s is in the way", DRAIN_POD_NAME(drain->blocker));
	return err_set(err, E_TIMEOUT, "the node is not drained after %u s%s%s%s: %s",
		drain->target->seconds, is_final ? "" : ", and no pod was evicted",
		way.text, is_final ? "; " DRAIN_REMEDY : "", drain->why.text);
}

static int finish(struct drain *drain, struct err *err)
{
	set_blocker(
		drain, NULL, &(struct err){.text = "the update failed after the drain"});
	if (drain->has_begun)
		TRY(store_record(drain, err));
	return check_cordon(drain->target->api, drain->target->name, err);
}

/* The reboot stops all pods at once, while a dry run tests one pod at a time. */
static int check_disruption(
	struct drain *drain, const json_t *budgets, json_t *pod, struct err *err)
{
	const json_t *budget = drain_find_budget(budgets, pod);
	json_int_t count = 0;

	TRY(drain_evict(drain->target->api, pod, true, err));
	for (size_t i = 0; budget && i < json_array_size(drain->pods); i++)
		count += drain_find_budget(budgets, json_array_get(drain->pods, i)) ==
			 budget;
	if (count > 1 && count > drain_allowed_by(budget))
		return err_set(err, E_NOT_YET,
			"the disruption budget %s does not allow its %d pods on this node to stop together",
			metadata_text(budget, "name"), (int)count);
	return 0;
}

/* DRAIN_SKIPPED if the pods have nowhere to go. Budgets still count while the other nodes are only
 * closed: the pods here may be the last replicas, of a service that is meant to survive a reboot. */
static int try_skip(struct drain *drain, struct err *err)
{
	const int room = drain_find_room(drain->target, err);
	json_t *budgets CLEANUP(json_done) = NULL, *pod;
	struct err why = ERR_INIT;
	size_t i;

	if (room != DRAIN_ROOM_CLOSED)
		return room < 0 ? room : room == DRAIN_ROOM_NONE ? DRAIN_SKIPPED : 0;
	budgets = drain_list_budgets(drain->target->api, err);
	if (!budgets)
		return err->code == -E_FORBIDDEN ? 0 : err->code;
	TRY(list_remaining(drain, err));
	json_array_foreach(drain->pods, i, pod)
	{
		if (check_disruption(drain, budgets, pod, &why) < 0)
			return err_set(err, E_TIMEOUT,
				"the node is not drained, and no pod was evicted: pod %s/%s is in the way, and all other nodes are cordoned, NotReady or tainted: %s",
				DRAIN_POD_NAME(pod), why.text);
	}
	return DRAIN_SKIPPED;
}

int drain_node(const struct drain_target *target, struct err *err)
{
	struct drain drain CLEANUP(drain_done) = {target, .pods = json_array(),
		.ranks = json_object(), .record = json_object()};
	struct env *env = target->env;
	struct wait wait = {.what = "the node's pods to leave",
		.since_ms = env->now_ms(),
		.seen = drain.why.text};
	int rc;

	TRY(drain_forget(env, NULL, err));
	rc = try_skip(&drain, err);
	if (rc != 0)
		return rc;
	wait.end_ms = wait.since_ms + 1000ULL * target->seconds;
	/* Before the dry run: some operators relax their budgets when they see the cordon. */
	TRY(set_cordon(target->api, target->name, true, err));
	for (;;) {
		/* Taken before the list, so that the last evictions get a chance to take effect. */
		const uint64_t now_ms = env->now_ms();

		rc = list_remaining(&drain, err);
		if (rc == 0 && !json_array_size(drain.pods))
			return finish(&drain, err);
		if (rc == 0 && !drain.has_begun && (rc = try_begin(&drain, err)) == 0)
			wait.end_ms = env->now_ms() + 1000ULL * target->seconds;
		if (rc == 0)
			rc = evict_pods(&drain, err);
		if (rc < 0)
			drain.why = *err;
		if (now_ms >= wait.end_ms)
			return give_up(&drain, err);
		env_wait(env, PAUSE_MS, &wait);
	}
}
