/* SPDX-License-Identifier: MIT */
#include "model/storage.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

/* What libblkid counts as RAID or encryption (tests/unit/test_probe.c compares), and the
 * rest of the stacks that a root can be in. The others end in "_member". */
static const struct {
	const char *type;
	const char *name;
} members[] = {
	{"LVM2_member", "an LVM physical volume"},
	{"linux_raid_member", "an md RAID member"},
	{"mpath_member", "a path of a multipath disk"},
	{"isw_raid_member", "an Intel RAID member"},
	{"ddf_raid_member", "a DDF RAID member"},
	{"zfs_member", "a ZFS member"},
	{"crypto_LUKS", "a LUKS volume"},
	{"BitLocker", "a BitLocker volume"},
	{"cs_fvault2", "a FileVault volume"},
	{"DM_integrity", "a dm-integrity volume"},
	{"DM_verity_hash", "a dm-verity hash tree"},
	{"bcache", "a bcache device"},
	{"drbd", "a DRBD device"},
	{"stratis", "a Stratis member"},
	{"ubi", "a UBI volume"},
	{"vdo", "a VDO volume"},
};

const char *storage_member_name(const char *type)
{
	for (size_t i = 0; i < ARRAY_LEN(members); i++)
		if (strcmp(members[i].type, type) == 0)
			return members[i].name;
	return str_has_suffix(type, "_member") ? "a RAID member" : NULL;
}

static const char *const root_types[] = {"ext4", "ext3", "xfs", "btrfs"};

bool storage_is_root_type(const char *type)
{
	return str_equals_any(type, root_types, ARRAY_LEN(root_types));
}

/* Copies a name as udev spells it: white space is one '_' (udev-builtin, replace_whitespace),
 * none at the ends. */
static void spell_id(const char *text, char *ret, size_t size)
{
	size_t len = 0;

	for (; *text && len + 2 < size; text++) {
		bool space = *text == ' ' || *text == '_';

		if (space && (!len || ret[len - 1] == '_'))
			continue;
		ret[len++] = *text;
		if (space)
			ret[len - 1] = '_';
	}
	while (len && ret[len - 1] == '_')
		len--;
	ret[len] = '\0';
}

/* "5000c500a1b2c3d4" of "naa.5000c500a1b2c3d4" and "0x5000c500a1b2c3d4". */
static const char *bare_wwn(const char *text)
{
	if (str_has_prefix(text, "naa."))
		return text + 4;
	return str_has_prefix(text, "0x") ? text + 2 : text;
}

/* "MODEL_SERIAL", with more before it ("0QEMU_") or behind it ("_1", the namespace of an
 * NVMe disk). */
static bool has_model_and_serial(const struct fact_disk *disk, const char *id)
{
	char name[128], model[80], serial[80];
	const char *at;

	spell_id(id, name, sizeof(name));
	spell_id(disk->model, model, sizeof(model));
	spell_id(disk->serial, serial, sizeof(serial));
	at = model[0] && serial[0] ? strstr(name, model) : NULL;
	at = at ? strstr(at + strlen(model), serial) : NULL;
	if (!at || at[-1] != '_')
		return false;
	at += strlen(serial);
	return !*at || (*at == '_' && strspn(at + 1, "0123456789") == strlen(at + 1));
}

bool storage_has_id(const struct fact_disk *disk, const char *id)
{
	static const char *const buses[] = {
		"ata-", "nvme-", "scsi-", "usb-", "virtio-", "wwn-", "google-"};
	const char *wwn = bare_wwn(disk->wwn);

	for (size_t i = 0; i < ARRAY_LEN(buses); i++)
		if (str_has_prefix(id, buses[i])) {
			id += strlen(buses[i]);
			break;
		}
	if (disk->serial[0] && strcmp(id, disk->serial) == 0)
		return true;
	/* scsi_id writes a 3 before an NAA name. */
	return (wwn[0] && (strcasecmp(bare_wwn(id), wwn) == 0 ||
				  (id[0] == '3' && strcasecmp(id + 1, wwn) == 0))) ||
	       has_model_and_serial(disk, id);
}

/* Roles for releases up to fe7e4aa name only the last PCI device with a four-digit domain. They omit
 * the buses above it, and the device behind an Intel VMD. */
static bool has_short_by_path(const char *full, const char *name)
{
	const char *pci = strstr(full, "pci-");
	const char *inner = pci ? strstr(pci, "-pci-") : NULL;
	const char *rest = inner ? strchr(inner + strlen("-pci-"), '-') : NULL;

	if (!rest)
		return pci && strcmp(pci, name) == 0;
	return strcmp(PATH("%.*s%s", (int)(inner - pci), pci, rest), name) == 0;
}

