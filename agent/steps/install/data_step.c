/* SPDX-License-Identifier: MIT */
/* The step `disks` finds, formats and mounts the disks of os.disks. A disk is in use once /etc/fstab names it. */
#include "steps/ops.h"

#include <errno.h>
#include <string.h>

#include "base/fs.h"
#include "base/log.h"
#include "base/random.h"
#include "formats/fstab.h"
#include "host/env.h"
#include "host/probe/block.h"
#include "host/probe/probe.h"
#include "host/volume/mirror.h"
#include "model/disk/disk_rule.h"
#include "model/disk/disk_search.h"
#include "model/fact_disk.h"
#include "model/facts.h"
#include "model/install.h"
#include "model/install_contents.h"
#include "model/plan.h"
#include "model/storage.h"
#include "report/inventory.h"
#include "steps/install/data_parts.h"
#include "steps/install/install_parts.h"
#include "steps/root/root_parts.h"

/* A disk may appear this long after the kernel has started, or after the step has missed it. */
#define QUIET_MS 15000U
#define MISSING_MS 30000U

struct data {
	struct step_context *context;
	struct facts facts;
	struct data_claims claims;
	struct fstab fstab;

	/* The entry of os.disks that is being decided, and its line in fstab, or NULL. */
	const struct role_data_disk *entry;
	const struct fstab_entry *line;
	bool is_damaged; /* its disk is present, but has failed the file system check */
};

static void data_done(struct data *data)
{
	facts_done(&data->facts);
	data_claims_done(&data->claims);
	fstab_done(&data->fstab);
}

static int survey(struct step_context *context, struct data *ret, struct err *err)
{
	data_done(ret);
	*ret = (struct data){.context = context};
	TRY(block_probe_again(context->env, context->facts, &ret->facts, err));
	TRY(data_claims_read(context->env, &ret->claims, err));
	return root_read_fstab(context->env, &ret->fstab, err);
}

static const char *type_of(const struct role_data_disk *entry)
{
	return entry->filesystem == ROLE_FILESYSTEM_XFS ? "xfs" : "ext4";
}

/* Selects an entry. *ret is the disk that its line names, or NULL. */
static int select_entry(struct data *data, const struct role_data_disk *entry,
	const struct fact_disk **ret, struct err *err)
{
	const struct fact_partition *part = NULL;

	data->entry = entry;
	data->line = fstab_find(&data->fstab, entry->mount);
	for (const struct fstab_entry *other = data->fstab.items;
		other != data->fstab.items + data->fstab.count; other++)
		if (other == data->line ? !fstab_has_option(other, DISK_FSTAB_OPTION)
					: !data->line && str_is_beneath(other->file,
								 entry->mount))
			return err_set(err, E_INSTALL,
				"the OS already mounts '%s'; comment that out in /etc/fstab, or choose another mount point than '%s' in os.disks",
				other->file, entry->mount);
	if (data->line)
		IGNORE_RESULT(root_resolve_spec(&data->facts, data->line->spec, &part,
			NULL)); /* then it counts as missing */
	*ret = part ? storage_disk_of(&data->facts, part) : NULL;
	return 0;
}

static bool is_in_fstab(const struct data *data, const struct fact_disk *disk)
{
	for (size_t i = 0; i < data->fstab.count; i++)
		for (size_t p = 0; p < disk->partition_count; p++)
			if (*disk->partitions[p].uuid &&
				strstr(data->fstab.items[i].spec,
					disk->partitions[p].uuid))
				return true;
	return false;
}

/* A degraded mirror comes first, even if it cannot be rebuilt in this boot. */
static bool is_for_mirror(const struct data *data, const struct fact_disk *disk)
{
	const struct role_install *install = &data->context->role->os.install;
	unsigned int root;
	const struct fact_disk *own =
		install->mirror.present ? install_find_own(&data->facts, install, &root)
					: NULL;
	struct disk_search search;

	if (!own || !own->slots.is_mirrored || data_claims_find(&data->claims, disk) ||
		disk_is_data(disk))
		return false;
	search = disk_search_mirror(&data->facts, install, own, false);
	return disk_search_suits(&search, disk) &&
	       mirror_get_health(data->context->env, &data->facts, own) ==
		       MIRROR_DEGRADED;
}

static bool is_for_os(const struct data *data, const struct fact_disk *disk)
{
	const struct role_os *os = &data->context->role->os;
	const struct fact_partition *root = NULL;

	IGNORE_RESULT(plan_find_os(&data->facts, os, &root, NULL));
	return (root && plan_belongs_to(&data->facts, disk,
				storage_disk_of(&data->facts, root))) ||
	       install_is_own(&data->facts, disk) || is_for_mirror(data, disk) ||
	       (disk_given_name(&os->install.mirror) &&
		       disk_has_name(&data->facts, &os->install.mirror, disk));
}

