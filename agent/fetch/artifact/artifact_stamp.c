/* SPDX-License-Identifier: MIT */
#include "fetch/artifact/artifact_stamp.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>

#include "base/fs.h"
#include "base/str.h"
#include "record/record.h"

#define STAMP_DIR RECORD_STAMPS "/"
#define STAMP_HEAD "promenade artifact 1"
/* 65536 files with names of usual length. */
#define STAMP_BYTES_MAX (16U << 20)
/* As deep as unpack lets a tree be. */
#define TREE_DEPTH_MAX 32U

/* The stamp of "/opt/cni/bin" is "opt_cni_bin". "_" and "%" of the path are escaped, so
 * that no two paths have one name. */
static int stamp_path(const struct env *env, const char *path, char *ret, size_t size)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;

	/* Both slots of the node OS share /var, and a rollback must find its own stamps. */
	buf_add_str(&text, !str_is_beneath(path, "/var") &&
					   fs_exists(env->target_fd, RECORD_SLOT_STAMPS)
				   ? RECORD_SLOT_STAMPS "/"
				   : STAMP_DIR);
	for (path += strspn(path, "/"); *path; path++) {
		if (*path == '/')
			buf_add_str(&text, "_");
		else if (*path == '_' || *path == '%')
			buf_printf(&text, "%%%02X", (unsigned int)*path);
		else
			buf_add(&text, path, 1);
	}
	if (text.failed)
		return -ENOMEM;
	return str_copy(ret, size, buf_text(&text)) ? 0 : -ENAMETOOLONG;
}

static int add_file(struct artifact_stamp *stamp, const struct artifact_stamp_file *file)
{
	struct artifact_stamp_file *files = stamp->files;

	if (stamp->count == stamp->cap) {
		size_t cap = stamp->cap ? 2 * stamp->cap : 16;

		files = realloc(files, cap * sizeof(*files));
		if (!files)
			return -ENOMEM;
		stamp->files = files;
		stamp->cap = cap;
	}
	files[stamp->count] = *file;
	files[stamp->count].name = strdup(file->name);
	if (!files[stamp->count].name)
		return -ENOMEM;
	stamp->count++;
	return 0;
}

static uint64_t nanoseconds(const struct timespec *time)
{
	return (uint64_t)time->tv_sec * 1000000000U + (uint64_t)time->tv_nsec;
}

int artifact_stamp_add(
	struct artifact_stamp *stamp, const char *name, const struct stat *st)
{
	struct artifact_stamp_file file = {
		.name = (char *)(uintptr_t)name,
		.size = (uint64_t)st->st_size,
		.mtime_ns = nanoseconds(&st->st_mtim),
		.ctime_ns = nanoseconds(&st->st_ctim),
		.inode = st->st_ino,
	};

	return add_file(stamp, &file);
}

static int add_tree(
	struct artifact_stamp *stamp, int fd, const char *folder, unsigned int levels);

static int add_entry(struct artifact_stamp *stamp, int fd, const char *folder,
	const char *name, unsigned int levels)
{
	struct buf path CLEANUP(buf_done) = BUF_INIT;
	struct stat st;

	TRY(buf_printf(&path, "%s%s", folder, name));
	TRY(fs_stat(fd, name, false, &st));
	if (!S_ISDIR(st.st_mode))
		return artifact_stamp_add(stamp, buf_text(&path), &st);
	int child CLEANUP(fd_close) =
		fs_open(fd, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW);

	if (child < 0)
		return child;
	TRY(buf_add_str(&path, "/"));
	return add_tree(stamp, child, buf_text(&path), levels - 1);
}

/* folder is the path of fd, "" or with a slash at its end. */
static int add_tree(
	struct artifact_stamp *stamp, int fd, const char *folder, unsigned int levels)
{
	struct strlist names CLEANUP(strlist_done) = STRLIST_INIT;

	TRY(levels ? fs_list(fd, ".", &names) : -ELOOP);
	for (size_t i = 0; i < names.count; i++)
		TRY(add_entry(stamp, fd, folder, names.items[i], levels));
	return 0;
}

int artifact_stamp_add_tree(struct artifact_stamp *stamp, int fd)
{
	return add_tree(stamp, fd, "", TREE_DEPTH_MAX);
}

bool artifact_stamp_fits(const struct artifact_stamp_file *file, const struct stat *st)
{
	return !S_ISDIR(st->st_mode) && file->size == (uint64_t)st->st_size &&
	       file->mtime_ns == nanoseconds(&st->st_mtim) &&
	       file->ctime_ns == nanoseconds(&st->st_ctim) && file->inode == st->st_ino;
}

bool artifact_stamp_fits_tree(const struct artifact_stamp *stamp, int fd)
{
	struct stat st;

	for (size_t i = 0; i < stamp->count; i++)
		if (fs_stat(fd, stamp->files[i].name, false, &st) < 0 ||
			!artifact_stamp_fits(&stamp->files[i], &st))
			return false;
	return stamp->count > 0;
}

