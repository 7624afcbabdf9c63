/* SPDX-License-Identifier: MIT */
/* The CPU architectures. initramfs/architectures.py has the table, and explains its columns. */
#ifndef PROMENADE_BASE_ARCHITECTURE_H
#define PROMENADE_BASE_ARCHITECTURE_H

#include <stdbool.h>
#include <stddef.h>

#include "arch.h"
#include "base/compiler.h"

struct architecture {
	ARCH_MEMBERS
};

extern const struct architecture architectures[ARCH_COUNT];

/* The architecture of this binary. */
#define ARCHITECTURE_OWN (&architectures[ARCH_INDEX])
/* The architecture of served files and of requests that name none. */
#define ARCHITECTURE_DEFAULT (&architectures[0])

/* Finds an architecture by any of its names, in any case. Returns NULL for an unknown name and for NULL. */
const struct architecture *architecture_find(const char *name) MUST_USE;

/* True if the text has the name that Go or uname(1) uses for the architecture. */
bool architecture_is_named(const struct architecture *arch, const char *text) MUST_USE;

/* How many binaries and container images of each architecture a file contains. */
struct architecture_census {
	size_t counts[ARCH_COUNT];
};

/* Adds a part of a binary, tar archive or disk image. The part must begin at a multiple of 512 bytes. */
void architecture_count(
	struct architecture_census *census, const unsigned char *bytes, size_t len);

/* The other architecture that the file is for, or NULL. A file may be for several, or have foreign firmware. */
const struct architecture *architecture_find_foreign(
	const struct architecture_census *census) MUST_USE;

#endif
