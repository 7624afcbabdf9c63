/* SPDX-License-Identifier: MIT */
/* Learns from their requests that machines need a role for another architecture (site_arch.h). */
#ifndef PROMENADE_SITE_PUBLISH_ARCH_LEARNER_H
#define PROMENADE_SITE_PUBLISH_ARCH_LEARNER_H

#include "site/rack/rack.h"
#include "site/site.h"

struct arch_learner {
	json_t *pending[ARCH_COUNT]; /* the machines that lack such a role, as a set */
	uint64_t retry_ms[ARCH_COUNT];
	unsigned int splits; /* of the current attempt */
	bool is_dirty;
};

/* Takes a new line of the log. sender may be NULL. */
void arch_learner_take(struct arch_learner *learner, struct site *site,
	const json_t *request, const struct rack_machine *sender);

/* Serves the missing roles. Blocks on their downloads. After a failure, which it reports, the other roles stay as they are. */
void arch_learner_turn(struct arch_learner *learner, struct site *site);

/* Frees everything. */
void arch_learner_done(struct arch_learner *learner);

#endif
