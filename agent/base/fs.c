/* SPDX-License-Identifier: MIT */
#include "base/fs.h"

#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <limits.h>
#include <linux/openat2.h>
#include <stdio.h>
#include <string.h>
#include <sys/syscall.h>
#include <sys/xattr.h>
#include <unistd.h>

/* As many symlinks as the kernel follows (MAXSYMLINKS, include/linux/namei.h). */
#define LINKS_MAX 40

void fd_close(int *fd)
{
	int saved = errno;

	if (*fd >= 0)
		(void)close(*fd); /* what was written has been synced */
	*fd = -1;
	errno = saved;
}

void dir_close(DIR **dir)
{
	int saved = errno;

	if (*dir)
		(void)closedir(*dir);
	*dir = NULL;
	errno = saved;
}

static int open_resolving(int dirfd, const char *path, int flags, uint64_t resolve)
{
	/* openat2(2) refuses them beside O_PATH, which does not block anyway. */
	int unblocking = flags & O_PATH ? 0 : O_NONBLOCK | O_NOCTTY;
	struct open_how how = {
		.flags = (uint64_t)(unsigned int)(flags | unblocking | O_CLOEXEC),
		.resolve = RESOLVE_IN_ROOT | RESOLVE_NO_MAGICLINKS | resolve,
	};
	int fd;

	/* EAGAIN: a rename elsewhere made ".." unsafe to follow (openat2(2)). */
	for (int i = 0; i < 16; i++) {
		fd = (int)syscall(SYS_openat2, dirfd, path, &how, sizeof(how));
		if (fd >= 0 || (errno != EAGAIN && errno != EINTR))
			break;
	}
	return fd >= 0 ? fd : -errno;
}

int fs_open(int dirfd, const char *path, int flags)
{
	return open_resolving(dirfd, path, flags, 0);
}

int fs_stat(int dirfd, const char *path, bool follow, struct stat *ret)
{
	int fd CLEANUP(fd_close) =
		fs_open(dirfd, path, O_PATH | (follow ? 0 : O_NOFOLLOW));

	if (fd < 0)
		return fd;
	return fstat(fd, ret) < 0 ? -errno : 0;
}

bool fs_exists(int dirfd, const char *path)
{
	struct stat st;

	return fs_stat(dirfd, path, true, &st) == 0;
}

bool fs_has_entry(int dirfd, const char *path)
{
	struct stat st;

	return fs_stat(dirfd, path, false, &st) == 0;
}

bool fs_any_exists(int dirfd, const char *const *paths)
{
	for (; *paths; paths++)
		if (fs_exists(dirfd, *paths))
			return true;
	return false;
}

int fs_read_fd(int fd, const char *name, size_t max, struct buf *ret, struct err *err)
{
	struct buf buf CLEANUP(buf_done) = BUF_INIT;
	char chunk[32768];
	ssize_t n;

	for (;;) {
		n = read(fd, chunk, sizeof(chunk));
		if (n < 0 && errno == EINTR)
			continue;
		if (n < 0)
			return err_errno(err, errno, "read '%s'", name);
		if (n == 0)
			break;
		if ((size_t)n > max - buf.len)
			return err_set(err, E_TOO_BIG,
				"read '%s': larger than the %zu bytes allowed", name,
				max);
		TRY(OOM_IF(buf_add(&buf, chunk, (size_t)n) < 0, err));
	}
	*ret = buf;
	buf = (struct buf)BUF_INIT;
	return 0;
}

static int check_file(const struct stat *st, const char *path, struct err *err)
{
	if (S_ISREG(st->st_mode))
		return 0;
	if (S_ISDIR(st->st_mode))
		return err_errno(err, EISDIR, "open '%s'", path);
	return err_set(err, E_FORMAT,
		"open '%s': it is a FIFO, a socket or a device and not a file; remove it",
		path);
}

