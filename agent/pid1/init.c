/* SPDX-License-Identifier: MIT */
#include "pid1/init.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/openat2.h>
#include <linux/reboot.h>
#include <linux/watchdog.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/mount.h>
#include <sys/signalfd.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/fs.h"
#include "base/log.h"
#include "base/str.h"
#include "base/sys.h"
#include "base/wait.h"
#include "pid1/console.h"
#include "pid1/guard.h"
#include "pid1/rescue.h"
#include "pid1/switch_root.h"

/* Longest time between two pings; the worker's longest blocking call does not matter,
 * only this loop does (node.md#watchdog). */
#define PING_MS 10000
/* Until there is one, a watchdog is looked for this often: a boot may last no longer than
 * a ping's pause. */
#define LOOK_MS 1000
#define WATCHDOG_TIMEOUT_S 120
/* A shorter one would reset the machine between two pings, at every boot. */
#define WATCHDOG_LEAST_S 30

#define RCU_FILE "sys/kernel/rcu_expedited"

/* Pauses before the worker is started again after it failed (node.md#init): never a tight
 * loop, never a reboot. The last one repeats. */
static const unsigned int restart_pause_s[] = {2, 10, 60, 300};

/* How often a console is told that PID 1 has crashed. */
#define CRASH_SAY_S 30

struct init {
	const struct sys_ops *sys;
	int root_fd;
	int signal_fd;
	int watchdog_fd;
	pid_t worker;
	struct wait_worker *seen; /* of the worker; NULL without memory */
	pid_t rescue;             /* -1: none running; 0: none wanted */
	unsigned int failures;
	struct waits waits;
	char rcu[16]; /* RCU_FILE as it was found; "" when there is none */
};

struct api_mount {
	const char *source;
	const char *target;
	unsigned long flags;
	const char *data;
};

/* Flags as docs/INITRD_INTERFACE.md of systemd asks for /run. */
static const struct api_mount api_mounts[] = {
	{"proc", "/proc", MS_NOSUID | MS_NOEXEC | MS_NODEV, NULL},
	{"sysfs", "/sys", MS_NOSUID | MS_NOEXEC | MS_NODEV, NULL},
	{"devtmpfs", "/dev", MS_NOSUID, "mode=0755"},
	{"tmpfs", "/run", MS_NOSUID | MS_NODEV | MS_STRICTATIME, "mode=0755,size=20%"},
};

static bool is_mounted(const struct init *init, const char *path)
{
	struct stat root, st;

	return fstat(init->root_fd, &root) == 0 &&
	       fs_stat(init->root_fd, path, true, &st) == 0 && st.st_dev != root.st_dev;
}

/* What is mounted already stays: a container or a test namespace brought its own. A
 * failed mount is no reason to stop there either. */
static void mount_api(const struct init *init)
{
	for (size_t i = 0; i < ARRAY_LEN(api_mounts); i++) {
		const struct api_mount *m = &api_mounts[i];

		if (is_mounted(init, m->target))
			continue;
		(void)init->sys->mkdirat(init->root_fd, m->target + 1, 0755);
		(void)init->sys->mount(
			m->source, m->target, m->source, m->flags, m->data);
	}
	/* for root alone: the installed OS keeps it */
	(void)init->sys->mkdirat(init->root_fd, "run/promenade", 0700);
}

/* The kernel drops what user space logs past 10 lines in 5 s (Documentation/admin-guide/
 * sysctl/kernel.rst, printk_devkmsg), which is less than we say. It gets its own rule
 * back before the pivot. A command line with printk.devkmsg= has decided; the write fails
 * then. */
static void set_log_rule(const struct init *init, const char *rule)
{
	fs_write_setting(
		init->sys, init->root_fd, "proc/sys/kernel/printk_devkmsg", rule);
}

/* The kernel starts these as root, in the installed OS too, and sysctl.kernel.modprobe= and
 * the like on its command line name another file. They get the kernel's own defaults. So does
 * the first folder in which it looks for firmware, which firmware_class.path= names. */
