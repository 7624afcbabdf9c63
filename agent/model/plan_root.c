/* SPDX-License-Identifier: MIT */
/* The part of the plan that finds the role's root among the disks, or says why it cannot. */
#include "model/plan.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "model/disk/slots.h"
#include "model/storage.h"

static bool disk_matches(const struct role_root *root, const struct fact_disk *disk)
{
	if (root->lv)
		return strcmp(root->lv, disk->name) == 0;
	if (root->disk_wwn)
		return storage_has_id(disk, root->disk_wwn);
	if (root->disk_serial)
		return storage_has_id(disk, root->disk_serial);
	if (root->disk_by_path)
		return storage_has_by_path(disk, root->disk_by_path);
	return true;
}

static bool partition_matches(
	const struct role_root *root, const struct fact_partition *partition)
{
	if (root->label)
		return strcmp(root->label, partition->label) == 0;
	if (root->uuid)
		return strcasecmp(root->uuid, partition->uuid) == 0;
	if (root->partuuid)
		return strcasecmp(root->partuuid, partition->partuuid) == 0;
	return partition->number == root->partition;
}

/* What the role asks for, as the messages name it: "label 'root'". */
static void describe_root(const struct role_root *root, char *text, size_t size)
{
	if (root->label)
		(void)snprintf(text, size, "label '%s'", root->label);
	else if (root->uuid)
		(void)snprintf(text, size, "UUID %s", root->uuid);
	else if (root->partuuid)
		(void)snprintf(text, size, "PARTUUID %s", root->partuuid);
	else if (root->lv)
		(void)snprintf(text, size, "LV %s", root->lv);
	else
		(void)snprintf(text, size, "partition %u of disk %s", root->partition,
			root->disk_wwn      ? root->disk_wwn
			: root->disk_serial ? root->disk_serial
					    : root->disk_by_path);
}

/* Lists the partitions that were looked at, for the message that the root is on none: by
 * label, else by the UUID that the role can name. */
static void describe_volumes(const struct facts *facts, char *text, size_t size)
{
	size_t len = 0;
	const struct fact_partition *part;

	text[0] = '\0';
	FOR_EACH_PARTITION (part, facts) {
		if (len >= size - 1)
			return;
		bool by_uuid = !part->label[0] && part->uuid[0] &&
			       !storage_member_name(part->type);

		len += (size_t)snprintf(text + len, size - len,
			by_uuid ? "%s%s %s UUID %s" : "%s%s %s '%s'", len ? ", " : "",
			part->path, part->type[0] ? part->type : "?",
			by_uuid ? part->uuid : part->label);
	}
	if (!text[0])
		(void)snprintf(
			text, size, "no partition on %zu disks", facts->disk_count);
}

/* The advice where the root is on a kind of storage that the agent does not open, so that the member has
 * none of its own. */
#define ADVICE_BEHIND                                                                    \
	"a netboot leaves that to the OS's own initramfs where /boot is a partition of " \
	"its own; else boot this machine without promenade (ipxe/local.ipxe)"

struct candidate {
	const struct fact_disk *disk;
	const struct fact_partition *partition;
};

/* The partitions that a role's root names. */
struct matches {
	size_t count; /* of file systems, and of containers that a role may name for their root */
	struct candidate usable[2]; /* the first ones that can be a root */
	size_t usable_count;
	const struct fact_partition *member; /* the first that is part of something */
};

/* True when a file system that matches is among the usable ones already, by another path
 * or another of its devices. */
static bool is_known(const struct facts *facts, const struct matches *matches,
	const struct fact_partition *part)
{
	for (size_t i = 0; i < matches->usable_count; i++)
		if (storage_is_same(facts, matches->usable[i].partition, part))
			return true;
	return false;
}

static void add_matches(const struct facts *facts, const struct role_root *root,
	bool on_lv, struct matches *ret)
{
	for (size_t d = 0; d < facts->disk_count; d++)
		for (size_t p = 0; p < facts->disks[d].partition_count; p++) {
			const struct fact_disk *disk = &facts->disks[d];
			const struct fact_partition *part = &disk->partitions[p];
			const struct fact_partition *member;

			if (storage_is_lv(disk) != on_lv || !disk_matches(root, disk) ||
				!partition_matches(root, part) ||
				is_known(facts, ret, part))
				continue;
			member = storage_member_of(facts, part);
			/* What a volume has is found there, and an array may be called as its file system. */
			ret->count += member == part
					      ? root->partuuid ||
							strcmp(part->type,
								"linux_raid_member") != 0
					      : !(member && member->holder[0]);
			if (member)
				ret->member = ret->member ? ret->member : part;
			else if (ret->usable_count < ARRAY_LEN(ret->usable))
				ret->usable[ret->usable_count++] =
					(struct candidate){disk, part};
		}
}

/* An LV may be the disk of a virtual machine, made from the same image as the root. It counts where
 * nothing else has the name. */
