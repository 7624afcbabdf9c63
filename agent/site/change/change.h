/* SPDX-License-Identifier: MIT */
/* The answer to a change of the cluster file: a comparison with the version that was last served. */
#ifndef PROMENADE_SITE_CHANGE_CHANGE_H
#define PROMENADE_SITE_CHANGE_CHANGE_H

#include "site/site.h"

/* Refuses a change that would break the running cluster. Errors: E_ROLE. */
int change_check(const struct site *site, struct err *err) MUST_USE;

/* Shows what each change does, and stores the file as served. Errors: errno. */
int change_commit(const struct site *site, struct err *err) MUST_USE;

/* `promenade plan`: shows the same, and the machines that are behind. Writes nothing. Errors: errno. */
int change_plan(const struct site *site, struct err *err) MUST_USE;

/* What is compared: {shared, manifests, objects, machines, podNetwork}, with digests for the files. `objects` is missing
 * unless the add-ons follow the file. The caller json_decref()s ret, also after a failure. Errors: those of addons_list_objects(). */
int change_snapshot(const struct site *site, json_t **ret, struct err *err) MUST_USE;

#endif
