/* SPDX-License-Identifier: MIT */
/* Which machines are behind the cluster file. The log shows when a machine fetched its role and whether it applied it, so this
 * works with agents of every release. Anybody can add to that log, so it decides nothing. */
#ifndef PROMENADE_SITE_CHANGE_REVISIONS_H
#define PROMENADE_SITE_CHANGE_REVISIONS_H

#include "site/rack/rack.h"
#include "site/render/render.h"
#include "site/site.h"

/* Starts zeroed. */
struct revisions {
	json_t *roles; /* name: [[time, revision], ...], the newest first */
	json_t *applied; /* machine: {role, revision, time, live}; the revision is "" after a fallback */
	json_t *asked; /* address: when it last fetched a role for a boot */
	struct timespec loaded;
	bool is_dirty;
};

/* Notes the revisions of roles that are about to be written. Errors: errno. */
int revisions_record(const struct site *site, const struct render_files *files,
	struct err *err) MUST_USE;

/* Takes a line of the log. machine is its sender, or NULL. */
void revisions_take(struct revisions *revisions, const struct site *site,
	const json_t *request, const struct rack_machine *machine);

/* Reads the roles' revisions if their record has changed, and returns whether it had. revisions_take() does this too. */
bool revisions_reload(struct revisions *revisions, const struct site *site);

/* True if the machine is known to run another revision than its role has now. */
bool revisions_is_behind(
	struct revisions *revisions, const struct site *site, const char *name) MUST_USE;

/* True if the machine runs the revision that its role had at that time. */
bool revisions_has(
	const struct revisions *revisions, const char *name, double time) MUST_USE;

/* True if the machine has booted, and its agent has not shown since that it can apply a change without a reboot. */
bool revisions_needs_boot(
	struct revisions *revisions, const struct site *site, const char *name) MUST_USE;

/* Stores what has changed. A failure is retried by the next call. */
void revisions_save(struct revisions *revisions, const struct site *site);

/* Frees everything. */
void revisions_done(struct revisions *revisions);

#endif