static void reset_helpers(const struct init *init)
{
	static const char *const helpers[][2] = {
		{"proc/sys/kernel/core_pattern", "core\n"},
		{"proc/sys/kernel/hotplug", "\n"},
		{"proc/sys/kernel/modprobe", "/sbin/modprobe\n"},
		{"proc/sys/kernel/poweroff_cmd", "/sbin/poweroff\n"},
		{"sys/module/firmware_class/parameters/path", "\n"},
	};

	for (size_t i = 0; i < ARRAY_LEN(helpers); i++)
		fs_write_setting(init->sys, init->root_fd, helpers[i][0], helpers[i][1]);
}

/* Closing a packet socket, taking a link down and what drivers do at their start wait
 * until each CPU has been idle or has changed tasks. The kernel hurries its CPUs up to
 * /init (CONFIG_RCU_EXPEDITE_BOOT) and no further; we do up to the pivot
 * (kernel-parameters.txt, rcupdate.rcu_expedited). */
static void hurry_cpus(struct init *init)
{
	if (fs_read_line(init->root_fd, RCU_FILE, init->rcu, sizeof(init->rcu)) == 0)
		fs_write_setting(init->sys, init->root_fd, RCU_FILE, "1");
}

/* A signal that PID 1 itself caused: the kernel would panic ("Attempted to kill init").
 * Say so again and again, so that every console shows it; the watchdog, if any, resets
 * the machine. Only async-signal-safe calls. */
static void crash_handler(int sig)
{
	static const char text[] =
		"<2>agent: state=crash msg=\"PID 1 crashed; the machine is held for a person: photograph this console, then reset\"\n";
	int fd = open("/dev/kmsg", O_WRONLY | O_CLOEXEC);

	(void)sig;
	for (;;) {
		if (write(fd, text, sizeof(text) - 1) < 0)
			(void)pause(); /* nobody hears it */
		(void)sleep(CRASH_SAY_S);
	}
}

static void install_crash_handlers(void)
{
	static const int fatal[] = {SIGSEGV, SIGBUS, SIGILL, SIGFPE, SIGABRT, SIGSYS};
	static char stack[16384];
	stack_t alternate = {.ss_sp = stack, .ss_size = sizeof(stack)};
	struct sigaction action = {.sa_handler = crash_handler, .sa_flags = SA_ONSTACK};

	(void)sigaltstack(&alternate, NULL);
	for (size_t i = 0; i < ARRAY_LEN(fatal); i++)
		(void)sigaction(fatal[i], &action, NULL);
}

static void open_signals(struct init *init)
{
	sigset_t set;

	(void)sigemptyset(&set);
	(void)sigaddset(&set, SIGCHLD);
	(void)sigaddset(&set, SIGINT); /* Ctrl-Alt-Del once RB_DISABLE_CAD is set */
	(void)sigaddset(&set, SIGTERM);
	(void)sigaddset(&set, SIGPWR);
	(void)sigprocmask(SIG_BLOCK, &set, NULL);
	init->signal_fd = signalfd(-1, &set, SFD_CLOEXEC | SFD_NONBLOCK);
	(void)init->sys->reboot(LINUX_REBOOT_CMD_CAD_OFF);
}

/* Value of promenade.watchdog= in seconds, at least WATCHDOG_LEAST_S; 0 leaves the watchdog
 * alone. */
static int watchdog_timeout(const struct init *init)
{
	struct buf cmdline CLEANUP(buf_done) = BUF_INIT;
	const char *word;
	int timeout;

	if (fs_read(init->root_fd, "proc/cmdline", 65536, &cmdline, NULL) < 0)
		return WATCHDOG_TIMEOUT_S;
	word = strstr(buf_text(&cmdline), "promenade.watchdog=");
	if (!word)
		return WATCHDOG_TIMEOUT_S;
	timeout = (int)strtol(word + strlen("promenade.watchdog="), NULL, 10);
	return timeout > 0 && timeout < WATCHDOG_LEAST_S ? WATCHDOG_LEAST_S : timeout;
}

