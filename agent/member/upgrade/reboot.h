/* SPDX-License-Identifier: MIT */
/* How `promenade update` gets to the boot that applies a role, without a netboot where it can (upgrades.md#reboots). */
#ifndef PROMENADE_MEMBER_UPGRADE_REBOOT_H
#define PROMENADE_MEMBER_UPGRADE_REBOOT_H

#include "fetch/role_source.h"
#include "steps/step.h"

/* The caller sets the members up to `text`, which are borrowed. */
struct reboot {
	struct env *env;
	const struct facts *facts;
	const struct role *accepted, *role;
	const struct role_text *text; /* of role */
	bool starts_image;            /* the machine starts the netboot image itself */
	bool uses_kexec;
	struct str_path
		obstacle;   /* why it does not, or "" if the role does not ask for it */
	struct err no_room; /* why the OS is left to the boot, if its code is set */
};

/* Adds the records of what only a netboot knows, for its step timer. Errors: errno. */
int reboot_note_netboot(
	const struct step_context *context, struct edits *ret, struct err *err) MUST_USE;

/* Sets the other members. Reads only. */
void reboot_choose(struct reboot *reboot);

/* Fetches and verifies the netboot image if the machine will start it, and on request the OS. Returns 1 if anything was missing.
 * An OS that does not fit is left to the boot. Blocks. Errors: those of artifacts_check_space() and artifacts_apply(). */
int reboot_download(struct reboot *reboot, struct fetch *fetch, bool with_os,
	struct err *err) MUST_USE;

/* Arms GRUB's one-time entry, and loads the kernel. If that is refused, it clears uses_kexec and sets the obstacle. Errors: errno;
 * those of systemd_call(). */
int reboot_prepare(struct reboot *reboot, struct err *err) MUST_USE;

/* Removes the downloads and the one-time entry. Errors: errno. */
int reboot_discard(struct env *env, struct err *err) MUST_USE;

#endif
