/* SPDX-License-Identifier: MIT */
/* The files that `promenade serve` downloads or converts, and keeps in the site directory. */
#ifndef PROMENADE_SITE_STORE_STORE_H
#define PROMENADE_SITE_STORE_STORE_H

#include "site/site.h"
#include "site/site_arch.h"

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

/* Writes those files from `registries` and --ca. Errors: errno. */
int site_write_registries(const struct site *site, struct err *err) MUST_USE;

#endif
