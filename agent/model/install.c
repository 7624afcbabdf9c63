/* SPDX-License-Identifier: MIT */
#include "model/install.h"

#include <fnmatch.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "crypto/verify.h"
#include "model/disk/disk_search.h"
#include "model/install_contents.h"
#include "model/disk/slots.h"
#include "model/storage.h"

/* The type of the partition in which GRUB keeps its code, and writes it anew at each update. */
#define TYPE_OF_BIOS_BOOT "21686148-6449-6e6f-744e-656564454649"

/* So begin the system UUIDs that many mainboards have: firmware's defaults, in both orders of bytes
 * (SMBIOS 3.8, 7.2.1), and Dell's for a board without a service tag. */
static const char *const common_uuids[] = {"03000200-0400-", "00020003-0004-",
	"03020100-0504-", "00010203-0405-", "12345678-1234-", "78563412-3412-",
	"4c4c4544-0000-", "44454c4c-0000-"};

/* What the GUID of a disk says. */
struct mark {
	bool is_own;    /* this machine has written it */
	bool is_intact; /* and the disk has nothing but what was written then */
	unsigned int generation, root; /* generation 0: the GUID is no mark */
};

/* Sizes and labels are left out: an OS changes them without adding anything. The disk's names are
 * in it, because a copy on another disk may be somebody's backup. Only its content shows that a
 * partition which was empty has got data without a signature. */
int install_make_guid(const struct facts *facts, const struct fact_disk *written,
	unsigned int generation, unsigned int root, char ret[GPT_GUID_SIZE],
	struct err *err)
{
	struct strlist lines CLEANUP(strlist_done) = STRLIST_INIT;
	char machine[65], layout[65];

	TRY(contents_hash(facts, &lines, machine, err));
	strlist_printf(&lines, "%s %s", written->wwn, written->serial);
	for (size_t i = 0; i < written->partition_count; i++) {
		const struct fact_partition *part = &written->partitions[i];
		bool is_code = strcmp(part->part_type, TYPE_OF_BIOS_BOOT) == 0;

		/* An update replaces the file system of a slot. */
		if (written->slots.format &&
			(part->number == SLOT_A || part->number == SLOT_B))
			continue;
		strlist_printf(&lines, "%u %s %s %s%s %u", part->number, part->partuuid,
			part->type, part->uuid, is_code ? "" : part->content,
			part->devices);
	}
	TRY(contents_hash(facts, &lines, layout, err));
	(void)snprintf(ret, GPT_GUID_SIZE, "%.8s-%04x-8%03x-b007-%.12s", machine,
		generation, root, layout);
	return 0;
}

static struct mark read_mark(const struct facts *facts, const struct fact_disk *disk)
{
	struct mark mark = {.generation = 0};
	char guid[GPT_GUID_SIZE], more;

	if (sscanf(disk->table, "%*8x-%4x-8%3x-b007-%c", &mark.generation, &mark.root,
		    &more) != 3)
		return (struct mark){.generation = 0};
	if (install_make_guid(facts, disk, mark.generation, mark.root, guid, NULL) < 0)
		return mark;
	mark.is_own = strncmp(guid, disk->table, 8) == 0;
	mark.is_intact = strcmp(guid, disk->table) == 0 && !disk->signatures[0];
	/* What was added within LVM or LUKS does not show in the partitions. A hash tree
	 * holds no data. */
	for (size_t i = 0; i < disk->partition_count; i++)
		mark.is_intact &= !storage_member_name(disk->partitions[i].type) ||
				  strcmp(disk->partitions[i].type, "DM_verity_hash") == 0;
	return mark;
}

unsigned int install_generation_of(const char *guid)
{
	return strchr(guid, '-') ? (unsigned int)strtoul(strchr(guid, '-') + 1, NULL, 16)
				 : 0;
}

bool install_is_own(const struct facts *facts, const struct fact_disk *disk)
{
	return read_mark(facts, disk).is_own;
}

bool install_is_path(const struct fact_disk *disk, const struct fact_disk *other)
{
	return disk == other || storage_is_same_disk(disk, other) ||
	       (disk_is_path_of_map(other) &&
		       strcmp(other->partitions->holder, disk->path) == 0);
}

bool install_is_made_of(const struct fact_disk *other, const struct fact_partition *part)
{
	size_t len = strcspn(part->group, " ");

	if (storage_is_lv(other))
		return len && strncmp(other->name, part->group, len) == 0 &&
		       other->name[len] == '/';
	return part->holder[0] && strcmp(other->path, part->holder) == 0;
}

