/* SPDX-License-Identifier: MIT */
/* The etcd member of this machine, as its static pod and its data on the target describe it. */
#ifndef PROMENADE_MEMBER_DATA_LOCAL_ETCD_H
#define PROMENADE_MEMBER_DATA_LOCAL_ETCD_H

#include <jansson.h>
#include <stdbool.h>

#include "base/compiler.h"
#include "base/err.h"
#include "host/env.h"
#include "kube/etcd/data_dir.h"
#include "kube/etcd/etcd_files.h"
#include "member/data/claim.h"

/* Begins as all zero, and stays where it is. */
struct local_etcd {
	json_t *pod;
	const char *image, *name, *peer_url, *client_url; /* of the pod */
	struct etcd_database database;
	/* The client URL of each other member, and then its own. */
	struct strlist urls;
	/* Asks each of these once. It has the certificate of kubeadm's probe of etcd, which every
	 * control plane has. */
	struct etcd *client;
	struct buf ca, certificate, key;
};

/* Reads pod, data and certificates; connects to nothing yet. While the member runs, its data may
 * seem damaged for a moment. Caller local_etcd_done()s, also on failure. Errors: E_UNSUPPORTED
 * (there is no pod, or it does not tell where the database is), E_FORMAT, errno. */
int local_etcd_open(struct env *env, struct local_etcd *local, struct err *err) MUST_USE;

/* Makes the client anew, with other limits. Of local it needs the urls alone. Errors: errno. */
int local_etcd_connect(struct env *env, struct local_etcd *local,
	const struct call_limits *limits, struct err *err) MUST_USE;

/* Wipes and frees; takes one that is all zero. */
void local_etcd_done(struct local_etcd *local);

/* Reads the member's database alone. Caller etcd_members_done()s ret->members. Errors:
 * E_FORMAT, errno. */
int local_etcd_read_database(
	const struct env *env, struct etcd_database *ret, struct err *err) MUST_USE;

/* Reads all files of the member's log, 64 MB each. Errors: errno. */
int local_etcd_read_log(
	const struct env *env, struct etcd_log *ret, struct err *err) MUST_USE;

/* True while a process has the database open. */
bool local_etcd_runs(const struct env *env) MUST_USE;

/* True also while the target's kubelet runs, which may start the member at any instant. Blocks as
 * systemd_look(). */
bool local_etcd_may_run(struct env *env) MUST_USE;

/* Appends the URLs of the API servers, which run beside the members, in the order of urls.
 * Errors: -ENOMEM. */
int local_etcd_api_urls(const struct env *env, const struct local_etcd *local,
	struct strlist *ret, struct err *err) MUST_USE;

#endif
