/* SPDX-License-Identifier: MIT */
/*
 * Power, boot device, identity and console of the machines that have a BMC (how-to/bmc.md). Every exchange with a BMC runs in a
 * child process, which leaves its result in the BMC's record.
 */
#ifndef PROMENADE_SITE_BMC_BMC_H
#define PROMENADE_SITE_BMC_BMC_H

#include <sys/types.h>

#include "site/rack/rack.h"
#include "site/seal/seal.h"
#include "site/site.h"

/* Fills in each missing `match`, and bmc.approved, from the records. A machine whose BMC has not answered gets a UUID that no
 * machine has. Returns 1 if anything has changed. Errors: -ENOMEM. */
int bmc_identify_machines(
	const struct site *site, struct cluster_document *document) MUST_USE;

/* The same UUID with the other byte order in its first three fields. Firmware and BMCs do not always agree on the order. */
struct str_path bmc_swap_uuid(const char *uuid) MUST_USE;

/* True if the machine, which may be NULL, gets its credential only after its key has been read from its console. */
bool bmc_proves_key(const struct cluster_machine *machine) MUST_USE;

/* `promenade bmc`. target is a machine, a group or NULL. Returns the exit status. Blocks. A signal ends `netboot` only
 * once the machines that it has shut down are on again. Errors: E_USAGE, errno. */
int bmc_control(const struct site *site, const char *action, const char *target,
	bool is_forced, struct err *err) MUST_USE;

/* The part of `promenade serve`. The caller sets the first four members, and zeroes the rest. */
struct bmc_tender {
	struct site *site;
	struct rack *rack;
	const struct seal_folders *folders;
	bool is_active; /* otherwise another process talks to the BMCs */
	struct bmc_slot *slots;
	size_t slot_count;
	json_t *positions;                        /* of the slots, by URL */
	json_t *notes;                            /* RECORD_SITE_BMC_NOTES */
	json_t *reports;                          /* BMC_REPORTS */
	struct timespec passwords, notes_changed; /* when those files last changed */
	unsigned int generation;     /* of the site's document at the last turn */
	uint64_t round_ms, start_ms; /* not before then */
	bool has_news, has_requests;
};

/* Takes a line of the log. sender may be NULL. */
void bmc_take_request(struct bmc_tender *tender, const json_t *request,
	const struct rack_machine *sender, bool is_live);

/* Takes a live request for a credential that has not been released for this key. */
void bmc_take_ask(struct bmc_tender *tender, const struct seal_ask *ask);

/* Starts the children that are due, brings the rack up to date, and asks for the roles that identities change. Never waits for a BMC. */
void bmc_tend(struct bmc_tender *tender);

/* Stops the children, and frees everything. */
void bmc_tender_done(struct bmc_tender *tender);

/* The URLs of the BMCs that have yet to select the network for the next boot, as the keys of an object that the caller owns. */
json_t *bmc_list_unarmed(const struct bmc_tender *tender) MUST_USE;

/* Takes such an object, or NULL, after a restart. */
void bmc_restore_unarmed(struct bmc_tender *tender, const json_t *urls);

#endif
