/* SPDX-License-Identifier: MIT */
/*
 * The role document: bytes of YAML -> struct role, strictly. Unknown keys, duplicate
 * keys, wrong types, values out of range, anchors, aliases, tags and more than one
 * document are mistakes; all of them are reported in one go, each with line and column
 * and what would be right. Pure: no fd, clock, environment or log. Same bytes, same
 * answer. agent/role/keys.py has the keys; struct role is made of it (role_keys.h).
 */
#ifndef PROMENADE_ROLE_ROLE_H
#define PROMENADE_ROLE_ROLE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/compiler.h"
#include "base/err.h"
#include "base/str.h"
#include "role/role_keys.h"

#define ROLE_BYTES_MAX (256U * 1024U)
#define ROLE_DEPTH_MAX 16U

/* The default of checks.kernel.newerThan, for machines with a Broadcom NIC. */
#define ROLE_KERNEL_NEWER_THAN "4.8"

/* The highest `since` of this release's keys, and that of the first release with `promenade update`. */
extern const unsigned int role_schema;
#define ROLE_SCHEMA_FIRST 2U

/* The keys that role_parse_known() has skipped. */
struct role_unknown {
	char keys[160];      /* a list for messages; "" if there are none */
	bool seems_mistyped; /* one is very close to a known key of its map */
};

/* One mistake; line and column count from 1. */
struct role_mistake {
	unsigned int line;
	unsigned int column;
	char text[240]; /* "'swap': unknown value 'off'; one of: disabled, keep" */
};

#define ROLE_MISTAKES_MAX 64

/* All mistakes found; count may exceed what items holds. */
struct role_mistakes {
	struct role_mistake items[ROLE_MISTAKES_MAX];
	size_t count;
	bool has_unknown; /* keys, which may be what seems to be missing */
};

/* Parses and checks len bytes. On success *ret owns everything (role_done()). On failure
 * ret is untouched, mistakes (may not be NULL) lists every mistake in order of line, and
 * err holds the first with the total count. Does not block; time is linear in len (size,
 * depth and event count are bounded before libyaml sees them; node.md#yaml).
 * Errors: E_ROLE, E_TOO_BIG, -ENOMEM. */
int role_parse(const char *bytes, size_t len, struct role *ret,
	struct role_mistakes *mistakes, struct err *err) MUST_USE;

/* As role_parse(), but skips unknown keys, which may be those of a newer release. Do not apply the result without a
 * warning about those keys. unknown starts zeroed, or is NULL. */
int role_parse_known(const struct buf *text, struct role *ret,
	struct role_unknown *unknown, struct err *err) MUST_USE;

/* False where os.root is left out, as a system that runs already may. */
bool role_root_is_named(const struct role_root *root) MUST_USE;

/* True when the role makes the machine a control plane. */
bool cluster_is_control_plane(const struct role_cluster *cluster) MUST_USE;

/* The same, and the role joins or bootstraps a cluster. */
bool role_runs_control_plane(const struct role *role) MUST_USE;

/* The same, and that control plane is self-hosted. */
bool role_is_self_hosted(const struct role *role) MUST_USE;

/* True when pin is one of the cluster's caCertHashes, in either case. */
bool role_has_pin(const struct role_cluster *cluster, const char *pin) MUST_USE;

/* Refuses a role that was made for another machine: every given field of match must be
 * equal (uuid and mac case-insensitively). mac_list holds all MAC addresses. A role
 * without match fits every machine. Errors: E_ROLE_MATCH, naming both sides. */
int role_match_machine(const struct role *role, const char *uuid, const char *serial,
	const struct strlist *mac_list, struct err *err) MUST_USE;

/* Refuses an expired role (notAfter) and one with a lower serial than last accepted on
 * this machine. now in seconds since the epoch. Errors: E_ROLE_EXPIRED, E_ROLE_SERIAL. */
int role_check_fresh(const struct role *role, int64_t now, uint64_t last_serial,
	struct err *err) MUST_USE;

/* A signed role must carry match, notAfter and serial (design.md#trust).
 * Errors: E_TRUST, naming what is missing. */
int role_check_signed(const struct role *role, struct err *err) MUST_USE;

/* Frees everything and zeroes; takes a zeroed one. */
void role_done(struct role *role);

/* os.pivot, or its default if the key is omitted or role is NULL. */
enum role_pivot role_pivot_of(const struct role *role) MUST_USE;

/* A role that bootstraps must have match. Errors: E_ROLE. */
int role_check_bootstrap(const struct role *role, struct err *err) MUST_USE;

/* The last value of a key, or NULL. Borrowed. */
const char *role_map_get(const struct role_map *map, const char *key) MUST_USE;

#endif
