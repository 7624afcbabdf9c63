/* SPDX-License-Identifier: MIT */
/*
 * How far the bootstrap of a cluster on this machine is, read from the target alone:
 *
 *   marker  in etcd's data folder        an unfinished bootstrap of ours made the data
 *   record  /etc/promenade/bootstrap     the bootstrap is done, and is never repeated
 *
 * The marker is on the disk before etcd first starts, the record before kubelet can find
 * a static pod; the marker is removed last. So data with neither are not ours, and
 * nobody has used a cluster whose data have the marker alone.
 */
#ifndef PROMENADE_MEMBER_BOOTSTRAP_BOOTSTRAP_RECORD_H
#define PROMENADE_MEMBER_BOOTSTRAP_BOOTSTRAP_RECORD_H

#include <stdint.h>

#include "base/compiler.h"
#include "base/err.h"
#include "host/env.h"
#include "member/data/claim.h"

enum bootstrap_state {
	BOOTSTRAP_NEW,        /* no data, no record */
	BOOTSTRAP_BROKEN_OFF, /* data of an unfinished bootstrap of this machine */
	BOOTSTRAP_UNFINISHED, /* the cluster is made, the static pods may be missing */
	BOOTSTRAP_DONE
};

/* True while a bootstrap has begun and has not written the static pods. Reads the target. */
bool bootstrap_record_has_marker(const struct env *env) MUST_USE;

/* Reads only. Errors: E_EXISTS, with what to do: data that we have not made, a record of
 * another cluster or machine, or a record whose data are missing. errno. */
int bootstrap_record_look(const struct env *env, const struct claim *claim,
	enum bootstrap_state *ret, struct err *err) MUST_USE;

/* Empties the data folder and writes the marker. Only after bootstrap_record_look() has
 * said BOOTSTRAP_NEW or BOOTSTRAP_BROKEN_OFF. Errors: errno. */
int bootstrap_record_begin(
	const struct env *env, const struct claim *claim, struct err *err) MUST_USE;

/* Writes the record. pin is the CA's; cluster_id etcd's. Errors: errno. */
int bootstrap_record_done(const struct env *env, const struct claim *claim,
	const char *pin, uint64_t cluster_id, struct err *err) MUST_USE;

/* Removes the marker. Errors: errno. */
int bootstrap_record_end(const struct env *env, struct err *err) MUST_USE;

#endif
