/* SPDX-License-Identifier: MIT */
/*
 * The folder of `promenade serve`: all that a boot server needs, made from a cluster document. It lies beside the
 * document, has its name without the suffix, and is the only state (serve.md#the-site-directory). Writing it twice is the
 * same as writing it once.
 */
#ifndef PROMENADE_SITE_SITE_H
#define PROMENADE_SITE_SITE_H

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
#include "record/record.h"
#include "role/cluster_document.h"
#include "site/screen.h"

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

/* Why the site must be published again although its cluster file is the same. Only site/publish/publisher.c acts on them. */
enum site_reason {
	SITE_REASON_START = 1 << 0,       /* this process has published nothing yet */
	SITE_REASON_CLUSTER = 1 << 1,     /* its API server has answered */
	SITE_REASON_ADDRESS = 1 << 2,     /* of the first machine */
	SITE_REASON_CREDENTIALS = 1 << 3, /* they are due for renewal */
	SITE_REASON_CERTIFICATE = 1 << 4, /* the boot server's is due for renewal */
	SITE_REASON_BLOCKED = 1 << 5,     /* another cluster has answered */
	SITE_REASON_ERASURE = 1 << 6,     /* the operator has approved disks */
	SITE_REASON_BMC = 1 << 7,         /* one has identified its machine */
	SITE_REASON_IMAGE = 1 << 8,       /* that of an add-on has been fetched */
};

/* A file of the netboot image, as the roles pin it. */
struct site_pin {
	char sha256[65];   /* "" if they do not */
	uint64_t checksum; /* shows quickly that the file has not changed */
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
	struct jobs *jobs;             /* site/store/jobs.h; set together with fetch */
	struct inputs
		*inputs; /* site/inputs.h: notes the files that are read, or is NULL */
	bool hides_downloads; /* without fetch: do not list what is missing */

	/* By site_open(). */
	char path[PATH_MAX], folder[PATH_MAX]; /* absolute */
	int fd;                                /* of the folder; -1: there is none yet */
	char served_folder[PATH_MAX];          /* what the servers call it */
	json_t *architectures;                 /* site_arch.h: what has been learned */

	/* By site_set_document(). */
	struct cluster_document document;
	unsigned int generation; /* counts the documents */
	struct site_link link;
	char host[ADDRESS_TEXT_MAX]; /* what the machines call this host */
	char http[80], https[80];    /* URLs without a slash at the end */
	struct site_first first;

	/* From the last roles that were made. */
	json_t *addons; /* see site/addons/addons.h */
	json_t *os_images; /* results of site_artifact(); a changed serve.image counts only for a new document */
	struct cluster_params params;
	struct effect version_change; /* see site/change/version.h; no note: as usual */
	char policy_digest[65];       /* of RECORD_SITE_LIVE_POLICY, or "" */
	struct site_pin kernels[ARCH_COUNT], initramfs_files[ARCH_COUNT];
	bool keeps_version; /* the roles have another version than the file */
	bool has_cluster;   /* it is known to exist, even if that could not be recorded */
	bool has_chosen_images; /* for the parameters that all of those roles share */
	bool is_blocked;        /* by other_cluster_blocks(), so there are no roles */
	/* It could not be fetched for that architecture, and nobody has asked for it. */
	bool lacks_runtime[ARCH_COUNT];
	bool must_restart; /* site_write() has changed what a server reads when it starts */
	struct strlist digests; /* store_hash_file(): files that were hashed */
	json_t *back_offs;      /* site/addons/images.c: by registry or image; borrowed */
	unsigned int reasons;   /* enum site_reason: anyone may add one */
	unsigned int
		unserved; /* those that the publisher has taken, but not served yet */
	json_t *artifacts; /* the results of site_artifact(), only while roles are rendered */
	json_t *erasures; /* the approvals of site/adopt/erase.h, likewise */
};

/* Names the folder of the document at path, and opens it if it is there. Errors: errno, E_USAGE (the document's name
 * has no suffix). */
int site_open(struct site *site, const char *path, struct err *err) MUST_USE;

/* Makes the folder if it is missing, and opens it for writing. Errors: E_TRUST (it is another user's), errno. */
int site_make_folder(struct site *site, struct err *err) MUST_USE;

/* True when a control plane of this name may have the cluster's keys. A worker's credential does not count. */
bool site_is_released(const struct site *site, const char *name) MUST_USE;

/* Frees; takes one with fd -1 that is zeroed otherwise. */
void site_done(struct site *site);

/* The link that serve.link describes. document may be zeroed. Errors: E_NET, with what to write into the document. */
int site_find_link(const struct env *env, const struct cluster_document *document,
	struct site_link *ret, struct err *err) MUST_USE;

/* Remembers the subnet of the site's link if a control plane is in it. Errors: errno. */
int site_record_subnet(const struct site *site, struct err *err) MUST_USE;

/* For a cluster that does not answer: appends a warning if the site's link has left the subnet of the control planes. */
void site_warn_of_subnet(const struct site *site, struct buf *ret);

/* A file that the document names: relative to the document, unless it is absolute. */
void site_path_beside(const struct site *site, const char *name, char ret[PATH_MAX]);

/* Writes a file beneath the folder, unless it is so already. Errors: errno, also for
 * bytes->failed. */
int site_put(const struct site *site, const char *path, const struct buf *bytes,
	struct err *err) MUST_USE;

/* Writes a JSON record. Errors: as site_put(). */
int site_put_json(const struct site *site, const char *path, const json_t *value,
	struct err *err) MUST_USE;

/* Reads a JSON record that can be rebuilt. It is empty if it cannot be read. The caller json_decref()s. */
json_t *site_read_json(const struct site *site, const char *path) MUST_USE;

/* Finds a file that came with this program: beside it, or where the package or the source tree has it. */
bool site_find_stock(const char *name, char ret[PATH_MAX]) MUST_USE;

/* Finds a program by PATH and in the sbin folders. Errors: E_NOT_FOUND, naming Debian's package. */
int site_find_program(const char *name, const char *package, char ret[PATH_MAX],
	struct err *err) MUST_USE;

/* The command that installs these Debian packages, in the terms of this host's distribution. */
struct str_path site_install_command(const char *packages) MUST_USE;

/* The first and the last address of serve.dhcp.range. False without that key. */
bool site_range(const struct cluster_serve *serve, struct address ret[2]) MUST_USE;

/* True if the role that was last written for this machine contains the text. */
bool site_role_had(const struct site *site, const char *name, const char *text) MUST_USE;

/* The name of the machine or of the group of instances. */
const char *site_owner_of_role(const json_t *role) MUST_USE;

/* True if the role is that of a cloud VM or of a group of them. */
bool site_is_for_cloud(const json_t *role) MUST_USE;

#endif
