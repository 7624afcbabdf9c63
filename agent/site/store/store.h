/* SPDX-License-Identifier: MIT */
/* The files that `promenade serve` downloads or converts, and keeps in the site directory. */
#ifndef PROMENADE_SITE_STORE_STORE_H
#define PROMENADE_SITE_STORE_STORE_H

#include "site/site.h"
#include "site/site_arch.h"
#include "site/store/jobs.h"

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
 * of the CNI plugins or of a part of the runtime. What is not in the folder is fetched by a job; until that has ended, and
 * without site->fetch, the digest is a placeholder. Errors: E_DIGEST; E_NOT_FOUND; that of the download; errno. */
int site_artifact(struct site *site, const struct architecture *arch,
	enum site_artifact kind, const char *source, json_t **ret,
	struct err *err) MUST_USE;

/* False for a result of site_artifact() that is NULL or has a placeholder. */
bool site_artifact_is_ready(const json_t *artifact) MUST_USE;

/* True if the archive of the image is in the folder. */
bool site_has_image(
	struct site *site, const struct architecture *arch, const char *name) MUST_USE;

/* The host from which an artifact is downloaded. */
struct str_path site_host_of(enum site_artifact kind, const char *source) MUST_USE;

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

/* Records that the site's OS has no container runtime. Errors: errno. */
int site_need_runtime(const struct site *site, struct err *err) MUST_USE;

/* Fills in node.runtime if the site serves the runtime. Errors: as site_artifact(). */
int site_add_runtime(struct site *site, json_t *role, struct err *err) MUST_USE;

/* Writes the operator's kubectl script if the site has fetched kubectl. Errors: errno. */
int site_write_kubectl(struct site *site, struct err *err) MUST_USE;

/* Each exists only if it is needed. */
#define SITE_MIRRORS RECORD_SITE_REGISTRIES "/registries.conf"
#define SITE_LOGINS RECORD_SITE_REGISTRIES "/config.json"
#define SITE_REGISTRY_CAS RECORD_SITE_REGISTRIES "/ca.crt"

/* Writes those files from `registries` and --ca. A change ends the back-off of all registries. Errors: errno. */
int site_write_registries(const struct site *site, struct err *err) MUST_USE;

#endif
