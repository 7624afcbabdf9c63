/* SPDX-License-Identifier: MIT */
/* The device of an fstab entry, and why the agent cannot mount it. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>

#include "base/fs.h"
#include "model/storage.h"
#include "steps/root/root_parts.h"

static const char *const local_types[] = {
	"ext4", "ext3", "ext2", "xfs", "btrfs", "vfat", "auto"};

static bool is_local_type(const char *type)
{
	return str_equals_any(type, local_types, ARRAY_LEN(local_types));
}

bool root_is_device_spec(const char *spec)
{
	return str_has_prefix(spec, "UUID=") || str_has_prefix(spec, "LABEL=") ||
	       str_has_prefix(spec, "PARTUUID=") || str_has_prefix(spec, "PARTLABEL=") ||
	       str_has_prefix(spec, "/dev/");
}

bool root_is_bind(const struct fstab_entry *entry)
{
	return fstab_has_option(entry, "bind") || fstab_has_option(entry, "rbind");
}

static int refuse_no_disk(const struct facts *facts, struct err *err)
{
	struct buf unclaimed CLEANUP(buf_done) = BUF_INIT;

	/* Without memory the message says less. */
	IGNORE_RESULT(facts_add_unclaimed(facts, "storage", &unclaimed));
	return err_set(err, E_ROOT, "no disk has it%s%s", unclaimed.len ? "; " : "",
		buf_text(&unclaimed));
}

/* The kernel takes two paths for two disks: each would have its own cache and journal of one file system.
 * A btrfs is known by its UUID, on whichever device. */
static int check_other_paths(const struct env *env, const struct facts *facts,
	const struct fact_partition *partition, struct err *err)
{
	const struct fact_partition *other;

	if (partition->devices)
		return 0;
	FOR_EACH_PARTITION (other, facts) {
		int fd CLEANUP(fd_close) = -1;

		if (other != partition && storage_is_same(facts, other, partition))
			fd = fs_open(env->run_fd, other->path, O_RDONLY | O_EXCL);
		if (fd == -EBUSY)
			return err_set(err, E_ROOT,
				"%s is a second path to %s, which is mounted; two mounts would destroy the file system: name it by one path in os.root and fstab, or bind it",
				partition->path, other->path);
	}
	return 0;
}

int root_find_partition(const struct env *env, const struct facts *facts,
	const struct fstab_entry *entry, const struct fact_partition **ret,
	struct err *err)
{
	const struct fact_partition *partition = NULL;

	if (!root_is_device_spec(entry->spec) || !is_local_type(entry->type))
		return err_set(err, E_ROOT,
			"its type '%s' is not one of ext2-4, xfs, btrfs, vfat",
			entry->type);
	TRY(root_resolve_spec(facts, entry->spec, &partition, err));
	if (!partition)
		return refuse_no_disk(facts, err);
	if (!is_local_type(partition->type))
		return err_set(err, E_ROOT,
			"file system '%s' is not one of ext2-4, xfs, btrfs, vfat",
			partition->type);
	TRY(check_other_paths(env, facts, partition, err));
	*ret = partition;
	return 0;
}

void root_say_origin(const struct fstab_entry *entry, char *text, size_t size)
{
	if (entry->origin)
		(void)snprintf(text, size, "'%s'", entry->origin);
	else
		(void)snprintf(text, size, "fstab line %u", entry->line);
}

void root_say_why_not(const struct env *env, const struct facts *facts,
	const struct fstab_entry *entry, struct err *ret)
{
	const struct fact_partition *partition = NULL;

	if (root_is_bind(entry))
		IGNORE_RESULT(
			err_set(ret, E_ROOT, "'%s' is no directory here", entry->spec));
	else if (root_find_partition(env, facts, entry, &partition, ret) == 0 &&
		 partition)
		IGNORE_RESULT(err_set(ret, E_ROOT, "%s did not mount", partition->path));
}