/* Opens the watchdog as soon as its module has made one; called on every turn. Once
 * opened it runs until it is closed with 'V' (watchdog-api.rst). */
static void watchdog_ping(struct init *init)
{
	int timeout;

	if (init->watchdog_fd < 0) {
		timeout = watchdog_timeout(init);
		if (timeout <= 0)
			return;
		init->watchdog_fd = fs_open(init->root_fd, "dev/watchdog0", O_WRONLY);
		if (init->watchdog_fd < 0)
			return;
		(void)init->sys->ioctl(init->watchdog_fd, WDIOC_SETTIMEOUT, &timeout);
		log_event(LOG_LEVEL_INFO, "init", "watchdog", "armed, %d s", timeout);
	}
	(void)init->sys->ioctl(init->watchdog_fd, WDIOC_KEEPALIVE, NULL);
}

/* The installed OS arms its own watchdog if it wants one; ours must not reset it. */
static void watchdog_disarm(struct init *init)
{
	if (init->watchdog_fd < 0)
		return;
	if (init->sys->write(init->watchdog_fd, "V", 1) != 1)
		log_line(LOG_LEVEL_WARN, "disarm the watchdog: %s, ignoring",
			strerror(errno));
	fd_close(&init->watchdog_fd);
}

static void worker_start(struct init *init, int (*worker)(struct wait_worker *self))
{
	pid_t pid;

	if (init->seen)
		init->seen->step[0] = '\0';
	pid = init->sys->fork();
	if (pid < 0) {
		log_event(LOG_LEVEL_ERROR, "init", "failed", "start the worker: %s",
			strerror(errno));
		return;
	}
	if (pid == 0) {
		sigset_t none;

		(void)sigemptyset(&none);
		(void)sigprocmask(SIG_SETMASK, &none, NULL);
		for (int sig = 1; sig < 32; sig++)
			(void)signal(sig, SIG_DFL);
		(void)signal(SIGPIPE, SIG_IGN);
		fd_close(&init->watchdog_fd);
		fd_close(&init->signal_fd);
		_exit(worker(init->seen));
	}
	init->worker = pid;
}

/* How the worker ended, and in which step where it has named one. */
static void status_text(const struct init *init, int status, char *text, size_t size)
{
	const struct wait_worker *seen = init->seen;
	char step[48] = "";

	if (seen && seen->step[0])
		(void)snprintf(step, sizeof(step), " in step '%.*s'",
			(int)sizeof(seen->step), seen->step);
	if (WIFSIGNALED(status))
		(void)snprintf(text, size, "the worker ended%s: killed by signal %d (%s)",
			step, WTERMSIG(status), strsignal(WTERMSIG(status)));
	else
		(void)snprintf(text, size, "the worker ended%s: exit status %d", step,
			WEXITSTATUS(status));
}

/* Reaps all children that have ended. True with *ret when the worker was among them. */
static bool reap(struct init *init, int *ret)
{
	bool worker_ended = false;
	int status;
	pid_t pid;

	while ((pid = waitpid(-1, &status, WNOHANG)) > 0) {
		if (pid == init->rescue)
			init->rescue = -1; /* left by exit: a new one starts */
		if (pid != init->worker)
			continue;
		init->worker = -1;
		*ret = status;
		worker_ended = true;
	}
	return worker_ended;
}

/* One turn of waiting: a signal, or time to ping. Ctrl-Alt-Del and power failure sync and
 * restart: a person at the console asked for it. */
