/* SPDX-License-Identifier: MIT */
/*
 * Events in the format of cloud-init's webhooks (servers.md#events), one POST each, so
 * that MAAS and whatever reads cloud-init's can read them. The boot does not wait for
 * them: a child posts what it gets through a socket; events that do not fit are dropped
 * and counted. The last events before the URL is known are kept and sent first.
 */
#ifndef PROMENADE_REPORT_EVENTS_H
#define PROMENADE_REPORT_EVENTS_H

#include <stdbool.h>

#include "base/compiler.h"
#include "base/err.h"
#include "base/str.h"
#include "host/env.h"
#include "fetch/fetch.h"
#include "formats/json_text.h"
#include "model/facts.h"

enum report_result { REPORT_SUCCESS, REPORT_WARN, REPORT_FAIL };

enum report_kind { REPORT_KIND_START, REPORT_KIND_PROGRESS, REPORT_KIND_FAIL };

/* The "code" of report_fallback(). */
#define REPORT_FALLBACK "FALLBACK"

/* The event "promenade/revision" has the start of effect_revision() of the role that a running machine has, or one of these. */
#define REPORT_REVISION_UNKNOWN "unknown"
#define REPORT_REVISION_EARLIER                                                          \
	"earlier" /* than that of the served role, and unchanged */

struct report;

/* A reporter that keeps events until report_open(). Borrows env. Caller report_free()s.
 * Errors: -ENOMEM. */
int report_new(struct env *env, struct report **ret, struct err *err) MUST_USE;

/* Names the machine in every later event ("node": uuid, serial, product, mac, hostname, ip). */
void report_set_facts(struct report *report, const struct facts *facts, const char *name);

/* Starts the sending child for url, unless it runs already; one for another URL is ended,
 * which may take 2 s. config is copied by the fork. allow_http: the URL may be plain
 * HTTP. Errors: errno of pipe and fork, -ENOMEM. */
int report_open(struct report *report, const struct fetch_config *config, const char *url,
	bool allow_http, struct err *err) MUST_USE;

/* True while a child is there to send. NULL report: false. */
bool report_is_open(const struct report *report) MUST_USE;

/* Event "promenade/STEP" of type start. NULL report: nothing. */
void report_start(struct report *report, const char *step, const char *description);

/* Event of type finish with its result. NULL report: nothing. */
void report_finish(struct report *report, const char *step, enum report_result result,
	const char *description);

/* An event with the further members of the object more, which is taken over and may be NULL.
 * Progress is not kept for a URL that is not known yet. NULL report: nothing. */
void report_add(struct report *report, enum report_kind kind, const char *step,
	const char *description, json_t *more);

/* A failure after which the machine goes on without what its role asks for. NULL report: nothing. */
void report_fallback(struct report *report, const char *step, const char *description);

/* Progress with "percent", unless total is 0, which is unknown. NULL report: nothing. */
void report_percent(struct report *report, const char *step, const char *description,
	uint64_t done, uint64_t total);

/* Posts one request by the caller itself, in a few tries; config is of a client that may
 * do other things as well. Blocks at most 15 s. Errors: those of fetch_small(). */
int report_post(struct env *env, const struct fetch_config *config,
	const struct fetch_request *request, struct err *err) MUST_USE;

/* A finish event of result WARN that carries files (cloudinit/reporting/events.py,
 * post_files): files is their JSON array. Borrowed. */
struct report_files {
	const char *step;
	const char *description;
	json_t *files;
};

/* Posts it by the caller itself, so that success means that the server has it. Blocks at
 * most 15 s. Errors: those of fetch_small(). */
int report_post_files(struct report *report, const struct fetch_config *config,
	const char *url, const struct report_files *event, struct err *err) MUST_USE;

/* Lets the child send what it has, at most timeout_ms, then ends it. *ret_lost counts the
 * events that were dropped or not accepted. Blocks. Without a child: nothing. */
void report_close(struct report *report, unsigned int timeout_ms, unsigned int *ret_lost);

/* Ends the child without waiting for the rest and frees; takes NULL. */
void report_free(struct report **report);

#endif
