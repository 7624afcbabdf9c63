/* SPDX-License-Identifier: MIT */
/*
 * A kexec that hangs would hang at each boot: the machine notes it in /boot, and the OS says there
 * that it is up (KEXEC_NOTE_UP). The note has a word, the kernel that was left and the one that was
 * started, with its size (Arch Linux has one name for all); with another of either it is another
 * kexec. Its second line names the machine, which may see the disks of others, and the root
 * if that was mounted.
 */
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>

#include "base/fs.h"
#include "base/log.h"
#include "host/firmware.h"
#include "host/probe/probe.h"
#include "record/record.h"
#include "steps/root/kexec.h"
#include "steps/root/next_boot.h"
#include "steps/root/root.h"
#include "units/units.h"

/* The longest that a machine takes from a reboot through its firmware to the netboot. */
#define RESTART_S 3600

bool kexec_is_noted(const struct step_context *context, const char *root)
{
	int fd = context->env->target_fd;
	struct buf note CLEANUP(buf_done) = BUF_INIT;
	char machine[160 + FACT_PATH_SIZE];

	(void)snprintf(machine, sizeof(machine), root ? "for %s %s\n" : "for %s",
		context->facts->uuid, root);
	return record_read(fd, RECORD_KEXEC, &note, NULL) == 0 &&
	       strstr(buf_text(&note), machine) && probe_is_by_root(fd, RECORD_KEXEC);
}

/* Whether a unit will run KEXEC_NOTE_UP. */
static bool is_answered(const struct step_context *context)
{
	struct buf unit CLEANUP(buf_done) = BUF_INIT;

	if (context->behind)
		return true;
	return !context->plan->as_is &&
	       env_read(context->env, UNIT_DIR "/" TRIAL_UNIT, &unit, NULL) == 0 &&
	       strstr(buf_text(&unit), KEXEC_NOTE_UP);
}

/* An OS that has never had a role has no unit that says so when the firmware has started it. Only
 * a machine that is back at once is known not to have got there. */
static bool is_back_at_once(int fd)
{
	struct stat st;

	return fs_stat(fd, RECORD_KEXEC, true, &st) < 0 ||
	       time(NULL) - st.st_mtime < RESTART_S;
}

/* Returns false if the note is needed and cannot be written. */
static bool write_note(
	const struct step_context *context, const char *word, const char *kernels)
{
	struct env *env = context->env;
	struct err why = ERR_INIT;
	const char *root = "";
	char text[800];

	/* Without the note "firmware", a disk that does not boot would cause a reboot loop. */
	if (context->boot_is_half ||
		!(is_answered(context) || strcmp(word, "firmware") == 0))
		return true;
	for (size_t i = 0; !context->behind && i < context->plan->count; i++)
		if (context->plan->steps[i].root)
			root = context->plan->steps[i].root->path;
	(void)snprintf(text, sizeof(text), "%s%s\nfor %s%s%s\n", word, kernels,
		context->facts->uuid, root[0] ? " " : "", root);
	if (root_open_place(env, RECORD_KEXEC, &why) == 0 &&
		env_write_record(env, RECORD_KEXEC, BUF_OF(text), &why) == 0)
		return true;
	log_event(LOG_LEVEL_WARN, "pivot", "warn",
		"%s; a kexec that does not come up will be tried again", why.text);
	return false;
}

/* failure: why the firmware does not start the OS; NULL when it does. A BIOS has no order that a
 * running system could set, and to wait here would hold a machine that merely lost its power. */
static void say_way(
	const struct step_context *context, bool must, const struct err *failure)
{
	if (failure && must)
		log_event(LOG_LEVEL_WARN, "pivot", "warn",
			"%s, so that the same kexec is the only way from here; if it fails again, boot this machine from its disk: serve it ipxe/local.ipxe",
			failure->text);
	else
		log_event(LOG_LEVEL_WARN, "pivot", "warn",
			"%srename '" RECORD_KEXEC
			"' of the installed OS to try that kexec again",
			failure ? ""
			: context->behind
				? "the firmware starts the OS from its disk, and no role is applied; "
				: "the firmware starts the OS from its disk; ");
}

