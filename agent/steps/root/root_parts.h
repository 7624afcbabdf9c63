/* SPDX-License-Identifier: MIT */
/* The parts of step root, for root*.c and their tests alone. */
#ifndef PROMENADE_STEPS_ROOT_ROOT_PARTS_H
#define PROMENADE_STEPS_ROOT_ROOT_PARTS_H

#include <stdbool.h>

#include "base/compiler.h"
#include "base/err.h"
#include "base/str.h"
#include "host/env.h"
#include "model/facts.h"
#include "formats/fstab.h"

/* What one run of step root is about. */
struct root_run {
	struct env *env;
	const struct facts *facts;
	bool fsck;
	bool as_is; /* plan_enter(): nothing will be written, so that of the other file
		       systems only /usr and /boot are mounted */
};

/* Directory, beneath the run root, for what is mounted or copied in passing. */
#define ROOT_SEARCH_DIR "run/promenade/search"
#define ROOT_KIT_DIR "run/promenade/fsck"

/* Callbacks of root_visit_all(). wants says whether a partition is mounted at all. look is
 * called for the top directory of its file system and for each subvolume in which
 * installers put an OS; fd is that directory, which the caller closes. look returns 0 to
 * see the next one, 1 when it has seen enough of this partition, or a negative code,
 * which is logged. */
struct root_visitor {
	bool (*wants)(void *context, const struct fact_disk *disk,
		const struct fact_partition *partition);
	int (*look)(void *context, const struct fact_partition *partition, int fd,
		struct err *err);
	void *context;
};

/* Calls visitor for every ext4, xfs and btrfs partition of facts that is no part of
 * something larger (model/storage.h), once for a disk with several paths. Each is mounted
 * read-only without journal replay, so that nothing is written, and unmounted; what does
 * not mount is passed over. Blocks on the disks. Errors: errno of making the mount point.
 */
int root_visit_all(struct env *env, const struct facts *facts,
	const struct root_visitor *visitor, struct err *err) MUST_USE;

/* The options of a mount that writes nothing, not even the journal; NULL for a type that is not
 * looked at. Static storage. */
const char *root_look_data(const char *type) MUST_USE;

/* Tells the kernel which devices belong together, as udev does in an OS: it mounts a btrfs on
 * several devices only then. Reads from them and writes nothing; what fails is logged. */
void root_join_devices(struct env *env, const struct facts *facts);

/* True for the top of a btrfs subvolume. Users of a file system cannot make one beside that of
 * the OS, as they can a folder. */
bool root_is_subvolume(int fd, const char *path) MUST_USE;

/* Writes data, the options of a mount of the partition, and where its journal is if that is on
 * another device: the kernel does not look for it. */
void root_mount_data(
	const struct fact_partition *partition, const char *data, char *ret, size_t size);

/* How mount(2) names the target: env->target_path, or ROOT_TARGET_DEFAULT before it is
 * known. */
const char *root_target_path(const struct env *env) MUST_USE;

/* Reads the target's /etc/fstab, as far as it is there, and what its unit files mount. ret:
 * caller fstab_done()s. Errors: errno (EFBIG: more than 4096 lines), E_TOO_BIG. */
int root_read_fstab(const struct env *env, struct fstab *ret, struct err *err) MUST_USE;

/* As root_read_fstab(), for callers who can do without fstab: an error is logged and ret
 * is empty then. */
void root_try_fstab(struct env *env, struct fstab *ret);

/* The partition that an fstab spec names (UUID=, LABEL=, PARTUUID=, /dev/...,
 * /dev/disk/by-*), NULL when it is not there. Errors: E_ROOT when two have the same
 * name, when it is a part of something larger (storage.h) or may be inside such, or when
 * the spelling is not understood. */
int root_resolve_spec(const struct facts *facts, const char *spec,
	const struct fact_partition **ret, struct err *err) MUST_USE;

/* True when every file system that fstab mounts at boot is on a disk of facts, as far as
 * its spelling is understood. Pure. */
bool root_has_all_disks(const struct facts *facts, const struct fstab *fstab) MUST_USE;

/* Adds what systemd mounts by unit files of the target (.mount and .automount), and takes away
 * what they mask or replace. Errors: -ENOMEM. */
int root_add_units(const struct env *env, struct fstab *fstab) MUST_USE;

/* Adds what systemd mounts by partition type from the disk of root, a partition of facts. Errors:
 * -ENOMEM. */
int root_add_by_type(const struct env *env, const struct facts *facts,
	const struct fact_partition *root, struct fstab *fstab) MUST_USE;

/* Mounts, read-only and in systemd's order, what the OS mounts from disks at boot apart from
 * the root, and the directories that it binds; with run->as_is those that the pivot needs; with
 * only that mount point and what it needs. Nothing is refused: what cannot be mounted is one
 * warning, and root_check_visible() keeps the steps from writing there. Errors: ENOMEM. Blocks.
 */
int root_mount_others(struct root_run *run, const struct fstab *fstab, const char *only,
	struct err *err) MUST_USE;

/* Where it is said that the OS mounts the entry, for people: "fstab line 3". */
void root_say_origin(const struct fstab_entry *entry, char *text, size_t size);

/* What says that this machine has prepared the OS on a device. */
enum root_claim {
	ROOT_CLAIM_NONE,
	ROOT_CLAIM_ROLE, /* a kept role, which anybody can copy, with its signature */
	ROOT_CLAIM_TPM
};

/* Looks as root_find_prepared() does; what fails claims nothing. Blocks on the disk and the TPM. */
enum root_claim root_read_claim(
	struct env *env, const struct facts *facts, const char *device) MUST_USE;

/* Why the entry is not mounted here, as far as that can be told afterwards. */
void root_say_why_not(const struct env *env, const struct facts *facts,
	const struct fstab_entry *entry, struct err *ret);

/* Checks and repairs an unmounted ext2, ext3 or ext4 with the e2fsck that root_kit_copy()
 * took from the root; without one it does nothing. Errors: E_ROOT when damage is left that
 * needs a person. Blocks until e2fsck ends. */
int root_check_filesystem(struct env *env, const struct fact_partition *partition,
	struct err *err) MUST_USE;

/* True when the ext superblock on the device says that the file system needs a check:
 * journal to be replayed, errors seen, or not cleanly unmounted. False for other types.
 */
bool root_needs_check(struct env *env, const struct fact_partition *partition) MUST_USE;

/* Copies e2fsck with its loader and libraries from the mounted target into ROOT_KIT_DIR, so
 * that it can run while the target is not mounted. When the target has no usable e2fsck,
 * logs that and succeeds. Errors: errno of making the directory. Blocks. */
int root_kit_copy(struct env *env, struct err *err) MUST_USE;

/* Removes the copy. */
void root_kit_remove(struct env *env);

/* True if the first field of an fstab entry names a block device. */
bool root_is_device_spec(const char *spec) MUST_USE;

/* True for a bind mount. */
bool root_is_bind(const struct fstab_entry *entry) MUST_USE;

/* Finds the partition that an entry mounts, if the agent can mount it. Errors: E_ROOT. */
int root_find_partition(const struct env *env, const struct facts *facts,
	const struct fstab_entry *entry, const struct fact_partition **ret,
	struct err *err) MUST_USE;

#endif
