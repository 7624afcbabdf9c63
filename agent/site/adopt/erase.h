/* SPDX-License-Identifier: MIT */
/* The terminal's command `erase`, which approves the used disks of many listed machines at once. */
#ifndef PROMENADE_SITE_ADOPT_ERASE_H
#define PROMENADE_SITE_ADOPT_ERASE_H

#include "site/rack/rack.h"
#include "site/site.h"

/* Both map a machine's name to the descriptions of its disks, by hash. */
struct erasure {
	json_t *offered;
	json_t *shown; /* waits for the operator's confirmation */
};

/* Notes a disk that a machine offers in this request. sender may be NULL. */
void erasure_take_request(struct erasure *erasure, const struct site *site,
	const json_t *request, const struct rack_machine *sender, bool is_live);

#define ERASURE_USAGE "erase all|NAME"

/* The typed command, without its first word. Sets erasure->shown if it asks for a confirmation. */
void erasure_propose(struct erasure *erasure, const struct site *site, struct rack *rack,
	const char *words);

/* Approves the shown disks and returns true if the answer confirms them. Otherwise it says that they are cancelled. */
bool erasure_confirm(
	struct erasure *erasure, struct site *site, const char *answer) MUST_USE;

/* Appends the machine's approved hashes to os.erase of its role, during site_make_roles(). Errors: -ENOMEM. */
int erasure_add_to_role(const struct site *site, json_t *role, struct err *err) MUST_USE;

/* Frees both maps. */
void erasure_done(struct erasure *erasure);

#endif