bool storage_has_by_path(const struct fact_disk *disk, const char *name)
{
	const char *full = disk->by_path;

	if (str_has_prefix(name, "virtio-pci-"))
		name += strlen("virtio-");
	/* udev also creates an ATA link without the device number. */
	return full[0] &&
	       (strcmp(full, name) == 0 || has_short_by_path(full, name) ||
		       (strstr(name, "-ata-") && strcmp(full, PATH("%s.0", name)) == 0));
}

/* The links of lvm2's, mdadm's and multipath-tools' rules for udev. */
static bool has_volume_link(const struct fact_disk *disk,
	const struct fact_partition *partition, const char *path)
{
	const char *map = strrchr(partition->path, '/');
	unsigned int number = partition->number;
	char part[2][16] = {"", ""}, links[4][300] = {""};

	if (!disk->id[0] || !map)
		return false;
	if (number) {
		(void)snprintf(part[0], sizeof(part[0]), "p%u", number);
		(void)snprintf(part[1], sizeof(part[1]), "-part%u", number);
	}
	if (disk->name[0])
		(void)snprintf(
			links[0], sizeof(links[0]), "/dev/%s%s", disk->name, part[0]);
	(void)snprintf(links[1], sizeof(links[1]), "/dev/disk/by-id/dm-name-%s", map + 1);
	if (number && str_has_prefix(disk->id, "dm-uuid-"))
		(void)snprintf(links[2], sizeof(links[2]),
			"/dev/disk/by-id/dm-uuid-%s-%s", part[1] + 1, disk->id + 8);
	else
		(void)snprintf(links[2], sizeof(links[2]), "/dev/disk/by-id/%s%s",
			disk->id, part[1]);
	/* RHEL's kpartx: mpatha2, and a "p" behind a name that ends in a digit. */
	if (number && disk->path[0] && str_has_prefix(disk->id, "dm-uuid-mpath-"))
		(void)snprintf(links[3], sizeof(links[3]), "%s%s", disk->path,
			part[0] + !strchr("0123456789",
					  disk->path[strlen(disk->path) - 1]));
	for (size_t i = 0; i < ARRAY_LEN(links); i++)
		if (strcmp(links[i], path) == 0)
			return true;
	return false;
}

bool storage_has_link(const struct fact_disk *disk,
	const struct fact_partition *partition, const char *path)
{
	char name[160], suffix[16] = "";
	bool by_id = str_has_prefix(path, "/dev/disk/by-id/");

	if (has_volume_link(disk, partition, path))
		return true;
	if (!by_id && !str_has_prefix(path, "/dev/disk/by-path/"))
		return false;
	if (partition->number)
		(void)snprintf(suffix, sizeof(suffix), "-part%u", partition->number);
	if (!str_copy(name, sizeof(name), str_base_name(path)) ||
		!str_has_suffix(name, suffix))
		return false;
	name[strlen(name) - strlen(suffix)] = '\0';
	return by_id ? storage_has_id(disk, name) : storage_has_by_path(disk, name);
}

bool storage_is_lv(const struct fact_disk *disk)
{
	return str_has_prefix(disk->id, "dm-uuid-LVM-");
}

struct fact_partition *storage_next_partition(
	const struct facts *facts, struct storage_cursor *cursor)
{
	for (; cursor->disk < facts->disk_count; cursor->disk++) {
		const struct fact_disk *disk = &facts->disks[cursor->disk];

		if (cursor->partition < disk->partition_count)
			return &disk->partitions[cursor->partition++];
		cursor->partition = 0;
	}
	return NULL;
}

size_t storage_count_disks(const struct facts *facts)
{
	size_t count = 0;

	for (size_t d = 0; d < facts->disk_count; d++)
		count += !facts->disks[d].id[0];
	return count;
}

bool storage_has_refused(const struct facts *facts)
{
	const struct fact_partition *part;

	FOR_EACH_PARTITION (part, facts)
		if (part->refused)
			return true;
	return false;
}

const struct fact_disk *storage_disk_of(
	const struct facts *facts, const struct fact_partition *partition)
{
	for (size_t d = 0; d < facts->disk_count; d++)
		for (size_t p = 0; p < facts->disks[d].partition_count; p++)
			if (&facts->disks[d].partitions[p] == partition)
				return &facts->disks[d];
	return NULL;
}

/* False when both are known and differ. */
static bool may_be_same(const char *a, const char *b)
{
	return !a[0] || !b[0] || strcasecmp(a, b) == 0;
}

