/* SPDX-License-Identifier: MIT */
/* The list of what is on a disk, and the hash by which a role gives that up. */
#ifndef PROMENADE_MODEL_INSTALL_CONTENTS_H
#define PROMENADE_MODEL_INSTALL_CONTENTS_H

#include "model/install.h"

/* What is on a disk. */
struct contents {
	struct strlist lines;
	char summary[160];
	bool is_external;   /* other machines can reach the disk */
	const char *shared; /* the path of what other machines may be using */
	char hash[INSTALL_HASH_SIZE];
};

/* Fills the zeroed ret. The caller contents_done()s it, also on failure. Errors: ENOMEM. */
int contents_read(const struct facts *facts, const struct fact_disk *disk,
	struct contents *ret, struct err *err) MUST_USE;

/* The SHA-256 of these lines on this machine. Errors: ENOMEM. */
int contents_hash(const struct facts *facts, const struct strlist *lines, char ret[65],
	struct err *err) MUST_USE;

/* Frees the lines. */
void contents_done(struct contents *contents);

#endif
