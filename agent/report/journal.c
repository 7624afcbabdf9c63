/* SPDX-License-Identifier: MIT */
#include "report/journal.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/fs.h"
#include "record/record.h"

#define RUN_FOLDER "run/promenade"

void journal_init(struct journal *journal, struct env *env)
{
	*journal = (struct journal){.env = env, .target_fd = -1};
	(void)env_boot_id(env, journal->boot_id);
	/* In the initramfs PID 1 has made it; with --root DIR the running system is not
	 * the one that this is about. */
	if (strcmp(env->target_path, "/") == 0 && !fs_exists(env->run_fd, RUN_FOLDER))
		IGNORE_RESULT(env->sys->mkdirat(env->run_fd, RUN_FOLDER, 0700));
}

/* Lines of earlier boots stay until the file is too big: the last failures are what
 * people ask for. */
static int rotate(struct env *env, struct err *err)
{
	struct stat st;
	const char *name;

	if (fs_stat(env->target_fd, RECORD_JOURNAL, false, &st) < 0 ||
		st.st_size <= (off_t)JOURNAL_TARGET_MAX)
		return 0;
	int fd CLEANUP(fd_close) = fs_open_parent(env->target_fd, RECORD_JOURNAL, &name);

	if (fd < 0)
		return err_errno(err, -fd, "open '%s'", RECORD_JOURNAL);
	if (env->sys->renameat2(fd, name, fd, "journal.1", 0) < 0)
		return err_errno(err, errno, "rename '%s'", RECORD_JOURNAL);
	return 0;
}

/* Takes all permissions but those of most from path: earlier versions made files that
 * everybody could read. */
static void hide(struct env *env, const char *path, mode_t most)
{
	int fd CLEANUP(fd_close) = fs_open(env->target_fd, path, O_NOFOLLOW);
	struct stat st;

	if (fd >= 0 && fstat(fd, &st) == 0 && st.st_mode & 07777 & ~most)
		IGNORE_RESULT(env->sys->fchmod(
			fd, st.st_mode & most)); /* the boot matters more */
}

/* A crash may have left half a line; what follows must not be glued to it. */
static int end_torn_line(struct env *env, int fd)
{
	int reader CLEANUP(fd_close) =
		fs_open_file(env->target_fd, RECORD_JOURNAL, 0, NULL);
	struct stat st;
	char last = '\n';

	if (reader < 0 || fstat(reader, &st) < 0 || st.st_size == 0 ||
		pread(reader, &last, 1, st.st_size - 1) != 1 || last == '\n')
		return 0;
	return fs_write_all(env->sys, fd, "\n", 1);
}

int journal_open_target(struct journal *journal, struct err *err)
{
	struct env *env = journal->env;
	struct buf lines CLEANUP(buf_done) = BUF_INIT;
	int fd CLEANUP(fd_close) = -1;
	int rc;

	TRY(fs_make_dirs(env->sys, env->target_fd, RECORD_LIB_DIR, err));
	TRY(rotate(env, err));
	hide(env, RECORD_LIB_DIR, 0755);
	hide(env, RECORD_JOURNAL, 0600);
	hide(env, RECORD_JOURNAL ".1", 0600);
	fd = fs_open_append(env->sys, env->target_fd, RECORD_JOURNAL, 0600, err);
	if (fd < 0)
		return fd;
	rc = end_torn_line(env, fd);
	if (rc < 0)
		return err_errno(err, -rc, "write '%s'", RECORD_JOURNAL);
	if (fs_read(env->run_fd, JOURNAL_RUN_PATH, JOURNAL_TARGET_MAX, &lines, NULL) ==
		0) {
		rc = fs_write_all(env->sys, fd, lines.bytes, lines.len);
		if (rc < 0)
			return err_errno(err, -rc, "write '%s'", RECORD_JOURNAL);
	}
	if (env->sys->fsync(fd) < 0)
		return err_errno(err, errno, "write '%s'", RECORD_JOURNAL);
	fd_close(&journal->target_fd);
	journal->target_fd = fd;
	fd = -1;
	return 0;
}

void journal_close_target(struct journal *journal)
{
	fd_close(&journal->target_fd);
}

/* A quote within the text would end it for whoever reads the line. */
static int format_line(struct journal *journal, const char *step, const char *state,
	const char *text, struct buf *ret)
{
	uint64_t ms = journal->env->now_ms();
	size_t text_at;

	buf_printf(ret, "boot=%s t=%llu.%03u step=%s state=%s msg=\"", journal->boot_id,
		(unsigned long long)(ms / 1000), (unsigned int)(ms % 1000), step, state);
	text_at = ret->len;
	TRY(buf_add_shown(ret, text));
	str_replace_char(ret->bytes + text_at, '"', '\'');
	return buf_add_str(ret, "\"\n");
}

void journal_add(
	struct journal *journal, const char *step, const char *state, const char *text)
{
	struct env *env = journal->env;
	struct buf line CLEANUP(buf_done) = BUF_INIT;
	int fd CLEANUP(fd_close) = -1;

	if (format_line(journal, step, state, text, &line) < 0)
		return;
	fd = fs_open_append(env->sys, env->run_fd, JOURNAL_RUN_PATH, 0600, NULL);
	if (fd >= 0)
		IGNORE_RESULT(fs_write_all(env->sys, fd, line.bytes, line.len));
	if (journal->target_fd < 0)
		return;
	if (fs_write_all(env->sys, journal->target_fd, line.bytes, line.len) == 0)
		(void)env->sys->fsync(
			journal->target_fd); /* see journal_add()'s contract */
}
