/* SPDX-License-Identifier: MIT */
/* What the files control_plane_join*.c share. */
#ifndef PROMENADE_MEMBER_CONTROL_CONTROL_PLANE_JOIN_PARTS_H
#define PROMENADE_MEMBER_CONTROL_CONTROL_PLANE_JOIN_PARTS_H

#include "kube/assets/manifests.h"
#include "kube/etcd/etcd.h"
#include "member/control/control_plane_join.h"
#include "member/data/member_pod.h"

struct cp_join {
	struct control_plane node;
	struct claim claim;
	struct join_record record;
	struct strlist endpoints; /* of the API */
	struct api *api;          /* as administrator */
	struct strlist etcd_urls;
	struct etcd *etcd;
	struct strlist voters;  /* client URLs, for the promotion */
	unsigned int recovery;  /* id that the cluster must have had; 0: any will do */
	struct strlist servers; /* URLs of the other API servers */
	json_t *pods[COMPONENT_COUNT]; /* static pods to write; NULL: unchanged */
	json_t *paths;                 /* that they need, see settings_apply() */
	struct member_pod etcd_pod;
};

/* Gets the shared keys that kubeadm has uploaded to the cluster, with a bootstrap token,
 * and decrypts them with the certificate key. Errors: those of token_run(),
 * discovery_ca() and kubeadm_certs_read(); E_NOT_FOUND: they are gone, and how to upload
 * them again. */
int cp_join_keys_uploaded(struct cp_join *join, struct err *err) MUST_USE;

/* Finds the settings that the other control planes run with, and fills servers, pods, paths,
 * etcd_pod and the cluster's name in the params. Writes nothing. Errors: E_ROLE (the role's
 * networks or version differ; a file is missing), those of settings_apply(),
 * cp_join_check_encryption(), member_pod_plan() and api_get(). */
int cp_join_plan_settings(struct cp_join *join, struct err *err) MUST_USE;

/* Writes those pods, and creates their log directories. Keeps a copy of each different static pod
 * that it replaces. Errors: errno. */
int cp_join_write_pods(const struct cp_join *join, struct err *err) MUST_USE;

/* Sends one GET to one API server. Caller buf_done()s ret. Errors: those of caller_run(). */
int cp_join_ask(const struct cp_join *join, const char *server, const char *path,
	const char *accept, struct buf *ret, struct err *err) MUST_USE;

/* 0 unless this pod's authentication or authorization file differs from the one that the API servers
 * have loaded. Errors: E_ROLE with what to do, those of cp_join_ask() and fs_read(). */
int cp_join_check_access_files(
	const struct cp_join *join, const json_t *pod, struct err *err) MUST_USE;

/* 0 when an API server with this static pod encrypts and decrypts Secrets as the others do.
 * Errors: E_ROLE with what to do, those of etcd_post() and fs_read(). */
int cp_join_check_encryption(
	const struct cp_join *join, const json_t *pod, struct err *err) MUST_USE;

/* Makes this machine a member of etcd, as a learner. Fills record, voters and the params
 * of the static pod. Errors: see control_plane_join_run(). */
int cp_join_etcd(struct cp_join *join, struct err *err) MUST_USE;

/* Asks each endpoint once where etcd is. 0: a member there has had the recovery; it is then the
 * only one in etcd_urls, and its API server the only one in endpoints. 1: none. Errors: -ENOMEM. */
int cp_join_find_recovered(struct cp_join *join, struct err *err) MUST_USE;

/* Repeats that for up to cluster.timeouts.api. Errors: E_NOT_YET, -ENOMEM. */
int cp_join_await_recovered(struct cp_join *join, struct err *err) MUST_USE;

#endif
