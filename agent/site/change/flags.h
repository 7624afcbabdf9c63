/* SPDX-License-Identifier: MIT */
/* Finds the flags in a cluster file's extraArgs that their component does not have. It uses a table that flag_table.py records from
 * real binaries, so it needs no download and runs no component. */
#ifndef PROMENADE_SITE_CHANGE_FLAGS_H
#define PROMENADE_SITE_CHANGE_FLAGS_H

#include "base/compiler.h"
#include "base/err.h"
#include "base/str.h"
#include "role/cluster_document.h"

/* A release whose flags were recorded. The major version is 1, or 3 for etcd. */
struct flag_release {
	const char *program;
	unsigned int minor, patch;
};

/* Flags, separated by spaces, that the program has from the minor version first to last. */
struct flag_span {
	const char *program;
	unsigned int first, last;
	const char *names;
};

/* In flag_table.c. Each ends with an entry without a program. */
extern const struct flag_release flag_releases[];
extern const struct flag_span flag_spans[];

/* Appends one warning for each unknown flag of a component, however many machines have that flag. Errors: -ENOMEM. */
int flags_review(const struct cluster_document *document, struct strlist *warnings,
	struct err *err) MUST_USE;

#endif
