/* SPDX-License-Identifier: MIT */
/* What a new slot takes over from the old one (how-to/update-the-os.md#what-survives). */
#include "steps/install/slot_parts.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "base/fs.h"
#include "base/fs_copy.h"
#include "base/log.h"
#include "fetch/artifact/artifact_stamp.h"
#include "formats/fstab.h"
#include "host/env.h"
#include "host/os_run.h"
#include "host/storage_names.h"
#include "model/disk/slots.h"
#include "record/record.h"
#include "role/role_decode.h"
#include "steps/artifact_step.h"
#include "steps/edit/original.h"
#include "steps/install/data_parts.h"
#include "steps/install/install_parts.h"
#include "steps/install/node_os.h"
#include "steps/made.h"
#include "steps/root/root_parts.h"
#include "units/units.h"

/* These come from the image, or are not in a slot. Every other top-level entry may hold data, such as a hostPath volume. */
#define OF_THE_OS                                                                        \
	"bin boot dev etc initrd.img initrd.img.old lib lib32 lib64 libx32 lost+found opt proc run sbin sys tmp usr var vmlinuz vmlinuz.old"

/* LVM keeps one for each volume group that the host has used. */
#define LVM_BACKUPS "/etc/lvm/backup/*"
#define LVM_FILTER "/etc/lvm/lvmlocal.conf"

static const char *const identity[] = {"/etc/cni", "/etc/fstab", "/etc/hostid",
	"/etc/hosts", ("/etc/.hosts" ORIGINAL_SUFFIX), "/etc/iscsi/initiatorname.iscsi",
	"/etc/kubernetes", "/etc/machine-id", "/etc/nvme/host*",
	"/etc/openvswitch/system-id.conf", RECORD_ETC_DIR, "/etc/ssh/ssh_host_*"};
/* The devices in fstab depend on these. The new image's version replaces one that nobody has edited. */
static const char *const storage[] = {"/etc/crypttab", "/etc/cryptsetup-keys.d/*",
	"/etc/integritytab", "/etc/veritytab", "/etc/iscsi/iscsid.conf",
	"/etc/iscsi/ifaces", "/etc/iscsi/nodes", "/etc/iscsi/send_targets", LVM_BACKUPS,
	"/etc/lvm/devices/*", "/etc/lvm/lvm.conf", LVM_FILTER, "/etc/mdadm/mdadm.conf",
	"/etc/multipath", "/etc/multipath.conf", "/etc/nvme/config.json",
	"/etc/nvme/discovery.conf", "/etc/zfs/zpool.cache"};
/* These can name further files, such as keys and credentials. */
static const char *const tables[] = {
	"/etc/fstab", "/etc/crypttab", "/etc/integritytab", "/etc/veritytab"};
/* Here, a file of the new image takes precedence. */
static const char *const additions[] = {"/opt", "/usr/libexec/kubernetes", "/usr/local"};
static const char *const pending_units[] = {SETTLE_UNIT, PROMOTE_UNIT, MOVE_UNIT};

struct carry {
	struct step_context *context;
	const struct slot_writer *slot;
	const struct buf *record;
};

static bool is_link(const struct env *env, const char *path)
{
	struct stat status;

	return fs_stat(env->target_fd, path, false, &status) == 0 &&
	       S_ISLNK(status.st_mode);
}

/* cp keeps owners, links, holes and extended attributes. A link, such as one to a data disk, replaces the image's directory. */
static int copy(
	struct env *env, const struct strlist *paths, const char *option, struct err *err)
{
	const char *const start[] = {"/bin/cp", "--archive", "--one-file-system",
		"--parents", option, ("--target-directory=" OS_RUN_DIR)};
	const char **argv = calloc(ARRAY_LEN(start) + paths->count + 1, sizeof(*argv));
	size_t count = ARRAY_LEN(start);
	int rc = 0;

