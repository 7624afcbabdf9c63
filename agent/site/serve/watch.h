/* SPDX-License-Identifier: MIT */
/* What `promenade serve` does while the servers run: it shows the machines, seals their credentials, and keeps the
 * folder up to date. */
#ifndef PROMENADE_SITE_SERVE_WATCH_H
#define PROMENADE_SITE_SERVE_WATCH_H

#include "base/compiler.h"
#include "base/err.h"
#include "site/serve/servers.h"
#include "site/site.h"

/* Reads the document at site->path into the site, and says its mistakes. */
typedef int watch_reader(struct site *site, struct err *err);

/* Blocks until a signal ends the process. servers is NULL where others run them. Without keeps_folder another
 * process writes the folder and the page, and this one only shows the machines and takes codes. Errors: E_CHILD when that process has ended; those of
 * servers_tend() and loop_run(). */
int watch_run(struct site *site, struct servers *servers, bool keeps_folder,
	watch_reader *read_document, struct err *err) MUST_USE;

#endif
