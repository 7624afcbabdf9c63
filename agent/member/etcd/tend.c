/* SPDX-License-Identifier: MIT */
#include "member/etcd/tend.h"

#include <string.h>

#include "base/fs.h"
#include "formats/json.h"
#include "formats/url.h"
#include "kube/api/client.h"
#include "kube/assets/manifests.h"
#include "kube/assets/objects.h"
#include "member/identity/move.h"
#include "member/worker/node_object.h"
#include "record/record.h"

#define ROLE_LABEL "node-role.kubernetes.io/control-plane"

/* NULL for a version that this agent does not know. */
static json_t *make_marks(const struct role *role)
{
	struct cluster_params params;

	return role->cluster.version &&
			       params_init(&params, role->cluster.version, NULL) == 0
		       ? objects_control_plane_marks(&params)
		       : NULL;
}

static bool has_taint(const struct strlist *taints, const char *key)
{
	for (size_t i = 0; i < taints->count; i++)
		if (str_has_prefix(taints->items[i], key) &&
			strcspn(taints->items[i], "=:") == strlen(key))
			return true;
	return false;
}

void control_plane_taints(const struct role *role, struct strlist *ret)
{
	json_t *marks CLEANUP(json_done) = NULL;
	const json_t *taint;
	size_t i;

	if (!role_runs_control_plane(role) || role->cluster.schedulable)
		return;
	marks = make_marks(role);
	json_array_foreach(
		json_object_get(json_object_get(marks, "spec"), "taints"), i, taint)
	{
		if (!has_taint(ret, json_text_at(taint, "key")))
			strlist_printf(ret, "%s:%s", json_text_at(taint, "key"),
				json_text_at(taint, "effect"));
	}
}

/* True when the role decides itself with which taints the Node is registered. */
static bool chooses_taints(const struct role_kubelet *kubelet)
{
	for (size_t i = 0; i < kubelet->extra_args.count; i++)
		if (strcmp(kubelet->extra_args.items[i].key, "register-with-taints") == 0)
			return true;
	return has_taint(&kubelet->taints, ROLE_LABEL);
}

static bool has_any(const json_t *labels, json_t *wanted)
{
	const char *key;
	json_t *value;

	json_object_foreach(wanted, key, value)
	{
		if (json_object_get(labels, key))
			return true;
	}
	return false;
}

/* kubelet may not set the labels of a control plane, so a Node that has none of them was registered
 * again. On any other Node a missing taint or label is the operator's choice, except for the role
 * label, by which the agent finds the control planes. */
static int restore_marks(struct api *api, const struct role *role,
	struct strlist *changes, struct err *err)
{
	json_t *marks CLEANUP(json_done) = make_marks(role);
	json_t *wanted = json_object_get(json_object_get(marks, "metadata"), "labels");
	json_t *node CLEANUP(json_done) = NULL;
	const json_t *labels;
	bool with_taints;

	if (!marks || api_get(api, PATH("/api/v1/nodes/%s", role->name), &node,
			      &(struct err)ERR_INIT) < 0)
		return 0;
	labels = json_object_get(json_object_get(node, "metadata"), "labels");
	if (json_object_get(labels, ROLE_LABEL))
		return 0;
	with_taints = !role->cluster.schedulable && !has_any(labels, wanted) &&
		      !chooses_taints(&role->node.kubelet);
	TRY(OOM_IF(
		has_any(labels, wanted) && (json_object_clear(wanted) < 0 ||
						   json_object_set_new(wanted, ROLE_LABEL,
							   json_string("")) < 0),
		err));
	if (!with_taints)
		(void)json_object_del(marks, "spec");
	TRY(node_object_mark(api, role->name, marks, err));
	strlist_printf(changes, "restored the control plane label%s of Node '%s'",
		with_taints ? " and taint" : "", role->name);
	return 0;
}

/* This machine's own API server: a load balancer may not know a new address yet. */
static int connect_local(struct env *env, struct client *client, struct err *err)
{
	json_t *pod CLEANUP(json_done) = NULL;
	char text[URL_SERVER_SIZE], *url = text;
	const char *address;

	TRY(manifest_read(env->target_fd, "", COMPONENT_API_SERVER, &pod, err));
	address = manifest_flag(pod, "advertise-address");
	(void)url_of_server(address, manifest_api_port(pod), text);
	return client_open(env, CLIENT_ADMIN, &url, *address ? 1 : 0, client, err);
}

int control_plane_tend(struct env *env, const struct role *role, struct strlist *changes,
	struct err *err)
{
	struct client admin CLEANUP(client_done) = {.api = NULL};
	int rc = connect_local(env, &admin, err);

	if (rc < 0)
		return fs_exists(env->target_fd, RECORD_MOVE) ? rc : 0;
	if (move_finish(env, admin.api, client_endpoint(&admin, role->cluster.endpoint),
		    changes, err) < 0)
		return err_wrap(err, "finish the move to a new address");
	if (move_repair_peer(env, changes, err) < 0)
		return err_wrap(err, "correct etcd's peer URL after a restore");
	return restore_marks(admin.api, role, changes, err);
}
