/* SPDX-License-Identifier: MIT */
/*
 * What control planes do only when all of them agree. Each one reports in the ConfigMap kube-system/promenade-control-planes:
 *
 *	NODE.settings    the digest of the overlays that it runs and has proved
 *	NODE.encryption  "KEY reads", then "KEY writes", then "KEY writes, done" when it has rewritten all Secrets
 *	KEY              present once all can read that key, so that a joining control plane may write with it
 *
 * No API server encrypts with a key before every member of etcd has reported that it reads that key. kubeadm-config, and with it
 * the self-hosted DaemonSets, get the settings when every member has reported them.
 */
#ifndef PROMENADE_MEMBER_CONFIG_AGREEMENT_H
#define PROMENADE_MEMBER_CONFIG_AGREEMENT_H

#include "member/config/secrets.h"

/* Installs the role's encryption keys, and writes the API server's file for them. That file encrypts with the current key if
 * is_alone, with the newest key that the cluster at api has agreed on, if any, or else with the same key as before.
 * Errors: those of secrets_get() and api_get(). */
int agreement_install_keys(const struct secret_source *source, struct api *api,
	bool is_alone, struct err *err) MUST_USE;

/* Reports this control plane's state, and takes the steps that all agree on. Appends a line for each to changes. Blocks while the
 * API server restarts and Secrets are rewritten. Errors: those of api_get() and restart_run(). */
int agreement_tend(struct env *env, const struct role *role, struct strlist *changes,
	struct err *err) MUST_USE;

/* For a bootstrap: appends the ConfigMap if the cluster is encrypted from the start. Errors: -ENOMEM. */
int agreement_add_objects(const struct env *env, const struct role *role, json_t *objects,
	struct err *err) MUST_USE;

/* The overlays of kubeadm-config. The caller json_decref()s. Errors: those of api_get(). */
int agreement_read_overlays(struct api *api, json_t **ret, struct err *err) MUST_USE;

#endif
