/* SPDX-License-Identifier: MIT */
/* A new release of Promenade may have newer defaults. An existing site keeps what its lock names, because it may
 * have no internet access and because its cluster runs those versions. */
#include <stdio.h>
#include <string.h>

#include "arch.h"
#include "formats/json.h"
#include "kube/assets/versions.h"
#include "site/serve/site_parts.h"

#define PLUGINS_FILE "cni-plugins-linux-" ARCH_GO "-"
#define VERSION_SIZE 64

/* Finds the next file name in the lock that contains PREFIX and then a version, followed by .tar or .tgz. */
static bool next_version(const char **lock, const char *prefix, char ret[VERSION_SIZE])
{
	const char *at = strstr(*lock, prefix);
	size_t len;

	if (!at)
		return false;
	*lock = at + strlen(prefix);
	len = strcspn(*lock, "\r\n");
	str_copy_bytes(ret, VERSION_SIZE, *lock,
		len > strlen(".tar") ? len - strlen(".tar") : 0);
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
		const struct str_path url = str_path("%.*s/%s/" PLUGINS_FILE "%s.tgz",
			(int)(directory - given), given, version, version);

		if (site_knows_artifact(site, SITE_CNI, url.text))
			(void)str_copy(ret_url, PATH_MAX, url.text);
	}
	if (strcmp(ret_url, given) != 0)
		screen_say_once(site->screen,
			"this site keeps %s; to use this release's default, set serve.sources.cni to %s",
			str_base_name(ret_url), given);
	return 0;
}

static int keep_tag(struct site *site, char image[PARAMS_IMAGE_SIZE], struct err *err)
{
	struct buf lock CLEANUP(buf_done) = BUF_INIT;
	const size_t len = (size_t)(strrchr(image, ':') + 1 - image);
	struct str_path prefix = str_path("image-%.*s", (int)len, image);
	char version[VERSION_SIZE];

	if (site_knows_artifact(site, SITE_IMAGE, image))
		return 0;
	TRY(site_read_lock(site, &lock, err));
	str_replace_char(prefix.text, '/', '_');
	str_replace_char(prefix.text, ':', '_');
	for (const char *rest = buf_text(&lock);
		next_version(&rest, prefix.text, version);)
		if (version[0] == 'v' && !strchr(version, '_')) /* not a digest */
			(void)str_copy(image + len, PARAMS_IMAGE_SIZE - len, version);
	return 0;
}

/* A copy of registry.k8s.io has coredns/coredns. A mirror that was filled for kubeadm has only coredns. */
static int find_core_dns(struct site *site, const struct cluster_params *params,
	char image[PARAMS_IMAGE_SIZE], struct err *err)
{
	const struct str_path flat =
		str_path("%s/%s", params->repository, str_base_name(image));
	json_t *source CLEANUP(json_done) = NULL;

	if (site_knows_artifact(site, SITE_IMAGE, image))
		return 0;
	if (!site_knows_artifact(site, SITE_IMAGE, flat.text)) {
		const int rc = site_artifact(site, SITE_IMAGE, image, &source, err);

		if (rc != -E_NOT_FOUND)
			return rc;
	}
	(void)str_copy(image, PARAMS_IMAGE_SIZE, flat.text);
	return 0;
}

int site_choose_images(struct site *site, struct cluster_params *params, struct err *err)
{
	const struct role_images *given = &site->document.shared.images;

	if (!given->flannel)
		TRY(keep_tag(site, params->images.flannel, err));
	if (!given->flannel_cni)
		TRY(keep_tag(site, params->images.flannel_cni, err));
	if (params->core_dns && !given->core_dns &&
		strcmp(params->repository, PARAMS_REPOSITORY) != 0)
		TRY(find_core_dns(site, params, params->images.core_dns, err));
	return params_finish(params, err);
}