bool install_names_disk(const struct role_install *install)
{
	return disk_given_name(&install->disk);
}

bool install_keeps(const struct role_install *install, const struct fact_partition *part)
{
	for (size_t i = 0; i < install->keep_partitions.count; i++) {
		const char *pattern = install->keep_partitions.items[i];

		if ((part->partlabel[0] && fnmatch(pattern, part->partlabel, 0) == 0) ||
			(part->label[0] && fnmatch(pattern, part->label, 0) == 0))
			return true;
	}
	return false;
}

/* The mark of the disk as if the partitions that the role keeps were not there. */
static struct mark read_mark_without_kept(const struct facts *facts,
	const struct role_install *install, const struct fact_disk *disk)
{
	struct fact_disk rest = *disk;
	struct mark mark;
	int rc = 0;

	rest.partitions = NULL;
	rest.partition_count = 0;
	for (size_t i = 0; i < disk->partition_count && rc == 0; i++)
		if (!install_keeps(install, &disk->partitions[i]))
			rc = array_append(&rest.partitions, &rest.partition_count,
				&disk->partitions[i], sizeof(*rest.partitions));
	mark = read_mark(facts, rc < 0 ? disk : &rest);
	free(rest.partitions);
	return mark;
}

/* A rule leaves a disk to os.disks if it can take one that no entry there prefers. */
static bool is_for_other_use(const struct facts *facts,
	const struct role_install *install, const struct fact_disk *disk)
{
	if (disk_given_name(&install->mirror) &&
		disk_has_name(facts, &install->mirror, disk))
		return true;
	for (size_t d = 0; d < facts->disk_count && install->data_disk_count; d++) {
		const struct fact_disk *other = &facts->disks[d];

		if (disk_is_reserved(facts, install, disk, other) &&
			!disk_is_reserved(facts, install, other, disk) &&
			disk_matches(facts, &install->disk, other))
			return true;
	}
	return disk_is_reserved(facts, install, disk, NULL);
}

/* An installation that was cut off while it cleared the disk has changed the list itself. */
static bool is_given_up(const struct role_install *install, const struct fact_disk *disk,
	const struct contents *contents)
{
	return install->destroy && (strcmp(install->destroy, contents->hash) == 0 ||
					   strcmp(install->destroy, disk->given_up) == 0);
}

/* True for a disk that another mainboard has installed, and that is kept until its root is mounted.
 * Only its control plane record can tell whether it is this machine's. */
static bool is_inherited(const struct facts *facts, const struct role_install *install,
	const struct fact_disk *disk, char ret_hash[INSTALL_HASH_SIZE])
{
	struct contents contents CLEANUP(contents_done) = {.shared = NULL};
	const struct mark mark = read_mark(facts, disk);

	return install->inherits && !mark.is_own &&
	       mark.generation >= install->generation && !disk_find_obstacle(disk) &&
	       contents_read(facts, disk, &contents, NULL) == 0 && !contents.shared &&
	       !is_given_up(install, disk, &contents) &&
	       !disk_find_approval(facts, install, disk) &&
	       str_copy(ret_hash, INSTALL_HASH_SIZE, contents.hash);
}

/* How much speaks for a disk. No blank one is taken beside one that was installed before, or
 * a machine would install itself onto each of its disks in turn. */
enum rank {
	RANK_NONE,
	RANK_USED, /* fits the rule but for what is on it */
	RANK_BLANK,
	RANK_UNREADABLE, /* it may be the one that was installed */
	RANK_FOREIGN,    /* installed by another machine, or with another mainboard */
	RANK_GIVEN_UP,
	RANK_BEGUN,
	RANK_NAMED,
	RANK_OWN
};

/* Either half stands for the whole mirror. The named half may be gone, unless the name is that of another installation. */
static bool is_named(const struct facts *facts, const struct role_install *install,
	const struct fact_disk *disk)
{
	bool has_survived = disk->slots.is_mirrored && install_is_own(facts, disk);

	for (size_t d = 0; d < facts->disk_count; d++) {
		if (!disk_has_name(facts, &install->disk, &facts->disks[d]))
			continue;
		if (slots_is_half(disk, &facts->disks[d]))
			return true;
		has_survived = has_survived && !install_is_own(facts, &facts->disks[d]);
	}
	return has_survived;
}

