/* SPDX-License-Identifier: MIT */
#include "steps/root/next_boot.h"

#include <errno.h>
#include <string.h>

#include "base/fs.h"
#include "base/log.h"
#include "host/firmware.h"
#include "steps/install/node_os.h"
#include "steps/root/root.h"

#define GUARD_ARCHIVE RECORD_NEXT_BOOT "/guard.cpio"

bool next_boot_started(const struct env *env, const char *how)
{
	struct cmdline cmdline CLEANUP(cmdline_done) = {.text = NULL};
	const char *value = kexec_read_cmdline(env, &cmdline, NULL) == 0
				    ? cmdline_last(&cmdline, START_PARAMETER)
				    : NULL;

	return value && strcmp(value, how) == 0;
}

struct artifact next_boot_os_image(const struct role_install *install)
{
	return (struct artifact){.kind = ARTIFACT_FILE,
		.url = install->image.url,
		.sha256 = install->image.sha256,
		.path = RECORD_NEXT_BOOT "/os-image",
		.mode = 0600};
}

struct str_path next_boot_why_no_kexec(const struct env *env, const struct role *role)
{
	char reason[ERR_TEXT_MAX];

	if (role->cluster.update.present && !role->cluster.update.kexec)
		return str_path("update.kexec is false");
	if (fs_read_line(env->target_fd, RECORD_NO_KEXEC, reason, sizeof(reason)) < 0)
		return (struct str_path){""};
	return str_path(
		"kexec has failed here (%s), and is not used until you run 'promenade update --retry' on the node",
		reason);
}

int next_boot_give_up_kexec(struct env *env, const char *reason, struct err *err)
{
	const struct str_path line = str_path("%.160s\n", reason);

	log_event(LOG_LEVEL_WARN, "kexec", "warn", "%s; the firmware is used instead",
		reason);
	TRY(root_open_place(env, RECORD_NO_KEXEC, err));
	return env_write_record(env, RECORD_NO_KEXEC, BUF_OF(line.text), err);
}

static int remove_file(struct env *env, const char *path, struct err *err)
{
	if (!fs_exists(env->target_fd, path))
		return 0;
	TRY(root_open_place(env, path, err));
	return env_remove(env, path, err);
}

int next_boot_end_request(struct env *env, bool has_failed, struct err *err)
{
	if (has_failed && fs_exists(env->target_fd, NEXT_BOOT_REQUESTED))
		TRY(next_boot_give_up_kexec(env,
			"the netboot image hung, or found no network or no disk", err));
	return remove_file(env, NEXT_BOOT_REQUESTED, err);
}

/* If no server answers after the firmware either, kexec was not the cause. */
int next_boot_arrive(const struct step_context *context, struct err *err)
{
	struct env *env = context->env;

	TRY(remove_file(env, NEXT_BOOT_TOKEN, err));
	return next_boot_end_request(env,
		!next_boot_started(env, START_BY_KEXEC) && !context->is_stale &&
			!context->plan->as_is,
		err);
}

static int write_trial_entry(const struct step_context *context,
	const struct kexec_plan *plan, struct err *err)
{
	struct buf guard CLEANUP(buf_done) = BUF_INIT;
	struct kexec_plan entry = *plan;
	struct env *env = context->env;

	TRY(slot_trial_pack(context, &guard, entry.cmdline, sizeof(entry.cmdline), err));
	if (!str_copy(entry.initrd, sizeof(entry.initrd),
		    PATH("%s " GUARD_ARCHIVE, plan->initrd)))
		return err_set(
			err, E_KERNEL, "the boot entry has too many initramfs files");
	TRY(root_open_place(env, GUARD_ARCHIVE, err));
	TRY(env_write_record(env, GUARD_ARCHIVE, &guard, err));
	return slot_once_write(env, &entry, err);
}

/* After a kexec the boot order is not known. If the machine netboots, the repeated trial gets here again. */
static int start_by_firmware(struct env *env, struct err *err)
{
	if (next_boot_started(env, START_BY_KEXEC))
		TRY(env_write_record(env, NEXT_BOOT_REPEAT, BUF_OF(REPEAT_IS_DUE), err));
	else if (!next_boot_started(env, START_FROM_DISK) &&
		 firmware_boot_disk_next(env, true, err) < 0)
		return err_wrap(err, "put the disk first in the boot order");
	return slot_once_arm(env, err);
}

/* A BIOS that has netbooted cannot be sent to its disk. If the new OS has the running kernel, switch_root tests all but its initramfs. */
static bool can_keep_kernel(const struct step_context *context)
{
	const struct facts *facts = context->facts;

	return !context->plan->next.has_parameters &&
	       strcmp(facts->target.newest_kernel, facts->kernel) == 0;
}

int next_boot_prepare_trial(const struct step_context *context,
	const struct kexec_plan *plan, enum role_pivot *ret, struct err *err)
{
	struct env *env = context->env;
	struct str_path obstacle = next_boot_why_no_kexec(env, context->role);
	struct err why = ERR_INIT;
	int refusal = 0;

	if (!context->role->cluster.update.on_change && !*obstacle.text)
		return kexec_load(context, plan, err);
	IGNORE_RESULT(
		write_trial_entry(context, plan, &why)); /* kexec works without it */
	if (!*obstacle.text) {
		refusal = kexec_load(context, plan, err);
		/* A missing or damaged kernel is a fault of the new OS, not of this machine. */
		if (refusal == 0 || refusal == -ENOENT || refusal == -ENOEXEC)
			return refusal;
		obstacle = str_path("%s", err->text);
		TRY(next_boot_give_up_kexec(env, obstacle.text, err));
	}
	if (!why.code && start_by_firmware(env, &why) == 0) {
		log_event(LOG_LEVEL_NOTICE, "pivot", "trial",
			"the firmware starts the trial: %s", obstacle.text);
		*ret = ROLE_PIVOT_REBOOT;
		return 0;
	}
	if (refusal && !can_keep_kernel(context))
		return refusal;
	log_event(LOG_LEVEL_WARN, "pivot", "warn",
		"GRUB cannot start the trial (%s), so it %s, although %s", why.text,
		can_keep_kernel(context) ? "keeps the running kernel" : "needs kexec",
		obstacle.text);
	if (!can_keep_kernel(context))
		return kexec_load(context, plan, err);
	*ret = ROLE_PIVOT_SWITCH_ROOT;
	return 0;
}
