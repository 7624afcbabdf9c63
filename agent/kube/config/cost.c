/* SPDX-License-Identifier: MIT */
#include "kube/config/cost.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "crypto/verify.h"
#include "formats/json.h"
#include "kube/assets/params.h"
#include "role/role_decode.h"
#include "role/yaml.h"

int cost_walk(
	const char *path, json_t *before, json_t *after, cost_visit *visit, void *context)
{
	json_t *keys CLEANUP(json_done) = json_object(), *value = NULL;
	const char *key = NULL;

	if (json_same(before, after))
		return 0;
	if (json_is_object(before))
		TRY(json_object_update(keys, before));
	if (json_is_object(after))
		TRY(json_object_update(keys, after));
	if (!json_object_size(keys) || json_is_array(before) || json_is_array(after) ||
		role_has_word("addons.cilium addons.calico network leave", path))
		return visit(context, path, before, after);
	json_object_foreach(keys, key, value)
	{
		TRY(cost_walk(PATH("%s%s%s", path, *path ? "." : "", key),
			json_object_get(before, key), json_object_get(after, key), visit,
			context));
	}
	return 0;
}

/* The value of a Kubernetes quantity such as 500Mi or 100m. A percentage is returned as a negative number, and anything else
 * as 0 with *ret_is_valid cleared. */
static double read_quantity(const json_t *value, const char *unset, bool *ret_is_valid)
{
	static const struct {
		const char *suffix;
		double factor;
	} units[] = {{"", 1}, {"%", -1}, {"m", 1e-3}, {"k", 1e3}, {"M", 1e6}, {"G", 1e9},
		{"T", 1e12}, {"Ki", 0x1p10}, {"Mi", 0x1p20}, {"Gi", 0x1p30},
		{"Ti", 0x1p40}};
	const char *text = value ? json_string_value(value) : unset;
	char *suffix = NULL;
	const double number = text ? strtod(text, &suffix) : 0;

	if (json_is_integer(value))
		return (double)json_integer_value(value);
	for (size_t i = 0; text && suffix != text && i < ARRAY_LEN(units); i++)
		if (strcmp(suffix, units[i].suffix) == 0)
			return number * units[i].factor;
	*ret_is_valid = false;
	return 0;
}

static bool keeps_capacity(
	const struct effect *effect, const json_t *before, const json_t *after)
{
	bool is_valid = effect->harmless != 0;
	const char *only =
		before && after ? NULL : json_string_value(before ? before : after);
	const double old = read_quantity(before, effect->unset, &is_valid),
		     new = read_quantity(after, effect->unset, &is_valid);

	if (only && effect->unset && strcasecmp(only, effect->unset) == 0)
		return true;
	/* For a limit, 0 stands for the default or for no limit. */
	if (!is_valid || old * new < 0 || (effect->harmless > 0 && old * new == 0))
		return false;
	return effect->harmless * (new *new - old *old) >= 0;
}

static void add_unit(struct strlist *units, const char *name)
{
	if (units && name && !strlist_has(units, name))
		strlist_add(units, name);
}

/* An entry of node.files or node.units, with only the keys that affect the machine's files. */
static json_t *without_restart(json_t *entry)
{
	json_t *copy = json_copy(entry);

	(void)json_object_del(copy, "restart");
	return copy;
}

static json_t *find_entry(const json_t *list, const json_t *entry)
{
	const char *key = json_object_get(entry, "path") ? "path" : "name";

	for (size_t i = 0; i < json_array_size(list); i++)
		if (json_same(json_object_get(json_array_get(list, i), key),
			    json_object_get(entry, key)))
			return json_array_get(list, i);
	return NULL;
}

/* For the entries of `list` that differ in `other`. With is_new unset, only those that `other` lacks count. */
static enum effect_cost cost_of_entries(
	const json_t *list, const json_t *other, bool is_new, struct strlist *units)
{
	enum effect_cost cost = COST_APPLY;

	for (size_t i = 0; i < json_array_size(list); i++) {
		json_t *entry = json_array_get(list, i),
		       *match = find_entry(other, entry);
		json_t *own CLEANUP(json_done) = without_restart(entry),
			    *theirs CLEANUP(json_done) = without_restart(match);
		const json_t *names = json_object_get(entry, "restart");

		if (match && (!is_new || json_equal(own, theirs)))
			continue;
		if (!json_array_size(names))
			return COST_REBOOT;
		cost = COST_RESTART;
		for (size_t k = 0; k < json_array_size(names); k++)
			add_unit(units, json_string_value(json_array_get(names, k)));
	}
	return cost;
}

enum effect_cost cost_of_upgrade(
	struct cost_machine machine, const char *before, const char *after)
{
	if (!*before || !*after || strcmp(before, after) == 0 || machine.is_self_hosted)
		return COST_AS_KIND;
	if (params_minor_of(before) == params_minor_of(after))
		return COST_RESTART;
	return machine.has_own_lock ? COST_AS_KIND : COST_DRAIN;
}

/* A new list of the artifacts that are not binaries of Kubernetes, without their URLs. */
static json_t *list_other_artifacts(const json_t *artifacts)
{
	json_t *others = json_array();

	for (size_t i = 0; i < json_array_size(artifacts); i++) {
		json_t *entry CLEANUP(json_done) =
			json_copy(json_array_get(artifacts, i));

		(void)json_object_del(entry, "url");
		if (json_is_true(json_object_get(entry, "unpack")) ||
			!role_has_word("kubeadm kubectl kubelet",
				str_base_name(json_text_at(entry, "path"))))
			(void)json_array_append(others, entry);
	}
	return others;
}

