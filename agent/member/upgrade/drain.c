/* SPDX-License-Identifier: MIT */
#include "member/upgrade/drain.h"

#include <stdio.h>
#include <string.h>

#include "formats/json.h"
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
	 * A node may not read budgets, but pods under one budget share a namespace and usually a
	 * label. */
	RANK_SHARES_LABEL,
	RANK_SHARES_NAMESPACE,
	RANK_ALONE,
	/* Longhorn lifts the budget of its instance managers only after the pods with volumes have
	 * left, so a dry run would always fail. */
	RANK_STORAGE,
	RANK_COUNT
};

struct drain {
	struct api *api;
	json_t *pods; /* that must still leave, each with its metadata alone */
	/* The rank of each pod of the last dry run, by UID. A pod that tolerates the cordon may come
	 * back under another UID, and would be evicted for ever. */
	json_t *ranks;
	bool has_begun;
	struct err
		why; /* one of them is left; a refusal says more than a pod that ends */
};

static void drain_done(struct drain *drain)
{
	json_done(&drain->pods);
	json_done(&drain->ranks);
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

static bool stays(const json_t *pod)
{
	const json_t *metadata = json_object_get(pod, "metadata");
	const json_t *owners = json_object_get(metadata, "ownerReferences");
	const char *phase = json_text_at(json_object_get(pod, "status"), "phase");

	return api_json_find(owners, "kind", "DaemonSet") ||
	       strcmp(phase, "Succeeded") == 0 || strcmp(phase, "Failed") == 0 ||
	       json_object_get(json_object_get(metadata, "annotations"),
		       "kubernetes.io/config.mirror");
}

static const char *metadata_text(const json_t *pod, const char *key)
{
	return json_text_at(json_object_get(pod, "metadata"), key);
}

/* The answer to an eviction that a budget forbids is 429, and names the budget. A pod that is
 * already terminating or gone needs no eviction. */
static int evict(struct drain *drain, const json_t *pod, bool is_dry_run, struct err *err)
{
	const char *space = metadata_text(pod, "namespace"),
		   *name = metadata_text(pod, "name");
	json_t *eviction CLEANUP(json_done) =
		json_pack("{s:s, s:s, s:{s:s, s:s}}", "apiVersion", "policy/v1", "kind",
			"Eviction", "metadata", "namespace", space, "name", name);
	char path[400];
	int rc;

	if (*metadata_text(pod, "deletionTimestamp"))
		return 0;
	TRY(OOM_IF(!eviction, err));
	(void)snprintf(path, sizeof(path), "/api/v1/namespaces/%s/pods/%s/eviction%s",
		space, name, is_dry_run ? "?dryRun=All" : "");
	rc = api_post(drain->api, path, eviction, NULL, err);
	return rc == -E_NOT_FOUND ? 0 : rc;
}

static int collect_pod(void *context, const json_t *pod, struct err *err)
{
	struct drain *drain = context;
	json_t *metadata = json_object_get(pod, "metadata");

	if (stays(pod) || (drain->has_begun && !json_object_get(drain->ranks,
						       metadata_text(pod, "uid"))))
		return 0;
	return OOM_IF(json_array_append_new(
			      drain->pods, json_pack("{s:O}", "metadata", metadata)) < 0,
		err);
}

static json_t *labels_of(const json_t *pod)
{
	return json_object_get(json_object_get(pod, "metadata"), "labels");
}

static enum rank rank_of(const struct drain *drain, const json_t *pod)
{
	enum rank rank = RANK_ALONE;
	json_t *other, *value;
	const char *key;
	size_t i;

	if (strcmp(json_text_at(labels_of(pod), "longhorn.io/component"),
		    "instance-manager") == 0)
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

/* Begins the drain if a dry run shows that no budget blocks it. */
static int try_begin(struct drain *drain, struct err *err)
{
	json_t *pod;
	size_t i;

	(void)json_object_clear(drain->ranks);
	json_array_foreach(drain->pods, i, pod)
	{
		enum rank rank = rank_of(drain, pod);
		struct err why = ERR_INIT;

		if (rank != RANK_STORAGE && evict(drain, pod, true, &why) < 0) {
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
	}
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

		if (json_integer_value(own) != rank ||
			evict(drain, pod, false, &why) == 0)
			continue;
		drain->why = why;
		is_accepted = false;
		if (rank > RANK_SHARES_LABEL)
			break;
	}
	return is_accepted;
}

static void evict_pods(struct drain *drain)
{
	const json_t *first = json_array_get(drain->pods, 0);

	(void)err_set(&drain->why, E_NOT_YET, "pod %s/%s has not ended",
		metadata_text(first, "namespace"), metadata_text(first, "name"));
	for (enum rank rank = RANK_WEBHOOK; rank < RANK_COUNT; rank++)
		if (!evict_rank(drain, rank))
			return;
}

int drain_node(struct env *env, struct api *api, const char *name, unsigned int seconds,
	struct err *err)
{
	struct drain drain CLEANUP(drain_done) = {
		.api = api, .pods = json_array(), .ranks = json_object()};
	struct wait wait = {.what = "the node's pods to leave",
		.since_ms = env->now_ms(),
		.seen = drain.why.text};
	char path[160];

	wait.end_ms = wait.since_ms + 1000ULL * seconds;
	(void)snprintf(path, sizeof(path),
		"/api/v1/pods?fieldSelector=spec.nodeName%%3D%s", name);
	/* Before the dry run: some operators relax their budgets when they see the cordon. */
	TRY(set_cordon(api, name, true, err));
	for (;;) {
		int rc;

		(void)json_array_clear(drain.pods);
		rc = api_each(api, path, collect_pod, &drain, err);
		if (rc == 0 && !json_array_size(drain.pods))
			return check_cordon(api, name, err);
		if (rc == 0 && !drain.has_begun && (rc = try_begin(&drain, err)) == 0)
			wait.end_ms = env->now_ms() + 1000ULL * seconds;
		if (rc == 0)
			evict_pods(&drain);
		else
			drain.why = *err;
		if (env->now_ms() >= wait.end_ms)
			return err_set(err, E_TIMEOUT,
				"the node is not drained after %u s%s; make room for its pods, or raise cluster.update.drainSeconds: %s",
				seconds,
				drain.has_begun ? "" : ", and no pod was evicted",
				drain.why.text);
		env_wait(env, PAUSE_MS, &wait);
	}
}
