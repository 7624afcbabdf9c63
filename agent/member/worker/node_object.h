/* SPDX-License-Identifier: MIT */
/* The Node object before kubelet runs: checking that its name is free, and creating it,
 * NotReady until the OS is up (cluster.md#node). */
#ifndef PROMENADE_MEMBER_WORKER_NODE_OBJECT_H
#define PROMENADE_MEMBER_WORKER_NODE_OBJECT_H

#include <jansson.h>
#include <stdint.h>

#include "base/compiler.h"
#include "base/err.h"
#include "kube/api/api.h"
#include "role/role.h"

/* This machine as a node. Borrowed. */
struct node_object {
	const char *name;
	const char *machine_uuid; /* DMI; "" unknown */
	const char *address;      /* node IP; "" unknown */
	const char *instance;     /* the cloud's ID; "" on other machines */
	struct env *env;
	const struct role_map *labels, *extra_args;
	const struct strlist *taints; /* KEY[=VALUE]:EFFECT */
	const char *cri_socket;       /* kubelet_config_socket() */
	bool is_member;               /* it has registered before */
	int64_t now;                  /* seconds since the epoch */
};

/* 0 when no other machine uses the name: there is no such Node, it is not Ready, or it
 * is this machine's, by the system UUID or, where that is unknown, by address. Errors:
 * E_EXISTS naming the other machine, those of api_get(). */
int node_object_check(
	struct api *api, const struct node_object *node, struct err *err) MUST_USE;

/* The same for a control plane, which replaces a member of etcd of its name: here the
 * Node of another machine is an error even when it is not Ready, because that machine
 * may be booting. Errors: as above. */
int node_object_check_owner(
	struct api *api, const struct node_object *node, struct err *err) MUST_USE;

/* Creates the Node, or gives the one that exists the role's labels and taints unless is_member, and sets
 * Ready=False with reason Provisioning, so that nothing is scheduled until kubelet
 * reports. Errors: E_FORBIDDEN (a label or taint that nodes may not set, and taints of a
 * Node that exists), those of api_post(). */
int node_object_register(
	struct api *api, const struct node_object *node, struct err *err) MUST_USE;

/* Adds the labels, annotations and taints of marks, {"metadata": {"labels",
 * "annotations"}, "spec": {"taints"}}, to a Node, and keeps all others. A Node that has
 * them all is not changed. Errors: E_FORBIDDEN (taints, by the node itself), those of
 * api_patch(). */
int node_object_mark(
	struct api *api, const char *name, const json_t *marks, struct err *err) MUST_USE;

/* True if this status of a Node has the condition Ready. */
bool node_object_is_ready(const json_t *status) MUST_USE;

/* Returns 1 if the Node has this machine's system UUID or instance ID, otherwise 0. Errors: as node_object_check(). */
int node_object_is_proven(
	struct api *api, const struct node_object *node, struct err *err) MUST_USE;

/* Errors: E_EXISTS if another cloud instance has registered the Node; those of api_get(). */
int node_object_check_instance(
	struct api *api, const struct node_object *node, struct err *err) MUST_USE;

#endif
