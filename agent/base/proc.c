/* SPDX-License-Identifier: MIT */
#include "base/proc.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "base/fs.h"

/* How often a program is looked at where its end cannot be polled for. */
#define LOOK_MS 10
#define CHILD_READ_MAX (8U << 20)

struct pipes {
	int input[2]; /* nothing is written: the program reads the end */
	int output[2];
	int failure
		[2]; /* carries errno of a failed exec; closes when the exec succeeds */
};

/* A program to run, as the child gets it. */
struct program {
	const struct sys_ops *sys;
	const struct proc_spec *spec;
	struct pipes pipes;
};

static void pipes_done(struct pipes *pipes)
{
	int *all = (int *)pipes;

	for (size_t i = 0; i < sizeof(*pipes) / sizeof(int); i++)
		fd_close(&all[i]);
}

static void program_done(struct program *program)
{
	pipes_done(&program->pipes);
}

static int pipes_open(struct pipes *pipes)
{
	if (pipe2(pipes->input, O_CLOEXEC) < 0 || pipe2(pipes->output, O_CLOEXEC) < 0 ||
		pipe2(pipes->failure, O_CLOEXEC) < 0)
		return -errno;
	return 0;
}

pid_t proc_fork(const struct sys_ops *sys, int (*run)(void *context), void *context)
{
	pid_t parent = getpid(), pid = sys->fork();

	if (pid != 0)
		return pid < 0 ? -errno : pid;
	/* The second test is for a parent that died before the first call. */
	if (prctl(PR_SET_PDEATHSIG, SIGKILL) < 0 || getppid() != parent)
		_exit(PROC_FAILED);
	_exit(run(context));
}

int proc_wait(pid_t pid)
{
	int status = 0;

	while (waitpid(pid, &status, 0) < 0)
		if (errno != EINTR)
			return PROC_FAILED;
	return WIFSIGNALED(status) ? -WTERMSIG(status) : WEXITSTATUS(status);
}

void proc_reset_signals(void)
{
	sigset_t none;

	for (int sig = 1; sig < 32; sig++)
		(void)signal(sig, SIG_DFL); /* fails for SIGKILL and SIGSTOP */
	(void)sigemptyset(&none);
	(void)sigprocmask(SIG_SETMASK, &none, NULL);
}

/* Ours are O_CLOEXEC; whoever started the agent may have left others open. */
static void close_inherited_fds(int keep)
{
	for (int fd = 3; fd < 1024; fd++)
		if (fd != keep)
			(void)close(fd);
}

/* Returns only when the program could not be executed. */
static void execute(const struct program *program)
{
	static const char *const default_env[] = {
		"PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin",
		NULL};
	const struct proc_spec *spec = program->spec;
	const char *const *envp = spec->envp ? spec->envp : default_env;

	if (dup2(program->pipes.input[0], 0) < 0 ||
		dup2(program->pipes.output[1], 1) < 0 ||
		dup2(program->pipes.output[1], 2) < 0)
		return;
	close_inherited_fds(program->pipes.failure[1]);
	if (spec->chroot && (program->sys->chroot(spec->chroot) < 0 || chdir("/") < 0))
		return;
	/* The casts: execve's prototype predates const (POSIX rationale). */
	(void)program->sys->execve(spec->argv[0], (char *const *)(const void *)spec->argv,
		(char *const *)(const void *)envp);
}

static int program_main(void *context)
{
	const struct program *program = context;
	int code;

	if (!program->spec->shares_group)
		(void)setpgid(0, 0);
	proc_reset_signals();
	(void)umask(022);
	execute(program);
	code = errno;
	IGNORE_RESULT(write(program->pipes.failure[1], &code, sizeof(code)) < 0);
	return PROC_FAILED;
}