static enum rank rank_disk(const struct facts *facts, const struct role_install *install,
	const struct fact_disk *disk)
{
	struct contents contents CLEANUP(contents_done) = {.shared = NULL};
	struct mark mark;

	if (!disk_is_candidate(facts, disk))
		return RANK_NONE;
	mark = read_mark(facts, disk);
	if (slots_primary(facts, disk) != disk)
		return RANK_NONE;
	if (install_names_disk(install) && !is_named(facts, install, disk))
		return RANK_NONE;
	if (mark.is_own && !disk_is_medium(disk))
		return RANK_OWN;
	if (install_names_disk(install))
		return RANK_NAMED;
	if (disk_find_obstacle(disk) == disk_unreadable && disk->size_bytes >> 30 &&
		strcmp(disk->kind, "san") != 0 && strcmp(disk->kind, "mmc") != 0)
		return RANK_UNREADABLE;
	if (!disk_fits_rule(&install->disk, disk) ||
		(!mark.generation && is_for_other_use(facts, install, disk)))
		return RANK_NONE;
	if (disk_is_blank(disk) && disk->size_bytes < facts->image_bytes)
		return RANK_NONE;
	if (disk_is_blank(disk))
		return disk_is_begun(disk) ? RANK_BEGUN : RANK_BLANK;
	if (install->destroy && contents_read(facts, disk, &contents, NULL) == 0 &&
		is_given_up(install, disk, &contents))
		return RANK_GIVEN_UP;
	if (disk_find_approval(facts, install, disk))
		return mark.generation ? RANK_GIVEN_UP : RANK_BLANK;
	return mark.generation ? RANK_FOREIGN : RANK_USED;
}

/* The disk for which most speaks, and one for which as much does. */
struct best {
	const struct fact_disk *disk, *rival;
	enum rank rank,
		picked; /* `pick` and `onTie` decide only among disks of the latter */
};

/* A mirror needs two disks, so a tie is expected. The search for the second one reports any that remains. */
static void note_tie(const struct role_install *install, const struct fact_disk *disk,
	struct best *best)
{
	if (best->rank != best->picked ||
		(install->disk.on_tie == ROLE_TIE_WAIT &&
			(!install->mirror.present ||
				disk_given_name(&install->mirror))) ||
		disk->size_bytes != best->disk->size_bytes)
		best->rival = disk;
	else if (disk_is_before(disk, best->disk))
		best->disk = disk;
}

static struct best pick_among(
	const struct facts *facts, const struct role_install *install, enum rank picked)
{
	struct best best = {NULL, NULL, RANK_NONE, picked};

	for (size_t d = 0; d < facts->disk_count; d++) {
		const struct fact_disk *disk = &facts->disks[d];
		enum rank rank = rank_disk(facts, install, disk);

		if (rank == RANK_NONE || rank < best.rank)
			continue;
		if (rank == best.rank &&
			(rank != picked || install->disk.pick == ROLE_PICK_ONLY ||
				disk->size_bytes == best.disk->size_bytes))
			note_tie(install, disk, &best);
		else if (rank > best.rank ||
			 (install->disk.pick == ROLE_PICK_SMALLEST) ==
				 (disk->size_bytes < best.disk->size_bytes))
			best = (struct best){disk, NULL, rank, picked};
	}
	return best;
}

static struct best find_best(
	const struct facts *facts, const struct role_install *install)
{
	return pick_among(facts, install, RANK_BLANK);
}

const struct fact_disk *install_propose(
	const struct facts *facts, const struct role_install *install)
{
	struct best best = find_best(facts, install);

	if (best.rank == RANK_USED)
		best = pick_among(facts, install, RANK_USED);
	return best.rival ? NULL : best.disk;
}

bool install_offer_used(const struct facts *facts, const struct fact_disk *disk,
	struct install_offer *ret)
{
	return disk && !disk_is_blank(disk) && !read_mark(facts, disk).generation &&
	       !disk_is_data(disk) && install_describe(facts, disk, ret) &&
	       !*ret->obstacle;
}

