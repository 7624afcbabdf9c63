/* SPDX-License-Identifier: MIT */
/* Warns about settings that need a package which the node OS lacks. */
#include "site/publish/parts.h"

#include <fcntl.h>
#include <string.h>

#include "base/fs.h"
#include "formats/json.h"

static const struct need {
	const char *what, *package;
	const char *path, *key,
		*text; /* in a role: the value at path, or a key of that list's items, contains the text */
	bool is_standard; /* initramfs/node-os/packages has it, but an image of an earlier release may not */
} needs[] = {
	{"node.engine", "docker.io", "node.engine.name", NULL, "docker", false},
	{"virtualAddress", "keepalived", NULL, .is_standard = true},
	{"an xfs in os.disks", "xfsprogs", "os.disks", "filesystem", "xfs", true},
	{"an NFS mount in node.units", "nfs-common", "node.units", "content",
		"\nType=nfs", true},
	{"an SMB mount in node.units", "cifs-utils", "node.units", "content",
		"\nType=cifs", false},
	{"an SMB mount in node.units", "cifs-utils", "node.units", "content",
		"\nType=smb3", false},
	{"a CephFS mount in node.units", "ceph-common", "node.units", "content",
		"\nType=ceph", false},
	{"a GlusterFS mount in node.units", "glusterfs-client", "node.units", "content",
		"\nType=glusterfs", false},
	{"an SSHFS mount in node.units", "sshfs", "node.units", "content",
		"\nType=fuse.sshfs", false},
};

static bool is_needed(
	const struct site *site, const json_t *role, const struct need *need)
{
	const json_t *list = need->key ? json_find(role, need->path) : NULL;

	if (!need->path)
		return site->document.shared.virtual_address.address;
	for (size_t i = 0; i < json_array_size(list); i++)
		if (strstr(json_text_at(json_array_get(list, i), need->key), need->text))
			return true;
	return !need->key && strstr(json_find_text(role, need->path), need->text);
}

/* promenade-node-os lists an image's packages in a file beside it. Of any other image, nothing is known. */
static bool is_lacking(
	const struct site *site, const struct architecture *arch, const struct need *need)
{
	struct buf list CLEANUP(buf_done) = BUF_INIT;
	char name[PATH_MAX], path[PATH_MAX];
	int fd CLEANUP(fd_close) = -1;

	if (site->document.serve.node_os)
		return !need->is_standard;
	if (site_arch_rename(site, arch, site->document.serve.image, name,
		    &(struct err)ERR_INIT) < 0)
		return false;
	site_path_beside(site, name, path);
	fd = open(PATH("%s.packages", path), O_RDONLY | O_NONBLOCK | O_CLOEXEC);
	return fd >= 0 && fs_read_fd(fd, path, FS_TEXT_MAX, &list, NULL) == 0 &&
	       !strstr(buf_text(&list), PATH("\n%s ", need->package)) &&
	       !str_has_prefix(buf_text(&list), PATH("%s ", need->package));
}

static bool keeps_kernel(const json_t *role)
{
	const char *init = json_find_text(role, "os.init");

	return strcmp(json_find_text(role, "os.pivot"), "switch-root") == 0 ||
	       (!*json_find_text(role, "os.pivot") && *init &&
		       strcmp(init, "/sbin/init") != 0);
}

int site_review_node_os(const struct site *site, const json_t *role, struct err *err)
{
	const struct cluster_document *document = &site->document;
	const struct architecture *arch = site_arch_of_role(role);

	for (const struct need *need = needs; need < needs + ARRAY_LEN(needs); need++)
		if (is_needed(site, role, need) && is_lacking(site, arch, need))
			screen_say_once(site->screen,
				"warning: the node OS lacks a package that %s needs: build it with 'promenade-node-os%s --out FILE %s', and set serve.image to that file",
				need->what, site_arch_tag(" --arch ", arch, "").text,
				need->package);
	if (!document->serve.node_os)
		return 0;
	if (json_find(role, "os.install.userData"))
		return err_set(err, E_ROLE,
			"the node OS has no cloud-init for os.install.userData: use node.files and node.units, or a serve.image");
	if (json_find(role, "os.cmdline") && keeps_kernel(role))
		screen_say_once(site->screen,
			"warning: os.cmdline does not reach the netboot kernel, which os.pivot or os.init keeps running: remove that key, or use serve.cmdline");
	if (document->version && !document->serve.runtime &&
		tree_child(tree_child(document->tree.root, "serve"), "runtime"))
		screen_say_once(site->screen,
			"warning: the node OS has no container runtime, and serve.runtime is false");
	return 0;
}