int fs_open_file(int dirfd, const char *path, int flags, struct err *err)
{
	struct stat st;
	int fd, rc;

	/* Opening a device may have an effect: a watchdog starts. */
	if (fs_stat(dirfd, path, !(flags & O_NOFOLLOW), &st) == 0)
		TRY(check_file(&st, path, err));
	fd = fs_open(dirfd, path, O_RDONLY | flags);
	if (fd < 0)
		return err_errno(err, -fd, "open '%s'", path);
	/* On a running system it may be another one by now. */
	rc = fstat(fd, &st) < 0 ? err_errno(err, errno, "look at '%s'", path)
				: check_file(&st, path, err);
	if (rc == 0)
		return fd;
	fd_close(&fd);
	return rc;
}

int fs_read(int dirfd, const char *path, size_t max, struct buf *ret, struct err *err)
{
	struct err why = ERR_INIT;
	int fd CLEANUP(fd_close) = fs_open_file(dirfd, path, 0, &why);

	if (fd >= 0)
		return fs_read_fd(fd, path, max, ret, err);
	if (fd == -E_FORMAT) {
		*ret = (struct buf)BUF_INIT;
		return 0;
	}
	if (err)
		*err = why;
	return fd;
}

int fs_read_line(int dirfd, const char *path, char *line, size_t size)
{
	struct buf buf CLEANUP(buf_done) = BUF_INIT;
	char *text;

	TRY(fs_read(dirfd, path, 65536, &buf, NULL));
	if (buf_add(&buf, "", 0) < 0)
		return -ENOMEM;
	text = str_trim(buf.bytes);
	text[strcspn(text, "\n")] = '\0';
	return str_copy(line, size, text) ? 0 : -ENOSPC;
}

bool fs_line_is(int dirfd, const char *path, const char *text)
{
	char line[512];

	return fs_read_line(dirfd, path, line, sizeof(line)) == 0 &&
	       strcmp(line, text) == 0;
}

int fs_read_link(int dirfd, const char *path, char *target, size_t size)
{
	int fd CLEANUP(fd_close) = fs_open(dirfd, path, O_PATH | O_NOFOLLOW);
	ssize_t n;

	if (fd < 0)
		return fd;
	n = readlinkat(fd, "", target, size);
	if (n < 0)
		return errno == ENOENT ? -EINVAL : -errno; /* ENOENT: fd is no link */
	if ((size_t)n >= size)
		return -ENAMETOOLONG;
	target[n] = '\0';
	return 0;
}

int fs_list(int dirfd, const char *path, struct strlist *ret)
{
	int fd CLEANUP(fd_close) = fs_open(dirfd, path, O_RDONLY | O_DIRECTORY);
	DIR *dir CLEANUP(dir_close) = NULL;
	struct strlist list CLEANUP(strlist_done) = STRLIST_INIT;
	struct dirent *entry;

	if (fd < 0)
		return fd;
	dir = fdopendir(fd);
	if (!dir)
		return -errno;
	fd = -1; /* owned by dir now */
	while (list.count < FS_NAMES_MAX && (entry = readdir(dir)))
		if (strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0)
			strlist_add(&list, entry->d_name);
	if (list.failed)
		return -ENOMEM;
	strlist_sort(&list);
	*ret = list;
	list = (struct strlist)STRLIST_INIT;
	return 0;
}

int fs_list_layers(
	int dirfd, const char *const *folders, const char *suffix, struct strlist *ret)
{
	struct strlist names CLEANUP(strlist_done) = STRLIST_INIT;

	for (const char *const *folder = folders; *folder; folder++) {
		struct strlist found CLEANUP(strlist_done) = STRLIST_INIT;

		if (fs_list(dirfd, *folder, &found) == -ENOMEM)
			return -ENOMEM;
		for (size_t i = 0; i < found.count; i++)
			if (found.items[i][0] != '.' &&
				str_has_suffix(found.items[i], suffix))
				strlist_add(&names, found.items[i]);
	}
	strlist_sort(&names);
	for (size_t i = 0; i < names.count; i++) {
		const char *const *folder = folders;
		char path[1024];
		struct stat st;

		if (i && strcmp(names.items[i], names.items[i - 1]) == 0)
			continue;
		do
			(void)snprintf(
				path, sizeof(path), "%s/%s", *folder++, names.items[i]);
		while (*folder && fs_stat(dirfd, path, false, &st) < 0);
		strlist_add(ret, path);
	}
	return names.failed || ret->failed ? -ENOMEM : 0;
}