const struct fact_disk *install_find_own(const struct facts *facts,
	const struct role_install *install, unsigned int *ret_root)
{
	struct best best = find_best(facts, install);
	struct mark mark = {.is_own = false};
	char hash[INSTALL_HASH_SIZE];

	if (best.disk && !best.rival) {
		mark = read_mark(facts, best.disk);
		mark.is_own |= is_inherited(facts, install, best.disk, hash);
	}
	*ret_root = mark.root % INSTALL_TWIN;
	return mark.is_own ? best.disk : NULL;
}

bool install_is_guess(const struct facts *facts, const struct role_install *install)
{
	return find_best(facts, install).rank == RANK_BLANK;
}

static int refuse_absent(
	const struct facts *facts, const struct role_install *install, struct err *err)
{
	struct buf unclaimed CLEANUP(buf_done) = BUF_INIT;
	const char *name = disk_given_name(&install->disk);

	TRY(OOM_IF(facts_add_unclaimed(facts, "storage", &unclaimed) < 0, err));
	return err_set(err, E_ROOT,
		"no disk here %s%s; %s%sname one of this machine's in os.install.disk",
		name ? "is "
		: facts->image_bytes
			? PATH("fits the rule and has the %llu MiB that the image needs",
				  ((unsigned long long)(facts->image_bytes - 1) >> 20) +
					  1)
			: "fits the rule",
		name ? name : "", buf_text(&unclaimed), unclaimed.len ? "; or " : "");
}

static int refuse_several(
	const struct facts *facts, const struct best *best, struct err *err)
{
	static const char *const verdicts[] = {
		[RANK_USED] =
			"are not blank, nor is any other that fits; back up what you need, then set os.install.destroy to the hash of the one that may be destroyed",
		[RANK_BLANK] =
			"are both blank, and the rule fits both; name one in os.install.disk, or add `pick: smallest, onTie: first` there",
		[RANK_UNREADABLE] = "cannot be read; name a disk in os.install.disk",
		[RANK_FOREIGN] =
			"were installed by other machines; name a disk in os.install.disk",
		[RANK_GIVEN_UP] = "have the same hash; name one in os.install.disk",
		[RANK_BEGUN] =
			"both have a part of an image; name one in os.install.disk",
		[RANK_OWN] =
			"both say that this machine has installed them; name its own in os.install.disk",
		[RANK_NAMED] =
			"both have the name in os.install.disk; name one by another key"};
	char first[160], second[160];

	disk_describe(facts, best->disk, first, sizeof(first));
	disk_describe(facts, best->rival, second, sizeof(second));
	return err_set(
		err, E_INSTALL, "%s and %s %s", first, second, verdicts[best->rank]);
}

/* A machine whose disk is out of sight for one boot must not get a second OS. Nor must one get
 * its OS onto a spare disk because the hash of the one that was meant has changed. */
static int check_guess(const struct facts *facts, const struct role_install *install,
	const char *blank, struct err *err)
{
	struct buf doubt CLEANUP(buf_done) = BUF_INIT;
	char name[160];

	TRY(OOM_IF(facts_add_unclaimed(facts, "storage", &doubt) < 0, err));
	if (doubt.len)
		return err_set(err, E_INSTALL,
			"a rule must see all disks, and %s; or name %s in os.install.disk",
			buf_text(&doubt), blank);
	for (size_t d = 0; d < facts->disk_count && install->destroy; d++) {
		if (rank_disk(facts, install, &facts->disks[d]) != RANK_USED)
			continue;
		disk_describe(facts, &facts->disks[d], name, sizeof(name));
		return err_set(err, E_INSTALL,
			"%s is blank, but os.install.destroy may be an earlier hash of %s; name the right one in os.install.disk",
			blank, name);
	}
	return 0;
}

bool install_uuid_is_unique(const char *uuid)
{
	return *uuid && !str_has_any_prefix(uuid, common_uuids, ARRAY_LEN(common_uuids));
}

/* Why a disk that is not blank needs its hash; NULL when the raised generation is enough. One number
 * in the defaults of a cluster document must not take the data of all members of etcd. */
static const char *why_by_hash(
	const struct facts *facts, const struct role *role, const struct mark *mark)
{
	if (!mark->generation)
		return "is not blank";
	if (!mark->is_own)
		return "was installed by another machine or mainboard (to keep its OS, replace os.install by os.root)";
	if (!mark->is_intact)
		return "may have more than was installed on it, or be a copy";
	/* A mainboard without a UUID mostly has a serial like "Default string". */
	if (!install_uuid_is_unique(facts->uuid))
		return "may be another machine's, because this one has no system UUID of its own";
	return role->cluster.role == ROLE_NODE_CONTROL_PLANE
		       ? "may have the etcd data of a control plane"
		       : NULL;
}

