/* SPDX-License-Identifier: MIT */
#include "site/change/flags.h"

#include <limits.h>
#include <stdio.h>
#include <string.h>

#include "formats/version.h"
#include "kube/config/overlay.h"
#include "role/role_decode.h"
#include "role/role_mistake.h"
#include "site/render/render.h"

#define NAME_SIZE 128
#define TYPO_DISTANCE_MAX 2U

/* The binary that gets the flags of a key. */
struct target {
	const char *key, *program;
	char version[32]; /* " 1.34.3", or "" if it is not known */
	/* It may have the flags of these minor versions. */
	unsigned int oldest, newest;
	bool may_be_newer; /* than the table, so it may have other flags too */
};

/* text is a version or the tag of an image, and may be NULL. */
static struct target target_of(const char *key, const char *program, const char *text)
{
	struct target target = {key, program, .newest = UINT_MAX, .may_be_newer = true};
	struct version version;

	if (!text || version_parse(text + (*text == 'v'), &version) < 0 ||
		version.major != (strcmp(program, "etcd") == 0 ? 3 : 1))
		return target;
	(void)snprintf(target.version, sizeof(target.version), " %u.%u.%u", version.major,
		version.minor, version.sublevel);
	target.oldest = version.minor;
	for (const struct flag_release *release = flag_releases; release->program;
		release++) {
		if (strcmp(release->program, program) != 0)
			continue;
		if (release->minor >= version.minor)
			target.may_be_newer = false;
		/* A release after the recorded one may have flags backported from later minor versions. */
		if (release->minor == version.minor && release->patch >= version.sublevel)
			target.newest = version.minor;
	}
	return target;
}

static bool applies(const struct flag_span *span, const struct target *target)
{
	return strcmp(span->program, target->program) == 0 &&
	       span->first <= target->newest && span->last >= target->oldest;
}

/* Many flags are too long for role_word_distance(), so leave out the common prefix and suffix. */
static unsigned int distance_between(const char *one, const char *other)
{
	char rest[2][NAME_SIZE];
	size_t one_len, other_len;

	for (; *one && *one == *other; one++)
		other++;
	one_len = strlen(one);
	other_len = strlen(other);
	for (; one_len && other_len && one[one_len - 1] == other[other_len - 1];
		one_len--)
		other_len--;
	str_copy_bytes(rest[0], NAME_SIZE, one, one_len);
	str_copy_bytes(rest[1], NAME_SIZE, other, other_len);
	return role_word_distance(rest[0], rest[1]);
}

/* Writes the target's flag that is most similar to name, and returns the distance; UINT_MAX if none is similar. */
static unsigned int find_nearest(
	const struct target *target, const char *name, char ret[NAME_SIZE])
{
	unsigned int best = UINT_MAX;

	for (const struct flag_span *span = flag_spans; span->program; span++) {
		if (!applies(span, target))
			continue;
		for (const char *at = span->names; *at; at = strchr(at, ' ') + 1) {
			char flag[NAME_SIZE];
			unsigned int distance;

			str_copy_bytes(flag, sizeof(flag), at, strcspn(at, " "));
			distance = distance_between(name, flag);
			if (distance < best && distance <= (strlen(flag) + 1) / 3) {
				best = distance;
				(void)str_copy(ret, NAME_SIZE, flag);
			}
		}
	}
	return best;
}

static void check_flag(
	const struct target *target, const char *name, struct strlist *warnings)
{
	const struct flag_span *other = NULL; /* of other versions */
	struct str_path remedy = str_path("correct or remove it");
	char nearest[NAME_SIZE];
	unsigned int distance;

	for (const struct flag_span *span = flag_spans; span->program; span++) {
		if (strcmp(span->program, target->program) != 0 ||
			!role_has_word(span->names, name))
			continue;
		if (applies(span, target))
			return;
		other = span;
	}
	distance = find_nearest(target, name, nearest);
	if (other)
		remedy = str_path("only %s versions have it, so remove or replace it",
			other->last < target->oldest ? "earlier" : "later");
	else if (target->may_be_newer && distance > TYPO_DISTANCE_MAX)
		return;
	else if (distance != UINT_MAX)
		remedy = str_path("did you mean '%s'?", nearest);
	strlist_printf(warnings,
		"%s.extraArgs has the unknown flag '%s', with which %s%s does not start: %s",
		target->key, name, target->program, target->version, remedy.text);
}