static void match_root(
	const struct facts *facts, const struct role_root *root, struct matches *ret)
{
	*ret = (struct matches){.count = 0};
	add_matches(facts, root, false, ret);
	if (!ret->usable_count)
		add_matches(facts, root, true, ret);
}

/* Writes an os.root that names this partition and no other, or "" where there is none:
 * copied disks may have everything in common. */
static void name_root(const struct facts *facts, const struct candidate *candidate,
	char *text, size_t size)
{
	struct fact_disk disk = *candidate->disk;
	struct fact_partition part = *candidate->partition;
	const struct {
		const char *key;
		const char *value;
		struct role_root root;
	} names[] = {
		{"partuuid", part.partuuid, {.partuuid = part.partuuid}},
		{"uuid", part.uuid, {.uuid = part.uuid}},
		{"lv", disk.name, {.lv = disk.name}},
		{"wwn", disk.wwn, {.disk_wwn = disk.wwn, .partition = part.number}},
		{"serial", disk.serial,
			{.disk_serial = disk.serial, .partition = part.number}},
		{"byPath", disk.by_path,
			{.disk_by_path = disk.by_path, .partition = part.number}},
	};
	struct matches matches;

	text[0] = '\0';
	for (size_t i = 0; i < ARRAY_LEN(names) && !text[0]; i++) {
		bool by_disk = !names[i].root.partuuid && !names[i].root.uuid &&
			       !names[i].root.lv;

		match_root(facts, &names[i].root, &matches);
		/* The role takes no space there, and no partition 0. */
		if (matches.count != 1 || !names[i].value[0] ||
			storage_check_devices(facts, candidate->partition, NULL) < 0 ||
			strpbrk(names[i].value, " '") || (by_disk && !part.number))
			continue;
		if (by_disk)
			(void)snprintf(text, size, "{disk: {%s: '%s'}, partition: %u}",
				names[i].key, names[i].value, part.number);
		else
			(void)snprintf(
				text, size, "{%s: '%s'}", names[i].key, names[i].value);
	}
}

static int refuse_several_roots(const struct facts *facts, const struct matches *matches,
	const char *asked, struct err *err)
{
	const struct fact_partition *a = matches->usable[0].partition;
	const struct fact_partition *b = matches->usable_count > 1
						 ? matches->usable[1].partition
						 : matches->member;
	char first[180], second[180] = "";

	name_root(facts, &matches->usable[0], first, sizeof(first));
	if (matches->usable_count > 1)
		name_root(facts, &matches->usable[1], second, sizeof(second));
	else if (storage_member_of(facts, b) == b)
		name_root(facts, &(struct candidate){storage_disk_of(facts, b), b},
			second, sizeof(second));
	if (!first[0] && !second[0])
		(void)str_copy(first, sizeof(first),
			"another disk, or take one of these out: nothing tells them apart");
	return err_set(err, E_ROOT,
		"root %s is on both %s and %s%s set os.root to %s%s%s", asked, a->path,
		b->path,
		a->uuid[0] && strcmp(a->uuid, b->uuid) == 0
			? ", a copy of it: use neither if they are halves of a mirror, else"
			: ";",
		first, first[0] && second[0] ? " or " : "", second);
}

/* Whoever is told to install an OS may do so over the one that is there. */
static bool may_hold_os(const struct facts *facts)
{
	const struct fact_partition *part;

	FOR_EACH_PARTITION (part, facts)
		if (storage_is_root_type(part->type))
			return true;
	return facts->unclaimed_count > 0;
}

static int refuse_absent_root(
	const struct facts *facts, const char *asked, struct err *err)
{
	struct buf unclaimed CLEANUP(buf_done) = BUF_INIT;
	char members[360], seen[240];

	TRY(OOM_IF(facts_add_unclaimed(facts, "storage", &unclaimed) < 0, err));
	describe_volumes(facts, seen, sizeof(seen));
	if (!storage_list_members(facts, members, sizeof(members)))
		members[0] = '\0';
	/* That has advice of its own, and without promenade the OS would start it. */
	if (members[0] && storage_has_refused(facts))
		return err_set(err, E_ROOT,
			"root %s is on nothing that can be mounted here, but may be in %s; else correct os.root",
			asked, members);
	if (members[0])
		return err_set(err, E_ROOT,
			"root %s is on nothing that can be mounted here, but may be in %s; %s%sunless the OS's own initramfs is started for it, correct os.root of the role or boot this machine without promenade (ipxe/local.ipxe); found: %s",
			asked, members, buf_text(&unclaimed), unclaimed.len ? "; " : "",
			seen);
	return err_set(err, E_ROOT,
		"root %s is on no disk; found: %s; %s%scorrect os.root of the role%s",
		asked, seen, buf_text(&unclaimed), unclaimed.len ? "; or " : "",
		may_hold_os(facts) ? "" : ", or add os.install to put an OS onto a disk");
}

