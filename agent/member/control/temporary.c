/* SPDX-License-Identifier: MIT */
#include "member/control/temporary.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <net/if.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/fs.h"
#include "base/proc.h"
#include "member/control/temporary_child.h"

#define POLL_MS 20U
#define PROBE_PAUSE_MS 20U
#define TAIL_BYTES 8192
#define TAIL_TEXT 200

struct temporary {
	struct env *env;
	const char *name;
	pid_t pid;  /* 0: reaped */
	int status; /* exit code or -signal, once reaped */
	char log[128];
	off_t log_start; /* where this run begins */
};

int temporary_loopback_up(const struct env *env, struct err *err)
{
	int fd CLEANUP(fd_close) = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	struct ifreq link = {.ifr_name = "lo"};

	if (fd < 0 || ioctl(fd, SIOCGIFFLAGS, &link) < 0)
		return err_errno(err, errno, "read the state of link 'lo'");
	if (link.ifr_flags & IFF_UP)
		return 0;
	link.ifr_flags |= IFF_UP;
	if (env->sys->ioctl(fd, SIOCSIFFLAGS, &link) < 0)
		return err_errno(err, errno, "bring link 'lo' up");
	return 0;
}

/* The output of earlier attempts stays in the log. Returns the fd. */
static int open_log(struct temporary *program, struct err *err)
{
	const struct env *env = program->env;
	int fd;

	(void)snprintf(program->log, sizeof(program->log), TEMPORARY_LOG_DIR "/%s.log",
		program->name);
	TRY(fs_make_dirs(env->sys, env->target_fd, TEMPORARY_LOG_DIR, err));
	fd = fs_open_append(env->sys, env->target_fd, program->log, 0640, err);
	if (fd >= 0)
		program->log_start = lseek(fd, 0, SEEK_END);
	return fd;
}

static int make_mount_points(const struct env *env, struct err *err)
{
	for (size_t i = 0; temporary_mount_points[i]; i++)
		TRY(fs_make_dirs(
			env->sys, env->target_fd, temporary_mount_points[i], err));
	return 0;
}

/* Waits until the child has become the program, or says why it could not. */
static int await_exec(const struct temporary *program, int fd, struct err *err)
{
	struct temporary_failure failure;
	ssize_t got;

	do
		got = read(fd, &failure, sizeof(failure));
	while (got < 0 && errno == EINTR);
	if (got != (ssize_t)sizeof(failure))
		return 0;
	failure.what[sizeof(failure.what) - 1] = '\0';
	return err_set(err, E_CHILD, "start %s: %s: %s", program->name, failure.what,
		strerror(failure.code));
}

static int spawn(
	struct temporary *program, const struct temporary_program *what, struct err *err)
{
	int log CLEANUP(fd_close) = -1;
	int reader CLEANUP(fd_close) = -1, writer CLEANUP(fd_close) = -1;
	struct temporary_child child = {program->env, what, -1, -1};
	int pipes[2];

	TRY(make_mount_points(program->env, err));
	log = open_log(program, err);
	if (log < 0)
		return log;
	if (pipe2(pipes, O_CLOEXEC) < 0)
		return err_errno(err, errno, "start %s", what->name);
	reader = pipes[0];
	writer = pipes[1];
	child.log_fd = log;
	child.failure_fd = writer;
	program->pid = proc_fork(program->env->sys, temporary_child_exec, &child);
	if (program->pid < 0)
		return err_errno(err, -program->pid, "start %s", what->name);
	fd_close(&writer);
	return await_exec(program, reader, err);
}

int temporary_start(struct env *env, const struct temporary_program *what,
	struct temporary **ret, struct err *err)
{
	struct temporary *program CLEANUP(temporary_free) = calloc(1, sizeof(*program));

	TRY(OOM_IF(!program, err));
	program->env = env;
	program->name = what->name;
	TRY(spawn(program, what, err));
	*ret = program;
	program = NULL;
	return 0;
}

/* How much a line of a log says about the end of a program: 2 for a fatal one, which klog
 * begins with F and the date, 1 for another error, else 0. */
static int severity_of(const char *line)
{
	if ((line[0] == 'F' && line[1] >= '0' && line[1] <= '9') ||
		strstr(line, "\"fatal\"") || strstr(line, "panic"))
		return 2;
	return strstr(line, "rror") || strstr(line, "fatal") ? 1 : 0;
}

