/* SPDX-License-Identifier: MIT */
/*
 * Takes back what earlier roles have done to the target and this role does not ask for: what
 * the OS had at a path is given back (steps/edit/original.h), and what was new is removed. Only
 * what is still as it was made (steps/made.h) is touched; what a person has changed stays, with
 * a warning. The step comes after step state, so that a machine that loses its power, and then
 * its server, never goes back to a role whose artifacts are gone.
 */
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/fs.h"
#include "base/log.h"
#include "crypto/verify.h"
#include "fetch/artifact/artifact.h"
#include "kube/api/client.h"
#include "record/record.h"
#include "role/role_decode.h"
#include "steps/artifact_step.h"
#include "steps/containers/engine_parts.h"
#include "steps/edit/original.h"
#include "steps/edit/trial.h"
#include "steps/made.h"
#include "steps/ops.h"

/* Among the paths that are wanted: all of the network configuration. */
#define AS_IS "network"

struct leftovers {
	bool apply;          /* take back what is found */
	struct made made;    /* the record as it will be */
	struct strlist gone; /* paths that are taken away */
	struct strlist back; /* paths whose originals are given back */
	struct strlist kept; /* a warning for each that stays */
	struct made dirs;    /* directories that may be empty now */
	bool settled;        /* nothing to do: this role has no leftovers */
};

static void leftovers_done(struct leftovers *leftovers)
{
	made_done(&leftovers->made);
	strlist_done(&leftovers->gone);
	strlist_done(&leftovers->back);
	strlist_done(&leftovers->kept);
	made_done(&leftovers->dirs);
}

/* Paths that the steps of this role call their own. */
static int list_wanted(struct step_context *context, struct strlist *ret, struct err *err)
{
	struct artifact_list list CLEANUP(artifact_list_done) = ARTIFACT_LIST_INIT;
	struct edits own CLEANUP(edits_done) = {.step = step_leftovers_ops.name};
	bool failed = artifact_list_plan(context, &list) < 0 ||
		      trial_leave_refused(context->env, &own) < 0;

	if (own.warnings.count)
		strlist_add(ret, AS_IS);
	for (size_t i = 0; i < list.count; i++)
		strlist_add(ret, list.paths.items[i]);
	if (context->role->node.kubelet.image)
		strlist_add(ret, context->role->node.kubelet.binary);
	for (size_t i = 0; i < context->plan->count; i++) {
		const struct step_ops *ops =
			context->steps->ops[context->plan->steps[i].kind];
		struct edits edits CLEANUP(edits_done) = EDITS_INIT;

		if (ops->compute && !ops->path)
			TRY(step_compute(context, ops, &edits, err));
		for (size_t e = 0; e < edits.count; e++) {
			if (edits.items[e].owner)
				strlist_add(ret, edits.items[e].path);
			if (edits.items[e].kind == EDIT_AS_IS)
				strlist_add(ret, AS_IS);
		}
		failed = failed || edits.failed;
	}
	return OOM_IF(failed || ret->failed, err);
}

/* True when the role has the step that made the thing, or the engine. */
static bool has_step(const struct step_context *context, const char *name)
{
	const char *engine = engine_name(context->role->node.engine);

	for (size_t i = 0; i < context->plan->count; i++)
		if (strcmp(context->steps->ops[context->plan->steps[i].kind]->name,
			    name) == 0)
			return true;
	return engine && strcmp(engine, name) == 0;
}

/* True when a step has undone its own change of a file: the original is then one too many. */
static bool is_original(struct env *env, const char *path)
{
	struct original at;
	char now[65], saved[65];

	return original_locate(env, path, true, &at, NULL) == 0 &&
	       artifact_identify(env, at.saved, saved, NULL) == 0 &&
	       artifact_identify(env, at.path, now, NULL) == 0 && now[0] &&
	       strcmp(now, saved) == 0;
}

/* Without a lease step network lists no files; those of an earlier boot stay. A member of a
 * cluster needs kubelet's configuration, whoever made it one. */
