/* SPDX-License-Identifier: MIT */
#include "member/worker/node_object.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "arch.h"
#include "formats/json.h"
#include "member/worker/registration.h"

#define NODES_PATH "/api/v1/nodes"
#define NODE_PATH_SIZE 128
#define MARK_ATTEMPTS 5
#define INSTANCE_ANNOTATION "promenade/instance-id"

static bool has_address(const json_t *status, const char *address)
{
	return *address &&
	       api_json_find(json_object_get(status, "addresses"), "address", address);
}

static const char *first_address(const json_t *status)
{
	const json_t *item = json_array_get(json_object_get(status, "addresses"), 0);

	return *json_text_at(item, "address") ? json_text_at(item, "address")
					      : "no address";
}

static const char *uuid_of(const json_t *status)
{
	return json_text_at(json_object_get(status, "nodeInfo"), "systemUUID");
}

/* Compares the system UUIDs or, where one of them is unknown, the addresses. A Node that
 * has neither, and is not Ready, was made before any kubelet ran: it is ours. */
static bool is_ours(const json_t *status, const struct node_object *node)
{
	const char *uuid = uuid_of(status);

	if (*uuid && *node->machine_uuid)
		return strcasecmp(uuid, node->machine_uuid) == 0;
	return has_address(status, node->address) ||
	       (!*uuid && json_array_size(json_object_get(status, "addresses")) == 0 &&
		       !node_object_is_ready(status));
}

static int refuse_name(
	const json_t *status, const struct node_object *node, struct err *err)
{
	const char *uuid = uuid_of(status);

	return err_set(err, E_EXISTS,
		"node '%s' is %s on another machine (system UUID %s, %s), this one has %s: correct the role's name; or, if that machine is gone, back up its Node and run 'kubectl delete node %s'",
		node->name, node_object_is_ready(status) ? "Ready" : "not Ready",
		*uuid ? uuid : "unknown", first_address(status),
		*node->machine_uuid ? node->machine_uuid : "none", node->name);
}

/* Which Nodes of other machines are refused, besides those of other cloud instances. */
enum rivals { RIVALS_NONE, RIVALS_READY, RIVALS_ALL };

/* Returns 1 if the Node is proven to be this machine's. A stopped instance can start again, and a provider ID cannot be
 * changed, so another instance's Node is never taken over. */
static int check_name(struct api *api, const struct node_object *node, enum rivals rivals,
	struct err *err)
{
	json_t *object CLEANUP(json_done) = NULL;
	const int rc = api_get(api, PATH(NODES_PATH "/%s", node->name), &object, err);
	const json_t *status = json_object_get(object, "status");
	const char *owner = json_text_at(
		json_object_get(json_object_get(object, "metadata"), "annotations"),
		INSTANCE_ANNOTATION);

	if (rc < 0)
		return rc == -E_NOT_FOUND ? 0 : rc;
	if (*node->machine_uuid && strcasecmp(uuid_of(status), node->machine_uuid) == 0)
		return 1;
	if (*owner && *node->instance && strcmp(owner, node->instance) != 0)
		return err_set(err, E_EXISTS,
			"node '%s' belongs to instance '%.80s': give each instance its own name, for example with {instance-id}; or, if that instance is gone, back up its Node and run 'kubectl delete node %s'",
			node->name, owner, node->name);
	/* Some clouds change the UUID of a stopped VM, so for a VM that has joined it counts only while the Node is Ready. */
	if (*node->instance && *node->machine_uuid && *uuid_of(status) &&
		(node_object_is_ready(status) || (!*owner && rivals != RIVALS_NONE)))
		return refuse_name(status, node, err);
	if (!status || rivals == RIVALS_NONE ||
		(rivals == RIVALS_READY && !node_object_is_ready(status)) ||
		is_ours(status, node))
		return *owner && *node->instance;
	return refuse_name(status, node, err);
}

int node_object_is_proven(
	struct api *api, const struct node_object *node, struct err *err)
{
	return check_name(api, node, RIVALS_READY, err);
}

int node_object_check_instance(
	struct api *api, const struct node_object *node, struct err *err)
{
	return check_name(api, node, RIVALS_NONE, err) < 0 ? err->code : 0;
}

