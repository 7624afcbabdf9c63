/* SPDX-License-Identifier: MIT */
#include "base/confine.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/capability.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <stdint.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "arch.h"

/* Calls of the x32 ABI have this bit (asm/unistd.h __X32_SYSCALL_BIT). */
#define X32_BIT 0x40000000U

/* Memory may be mapped, but never made executable: args[2] is prot in both. */
static const unsigned int no_exec_calls[] = {__NR_mmap, __NR_mprotect};

#define FILTER_MAX (8 + 2 * CONFINE_CALLS_MAX + 4 * ARRAY_LEN(no_exec_calls))

static void emit(struct sock_filter *code, unsigned short *count, struct sock_filter op)
{
	code[(*count)++] = op;
}

#define STMT(op, k) ((struct sock_filter)BPF_STMT((unsigned short)(op), (k)))
#define JUMP(op, k, yes, no)                                                             \
	((struct sock_filter)BPF_JUMP((unsigned short)(op), (k), (yes), (no)))
#define LOAD(offset) STMT(BPF_LD | BPF_W | BPF_ABS, (unsigned int)(offset))
#define RETURN(action) STMT(BPF_RET | BPF_K, (action))

/* seccomp_data.args[2], its low half: both architectures are little-endian. */
#define ARG_2 (offsetof(struct seccomp_data, args) + 2 * sizeof(uint64_t))

static unsigned short build_filter(
	const unsigned int *allowed, size_t count, struct sock_filter *code)
{
	unsigned short n = 0;

	emit(code, &n, LOAD(offsetof(struct seccomp_data, arch)));
	emit(code, &n, JUMP(BPF_JMP | BPF_JEQ | BPF_K, ARCH_AUDIT, 1, 0));
	emit(code, &n, RETURN(SECCOMP_RET_KILL_PROCESS));
	emit(code, &n, LOAD(offsetof(struct seccomp_data, nr)));
	emit(code, &n, JUMP(BPF_JMP | BPF_JGE | BPF_K, X32_BIT, 0, 1));
	emit(code, &n, RETURN(SECCOMP_RET_KILL_PROCESS));
	for (size_t i = 0; i < count; i++) {
		emit(code, &n, JUMP(BPF_JMP | BPF_JEQ | BPF_K, allowed[i], 0, 1));
		emit(code, &n, RETURN(SECCOMP_RET_ALLOW));
	}
	for (size_t i = 0; i < ARRAY_LEN(no_exec_calls); i++) {
		/* not this call: over the three that follow */
		emit(code, &n, JUMP(BPF_JMP | BPF_JEQ | BPF_K, no_exec_calls[i], 0, 3));
		emit(code, &n, LOAD(ARG_2));
		emit(code, &n, JUMP(BPF_JMP | BPF_JSET | BPF_K, PROT_EXEC, 1, 0));
		emit(code, &n, RETURN(SECCOMP_RET_ALLOW));
	}
	emit(code, &n, RETURN(SECCOMP_RET_KILL_PROCESS));
	return n;
}

int confine_calls(const unsigned int *allowed, size_t count)
{
	struct sock_filter code[FILTER_MAX];
	struct sock_fprog program = {.filter = code};

	if (count > CONFINE_CALLS_MAX) {
		errno = E2BIG;
		return -1;
	}
	program.len = build_filter(allowed, count, code);
	return prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &program);
}

/* Kernels before 5.9 have no close_range. */
static int close_above(unsigned int first)
{
	struct rlimit limit;

	if (syscall(__NR_close_range, first, ~0U, 0) == 0)
		return 0;
	if (errno != ENOSYS || getrlimit(RLIMIT_NOFILE, &limit) < 0)
		return -1;
	for (unsigned int fd = first; fd < limit.rlim_cur; fd++)
		(void)close((int)fd); /* most are not open */
	return 0;
}

static int confine_fds(const int *fds, size_t count)
{
	int copies[CONFINE_FDS_MAX];

	/* Above the numbers that are filled from them. */
	for (size_t i = 0; i < count; i++) {
		copies[i] = fcntl(fds[i], F_DUPFD_CLOEXEC, 10);
		if (copies[i] < 0)
			return -1;
	}
	for (size_t i = 0; i < count; i++)
		if (dup2(copies[i], (int)i) < 0)
			return -1;
	return close_above((unsigned int)count);
}

void confine_exec(
	const struct sys_ops *sys, const char *name, const int *fds, size_t count)
{
	/* The cast: execve's prototype predates const (POSIX rationale). */
	char *const argv[] = {(char *)(uintptr_t)name, NULL};

	if (confine_fds(fds, count) == 0)
		(void)sys->execve("/proc/self/exe", argv, argv + 1);
}

int confine_capabilities(void)
{
	struct __user_cap_header_struct header = {.version = _LINUX_CAPABILITY_VERSION_3};
	struct __user_cap_data_struct none[_LINUX_CAPABILITY_U32S_3] = {{0, 0, 0}};

	/* Failures are harmless: the bounding set matters for exec alone, which seccomp
	 * refuses. */
	for (int cap = 0; prctl(PR_CAPBSET_READ, cap, 0, 0, 0) >= 0; cap++)
		(void)prctl(PR_CAPBSET_DROP, cap, 0, 0, 0);
	(void)prctl(PR_CAP_AMBIENT, PR_CAP_AMBIENT_CLEAR_ALL, 0, 0, 0); /* since 4.3 */
	if (syscall(__NR_capset, &header, none) < 0)
		return -1;
	return prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0);
}
