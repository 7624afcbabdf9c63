/* SPDX-License-Identifier: MIT */
#include "site/change/node_changes.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "formats/json.h"
#include "kube/assets/objects.h"
#include "kube/config/cost.h"
#include "model/upgrade.h"
#include "role/cloud/variables.h"
#include "site/cluster_api.h"

#define SCHEDULABLE "schedulableControlPlanes"
#define LABEL "label "
#define TAINT "taint "
#define RETRY_MS 3000U
#define RETRY_MAX_MS 60000U
#define INSTALLING_S 1800
#define QUIET_FAILURES 3U

/* The marks of a machine are an object {"label KEY": VALUE, "taint KEY:EFFECT": VALUE}. The caller json_decref()s. */
static json_t *marks_of_machine(const json_t *machine)
{
	const json_t *taints = json_find(machine, "node.kubelet.taints");
	json_t *marks = json_object(), *value = NULL;
	const char *key = NULL;

	json_object_foreach(json_find(machine, "node.kubelet.labels"), key, value)
	{
		(void)json_object_set(marks, PATH(LABEL "%s", key), value);
	}
	for (size_t i = 0; i < json_array_size(taints); i++) {
		const char *text = json_string_value(json_array_get(taints, i));
		const char *effect = text ? strrchr(text, ':') : NULL;
		const char *end = effect ? text + strcspn(text, "=:") : NULL;

		if (end)
			(void)json_object_set_new(marks,
				PATH(TAINT "%.*s%s", (int)(end - text), text, effect),
				end < effect ? json_stringn(end + 1,
						       (size_t)(effect - end - 1))
					     : json_string(""));
	}
	return marks;
}

static int add_control_plane_taints(const struct site *site, json_t *marks)
{
	struct cluster_params params = site->params;
	json_t *standard CLEANUP(json_done) = NULL;
	const json_t *taints = NULL;

	params.schedulable = false;
	standard = objects_control_plane_marks(&params);
	taints = json_find(standard, "spec.taints");
	for (size_t i = 0; i < json_array_size(taints); i++)
		TRY(json_object_set_new(marks,
			PATH(TAINT "%s:NoSchedule",
				json_text_at(json_array_get(taints, i), "key")),
			json_string("")));
	return 0;
}

/* The default depends on the site. It changes with the number of machines, which must not taint a Node. */
static bool was_schedulable(const json_t *before, const json_t *after)
{
	const json_t *old = json_find(before, "shared." SCHEDULABLE);

	if (json_same(old, json_find(after, "shared." SCHEDULABLE)))
		return json_is_true(json_object_get(after, "isSchedulable"));
	return json_is_true(old ? old : json_object_get(before, "isSchedulable"));
}

static int record_machine(const struct site *site, json_t *record, const char *name,
	const json_t *before, const json_t *after)
{
	const json_t *old = json_object_get(json_object_get(before, "machines"), name),
		     *new = json_object_get(json_object_get(after, "machines"), name);
	json_t *old_marks CLEANUP(json_done) = marks_of_machine(old),
			  *new_marks CLEANUP(json_done) = marks_of_machine(new);
	json_t *pending = json_object_get(record, name);

	if (strcmp(json_text_at(new, "role"), "control-plane") == 0) {
		if (!was_schedulable(before, after))
			TRY(add_control_plane_taints(site, old_marks));
		if (!json_is_true(json_object_get(after, "isSchedulable")))
			TRY(add_control_plane_taints(site, new_marks));
	}
	if (!old || json_equal(old_marks, new_marks))
		return 0;
	/* The changes are applied in order, because any of them may have reached the Node. */
	if (!json_is_array(pending))
		TRY(json_object_set_new(record, name, json_array()));
	return json_array_append_new(json_object_get(record, name),
		json_pack("{s:O, s:O}", "before", old_marks, "after", new_marks));
}

int node_changes_record(const struct site *site, const json_t *before,
	const json_t *after, struct err *err)
{
	json_t *record CLEANUP(json_done) =
		site_read_json(site, RECORD_SITE_NODE_CHANGES);
	const char *name = NULL;
	json_t *machine = NULL;

	json_object_foreach(json_object_get(after, "machines"), name, machine)
	{
		TRY(OOM_IF(record_machine(site, record, name, before, after) < 0, err));
	}
	return json_object_size(record)
		       ? site_put_json(site, RECORD_SITE_NODE_CHANGES, record, err)
		       : 0;
}

struct task {
	const struct site *site;
	const struct rack *rack;
	const struct node_changer *changer;
	struct api *api;
};

