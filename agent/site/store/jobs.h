/* SPDX-License-Identifier: MIT */
/*
 * Slow work of `promenade serve`, in child processes (design.md#publishing). Code that needs the result of a job calls job_need(),
 * which never waits. A pass is one run of such code. It is repeated when jobs have ended, until it needs none.
 */
#ifndef PROMENADE_SITE_STORE_JOBS_H
#define PROMENADE_SITE_STORE_JOBS_H

#include <stdint.h>

#include "site/site.h"

/* On whose behalf a pass runs. A job is cancelled when none of them needs it any more. */
enum job_owner {
	JOB_FOR_FILE = 1,      /* the saved cluster file */
	JOB_FOR_SITE = 2,      /* the cluster file that is in effect */
	JOB_FOR_LEARNER = 4,   /* roles for another architecture */
	JOB_IN_BACKGROUND = 8, /* nothing waits for it */
};

/* Local work reads or converts a file. A query is a question to the cluster. It starts at once, and is not part of the progress. */
enum job_kind { JOB_DOWNLOAD, JOB_CHART, JOB_LOCAL, JOB_QUERY };

#define JOB_DIGEST_SIZE 200

/* Filled in by the child. */
struct job_result {
	struct err err;
	int value;                    /* has the meaning that the job gives it */
	uint64_t bytes;               /* of a finished download */
	bool is_host_down;            /* other requests to the host would fail too */
	char digest[JOB_DIGEST_SIZE]; /* a new entry for site->digests, or "" */
};

struct job_spec {
	const char *key; /* says all that the work depends on */
	enum job_kind kind;
	/* Relative to the site directory, or NULL. The job gets an empty subdirectory of it, which is removed afterwards. */
	const char *directory;
	/* For an optional download, else NULL. Such jobs run one at a time for each host, and not after the host was down. */
	const char *host;
	bool leads_to_more; /* the pass is repeated without waiting for other jobs */
	/* Runs in the child, with context as it was in job_need(). Its messages are shown by the parent. */
	int (*run)(void *context, const char *directory, struct job_result *ret);
	void *context;
};

/* Starts zeroed. */
struct jobs {
	struct job *items;
	size_t count;
	unsigned int serial;
	enum job_owner owner; /* of the current pass */
	bool is_waiting;      /* the current pass lacks a result */
	bool lacks_addons;    /* so it does not know which optional downloads it needs */
	const struct job *failure; /* the last one that the current pass was given */
	size_t finished;           /* since there was last nothing to do */
	uint64_t finished_bytes;
};

/* Returns 0 if the job has succeeded, and 1 if it has not ended yet. A failure is also held back while the pass waits for an earlier
 * job, so that the error does not depend on timing. Without site->jobs, this does the work itself. Errors: the job's, errno. */
int job_need(struct site *site, const struct job_spec *spec, struct job_result *ret,
	struct err *err) MUST_USE;

/* Does the work of a job without a directory in this process. Errors: the job's. */
int job_run_here(
	const struct job_spec *spec, struct job_result *ret, struct err *err) MUST_USE;

/* Begins a pass. */
void jobs_begin(struct jobs *jobs, enum job_owner owner);

/* After a pass that has asked for all that it needs: its owner gives up the other jobs. */
void jobs_sweep(struct site *site);

/* Discards the results, so that jobs which have failed are tried again. */
void jobs_forget(struct site *site);

/* Shows the children's messages, and takes their results. Returns the owners whose passes can go on. Does not block. */
unsigned int jobs_collect(struct site *site);

/* Lets as many of the waiting jobs begin as there is room for. */
void jobs_start(struct site *site);

/* True if one of the owners has a job that has not ended. */
bool jobs_are_active(const struct jobs *jobs, unsigned int owners) MUST_USE;

/* True if a query has not ended. */
bool jobs_have_query(const struct jobs *jobs) MUST_USE;

/* The kind of the job whose failure the current pass was last given, or -1 unless err is still that failure. */
int jobs_blame(const struct jobs *jobs, const struct err *err) MUST_USE;

/* True if that failure would hit other requests to the same host too. */
bool jobs_blame_host(const struct jobs *jobs) MUST_USE;

struct job_progress {
	size_t done, total; /* total is 0 if there is nothing to do */
	uint64_t bytes;     /* written to the disk */
};

/* Measures the directories of the running jobs. */
struct job_progress jobs_measure(struct site *site) MUST_USE;

/* Cancels all jobs, and frees everything. */
void jobs_done(struct site *site);

#endif
