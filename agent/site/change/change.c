/* SPDX-License-Identifier: MIT */
#include "site/change/change.h"

#include <errno.h>
#include <string.h>

#include "base/fs.h"
#include "formats/json.h"
#include "kube/config/cost.h"
#include "record/record.h"
#include "role/role_decode.h"
#include "role/yaml.h"
#include "site/addons/addons.h"
#include "site/change/judge.h"
#include "site/change/node_changes.h"
#include "site/change/rollouts.h"
#include "site/render/cluster_record.h"
#include "site/screen.h"
#include "site/site.h"

#define NAMES_SHOWN 12U
#define LABELS "node.kubelet.labels."

struct comparison {
	const struct site *site;
	json_t *before, *after;
	/* By cost. key: the set of machines; empty for a key of the whole cluster */
	json_t *changes[COST_REBOOT];
	json_t *reboots, *stay_up; /* sets of machines whose role gets a new revision */
	json_t *revised;           /* the keys that cause that */
	size_t lines;
	bool changes_addons, evicts, unlabels;
};

static void comparison_done(struct comparison *comparison)
{
	json_done(&comparison->before);
	json_done(&comparison->after);
	for (size_t i = 0; i < ARRAY_LEN(comparison->changes); i++)
		json_done(&comparison->changes[i]);
	json_done(&comparison->reboots);
	json_done(&comparison->stay_up);
	json_done(&comparison->revised);
}

/* Machines that have no timer yet need a boot for any change. */
static bool is_live(const struct comparison *comparison)
{
	return comparison->site->document.shared.update.on_change &&
	       json_find(comparison->before, "shared.update");
}

static bool adds_eviction(const json_t *before, const json_t *after)
{
	for (size_t i = 0; i < json_array_size(after); i++) {
		const char *taint = json_string_value(json_array_get(after, i));
		bool is_new = taint && str_has_suffix(taint, ":NoExecute");

		for (size_t k = 0; k < json_array_size(before); k++)
			is_new &= !json_equal(
				json_array_get(before, k), json_array_get(after, i));
		if (is_new)
			return true;
	}
	return false;
}

struct place {
	struct comparison *comparison;
	const char *machine; /* NULL for a key of the whole cluster */
};

/* With name NULL, of any machine. */
static bool has_docker(const struct comparison *comparison, const char *name)
{
	json_t *machines = json_object_get(comparison->after, "machines");
	bool found = false;

	for (void *at = name ? json_object_iter_at(machines, name)
			     : json_object_iter(machines);
		at; at = name ? NULL : json_object_iter_next(machines, at))
		found |= strcmp(json_find_text(
					json_object_iter_value(at), "node.engine.name"),
				 "docker") == 0;
	return found;
}

/* A version that `serve` withholds, or that members refuse, costs nothing. */
static enum effect_cost cost_of_version(
	const struct comparison *comparison, struct cost_machine traits)
{
	const json_t *before = comparison->before, *after = comparison->after;
	const struct site *site = comparison->site;

	if (site->version_change.note && site->version_change.kind != EFFECT_REBOOT)
		return COST_AS_KIND;
	/* Only a boot moves the control plane to another registry. */
	if (json_differs_at(before, after, "shared.images.repository") ||
		json_differs_at(before, after, "shared.images.mirror"))
		return COST_AS_KIND;
	return cost_of_upgrade(traits, json_find_text(before, "shared.version"),
		json_find_text(after, "shared.version"));
}

static int add_change(void *context, const char *path, json_t *before, json_t *after)
{
	const struct place *place = context;
	struct comparison *comparison = place->comparison;
	const struct role_cluster *shared = &comparison->site->document.shared;
	struct cost_machine traits = {shared->self_hosted,
		has_docker(comparison, place->machine),
		.has_own_lock = shared->update.kured || shared->update.fleet_lock};
	enum effect_cost cost = COST_AS_KIND;
	json_t *changes = NULL;

	traits.upgrade = cost_of_version(comparison, traits);
	cost = cost_of(traits, path, before, after, NULL);
	if (!is_live(comparison) || cost == COST_NONE || cost == COST_REBOOT)
		cost = COST_AS_KIND;
	changes = comparison->changes[cost];
	comparison->evicts |=
		strcmp(path, "node.kubelet.taints") == 0 && adds_eviction(before, after);
	comparison->unlabels |= before && str_has_prefix(path, LABELS);
	if (!json_object_get(changes, path))
		TRY(json_object_set_new(changes, path, json_object()));
	return place->machine ? json_object_set_new(json_object_get(changes, path),
					place->machine, json_true())
			      : 0;
}

