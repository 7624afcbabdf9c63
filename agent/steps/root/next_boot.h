/* SPDX-License-Identifier: MIT */
/*
 * What one boot leaves for the next, so that an update needs no netboot and survives a failed kexec (upgrades.md#reboots).
 *
 * The running OS starts the netboot image with kexec, and the image starts the OS. Before each kexec, GRUB gets a one-time entry
 * for the same kernel, so that a reboot through the firmware can replace the kexec.
 */
#ifndef PROMENADE_STEPS_ROOT_NEXT_BOOT_H
#define PROMENADE_STEPS_ROOT_NEXT_BOOT_H

#include "fetch/artifact/artifact.h"
#include "record/record.h"
#include "steps/root/kexec.h"

/* GRUB's one-time entry, and the token that GRUB clears when it starts the entry (units/files/boot-once.cfg). */
#define NEXT_BOOT_ENTRY RECORD_NEXT_BOOT "/entry.cfg"
#define NEXT_BOOT_TOKEN RECORD_NEXT_BOOT "/token"
/* The running OS has requested a kexec, and no netboot image has reached its pivot since. */
#define NEXT_BOOT_REQUESTED RECORD_NEXT_BOOT "/kexec-requested"
/* The trial of a slot gets a second attempt, through the firmware. A netboot that begins this attempt changes the text. */
#define NEXT_BOOT_REPEAT RECORD_NEXT_BOOT "/repeat-trial"
#define REPEAT_IS_DUE "due"

/* A kernel parameter that says how the agent has started this kernel. A netboot has none. */
#define START_PARAMETER "promenade.start"
#define START_BY_KEXEC "kexec"
#define START_FROM_DISK "disk"

/* True if START_PARAMETER of the running kernel has this value. */
bool next_boot_started(const struct env *env, const char *how) MUST_USE;

/* Where the role's OS image is kept, from its download until the boot that writes it to a slot. Borrows from the role. */
struct artifact next_boot_os_image(const struct role_install *install) MUST_USE;

/* Why this machine does not use kexec, or "". */
struct str_path next_boot_why_no_kexec(
	const struct env *env, const struct role *role) MUST_USE;

/* Records that kexec does not work here, until the operator removes that record. Errors: errno. */
int next_boot_give_up_kexec(
	struct env *env, const char *reason, struct err *err) MUST_USE;

/* Removes NEXT_BOOT_REQUESTED. If it existed and has_failed is set, gives kexec up. Errors: errno. */
int next_boot_end_request(struct env *env, bool has_failed, struct err *err) MUST_USE;

/* At the pivot of the netboot image: removes the token that would start the image again, and ends the request. Errors: errno. */
int next_boot_arrive(const struct step_context *context, struct err *err) MUST_USE;

/* Prepares the start of a slot on trial, by kexec or else through the firmware, and sets *ret if it is not by kexec.
 * Errors: those of kexec_load(). */
int next_boot_prepare_trial(const struct step_context *context,
	const struct kexec_plan *plan, enum role_pivot *ret, struct err *err) MUST_USE;

#endif
