/* SPDX-License-Identifier: MIT */
/*
 * Files beneath a directory fd. Every path is resolved by openat2(2) with RESOLVE_IN_ROOT
 * and RESOLVE_NO_MAGICLINKS: "/etc/fstab" and "etc/fstab" are the same, and neither ".."
 * nor a symlink of the installed OS leads out of the directory. Changes go through struct
 * sys_ops.
 */
#ifndef PROMENADE_BASE_FS_H
#define PROMENADE_BASE_FS_H

#include <dirent.h>
#include <stdbool.h>
#include <stddef.h>
#include <sys/stat.h>
#include <sys/types.h>

#include "base/compiler.h"
#include "base/err.h"
#include "base/str.h"
#include "base/sys.h"

/* Largest configuration file that is read whole. */
#define FS_TEXT_MAX (1024U * 1024U)

/* So many names of a folder are looked at. No folder that the agent lists comes near it. */
#define FS_NAMES_MAX 65536U

/* Bytes that a file shall hold. bytes is borrowed; mode is the permission bits. */
struct fs_content {
	const void *bytes;
	size_t len;
	mode_t mode;
};

/* Opens a directory or a device beneath dirfd; a file is opened by fs_open_file(). flags may
 * add O_DIRECTORY, O_PATH, O_NOFOLLOW. Does not block on a FIFO or a device: the fd is
 * O_NONBLOCK. Returns the fd, O_CLOEXEC, or -errno. */
int fs_open(int dirfd, const char *path, int flags) MUST_USE;

/* Opens the file at path beneath dirfd for reading; flags may be O_NOFOLLOW. Returns the
 * fd, O_CLOEXEC; reading it does not wait for anybody. err may be NULL. Errors: E_FORMAT for
 * a FIFO, a socket or a device, which is not opened; EISDIR; errno. */
int fs_open_file(int dirfd, const char *path, int flags, struct err *err) MUST_USE;

/* stat of path beneath dirfd; follow says whether a last symlink is followed inside the
 * root. Returns 0 or -errno. */
int fs_stat(int dirfd, const char *path, bool follow, struct stat *ret) MUST_USE;

/* True when path exists beneath dirfd (links followed inside the root). */
bool fs_exists(int dirfd, const char *path) MUST_USE;

/* As fs_exists(), but a last symlink counts wherever it leads. */
bool fs_has_entry(int dirfd, const char *path) MUST_USE;

/* True when one of the paths, which end with NULL, exists. */
bool fs_any_exists(int dirfd, const char *const *paths) MUST_USE;

/* Reads the whole file, at most max bytes, into ret (caller buf_done()s; untouched on
 * failure). Works on /proc and /sys files, whose size is 0. A FIFO, a socket or a device
 * (/dev/null masks a file) is not opened and reads as empty. Returns 0 or negative.
 * Errors: errno of open and read, E_TOO_BIG. err may be NULL. */
int fs_read(int dirfd, const char *path, size_t max, struct buf *ret,
	struct err *err) MUST_USE;

/* As fs_read() but takes an open fd and does not close it; name is for the message. */
int fs_read_fd(
	int fd, const char *name, size_t max, struct buf *ret, struct err *err) MUST_USE;

/* Reads one short line, white space trimmed, into line[size]. Returns 0 or -errno
 * (-ENOSPC when it does not fit). For sysfs attributes. */
int fs_read_line(int dirfd, const char *path, char *line, size_t size) MUST_USE;

/* True if fs_read_line() gives this text, which has at most 511 bytes. */
bool fs_line_is(int dirfd, const char *path, const char *text) MUST_USE;

/* Target of the symlink at path (last component not followed) into target[size].
 * Returns 0 or -errno. */
int fs_read_link(int dirfd, const char *path, char *target, size_t size) MUST_USE;

/* Names in a directory, sorted, without "." and "..", at most FS_NAMES_MAX. ret: caller
 * strlist_done()s. Returns 0 or -errno. */
int fs_list(int dirfd, const char *path, struct strlist *ret) MUST_USE;

/* Appends the paths of the files in several folders that end with suffix, in the order of
 * their names; of two with one name that of the first folder counts, as in systemd's
 * folders. A name that begins with a dot is left out, as programs leave it out. folders ends
 * with NULL; one that is missing is empty. Errors: -ENOMEM. */
int fs_list_layers(int dirfd, const char *const *folders, const char *suffix,
	struct strlist *ret) MUST_USE;

/* Appends to ret the paths that a glob(7) pattern beneath dirfd matches, each directory
 * in order; a leading dot is matched as any byte. What cannot be read matches nothing,
 * nor does what comes after FS_NAMES_MAX names. Errors: -ENOMEM. */
