/* SPDX-License-Identifier: MIT */
/* Keeps the site's certificates renewed while `promenade serve` runs, and prints when they expire. */
#ifndef PROMENADE_SITE_SERVE_CERTIFICATES_H
#define PROMENADE_SITE_SERVE_CERTIFICATES_H

#include "site/rack/rack.h"
#include "site/site.h"

/* Zeroed it is ready. */
struct certificates {
	bool is_passive;   /* another process renews them; set by the caller */
	uint64_t look_ms;  /* when the files are read next */
	int64_t refreshed; /* wall clock time of the last renewal, or of the first turn */
	int64_t tried[EXPIRY_FILES]; /* the expiry for which a renewal was last tried */
};

/* Asks for the renewal of credentials, signed roles, admin.conf and the boot server's certificate when they are due. */
void certificates_renew(
	struct certificates *certificates, struct site *site, const struct rack *rack);

/* Prints the earliest of these expiries and of the rack's machines, and warns of each that is near, unless that was
 * printed before. rack may be NULL. */
void certificates_say(const struct site *site, const struct expiry files[EXPIRY_FILES],
	const struct rack *rack);

/* Reads the expiries of the site directory into the rack every few seconds, and prints what is new of them. */
void certificates_turn(
	struct certificates *certificates, const struct site *site, struct rack *rack);

#endif
