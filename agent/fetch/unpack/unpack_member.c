/* SPDX-License-Identifier: MIT */
#include "fetch/unpack/unpack_member.h"

#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <archive.h>
#include <archive_entry.h>

#include "base/fs.h"
#include "formats/compression.h"

#define READ_BYTES 65536U

static void archive_close(struct archive **archive)
{
	(void)archive_read_free(*archive);
}

static bool add_formats(struct archive *tar)
{
	return tar && compression_enable(tar) &&
	       archive_read_support_format_tar(tar) == ARCHIVE_OK;
}

static bool open_tar(struct archive *tar, int fd)
{
	return lseek(fd, 0, SEEK_SET) == 0 && add_formats(tar) &&
	       archive_read_open_fd(tar, fd, READ_BYTES) == ARCHIVE_OK;
}

static const char *error_text(struct archive *archive)
{
	const char *text = archive ? archive_error_string(archive) : NULL;

	return text ? text : "out of memory";
}

/* 1 with the name of the next member, its "./" left out; 0 at the end; -1: see
 * error_text(). */
static int next_member(
	struct archive *tar, struct archive_entry **ret, const char **ret_name)
{
	int rc = archive_read_next_header(tar, ret);

	if (rc != ARCHIVE_OK && rc != ARCHIVE_WARN)
		return rc == ARCHIVE_EOF ? 0 : -1;
	*ret_name = archive_entry_pathname(*ret);
	if (!*ret_name)
		*ret_name = "";
	*ret_name += str_has_prefix(*ret_name, "./") ? 2 : 0;
	return 1;
}

static int read_member(struct archive *tar, const char *archive,
	struct unpack_member *member, size_t max, struct err *err)
{
	struct buf bytes CLEANUP(buf_done) = BUF_INIT;
	char chunk[4096];
	la_ssize_t got;

	while ((got = archive_read_data(tar, chunk, sizeof(chunk))) > 0) {
		if ((size_t)got > max - bytes.len)
			return err_set(err, E_TOO_BIG,
				"read '%s' of '%s': more than %zu bytes", member->name,
				archive, max);
		TRY(OOM_IF(buf_add(&bytes, chunk, (size_t)got) < 0, err));
	}
	if (got < 0)
		return err_set(err, E_ARCHIVE, "read '%s' of '%s': %s", member->name,
			archive, error_text(tar));
	buf_done(&member->bytes);
	member->bytes = buf_move(&bytes);
	member->found = true;
	return 0;
}

int unpack_members(int fd, const char *archive, struct unpack_member *members,
	size_t count, size_t max, struct err *err)
{
	struct archive *tar CLEANUP(archive_close) = archive_read_new();
	struct archive_entry *entry;
	const char *name;
	int more = open_tar(tar, fd) ? 1 : -1;

	while (more > 0 && (more = next_member(tar, &entry, &name)) > 0)
		for (size_t i = 0; i < count; i++)
			if (strcmp(members[i].name, name) == 0)
				TRY(read_member(tar, archive, &members[i], max, err));
	if (more < 0)
		return err_set(err, E_ARCHIVE, "read '%s': %s", archive, error_text(tar));
	return 0;
}

int unpack_names(int fd, const char *archive, struct strlist *ret, struct err *err)
{
	struct archive *tar CLEANUP(archive_close) = archive_read_new();
	struct archive_entry *entry;
	const char *name;
	struct stat st;
	int more = fstat(fd, &st) == 0 && open_tar(tar, fd) ? 1 : -1;

	while (more > 0 && (more = next_member(tar, &entry, &name)) > 0) {
		strlist_add(ret, name);
		/* Skipping goes beyond the end of a file without a word. */
		if (archive_filter_bytes(tar, 0) + archive_entry_size(entry) > st.st_size)
			more = -1;
	}
	if (more < 0)
		return err_set(err, E_ARCHIVE,
			"'%s' is a damaged tar archive, or cut short: save it anew",
			archive);
	return OOM_IF(ret->failed, err);
}

static int layer_error(
	const struct unpack_layer *layer, struct archive *archive, struct err *err)
{
	return err_set(err, E_ARCHIVE, "read '%s' of '%s': %s", layer->layer,
		layer->archive, error_text(archive));
}

/* Goes to the member of this name. 1: it is a link to ret[size], as `docker save` up to 24
 * and podman write a layer that comes again. */