/* The same WWN. Some firmware gives every disk the same one, so size and contents must be the
 * same too. A serial is not enough: a dock gives its own to a disk and to its copy. */
bool storage_is_same_disk(const struct fact_disk *a, const struct fact_disk *b)
{
	if (a->removable || b->removable || !a->wwn[0] ||
		strcasecmp(a->wwn, b->wwn) != 0 || !may_be_same(a->serial, b->serial) ||
		a->size_bytes != b->size_bytes || strcmp(a->content, b->content) != 0 ||
		a->partition_count != b->partition_count)
		return false;
	for (size_t i = 0; i < a->partition_count; i++) {
		const struct fact_partition *x = &a->partitions[i],
					    *y = &b->partitions[i];

		if (x->number != y->number || strcmp(x->type, y->type) != 0 ||
			strcmp(x->uuid, y->uuid) != 0 ||
			strcmp(x->uuid_sub, y->uuid_sub) != 0 ||
			strcasecmp(x->partuuid, y->partuuid) != 0)
			return false;
	}
	return true;
}

const struct fact_partition *storage_member_of(
	const struct facts *facts, const struct fact_partition *partition)
{
	const struct fact_disk *disk = storage_disk_of(facts, partition);
	const struct fact_partition *first = disk ? disk->partitions : partition;

	/* A disk that is a member as a whole: its partitions are the array's. */
	if (disk && strcmp(first->path, disk->path) == 0 &&
		storage_member_name(first->type))
		return first;
	return storage_member_name(partition->type) ? partition : NULL;
}

/* What became of a member: "of /dev/md0, which has what is on it". */
static void describe_member(const struct fact_partition *member, char *text, size_t size)
{
	if (member->why[0])
		(void)snprintf(text, size, ": %s", member->why);
	else if (member->holder[0])
		(void)snprintf(text, size,
			" of %s: name the file system on that (findmnt -no UUID /)",
			member->holder);
	else
		(void)str_copy(text, size, ": not opened here");
}

int storage_check_alone(const struct facts *facts, const struct fact_partition *partition,
	struct err *err)
{
	const struct fact_partition *member = storage_member_of(facts, partition);
	const char *name = member ? storage_member_name(member->type) : NULL;
	char fate[300];

	if (!member)
		return 0;
	describe_member(member, fate, sizeof(fate));
	if (member == partition)
		return err_set(err, E_ROOT, "%s (%s)%s", name, member->path, fate);
	if (member->holder[0])
		return err_set(err, E_ROOT, "on %s, which as a whole is %s%s",
			member->path, name, fate);
	return err_set(err, E_ROOT,
		"on %s, which as a whole is %s%s (if `mdadm --examine %s` shows an array that is gone, `wipefs -a --backup -f -t %s %s` clears its mark)",
		member->path, name, fate, member->path, member->type, member->path);
}

/* The devices share the UUID and differ in UUID_SUB, which a copy has from its original. A
 * btrfs on one device has no second one, whatever another disk says of itself.
 * Facts of older agents have no UUID_SUB: a copied disk has the same PARTUUIDs. */
static bool is_one_btrfs(const struct fact_partition *a, const struct fact_partition *b)
{
	if (strcmp(a->type, "btrfs") != 0 || strcmp(b->type, "btrfs") != 0 ||
		!a->uuid[0] || strcmp(a->uuid, b->uuid) != 0 || a->devices == 1 ||
		a->devices != b->devices)
		return false;
	if (a->uuid_sub[0] && b->uuid_sub[0])
		return strcmp(a->uuid_sub, b->uuid_sub) != 0;
	return !a->partuuid[0] || strcasecmp(a->partuuid, b->partuuid) != 0;
}

bool storage_is_same(const struct facts *facts, const struct fact_partition *a,
	const struct fact_partition *b)
{
	const struct fact_disk *x, *y;

	if (strcmp(a->uuid, b->uuid) != 0) /* most, of hundreds of LVs */
		return false;
	x = storage_disk_of(facts, a);
	y = storage_disk_of(facts, b);
	return (x && y && x != y && a->number == b->number &&
		       storage_is_same_disk(x, y)) ||
	       is_one_btrfs(a, b);
}

const struct fact_disk *storage_other_path(
	const struct facts *facts, const struct fact_partition *partition)
{
	const struct fact_disk *disk = storage_disk_of(facts, partition);

	for (size_t d = 0; disk && d < facts->disk_count; d++)
		if (&facts->disks[d] != disk &&
			storage_is_same_disk(&facts->disks[d], disk))
			return &facts->disks[d];
	return NULL;
}

static bool is_second_path(
	const struct facts *facts, const struct fact_partition *partition)
{
	const struct fact_disk *other = storage_other_path(facts, partition);

	return other && other < storage_disk_of(facts, partition);
}

