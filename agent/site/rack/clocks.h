/* SPDX-License-Identifier: MIT */
/* Compares this host's clock with those of the machines and of their cluster (node.md#clock). */
#ifndef PROMENADE_SITE_RACK_CLOCKS_H
#define PROMENADE_SITE_RACK_CLOCKS_H

#include "site/rack/rack.h"

/* The cluster's time to within minutes: the latest heartbeat of a Ready node. 0: not known. */
int64_t clocks_cluster_time(const struct rack *rack) MUST_USE;

/* Call after rack_take(). Gives the machine a warning for as long as the events of its OS are dated far from this host's
 * time. warnings is an object that has the text for each such machine. */
void clocks_take(json_t *warnings, const struct rack *rack, struct rack_machine *machine,
	const json_t *request);

#endif
