/* SPDX-License-Identifier: MIT */
/* A new release of Promenade may have newer defaults. An existing site keeps what its lock names, because it may
 * have no internet access and because its cluster runs those versions. It also goes on without a file that its last roles lacked. */
#include <stdio.h>
#include <string.h>

#include "base/fs.h"
#include "formats/json.h"
#include "kube/assets/versions.h"
#include "site/addons/addons.h"
#include "site/serve/site_parts.h"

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

/* Any version counts, from any registry. So does an archive of the operator's, which may hold any image. */
static bool has_image(const struct role *role, const char *image)
{
	const char *name = str_base_name(image);
	const struct str_path mark = str_path("%.*s", (int)strcspn(name, ":@"), name);

	for (size_t i = 0; i < role->cluster.archive_count; i++) {
		const char *file = strstr(role->cluster.archives[i].source.url,
			"/" RECORD_SITE_ARTIFACTS "/");

		if (!file || !strstr(file, "image-") ||
			strstr(file, PATH("%s_", mark.text)) ||
			strstr(file, PATH("%s.tar", mark.text)))
			return true;
	}
	return false;
}

/* One bit for each part that the role lacks. A role without a cluster has not needed Kubernetes' files yet. */
static unsigned int find_missing_parts(const struct role *role)
{
	const struct role_kubelet *kubelet = &role->node.kubelet;
	const struct role_runtime *runtime = &role->node.runtime;
	const char *label = role->os.root.label;
	unsigned int parts =
		!role->os.install.present && label && strcmp(label, "root") == 0
			? 1U << SITE_OS
			: 0;
	bool has_kubelet = kubelet->image != NULL;
	struct cluster_params params;
	const char *const images = (const char *)&params.images;

	if (!role->cluster.version || params_from_role(role, &params, NULL) < 0 ||
		params_finish(&params, NULL) < 0)
		return parts;
	for (size_t i = 0; i < role->artifact_count; i++)
		has_kubelet |= params_is_kubelet(role, &role->artifacts[i]);
	for (const char *name = images; name < images + sizeof(params.images);
		name += PARAMS_IMAGE_SIZE)
		if (!has_image(role, name))
			parts |= 1U << SITE_PART_OF_IMAGE(images, name);
	if (!has_kubelet && kubelet->binary &&
		strcmp(kubelet->binary, SITE_OS_KUBELET) == 0)
		parts |= 1U << SITE_KUBELET;
	return parts | (unsigned int)!has_kubelet << SITE_IMAGE |
	       (unsigned int)!role->cni.plugin_count << SITE_CNI |
	       (unsigned int)!runtime->containerd.url << SITE_CONTAINERD |
	       (unsigned int)!runtime->runc.url << SITE_RUNC |
	       (unsigned int)!runtime->crictl.url << SITE_CRICTL |
	       (unsigned int)!runtime->kubectl.url << SITE_KUBECTL;
}

static unsigned int read_missing_parts(
	const struct site *site, const char *name, const struct architecture *arch)
{
	const struct str_path variant = str_path("roles/%s@%s.yaml", name, arch->go);
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	struct role role CLEANUP(role_done) = {.name = NULL};

	if (fs_read(site->fd,
		    fs_exists(site->fd, variant.text) ? variant.text
						      : PATH("roles/%s.yaml", name),
		    ROLE_BYTES_MAX, &text, NULL) < 0 ||
		role_parse_known(&text, &role, NULL, NULL) < 0 ||
		arch != (role.arch ? architecture_find(role.arch) : ARCHITECTURE_DEFAULT))
		return 0;
	return find_missing_parts(&role);
}

bool site_did_without(struct site *site, const json_t *role, unsigned int part)
{
	const struct architecture *arch = site_arch_of_role(role);
	const char *name = site_owner_of_role(role);
	struct str_path key;

	if (!fs_exists(site->fd, PATH("roles/%s.yaml", name)))
		name = site->first.name;
	key = str_path("missing %s %s", name, arch->go);
	if (!json_object_get(site->artifacts, key.text))
		(void)json_object_set_new(site->artifacts, key.text,
			json_integer(read_missing_parts(site, name, arch)));
	return (json_integer_value(json_object_get(site->artifacts, key.text)) >> part &
		       1) != 0;
}
