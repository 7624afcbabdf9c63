/* SPDX-License-Identifier: MIT */
/*
 * Adoption adds a machine that has appeared on the network to the cluster file, which stays the only record of it (racks.md#adopting-machines).
 * The terminal and the page both end in adopt_machines().
 */
#ifndef PROMENADE_SITE_ADOPT_ADOPT_H
#define PROMENADE_SITE_ADOPT_ADOPT_H

#include "site/rack/rack.h"
#include "site/site.h"

/* What the operator sees of a machine that is in no file, or NULL if it has not reported its hardware. The caller json_decref()s it. */
json_t *adopt_describe(const struct site *site, const struct rack *rack,
	const struct rack_machine *machine) MUST_USE;

/* The page's member "adoption". The caller json_decref()s it. */
json_t *adopt_view(const struct site *site, const struct rack *rack) MUST_USE;

/* True if an adopted machine gets an OS, and so needs a disk. */
bool adopt_installs(const struct site *site) MUST_USE;

/* True if the next machine should be a control plane. */
bool adopt_needs_control_plane(const struct site *site) MUST_USE;

/* Adds all of the machines to the cluster file, or none. Each choice has "mac", "name" and "role", and the "disk" and "hash" that the operator
 * has seen. With is_dry nothing is written. Errors: E_USAGE, E_CONFLICT, those of cluster_file_parse(), errno. */
int adopt_machines(const struct site *site, const struct rack *rack,
	const json_t *choices, bool is_dry, struct err *err) MUST_USE;

/* Prints the hardware of the machines that have newly reported it. */
void adopt_announce(const struct site *site, struct rack *rack);

#define ADOPT_USAGE "adopt NUMBER|1,3-5|all NAME [control-plane|worker] [DISK]"

/* The typed command, without its first word. Asks for a confirmation, and sets ret to the choices; the caller json_decref()s them. */
void adopt_propose(
	const struct site *site, const struct rack *rack, char *words, json_t **ret);

/* Adopts those choices and returns true if the answer confirms them. Otherwise it says that they are cancelled. */
bool adopt_confirm(const struct site *site, const struct rack *rack,
	const json_t *choices, const char *answer) MUST_USE;

#endif
