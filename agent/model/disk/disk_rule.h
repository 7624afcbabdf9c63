/* SPDX-License-Identifier: MIT */
/* What the rules for the OS disk, its mirror and the data disks have in common. */
#ifndef PROMENADE_MODEL_DISK_DISK_RULE_H
#define PROMENADE_MODEL_DISK_DISK_RULE_H

#include "model/facts.h"
#include "role/role.h"

/* The label of a data disk's file system. */
#define DISK_DATA_LABEL "promenade"
/* Marks its line in fstab. */
#define DISK_FSTAB_OPTION "x-promenade"
#define DISK_TEXT_SIZE 160U

/* One of the results of disk_find_obstacle(). */
extern const char disk_unreadable[];

/* True if an installation or an erasure was interrupted on the disk. */
bool disk_is_begun(const struct fact_disk *disk) MUST_USE;

/* True for a disk without data, which includes such a disk. */
bool disk_is_blank(const struct fact_disk *disk) MUST_USE;

/* True for a removable or USB disk. */
bool disk_is_medium(const struct fact_disk *disk) MUST_USE;

/* Why no role may have the disk written; NULL when one may. */
const char *disk_find_obstacle(const struct fact_disk *disk) MUST_USE;

/* True for one path of each disk: its multipath map, else the first. */
bool disk_is_candidate(const struct facts *facts, const struct fact_disk *disk) MUST_USE;

/* Returns the key of os.install.disk that names this disk alone; *ret_id is "" if there is none. */
const char *disk_find_key(const struct facts *facts, const struct fact_disk *disk,
	const char **ret_id) MUST_USE;

/* Describes the disk for a message, with the key that names only this disk. */
void disk_describe(
	const struct facts *facts, const struct fact_disk *disk, char *text, size_t size);

/* The WWN, serial number or path in the rule, or NULL. */
const char *disk_given_name(const struct role_disk *rule) MUST_USE;

/* True if that name, which the rule must have, is the disk's. */
bool disk_has_name(const struct facts *facts, const struct role_disk *rule,
	const struct fact_disk *disk) MUST_USE;

/* True if the disk matches the rule's kind, model and size. A SAN volume never does, because many machines may find it blank. */
bool disk_fits_rule(const struct role_disk *rule, const struct fact_disk *disk) MUST_USE;

/* True for one path of a multipath map. */
bool disk_is_path_of_map(const struct fact_disk *disk) MUST_USE;

/* True if the disk can be written, and has the rule's name or fits the rule. */
bool disk_matches(const struct facts *facts, const struct role_disk *rule,
	const struct fact_disk *disk) MUST_USE;

/* The entry of os.erase that approves erasing the disk, or NULL. */
const char *disk_find_approval(const struct facts *facts,
	const struct role_install *install, const struct fact_disk *disk) MUST_USE;

/* True for a disk that was formatted for os.disks. */
bool disk_is_data(const struct fact_disk *disk) MUST_USE;

/* True if an entry of os.disks names the disk, or has a rule that matches it but not other. other may be NULL. */
bool disk_is_reserved(const struct facts *facts, const struct role_install *install,
	const struct fact_disk *disk, const struct fact_disk *other) MUST_USE;

/* The order of `onTie: first`. */
bool disk_is_before(const struct fact_disk *disk, const struct fact_disk *other) MUST_USE;

#endif