int node_object_check(struct api *api, const struct node_object *node, struct err *err)
{
	return check_name(api, node, RIVALS_READY, err) < 0 ? err->code : 0;
}

int node_object_check_owner(
	struct api *api, const struct node_object *node, struct err *err)
{
	return check_name(api, node, RIVALS_ALL, err) < 0 ? err->code : 0;
}

/* The labels that kubelet itself would set (pkg/kubelet/kubelet_node_status.go), and the
 * role's. */
static json_t *make_labels(const struct node_object *node)
{
	const char *arch = ARCH_GO;
	json_t *labels CLEANUP(json_done) = json_pack("{s:s, s:s, s:s, s:s, s:s}",
		"beta.kubernetes.io/arch", arch, "beta.kubernetes.io/os", "linux",
		"kubernetes.io/arch", arch, "kubernetes.io/hostname", node->name,
		"kubernetes.io/os", "linux");

	for (size_t i = 0; i < node->labels->count; i++)
		if (json_object_set_new(labels, node->labels->items[i].key,
			    json_string(node->labels->items[i].value)) < 0)
			return NULL;
	return json_incref(labels);
}

static json_t *make_annotations(const struct node_object *node)
{
	return json_pack("{s:s*, s:s*}", "kubeadm.alpha.kubernetes.io/cri-socket",
		node->cri_socket, INSTANCE_ANNOTATION,
		*node->instance ? node->instance : NULL);
}

/* kubelet can set taints only on a Node that it creates itself. */
static json_t *make_taints(const struct strlist *taints)
{
	json_t *list CLEANUP(json_done) = json_array();

	for (size_t i = 0; i < taints->count; i++)
		if (json_array_append_new(
			    list, registration_parse_taint(taints->items[i])) < 0)
			return NULL;
	return json_incref(list);
}

/* Leaves in wanted, labels or annotations, those that the Node does not have. */
static void drop_known(json_t *wanted, const json_t *has)
{
	const char *key;
	json_t *value;
	void *next;

	json_object_foreach_safe(wanted, next, key, value)
	{
		if (json_equal(value, json_object_get(has, key)))
			(void)json_object_del(wanted, key);
	}
}

/* 1 when the Node lacks one of the wanted taints. A patch replaces all taints, so wanted
 * then gets those that the Node has from others. */
static int merge_taints(json_t *wanted, const json_t *has)
{
	bool missing = false;
	json_t *taint;
	size_t i;

	json_array_foreach(wanted, i, taint)
	{
		const json_t *found = registration_find_taint(has, taint);

		missing = missing || !found ||
			  strcmp(json_text_at(found, "value"),
				  json_text_at(taint, "value")) != 0;
	}
	json_array_foreach(has, i, taint)
	{
		if (missing && !registration_find_taint(wanted, taint) &&
			json_array_append(wanted, taint) < 0)
			return -ENOMEM;
	}
	return missing;
}

/* Reduces patch to what the Node lacks. With its taints goes the resourceVersion: the API
 * server refuses the patch when somebody has changed the Node since it was read, and a
 * taint that was added then is not lost. */
static int reduce_patch(json_t *patch, const json_t *node)
{
	json_t *metadata = json_object_get(patch, "metadata");
	const json_t *has = json_object_get(node, "metadata");
	int missing;

	drop_known(json_object_get(metadata, "labels"), json_object_get(has, "labels"));
	drop_known(json_object_get(metadata, "annotations"),
		json_object_get(has, "annotations"));
	missing = merge_taints(json_object_get(json_object_get(patch, "spec"), "taints"),
		json_object_get(json_object_get(node, "spec"), "taints"));
	if (missing == 0)
		(void)json_object_del(patch, "spec");
	if (missing > 0)
		return json_object_set_new(metadata, "resourceVersion",
			json_string(json_text_at(has, "resourceVersion")));
	return missing;
}

static int mark_once(
	struct api *api, const char *name, const json_t *marks, struct err *err)
{
	json_t *patch CLEANUP(json_done) = json_deep_copy(marks);
	const json_t *metadata = json_object_get(patch, "metadata");
	json_t *node CLEANUP(json_done) = NULL;
	char path[NODE_PATH_SIZE];
	int rc;

