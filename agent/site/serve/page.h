/* SPDX-License-Identifier: MIT */
/* The files of the rack's page, which nginx serves behind a password (page.md). */
#ifndef PROMENADE_SITE_SERVE_PAGE_H
#define PROMENADE_SITE_SERVE_PAGE_H

#include "site/serve/site.h"

#include <jansson.h>

#define PAGE_USER "operator"

/* Writes the page, and its password where that is missing. One that is too short closes the page, which is said.
 * Errors: errno. */
int page_write(const struct site *site, struct err *err) MUST_USE;

/* What was written last. Zeroed it is ready; the owner json_decref()s view. */
struct page_state {
	json_t *view;
	off_t time_offsets[2]; /* in rack.json and in the metrics */
};

/* Writes rack.json and the metrics of a rack_view(). They are made anew at each start, and so not flushed to the
 * disk. If only the time has changed, only that is written. Errors: errno. */
int page_write_view(const struct site *site, json_t *view, struct page_state *state,
	struct err *err) MUST_USE;

#endif
