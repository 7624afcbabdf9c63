/* SPDX-License-Identifier: MIT */
/* What the files of serve/ share. */
#ifndef PROMENADE_SITE_SERVE_SITE_PARTS_H
#define PROMENADE_SITE_SERVE_SITE_PARTS_H

#include <jansson.h>

#include "formats/holes.h"
#include "site/render/render.h"
#include "site/serve/site.h"

/* Writes a file beneath the folder, unless it is so already. Errors: errno, also for
 * bytes->failed. */
int site_put(const struct site *site, const char *path, const struct buf *bytes,
	struct err *err) MUST_USE;

/* A file that the document names: relative to the document, unless it is absolute. */
void site_path_beside(const struct site *site, const char *name, char ret[PATH_MAX]);

/* Finds a file that came with this program: beside it, or where the package or the source tree has it. */
bool site_find_stock(const char *name, char ret[PATH_MAX]) MUST_USE;

/* Finds a program by PATH and in the sbin folders. Errors: E_NOT_FOUND, naming Debian's package. */
int site_find_program(const char *name, const char *package, char ret[PATH_MAX],
	struct err *err) MUST_USE;

/* The first and the last address of serve.dhcp.range. False without that key. */
bool site_range(const struct cluster_serve *serve, struct address ret[2]) MUST_USE;

/* Marks the machine of the document that makes the cluster. Errors: E_ROLE. */
int site_choose_first(const struct site *site, struct cluster_document *document,
	struct site_first *ret, struct err *err) MUST_USE;

/* Writes the record of cluster_record.h unless it is there, and notes it in the site. Errors: errno. */
int site_put_cluster_record(struct site *site, struct err *err) MUST_USE;

/* Makes the boot server's CA and certificate where they are missing or of no use, renews the certificate, and appends the archive with the
 * policy to an initramfs. */
int site_write_trust(struct site *site, struct buf *initramfs, struct err *err) MUST_USE;

/* Kernel, initramfs, boot loaders and their scripts, and the configuration of both servers. */
int site_write_boot(struct site *site, struct err *err) MUST_USE;

/* Makes credentials and roles in memory, and fetches what they name. Errors: as site_write(). */
int site_make_roles(
	struct site *site, struct render_files *ret, struct err *err) MUST_USE;

/* Writes and serves them. Errors: errno. */
int site_put_roles(
	struct site *site, const struct render_files *files, struct err *err) MUST_USE;

enum site_artifact { SITE_KUBELET, SITE_CNI, SITE_IMAGE, SITE_OS };

/* {url, sha256} of an artifact as the role is to have it; caller json_decref()s. image is the name of a container image. What
 * is not in the folder is fetched. *ret is NULL when that has failed, which is said. Blocks. Errors: E_DIGEST; that of
 * the download, for an OS and where that machine's last role has some version of the artifact; errno. */
int site_artifact(struct site *site, const json_t *role, enum site_artifact kind,
	const char *image, json_t **ret, struct err *err) MUST_USE;

#endif
