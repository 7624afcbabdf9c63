/* SPDX-License-Identifier: MIT */
/*
 * Where a check reads from. Every question has a key that looks like a path, and every
 * answer is text, so that a capture of one machine replays anywhere:
 *
 *   sys/... proc/... lib/...      files of the running system
 *   sys/.../config                a PCI configuration space, as hex digits
 *   target/...                    files of the installed OS
 *   dev/kmsg                      the kernel log (check/log/kmsg.h)
 *   ethtool/IF/WHAT               SIOCETHTOOL (check/nic/ethtool.h)
 *   devlink/WHAT                  devlink (check/nic/devlink.h)
 *   module/NAME/firmware          firmware files that a module may load
 *   module/NAME/firmware@RELEASE  the same for a kernel of the installed OS
 *   modalias/MODALIAS             1 where the running kernel has a driver for it, else 0
 *
 * No key may lead through a symbolic link: a check reads the link with source_link() and
 * makes the key from its target.
 */
#ifndef PROMENADE_CHECK_SOURCE_H
#define PROMENADE_CHECK_SOURCE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/compiler.h"
#include "base/err.h"
#include "base/str.h"
#include "host/env.h"

/* Longest answer: a kernel log of 1 MiB is kept whole. */
#define SOURCE_BYTES_MAX (4U << 20)

struct source;

/* The machine itself; what it answers is kept for source_capture(). env is borrowed.
 * Caller source_free()s. Errors: -ENOMEM. */
int source_live(struct env *env, struct source **ret, struct err *err) MUST_USE;

/* A capture, as source_capture() wrote it. Errors: E_FORMAT with what is wrong. */
int source_replay(
	const char *text, size_t len, struct source **ret, struct err *err) MUST_USE;

/* Frees; takes NULL. */
void source_free(struct source **source);

/* All questions and answers so far as JSON; header is one more text kept beside them
 * (facts_render()). What the kernel log says of its command line is left out. Errors:
 * -ENOMEM. */
int source_capture(
	const struct source *source, const char *header, struct buf *ret) MUST_USE;

/* The header of a replayed capture; "" for a live source. */
const char *source_header(const struct source *source) MUST_USE;

/* Whether questions are those of the first look or of a second one, under load. In a
 * capture without second look those answer ENODATA. A new source is at the first. */
void source_look(struct source *source, bool later);

/* True when a second look was taken. */
bool source_has_later(const struct source *source) MUST_USE;

/* The whole answer. 0; -ENOENT: there is no such thing; other -errno as the machine said
 * it (EINVAL for carrier of a link that is down). Bytes that are not printable ASCII,
 * newline or tab become '?'. */
int source_read(struct source *source, const char *key, struct buf *ret) MUST_USE;

/* source_read() at one of the looks. The source is at the first one afterwards. */
int source_read_at(
	struct source *source, bool later, const char *key, struct buf *ret) MUST_USE;

/* The first line, without white space at its ends. Errors as source_read(); -E2BIG. */
int source_line(struct source *source, const char *key, char *line, size_t size) MUST_USE;

/* A decimal number, alone on the first line; -EBADMSG for anything else. */
int source_number(struct source *source, const char *key, int64_t *ret) MUST_USE;

/* What a symbolic link says. */
int source_link(
	struct source *source, const char *key, char *target, size_t size) MUST_USE;

/* Names in a folder, sorted. */
int source_list(struct source *source, const char *key, struct strlist *ret) MUST_USE;

/* True when something is there, also when it cannot be read. */
bool source_has(struct source *source, const char *key) MUST_USE;

#endif
