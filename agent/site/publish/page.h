/* SPDX-License-Identifier: MIT */
/* The files of the rack's page, which nginx serves behind a password (page.md). */
#ifndef PROMENADE_SITE_PUBLISH_PAGE_H
#define PROMENADE_SITE_PUBLISH_PAGE_H

#include "site/site.h"

#include <jansson.h>

#define PAGE_USER "operator"
#define PAGE_LEAD "the page is"

/* Writes the page, and its password where that is missing. One that is too short closes the page, which is said.
 * Errors: errno. */
int page_write(const struct site *site, struct err *err) MUST_USE;

/* Prints the page's address and login, after the words of lead. */
void page_announce(const struct site *site, const char *lead);

/* Starts zeroed. */
struct page_state {
	char memory[64];       /* the directory in /run that has the data, or "" */
	off_t time_offsets[2]; /* in rack.json and in the metrics; 0: not written */
};

/* Keeps the data in /run from now on, behind symbolic links, so that the page causes no disk writes. Only for an nginx that
 * shares this process's mounts. While /run cannot be written, the data goes to the site directory. Call it before each update. */
void page_use_memory(const struct site *site, struct page_state *state);

/* Writes rack.json and the metrics of a rack_view_cached(). They are regenerated at each start, and so not flushed. Errors: errno. */
int page_write_view(const struct site *site, json_t *view, struct page_state *state,
	struct err *err) MUST_USE;

/* A member near the beginning of the rack.json that another process writes, or NULL. The caller json_decref()s it. */
json_t *page_read_member(const struct site *site, const char *key) MUST_USE;

/* Updates only the time in both files. Returns false if they must be written again. */
bool page_write_time(
	const struct site *site, const struct page_state *state, int64_t now) MUST_USE;

/* Moves the data from /run to the site directory. */
void page_done(const struct site *site, struct page_state *state);

#endif
