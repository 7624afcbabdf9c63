/* SPDX-License-Identifier: MIT */
/* The server's side of kube/api/enroll.h, and the instances that the page shows. */
#ifndef PROMENADE_SITE_CLOUD_ENROLLMENT_H
#define PROMENADE_SITE_CLOUD_ENROLLMENT_H

#include "site/rack/nodes.h"

/* The caller sets the first three members, which are borrowed. */
struct enrollment {
	const struct site *site;
	const struct nodes *nodes;
	struct rack *rack;
	int64_t listed; /* of the last list of Nodes that was handled */
};

/* Answers a request from the log if it is one for enrollment, and reports what it did. */
void enrollment_take_request(const struct enrollment *enrollment, const json_t *request);

/* After each new list of Nodes: updates the instances in the rack, and deletes answers that were never fetched. */
void enrollment_tend(struct enrollment *enrollment);

/* Refuses a machine whose name was enrolled by a group, and a control plane whose name was enrolled at all. Errors: E_ROLE. */
int enrollment_check_machines(const struct site *site, struct err *err) MUST_USE;

#endif
