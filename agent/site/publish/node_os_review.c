/* SPDX-License-Identifier: MIT */
/* Warns about settings that the node OS cannot carry out. */
#include "site/publish/parts.h"

#include <fcntl.h>
#include <stdio.h>
#include <string.h>

#include "base/fs.h"
#include "formats/fstab.h"
#include "formats/json.h"
#include "role/role_decode.h"

/* initramfs/node-os/packages has these, but an image of an earlier release may not. */
#define STANDARD "keepalived nfs-common xfsprogs"

static const struct {
	const char *types, *package;
} mount_helpers[] = {{"nfs nfs4", "nfs-common"}, {"cifs smb3", "cifs-utils"},
	{"ceph", "ceph-common"}, {"glusterfs", "glusterfs-client"},
	{"fuse.sshfs sshfs", "sshfs"}, {"davfs", "davfs2"}};

struct review {
	const struct site *site;
	struct buf installed; /* one package per line, for a serve.image */
	char lacking[256], purposes[512];
};

static void review_done(struct review *review)
{
	buf_done(&review->installed);
}

/* promenade-node-os lists an image's packages in a file beside it. Of any other image, nothing is known. */
static bool read_packages(struct review *review, const char *image)
{
	char path[PATH_MAX];
	int fd CLEANUP(fd_close) = -1;

	site_path_beside(review->site, image, path);
	fd = open(PATH("%s.packages", path), O_RDONLY | O_NONBLOCK | O_CLOEXEC);
	return fd >= 0 &&
	       fs_read_fd(fd, path, FS_TEXT_MAX, &review->installed, NULL) == 0;
}

static bool has_package(const struct review *review, const char *package)
{
	if (review->site->document.serve.node_os)
		return role_has_word(STANDARD, package);
	for (const char *line = buf_text(&review->installed); *line;
		line = str_next_line(line))
		if (str_has_prefix(line, PATH("%s ", package)))
			return true;
	return false;
}

static void require(struct review *review, const char *package, const char *purpose)
{
	const size_t len = strlen(review->lacking);

	if (has_package(review, package) || role_has_word(review->lacking, package))
		return;
	(void)snprintf(review->lacking + len, sizeof(review->lacking) - len, "%s%s",
		len ? " " : "", package);
	str_add_item(review->purposes, sizeof(review->purposes), "%s", purpose);
}

static void review_mount(struct review *review, const char *name, const char *type)
{
	for (size_t i = 0; i < ARRAY_LEN(mount_helpers); i++)
		if (role_has_word(mount_helpers[i].types, type))
			require(review, mount_helpers[i].package,
				PATH("the %s mount in %.60s", type, name));
	if (strcmp(type, "zfs") == 0)
		screen_say_once(review->site->screen,
			"warning: the node OS has no ZFS for the mount in %.60s", name);
}

static void review_file(struct review *review, const char *name, const char *text)
{
	struct fstab fstab CLEANUP(fstab_done) = {NULL, 0};

	if (strcmp(name, "/etc/fstab") == 0)
		IGNORE_RESULT(fstab_parse(text, strlen(text), &fstab));
	for (size_t i = 0; i < fstab.count; i++)
		review_mount(review, name, fstab.items[i].type);
	for (; *text && str_has_suffix(name, ".mount"); text = str_next_line(text)) {
		char word[32];

		if (sscanf(text, " Type = %31s", word) == 1)
			review_mount(review, name, word);
		if (sscanf(text, " What = //%31s", word) == 1)
			review_mount(review, name, "cifs");
	}
}

static bool uses_wake_on_lan(const json_t *role)
{
	json_t *nics = (json_t *)json_find(role, "network.ethernets");

	for (void *at = json_object_iter(nics); at; at = json_object_iter_next(nics, at))
		if (json_is_true(json_find(json_object_iter_value(at), "wakeonlan")))
			return true;
	return false;
}

static void review_packages(struct review *review, const json_t *role)
{
	const json_t *disks = json_find(role, "os.disks"),
		     *units = json_find(role, "node.units"),
		     *files = json_find(role, "node.files");

	if (strcmp(json_find_text(role, "node.engine.name"), "docker") == 0)
		require(review, "docker.io", "node.engine");
	if (review->site->document.shared.virtual_address.address)
		require(review, "keepalived", "virtualAddress");
	for (size_t i = 0; i < json_array_size(disks); i++)
		if (strcmp(json_text_at(json_array_get(disks, i), "filesystem"), "xfs") ==
			0)
			require(review, "xfsprogs", "XFS in os.disks");
	for (size_t i = 0; i < json_array_size(units); i++)
		review_file(review, json_text_at(json_array_get(units, i), "name"),
			json_text_at(json_array_get(units, i), "content"));
	for (size_t i = 0; i < json_array_size(files); i++)
		review_file(review, json_text_at(json_array_get(files, i), "path"),
			json_text_at(json_array_get(files, i), "content"));
	if (uses_wake_on_lan(role) && !has_package(review, "netplan.io"))
		screen_say_once(review->site->screen,
			"warning: the node OS has no netplan for wakeonlan: run 'ethtool -s NIC wol g' in a unit instead");
}

/* Returns the key that keeps the netboot kernel running although the role adds parameters, or NULL. */
static const char *find_key_against_parameters(const json_t *role)
{
	const char *init = json_find_text(role, "os.init"),
		   *pivot = json_find_text(role, "os.pivot"),
		   *cmdline = json_find_text(role, "os.cmdline");

	if (!*cmdline || strcmp(cmdline, "installed") == 0)
		return NULL;
	if (*pivot)
		return strcmp(pivot, "switch-root") == 0 ? "os.pivot" : NULL;
	return *init && strcmp(init, "/sbin/init") != 0 ? "os.init" : NULL;
}

int site_review_node_os(const struct site *site, const json_t *role, struct err *err)
{
	const struct cluster_document *document = &site->document;
	const struct architecture *arch = site_arch_of_role(role);
	const char *against = find_key_against_parameters(role);
	struct review review CLEANUP(review_done) = {.site = site};
	char image[PATH_MAX] = "FILE";

	if (!document->serve.node_os &&
		(site_arch_rename(site, arch, document->serve.image, image,
			 &(struct err)ERR_INIT) < 0 ||
			!read_packages(&review, image)))
		return 0;
	if (json_find(role, "os.install.userData") && document->serve.node_os)
		return err_set(err, E_ROLE,
			"the node OS has no cloud-init for os.install.userData: use node.files and node.units, or a serve.image that has it");
	if (json_find(role, "os.install.userData"))
		require(&review, "cloud-init", "os.install.userData");
	review_packages(&review, role);
	if (*review.lacking)
		screen_say_once(site->screen,
			"warning: the node OS lacks packages for %s: run 'promenade-node-os%s --out %s %s'%s",
			review.purposes, site_arch_tag(" --arch ", arch, "").text, image,
			review.lacking,
			document->serve.node_os ? ", and set serve.image to that file"
						: "");
	if (against)
		screen_say_once(site->screen,
			"warning: os.cmdline does not reach the netboot kernel, which %s keeps running: remove %s, or use serve.cmdline",
			against, against);
	if (document->serve.node_os && document->version && !document->serve.runtime &&
		tree_child(tree_child(document->tree.root, "serve"), "runtime"))
		screen_say_once(site->screen,
			"warning: the node OS has no container runtime, and serve.runtime is false");
	return 0;
}