static int find_changes(struct comparison *comparison, const char *machine,
	const char *path, json_t *before, json_t *after)
{
	return cost_walk(
		path, before, after, add_change, &(struct place){comparison, machine});
}

static struct str_path list_names(json_t *set)
{
	struct str_path list = {""};
	size_t count = 0;

	for (void *at = json_object_iter(set); at && count++ < NAMES_SHOWN;
		at = json_object_iter_next(set, at))
		str_add_item(
			list.text, sizeof(list.text), "%s", json_object_iter_key(at));
	if (json_object_size(set) > NAMES_SHOWN)
		str_add_item(list.text, sizeof(list.text), "and %zu more",
			json_object_size(set) - NAMES_SHOWN);
	return list;
}

static bool is_control_plane(const json_t *machine)
{
	return strcmp(json_text_at(machine, "role"), "control-plane") == 0;
}

/* An OS update starts by itself, and a reboot does not apply an image to any other OS. */
static bool is_os_image(const struct comparison *comparison, const char *key)
{
	return role_has_word(
		       "serve.image os.install.image os.install.image.sha256 os.install.keepImage",
		       key) ||
	       (strcmp(key, "serve.nodeOS") == 0 &&
		       json_object_get(comparison->changes[COST_AS_KIND], "serve.image"));
}

/* machines is NULL or empty for a key of the whole cluster. effect.cost is what applies here. */
static int say(struct comparison *comparison, const char *what, struct effect effect,
	json_t *machines)
{
	static const char *const words[] = {[EFFECT_LIVE] = "live",
		[EFFECT_ADDON] = "live",
		[EFFECT_REBOOT] = "reboot",
		[EFFECT_NEXT_BOOT] = "next boot",
		[EFFECT_NONE] = "not applied"};
	static const char *const costs[COST_REBOOT] = {[COST_APPLY] = "live",
		[COST_RESTART] = "restart",
		[COST_DRAIN] = "drain"};
	json_t *names CLEANUP(json_done) = machines ? json_copy(machines) : json_object(),
		      *machine;
	const bool is_for_many =
		!json_object_size(machines) &&
		(effect.kind == EFFECT_REBOOT || effect.kind == EFFECT_NEXT_BOOT);
	const char *name;

	comparison->changes_addons |= effect.kind == EFFECT_ADDON;
	if (effect.kind == EFFECT_ADDON && !addons_follow(comparison->site))
		effect = (struct effect){
			.kind = EFFECT_NONE, .note = "set addons.follow to true"};
	json_object_foreach(json_object_get(comparison->after, "machines"), name, machine)
	{
		if (is_for_many &&
			(!effect.is_for_control_planes || is_control_plane(machine)) &&
			json_object_get(
				json_object_get(comparison->before, "machines"), name))
			TRY(json_object_set_new(names, name, json_true()));
	}
	screen_say(comparison->site->screen, "%-12s %s%s%s%s",
		effect.cost ? costs[effect.cost] : words[effect.kind], what,
		json_object_size(names) ? PATH(" (%s)", list_names(names).text) : "",
		effect.note ? ": " : "", effect.note ? effect.note : "");
	comparison->lines++;
	if (effect.kind != EFFECT_REBOOT || is_os_image(comparison, what))
		return 0;
	TRY(json_array_append_new(comparison->revised, json_string(what)));
	return json_object_update(
		effect.cost ? comparison->stay_up : comparison->reboots, names);
}

