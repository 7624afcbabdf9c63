/* SPDX-License-Identifier: MIT */
/* Finds the slots of the node OS, and the halves of its mirror, among the disks. */
#ifndef PROMENADE_MODEL_DISK_SLOTS_H
#define PROMENADE_MODEL_DISK_SLOTS_H

#include "model/facts.h"

/* The names of the mirror's arrays begin with this. mdadm assembles those of the host "any" everywhere. */
#define SLOTS_ARRAY_PREFIX "any:promenade-"

/* How every image names its /var, which an earlier release has also left on the disk (initramfs/node-os/node_disk.py). */
#define SLOTS_IMAGE_VAR_UUID "70726f6d-6e6f-8465-8000-000000000015"
#define SLOTS_IMAGE_VAR "UUID=" SLOTS_IMAGE_VAR_UUID
/* The name of such a /var by the ID of its installation (units/files/installation-var.rules). */
#define SLOTS_VAR_LINKS "/dev/disk/by-installation/"
#define SLOTS_VAR_LINK SLOTS_VAR_LINKS "%s-var"
/* The parameters that os.cmdline has added to the boot entry. update-grub reads this file when apt installs a kernel. */
#define SLOTS_PARAMETERS_PATH "/etc/default/grub.d/promenade.cfg"

struct role;

/* The kernel parameters that the role adds to the boot entry of the node OS, or "". Borrowed. */
const char *slots_added_parameters(const struct role *role) MUST_USE;

/* False if the role asks for another way to start the OS. */
bool slots_allow_kexec(const struct role *role) MUST_USE;

/* True if the role writes its own fstab, which depends on the UUID that /var has in the image. */
bool slots_role_names_image_var(const struct role *role) MUST_USE;

/* The disk with slots that holds this file system, itself or through its mirror, or NULL. */
const struct fact_disk *slots_find_disk(
	const struct facts *facts, const struct fact_partition *filesystem) MUST_USE;

/* The partition with this number, or NULL. */
const struct fact_partition *slots_partition(
	const struct fact_disk *disk, unsigned int number) MUST_USE;

/* True if other is the disk itself, or another half of its mirror. */
bool slots_is_half(const struct fact_disk *disk, const struct fact_disk *other) MUST_USE;

/* The half whose state counts. For a disk that is not mirrored, that is the disk itself. */
const struct fact_disk *slots_primary(
	const struct facts *facts, const struct fact_disk *disk) MUST_USE;

/* The path of the partition, or of the running array that it belongs to. NULL if that array does not run. */
const char *slots_device(const struct facts *facts, const struct fact_disk *disk,
	unsigned int number) MUST_USE;

/* The file system on that device, or NULL. */
const struct fact_partition *slots_filesystem(const struct facts *facts,
	const struct fact_disk *disk, unsigned int number) MUST_USE;

/* True for the file system in a slot that is not the proven one. */
bool slots_is_idle(const struct facts *facts, const struct fact_partition *part) MUST_USE;

/* The root of this boot. Errors: E_ROOT. */
int slots_find_root(const struct facts *facts, const struct fact_disk *disk,
	const struct fact_partition **ret, struct err *err) MUST_USE;

#endif
