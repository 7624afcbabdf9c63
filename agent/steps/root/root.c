/* SPDX-License-Identifier: MIT */
/*
 * Step root: the partition that the plan found becomes the target. Order: check the file
 * system when its superblock asks for it (with the root's own e2fsck), mount it
 * read-only, then what the OS mounts from its disks besides, read-only too.
 */
#include "steps/root/root.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>

#include "base/fs.h"
#include "base/log.h"
#include "host/mount.h"
#include "model/disk/slots.h"
#include "model/storage.h"
#include "steps/ops.h"
#include "steps/root/root_parts.h"

/* Mounts the root read-only with data ("" for none) and opens it as the target. */
static int mount_root(struct env *env, const struct fact_partition *root,
	unsigned long flags, const char *data, struct err *err)
{
	char options[4096];
	struct mount_wish wish = {.source = root->path,
		.type = root->type,
		.flags = flags | MS_RDONLY,
		.data = options};
	/* A copy, because env_set_target() overwrites env->target_path. */
	char path[sizeof(env->target_path)];

	root_mount_data(root, data, options, sizeof(options));
	(void)str_copy(path, sizeof(path), root_target_path(env));
	TRY(fs_make_dirs(env->sys, env->run_fd, path, err));
	TRY(mount_device(env, env->run_fd, path, &wish, err));
	return env_set_target(env, path, err);
}

static int unmount_root(struct env *env, struct err *err)
{
	fd_close(&env->target_fd);
	return mount_remove(env, root_target_path(env), err);
}

static bool holds_os(const struct env *env, const char *subvolume)
{
	/* Not followed: NixOS has an absolute link there. */
	return fs_has_entry(env->target_fd, PATH("%s/etc/os-release", subvolume)) ||
	       fs_exists(env->target_fd, PATH("%s/usr/lib/os-release", subvolume));
}

/* Finds the btrfs subvolume that holds the root; false when it is the default one. Installers
 * give it a name of theirs: Ubuntu and Arch @, Debian @rootfs, Fedora root. A name of the
 * operator's counts when no other subvolume holds an OS. */
static bool find_subvolume(const struct env *env, char ret[128])
{
	static const char *const usual[] = {"@", "@rootfs", "root"};
	struct strlist names CLEANUP(strlist_done) = STRLIST_INIT;
	size_t count = 0;

	if (holds_os(env, ""))
		return false;
	for (size_t i = 0; i < ARRAY_LEN(usual); i++)
		if (holds_os(env, usual[i]))
			return str_copy(ret, 128, usual[i]);
	if (fs_list(env->target_fd, ".", &names) < 0)
		return false;
	for (size_t i = 0; i < names.count; i++)
		count += root_is_subvolume(env->target_fd, names.items[i]) &&
			 holds_os(env, names.items[i]) &&
			 str_copy(ret, 128, names.items[i]);
	return count == 1;
}

static int enter_subvolume(
	struct env *env, const struct fact_partition *root, struct err *err)
{
	char name[128], data[160];

	if (!find_subvolume(env, name) || strchr(name, ','))
		return 0;
	(void)snprintf(data, sizeof(data), "subvol=%s", name);
	TRY(unmount_root(env, err));
	return mount_root(env, root, 0, data, err);
}

/* True when systemd-remount-fs can set the fstab's options of the root later, so that they are
 * no reason to mount again. Of btrfs it can set all but the subvolume. */
static bool is_remountable(const char *type, unsigned long flags, const char *data)
{
	if (strcmp(type, "btrfs") == 0)
		return !strstr(data, "subvol");
	return (flags & ~(unsigned long)(MS_NOATIME | MS_RELATIME | MS_NODIRATIME |
					 MS_LAZYTIME)) == 0 &&
	       (data[0] == '\0' || strcmp(data, "errors=remount-ro") == 0);
}

/* Mounts the root again with the options of its fstab line, where a remount cannot set them
 * (data=, subvol=): systemd-remount-fs would fail on them in the installed OS. dracut's
 * mount-root.sh mounts twice for the same reason. Where the options do not mount, the root
 * is mounted without them, so that the OS boots. */
static int apply_fstab_options(struct root_run *run, const struct fact_partition *root,
	const struct fstab *fstab, struct err *err)
{
	const struct fstab_entry *entry = fstab_find(fstab, "/");
	struct buf data CLEANUP(buf_done) = BUF_INIT;
	unsigned long flags = 0;
	struct err why = ERR_INIT;

	if (!entry)
		return 0;
	TRY(OOM_IF(fstab_mount_options(entry->options, &flags, &data) < 0, err));
	if (is_remountable(root->type, flags, buf_text(&data)))
		return 0;
	TRY(unmount_root(run->env, err));
	if (mount_root(run->env, root, flags, buf_text(&data), &why) == 0)
		return 0;
	log_event(LOG_LEVEL_WARN, "root", "warn",
		"fstab's options of '/' do not mount: %s, ignoring them", why.text);
	TRY(mount_root(run->env, root, 0, "", err));
	return enter_subvolume(run->env, root, err);
}

