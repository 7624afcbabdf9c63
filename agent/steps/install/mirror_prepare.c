/* SPDX-License-Identifier: MIT */
#include "steps/install/mirror_prepare.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/fs.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "base/fs.h"
#include "base/le.h"
#include "host/module/module.h"
#include "host/volume/mirror.h"
#include "host/volume/slot_store.h"
#include "model/disk/disk_rule.h"
#include "model/disk/disk_search.h"
#include "model/install.h"
#include "model/raid.h"
#include "model/disk/slots.h"
#include "steps/install/install_parts.h"

bool mirror_is_assembled(const struct facts *facts, const struct fact_disk *disk)
{
	for (unsigned int number = SLOT_A; number <= SLOT_VAR && disk->slots.is_mirrored;
		number++)
		if (!slots_device(facts, disk, number))
			return false;
	return true;
}

static bool has_diverged(const struct fact_disk *disk)
{
	return strstr(slots_partition(disk, SLOT_VAR)->why, RAID_DIVERGED) ||
	       strstr(slots_partition(disk, disk->slots.slot)->why, RAID_DIVERGED);
}

static int resolve(struct env *env, const struct facts *facts,
	const struct role_install *install, const struct fact_disk *own, struct err *err)
{
	const struct fact_disk *approved = NULL;
	unsigned int approvals = 0;
	char choices[300] = "";

	for (size_t i = 0; i < facts->disk_count; i++) {
		const struct fact_disk *half = &facts->disks[i];
		struct install_offer offer;

		if (!slots_is_half(own, half) || !install_describe(facts, half, &offer))
			continue;
		str_add_item(choices, sizeof(choices), "'%s' for %s (%s)", offer.hash,
			offer.id, half->path);
		if (disk_find_approval(facts, install, half)) {
			approved = half;
			approvals++;
		}
	}
	if (approvals != 1)
		return err_set(err, E_INSTALL,
			"the halves of the mirror have run separately; back up what you need, then add exactly one hash to os.erase, to discard that half: %s",
			choices);
	TRY(install_erase(env, facts, install, approved, err));
	return 1;
}

/* Somebody may have grown the ext4 into the room for the superblock (Documentation/filesystems/ext4/super.rst). */
static bool has_room(const struct env *env, const struct fact_partition *part)
{
	int fd CLEANUP(fd_close) = fs_open(env->run_fd, part->path, O_RDONLY);
	unsigned char super[1024];

	if (strcmp(part->type, "linux_raid_member") == 0)
		return true;
	return strcmp(part->type, "ext4") == 0 &&
	       pread(fd, super, sizeof(super), 1024) == sizeof(super) &&
	       super[0x18] <= 6 &&
	       (le_read(super + 0x04, 4) | le_read(super + 0x150, 4) << 32) <=
		       (part->size_bytes - MIRROR_TAIL_BYTES) >> (10 + super[0x18]);
}

static bool can_convert(struct env *env, const struct fact_disk *own)
{
	return own->slots.has_raid &&
	       has_room(env, slots_partition(own, own->slots.slot)) &&
	       has_room(env, slots_partition(own, SLOT_VAR)) &&
	       (fs_exists(env->run_fd, "sys/module/raid1") ||
		       module_load(env, "raid1", NULL) == 0);
}

static bool is_data(const void *context UNUSED, const struct fact_disk *disk)
{
	return disk_is_data(disk);
}

static int read_sector_size(const struct env *env, const struct fact_disk *disk,
	int *ret_bytes, struct err *err)
{
	int fd CLEANUP(fd_close) = fs_open(env->run_fd, disk->path, O_RDONLY);

	return fd < 0 || ioctl(fd, BLKSSZGET, ret_bytes) < 0
		       ? err_errno(err, fd < 0 ? -fd : errno,
				 "read the sector size of %s", disk->path)
		       : 0;
}

int mirror_find_spare(const struct env *env, struct disk_search *search,
	const struct fact_disk **ret, struct err *err)
{
	const struct fact_disk *spare;
	int needed_bytes = 0, spare_bytes = 0;
	char name[DISK_TEXT_SIZE];

	TRY(disk_search_run(search, &spare, err));
	TRY(read_sector_size(env, search->half, &needed_bytes, err));
	TRY(read_sector_size(env, spare, &spare_bytes, err));
	disk_describe(search->facts, spare, name, sizeof(name));
	if (spare_bytes != needed_bytes)
		return err_set(err, E_INSTALL,
			"%s has sectors of %d bytes, and the mirror needs %d; replace that disk, or name another one in os.install.mirror",
			name, spare_bytes, needed_bytes);
	*ret = spare;
	return 0;
}

int mirror_find_second(const struct env *env, const struct facts *facts,
	const struct role_install *install, const struct fact_disk *own, struct err *err)
{
	struct disk_search search = disk_search_mirror(facts, install, own, false);
	const struct fact_disk *second;

	search.is_taken = disk_given_name(&install->mirror) ? NULL : is_data;
	return mirror_find_spare(env, &search, &second, err);
}

int mirror_prepare(struct env *env, const struct facts *facts,
	const struct role_install *install, const struct fact_disk *own, struct err *err)
{
	struct slots_state state = own->slots;
	int changed = 0;

	if (state.is_mirrored && has_diverged(own))
		return resolve(env, facts, install, own, err);
	if (!install->mirror.present || !can_convert(env, own) ||
		!slots_device(facts, own, state.slot) ||
		!slots_device(facts, own, SLOT_VAR))
		return 0;
	/* The conversion is permanent, and a machine with one disk would always report a degraded mirror. */
	if (!state.is_mirrored &&
		mirror_find_second(env, facts, install, own, &(struct err)ERR_INIT) < 0)
		return 0;
	state.is_mirrored = true;
	if (!own->slots.is_mirrored)
		TRY(slot_store_write(env, &state, err));
	for (unsigned int number = SLOT_A; number <= SLOT_VAR; number++) {
		const struct fact_partition *part = slots_partition(own, number);
		const char *device = slots_device(facts, own, number);

		/* Only the idle slot can lack a device here: its source was lost during a rebuild. */
		if (device && strcmp(device, part->path) != 0)
			continue;
		TRY(mirror_create(env, part, err));
		changed = 1;
	}
	return changed;
}
