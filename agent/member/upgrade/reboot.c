/* SPDX-License-Identifier: MIT */
#include "member/upgrade/reboot.h"

#include <string.h>

#include "base/fs.h"
#include "base/log.h"
#include "host/firmware.h"
#include "host/probe/probe.h"
#include "host/systemd.h"
#include "member/upgrade/update_source.h"
#include "model/install.h"
#include "steps/install/node_os.h"
#include "steps/root/next_boot.h"

/* The parameters of the last netboot that its boot loader has worked out for this machine. */
#define PARAMETERS_PATH RECORD_SOURCE "/parameters"
/* The boot loader says that it has not verified the image. A signed command line does not have this word. */
#define UNVERIFIED "promenade.unverified"

/* The watchdog that the netboot image has driven. */
#define WATCHDOG_PATH RECORD_SOURCE "/watchdog"
#define WATCHDOG_OPTIONS "/etc/modprobe.d/promenade-watchdog.conf"
#define WATCHDOG_IDENTITY "sys/class/watchdog/watchdog0/identity"

enum { KERNEL, INITRAMFS, OS_IMAGE, FILE_COUNT };

/* Most drivers would stop the watchdog at the kexec (node.md#watchdog). */
static void note_watchdog(const struct step_context *context, struct edits *ret)
{
	char identity[64];

	if (!context->role->cluster.update.on_change ||
		fs_read_line(context->env->run_fd, WATCHDOG_IDENTITY, identity,
			sizeof(identity)) < 0) {
		edits_add_absent(ret, WATCHDOG_PATH, "there is no watchdog for a kexec");
		edits_add_absent(
			ret, WATCHDOG_OPTIONS, "there is no watchdog for a kexec");
		return;
	}
	edits_add_record(ret, WATCHDOG_PATH, BUF_OF(identity), "for `promenade update`");
	edits_add_text(ret, WATCHDOG_OPTIONS, "options watchdog stop_on_reboot=0\n",
		"the watchdog covers a kexec");
}

int reboot_note_netboot(
	const struct step_context *context, struct edits *ret, struct err *err)
{
	const char *address = context->role->cluster.advertise_address;
	struct cmdline cmdline CLEANUP(cmdline_done) = {.text = NULL};
	struct buf kept CLEANUP(buf_done) = BUF_INIT;
	char mac[18];

	TRY(kexec_read_cmdline(context->env, &cmdline, err));
	if (cmdline_boot_mac(&cmdline, mac, NULL) == 0) {
		str_replace_char(mac, ':', '-');
		buf_printf(&kept, "BOOTIF=01-%s ", mac);
	}
	for (const struct cmdline_word *word = cmdline.words;
		address && word < cmdline.words + cmdline.count; word++)
		if (strcmp(word->name, "ip") == 0 && word->value &&
			str_has_prefix(word->value, PATH("%s::", address)) &&
			!strpbrk(word->value, " \t\"")) {
			buf_printf(&kept, "ip=%s ", word->value);
			break;
		}
	buf_add_str(&kept, cmdline_last(&cmdline, UNVERIFIED) ? UNVERIFIED "\n" : "\n");
	edits_add_record(ret, PARAMETERS_PATH, &kept, "for `promenade update`");
	note_watchdog(context, ret);
	return 0;
}

static void list_files(const struct role *role, struct artifact ret[FILE_COUNT])
{
	const struct role_netboot *netboot = &role->cluster.netboot;

	ret[KERNEL] = (struct artifact){ARTIFACT_FILE, netboot->kernel.url,
		netboot->kernel.sha256, RECORD_NEXT_BOOT "/vmlinuz", .mode = 0600};
	ret[INITRAMFS] = (struct artifact){ARTIFACT_FILE, netboot->initramfs.url,
		netboot->initramfs.sha256, RECORD_NEXT_BOOT "/initramfs", .mode = 0600};
	ret[OS_IMAGE] = next_boot_os_image(&role->os.install);
}