static bool follows_version(const char *path, const json_t *before, const json_t *after)
{
	json_t *old CLEANUP(json_done) = list_other_artifacts(before),
		    *new CLEANUP(json_done) = list_other_artifacts(after);

	return role_has_word("version archives images.etcd node.kubelet.image", path) ||
	       str_has_prefix(path, "node.runtime.kubectl.") ||
	       (strcmp(path, "artifacts") == 0 && json_equal(old, new));
}

/* The same keys, for effect_boot_values(). */
static void remove_version(json_t *role)
{
	json_t *cluster = json_object_get(role, "cluster");

	(void)json_object_del(cluster, "version");
	(void)json_object_del(cluster, "archives");
	(void)json_object_del(json_object_get(cluster, "images"), "etcd");
	(void)json_object_del(json_find(role, "node.kubelet"), "image");
	(void)json_object_del(json_find(role, "node.runtime"), "kubectl");
	(void)json_object_set_new(role, "artifacts",
		list_other_artifacts(json_object_get(role, "artifacts")));
}

enum effect_cost cost_of(struct cost_machine machine, const char *path, json_t *before,
	json_t *after, struct strlist *ret_units)
{
	const struct effect *effect = effect_of(path);

	if (machine.upgrade && follows_version(path, before, after)) {
		add_unit(ret_units, EFFECT_KUBELET);
		return machine.upgrade;
	}
	if (!effect || !effect->cost)
		return COST_AS_KIND;
	if (role_has_word("node.files node.units", path)) {
		const enum effect_cost changed =
			cost_of_entries(after, before, true, ret_units);
		const enum effect_cost removed =
			cost_of_entries(before, after, false, ret_units);

		return changed > removed ? changed : removed;
	}
	/* resolveEndpoint has changed; a restart of Docker stops its containers. */
	if ((strcmp(path, "controlPlanes") == 0 && (!before || !after)) ||
		(machine.has_docker && effect->restarts &&
			strcmp(effect->restarts, EFFECT_CONTAINERD) == 0) ||
		(machine.is_self_hosted && effect->is_for_control_planes &&
			effect->cost == COST_RESTART))
		return COST_REBOOT;
	add_unit(ret_units, effect->restarts);
	return effect->cost == COST_DRAIN && keeps_capacity(effect, before, after)
		       ? COST_RESTART
		       : effect->cost;
}

struct comparison {
	struct cost_machine machine;
	bool is_worker;
	json_t *values;
	struct role_change *change;
};

static int add_difference(void *context, const char *path, json_t *before, json_t *after)
{
	const struct comparison *comparison = context;
	struct role_change *change = comparison->change;
	const char *key = str_has_prefix(path, "cluster.") ? strchr(path, '.') + 1 : path;
	const struct effect *effect = effect_of(key);
	enum effect_cost cost = COST_NONE;

	if (effect && !(effect->is_for_control_planes && comparison->is_worker))
		cost = cost_of(comparison->machine, key, before, after, &change->units);
	if (cost <= COST_NONE)
		return 0;
	change->cost = cost > change->cost ? cost : change->cost;
	change->changes_revision |= effect->kind == EFFECT_REBOOT;
	if (!strlist_has(&change->keys, key))
		TRY(strlist_add(&change->keys, key));
	return json_object_set(comparison->values, key, after ? after : json_null());
}

int cost_compare_roles(const struct buf *before, const struct buf *after,
	struct role_change *ret, struct err *err)
{
	json_t *old CLEANUP(json_done) = NULL, *new CLEANUP(json_done) = NULL;
	json_t *old_boot CLEANUP(json_done) = NULL, *new_boot CLEANUP(json_done) = NULL;
	json_t *values CLEANUP(json_done) = json_object();
	struct comparison comparison = {.values = values, .change = ret};
	struct cost_machine *machine = &comparison.machine;
	char *text CLEANUP(str_free) = NULL;
	char digest[65];

	TRY(yaml_read(buf_text(before), before->len, "role", &old, err));
	TRY(yaml_read(buf_text(after), after->len, "role", &new, err));
	machine->is_self_hosted = json_is_true(json_find(new, "cluster.selfHosted"));
	machine->has_docker =
		strcmp(json_find_text(new, "node.engine.name"), "docker") == 0;
	comparison.is_worker =
		strcmp(json_find_text(new, "cluster.role"), "control-plane") != 0;
	machine->has_own_lock = json_is_true(json_find(new, "cluster.update.kured")) ||
				json_find(new, "cluster.update.fleetLock");
	machine->upgrade =
		cost_of_upgrade(*machine, json_find_text(old, "cluster.version"),
			json_find_text(new, "cluster.version"));
	if (machine->upgrade) {
		/* The binaries differ between machines, so only the version goes into the ID. */
		TRY(OOM_IF(add_difference(&comparison, "cluster.version", NULL,
				   json_find(new, "cluster.version")) < 0,
			err));
		remove_version(old);
		remove_version(new);
	}
	ret->upgrade = machine->upgrade > ret->upgrade ? machine->upgrade : ret->upgrade;
	old_boot = effect_boot_values(old);
	new_boot = effect_boot_values(new);
	if (!json_equal(old_boot, new_boot)) {
		ret->changes_revision = true;
		ret->cost = COST_REBOOT;
	} else if (ret->cost < COST_NONE) {
		ret->cost = COST_NONE;
	}
	if (old_boot && new_boot &&
		cost_walk("", old, new, add_difference, &comparison) == 0)
		text = json_dumps(values, JSON_SORT_KEYS);
	if (!text || ret->units.failed)
		return ERR_OOM(err);
	TRY(verify_sha256_of(text, strlen(text), digest, err));
	(void)str_copy(ret->id, sizeof(ret->id), digest);
	return 0;
}

void role_change_done(struct role_change *change)
{
	strlist_done(&change->keys);
	strlist_done(&change->units);
}
