/* SPDX-License-Identifier: MIT */
/*
 * Two readers of libarchive in a row: the first only decompresses ("raw"), by the filter
 * that the magic names; the second only reads tar. Between them the bytes are counted and
 * bounded, and an archive that is compressed twice is refused. What follows the end of either
 * is padding, and is not looked at. archive_write_disk is not used: it makes links to any
 * place, devices and setuid files whatever its flags say (node.md#archives).
 */
#include "fetch/unpack/unpack_child.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/openat2.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <archive.h>
#include <archive_entry.h>

#include "base/fs.h"
#include "base/str.h"
#include "formats/compression.h"

#define READ_BYTES 65536U

/* The ratio counts from here on: a small archive may be compressed very well. */
#define RATIO_GRACE (10ULL << 20)

struct reader {
	const struct sys_ops *sys;
	const struct unpack_limits *limits;
	int archive_fd;
	int staging_fd;
	struct archive *raw; /* decompresses */
	struct archive *tar;
	bool is_packed;    /* with gzip, .. */
	uint64_t packed;   /* bytes read from the archive */
	uint64_t unpacked; /* bytes out of raw */
	struct unpack_totals totals;
	struct unpack_report *report;
	unsigned char bytes[READ_BYTES];
};

/* Notes why the archive is not unpacked; what is noted first counts. code is an errno or
 * 0, name an entry's or NULL. Returns -1. */
static int refuse(
	struct reader *reader, enum unpack_reason reason, int code, const char *name)
{
	struct unpack_report *report = reader->report;

	if (report->reason != UNPACK_TAKEN)
		return -1;
	report->reason = reason;
	report->code = code;
	(void)str_copy(report->name, sizeof(report->name), name ? name : "");
	return -1;
}

/* libarchive's callback for the packed bytes. */
static la_ssize_t read_packed(struct archive *archive, void *context, const void **ret)
{
	struct reader *reader = context;
	ssize_t n = read(reader->archive_fd, reader->bytes, READ_BYTES);

	*ret = reader->bytes;
	if (n < 0) {
		IGNORE_RESULT(refuse(reader, UNPACK_READING, errno, NULL)); /* is -1 */
		archive_set_error(archive, errno, "read");
		return -1;
	}
	reader->packed += (uint64_t)n;
	return n;
}

/* Says why the archive does not decompress, unless read_packed() has. */
static int raw_error(struct reader *reader)
{
	const char *text = archive_error_string(reader->raw);

	/* the raw format refuses only empty input */
	if (text && strstr(text, "Unrecognized archive format"))
		return refuse(reader, UNPACK_TO_NOTHING, 0, NULL);
	if (archive_errno(reader->raw) == ENOMEM || (text && strstr(text, "memory")))
		return refuse(reader, UNPACK_LARGE_WINDOW, 0, NULL);
	return refuse(reader, UNPACK_BAD_PACKING, 0, NULL);
}

/* The next unpacked bytes: their number, 0 at the end, negative with err set. */
static la_ssize_t next_unpacked(struct reader *reader, const void **ret)
{
	size_t len = 0;
	la_int64_t offset;
	int rc;

	do {
		rc = archive_read_data_block(reader->raw, ret, &len, &offset);
	} while (rc == ARCHIVE_OK && len == 0);
	if (rc == ARCHIVE_EOF)
		return 0;
	if (rc != ARCHIVE_OK)
		return raw_error(reader);
	reader->unpacked += len;
	if (reader->unpacked > RATIO_GRACE + reader->packed * reader->limits->ratio)
		return refuse(reader, UNPACK_BOMB, 0, NULL);
	return (la_ssize_t)len;
}

/* libarchive's callback for the unpacked bytes. */
static la_ssize_t read_unpacked(struct archive *archive, void *context, const void **ret)
{
	la_ssize_t n = next_unpacked(context, ret);

	if (n < 0)
		archive_set_error(archive, EIO, "unpack");
	return n < 0 ? -1 : n;
}

