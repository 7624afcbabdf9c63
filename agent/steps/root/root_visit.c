/* SPDX-License-Identifier: MIT */
/* A look at file systems that may be anybody's: none is changed by it. */
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/mount.h>

#include "base/fs.h"
#include "base/log.h"
#include "host/mount.h"
#include "model/storage.h"
#include "steps/root/root_parts.h"

/* A read-only mount still replays a journal, which writes, unless told not to
 * (Documentation/admin-guide/ext4.rst noload, xfs.rst norecovery, btrfs rescue=). An ext
 * file system may ask for a kernel panic at its first error. */
static const struct {
	const char *type;
	const char *data;
} look_options[] = {
	{"ext4", "noload,errors=continue"},
	{"ext3", "noload,errors=continue"},
	{"xfs", "norecovery"},
	{"btrfs", "rescue=nologreplay"},
};

/* Where the root of an OS is within a file system (btrfs subvolumes of installers). */
static const char *const places[] = {".", "@", "@rootfs", "root"};

const char *root_look_data(const char *type)
{
	for (size_t i = 0; i < ARRAY_LEN(look_options); i++)
		if (strcmp(look_options[i].type, type) == 0)
			return look_options[i].data;
	return NULL;
}

/* Calls look for the subvolumes of a btrfs, any of which may be an operator's root. */
static int look_into_subvolumes(const struct root_visitor *visitor,
	const struct fact_partition *partition, int fd, struct err *err)
{
	struct strlist names CLEANUP(strlist_done) = STRLIST_INIT;
	int rc = 0;

	if (strcmp(partition->type, "btrfs") != 0 || fs_list(fd, ".", &names) < 0)
		return 0;
	for (size_t i = 0; i < names.count && rc == 0; i++) {
		int place CLEANUP(fd_close) = -1;

		if (root_is_subvolume(fd, names.items[i]))
			place = fs_open(fd, names.items[i], O_RDONLY | O_DIRECTORY);
		if (place >= 0)
			rc = visitor->look(visitor->context, partition, place, err);
	}
	return rc;
}

/* Calls look for each place of a file system where an OS may be, until it has seen enough. */
static int look_into(const struct root_visitor *visitor,
	const struct fact_partition *partition, int fd, struct err *err)
{
	int rc = 0;

	for (size_t i = 0; i < ARRAY_LEN(places) && rc == 0; i++) {
		int place CLEANUP(fd_close) =
			fs_open(fd, places[i], O_RDONLY | O_DIRECTORY);

		if (place >= 0)
			rc = visitor->look(visitor->context, partition, place, err);
	}
	return rc == 0 ? look_into_subvolumes(visitor, partition, fd, err) : rc;
}

/* Mounts one partition, looks at it and unmounts it. */
static int visit_partition(struct env *env, const struct root_visitor *visitor,
	const struct fact_partition *partition, struct err *err)
{
	char options[160];
	struct mount_wish wish = {.source = partition->path,
		.type = partition->type,
		.flags = MS_RDONLY | MS_NOSUID | MS_NODEV | MS_NOEXEC,
		.data = options};
	struct err why = ERR_INIT;
	int rc, fd;

	root_mount_data(
		partition, root_look_data(partition->type), options, sizeof(options));
	if (mount_device(env, env->run_fd, ROOT_SEARCH_DIR, &wish, &why) < 0) {
		log_event(LOG_LEVEL_DEBUG, "root", "search", "%s, ignoring", why.text);
		return 0;
	}
	fd = fs_open(env->run_fd, ROOT_SEARCH_DIR, O_RDONLY | O_DIRECTORY);
	rc = fd < 0 ? err_errno(err, -fd, "look at '%s'", partition->path)
		    : look_into(visitor, partition, fd, err);
	fd_close(&fd);
	/* By way of an O_PATH fd, as it was mounted: the run root need not be "/". */
	fd = fs_open(env->run_fd, ROOT_SEARCH_DIR, O_PATH | O_DIRECTORY);
	/* MNT_DETACH: the fd itself keeps the mount busy. */
	if (fd >= 0 && env->sys->umount2(PATH("/proc/self/fd/%d", fd), MNT_DETACH) < 0 &&
		rc >= 0)
		rc = err_errno(err, errno, "unmount '%s'", partition->path);
	fd_close(&fd);
	return rc;
}

/* Unmounts what a worker that was killed during its search has left. A device has one
 * superblock in the kernel, so the root's own mount would share its missing journal. */
static int clear_search_dir(struct env *env, struct err *err)
{
	struct mount_points points CLEANUP(mount_points_done) = {NULL, 0};

	TRY(mount_points_beneath(env, "/" ROOT_SEARCH_DIR, &points, err));
	for (size_t i = points.count; i > 0; i--)
		TRY(mount_remove(env, points.items[i - 1].path, err));
	return 0;
}

int root_visit_all(struct env *env, const struct facts *facts,
	const struct root_visitor *visitor, struct err *err)
{
	TRY(clear_search_dir(env, err));
	TRY(fs_make_dirs(env->sys, env->run_fd, ROOT_SEARCH_DIR, err));
	root_join_devices(env, facts);
	for (size_t d = 0; d < facts->disk_count; d++)
		for (size_t p = 0; p < facts->disks[d].partition_count; p++) {
			const struct fact_partition *partition =
				&facts->disks[d].partitions[p];
			struct err why = ERR_INIT;

			if (root_look_data(partition->type) &&
				storage_check_alone(facts, partition, NULL) == 0 &&
				!storage_is_repeated(facts, partition) &&
				visitor->wants(
					visitor->context, &facts->disks[d], partition) &&
				visit_partition(env, visitor, partition, &why) < 0)
				log_event(LOG_LEVEL_WARN, "root", "search",
					"look at '%s': %s, ignoring", partition->path,
					why.text);
		}
	return 0;
}
