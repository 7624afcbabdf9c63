/* SPDX-License-Identifier: MIT */
/*
 * A kexec that hangs would hang at each boot: the machine notes it in /boot, and the OS says there
 * that it is up (KEXEC_NOTE_UP). The note has a word, the kernel that was left and the one that was
 * started, with its size (Arch Linux has one name for all); with another of either it is another
 * kexec. Its second line names the machine, which may see the disks of others.
 */
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>

#include "base/fs.h"
#include "base/log.h"
#include "host/firmware.h"
#include "host/probe/probe.h"
#include "steps/edit/trial.h"
#include "steps/edit/unit_file.h"
#include "steps/root/kexec.h"
#include "steps/root/root.h"
#include "steps/root/root_parts.h"

/* The longest that a machine takes from a reboot through its firmware to the netboot. */
#define RESTART_S 3600

bool kexec_is_noted(const struct step_context *context)
{
	int fd = context->env->target_fd;
	struct buf note CLEANUP(buf_done) = BUF_INIT;
	char machine[160];

	(void)snprintf(machine, sizeof(machine), "for %s", context->facts->uuid);
	return fs_read(fd, KEXEC_NOTE, FS_TEXT_MAX, &note, NULL) == 0 &&
	       strstr(buf_text(&note), machine) && probe_is_by_root(fd, KEXEC_NOTE);
}

/* Whether the OS mounts the file system of the note read-only. */
static bool is_read_only(struct env *env)
{
	struct fstab fstab CLEANUP(fstab_done) = {NULL, 0};
	const struct fstab_entry *entry;

	root_try_fstab(env, &fstab);
	entry = fstab_find(&fstab, root_is_mounted(env, "/boot") ? "/boot" : "/");
	return entry && fstab_has_option(entry, "ro");
}

/* Whether a unit will run KEXEC_NOTE_UP, and can write. */
static bool is_answered(const struct step_context *context)
{
	struct buf unit CLEANUP(buf_done) = BUF_INIT;

	if (context->behind)
		return true;
	return !context->plan->as_is &&
	       fs_read(context->env->target_fd, UNIT_DIR "/" TRIAL_UNIT, FS_TEXT_MAX,
		       &unit, NULL) == 0 &&
	       strstr(buf_text(&unit), KEXEC_NOTE_UP) && !is_read_only(context->env);
}

/* An OS that has never had a role has no unit that says so when the firmware has started it. Only
 * a machine that is back at once is known not to have got there. */
static bool is_back_at_once(int fd)
{
	struct stat st;

	return fs_stat(fd, KEXEC_NOTE, true, &st) < 0 ||
	       time(NULL) - st.st_mtime < RESTART_S;
}

static void write_note(
	const struct step_context *context, const char *word, const char *kernels)
{
	struct env *env = context->env;
	struct err why = ERR_INIT;
	char text[640];
	/* An EFI system partition takes no mode without x. */
	struct fs_content content = {text, 0, 0755};

	if (context->boot_is_half || !is_answered(context))
		return;
	content.len = (size_t)snprintf(text, sizeof(text), "%s%s\nfor %s\n", word,
		kernels, context->facts->uuid);
	if (root_open_place(env, KEXEC_NOTE, &why) == 0 &&
		fs_replace(env->sys, env->target_fd, KEXEC_NOTE, &content, &why) == 0)
		return;
	log_event(LOG_LEVEL_WARN, "pivot", "warn",
		"%s; a kexec that does not come up will be tried again", why.text);
}

int kexec_prepare(const struct step_context *context, bool must, enum role_pivot *ret,
	struct err *err)
{
	struct kexec_plan plan;
	char line[512], same[512];
	int fd = context->env->target_fd;
	struct stat st = {.st_size = 0};
	const char *rest;
	int rc;

	TRY(kexec_find(context, &plan, err));
	IGNORE_RESULT(
		fs_stat(fd, plan.kernel, true, &st)); /* kexec_load() says why not */
	(void)snprintf(same, sizeof(same), " %s %s %lld", context->facts->kernel,
		plan.kernel, (long long)st.st_size);
	rc = fs_read_line(fd, KEXEC_NOTE, line, sizeof(line));
	rest = rc < 0 ? NULL : strchr(line, ' ');
	if (rest && strcmp(rest, same) == 0) {
		log_event(LOG_LEVEL_WARN, "pivot", "warn",
			"the kexec into '%s' did not come up in an earlier boot; remove '" KEXEC_NOTE
			"' of the installed OS to try it again",
			plan.kernel);
		/* A firmware that did not start the OS either is not asked twice. */
		rc = str_has_prefix(line, "firmware") && is_back_at_once(fd)
			     ? err_set(err, E_KERNEL, "the firmware did not start the OS")
			     : firmware_boot_disk_next(context->env,
				       context->role->os.install.present, err);
		if (rc == 0 || !str_has_prefix(line, "avoid"))
			write_note(context, rc < 0 ? "avoid" : "firmware", same);
		if (rc == 0)
			*ret = ROLE_PIVOT_REBOOT;
		if (rc == 0 || !must)
			return rc;
		log_event(LOG_LEVEL_WARN, "pivot", "warn", "%s; trying it again",
			err->text);
	}
	TRY(kexec_load(context, &plan, err));
	write_note(context, "kexec", same);
	return 0;
}