/* Lets raw know the filter alone that the magic names. */
static int choose_packing(struct reader *reader)
{
	unsigned char magic[COMPRESSION_MAGIC_MAX];
	const struct compression *compression;
	ssize_t n = read(reader->archive_fd, magic, sizeof(magic));

	if (n < 0 || lseek(reader->archive_fd, 0, SEEK_SET) < 0)
		return refuse(reader, UNPACK_READING, errno, NULL);
	if (n == 0)
		return refuse(reader, UNPACK_EMPTY, 0, NULL);
	compression = compression_of(magic, (size_t)n);
	reader->is_packed = compression != NULL;
	if (compression && compression->enable(reader->raw) != ARCHIVE_OK)
		return refuse(reader, UNPACK_NO_PACKING, 0, NULL);
	return 0;
}

static int open_raw(struct reader *reader)
{
	struct archive_entry *entry;

	if (!reader->raw || !reader->tar)
		return refuse(reader, UNPACK_OUT_OF_MEMORY, 0, NULL);
	TRY(choose_packing(reader));
	if (archive_read_support_format_raw(reader->raw) != ARCHIVE_OK ||
		archive_read_open(reader->raw, reader, NULL, read_packed, NULL) !=
			ARCHIVE_OK ||
		archive_read_next_header(reader->raw, &entry) != ARCHIVE_OK)
		return raw_error(reader);
	/* the filter and "none" beneath it */
	if (archive_filter_count(reader->raw) > (reader->is_packed ? 2 : 1))
		return refuse(reader, UNPACK_PACKED_TWICE, 0, NULL);
	return 0;
}

/* Says why the tar archive cannot be read, unless next_unpacked() has. */
static int tar_error(struct reader *reader)
{
	const char *text = archive_error_string(reader->tar);

	if (text && strstr(text, "Unrecognized archive format"))
		return refuse(reader, UNPACK_NO_TAR, 0, NULL);
	if (text && strstr(text, "can't be converted"))
		return refuse(reader, UNPACK_FOREIGN_NAME, 0, NULL);
	return refuse(reader, UNPACK_BAD_TAR, 0, NULL);
}

static int open_tar(struct reader *reader)
{
	if (archive_read_support_format_tar(reader->tar) != ARCHIVE_OK ||
		/* what `cat` makes of several archives */
		archive_read_set_options(reader->tar, "tar:read_concatenated_archives") !=
			ARCHIVE_OK ||
		archive_read_open(reader->tar, reader, NULL, read_unpacked, NULL) !=
			ARCHIVE_OK)
		return tar_error(reader);
	return 0;
}

static int write_error(struct reader *reader, const char *path, int code)
{
	if (code == ENOTDIR || code == EISDIR || code == ELOOP || code == EEXIST ||
		code == EPERM /* a hard link to a folder */)
		return refuse(reader, UNPACK_FILE_AND_FOLDER, 0, path);
	return refuse(reader, UNPACK_WRITING, code, path);
}

/* Opens what is at path; fails with ELOOP where it or a folder above it is a link. */
static int open_at(struct reader *reader, const char *path, uint64_t flags, mode_t mode)
{
	struct open_how how = {
		.flags = flags | O_CLOEXEC | O_NOFOLLOW,
		.mode = mode,
		.resolve = RESOLVE_BENEATH | RESOLVE_NO_SYMLINKS | RESOLVE_NO_XDEV,
	};
	int fd = reader->sys->open_write(reader->staging_fd, path, &how);

	return fd < 0 ? -errno : fd;
}

/* An archive may name a folder twice. */
static int make_directory(struct reader *reader, const char *path, mode_t mode)
{
	int fd CLEANUP(fd_close) = -1;

	if (reader->sys->mkdirat(reader->staging_fd, path, mode) == 0) {
		reader->report->result.directories++;
		return 0;
	}
	if (errno != EEXIST)
		return -errno;
	fd = open_at(reader, path, O_PATH | O_DIRECTORY, 0);
	return fd < 0 ? fd : 0;
}

/* Makes the folders above path, which an archive need not name. */
static int make_parents(struct reader *reader, char *path)
{
	int rc = 0;

	for (char *slash = strchr(path, '/'); rc == 0 && slash;
		slash = strchr(slash, '/')) {
		*slash = '\0';
		rc = make_directory(reader, path, 0755);
		*slash++ = '/';
	}
	return rc;
}

