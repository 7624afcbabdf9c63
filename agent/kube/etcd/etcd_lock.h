/* SPDX-License-Identifier: MIT */
/* A lock among control planes: a key of etcd that is attached to a lease. It needs no API
 * server, and it expires if its holder dies. */
#ifndef PROMENADE_KUBE_ETCD_ETCD_LOCK_H
#define PROMENADE_KUBE_ETCD_ETCD_LOCK_H

#include "kube/etcd/etcd.h"

/* The caller fills in the first four, which are borrowed, and zeroes the rest. */
struct etcd_lock {
	struct etcd *etcd;
	const char *key;
	const char
		*name; /* of this machine; only one of its processes may use the lock */
	unsigned int ttl_s;
	char lease[24];   /* its ID; "": none */
	char holder[256]; /* who held the lock at the last attempt */
};

/* Makes one attempt. Returns 0 if this machine holds the lock for the next ttl_s seconds, and 1 if
 * another machine holds it. Errors: those of etcd_post(). */
int etcd_lock_try(struct etcd_lock *lock, struct err *err) MUST_USE;

/* Releases the lock if it is held. If etcd does not answer, the lock expires instead. */
void etcd_lock_release(struct etcd_lock *lock);

#endif
