/* SPDX-License-Identifier: MIT */
/*
 * The choice between the machine's own clock and the boot server's (node.md#clock). The role is fetched and judged by the
 * server's time, because the evidence is on a disk that only the role identifies.
 */
#ifndef PROMENADE_BOOT_BOOT_CLOCK_VOTE_H
#define PROMENADE_BOOT_BOOT_CLOCK_VOTE_H

#include "boot/boot_role.h"

/* Restores the machine's own time if the evidence is against the server's, updates the facts, and reports a wide gap.
 * Call it before any certificate is judged: with the root mounted, or with nothing mounted if this machine's OS is on a
 * root that only its own initramfs can open. Blocks on the network for seconds, but only if the clocks differ. */
void boot_choose_clock(struct boot_role *asked);

#endif
