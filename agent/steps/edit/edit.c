/* SPDX-License-Identifier: MIT */
#include "steps/edit/edit.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/fs.h"
#include "record/record.h"
#include "steps/edit/original.h"

static void edit_done(struct edit *edit)
{
	if (edit->secret && edit->content)
		explicit_bzero(edit->content, edit->len);
	free(edit->path);
	free(edit->content);
	free(edit->why);
	free(edit->kept);
	*edit = (struct edit){0};
}

struct edit *edits_find(const struct edits *edits, const char *path)
{
	for (size_t i = 0; i < edits->count; i++)
		if (strcmp(edits->items[i].path, path) == 0)
			return &edits->items[i];
	return NULL;
}

static int edits_add(struct edits *edits, const struct edit *like, const char *path,
	const void *bytes, const char *why)
{
	struct edit copy = *like, *earlier = edits_find(edits, path);

	if (edits->failed)
		return -ENOMEM;
	copy.path = strdup(path);
	copy.why = strdup(why);
	copy.content = malloc(like->len + 1);
	if (!copy.path || !copy.why || !copy.content ||
		(!earlier && array_append(&edits->items, &edits->count, &copy,
				     sizeof(copy)) < 0)) {
		edit_done(&copy);
		edits->failed = true;
		return -ENOMEM;
	}
	if (like->len)
		memcpy(copy.content, bytes, like->len);
	copy.content[like->len] = '\0';
	if (earlier) {
		edit_done(earlier);
		*earlier = copy;
	}
	return 0;
}

int edits_add_file(struct edits *edits, const char *path, const struct buf *content,
	mode_t mode, const char *why)
{
	struct edit like = {.kind = EDIT_FILE, .len = content->len, .mode = mode};

	edits->failed = edits->failed || content->failed;
	return edits_add(edits, &like, path, buf_text(content), why);
}

int edits_add_changed(struct edits *edits, const struct env *env, const char *path,
	const struct buf *content, const struct strlist *changes)
{
	struct buf why CLEANUP(buf_done) = BUF_INIT;
	struct stat st;

	if (!changes->count && !changes->failed)
		return 0;
	buf_add_list(&why, changes, "; ");
	edits->failed = edits->failed || changes->failed || why.failed;
	if (fs_stat(env->target_fd, path, true, &st) < 0)
		st.st_mode = 0644;
	return edits_add_file(edits, path, content, st.st_mode & 07777, buf_text(&why));
}

int edits_add_text(
	struct edits *edits, const char *path, const char *text, const char *why)
{
	return edits_add_file(edits, path, BUF_OF(text), 0644, why);
}

void edits_add_record(
	struct edits *edits, const char *path, const struct buf *text, const char *why)
{
	const mode_t mode = record_mode(path);

	if (edits_add_file(edits, path, text, mode, why) == 0)
		edits_find(edits, path)->secret = !(mode & S_IROTH);
}

int edits_add_link(
	struct edits *edits, const char *path, const char *target, const char *why)
{
	struct edit like = {.kind = EDIT_LINK, .len = strlen(target)};

	return edits_add(edits, &like, path, target, why);
}

int edits_add_dir(struct edits *edits, const char *path, const char *why)
{
	struct edit like = {.kind = EDIT_DIR};

	return edits_add(edits, &like, path, "", why);
}

int edits_add_absent(struct edits *edits, const char *path, const char *why)
{
	struct edit like = {.kind = EDIT_ABSENT};

	return edits_add(edits, &like, path, "", why);
}

void edits_own(struct edits *edits, const char *step)
{
	for (size_t i = 0; i < edits->count; i++) {
		struct edit *edit = &edits->items[i];

		if (edit->kind != EDIT_FILE && edit->kind != EDIT_LINK)
			continue;
		edit->owner = step;
		edit->whole = edit->kind == EDIT_FILE;
	}
}

/* True for a link into /run, such as Debian's /etc/resolv.conf, or to a package's file, such as
 * /etc/localtime. The one is empty at each boot, the other is for more than this link. */
