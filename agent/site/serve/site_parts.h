/* SPDX-License-Identifier: MIT */
/* What the files of serve/ share. */
#ifndef PROMENADE_SITE_SERVE_SITE_PARTS_H
#define PROMENADE_SITE_SERVE_SITE_PARTS_H

#include <jansson.h>

#include "formats/holes.h"
#include "kube/assets/params.h"
#include "record/record.h"
#include "site/render/render.h"
#include "site/serve/site.h"
#include "site/serve/site_arch.h"

/* Writes a file beneath the folder, unless it is so already. Errors: errno, also for
 * bytes->failed. */
int site_put(const struct site *site, const char *path, const struct buf *bytes,
	struct err *err) MUST_USE;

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

enum site_artifact {
	SITE_KUBELET,
	SITE_KUBECTL,
	SITE_CNI,
	SITE_CONTAINERD,
	SITE_RUNC,
	SITE_CRICTL,
	SITE_HELM,
	SITE_IMAGE,
	SITE_OS
};

/* A part of a role is an enum site_artifact, where SITE_IMAGE is the image that has kubelet, or one of the cluster's images. name
 * is a member of the struct cluster_images. */
#define SITE_PART_OF_IMAGE(images, name)                                                 \
	(SITE_OS + 1U +                                                                  \
		(unsigned int)((name) - (const char *)(images)) / PARAMS_IMAGE_SIZE)

/* {url, sha256} of an artifact as the role is to have it; caller json_decref()s. source is the name of a container image, or the URL
 * of the CNI plugins or of a part of the runtime. What is not in the folder is fetched. Blocks. Errors: E_DIGEST; E_NOT_FOUND; that of the download; errno. */
int site_artifact(struct site *site, const struct architecture *arch,
	enum site_artifact kind, const char *source, json_t **ret,
	struct err *err) MUST_USE;

/* The kubelet of a role that gets none from the site. */
#define SITE_OS_KUBELET "/usr/bin/kubelet"

/* As site_artifact(), for a part of a role. If its download fails and site_did_without() is true, this warns and sets ret to NULL. */
int site_role_artifact(struct site *site, const json_t *role, unsigned int part,
	const char *source, json_t **ret, struct err *err) MUST_USE;

/* True if the machine's last role had that part in no version and from no source. The first machine's role stands in for that of a
 * new machine. False without a last role for the same architecture. */
bool site_did_without(struct site *site, const json_t *role, unsigned int part) MUST_USE;

/* Reads artifacts/SHA256SUMS; ret stays empty if there is none. Errors: those of fs_read(). */
int site_read_lock(const struct site *site, struct buf *ret, struct err *err) MUST_USE;

/* True if the artifact is in the folder or in its lock, for any architecture. */
bool site_knows_artifact(
	struct site *site, enum site_artifact kind, const char *source) MUST_USE;

/* The default CNI plugins, in the version that the site has fetched before; or what the document names. Errors: as site_read_lock(). */
int site_choose_plugins(
	struct site *site, char ret_url[PATH_MAX], struct err *err) MUST_USE;

/* Adjusts the default images to the versions that the site has fetched before, and to the layout of its mirror.
 * May fetch CoreDNS. Errors: as site_artifact(). */
int site_choose_images(struct site *site, const json_t *role,
	struct cluster_params *params, struct err *err) MUST_USE;

struct site_download {
	const char *source;    /* a URL, a file, or the full name of an image */
	const char *directory; /* into which it is written */
	bool is_optional; /* it gets one attempt, and none if its host was unreachable for the same roles */
};

struct site_attempt {
	unsigned int retry_after_s; /* that the server has asked for */
	bool is_unreachable;
};

/* Calls fetch() until it succeeds, fails permanently or has failed several times, and shows how much is in the directory
 * meanwhile. SIGINT and SIGTERM kill the process during that time. Errors: the last one of fetch(). */
int site_retry(struct site *site, const struct site_download *download,
	int (*fetch)(const void *context, struct site_attempt *ret, struct err *err),
	const void *context, struct err *err) MUST_USE;

/* The `complete` of struct render_input; context is the site. Errors: as site_artifact(). */
int site_complete_role(void *context, struct cluster_params *params, json_t *role,
	struct err *err) MUST_USE;

/* Fetches what a control plane needs before any machine is adopted, if serve.nodeOS or serve.runtime is set. Errors: as site_artifact(). */
int site_prefetch(struct site *site, struct err *err) MUST_USE;

/* Records that the site's OS has no container runtime. Errors: errno. */
int site_need_runtime(const struct site *site, struct err *err) MUST_USE;

/* Fills in node.runtime if the site serves the runtime. Errors: as site_artifact(). */
int site_add_runtime(struct site *site, json_t *role, struct err *err) MUST_USE;

/* Writes the operator's kubectl script if the site has fetched kubectl. Errors: errno. */
int site_write_kubectl(struct site *site, struct err *err) MUST_USE;

/* The command that installs these Debian packages, in the terms of this host's distribution. */
struct str_path site_install_command(const char *packages) MUST_USE;

/* True if the role that was last written for this machine contains the text. */
bool site_role_had(const struct site *site, const char *name, const char *text) MUST_USE;

/* The name of the machine or of the group of instances. */
const char *site_owner_of_role(const json_t *role) MUST_USE;

/* True if the role is that of a cloud VM or of a group of them. */
bool site_is_for_cloud(const json_t *role) MUST_USE;

#define SITE_CA_PATH RECORD_SITE_POLICY "/ca/serve.pem"

/* Creates the boot server's CA if it is missing, and writes its certificate to SITE_CA_PATH. Errors: E_FORMAT, E_TRUST, errno. */
int site_write_ca(struct site *site, struct err *err) MUST_USE;

/* Each exists only if it is needed. */
#define SITE_MIRRORS RECORD_SITE_REGISTRIES "/registries.conf"
#define SITE_LOGINS RECORD_SITE_REGISTRIES "/config.json"
#define SITE_REGISTRY_CAS RECORD_SITE_REGISTRIES "/ca.crt"

/* Writes those files from `registries` and --ca. Errors: errno. */
int site_write_registries(const struct site *site, struct err *err) MUST_USE;

/* Writes a JSON record. Errors: as site_put(). */
int site_put_json(const struct site *site, const char *path, const json_t *value,
	struct err *err) MUST_USE;

/* Reads a JSON record that can be rebuilt. It is empty if it cannot be read. The caller json_decref()s. */
json_t *site_read_json(const struct site *site, const char *path) MUST_USE;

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
