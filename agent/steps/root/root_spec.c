/* SPDX-License-Identifier: MIT */
/* From the first column of fstab to a partition of facts. */
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "model/disk/slots.h"
#include "model/install.h"
#include "model/storage.h"
#include "steps/root/root_parts.h"

enum tag { TAG_UUID, TAG_LABEL, TAG_PARTUUID, TAG_PARTLABEL, TAG_PATH };

static const struct {
	const char *prefix;
	enum tag tag;
} spellings[] = {
	{"UUID=", TAG_UUID},
	{"LABEL=", TAG_LABEL},
	{"PARTUUID=", TAG_PARTUUID},
	{"PARTLABEL=", TAG_PARTLABEL},
	{"/dev/disk/by-uuid/", TAG_UUID},
	{"/dev/disk/by-label/", TAG_LABEL},
	{"/dev/disk/by-partuuid/", TAG_PARTUUID},
	{"/dev/disk/by-partlabel/", TAG_PARTLABEL},
};

static bool has_tag(const struct fact_partition *part, enum tag tag, const char *value)
{
	switch (tag) {
	case TAG_UUID: /* vfat's are written in either case */
		return part->uuid[0] && strcasecmp(part->uuid, value) == 0;
	case TAG_LABEL:
		return part->label[0] && strcmp(part->label, value) == 0;
	case TAG_PARTUUID:
		return part->partuuid[0] && strcasecmp(part->partuuid, value) == 0;
	case TAG_PARTLABEL:
		return part->partlabel[0] && strcmp(part->partlabel, value) == 0;
	case TAG_PATH:
		return strcmp(part->path, value) == 0;
	}
	return false;
}

/* Refuses a spec that may be on the machine although no partition has it. */
static int check_absent(const struct facts *facts, const char *spec, struct err *err)
{
	char members[360];

	if (storage_list_members(facts, members, sizeof(members)))
		return err_set(err, E_ROOT,
			"it is on nothing that can be mounted here; this machine has %s",
			members);
	if (str_has_prefix(spec, "/dev/md") || str_has_prefix(spec, "/dev/mapper/"))
		return err_set(err, E_ROOT, "no volume here has it");
	if (str_has_prefix(spec, "/dev/disk/by-id/"))
		return err_set(err, E_ROOT,
			"no disk here has this name; use UUID=, LABEL= or PARTUUID=");
	return 0;
}

/* Refuses a partition that has the name but must not be mounted. other is a second one of the
 * name, or NULL. */
static int check_found(const struct facts *facts, const struct fact_partition *found,
	const struct fact_partition *other, struct err *err)
{
	struct err why = ERR_INIT;

	if (storage_check_alone(facts, found, &why) < 0 ||
		storage_check_devices(facts, found, &why) < 0)
		return err_set(err, E_ROOT, "it is %s", why.text);
	if (!other)
		return 0;
	return err_set(
		err, E_ROOT, "both %s and %s have this name", found->path, other->path);
}

/* udev writes a space or a slash in the name of a link as \x20, \x2f. */
static void unescape_link(char *text)
{
	unsigned char byte;
	int len = 0;

	for (; (text = strstr(text, "\\x")); text++)
		if (sscanf(text + 2, "%2hhx%n", &byte, &len) == 1 && len == 2 && byte) {
			*text = (char)byte;
			memmove(text + 1, text + 4, strlen(text + 4) + 1);
		}
}

/* True for a link that has the whole name of an array, which only its members know:
 * /dev/md/host:data, /dev/disk/by-id/md-name-host:data-part1. */
static bool has_array_link(
	const struct facts *facts, const char *spec, const struct fact_partition *part)
{
	const struct fact_disk *array;
	char link[200];
	const struct fact_partition *member;

	if (!strchr(spec, ':') || !str_has_prefix(part->path, "/dev/md"))
		return false;
	array = storage_disk_of(facts, part);
	FOR_EACH_PARTITION (member, facts) {
		if (strcmp(member->holder, array->path) != 0)
			continue;
		(void)snprintf(link, sizeof(link), "/dev/md/%s%s", member->label,
			part->path + strlen(array->path));
		if (strcmp(link, spec) == 0)
			return true;
		/* A precision of 0 prints nothing for the number 0. */
		(void)snprintf(link, sizeof(link), "/dev/disk/by-id/md-name-%s%s%.0u",
			member->label, part->number ? "-part" : "", part->number);
		return strcmp(link, spec) == 0;
	}
	return false;
}

static bool has_var_link(
	const struct facts *facts, const char *spec, const struct fact_partition *part)
{
	for (const struct fact_disk *disk = facts->disks;
		disk < facts->disks + facts->disk_count; disk++)
		if (disk->slots.format &&
			strcmp(spec, PATH(SLOTS_VAR_LINK, disk->slots.id)) == 0 &&
			part == slots_filesystem(
					facts, slots_primary(facts, disk), SLOT_VAR))
			return true;
	return false;
}

/* Every build of an image has the same labels, so a disk that this machine has installed takes precedence. */
static void add_match(const struct facts *facts, const struct fact_partition *part,
	const struct fact_partition *found[2])
{
	const int order =
		found[0] ? install_is_own(facts, storage_disk_of(facts, part)) -
				   install_is_own(facts, storage_disk_of(facts, found[0]))
			 : 1;

	if (order > 0)
		found[0] = part;
	if (order >= 0)
		found[1] = order ? NULL : part;
}

int root_resolve_spec(const struct facts *facts, const char *spec,
	const struct fact_partition **ret, struct err *err)
{
	const struct fact_partition *found[2] = {NULL, NULL};
	enum tag tag = TAG_PATH;
	const char *value = spec;
	char bare[256];

	for (size_t i = 0; i < ARRAY_LEN(spellings); i++)
		if (str_has_prefix(spec, spellings[i].prefix)) {
			tag = spellings[i].tag;
			value = spec + strlen(spellings[i].prefix);
		}
	/* UUID="..." is the same to mount(8). */
	if (value[0] == '"' && str_copy(bare, sizeof(bare), value + 1)) {
		bare[strcspn(bare, "\"")] = '\0';
		value = bare;
	} else if (tag != TAG_PATH && spec[0] == '/' &&
		   str_copy(bare, sizeof(bare), value)) {
		unescape_link(bare);
		value = bare;
	}
	for (size_t d = 0; d < facts->disk_count; d++)
		for (size_t p = 0; p < facts->disks[d].partition_count; p++) {
			const struct fact_disk *disk = &facts->disks[d];
			const struct fact_partition *part = &disk->partitions[p];

			if (!storage_member_name(part->type) &&
				(has_tag(part, tag, value) ||
					storage_has_link(disk, part, spec) ||
					has_array_link(facts, spec, part) ||
					has_var_link(facts, spec, part)) &&
				!(found[0] && storage_is_same(facts, found[0], part)))
				add_match(facts, part, found);
		}
	TRY(found[0] ? check_found(facts, found[0], found[1], err)
		     : check_absent(facts, spec, err));
	*ret = found[0];
	return 0;
}