static bool leads_away(const char *path, const char *target)
{
	bool absolute = *target == '/';

	for (path++; str_has_prefix(target, "../"); target += 3)
		path += strcspn(path, "/") + (strchr(path, '/') != NULL);
	if (!absolute && strchr(path, '/'))
		return false;
	target += absolute;
	return str_has_prefix(target, "run/") || str_has_prefix(target, "var/run/") ||
	       (str_has_prefix(target, "usr/") && !str_has_prefix(target, "usr/local/"));
}

bool edit_replaces_link(const struct env *env, const struct edit *edit)
{
	char target[4096];

	if (fs_read_link(env->target_fd, edit->path, target, sizeof(target)) < 0)
		return false;
	return edit->no_follow || strcmp(target, "/dev/null") == 0 ||
	       leads_away(edit->path, target);
}

/* The mode that the file gets in the place of the OS's, whose stat is there. */
static mode_t wanted_mode(const struct edit *edit, const struct stat *there)
{
	bool keeps = edit->mode == 0644 && !edit->exact && S_ISREG(there->st_mode);

	return keeps ? there->st_mode & 07777 : edit->mode;
}

/* Without root this program could not set an owner, and does not ask. */
static bool owner_matters(const struct edit *edit)
{
	return (edit->exact || edit->secret) && geteuid() == 0;
}

/* Size, mode and owner are compared before the bytes, so that a big file that differs is
 * not read. */
static int file_is_so(const struct env *env, const struct edit *edit, struct err *err)
{
	struct buf buf CLEANUP(buf_done) = BUF_INIT;
	struct stat st;
	int rc = fs_stat(env->target_fd, edit->path, true, &st);

	if (rc == -ENOENT || rc == -ENOTDIR)
		return 0;
	if (rc < 0)
		return err_errno(err, -rc, "look at '%s'", edit->path);
	if (S_ISDIR(st.st_mode))
		return err_errno(err, EISDIR, "write '%s'", edit->path);
	if (edit_replaces_link(env, edit) || !S_ISREG(st.st_mode))
		return 0;
	if ((st.st_mode & 07777) != wanted_mode(edit, &st) ||
		st.st_size != (off_t)edit->len)
		return 0;
	if (owner_matters(edit) && (st.st_uid != 0 || st.st_gid != 0))
		return 0;
	TRY(fs_read(env->target_fd, edit->path, edit->len, &buf, err));
	return buf.len == edit->len &&
	       memcmp(buf_text(&buf), edit->content, buf.len) == 0;
}

static int link_is_so(const struct env *env, const struct edit *edit, struct err *err)
{
	char target[4096];
	int rc = fs_read_link(env->target_fd, edit->path, target, sizeof(target));

	if (rc == -ENOENT || rc == -ENOTDIR || rc == -EINVAL)
		return 0;
	if (rc < 0)
		return err_errno(err, -rc, "look at '%s'", edit->path);
	return strcmp(target, edit->content) == 0;
}

static int dir_is_so(const struct env *env, const struct edit *edit, struct err *err)
{
	struct stat st;
	int rc = fs_stat(env->target_fd, edit->path, true, &st);

	if (rc == -ENOENT)
		return 0;
	if (rc == 0 && !S_ISDIR(st.st_mode))
		rc = -ENOTDIR;
	return rc < 0 ? err_errno(err, -rc, "make directory '%s'", edit->path) : 1;
}

static int absent_is_so(const struct env *env, const struct edit *edit, struct err *err)
{
	struct stat st;
	int rc = fs_stat(env->target_fd, edit->path, false, &st);

	if (rc == -ENOENT || rc == -ENOTDIR)
		return 1;
	return rc < 0 ? err_errno(err, -rc, "look at '%s'", edit->path) : 0;
}

/* 1 when already so, 0 when not, or negative. */
static int edit_is_so(const struct env *env, const struct edit *edit, struct err *err)
{
	switch (edit->kind) {
	case EDIT_FILE:
		return file_is_so(env, edit, err);
	case EDIT_LINK:
		return link_is_so(env, edit, err);
	case EDIT_DIR:
		return dir_is_so(env, edit, err);
	case EDIT_ABSENT:
		return absent_is_so(env, edit, err);
	case EDIT_AS_IS:
		return 1;
	}
	return err_set(err, E_BUG, "edit '%s': kind %d", edit->path, (int)edit->kind);
}

