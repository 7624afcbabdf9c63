/* SPDX-License-Identifier: MIT */
/* Puts what was rendered into the output directory. */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "crypto/secret.h"
#include "kube/pki/authorities.h"
#include "record/format.h"
#include "site/render/render.h"

/* Not "*": the directory may be the top of a repository, and people keep roles/ and review/ in git. The stars cover
 * copies and fs_replace()'s temporary files. */
#define SECRET_PATTERNS                                                                  \
	"/pki*/\n/credentials*/\n/*admin.conf*\n/released/\n/sealed/\n/*.key\n/*.pem\n"  \
	"/serve/tls*/\n/page-password\n"

struct writer {
	const struct sys_ops *sys;
	int out_fd;
	const struct render_files *files;
	struct strlist *done;
};

bool render_is_written(int out_fd, const char *path, const struct buf *content)
{
	struct buf old CLEANUP(secret_done) = BUF_INIT;
	struct stat status;

	return fs_read(out_fd, path, content->len + 1, &old, NULL) == 0 &&
	       old.len == content->len &&
	       (!old.len || memcmp(old.bytes, content->bytes, old.len) == 0) &&
	       fs_stat(out_fd, path, true, &status) == 0 &&
	       (status.st_mode & 07777) == record_mode(path);
}

static bool has_line(const char *text, const char *line, size_t len)
{
	for (size_t own; *text; text += own + strspn(text + own, "\r\n")) {
		own = strcspn(text, "\r\n");
		if (own == len && memcmp(text, line, len) == 0)
			return true;
	}
	return false;
}

int render_ignore(
	const struct sys_ops *sys, int out_fd, const char *patterns, struct err *err)
{
	struct buf old CLEANUP(buf_done) = BUF_INIT, text CLEANUP(buf_done) = BUF_INIT;

	if (fs_exists(out_fd, RECORD_SITE_IGNORE))
		TRY(record_read(out_fd, RECORD_SITE_IGNORE, &old, err));
	for (size_t len; *patterns; patterns += len + 1) {
		len = strcspn(patterns, "\n");
		if (has_line(buf_text(&old), "*", 1) ||
			has_line(buf_text(&old), patterns, len))
			continue;
		if (!text.len)
			buf_add_str(&text,
				"# Added by promenade: this directory holds the cluster's private keys.\n");
		buf_add(&text, patterns, len + 1);
	}
	if (!text.len && !text.failed)
		return 0;
	TRY(OOM_IF(buf_add_str(&text, buf_text(&old)) < 0 || text.failed, err));
	return record_write(sys, out_fd, RECORD_SITE_IGNORE, &text, err);
}

/* New CAs are the first files. A key that is added to an existing directory is written like any other file. */
static bool is_pki(const struct writer *work, const struct render_file *file)
{
	return str_has_prefix(file->path, RECORD_SITE_PKI "/") &&
	       strcmp(work->files->items[0].path,
		       PATH(RECORD_SITE_PKI "/%s", authorities_parts[0].path)) == 0;
}

/* Writes new CAs, if there are any. They appear all at once, by a rename that fails where a
 * directory is: half a set would be refused ever after, and none is ever overwritten. */
static int write_pki(const struct writer *work, struct err *err)
{
	size_t count = 0;

	for (size_t i = 0; i < work->files->count; i++) {
		const struct render_file *file = &work->files->items[i];

		if (!is_pki(work, file))
			continue;
		if (!count++)
			TRY(fs_remove_tree(
				work->sys, work->out_fd, RECORD_SITE_PKI_STAGE, err));
		TRY(record_write(work->sys, work->out_fd,
			PATH(RECORD_SITE_PKI_STAGE "%s",
				file->path + strlen(RECORD_SITE_PKI)),
			&file->bytes, err));
	}
	if (!count)
		return 0;
	if (fchmodat(work->out_fd, RECORD_SITE_PKI_STAGE, 0700, 0) < 0 ||
		renameat(work->out_fd, RECORD_SITE_PKI_STAGE, work->out_fd,
			RECORD_SITE_PKI) < 0 ||
		fsync(work->out_fd) < 0)
		return err_errno(
			err, errno, "put the new CAs in place as '" RECORD_SITE_PKI "'");
	strlist_add(work->done,
		"made the CAs: " RECORD_SITE_PKI "/ (keep it safe and backed up)");
	return 0;
}

int render_write(const struct sys_ops *sys, int out_fd, const struct render_files *files,
	struct strlist *ret_done, struct err *err)
{
	const struct writer *work = &(struct writer){sys, out_fd, files, ret_done};

	TRY(render_ignore(sys, out_fd, SECRET_PATTERNS, err));
	TRY(record_stamp(sys, out_fd, RECORD_SITE_FORMAT, err));
	TRY(write_pki(work, err));
	for (size_t i = 0; i < work->files->count; i++) {
		const struct render_file *file = &work->files->items[i];

		if (is_pki(work, file) ||
			render_is_written(out_fd, file->path, &file->bytes))
			continue;
		TRY(record_write(work->sys, work->out_fd, file->path, &file->bytes, err));
		strlist_printf(work->done, "wrote %s", file->path);
	}
	return 0;
}
