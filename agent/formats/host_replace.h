/* SPDX-License-Identifier: MIT */
/* Replaces a host in a configuration file as text, so that comments and layout stay. */
#ifndef PROMENADE_FORMATS_HOST_REPLACE_H
#define PROMENADE_FORMATS_HOST_REPLACE_H

#include "base/compiler.h"
#include "base/str.h"

struct host_replacement {
	const char *const *keys; /* only lines with one of these change; ends with NULL */
	const char *from;        /* never as a part of a longer address or name */
	const char *to;
	bool with_port; /* to also replaces the ":PORT" after from */
};

/* Appends the changed text to ret. Errors: -ENOMEM. */
int host_replace(
	const char *text, const struct host_replacement *how, struct buf *ret) MUST_USE;

#endif