/* The last of the most severe lines in the log of this run. */
static void read_tail(const struct temporary *program, char text[TAIL_TEXT])
{
	int fd CLEANUP(fd_close) =
		fs_open_file(program->env->target_fd, program->log, 0, NULL);
	char bytes[TAIL_BYTES + 1];
	const char *found = "nothing";
	off_t end = fd < 0 ? 0 : lseek(fd, 0, SEEK_END);
	off_t start = end - TAIL_BYTES;
	ssize_t got;
	int severity = 0;

	if (start < program->log_start)
		start = program->log_start;
	got = fd < 0 ? 0 : pread(fd, bytes, TAIL_BYTES, start);
	bytes[got > 0 ? got : 0] = '\0';
	for (char *save, *line = strtok_r(bytes, "\n", &save); line;
		line = strtok_r(NULL, "\n", &save)) {
		if (severity_of(line) < severity)
			continue;
		severity = severity_of(line);
		found = line;
	}
	/* Cut before, the secret of a URL could not be told from a host. */
	(void)str_show(text, TAIL_TEXT, found);
}

/* Reaps the program if it has ended. */
static bool has_ended(struct temporary *program)
{
	int status = 0;
	pid_t pid;

	if (program->pid <= 0)
		return true;
	pid = waitpid(program->pid, &status, WNOHANG);
	if (pid == 0 || (pid < 0 && errno == EINTR))
		return false;
	program->status = WIFSIGNALED(status) ? -WTERMSIG(status) : WEXITSTATUS(status);
	(void)kill(-program->pid, SIGKILL); /* children that it may have left */
	program->pid = 0;
	return true;
}

int temporary_check(struct temporary *program, struct err *err)
{
	struct proc_result result = {.status = 0};
	char how[64], tail[TAIL_TEXT];

	if (!has_ended(program))
		return 0;
	result.status = program->status;
	proc_result_text(&result, how, sizeof(how));
	read_tail(program, tail);
	return err_set(err, E_CHILD, "%s ended by itself (%s); its log '%s' says: %s",
		program->name, how, program->log, tail);
}

int temporary_wait(
	struct temporary *program, const struct temporary_probe *probe, struct err *err)
{
	struct env *env = program->env;
	uint64_t end = env->now_ms() + 1000ULL * probe->timeout_s;
	struct err said = ERR_INIT;
	char tail[TAIL_TEXT], what[80];
	const struct wait wait = {.what = what,
		.since_ms = env->now_ms(),
		.seen = said.text,
		.end_ms = end};

	(void)snprintf(what, sizeof(what), "%s to be ready", program->name);
	for (;;) {
		TRY(temporary_check(program, err));
		if (probe->ready(probe->context, &said) == 0)
			return 0;
		if (env->now_ms() >= end)
			break;
		env_wait(env, PROBE_PAUSE_MS, &wait);
	}
	read_tail(program, tail);
	return err_set(err, E_TIMEOUT,
		"%s is not ready after %u s (%.150s); a slow machine needs more in cluster.timeouts; its log '%s' says: %s",
		program->name, probe->timeout_s, said.text, program->log, tail);
}

/* False: the program still runs after the timeout. */
static bool await_end(struct temporary *program, const char *what, unsigned int timeout_s)
{
	struct wait wait = {.what = what, .since_ms = program->env->now_ms()};

	wait.end_ms = wait.since_ms + 1000ULL * timeout_s;
	while (!has_ended(program)) {
		if (program->env->now_ms() >= wait.end_ms)
			return false;
		env_wait(program->env, POLL_MS, &wait);
	}
	return true;
}

int temporary_finish(struct temporary *program, unsigned int timeout_s, struct err *err)
{
	if (!await_end(program, program->name, timeout_s))
		return err_set(err, E_TIMEOUT,
			"%s did not end within %u s; its log is '%s'", program->name,
			timeout_s, program->log);
	return program->status ? temporary_check(program, err) : 0;
}

int temporary_stop(struct temporary **pointer, unsigned int timeout_s, struct err *err)
{
	struct temporary *program CLEANUP(temporary_free) = *pointer;
	char what[80];

	*pointer = NULL;
	if (!program)
		return 0;
	(void)snprintf(what, sizeof(what), "%s to shut down", program->name);
	TRY(temporary_check(program, err));
	(void)kill(program->pid, SIGTERM);
	if (!await_end(program, what, timeout_s))
		return err_set(err, E_TIMEOUT,
			"%s did not end within %u s and was killed; its log is '%s'",
			program->name, timeout_s, program->log);
	return 0;
}

void temporary_free(struct temporary **pointer)
{
	struct temporary *program = *pointer;

	*pointer = NULL;
	if (!program)
		return;
	if (program->pid > 0) {
		(void)kill(-program->pid, SIGKILL);
		(void)kill(program->pid, SIGKILL); /* it may not have its group yet */
		(void)proc_wait(program->pid);
	}
	free(program);
}