	if (!argv)
		return ERR_OOM(err);
	memcpy(argv, start, sizeof(start));
	for (size_t i = 0; i < paths->count && rc == 0; i++) {
		const char *path = paths->items[i];

		if (is_link(env, path))
			rc = env_remove_tree(env, PATH(OS_RUN_DIR "%s", path), err);
		else if (env_is_mounted(env, path))
			continue;
		argv[count++] = path;
	}
	if (rc == 0 && count > ARRAY_LEN(start))
		rc = os_run(env, argv, err);
	free(argv);
	return rc;
}

static void list_named_files(
	const struct env *env, const char *table, struct strlist *ret)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;

	IGNORE_RESULT(env_read(env, table, &text, NULL));
	for (char *rest = text.bytes; rest;) {
		char *line = str_trim(strsep(&rest, "\n"));

		for (char *word;
			line && *line != '#' && (word = strsep(&line, " \t,=:"));) {
			str_unescape_octal(word);
			if (str_has_prefix(word, "/etc/") && word[strlen("/etc/")])
				strlist_add(ret, word);
		}
	}
}

static bool has_settings(const struct env *env, const char *path)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;

	IGNORE_RESULT(env_read(env, path, &text, NULL));
	for (const char *line = buf_text(&text); *line; line = str_next_line(line))
		if (line[strcspn(line, "#=\n")] == '=')
			return true;
	return false;
}

/* A host without an LVM filter gets the image's, unless it has volume groups, which that filter might hide. */
static bool is_own_setting(const struct env *env, const char *path)
{
	struct strlist groups CLEANUP(strlist_done) = STRLIST_INIT;

	if (strcmp(path, LVM_FILTER) != 0 || has_settings(env, path))
		return slot_is_edited(env, path);
	return fs_glob(env->target_fd, LVM_BACKUPS, &groups) < 0 || groups.count;
}

int slot_list_settings(const struct env *env, struct strlist *ret)
{
	struct strlist others CLEANUP(strlist_done) = STRLIST_INIT;

	for (size_t i = 0; i < ARRAY_LEN(identity); i++)
		TRY(fs_glob(env->target_fd, identity[i], ret));
	for (size_t i = 0; i < ARRAY_LEN(storage); i++)
		TRY(fs_glob(env->target_fd, storage[i], &others));
	for (size_t i = 0; i < ARRAY_LEN(tables); i++)
		list_named_files(env, tables[i], &others);
	for (size_t i = 0; i < others.count; i++) {
		bool is_listed = false;

		for (size_t k = 0; k < ret->count; k++)
			is_listed |= str_is_beneath(others.items[i], ret->items[k]);
		if (!is_listed && is_own_setting(env, others.items[i]))
			strlist_add(ret, others.items[i]);
	}
	return others.failed || ret->failed ? -ENOMEM : 0;
}

static int copy_files(struct env *env, struct strlist *paths, struct err *err)
{
	struct strlist names CLEANUP(strlist_done) = STRLIST_INIT,
			     added CLEANUP(strlist_done) = STRLIST_INIT;
	int rc = fs_list(env->target_fd, "/", &names);

	for (size_t i = 0; i < names.count && rc == 0; i++)
		if (!role_has_word(OF_THE_OS, names.items[i]))
			rc = strlist_printf(paths, "/%s", names.items[i]);
	if (rc == 0)
		rc = slot_list_settings(env, paths);
	for (size_t i = 0; i < ARRAY_LEN(additions) && rc == 0; i++)
		rc = fs_glob(env->target_fd, additions[i], &added);
	if (rc < 0)
		return err_errno(err, -rc, "list the files that the new OS gets");
	if (copy(env, paths, "--remove-destination", err) < 0 ||
		copy(env, &added, "--no-clobber", err) < 0)
		return err_wrap(err,
			"copy your files to the new slot (if it is full, move them to /var and raise update.generation)");
	strlist_add_all(paths, &added);
	return OOM_IF(strlist_add(paths, "/var") < 0, err);
}

