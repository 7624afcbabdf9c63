/* SPDX-License-Identifier: MIT */
#include "steps/edit/original.h"

#include <errno.h>
#include <limits.h>
#include <linux/fs.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/fs.h"
#include "crypto/verify.h"
#include "fetch/artifact/artifact.h"
#include "formats/line_undo.h"
#include "record/record.h"
#include "steps/edit/trial.h"

/* What is beneath it is this program's own. */
#define OWN_FOLDER RECORD_ETC_DIR "/"

/* A larger file is kept by a hard link alone. */
#define COPY_BYTES_MAX (64U * 1024U * 1024U)

int original_locate(const struct env *env, const char *path, bool follow,
	struct original *ret, struct err *err)
{
	const char *slash;
	int rc = follow ? fs_follow_links(
				  env->target_fd, path, ret->path, sizeof(ret->path))
		 : str_copy(ret->path, sizeof(ret->path), path) ? 0
								: -ENAMETOOLONG;

	if (rc < 0)
		return err_errno(err, -rc, "look at '%s'", path);
	slash = strrchr(ret->path, '/');
	if (!slash || (size_t)snprintf(ret->saved, sizeof(ret->saved),
			      "%.*s/.%s" ORIGINAL_SUFFIX, (int)(slash - ret->path),
			      ret->path, slash + 1) >= sizeof(ret->saved))
		return err_errno(err, ENAMETOOLONG, "keep '%s'", path);
	return 0;
}

/* Writes text to path, with the owner and permissions that the file at like has. */
static int replace_like(const struct env *env, const char *path, const char *like,
	const struct buf *text, struct err *err)
{
	struct fs_content content = {.bytes = buf_text(text), .len = text->len};
	struct stat st;
	int rc = fs_stat(env->target_fd, like, false, &st);

	if (rc < 0)
		return err_errno(err, -rc, "look at '%s'", like);
	content.mode = st.st_mode & 07777;
	return fs_replace_owned(env->sys, env->target_fd, path, &content,
		geteuid() == 0 ? &st : NULL, err);
}

int original_copy(
	const struct env *env, const char *from, const char *to, struct err *err)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	char target[4096];

	if (fs_read_link(env->target_fd, from, target, sizeof(target)) == 0)
		return fs_replace_link(env->sys, env->target_fd, to, target, err);
	TRY(fs_read(env->target_fd, from, COPY_BYTES_MAX, &text, err));
	/* What is written to a link goes where it leads. */
	if (fs_read_link(env->target_fd, to, target, sizeof(target)) == 0)
		TRY(env_remove(env, to, err));
	return replace_like(env, to, from, &text, err);
}

static int link_beside(const struct env *env, const struct original *at, struct err *err)
{
	const char *name = strrchr(at->path, '/') + 1;
	const char *saved = strrchr(at->saved, '/') + 1, *ignored;
	int fd CLEANUP(fd_close) = fs_open_parent(env->target_fd, at->path, &ignored);

	if (fd < 0)
		return err_errno(err, -fd, "keep '%s'", at->path);
	if (env->sys->linkat(fd, name, fd, saved, 0) < 0)
		/* The file system has no hard links. */
		return original_copy(env, at->path, at->saved, err);
	return env->sys->fsync(fd) < 0 ? err_errno(err, errno, "keep '%s'", at->path) : 0;
}

/* Gives a kept original, whose place another one needs, a name with a number. */
static int set_aside(const struct env *env, const struct original *at, struct err *err)
{
	const char *saved;
	int fd CLEANUP(fd_close) = fs_open_parent(env->target_fd, at->saved, &saved);
	char name[NAME_MAX + 1];

	for (unsigned int n = 1; fd >= 0; n++) {
		(void)snprintf(name, sizeof(name), "%s-%u", saved, n);
		if (env->sys->renameat2(fd, saved, fd, name, RENAME_NOREPLACE) == 0)
			return 0;
		if (errno != EEXIST)
			return err_errno(err, errno, "keep '%s'", at->saved);
	}
	return err_errno(err, -fd, "keep '%s'", at->saved);
}

/* False when it is no text that can be compared by lines. */
static bool read_text(const struct env *env, const char *path, struct buf *ret)
{
	struct stat st;

	return fs_stat(env->target_fd, path, false, &st) == 0 && S_ISREG(st.st_mode) &&
	       env_read(env, path, ret, NULL) == 0 && strlen(buf_text(ret)) == ret->len;
}

int original_undo(const struct env *env, const struct made *made, const char *name,
	const struct original *at, struct buf *ret, struct err *err)
{
	const struct made_thing *newest = made_find(made, name, NULL);
	struct buf before CLEANUP(buf_done) = BUF_INIT;
	struct buf written CLEANUP(buf_done) = BUF_INIT;
	struct buf now CLEANUP(buf_done) = BUF_INIT;
	char path[128];
	int rc;

	(void)snprintf(
		path, sizeof(path), RECORD_WRITTEN "/%s", newest ? newest->sha256 : "");
	if (!newest || !read_text(env, at->saved, &before) ||
		!read_text(env, path, &written) || !read_text(env, at->path, &now))
		return 0;
	rc = line_undo(buf_text(&before), buf_text(&written), buf_text(&now), ret);
	return rc < 0 ? err_errno(err, -rc, "compare '%s' with its original", name) : rc;
}

static bool is_made(const struct made *made, const char *sha256)
{
	for (size_t i = 0; i < made->count; i++)
		if (strcmp(made->things[i].sha256, sha256) == 0)
			return true;
	return false;
}

