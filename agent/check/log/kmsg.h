/* SPDX-License-Identifier: MIT */
/*
 * The kernel log (Documentation/ABI/testing/dev-kmsg) as text, and what in it speaks of a
 * NIC's trouble. A record is a line "PRIORITY,SEQUENCE,MICROSECONDS,FLAGS;TEXT", then its
 * " KEY=VALUE" lines.
 */
#ifndef PROMENADE_CHECK_LOG_KMSG_H
#define PROMENADE_CHECK_LOG_KMSG_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/compiler.h"
#include "base/str.h"
#include "check/report.h"
#include "host/env.h"

/* Appends all records of the kernel that are there now, without waiting; overwritten ones
 * are passed over, and a log that grows beyond 4 MiB loses its older half. Messages of
 * programs and audit records are left out. Errors: -errno of /dev/kmsg; -ENOMEM.
 */
int kmsg_read(struct env *env, struct buf *ret) MUST_USE;

struct kmsg_record {
	unsigned int priority; /* level and facility */
	uint64_t sequence;
	uint64_t microseconds;
	char text[480];
	char device[64]; /* of " DEVICE=+pci:0000:01:00.0": "0000:01:00.0"; "" */
};

/* The record at *rest, which moves on; false at the end. Lines that are no record are
 * passed over, text that does not fit is cut, what is not printable becomes '?'. Pure. */
bool kmsg_next(const char **rest, struct kmsg_record *ret);

/* The part of log with the records that came after all of earlier, which was read of the
 * same log before. Borrowed from log. Pure. */
const char *kmsg_since(const char *log, const char *earlier) MUST_USE;

/* What follows the last record that names the device bdf and has the parts of pattern, which
 * '*' separates, in that order; all of log where none does. Borrowed from log. Pure. */
const char *kmsg_after(const char *log, const char *bdf, const char *pattern) MUST_USE;

/* Appends those records that may matter to a NIC, as a log of their own, in which
 * kmsg_judge() finds the same. With many NICs the long log so is read only once.
 * Pure. Errors: -ENOMEM. */
int kmsg_digest(const char *log, struct buf *ret) MUST_USE;

/* Appends the names of firmware files ("bnx2/bnx2-mips-09-6.2.1b.fw") that the kernel did
 * not find, each once. Pure. Errors: -ENOMEM. */
int kmsg_missing_firmware(const char *log, struct strlist *ret) MUST_USE;

/* True when the root port reported count uncorrectable errors, by the log, and none of
 * them of the function bdf or of itself: its counters do not say whose they are. Pure. */
bool kmsg_blames_others(
	const char *log, const char *port, const char *bdf, int64_t count) MUST_USE;

/* The NIC that is looked for in the log. */
struct kmsg_nic {
	const char *bdf;    /* "" none */
	const char *name;   /* netdev, "" none */
	const char *driver; /* bound, or that would serve its id */
	const char *path;   /* with the PCI addresses of the ports above it, "" none */
	bool alone;         /* "bnx2: ..." counts against this port */
	bool is_up; /* then a firmware file that was missing has been loaded since */
};

/* What the log says of this NIC: the gravest level, and evidence[size] the first record
 * of that level with how many there are. CHECK_PASS with "" when nothing matches. Records
 * that name another device are not this one's; a driver's that name no device are a
 * warning at most unless nic is alone. An oops counts when the driver is in its trace.
 * Pure. */
enum check_level kmsg_judge(const char *log, const struct kmsg_nic *nic, char *evidence,
	size_t size) MUST_USE;

#endif
