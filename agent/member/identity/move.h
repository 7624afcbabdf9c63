/* SPDX-License-Identifier: MIT */
/*
 * A control plane moves to a new address, in two parts. While nothing of the node runs, move_run()
 * changes the static pods, the kubeconfigs and the record; the usual renewal then adds the address
 * to the certificates. After the boot, move_finish() changes what the cluster itself stores.
 *
 * RECORD_MOVE exists from before the first change until after the last one. It lists every address
 * that the machine has had since, so that an interrupted move can be resumed, reverted or redirected.
 */
#ifndef PROMENADE_MEMBER_IDENTITY_MOVE_H
#define PROMENADE_MEMBER_IDENTITY_MOVE_H

#include "member/control/control_plane.h"

/* What `etcdutl snapshot restore` stores without --initial-advertise-peer-urls. */
#define MOVE_DEFAULT_PEER_URL "http://localhost:2380"

/* True when the host of the URL is this address. */
bool move_url_is_at(const char *url, const char *address) MUST_USE;

/* True when move_run() was interrupted, so that the files may disagree. Reads the target. */
bool move_is_interrupted(const struct env *env) MUST_USE;

/* Moves the machine's files from the recorded address to config->address, and keeps all other
 * edits. No etcd may run. May be killed and repeated. Errors: errno. */
int move_run(const struct control_plane_config *config, const char *from,
	struct err *err) MUST_USE;

/* For a recovery onto a blank disk: the snapshot may have been taken at another address, which
 * move_finish() then finds in the cluster. Errors: errno. */
int move_expect_restored(const struct env *env, struct err *err) MUST_USE;

/* On the running machine: updates etcd's peer URL and the endpoint in the ConfigMaps kube-proxy,
 * kubeadm-config and cluster-info, and restarts kube-proxy. api is an administrator's, and endpoint
 * the cluster's. Appends a line to changes for each change. Does nothing unless a move has begun. May
 * be killed and repeated. Errors: those of etcd_post() and api_patch(); errno. */
int move_finish(struct env *env, struct api *api, const char *endpoint,
	struct strlist *changes, struct err *err) MUST_USE;

/* On the running machine: replaces MOVE_DEFAULT_PEER_URL of the only member by the peer URL of its
 * static pod, without which no other member can join. Appends a line to changes if it does. Errors:
 * those of etcd_post(). */
int move_repair_peer(struct env *env, struct strlist *changes, struct err *err) MUST_USE;

#endif
