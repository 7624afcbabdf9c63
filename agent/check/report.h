/* SPDX-License-Identifier: MIT */
/*
 * What the checks found: a subject for the kernel, for the machine, and for each NIC
 * function, with one result for each signal that was looked at. A signal has a stable
 * code (check/codes.h); what could not be read is UNKNOWN, never PASS.
 */
#ifndef PROMENADE_CHECK_REPORT_H
#define PROMENADE_CHECK_REPORT_H

#include <jansson.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/compiler.h"
#include "base/str.h"
#include "check/codes.h"

/* In order of gravity. */
enum check_level {
	CHECK_PASS,
	CHECK_INFO, /* worth a line, no fault */
	CHECK_UNKNOWN,
	CHECK_WARN,
	CHECK_FAIL
};

struct check_result {
	enum check_code code;
	enum check_level level;
	char evidence[360]; /* what was read, with its number and its threshold */
};

enum check_kind { CHECK_KERNEL, CHECK_MACHINE, CHECK_NIC };

struct check_subject {
	enum check_kind kind;
	char name[40];   /* "eno1", "kernel", "machine"; the PCI address without netdev */
	char bdf[16];    /* NIC: "0000:01:00.0", "" when not PCI */
	char driver[32]; /* NIC: bound driver, "" none; */
	char id[12];     /* NIC: "14e4:165f" */
	char firmware[64]; /* NIC: as ETHTOOL_GDRVINFO tells it */
	bool boot;         /* NIC: the boot link */
	bool broadcom;     /* NIC: of the drivers that this program knows in depth */
	struct check_result *results;
	size_t count;
	size_t room;
	bool out_of_memory;     /* a result was not kept */
	enum check_level level; /* check_conclude() */
};

struct check_report {
	struct check_subject **subjects;
	size_t count;
	enum check_level level; /* check_conclude() */
	bool out_of_memory;     /* something was not kept: no verdict */
};

/* A new subject, kept by the report; NULL when out of memory, which the report notes. */
struct check_subject *check_add(
	struct check_report *report, enum check_kind kind, const char *name) MUST_USE;

/* Adds a result. Out of memory is noted, and reaches the report by check_conclude(). */
void check_say(struct check_subject *subject, enum check_code code,
	enum check_level level, const char *fmt, ...) PRINTF(4, 5);

/* Adds an UNKNOWN: what could not be read, because of the error code. */
void check_say_unread(
	struct check_subject *subject, enum check_code code, const char *what, int error);

/* The result of a code, or NULL. */
const struct check_result *check_find(
	const struct check_subject *subject, enum check_code code) MUST_USE;

/* Sets the levels. A subject is as bad as its worst WARN or FAIL; without one it is PASS
 * only if every code that is essential for its kind was read. The report is as bad as its
 * worst subject. */
void check_conclude(struct check_report *report);

/* "pass", "info", "unknown", "warn", "fail". */
const char *check_level_name(enum check_level level) MUST_USE;

/* JSON as agent/check.schema.json has it, with a newline at its end. Errors: -ENOMEM. */
int check_render_json(const struct check_report *report, struct buf *ret) MUST_USE;

/* {"nics": [...]} for an event: name, model, firmware and the codes that warn or fail, of the
 * first 16 NICs and of further ones with such a code, 24 at most. Caller owns it. NULL: no memory. */
json_t *check_nics_json(const struct check_report *report) MUST_USE;

/* A table for people: a line a subject, beneath it what is not PASS with its evidence
 * and remedy. colour: ANSI. Errors: -ENOMEM. */
int check_render_table(
	const struct check_report *report, bool colour, struct buf *ret) MUST_USE;

/* Appends a line for each result of that level and graver, with subject, code, evidence
 * and remedy. Errors: -ENOMEM. */
int check_list(const struct check_report *report, enum check_level least,
	struct strlist *ret) MUST_USE;

/* Frees; takes an empty one. */
void check_report_done(struct check_report *report);

#endif
