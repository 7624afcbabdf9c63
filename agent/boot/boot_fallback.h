/* SPDX-License-Identifier: MIT */
/* What a machine does that was prepared in an earlier boot and cannot be prepared again:
 * it gets to its OS all the same. */
#ifndef PROMENADE_BOOT_BOOT_FALLBACK_H
#define PROMENADE_BOOT_BOOT_FALLBACK_H

#include <stdbool.h>

#include "base/compiler.h"
#include "base/err.h"
#include "boot/boot_role.h"

/* How often a prepared machine tries a role before it goes on without it. */
#define BOOT_TRIES 3U

/* What the next attempt is; all but the first are for a machine that was prepared in an
 * earlier boot. */
enum boot_way {
	BOOT_WAY_ROLE,         /* the server's role, or the kept one when none comes */
	BOOT_WAY_LAST_GOOD,    /* the kept one */
	BOOT_WAY_ENTER,        /* no preparation: the installed OS as it is */
	BOOT_WAY_ENTER_OFFLINE /* the same, and the network is left alone */
};

/* The attempts to prepare the machine in this boot. */
struct boot_attempts {
	unsigned int failures;      /* that failed or crashed */
	unsigned int failures_next; /* their number if this attempt fails as well */
	bool gate_refused;          /* in the last attempt */
	struct strlist refusals;    /* what its gates say */
};

/* What the failures ask for now. */
enum boot_way boot_way(const struct boot_attempts *attempts,
	const struct boot_machine *machine) MUST_USE;

/* Sets the failures to what the workers before this one have counted. */
void boot_read_failures(struct boot_attempts *attempts, const struct env *env);

/* Counts the attempt that begins as a failed one for the workers after this one, which
 * may end by a crash. */
void boot_begin_attempt(struct boot_attempts *attempts, const struct boot_role *asked);

/* Counts the attempt as failed and waits until it is time for the next one. Shows what
 * happened meanwhile, and when a prepared machine enters its OS anyway. */
void boot_end_attempt(struct boot_attempts *attempts, struct boot_role *asked,
	const struct err *err, struct backoff *backoff);

/* Says on the console, in the journal, the events and phoneHome that the machine was not
 * prepared and what happens instead. last: the error of the last attempt, none after a
 * crash. Blocks up to 15 s on the network where the role has report.phoneHome. */
void boot_say_fallback(const struct boot_role *asked, const char *state,
	const struct err *last, const char *what);

/* Asks for the pivot into an OS whose root only its own initramfs can open, with the role if there
 * is one (steps/behind.h). Blocks on the disks. Errors: E_ROOT where no such OS is here; those of
 * kexec. */
int boot_enter_behind(
	struct boot_role *asked, enum role_pivot *ret_pivot, struct err *err) MUST_USE;

/* Leaves the installed OS of a prepared machine as it is and asks for the pivot into it
 * (*ret_pivot). err: the error of the last attempt, which is told, and then its own.
 * Writes nothing to the disk. Blocks on the disk, and up to 25 s on the network. Errors:
 * E_ROOT when the disk is gone or does not mount; those of the pivot. */
int boot_enter(
	struct boot_role *asked, enum role_pivot *ret_pivot, struct err *err) MUST_USE;

#endif
