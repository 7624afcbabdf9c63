/* SPDX-License-Identifier: MIT */
/*
 * The point of no return. check lists all that must be true in the new root; apply does
 * what the worker can do (clock into the RTC, links down, root read-only, kernel loaded)
 * and leaves the act itself to PID 1, which alone may replace itself.
 */
#include <elf.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "arch.h"
#include "base/fs.h"
#include "base/log.h"
#include "host/machine_key.h"
#include "host/policy.h"
#include "host/sysfs.h"
#include "host/volume/volume.h"
#include "model/cmdline.h"
#include "model/disk/slots.h"
#include "net/clock.h"
#include "net/net.h"
#include "steps/artifact_step.h"
#include "steps/network/network_map.h"
#include "steps/ops.h"
#include "steps/root/kexec.h"
#include "steps/root/next_boot.h"
#include "steps/root/root.h"
#include "steps/root/selinux.h"
#include "units/units.h"

/* pid1/init.h */
#define PIVOT_FILE "run/promenade/pivot"
#define CMDLINE_FILE "dev/MAKEDEV"
/* Below system/, it would make programs believe that systemd runs (sd_booted(3)). */
#define RESOLVED_FILE                                                                    \
	"run/systemd/system.control/systemd-resolved.service.d/promenade.conf"
#define DISKSTAT_FILE "run/promenade/disk-writes"

/* init may be a script; an ELF file must be for this machine. */
static int check_elf(int fd, const char *path, struct err *err)
{
	Elf64_Ehdr header;

	if (read(fd, &header, sizeof(header)) != (ssize_t)sizeof(header) ||
		memcmp(header.e_ident, ELFMAG, SELFMAG) != 0)
		return 0;
	if (header.e_ident[EI_CLASS] == ELFCLASS64 && header.e_machine == ARCH_ELF)
		return 0;
	return err_set(err, E_ROOT,
		"init '%s' of the installed OS is for another architecture (ELF machine %u), so that this may be another machine's disk: correct os.root of the role",
		path, header.e_machine);
}

/* The role's init, or where that is missing the first that the OS has, as the kernel does it
 * (init/main.c, kernel_init). */
static const char *find_init(const struct step_context *context)
{
	static const char *const usual[] = {"/sbin/init", "/usr/lib/systemd/systemd",
		"/lib/systemd/systemd", "/nix/var/nix/profiles/system/init"};
	int fd = context->env->target_fd;

	if (fs_exists(fd, context->role->os.init))
		return context->role->os.init;
	for (size_t i = 0; i < ARRAY_LEN(usual); i++)
		if (fs_exists(fd, usual[i]))
			return usual[i];
	return context->role->os.init;
}

static int check_init(const struct env *env, const char *path, struct err *err)
{
	struct err why = ERR_INIT;
	int fd CLEANUP(fd_close) = fs_open_file(env->target_fd, path, 0, &why);
	struct stat st;

	if (fd < 0)
		return err_set(err, E_ROOT,
			"the init of the installed OS cannot be used: %s; correct os.init, or the OS is not installed completely",
			why.text);
	if (fstat(fd, &st) < 0 || !(st.st_mode & 0111))
		return err_set(err, E_ROOT,
			"init '%s' of the installed OS is not an executable file", path);
	return check_elf(fd, path, err);
}

/* Makes the directories that the API mounts move to, as systemd's initramfs does: backups leave
 * them out, because they are empty on the disk. */
static int make_directories(struct env *env, struct err *err)
{
	static const char *const needed[] = {"/dev", "/proc", "/sys", "/run"};

	for (size_t i = 0; i < ARRAY_LEN(needed); i++) {
		struct stat st;
		int rc = fs_stat(env->target_fd, needed[i], true, &st);

		if (rc == 0 && S_ISDIR(st.st_mode))
			continue;
		if (rc != -ENOENT)
			return err_set(err, E_ROOT,
				"'%s' of the installed OS is no directory; make it one, or the OS is not installed completely",
				needed[i]);
		if (!env->target_writable)
			TRY(root_make_writable(env, err));
		TRY(fs_make_dirs(env->sys, env->target_fd, needed[i], err));
	}
	return 0;
}

/* Where the installed OS has no kernel either, its own boot loader would do no better. */
static void warn_of_kernel(const struct step_context *context, struct strlist *ret)
{
	const struct facts *facts = context->facts;

	if (facts->target.has_modules || context->role->os.modules.url ||
		context->plan->as_is)
		return;
	strlist_printf(ret,
		"the installed OS has neither a kernel nor /lib/modules/%s, so that it can load no module: add os.modules to the role ('make modules-artifact' prints it), or install a kernel package there",
		facts->kernel);
}

