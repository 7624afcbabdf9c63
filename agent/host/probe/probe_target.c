/* SPDX-License-Identifier: MIT */
/* The installed OS, seen from outside: its name, its kernels and its engines. */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/fs.h"
#include "host/probe/packages.h"
#include "host/probe/probe.h"
#include "formats/version.h"
#include "model/disk/slots.h"
#include "model/plan.h"
#include "record/record.h"
#include "role/role.h"

/* The highest that a role can have: a higher one in the file would refuse every role. */
#define SERIAL_MAX ((1ULL << 53) - 1)

/* NixOS looks for modules there alone (its stage-2-init.sh sets MODULE_DIR). */
#define NIXOS_MODULES "nix/var/nix/profiles/system/kernel-modules/lib/modules"

/* Finds the value of key in an os-release text and takes its shell quotes off
 * (os-release(5)). */
static void os_release_value(const char *text, const char *key, char *value, size_t size)
{
	size_t key_len = strlen(key);

	for (const char *p = text; p; p = strchr(p, '\n')) {
		char line[256], *v = line;
		size_t len;

		p += *p == '\n' ? 1 : 0;
		if (strncmp(p, key, key_len) != 0 || p[key_len] != '=')
			continue;
		len = strcspn(p, "\n");
		(void)snprintf(line, sizeof(line), "%.*s", (int)(len - key_len - 1),
			p + key_len + 1);
		v = str_trim(line);
		len = strlen(v);
		if (len >= 2 && (v[0] == '"' || v[0] == '\'') && v[len - 1] == v[0]) {
			v[len - 1] = '\0';
			v++;
		}
		str_make_printable(v);
		(void)str_copy(value, size, v);
		return;
	}
}

static int probe_os_release(int fd, struct fact_target *target, struct err *err)
{
	static const char *const paths[] = {"etc/os-release", "usr/lib/os-release"};
	struct buf text CLEANUP(buf_done) = BUF_INIT;

	for (size_t i = 0; i < ARRAY_LEN(paths); i++) {
		if (fs_read(fd, paths[i], FS_TEXT_MAX, &text, NULL) < 0)
			continue;
		os_release_value(
			buf_text(&text), "ID", target->os_id, sizeof(target->os_id));
		os_release_value(buf_text(&text), "VERSION_ID", target->os_version,
			sizeof(target->os_version));
		return 0;
	}
	return probe_refuse_layout(fd, err);
}

/* Finds the newest kernel, and whether the running one has modules there. A kernel without
 * modules does not count. */
static int probe_kernels(
	int fd, const char *folder, const char *running, struct fact_target *target)
{
	struct strlist names CLEANUP(strlist_done) = STRLIST_INIT;
	struct version newest = {0};
	int rc = fs_list(fd, folder, &names);

	if (rc == -ENOMEM)
		return rc;
	for (size_t i = 0; rc == 0 && i < names.count; i++) {
		struct version version;

		if (!fs_exists(fd, PATH("%s/%s/modules.dep", folder, names.items[i])))
			continue;
		if (strcmp(names.items[i], running) == 0)
			target->has_modules = true;
		if (version_parse(names.items[i], &version) < 0 ||
			(target->newest_kernel[0] &&
				version_compare(&version, &newest) < 0))
			continue;
		if (str_copy(target->newest_kernel, sizeof(target->newest_kernel),
			    names.items[i]))
			newest = version;
	}
	return 0;
}

/* Two builds of a Debian kernel can have one release. `uname -v` has the package's version, and initramfs/microcode.py lists
 * those of the microcode. */
static bool has_newer_build(const struct env *env, const char *release)
{
	struct buf status CLEANUP(buf_done) = BUF_INIT,
			  running CLEANUP(buf_done) = BUF_INIT;
	struct package package;
	char build[128] = "";

	IGNORE_RESULT(fs_read(
		env->run_fd, "etc/microcode-packages", FS_TEXT_MAX, &running, NULL));
	if (fs_read_line(env->run_fd, "proc/sys/kernel/version", build, sizeof(build)) ==
			0 &&
		strstr(build, " Debian "))
		buf_printf(&running, "linux-image-%s %s\n", release,
			strstr(build, " Debian ") + strlen(" Debian "));
	if (running.len)
		packages_read(env->target_fd, &status);
	for (const char *line = buf_text(&running); *line; line = str_next_line(line))
		if (sscanf(line, "%127s %127s", package.name, package.version) == 2 &&
			packages_have_newer(buf_text(&status), &package))
			return true;
	return false;
}

