/* SPDX-License-Identifier: MIT */
/* The files of the role (node.files). */
#include <errno.h>
#include <string.h>

#include "base/fs.h"
#include "steps/ops.h"

/* Why a file is left out, or NULL. The parser of the role refuses paths that are never on a
 * disk. /tmp may be: it is a tmpfs on Debian 13, and other systems clean it at boot. */
static const char *is_in_vain(const struct env *env, const struct role_file *file)
{
	struct stat st;
	int rc = fs_stat(env->target_fd, file->path, true, &st);

	if (str_has_prefix(file->path, "/tmp/"))
		return "/tmp does not outlive the boot; choose another path";
	if (rc == -ENOTDIR)
		return "the installed OS has a file where a folder of that path would be; choose another path";
	if (rc == 0 && S_ISDIR(st.st_mode))
		return "the installed OS has a directory there; name a file in it";
	return NULL;
}

static int files_compute(struct step_context *context, struct edits *ret, struct err *err)
{
	const struct role_node *node = &context->role->node;

	for (size_t i = 0; i < node->file_count; i++) {
		const struct role_file *file = &node->files[i];
		const char *why = is_in_vain(context->env, file);

		if (why) {
			strlist_printf(&ret->warnings, "file '%s' is left out: %s",
				file->path, why);
			continue;
		}
		TRY(OOM_IF(
			edits_add_file(ret, file->path, BUF_OF(file->content),
				file->mode ? file->mode : 0644, "file of the role") < 0,
			err));
		edits_find(ret, file->path)->exact = file->mode != 0;
		edits_find(ret, file->path)->secret =
			file->mode && (file->mode & 077) == 0;
	}
	edits_own(ret, step_files_ops.name);
	return 0;
}

/* Refuses a file that another step writes too. */
static int check_other(struct step_context *context, const struct step_ops *ops,
	const struct edits *files, struct err *err)
{
	struct edits others CLEANUP(edits_done) = EDITS_INIT;

	/* The agent's own bytes need not be read for its path. */
	TRY(ops->path ? 0 : ops->compute(context, &others, err));
	for (size_t i = 0; i < files->count; i++) {
		const char *path = files->items[i].path;

		if (ops->path ? strcmp(ops->path, path) == 0
			      : edits_find(&others, path) != NULL)
			return err_set(err, E_ROLE,
				"file '%s': step %s writes it too; leave it out, or leave out what makes that step write it",
				path, ops->name);
	}
	return 0;
}

/* Two steps that write different contents into one file would do so at every boot. The other
 * steps are asked only when a file is about to be written. */
static int files_check(struct step_context *context, const struct step *step UNUSED,
	struct step_report *ret, struct err *err)
{
	for (size_t i = 0; i < context->plan->count && ret->changes.count; i++) {
		enum step_kind kind = context->plan->steps[i].kind;

		if (kind != STEP_KIND_FILES && context->steps->ops[kind]->compute)
			TRY(check_other(
				context, context->steps->ops[kind], &ret->edits, err));
	}
	return 0;
}

const struct step_ops step_files_ops = {.name = "files",
	.writes_target = true,
	.compute = files_compute,
	.check = files_check};
