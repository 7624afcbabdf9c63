/* SPDX-License-Identifier: MIT */
/* Storage controllers whose disks are not visible yet, or will never be. */
#include <stdio.h>
#include <string.h>

#include "base/fs.h"
#include "host/probe/probe.h"
#include "host/sysfs.h"

/* drivers/nvme/host/sysfs.c and drivers/scsi/scsi_sysfs.c. libata probes its ports in the state "recovery". */
static const char *const starting_states[] = {
	"new", "connecting", "resetting", "created", "recovery"};
static const char *const failed_states[] = {"dead", "deleting"};
/* The PCI classes of RAID, SATA, SAS and NVMe controllers. */
static const char *const disk_classes[] = {"0x0104", "0x0106", "0x0107", "0x0108"};

static bool find_state(const struct env *env, const char *const *states, size_t count,
	char ret[PROBE_CONTROLLER_SIZE])
{
	struct strlist paths CLEANUP(strlist_done) = STRLIST_INIT;
	char state[32];

	IGNORE_RESULT(fs_glob(env->run_fd, "/sys/class/nvme/*", &paths));
	IGNORE_RESULT(fs_glob(env->run_fd, "/sys/class/scsi_host/*", &paths));
	for (size_t i = 0; i < paths.count; i++) {
		if (!sysfs_read(env, state, sizeof(state), "%s/state", paths.items[i]) ||
			!str_has_any_prefix(state, states, count))
			continue;
		(void)snprintf(ret, PROBE_CONTROLLER_SIZE,
			"the storage controller %s (%s)", str_base_name(paths.items[i]),
			state);
		return true;
	}
	return false;
}

bool probe_starting_controller(const struct env *env, char ret[PROBE_CONTROLLER_SIZE])
{
	return find_state(env, starting_states, ARRAY_LEN(starting_states), ret);
}

/* A driver that gives up on a controller releases it. */
bool probe_failed_controller(const struct env *env, char ret[PROBE_CONTROLLER_SIZE])
{
	struct strlist paths CLEANUP(strlist_done) = STRLIST_INIT;
	char class[16];

	IGNORE_RESULT(fs_glob(env->run_fd, "/sys/bus/pci/devices/*", &paths));
	for (size_t i = 0; i < paths.count; i++) {
		if (!sysfs_read(env, class, sizeof(class), "%s/class", paths.items[i]) ||
			!str_has_any_prefix(
				class, disk_classes, ARRAY_LEN(disk_classes)) ||
			fs_has_entry(env->run_fd, PATH("%s/driver", paths.items[i])))
			continue;
		(void)snprintf(ret, PROBE_CONTROLLER_SIZE,
			"the storage controller at %s (no driver is bound)",
			str_base_name(paths.items[i]));
		return true;
	}
	return find_state(env, failed_states, ARRAY_LEN(failed_states), ret);
}