/* The operator must see a mistyped name before approving. */
static int describe_kept(const struct role_install *install,
	const struct install_choice *choice, struct str_path *ret, struct err *err)
{
	char kept[64] = "", lost[96] = "";

	for (size_t i = 0; i < choice->disk->partition_count; i++) {
		const struct fact_partition *part = &choice->disk->partitions[i];
		const char *name = *part->partlabel ? part->partlabel : part->label;
		const bool is_kept = install_keeps(install, part);

		if (is_kept &&
			(strlen(choice->disk->table) != GPT_GUID_SIZE - 1 ||
				(choice->disk->slots.format && part->number <= SLOT_VAR)))
			return err_set(err, E_INSTALL,
				"os.install.keepPartitions matches '%s', but only partitions that follow the OS on a GPT disk can be kept",
				name);
		if (*name)
			str_add_item(is_kept ? kept : lost,
				is_kept ? sizeof(kept) : sizeof(lost), "'%s'", name);
	}
	*ret = str_path(" (keepPartitions keeps %s%s%s)", *kept ? kept : "NOTHING",
		*lost ? ", and does not match " : "", lost);
	return 0;
}

static int judge(const struct facts *facts, const struct role *role,
	struct install_choice *choice, struct err *err)
{
	struct contents contents CLEANUP(contents_done) = {.shared = NULL};
	const struct mark mark =
		read_mark_without_kept(facts, &role->os.install, choice->disk);
	const char *why = disk_find_obstacle(choice->disk),
		   *given = role->os.install.destroy;
	struct str_path kept = {.text = ""};

	choice->is_inherited = is_inherited(
		facts, &role->os.install, choice->disk, choice->inherited_hash);
	choice->generation = mark.is_own || choice->is_inherited ? mark.generation : 0;
	if (choice->generation >= role->os.install.generation)
		return 0;
	if (why)
		return err_set(err, E_INSTALL,
			"%s %s; name another one in os.install.disk", choice->name, why);
	TRY(contents_read(facts, choice->disk, &contents, err));
	if (contents.shared)
		return err_set(err, E_INSTALL,
			"%s has shared storage on %s, which other machines may be using; name another disk in os.install.disk, or, once none does, back up what you need and run `wipefs -a --backup` on this one in an OS",
			choice->name, contents.shared);
	(void)str_copy(choice->hash, sizeof(choice->hash), contents.hash);
	choice->action = disk_is_blank(choice->disk) ? INSTALL_WRITE : INSTALL_DESTROY;
	if (role->os.install.keep_partitions.count)
		TRY(describe_kept(&role->os.install, choice, &kept, err));
	why = why_by_hash(facts, role, &mark);
	choice->approval =
		is_given_up(&role->os.install, choice->disk, &contents)
			? given
			: disk_find_approval(facts, &role->os.install, choice->disk);
	if (disk_is_blank(choice->disk) || !why || choice->approval)
		return 0;
	return err_set(err, E_INSTALL,
		"%s %s%s; back up what you need, then set os.install.destroy: '%s' to destroy all that is on it%s: %s",
		choice->name, why,
		given ? ", and the role's hash is of something else" : "", contents.hash,
		kept.text, contents.summary);
}

/* A half that survived would count as the installed OS, so an installation erases every half of an old mirror. */
static int choose_mirror(const struct facts *facts, const struct role_install *install,
	struct install_choice *choice, struct err *err)
{
	struct disk_search search =
		disk_search_mirror(facts, install, choice->disk, true);

	for (size_t d = 0; d < facts->disk_count; d++) {
		const struct fact_disk *half = &facts->disks[d];

		if (half != choice->disk && slots_is_half(choice->disk, half) &&
			!disk_find_approval(facts, install, half))
			return disk_ask_approval(
				facts, half, "is the other half of the old mirror", err);
	}
	return install->mirror.present ? disk_search_run(&search, &choice->mirror, err)
				       : 0;
}

bool install_replaces(const struct install_choice *choice, const struct fact_disk *other)
{
	return other != choice->disk && !disk_is_blank(other) &&
	       (other == choice->mirror || slots_is_half(choice->disk, other));
}

