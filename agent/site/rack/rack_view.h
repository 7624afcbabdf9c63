/* SPDX-License-Identifier: MIT */
/* What the page and Prometheus are told of a rack (page.md#the-data). Pure. */
#ifndef PROMENADE_SITE_RACK_RACK_VIEW_H
#define PROMENADE_SITE_RACK_RACK_VIEW_H

#include "site/rack/verdict.h"

/* The content of rack.json. Caller owns it. Without memory it is NULL, or lacks parts. */
json_t *rack_view(const struct rack *rack, const struct rack_scene *scene) MUST_USE;

/* The same with each machine already serialized, which is repeated only if the machine has changed since the previous call.
 * *cache is NULL at first, and the caller json_decref()s it. */
json_t *rack_view_cached(
	const struct rack *rack, const struct rack_scene *scene, json_t **cache) MUST_USE;

/* Appends rack.json for such a view. Errors: -ENOMEM. */
int rack_add_json(json_t *view, struct buf *ret) MUST_USE;

/* Appends the metrics of a view, in Prometheus' text format. Errors: -ENOMEM. */
int rack_add_metrics(const json_t *view, struct buf *ret) MUST_USE;

/* A hash of what can change without a line in the log: the verdicts, the BMCs' answers and the site's certificates. It is much
 * cheaper than a view. */
uint64_t rack_fingerprint(
	const struct rack *rack, const struct rack_scene *scene) MUST_USE;

#endif
