/* SPDX-License-Identifier: MIT */
#include "model/install.h"

#include <fnmatch.h>
#include <stdio.h>
#include <string.h>

#include "crypto/verify.h"
#include "model/install_contents.h"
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

bool install_is_own(const struct facts *facts, const struct fact_disk *disk)
{
	return read_mark(facts, disk).is_own;
}

static bool is_path_of_map(const struct fact_disk *disk)
{
	return disk->partition_count &&
	       strcmp(disk->partitions->type, "mpath_member") == 0;
}

bool install_is_path(const struct fact_disk *disk, const struct fact_disk *other)
{
	return disk == other || storage_is_same_disk(disk, other) ||
	       (is_path_of_map(other) &&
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

static bool is_begun(const struct fact_disk *disk)
{
	return !disk->partition_count && strcmp(disk->content, FACT_CONTENT_BEGUN) == 0;
}

static bool is_blank(const struct fact_disk *disk)
{
	return is_begun(disk) ||
	       (!disk->partition_count && strcmp(disk->content, FACT_CONTENT_BLANK) == 0);
}

static const char unreadable[] = "cannot be read";

static bool is_medium(const struct fact_disk *disk)
{
	return disk->removable || strcmp(disk->kind, "usb") == 0;
}

/* The kernel keeps the partitions of a disk that has stopped answering. */
static bool is_silent(const struct fact_disk *disk)
{
	for (size_t i = 0; i < disk->partition_count; i++)
		if (disk->partitions[i].type[0])
			return false;
	return !disk->content[0] && !disk->table[0];
}

/* Why no role may have the disk written; NULL when one may. */
static const char *find_obstacle(const struct fact_disk *disk)
{
	if (is_medium(disk))
		return "is removable, on USB or a medium of the BMC";
	if (disk->read_only)
		return "is read-only";
	return is_silent(disk) ? unreadable : NULL;
}

/* A path that is down or on standby, to a disk that answers on another one. */
static bool is_dead_path(const struct facts *facts, const struct fact_disk *disk)
{
	for (size_t d = 0; d < facts->disk_count && disk->wwn[0] && is_silent(disk); d++)
		if (strcmp(facts->disks[d].wwn, disk->wwn) == 0 &&
			strcmp(facts->disks[d].serial, disk->serial) == 0 &&
			!is_silent(&facts->disks[d]))
			return true;
	return false;
}

/* True for one path of each disk: its multipath map, else the first. */
static bool is_candidate(const struct facts *facts, const struct fact_disk *disk)
{
	if (disk->id[0] || str_has_prefix(disk->path, "/dev/md") ||
		str_has_prefix(disk->path, "/dev/mapper/"))
		return str_has_prefix(disk->id, "dm-uuid-mpath-");
	for (const struct fact_disk *earlier = facts->disks; earlier < disk; earlier++)
		if (storage_is_same_disk(earlier, disk))
			return false;
	return !is_path_of_map(disk) && !is_dead_path(facts, disk);
}

/* The namespaces of an NVMe disk have one serial, as have the volumes of some RAID controllers. The
 * role takes no space in a name. */
static bool is_named_by(const struct facts *facts, const char *id)
{
	size_t count = 0;

	for (size_t d = 0; d < facts->disk_count; d++)
		count += storage_has_id(&facts->disks[d], id) &&
			 is_candidate(facts, &facts->disks[d]);
	return count == 1 && !strpbrk(id, " '");
}

/* Returns the key of os.install.disk that names this disk alone; *ret_id is "" if there is none. */
static const char *find_key(
	const struct facts *facts, const struct fact_disk *disk, const char **ret_id)
{
	*ret_id = is_named_by(facts, disk->serial) ? disk->serial
		  : is_named_by(facts, disk->wwn)  ? disk->wwn
						   : disk->by_path;
	return *ret_id == disk->serial ? "serial"
	       : *ret_id == disk->wwn  ? "wwn"
				       : "byPath";
}

/* With the key of the role that names it and no other. */
static void name_disk(
	const struct facts *facts, const struct fact_disk *disk, char *text, size_t size)
{
	bool is_small = disk->size_bytes >> 30 < 2;
	char key[144] = "without a name of its own";
	const char *id, *name = find_key(facts, disk, &id);

	if (*id)
		(void)snprintf(key, sizeof(key), "{%s: '%s'}", name, id);
	(void)snprintf(text, size, "disk %s (%llu %s, %s)", key,
		(unsigned long long)disk->size_bytes >> (is_small ? 20 : 30),
		is_small ? "MiB" : "GiB", disk->path);
}

bool install_names_disk(const struct role_install *install)
{
	return install->wwn || install->serial || install->by_path;
}

static const char *given_name(const struct role_install *install)
{
	return install->wwn      ? install->wwn
	       : install->serial ? install->serial
				 : install->by_path;
}

static bool has_name(const struct facts *facts, const struct role_install *install,
	const struct fact_disk *disk)
{
	if (!install->by_path)
		return storage_has_id(disk, given_name(install));
	for (size_t d = 0; d < facts->disk_count; d++)
		if (storage_has_by_path(&facts->disks[d], install->by_path) &&
			install_is_path(disk, &facts->disks[d]))
			return true;
	return false;
}

/* A disk of a SAN may be shown to many machines, all of which would find it blank. */
static bool fits_rule(const struct role_install *install, const struct fact_disk *disk)
{
	static const char *const kinds[] = {[ROLE_DISK_ANY] = "hdd ssd nvme",
		[ROLE_DISK_HDD] = "hdd",
		[ROLE_DISK_SSD] = "ssd nvme",
		[ROLE_DISK_NVME] = "nvme"};
	uint64_t gib = disk->size_bytes >> 30;

	return !find_obstacle(disk) && strstr(kinds[install->kind], disk->kind) &&
	       (!install->model ||
		       fnmatch(install->model, disk->model, FNM_CASEFOLD) == 0) &&
	       gib >= install->min_gib && (!install->max_gib || gib <= install->max_gib);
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
	       mark.generation >= install->generation && !find_obstacle(disk) &&
	       contents_read(facts, disk, &contents, NULL) == 0 && !contents.shared &&
	       !is_given_up(install, disk, &contents) &&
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

static enum rank rank_disk(const struct facts *facts, const struct role_install *install,
	const struct fact_disk *disk)
{
	struct contents contents CLEANUP(contents_done) = {.shared = NULL};
	struct mark mark;

	if (!is_candidate(facts, disk))
		return RANK_NONE;
	if (install_names_disk(install) && !has_name(facts, install, disk))
		return RANK_NONE;
	mark = read_mark(facts, disk);
	if (mark.is_own && !is_medium(disk))
		return RANK_OWN;
	if (install_names_disk(install))
		return RANK_NAMED;
	if (find_obstacle(disk) == unreadable && disk->size_bytes >> 30 &&
		strcmp(disk->kind, "san") != 0 && strcmp(disk->kind, "mmc") != 0)
		return RANK_UNREADABLE;
	if (!fits_rule(install, disk))
		return RANK_NONE;
	if (is_blank(disk) && disk->size_bytes < facts->image_bytes)
		return RANK_NONE;
	if (is_blank(disk))
		return is_begun(disk) ? RANK_BEGUN : RANK_BLANK;
	if (install->destroy && contents_read(facts, disk, &contents, NULL) == 0 &&
		is_given_up(install, disk, &contents))
		return RANK_GIVEN_UP;
	return mark.generation ? RANK_FOREIGN : RANK_USED;
}

/* The disk for which most speaks, and one for which as much does. */
struct best {
	const struct fact_disk *disk, *rival;
	enum rank rank,
		picked; /* `pick` and `onTie` decide only among disks of the latter */
};

/* Device names depend on the order of probing, so they do not decide. */
static void note_tie(const struct role_install *install, const struct fact_disk *disk,
	struct best *best)
{
	const int order = strverscmp(disk->by_path, best->disk->by_path);

	if (best->rank != best->picked || install->on_tie == ROLE_TIE_WAIT ||
		disk->size_bytes != best->disk->size_bytes)
		best->rival = disk;
	else if ((order ? order : strcmp(disk->serial, best->disk->serial)) < 0)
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
			(rank != picked || install->pick == ROLE_PICK_ONLY ||
				disk->size_bytes == best.disk->size_bytes))
			note_tie(install, disk, &best);
		else if (rank > best.rank ||
			 (install->pick == ROLE_PICK_SMALLEST) ==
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

bool install_propose(const struct facts *facts, const struct role_install *install,
	struct install_offer *ret)
{
	const struct best best = pick_among(facts, install, RANK_USED);

	return best.disk && !best.rival && !is_blank(best.disk) &&
	       !read_mark(facts, best.disk).generation &&
	       install_describe(facts, best.disk, ret) && !*ret->obstacle;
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
	const char *name = given_name(install);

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

	name_disk(facts, best->disk, first, sizeof(first));
	name_disk(facts, best->rival, second, sizeof(second));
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
		name_disk(facts, &facts->disks[d], name, sizeof(name));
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

static int judge(const struct facts *facts, const struct role *role,
	struct install_choice *choice, struct err *err)
{
	struct contents contents CLEANUP(contents_done) = {.shared = NULL};
	const struct mark mark = read_mark(facts, choice->disk);
	const char *why = find_obstacle(choice->disk), *given = role->os.install.destroy;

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
	choice->action = is_blank(choice->disk) ? INSTALL_WRITE : INSTALL_DESTROY;
	why = why_by_hash(facts, role, &mark);
	if (is_blank(choice->disk) || !why ||
		is_given_up(&role->os.install, choice->disk, &contents))
		return 0;
	return err_set(err, E_INSTALL,
		"%s %s%s; back up what you need, then set os.install.destroy: '%s' to destroy all that is on it: %s",
		choice->name, why,
		given ? ", and the role's hash is of something else" : "", contents.hash,
		contents.summary);
}

int install_choose(const struct facts *facts, const struct role *role,
	struct install_choice *ret, struct err *err)
{
	struct best best = find_best(facts, &role->os.install);
	struct install_choice choice = {.disk = best.disk, .action = INSTALL_KEEP};

	if (!best.disk)
		return refuse_absent(facts, &role->os.install, err);
	if (best.rival)
		return refuse_several(facts, &best, err);
	name_disk(facts, best.disk, choice.name, sizeof(choice.name));
	if (best.rank == RANK_BLANK)
		TRY(check_guess(facts, &role->os.install, choice.name, err));
	TRY(judge(facts, role, &choice, err));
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
	const char *obstacle = find_obstacle(disk);
	char name[160];

	name_disk(facts, disk, name, sizeof(name));
	if (obstacle)
		strlist_printf(ret, "%s %s", name, obstacle);
	else if (is_blank(disk))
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

		if (is_candidate(facts, disk) &&
			((with_blank && is_blank(disk)) ||
				rank_disk(facts, install, disk) == best.rank))
			list_disk(facts, disk, ret);
	}
}

bool install_describe(const struct facts *facts, const struct fact_disk *disk,
	struct install_offer *ret)
{
	struct contents contents CLEANUP(contents_done) = {.shared = NULL};
	const struct mark mark = read_mark(facts, disk);

	if (!is_candidate(facts, disk) ||
		(!is_blank(disk) && contents_read(facts, disk, &contents, NULL) < 0))
		return false;
	*ret = (struct install_offer){.obstacle = find_obstacle(disk),
		.generation = mark.is_own ? mark.generation : 0};
	ret->key = find_key(facts, disk, &ret->id);
	if (!ret->obstacle)
		ret->obstacle = contents.shared || strcmp(disk->kind, "san") == 0
					? "may be shared with other machines"
				: *ret->id ? ""
					   : "has no name of its own";
	memcpy(ret->contents, contents.summary, sizeof(ret->contents));
	memcpy(ret->hash, contents.hash, sizeof(ret->hash));
	return true;
}
