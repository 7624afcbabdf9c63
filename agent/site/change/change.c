/* SPDX-License-Identifier: MIT */
#include "site/change/change.h"

#include <errno.h>
#include <string.h>

#include "base/fs.h"
#include "formats/json.h"
#include "kube/config/effects.h"
#include "record/record.h"
#include "role/role_decode.h"
#include "role/yaml.h"
#include "site/addons/addons.h"
#include "site/change/judge.h"
#include "site/change/revisions.h"
#include "site/render/cluster_record.h"
#include "site/screen.h"
#include "site/site.h"

#define NAMES_SHOWN 12U

struct comparison {
	const struct site *site;
	json_t *before, *after;
	json_t *changes; /* key: the set of machines; empty for a key of the whole cluster */
	json_t *reboots; /* a set of machines */
	size_t lines;
	bool changes_addons;
};

static void comparison_done(struct comparison *comparison)
{
	json_done(&comparison->before);
	json_done(&comparison->after);
	json_done(&comparison->changes);
	json_done(&comparison->reboots);
}

static int find_changes(json_t *changes, const char *machine, const char *path,
	json_t *before, json_t *after)
{
	json_t *keys CLEANUP(json_done) = json_object(), *value;
	const char *key;

	if (json_same(before, after))
		return 0;
	if (json_is_object(before))
		TRY(json_object_update(keys, before));
	if (json_is_object(after))
		TRY(json_object_update(keys, after));
	if (!json_object_size(keys) || json_is_array(before) || json_is_array(after) ||
		role_has_word("addons.cilium addons.calico network leave", path)) {
		if (!json_object_get(changes, path))
			TRY(json_object_set_new(changes, path, json_object()));
		return machine ? json_object_set_new(json_object_get(changes, path),
					 machine, json_true())
			       : 0;
	}
	json_object_foreach(keys, key, value)
	{
		TRY(find_changes(changes, machine,
			PATH("%s%s%s", path, *path ? "." : "", key),
			json_object_get(before, key), json_object_get(after, key)));
	}
	return 0;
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
		       json_object_get(comparison->changes, "serve.image"));
}

/* machines is NULL or empty for a key of the whole cluster. */
static int say(struct comparison *comparison, const char *what, struct effect effect,
	json_t *machines)
{
	static const char *const words[] = {[EFFECT_LIVE] = "live",
		[EFFECT_ADDON] = "live",
		[EFFECT_REBOOT] = "reboot",
		[EFFECT_NEXT_BOOT] = "next boot",
		[EFFECT_NONE] = "not applied"};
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
	screen_say(comparison->site->screen, "%-12s %s%s%s%s", words[effect.kind], what,
		json_object_size(names) ? PATH(" (%s)", list_names(names).text) : "",
		effect.note ? ": " : "", effect.note ? effect.note : "");
	comparison->lines++;
	return effect.kind == EFFECT_REBOOT && !is_os_image(comparison, what)
		       ? json_object_update(comparison->reboots, names)
		       : 0;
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

		TRY(old ? find_changes(comparison->changes, name, "", old, machine)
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
			TRY(find_changes(comparison->changes, name, "node.kubeProxy",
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
			(struct effect){.kind = EFFECT_REBOOT}, NULL));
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
			       ? "Reboot them yourself, one at a time; from then on they follow 'update'."
			       : "Reboot them yourself, one at a time, or see 'update.onChange'.";
	if (update->on_change ||
		(json_object_get(comparison->changes, "version") &&
			change_judge(comparison->site, comparison->before,
				comparison->after, "version")
					.kind == EFFECT_REBOOT) ||
		json_object_get(comparison->changes, "images.etcd") ||
		update->generation > json_integer_value(json_find(comparison->before,
					     "shared.update.generation")))
		return "They drain and reboot by themselves, under the reboot lock.";
	return json_object_get(comparison->changes, "leave")
		       ? "Those that leave do so by themselves; for the others, raise update.generation."
		       : "To start that, raise update.generation or set update.onChange.";
}

static int compare(struct comparison *comparison)
{
	const char *key;
	json_t *machines;

	comparison->changes = json_object();
	comparison->reboots = json_object();
	TRY(compare_machines(comparison));
	TRY(compare_manifests(comparison));
	TRY(find_changes(comparison->changes, NULL, "",
		json_object_get(comparison->before, "shared"),
		json_object_get(comparison->after, "shared")));
	if (!json_find(comparison->before, "shared.update") !=
		!json_find(comparison->after, "shared.update"))
		TRY(say(comparison, "update",
			(struct effect){.kind = EFFECT_REBOOT,
				.note = "a boot sets up the timer"},
			NULL));
	(void)json_object_del(comparison->changes, "update");
	for (enum effect_kind kind = EFFECT_LIVE; kind <= EFFECT_NONE; kind++) {
		json_object_foreach(comparison->changes, key, machines)
		{
			const struct effect effect = change_judge(comparison->site,
				comparison->before, comparison->after, key);

			if (effect.kind == kind)
				TRY(say(comparison, key, effect, machines));
		}
	}
	TRY(compare_objects(comparison));
	if (json_object_size(comparison->reboots))
		screen_say(comparison->site->screen, "These need a reboot: %s. %s",
			list_names(comparison->reboots).text, how_to_reboot(comparison));
	return 0;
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
	if (is_running(site) && json_object_size(comparison.before))
		TRY(OOM_IF(compare(&comparison) < 0, err));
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
		screen_say(site->screen,
			"Already behind the served file, until they reboot: %s.",
			list_names(behind).text);
	return 0;
}
