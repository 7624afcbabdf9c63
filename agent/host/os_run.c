/* SPDX-License-Identifier: MIT */
#include "host/os_run.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/mount.h>

#include "base/fs.h"
#include "base/proc.h"
#include "host/mount.h"

int os_run(struct env *env, const char *const *argv, struct err *err)
{
	static const char *const shared[] = {"/dev", "/proc"};
	struct proc_result result CLEANUP(proc_result_done) = {0};
	const char *output;
	size_t bound = 0;
	int rc = 0;

	for (size_t i = 0; i < ARRAY_LEN(shared); i++)
		TRY(fs_make_dirs(env->sys, env->target_fd, shared[i], err));
	while (bound < ARRAY_LEN(shared) &&
		(rc = mount_bind(env, env->run_fd, shared[bound],
			 PATH("%s%s", env->target_path, shared[bound]), true, err)) == 0)
		bound++;
	if (rc == 0)
		rc = proc_run(env->sys,
			&(struct proc_spec){.argv = argv, .chroot = env->target_path},
			&result, err);
	while (bound--)
		if (env->sys->umount2(PATH("%s%s", env->target_path, shared[bound]),
			    MNT_DETACH) < 0 &&
			rc == 0)
			rc = err_errno(
				err, errno, "unmount '%s' of the OS", shared[bound]);
	if (rc < 0 || result.status == 0)
		return rc;
	output = result.output.len ? str_trim(result.output.bytes) : "no message";
	while (strstr(output, "warning: ") &&
		strstr(output, "warning: ") < str_next_line(output) &&
		*str_next_line(output))
		output = str_next_line(output);
	return err_set(err, E_INSTALL, "%s failed: %.*s", argv[0],
		(int)strcspn(output, "\n"), output);
}

int os_with_mounted(struct env *env, const struct mount_wish *wish,
	int (*work)(void *context, int fd, struct err *err), void *context,
	struct err *err)
{
	int fd, rc;

	TRY(fs_make_dirs(env->sys, env->target_fd, OS_RUN_DIR, err));
	TRY(mount_device(env, env->target_fd, OS_RUN_DIR, wish, err));
	fd = fs_open(env->target_fd, OS_RUN_DIR, O_RDONLY | O_DIRECTORY);
	rc = fd < 0 ? err_errno(err, -fd, "open '%s'", wish->source)
		    : work(context, fd, err);
	if (rc == 0 && env->sys->syncfs(fd) < 0)
		rc = err_errno(err, errno, "write to '%s'", wish->source);
	fd_close(&fd);
	TRY(mount_remove(env, PATH("%s" OS_RUN_DIR, env->target_path), err));
	return rc;
}
