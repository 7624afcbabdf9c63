/* SPDX-License-Identifier: MIT */
/* Where the target is mounted, and what its fstab says. */
#include "steps/root/root_parts.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/fs.h"
#include "base/log.h"
#include "steps/root/root.h"

/* What is behind the name of an array in spec: "" or, for a partition, "p2". NULL: spec is not on
 * it. /dev/md3 and /dev/md/3 are one. array is what is behind "/dev/md". */
static const char *behind_array(const char *spec, const char *array)
{
	uint64_t number;

	if (!array[0] || !str_has_prefix(spec, "/dev/md"))
		return NULL;
	spec += strlen("/dev/md");
	spec += *spec == '/';
	array += *array == '/';
	if (!str_has_prefix(spec, array))
		return NULL;
	spec += strlen(array);
	return !*spec || (*spec == 'p' && str_to_u64(spec + 1, 256, &number)) ? spec
									      : NULL;
}

/* Names arrays by their UUIDs where fstab has the names that mdadm.conf gives: "ARRAY
 * /dev/md3 UUID=45b6e452:34916c2c:60255de8:e461ef42". */
static int name_arrays(const struct env *env, const char *conf, struct fstab *fstab)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	char array[80] = "", link[80], *rest, *line;

	IGNORE_RESULT(env_read(env, conf, &text, NULL));
	for (rest = text.bytes; rest && (line = strsep(&rest, "\n"));) {
		line[strcspn(line, "#")] = '\0';
		const char *uuid = strcasestr(line, "uuid=");

		/* A line that begins with white space continues the one before it. */
		if (line[0] && !str_is_space(line[0]) &&
			sscanf(line, "ARRAY /dev/md%79s", array) != 1)
			array[0] = '\0';
		for (size_t i = 0; uuid && i < fstab->count; i++) {
			const char *part = behind_array(fstab->items[i].spec, array);

			if (!part)
				continue;
			(void)snprintf(link, sizeof(link),
				"/dev/disk/by-id/md-uuid-%.35s%s%s",
				uuid + strlen("uuid="), *part ? "-part" : "",
				part + !!*part);
			free(fstab->items[i].spec);
			fstab->items[i].spec = strdup(link);
			if (!fstab->items[i].spec)
				return -ENOMEM;
		}
	}
	return 0;
}

int root_read_fstab(const struct env *env, struct fstab *ret, struct err *err)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	int rc;

	TRY(env_read_optional(env, "/etc/fstab", &text, err));
	rc = fstab_parse(buf_text(&text), text.len, ret);
	if (rc == 0)
		rc = root_add_units(env, ret);
	if (rc == 0)
		rc = name_arrays(env, "etc/mdadm.conf", ret);
	if (rc == 0)
		rc = name_arrays(env, "etc/mdadm/mdadm.conf", ret);
	return rc < 0 ? err_errno(err, -rc, "read '/etc/fstab'") : 0;
}

void root_try_fstab(struct env *env, struct fstab *ret)
{
	struct err why = ERR_INIT;

	if (root_read_fstab(env, ret, &why) == 0)
		return;
	log_event(LOG_LEVEL_WARN, "root", "warn", "%s, ignoring", why.text);
	fstab_done(ret);
}

/* btrfs_tree.h, BTRFS_FIRST_FREE_OBJECTID: the inode number of such a folder. */
#define SUBVOLUME_INODE 256

bool root_is_subvolume(int fd, const char *path)
{
	struct stat st;

	return fs_stat(fd, path, false, &st) == 0 && S_ISDIR(st.st_mode) &&
	       st.st_ino == SUBVOLUME_INODE;
}

int root_check_writable(const struct env *env, struct err *err)
{
	int fd CLEANUP(fd_close) =
		fs_open(env->target_fd, "/etc", O_RDONLY | O_DIRECTORY);

	if (fd < 0 || faccessat(fd, ".", W_OK, 0) == 0 || errno != EROFS)
		return 0;
	return err_set(err, E_UNSUPPORTED,
		"'/etc' of the OS is read-only, as in a snapshot of openSUSE MicroOS or SteamOS, to which only its own initramfs adds what can be written: boot this machine without promenade (ipxe/local.ipxe), and prepare the OS while it runs (promenade apply)");
}

const char *root_target_path(const struct env *env)
{
	return env->target_path[0] ? env->target_path : ROOT_TARGET_DEFAULT;
}