bool artifact_stamp_all_there(const struct artifact_stamp *stamp, int fd)
{
	for (size_t i = 0; i < stamp->count; i++)
		if (!fs_has_entry(fd, stamp->files[i].name))
			return false;
	return stamp->count > 0;
}

/* "file SIZE MTIME CTIME INODE NAME"; line is changed. */
static int parse_file(struct artifact_stamp *stamp, char *line)
{
	struct artifact_stamp_file file = {.name = NULL};
	uint64_t *numbers[] = {&file.size, &file.mtime_ns, &file.ctime_ns, &file.inode};

	for (size_t i = 0; i < ARRAY_LEN(numbers); i++) {
		char *end = strchr(line, ' ');

		if (!end)
			return -ENOENT;
		*end = '\0';
		if (!str_to_u64(line, UINT64_MAX, numbers[i]))
			return -ENOENT;
		line = end + 1;
	}
	if (!*line)
		return -ENOENT;
	file.name = line;
	return add_file(stamp, &file);
}

static int parse(struct artifact_stamp *stamp, char *text)
{
	const char *head = strsep(&text, "\n"), *sha256 = strsep(&text, "\n");
	char *line;

	if (strcmp(head, STAMP_HEAD) != 0 || !sha256 ||
		!str_has_prefix(sha256, "sha256 ") ||
		!str_copy(stamp->sha256, sizeof(stamp->sha256), sha256 + 7))
		return -ENOENT;
	while ((line = strsep(&text, "\n")) && *line)
		TRY(str_has_prefix(line, "file ") ? parse_file(stamp, line + 5)
						  : -ENOENT);
	return 0;
}

int artifact_stamp_read(
	const struct env *env, const char *path, struct artifact_stamp *ret)
{
	struct artifact_stamp stamp CLEANUP(artifact_stamp_done) = {.count = 0};
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	char name[4096];

	TRY(stamp_path(env, path, name, sizeof(name)));
	TRY(fs_read(env->target_fd, name, STAMP_BYTES_MAX, &text, NULL));
	TRY(text.bytes ? parse(&stamp, text.bytes) : -ENOENT);
	*ret = stamp;
	stamp = (struct artifact_stamp){.count = 0};
	return 0;
}

int artifact_stamp_write(const struct env *env, const char *path,
	const struct artifact_stamp *stamp, struct err *err)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	char name[4096];
	int rc = stamp_path(env, path, name, sizeof(name));

	buf_printf(&text, STAMP_HEAD "\nsha256 %s\n", stamp->sha256);
	for (size_t i = 0; i < stamp->count; i++) {
		const struct artifact_stamp_file *file = &stamp->files[i];

		buf_printf(&text, "file %llu %llu %llu %llu %s\n",
			(unsigned long long)file->size,
			(unsigned long long)file->mtime_ns,
			(unsigned long long)file->ctime_ns,
			(unsigned long long)file->inode, file->name);
	}
	if (text.failed)
		rc = -ENOMEM;
	if (rc < 0)
		return err_errno(err, -rc, "note what was put at '%s'", path);
	return env_write_record(env, name, &text, err);
}

int artifact_stamp_copy(
	const struct env *from, const struct env *to, const char *path, struct err *err)
{
	struct artifact_stamp old CLEANUP(artifact_stamp_done) = {.count = 0},
				  new CLEANUP(artifact_stamp_done) = {.count = 0};
	struct stat top, original, copy;

	if (artifact_stamp_read(from, path, &old) < 0 ||
		fs_stat(from->target_fd, path, false, &top) < 0)
		return 0;
	for (const struct artifact_stamp_file *file = old.files;
		file < old.files + old.count; file++) {
		const struct str_path name = S_ISDIR(top.st_mode)
						     ? str_path("%s/%s", path, file->name)
						     : str_path("%s", path);

		if (fs_stat(from->target_fd, name.text, false, &original) < 0 ||
			!artifact_stamp_fits(file, &original) ||
			fs_stat(to->target_fd, name.text, false, &copy) < 0 ||
			copy.st_size != original.st_size ||
			nanoseconds(&copy.st_mtim) != file->mtime_ns)
			return 0;
		TRY(OOM_IF(artifact_stamp_add(&new, file->name, &copy) < 0, err));
	}
	memcpy(new.sha256, old.sha256, sizeof(new.sha256));
	return artifact_stamp_write(to, path, &new, err);
}

int artifact_stamp_remove(const struct env *env, const char *path, struct err *err)
{
	char name[4096];
	int rc = stamp_path(env, path, name, sizeof(name));

	return rc < 0 ? err_errno(err, -rc, "remove the stamp of '%s'", path)
		      : env_remove(env, name, err);
}

void artifact_stamp_done(struct artifact_stamp *stamp)
{
	for (size_t i = 0; i < stamp->count; i++)
		free(stamp->files[i].name);
	free(stamp->files);
	*stamp = (struct artifact_stamp){.count = 0};
}
