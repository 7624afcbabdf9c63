/* SPDX-License-Identifier: MIT */
#include "host/env.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/random.h>
#include <unistd.h>

#include "base/fs.h"
#include "base/str.h"
#include "record/record.h"

/* What idle() does is due about once a second. */
#define TURN_MS 1000U

/* Above the limit of a release, for builds with debug information. */
#define PROGRAM_BYTES_MAX (64U << 20)

static void real_sleep_ms(unsigned int ms)
{
	struct timespec left = {
		.tv_sec = ms / 1000U, .tv_nsec = (long)(ms % 1000U) * 1000000L};

	while (nanosleep(&left, &left) < 0 && errno == EINTR)
		continue;
}

int env_init(struct env *env, struct err *err)
{
	unsigned int seed;

	*env = (struct env){
		.run_fd = -1,
		.target_fd = -1,
		.sys = sys_default(),
		.now_ms = wait_now_ms,
		.sleep_ms = real_sleep_ms,
	};
	/* GRND_NONBLOCK: jitter must not wait for the entropy pool (node.md#entropy). */
	if (getrandom(&seed, sizeof(seed), GRND_NONBLOCK) != (ssize_t)sizeof(seed))
		seed = (unsigned int)wait_now_ms() * 2654435761U;
	env->random_seed = seed;
	env->run_fd = open("/", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (env->run_fd < 0)
		return err_errno(err, errno, "open '/'");
	env->waits = (struct waits){.sys = env->sys, .run_fd = env->run_fd};
	return 0;
}

int env_set_target(struct env *env, const char *path, struct err *err)
{
	int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

	if (fd < 0)
		return err_errno(err, errno, "open the target root '%s'", path);
	if (!str_copy(env->target_path, sizeof(env->target_path), path)) {
		fd_close(&fd);
		return err_errno(err, ENAMETOOLONG, "open the target root '%s'", path);
	}
	fd_close(&env->target_fd);
	env->target_fd = fd;
	return 0;
}

int env_read_program(const struct env *env, struct buf *ret, struct err *err)
{
	/* fs_open() refuses magic links, and exe is one. */
	int fd CLEANUP(fd_close) =
		openat(env->run_fd, "proc/self/exe", O_RDONLY | O_CLOEXEC);

	return fd < 0 ? err_errno(err, errno, "open the running agent (proc/self/exe)")
		      : fs_read_fd(fd, "proc/self/exe", PROGRAM_BYTES_MAX, ret, err);
}

const char *env_boot_id(const struct env *env, char ret[ENV_BOOT_ID_SIZE])
{
	if (fs_read_line(env->run_fd, "proc/sys/kernel/random/boot_id", ret,
		    ENV_BOOT_ID_SIZE) < 0)
		(void)str_copy(ret, ENV_BOOT_ID_SIZE, "unknown");
	return ret;
}

void env_done(struct env *env)
{
	fd_close(&env->run_fd);
	fd_close(&env->target_fd);
	buf_done(&env->multipath);
}

void env_wait(struct env *env, unsigned int ms, const struct wait *wait)
{
	do {
		unsigned int turn = ms < TURN_MS ? ms : TURN_MS;

		wait_show(&env->waits, wait, env->now_ms());
		if (env->idle)
			env->idle(env->idle_context);
		env->sleep_ms(turn);
		ms -= turn;
	} while (ms);
}

/* Numerical Recipes' linear congruential generator; the high bits are the good ones. */
unsigned int env_jitter(struct env *env, unsigned int limit)
{
	env->random_seed = env->random_seed * 1664525U + 1013904223U;
	return limit ? (env->random_seed >> 8) % limit : 0;
}

unsigned int env_back_off(struct env *env, struct backoff *backoff)
{
	unsigned int pause = backoff->first_ms;

	for (unsigned int i = 0; i < backoff->tries && pause < backoff->last_ms; i++)
		pause *= 2;
	if (pause > backoff->last_ms)
		pause = backoff->last_ms;
	backoff->tries++;
	return pause - env_jitter(env, pause / 2 + 1);
}

int env_read(const struct env *env, const char *path, struct buf *ret, struct err *err)
{
	return fs_read(env->target_fd, path, FS_TEXT_MAX, ret, err);
}

int env_read_optional(
	const struct env *env, const char *path, struct buf *ret, struct err *err)
{
	int rc = env_read(env, path, ret, err);

	return rc == -ENOENT ? 0 : rc;
}

int env_write(const struct env *env, const char *path, const struct buf *text,
	mode_t mode, struct err *err)
{
	TRY(OOM_IF(text->failed, err));
	return fs_replace(env->sys, env->target_fd, path,
		&(struct fs_content){buf_text(text), text->len, mode}, err);
}

int env_write_run(const struct env *env, const char *path, const struct buf *text,
	mode_t mode, struct err *err)
{
	TRY(OOM_IF(text->failed, err));
	return fs_replace(env->sys, env->run_fd, path,
		&(struct fs_content){buf_text(text), text->len, mode}, err);
}

int env_write_record(
	const struct env *env, const char *path, const struct buf *text, struct err *err)
{
	return record_write(env->sys, env->target_fd, path, text, err);
}

int env_remove(const struct env *env, const char *path, struct err *err)
{
	return fs_remove(env->sys, env->target_fd, path, err);
}

int env_remove_tree(const struct env *env, const char *path, struct err *err)
{
	return fs_remove_tree(env->sys, env->target_fd, path, err);
}

bool env_is_mounted(const struct env *env, const char *path)
{
	/* O_DIRECTORY would have an automount of the running OS ask its server. */
	int fd CLEANUP(fd_close) = fs_open(env->target_fd, path, O_PATH);
	int above CLEANUP(fd_close) = fd < 0 ? fd : fs_open_above(fd);

	return above == -EXDEV;
}
