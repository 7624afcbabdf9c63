/* SPDX-License-Identifier: MIT */
#include "site/cluster_file.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>

#include "base/fs.h"
#include "record/record.h"
#include "role/rack/inventory.h"
#include "role/tree/text.h"

int cluster_file_read(const char *path, struct buf *ret, struct err *err)
{
	int fd CLEANUP(fd_close) = strcmp(path, "-") == 0
					   ? fcntl(0, F_DUPFD_CLOEXEC, 0)
					   : open(path, O_RDONLY | O_CLOEXEC | O_NOCTTY);

	if (fd < 0)
		return err_errno(err, errno, "open '%s'", path);
	TRY(fs_read_fd(fd, path, CLUSTER_BYTES_MAX, ret, err));
	return OOM_IF(text_decode_utf16(ret) < 0, err);
}

struct origin {
	const char *path;
	struct inputs *inputs;
};

static int read_beside(
	const void *context, const char *name, struct buf *ret, struct err *err)
{
	const struct origin *origin = context;
	const struct str_path path = str_path("%.*s%s",
		*name == '/' ? 0 : (int)(str_base_name(origin->path) - origin->path),
		origin->path, name);

	inputs_follow(origin->inputs, path.text);
	return cluster_file_read(path.text, ret, err);
}

static int parse(const struct origin *origin, const struct buf *text,
	struct cluster_document *ret, struct role_mistakes *mistakes, struct err *err)
{
	struct buf own CLEANUP(buf_done) = BUF_INIT;

	if (!text) {
		inputs_follow(origin->inputs, origin->path);
		TRY(cluster_file_read(origin->path, &own, err));
		text = &own;
	}
	return cluster_document_load(
		&(struct cluster_source){buf_text(text), text->len, read_beside, origin},
		ret, mistakes, err);
}

int cluster_file_parse(const char *path, const struct buf *text,
	struct cluster_document *ret, struct role_mistakes *mistakes, struct err *err)
{
	return parse(&(struct origin){path, NULL}, text, ret, mistakes, err);
}

int cluster_file_follow(const char *path, struct inputs *inputs,
	struct cluster_document *ret, struct role_mistakes *mistakes, struct err *err)
{
	if (inputs)
		inputs_done(inputs);
	return parse(&(struct origin){path, inputs}, NULL, ret, mistakes, err);
}

struct update {
	int site_fd;
	const struct cluster_document *document;
};

/* The site deletes the credential of a machine that has left the cluster file. */
static bool loses_credential(const void *context, const char *name)
{
	const struct update *update = context;

	return !cluster_document_find(update->document, name) &&
	       (fs_exists(
			update->site_fd, PATH(RECORD_SITE_CREDENTIALS "/%s.pem", name)) ||
		       fs_exists(update->site_fd,
			       PATH(RECORD_SITE_CREDENTIALS "/%s.json", name)));
}

int cluster_file_check_inventory(
	const char *path, struct cluster_document *document, int site_fd, struct err *err)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;

	if (!document->inventory || site_fd < 0)
		return 0;
	TRY(read_beside(&(struct origin){path, NULL}, document->inventory, &text, err));
	return inventory_check_hidden(&text, &document->tree, loses_credential,
		&(struct update){site_fd, document}, err);
}