/* One Node, which visit_mark() edits. */
struct edit_of_node {
	const struct task *task;
	const char *name;
	json_t *labels, *taints;
};

static size_t find_taint(const json_t *taints, const char *mark)
{
	size_t i = 0;

	while (i < json_array_size(taints) &&
		strcmp(mark,
			PATH(TAINT "%s:%s",
				json_text_at(json_array_get(taints, i), "key"),
				json_text_at(json_array_get(taints, i), "effect"))) != 0)
		i++;
	return i;
}

static int set_taint(json_t *taints, const char *mark, const char *value)
{
	const char *key = mark + strlen(TAINT), *effect = strrchr(key, ':');

	(void)json_array_remove(taints, find_taint(taints, mark));
	return !value || !effect ? 0
				 : json_array_append_new(taints,
					   json_pack("{s:s%, s:s, s:s}", "key", key,
						   (size_t)(effect - key), "value", value,
						   "effect", effect + 1));
}

static int visit_mark(void *context, const char *mark, json_t *before, json_t *after)
{
	const struct edit_of_node *edit = context;
	const bool is_label = str_has_prefix(mark, LABEL);
	const json_t *taint =
		json_array_get(edit->taints, find_taint(edit->taints, mark));
	const char *old = json_string_value(before), *new = json_string_value(after);
	const char *has = is_label ? json_string_value(json_object_get(
					     edit->labels, mark + strlen(LABEL)))
			  : taint  ? json_text_at(taint, "value")
				   : NULL;
	const char *why = NULL;

	if (has && new ? strcmp(has, new) == 0 : has == new)
		return 0;
	if ((old && variables_occur(old)) || (new &&variables_occur(new)))
		why = "only the instance knows the value of a variable";
	else if (has && (!old || strcmp(has, old) != 0))
		why = "somebody else has set it";
	if (why) {
		(void)dprintf(edit->task->changer->child.output,
			"warning: Node %s: the %s is left alone, because %s\n",
			edit->name, mark, why);
		return 0;
	}
	if (!is_label)
		return set_taint(edit->taints, mark, new);
	return json_object_set(
		edit->labels, mark + strlen(LABEL), after ? after : json_null());
}

static int change_node(
	const struct task *task, const char *name, const json_t *changes, struct err *err)
{
	const struct str_path path = str_path("/api/v1/nodes/%s", name);
	json_t *node CLEANUP(json_done) = NULL, *patch CLEANUP(json_done) = NULL;
	struct edit_of_node edit = {.task = task, .name = name};
	const int rc = api_get(task->api, path.text, &node, err);

	if (rc < 0)
		return rc;
	patch = json_pack("{s:{s:s, s:O}, s:{s:[]}}", "metadata", "resourceVersion",
		json_find_text(node, "metadata.resourceVersion"), "labels",
		json_ensure(node, "metadata.labels"), "spec", "taints");
	edit.labels = json_find(patch, "metadata.labels");
	edit.taints = json_find(patch, "spec.taints");
	(void)json_array_extend(edit.taints, json_find(node, "spec.taints"));
	for (size_t i = 0; i < json_array_size(changes); i++)
		TRY(OOM_IF(cost_walk("",
				   json_object_get(json_array_get(changes, i), "before"),
				   json_object_get(json_array_get(changes, i), "after"),
				   visit_mark, &edit) < 0,
			err));
	return patch ? api_patch(task->api, API_PATCH_MERGE, path.text, patch, NULL, err)
		     : ERR_OOM(err);
}

/* A machine without a Node gets the marks when it registers, unless it has fetched its role already. */
static int change_nodes(const struct task *task, struct err *err)
{
	for (size_t i = 0; i < task->rack->named_count; i++) {
		const struct rack_machine *machine = &task->rack->machines[i];
		const json_t *changes =
			json_object_get(task->changer->sent, machine->name);
		struct err why = ERR_INIT;
		int rc = 0;

		if (!changes)
			changes = json_object_get(task->changer->sent,
				PATH("group %s", machine->user_data));
		rc = changes ? change_node(task, machine->name, changes, &why) : 0;
		if (rc == -E_CONFLICT)
			rc = change_node(task, machine->name, changes, &why);
		if (rc == -E_NET || rc == -E_TIMEOUT)
			return err_set(err, -rc, "%s", why.text);
		if (rc < 0 && (rc != -E_NOT_FOUND ||
				      (!err->code && time(NULL) - machine->heard <
							     INSTALLING_S)))
			*err = why;
	}
	return err->code;
}

