/* SPDX-License-Identifier: MIT */
/* What a node needs from its OS, and the agent cannot safely change. */
#ifndef PROMENADE_MEMBER_KUBELET_PREREQUISITES_H
#define PROMENADE_MEMBER_KUBELET_PREREQUISITES_H

#include "steps/step.h"

/* Appends a warning with a remedy for each unmet prerequisite. Reads only. */
void prerequisites_check(const struct step_context *context, struct strlist *ret);

#endif
