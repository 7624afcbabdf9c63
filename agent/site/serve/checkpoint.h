/* SPDX-License-Identifier: MIT */
/* Bounds the part of the log that `promenade serve` reads at its start (page.md#the-data). */
#ifndef PROMENADE_SITE_SERVE_CHECKPOINT_H
#define PROMENADE_SITE_SERVE_CHECKPOINT_H

#include "site/loop.h"
#include "site/rack/rack.h"
#include "site/serve/site.h"

/* Fills a zeroed rack from the site's checkpoint, if there is a usable one, and sets where to continue reading the log.
 * rack_set_document() must follow. */
void checkpoint_load(
	const struct site *site, struct rack *rack, struct loop_position *ret);

/* Stores the rack if the log has grown enough since *saved, or was rotated. A failure only makes the next start slower. */
void checkpoint_save(const struct site *site, const struct rack *rack,
	const struct loop_position *now, struct loop_position *saved);

#endif