/* Lets the root's own e2fsck run on it: the copy is taken from a mount without journal
 * replay, which writes nothing and needs no consistent journal. */
static int check_root(
	struct root_run *run, const struct fact_partition *root, struct err *err)
{
	if (!run->fsck || !root_needs_check(run->env, root))
		return 0;
	TRY(mount_root(run->env, root, 0, "noload", err));
	TRY(root_kit_copy(run->env, err));
	TRY(unmount_root(run->env, err));
	return root_check_filesystem(run->env, root, err);
}

static int read_fstab(struct root_run *run, struct fstab *ret, struct err *err)
{
	fstab_done(ret);
	if (!run->as_is)
		return root_read_fstab(run->env, ret, err);
	root_try_fstab(run->env, ret);
	return 0;
}

/* The name in the image's fstab fits the /var of every machine that an earlier release has installed, and that of no new one. */
static int find_own_var(
	const struct facts *facts, const struct fact_partition *root, struct fstab *fstab)
{
	const struct fact_disk *disk = slots_find_disk(facts, root);

	for (size_t i = 0; i < fstab->count; i++) {
		char **spec = &fstab->items[i].spec, *own = NULL;

		if (strcmp(fstab->items[i].file, "/var") != 0)
			continue;
		if (disk && strcmp(*spec, SLOTS_IMAGE_VAR) == 0)
			own = strdup(PATH(SLOTS_VAR_LINK, disk->slots.id));
		else if (
			!disk &&
			str_has_prefix(*spec,
				SLOTS_VAR_LINKS)) /* the ID was lost with the slot state */
			own = strdup(SLOTS_IMAGE_VAR);
		else
			continue;
		if (!own)
			return -ENOMEM;
		free(*spec);
		*spec = own;
	}
	return 0;
}

static int mount_all(
	struct root_run *run, const struct fact_partition *root, struct err *err)
{
	struct fstab fstab CLEANUP(fstab_done) = {NULL, 0};

	TRY(check_root(run, root, err));
	TRY(mount_root(run->env, root, 0, "", err));
	if (strcmp(root->type, "btrfs") == 0)
		TRY(enter_subvolume(run->env, root, err));
	TRY(read_fstab(run, &fstab, err));
	TRY(apply_fstab_options(run, root, &fstab, err));
	/* An /etc of its own stays mounted for the OS, which then reads the fstab in it. */
	TRY(root_mount_others(run, &fstab, "/etc", err));
	if (env_is_mounted(run->env, "/etc"))
		TRY(read_fstab(run, &fstab, err));
	TRY(OOM_IF(find_own_var(run->facts, root, &fstab) < 0, err));
	TRY(OOM_IF(root_add_by_type(run->env, run->facts, root, &fstab) < 0, err));
	return root_mount_others(run, &fstab, NULL, err);
}

static int root_apply(
	struct step_context *context, const struct step *step, struct err *err)
{
	struct root_run run = {.env = context->env,
		.facts = context->facts,
		/* An OS that is entered as it is runs its own fsck. */
		.fsck = context->role->os.fsck && !context->plan->as_is,
		.as_is = context->plan->as_is};
	struct err late = ERR_INIT;
	int rc;

	root_join_devices(context->env, context->facts);
	rc = root_unmount(context->env, err); /* what an earlier try left */
	if (rc == 0)
		rc = mount_all(&run, step->root, err);
	root_kit_remove(context->env);
	/* Steps would write beneath the mount points of what is missing, and lose that. */
	if (rc < 0)
		IGNORE_RESULT(root_unmount(context->env, &late));
	return rc;
}

static int root_check(struct step_context *context, const struct step *step,
	struct step_report *ret, struct err *err)
{
	struct mount_points points CLEANUP(mount_points_done) = {NULL, 0};
	const struct env *env = context->env;
	const struct fact_disk *other = storage_other_path(context->facts, step->root);
	const struct fact_partition *twin = storage_find_twin(context->facts, step->root);

	if (twin)
		strlist_printf(&ret->warnings,
			"%s is a copy of the root %s, so that the OS and its boot loader may take either for their own; take the copy's disk out",
			twin->path, step->root->path);
	if (other)
		strlist_printf(&ret->warnings,
			"the root's disk has two paths, and the OS does not use multipath for it (/etc/multipath/wwids, multipathd.service): it runs on %s alone, and stops if that path does, not %s",
			step->root->path, other->path);
	TRY(mount_points_beneath(context->env, root_target_path(env), &points, err));
	if (env->target_fd < 0 || !points.count)
		strlist_printf(&ret->changes, "mount '%s' (%s) on '%s', read-only",
			step->root->path, step->root->type, root_target_path(env));
	return 0;
}

const struct step_ops step_root_ops = {
	.name = "root",
	.check = root_check,
	.apply = root_apply,
};
