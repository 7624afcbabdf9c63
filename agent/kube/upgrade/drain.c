/* SPDX-License-Identifier: MIT */
#include "kube/upgrade/drain.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "formats/json.h"

#define MARK "promenade/cordoned"
#define PAUSE_MS 2000U
#define CONFLICTS_MAX 5

struct drain {
	struct api *api;
	/* The UIDs of the pods of the first whole list. One that tolerates the cordon may come
	 * back under another, and would be evicted for ever. */
	struct strlist pods;
	bool is_listed;
	size_t left;
	struct err
		why; /* one of them is left; a refusal says more than a pod that ends */
};

static void drain_done(struct drain *drain)
{
	strlist_done(&drain->pods);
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
		     : err_errno(err, ENOMEM, "change the Node");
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
	char path[128];

	(void)snprintf(path, sizeof(path), "/api/v1/nodes/%s", name);
	TRY(api_get(api, path, &node, err));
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

	for (size_t i = 0; i < json_array_size(owners); i++)
		if (strcmp(json_text_at(json_array_get(owners, i), "kind"),
			    "DaemonSet") == 0)
			return true;
	return strcmp(phase, "Succeeded") == 0 || strcmp(phase, "Failed") == 0 ||
	       json_object_get(json_object_get(metadata, "annotations"),
		       "kubernetes.io/config.mirror");
}

/* The answer to an eviction that a budget forbids is 429, and names the budget. */
static int evict(struct api *api, const char *space, const char *name, struct err *err)
{
	json_t *eviction CLEANUP(json_done) =
		json_pack("{s:s, s:s, s:{s:s, s:s}}", "apiVersion", "policy/v1", "kind",
			"Eviction", "metadata", "namespace", space, "name", name);
	char path[400];

	if (!eviction)
		return err_errno(err, ENOMEM, "evict a pod");
	(void)snprintf(path, sizeof(path), "/api/v1/namespaces/%s/pods/%s/eviction",
		space, name);
	return api_post(api, path, eviction, NULL, err);
}

static int visit_pod(void *context, const json_t *pod, struct err *err)
{
	struct drain *drain = context;
	const json_t *metadata = json_object_get(pod, "metadata");
	const char *space = json_text_at(metadata, "namespace"),
		   *name = json_text_at(metadata, "name"),
		   *uid = json_text_at(metadata, "uid");
	struct err why = ERR_INIT;

	if (stays(pod) || (drain->is_listed && !strlist_has(&drain->pods, uid)))
		return 0;
	if (!drain->is_listed && strlist_add(&drain->pods, uid) < 0)
		return err_errno(err, ENOMEM, "list the node's pods");
	if (!json_object_get(metadata, "deletionTimestamp") &&
		evict(drain->api, space, name, &why) < 0)
		drain->why = why;
	else if (!drain->left)
		(void)err_set(
			&drain->why, E_NOT_YET, "pod %s/%s has not ended", space, name);
	drain->left++;
	return 0;
}

int drain_node(struct env *env, struct api *api, const char *name, unsigned int seconds,
	struct err *err)
{
	struct drain drain CLEANUP(drain_done) = {.api = api};
	struct wait wait = {.what = "the node's pods to leave",
		.since_ms = env->now_ms(),
		.seen = drain.why.text};
	char path[160];

	wait.end_ms = wait.since_ms + 1000ULL * seconds;
	(void)snprintf(path, sizeof(path),
		"/api/v1/pods?fieldSelector=spec.nodeName%%3D%s", name);
	TRY(set_cordon(api, name, true, err));
	for (;;) {
		drain.left = 0;
		if (api_each(api, path, visit_pod, &drain, err) < 0)
			drain.why = *err;
		else if (drain.left)
			drain.is_listed = true;
		else
			return check_cordon(api, name, err);
		if (env->now_ms() >= wait.end_ms)
			return err_set(err, E_TIMEOUT,
				"the node is not drained after %u s; make room for its pods, or raise cluster.update.drainSeconds: %s",
				seconds, drain.why.text);
		env_wait(env, PAUSE_MS, &wait);
	}
}
