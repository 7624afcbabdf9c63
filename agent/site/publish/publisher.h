/* SPDX-License-Identifier: MIT */
/*
 * The only owner of what a site serves (design.md#publishing). It follows the cluster file and the files that it names, and acts on
 * site->reasons. Slow work runs in jobs, and the previous cluster file stays in effect until the new one is complete.
 */
#ifndef PROMENADE_SITE_PUBLISH_PUBLISHER_H
#define PROMENADE_SITE_PUBLISH_PUBLISHER_H

#include "site/publish/arch_learner.h"
#include "site/store/jobs.h"

/* What has become of the saved cluster file. */
enum file_state { FILE_IN_EFFECT, FILE_PENDING, FILE_REFUSED };

/* The caller sets the first three members, and zeroes the rest. */
struct publisher {
	struct site *site;
	/* Reads the document at site->path into the site, and prints its warnings. */
	int (*read_document)(struct site *site, struct err *err);
	bool runs_servers; /* so a new port must be free */
	struct jobs jobs;
	struct arch_learner learner;
	enum file_state state;
	int64_t since;      /* when that state began */
	struct err refusal; /* with FILE_REFUSED */
	const char *cause;  /* of that refusal: "mistake", "chart" or "download" */
	char relayed
		[ERR_TEXT_MAX]; /* the last refusal of the process that serves the site */
	bool is_edited;         /* otherwise a refusal ends the process */
	bool has_announced;     /* that the file is pending */
	bool file_is_ready;   /* jobs of the saved file have ended since its last pass */
	bool site_is_waiting; /* for the jobs of site->unserved */
	uint64_t batch_ms, retry_ms, images_ms, measure_ms; /* not before then */
	struct job_progress progress;
	uint64_t busy_ms;     /* when that progress began */
	unsigned int shown_s; /* how long after that it was last printed */
	bool has_news;        /* for the page; the caller clears this */
};

/* Publishes the document that the site has read, and needs site->fetch. With is_patient it waits for all jobs. Otherwise it may return
 * early, with SITE_REASON_START in site->unserved and only the files of the servers written. Without this call, the publisher
 * only reads the cluster file, for a process that shows the machines. Errors: as site_write(). */
int publisher_start(
	struct publisher *publisher, bool is_patient, struct err *err) MUST_USE;

/* Does what is due, and never waits for a job. A new document changes site->generation. Errors: those of publisher_start(), if
 * that has returned early. */
int publisher_turn(struct publisher *publisher, struct err *err) MUST_USE;

/* True if the next turn should come soon. */
bool publisher_is_busy(const struct publisher *publisher) MUST_USE;

/* The members "clusterFile" and "progress", with which the page's data must begin. The caller json_decref()s it. */
json_t *publisher_view(const struct publisher *publisher) MUST_USE;

/* Cancels the jobs, and frees everything. */
void publisher_done(struct publisher *publisher);

#endif
