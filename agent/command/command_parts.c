/* SPDX-License-Identifier: MIT */
#include "command/command_parts.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/fs.h"

int command_open_root(struct env *env, const char *root, struct err *err)
{
	TRY(env_init(env, err));
	return env_set_target(env, root, err);
}

int command_flush(struct err *err)
{
	if (fflush(stdout) == 0 && !ferror(stdout))
		return 0;
	return err_errno(err, errno, "write standard output");
}

int command_print(const struct buf *text, struct err *err)
{
	TRY(OOM_IF(text->failed, err));
	(void)fputs(buf_text(text), stdout);
	return command_flush(err);
}

int command_read_path(const char *path, size_t max, struct buf *ret, struct err *err)
{
	int fd CLEANUP(fd_close) = -1;

	if (strcmp(path, "-") == 0)
		return fs_read_fd(0, "standard input", max, ret, err);
	fd = open(path, O_RDONLY | O_CLOEXEC | O_NOCTTY);
	if (fd < 0)
		return err_errno(err, errno, "open '%s'", path);
	return fs_read_fd(fd, path, max, ret, err);
}

void command_print_mistakes(
	const char *name, const struct role_mistakes *mistakes, struct err *err)
{
	size_t shown =
		mistakes->count < ROLE_MISTAKES_MAX ? mistakes->count : ROLE_MISTAKES_MAX;
	char file[4096];

	(void)str_show(file, sizeof(file), name);
	for (size_t i = 0; i < shown; i++)
		(void)fprintf(stderr, "%s:%u:%u: %s\n", file, mistakes->items[i].line,
			mistakes->items[i].column, mistakes->items[i].text);
	if (mistakes->count > shown)
		(void)fprintf(
			stderr, "%s: and %zu more\n", file, mistakes->count - shown);
	if (err && mistakes->count && err->code != -ENOMEM)
		(void)snprintf(err->text, sizeof(err->text), "'%s' has %zu mistake%s",
			file, mistakes->count, mistakes->count == 1 ? "" : "s");
}

int command_write_path(
	const struct env *env, const char *path, const struct buf *text, struct err *err)
{
	const char *slash = strrchr(path, '/');
	char dir[4096] = ".";
	int fd CLEANUP(fd_close) = -1;

	if (slash && snprintf(dir, sizeof(dir), "%.*s", (int)(slash - path) + 1, path) >=
			     (int)sizeof(dir))
		return err_errno(err, ENAMETOOLONG, "write '%s'", path);
	fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (fd < 0)
		return err_errno(err, errno, "open directory '%s'", dir);
	return fs_replace(env->sys, fd, slash ? slash + 1 : path,
		&(struct fs_content){buf_text(text), text->len, 0600}, err);
}

int command_parse_facts(const struct buf *text, struct facts *ret,
	struct source **ret_source, struct err *err)
{
	struct source *source CLEANUP(source_free) = NULL;
	struct strlist unknown CLEANUP(strlist_done) = STRLIST_INIT;
	const char *header;
	int rc;

	if (ret_source)
		*ret_source = NULL;
	if (buf_text(text)[0] != '{')
		return facts_parse(buf_text(text), text->len, ret, err);
	TRY(source_replay(text->bytes, text->len, &source, err));
	header = source_header(source);
	rc = facts_parse_known(header, strlen(header), ret, &unknown, err);
	if (unknown.count) {
		str_make_printable(unknown.items[0]);
		(void)fprintf(stderr,
			"promenade: warning: a newer release made this capture; skipping %zu unknown fact(s), such as '%.60s'\n",
			unknown.count, unknown.items[0]);
	}
	if (rc == 0 && ret_source) {
		*ret_source = source;
		source = NULL;
	}
	return rc;
}
