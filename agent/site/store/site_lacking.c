/* SPDX-License-Identifier: MIT */
/* What the last roles of a site lacked. The site goes on without such a file if its download fails. */
#include <string.h>

#include "base/fs.h"
#include "formats/json.h"
#include "site/store/store.h"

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
