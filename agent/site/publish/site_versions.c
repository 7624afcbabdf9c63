/* SPDX-License-Identifier: MIT */
/* A new release of Promenade may have newer defaults. An existing site keeps what its lock names, because it may
 * have no internet access and because its cluster runs those versions. */
#include <stdio.h>
#include <string.h>

#include "base/fs.h"
#include "formats/json.h"
#include "kube/assets/versions.h"
#include "site/addons/addons.h"
#include "site/publish/parts.h"

#define PLUGINS_FILE "cni-plugins-linux-"
#define VERSION_SIZE 64

/* Finds the next file name in the text that contains the prefix and then a version, followed by .tar or .tgz. */
static bool next_version(const char **text, const char *prefix, char ret[VERSION_SIZE])
{
	const char *at = strstr(*text, prefix),
		   *end = at ? strstr(at + strlen(prefix), ".t") : NULL;

	if (!end)
		return false;
	*text = at + strlen(prefix);
	str_copy_bytes(ret, VERSION_SIZE, *text, (size_t)(end - *text));
	return true;
}

int site_choose_plugins(struct site *site, char ret_url[PATH_MAX], struct err *err)
{
	const struct tree_node *serve = tree_child(site->document.tree.root, "serve");
	const struct tree_node *sources = serve ? tree_child(serve, "sources") : NULL;
	const char *given = site->document.serve.cni_url,
		   *directory = strstr(given, "/" VERSION_CNI_PLUGINS "/");
	struct buf lock CLEANUP(buf_done) = BUF_INIT;
	char version[VERSION_SIZE];

	(void)str_copy(ret_url, PATH_MAX, given);
	if (!directory || (sources && tree_child(sources, "cni")) ||
		site_knows_artifact(site, SITE_CNI, given))
		return 0;
	TRY(site_read_lock(site, &lock, err));
	for (const char *rest = buf_text(&lock);
		next_version(&rest, PLUGINS_FILE, version);) {
		const char *dash = strchr(version, '-'); /* ARCH-VERSION */
		const struct str_path url = str_path("%.*s/%s/" PLUGINS_FILE "%s.tgz",
			(int)(directory - given), given, dash ? dash + 1 : "", version);

		if (site_knows_artifact(site, SITE_CNI, url.text))
			(void)str_copy(ret_url, PATH_MAX, url.text);
	}
	if (strcmp(ret_url, given) != 0)
		screen_say_once(site->screen,
			"this site keeps %s; to use this release's default, set serve.sources.cni to %s",
			str_base_name(ret_url), given);
	return 0;
}

/* Looks in the text for the archive of any version of the image, and writes that version's name. */
static bool find_archive(const struct buf *text, const char *registry, const char *name,
	char ret[PARAMS_IMAGE_SIZE])
{
	struct str_path prefix = str_path("image-%s/%s:v", registry, name);
	const char *rest = buf_text(text);
	char version[VERSION_SIZE];

	str_replace_char(prefix.text, '/', '_');
	str_replace_char(prefix.text, ':', '_');
	while (next_version(&rest, prefix.text, version))
		if (!strchr(version, '_')) /* not with a digest */
			return str_copy(ret, PARAMS_IMAGE_SIZE,
				PATH("%s/%s:v%s", registry, name, version));
	return false;
}

static bool has_other_version(const struct site *site, const struct buf *text)
{
	struct role role CLEANUP(role_done) = {.name = NULL};

	return text->len && role_parse_known(text, &role, NULL, NULL) == 0 &&
	       role.cluster.version &&
	       strcmp(role.cluster.version, site->document.version) != 0;
}

/* flannel changes only with the Kubernetes version, and only if the add-ons follow the file. Otherwise new nodes need the image
 * of the previous roles, even if the lock was replaced or a mirror was added since. */
static int keep_flannel(struct site *site, const char *registry, const char *name,
	char image[PARAMS_IMAGE_SIZE], struct err *err)
{
	struct buf role CLEANUP(buf_done) = BUF_INIT, lock CLEANUP(buf_done) = BUF_INIT;
	char kept[PARAMS_IMAGE_SIZE];

	if (site->first.joins)
		IGNORE_RESULT(fs_read(site->fd, PATH("roles/%s.yaml", site->first.name),
			FS_TEXT_MAX, &role, NULL));
	if (addons_follow(site) && has_other_version(site, &role))
		return 0;
	if (find_archive(&role, registry, name, image))
		return 0;
	if (find_archive(&role, FLANNEL_REGISTRY, name, image)) {
		screen_say_once(site->screen,
			"warning: the running cluster keeps %s; to take it from the mirror, change its DaemonSet, and set images.flannel and images.flannelCNI",
			image);
		return 0;
	}
	if (site_knows_artifact(site, SITE_IMAGE, image))
		return 0;
	TRY(site_read_lock(site, &lock, err));
	if (find_archive(&lock, registry, name, kept) ||
		find_archive(&lock, FLANNEL_REGISTRY, name, kept)) {
		if (strcmp(str_base_name(kept), str_base_name(image)) != 0)
			screen_say_once(site->screen,
				"this site keeps %s; to use this release's default, set images.%s to %s",
				str_base_name(kept),
				strcmp(name, FLANNEL_NAME) == 0 ? "flannel"
								: "flannelCNI",
				image);
		(void)snprintf(image, PARAMS_IMAGE_SIZE, "%s/%s%s", registry, name,
			strrchr(kept, ':'));
	}
	return 0;
}

/* A copy of registry.k8s.io has coredns/coredns. A mirror that was filled for kubeadm has only coredns. */
static int find_core_dns(struct site *site, const json_t *role,
	const struct cluster_params *params, char image[PARAMS_IMAGE_SIZE],
	struct err *err)
{
	const struct str_path flat =
		str_path("%s/%s", params->repository, str_base_name(image));
	const unsigned int part = SITE_PART_OF_IMAGE(&params->images, image);
	json_t *source CLEANUP(json_done) = NULL;

	if (site_knows_artifact(site, SITE_IMAGE, image))
		return 0;
	if (!site_knows_artifact(site, SITE_IMAGE, flat.text)) {
		const int rc = site_role_artifact(site, role, part, image, &source, err);

		if (source || (rc < 0 && rc != -E_NOT_FOUND))
			return rc;
		TRY(site_role_artifact(site, role, part, flat.text, &source, err));
		if (!source)
			return 0;
	}
	(void)str_copy(image, PARAMS_IMAGE_SIZE, flat.text);
	return 0;
}

int site_choose_images(struct site *site, const json_t *role,
	struct cluster_params *params, struct err *err)
{
	const struct role_images *given = &site->document.shared.images;

	if (!given->flannel)
		TRY(keep_flannel(site, params->flannel_registry, FLANNEL_NAME,
			params->images.flannel, err));
	if (!given->flannel_cni)
		TRY(keep_flannel(site, params->flannel_registry, FLANNEL_CNI_NAME,
			params->images.flannel_cni, err));
	if (params->core_dns && !given->core_dns &&
		strcmp(params->repository, PARAMS_REPOSITORY) != 0)
		TRY(find_core_dns(site, role, params, params->images.core_dns, err));
	return params_finish(params, err);
}
