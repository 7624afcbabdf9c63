/* SPDX-License-Identifier: MIT */
/*
 * The main loop of `promenade serve` and `promenade seal --follow`. It follows a web server's access log, also across
 * rotations, and reads standard input. Everything else is a part that plugs into it.
 */
#ifndef PROMENADE_SITE_LOOP_H
#define PROMENADE_SITE_LOOP_H

#include <stdbool.h>
#include <stddef.h>
#include <sys/types.h>

#include "base/err.h"

/* Each event goes to all parts, in their order. Any function may be NULL. */
struct loop_part {
	/* The log is open. In a regular file, every line that is appended from now on is live. */
	void (*started)(void *context);
	/* A line of the log. is_live is false for the lines that were there at the start. */
	void (*line)(void *context, const char *line, bool is_live);
	/* A line of standard input. It is delivered after the requests that preceded it. */
	void (*typed)(void *context, const char *line);
	/* The log has been read to its end, or a flood of requests is being interrupted. */
	void (*caught_up)(void *context);
	/* Two to five times a second once the old lines are read, even during a flood. Any result but 0 ends the loop. */
	int (*tick)(void *context, struct err *err);
	/* While this is true, the ticks come five times a second. */
	bool (*is_busy)(void *context);
};

/* The end of the last line that the parts have received. The loop starts at offset. */
struct loop_position {
	off_t offset;
	unsigned int rotations;
};

/* Blocks until a tick ends the loop or, if the log is a pipe, until its writer closes it. Errors: a negative result
 * of a tick; errno of opening and reading. */
int loop_run(const char *path, struct loop_position *position,
	const struct loop_part *parts, size_t count, void *context,
	struct err *err) MUST_USE;

#endif
