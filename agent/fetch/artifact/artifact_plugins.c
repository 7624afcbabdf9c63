/* SPDX-License-Identifier: MIT */
/* CNI plugins: the programs of an archive go one by one into a folder in which other archives,
 * and the containers of networks, have theirs. */
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>

#include "arch.h"
#include "base/fs.h"
#include "fetch/artifact/artifact_place.h"

/* Opens the folder that holds the plugins, beneath the unpacked archive fd. */
static int open_plugins(int fd)
{
	/* In the archives of Calico, containerd with CNI, nerdctl-full, and k3s. */
	static const char *const folders[] = {
		("bin/cni/" ARCH_GO), "opt/cni/bin", "libexec/cni", "bin"};
	struct strlist names CLEANUP(strlist_done) = STRLIST_INIT;
	int below = -1, rc;

	for (size_t i = 0; below < 0 && i < ARRAY_LEN(folders); i++)
		below = fs_open(fd, folders[i], O_RDONLY | O_DIRECTORY);
	if (below >= 0)
		return below;
	TRY(fs_list(fd, ".", &names));
	if (names.count == 1) /* "cni-plugins-1.5" */
		below = fs_open(fd, names.items[0], O_RDONLY | O_DIRECTORY | O_NOFOLLOW);
	if (below < 0)
		return fs_open(fd, ".", O_RDONLY | O_DIRECTORY);
	rc = open_plugins(below);
	fd_close(&below);
	return rc;
}

/* Moves a program or link from one folder to another, and adds it to ours. */
static int move_plugin(const struct sys_ops *sys, int from, int to, const char *name,
	struct artifact_stamp *ours)
{
	size_t len = strlen(name);
	char plugin[256];
	struct stat st;

	TRY(fs_stat(from, name, false, &st));
	if (S_ISDIR(st.st_mode) || !(st.st_mode & 0111) ||
		!str_copy(plugin, sizeof(plugin), name))
		return 0;                      /* a licence */
	if (str_has_suffix(name, "-" ARCH_GO)) /* flannel's */
		plugin[len - strlen("-" ARCH_GO)] = '\0';
	if (sys->renameat2(from, name, to, plugin, 0) < 0)
		return -errno;
	TRY(fs_stat(to, plugin, false, &st));
	return artifact_stamp_add(ours, plugin, &st);
}

int artifact_plugins_move(
	const struct artifact_place *place, int fd, struct artifact_stamp *ret)
{
	const struct sys_ops *sys = place->env->sys;
	struct strlist names CLEANUP(strlist_done) = STRLIST_INIT;
	int from CLEANUP(fd_close) = open_plugins(fd), to CLEANUP(fd_close) = -1;

	if (from < 0)
		return from;
	TRY(fs_list(from, ".", &names));
	if (sys->mkdirat(place->parent_fd, place->name, 0755) < 0 && errno != EEXIST)
		return -errno;
	to = fs_open(place->parent_fd, place->name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW);
	if (to < 0)
		return to;
	for (size_t i = 0; i < names.count; i++)
		TRY(move_plugin(sys, from, to, names.items[i], ret));
	if (!ret->count)
		return -ENOEXEC;
	return sys->fsync(to) < 0 ? -errno : 0;
}
