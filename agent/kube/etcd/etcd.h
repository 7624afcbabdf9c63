/* SPDX-License-Identifier: MIT */
/*
 * A client of etcd by its JSON gateway (etcd's api_grpc_gateway.md), over any of several
 * members: who is a member, adding one as a learner, promoting and removing one, and
 * health. Any certificate of etcd's CA that is good for a client will do.
 *
 * Answers that mean "not yet" (no quorum, not in sync, another learner) are tried again,
 * at the other members too, until the deadline of call_limits. Common errors: E_NOT_YET,
 * E_NET, E_TIMEOUT, E_TLS, E_FORBIDDEN, E_INVALID, E_UNSUPPORTED, E_FORMAT (the answer is
 * not one of etcd), E_TOO_BIG, -ENOMEM.
 */
#ifndef PROMENADE_KUBE_ETCD_ETCD_H
#define PROMENADE_KUBE_ETCD_ETCD_H

#include <jansson.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/compiler.h"
#include "base/err.h"
#include "base/str.h"
#include "kube/api/call.h"
#include "host/env.h"

/* Far above the 7 that etcd recommends at most. */
#define ETCD_MEMBERS_MAX 64U
#define ETCD_PEER_PORT "2380"

struct etcd_member {
	uint64_t id;
	char name[256]; /* "": it was added and has never started */
	struct strlist peer_urls;
	struct strlist client_urls;
	bool learner;
};

struct etcd_members {
	struct etcd_member *items;
	size_t count;
};

/* Frees all; takes an empty one. */
void etcd_members_done(struct etcd_members *members);

/* The member with this peer URL, or NULL; borrowed from members. */
const struct etcd_member *etcd_members_by_peer(
	const struct etcd_members *members, const char *peer_url) MUST_USE;

/* The member with this ID, or NULL; borrowed from members. */
const struct etcd_member *etcd_members_by_id(
	const struct etcd_members *members, uint64_t id) MUST_USE;

/* How a member gets its data from the others anew. */
#define ETCD_RENEW_ADVICE                                                                \
	"run 'promenade etcd remove NAME' on another control plane, and boot NAME by the network"

struct etcd_status {
	char version[32];
	uint64_t cluster_id;
	uint64_t member_id;
	uint64_t leader; /* 0: none */
	uint64_t revision;
	uint64_t size_bytes, used_bytes; /* of its database */
	uint64_t quota_bytes;            /* 0: not told, as before 3.6 */
	char trouble[160]; /* the first error that the member reports of itself, or "" */
};

/* One thread uses it. */
struct etcd;

/* A client; env and what config points to are borrowed. Connects to nothing yet. Caller
 * etcd_free()s. Errors: those of caller_new(). */
int etcd_new(struct env *env, const struct call_config *config, struct etcd **ret,
	struct err *err) MUST_USE;

/* Closes and frees; takes NULL. */
void etcd_free(struct etcd **etcd);

/* All members. A member without quorum lists those that it knows. Caller
 * etcd_members_done()s. */
int etcd_member_list(
	struct etcd *etcd, struct etcd_members *ret, struct err *err) MUST_USE;

/* Adds a member without a vote, so that the quorum does not depend on it; where one was
 * added with this peer URL and has never started, that one is taken. ret_id is its ID
 * among ret; caller etcd_members_done()s ret. Errors: the common ones; E_EXISTS when a
 * started member has that peer URL; E_CONFLICT. */
int etcd_member_add_learner(struct etcd *etcd, const char *peer_url, uint64_t *ret_id,
	struct etcd_members *ret, struct err *err) MUST_USE;

/* Gives a learner its vote, as soon as it has at least 90 % of the leader's log; success
 * when it has one already. Only for a member that goes on running: with two voters, one
 * that stops blocks all writes. Errors: the common ones, E_NOT_FOUND. */
int etcd_member_promote(struct etcd *etcd, uint64_t id, struct err *err) MUST_USE;

/* Removes a member; success when it is gone already. Errors: the common ones; E_CONFLICT
 * when too few started voters would be left. */
int etcd_member_remove(struct etcd *etcd, uint64_t id, struct err *err) MUST_USE;

/* What the member at this client URL reports of itself, in one attempt; NULL: any of the
 * endpoints, with retries. */
int etcd_status(struct etcd *etcd, const char *client_url, struct etcd_status *ret,
	struct err *err) MUST_USE;

/* True when this very member answers at its client URL, in one attempt, and has a leader. */
bool etcd_member_works(struct etcd *etcd, const struct etcd_member *member) MUST_USE;

/* What to do when the control planes are in two clusters. A recovery sets data aside, and deletes none. */
#define ETCD_SPLIT_ADVICE                                                                \
	"remove no member and no data; set cluster.recover with 'on' naming a control plane that has the data to keep"

/* Asks each of these client URLs once, and succeeds when all that answer have the same cluster ID
 * and the same members. The ID alone does not tell: a cluster that is created again at the same
 * address has the same one. Errors: E_CONFLICT, -ENOMEM. */
int etcd_check_one_cluster(
	struct etcd *etcd, const struct strlist *urls, struct err *err) MUST_USE;

/* 0 when the client's endpoints are in one cluster, every voter has started and answers,
 * all name the same leader, and there is no alarm; checked once. E_NOT_YET names the first voter that fails;
 * else E_CONFLICT or the common errors. */
int etcd_check_health(struct etcd *etcd, struct err *err) MUST_USE;

/* Waits until etcd_check_health() has succeeded for stable_ms without a break, at most
 * timeout_ms. Errors: the last of etcd_check_health(); E_TIMEOUT. */
int etcd_wait_healthy(struct etcd *etcd, unsigned int stable_ms, unsigned int timeout_ms,
	struct err *err) MUST_USE;

/* POSTs body, which it frees (NULL: out of memory), to path at the client URL endpoint, in one
 * attempt; endpoint NULL: at any of the members, with retries. ret may be NULL; caller
 * json_decref()s. */
int etcd_post(struct etcd *etcd, const char *endpoint, const char *path, json_t *body,
	json_t **ret, struct err *err) MUST_USE;

/* Appends the value of a key, nothing where there is none. Only a member with a quorum answers.
 * client_url is as for etcd_status(). */
int etcd_get(struct etcd *etcd, const char *client_url, const char *key, struct buf *ret,
	struct err *err) MUST_USE;

/* Sets a key. Errors: the common ones; E_TOO_BIG while etcd has the alarm NOSPACE. */
int etcd_put(
	struct etcd *etcd, const char *key, const char *value, struct err *err) MUST_USE;

/* Asks a member for a snapshot, which needs no quorum. write gets the gateway's answer piece by
 * piece: lines of JSON. Errors: the common ones, those of write. */
int etcd_snapshot(struct etcd *etcd, const char *client_url,
	int (*write)(void *context, const void *bytes, size_t len, struct err *err),
	void *context, struct err *err) MUST_USE;

#endif
