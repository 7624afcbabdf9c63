/* SPDX-License-Identifier: MIT */
/*
 * What a machine says while it waits. Whoever waits describes the wait in a struct wait
 * and calls wait_show() again and again, as long as it lasts. This module makes the text,
 * decides who hears it and how often, and keeps it in WAIT_PATH for `promenade status`:
 *
 *	waiting for a DHCP offer on eno1 (BOOTIF 52:54:00:12:34:56), 31 s so far: 5
 *	DISCOVERs sent; does not give up. Does a DHCP server serve this port's VLAN and MAC address?
 *
 * A machine that waits for a person (held) shows more lines: what happened, the evidence,
 * which machine this is, what to do.
 */
#ifndef PROMENADE_BASE_WAIT_H
#define PROMENADE_BASE_WAIT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/compiler.h"
#include "base/log.h"
#include "base/str.h"
#include "base/sys.h"

/* One file for each step that waits, with the step's name at its end. */
#define WAIT_PATH "run/promenade/waiting-"

/* All strings are borrowed and may be NULL but for `what`; times are of wait_now_ms(). */
struct wait {
	const char *step;   /* of the log; NULL: the one that runs, waits->step */
	const char *state;  /* of the log; NULL: "wait", or "held" */
	bool is_error;      /* the log's level; a held wait always is one */
	const char *what;   /* is awaited: "a DHCP offer on eno1" */
	uint64_t since_ms;  /* when the wait began */
	const char *seen;   /* last: an error, an answer */
	const char *advice; /* a sentence: what the operator can do */
	/* What comes next and when: "try 5". It makes the wait a pause after a failure,
	 * which is shown at once. */
	const char *next;
	uint64_t next_ms;
	/* What comes when it was in vain; NULL: it gives up. end_ms 0: at no known time,
	 * and end says so, or nothing. */
	const char *end;
	uint64_t end_ms;
	/* A person must correct what is in `seen`; what is awaited goes without saying.
	 * Needs machine, advice and next: "tries again". */
	bool held;
	const char *code;               /* of the error that holds it: "E_ROOT" */
	const char *machine;            /* which one this is */
	const struct strlist *evidence; /* shown where it has more than one piece */
};

/* All is borrowed for the call. */
struct wait_report {
	const struct wait *wait;
	const char *step;
	const char *text;     /* what is awaited; of a held one, what happened */
	unsigned int retry_s; /* until wait->next; 0: there is none */
	bool is_news;
};

/* The steps that can wait at the same time: the running one, and the network. */
#define WAITS_MAX 4
/* Texts that are remembered, so that errors that alternate are no news each time. */
#define WAIT_TEXTS_MAX 16

/* What PID 1 and its worker tell each other, in memory that both see. Whoever reads it
 * takes any bytes: the other one may have crashed. */
struct wait_worker {
	char step[32];   /* the worker's: what it is doing */
	char ended[200]; /* PID 1's: how the worker before this one ended; "": none did */
};

/* The waits of a process. Zeroed it shows nothing; sys and run_fd (the running system's
 * root, borrowed) switch it on. */
struct waits {
	const struct sys_ops *sys;
	int run_fd;
	const char *step; /* that runs; NULL: waits without a step are not shown */
	/* Gets each line that is news, for the journal. May be NULL. */
	void (*tell)(
		void *context, const char *step, const char *state, const char *text);
	/* Gets the wait as a whole, for the events: when it is news, and then once a minute. May
	 * be NULL. */
	void (*report)(void *context, const struct wait_report *report);
	void *context;
	struct wait_worker *worker; /* NULL: no PID 1 watches this process */
	/* The rest is wait.c's. */
	struct wait_shown {
		const char *step;
		uint32_t text;
		uint64_t at_ms, reported_ms;
	} shown[WAITS_MAX];
	struct wait_told {
		uint32_t text;
		uint64_t at_ms, pause_ms;
	} told[WAIT_TEXTS_MAX];
	size_t told_next;
};

/* Milliseconds since the kernel started (CLOCK_BOOTTIME). */
uint64_t wait_now_ms(void) MUST_USE;

/* Tells PID 1 what this process does from now on, so that it can name that after a crash:
 * a step of the log. */
void wait_enter(struct waits *waits, const char *step);

/* Shows the wait if it is time to: first when it has lasted for ten seconds, or at once
 * after a failure; then every ten seconds, a held one every thirty. What is news goes to
 * all logs and to waits->tell(); the rest only to the consoles. Writes a file in /run;
 * where it cannot, `promenade status` does not show the wait. Does not block. */
void wait_show(struct waits *waits, const struct wait *wait, uint64_t now_ms);

/* Takes the step's wait out of `promenade status`. step NULL: the one that runs. Cheap
 * where nothing was shown. */
void wait_end(struct waits *waits, const char *step);

/* What the process that waits on this machine has shown last, with the ages of now_ms:
 * appends to ret a step, a state and a text for each line. Errors: -ENOMEM. */
int wait_list(int run_fd, uint64_t now_ms, struct strlist *ret) MUST_USE;

#endif