struct glob {
	int dirfd;
	size_t names_left; /* that may still be compared: "*" and ".." in turn never end */
	struct strlist *ret;
};

/* Matches rest, the part of the pattern that is left, beneath path. */
static int glob_beneath(struct glob *glob, const char *path, const char *rest)
{
	struct strlist names CLEANUP(strlist_done) = STRLIST_INIT;
	char name[256], below[1024]; /* what is longer matches nothing */
	size_t len;

	rest += strspn(rest, "/");
	if (!*rest)
		return fs_exists(glob->dirfd, path) ? strlist_add(glob->ret, path) : 0;
	len = strcspn(rest, "/");
	if (len >= sizeof(name))
		return 0;
	memcpy(name, rest, len);
	name[len] = '\0';
	if (!strpbrk(name, "*?["))
		TRY(strlist_add(&names, name));
	else if (fs_list(glob->dirfd, path[0] ? path : "/", &names) == -ENOMEM)
		return -ENOMEM;
	for (size_t i = 0; i < names.count && glob->names_left > 0; i++) {
		glob->names_left--;
		if ((strcmp(names.items[i], name) == 0 ||
			    fnmatch(name, names.items[i], 0) == 0) &&
			(size_t)snprintf(below, sizeof(below), "%s/%s", path,
				names.items[i]) < sizeof(below))
			TRY(glob_beneath(glob, below, rest + len));
	}
	return 0;
}

int fs_glob(int dirfd, const char *pattern, struct strlist *ret)
{
	struct glob glob = {dirfd, FS_NAMES_MAX, ret};

	return glob_beneath(&glob, "", pattern);
}

int fs_open_parent(int dirfd, const char *path, const char **ret_name)
{
	const char *slash = strrchr(path, '/');
	char parent[4096];

	if (!str_copy(parent, sizeof(parent), path))
		return -ENAMETOOLONG;
	(void)fs_go_up(parent);
	*ret_name = slash ? slash + 1 : path;
	return fs_open(dirfd, parent[0] ? parent : ".", O_RDONLY | O_DIRECTORY);
}

int fs_open_above(int fd)
{
	struct open_how how = {
		.flags = O_PATH | O_DIRECTORY | O_CLOEXEC, .resolve = RESOLVE_NO_XDEV};
	int above = (int)syscall(SYS_openat2, fd, "..", &how, sizeof(how));

	return above >= 0 ? above : -errno;
}

bool fs_go_up(char *path)
{
	char *slash = strrchr(path, '/');

	if (!path[0])
		return false;
	*(slash ? slash : path) = '\0';
	return true;
}

int fs_open_nearest(int dirfd, char *path)
{
	int fd;

	do {
		fd = fs_open(dirfd, path[0] ? path : "/", O_RDONLY | O_DIRECTORY);
	} while (fd == -ENOENT && fs_go_up(path));
	return fd;
}

/* Makes the directory at path, whose parent is there, durably, unless it is there too. Root's home is
 * closed to others, as distributions have it. */
static int make_dir(const struct sys_ops *sys, int dirfd, const char *path)
{
	bool is_private = strcmp(path, "/root") == 0 || strcmp(path, "/root/.ssh") == 0;
	const char *name;
	struct stat st;

	if (fs_stat(dirfd, path, true, &st) == 0)
		return S_ISDIR(st.st_mode) ? 0 : -ENOTDIR;
	int parent CLEANUP(fd_close) = fs_open_parent(dirfd, path, &name);

	if (parent < 0)
		return parent;
	if (sys->mkdirat(parent, name, is_private ? 0700 : 0755) < 0)
		return errno == EEXIST ? 0 : -errno;
	return sys->fsync(parent) < 0 ? -errno : 0;
}

/* True for a link that leads to nothing yet, as /opt to var/opt on a new ostree system; ret is
 * then where it leads. */
static bool is_dangling(int dirfd, const char *path, char *ret, size_t size)
{
	struct stat st;

	return fs_stat(dirfd, path, true, &st) == -ENOENT &&
	       fs_follow_links(dirfd, path, ret, size) == 0 && strcmp(path, ret) != 0;
}

