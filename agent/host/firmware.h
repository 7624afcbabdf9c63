/* SPDX-License-Identifier: MIT */
/* The boot order of UEFI. */
#ifndef PROMENADE_HOST_FIRMWARE_H
#define PROMENADE_HOST_FIRMWARE_H

#include <stdbool.h>

#include "base/compiler.h"
#include "base/err.h"
#include "formats/gpt.h"
#include "host/env.h"

/* Makes the firmware start, at its next boot alone, the first entry of its order that is on a
 * partition and not the one that this boot began with. With is_installed, the entry of
 * firmware_add_entry() goes before those, which may be of the OS that it has replaced. Errors:
 * E_UNSUPPORTED without such an entry, or without UEFI; errno. */
int firmware_boot_disk_next(struct env *env, bool is_installed, struct err *err) MUST_USE;

/* Gives the firmware an entry for the file loader ("/EFI/debian/shimx64.efi") on a partition of the
 * table, in the place of one that was made so before. In the boot order it follows the entry that this boot
 * began with, else the first of a network, and the networks right behind that; else it is the last. Firmware
 * without an order gets one of these entries. half is 1 for the second disk of a mirror. With 0,
 * the entry of a second disk leaves the order.
 * Errors: E_UNSUPPORTED without UEFI; errno. */
int firmware_add_entry(struct env *env, const struct gpt *gpt, unsigned int partition,
	const char *loader, unsigned int half, struct err *err) MUST_USE;

/* True if the firmware enforces Secure Boot. efivarfs must be mounted. */
bool firmware_has_secure_boot(const struct env *env) MUST_USE;

/* True when the boot order can be read and has no entry of firmware_add_entry(). Mounts efivarfs. */
bool firmware_lacks_entry(struct env *env) MUST_USE;

#endif
