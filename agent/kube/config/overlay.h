/* SPDX-License-Identifier: MIT */
/*
 * An overlay is what a role adds to one default static pod, in the form of a section of kubeadm's ClusterConfiguration:
 * extraArgs, extraVolumes, extraEnvs and certificate names. It also has "files", a map of paths to digests.
 *
 * An object stores the overlay that it was last given in an annotation. That tells manual edits from earlier settings, and a
 * rollback restores it along with the pod. Pure. Every error is a lack of memory, and the caller json_decref()s the results.
 */
#ifndef PROMENADE_KUBE_CONFIG_OVERLAY_H
#define PROMENADE_KUBE_CONFIG_OVERLAY_H

#include "kube/assets/manifests.h"

#define OVERLAY_ANNOTATION "metadata.annotations.promenade/settings"
#define OVERLAY_ENCRYPTION_FLAG "encryption-provider-config"
#define OVERLAY_ENCRYPTION_FILE "/etc/kubernetes/pki/promenade-encryption.yaml"
#define OVERLAY_AUDIT_DIR "/var/log/kubernetes/audit"
#define OVERLAY_AUDIT_FILE "/etc/kubernetes/promenade-audit.yaml"

/* The role's section for a component. */
const struct role_component *overlay_section(
	const struct role_cluster *cluster, enum component component) MUST_USE;

/* The path of that section in a ClusterConfiguration. */
const char *overlay_kubeadm_path(enum component component) MUST_USE;

/* The role's overlay, including encryption and the audit log. It is empty if cluster is NULL. */
json_t *overlay_make(
	const struct role_cluster *cluster, enum component component) MUST_USE;

/* The overlays that are not empty, by the names of their components. */
json_t *overlay_make_all(const struct role_cluster *cluster) MUST_USE;

/* What the object's annotation holds; empty if it has none. */
json_t *overlay_of(const json_t *object) MUST_USE;

/* The values of each flag that the overlay decides. An empty list removes a default flag. */
json_t *overlay_flags(const json_t *overlay) MUST_USE;

/* Takes a pod or a pod template from its last overlay to this one. standard is the default pod. A flag, volume or variable that
 * was edited by hand stays. */
int overlay_update_pod(
	json_t *pod, const json_t *standard, const json_t *overlay) MUST_USE;

/* Appends the names of the flags, volumes and variables that were edited by hand. */
int overlay_list_edits(
	const json_t *pod, const json_t *standard, struct strlist *ret) MUST_USE;

/* Takes config, the ClusterConfiguration of the ConfigMap, to the result of overlay_make_all(), and annotates the ConfigMap. */
int overlay_update_kubeadm(json_t *map, json_t *config, const json_t *overlays) MUST_USE;

#endif