int fs_make_dirs(const struct sys_ops *sys, int dirfd, const char *path, struct err *err)
{
	char prefix[4096], real[4096];

	if (!str_copy(prefix, sizeof(prefix), path))
		return err_errno(err, ENAMETOOLONG, "make directory '%s'", path);
	for (char *p = prefix + strspn(prefix, "/"); *p; p += strspn(p, "/")) {
		char *end = p + strcspn(p, "/"), after = *end;
		int rc;

		*end = '\0';
		if (is_dangling(dirfd, prefix, real, sizeof(real)))
			TRY(fs_make_dirs(sys, dirfd, real, err));
		rc = make_dir(sys, dirfd, prefix);
		if (rc < 0)
			return err_errno(err, -rc, "make directory '%s'", prefix);
		*end = after;
		p = end;
	}
	return 0;
}

int fs_make_parent(const struct sys_ops *sys, int dirfd, const char *path,
	const char **ret_name, struct err *err)
{
	char parent[4096];
	int fd;

	if (!str_copy(parent, sizeof(parent), path))
		return err_errno(err, ENAMETOOLONG, "make the directory of '%s'", path);
	(void)fs_go_up(parent);
	TRY(fs_make_dirs(sys, dirfd, parent, err));
	fd = fs_open_parent(dirfd, path, ret_name);
	return fd < 0 ? err_errno(err, -fd, "open the directory of '%s'", path) : fd;
}

int fs_write_all(const struct sys_ops *sys, int fd, const void *bytes, size_t len)
{
	const char *p = bytes;

	while (len) {
		ssize_t n = sys->write(fd, p, len);

		if (n < 0 && errno == EINTR)
			continue;
		if (n < 0)
			return -errno;
		if (n == 0)
			return -EIO;
		p += n;
		len -= (size_t)n;
	}
	return 0;
}

int fs_write_setting(
	const struct sys_ops *sys, int dirfd, const char *path, const char *text)
{
	struct open_how how = {.flags = O_WRONLY | O_CLOEXEC};
	int fd CLEANUP(fd_close) = sys->open_write(dirfd, path, &how);

	return fd < 0 ? -errno : fs_write_all(sys, fd, text, strlen(text));
}

int fs_open_append(const struct sys_ops *sys, int dirfd, const char *path, mode_t mode,
	struct err *err)
{
	const struct open_how how = {
		.flags =
			O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC | O_NONBLOCK | O_NOCTTY,
		.mode = mode,
		.resolve = RESOLVE_IN_ROOT | RESOLVE_NO_MAGICLINKS,
	};
	char real[4096];
	struct stat st;
	int fd = fs_follow_links(dirfd, path, real, sizeof(real));

	if (fd < 0)
		return err_errno(err, -fd, "open '%s'", path);
	if (fs_stat(dirfd, real, false, &st) == 0)
		TRY(check_file(&st, path, err));
	fd = sys->open_write(dirfd, real, &how);
	return fd < 0 ? err_errno(err, errno, "open '%s'", path) : fd;
}

void fs_write_back(int fd)
{
	(void)sync_file_range(fd, 0, 0, SYNC_FILE_RANGE_WRITE);
}

int fs_follow_links(int dirfd, const char *path, char *ret, size_t size)
{
	if (!str_copy(ret, size, path))
		return -ENAMETOOLONG;
	for (int i = 0; i < LINKS_MAX; i++) {
		char target[4096], *slash = strrchr(ret, '/');
		int rc = fs_read_link(dirfd, ret, target, sizeof(target));
		size_t keep = 0;

		if (rc == -EINVAL || rc == -ENOENT)
			return 0; /* no link, or nothing there */
		if (rc < 0 || str_has_suffix(target, "/dev/null"))
			return rc;
		if (target[0] != '/' && slash)
			keep = (size_t)(slash + 1 - ret);
		if (!str_copy(ret + keep, size - keep, target))
			return -ENAMETOOLONG;
	}
	return -ELOOP;
}

/* True for an extended attribute that is about the file and not about its bytes: a signature
 * of the old bytes would condemn the new ones, and a program that is replaced loses its
 * capabilities as one that is written to does (capabilities(7)). */
