/* SPDX-License-Identifier: MIT */
/* The one verdict about a machine, from which the terminal, the page and the metrics are made. Pure. */
#ifndef PROMENADE_SITE_RACK_VERDICT_H
#define PROMENADE_SITE_RACK_VERDICT_H

#include "site/rack/rack.h"

/* What the log does not tell. All borrowed. */
struct rack_scene {
	const char *name; /* of the site */
	const char *
		version; /* of Kubernetes; NULL: there is no cluster, and a prepared machine is ready */
	const char *awaited; /* the machine whose address all roles wait for, or NULL */
	int64_t now;         /* seconds since the epoch */
};

struct verdict {
	const char *state; /* held, silent, waiting, unseen, working or ready */
	const char *code;  /* of its cause, which other machines may share; or "" */
	const char *remedy;
	char text[RACK_TEXT_SIZE + 64];
	int64_t since;
	char line[2 * RACK_TEXT_SIZE]; /* the wording for the terminal */
	const char *alert;             /* the code for promenade_held, or "" */
	bool needs_person;
};

/* The verdict borrows from the machine. */
void rack_judge(const struct rack_machine *machine, const struct rack_scene *scene,
	struct verdict *ret);

/* What to do about a code that begins with BMC; "" for any other. */
const char *rack_bmc_remedy(const char *code) MUST_USE;

#endif
