/* SPDX-License-Identifier: MIT */
/*
 * Which Kubernetes version the roles get. Workers follow their role to an earlier minor version, which control planes
 * refuse, so a version that the cluster cannot take stays out of the roles: they keep the one that they have.
 *
 * The cluster's version is that of kubeadm-config, which changes when the last control plane has completed an upgrade.
 * The site records it, for the times when the API server does not answer.
 */
#ifndef PROMENADE_SITE_CHANGE_VERSION_H
#define PROMENADE_SITE_CHANGE_VERSION_H

#include "kube/api/api.h"
#include "site/site.h"

/* Sets site->document.version to the version for the roles, and site->version_change. If the minor version has changed, a job
 * asks the API server, and this returns 1 until that has ended. With is_dry it writes nothing. Errors: errno. */
int version_select(struct site *site, bool is_dry, struct err *err) MUST_USE;

#endif