static int64_t now_ms(void)
{
	struct timespec now;

	(void)clock_gettime(CLOCK_BOOTTIME, &now);
	return (int64_t)now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

/* Reads a piece of the output; what is beyond the limit is dropped. Closes the pipe at
 * its end. */
static void collect_output(int *fd, struct buf *output)
{
	char chunk[4096];
	ssize_t n = read(*fd, chunk, sizeof(chunk));
	size_t room = PROC_OUTPUT_MAX - output->len;

	if (n > 0)
		IGNORE_RESULT(
			buf_add(output, chunk, (size_t)n < room ? (size_t)n : room));
	else if (n == 0 || (errno != EINTR && errno != EAGAIN))
		fd_close(fd);
}

static bool has_ended(pid_t pid)
{
	siginfo_t info = {.si_pid = 0};

	return waitid(P_PID, (id_t)pid, &info, WEXITED | WNOHANG | WNOWAIT) == 0 &&
	       info.si_pid == pid;
}

int proc_child_start(const struct sys_ops *sys, struct proc_child *child,
	int (*run)(void *context), void *context)
{
	int rc;

	*child = (struct proc_child){.output = memfd_create("child", MFD_CLOEXEC)};
	rc = child->output < 0 ? -errno : proc_fork(sys, run, context);
	if (rc < 0) {
		fd_close(&child->output);
		return rc;
	}
	child->pid = rc;
	(void)setpgid(child->pid, child->pid);
	return 0;
}

/* Until it is reaped, the child's pid stands for its group and for nothing else. */
static void end_child(struct proc_child *child)
{
	(void)kill(-child->pid, SIGKILL);
	(void)kill(child->pid, SIGKILL);
	child->status = proc_wait(child->pid);
	child->has_ended = true;
}

bool proc_child_has_ended(struct proc_child *child)
{
	if (child->pid && !child->has_ended && has_ended(child->pid))
		end_child(child);
	return child->has_ended;
}

int proc_child_read(struct proc_child *child, struct buf *ret)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	char chunk[16384];
	const char *last;
	ssize_t got = 1;

	while (got > 0 && text.len < CHILD_READ_MAX) {
		got = pread(child->output, chunk, sizeof(chunk),
			child->taken + (off_t)text.len);
		TRY(got < 0 ? -errno : buf_add(&text, chunk, (size_t)got));
	}
	last = memrchr(buf_text(&text), '\n', text.len);
	if (!last)
		return 0;
	child->taken += last + 1 - text.bytes;
	return buf_add(ret, text.bytes, (size_t)(last + 1 - text.bytes));
}

void proc_child_done(struct proc_child *child)
{
	if (child->pid && !child->has_ended)
		end_child(child);
	if (child->pid)
		fd_close(&child->output);
	*child = (struct proc_child){.pid = 0};
}

/* Collects the output until the program ends: a process that it left behind may hold the
 * pipe open for longer. False when time is up before. */
static bool run_until_end(
	pid_t pid, int *output_fd, unsigned int timeout_ms, struct buf *output)
{
	int end CLEANUP(fd_close) = (int)syscall(SYS_pidfd_open, pid, 0);
	int64_t deadline = now_ms() + timeout_ms;

	for (;;) {
		struct pollfd fds[] = {{.fd = end, .events = POLLIN},
			{.fd = *output_fd, .events = POLLIN}};
		int64_t left = timeout_ms ? deadline - now_ms() : INT_MAX;

		if (left <= 0)
			return false;
		/* Linux before 5.3 has no pidfd_open(). */
		if (end < 0 && left > LOOK_MS)
			left = LOOK_MS;
		if (poll(fds, ARRAY_LEN(fds), (int)left) > 0 && fds[1].revents)
			collect_output(output_fd, output);
		else if (end < 0 ? has_ended(pid) : fds[0].revents != 0)
			return true;
	}
}

int proc_run(const struct sys_ops *sys, const struct proc_spec *spec,
	struct proc_result *ret, struct err *err)
{
	struct program program CLEANUP(program_done) = {
		.sys = sys, .spec = spec, .pipes = {{-1, -1}, {-1, -1}, {-1, -1}}};
	struct proc_result result CLEANUP(proc_result_done) = {.output = BUF_INIT};
	int code = 0, rc = pipes_open(&program.pipes);
	pid_t pid = rc < 0 ? rc : proc_fork(sys, program_main, &program);

	if (pid < 0)
		return err_errno(err, -pid, "run '%s'", spec->argv[0]);
	fd_close(&program.pipes.input[1]);
	fd_close(&program.pipes.output[1]);
	fd_close(&program.pipes.failure[1]);
	result.timed_out = !run_until_end(
		pid, &program.pipes.output[0], spec->timeout_ms, &result.output);
	/* The program where it still runs, and what it has left behind: its pid stands for
	 * nothing else before proc_wait(). */
	(void)kill(pid, SIGKILL);
	(void)kill(-pid, SIGKILL);
	result.status = proc_wait(pid);
	if (read(program.pipes.failure[0], &code, sizeof(code)) == (ssize_t)sizeof(code))
		return err_set(
			err, E_CHILD, "run '%s': %s", spec->argv[0], strerror(code));
	*ret = result;
	result.output = (struct buf)BUF_INIT;
	return 0;
}

void proc_result_text(const struct proc_result *result, char *text, size_t size)
{
	if (result->timed_out)
		(void)snprintf(text, size, "timed out");
	else if (result->status < 0)
		(void)snprintf(text, size, "killed by signal %d (%s)", -result->status,
			strsignal(-result->status));
	else
		(void)snprintf(text, size, "exit status %d", result->status);
}

void proc_result_done(struct proc_result *result)
{
	buf_done(&result->output);
}