static bool is_wanted(const struct step_context *context, const struct strlist *wanted,
	const struct made_thing *thing)
{
	if (strcmp(thing->step, step_network_ops.name) == 0 &&
		context->role->node.pin_address && !context->facts->lease.known)
		return true;
	/* What has come back for a refused one is an earlier role's. */
	if (trial_concerns(thing->path) && strlist_has(wanted, AS_IS))
		return true;
	if (!thing->shared)
		return strlist_has(wanted, thing->path);
	if (is_original(context->env, thing->path))
		return false;
	return has_step(context, thing->step) ||
	       (strcmp(thing->step, step_kind_name(STEP_KIND_KUBELET)) == 0 &&
		       fs_exists(context->env->target_fd, CLIENT_NODE));
}

static bool waits_for_boot(
	const struct step_context *context, const struct made_thing *thing)
{
	const char *engine = engine_name(context->role->node.engine);

	for (enum step_kind kind = 0; kind < STEP_KIND_COUNT; kind++)
		if (strcmp(step_kind_name(kind), thing->step) == 0)
			return !plan_runs(context->plan, kind);
	return context->plan->live && !(engine && strcmp(engine, thing->step) == 0);
}

/* A rollback needs the earlier binaries and images, and the files that the earlier flags may name. */
static bool outlasts_trial(const struct step_context *context,
	const struct made_thing *thing, struct leftovers *ret)
{
	/* The rollback of a live change writes all other files again. */
	if (context->plan->live)
		return !plan_runs(context->plan, STEP_KIND_STATE) &&
		       strcmp(thing->step, step_images_ops.name) == 0;
	if (!context->plan->next.upgrades ||
		role_has_word(
			"hostname network registries sysctl time units", thing->step))
		return false;
	if (strcmp(thing->step, step_files_ops.name) == 0 &&
		strcmp(thing->sha256, MADE_DIR) != 0)
		strlist_printf(&ret->kept,
			"the role no longer names '%s', which stays until the next boot, because a rollback may need it",
			thing->path);
	return true;
}

/* Where the thing is that the record has by path, and its digest. A file was written through
 * the links that lead to it. Errors: -ENOENT without message. */
static int look_at(struct env *env, const struct made *made, const char *path,
	struct original *ret, char hex[65], struct err *err)
{
	int rc;

	TRY(original_locate(env, path, false, ret, err));
	rc = artifact_identify(env, path, hex, err);
	if (rc < 0 || made_find(made, path, hex))
		return rc;
	TRY(original_locate(env, path, true, ret, err));
	return artifact_identify(env, ret->path, hex, err);
}

/* Finds out what becomes of a thing that the role does not ask for, and does it. 1: it stays on
 * record, because it is in use. */
static int take_back(const struct step_context *context, const struct made *made,
	const struct made_thing *thing, struct leftovers *ret, struct err *err)
{
	struct env *env = context->env;
	struct original at;
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	char hex[65];
	const char *user;
	bool saved, own;
	int rc, can_undo = 0;

	if (strcmp(thing->sha256, MADE_DIR) == 0)
		return OOM_IF(made_add(&ret->dirs, thing) < 0, err);
	rc = look_at(env, made, thing->path, &at, hex, err);
	if (rc < 0 && rc != -ENOENT)
		return rc;
	user = rc == 0 ? context->steps->find_user(env, thing->path) : NULL;
	if (user) {
		strlist_printf(&ret->kept,
			"the role no longer names '%s', which stays: the static pod of %s uses it",
			thing->path, user);
		return 1;
	}
	saved = fs_has_entry(env->target_fd, at.saved);
	own = made_find(made, thing->path, rc == 0 ? hex : MADE_ABSENT);
	if (ret->apply && (saved || own) && trial_concerns(thing->path))
		TRY(trial_begin(
			env, &(struct edits){.step = step_leftovers_ops.name}, err));
	if (saved && !own)
		can_undo = original_undo(env, made, thing->path, &at, &text, err);
	if (can_undo < 0)
		return can_undo;
	if (saved && (own || can_undo)) {
		if (ret->apply)
			TRY(original_give_back(env, &at, own ? NULL : &text, err));
		strlist_add(&ret->back, thing->path);
		return 0;
	}
	if (rc == 0 ? own : artifact_is_half_removed(env, thing->path)) {
		if (ret->apply)
			TRY(artifact_remove(env, thing->path, err));
		strlist_add(&ret->gone, thing->path);
		return 0;
	}
	if (saved)
		strlist_printf(&ret->kept,
			"the role no longer asks for what promenade changed in '%s', which stays, because somebody has changed the same lines since; the original is '%s'",
			thing->path, at.saved);
	else if (rc == 0 && !thing->shared)
		strlist_printf(&ret->kept,
			"the role no longer names '%s', which stays: %s", thing->path,
			strcmp(thing->sha256, "-") == 0
				? "it replaced something of which promenade has no copy"
				: "it was changed since promenade made it");
	return 0;
}

