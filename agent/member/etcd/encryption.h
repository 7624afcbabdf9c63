/* SPDX-License-Identifier: MIT */
/*
 * Encryption at rest: which keys etcd's data need, and which EncryptionConfiguration file of this
 * machine has them. Only paths and the names of keys leave this module, never a key.
 */
#ifndef PROMENADE_MEMBER_ETCD_ENCRYPTION_H
#define PROMENADE_MEMBER_ETCD_ENCRYPTION_H

#include <jansson.h>

#include "kube/etcd/data_dir.h"
#include "role/role.h"

enum encryption_state {
	ENCRYPTION_NONE,       /* nothing is encrypted, and the API server has no flag */
	ENCRYPTION_CONFIGURED, /* the API server's file has all keys */
	ENCRYPTION_FOUND,      /* the API server has no flag, but file has those keys */
	ENCRYPTION_NO_FLAG,    /* it has no flag, and no single file has them */
	ENCRYPTION_NO_FILE,    /* its file is missing, empty or of another kind */
	ENCRYPTION_NO_KEY      /* its file lacks one */
};

struct encryption {
	enum encryption_state state;
	char file[HOST_PATH_SIZE]; /* on the host; "": unknown */
	char rivals[2][100]; /* of ENCRYPTION_NO_FLAG: different files that fit, or "" */
	char keys[160];      /* "aescbc:key1,kms:vault", as many as fit */
	char missing[100];   /* of ENCRYPTION_NO_KEY */
	bool has_namesake;   /* the file has a different key of that name */
};

/* Compares the database or snapshot at path db with the API server's static pod. Without the flag,
 * it looks for the file in the role's node.files and artifacts, then beneath /etc/kubernetes. A
 * database that is NULL or cannot be read counts as not encrypted. Blocks on the disk. */
struct encryption encryption_look(
	const struct env *env, const struct role *role, const char *db) MUST_USE;

/* True when the API server cannot decrypt some of the data. */
bool encryption_is_broken(const struct encryption *encryption) MUST_USE;

#define ENCRYPTION_TEXT_SIZE 900

/* Writes what to keep with a backup, or what is missing and how to get the Secrets back, to text
 * and returns it. Not for ENCRYPTION_NONE. */
const char *encryption_advice(
	const struct encryption *encryption, char text[ENCRYPTION_TEXT_SIZE]);

/* Gives an API server's pod the flag for this file, and mounts the file and the sockets of its KMS
 * plugins. Errors: -ENOMEM. */
int encryption_configure(
	const struct env *env, const char *file, json_t *pod, struct err *err) MUST_USE;

/* True if the file, which may be missing, has every key that this member's data need. Blocks on the disk. */
bool encryption_file_fits(const struct env *env, const char *file) MUST_USE;

#endif
