/* SPDX-License-Identifier: MIT */
/* The role: asking for it until there is one that is for this machine, and the one that a
 * prepared machine has kept. */
#ifndef PROMENADE_BOOT_BOOT_ROLE_H
#define PROMENADE_BOOT_BOOT_ROLE_H

#include <stdbool.h>
#include <stdint.h>

#include "base/compiler.h"
#include "base/err.h"
#include "base/str.h"
#include "boot/boot_client.h"
#include "boot/boot_clock.h"
#include "boot/boot_network.h"
#include "fetch/role_source.h"
#include "report/events.h"
#include "report/inventory.h"
#include "role/role.h"

struct boot_role {
	struct role role; /* without a name: none yet */
	struct role_text text;
	bool is_stale; /* the last accepted one, because no server has a current one */
	bool has_reached_server;
	uint64_t since_ms;       /* when asking for it began */
	struct strlist mistakes; /* of the last refusal */
	struct {
		struct buf offered; /* the server's last answer, even if it was refused */
		struct buf revision;
		uint64_t poll_ms;
		bool has_changed;
		struct report_inventory inventory;
	} watch; /* for boot_watch.c */

	/* What it takes to ask. */
	struct boot_network *network;
	struct boot_client *client;
	struct boot_clock *clock;
	const struct policy *policy;
	struct report *report;
};

/* When a prepared machine goes on without an answer; UINT64_MAX: never. */
uint64_t boot_role_deadline(const struct boot_role *asked) MUST_USE;

/* Appends the time servers of command line, lease and role. False if there is no network to ask them. */
bool boot_list_time_servers(const struct boot_role *asked, struct strlist *ret) MUST_USE;

/* Sets the clock by the time servers of command line, lease and role, if there is a network;
 * see boot_sync_clock(). */
bool boot_sync_by_all(struct boot_role *asked);

/* Asks until there is a role; on a prepared machine at most rolewait, then the kept one.
 * Shows what it waits for. 1 when the kept one is of no use either; err says why. Errors:
 * only what asking again cannot heal (-ENOMEM; after a kexec, also a missing server or disk). */
int boot_get_role(struct boot_role *asked, struct err *err) MUST_USE;

/* Takes the role kept on a prepared machine: the last one that was applied. Errors: those
 * of role_parse(); E_TRUST when the policy wants a signature that it does not have; E_ROOT
 * when no disk is known to be this machine's. */
int boot_take_kept_role(struct boot_role *asked, struct err *err) MUST_USE;

/* Frees; takes a zeroed one. */
void boot_role_done(struct boot_role *asked);

/* Succeeds when the role has not expired, and is no older than the one that its root has kept. Blocks
 * on that disk. Errors: those of boot_find_named() and role_check_fresh(). */
int boot_check_fresh(
	struct boot_machine *machine, const struct role *role, struct err *err) MUST_USE;

/* Asks each source once, and judges only by the policy. Errors: those of role_source_get(). */
int boot_ask_once(
	struct boot_role *asked, struct role_text *ret, struct err *err) MUST_USE;

/* With promenade.revision=, makes boot_wait() end within seconds after the server has another role for this machine. */
void boot_watch_begin(struct boot_role *asked);

/* Reverts that. Returns true if the role has changed. */
bool boot_watch_end(struct boot_role *asked);

/* With promenade.revision=, reports the hardware of a machine that has no role, so that it can be adopted. Blocks on the disks. */
void boot_introduce(struct boot_role *asked);

#endif
