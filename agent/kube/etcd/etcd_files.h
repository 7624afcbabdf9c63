/* SPDX-License-Identifier: MIT */
/*
 * What the files of an etcd member say while it does not run: its database (member/snap/db) and
 * its log (member/wal). cluster.md#files-of-etcd has the formats. Pure, so that it is fuzzed
 * alone.
 */
#ifndef PROMENADE_KUBE_ETCD_ETCD_FILES_H
#define PROMENADE_KUBE_ETCD_ETCD_FILES_H

#include <stddef.h>
#include <stdint.h>

#include "base/compiler.h"
#include "base/err.h"
#include "kube/etcd/etcd.h"

struct etcd_database {
	/* Before 3.5.24 a member that was promoted is still a learner here. One that has never
	 * started has no name and no client URL. */
	struct etcd_members members;
	unsigned int
		cluster_minor; /* of etcd 3.x, which all members have; 0: not yet known */
};

/* Reads a database or a snapshot of len bytes. Caller etcd_members_done()s ret->members. Errors:
 * E_FORMAT, -ENOMEM. */
int etcd_database_read(const uint8_t *bytes, size_t len, struct etcd_database *ret,
	struct err *err) MUST_USE;

/* Begins a value that an API server has encrypted: PROVIDER:VERSION:KEY_NAME:DATA follows
 * (k8s.io/apiserver, pkg/server/options/encryptionconfig/config.go). */
#define ETCD_ENCRYPTED_PREFIX "k8s:enc:"

/* Appends PROVIDER:KEY_NAME of each key with which a current value of a database or snapshot is
 * encrypted, sorted and each once. Earlier revisions do not count. Errors: E_FORMAT, -ENOMEM. */
int etcd_database_encryption(
	const uint8_t *bytes, size_t len, struct strlist *ret) MUST_USE;

/* Indexes of raft; 0: there is none. */
struct etcd_log {
	uint64_t
		snapshot; /* the newest: a member that starts reads all entries after it */
	uint64_t
		v2; /* the newest request in the form of etcd 2, which 3.5 still writes */
};

/* Raises the indexes by one file of the log, which ends at its first damaged record. */
void etcd_log_read(const uint8_t *bytes, size_t len, struct etcd_log *log);

/* Where a log ends. Begins as all zero. */
struct etcd_log_end {
	uint64_t term, vote, commit; /* of its last state of raft */
	uint64_t index;              /* of its last entry */
	uint32_t sum; /* of its last record, with which the next one goes on */
	size_t len;   /* of the whole records in its last file */
};

/* Reads the next file of the log, up to its first record with a wrong checksum. */
void etcd_log_find_end(const uint8_t *bytes, size_t len, struct etcd_log_end *end);

/* Appends the record by which all entries of that log count as committed. Errors: -ENOMEM. */
int etcd_log_add_commit(const struct etcd_log_end *end, struct buf *ret) MUST_USE;

/* A version of etcd 3 as one number, so that a newer one is larger. */
#define ETCD_VERSION(minor, patch) ((minor)*1000U + (patch))
#define ETCD_MINOR(version) ((version) / 1000U)

/* ETCD_VERSION() of "3.6.8", or of the tag of an image: "registry.k8s.io/etcd:3.6.8-0". 0: it
 * names none. */
unsigned int etcd_version_of(const char *text) MUST_USE;

#endif
