/* SPDX-License-Identifier: MIT */
/* File systems that are on several devices. */
#include <errno.h>
#include <fcntl.h>
#include <linux/btrfs.h>
#include <stdio.h>
#include <string.h>

#include "base/fs.h"
#include "base/log.h"
#include "host/module/module.h"
#include "host/mount.h"
#include "model/storage.h"
#include "steps/root/root_parts.h"

static int tell_kernel(
	struct env *env, int control, const struct fact_partition *part, struct err *err)
{
	struct btrfs_ioctl_vol_args device = {0};

	if (!str_copy(device.name, sizeof(device.name), part->path))
		return err_errno(
			err, ENAMETOOLONG, "tell the kernel of '%s'", part->path);
	if (env->sys->ioctl(control, BTRFS_IOC_SCAN_DEV, &device) < 0)
		return err_errno(err, errno, "tell the kernel of '%s'", part->path);
	return 0;
}

/* Tells of all devices of the btrfs whose first one this is. Copies are left out: the kernel
 * would take one of them, and not always the same. */
static int join_from(struct env *env, const struct facts *facts,
	const struct fact_partition *first, struct err *err)
{
	const struct fact_partition *part = storage_next_device(facts, first, NULL);
	int control CLEANUP(fd_close) = -1;

	if (part != first || first->devices < 2)
		return 0;
	TRY(storage_check_devices(facts, first, err));
	if (!mount_kernel_knows(env, "btrfs"))
		TRY(module_load(env, "btrfs", err));
	control = fs_open(env->run_fd, "dev/btrfs-control", O_RDONLY);
	if (control < 0)
		return err_errno(err, -control, "open '/dev/btrfs-control'");
	for (; part; part = storage_next_device(facts, first, part))
		TRY(tell_kernel(env, control, part, err));
	return 0;
}

void root_join_devices(struct env *env, const struct facts *facts)
{
	const struct fact_partition *part;

	FOR_EACH_PARTITION (part, facts) {
		struct err why = ERR_INIT;

		if (join_from(env, facts, part, &why) < 0)
			log_event(LOG_LEVEL_WARN, "root", "warn",
				"btrfs on %s: %s, ignoring", part->path, why.text);
	}
}

void root_mount_data(
	const struct fact_partition *partition, const char *data, char *ret, size_t size)
{
	const char *option =
		strcmp(partition->type, "xfs") == 0 ? "logdev=" : "journal_path=";

	if (!partition->log[0] || strstr(data, option))
		(void)str_copy(ret, size, data);
	else
		(void)snprintf(ret, size, "%s%s%s%s", data, data[0] ? "," : "", option,
			partition->log);
}