static int describe_image(const struct reboot *reboot, const char *start,
	struct kexec_plan *ret, struct err *err)
{
	struct buf parameters CLEANUP(buf_done) = BUF_INIT;
	struct artifact files[FILE_COUNT];

	list_files(reboot->role, files);
	(void)str_copy(ret->kernel, sizeof(ret->kernel), files[KERNEL].path);
	(void)str_copy(ret->initrd, sizeof(ret->initrd), files[INITRAMFS].path);
	TRY(record_read(reboot->env->target_fd, PARAMETERS_PATH, &parameters, err));
	TRY(OOM_IF(buf_printf(&parameters, START_PARAMETER "=%s %s", start,
			   reboot->role->cluster.netboot.cmdline) < 0,
		err));
	str_replace_char(parameters.bytes, '\n', ' ');
	return str_copy(ret->cmdline, sizeof(ret->cmdline), parameters.bytes)
		       ? 0
		       : err_set(err, E_ROLE, "cluster.netboot.cmdline is too long");
}

static const char *find_need_for_netboot(const struct reboot *reboot, bool is_signed)
{
	const struct role_install *install = &reboot->role->os.install;
	const char *had = reboot->accepted->cluster.advertise_address,
		   *has = reboot->role->cluster.advertise_address;
	unsigned int root = 0;
	const struct fact_disk *disk =
		install->present ? install_find_own(reboot->facts, install, &root) : NULL;
	char parameters[512];
	struct kexec_plan plan;
	int rc = 0;

	if (fs_read_line(reboot->env->target_fd, PARAMETERS_PATH, parameters,
		    sizeof(parameters)) < 0)
		return "this release has not netbooted it yet";
	rc = describe_image(reboot, START_BY_KEXEC, &plan, &(struct err)ERR_INIT);
	if (rc < 0)
		return rc == -E_ROLE
			       ? "cluster.netboot.cmdline is too long"
			       : "the parameters of its last netboot cannot be read";
	if (!is_signed && !strstr(parameters, UNVERIFIED))
		return "its boot loader may verify the netboot image, and the role is not signed";
	if (disk && install->generation > install_generation_of(disk->table))
		return "os.install.generation asks for a reinstallation";
	return has && (!had || strcmp(had, has) != 0) ? "advertiseAddress has changed"
						      : NULL;
}

void reboot_choose(struct reboot *reboot)
{
	const struct role_cluster *cluster = &reboot->role->cluster;
	struct env *env = reboot->env;
	const char *need = NULL;
	bool is_signed = false;

	if (!cluster->update.on_change || !cluster->netboot.present ||
		!probe_is_own_kernel(env) || !systemd_runs(env))
		return;
	is_signed = update_source_boot_would_trust(env, reboot->text);
	need = find_need_for_netboot(reboot, is_signed);
	reboot->starts_image = !need;
	if (need)
		reboot->obstacle = str_path("it must netboot, because %s", need);
	else if (!is_signed && firmware_has_secure_boot(env))
		reboot->obstacle =
			str_path("Secure Boot is on, and the role is not signed");
	else if (reboot->role->os.pivot == ROLE_PIVOT_SWITCH_ROOT ||
		 reboot->role->os.pivot == ROLE_PIVOT_REBOOT)
		reboot->obstacle = str_path("os.pivot avoids kexec");
	else if (!cluster->update.kured)
		reboot->obstacle = next_boot_why_no_kexec(env, reboot->role);
	reboot->uses_kexec = !*reboot->obstacle.text && !cluster->update.kured;
}

/* Returns 1 if the file was missing. */
static int download_file(struct env *env, struct fetch *fetch,
	const struct artifact *file, struct err *err)
{
	char change[400];
	bool is_done = false;

	TRY(artifact_check(env, file, &is_done, change, sizeof(change), err));
	if (is_done)
		return 0;
	TRY(artifacts_check_space(env, fetch, file, 1, err));
	TRY(artifacts_apply(env, fetch, file, 1, NULL, err));
	return 1;
}

