/* SPDX-License-Identifier: MIT */
/* Rules for the keys that configure Kubernetes: components, kubelet, registries and add-ons. Pure. */
#ifndef PROMENADE_ROLE_CONFIG_CONFIGURATION_H
#define PROMENADE_ROLE_CONFIG_CONFIGURATION_H

#include "role/cluster_document.h"

#define CONFIGURATION_COMPONENTS "etcd apiServer controllerManager scheduler"

/* Adds the mistakes of a role. Does nothing if there are mistakes already. */
void configuration_check_role(
	const struct tree_node *root, struct role_mistakes *mistakes);

/* The same for a merged cluster file. */
void configuration_check_cluster(
	const struct tree_node *root, struct role_mistakes *mistakes);

/* Why a component's flag, or a field of "kubelet" or "kubeProxy", cannot have this value; or NULL. */
const char *configuration_denial(
	const char *section, const char *name, const char *value) MUST_USE;

/* False for a field that is not in the configuration of "kubelet" or "kubeProxy", as of the newest supported version. */
bool configuration_has_field(const char *section, const char *name) MUST_USE;

/* Reads the files of components and registries, and derives the add-ons that Cilium and Calico replace. Errors: -ENOMEM. */
int configuration_complete(const struct cluster_source *source,
	struct cluster_document *document, struct role_mistakes *mistakes) MUST_USE;

/* The text of one of those files. Borrowed. */
const char *configuration_file(
	const struct cluster_document *document, const char *name) MUST_USE;

/* The text of a password file without its line ending. Borrows its bytes. */
struct buf configuration_password(const char *text) MUST_USE;

#endif
