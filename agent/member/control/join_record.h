/* SPDX-License-Identifier: MIT */
/*
 * How far the join of this machine as a control plane is, read from the target alone:
 *
 *   marker  in etcd's data folder           a join of ours is unfinished, or its etcd
 *                                           has no vote yet; names the member of etcd
 *   record  /etc/promenade/control-plane    the join is done
 *
 * The marker is on the disk before etcd is asked for a member, and is removed after the
 * promotion (member/control/promote.h). The record is written last.
 */
#ifndef PROMENADE_MEMBER_CONTROL_JOIN_RECORD_H
#define PROMENADE_MEMBER_CONTROL_JOIN_RECORD_H

#include <stdbool.h>
#include <stdint.h>

#include "base/compiler.h"
#include "base/err.h"
#include "base/str.h"
#include "host/env.h"
#include "member/data/claim.h"

enum join_state {
	JOIN_NEW,        /* no data, no record */
	JOIN_BROKEN_OFF, /* an unfinished join of this machine */
	JOIN_ANEW, /* its data are void, and etcd's static pod is parked (member/data/aside.h) */
	JOIN_DONE
};

struct join_record {
	enum join_state state;
	uint64_t member; /* of etcd, 0: none yet */
	bool data;       /* etcd has run here */
};

/* Reads only. A machine that has bootstrapped this cluster counts as joined. Errors:
 * E_EXISTS, with what to do: data that we have not made, a record of another cluster or
 * machine, or a record whose data are missing. errno. */
int join_record_look(const struct env *env, const struct claim *claim,
	struct join_record *ret, struct err *err) MUST_USE;

/* The path of this control plane's record, whether a join, a bootstrap or an earlier release wrote
 * it. Without a record it is a path that does not exist. Static storage. */
const char *join_record_path(const struct env *env) MUST_USE;

/* Reads that record. 1: there is none. Caller buf_done()s. Errors: errno. */
int join_record_read(const struct env *env, struct buf *ret, struct err *err) MUST_USE;

/* True when the target has the record of a join or of a bootstrap. */
bool join_record_exists(const struct env *env) MUST_USE;

/* True while a join is unfinished, or its etcd has no vote. Reads the target. */
bool join_record_has_marker(const struct env *env) MUST_USE;

/* Reads the record or, without one, the marker of a join or bootstrap. False: there is none that can
 * be read. Caller buf_done()s. */
bool join_record_read_claim(const struct env *env, struct buf *ret) MUST_USE;

/* Sets one value in each record and marker that exists. May be killed and repeated. Errors: errno. */
int join_record_set(const struct env *env, const char *key, const char *value,
	struct err *err) MUST_USE;

/* Writes the marker into the data folder. Only after join_record_look() has said
 * JOIN_NEW. Errors: errno. */
int join_record_begin(
	const struct env *env, const struct claim *claim, struct err *err) MUST_USE;

/* Writes into the marker which member of etcd this machine is. Errors: errno. */
int join_record_member(const struct env *env, const struct claim *claim, uint64_t member,
	struct err *err) MUST_USE;

/* Makes the machine one that has to join, whatever it was: etcd cannot start, and its data are
 * set aside. Only one with a record keeps its static pods. No etcd may run. May be killed and repeated. Errors: errno. */
int join_record_anew(
	const struct env *env, const struct claim *claim, struct err *err) MUST_USE;

/* Writes the record. pin is the CA's; names are the API server's further ones, which a
 * renewal of its certificate needs. Errors: errno. */
int join_record_done(const struct env *env, const struct claim *claim, const char *pin,
	const struct strlist *names, struct err *err) MUST_USE;

#endif
