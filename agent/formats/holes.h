/* SPDX-License-Identifier: MIT */
/* Text templates with named holes. */
#ifndef PROMENADE_FORMATS_HOLES_H
#define PROMENADE_FORMATS_HOLES_H

#include "base/str.h"

/* A hole of a template, @name@. A line with a hole whose value is NULL is left out. A list ends with name NULL. */
struct hole {
	const char *name, *value;
};

#define HOLES(...) ((const struct hole[]){__VA_ARGS__, {NULL, NULL}})

/* Appends a template with its holes filled. A failure is in ret->failed. */
void holes_expand(const char *template, const struct hole *holes, struct buf *ret);

#endif
