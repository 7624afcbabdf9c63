/* SPDX-License-Identifier: MIT */
#include "pid1/guard.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/reboot.h>
#include <linux/watchdog.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "base/fs.h"
#include "base/guard_names.h"
#include "base/sys.h"

#include "base/str.h"

#define DEV_DIR "/" GUARD_NAME "-dev"
#define WATCHDOG_S 120
#define SYNC_S 10

unsigned int guard_seconds(int root_fd)
{
	char line[16];

	return fs_read_line(root_fd, GUARD_FILE, line, sizeof(line)) == 0
		       ? (unsigned int)strtoul(line, NULL, 10)
		       : 0;
}

/* The sync runs in a child, because it may hang too. */
static void restart(const struct sys_ops *sys, int dev_fd)
{
	static const char text[] =
		"<2>agent: step=slot state=failed msg=\"the new OS has not passed its trial in time; the machine restarts into the previous one\"\n";
	int fd CLEANUP(fd_close) =
		openat(dev_fd, "kmsg", O_WRONLY | O_APPEND | O_CLOEXEC);

	(void)sys->write(fd, text, sizeof(text) - 1);
	if (sys->fork() == 0) {
		sync();
		_exit(0);
	}
	(void)sleep(SYNC_S);
	(void)sys->reboot(LINUX_REBOOT_CMD_RESTART);
}

static void watch(const struct sys_ops *sys, int dev_fd, unsigned int seconds)
{
	int watchdog CLEANUP(fd_close) = -1;
	sigset_t signals;

	(void)sigfillset(&signals);
	(void)sigprocmask(SIG_SETMASK, &signals, NULL);
	(void)prctl(PR_SET_NAME, GUARD_NAME);
	/* systemd spares such a process at shutdown, which may hang too (ROOT_STORAGE_DAEMONS.md). */
	program_invocation_name[0] = '@';
	while (seconds--) {
		if (watchdog < 0 && (watchdog = openat(dev_fd, "watchdog0",
					     O_WRONLY | O_CLOEXEC)) >= 0)
			(void)sys->ioctl(watchdog, WDIOC_SETTIMEOUT, &(int){WATCHDOG_S});
		(void)sys->ioctl(watchdog, WDIOC_KEEPALIVE, NULL);
		if (sigtimedwait(&signals, NULL, &(struct timespec){1, 0}) == SIGUSR1) {
			(void)sys->write(watchdog, "V", 1);
			return;
		}
	}
	restart(sys, dev_fd);
}

void guard_start(const struct sys_ops *sys, const char *dev, unsigned int seconds)
{
	int dev_fd CLEANUP(fd_close) = open(dev, O_PATH | O_DIRECTORY | O_CLOEXEC);

	if (sys->fork() != 0)
		return;
	(void)setsid();
	for (int fd = 0; fd < 64; fd++)
		if (fd != dev_fd)
			(void)close(fd);
	watch(sys, dev_fd, seconds);
	_exit(0);
}

void guard_main(char **argv)
{
	const struct sys_ops *sys = sys_real();
	const char *seconds = getenv(GUARD_VARIABLE);
	char init[] = "/init";

	(void)sys->mkdirat(AT_FDCWD, DEV_DIR, 0700);
	(void)sys->mount("devtmpfs", DEV_DIR, "devtmpfs", 0, NULL);
	guard_start(sys, DEV_DIR, seconds ? (unsigned int)strtoul(seconds, NULL, 10) : 0);
	(void)sys->umount2(DEV_DIR, MNT_DETACH);
	(void)unsetenv(GUARD_VARIABLE);
	argv[0] = init;
	(void)sys->execve(init, argv, environ);
	argv[0] = NULL;
}