/* Makes a file, in place of an earlier file or link of that name. */
static int make_file(struct reader *reader, char *path, mode_t mode)
{
	const uint64_t flags = O_WRONLY | O_CREAT | O_EXCL;
	int fd = open_at(reader, path, flags, mode);

	if (fd == -ENOENT)
		TRY(make_parents(reader, path));
	else if (fd != -EEXIST)
		return fd;
	else if (reader->sys->unlinkat(reader->staging_fd, path, 0) < 0)
		return -errno;
	return open_at(reader, path, flags, mode);
}

/* Copies the entry's bytes. A gap between them is a hole of a sparse file. */
static int copy_data(struct reader *reader, int fd, const char *path)
{
	const void *bytes;
	la_int64_t offset, end = 0;
	size_t len;
	int rc;

	while ((rc = archive_read_data_block(reader->tar, &bytes, &len, &offset)) ==
		ARCHIVE_OK) {
		if (offset != end && lseek(fd, offset, SEEK_SET) < 0)
			return write_error(reader, path, errno);
		end = offset + (la_int64_t)len;
		rc = fs_write_all(reader->sys, fd, bytes, len);
		if (rc < 0)
			return write_error(reader, path, -rc);
	}
	if (rc != ARCHIVE_EOF)
		return tar_error(reader);
	if (offset > end && reader->sys->ftruncate(fd, offset) < 0)
		return write_error(reader, path, errno);
	reader->report->result.bytes += (uint64_t)end;
	return 0;
}

static int unpack_file(struct reader *reader, char *path, mode_t mode)
{
	int fd CLEANUP(fd_close) = make_file(reader, path, mode);

	if (fd < 0)
		return write_error(reader, path, -fd);
	reader->report->result.files++;
	TRY(copy_data(reader, fd, path));
	/* The disk works while the next file is decompressed. */
	fs_write_back(fd);
	return 0;
}

static int leave_out(struct reader *reader, const char *path)
{
	struct unpack_report *report = reader->report;

	if (!report->result.left_out++)
		(void)str_copy(report->name, sizeof(report->name), path);
	return 0;
}

static size_t count_folders(const char *path)
{
	size_t count = 0;

	for (; *path; path++)
		count += *path == '/';
	return count;
}

/* Makes a symbolic link or, for hard, a second name of a file or link that came before. */
static int make_link(struct reader *reader, char *path, const char *target, bool hard)
{
	const struct unpack_limits *limits = reader->limits;
	char leads[UNPACK_PATH_MAX];
	int fd CLEANUP(fd_close) = -1;

	if (hard) {
		if (unpack_name(target, limits->depth, leads, sizeof(leads), NULL) < 0)
			return leave_out(reader, path);
		/* Nothing may be reached through a link. A link itself does not lead out
		 * of the tree where it is as deep as under its first name. */
		fd = open_at(reader, leads, O_RDONLY, 0);
		if (fd == -ELOOP && count_folders(path) >= count_folders(leads))
			fd = open_at(reader, leads, O_PATH, 0);
		if (fd < 0 || strcmp(leads, path) == 0)
			return fd < 0 ? leave_out(reader, path) : 0;
	} else if (!unpack_link(path, target, limits->whole, leads, sizeof(leads))) {
		return leave_out(reader, path);
	}
	fd_close(&fd);
	/* Makes the folders above it, and fails where one of them is a link. */
	fd = make_file(reader, path, 0600);
	if (fd < 0)
		return write_error(reader, path, -fd);
	if (reader->sys->unlinkat(reader->staging_fd, path, 0) < 0 ||
		(hard ? reader->sys->linkat(
				reader->staging_fd, leads, reader->staging_fd, path, 0)
		      : reader->sys->symlinkat(leads, reader->staging_fd, path)) < 0)
		return write_error(reader, path, errno);
	reader->report->result.files++;
	return 0;
}

static int unpack_folder(struct reader *reader, char *path, mode_t mode)
{
	int rc;

	if (!*path) {
		reader->report->result.mode = mode;
		return 0;
	}
	rc = make_parents(reader, path);
	if (rc == 0)
		rc = make_directory(reader, path, mode);
	return rc < 0 ? write_error(reader, path, -rc) : 0;
}

