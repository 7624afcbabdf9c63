/* SPDX-License-Identifier: MIT */
#include "host/probe/probe.h"

#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/utsname.h>
#include <time.h>

#include "base/fs.h"
#include "host/mount.h"
#include "host/probe/block.h"
#include "host/sysfs.h"

static void probe_dmi(struct env *env, struct facts *facts)
{
	const struct {
		const char *name;
		char *text;
		size_t size;
	} fields[] = {
		{"product_uuid", facts->uuid, sizeof(facts->uuid)},
		{"product_serial", facts->serial, sizeof(facts->serial)},
		{"chassis_asset_tag", facts->asset, sizeof(facts->asset)},
		{"sys_vendor", facts->vendor, sizeof(facts->vendor)},
		{"product_name", facts->product, sizeof(facts->product)},
	};

	for (size_t i = 0; i < ARRAY_LEN(fields); i++)
		sysfs_read(env, fields[i].text, fields[i].size, "sys/class/dmi/id/%s",
			fields[i].name);
	for (char *p = facts->uuid; *p; p++)
		*p = (char)tolower((unsigned char)*p);
}

static void probe_memory(struct env *env, struct facts *facts)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	const char *line;
	unsigned long long kib;

	facts->memory_kib = 0;
	if (fs_read(env->run_fd, "proc/meminfo", FS_TEXT_MAX, &text, NULL) < 0)
		return;
	line = strstr(buf_text(&text), "MemTotal:");
	if (line && sscanf(line, "MemTotal: %llu kB", &kib) == 1)
		facts->memory_kib = kib;
}

/* "0-3,8-11" counts 8 (Documentation/admin-guide/cputopology.rst). */
static unsigned int count_cpus(const char *list)
{
	unsigned int count = 0, first, last;

	while (*list) {
		int used = 0;

		if (sscanf(list, "%u-%u%n", &first, &last, &used) == 2 && last >= first)
			count += last - first + 1;
		else if (sscanf(list, "%u%n", &first, &used) == 1)
			count++;
		else
			break;
		list += used;
		list += *list == ',' ? 1 : 0;
	}
	return count;
}

static void probe_clock(struct env *env, struct facts *facts)
{
	struct timespec now;

	(void)clock_gettime(CLOCK_REALTIME, &now);
	facts->clock_unix = (int64_t)now.tv_sec;
	facts->has_rtc = fs_exists(env->run_fd, "sys/class/rtc/rtc0");
}

/* Keeps only the words of the command line that are read from the facts. Others may carry
 * secrets (a role's URL with a token), and facts are printed and attached to reports. */
static void keep_known_words(char *cmdline)
{
	static const char *const known[] = {"BOOTIF=", "hw_addr=", "systemd.swap-extra="};
	char *out = cmdline, *save = NULL;

	for (char *word = strtok_r(cmdline, " ", &save); word;
		word = strtok_r(NULL, " ", &save)) {
		size_t len = strlen(word);

		for (size_t i = 0; i < ARRAY_LEN(known); i++) {
			if (!str_has_prefix(word, known[i]))
				continue;
			if (out > cmdline)
				*out++ = ' ';
			memmove(out, word, len);
			out += len;
		}
	}
	*out = '\0';
}

static int probe_kernel(struct env *env, struct facts *facts, struct err *err)
{
	struct utsname uts;
	int rc = fs_read_line(env->run_fd, "proc/sys/kernel/osrelease", facts->kernel,
		sizeof(facts->kernel));

	if (rc < 0)
		return err_errno(err, -rc,
			"read the kernel release in '/proc/sys/kernel/osrelease'");
	/* proc/sys/kernel/arch is there since 6.1; uname(2) tells the same before. */
	if (!sysfs_read(env, facts->arch, sizeof(facts->arch), "proc/sys/kernel/arch") &&
		uname(&uts) == 0)
		(void)str_copy(facts->arch, sizeof(facts->arch), uts.machine);
	sysfs_read(env, facts->cmdline, sizeof(facts->cmdline), "proc/cmdline");
	keep_known_words(facts->cmdline);
	(void)str_copy(facts->firmware, sizeof(facts->firmware),
		fs_exists(env->run_fd, "sys/firmware/efi") ? "efi" : "bios");
	return 0;
}

static int add_swap(struct facts *facts, const char *line)
{
	struct fact_swap swap = {.device = ""};
	unsigned long long size;

	if (sscanf(line, "%127s %*s %llu", swap.device, &size) != 2)
		return 0; /* no swap line */
	str_unescape_octal(swap.device);
	swap.size_kib = size;
	return array_append(&facts->swaps, &facts->swap_count, &swap, sizeof(swap));
}

int probe_swaps(struct env *env, struct facts *facts, struct err *err)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	int rc;

	free(facts->swaps);
	facts->swaps = NULL;
	facts->swap_count = 0;
	rc = fs_read(env->run_fd, "proc/swaps", FS_TEXT_MAX, &text, err);
	if (rc < 0)
		return rc == -ENOENT ? 0 : rc;
	/* The first line is the header "Filename Type Size Used Priority". */
	for (const char *p = strchr(buf_text(&text), '\n'); p && p[1];
		p = strchr(p + 1, '\n'))
		TRY(OOM_IF(add_swap(facts, p + 1) < 0, err));
	return 0;
}

int probe_module(int rootfd, const char *release, const char *name)
{
	static const char *const lists[] = {"modules.builtin", "modules.dep"};
	char pattern[80];
	int found = -1;

	(void)snprintf(pattern, sizeof(pattern), "/%s.ko", name);
	for (size_t i = 0; i < ARRAY_LEN(lists); i++) {
		struct buf text CLEANUP(buf_done) = BUF_INIT;

		if (fs_read(rootfd, PATH("lib/modules/%s/%s", release, lists[i]),
			    8 * FS_TEXT_MAX, &text, NULL) < 0)
			continue;
		if (strstr(buf_text(&text), pattern))
			return 1;
		found = 0;
	}
	return found;
}

int probe_machine(struct env *env, struct facts *ret, struct err *err)
{
	TRY(probe_but_disks(env, ret, err));
	return block_probe(env, ret, err);
}

int probe_but_disks(struct env *env, struct facts *ret, struct err *err)
{
	char cpus[1024];

	TRY(probe_kernel(env, ret, err));
	probe_dmi(env, ret);
	probe_memory(env, ret);
	sysfs_read(env, cpus, sizeof(cpus), "sys/devices/system/cpu/online");
	ret->cpus = count_cpus(cpus);
	ret->cgroup2 = mount_kernel_knows(env, "cgroup2");
	ret->overlay = mount_kernel_knows(env, "overlay")
			       ? 1
			       : probe_module(env->run_fd, ret->kernel, "overlay");
	probe_clock(env, ret);
	probe_instance(env, &ret->instance);
	TRY(probe_nics(env, ret, err));
	TRY(probe_unclaimed(env, ret, err));
	return probe_swaps(env, ret, err);
}