static bool matches_raw(const struct data *data, const struct fact_disk *disk)
{
	const struct role_os *os = &data->context->role->os;

	for (size_t i = 0; i < os->disk_count; i++)
		if (!os->disks[i].mount &&
			disk_matches(&data->facts, &os->disks[i].disk, disk))
			return true;
	return false;
}

/* The disk that is missing may only be slow or loose, so a rule replaces it only by a disk in the same bay. */
static bool is_taken(const void *context, const struct fact_disk *disk)
{
	const struct data *data = context;
	const struct data_claim *claim = data_claims_find(&data->claims, disk);

	if (is_for_os(data, disk) || is_in_fstab(data, disk))
		return true;
	if (disk_given_name(&data->entry->disk) ||
		(claim && strcmp(claim->mount, data->entry->mount) == 0))
		return false;
	return data->line ||
	       (claim && (*claim->mount == '/'
					 ? fstab_find(&data->fstab, claim->mount) != NULL
					 : matches_raw(data, disk)));
}

/* The end of the UUID is a hash of the machine and the mount point, by which a new OS finds the disk again. */
static int make_uuid(const struct data *data, char ret[37], struct err *err)
{
	struct strlist lines CLEANUP(strlist_done) = STRLIST_INIT;
	char hex[65];

	strlist_add(&lines, data->entry->mount);
	TRY(contents_hash(&data->facts, &lines, hex, err));
	TRY(random_uuid(ret, err));
	memcpy(ret + 24, hex, 12);
	return 0;
}

/* A disk whose formatting was interrupted, and that nobody has used since. */
static const struct fact_disk *find_unfinished(const struct data *data)
{
	for (size_t i = 0; i < data->facts.disk_count; i++) {
		const struct fact_disk *disk = &data->facts.disks[i];
		const struct data_claim *claim = data_claims_find(&data->claims, disk);

		if (claim && strcmp(claim->state, "new") == 0 &&
			strcmp(claim->mount, data->entry->mount) == 0 &&
			strcmp(claim->disk, data_claim_of(disk, "", "", "").disk) == 0 &&
			disk_matches(&data->facts, &data->entry->disk, disk) &&
			!(data->line && strstr(data->line->spec, claim->uuid)) &&
			(disk->partition_count
					? strcmp(disk->partitions->uuid, claim->uuid) == 0
					: !*disk->signatures && !*disk->table))
			return disk;
	}
	return NULL;
}

/* The disk that an earlier OS has formatted for this entry. A named one may come from another mainboard or mount point. */
static int find_earlier(const struct data *data, const char *uuid,
	const struct fact_disk **ret, struct err *err)
{
	const struct role_disk *rule = &data->entry->disk;
	struct strlist names CLEANUP(strlist_done) = STRLIST_INIT;

	for (size_t i = 0; i < data->facts.disk_count; i++) {
		const struct fact_disk *disk = &data->facts.disks[i];

		if (!disk_is_data(disk) || !disk_matches(&data->facts, rule, disk) ||
			is_taken(data, disk) ||
			!(disk_given_name(rule) ||
				str_has_suffix(disk->partitions->uuid, uuid + 24)) ||
			disk_find_approval(
				&data->facts, &data->context->role->os.install, disk))
			continue;
		if (*ret)
			return err_set(err, E_INSTALL,
				"%s and %s were both formatted for '%s'; name one in os.disks",
				(*ret)->path, disk->path, data->entry->mount);
		*ret = disk;
	}
	if (*ret && data->context->role->cluster.action == ROLE_CLUSTER_BOOTSTRAP &&
		!data->context->role->cluster.recover.id && !data->context->ran_before &&
		strcmp(data->entry->mount, "/var/lib/etcd") == 0)
		return disk_ask_approval(&data->facts, *ret,
			"may have the etcd data of an earlier cluster, and this role creates a new one",
			err);
	if (*ret && data->context->ran_before && !data->line &&
		fs_list(data->context->env->target_fd, data->entry->mount, &names) == 0 &&
		names.count)
		return disk_ask_approval(&data->facts, *ret,
			PATH("would hide the files in '%s'. Move those elsewhere to use the disk's data. Otherwise the disk must be erased",
				data->entry->mount),
			err);
	return 0;
}