int install_choose(const struct facts *facts, const struct role *role,
	struct install_choice *ret, struct err *err)
{
	struct best best = find_best(facts, &role->os.install);
	struct install_choice choice = {.disk = best.disk, .action = INSTALL_KEEP};

	if (!best.disk)
		return refuse_absent(facts, &role->os.install, err);
	if (best.rival && best.rank == RANK_USED && role->os.install.mirror.present)
		return err_set(err, E_INSTALL,
			"no disk for the mirror is blank; back up what you need, then add the hashes of two disks to os.erase");
	if (best.rival)
		return refuse_several(facts, &best, err);
	disk_describe(facts, best.disk, choice.name, sizeof(choice.name));
	if (best.rank == RANK_BLANK)
		TRY(check_guess(facts, &role->os.install, choice.name, err));
	TRY(judge(facts, role, &choice, err));
	if (choice.action != INSTALL_KEEP)
		TRY(choose_mirror(facts, &role->os.install, &choice, err));
	*ret = choice;
	return 0;
}

static const char *find_firmware_raid(const struct fact_disk *disk)
{
	const char *type = disk->partition_count ? disk->partitions->type : "";

	if (strcmp(type, "isw_raid_member") == 0)
		return "an Intel VROC or RST";
	return strcmp(type, "ddf_raid_member") == 0 ? "a DDF" : NULL;
}

static void list_disk(
	const struct facts *facts, const struct fact_disk *disk, struct strlist *ret)
{
	struct contents contents CLEANUP(contents_done) = {.shared = NULL};
	const char *obstacle = disk_find_obstacle(disk);
	char name[160];

	disk_describe(facts, disk, name, sizeof(name));
	if (obstacle)
		strlist_printf(ret, "%s %s", name, obstacle);
	else if (disk_is_blank(disk))
		strlist_printf(ret, "%s is blank: kind=%s wwn=%s byPath=%s%s%s", name,
			disk->kind, disk->wwn, disk->by_path,
			disk->model[0] ? " model=" : "", disk->model);
	else if (contents_read(facts, disk, &contents, NULL) == 0)
		strlist_printf(ret,
			contents.shared ? "%s is shared%.0s:" : "%s has the hash '%s':",
			name, contents.hash);
	for (size_t i = 0; i < contents.lines.count; i++)
		strlist_printf(ret, "  %s", contents.lines.items[i]);
	if (!contents.shared && strstr(contents.summary, "VMFS") &&
		!strstr(disk->by_path, "-ata-") && strcmp(disk->kind, "nvme") != 0)
		strlist_add(ret,
			"  warning: the agent cannot tell whether this controller shares the datastore with other hosts; make sure that none uses it");
	if (find_firmware_raid(disk))
		strlist_printf(ret,
			"  warning: this disk is part of %s array, such as half of a mirror. The OS will not be mirrored: back up what you need, then delete the array in the firmware setup",
			find_firmware_raid(disk));
}

void install_list(const struct facts *facts, const struct role_install *install,
	bool with_blank, struct strlist *ret)
{
	struct best best = find_best(facts, install);

	for (size_t d = 0; d < facts->disk_count; d++) {
		const struct fact_disk *disk = &facts->disks[d];

		if (disk_is_candidate(facts, disk) &&
			((with_blank && disk_is_blank(disk)) ||
				(best.disk && slots_is_half(best.disk, disk)) ||
				rank_disk(facts, install, disk) == best.rank))
			list_disk(facts, disk, ret);
	}
}

bool install_describe(const struct facts *facts, const struct fact_disk *disk,
	struct install_offer *ret)
{
	struct contents contents CLEANUP(contents_done) = {.shared = NULL};
	const struct mark mark = read_mark(facts, disk);

	if (!disk_is_candidate(facts, disk) ||
		(!disk_is_blank(disk) && contents_read(facts, disk, &contents, NULL) < 0))
		return false;
	*ret = (struct install_offer){.obstacle = disk_find_obstacle(disk),
		.generation = mark.is_own ? mark.generation : 0};
	ret->key = disk_find_key(facts, disk, &ret->id);
	if (!ret->obstacle)
		ret->obstacle = contents.shared || strcmp(disk->kind, "san") == 0
					? "may be shared with other machines"
				: *ret->id ? ""
					   : "has no name of its own";
	memcpy(ret->contents, contents.summary, sizeof(ret->contents));
	memcpy(ret->hash, contents.hash, sizeof(ret->hash));
	return true;
}
