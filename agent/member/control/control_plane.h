/* SPDX-License-Identifier: MIT */
/*
 * A machine that becomes a control plane: what bootstrap and join have in common. That is
 * the keys that all control planes share, the certificates that are issued from them for
 * this machine, its files, and its Node.
 */
#ifndef PROMENADE_MEMBER_CONTROL_CONTROL_PLANE_H
#define PROMENADE_MEMBER_CONTROL_CONTROL_PLANE_H

#include <jansson.h>
#include <stdint.h>

#include "base/compiler.h"
#include "base/err.h"
#include "fetch/fetch.h"
#include "host/env.h"
#include "kube/api/api.h"
#include "kube/assets/kubelet_config.h"
#include "kube/assets/params.h"
#include "kube/pki/authorities.h"
#include "kube/pki/pki.h"
#include "member/data/claim.h"
#include "model/facts.h"
#include "role/role.h"

/* All borrowed. */
struct control_plane_config {
	struct env *env;
	struct fetch *fetch; /* NULL: no network; the keys must be there or injected */
	const struct facts *facts;
	const struct role *role;
	const char *address; /* that the node advertises; "" unknown */
	struct kubelet_config_local local;
	int64_t now; /* seconds since the epoch */
	bool upgrades; /* this boot installs another version, which renews the certificates */
	bool renews_all; /* certificates, also those that are not due */
	/* Tells a person what goes on; may be NULL. */
	void (*say)(void *context, const char *what);
	void *say_context;
};

/* All zero but for config to begin with. */
struct control_plane {
	const struct control_plane_config *config;
	struct cluster_params params; /* finished */
	struct authorities authorities;
	char pin[CERTIFICATE_PIN_SIZE]; /* of the CA */
	/* Client certificates of an administrator, which are never written to the disk.
	 */
	struct issued_pair api_admin, etcd_admin;
	struct strlist api_names; /* further names of the API server's certificate */
};

/* The machine as the owner of etcd's data. Borrows from config. */
struct claim control_plane_claim(const struct control_plane_config *config) MUST_USE;

/* Calls the config's say. */
void control_plane_say(const struct control_plane *node, const char *what);

/* 0 when the machine has an address to advertise and, in the initramfs, the right time:
 * certificates are made for both. what is "a bootstrap". Errors: E_ROLE, E_NOT_YET. */
int control_plane_check(const struct control_plane_config *config, const char *what,
	struct err *err) MUST_USE;

/* Fills params from role and machine. Errors: those of params_from_role(). */
int control_plane_params(struct control_plane *node, struct err *err) MUST_USE;

/* Reads the shared keys that an earlier run left on the target: a one-time URL does not
 * give them twice. pins are the CA's, at least one. 1: they are not all there, or of
 * another CA. / */
int control_plane_keys_found(
	struct control_plane *node, const struct strlist *pins) MUST_USE;

/* Gets the shared keys from the role's credential. Errors: those of delivery_get() and
 * kubeadm_certs_read(). */
int control_plane_keys_delivered(struct control_plane *node, struct err *err) MUST_USE;

/* To be called once the keys are there: checks the role's pins, fills pin, and makes the
 * two client certificates. Errors: E_TRUST (not the CA that the role names), those of
 * authority_issue(). */
int control_plane_clients(struct control_plane *node, struct err *err) MUST_USE;

/* The settings of an administrator's client for these API servers, with default limits.
 * Borrows from node. */
struct call_config control_plane_api_client(
	const struct control_plane *node, const struct strlist *endpoints) MUST_USE;

/* The same for members of etcd. */
struct call_config control_plane_etcd_client(
	const struct control_plane *node, const struct strlist *endpoints) MUST_USE;

/* Says why each certificate and kubeconfig would be made anew. Reads only. Errors: those
 * of pki_examine(). */
int control_plane_examine(const struct control_plane *node, struct pki_state *ret,
	struct err *err) MUST_USE;

/* Writes PKI and kubeconfigs to the target, except those that are good. Errors: those of
 * pki_make() and fs_replace(). */
int control_plane_write_pki(const struct control_plane *node, struct err *err) MUST_USE;

/* Writes kubelet's configuration from the cluster's config, which is changed to this
 * machine's. Errors: -ENOMEM, those of fs_replace(). */
int control_plane_write_kubelet_config(
	const struct control_plane *node, json_t *config, struct err *err) MUST_USE;

/* Both of these for the first control plane, which has no cluster to ask for kubelet's config. */
int control_plane_write_first(const struct control_plane *node, struct err *err) MUST_USE;

/* Writes the static pods. Errors: those of manifest_write() and fs_replace(). */
int control_plane_write_manifests(
	const struct control_plane *node, struct err *err) MUST_USE;

/* 0 when no other machine has the node's name, or had it. Errors: those of
 * node_object_check_owner(). */
int control_plane_check_name(
	const struct control_plane *node, struct api *api, struct err *err) MUST_USE;

/* Creates the Node, NotReady, with the role's labels and taints and those of a control
 * plane; api is an administrator's. Errors: those of node_object_register(). */
int control_plane_register(
	const struct control_plane *node, struct api *api, struct err *err) MUST_USE;

/* Wipes and frees; takes one that is all zero. */
void control_plane_done(struct control_plane *node);

/* Reads the CAs and their keys from the target, without checking their validity. Caller
 * authorities_done()s ret, also on failure. Errors: E_EXISTS, naming the file and where to get it. */
int control_plane_load_keys(
	const struct env *env, struct authorities *ret, struct err *err) MUST_USE;

/* Reads the credential of a control plane; from is for messages, now in seconds since the epoch. Caller
 * authorities_done()s ret. Errors: E_FORMAT, and those of kubeadm_certs_read(). */
int control_plane_read_keys(const struct buf *text, const char *from, int64_t now,
	struct authorities *ret, struct err *err) MUST_USE;

#endif
