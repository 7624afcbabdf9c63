/* SPDX-License-Identifier: MIT */
#include "member/running/processes.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/fs.h"

/* A workload may run a control plane of its own, but not in the host's network namespace. */
static bool is_component(
	int process, const struct stat *network, enum component component)
{
	struct buf command CLEANUP(buf_done) = BUF_INIT;
	struct stat st;

	if (fstatat(process, "ns/net", &st, 0) < 0 || st.st_ino != network->st_ino ||
		fs_read(process, "cmdline", FS_TEXT_MAX, &command, NULL) < 0)
		return false;
	return strcmp(str_base_name(buf_text(&command)), component_name(component)) == 0;
}

int processes_find(const struct env *env, enum component component, struct processes *ret,
	struct err *err)
{
	struct strlist names CLEANUP(strlist_done) = STRLIST_INIT;
	struct stat network;
	int rc = fs_list(env->run_fd, "proc", &names);

	if (rc < 0 || fstatat(env->run_fd, "proc/self/ns/net", &network, 0) < 0)
		return err_errno(err, rc < 0 ? -rc : errno, "list the processes");
	for (size_t i = 0; i < names.count && ret->count < PROCESSES_MAX; i++) {
		int fd;

		fd = fs_open(
			env->run_fd, PATH("proc/%.20s", names.items[i]), O_DIRECTORY);
		if (fd >= 0 && is_component(fd, &network, component))
			ret->fds[ret->count++] = fd;
		else
			fd_close(&fd);
	}
	return 0;
}

void processes_done(struct processes *processes)
{
	while (processes->count)
		fd_close(&processes->fds[--processes->count]);
}

int processes_signal(const struct processes *processes, int number, struct err *err)
{
	for (size_t i = 0; i < processes->count; i++)
		if (syscall(SYS_pidfd_send_signal, processes->fds[i], number, NULL, 0) <
				0 &&
			errno != ESRCH)
			return err_errno(err, errno, "stop its process");
	return 0;
}

/* A process that has exited has no namespaces, even before its parent reaps it. */
bool processes_run(const struct processes *processes)
{
	struct stat st;

	for (size_t i = 0; i < processes->count; i++)
		if (fstatat(processes->fds[i], "ns/net", &st, 0) == 0)
			return true;
	return false;
}

/* Field 22 of proc_pid_stat(5), in clock ticks. The second field may contain spaces. */
static uint64_t start_ms_of(int process)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	const char *at = NULL;

	if (fs_read(process, "stat", FS_TEXT_MAX, &text, NULL) == 0)
		at = strrchr(buf_text(&text), ')');
	for (int field = 2; at && field < 22; field++)
		at = strchr(at + 1, ' ');
	return at ? strtoull(at, NULL, 10) * 1000 / (uint64_t)sysconf(_SC_CLK_TCK) : 0;
}

int64_t processes_age_s(const struct env *env, const struct processes *processes)
{
	uint64_t first = processes->count ? UINT64_MAX : 0;

	for (size_t i = 0; i < processes->count; i++) {
		const uint64_t start = start_ms_of(processes->fds[i]);

		first = start < first ? start : first;
	}
	return first ? (int64_t)((env->now_ms() - first) / 1000) : -1;
}