bool probe_is_own_kernel(const struct env *env)
{
	struct stat run, target;

	if (env->initramfs)
		return true;
	return fstat(env->run_fd, &run) == 0 && fstat(env->target_fd, &target) == 0 &&
	       run.st_dev == target.st_dev && run.st_ino == target.st_ino;
}

static void probe_programs(int fd, struct fact_target *target)
{
	static const char *const containerd[] = {"usr/bin/containerd",
		"usr/sbin/containerd", "usr/local/bin/containerd", NULL};
	static const char *const docker[] = {
		"usr/bin/dockerd", "usr/sbin/dockerd", "usr/local/bin/dockerd", NULL};
	static const char *const kubelet[] = {
		"usr/bin/kubelet", "usr/local/bin/kubelet", "opt/bin/kubelet", NULL};

	target->has_containerd = fs_any_exists(fd, containerd);
	target->has_docker = fs_any_exists(fd, docker);
	target->has_kubelet = fs_any_exists(fd, kubelet);
}

/* Tests run as somebody else, whose their files are; the agent is root. */
bool probe_is_by_root(int fd, const char *path)
{
	struct stat st;

	return fs_stat(fd, path, true, &st) == 0 && st.st_uid == geteuid() &&
	       !(st.st_mode & S_IWOTH) && (st.st_gid == 0 || !(st.st_mode & S_IWGRP));
}

uint64_t probe_serial(int target_fd)
{
	static const char path[] = RECORD_SERIAL;
	uint64_t serial;
	char line[32];

	return probe_is_by_root(target_fd, RECORD_ETC_DIR) &&
			       probe_is_by_root(target_fd, path) &&
			       fs_read_line(target_fd, path, line, sizeof(line)) == 0 &&
			       str_to_u64(line, SERIAL_MAX, &serial)
		       ? serial
		       : 0;
}

bool probe_is_recorded(int target_fd, const char *step, const char *guid)
{
	return fs_line_is(target_fd, PATH(RECORD_INSTALL "/%s", step), guid);
}

/* True on a disk that came from another machine, by the role that was kept there. What that
 * machine had accepted binds this one to nothing. */
static bool is_of_other_machine(int fd, const struct facts *facts)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	struct role role CLEANUP(role_done) = {.name = NULL};

	return record_read(fd, RECORD_ROLE, &text, NULL) == 0 &&
	       role_parse_known(&text, &role, NULL, NULL) == 0 &&
	       plan_match_role(facts, &role, NULL) == -E_ROLE_MATCH;
}

int probe_target(struct env *env, struct facts *facts, struct err *err)
{
	enum fact_network_manager managers[PROBE_NETWORK_MANAGERS];
	struct fact_target target = {.known = true};
	int overlay;

	if (env->target_fd < 0)
		return err_set(err, E_ROOT, "look at the installed OS: not mounted");
	TRY(probe_os_release(env->target_fd, &target, err));
	TRY(OOM_IF(probe_kernels(env->target_fd,
			   fs_exists(env->target_fd, NIXOS_MODULES) ? NIXOS_MODULES
								    : "lib/modules",
			   facts->kernel, &target) < 0,
		err));
	target.overlay =
		target.newest_kernel[0]
			? probe_module(env->target_fd, target.newest_kernel, "overlay")
			: -1;
	target.has_newer_build =
		env->initramfs &&
		fs_exists(env->target_fd, PATH("boot/vmlinuz-%s", facts->kernel)) &&
		target.has_modules && has_newer_build(env, facts->kernel);
	target.has_parameters = fs_exists(env->target_fd, SLOTS_PARAMETERS_PATH);
	probe_programs(env->target_fd, &target);
	if (!is_of_other_machine(env->target_fd, facts)) {
		target.prepared = fs_exists(env->target_fd, RECORD_ROLE);
		target.last_serial = probe_serial(env->target_fd);
	}
	target.prepared_serial = target.last_serial;
	probe_network_managers(env, facts, managers);
	target.network_manager = managers[0];
	overlay = probe_module(env->target_fd, facts->kernel, "overlay");
	if (facts->overlay != 1 && overlay >= 0)
		facts->overlay = overlay;
	facts->target = target;
	return 0;
}