const struct fact_partition *storage_find_twin(
	const struct facts *facts, const struct fact_partition *partition)
{
	for (size_t d = 0; d < facts->disk_count && partition->uuid[0]; d++)
		for (size_t p = 0; p < facts->disks[d].partition_count; p++) {
			const struct fact_partition *other =
				&facts->disks[d].partitions[p];

			if (other != partition && !storage_is_lv(&facts->disks[d]) &&
				strcmp(other->uuid, partition->uuid) == 0 &&
				!storage_member_of(facts, other) &&
				!storage_is_same(facts, other, partition))
				return other;
		}
	return NULL;
}

bool storage_shares_label(
	const struct facts *facts, const struct fact_partition *partition)
{
	const struct fact_partition *other;

	FOR_EACH_PARTITION (other, facts)
		if (other != partition &&
			((other->label[0] &&
				 strcmp(other->label, partition->label) == 0) ||
				(other->partlabel[0] &&
					strcmp(other->partlabel, partition->partlabel) ==
						0)) &&
			!storage_is_same(facts, other, partition))
			return true;
	return false;
}

bool storage_is_repeated(
	const struct facts *facts, const struct fact_partition *partition)
{
	const struct fact_partition *earlier;

	FOR_EACH_PARTITION (earlier, facts) {
		if (earlier == partition)
			return false;
		if (storage_is_same(facts, earlier, partition))
			return true;
	}
	return false;
}

const struct fact_partition *storage_next_device(const struct facts *facts,
	const struct fact_partition *partition, const struct fact_partition *after)
{
	bool found = !after;
	const struct fact_partition *part;

	if (strcmp(partition->type, "btrfs") != 0 || !partition->uuid[0])
		return NULL;
	FOR_EACH_PARTITION (part, facts) {
		if (found && strcmp(part->type, "btrfs") == 0 &&
			strcmp(part->uuid, partition->uuid) == 0 &&
			!is_second_path(facts, part))
			return part;
		found = found || part == after;
	}
	return NULL;
}

int storage_check_devices(const struct facts *facts,
	const struct fact_partition *partition, struct err *err)
{
	const struct fact_partition *a = NULL, *b;
	unsigned int count = 0;

	if (partition->devices < 2) /* its copies are no devices of it */
		return 0;
	while ((a = storage_next_device(facts, partition, a))) {
		count++;
		for (b = a; (b = storage_next_device(facts, partition, b));)
			if (!is_one_btrfs(a, b))
				return err_set(err, E_ROOT,
					"a btrfs on several devices, of which %s and %s are copies of one device: disconnect the wrong one, or the two would be mixed",
					a->path, b->path);
		if (a->why[0])
			return err_set(err, E_ROOT,
				"a btrfs mirror whose halves %s may each have been written without the other: in a rescue system back up both, `wipefs -a --backup` the one whose data you do not want, mount the other with `-o degraded`, and `btrfs replace` the missing one; if the older one was never mounted alone, start the OS without promenade and run `btrfs scrub start -B` instead",
				a->why);
	}
	if (count == partition->devices)
		return 0;
	return err_set(err, E_ROOT, "a btrfs on %u devices, and this machine has %u: %s",
		partition->devices, count,
		count < partition->devices ? "connect the others"
					   : "take out what does not belong to it");
}

bool storage_list_members(const struct facts *facts, char *text, size_t size)
{
	static const char more[] = ", ...";
	size_t len = 0;
	const struct fact_partition *part;

	text[0] = '\0';
	FOR_EACH_PARTITION (part, facts) {
		const char *name = storage_member_name(part->type);
		char item[480];

		/* What a volume has is on that volume, and one reason does for all of its
		 * members. */
		if (!name || (part->holder[0] && !part->why[0]) ||
			(part->why[0] && strstr(text, part->why)))
			continue;
		(void)snprintf(item, sizeof(item), "%s%s (%s%s%s)", len ? ", " : "", name,
			part->path, part->why[0] ? ": " : "", part->why);
		if (len + strlen(item) + sizeof(more) > size) {
			(void)snprintf(text + len, size - len, "%s", more);
			return true;
		}
		len += (size_t)snprintf(text + len, size - len, "%s", item);
	}
	return len > 0;
}

bool storage_may_assemble(const struct facts *facts,
	const struct fact_partition *partition, const char *type)
{
	const struct fact_disk *disk = storage_disk_of(facts, partition);

	return strcmp(partition->type, type) == 0 && disk && !storage_is_lv(disk) &&
	       storage_member_of(facts, partition) == partition;
}
