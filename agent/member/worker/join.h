/* SPDX-License-Identifier: MIT */
/*
 * A worker joins its cluster before the pivot. It gets the identity, kubelet's
 * configuration and the Node object that kubeadm would leave, so that kubelet only has
 * to start. The caller writes the files (member/steps/cluster.c):
 *
 *   join_begin    finds or requests the identity, checks that the Node's name is free,
 *                 and reads the cluster's kubelet configuration
 *   (files are written)
 *   join_register creates the Node, NotReady until kubelet reports
 */
#ifndef PROMENADE_MEMBER_WORKER_JOIN_H
#define PROMENADE_MEMBER_WORKER_JOIN_H

#include <stdbool.h>
#include <stdint.h>

#include "base/compiler.h"
#include "base/err.h"
#include "base/str.h"
#include "kube/pki/identity.h"
#include "kube/assets/kubelet_config.h"
#include "host/env.h"
#include "fetch/fetch.h"
#include "model/facts.h"
#include "role/role.h"

#define JOIN_KUBELET_CONF "/etc/kubernetes/kubelet.conf"
#define JOIN_BOOTSTRAP_CONF "/etc/kubernetes/bootstrap-kubelet.conf"
#define JOIN_KUBELET_CONFIG "/var/lib/kubelet/config.yaml"

/* All borrowed. */
struct join_config {
	struct env *env;
	struct fetch *fetch; /* for credential and token; NULL: no network */
	const struct facts *facts;
	const struct role *role;
	const char *address;               /* node IP; "" unknown */
	struct kubelet_config_local local; /* this machine's own */
	bool is_member; /* joined before: the role's version is not compared again */
	bool is_running; /* the Node is this machine's and in service, so only the files are made */
	int64_t now; /* seconds since the epoch */
};

/* The identity that an earlier boot left on the target, checked without network. */
enum join_found {
	JOIN_FOUND_NONE,
	JOIN_FOUND_STALE, /* of another node or CA, or expired: to be removed */
	JOIN_FOUND_GOOD
};

/* Looks for it; *ret_conf says whether kubelet.conf fits the role and that identity.
 * why is one line for people. Reads only. Errors: errno of reading, -ENOMEM. */
int join_look(const struct join_config *config, enum join_found *ret, bool *ret_conf,
	char why[ERR_TEXT_MAX], struct err *err) MUST_USE;

/* Asks the role's API server for its version, and refuses a role that it would refuse later:
 * of a newer kubelet, or a control plane of another minor. Before the CA is known any server
 * may answer; a wrong answer can only refuse. Nothing is refused where none answers, for at
 * most 5 s each. Errors: E_ROLE, -ENOMEM. */
int join_check_version(
	struct env *env, const struct role *role, struct err *err) MUST_USE;

/* The files to be written. */
struct join_files {
	const struct identity *identity;
	bool identity_is_new;
	const struct buf *kubelet_conf;
	const struct buf *kubelet_config; /* KubeletConfiguration as YAML */
	/* Text of KUBELET_INSTANCE_CONFIG; empty: no such file. */
	const struct buf *instance_config;
};

struct join;

/* Does everything that comes before the writing, and changes nothing on the target.
 * Caller join_free()s. Blocks up to the role's timeouts. Errors: E_TRUST,
 * E_UNAUTHORIZED, E_FORBIDDEN, E_EXISTS (the name is another machine's), E_TIMEOUT,
 * those of delivery_get(). */
int join_begin(
	const struct join_config *config, struct join **ret, struct err *err) MUST_USE;

/* Borrowed from join. */
struct join_files join_files(const struct join *join) MUST_USE;

/* Creates the Node, or changes the one that exists. Errors: those of
 * node_object_register(). */
int join_register(struct join *join, struct err *err) MUST_USE;

/* Closes, wipes and frees; takes NULL. */
void join_free(struct join **join);

/* For a cloud VM that has joined: asks each API server once whether its Node is still its own. Returns 1 if it has no
 * certificate. Errors: those of identity_read() and node_object_check_instance(). */
int join_check_instance(const struct join_config *config, struct err *err) MUST_USE;

#endif