static int check_switch_root(
	const struct step_context *context, struct strlist *warnings, struct err *err)
{
	const char *asked = context->role->os.init, *init = find_init(context);

	TRY(check_init(context->env, init, err));
	if (strcmp(init, asked) != 0)
		strlist_printf(warnings,
			"the installed OS has no '%s': '%s' is started; write that into os.init of the role",
			asked, init);
	warn_of_kernel(context, warnings);
	return 0;
}

/* A kernel that the checks refuse must be left. */
static bool may_keep_kernel(const struct step_context *context)
{
	return context->plan->as_is || !context->facts->kernel_refused;
}

static int pivot_check(struct step_context *context, const struct step *step,
	struct step_report *ret, struct err *err)
{
	struct kexec_plan kexec;

	if (context->plan->pivot == ROLE_PIVOT_SWITCH_ROOT)
		TRY(check_switch_root(context, &ret->warnings, err));
	else if (context->plan->pivot == ROLE_PIVOT_KEXEC && !may_keep_kernel(context) &&
		 kexec_find(context, &kexec, err) < 0)
		return root_blame_boot(context->env, context->facts, err);
	step_report_set(ret, STEP_TODO, 0, "%s", step->reason);
	return 0;
}

/* How many sectors this boot wrote to each disk (Documentation/block/stat.rst, field 7),
 * for people and tests who want to see 0. */
static void keep_disk_writes(const struct step_context *context)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	struct env *env = context->env;

	for (size_t i = 0; i < context->facts->disk_count; i++) {
		const char *name = strrchr(context->facts->disks[i].path, '/');
		char line[256];
		unsigned long long sectors = 0;

		if (!name)
			continue;
		if (!sysfs_read(
			    env, line, sizeof(line), "sys/class/block%s/stat", name) ||
			sscanf(line, "%*u %*u %*u %*u %*u %*u %llu", &sectors) != 1)
			continue;
		buf_printf(&text, "%s %llu\n", name + 1, sectors);
		log_event(LOG_LEVEL_INFO, "pivot", "disk", "%s: %llu sectors written",
			name + 1, sectors);
	}
	if (text.len) {
		IGNORE_RESULT(env_write_run(env, DISKSTAT_FILE, &text, 0644, NULL));
	}
}

/* Takes the links down, but for those that the OS goes on with. */
static int leave_links(const struct step_context *context, struct err *err)
{
	struct cmdline cmdline CLEANUP(cmdline_done) = {.text = NULL};
	struct strlist mistakes CLEANUP(strlist_done) = STRLIST_INIT;
	struct strlist kept CLEANUP(strlist_done) = STRLIST_INIT;
	struct cmdline_network words;

	if (context->pivot == ROLE_PIVOT_SWITCH_ROOT &&
		kexec_read_cmdline(context->env, &cmdline, NULL) == 0 &&
		cmdline_network_read(&cmdline, &words, &mistakes) == 0)
		map_list_adopted(context, &words, &kept);
	for (size_t i = 0; i < kept.count; i++)
		log_event(LOG_LEVEL_NOTICE, "pivot", "link", "%s stays up for the OS",
			kept.items[i]);
	return net_down(context->env, &kept, err);
}

/* The OS would wait for a mirror's missing half again, so its arrays are held open, and keep running. */
static void release_volumes(const struct step_context *context, enum role_pivot pivot)
{
	const struct fact_disk *disk = context->plan->install.disk;
	int fds[SLOT_VAR + 1];

	for (unsigned int number = SLOT_A; number <= SLOT_VAR; number++) {
		const char *array =
			pivot == ROLE_PIVOT_SWITCH_ROOT && disk && disk->slots.is_mirrored
				? slots_device(context->facts, disk, number)
				: NULL;

		fds[number] = array ? fs_open(context->env->run_fd, array, O_RDONLY) : -1;
	}
	volume_release(context->env);
	for (unsigned int number = SLOT_A; number <= SLOT_VAR; number++)
		fd_close(&fds[number]);
}

/* In this order: the counters of written sectors are read after the last write, and the
 * links go down last, after the reports. */
static int leave_machine_clean(
	struct step_context *context, enum role_pivot pivot, struct err *err)
{
	struct env *env = context->env;
	struct err minor = ERR_INIT;
	int rc;

	/* /run does not outlive kexec and reboot. */
	if (selinux_is_used(env) && selinux_request_labels(context,
					    pivot == ROLE_PIVOT_SWITCH_ROOT, &minor) < 0)
		log_event(LOG_LEVEL_WARN, "pivot", "warn",
			"SELinux labels of what was written: %s, ignoring; run restorecon",
			minor.text);
	if (clock_write_rtc(env, &minor) < 0)
		log_event(LOG_LEVEL_WARN, "pivot", "warn", "%s, ignoring", minor.text);
	rc = pivot == ROLE_PIVOT_SWITCH_ROOT ? root_make_read_only(env, err)
					     : root_unmount(env, err);
	if (rc < 0)
		return rc;
	release_volumes(context, pivot);
	keep_disk_writes(context);
	machine_key_forget(env);
	if (leave_links(context, &minor) < 0)
		log_event(LOG_LEVEL_WARN, "pivot", "warn", "%s, ignoring", minor.text);
	return 0;
}

