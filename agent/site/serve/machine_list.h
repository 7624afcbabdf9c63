/* SPDX-License-Identifier: MIT */
/* The list of machines in the terminal of `promenade serve`. */
#ifndef PROMENADE_SITE_SERVE_MACHINE_LIST_H
#define PROMENADE_SITE_SERVE_MACHINE_LIST_H

#include "site/rack/verdict.h"
#include "site/site.h"

/* Shows a line for each machine on the site's screen. */
void machine_list_show(
	const struct site *site, const struct rack *rack, const struct rack_scene *scene);

#endif