static int format_new(struct data *data, const struct fact_disk **disk, const char *uuid,
	struct data_claim *ret, struct err *err)
{
	struct step_context *context = data->context;
	const struct role_install *install = &context->role->os.install;
	const struct role_data_disk *entry = data->entry;
	const struct str_path purpose = str_path("os.disks for '%s'", entry->mount);
	struct disk_search search = {&data->facts, install, &entry->disk, purpose.text,
		.is_taken = is_taken, .context = data};
	const bool is_unfinished = *disk;

	if (!is_unfinished && disk_search_run(&search, disk, err) < 0) {
		if (!context->ran_before)
			report_used_disk(
				context->report, &data->facts, install, search.used);
		return err->code;
	}
	if (!is_unfinished && !disk_given_name(&entry->disk))
		TRY(data_claims_check_unparsed(&data->claims, *disk, err));
	if (context->is_stale)
		return err_set(err, E_INSTALL,
			"formatting a disk needs a role from the boot server");
	if (!*data_find_mkfs(context->env, type_of(entry)).text)
		return err_set(err, E_INSTALL,
			"the OS has no mkfs.%s for '%s'; add %s to its image",
			type_of(entry), entry->mount,
			entry->filesystem == ROLE_FILESYSTEM_XFS ? "xfsprogs"
								 : "e2fsprogs");
	if (!is_unfinished && strcmp((*disk)->content, FACT_CONTENT_BLANK) != 0)
		TRY(install_erase(context->env, &data->facts, install, *disk, err));
	*ret = data_claim_of(*disk, "new",
		is_unfinished ? data_claims_find(&data->claims, *disk)->uuid : uuid,
		entry->mount);
	TRY(data_claims_put(context->env, &data->claims, ret, err));
	if (data_format(context->env, ret, (*disk)->path, type_of(entry), err) < 0)
		return err_wrap(err, "set up %s for '%s' of os.disks", (*disk)->path,
			entry->mount);
	return 0;
}

static bool is_done(const struct data *data, const struct fact_disk *disk)
{
	const struct data_claim *claim =
		disk ? data_claims_find(&data->claims, disk) : NULL;

	return claim && strcmp(claim->state, "used") == 0 &&
	       env_is_mounted(data->context->env, data->entry->mount);
}

static int check_filesystem(
	struct data *data, const struct fact_partition *partition, struct err *err)
{
	struct env *env = data->context->env;

	if (!data->context->role->os.fsck || env_is_mounted(env, data->entry->mount) ||
		!root_needs_check(env, partition))
		return 0;
	TRY(root_kit_copy(env, err));
	data->is_damaged = root_check_filesystem(env, partition, err) < 0;
	root_kit_remove(env);
	return data->is_damaged ? err->code : 0;
}

static int set_up(struct data *data, const struct role_data_disk *entry, struct err *err)
{
	struct env *env = data->context->env;
	const struct fact_disk *listed = NULL, *disk = NULL;
	const char *type = type_of(entry);
	struct data_claim claim = {.state = ""};
	char uuid[37];

	TRY(survey(data->context, data, err));
	TRY(select_entry(data, entry, &listed, err));
	if (is_done(data, listed))
		return 0;
	TRY(make_uuid(data, uuid, err));
	if (!listed && !find_unfinished(data))
		TRY(find_earlier(data, uuid, &disk, err));
	disk = listed ? listed : disk;
	if (disk) {
		const struct data_claim *old = data_claims_find(&data->claims, disk);

		TRY(check_filesystem(data, disk->partitions, err));
		type = disk->partitions->type;
		claim = data_claim_of(disk, listed && old ? old->state : "used",
			disk->partitions->uuid, entry->mount);
	} else {
		disk = find_unfinished(data);
		TRY(format_new(data, &disk, uuid, &claim, err));
	}
	if (!listed)
		TRY(data_write_fstab(env, &claim, type, err));
	TRY(data_mount(env, &claim, disk->path, type, err));
	(void)str_copy(claim.state, sizeof(claim.state), "used");
	return data_claims_put(env, &data->claims, &claim, err);
}

static bool is_raw(const struct data *data, const struct fact_disk *disk)
{
	const struct data_claim *claim = data_claims_find(&data->claims, disk);

	return matches_raw(data, disk) && !is_for_os(data, disk) &&
	       !is_in_fstab(data, disk) &&
	       !(claim && fstab_find(&data->fstab, claim->mount));
}

static bool must_erase(const struct data *data, const struct fact_disk *disk)
{
	return !data->context->is_stale && !disk->has_kept &&
	       (disk_is_begun(disk) || disk_find_approval(&data->facts,
					       &data->context->role->os.install, disk));
}

