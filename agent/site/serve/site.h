/* SPDX-License-Identifier: MIT */
/*
 * The folder of `promenade serve`: all that a boot server needs, made from a cluster document. It lies beside the
 * document, has its name without the suffix, and is the only state (serve.md#the-site-directory). Writing it twice is the
 * same as writing it once.
 */
#ifndef PROMENADE_SITE_SERVE_SITE_H
#define PROMENADE_SITE_SERVE_SITE_H

#include <jansson.h>
#include <limits.h>

#include "base/architecture.h"
#include "base/compiler.h"
#include "base/err.h"
#include "crypto/key.h"
#include "fetch/fetch.h"
#include "host/env.h"
#include "kube/assets/params.h"
#include "kube/config/effects.h"
#include "net/address.h"
#include "role/cluster_document.h"
#include "site/serve/screen.h"

/* A link of this host, with an IPv4 address and its prefix length. */
struct site_link {
	char name[16];
	struct address address;
	const char *why; /* it was taken, where there were several; else NULL */
};

/* The machine that makes the cluster, as the file "bootstrap" of the folder has it. */
struct site_first {
	char name[64];                  /* "": there is no cluster, or no machine */
	char address[ADDRESS_TEXT_MAX]; /* from which it has asked; "": it has not */
	bool is_final;   /* it has asked from there with the key that was released */
	bool is_learned; /* the document does not say where the API is */
	bool joins; /* the cluster exists, or this one has taken the place of its maker */
};

struct site {
	/* Borrowed, and set by the caller. */
	struct env *env;
	struct screen *screen;
	struct fetch *
		fetch; /* NULL: nothing is fetched, and nothing written into artifacts/ */
	const char
		*ca_path; /* of the CAs that fetch trusts beside the system's, or NULL */
	const struct key *signing_key; /* NULL: roles are not signed */
	bool hides_downloads;          /* without fetch: do not list what is missing */

	/* By site_open(). */
	char path[PATH_MAX], folder[PATH_MAX]; /* absolute */
	int fd;                                /* of the folder; -1: there is none yet */
	char served_folder[PATH_MAX];          /* what the servers call it */
	json_t *architectures;                 /* site_arch.h: what has been learned */

	/* By site_set_document(). */
	struct cluster_document document;
	struct timespec changed; /* of its file before that was read; set by the caller */
	struct site_link link;
	char host[ADDRESS_TEXT_MAX]; /* what the machines call this host */
	char http[80], https[80];    /* URLs without a slash at the end */
	struct site_first first;

	/* From the last roles that were made. */
	json_t *addons; /* see site/addons/addons.h */
	struct cluster_params params;
	struct effect version_change; /* see site/change/version.h; no note: as usual */
	bool has_cluster; /* it is known to exist, even if that could not be recorded */
	bool has_chosen_images; /* for the parameters that all of those roles share */
	bool is_blocked;        /* by other_cluster_blocks(), so there are no roles */
	bool has_probed;        /* site_write() has looked for the cluster */
	/* It could not be fetched for that architecture, and nobody has asked for it. */
	bool lacks_runtime[ARCH_COUNT];
	bool is_learning; /* site_arch.c retries by itself, so downloads pause only briefly */
	bool must_restart; /* site_write() has changed what a server reads when it starts */
	struct strlist digests; /* site_artifacts.c: files that were hashed */
	json_t *artifacts; /* the results of site_artifact(), only while roles are rendered */
	json_t *erasures; /* the approvals of site/adopt/erase.h, likewise */
};

/* Names the folder of the document at path, and opens it if it is there. Errors: errno, E_USAGE (the document's name
 * has no suffix). */
int site_open(struct site *site, const char *path, struct err *err) MUST_USE;

/* Makes the folder if it is missing, and opens it for writing. Errors: E_TRUST (it is another user's), errno. */
int site_make_folder(struct site *site, struct err *err) MUST_USE;

/* Takes the document over, in the place of the one before, and finds the link. On failure both stay as they were.
 * With is_dry the link is made up. Errors: E_ROLE, E_NET, -ENOMEM. */
int site_set_document(struct site *site, struct cluster_document *document, bool is_dry,
	struct err *err) MUST_USE;

/* Brings the folder up to date, and says what is missing. Blocks on downloads. Errors: those of render_make(),
 * E_DIGEST, E_FORMAT, E_NOT_FOUND (a program or a file of another package), errno. */
int site_write(struct site *site, struct err *err) MUST_USE;

/* Of that only credentials and roles. */
int site_write_roles(struct site *site, struct err *err) MUST_USE;

/* Makes all roles in memory, and says what they lack. Writes nothing. Errors: as site_write(). */
int site_check_roles(struct site *site, struct err *err) MUST_USE;

/* Notes the address from which the first machine has asked, and writes the roles for it. is_proven: it has asked with
 * the key that a person has released. Until then each address counts, and afterwards none.
 * Errors: as site_write(). */
int site_learn_address(
	struct site *site, const char *address, bool is_proven, struct err *err) MUST_USE;

/* Records that the cluster's API server has answered, and replaces the role that bootstraps it. Errors: as
 * site_write(); that role is then not served at all. */
int site_record_cluster(struct site *site, struct err *err) MUST_USE;

/* True when a control plane of this name may have the cluster's keys. A worker's credential does not count. */
bool site_is_released(const struct site *site, const char *name) MUST_USE;

/* Frees; takes one with fd -1 that is zeroed otherwise. */
void site_done(struct site *site);

/* The link that serve.link describes. document may be zeroed. Errors: E_NET, with what to write into the document. */
int site_find_link(const struct env *env, const struct cluster_document *document,
	struct site_link *ret, struct err *err) MUST_USE;

/* When the cluster file or a file that it names was last changed. False if the cluster file is missing. */
bool site_find_change(const struct site *site, struct timespec *ret);

/* A file that the document names: relative to the document, unless it is absolute. */
void site_path_beside(const struct site *site, const char *name, char ret[PATH_MAX]);

#endif