/* The table's note is about a boot, unless the key would otherwise need a reboot. */
static int say_live(struct comparison *comparison, const char *key, enum effect_cost cost,
	json_t *machines)
{
	struct effect effect = *effect_of(key);
	const struct str_path restart = str_path("this restarts %s, without a drain",
		effect.is_for_control_planes ? "the component"
		: effect.restarts            ? effect.restarts
					     : "the units in 'restart'");

	if (strcmp(key, "version") == 0)
		effect.note =
			comparison->site->version_change.note
				? comparison->site->version_change.note
			: cost == COST_DRAIN
				? "control planes first; each node is drained, and its remaining containers restart"
				: "control planes first; kubelet and the control plane restart, but no workload does";
	else if (!effect.cost)
		effect.note = "together with the version";
	else if (strcmp(key, "node.kubelet.taints") == 0 && comparison->evicts)
		effect.note =
			"a NoExecute taint evicts pods at once, regardless of their disruption budgets";
	else if (str_has_prefix(key, LABELS) && comparison->unlabels)
		effect.note =
			"if a pod requires a previous value, its node is drained before kubelet next restarts";
	else if (effect.kind != EFFECT_REBOOT)
		effect.note = NULL;
	else if (cost == COST_DRAIN)
		effect.note =
			"kubelet would refuse running pods, so each node is drained before kubelet restarts";
	else if (cost == COST_RESTART && !effect.note)
		effect.note = restart.text;
	effect.cost = cost;
	return say(comparison, key, effect, machines);
}

/* Only the log shows which agent a machine runs. */
static int say_who_needs_boot(const struct comparison *comparison)
{
	struct revisions revisions CLEANUP(revisions_done) = {.roles = NULL};
	json_t *names CLEANUP(json_done) = json_object(), *value = NULL;
	const char *name = NULL;

	json_object_foreach(comparison->stay_up, name, value)
	{
		if (!json_object_get(comparison->reboots, name) &&
			revisions_needs_boot(&revisions, comparison->site, name))
			TRY(json_object_set(names, name, value));
	}
	if (json_object_size(names))
		screen_say(comparison->site->screen,
			"These have not reported that they can change while running, and may reboot once more instead: %s. That applies to a machine that last booted with an earlier release, or without 'update'.",
			list_names(names).text);
	return 0;
}

static int compare_machines(struct comparison *comparison)
{
	json_t *before = json_object_get(comparison->before, "machines"),
	       *after = json_object_get(comparison->after, "machines"), *machine;
	json_t *added CLEANUP(json_done) = json_object(),
		      *gone CLEANUP(json_done) = json_copy(before);
	const struct tree_node *node =
		tree_child(comparison->site->document.tree.root, "defaults");
	json_t *defaults CLEANUP(json_done) = node ? yaml_of_node(node) : NULL;
	bool has_other_servers = false;
	const char *name;

	json_object_foreach(after, name, machine)
	{
		json_t *old = json_object_get(before, name);

		TRY(old ? find_changes(comparison, name, "", old, machine)
			: json_object_set(added, name, machine));
		has_other_servers |=
			!json_same(json_object_get(old, "advertiseAddress"),
				json_object_get(machine, "advertiseAddress")) ||
			(is_control_plane(machine) &&
				!json_same(json_object_get(old, "leave"),
					json_object_get(machine, "leave")));
		(void)json_object_del(gone, name);
	}
	json_object_foreach(gone, name, machine)
	{
		has_other_servers |=
			is_control_plane(machine) && !json_object_get(machine, "leave");
		/* Its Node gets the kube-proxy of 'defaults'. */
		if (!json_object_get(machine, "leave"))
			TRY(find_changes(comparison, name, "node.kubeProxy",
				json_find(machine, "node.kubeProxy"),
				json_find(defaults, "node.kubeProxy")));
	}
	if (json_object_size(added))
		TRY(say(comparison, "new machines",
			(struct effect){.kind = EFFECT_NEXT_BOOT}, added));
	if (json_object_size(gone))
		TRY(say(comparison, "unlisted machines",
			(struct effect){.kind = EFFECT_NONE,
				.note = "they get no role, but stay in the cluster unless they have had 'leave: {}'"},
			gone));
	if (has_other_servers && comparison->site->document.resolve_endpoint)
		TRY(say(comparison, "the control planes' addresses in /etc/hosts",
			(struct effect){.kind = EFFECT_LIVE,
				.note = json_find(comparison->before, "shared.update")
						? "running machines learn them from the cluster"
						: "running machines learn them from the cluster, but without 'update' they count as behind until they reboot"},
			NULL));
	return 0;
}