static bool is_of_file(const char *attribute)
{
	static const char *const of_bytes[] = {
		"security.capability", "security.evm", "security.ima"};

	for (size_t i = 0; i < ARRAY_LEN(of_bytes); i++)
		if (strcmp(attribute, of_bytes[i]) == 0)
			return false;
	return true;
}

/* Gives the new file fd the SELinux label, the ACL and the other extended attributes of the
 * file at name. What this kernel, file system or user cannot set stays away. */
static int keep_attributes(
	const struct sys_ops *sys, int parent_fd, const char *name, int fd)
{
	int old CLEANUP(fd_close) = fs_open_file(parent_fd, name, O_NOFOLLOW, NULL);
	char names[4096], value[16384]; /* ext4 has 4096 for all of a file */
	ssize_t len = old < 0 ? 0 : flistxattr(old, names, sizeof(names));

	for (const char *p = names; p < names + len; p += strlen(p) + 1) {
		ssize_t size =
			is_of_file(p) ? fgetxattr(old, p, value, sizeof(value)) : -1;

		if (size >= 0 && sys->fsetxattr(fd, p, value, (size_t)size, 0) < 0 &&
			errno != EPERM && errno != ENOTSUP && errno != EINVAL)
			return -errno;
	}
	return 0;
}

/* The file takes the place of the one at old_name, if that is there. owner: NULL for root. The
 * mode comes last: it bounds what an ACL gives (acl(5)). */
static int write_new_file(const struct sys_ops *sys, int parent_fd, const char *name,
	const struct fs_content *content, const struct stat *owner, const char *old_name)
{
	struct open_how how = {
		.flags = O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC | O_NOFOLLOW,
		.mode = 0600,
		.resolve = RESOLVE_BENEATH | RESOLVE_NO_SYMLINKS,
	};
	int fd CLEANUP(fd_close) = sys->open_write(parent_fd, name, &how);

	if (fd < 0)
		return -errno;
	TRY(fs_write_all(sys, fd, content->bytes, content->len));
	TRY(keep_attributes(sys, parent_fd, old_name, fd));
	if (owner && (owner->st_uid || owner->st_gid) &&
		sys->fchown(fd, owner->st_uid, owner->st_gid) < 0)
		return -errno;
	if (sys->fchmod(fd, content->mode) < 0 || sys->fsync(fd) < 0)
		return -errno;
	return 0;
}

/* Puts a new file with content, or where that is NULL a symlink to target, at name: made
 * under a temporary name and then renamed. That name is always the same, so that the next
 * run removes what a crash has left. */
static int replace_name(const struct sys_ops *sys, int parent_fd, const char *name,
	const struct fs_content *content, const struct stat *owner, const char *target)
{
	char temporary[300];
	int rc;

	if (snprintf(temporary, sizeof(temporary), ".%s.promenade", name) > NAME_MAX)
		return -ENAMETOOLONG;
	if (sys->unlinkat(parent_fd, temporary, 0) < 0 && errno != ENOENT)
		return -errno;
	if (content)
		rc = write_new_file(sys, parent_fd, temporary, content, owner, name);
	else
		rc = sys->symlinkat(target, parent_fd, temporary) < 0 ? -errno : 0;
	if (rc == 0 && sys->renameat2(parent_fd, temporary, parent_fd, name, 0) < 0)
		rc = -errno;
	if (rc < 0) {
		(void)sys->unlinkat(parent_fd, temporary, 0); /* best effort */
		return rc;
	}
	return sys->fsync(parent_fd) < 0 ? -errno : 0;
}

int fs_replace(const struct sys_ops *sys, int dirfd, const char *path,
	const struct fs_content *content, struct err *err)
{
	return fs_replace_owned(sys, dirfd, path, content, NULL, err);
}

int fs_replace_owned(const struct sys_ops *sys, int dirfd, const char *path,
	const struct fs_content *content, const struct stat *owner, struct err *err)
{
	char real[4096];
	const char *name;
	int rc = fs_follow_links(dirfd, path, real, sizeof(real));

	if (rc < 0)
		return err_errno(err, -rc, "write '%s'", path);
	int fd CLEANUP(fd_close) = fs_make_parent(sys, dirfd, real, &name, err);

	if (fd < 0)
		return fd;
	rc = replace_name(sys, fd, name, content, owner, NULL);
	return rc < 0 ? err_errno(err, -rc, "write '%s'", path) : 0;
}

