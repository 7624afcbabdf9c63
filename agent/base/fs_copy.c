/* SPDX-License-Identifier: MIT */
#include "base/fs_copy.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>

#include "base/fs.h"

#define PATH_SIZE 512

int fs_map(int dirfd, const char *path, struct fs_map *ret, struct err *err)
{
	int fd CLEANUP(fd_close) = fs_open_file(dirfd, path, 0, err);
	struct stat st;
	void *bytes = NULL;

	if (fd < 0)
		return fd;
	if (fstat(fd, &st) < 0)
		return err_errno(err, errno, "read '%s'", path);
	if (st.st_size)
		bytes = mmap(NULL, (size_t)st.st_size, PROT_READ, MAP_SHARED, fd, 0);
	if (bytes == MAP_FAILED)
		return err_errno(err, errno, "read '%s'", path);
	*ret = (struct fs_map){bytes, (size_t)st.st_size};
	return 0;
}

void fs_map_done(struct fs_map *map)
{
	if (map->len)
		(void)munmap((void *)(uintptr_t)map->bytes, map->len);
	*map = (struct fs_map){NULL, 0};
}

static int copy_file(const struct sys_ops *sys, int dirfd, const char *from,
	const char *to, mode_t mode, struct err *err)
{
	struct fs_map source CLEANUP(fs_map_done) = {NULL, 0};
	struct fs_map found CLEANUP(fs_map_done) = {NULL, 0};

	TRY(fs_map(dirfd, from, &source, err));
	if (fs_map(dirfd, to, &found, NULL) == 0 && found.len == source.len &&
		(!found.len || memcmp(found.bytes, source.bytes, found.len) == 0))
		return 0;
	return fs_replace(sys, dirfd, to,
		&(struct fs_content){source.bytes, source.len, mode}, err);
}

/* The length of a path ends a loop of links. */
int fs_copy(const struct sys_ops *sys, int dirfd, const char *from, const char *to,
	struct err *err)
{
	struct strlist names CLEANUP(strlist_done) = STRLIST_INIT;
	struct stat st;
	int rc = fs_stat(dirfd, from, true, &st);

	if (rc == 0 && S_ISREG(st.st_mode))
		return copy_file(sys, dirfd, from, to, st.st_mode & 0777, err);
	if (rc == 0 && S_ISDIR(st.st_mode))
		rc = fs_list(dirfd, from, &names);
	for (size_t i = 0; rc == 0 && i < names.count; i++) {
		char source[PATH_SIZE], copy[PATH_SIZE];

		if (snprintf(source, PATH_SIZE, "%s/%s", from, names.items[i]) >=
				PATH_SIZE ||
			snprintf(copy, PATH_SIZE, "%s/%s", to, names.items[i]) >=
				PATH_SIZE)
			rc = -ENAMETOOLONG;
		else
			TRY(fs_copy(sys, dirfd, source, copy, err));
	}
	return rc < 0 && rc != -ENOENT ? err_errno(err, -rc, "copy '%s'", from) : 0;
}

int fs_make_private(
	const struct sys_ops *sys, int dirfd, const char *path, struct err *err)
{
	int fd CLEANUP(fd_close) = -1;

	TRY(fs_make_dirs(sys, dirfd, path, err));
	fd = fs_open(dirfd, path, O_RDONLY | O_DIRECTORY);
	if (fd < 0 || sys->fchmod(fd, 0700) < 0)
		return err_errno(err, fd < 0 ? -fd : errno, "protect '%s'", path);
	return 0;
}
