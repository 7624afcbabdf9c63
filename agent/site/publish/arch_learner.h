/* SPDX-License-Identifier: MIT */
/* Learns from their requests that machines need a role for another architecture (site_arch.h). */
#ifndef PROMENADE_SITE_PUBLISH_ARCH_LEARNER_H
#define PROMENADE_SITE_PUBLISH_ARCH_LEARNER_H

#include "site/rack/rack.h"
#include "site/site.h"

struct arch_learner {
	json_t *pending[ARCH_COUNT]; /* the machines that lack such a role, as a set */
	uint64_t retry_ms[ARCH_COUNT];
	unsigned int splits;    /* of the current attempt */
	bool waits[ARCH_COUNT]; /* for jobs */
	bool is_waiting;        /* any of those */
	bool has_new_document, is_dirty;
};

/* Takes a new line of the log. sender may be NULL. */
void arch_learner_take(struct arch_learner *learner, struct site *site,
	const json_t *request, const struct rack_machine *sender);

/* True if arch_learner_turn() has something to do. */
bool arch_learner_is_due(const struct arch_learner *learner, const struct site *site,
	bool have_jobs_ended) MUST_USE;

/* The publisher's pass for the missing roles. After a failure, which it reports, the other roles stay as they are. */
void arch_learner_turn(struct arch_learner *learner, struct site *site);

/* Records what has been learned. */
void arch_learner_save(struct arch_learner *learner, const struct site *site);

/* After a new document, failures are tried again at once. */
void arch_learner_reset(struct arch_learner *learner);

/* Frees everything. */
void arch_learner_done(struct arch_learner *learner);

#endif