int plan_find_root(const struct facts *facts, const struct role_root *root,
	const struct fact_partition **ret, struct err *err)
{
	const struct fact_partition *found;
	struct err why = ERR_INIT;
	struct matches matches;
	char asked[200];

	if (!role_root_is_named(root))
		return err_set(err, E_ROLE,
			"os.root: missing; a netbooted machine must know which file system to boot: name it by label, uuid, partuuid, lv or disk and partition");
	describe_root(root, asked, sizeof(asked));
	match_root(facts, root, &matches);
	if (!matches.usable_count && !matches.member)
		return refuse_absent_root(facts, asked, err);
	if (!matches.usable_count) {
		const struct fact_partition *member =
			storage_member_of(facts, matches.member);
		bool has_advice = member->holder[0] || member->why[0];

		IGNORE_RESULT(storage_check_alone(facts, matches.member, &why));
		return err_set(err, E_ROOT, "root %s is %s%s", asked, why.text,
			has_advice ? "" : "; " ADVICE_BEHIND);
	}
	if (matches.count > 1)
		return refuse_several_roots(facts, &matches, asked, err);
	found = matches.usable[0].partition;
	if (!storage_is_root_type(found->type))
		return err_set(err, E_ROOT,
			"root %s (%s) holds '%s', not ext4, xfs or btrfs; correct os.root of the role",
			asked, found->path,
			found->type[0] ? found->type : "nothing known");
	if (storage_check_devices(facts, found, &why) < 0)
		return err_set(err, E_ROOT, "root %s is %s", asked, why.text);
	if (slots_is_idle(facts, found))
		return err_set(err, E_ROOT,
			"root %s is the idle slot of the node OS, which holds an earlier or a failed OS; name the other slot in os.root",
			asked);
	/* Whichever device the role names: all who look for the root find the same one. */
	*ret = found->devices > 1 ? storage_next_device(facts, found, NULL) : found;
	return 0;
}

bool plan_belongs_to(const struct facts *facts, const struct fact_disk *disk,
	const struct fact_disk *other)
{
	for (size_t i = 0; i < disk->partition_count; i++) {
		const struct fact_partition *part = &disk->partitions[i];

		if (install_is_made_of(other, part))
			return true;
		for (size_t p = 0; p < other->partition_count; p++)
			if (storage_is_same(facts, part, &other->partitions[p]))
				return true;
	}
	return other == disk;
}

/* The disk counts as installed, so that a corrected image alone would change nothing. */
static int refuse_image(
	const struct facts *view, const struct fact_disk *own, struct err *err)
{
	char seen[240];

	describe_volumes(view, seen, sizeof(seen));
	return err_set(err, E_ROOT,
		"%s was installed, but none of its partitions is a root; found: %s; %s, or back up what you need and raise os.install.generation to install again",
		own->path, seen,
		own->partition_count ? "name an ext4, xfs or btrfs of these in os.root"
				     : "repair its partition table with gdisk");
}

static bool has_slots(const struct fact_disk *disk)
{
	const struct fact_partition *second = slots_partition(disk, SLOT_B);

	return disk->slots.format ||
	       (second && second->type[0] &&
		       strcmp(second->partlabel, "promenade-b") == 0);
}

int plan_find_os(const struct facts *facts, const struct role_os *os,
	const struct fact_partition **ret, struct err *err)
{
	struct facts view = {.disk_count = 0}; /* its partitions are those of facts */
	struct role_root root = os->root;
	const struct fact_disk *own;
	unsigned int number;
	int rc = 0;

	if (!os->install.present)
		return plan_find_root(facts, &root, ret, err);
	own = install_find_own(facts, &os->install, &number);
	if (!own)
		return err_set(err, E_ROOT, "this machine has installed no disk yet");
	if (has_slots(own) && !role_root_is_named(&root))
		return slots_find_root(facts, own, ret, err);
	for (size_t i = 0; i < own->partition_count; i++)
		if (!role_root_is_named(&root) && own->partitions[i].number == number)
			root.partuuid = own->partitions[i].partuuid;
	for (size_t d = 0; d < facts->disk_count && rc == 0; d++)
		if (plan_belongs_to(facts, own, &facts->disks[d]))
			rc = array_append(&view.disks, &view.disk_count, &facts->disks[d],
				sizeof(*own));
	if (rc < 0)
		rc = ERR_OOM(err);
	else if (!role_root_is_named(&root) || !own->partition_count)
		rc = refuse_image(&view, own, err);
	else
		rc = plan_find_root(&view, &root, ret, err);
	free(view.disks);
	return rc;
}

bool plan_sees_root(const struct facts *facts, const struct role_root *root)
{
	struct matches matches;

	match_root(facts, root, &matches);
	return matches.usable_count &&
	       storage_is_root_type(matches.usable[0].partition->type);
}