static int find_layer(struct archive *tar, const struct unpack_layer *layer,
	const char *wanted, char *ret, size_t size, struct err *err)
{
	struct archive_entry *entry;
	const char *name, *target;
	int more;

	if (!open_tar(tar, layer->fd))
		return layer_error(layer, tar, err);
	while ((more = next_member(tar, &entry, &name)) > 0)
		if (strcmp(name, wanted) == 0)
			break;
	if (more < 0)
		return layer_error(layer, tar, err);
	if (more == 0)
		return err_set(err, E_ARCHIVE,
			"'%s' has no layer '%s' although its manifest names it",
			layer->archive, wanted);
	target = archive_entry_symlink(entry);
	return target && str_has_prefix(target, "../") && str_copy(ret, size, target + 3);
}

/* The layer, as the inner archive reads it. */
struct layer_bytes {
	struct archive *outer;
	char bytes[READ_BYTES];
};

static la_ssize_t read_layer(struct archive *inner, void *context, const void **ret)
{
	struct layer_bytes *layer = context;
	la_ssize_t got =
		archive_read_data(layer->outer, layer->bytes, sizeof(layer->bytes));

	if (got < 0)
		archive_set_error(inner, archive_errno(layer->outer), "%s",
			archive_error_string(layer->outer));
	*ret = layer->bytes;
	return got < 0 ? -1 : got;
}

/* True for a path at the top or in a folder of programs: "etcd", "usr/local/bin/etcd",
 * "opt/bitnami/etcd/bin/etcd". */
static bool is_program(const char *path, const char *program)
{
	const char *name = strrchr(path, '/');

	if (!name)
		return strcmp(path, program) == 0;
	return strcmp(name + 1, program) == 0 && name - path >= 3 &&
	       (strncmp(name - 3, "bin", 3) == 0);
}

static int copy_program(const struct sys_ops *sys, struct archive *tar,
	const struct unpack_layer *layer, int out_fd, uint64_t max, struct err *err)
{
	char chunk[16384];
	uint64_t total = 0;
	la_ssize_t got;

	while ((got = archive_read_data(tar, chunk, sizeof(chunk))) > 0) {
		int rc;

		total += (uint64_t)got;
		if (total > max)
			return err_set(err, E_TOO_BIG, "'%s' in '%s': more than %llu MiB",
				layer->program, layer->archive,
				(unsigned long long)(max >> 20));
		rc = fs_write_all(sys, out_fd, chunk, (size_t)got);
		if (rc < 0)
			return err_errno(err, -rc, "write '%s'", layer->program);
	}
	return got < 0 ? layer_error(layer, tar, err) : 0;
}

/* Notes what a whiteout takes away from the layers below: a path, or with a slash at its end
 * all that is in a folder (OCI image-spec, "Whiteouts"). */
static void note_whiteout(struct strlist *hidden, const char *name)
{
	const char *mark = strstr(name, ".wh.");

	if (mark && (mark == name || mark[-1] == '/'))
		strlist_printf(hidden, "%.*s%s", (int)(mark - name), name,
			strcmp(mark, ".wh..wh..opq") == 0 ? "" : mark + 4);
}

static bool is_hidden(const struct strlist *hidden, size_t count, const char *name)
{
	for (size_t i = 0; i < count; i++) {
		size_t len = strlen(hidden->items[i]);

		if (strncmp(name, hidden->items[i], len) == 0 &&
			(!name[len] || name[len] == '/' || (len && name[len - 1] == '/')))
			return true;
	}
	return false;
}

int unpack_layer_program(const struct sys_ops *sys, const struct unpack_layer *layer,
	int out_fd, uint64_t max, bool *ret_found, struct err *err)
{
	struct archive *outer CLEANUP(archive_close) = archive_read_new();
	struct archive *inner CLEANUP(archive_close) = archive_read_new();
	struct layer_bytes source;
	struct archive_entry *entry;
	size_t above = layer->hidden->count;
	char target[256];
	const char *name;
	int more = find_layer(outer, layer, layer->layer, target, sizeof(target), err);

	if (more > 0) {
		archive_close(&outer);
		outer = archive_read_new();
		more = find_layer(outer, layer, target, target, sizeof(target), err);
	}
	if (more < 0)
		return more;
	source.outer = outer;
	if (!add_formats(inner) ||
		archive_read_open(inner, &source, NULL, read_layer, NULL) != ARCHIVE_OK)
		return layer_error(layer, inner, err);
	*ret_found = false;
	while ((more = next_member(inner, &entry, &name)) > 0) {
		note_whiteout(layer->hidden, name);
		if (archive_entry_filetype(entry) != S_IFREG ||
			!is_program(name, layer->program) ||
			is_hidden(layer->hidden, above, name))
			continue;
		TRY(copy_program(sys, inner, layer, out_fd, max, err));
		*ret_found = true;
		return 0;
	}
	return more < 0 ? layer_error(layer, inner, err) : 0;
}
