/* SPDX-License-Identifier: MIT */
/*
 * Which disk gets the image of os.install, and whether it may be written (install.md#the-disk).
 * The disk itself remembers that it was installed, in the GUID of its partition table:
 *
 *	MMMMMMMM-GGGG-8TRR-b007-LLLLLLLLLLLL
 *
 * M is a hash of the machine, G the generation, R the number of the root's partition, L a hash of
 * the disk's names and of the partitions and file systems as they were written. That is a UUID of
 * version 8 (RFC 9562). T is 1 where the GUID would else be the image's own.
 */
#ifndef PROMENADE_MODEL_INSTALL_H
#define PROMENADE_MODEL_INSTALL_H

#include <stdbool.h>
#include <stddef.h>

#include "base/compiler.h"
#include "base/err.h"
#include "base/str.h"
#include "formats/gpt.h"
#include "model/facts.h"
#include "role/role.h"

#define INSTALL_HASH_SIZE 17U

enum install_action {
	INSTALL_KEEP,   /* the disk has the role's generation, or a later one */
	INSTALL_WRITE,  /* it is blank */
	INSTALL_DESTROY /* it is not, and the role gives up what is on it */
};

struct install_choice {
	const struct fact_disk *disk; /* one of the facts */
	const struct fact_disk
		*mirror;      /* the second disk of a new installation, or NULL */
	const char *approval; /* the role's hash that allows erasing the disk, or NULL */
	enum install_action action;
	unsigned int generation; /* that the disk has; 0: none of this machine's */
	/* KEEP of another mainboard's disk: member/steps/member_guard.h decides before any write. */
	bool is_inherited;
	char inherited_hash[INSTALL_HASH_SIZE]; /* that would give it up */
	char hash[INSTALL_HASH_SIZE]; /* of the list of what is on it; "" for KEEP */
	char name[160];               /* for people: "disk S4EV (447 GiB, /dev/sda)" */
};

/* True when the role names the disk, false when it has a rule for it. */
bool install_names_disk(const struct role_install *install) MUST_USE;

/* True when a rule has to choose among blank disks, because no disk has a better claim. */
bool install_is_guess(
	const struct facts *facts, const struct role_install *install) MUST_USE;

/* Decides by the role's os.install. Errors: E_ROOT when no disk here is the one, though one may
 * still appear; E_INSTALL when a person must decide, with what to write into the role; ENOMEM. */
int install_choose(const struct facts *facts, const struct role *role,
	struct install_choice *ret, struct err *err) MUST_USE;

/* Appends what a person needs to decide: for each disk that the role may mean, else for all, a line
 * with its name and hash, and the lines that this is the hash of. with_blank adds all blank disks. */
void install_list(const struct facts *facts, const struct role_install *install,
	bool with_blank, struct strlist *ret);

/* The disk that this machine has installed, in whatever generation, or inherits, with the number of the
 * partition that is its root unless os.root says otherwise. NULL when there is none, or several. */
const struct fact_disk *install_find_own(const struct facts *facts,
	const struct role_install *install, unsigned int *ret_root) MUST_USE;

/* True when this machine has installed the disk. */
bool install_is_own(const struct facts *facts, const struct fact_disk *disk) MUST_USE;

/* True when other is the disk itself, or another path to it. */
bool install_is_path(
	const struct fact_disk *disk, const struct fact_disk *other) MUST_USE;

/* True when other is an array or a logical volume that has the partition as a member. */
bool install_is_made_of(
	const struct fact_disk *other, const struct fact_partition *part) MUST_USE;

/* Added to the number of the root, it gives the other GUID that says the same. */
#define INSTALL_TWIN 0x100U

/* Writes the GUID for a disk of this WWN and serial that gets these partitions, in the order of
 * their numbers. Errors: ENOMEM. */
int install_make_guid(const struct facts *facts, const struct fact_disk *written,
	unsigned int generation, unsigned int root, char ret[GPT_GUID_SIZE],
	struct err *err) MUST_USE;

/* What an operator needs in order to choose a disk. The pointers are into the facts, or static. */
struct install_offer {
	const char *key, *id;                        /* that name it in os.install.disk */
	const char *obstacle;                        /* why it cannot be chosen, or "" */
	char contents[160], hash[INSTALL_HASH_SIZE]; /* "" for a blank disk */
	unsigned int generation; /* that this machine has installed there, or 0 */
};

/* False for a volume, for a second path to a disk, and without memory. */
bool install_describe(const struct facts *facts, const struct fact_disk *disk,
	struct install_offer *ret) MUST_USE;

/* The disk, used or not, that the role's name or rule selects. NULL if that is ambiguous. */
const struct fact_disk *install_propose(
	const struct facts *facts, const struct role_install *install) MUST_USE;

/* Describes a used disk for bulk approval. False for NULL, and for a disk that Promenade has installed or formatted. */
bool install_offer_used(const struct facts *facts, const struct fact_disk *disk,
	struct install_offer *ret) MUST_USE;

/* True if os.install.keepPartitions names the partition. */
bool install_keeps(
	const struct role_install *install, const struct fact_partition *part) MUST_USE;

/* False for "", and for a system UUID that many mainboards share. */
bool install_uuid_is_unique(const char *uuid) MUST_USE;

/* True for the second disk of the new mirror or of the old one, which the installation erases too. */
bool install_replaces(
	const struct install_choice *choice, const struct fact_disk *other) MUST_USE;

/* The generation in the GUID of an installed disk, or 0. */
unsigned int install_generation_of(const char *guid) MUST_USE;

#endif