static void add_change(struct strlist *changes, const struct edit *edit)
{
	switch (edit->kind) {
	case EDIT_FILE:
		strlist_printf(changes, "write '%s': %s", edit->path, edit->why);
		break;
	case EDIT_LINK:
		strlist_printf(changes, "link '%s' to '%s': %s", edit->path,
			edit->content, edit->why);
		break;
	case EDIT_DIR:
		strlist_printf(changes, "make directory '%s': %s", edit->path, edit->why);
		break;
	case EDIT_ABSENT:
		strlist_printf(changes, "remove '%s': %s", edit->path, edit->why);
		break;
	case EDIT_AS_IS:
		break;
	}
}

int edits_check(const struct env *env, const struct edits *edits,
	struct strlist *ret_changes, struct err *err)
{
	for (size_t i = 0; i < edits->count; i++) {
		int rc = edit_is_so(env, &edits->items[i], err);

		if (rc < 0)
			return rc;
		if (rc == 0)
			add_change(ret_changes, &edits->items[i]);
	}
	return OOM_IF(edits->failed || ret_changes->failed, err);
}

static int file_apply(const struct env *env, const struct edit *edit, struct err *err)
{
	struct fs_content content = {
		.bytes = edit->content, .len = edit->len, .mode = edit->mode};
	const struct stat *owner = NULL;
	struct stat st;

	/* Killed between the two, the next run finds no link and writes the file. */
	if (edit_replaces_link(env, edit)) {
		TRY(env_remove(env, edit->path, err));
	} else if (fs_stat(env->target_fd, edit->path, true, &st) == 0) {
		content.mode = wanted_mode(edit, &st);
		owner = edit->exact || edit->secret || geteuid() != 0 ? NULL : &st;
	}
	return fs_replace_owned(
		env->sys, env->target_fd, edit->path, &content, owner, err);
}

static int edit_apply(const struct env *env, const struct edit *edit, struct err *err)
{
	switch (edit->kind) {
	case EDIT_FILE:
		return file_apply(env, edit, err);
	case EDIT_LINK:
		return fs_replace_link(
			env->sys, env->target_fd, edit->path, edit->content, err);
	case EDIT_DIR:
		return fs_make_dirs(env->sys, env->target_fd, edit->path, err);
	case EDIT_ABSENT:
		return env_remove(env, edit->path, err);
	case EDIT_AS_IS:
		return 0;
	}
	return err_set(err, E_BUG, "edit '%s': kind %d", edit->path, (int)edit->kind);
}

int edits_apply(struct env *env, struct edits *edits, struct err *err)
{
	bool any = false;

	TRY(OOM_IF(edits->failed, err));
	for (size_t i = 0; i < edits->count; i++) {
		int rc = edit_is_so(env, &edits->items[i], err);

		if (rc < 0)
			return rc;
		edits->items[i].todo = rc == 0;
		any = any || rc == 0;
	}
	if (!any)
		return 0;
	TRY(edits_record(env, edits, err));
	for (size_t i = 0; i < edits->count; i++)
		if (edits->items[i].todo)
			TRY(edit_apply(env, &edits->items[i], err));
	return 0;
}

void edits_warn(const struct edits *edits, struct strlist *ret)
{
	for (size_t i = 0; i < edits->count; i++)
		if (edits->items[i].kept)
			strlist_printf(ret,
				"'%s' had another text, which is kept as '%s'; put what is still needed of it %s",
				edits->items[i].path, edits->items[i].kept,
				edits->items[i].owner ? "into the role" : "back there");
}

int edits_paths(const struct edits *edits, struct strlist *ret)
{
	for (size_t i = 0; i < edits->count; i++)
		if (edits->items[i].kind != EDIT_ABSENT)
			strlist_add(ret, edits->items[i].path);
	return ret->failed ? -ENOMEM : 0;
}

void edits_done(struct edits *edits)
{
	for (size_t i = 0; i < edits->count; i++)
		edit_done(&edits->items[i]);
	free(edits->items);
	strlist_done(&edits->warnings);
	*edits = (struct edits)EDITS_INIT;
}
