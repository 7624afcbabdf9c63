/* SPDX-License-Identifier: MIT */
/* Warnings about settings of Kubernetes' components that are valid in a role, but will probably not work. */
#ifndef PROMENADE_KUBE_CONFIG_ADVICE_H
#define PROMENADE_KUBE_CONFIG_ADVICE_H

#include "kube/assets/params.h"
#include "role/role.h"

/* Appends the new warnings about the control plane's extraArgs. Errors: those of manifest_make(). */
int advice_on_flags(const struct cluster_params *params, struct strlist *warnings,
	struct err *err) MUST_USE;

/* Appends the new warnings about the configuration of kubelet and kube-proxy. */
void advice_on_maps(const struct role *role, struct strlist *warnings);

#endif
