/* SPDX-License-Identifier: MIT */
/* Step grow: the file system of the partition that step install has made larger fills it. The kernel
 * does that for all three kinds while they are mounted read-write. */
#include <errno.h>
#include <fcntl.h>
#include <linux/btrfs.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/statfs.h>

#include "base/fs.h"
#include "base/log.h"
#include "host/mount.h"
#include "model/disk/slots.h"
#include "steps/install/install_parts.h"
#include "steps/ops.h"

/* fs/xfs/libxfs/xfs_fs.h, which the kernel does not export: xfs_fsop_geom_v1, xfs_growfs_data. */
struct xfs_geometry {
	uint32_t before[2], agblocks, between[4], imaxpct;
	uint64_t behind[10];
};
struct xfs_growth {
	uint64_t blocks;
	uint32_t imaxpct;
};
#define XFS_IOC_FSGEOMETRY_V1 _IOR('X', 100, struct xfs_geometry)
#define XFS_IOC_FSGROWFSDATA _IOW('X', 110, struct xfs_growth)
#define EXT4_IOC_RESIZE_FS _IOW('f', 16, uint64_t) /* linux/ext4.h, since 6.4 */

/* Fedora CoreOS recreates an xfs that would grow beyond this many allocation groups. */
#define XFS_GROUPS_MAX 400ULL

/* An xfs keeps the size of its allocation groups and of its log when it grows. */
static void warn_of_groups(const struct fact_partition *part, uint64_t group_bytes)
{
	if (!group_bytes || part->size_bytes <= XFS_GROUPS_MAX * group_bytes)
		return;
	log_event(LOG_LEVEL_WARN, "grow", "warn",
		"the xfs on '%s' grows to %llu allocation groups, which slows down mounting and allocation; to avoid that, install with os.install.growToGiB: %llu, or use an image with a larger root or with ext4",
		part->path,
		(unsigned long long)((part->size_bytes - 1) / group_bytes + 1),
		XFS_GROUPS_MAX * group_bytes >> 30);
}

int install_resize(const struct sys_ops *sys, int fd, const struct fact_partition *part)
{
	struct btrfs_ioctl_vol_args all = {.fd = 0};
	struct btrfs_ioctl_fs_info_args info = {.flags = 0};
	struct xfs_geometry geometry;
	struct statfs st;
	uint64_t blocks;

	if (strcmp(part->type, "btrfs") == 0) {
		/* The only device has another ID than 1 where it has followed an earlier one. */
		TRY(sys->ioctl(fd, BTRFS_IOC_FS_INFO, &info));
		(void)snprintf(all.name, sizeof(all.name), "%llu:max",
			info.num_devices == 1 ? (unsigned long long)info.max_id : 1);
		return sys->ioctl(fd, BTRFS_IOC_RESIZE, &all);
	}
	TRY(fstatfs(fd, &st));
	blocks = part->size_bytes / (uint64_t)st.f_bsize;
	if (strcmp(part->type, "xfs") != 0)
		return sys->ioctl(fd, EXT4_IOC_RESIZE_FS, &blocks);
	TRY(sys->ioctl(fd, XFS_IOC_FSGEOMETRY_V1, &geometry));
	warn_of_groups(part, geometry.agblocks * (uint64_t)st.f_bsize);
	return sys->ioctl(
		fd, XFS_IOC_FSGROWFSDATA, &(struct xfs_growth){blocks, geometry.imaxpct});
}

static int grow_partition(
	struct env *env, const struct fact_partition *part, struct err *err)
{
	struct mount_points points CLEANUP(mount_points_done) = {NULL, 0};

	TRY(mount_points_beneath(env, env->target_path, &points, err));
	for (size_t i = 0; i < points.count; i++) {
		int fd CLEANUP(fd_close) = -1;

		if (strcmp(points.items[i].source, part->path) != 0 ||
			strcmp(part->type, "vfat") == 0 || !points.items[i].writable)
			continue;
		fd = fs_open(env->run_fd, points.items[i].path, O_RDONLY | O_DIRECTORY);
		if (fd >= 0 && install_resize(env->sys, fd, part) == 0)
			return 0;
		return err_errno(err, fd < 0 ? -fd : errno,
			"grow the %s on '%s' to %llu MiB", part->type, part->path,
			(unsigned long long)part->size_bytes >> 20);
	}
	log_event(LOG_LEVEL_WARN, "grow", "warn", "the last partition, '%s', %s",
		part->path,
		part->group[0]
			? "is a physical volume; `pvresize` and `lvextend -r` in the OS use its new room"
			: "holds no ext4, xfs or btrfs that the OS writes to, so that no file system grows");
	return 0;
}

/* The image's last partition. Those that were kept follow it. */
static unsigned int find_last(const struct step_context *context, const struct gpt *gpt)
{
	const struct role_install *install = &context->role->os.install;
	const struct fact_disk *disk = context->plan->install.disk;
	const struct fact_partition *last = NULL;

	for (size_t i = 0; i < disk->partition_count && install->keep_partitions.count;
		i++)
		if (!install_keeps(install, &disk->partitions[i]) &&
			(!last || disk->partitions[i].start_bytes > last->start_bytes))
			last = &disk->partitions[i];
	return last ? last->number : gpt->last;
}

static int grow_apply(
	struct step_context *context, const struct step *step, struct err *err)
{
	const struct fact_disk *disk = context->plan->install.disk;
	struct gpt gpt = {.head = NULL};
	struct err why = ERR_INIT;
	int rc = install_read_table(context->env, disk, &gpt, &why);

	for (size_t i = 0; i < disk->partition_count && rc == 0; i++) {
		const unsigned int number = disk->partitions[i].number;
		const struct fact_partition *inside =
			disk->slots.format
				? slots_filesystem(context->facts, disk, number)
				: &disk->partitions[i];

		if (!inside ||
			(disk->slots.format &&
				number ==
					(context->facts->tries_slot
							? disk->slots.slot
							: slot_state_idle(&disk->slots))))
			continue;

		struct fact_partition part = *inside;
		struct gpt_partition entry;
		const bool is_slot = gpt_partition(&gpt, number, &entry) &&
				     install_is_slot(&entry) && part.type[0] &&
				     part.size_bytes > INSTALL_SLOT_RESERVE_BYTES;

		if (is_slot)
			part.size_bytes -= INSTALL_SLOT_RESERVE_BYTES;
		if (is_slot || number == find_last(context, &gpt))
			rc = grow_partition(context->env, &part, &why);
	}
	free(gpt.head);
	return install_record(context, step, rc < 0 ? &why : NULL, err);
}

const struct step_ops step_grow_ops = {.name = "grow",
	.writes_target = true,
	.check = install_check_once,
	.apply = grow_apply};