	(void)snprintf(path, sizeof(path), NODES_PATH "/%s", name);
	TRY(api_get(api, path, &node, err));
	TRY(OOM_IF(!patch || reduce_patch(patch, node) < 0, err));
	if (!json_object_get(patch, "spec") &&
		!json_object_size(json_object_get(metadata, "labels")) &&
		!json_object_size(json_object_get(metadata, "annotations")))
		return 0;
	rc = api_patch(api, API_PATCH_MERGE, path, patch, NULL, err);
	if (rc == -E_FORBIDDEN && json_object_get(patch, "spec"))
		return err_set(err, E_FORBIDDEN,
			"node '%s' is there without the role's taints, and a node may not taint itself: run 'kubectl taint nodes %s' with them",
			name, name);
	return rc;
}

int node_object_mark(
	struct api *api, const char *name, const json_t *marks, struct err *err)
{
	int rc = -E_CONFLICT;

	for (int i = 0; i < MARK_ATTEMPTS && rc == -E_CONFLICT; i++)
		rc = mark_once(api, name, marks, err);
	return rc;
}

/* The role's labels and taints for a Node that exists. */
static int mark_existing(struct api *api, const struct node_object *node, struct err *err)
{
	json_t *marks CLEANUP(json_done) = json_pack("{s:{s:o, s:o*}, s:{s:o}}",
		"metadata", "labels", make_labels(node), "annotations",
		make_annotations(node), "spec", "taints", make_taints(node->taints));

	TRY(OOM_IF(!marks, err));
	/* They are the operator's now. A node may not taint itself, so a new taint would stop its upgrade. */
	if (node->is_member) {
		(void)json_object_del(marks, "spec");
		(void)json_object_del(json_object_get(marks, "metadata"), "labels");
	}
	return node_object_mark(api, node->name, marks, err);
}

/* From a Node without a Ready condition the controllers remove the taint not-ready within
 * seconds, and pods are bound to a machine that is not up (cluster.md#node). */
static json_t *make_status(const struct node_object *node)
{
	char stamp[STR_TIME_SIZE];

	(void)str_time(node->now, stamp);
	return json_pack("{s:[{s:s, s:s, s:s, s:s, s:s, s:s}]}", "conditions", "type",
		"Ready", "status", "False", "reason", "Provisioning", "message",
		"promenade prepared this machine; its kubelet has not started yet",
		"lastHeartbeatTime", stamp, "lastTransitionTime", stamp);
}

/* With its status, as kubelet creates it, so that it never lacks the condition. */
static int create_node(struct api *api, const struct node_object *node, struct err *err)
{
	json_t *object CLEANUP(json_done) =
		json_pack("{s:s, s:s, s:{s:s, s:o, s:o*}, s:{s:o}, s:o}", "apiVersion",
			"v1", "kind", "Node", "metadata", "name", node->name, "labels",
			make_labels(node), "annotations", make_annotations(node), "spec",
			"taints", make_taints(node->taints), "status", make_status(node));

	TRY(OOM_IF(!object, err));
	TRY(registration_complete(node->env, node->extra_args, object, err));
	return api_post(api, NODES_PATH, object, NULL, err);
}

static int set_not_ready(struct api *api, const struct node_object *node, struct err *err)
{
	json_t *patch CLEANUP(json_done) =
		json_pack("{s:o}", "status", make_status(node));

	TRY(OOM_IF(!patch, err));
	return api_patch(api, API_PATCH_STRATEGIC,
		PATH(NODES_PATH "/%s/status", node->name), patch, NULL, err);
}

int node_object_register(struct api *api, const struct node_object *node, struct err *err)
{
	int rc = create_node(api, node, err);

	if (rc != -E_EXISTS)
		return rc;
	if (*node->instance) /* two instances may have found the name free */
		TRY(node_object_check_instance(api, node, err));
	TRY(mark_existing(api, node, err));
	return set_not_ready(api, node, err);
}

bool node_object_is_ready(const json_t *status)
{
	const json_t *ready =
		api_json_find(json_object_get(status, "conditions"), "type", "Ready");

	return strcmp(json_text_at(ready, "status"), "True") == 0;
}