static void check_raw(
	const struct data *data, const struct fact_disk *disk, struct step_report *ret)
{
	struct err hint = ERR_INIT;

	if (must_erase(data, disk) || !data_claims_find(&data->claims, disk))
		strlist_printf(&ret->changes, "%s %s as a raw disk",
			must_erase(data, disk) ? "erase" : "reserve", disk->path);
	else if (!disk_is_blank(disk) &&
		 disk_ask_approval(&data->facts, disk, "is raw and has data, which stays",
			 &hint) < 0)
		log_event(LOG_LEVEL_NOTICE, "disks", "found", "%s", hint.text);
}

static void warn_of_differences(
	const struct data *data, const struct fact_disk *disk, struct strlist *ret)
{
	const struct role_data_disk *entry = data->entry;

	if (strcmp(disk->partitions->type, type_of(entry)) != 0 ||
		!disk_matches(&data->facts, &entry->disk, disk))
		strlist_printf(ret,
			"'%s' stays on %s, as %s, although os.disks now asks for something else; see how-to/data-disks.md",
			entry->mount, disk->path, disk->partitions->type);
}

static int disks_check(struct step_context *context, const struct step *step UNUSED,
	struct step_report *ret, struct err *err)
{
	struct data data CLEANUP(data_done) = {.entry = NULL};
	const struct role_os *os = &context->role->os;
	const bool has_tried = context->put_off.code;

	if (!context->env->initramfs)
		return OOM_IF(
			strlist_add(&ret->warnings,
				"os.disks is applied only by a netboot, not in a running OS") <
				0,
			err);
	if (has_tried)
		strlist_add(&ret->warnings, context->put_off.text);
	context->put_off.code = 0;
	TRY(survey(context, &data, err));
	for (const struct role_data_disk *entry = os->disks;
		entry < os->disks + os->disk_count; entry++) {
		const struct fact_disk *disk = NULL;

		if (!entry->mount)
			continue;
		TRY(select_entry(&data, entry, &disk, err));
		if (disk && is_done(&data, disk))
			warn_of_differences(&data, disk, &ret->warnings);
		else if (!has_tried)
			strlist_printf(
				&ret->changes, "set up the disk for '%s'", entry->mount);
	}
	for (size_t i = 0; i < data.facts.disk_count; i++)
		if (is_raw(&data, &data.facts.disks[i]))
			check_raw(&data, &data.facts.disks[i], ret);
	return 0;
}

/* A rule that misses the disk with the data would format a spare one. */
static void await_controllers(struct env *env, const struct wait *wait)
{
	char controller[PROBE_CONTROLLER_SIZE];

	while (env->now_ms() < wait->end_ms &&
		(probe_starting_controller(env, controller) ||
			(env->now_ms() < QUIET_MS &&
				fs_exists(env->run_fd, "sys/class/scsi_host/host0"))))
		env_wait(env, 500, wait);
}

static int disks_apply(
	struct step_context *context, const struct step *step UNUSED, struct err *err)
{
	struct data data CLEANUP(data_done) = {.context = context};
	const struct role_os *os = &context->role->os;
	struct env *env = context->env;
	const struct wait wait = {.what = "the data disks",
		.since_ms = env->now_ms(),
		.end = "decides by those that are here",
		.end_ms = env->now_ms() + MISSING_MS};

	await_controllers(env, &wait);
	for (const struct role_data_disk *entry = os->disks;
		entry < os->disks + os->disk_count; entry++) {
		int rc = 0;

		data.is_damaged = false;
		while (entry->mount && (rc = set_up(&data, entry, err)) == -E_ROOT &&
			!data.is_damaged && env->now_ms() < wait.end_ms)
			env_wait(env, 2000, &wait);
		if (rc == 0)
			continue;
		if (!data.line || !fstab_has_option(data.line, DISK_FSTAB_OPTION))
			return rc;
		(void)err_wrap(err, "the disk for '%s' %s", entry->mount,
			data.is_damaged ? "cannot be used" : "is missing");
		if (data_is_essential(entry->mount))
			return rc;
		context->put_off = *err;
	}
	TRY(survey(context, &data, err));
	for (size_t i = 0; i < data.facts.disk_count; i++) {
		const struct fact_disk *disk = &data.facts.disks[i];
		const struct data_claim claim = data_claim_of(disk, "raw", "-", "-");

		if (!is_raw(&data, disk))
			continue;
		TRY(data_claims_put(env, &data.claims, &claim, err));
		if (must_erase(&data, disk))
			TRY(install_erase(env, &data.facts, &os->install, disk, err));
	}
	return 0;
}

const struct step_ops step_disks_ops = {.name = "disks",
	.writes_target = true,
	.check = disks_check,
	.apply = disks_apply};