int fs_glob(int dirfd, const char *pattern, struct strlist *ret) MUST_USE;

/* Makes path and its missing parents as directories with mode 0755, /root and its .ssh with 0700
 * (existing ones are left as they are), and makes each created level durable. Errors: errno.
 * Blocks on fsync. */
int fs_make_dirs(
	const struct sys_ops *sys, int dirfd, const char *path, struct err *err) MUST_USE;

/* Opens the directory that holds path, fit for fsync; *ret_name points at the last
 * component inside path. Returns the fd or -errno. */
int fs_open_parent(int dirfd, const char *path, const char **ret_name) MUST_USE;

/* As fs_open_parent(), after fs_make_dirs() of that directory. Errors: errno. */
int fs_make_parent(const struct sys_ops *sys, int dirfd, const char *path,
	const char **ret_name, struct err *err) MUST_USE;

/* Where path leads when its last component is a symlink, through all links that follow:
 * a path beneath dirfd, into ret[size]. It is path itself when nothing or no link is
 * there. A link to /dev/null, which masks a file, is not followed: what is written there
 * takes its place and never that of the device. Returns 0 or -errno. */
int fs_follow_links(int dirfd, const char *path, char *ret, size_t size) MUST_USE;

/* Opens (O_PATH) the directory that holds the directory fd, on the same mount. Returns the fd,
 * -EXDEV when fd is the top of a mount, or -errno. */
int fs_open_above(int fd) MUST_USE;

/* Cuts the last component off path in place; false when path is "", the root. */
bool fs_go_up(char *path);

/* Opens path or the nearest directory above it that exists, and cuts path to that: it is
 * on the file system on which path will be. Returns the fd, for reading, or -errno. */
int fs_open_nearest(int dirfd, char *path) MUST_USE;

/* After success the file holds exactly these bytes with this mode, owner root, and is
 * durable; a reader or a crash sees the old or the new file, never a part. A symlink at
 * path is followed inside the root, so that a linked configuration file stays a link. A file
 * that was there hands on its SELinux label, ACL and other extended attributes.
 * Missing parents are made. Order: temporary, write, fchmod, fsync, rename, fsync of
 * the directory (node.md#durable-files). Errors: errno. */
int fs_replace(const struct sys_ops *sys, int dirfd, const char *path,
	const struct fs_content *content, struct err *err) MUST_USE;

/* As fs_replace(), with the owner that a stat names. */
int fs_replace_owned(const struct sys_ops *sys, int dirfd, const char *path,
	const struct fs_content *content, const struct stat *owner,
	struct err *err) MUST_USE;

/* After success path is a symlink to target, replaced atomically whatever it was (a
 * directory there is EISDIR). Missing parents are made. Errors: errno. */
int fs_replace_link(const struct sys_ops *sys, int dirfd, const char *path,
	const char *target, struct err *err) MUST_USE;

/* After success no file or symlink is at path (the last component is not followed); a
 * missing one is success; a directory is EISDIR. Durable. Errors: errno. */
int fs_remove(
	const struct sys_ops *sys, int dirfd, const char *path, struct err *err) MUST_USE;

/* Removes path and all beneath it on the same file system, without following links or
 * entering mounts (EXDEV; also when path itself is a mount point); a missing one is
 * success. Errors: errno of the first failure, the rest is still tried. */
int fs_remove_tree(
	const struct sys_ops *sys, int dirfd, const char *path, struct err *err) MUST_USE;

/* Writes all bytes through sys->write. Returns 0 or -errno. */
int fs_write_all(
	const struct sys_ops *sys, int fd, const void *bytes, size_t len) MUST_USE;

/* Writes a text to a file of /proc or /sys beneath dirfd. Returns 0 or -errno. */
int fs_write_setting(
	const struct sys_ops *sys, int dirfd, const char *path, const char *text);

/* Opens the file at path beneath dirfd for appending, made with mode when missing; a
 * symlink is followed inside the root. Returns the fd, O_CLOEXEC. Errors: E_FORMAT for a
 * FIFO, a socket, a device or a mask, which is not opened; errno. */
int fs_open_append(const struct sys_ops *sys, int dirfd, const char *path, mode_t mode,
	struct err *err) MUST_USE;

/* Starts to write to the disk what the file fd has in the page cache, so that a later
 * fsync or syncfs is shorter. Blocks while the disk's queue is full (sync_file_range(2)).
 */
void fs_write_back(int fd);

/* Closes *fd when >= 0, sets -1, preserves errno; for CLEANUP on an int. */
void fd_close(int *fd);

/* closedir() for CLEANUP; takes NULL, preserves errno. */
void dir_close(DIR **dir);

#endif
