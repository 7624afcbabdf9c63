/* SPDX-License-Identifier: MIT */
/* What the files of publish/ share. */
#ifndef PROMENADE_SITE_PUBLISH_PARTS_H
#define PROMENADE_SITE_PUBLISH_PARTS_H

#include <jansson.h>

#include "formats/holes.h"
#include "kube/assets/params.h"
#include "record/record.h"
#include "site/publish/publish.h"
#include "site/render/render.h"
#include "site/store/store.h"

/* Publishes a new document: brings the whole folder up to date, and says what is missing. Returns 1, and has published nothing,
 * while it waits for jobs. Errors: those of render_make(), E_DIGEST, E_FORMAT, E_NOT_FOUND (a program or a file of another package), errno. */
int site_write(struct site *site, struct err *err) MUST_USE;

/* The same for the document that is in effect: its credentials and roles, and on request the files of the servers. */
int site_refresh(struct site *site, bool with_servers, struct err *err) MUST_USE;

/* Fails if the new document names a port that is in use, on which nginx would end. Errors: E_ROLE. */
int site_check_ports(
	const struct site *site, const struct site *new, struct err *err) MUST_USE;

/* Writes the page and calls site_write_boot(). Neither needs a job. */
int site_write_servers(struct site *site, struct err *err) MUST_USE;

/* Stops serving the first machine's role if that would still create the cluster, although the cluster exists. */
void site_withdraw_bootstrap(const struct site *site);

/* Makes the boot server's CA and certificate where they are missing or of no use, renews the certificate, and appends the archive with the
 * policy to an initramfs. */
int site_write_trust(struct site *site, struct buf *initramfs, struct err *err) MUST_USE;

/* With update.onChange, finds the digest of the policy for the roles, and follows the policy's files. Serves nothing. */
int site_prepare_policy(struct site *site, struct err *err) MUST_USE;

/* Appends the archive with the policy to an initramfs. Errors: those of policy_read(). */
int site_pack_policy(const struct site *site, struct buf *ret, struct err *err) MUST_USE;

/* After site_prepare_policy(): finds the digests of the netboot images for the roles. If an image's agent would refuse
 * such a role, it clears the policy's digest instead. Serves nothing. */
int site_prepare_netboot(struct site *site, struct err *err) MUST_USE;

/* The value of cluster.netboot, or NULL if the roles have none. The caller json_decref()s it. */
json_t *site_describe_netboot(
	const struct site *site, const struct architecture *arch) MUST_USE;

/* The kernel parameters that all machines of an architecture share. */
struct str_path site_shared_parameters(
	const struct site *site, const struct architecture *arch) MUST_USE;

/* Kernel, initramfs, boot loaders and their scripts, and the configuration of both servers. */
int site_write_boot(struct site *site, struct err *err) MUST_USE;

/* Makes credentials and roles in memory, and has jobs fetch what they name. Returns 1 until those have ended. Errors: as site_write(). */
int site_make_roles(
	struct site *site, struct render_files *ret, struct err *err) MUST_USE;

/* Writes and serves them. Errors: errno. */
int site_put_roles(
	struct site *site, const struct render_files *files, struct err *err) MUST_USE;

/* The default CNI plugins, in the version that the site has fetched before; or what the document names. Errors: as site_read_lock(). */
int site_choose_plugins(
	struct site *site, char ret_url[PATH_MAX], struct err *err) MUST_USE;

/* Adjusts the default images to the versions that the site has fetched before, and to the layout of its mirror.
 * May fetch CoreDNS. Errors: as site_artifact(). */
int site_choose_images(struct site *site, const json_t *role,
	struct cluster_params *params, struct err *err) MUST_USE;

/* The `complete` of struct render_input; context is the site. Errors: as site_artifact(). */
int site_complete_role(void *context, struct cluster_params *params, json_t *role,
	struct err *err) MUST_USE;

/* Warns about what the role needs and the site's image lacks, as far as that is known. Errors: E_ROLE. */
int site_review_node_os(
	const struct site *site, const json_t *role, struct err *err) MUST_USE;

/* Fetches what a control plane needs before any machine is adopted, if serve.nodeOS or serve.runtime is set. Errors: as site_artifact(). */
int site_prefetch(struct site *site, struct err *err) MUST_USE;

#define SITE_CA_PATH RECORD_SITE_POLICY "/ca/serve.pem"

/* Creates the boot server's CA if it is missing, and writes its certificate to SITE_CA_PATH. Errors: E_FORMAT, E_TRUST, errno. */
int site_write_ca(struct site *site, struct err *err) MUST_USE;

/* Writes a file for both TFTP and HTTP: UEFI fetches a boot loader by either, and the loader fetches what is beside it. */
int site_put_twice(const struct site *site, const char *name, const struct buf *bytes,
	struct err *err) MUST_USE;

/* Writes the kernel, the initramfs and the boot loaders of each architecture, and calls site_write_trust(). */
int site_write_netboot(struct site *site, struct err *err) MUST_USE;

/* The name of the boot loader that UEFI machines get. */
struct str_path site_uefi_loader(
	const struct site *site, const struct architecture *arch) MUST_USE;

/* Writes the kernel parameters for a unified kernel image, and warns if that image is outdated. Errors: as site_put(). */
int site_write_cmdline(const struct site *site, const struct architecture *arch,
	const char *text, struct err *err) MUST_USE;

/* The path of one of an architecture's netboot files in the site directory. */
struct str_path site_netboot_path(
	const struct architecture *arch, const char *name) MUST_USE;

/* Puts the URLs of serve.mirrors before each URL of an artifact in a complete role. Errors: -ENOMEM. */
int site_add_mirrors(const struct site *site, json_t *role, struct err *err) MUST_USE;

#endif
