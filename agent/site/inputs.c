/* SPDX-License-Identifier: MIT */
#include "site/inputs.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>

#include "base/fs.h"
#include "crypto/verify.h"
#include "record/record.h"
#include "role/role_decode.h"
#include "role/tree/kube_yaml.h"
#include "site/site.h"

#define CHART_DEPTH_MAX 12U
#define PATHS_MAX 20000U

int inputs_read(const char *path, struct buf *ret, struct err *err)
{
	int fd CLEANUP(fd_close) =
		open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_NOCTTY);
	struct stat status;

	if (fd < 0 || fstat(fd, &status) < 0)
		return err_errno(err, errno, "open '%s'", path);
	if (!S_ISREG(status.st_mode))
		return err_set(err, E_FORMAT, "'%s' is not a regular file", path);
	return fs_read_fd(fd, path, KUBE_YAML_BYTES_MAX, ret, err);
}

bool inputs_is_local_chart(const struct cluster_addon *addon)
{
	return addon->chart && !addon->repo && !str_has_prefix(addon->chart, "oci://");
}

/* With depth 0 only manifests are listed, as by `kubectl apply -f DIRECTORY`. */
static void list_tree(const char *path, unsigned int depth, struct strlist *ret)
{
	int fd CLEANUP(fd_close) = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	struct strlist names CLEANUP(strlist_done) = STRLIST_INIT;

	if (fd < 0 || fs_list(fd, ".", &names) < 0) {
		strlist_printf(ret, "%s%s", path,
			str_has_suffix(path, "/")
				? "."
				: ""); /* reading it reports the error */
		return;
	}
	if (fs_exists(fd, RECORD_SITE_FORMAT))
		return;
	strlist_printf(ret, "%s/", path);
	for (size_t i = 0; i < names.count && !ret->failed; i++) {
		const char *name = names.items[i], *dot = strrchr(name, '.');

		ret->failed |= ret->count > PATHS_MAX;
		if (*name == '.')
			continue;
		if (depth)
			list_tree(PATH("%s/%s", path, name), depth - 1, ret);
		else if (dot && role_has_word(".yaml .yml .json", dot))
			strlist_printf(ret, "%s/%s", path, name);
	}
}

static void add_beside(const struct site *site, const char *name, struct strlist *ret)
{
	char path[PATH_MAX];

	site_path_beside(site, name, path);
	strlist_add(ret, path);
}

void inputs_of_addon(
	const struct site *site, const struct cluster_addon *addon, struct strlist *ret)
{
	char path[PATH_MAX];

	if (addon->file || inputs_is_local_chart(addon)) {
		site_path_beside(site, addon->file ? addon->file : addon->chart, path);
		list_tree(path, addon->file ? 0 : CHART_DEPTH_MAX, ret);
	}
	for (size_t i = 0; i < addon->values_files.count; i++)
		add_beside(site, addon->values_files.items[i], ret);
}

void inputs_list(const struct site *site, struct strlist *ret)
{
	const struct cluster_document *document = &site->document;

	if (document->inventory)
		add_beside(site, document->inventory, ret);
	for (size_t i = 0; i < document->file_names.count; i++)
		add_beside(site, document->file_names.items[i], ret);
	for (size_t i = 0; i < document->manifest_count; i++)
		inputs_of_addon(site, &document->manifests[i], ret);
	inputs_of_addon(site, &document->cilium, ret);
	inputs_of_addon(site, &document->calico, ret);
}

int inputs_digest(const struct site *site, const struct cluster_addon *addon,
	char ret[65], struct err *err)
{
	struct verify_sha256 *sha CLEANUP(verify_sha256_free) = NULL;
	struct strlist paths CLEANUP(strlist_done) = STRLIST_INIT;

	inputs_of_addon(site, addon, &paths);
	if (paths.failed)
		return err_set(
			err, E_TOO_BIG, "an add-on has more than %u files", PATHS_MAX);
	TRY(verify_sha256_new(&sha, err));
	for (size_t i = 0; i < paths.count; i++) {
		struct buf text CLEANUP(buf_done) = BUF_INIT;
		const char *name = str_base_name(paths.items[i]);

		if (*name)
			TRY(inputs_read(paths.items[i], &text, err));
		verify_sha256_update(sha, name, strlen(name) + 1);
		verify_sha256_update(sha, buf_text(&text), text.len + 1);
	}
	return verify_sha256_finish(sha, ret, err);
}
