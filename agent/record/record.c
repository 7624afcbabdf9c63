/* SPDX-License-Identifier: MIT */
#include "record/record.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>

#include "base/log.h"

static const struct row {
	const char *path;
	enum { PLACE_NODE, PLACE_ETCD_DATA, PLACE_SITE } place;
	mode_t mode;
	unsigned int scopes;
	bool is_directory;
} rows[] = {RECORD_ROWS};

static bool covers(const struct row *row, const char *path)
{
	if (row->place == PLACE_ETCD_DATA)
		return *path == '/' && strcmp(strrchr(path, '/') + 1, row->path) == 0;
	return row->is_directory ? str_is_beneath(path, row->path)
				 : strcmp(path, row->path) == 0;
}

/* A later row refines the directory of an earlier one. */
mode_t record_mode(const char *path)
{
	for (size_t i = ARRAY_LEN(rows); i-- > 0;)
		if (covers(&rows[i], path))
			return rows[i].mode;
	return 0;
}

int record_read(int fd, const char *path, struct buf *ret, struct err *err)
{
	return fs_read(fd, path, FS_TEXT_MAX, ret, err);
}

bool record_holds(int fd, const char *path, const struct buf *text)
{
	struct buf found CLEANUP(buf_done) = BUF_INIT;

	return record_read(fd, path, &found, NULL) == 0 &&
	       strcmp(buf_text(&found), buf_text(text)) == 0;
}

int record_write(const struct sys_ops *sys, int fd, const char *path,
	const struct buf *text, struct err *err)
{
	const struct fs_content content = {buf_text(text), text->len, record_mode(path)};

	if (!content.mode)
		return err_set(err, E_BUG, "'%s' is not in the table of records", path);
	TRY(OOM_IF(text->failed, err));
	return fs_replace(sys, fd, path, &content, err);
}

/* The directory itself may be a mount point. */
static int empty_directory(
	const struct sys_ops *sys, int fd, const char *directory, struct err *err)
{
	struct strlist names CLEANUP(strlist_done) = STRLIST_INIT;
	int rc = fs_list(fd, directory, &names);

	if (rc < 0)
		return rc == -ENOENT ? 0 : err_errno(err, -rc, "list '%s'", directory);
	for (size_t i = 0; i < names.count; i++) {
		char path[PATH_MAX];

		if (strcmp(names.items[i], "lost+found") == 0)
			continue;
		(void)snprintf(path, sizeof(path), "%s/%s", directory, names.items[i]);
		rc = fs_remove_tree(sys, fd, path, err);
		if (rc == -EXDEV || rc == -EBUSY)
			log_event(LOG_LEVEL_WARN, "state", "warn",
				"what is mounted in '%s' stays", path);
		else
			TRY(rc);
	}
	return 0;
}

int record_forget(const struct sys_ops *sys, int fd, unsigned int scopes, struct err *err)
{
	for (size_t i = 0; i < ARRAY_LEN(rows); i++)
		if (rows[i].scopes & scopes)
			TRY((rows[i].is_directory ? empty_directory : fs_remove)(
				sys, fd, rows[i].path, err));
	return 0;
}

/* The value of the next line KEY=VALUE from at on, NULL when there is none. */
static const char *find_value(const char *at, const char *key, size_t *ret_len)
{
	size_t len = strlen(key);

	for (; *at; at += strcspn(at, "\n"), at += *at == '\n') {
		if (strncmp(at, key, len) != 0 || at[len] != '=')
			continue;
		*ret_len = strcspn(at + len + 1, "\n");
		return at + len + 1;
	}
	return NULL;
}

void record_value(const struct buf *text, const char *key, char *value, size_t size)
{
	size_t len = 0;
	const char *found = find_value(buf_text(text), key, &len);

	(void)snprintf(value, size, "%.*s", (int)len, found ? found : "");
}

int record_values(const struct buf *text, const char *key, struct strlist *ret)
{
	const char *at = buf_text(text);
	size_t len = 0;

	while ((at = find_value(at, key, &len))) {
		strlist_printf(ret, "%.*s", (int)len, at);
		at += len;
		at += *at == '\n';
	}
	return ret->failed ? -ENOMEM : 0;
}

int record_set(const struct sys_ops *sys, int fd, const char *path, const char *key,
	const char *value, struct err *err)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	struct buf changed CLEANUP(buf_done) = BUF_INIT;
	const char *old;
	size_t len = 0;
	int rc = record_read(fd, path, &text, err);

	if (rc < 0)
		return rc == -ENOENT ? 0 : rc;
	old = find_value(buf_text(&text), key, &len);
	if (old)
		buf_printf(&changed, "%.*s%s%s", (int)(old - text.bytes), text.bytes,
			value, old + len);
	else
		buf_printf(&changed, "%s=%s\n%s", key, value, buf_text(&text));
	return record_write(sys, fd, path, &changed, err);
}

int record_state(
	const char *path, const char *state, const char *const *names, struct err *err)
{
	for (int i = 1; names[i]; i++)
		if (strcmp(state, names[i]) == 0)
			return i;
	return record_refuse_state(path, state, err);
}

int record_refuse_state(const char *path, const char *state, struct err *err)
{
	return err_set(err, E_NEWER,
		"'%s' has the unknown state '%.40s', so a newer release wrote it or it is damaged: use the newer release, or restore the file",
		path, state);
}
