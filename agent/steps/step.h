/* SPDX-License-Identifier: MIT */
/*
 * The interface of a step. A step says what it wants: artifacts, files, and functions for
 * what is neither. step_check() compares that with what is there and only reads;
 * step_apply() does what is missing, may be killed at any instant, and running it twice
 * equals running it once; step_verify() compares again.
 */
#ifndef PROMENADE_STEPS_STEP_H
#define PROMENADE_STEPS_STEP_H

#include "base/err.h"
#include "base/str.h"
#include "host/env.h"
#include "model/plan.h"
#include "steps/edit/edit.h"

enum step_state {
	STEP_DONE,   /* already so, nothing to do */
	STEP_TODO,   /* apply would change something */
	STEP_WARN,   /* a gate that passes but has something to say */
	STEP_REFUSED /* a gate refuses, or the step cannot be done; reason says why */
};

/* What a check found. */
struct step_report {
	enum step_state state;
	int code;                  /* E_* when refused, else 0 */
	char reason[ERR_TEXT_MAX]; /* one line for people */
	struct strlist changes;    /* what apply would do */
	struct strlist warnings;   /* what stays as it is and a person should know */
	struct edits edits;        /* what the files of the step shall be */
};

struct fetch;         /* fetch/fetch.h */
struct fetch_config;  /* fetch/fetch.h */
struct report;        /* report/events.h */
struct checks;        /* steps/checks.h */
struct artifact_list; /* steps/artifact_step.h */

/* What the steps share during one run; owned by the engine. */
struct step_context {
	const struct step_table *steps;
	struct env *env;
	struct fetch *fetch;   /* HTTP client with the policy's trust; NULL: no network */
	struct report *report; /* NULL: nobody is told */
	struct checks *checks; /* of the gates; the caller's */
	const struct facts *facts;
	const struct role *role;
	const struct plan *plan;
	/* The accepted role's exact bytes, for the state kept on the root. */
	const char *role_text;
	size_t role_len;
	const char *role_url; /* that a person or user-data has named; NULL: none */
	const struct buf *role_signature; /* as it came with the role; NULL: none */
	const struct buf *site_history;   /* that came with the role; NULL: none */
	const struct fetch_config *posts; /* of a client that only posts; NULL: none */
	const struct buf *behind; /* archive for the OS's own initramfs, which opens its
				     root (steps/behind.h); NULL: none */
	bool boot_is_half;        /* of a mirror, so that nothing may be written there */
	enum role_pivot
		pivot;   /* what step pivot has prepared; the plan's may have failed */
	bool phoned;     /* report.phoneHome was posted to */
	bool ran_before; /* prepared in an earlier boot: only rules that the role names
			    may hold it */
	bool is_stale; /* the role was kept from an earlier boot, so it may not erase or format a disk */
	bool has_written_slot;
	char slot_losses
		[ERR_TEXT_MAX]; /* what that slot lacks; see slot_describe_losses() */
	bool has_space; /* the file systems have room for all downloads of the plan */
	/* From an apply to the check behind it: what has failed and can wait for the next boot. */
	struct err put_off;
	/* Where the role's engine will mount overlays; "": nowhere. Set by step engine. */
	char overlay_root[256];
	/* What containerd unpacks images with; "": not known. Set by step engine. */
	char snapshotter[64];
	/* Progress of a long step for the console: done and total in bytes, total 0 when
	 * unknown or when the step only waits. May be NULL. */
	void (*progress)(void *context, const char *what, uint64_t done, uint64_t total);
	void *progress_context;
};

/* What a step is made of. All functions may be NULL; a gate (kernel, nic, machine) has
 * check alone. */
struct step_ops {
	const char *name;   /* one word: "swap" */
	bool writes_target; /* apply needs the target mounted read-write */
	bool may_keep_old;  /* a failed download is a warning where an earlier boot has
			       prepared the machine */
	const char *path;   /* the one file that compute edits, where it is always that */
	/* Appends what the step fetches. */
	void (*fetches)(const struct step_context *context, struct artifact_list *ret);
	/* Appends the folders that apply writes to by itself. */
	void (*places)(const struct step_context *context, struct strlist *ret);
	/* Adds what the files of the step shall be, and warnings about them. Reads only. */
	int (*compute)(struct step_context *context, struct edits *ret, struct err *err);
	/* Adds changes and warnings that are about neither artifacts nor files, or sets
	 * the verdict with step_report_set(). Reads only. */
	int (*check)(struct step_context *context, const struct step *step,
		struct step_report *ret, struct err *err);
	/* Proves, before the files are written, that what they ask for works here. */
	int (*prove)(struct step_context *context, struct err *err);
	/* Does what is left to do when artifacts and files are in place. */
	int (*apply)(
		struct step_context *context, const struct step *step, struct err *err);
};

/* The steps, and what the engine asks of the layer that knows the machine's cluster (member/steps/steps.h). */
struct step_table {
	const struct step_ops *const *ops; /* by enum step_kind */
	/* Runs before the first step writes. In a preview it waits for nothing. */
	int (*guard)(struct step_context *context, bool is_preview, struct err *err);
	/* Runs before step install writes to a disk. */
	int (*check_install)(
		struct step_context *context, bool has_data, struct err *err);
	/* The static pod that uses a file, or NULL. */
	const char *(*find_user)(const struct env *env, const char *path);
};

/* Fills ret anew with what the files of the step shall be, but for what would be in vain
 * (steps/edit/store.h). Reads only. Errors: the step's. */
int step_compute(struct step_context *context, const struct step_ops *ops,
	struct edits *ret, struct err *err) MUST_USE;

/* Computes the files of the step and fills ret with what is not so yet. ret: an empty
 * report, caller step_report_done()s it, also on failure. Reads only. Errors: the step's.
 */
int step_check(struct step_context *context, const struct step *step,
	struct step_report *ret, struct err *err) MUST_USE;

/* Does what step_check() has found: artifacts, files, the rest. Blocks as the step does.
 * Errors: the step's. */
int step_apply(struct step_context *context, const struct step *step,
	struct step_report *report, struct err *err) MUST_USE;

/* Fills the report again, by what is on the target after step_apply(). Errors: E_VERIFY
 * when something is still not so; the step's. */
int step_verify(struct step_context *context, const struct step *step,
	struct step_report *report, struct err *err) MUST_USE;

/* Fills a report with state and a formatted reason (code 0, or E_* for STEP_REFUSED). */
void step_report_set(struct step_report *report, enum step_state state, int code,
	const char *fmt, ...) PRINTF(4, 5);

/* Frees all that the report holds; takes a zeroed one. */
void step_report_done(struct step_report *report);

#endif