/* A firmware that has just failed to start the OS is not asked again. */
static int leave_by_firmware(const struct step_context *context, const char *note,
	const char *kernels, struct err *err)
{
	if (str_has_prefix(note, "firmware") && is_back_at_once(context->env->target_fd))
		return err_set(err, E_KERNEL, "the firmware did not start the OS");
	if (!next_boot_started(context->env, START_FROM_DISK))
		TRY(firmware_boot_disk_next(
			context->env, context->role->os.install.present, err));
	return write_note(context, "firmware", kernels)
		       ? 0
		       : err_set(err, E_KERNEL,
				 "without '" RECORD_KEXEC
				 "' the machine could reboot in a loop");
}

/* err has the reason why kexec is impossible. The role for an OS behind its own initramfs travels with the kexec,
 * so the firmware is no substitute there. */
static int replace_kexec(const struct step_context *context, const char *note,
	const char *kernels, enum role_pivot *ret, struct err *err)
{
	struct err why = ERR_INIT;

	if (context->behind)
		return err->code;
	if (leave_by_firmware(context, note, kernels, &why) < 0) {
		log_event(LOG_LEVEL_WARN, "pivot", "warn",
			"a boot from the disk cannot replace kexec: %s", why.text);
		return err->code;
	}
	log_event(LOG_LEVEL_WARN, "pivot", "warn",
		"the firmware starts the OS from its disk instead of %s", err->text);
	*ret = ROLE_PIVOT_REBOOT;
	return 0;
}

int kexec_prepare(const struct step_context *context, bool must, enum role_pivot *ret,
	struct err *err)
{
	struct kexec_plan plan;
	char note[512], same[512];
	const struct str_path obstacle =
		next_boot_why_no_kexec(context->env, context->role);
	int fd = context->env->target_fd;
	struct stat st = {.st_size = 0};
	int rc = kexec_find(context, &plan, err);

	if (plan_is_on_trial(context->plan, context->facts))
		return rc < 0 || kexec_check_drivers(context, &plan, err) < 0
			       ? err->code
			       : next_boot_prepare_trial(context, &plan, ret, err);
	IGNORE_RESULT(
		fs_stat(fd, plan.kernel, true, &st)); /* kexec_load() says why not */
	/* A note from the time without kexec must not count once it is allowed again. */
	(void)snprintf(same, sizeof(same), " %s %s %lld%s", context->facts->kernel,
		plan.kernel, (long long)st.st_size, *obstacle.text ? " off" : "");
	if (fs_read_line(fd, RECORD_KEXEC, note, sizeof(note)) < 0 ||
		strcmp(note + strcspn(note, " "), same) != 0)
		note[0] = '\0';
	if (rc < 0)
		return must ? replace_kexec(context, note, same, ret, err) : rc;
	TRY(kexec_check_drivers(context, &plan, err));
	if (*obstacle.text) {
		(void)err_set(err, E_KERNEL, "kexec, because %s", obstacle.text);
		rc = replace_kexec(context, note, same, ret, err);
		if (rc == 0 || !(must || context->plan->next.has_parameters))
			return rc;
		log_event(LOG_LEVEL_WARN, "pivot", "warn",
			"only kexec can start this OS, although %s", obstacle.text);
	} else if (note[0]) {
		log_event(LOG_LEVEL_WARN, "pivot", "warn",
			"the kexec into '%s' was refused or did not come up in an earlier boot",
			plan.kernel);
		rc = leave_by_firmware(context, note, same, err);
		if (rc < 0 && !must && !str_has_prefix(note, "avoid"))
			write_note(context, "avoid", same);
		say_way(context, must, rc < 0 ? err : NULL);
		if (rc == 0)
			*ret = ROLE_PIVOT_REBOOT;
		if (rc == 0 || !must)
			return rc;
	}
	/* Only the agent's own boot entry is known to start this OS, so any other one is a last resort. */
	if (kexec_load(context, &plan, err) < 0)
		return must || context->role->os.install.present
			       ? replace_kexec(context, note, same, ret, err)
			       : err->code;
	write_note(context, "kexec", same);
	return 0;
}