static int compare_manifests(struct comparison *comparison)
{
	json_t *before = json_object_get(comparison->before, "manifests"),
	       *after = json_object_get(comparison->after, "manifests"), *entry;
	const bool followed =
		json_is_true(json_find(comparison->before, "shared.addons.follow"));
	const char *label;

	if (json_equal(before, after) &&
		!json_same(json_object_get(comparison->before, "order"),
			json_object_get(comparison->after, "order")))
		TRY(say(comparison, "manifests",
			(struct effect){.kind = EFFECT_ADDON,
				.note = "the new order matters where two entries define the same object"},
			NULL));
	json_object_foreach(after, label, entry)
	{
		if (!json_equal(entry, json_object_get(before, label)) ||
			(!followed && addons_follow(comparison->site)))
			TRY(say(comparison, PATH("manifests: %s", label),
				(struct effect){.kind = EFFECT_ADDON}, NULL));
	}
	json_object_foreach(before, label, entry)
	{
		if (!json_object_get(after, label))
			TRY(say(comparison, PATH("manifests: %s is gone", label),
				(struct effect){.kind = EFFECT_ADDON}, NULL));
	}
	return 0;
}

static int compare_objects(struct comparison *comparison)
{
	json_t *before = json_object_get(comparison->before, "objects"),
	       *after = json_object_get(comparison->after, "objects");
	struct addons_forecast forecast CLEANUP(addons_forecast_done) = {
		.is_unconfirmed = false};

	if (!after)
		return 0;
	if (!before && comparison->changes_addons)
		return say(comparison, "cannot tell which objects are pruned",
			(struct effect){.kind = EFFECT_LIVE,
				.note = "they were not listed when the cluster file was last served"},
			NULL);
	TRY(addons_forecast(comparison->site, before, after, &forecast));
	for (size_t i = 0; i < forecast.pruned.count; i++)
		TRY(say(comparison, forecast.pruned.items[i],
			(struct effect){.kind = EFFECT_LIVE}, NULL));
	for (size_t i = 0; i < forecast.kept.count; i++)
		TRY(say(comparison, forecast.kept.items[i],
			(struct effect){.kind = EFFECT_NONE}, NULL));
	if (forecast.is_unconfirmed)
		screen_say(comparison->site->screen,
			"The cluster does not answer, so this list follows the files alone. An object is also kept if it existed before Promenade applied it, or has been given the annotation promenade/keep.");
	return 0;
}

static const char *how_to_reboot(const struct comparison *comparison)
{
	const struct role_update *update = &comparison->site->document.shared.update;

	if (!update->present || !json_find(comparison->before, "shared.update"))
		return update->present
			       ? "Netboot them yourself, one at a time; from then on they follow 'update'."
			       : "Netboot them yourself, one at a time, or see 'update.onChange'.";
	if (update->on_change ||
		(json_object_get(comparison->changes[COST_AS_KIND], "version") &&
			change_judge(comparison->site, comparison->before,
				comparison->after, "version")
					.kind == EFFECT_REBOOT) ||
		json_object_get(comparison->changes[COST_AS_KIND], "images.etcd") ||
		update->generation > json_integer_value(json_find(comparison->before,
					     "shared.update.generation")))
		return "They drain and reboot by themselves, under the reboot lock.";
	return json_object_get(comparison->changes[COST_AS_KIND], "leave")
		       ? "Those that leave do so by themselves; for the others, raise update.generation."
		       : "To start that, raise update.generation or set update.onChange.";
}

static int compare(struct comparison *comparison)
{
	const char *key;
	json_t *machines;

	for (size_t i = 0; i < ARRAY_LEN(comparison->changes); i++)
		comparison->changes[i] = json_object();
	comparison->reboots = json_object();
	comparison->stay_up = json_object();
	comparison->revised = json_array();
	TRY(compare_machines(comparison));
	TRY(compare_manifests(comparison));
	TRY(find_changes(comparison, NULL, "",
		json_object_get(comparison->before, "shared"),
		json_object_get(comparison->after, "shared")));
	if (!json_find(comparison->before, "shared.update") !=
		!json_find(comparison->after, "shared.update"))
		TRY(say(comparison, "update",
			(struct effect){.kind = EFFECT_REBOOT,
				.note = "a boot sets up or removes the timer"},
			NULL));
	(void)json_object_del(comparison->changes[COST_AS_KIND], "update");
	for (enum effect_cost cost = COST_APPLY; cost < COST_REBOOT; cost++) {
		json_object_foreach(comparison->changes[cost], key, machines)
		{
			TRY(say_live(comparison, key, cost, machines));
		}
	}
	for (enum effect_kind kind = EFFECT_LIVE; kind <= EFFECT_NONE; kind++) {
		json_object_foreach(comparison->changes[COST_AS_KIND], key, machines)
		{
			struct effect effect = change_judge(comparison->site,
				comparison->before, comparison->after, key);

			effect.cost = COST_AS_KIND;
			if (effect.kind == kind)
				TRY(say(comparison, key, effect, machines));
		}
	}
	TRY(compare_objects(comparison));
	if (json_object_size(comparison->reboots))
		screen_say(comparison->site->screen, "These need a reboot: %s. %s",
			list_names(comparison->reboots).text, how_to_reboot(comparison));
	return say_who_needs_boot(comparison);
}

