/* SPDX-License-Identifier: MIT */
/* Bounds the part of the log that `promenade serve` reads at its start (page.md#the-data). */
#ifndef PROMENADE_SITE_RACK_CHECKPOINT_H
#define PROMENADE_SITE_RACK_CHECKPOINT_H

#include "site/loop.h"
#include "site/rack/rack.h"
#include "site/site.h"

/* Fills a zeroed rack from the site's checkpoint, if there is a usable one, and sets where to continue reading the log.
 * rack_set_document() must follow. Returns the object `pending` of checkpoint_save(), which the caller owns, or NULL. */
json_t *checkpoint_load(
	const struct site *site, struct rack *rack, struct loop_position *ret) MUST_USE;

/* True if the log has grown enough since the last checkpoint, or was rotated. */
bool checkpoint_is_due(
	const struct loop_position *now, const struct loop_position *saved) MUST_USE;

/* Stores the rack as of this offset, and what other parts have taken from the log. A failure is only a warning. */
void checkpoint_save(
	const struct site *site, const struct rack *rack, off_t offset, json_t *pending);

#endif