/* The role creates everything else anew, and then records it. */
static int filter_made(
	const struct env *fresh, const struct strlist *carried, struct err *err)
{
	struct made all CLEANUP(made_done) = {NULL, 0, ""},
			kept CLEANUP(made_done) = {NULL, 0, ""};

	TRY(made_read(fresh, &all, err));
	for (size_t i = 0; i < all.count; i++)
		for (size_t k = 0; k < carried->count; k++)
			if (str_is_beneath(all.things[i].path, carried->items[k]))
				TRY(OOM_IF(made_add(&kept, &all.things[i]) < 0, err));
	return made_write(fresh, &kept, err);
}

static int seal_mount_points(const struct env *fresh, struct err *err)
{
	struct fstab fstab CLEANUP(fstab_done) = {NULL, 0};

	TRY(root_read_fstab(fresh, &fstab, err));
	for (size_t i = 0; i < fstab.count; i++)
		if (fstab_has_option(&fstab.items[i], DISK_FSTAB_OPTION) &&
			!str_is_beneath(fstab.items[i].file, "/var"))
			TRY(data_seal(
				fresh->sys, fresh->target_fd, fstab.items[i].file, err));
	return 0;
}

/* Otherwise the new slot would download each archive again, while the node is drained. */
static int copy_stamps(
	const struct step_context *context, const struct env *fresh, struct err *err)
{
	struct artifact_list list CLEANUP(artifact_list_done) = ARTIFACT_LIST_INIT;

	TRY(OOM_IF(artifact_list_plan(context, &list) < 0, err));
	for (size_t i = 0; i < list.count; i++)
		TRY(artifact_stamp_copy(context->env, fresh, list.items[i].path, err));
	return 0;
}

static int fill_slot(void *context, int fd, struct err *err)
{
	const struct carry *carry = context;
	const struct slot_writer *slot = carry->slot;
	const struct fact_partition *old = NULL;
	struct strlist carried CLEANUP(strlist_done) = STRLIST_INIT;
	struct env *env = carry->context->env, fresh = *env;

	fresh.target_fd = fd;
	if (install_resize(env->sys, fd,
		    &(struct fact_partition){
			    .type = "ext4", .size_bytes = slot->size_bytes}) < 0)
		log_event(LOG_LEVEL_WARN, "slot", "warn",
			"grow the file system on '%s': %s", slot->path, strerror(errno));
	(void)str_copy(carry->context->slot_losses, sizeof(carry->context->slot_losses),
		slot_describe_losses(env, fd).text);
	/* The machine's own names replace these, and the identity step generates the others. */
	TRY(storage_names_clear(&fresh, err));
	TRY(copy_files(env, &carried, err));
	TRY(filter_made(&fresh, &carried, err));
	TRY(env_remove_tree(&fresh, RECORD_NETWORK, err));
	/* Without its stamp, an unpacked archive counts as somebody else's directory. */
	if (!fs_exists(fd, RECORD_SLOT_STAMPS))
		TRY(fs_copy(env->sys, env->target_fd, RECORD_STAMPS,
			OS_RUN_DIR RECORD_SLOT_STAMPS, err));
	TRY(fs_make_dirs(env->sys, fd, RECORD_SLOT_STAMPS, err));
	TRY(copy_stamps(carry->context, &fresh, err));
	for (size_t i = 0; i < ARRAY_LEN(pending_units); i++)
		if (fs_exists(env->target_fd, PATH(UNIT_DIR "/%s", pending_units[i])))
			TRY(unit_install(&fresh, pending_units[i], err));
	TRY(slots_find_root(
		carry->context->facts, carry->context->plan->install.disk, &old, err));
	TRY(slot_replace_text(&fresh, "/etc/fstab", old->uuid, slot->uuid, err));
	TRY(slot_replace_text(&fresh, SLOT_MENU_PATH, slot->image_uuid, slot->uuid, err));
	TRY(seal_mount_points(&fresh, err));
	return env_write_record(&fresh, RECORD_SLOT, carry->record, err);
}

int slot_carry(struct step_context *context, const struct slot_writer *slot,
	const struct buf *record, struct err *err)
{
	return os_with_mounted(context->env,
		&(struct mount_wish){.source = slot->path, .type = "ext4"}, fill_slot,
		&(struct carry){context, slot, record}, err);
}
