/* SPDX-License-Identifier: MIT */
/* The parts of the step `disks` (install.md#data-disks). */
#ifndef PROMENADE_STEPS_INSTALL_DATA_PARTS_H
#define PROMENADE_STEPS_INSTALL_DATA_PARTS_H

#include "formats/fstab.h"
#include "model/disk/disk_rule.h"
#include "steps/install/install_parts.h"

#define DATA_HASH_DIGITS 16U

/* A line of RECORD_DISKS. */
struct data_claim {
	char state[8]; /* "raw"; "new" until the file system is in use; then "used" */
	char disk[DATA_HASH_DIGITS + 1]; /* a hash of its WWN and serial number */
	char bay[128];                   /* its byPath, or "-" */
	char uuid[64], mount[208];       /* "-" for a raw disk */
};

struct data_claims {
	struct data_claim *items;
	size_t count;
	struct buf unparsed; /* all other lines, verbatim, each with its newline */
};

/* Reads the record. The caller frees ret, also on failure. Errors: errno. */
int data_claims_read(
	const struct env *env, struct data_claims *ret, struct err *err) MUST_USE;

/* Stores a claim, in the place of any for the same disk or mount point, and keeps the unparsed lines. Errors: errno. */
int data_claims_put(const struct env *env, struct data_claims *claims,
	const struct data_claim *claim, struct err *err) MUST_USE;

/* A claim on a disk. */
struct data_claim data_claim_of(const struct fact_disk *disk, const char *state,
	const char *uuid, const char *mount) MUST_USE;

/* The claim on this very disk, or else on its bay, or NULL. */
const struct data_claim *data_claims_find(
	const struct data_claims *claims, const struct fact_disk *disk) MUST_USE;

/* Call this before a disk that a rule has chosen is written. An unparsed line may be a claim on the disk if it has the disk's
 * hash or bay, or the hash of no disk at all. Errors: E_INSTALL if there is such a line. */
int data_claims_check_unparsed(const struct data_claims *claims,
	const struct fact_disk *disk, struct err *err) MUST_USE;

/* Frees the list. */
void data_claims_done(struct data_claims *claims);

/* True if etcd, the container runtime or kubelet keeps data at this mount point. */
bool data_is_essential(const char *mount) MUST_USE;

/* Makes a directory immutable, so that nothing is written there while its disk is missing. Errors: errno. */
int data_seal(const struct sys_ops *sys, int root_fd, const char *path,
	struct err *err) MUST_USE;

/* The path of the OS's mkfs for a type, or "". */
struct str_path data_find_mkfs(const struct env *env, const char *type) MUST_USE;

/* Creates the claim's file system, and copies the files at its mount point to it. Blocks. Errors: E_INSTALL, errno. */
int data_format(struct env *env, const struct data_claim *claim, const char *device,
	const char *type, struct err *err) MUST_USE;

/* Writes the claim's line of fstab, from when on the disk is in use. Errors: errno. */
int data_write_fstab(const struct env *env, const struct data_claim *claim,
	const char *type, struct err *err) MUST_USE;

/* Seals the mount point, after deleting the files that were copied if the claim is new, and mounts the disk. Errors: errno. */
int data_mount(struct env *env, const struct data_claim *claim, const char *device,
	const char *type, struct err *err) MUST_USE;

/* True if the target's fstab lists such a data disk, and it is not mounted. */
bool data_lacks_essential(const struct env *env) MUST_USE;

#endif