/* Of several lines with one path, that of the thing as it is; else the last, which says
 * more. A failed role leaves a line about what it would have made. */
static const struct made_thing *next_thing(
	struct env *env, const struct made *made, size_t *next)
{
	const struct made_thing *first = &made->things[*next], *here = NULL;
	char hex[65];

	do
		++*next;
	while (*next < made->count && strcmp(made->things[*next].path, first->path) == 0);
	if (first + 1 < &made->things[*next] &&
		artifact_identify(env, first->path, hex, NULL) == 0)
		here = made_find(made, first->path, hex);
	return here ? here : &made->things[*next - 1];
}

/* Parts what the record has into what the role names and the rest. */
static int find_leftovers(
	struct step_context *context, struct leftovers *ret, struct err *err)
{
	struct made made CLEANUP(made_done) = {NULL, 0, ""};
	struct strlist wanted CLEANUP(strlist_done) = STRLIST_INIT;
	char role[65];

	TRY(made_read(context->env, &made, err));
	TRY(verify_sha256_of(context->role_text, context->role_len, role, err));
	/* The version that a machine keeps beside its role (member/upgrade/member_version.h)
	 * goes when it has the role's, which is the same text then. */
	if (context->role->cluster.keeps_version)
		role[0] = '-';
	else if (context->plan->next.upgrades)
		role[1] = '-';
	if (context->plan->live)
		role[plan_runs(context->plan, STEP_KIND_STATE) ? 2 : 3] = '-';
	ret->settled = !made.count || (strcmp(made.settled, role) == 0 &&
					      !made_needs_migration(context->env, &made));
	if (ret->settled)
		return 0;
	TRY(list_wanted(context, &wanted, err));
	for (size_t i = 0; i < made.count;) {
		const struct made_thing *thing = next_thing(context->env, &made, &i);
		int rc = is_wanted(context, &wanted, thing) ||
					 waits_for_boot(context, thing) ||
					 outlasts_trial(context, thing, ret)
				 ? 1
				 : take_back(context, &made, thing, ret, err);

		/* It stays on record, so that the next role tries again. */
		if (rc == -EROFS)
			strlist_printf(&ret->kept,
				"the role no longer asks for '%s', which stays: its file system is read-only",
				thing->path);
		else if (rc < 0)
			return rc;
		if (rc && made_add(&ret->made, thing) < 0)
			ret->gone.failed = true;
	}
	(void)str_copy(ret->made.settled, sizeof(ret->made.settled), role);
	return OOM_IF(ret->gone.failed || ret->back.failed || ret->kept.failed, err);
}

static int leftovers_check(struct step_context *context, const struct step *step UNUSED,
	struct step_report *ret, struct err *err)
{
	struct leftovers found CLEANUP(leftovers_done) = {.settled = false};