static void wait_for_event(struct init *init)
{
	struct pollfd fd = {.fd = init->signal_fd, .events = POLLIN};
	struct signalfd_siginfo info;

	watchdog_ping(init);
	if (poll(&fd, 1, init->watchdog_fd < 0 ? LOOK_MS : PING_MS) <= 0)
		return;
	while (read(init->signal_fd, &info, sizeof(info)) == (ssize_t)sizeof(info)) {
		if (info.ssi_signo == SIGCHLD)
			continue;
		log_event(LOG_LEVEL_WARN, "init", "reboot", "asked for by %s",
			strsignal((int)info.ssi_signo));
		sync();
		(void)init->sys->reboot(LINUX_REBOOT_CMD_RESTART);
	}
}

/* Waits before the worker starts again, and shows why. */
static void hold(struct init *init, const char *why, unsigned int seconds)
{
	const uint64_t now_ms = wait_now_ms();
	const struct wait wait = {.step = "init",
		.state = "worker",
		.is_error = true,
		.what = "a new worker",
		.since_ms = now_ms,
		.seen = why,
		.next = "it starts again",
		.next_ms = now_ms + 1000ULL * seconds};

	for (unsigned int waited = 0; waited < seconds; waited++) {
		int status;

		wait_show(&init->waits, &wait, wait_now_ms());
		watchdog_ping(init);
		(void)sleep(1);
		(void)reap(init, &status);
	}
	wait_end(&init->waits, wait.step);
}

/* PID 1 is in the installed OS, whose init cannot be executed, and the initramfs is gone. No
 * worker starts: it would take role and policy from files of that OS. */
static NORETURN void hold_in_os(struct init *init, const struct err *err)
{
	const struct wait wait = {.step = "pivot",
		.state = "held",
		.is_error = true,
		.what = "a person",
		.since_ms = wait_now_ms(),
		.seen = err->text,
		.advice =
			"Repair the installed OS, or install it again; then restart this machine"};
	int status;

	log_event(LOG_LEVEL_ERROR, "pivot", "failed", "%s", err->text);
	for (;;) {
		wait_show(&init->waits, &wait, wait_now_ms());
		wait_for_event(init);
		(void)reap(init, &status);
	}
}

