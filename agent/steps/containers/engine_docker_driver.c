/* SPDX-License-Identifier: MIT */
/* Which storage driver docker shall have. It shows the images and containers of one driver
 * alone, so that the one that it has used stays unless the role names another. */
#include <stdio.h>
#include <string.h>

#include "base/fs.h"
#include "steps/containers/engine_parts.h"

/* Drivers that were removed from docker, and its first version without them (moby
 * daemon/graphdriver/driver.go checkRemoved). */
static const struct {
	const char *name;
	unsigned int version;
} removed[] = {{"aufs", 24}, {"devicemapper", 25}, {"overlay", 24}};

static const char *const packages[] = {
	"docker-ce", "docker.io", "moby-engine", "docker-engine", NULL};

/* The first version of docker without this driver; 0: all have it. */
static unsigned int removed_in(const char *driver)
{
	for (size_t i = 0; i < ARRAY_LEN(removed); i++)
		if (strcmp(driver, removed[i].name) == 0)
			return removed[i].version;
	return 0;
}

/* Lists the drivers that have data, by the folders that docker itself looks at
 * (scanPriorDrivers), and "overlayfs" for the containerd image store. */
static void list_used(const struct env *env, const char *data_root, struct strlist *ret)
{
	static const char *const folders[] = {"overlay2", "fuse-overlayfs", "btrfs",
		"zfs", "vfs", "aufs", "devicemapper", "overlay", "rootfs/overlayfs"};

	for (size_t i = 0; i < ARRAY_LEN(folders); i++) {
		struct strlist names CLEANUP(strlist_done) = STRLIST_INIT;

		if (fs_list(env->target_fd, PATH("%s/%s", data_root, folders[i]),
			    &names) == 0 &&
			names.count)
			strlist_add(ret, str_base_name(folders[i]));
	}
}

/* True when dockerd does not start with this driver. Where its version is not known, data of
 * the driver says that it does. */
static bool is_dead(const struct env *env, const struct strlist *used, const char *driver)
{
	unsigned int version[3], since = removed_in(driver);

	if (!since)
		return false;
	return engine_package_version(env, packages, version)
		       ? version[0] >= since
		       : !strlist_has(used, driver);
}

/* The data stays where it is: a warning says how to get at it. */
static void warn_of_hidden(const struct daemon_json_facts *now, const char *driver,
	const struct strlist *used, struct strlist *warnings)
{
	const char *old = used->count ? used->items[0] : driver;
	unsigned int since = removed_in(old);
	char advice[128] = "name it in node.engine.storageDriver of the role";

	if (!used->count || strlist_has(used, driver))
		return;
	if (since)
		(void)snprintf(advice, sizeof(advice),
			"start a docker older than %u with them (docker save)", since);
	strlist_printf(warnings,
		"with the storage driver %s docker does not show the images and containers that it has in %s: they stay in '%s'; to get at them, %s",
		driver, old, now->data_root, advice);
}

/* True when docker goes on with what it has without a word of daemon.json. */
static bool has_own(const struct env *env, const struct daemon_json_facts *now,
	const struct strlist *used)
{
	if (now->storage_driver[0])
		return !is_dead(env, used, now->storage_driver);
	for (size_t i = 0; i < used->count; i++)
		if (!is_dead(env, used, used->items[i]))
			return true;
	/* The containerd image store of docker 29 has no folder before the first container. */
	return !used->count &&
	       fs_exists(env->target_fd, PATH("%s/containers", now->data_root));
}

const char *engine_docker_driver(const struct env *env, const struct exec_flags *flags,
	const char *wanted, const struct daemon_json_facts *now, struct strlist *warnings)
{
	const struct exec_flag *flag = exec_flags_find(flags, "--storage-driver", "-s");
	struct strlist used CLEANUP(strlist_done) = STRLIST_INIT;

	list_used(env, now->data_root, &used);
	if (wanted && is_dead(env, &used, wanted)) {
		strlist_printf(warnings,
			"docker %u and later do not have the storage driver %s: it was not set; take it out of node.engine.storageDriver of the role",
			removed_in(wanted), wanted);
		wanted = NULL;
	}
	if (flag) {
		if (wanted && strcmp(wanted, flag->value) != 0)
			strlist_printf(warnings,
				"'%s' line %u: dockerd is started with %s %s, which stays; for the role's %s, change it there",
				flag->file, flag->line, flag->name, flag->value, wanted);
		return NULL;
	}
	if (!wanted && has_own(env, now, &used)) {
		if (now->storage_driver[0])
			warn_of_hidden(now, now->storage_driver, &used, warnings);
		return NULL;
	}
	if (!wanted)
		wanted = "overlay2";
	warn_of_hidden(now, wanted, &used, warnings);
	return wanted;
}
