/* SPDX-License-Identifier: MIT */
/*
 * `promenade render`: makes everything that the machines of a cluster need from one
 * cluster document, on the operator's machine; it needs no network. All files are made in memory
 * first, so an error leaves the output directory as it was. A CA that is there is used
 * and never made anew; a credential that is there stays, unless renewing is asked for.
 * admin.conf is renewed from half of its life on.
 * files.md lists the output.
 */
#ifndef PROMENADE_SITE_RENDER_RENDER_H
#define PROMENADE_SITE_RENDER_RENDER_H

#include <jansson.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "base/architecture.h"
#include "base/compiler.h"
#include "base/err.h"
#include "base/fs.h"
#include "base/str.h"
#include "crypto/key.h"
#include "kube/assets/params.h"
#include "role/cluster_document.h"

/* A file of the output. */
struct render_file {
	char *path; /* "roles/w1.yaml", beneath the output directory */
	struct buf bytes;
};

/* In the order of writing. */
struct render_files {
	struct render_file *items;
	size_t count;
	/* For the operator: credentials that were kept although they are no good, and warnings. */
	struct strlist remarks;
	struct strlist gaps; /* params_list_gaps() of all roles, each text once */
	struct cluster_params params; /* with the images that the roles have */
	json_t *passwords;            /* of the registries, in base64 by their IDs */
};

struct render_input {
	const struct cluster_document *document;
	int out_fd;                    /* the output directory, -1: there is none yet */
	const struct key *signing_key; /* NULL: roles are not signed */
	int64_t now;
	bool renew; /* credentials and admin.conf anew although they are good */
	/* Those anew that are of no use, or of which less than half the time is left; signed roles only then. */
	bool refresh; /* the caller also finds out itself whether the cluster exists */
	/* Adds to a machine's role, before that is checked. params is NULL without a cluster. May be NULL. */
	int (*complete)(void *context, struct cluster_params *params, json_t *role,
		struct err *err);
	/* The architectures for which a machine gets a role, and then NULL. Any but the first is roles/NAME@ARCH.yaml. May be NULL. */
	const struct architecture *(*architecture)(
		const void *context, const struct cluster_machine *machine, size_t index);
	void *context;
	const char *
		secrets_url; /* where `serve` publishes sealed files; NULL for `render` */
	const char *enroll_url; /* where cloud workers get their credentials, or NULL */
};

/* Makes the files that are missing or must change. Reads out_fd, writes nothing. RSA keys
 * take seconds each, and so may cluster_record_probe(), which runs where the CAs were
 * there already. Caller render_files_done()s. Errors: E_ROLE (a machine's role is
 * refused, with the mistake), E_FORMAT, E_TRUST (the CA that is there is damaged or
 * incomplete), E_UNSUPPORTED (signing key), E_BUG, errno of reading, -ENOMEM. */
int render_make(const struct render_input *input, struct render_files *ret,
	struct err *err) MUST_USE;

/* Only calls input->complete for each role. That takes a fraction of the time of render_make(), because it issues and checks
 * nothing. Errors: those of input->complete, and some of render_make(). */
int render_preview(const struct render_input *input, struct err *err) MUST_USE;

/* Writes the files that differ from what is beneath out_fd, and appends a line for people about each to ret_done.
 * Blocks on fsync. Errors: errno. */
int render_write(const struct sys_ops *sys, int out_fd, const struct render_files *files,
	struct strlist *ret_done, struct err *err) MUST_USE;

/* Puts the patterns, one per line, that .gitignore beneath out_fd lacks in front of its own lines, which therefore
 * keep the last word. A line "*" stands for all patterns. Errors: errno. */
int render_ignore(const struct sys_ops *sys, int out_fd, const char *patterns,
	struct err *err) MUST_USE;

/* True when the file beneath out_fd has these bytes and the mode of its record. */
bool render_is_written(int out_fd, const char *path, const struct buf *content) MUST_USE;

/* Wipes and frees; takes one that is all zero. */
void render_files_done(struct render_files *files);

/* False for a control plane's role with node.installAgent off, which is valid only with the action
 * bootstrap. */
bool render_role_can_join(const json_t *role) MUST_USE;

/* The settings that all machines of the cluster share. Errors: those of params_finish(). */
int render_params(const struct cluster_document *document, struct cluster_params *ret,
	struct err *err) MUST_USE;

/* Issues a worker's credential with the CAs beneath input->out_fd. The caller secret_done()s ret. Errors: as render_make(). */
int render_issue_worker(const struct render_input *input, const char *node,
	struct buf *ret, struct err *err) MUST_USE;

/* The default of `encryption`, `audit` and `addons.follow` for this directory; out_fd may be -1. */
bool render_has_new_defaults(
	const struct cluster_document *document, int out_fd) MUST_USE;

struct render_user {
	const char *name, *group; /* group may be NULL */
	unsigned int hours;
};

/* Issues a kubeconfig for the server of admin.conf. The caller secret_done()s ret. Errors: as render_make(). */
int render_issue_user(const struct render_input *input, const struct render_user *user,
	struct buf *ret, struct err *err) MUST_USE;

/* Names a setting that only `promenade serve` can apply, or returns NULL. */
const char *render_needs_serve(const struct cluster_document *document) MUST_USE;

#endif
