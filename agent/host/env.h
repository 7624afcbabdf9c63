/* SPDX-License-Identifier: MIT */
/*
 * Everything that code needs from the world, in one place, so that tests can hand in
 * another one: two root directories, the effects table, clocks and the policy. No module
 * reads an absolute path, the clock or a global instead.
 */
#ifndef PROMENADE_HOST_ENV_H
#define PROMENADE_HOST_ENV_H

#include <stdbool.h>
#include <stdint.h>
#include <time.h>

#include "base/err.h"
#include "base/str.h"
#include "base/sys.h"
#include "base/wait.h"
#include "model/raid.h"

/*
 * run_fd     the running system: beneath it are proc, sys, dev, run, promenade (policy)
 * target_fd  the installed OS: /sysroot in the initramfs, "/" or --root DIR elsewhere; -1
 *            until step root has mounted it
 * target_path  how mount(2) and chroot(2) name the target, e.g. "/sysroot"
 */
struct env {
	int run_fd;
	int target_fd;
	char target_path[256];
	const struct sys_ops *sys;
	bool initramfs; /* PID 1's worker in an initramfs: mounts and pivots */
	/* Ids and names of the disks that the OS has by multipath (host/volume/multipath.h). */
	struct buf multipath;
	enum raid_lack raid_lack; /* which arrays host/volume/md.h starts */
	bool target_writable;     /* step root's file systems are mounted read-write */
	uint64_t (*now_ms)(void); /* CLOCK_BOOTTIME, milliseconds */
	void (*sleep_ms)(unsigned int ms);
	unsigned int random_seed; /* for jitter */
	struct waits waits;       /* what people are told meanwhile */
	/* What fetch/ reaches other servers than the cluster's by, as curl(1) takes --proxy
	 * and --noproxy; secret: it may hold a password. Borrowed; NULL: none. */
	const char *proxy, *no_proxy;
	bool small_packets; /* a link on the way seems to drop large ones */
	/* What must go on while somebody waits (env_wait()). May be NULL. */
	void (*idle)(void *context);
	void *idle_context;
};

/* Pauses between tries: the first one, the last one, and how many there were. */
struct backoff {
	unsigned int first_ms, last_ms, tries;
};

/* An env on run root "/" without target, with sys_default() and real clocks.
 * Errors: errno of opening "/". Caller env_done()s. */
int env_init(struct env *env, struct err *err) MUST_USE;

/* Opens path as the target root. Errors: errno. */
int env_set_target(struct env *env, const char *path, struct err *err) MUST_USE;

/* Reads the program that runs, to install it elsewhere. Errors: errno, E_TOO_BIG. */
int env_read_program(const struct env *env, struct buf *ret, struct err *err) MUST_USE;

/* fs_read() of a text file of the installed OS, up to FS_TEXT_MAX bytes. */
int env_read(const struct env *env, const char *path, struct buf *ret,
	struct err *err) MUST_USE;

/* The same, but a missing file is no error: ret stays as it is. */
int env_read_optional(const struct env *env, const char *path, struct buf *ret,
	struct err *err) MUST_USE;

/* fs_replace() in the installed OS. Fails with ENOMEM if text->failed is set. */
int env_write(const struct env *env, const char *path, const struct buf *text,
	mode_t mode, struct err *err) MUST_USE;

/* The same in the running system. */
int env_write_run(const struct env *env, const char *path, const struct buf *text,
	mode_t mode, struct err *err) MUST_USE;

/* record_write() in the installed OS. */
int env_write_record(const struct env *env, const char *path, const struct buf *text,
	struct err *err) MUST_USE;

/* fs_remove() in the installed OS. */
int env_remove(const struct env *env, const char *path, struct err *err) MUST_USE;

/* fs_remove_tree() in the installed OS. */
int env_remove_tree(const struct env *env, const char *path, struct err *err) MUST_USE;

/* True when something is mounted on the target's directory path. */
bool env_is_mounted(const struct env *env, const char *path) MUST_USE;

#define ENV_BOOT_ID_SIZE 40

/* Writes the kernel's ID of this boot to ret, or "unknown", and returns ret. */
const char *env_boot_id(const struct env *env, char ret[ENV_BOOT_ID_SIZE]);

/* Closes the fds; takes a half-built one with fds -1. */
void env_done(struct env *env);

/* Next pseudo-random number below limit, for jitter only (not for keys). */
unsigned int env_jitter(struct env *env, unsigned int limit) MUST_USE;

/* The pause before the next try, and counts it: doubles from first_ms to last_ms. Up to
 * half of it is left out by chance, so that a rack that was switched on at once does not
 * ask at once. */
unsigned int env_back_off(struct env *env, struct backoff *backoff) MUST_USE;

/* Sleeps and shows the wait, with a turn of env->idle() every second. Whoever uses it
 * outside of a step calls wait_end() in the end. */
void env_wait(struct env *env, unsigned int ms, const struct wait *wait);

#endif