/* No machine can watch a lock that does not exist yet. */
static int announce(const struct task *task, struct err *err)
{
	json_t *lock CLEANUP(json_done) = NULL;
	json_t *patch CLEANUP(json_done) = json_pack("{s:{s:{s:s, s:n}}}", "metadata",
		"annotations", LOCK_ROLES, task->changer->roles, LOCK_CHANGES);
	const int rc = api_get(task->api, LOCK_PATH, &lock, err);

	if (rc < 0 ||
		strcmp(json_text_at(json_find(lock, "metadata.annotations"), LOCK_ROLES),
			task->changer->roles) == 0)
		return rc == -E_NOT_FOUND ? 0 : rc;
	return patch ? api_patch(task->api, API_PATCH_MERGE, LOCK_PATH, patch, NULL, err)
		     : ERR_OOM(err);
}

/* The labels come first, because a machine compares its pods with them before it restarts kubelet. */
static int run_child(void *context)
{
	struct task *task = context;
	struct client client CLEANUP(client_done) = {.api = NULL};
	struct err err = ERR_INIT, later = ERR_INIT;

	if (nodes_connect_briefly(task->site, &client, &err) == 0) {
		task->api = client.api;
		IGNORE_RESULT(
			change_nodes(task, &err)); /* kept in err, and tried again */
		if (announce(task, &later) < 0)
			err = later;
	}
	if (err.code && err.code != -E_NOT_FOUND &&
		task->changer->failures == QUIET_FAILURES && task->changer->has_succeeded)
		(void)dprintf(task->changer->child.output,
			"warning: the change reaches running machines late, because the cluster cannot be told: %s\n",
			err.text);
	return err.code != 0;
}

/* The record may have grown meanwhile. */
static int forget_sent(const struct node_changer *changer, const struct site *site)
{
	json_t *record CLEANUP(json_done) =
		site_read_json(site, RECORD_SITE_NODE_CHANGES);
	const char *name = NULL;
	json_t *changes = NULL;

	json_object_foreach(changer->sent, name, changes)
	{
		for (size_t i = 0; i < json_array_size(changes); i++)
			(void)json_array_remove(json_object_get(record, name), 0);
		if (!json_array_size(json_object_get(record, name)))
			(void)json_object_del(record, name);
	}
	return json_object_size(changer->sent)
		       ? site_put_json(site, RECORD_SITE_NODE_CHANGES, record,
				 &(struct err)ERR_INIT)
		       : 0;
}

static void reap_child(struct node_changer *changer, const struct site *site)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	const bool is_done =
		changer->child.status == 0 && forget_sent(changer, site) == 0;

	IGNORE_RESULT(proc_child_read(&changer->child, &text)); /* only warnings */
	for (char *rest = text.bytes, *line; (line = strsep(&rest, "\n")) && *line;)
		screen_say_once(site->screen, "%s", line);
	changer->has_succeeded |= is_done;
	changer->failures = is_done ? 0 : changer->failures + 1;
	changer->next_ms =
		site->env->now_ms() + (changer->failures < RETRY_MAX_MS / RETRY_MS
						      ? RETRY_MS * changer->failures
						      : RETRY_MAX_MS);
	node_changer_done(changer);
}

/* Labels and taints are part of the roles, so their revision covers both tasks. */
void node_changer_turn(
	struct node_changer *changer, const struct site *site, const struct rack *rack)
{
	char roles[sizeof(changer->roles)];

	if (proc_child_has_ended(&changer->child))
		reap_child(changer, site);
	if (changer->child.pid || !site->has_cluster ||
		site->unserved & SITE_REASON_START ||
		!site->document.shared.update.on_change ||
		fs_read_line(site->fd, "serve/www/revision", roles, sizeof(roles)) < 0 ||
		fs_exists(site->fd, RECORD_SITE_OUTDATED))
		return;
	if (strcmp(roles, changer->roles) != 0)
		changer->failures = 0;
	else if (!changer->failures || site->env->now_ms() < changer->next_ms)
		return;
	(void)str_copy(changer->roles, sizeof(changer->roles), roles);
	json_done(&changer->sent);
	changer->sent = site_read_json(site, RECORD_SITE_NODE_CHANGES);
	if (proc_child_start(site->env->sys, &changer->child, run_child,
		    &(struct task){site, rack, .changer = changer}) < 0)
		changer->failures++;
}

void node_changer_done(struct node_changer *changer)
{
	json_done(&changer->sent);
	proc_child_done(&changer->child);
}
