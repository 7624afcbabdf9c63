/* SPDX-License-Identifier: MIT */
/* The lines that the operator types in the terminal of `promenade serve`. */
#ifndef PROMENADE_SITE_SERVE_COMMANDS_H
#define PROMENADE_SITE_SERVE_COMMANDS_H

#include "site/adopt/erase.h"
#include "site/seal/seal_follow.h"

/* The caller sets the first four members, which are borrowed, and zeroes the rest. */
struct commands {
	struct site *site;
	struct rack *rack;
	struct seal_follower *seals;
	struct erasure *erasure;
	json_t *proposal; /* an adoption that waits for its confirmation */
};

/* Takes a command, a confirmation or a console's code. Anything else gets the list of commands. */
void commands_take_line(struct commands *commands, const char *line);

/* Frees the proposal. */
void commands_done(struct commands *commands);

#endif
