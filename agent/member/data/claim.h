/* SPDX-License-Identifier: MIT */
/*
 * Files of KEY=VALUE lines that say to which machine a folder of etcd's data belongs. A
 * marker is in the data folder until a join or bootstrap is finished; a record in
 * /etc/promenade says that it is. Data with neither were not made by this agent.
 */
#ifndef PROMENADE_MEMBER_DATA_CLAIM_H
#define PROMENADE_MEMBER_DATA_CLAIM_H

#include <stdbool.h>
#include <stddef.h>

#include "base/compiler.h"
#include "base/err.h"
#include "base/str.h"
#include "host/env.h"
#include "kube/etcd/data_dir.h"

/* The machine that claims the data. Borrowed. */
struct claim {
	const char *machine;        /* its UUID, serial number or MAC; NULL: any */
	const char *node;           /* Node name */
	const char *address;        /* that it advertises */
	const struct strlist *pins; /* of the cluster's CA; empty: any */
};

/* Reads the file at path, which must name this machine and node. 1: there is no such
 * file. Caller buf_done()s. Errors: E_EXISTS: it names another machine or node; errno. */
int claim_read(const struct env *env, const char *path, const struct claim *claim,
	struct buf *ret, struct err *err) MUST_USE;

/* Writes the claim and further lines, durably. Errors: errno. */
int claim_write(const struct env *env, const char *path, const struct claim *claim,
	const char *more, struct err *err) MUST_USE;

struct claim_marker {
	char path[ETCD_PATH_SIZE];
};

/* Where the marker of that name is: beside etcd's data. Reads etcd's static pod. */
struct claim_marker claim_marker(const struct env *env, const char *name) MUST_USE;

/* The error E_EXISTS for a role that would rename a control plane. */
int claim_refuse_name(const char *recorded, const char *wanted, struct err *err) MUST_USE;

/* The error E_EXISTS for data without record and marker. maker is "join" or "bootstrap". */
int claim_refuse_data(const struct env *env, const char *maker, struct err *err) MUST_USE;

/* Checks the record at path, if there is one: it must name this machine and a cluster
 * that the role accepts, and the data must be there. 1: there is none. Errors: E_EXISTS,
 * with what to do; errno. */
int claim_check_record(const struct env *env, const char *path, const struct claim *claim,
	struct err *err) MUST_USE;

/* As claim_check_record(), but the data may be missing. */
int claim_check_owner(const struct env *env, const char *path, const struct claim *claim,
	struct err *err) MUST_USE;

/* True when the data folder holds anything but lost+found, RECORD_ETCD_ASIDE and the temporary file of a
 * killed attempt to write the marker of that name. Errors: errno. */
int claim_data_found(
	const struct env *env, const char *marker, bool *ret, struct err *err) MUST_USE;

/* Makes the data folder, mode 0700, with the marker of that name, and removes a member's
 * data from it. Only for a folder that is empty or has our marker. Errors: errno. */
int claim_data_begin(const struct env *env, const char *marker, const struct claim *claim,
	struct err *err) MUST_USE;

#endif
