/* SPDX-License-Identifier: MIT */
/* A rack as JSON lines, so that a restart need not read the whole log again. */
#ifndef PROMENADE_SITE_RACK_RACK_STORE_H
#define PROMENADE_SITE_RACK_RACK_STORE_H

#include "site/rack/rack.h"

/* Appends all that rack_take() has learned about the machines. Errors: -ENOMEM. */
int rack_store(const struct rack *rack, struct buf *ret) MUST_USE;

/* Fills a zeroed rack from such text, which it modifies. rack_set_document() must follow. Returns false, and leaves the rack
 * zeroed, if the text is damaged or has another version. */
bool rack_restore(struct rack *rack, char *text) MUST_USE;

#endif
