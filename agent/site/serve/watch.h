/* SPDX-License-Identifier: MIT */
/* What `promenade serve` does while the servers run: it shows the machines, seals their credentials, and keeps the
 * folder up to date. */
#ifndef PROMENADE_SITE_SERVE_WATCH_H
#define PROMENADE_SITE_SERVE_WATCH_H

#include "base/compiler.h"
#include "base/err.h"
#include "site/publish/publisher.h"
#include "site/serve/servers.h"

/* Blocks until a signal ends the process. servers is NULL where others run them. If the publisher has not been started, another
 * process writes the folder and the page, and this one only shows the machines and takes codes. Errors: E_CHILD when that process has ended; those of
 * publisher_turn(), servers_tend() and loop_run(). */
int watch_run(
	struct publisher *publisher, struct servers *servers, struct err *err) MUST_USE;

#endif
