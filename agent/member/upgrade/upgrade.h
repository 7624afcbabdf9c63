/* SPDX-License-Identifier: MIT */
/*
 * The upgrade of one machine (upgrades.md#upgrades). Before the pivot, while nothing of
 * the node runs, the agent checks the rules, copies what it will replace, and writes the new
 * version. After the pivot member/upgrade/settle.h judges it. member/live/live.h does
 * both on a running node. A record says how far that is:
 *
 *	(none) -> begun -> trial -> proven -> (none)
 *	            |        |
 *	            +--------+-> failed
 *
 * The copy is complete before "begun" is written, and is removed when "proven" is written or
 * when it was put back. So a kill at any instant leaves a way to one of the two versions.
 */
#ifndef PROMENADE_MEMBER_UPGRADE_UPGRADE_H
#define PROMENADE_MEMBER_UPGRADE_UPGRADE_H

#include <stdbool.h>

#include "base/compiler.h"
#include "base/err.h"
#include "host/env.h"
#include "kube/api/api.h"
#include "member/control/control_plane.h"
#include "model/upgrade.h"
#include "record/record.h"
#include "role/role.h"

/* Has each file that is put back, by its path from the root. */
#define UPGRADE_FILES RECORD_UPGRADE_COPY "/files"
/* etcd's folder member/ as it was. It is never put back by the agent's own decision, because
 * writes would be lost; it stays after an upgrade that has failed. */
#define UPGRADE_ETCD RECORD_UPGRADE_COPY "/member"
/* Takes its place in a live upgrade, during which etcd keeps running. */
#define UPGRADE_SNAPSHOT RECORD_UPGRADE_COPY "/snapshot.db"

/* What a machine runs, or shall run. */
struct upgrade_version {
	char kubernetes[16];          /* "1.34.2"; "" unknown */
	char etcd[PARAMS_IMAGE_SIZE]; /* the image; "": a worker, or unknown */
};

struct upgrade_record {
	enum upgrade_state state;
	struct upgrade_version from, to;
	bool new_kubelet; /* the role brings the kubelet of to */
	char role[65];    /* upgrade_digest() of the role that asks for it */
	char boot[40];    /* the kernel's ID of the boot in which it has failed */
	char reason[ERR_TEXT_MAX]; /* why it has failed */
};

/* Parses the text of the record. An empty text has the state UPGRADE_NONE. Errors: E_NEWER. */
int upgrade_parse(
	const struct buf *text, struct upgrade_record *ret, struct err *err) MUST_USE;

/* Reads the record; without one its state is UPGRADE_NONE. Errors: E_NEWER, errno. */
int upgrade_read(
	const struct env *env, struct upgrade_record *ret, struct err *err) MUST_USE;

/* Writes the record durably; with UPGRADE_NONE it removes it. A verdict first frees the
 * room that upgrade_begin() has reserved for the way back. Errors: errno. */
int upgrade_write(const struct env *env, const struct upgrade_record *record,
	struct err *err) MUST_USE;

/* Names the text of a role, whatever its serial and notAfter are: a server renews those by
 * itself. Errors: -ENOMEM. */
int upgrade_digest(const char *text, size_t len, char hex[65], struct err *err) MUST_USE;

/* What the role asks of a machine that runs from. etcd stays as it is unless the role names its
 * image, or another version of Kubernetes whose own etcd is newer. Does not block. Errors: those
 * of params_from_role() and params_finish(). */
int upgrade_target(const struct role *role, const struct upgrade_version *from,
	struct upgrade_version *ret, struct err *err) MUST_USE;

/* Asks the cluster, and succeeds when the rules (member/upgrade/rules.h) allow this upgrade now.
 * A worker needs an API server that answers, and a control plane all others. Changes nothing.
 * Blocks up to 10 s for each call. Errors: those of rules_judge(); E_NOT_YET naming who does not
 * answer; ENOSPC without room to copy etcd's data; those of local_etcd_open() and client_open(). */
int upgrade_check(struct env *env, const struct role *role,
	const struct upgrade_record *upgrade, struct err *err) MUST_USE;

/* Makes the copy of these paths of the target and, with_etcd, of etcd's data, which no process may use. Otherwise
 * another version takes a snapshot. Then writes the record as UPGRADE_BEGUN. Blocks. Errors: errno, those of the snapshot; no copy is left then. */
int upgrade_begin(struct env *env, const struct strlist *paths, bool with_etcd,
	struct upgrade_record *record, struct err *err) MUST_USE;

/* Writes the static pods and kubelet's configuration of a control plane: those of the copy, with
 * what changes between the two versions. node has its params. Errors: E_FORMAT, errno. */
int upgrade_control_plane(const struct control_plane *node,
	const struct upgrade_record *record, struct err *err) MUST_USE;

/* Removes the files with which kubelet refuses to start after a change of its CPU or memory
 * policy. No container may run, for kubelet forgets what it has given them. Errors: errno. */
int upgrade_forget_policies(const struct env *env, struct err *err) MUST_USE;

/* Puts the copy back, where there is one, and removes it. A new etcd stays where the members have
 * agreed on its minor, or may have: the older one could not open its data, and older API servers work with
 * it. May be killed and repeated. Errors: errno. */
int upgrade_go_back(const struct env *env, const struct upgrade_record *record,
	struct err *err) MUST_USE;

/* Applies the roles and bindings that the new version needs. api is an administrator's. Errors:
 * those of api_apply(). */
int upgrade_rights(struct api *api, const struct role *role,
	const struct upgrade_record *record, struct err *err) MUST_USE;

/* Upgrades the cluster's ConfigMaps, kube-proxy and CoreDNS, as far as it has them. The last one
 * is kubeadm-config, by which workers see that they may follow. Appends to ret_kept a sentence
 * for each text that stays because somebody has edited it. May be repeated. Errors: E_CONFLICT
 * (try again), E_FORMAT, those of api_get(). */
int upgrade_objects(struct api *api, const struct role *role,
	const struct upgrade_record *record, struct strlist *ret_kept,
	struct err *err) MUST_USE;

/* Changes finished params to those of a version. Errors: those of params_init() and
 * params_finish(). */
int upgrade_params(struct cluster_params *params, const struct role *role,
	const struct upgrade_version *version, struct err *err) MUST_USE;

/* True if only settings are on trial, and the versions stay. */
bool upgrade_is_of_settings(const struct upgrade_record *record) MUST_USE;

#endif