int reboot_download(
	struct reboot *reboot, struct fetch *fetch, bool with_os, struct err *err)
{
	struct artifact files[FILE_COUNT];
	int has_fetched = 0;

	list_files(reboot->role, files);
	for (size_t i = 0; i < FILE_COUNT; i++) {
		const bool is_needed = i == OS_IMAGE ? with_os : reboot->starts_image;
		const int rc =
			is_needed ? download_file(reboot->env, fetch, &files[i], err) : 0;

		/* The boot can stream the OS into its slot. */
		if (rc == -ENOSPC && i == OS_IMAGE)
			reboot->no_room = *err;
		else if (rc < 0)
			return rc;
		else
			has_fetched |= rc;
	}
	return has_fetched;
}

static int arm(struct env *env, const struct kexec_plan *plan, struct err *err)
{
	struct edits edits CLEANUP(edits_done) = EDITS_INIT;

	TRY(slot_once_write(env, plan, err));
	TRY(slot_once_add_hook(env, &edits, err));
	TRY(edits_apply(env, &edits, err));
	return slot_once_arm(env, err);
}

/* A watchdog that the image does not take over would reset the machine in the middle of its update. */
static int request_watchdog(
	struct env *env, const struct kexec_plan *plan, struct err *err)
{
	char identity[64];

	if (strstr(plan->cmdline, "promenade.watchdog=0") ||
		fs_read_line(env->run_fd, WATCHDOG_IDENTITY, identity, sizeof(identity)) <
			0 ||
		!fs_line_is(env->target_fd, WATCHDOG_PATH, identity))
		return 0;
	TRY(env_write_run(env, "run/systemd/system.conf.d/promenade.conf",
		BUF_OF("[Manager]\nKExecWatchdogSec=5min\n"), 0644, err));
	return systemd_call(env, (const char *const[]){"daemon-reload", NULL}, err);
}

int reboot_prepare(struct reboot *reboot, struct err *err)
{
	struct env *env = reboot->env;
	struct err why = ERR_INIT;
	struct kexec_plan plan;

	if (!reboot->starts_image)
		return env_remove(env, NEXT_BOOT_TOKEN, err);
	TRY(describe_image(reboot, START_FROM_DISK, &plan, err));
	if (fs_exists(env->target_fd, RECORD_SLOT) && arm(env, &plan, &why) < 0)
		log_event(LOG_LEVEL_WARN, "update", "warn",
			"a boot through the firmware must be a netboot: %s", why.text);
	if (!reboot->uses_kexec)
		return 0;
	TRY(describe_image(reboot, START_BY_KEXEC, &plan, err));
	if (request_watchdog(env, &plan, &why) < 0)
		log_event(LOG_LEVEL_WARN, "update", "warn",
			"no watchdog covers the kexec: %s", why.text);
	if (kexec_load_files(env, &plan, NULL, &why) == 0)
		return env_write_record(env, NEXT_BOOT_REQUESTED, BUF_OF(""), err);
	TRY(next_boot_give_up_kexec(env, why.text, err));
	reboot->uses_kexec = false;
	reboot->obstacle = next_boot_why_no_kexec(env, reboot->role);
	return 0;
}

int reboot_discard(struct env *env, struct err *err)
{
	struct artifact files[FILE_COUNT];

	if (!fs_exists(env->target_fd, RECORD_NEXT_BOOT))
		return 0;
	TRY(env_remove(env, NEXT_BOOT_TOKEN, err));
	list_files(&(struct role){.name = NULL}, files);
	for (size_t i = 0; i < FILE_COUNT; i++)
		TRY(artifact_remove(env, files[i].path, err));
	return env_remove_tree(env, RECORD_NEXT_BOOT, err);
}