static void say_left_out(const struct strlist *names)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;

	if (!names->count || buf_add_list(&text, names, ", ") < 0)
		return;
	str_make_printable(text.bytes);
	log_event(LOG_LEVEL_WARN, "pivot", "warn",
		"the installed OS does not see some words of the kernel command line, because the boot server may not decide what the OS runs; if it needs one, name it behind os-cmdline in the image's policy.conf, or write the whole word into os.cmdline of the role: %s",
		text.bytes);
}

/* systemd-resolved takes its servers from nameserver= of /proc/cmdline, and its unit mounts a
 * /proc of its own, in which that file is not covered (node.md#kernel-command-line). */
static int cover_for_resolved(const struct env *env, struct err *err)
{
	const char *text = unit_text("resolved-cmdline.conf");

	return env_write_run(env, RESOLVED_FILE, BUF_OF(text), 0644, err);
}

/* What the installed OS reads in /proc/cmdline: what cmdline_for_os() leaves, then the words of
 * the role. */
static int write_cmdline(const struct step_context *context, struct err *err)
{
	const struct env *env = context->env;
	const char *words =
		context->plan->next.withholds_cmdline ? NULL : kexec_words(context->role);
	struct policy policy CLEANUP(policy_done) = {.require_signature = false};
	struct cmdline cmdline CLEANUP(cmdline_done) = {.text = NULL};
	struct strlist left_out CLEANUP(strlist_done) = STRLIST_INIT;
	struct buf seen CLEANUP(buf_done) = BUF_INIT;
	struct err minor = ERR_INIT;

	if (policy_load(context->env, &policy, &minor) < 0)
		log_event(LOG_LEVEL_WARN, "pivot", "warn",
			"%s; no os-cmdline of it counts", minor.text);
	TRY(kexec_read_cmdline(env, &cmdline, err));
	TRY(OOM_IF(cmdline_for_os(&cmdline, &policy.os_cmdline, &seen, &left_out) < 0 ||
			   buf_printf(&seen, "%s%s\n", words ? " " : "",
				   words ? words : "") < 0,
		err));
	say_left_out(&left_out);
	TRY(env_write_run(env, CMDLINE_FILE, &seen, 0444, err));
	return cover_for_resolved(env, err);
}

/* Tells PID 1 where to go. */
static int request_switch_root(const struct step_context *context, struct err *err)
{
	const struct env *env = context->env;
	char text[600];
	struct fs_content content = {text, 0, 0600};

	content.len = (size_t)snprintf(
		text, sizeof(text), "%s\n%s\n", env->target_path, find_init(context));
	if (content.len >= sizeof(text))
		return err_errno(err, ENAMETOOLONG, "write '%s'", PIVOT_FILE);
	TRY(write_cmdline(context, err));
	return fs_replace(env->sys, env->run_fd, PIVOT_FILE, &content, err);
}

/* The facts date from before the step that installs os.modules. */
static bool has_modules(const struct step_context *context)
{
	return context->facts->target.has_modules ||
	       fs_exists(context->env->target_fd,
		       PATH("lib/modules/%s/modules.dep", context->facts->kernel));
}

static int pivot_apply(
	struct step_context *context, const struct step *step, struct err *err)
{
	enum role_pivot pivot = context->plan->pivot;
	bool must = context->behind || plan_is_on_trial(context->plan, context->facts) ||
		    !may_keep_kernel(context) || !has_modules(context);
	struct strlist known CLEANUP(strlist_done) = STRLIST_INIT;
	struct err why = ERR_INIT;

	(void)step;
	if (next_boot_arrive(context, &why) < 0)
		log_event(LOG_LEVEL_WARN, "pivot", "warn", "%s, ignoring", why.text);
	if (pivot == ROLE_PIVOT_KEXEC && kexec_prepare(context, must, &pivot, &why) < 0) {
		(void)root_blame_boot(context->env, context->facts, &why);
		if (must) {
			*err = why;
			return err->code;
		}
		log_event(LOG_LEVEL_WARN, "pivot", "warn",
			"%s; the running kernel stays, by switch_root", why.text);
		TRY(check_switch_root(context, &known, err));
		pivot = ROLE_PIVOT_SWITCH_ROOT;
	}
	if (pivot == ROLE_PIVOT_SWITCH_ROOT) {
		TRY(make_directories(context->env, err));
		TRY(request_switch_root(context, err));
	}
	context->pivot = pivot;
	return leave_machine_clean(context, pivot, err);
}

const struct step_ops step_pivot_ops = {
	.name = "pivot",
	.check = pivot_check,
	.apply = pivot_apply,
};
