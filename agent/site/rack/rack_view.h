/* SPDX-License-Identifier: MIT */
/* What the page and Prometheus are told of a rack (page.md#the-data). Pure. */
#ifndef PROMENADE_SITE_RACK_RACK_VIEW_H
#define PROMENADE_SITE_RACK_RACK_VIEW_H

#include "site/rack/rack.h"

/* What the log does not tell. All borrowed. */
struct rack_scene {
	const char *name; /* of the site */
	const char *
		version; /* of Kubernetes; NULL: there is no cluster, and a prepared machine is ready */
	const char *awaited; /* as of rack_describe() */
	int64_t now;         /* seconds since the epoch */
};

/* The content of rack.json. Caller owns it. Without memory it is NULL, or lacks parts. */
json_t *rack_view(const struct rack *rack, const struct rack_scene *scene) MUST_USE;

/* Appends the metrics of a view, in Prometheus' text format. Errors: -ENOMEM. */
int rack_add_metrics(const json_t *view, struct buf *ret) MUST_USE;

#endif
