/* SPDX-License-Identifier: MIT */
/*
 * Blueprints: the files of kube/assets/blueprints/, YAML with holes, compiled into the
 * agent.
 *
 *   ${dnsIP}          in a text: that text of the params
 *   $if: seccomp      in a map: the whole map is left out unless the params have this
 *                     feature, or all features of a list
 *   $unless: ...      the whole map is left out if they have it
 *   $value: text      beside $if: stands here in place of the map
 *   $one: [...]       the first item of the list that is not left out
 *   $json: {...}      the text of this as JSON
 *
 * Holes are filled after the YAML was parsed, so no value can become structure. A name
 * that the params do not know is a bug, which the tests find by expanding every
 * blueprint.
 */
#ifndef PROMENADE_KUBE_ASSETS_BLUEPRINT_H
#define PROMENADE_KUBE_ASSETS_BLUEPRINT_H

#include <jansson.h>

#include "base/compiler.h"
#include "base/err.h"
#include "kube/assets/params.h"

enum blueprint {
	BLUEPRINT_STATIC_PODS,
	BLUEPRINT_KUBELET_CONFIG,
	BLUEPRINT_CLUSTER_CONFIG, /* kubeadm's ClusterConfiguration */
	BLUEPRINT_RBAC,
	BLUEPRINT_KUBE_PROXY_CONFIG,
	BLUEPRINT_KUBE_PROXY,
	BLUEPRINT_CORE_DNS,
	BLUEPRINT_FLANNEL,
	BLUEPRINT_LEAVE,
	BLUEPRINT_AUDIT_POLICY,
	BLUEPRINT_REGISTRIES,
	BLUEPRINT_COUNT
};

/* The documents of a blueprint as a JSON array, without those that are left out. ret:
 * caller json_decref()s. Does not block. Errors: E_BUG naming the hole; -ENOMEM. */
int blueprint_expand(enum blueprint blueprint, const struct cluster_params *params,
	json_t **ret, struct err *err) MUST_USE;

#endif
