/* SPDX-License-Identifier: MIT */
/* What the files of store/ share. */
#ifndef PROMENADE_SITE_STORE_PARTS_H
#define PROMENADE_SITE_STORE_PARTS_H

#include "site/store/jobs.h"
#include "site/store/store.h"

#define LOCK "SHA256SUMS"
#define NAME_SIZE 240

enum artifact_origin { ORIGIN_URL, ORIGIN_REGISTRY, ORIGIN_CONVERSION, ORIGIN_COPY };

struct artifact {
	struct site *site;
	const struct architecture *arch;
	enum site_artifact kind;
	enum artifact_origin origin;
	const json_t *role; /* that may do without it, or NULL */
	unsigned int part;  /* of that role */
	bool is_optional;   /* the role may do without it, or it is an add-on's image */
	char name[NAME_SIZE];
	char source[PATH_MAX]; /* a URL, the name of an image, or a file */
	bool has_digest;       /* beside it on the server */
	bool is_one_frame;     /* an OS image is converted as earlier releases did */
	const char
		*directory; /* of the job that makes it, relative to the site directory */
	char path[PATH_MAX], digest[65];
	char locked[65]; /* the digest in the lock, or "" */
};

/* The digest of a file, which is read once in the life of the process unless it changes. Returns 1 while a job reads a large file.
 * Errors: E_FORMAT, errno. */
int store_hash_file(
	struct site *site, const char *path, char ret[65], struct err *err) MUST_USE;

/* Succeeds if artifact->digest is as the lock says, if that has it. Errors: E_DIGEST. */
int store_check_lock(
	const struct artifact *artifact, bool is_new, struct err *err) MUST_USE;

/* Has a job create the file artifact->path. Returns 1 until that has ended. Errors: E_DIGEST, E_NOT_FOUND, that of the download. */
int store_bring(struct artifact *artifact, struct err *err) MUST_USE;

struct site_attempt {
	unsigned int retry_after_s; /* that the server has asked for */
	bool is_unreachable;
	bool is_limited; /* by a registry's rate limit */
};

/* After a failure that has had so many retries: sleeps and returns true if there is to be another one. */
bool site_retry(const struct artifact *artifact, unsigned int retries,
	const struct site_attempt *attempt, struct err *err) MUST_USE;

#endif