int original_forget(const struct env *env, const struct made *made, struct err *err)
{
	struct strlist names CLEANUP(strlist_done) = STRLIST_INIT;
	int rc = fs_list(env->target_fd, RECORD_WRITTEN, &names);

	if (rc < 0 && rc != -ENOENT)
		return err_errno(err, -rc, "list '" RECORD_WRITTEN "'");
	for (size_t i = 0; i < names.count; i++) {
		if (!is_made(made, names.items[i]))
			TRY(env_remove(
				env, PATH(RECORD_WRITTEN "/%s", names.items[i]), err));
	}
	return 0;
}

int original_keep(struct env *env, const struct made *made, const char *name,
	const struct original *at, struct err *err)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	char now[65], kept[65];
	struct stat st;
	int rc = fs_stat(env->target_fd, at->path, false, &st);

	if (rc == -ENOENT || rc == -ENOTDIR ||
		(rc == 0 && !S_ISREG(st.st_mode) && !S_ISLNK(st.st_mode)))
		return 0;
	TRY(artifact_identify(env, at->path, now, err));
	if (made_find(made, name, now))
		return 0;
	rc = artifact_identify(env, at->saved, kept, err);
	if (rc < 0 && rc != -ENOENT)
		return rc;
	if (rc == 0 && now[0] && strcmp(now, kept) == 0)
		return 1;
	if (rc == 0) {
		rc = original_undo(env, made, name, at, &text, err);
		if (rc > 0) {
			TRY(replace_like(env, at->saved, at->path, &text, err));
			return 1;
		}
		TRY(rc);
		TRY(set_aside(env, at, err));
	}
	TRY(link_beside(env, at, err));
	return 1;
}

int original_give_back(const struct env *env, const struct original *at,
	const struct buf *text, struct err *err)
{
	const char *name = strrchr(at->path, '/') + 1, *saved;
	int fd CLEANUP(fd_close) = fs_open_parent(env->target_fd, at->saved, &saved);

	if (fd < 0)
		return err_errno(err, -fd, "give back '%s'", at->path);
	if (text)
		TRY(replace_like(env, at->path, at->path, text, err));
	/* A rename to another link of the same file leaves both (rename(2)). */
	if ((!text && env->sys->renameat2(fd, saved, fd, name, 0) < 0) ||
		(env->sys->unlinkat(fd, saved, 0) < 0 && errno != ENOENT) ||
		env->sys->fsync(fd) < 0)
		return err_errno(err, errno, "give back '%s'", at->path);
	return 0;
}

/* Keeps a copy of the text that is about to take the place of an original, by its digest. */
static int note(const struct env *env, const struct edit *edit, const char *sha256,
	struct err *err)
{
	char path[128];

	(void)snprintf(path, sizeof(path), RECORD_WRITTEN "/%s", sha256);
	return fs_exists(env->target_fd, path)
		       ? 0
		       : env_write_record(
				 env, path, BUF_VIEW(edit->content, edit->len), err);
}

/* What has the program's name in its path was never the OS's, unless the role has put it
 * there. */
static int record_edit(struct env *env, struct made *made, struct edit *edit,
	struct made_thing *thing, struct err *err)
{
	struct original at;
	struct stat st;
	int kept = 0;

	TRY(original_locate(env, edit->path,
		edit->kind == EDIT_FILE && !edit_replaces_link(env, edit), &at, err));
	if (edit->owner || !strstr(edit->path, "promenade"))
		kept = original_keep(env, made, edit->path, &at, err);
	if (kept < 0)
		return kept;
	if (kept && edit->whole && fs_stat(env->target_fd, at.saved, false, &st) == 0 &&
		S_ISREG(st.st_mode) && st.st_size) {
		free(edit->kept);
		edit->kept = strdup(at.saved);
		TRY(OOM_IF(!edit->kept, err));
	}
	if (edit->kind == EDIT_FILE || edit->kind == EDIT_LINK)
		TRY(verify_sha256_of(edit->content, edit->len, thing->sha256, err));
	if (edit->kind == EDIT_FILE && !edit->secret && edit->len <= FS_TEXT_MAX &&
		fs_exists(env->target_fd, at.saved))
		TRY(note(env, edit, thing->sha256, err));
	return OOM_IF((edit->kind != EDIT_ABSENT &&
			      made_expect_parents(env, made, thing, at.path) < 0) ||
			      made_expect(env, made, thing) < 0,
		err);
}

int edits_record(struct env *env, struct edits *edits, struct err *err)
{
	struct made made CLEANUP(made_done) = {NULL, 0, ""};
	size_t before;

	TRY(made_read(env, &made, err));
	before = made.count;
	TRY(trial_begin(env, edits, err));
	for (size_t i = 0; i < edits->count; i++) {
		struct edit *edit = &edits->items[i];
		const char *step = edit->owner ? edit->owner : edits->step;
		struct made_thing thing = {.path = edit->path, .shared = !edit->owner};

		if (!edit->todo || !step || str_has_prefix(edit->path, OWN_FOLDER))
			continue;
		(void)str_copy(thing.step, sizeof(thing.step), step);
		(void)str_copy(thing.sha256, sizeof(thing.sha256),
			edit->kind == EDIT_DIR ? MADE_DIR : MADE_ABSENT);
		TRY(record_edit(env, &made, edit, &thing, err));
	}
	return made.count == before ? 0 : made_write(env, &made, err);
}
