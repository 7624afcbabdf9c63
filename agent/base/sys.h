/* SPDX-License-Identifier: MIT */
/*
 * The table of system calls with an effect outside this process; calls that only read are
 * made directly. There are three: sys_real(), sys_refusing() for `promenade plan`, and in
 * tests the one of tests/fake/sys_fault.c, which fails the N-th call or kills the agent at
 * it. Each member returns what the libc function of its name does: -1 and errno on
 * failure.
 */
#ifndef PROMENADE_BASE_SYS_H
#define PROMENADE_BASE_SYS_H

#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>
#include <time.h>

#include "base/compiler.h"

struct open_how; /* linux/openat2.h */
struct sockaddr;

/* The kernel's struct kexec_segment. */
struct sys_segment {
	const void *bytes;
	size_t len;
	size_t address, memory_bytes;
};

struct sys_ops {
	/* openat2(2) of a file that is written, created or truncated. */
	int (*open_write)(int dirfd, const char *path, const struct open_how *how);
	ssize_t (*write)(int fd, const void *bytes, size_t len);
	int (*ftruncate)(int fd, off_t length);
	int (*fallocate)(int fd, int mode, off_t offset, off_t length);
	int (*fsync)(int fd);
	int (*syncfs)(int fd);
	int (*fchmod)(int fd, mode_t mode);
	int (*fchown)(int fd, uid_t uid, gid_t gid);
	int (*fsetxattr)(
		int fd, const char *name, const void *value, size_t size, int flags);
	int (*mkdirat)(int dirfd, const char *path, mode_t mode);
	int (*symlinkat)(const char *target, int dirfd, const char *path);
	int (*linkat)(int from_dirfd, const char *from, int to_dirfd, const char *to,
		int flags);
	int (*mknodat)(int dirfd, const char *path, mode_t mode, dev_t dev);
	int (*renameat2)(int from_dirfd, const char *from, int to_dirfd, const char *to,
		unsigned int flags);
	int (*unlinkat)(int dirfd, const char *path, int flags);
	int (*mount)(const char *source, const char *target, const char *type,
		unsigned long flags, const void *data);
	int (*umount2)(const char *target, int flags);
	int (*pivot_root)(const char *new_root, const char *put_old);
	int (*chroot)(const char *path);
	int (*swapoff)(const char *path);
	int (*sethostname)(const char *name, size_t len);
	int (*clock_settime)(clockid_t clock, const struct timespec *time);
	int (*init_module)(const void *image, size_t len, const char *params);
	int (*finit_module)(int fd, const char *params, int flags);
	int (*kexec_file_load)(
		int kernel_fd, int initrd_fd, const char *cmdline, unsigned long flags);
	int (*kexec_load)(size_t entry, size_t count, const struct sys_segment *segments);
	int (*reboot)(int command);
	/* An ioctl that changes a device. */
	int (*ioctl)(int fd, unsigned long request, void *arg);
	/* One rtnetlink request that changes links, addresses or routes. */
	ssize_t (*netlink_send)(int fd, const void *message, size_t len);
	/* Of a child that will have effects; see proc_fork(). */
	pid_t (*fork)(void);
	int (*execve)(const char *path, char *const argv[], char *const envp[]);
};

/* The kernel's own calls. Static storage. */
const struct sys_ops *sys_real(void) MUST_USE;

/* Every call fails with EROFS and has no effect. Static storage. */
const struct sys_ops *sys_refusing(void) MUST_USE;

/* The table that the program starts with: sys_real() in the agent; tests link another
 * definition (tests/fake/sys_fault.c) in its place. */
const struct sys_ops *sys_default(void) MUST_USE;

#endif