int fs_replace_link(const struct sys_ops *sys, int dirfd, const char *path,
	const char *target, struct err *err)
{
	const char *name;
	int rc;
	int fd CLEANUP(fd_close) = fs_make_parent(sys, dirfd, path, &name, err);

	if (fd < 0)
		return fd;
	rc = replace_name(sys, fd, name, NULL, NULL, target);
	return rc < 0 ? err_errno(err, -rc, "link '%s' to '%s'", path, target) : 0;
}

int fs_remove(const struct sys_ops *sys, int dirfd, const char *path, struct err *err)
{
	const char *name;
	int fd CLEANUP(fd_close) = fs_open_parent(dirfd, path, &name);

	if (fd == -ENOENT)
		return 0;
	if (fd < 0)
		return err_errno(err, -fd, "remove '%s'", path);
	if (sys->unlinkat(fd, name, 0) < 0) {
		if (errno == ENOENT)
			return 0;
		return err_errno(err, errno, "remove '%s'", path);
	}
	if (sys->fsync(fd) < 0)
		return err_errno(err, errno, "remove '%s'", path);
	return 0;
}

/* Levels of a tree that is removed; unpack makes none that is deeper. */
#define TREE_DEPTH_MAX 64U

static int remove_children(
	const struct sys_ops *sys, int fd, dev_t dev, unsigned int depth);

/* Removes what is at name in parent_fd, where it is on the device dev. */
static int remove_entry(const struct sys_ops *sys, int parent_fd, const char *name,
	dev_t dev, unsigned int depth)
{
	struct stat st;

	if (fstatat(parent_fd, name, &st, AT_SYMLINK_NOFOLLOW) < 0)
		return -errno;
	/* Files of an overlay are on other devices than its directories. */
	if (!S_ISDIR(st.st_mode))
		return sys->unlinkat(parent_fd, name, 0) < 0 ? -errno : 0;
	if (st.st_dev != dev)
		return -EXDEV;
	if (depth == 0)
		return -ENAMETOOLONG;
	/* A bind mount of the same file system has the same device. */
	int fd CLEANUP(fd_close) = open_resolving(
		parent_fd, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW, RESOLVE_NO_XDEV);

	if (fd < 0)
		return fd;
	TRY(remove_children(sys, fd, dev, depth - 1));
	return sys->unlinkat(parent_fd, name, AT_REMOVEDIR) < 0 ? -errno : 0;
}

/* Tries to remove each entry; returns the first failure. However many there are, they need
 * no memory. */
static int remove_children(
	const struct sys_ops *sys, int fd, dev_t dev, unsigned int depth)
{
	int copy = fs_open(fd, ".", O_RDONLY | O_DIRECTORY), first = 0;
	DIR *dir CLEANUP(dir_close) = copy < 0 ? NULL : fdopendir(copy);
	struct dirent *entry;

	if (!dir)
		fd_close(&copy);
	if (!dir)
		return -errno;
	while ((entry = readdir(dir))) {
		int rc = 0;

		if (strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0)
			rc = remove_entry(sys, fd, entry->d_name, dev, depth);
		first = first ? first : rc;
	}
	return first;
}

int fs_remove_tree(
	const struct sys_ops *sys, int dirfd, const char *path, struct err *err)
{
	const char *name;
	struct stat st;
	int parent CLEANUP(fd_close) = fs_open_parent(dirfd, path, &name);
	int rc = parent < 0 ? parent : fs_stat(parent, name, false, &st);

	if (rc == -ENOENT)
		return 0;
	if (rc == 0 && fstat(parent, &st) < 0)
		rc = -errno;
	if (rc == 0)
		rc = remove_entry(sys, parent, name, st.st_dev, TREE_DEPTH_MAX);
	if (rc == 0 && sys->fsync(parent) < 0)
		rc = -errno;
	return rc < 0 ? err_errno(err, -rc, "remove '%s'", path) : 0;
}
