/* SPDX-License-Identifier: MIT */
/* What the steps kubelet and cluster must agree on. */
#ifndef PROMENADE_MEMBER_KUBELET_KUBELET_PARTS_H
#define PROMENADE_MEMBER_KUBELET_KUBELET_PARTS_H

#include <stddef.h>

#include "base/compiler.h"
#include "kube/assets/kubelet_config.h"
#include "steps/network/node_ip.h"
#include "steps/step.h"

#define KUBELET_PATH_MAX 256

/* Adds kubelet's unit and its drop-ins, and warnings about them. What the installed OS has of
 * them stays in force with all that it sets; only what kubelet lacks there is added. ret_config: the path that kubelet
 * reads its configuration from. Reads the target. Errors: errno of reading, -ENOMEM. */
int kubelet_unit_add(struct step_context *context, struct edits *edits,
	char ret_config[KUBELET_PATH_MAX], struct err *err) MUST_USE;

/* The settings of kubelet that are this machine's and not the cluster's. Reads the target. */
struct kubelet_config_local kubelet_local(const struct step_context *context) MUST_USE;

#endif
