/* SPDX-License-Identifier: MIT */
/* `promenade render`: on the operator's machine, offline. Secrets are written 0600 and
 * never printed. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "base/fs.h"
#include "command/command.h"
#include "command/command_parts.h"
#include "crypto/secret.h"
#include "record/format.h"
#include "role/cluster_review.h"
#include "site/cluster_file.h"
#include "site/render/render.h"

#define KEY_BYTES_MAX (64U * 1024U)

struct work {
	struct cluster_document document;
	struct key *signing_key;
	struct render_files files;
	int out_fd;
};

static void work_done(struct work *work)
{
	render_files_done(&work->files);
	key_free(&work->signing_key);
	cluster_document_done(&work->document);
	fd_close(&work->out_fd);
}

static int read_document(struct work *work, const char *path, struct err *err)
{

	struct role_mistakes mistakes = {.count = 0};
	const int rc = cluster_file_parse(path, NULL, &work->document, &mistakes, err);

	if (rc < 0)
		command_print_mistakes(path, &mistakes, err);
	return rc;
}

static int read_signing_key(struct work *work, const char *path, struct err *err)
{
	struct buf pem CLEANUP(secret_done) = BUF_INIT;

	TRY(command_read_path(path, KEY_BYTES_MAX, &pem, err));
	return key_parse(pem.bytes, pem.len, path, &work->signing_key, err);
}

static int open_out(struct work *work, const char *path, struct err *err)
{
	work->out_fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (work->out_fd < 0 && errno != ENOENT)
		return err_errno(err, errno, "open directory '%s'", path);
	return work->out_fd < 0
		       ? 0
		       : record_check_format(work->out_fd, RECORD_SITE_FORMAT, err);
}

/* Makes the directory when it is missing; nobody else may read it. Called only when all
 * files have been made in memory. */
static int make_out(struct work *work, const char *path, struct err *err)
{
	if (work->out_fd >= 0)
		return 0;
	if (mkdir(path, 0700) < 0)
		return err_errno(err, errno, "make directory '%s'", path);
	work->out_fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	return work->out_fd < 0 ? err_errno(err, errno, "open directory '%s'", path) : 0;
}

/* Where there are CAs there may be a cluster, whose roles must still be rendered. */
static int review(const struct work *work, const char *path, struct err *err)
{
	struct strlist warnings CLEANUP(strlist_done) = STRLIST_INIT;
	struct role_mistakes mistakes = {.count = 0};

	if ((work->out_fd < 0 || !fs_exists(work->out_fd, RECORD_SITE_PKI)) &&
		review_cluster_ranges(&work->document, &mistakes, err) < 0) {
		command_print_mistakes(path, &mistakes, err);
		return err->code;
	}
	TRY(review_cluster(&work->document, NULL, &warnings, err));
	if (work->document.serve.node_os || work->document.serve.runtime)
		strlist_add(&warnings,
			"only 'promenade serve' puts serve.nodeOS and serve.runtime into the roles");
	for (size_t i = 0; i < warnings.count; i++)
		(void)fprintf(stderr, "promenade: warning: %s\n", warnings.items[i]);
	return 0;
}

static int render_cluster(
	struct work *work, const struct options *options, struct err *err)
{
	struct render_input input = {.document = &work->document,
		.now = (int64_t)time(NULL),
		.renew = options->renew};
	struct strlist done CLEANUP(strlist_done) = STRLIST_INIT;
	int rc;

	TRY(read_document(work, options->cluster, err));
	if (options->key)
		TRY(read_signing_key(work, options->key, err));
	TRY(open_out(work, options->out, err));
	TRY(review(work, options->cluster, err));
	input.out_fd = work->out_fd;
	input.signing_key = work->signing_key;
	TRY(render_make(&input, &work->files, err));
	TRY(make_out(work, options->out, err));
	rc = render_write(sys_default(), work->out_fd, &work->files, &done, err);
	for (size_t i = 0; i < done.count; i++)
		(void)puts(done.items[i]);
	return rc;
}

int command_render(const struct options *options, struct err *err)
{
	struct work work CLEANUP(work_done) = {.out_fd = -1};

	if (!options->cluster || !options->out)
		return err_set(err, E_USAGE,
			"render needs --cluster FILE and --out DIR; see 'promenade --help'");
	TRY(render_cluster(&work, options, err));
	for (size_t i = 0; i < work.files.remarks.count; i++)
		(void)fprintf(stderr, "promenade: %s\n", work.files.remarks.items[i]);
	return command_flush(err);
}
