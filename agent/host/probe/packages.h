/* SPDX-License-Identifier: MIT */
/* The Debian packages that an OS has installed. */
#ifndef PROMENADE_HOST_PROBE_PACKAGES_H
#define PROMENADE_HOST_PROBE_PACKAGES_H

#include "base/compiler.h"
#include "base/str.h"

struct package {
	char name[128], version[128];
};

/* Reads dpkg's status file of the OS at root_fd. ret stays empty if there is none. */
void packages_read(int root_fd, struct buf *ret);

/* Finds the next installed package in such a text, and advances *rest. Returns false at the end. Pure. */
bool packages_next(const char **rest, struct package *ret) MUST_USE;

/* True if the text has this package in a later version than the given one. Pure. */
bool packages_have_newer(const char *status, const struct package *other) MUST_USE;

#endif