static int record_rollout(const struct comparison *comparison, struct err *err)
{
	if (is_live(comparison))
		TRY(node_changes_record(
			comparison->site, comparison->before, comparison->after, err));
	TRY(OOM_IF(
		json_object_update(comparison->stay_up, comparison->reboots) < 0, err));
	return json_array_size(comparison->revised)
		       ? rollouts_record(comparison->site, comparison->revised,
				 comparison->stay_up, err)
		       : 0;
}

static bool is_running(const struct site *site)
{
	return site->document.version
		       ? cluster_record_exists(site->fd)
		       : site->fd >= 0 && fs_exists(site->fd, RECORD_SITE_APPLIED);
}

int change_commit(const struct site *site, struct err *err)
{
	struct comparison comparison CLEANUP(comparison_done) = {
		site, .before = site_read_json(site, RECORD_SITE_SNAPSHOT)};
	json_t *objects = json_object_get(comparison.before, "objects");

	TRY(change_snapshot(site, &comparison.after, err));
	/* Only the roles have the default of this key. */
	if (site->document.shared.schedulable ||
		site_role_had(site, site->first.name, "schedulableControlPlanes: true"))
		TRY(OOM_IF(json_put(comparison.after, "isSchedulable", json_true()) < 0,
			err));
	if (is_running(site) && json_object_size(comparison.before)) {
		TRY(OOM_IF(compare(&comparison) < 0, err));
		TRY(record_rollout(&comparison, err));
	}
	/* While nothing is pruned, the missing objects wait for a later change. */
	if (objects &&
		(!addons_follow(site) || json_object_get(site->addons, "incomplete")))
		TRY(OOM_IF(json_object_update_missing(
				   json_ensure(comparison.after, "objects"), objects) < 0,
			err));
	return site_put_json(site, RECORD_SITE_SNAPSHOT, comparison.after, err);
}

int change_plan(const struct site *site, struct err *err)
{
	struct comparison comparison CLEANUP(comparison_done) = {
		site, .before = site_read_json(site, RECORD_SITE_SNAPSHOT)};
	struct revisions revisions CLEANUP(revisions_done) = {.roles = NULL};
	json_t *behind CLEANUP(json_done) = json_object();

	if (!is_running(site)) {
		screen_say(site->screen,
			"'%s' has no running cluster, so the whole file applies when the machines boot. To try a change of NAME.yaml, call the copy NAME.draft.",
			site->folder);
		return 0;
	}
	if (!json_object_size(comparison.before))
		return err_set(err, E_NOT_FOUND,
			"there is nothing to compare with: run 'promenade serve --write' with the unchanged cluster file first");
	TRY(change_snapshot(site, &comparison.after, err));
	TRY(OOM_IF(compare(&comparison) < 0, err));
	if (!comparison.lines)
		screen_say(
			site->screen, "Nothing changes: this is what was last served.");
	for (size_t i = 0; i < site->document.machine_count; i++)
		if (revisions_is_behind(
			    &revisions, site, site->document.machines[i].name))
			TRY(OOM_IF(
				json_object_set_new(behind,
					site->document.machines[i].name, json_true()) < 0,
				err));
	if (json_object_size(behind))
		screen_say(site->screen, "Already behind the served file%s: %s.",
			is_live(&comparison) ? "" : ", until they reboot",
			list_names(behind).text);
	return 0;
}
