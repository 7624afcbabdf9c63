/* SPDX-License-Identifier: MIT */
/* What the files render*.c share. */
#ifndef PROMENADE_SITE_RENDER_RENDER_PARTS_H
#define PROMENADE_SITE_RENDER_RENDER_PARTS_H

#include <jansson.h>

#include "kube/assets/params.h"
#include "kube/pki/authorities.h"
#include "site/render/render.h"

/* What the parts share while rendering. */
struct render {
	const struct render_input *input;
	struct cluster_params params; /* of the cluster, without a machine */
	struct authorities authorities;
	char pin[CERTIFICATE_PIN_SIZE]; /* of the cluster's CA */
	bool cluster_exists;            /* so no role may bootstrap it */
	bool is_preview;                /* see render_preview() */
	json_t *secrets; /* for the control planes' credentials: in base64 by their IDs */
	json_t *for_all,
		*for_control_planes; /* keys for the section cluster of the roles */
	struct role control_plane;   /* the first such role that was rendered */
	struct render_files *files;
	struct err *err;
};

/* admin.conf and each machine's credential. */
int render_credentials(struct render *render) MUST_USE;

/* A role per machine, and its signature. */
int render_roles(struct render *render) MUST_USE;

/* Files for people to read before a machine boots: objects, static pods, kubelet's
 * configuration. They hold no secret. */
int render_review(struct render *render) MUST_USE;

/* Where a machine's credential is beneath OUT, and under which name it is served. */
void render_credential_path(
	const struct cluster_machine *machine, char *path, size_t size);

/* Reads a file of the output directory; the buffer stays empty when there is none. It may
 * hold a secret: caller secret_done()s. Errors: errno, E_TOO_BIG. */
int render_read(const struct render *render, const char *path, struct buf *ret) MUST_USE;

/* Appends a file to the result; bytes move into it. Errors: -ENOMEM, also when an append
 * to bytes has failed. */
int render_add(struct render *render, const char *path, struct buf *bytes) MUST_USE;

/* Appends a new certificate for the node, its key and the CA. Errors: those of authority_issue(). */
int render_worker_bundle(
	const struct render *render, const char *node, struct buf *ret) MUST_USE;

/* True if the machine gets its credential with a token, so that none is rendered. */
bool render_enrolls(
	const struct render *render, const struct cluster_machine *machine) MUST_USE;

/* Generates missing keys, seals the files, and fills secrets, for_all and for_control_planes. Errors: E_ROLE, E_TRUST, errno. */
int render_settings(struct render *render) MUST_USE;

/* render_issue_user() once the CAs are loaded. */
int render_user_config(const struct render *render, const struct render_user *user,
	struct buf *ret) MUST_USE;

#endif