static void list_names(const struct role_map *args, struct strlist *ret)
{
	for (size_t i = 0; i < args->count; i++)
		if (!strlist_has(ret, args->items[i].key))
			strlist_add(ret, args->items[i].key);
}

static void check_control_plane(
	const struct cluster_document *document, struct strlist *warnings)
{
	static const char *const keys[COMPONENT_COUNT] = {[COMPONENT_ETCD] = "etcd",
		[COMPONENT_API_SERVER] = "apiServer",
		[COMPONENT_CONTROLLER_MANAGER] = "controllerManager",
		[COMPONENT_SCHEDULER] = "scheduler"};
	struct cluster_params params;
	const char *tag;

	/* Rendering the roles reports this error. */
	if (render_params(document, &params, &(struct err)ERR_INIT) < 0)
		return;
	tag = strchr(str_base_name(params.images.etcd), ':');
	for (enum component i = COMPONENT_ETCD; i < COMPONENT_COUNT; i++) {
		const struct target target = target_of(keys[i], component_name(i),
			i != COMPONENT_ETCD ? params.version
			: tag               ? tag + 1
					    : NULL);
		struct strlist names CLEANUP(strlist_done) = STRLIST_INIT;

		list_names(&overlay_section(&document->shared, i)->args, &names);
		for (size_t k = 0; k < names.count; k++)
			check_flag(&target, names.items[k], warnings);
		warnings->failed |= names.failed;
	}
}

/* Otherwise `serve` supplies the kubelet of the cluster's version. */
static bool has_own_kubelet(const struct role *role)
{
	for (size_t i = 0; i < role->artifact_count; i++)
		if (params_is_kubelet(role, &role->artifacts[i]))
			return true;
	return role->node.kubelet.binary || role->node.kubelet.image;
}

static void check_kubelets(
	const struct cluster_document *document, struct strlist *warnings)
{
	const struct target supplied =
		target_of("node.kubelet", "kubelet", document->version);
	/* A machine's own kubelet can have any version up to that of the cluster. */
	const struct target own = {supplied.key, supplied.program, .newest = UINT_MAX,
		.may_be_newer = supplied.may_be_newer};
	struct strlist of_supplied CLEANUP(strlist_done) = STRLIST_INIT,
				   of_own CLEANUP(strlist_done) = STRLIST_INIT;
	bool is_any_own = has_own_kubelet(&document->defaults);

	for (size_t i = 0; i < document->machine_count; i++) {
		const struct role *role = &document->machines[i].own;
		const bool is_own = has_own_kubelet(role);

		list_names(
			&role->node.kubelet.extra_args, is_own ? &of_own : &of_supplied);
		is_any_own |= is_own;
	}
	/* The machines have what they inherit, but cloud instances are not among them. */
	for (size_t i = 0; i < document->group_count; i++)
		is_any_own |= has_own_kubelet(&document->groups[i].own);
	for (size_t i = 0; i < document->group_count; i++)
		list_names(&document->groups[i].own.node.kubelet.extra_args,
			is_any_own ? &of_own : &of_supplied);
	list_names(&document->defaults.node.kubelet.extra_args,
		is_any_own ? &of_own : &of_supplied);

	for (size_t i = 0; i < of_supplied.count; i++)
		check_flag(&supplied, of_supplied.items[i], warnings);
	for (size_t i = 0; i < of_own.count; i++)
		if (!strlist_has(&of_supplied, of_own.items[i]))
			check_flag(&own, of_own.items[i], warnings);
	warnings->failed |= of_supplied.failed || of_own.failed;
}

int flags_review(const struct cluster_document *document, struct strlist *warnings,
	struct err *err)
{
	if (document->version)
		check_control_plane(document, warnings);
	check_kubelets(document, warnings);
	return OOM_IF(warnings->failed, err);
}
