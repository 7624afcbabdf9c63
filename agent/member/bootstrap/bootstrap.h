/* SPDX-License-Identifier: MIT */
/*
 * A new cluster, made before the installed OS has booted (cluster.md#bootstrap): the
 * agent writes files to the target, runs etcd and kube-apiserver from the target as
 * plain processes on the final data, creates the cluster's objects, and stops both.
 * kubelet's static pods go on with the same data. The CA is the one of the credential;
 * no other is ever made here.
 *
 * After a kill the next run begins anew until the record is written, and only finishes
 * the files after that.
 */
#ifndef PROMENADE_MEMBER_BOOTSTRAP_BOOTSTRAP_H
#define PROMENADE_MEMBER_BOOTSTRAP_BOOTSTRAP_H

#include "base/compiler.h"
#include "base/err.h"
#include "kube/images/image_program.h"
#include "member/bootstrap/bootstrap_record.h"
#include "member/control/control_plane.h"

/* Reads how far the bootstrap is. Errors: those of bootstrap_record_look(). */
int bootstrap_look(const struct control_plane_config *config, enum bootstrap_state *ret,
	struct err *err) MUST_USE;

/* Makes the cluster, or finishes it. 1: an API server of this cluster works, so that the
 * machine has to join instead. Blocks for minutes. Effects: the target; processes,
 * all ended at return; the loopback link. Errors: E_ROLE (no address),
 * E_NOT_YET (the clock is not set; the cluster exists and does not work),
 * E_EXISTS (a port is taken; the cluster has a backup),
 * E_TRUST, E_CHILD, E_TIMEOUT and E_VERIFY naming what went wrong, those of
 * delivery_get(), api_apply() and writing. */
int bootstrap_run(const struct control_plane_config *config, struct err *err) MUST_USE;

/* Succeeds unless the role has a bootstrap and names nothing that could hold its programs. A
 * recovery runs etcd alone. Errors: E_ROLE. */
int bootstrap_check_role(const struct role *role, struct err *err) MUST_USE;

/* Beside the backups on their server: names the cluster's CA and the newest of them. */
#define BOOTSTRAP_BACKUP_NOTE "latest.txt"

/* Appends the URL of the file CLUSTER-name in the folder cluster.backup.url. Errors: -ENOMEM. */
int bootstrap_backup_url(
	const struct role_cluster *cluster, const char *name, struct buf *ret) MUST_USE;

/* Downloads BOOTSTRAP_BACKUP_NOTE into ret, which is empty before and stays so unless the server has
 * one of this cluster. Blocks up to 10 s. Caller buf_done()s. Errors: -ENOMEM. */
int bootstrap_read_backup_note(const struct control_plane_config *config, struct buf *ret,
	struct err *err) MUST_USE;

/* Writes a program of the role's archives to wanted->path. 1: none has its image. Blocks on the
 * disk. Errors: those of image_program_extract(). */
int bootstrap_extract(const struct env *env, const struct role_cluster *cluster,
	const struct image_program *wanted, struct err *err) MUST_USE;

/* The path of the role's artifact with this file name, or NULL. Borrowed. */
const char *bootstrap_artifact(const struct role *role, const char *program) MUST_USE;

#endif
