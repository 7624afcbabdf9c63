/* SPDX-License-Identifier: MIT */
#include "steps/root/selinux.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/xattr.h>

#include "base/fs.h"
#include "base/log.h"
#include "record/record.h"
#include "kube/assets/manifests.h"
#include "kube/etcd/data_dir.h"
#include "steps/artifact_step.h"
#include "steps/root/root.h"
#include "units/units.h"

#define RELABEL_FILE "run/systemd/relabel-extra.d/promenade.relabel"
#define AUTORELABEL_FILE "/.autorelabel"

bool selinux_is_used(const struct env *env)
{
	struct buf config CLEANUP(buf_done) = BUF_INIT;
	char *rest;

	if (env_read(env, "/etc/selinux/config", &config, NULL) < 0)
		return false;
	rest = config.bytes;
	while (rest) {
		const char *line = str_trim(strsep(&rest, "\n"));

		if (str_has_prefix(line, "SELINUX="))
			return strcmp(line + strlen("SELINUX="), "disabled") != 0;
	}
	return false;
}

/* 1 when path has no label, 0 when it has one or can have none, or -errno. */
static int is_unlabelled(const struct env *env, const char *path)
{
	int fd CLEANUP(fd_close) = fs_open(env->target_fd, path, O_PATH | O_NOFOLLOW);

	if (fd == -ENOENT || fd == -ENOTDIR)
		return 0;
	if (fd < 0)
		return fd;
	/* fgetxattr(2) refuses O_PATH; this name leads to the file or link itself. */
	if (getxattr(PATH("/proc/self/fd/%d", fd), "security.selinux", NULL, 0) >= 0 ||
		errno == ENOTSUP)
		return 0;
	return errno == ENODATA ? 1 : -errno;
}

static int add_if_unlabelled(
	const struct env *env, const char *path, struct strlist *ret, struct err *err)
{
	int rc;

	if (strlist_has(ret, path))
		return 0;
	rc = is_unlabelled(env, path);
	if (rc == 1)
		rc = strlist_add(ret, path);
	return rc < 0 ? err_errno(err, -rc, "read the SELinux label of '%s'", path) : 0;
}

/* Adds path and each of its parents below the root. */
static int add_with_parents(
	const struct env *env, const char *path, struct strlist *ret, struct err *err)
{
	char prefix[4096], *slash;

	if (!str_copy(prefix, sizeof(prefix), path))
		return err_errno(err, ENAMETOOLONG, "label '%s'", path);
	do {
		TRY(add_if_unlabelled(env, prefix, ret, err));
		slash = strrchr(prefix, '/');
		if (slash)
			*slash = '\0';
	} while (slash && slash != prefix);
	return 0;
}

int selinux_unlabelled(const struct env *env, const struct strlist *paths,
	struct strlist *ret, struct err *err)
{
	for (size_t i = 0; i < paths->count; i++)
		TRY(add_with_parents(env, paths->items[i], ret, err));
	strlist_sort(ret);
	return 0;
}

int selinux_leave(
	const struct env *env, const struct strlist *paths, bool run, struct err *err)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;

	if (!paths->count)
		return 0;
	if (!run) {
		if (fs_exists(env->target_fd, AUTORELABEL_FILE))
			return 0;
		log_event(LOG_LEVEL_INFO, "selinux", "change",
			"write '" AUTORELABEL_FILE
			"': at its next start the OS labels all its files, and reboots once");
		/* Before it could say that it is up. */
		IGNORE_RESULT(env_remove(env, RECORD_KEXEC, NULL));
		return env_write(env, AUTORELABEL_FILE, BUF_OF(""), 0644, err);
	}
	for (size_t i = 0; i < paths->count; i++)
		buf_printf(&text, "%s\n", paths->items[i]);
	TRY(OOM_IF(text.failed, err));
	return env_write_run(env, RELABEL_FILE, &text, 0644, err);
}

/* Folders that steps write to. A machine that enters its OS as it is may have files there of
 * attempts that failed. Only the steps know which, and they are not asked again: the
 * attempt may have ended in the crash of one. */
static int list_folders(const struct env *env, struct strlist *ret, struct err *err)
{
	const struct etcd_paths etcd = etcd_paths(env);
	const char *const folders[] = {"/etc", "/opt", "/usr/local", etcd.data,
		"/var/lib/kubelet", RECORD_LIB_DIR};

	for (size_t i = 0; i < ARRAY_LEN(folders); i++)
		if (fs_exists(env->target_fd, folders[i]))
			strlist_add(ret, folders[i]);
	return OOM_IF(ret->failed, err);
}

static int add_edited_paths(
	struct step_context *context, struct strlist *ret, struct err *err)
{
	for (size_t i = 0; i < context->plan->count; i++) {
		const struct step *step = &context->plan->steps[i];
		const struct step_ops *ops = context->steps->ops[step->kind];
		struct edits edits CLEANUP(edits_done) = EDITS_INIT;

		if (ops->compute)
			TRY(ops->compute(context, &edits, err));
		TRY(OOM_IF(edits_paths(&edits, ret) < 0, err));
	}
	return 0;
}

/* What the steps of the plan have written and has no label yet. */
static int list_unlabelled(
	struct step_context *context, struct strlist *ret, struct err *err)
{
	struct strlist paths CLEANUP(strlist_done) = STRLIST_INIT;
	struct artifact_list list CLEANUP(artifact_list_done) = ARTIFACT_LIST_INIT;

	TRY(add_edited_paths(context, &paths, err));
	TRY(OOM_IF(artifact_list_plan(context, &list) < 0, err));
	for (size_t i = 0; i < list.count; i++)
		strlist_add(&paths, list.paths.items[i]);
	if (context->role->node.kubelet.image)
		strlist_add(&paths, context->role->node.kubelet.binary);
	strlist_add(&paths, RECORD_FORMAT);
	strlist_add(&paths, RECORD_MADE);
	strlist_add(&paths, RECORD_JOURNAL);
	if (context->role->cluster.action != ROLE_CLUSTER_NONE) {
		strlist_add(&paths, "/etc/kubernetes");
		strlist_add(&paths, etcd_paths(context->env).data);
		strlist_add(&paths, "/var/lib/kubelet");
	}
	/* An upgrade and its way back replace files in folders that have their label. */
	if (context->plan->next.upgrades || context->plan->next.goes_back) {
		IGNORE_RESULT(
			fs_glob(context->env->target_fd, MANIFEST_DIR "/*.yaml", &paths));
		strlist_add(&paths, unit_paths(SETTLE_UNIT).file);
		strlist_add(&paths, unit_paths(SETTLE_UNIT).link);
		strlist_add(&paths, RECORD_UPGRADE);
		strlist_add(&paths, RECORD_UPGRADE_COPY);
	}
	TRY(OOM_IF(paths.failed, err));
	return selinux_unlabelled(context->env, &paths, ret, err);
}

/* All of the disk is not labelled on the guess of list_folders(). */
int selinux_request_labels(struct step_context *context, bool keeps_run, struct err *err)
{
	struct strlist found CLEANUP(strlist_done) = STRLIST_INIT;
	struct env *env = context->env;

	if (!context->plan->as_is)
		TRY(list_unlabelled(context, &found, err));
	else if (keeps_run)
		TRY(list_folders(env, &found, err));
	if (found.count && !keeps_run && !env->target_writable)
		TRY(root_make_writable(env, err));
	return selinux_leave(env, &found, keeps_run, err);
}