/* Makes "/" the root that is looked at; true when it is another one than before. */
static bool follow_root(struct init *init)
{
	int root = open("/", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	struct stat before, now;

	if (root < 0 || fstat(init->root_fd, &before) < 0 || fstat(root, &now) < 0 ||
		before.st_dev == now.st_dev) {
		fd_close(&root);
		return false;
	}
	fd_close(&init->root_fd);
	init->root_fd = init->waits.run_fd = root;
	return true;
}

/* Returns only when it failed; err says why. */
static int pivot(struct init *init, struct err *err)
{
	bool has_left;
	struct buf request CLEANUP(buf_done) = BUF_INIT;
	char *newline;
	int rc;

	TRY(fs_read(init->root_fd, INIT_PIVOT_FILE, 1024, &request, err));
	newline = request.len ? strchr(request.bytes, '\n') : NULL;
	if (!newline)
		return err_set(err, E_BUG, "'%s' has no second line", INIT_PIVOT_FILE);
	*newline = '\0';
	newline[1 + strcspn(newline + 1, "\n")] = '\0';
	(void)kill(-1, SIGKILL); /* what the worker left; kernel threads are immune */
	while (waitpid(-1, NULL, 0) > 0)
		continue;
	log_event(LOG_LEVEL_NOTICE, "pivot", "switch", "switch_root to '%s', init '%s'",
		request.bytes, newline + 1);
	watchdog_disarm(init);
	if (guard_seconds(init->root_fd))
		guard_start(init->sys, "/dev", guard_seconds(init->root_fd));
	set_log_rule(init, "ratelimit\n");
	if (init->rcu[0])
		fs_write_setting(init->sys, init->root_fd, RCU_FILE, init->rcu);
	fd_close(&init->signal_fd);
	console_close();
	rc = switch_root(init->sys, request.bytes, newline + 1, err);
	has_left = follow_root(init);
	console_open(init->root_fd);
	open_signals(init);
	if (has_left)
		hold_in_os(init, err);
	return rc;
}

/* Returns only when it failed; err says why. */
static int restart_machine(struct init *init, int command, struct err *err)
{
	const unsigned int trial_s = guard_seconds(init->root_fd);
	unsigned int timeout_s = trial_s < 600 ? trial_s : 600;

	sync();
	/* A new kernel may hang before the guard runs. Intel's watchdog counts up to 613 s. */
	if (!trial_s || command != LINUX_REBOOT_CMD_KEXEC ||
		init->sys->ioctl(init->watchdog_fd, WDIOC_SETTIMEOUT, &timeout_s) < 0)
		watchdog_disarm(init);
	if (init->sys->reboot(command) == 0)
		return 0;
	return err_errno(err, errno, "%s",
		command == LINUX_REBOOT_CMD_KEXEC ? "kexec into the installed kernel"
						  : "restart the machine");
}

/* Does what the worker asked for. 0: it asked for nothing, or the kernel is on its way
 * out. */
static int obey(struct init *init, int code, struct err *err)
{
	if (code == INIT_EXIT_SWITCH_ROOT)
		return pivot(init, err);
	if (code == INIT_EXIT_KEXEC)
		return restart_machine(init, LINUX_REBOOT_CMD_KEXEC, err);
	if (code == INIT_EXIT_REBOOT)
		return restart_machine(init, LINUX_REBOOT_CMD_RESTART, err);
	return 0;
}

/* What the worker asked for, or its failure. Returns when the worker must start again. */
static void worker_ended(struct init *init, int status)
{
	size_t last = ARRAY_LEN(restart_pause_s) - 1;
	unsigned int pause =
		restart_pause_s[init->failures < last ? init->failures : last];
	char why[ERR_TEXT_MAX + 80], text[sizeof(init->seen->ended)];
	struct err err = ERR_INIT;

	if (WIFEXITED(status) && WEXITSTATUS(status) == INIT_EXIT_AGAIN)
		return;
	init->failures++;
	if (obey(init, WIFEXITED(status) ? WEXITSTATUS(status) : -1, &err) < 0) {
		(void)snprintf(why, sizeof(why), "pivot: %s (failure %u)", err.text,
			init->failures);
	} else {
		status_text(init, status, text, sizeof(text));
		(void)snprintf(why, sizeof(why), "%s (failure %u)", text, init->failures);
		if (init->seen)
			(void)str_copy(init->seen->ended, sizeof(text), text);
	}
	hold(init, why, pause);
}

/* Memory that the worker writes and PID 1 still has when it is gone. */
static struct wait_worker *share_memory(void)
{
	void *memory = mmap(NULL, sizeof(struct wait_worker), PROT_READ | PROT_WRITE,
		MAP_SHARED | MAP_ANONYMOUS, -1, 0);

	return memory == MAP_FAILED ? NULL : memory;
}

void init_main(int (*worker)(struct wait_worker *self))
{
	struct init init = {.sys = sys_default(),
		.root_fd = -1,
		.signal_fd = -1,
		.watchdog_fd = -1,
		.worker = -1,
		.seen = share_memory()};
	int status = 0;

	install_crash_handlers();
	init.root_fd = open("/", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	init.waits = (struct waits){.sys = init.sys, .run_fd = init.root_fd};
	mount_api(&init);
	set_log_rule(&init, "on\n");
	reset_helpers(&init);
	hurry_cpus(&init);
	console_open(init.root_fd);
	open_signals(&init);
	init.rescue = rescue_is_wanted(init.root_fd) ? -1 : 0;
	for (;;) {
		if (init.worker < 0)
			worker_start(&init, worker);
		if (init.rescue < 0)
			init.rescue = rescue_start(init.sys);
		wait_for_event(&init);
		if (reap(&init, &status))
			worker_ended(&init, status);
	}
}
