/* SPDX-License-Identifier: MIT */
/* kexec_load(2) for arm64, where Debian's kernels have no kexec_file_load() (node.md#kexec). */
#ifndef PROMENADE_HOST_KEXEC_ARM64_H
#define PROMENADE_HOST_KEXEC_ARM64_H

#include "host/env.h"

/* True for an uncompressed arm64 kernel. */
bool arm64_is_kernel(int fd) MUST_USE;

/* Loads such a kernel. initrd_fd may be -1. Both files are borrowed, and are read into memory.
 * Errors: EPERM or EACCES under lockdown; E_KERNEL; E_FORMAT; E_TOO_BIG; errno. */
int arm64_load_kernel(const struct env *env, int kernel_fd, int initrd_fd,
	const char *cmdline, struct err *err) MUST_USE;

#endif
