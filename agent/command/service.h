/* SPDX-License-Identifier: MIT */
/* What the commands share that units of the installed OS run: the role that the machine has
 * accepted, and the ways to tell people. */
#ifndef PROMENADE_COMMAND_SERVICE_H
#define PROMENADE_COMMAND_SERVICE_H

#include "base/compiler.h"
#include "command/node.h"
#include "report/events.h"
#include "report/journal.h"
#include "report/wait_news.h"

struct service {
	const char *step; /* of its lines and events */
	struct node node; /* env, http, role, role_text and facts */
	struct journal journal;
	struct report *report;
	struct wait_news_sink news;
	int status; /* to exit with, of work that has told its failure itself */
};

typedef int service_work(
	struct service *service, const struct options *options, struct err *err);

/* Runs work on the OS at options->root. Waits are shown and reported; so is the error of work,
 * as the event step with result FAIL. Returns as a command does. Blocks as work does, and up to
 * 10 s more for the events. */
int service_run(const struct options *options, const char *step, service_work *work,
	struct err *err) MUST_USE;

/* Takes the lock that lets one service at a time change the machine. Returns its descriptor, -EWOULDBLOCK or another -errno. */
int service_try_lock(const struct service *service) MUST_USE;

/* Tells the log, the journal of `promenade status` and whoever gets the events. */
void service_tell(struct service *service, enum report_result result, const char *fmt,
	...) PRINTF(3, 4);

/* As service_tell(), of a failure after which the machine runs without what its role asks for. */
void service_tell_fallback(struct service *service, const char *text);

/* Delivers the events and has systemd reboot the machine. An OS that does not run here is left
 * to the person who has named it, who is told so. Errors: those of systemd_call(). */
int service_reboot(struct service *service, struct err *err) MUST_USE;

/* The same for a kernel that has been loaded for kexec. */
int service_kexec(struct service *service, struct err *err) MUST_USE;

/* On a control plane, runs agreement_tend() and reports the result. */
void service_tend_agreement(struct service *service);

/* Runs secrets_catch_up() and reports the result. */
void service_tend_secrets(struct service *service);

#endif