static int unpack_one(struct reader *reader, struct archive_entry *archive_entry)
{
	const struct unpack_limits *limits = reader->limits;
	struct unpack_report *report = reader->report;
	const char *hard = archive_entry_hardlink(archive_entry);
	struct unpack_entry entry = {
		.name = archive_entry_pathname(archive_entry),
		.mode = archive_entry_mode(archive_entry),
		.size = (uint64_t)archive_entry_size(archive_entry),
	};
	mode_t mode = unpack_mode(entry.mode);
	char path[UNPACK_PATH_MAX];

	report->totals = reader->totals;
	if (unpack_entry_check(&entry, limits, &reader->totals, NULL) < 0 ||
		unpack_name(entry.name, limits->depth, path, sizeof(path), NULL) < 0) {
		report->entry = entry;
		report->entry.name =
			NULL; /* an address says where this child's memory is */
		return refuse(reader, UNPACK_ENTRY, 0, entry.name ? entry.name : "\n");
	}
	if (S_ISDIR(entry.mode))
		return unpack_folder(reader, path, mode);
	if (!*path)
		return refuse(reader, UNPACK_NO_NAME, 0, entry.name);
	if (hard || S_ISLNK(entry.mode))
		return make_link(reader, path,
			hard ? hard : archive_entry_symlink(archive_entry), hard);
	if (!S_ISREG(entry.mode))
		return leave_out(reader, path);
	if (str_has_prefix(str_base_name(path), "._"))
		return 0; /* macOS's tar puts attributes of NAME into ._NAME */
	return unpack_file(reader, path, mode);
}

/* The file is made first, so that it is there even if not a byte can be unpacked. */
static int unpack_plain(struct reader *reader)
{
	char path[] = UNPACK_PLAIN_NAME;
	int fd CLEANUP(fd_close) = make_file(reader, path, 0644);
	const void *bytes;
	la_ssize_t n;

	if (fd < 0)
		return write_error(reader, path, -fd);
	TRY(open_raw(reader));
	while ((n = next_unpacked(reader, &bytes)) > 0) {
		int rc;

		if (reader->unpacked == (uint64_t)n && compression_of(bytes, (size_t)n))
			return refuse(reader, UNPACK_PACKED_TWICE, 0, NULL);
		rc = fs_write_all(reader->sys, fd, bytes, (size_t)n);
		if (rc < 0)
			return write_error(reader, path, -rc);
	}
	return (int)n;
}

static int unpack_all(struct reader *reader)
{
	struct archive_entry *entry;
	la_int64_t end = 0;
	int rc;

	if (reader->limits->depth == 0)
		return unpack_plain(reader);
	TRY(open_raw(reader));
	TRY(open_tar(reader));
	while ((rc = archive_read_next_header(reader->tar, &entry)) == ARCHIVE_OK) {
		TRY(unpack_one(reader, entry));
		if (archive_read_data_skip(reader->tar) != ARCHIVE_OK)
			return tar_error(reader);
		end = archive_filter_bytes(reader->tar, 0);
	}
	/* Also for a warning: something was not understood. A block that is no header is
	 * padding (RETRY) behind one of zeros, which ends an archive. */
	if (rc != ARCHIVE_EOF && (rc != ARCHIVE_RETRY || archive_filter_bytes(reader->tar,
								 0) <= end + 512))
		return tar_error(reader);
	reader->report->reason = UNPACK_TAKEN;
	if (reader->report->result.files == 0)
		return refuse(reader, UNPACK_NO_FILE, 0, NULL);
	if (reader->sys->syncfs(reader->staging_fd) < 0)
		return refuse(reader, UNPACK_WRITING, errno, NULL);
	return 0;
}

int unpack_stream(const struct sys_ops *sys, int archive_fd, int staging_fd,
	const struct unpack_limits *limits, struct unpack_report *ret)
{
	struct reader reader = {
		.sys = sys,
		.limits = limits,
		.archive_fd = archive_fd,
		.staging_fd = staging_fd,
		.raw = archive_read_new(),
		.tar = archive_read_new(),
		.report = ret,
	};
	int rc;

	ret->result.mode = 0755;
	rc = unpack_all(&reader);

	/* reading only: nothing is lost when these fail; the tar reads from the raw one
	 */
	(void)archive_read_free(reader.tar);
	(void)archive_read_free(reader.raw);
	return rc;
}