	TRY(find_leftovers(context, &found, err));
	if (found.settled) {
		step_report_set(ret, STEP_DONE, 0, "nothing is left of an earlier role");
		return 0;
	}
	for (size_t i = 0; i < found.gone.count; i++)
		strlist_printf(&ret->changes, "remove '%s': the role no longer names it",
			found.gone.items[i]);
	for (size_t i = 0; i < found.back.count; i++)
		strlist_printf(&ret->changes,
			"give back '%s': the role no longer asks for the change",
			found.back.items[i]);
	strlist_add_all(&ret->changes, &found.kept);
	strlist_add(&ret->changes, "write '" RECORD_MADE "': what this role has made");
	return 0;
}

/* Another step may have had nothing to write because a file that is removed now had it. */
static int apply_others(struct step_context *context, struct err *err)
{
	for (size_t i = 0; i < context->plan->count; i++) {
		const struct step_ops *ops =
			context->steps->ops[context->plan->steps[i].kind];
		struct edits edits CLEANUP(edits_done) = EDITS_INIT;

		if (!ops->compute || ops->path ||
			!plan_runs(context->plan, context->plan->steps[i].kind))
			continue;
		TRY(step_compute(context, ops, &edits, err));
		TRY(edits_apply(context->env, &edits, err));
	}
	return 0;
}

/* Removes the directories that are empty, the deepest first; the others stay on record. */
static int remove_dirs(struct env *env, struct leftovers *leftovers, struct err *err)
{
	for (size_t i = leftovers->dirs.count; i-- > 0;) {
		const struct made_thing *thing = &leftovers->dirs.things[i];
		const char *name;
		int fd CLEANUP(fd_close) =
			fs_open_parent(env->target_fd, thing->path, &name);

		if (fd < 0 || env->sys->unlinkat(fd, name, AT_REMOVEDIR) == 0 ||
			errno == ENOENT || errno == ENOTDIR)
			continue;
		if (errno != ENOTEMPTY && errno != EEXIST && errno != EBUSY &&
			errno != EROFS)
			return err_errno(err, errno, "remove '%s'", thing->path);
		TRY(OOM_IF(made_add(&leftovers->made, thing) < 0, err));
	}
	return 0;
}

/* The record loses what is gone before the other steps add to it, and is settled last, so
 * that a run that is killed is done again. Returns 1 when the other steps were applied
 * again. */
static int apply_once(struct step_context *context, struct err *err)
{
	struct leftovers found CLEANUP(leftovers_done) = {.apply = true};
	char settled[65];
	bool again;

	TRY(find_leftovers(context, &found, err));
	TRY(artifact_step_remove_parts(context, err));
	(void)str_copy(settled, sizeof(settled), found.made.settled);
	TRY(remove_dirs(context->env, &found, err));
	again = found.gone.count || found.back.count;
	if (again) {
		found.made.settled[0] = '\0';
		TRY(made_write(context->env, &found.made, err));
		TRY(apply_others(context, err));
		made_done(&found.made);
		TRY(made_read(context->env, &found.made, err));
	}
	TRY(original_forget(context->env, &found.made, err));
	(void)str_copy(found.made.settled, sizeof(settled), again ? "" : settled);
	TRY(made_write(context->env, &found.made, err));
	for (size_t i = 0; i < found.kept.count && !again; i++)
		log_event(LOG_LEVEL_WARN, "leftovers", "warn", "%s", found.kept.items[i]);
	return again;
}

/* What was given back may be all that another step wanted to add: its file is one too
 * many then. */
static int leftovers_apply(
	struct step_context *context, const struct step *step UNUSED, struct err *err)
{
	int rc = 1;

	for (int passes = 0; rc > 0 && passes < 4; passes++)
		rc = apply_once(context, err);
	return rc < 0 ? rc : 0;
}

const struct step_ops step_leftovers_ops = {.name = "leftovers",
	.writes_target = true,
	.check = leftovers_check,
	.apply = leftovers_apply};
