/* SPDX-License-Identifier: MIT */
#include "model/lvm.h"

#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/le.h"

#define DEPTH_MAX 8U

/* What searching one text may cost, several times what a thousand volumes need. A hostile one could
 * hold the boot for minutes; beyond this nothing is found in it. */
#define STEPS_MAX 10000000U

uint32_t lvm_checksum(const void *bytes, size_t len)
{
	const unsigned char *p = bytes;
	uint32_t sum = 0xf597a6cf;

	while (len--) {
		sum ^= *p++;
		for (int i = 0; i < 8; i++)
			sum = sum >> 1 ^ (sum & 1 ? 0xedb88320 : 0);
	}
	return sum;
}

/* struct label_header says where struct pv_header is: id and size, then places and sizes of the data
 * areas up to an empty one, then those of the metadata areas. */
void lvm_find_areas(const unsigned char front[LVM_LABEL_BYTES], uint64_t ret[2])
{
	const unsigned char *label = front;
	uint64_t at;

	ret[0] = ret[1] = 0;
	while (memcmp(label, "LABELONE", 8) != 0)
		if ((label += LVM_SECTOR) == front + LVM_LABEL_BYTES)
			return;
	at = le_read(label + 20, 4) + 40;
	while (at + 16 <= LVM_SECTOR && le_read(label + at, 8))
		at += 16;
	for (size_t i = 0;
		i < 2 && (at += 16) + 16 <= LVM_SECTOR && le_read(label + at, 8); i++)
		ret[i] = le_read(label + at, 8);
}

/* RAW_LOCN_IGNORED of lvm2: this copy is old on purpose (`vgchange --vgmetadatacopies`). */
#define AREA_IGNORED 1U

/* struct mda_header: checksum, magic, version, where the area is, then where the text is. */
bool lvm_find_text(const unsigned char header[LVM_SECTOR], struct lvm_place *ret)
{
	*ret = (struct lvm_place){le_read(header + 40, 8), le_read(header + 48, 8),
		le_read(header + 32, 8), (uint32_t)le_read(header + 56, 4)};
	return memcmp(header + 4, " LVM2 x[5A%r0N*>", 16) == 0 &&
	       le_read(header, 4) == lvm_checksum(header + 4, LVM_SECTOR - 4) &&
	       !(le_read(header + 60, 4) & AREA_IGNORED) && ret->area_size > LVM_SECTOR &&
	       ret->area_size < INT64_MAX / 2 && ret->offset >= LVM_SECTOR &&
	       ret->offset < ret->area_size && ret->size &&
	       ret->size <= ret->area_size - LVM_SECTOR;
}

/* In the order of the text; the first one holds all. */
struct lvm_node {
	const char *name, *value; /* in the text; no value: a section */
	size_t name_len, value_len;
	size_t end;   /* the node behind this one and all in it */
	size_t steps; /* of the first: what all searches have cost */
};

static const char *skip_space(const char *p)
{
	while (str_is_space(*p) || *p == '#')
		p += *p == '#' ? strcspn(p, "\n") : 1;
	return p;
}

/* Behind a number, a string or a list; NULL when it does not end. */
static const char *skip_value(const char *p)
{
	bool quoted = false, list = *p == '[';

	for (; *p; p++) {
		if (quoted && *p == '\\' && p[1])
			p++;
		else if (*p == '"')
			quoted = !quoted;
		else if (!quoted && list && *p == ']')
			return p + 1;
		else if (!quoted && !list && (str_is_space(*p) || *p == '}'))
			return p;
	}
	return quoted || list ? NULL : p;
}

static int add_node(struct lvm_copy *group, const struct lvm_node *node)
{
	return array_append(&group->nodes, &group->node_count, node, sizeof(*node));
}

static int parse_nodes(struct lvm_copy *group, const char *p)
{
	size_t open[DEPTH_MAX] = {0}, depth = 1;
	struct lvm_node node = {.name = p};

	TRY(add_node(group, &node));
	for (p = skip_space(p); *p; p = skip_space(p)) {
		if (*p == '}' && depth > 1) {
			group->nodes[open[--depth]].end = group->node_count;
			p++;
			continue;
		}
		node = (struct lvm_node){.name = p, .end = group->node_count + 1};
		node.name_len = strcspn(p, " \t\r\n={}[]#\",");
		p = skip_space(p + node.name_len);
		if (*p == '=') {
			node.value = skip_space(p + 1);
			p = skip_value(node.value);
			node.value_len = p ? (size_t)(p - node.value) : 0;
		} else if (*p++ != '{' || depth == DEPTH_MAX) {
			return -E_FORMAT;
		} else {
			open[depth++] = group->node_count;
		}
		if (!p || !node.name_len)
			return -E_FORMAT;
		TRY(add_node(group, &node));
	}
	group->nodes[0].end = group->node_count;
	return depth == 1 ? 0 : -E_FORMAT;
}

static bool is_named(const struct lvm_node *node, const char *name)
{
	return node->name_len == strlen(name) &&
	       memcmp(node->name, name, node->name_len) == 0;
}

static bool may_spend(const struct lvm_copy *group, size_t steps)
{
	return (group->nodes->steps += steps) < STEPS_MAX;
}

/* The node of this name in a section; NULL: none, also in no section. */
static const struct lvm_node *find(
	const struct lvm_copy *group, const struct lvm_node *section, const char *name)
{
	for (size_t i = section ? (size_t)(section - group->nodes) + 1 : 0;
		section && i < section->end && may_spend(group, 1);
		i = group->nodes[i].end)
		if (is_named(&group->nodes[i], name) &&
			may_spend(group, group->nodes[i].value_len))
			return &group->nodes[i];
	return NULL;
}

/* False when there is no such number, or one that is no count of sectors. */
static bool get_number(const struct lvm_copy *group, const struct lvm_node *section,
	const char *name, uint64_t *ret)
{
	const struct lvm_node *node = find(group, section, name);
	char text[24];

	if (!node || !node->value || node->value_len >= sizeof(text))
		return false;
	(void)snprintf(text, sizeof(text), "%.*s", (int)node->value_len, node->value);
	return str_to_u64(text, INT64_MAX, ret);
}

/* The string that a value is, without quotes; "" for none. */
static void get_string(const struct lvm_copy *group, const struct lvm_node *section,
	const char *name, char *ret, size_t size)
{
	const struct lvm_node *node = find(group, section, name);

	ret[0] = '\0';
	if (node && node->value && node->value_len >= 2 && node->value[0] == '"' &&
		node->value_len - 2 < size)
		(void)snprintf(
			ret, size, "%.*s", (int)node->value_len - 2, node->value + 1);
}

/* True when the list that a value is has the word. */
static bool has_word(const struct lvm_copy *group, const struct lvm_node *section,
	const char *name, const char *word)
{
	const struct lvm_node *node = find(group, section, name);
	char quoted[32];

	(void)snprintf(quoted, sizeof(quoted), "\"%s\"", word);
	return node && node->value &&
	       memmem(node->value, node->value_len, quoted, strlen(quoted));
}

/* An id is written in parts, "VZB40A-1rQE-...". */
static bool get_id(
	const struct lvm_copy *group, const struct lvm_node *section, char ret[33])
{
	char text[39];
	size_t len = 0;

	get_string(group, section, "id", text, sizeof(text));
	for (const char *p = text; *p && len < 32; p++)
		if (isalnum((unsigned char)*p))
			ret[len++] = *p;
	ret[len] = '\0';
	return len == 32;
}

/* A name is part of paths (lvm2, validate_name()). */
static bool get_name(const struct lvm_node *node, char ret[LVM_NAME_SIZE])
{
	if (node->name_len >= LVM_NAME_SIZE || node->name[0] == '-' ||
		node->name[0] == '.')
		return false;
	for (size_t i = 0; i < node->name_len; i++)
		if (!isalnum((unsigned char)node->name[i]) &&
			!strchr("+_.-", node->name[i]))
			return false;
	(void)snprintf(ret, LVM_NAME_SIZE, "%.*s", (int)node->name_len, node->name);
	return true;
}

/* The group is the one section at the top. */
static const struct lvm_node *find_group(const struct lvm_copy *group)
{
	for (size_t i = 1; i < group->node_count && may_spend(group, 1);
		i = group->nodes[i].end)
		if (!group->nodes[i].value)
			return &group->nodes[i];
	return NULL;
}

void lvm_parse(struct lvm_copy *copy)
{
	const struct lvm_node *top =
		parse_nodes(copy, copy->text) == 0 ? find_group(copy) : NULL;

	if (!top || !get_name(top, copy->name) || !get_id(copy, top, copy->id) ||
		!get_number(copy, top, "seqno", &copy->seqno))
		copy->name[0] = '\0';
}

void lvm_copy_done(struct lvm_copy *copy)
{
	free(copy->nodes);
	free(copy->text);
	*copy = (struct lvm_copy){.member = NULL};
}

/* By lvmlockd, or by the older clvmd. */
static bool is_shared(const struct lvm_copy *group)
{
	const struct lvm_node *top = find_group(group);
	char lock[32];

	get_string(group, top, "lock_type", lock, sizeof(lock));
	return (lock[0] && strcmp(lock, "none") != 0) ||
	       has_word(group, top, "status", "CLUSTERED");
}

int lvm_check_group(const struct lvm_copy *group, struct err *err)
{
	const struct lvm_node *top = find_group(group);
	char owner[LVM_NAME_SIZE];

	get_string(group, top, "system_id", owner, sizeof(owner));
	if (has_word(group, top, "status", "EXPORTED"))
		return err_set(err, E_ROOT,
			"VG '%s' is exported; `vgimport %s` makes it usable", group->name,
			group->name);
	if (owner[0])
		return err_set(err, E_ROOT,
			"VG '%s' belongs to the system ID '%s'; `vgchange --systemid '' %s` on that machine gives it up",
			group->name, owner, group->name);
	if (is_shared(group))
		return err_set(err, E_ROOT,
			"VG '%s' is shared with other machines, which is not supported at netboot",
			group->name);
	return 0;
}

/* The physical volume with this id; NULL: it is not here, or says that it is another group's. */
static const struct lvm_copy *find_disk(const struct lvm_copy *group, const char *id)
{
	for (const struct lvm_copy *here = group->all;
		here < group->all + group->all_count; here++)
		if (strcmp(here->member->uuid, id) == 0 && here->number[0] &&
			(!here->name[0] || strcmp(here->id, group->id) == 0))
			return here;
	return NULL;
}

bool lvm_may_be_stale(const struct lvm_copy *group)
{
	const struct lvm_node *all = find(group, find_group(group), "physical_volumes");
	char id[39];

	/* The first is also the beginning of raid10. */
	if (!all || (!strstr(group->text, "type = \"raid1") &&
			    !strstr(group->text, "type = \"mirror")))
		return false;
	for (size_t i = (size_t)(all - group->nodes) + 1; i < all->end;
		i = group->nodes[i].end) {
		get_string(group, &group->nodes[i], "id", id, sizeof(id));
		if (!find_disk(group, id) &&
			!has_word(group, &group->nodes[i], "flags", "MISSING"))
			return true;
	}
	return false;
}

/* Appends "MAJOR:MINOR SECTOR" for `"pv0", 5` of a list of stripes, and moves *at behind it.
 * extent and length are in sectors. */
static int add_stripe(const struct lvm_copy *group, uint64_t extent, uint64_t length,
	const char **at, struct buf *ret, struct err *err)
{
	const struct lvm_node *top = find_group(group), *pv;
	char name[LVM_NAME_SIZE], digits[20], id[39];
	const struct lvm_copy *disk;
	uint64_t start, number, size;
	int used = 0;

	if (sscanf(*at, " \"%127[^\"]\" , %19[0-9] %n", name, digits, &used) != 2 ||
		!str_to_u64(digits, INT64_MAX / extent, &number))
		return -E_FORMAT;
	*at += used + ((*at)[used] == ',');
	pv = find(group, find(group, top, "physical_volumes"), name);
	if (!pv)
		return err_set(err, E_ROOT,
			"on another LV (%s), which is not supported at netboot; if `pvmove` was cut short, let it end",
			name);
	get_string(group, pv, "id", id, sizeof(id));
	if (!get_number(group, pv, "pe_start", &start))
		return -E_FORMAT;
	disk = find_disk(group, id);
	if (!disk)
		return err_set(err, E_ROOT, "a disk is missing (PV %s): connect it", id);
	if (has_word(group, pv, "flags", "MISSING"))
		return err_set(err, E_ROOT,
			"a disk is missing no more, but marked so: `vgextend --restoremissing %s %s`",
			group->name, disk->member->path);
	start += number * extent;
	size = disk->member->size_bytes / LVM_SECTOR;
	if (size && (start > size || length > size - start))
		return err_set(err, E_ROOT,
			"%s is shorter than its PV: give it its old size back, and change nothing else",
			disk->member->path);
	return buf_printf(ret, " %s %llu", disk->number, (unsigned long long)start);
}

static int add_segment(const struct lvm_copy *group, const struct lvm_node *segment,
	struct buf *ret, struct err *err)
{
	uint64_t extent, first, count, stripes, chunk = 0;
	const struct lvm_node *list = find(group, segment, "stripes");
	const char *at = list && list->value ? list->value + 1 : "";
	char type[32];

	get_string(group, segment, "type", type, sizeof(type));
	if (strcmp(type, "striped") != 0)
		return err_set(err, E_ROOT, "type '%.*s' is not supported at netboot",
			(int)strcspn(type, "+"), type); /* its flags */
	if (!get_number(group, find_group(group), "extent_size", &extent) || !extent ||
		!get_number(group, segment, "start_extent", &first) ||
		!get_number(group, segment, "extent_count", &count) ||
		!get_number(group, segment, "stripe_count", &stripes) ||
		first > INT64_MAX / extent || count > INT64_MAX / extent || !stripes ||
		(stripes > 1 && !get_number(group, segment, "stripe_size", &chunk)))
		return -E_FORMAT;
	buf_printf(ret, "%llu %llu ", (unsigned long long)(first * extent),
		(unsigned long long)(count * extent));
	if (stripes == 1)
		buf_add_str(ret, "linear");
	else
		buf_printf(ret, "striped %llu %llu", (unsigned long long)stripes,
			(unsigned long long)chunk);
	for (uint64_t i = 0; i < stripes; i++)
		TRY(add_stripe(group, extent, count * extent / stripes, &at, ret, err));
	return buf_add_str(ret, "\n");
}

/* Whoever writes to the origin of a snapshot, and not through both, spoils the snapshot. */
static int check_snapshots(
	const struct lvm_copy *group, const struct lvm_node *lv, struct err *err)
{
	for (size_t i = 0; i < group->node_count; i++) {
		const struct lvm_node *node = &group->nodes[i];
		char name[LVM_NAME_SIZE];

		if (node->value)
			continue;
		get_string(group, node, "external_origin", name, sizeof(name));
		if (name[0] && is_named(lv, name))
			return err_set(
				err, E_ROOT, "it is the old state of a thin volume");
		get_string(group, node, "origin", name, sizeof(name));
		if (!name[0] || !is_named(lv, name))
			continue;
		if (find(group, node, "merging_store"))
			return err_set(err, E_ROOT,
				"a snapshot is being merged into it: start the OS without promenade until `lvs` shows that no more");
		/* lvs calls a snapshot by the volume that has its data. */
		get_string(group, node, "cow_store", name, sizeof(name));
		node = find(
			group, find(group, find_group(group), "logical_volumes"), name);
		return err_set(err, E_ROOT,
			"it has a snapshot, which would be lost: back it up, then `lvremove %s/%s`",
			group->name, node && get_name(node, name) ? name : "SNAPSHOT");
	}
	return 0;
}

static int add_segments(const struct lvm_copy *group, const struct lvm_node *lv,
	struct lvm_volume *ret, struct err *err)
{
	TRY(check_snapshots(group, lv, err));
	/* `lvconvert --splitmirrors --trackchanges` shows one, with the label of the whole. */
	if (strstr(ret->name, "_rimage_"))
		return err_set(err, E_ROOT, "it is an old half of a mirror");
	for (size_t i = (size_t)(lv - group->nodes) + 1; i < lv->end;
		i = group->nodes[i].end)
		if (!group->nodes[i].value)
			TRY(add_segment(group, &group->nodes[i], &ret->table, err));
	if (has_word(group, lv, "flags", "ACTIVATION_SKIP"))
		return err_set(err, E_ROOT,
			"it is marked to be skipped; `lvchange -kn` clears that");
	return 0;
}

/* device-mapper's name for it: a hyphen within a name is doubled. */
static bool name_map(const char *volume, char ret[LVM_NAME_SIZE])
{
	size_t len = 0;

	for (; *volume && len + 2 < LVM_NAME_SIZE; volume++) {
		ret[len++] = *volume == '/' ? '-' : *volume;
		if (*volume == '-')
			ret[len++] = '-';
	}
	ret[len] = '\0';
	return !*volume;
}

static int read_volume(const struct lvm_copy *group, const struct lvm_node *lv,
	struct lvm_volume *ret, struct err *err)
{
	char name[LVM_NAME_SIZE] = "?", id[33];
	bool good = get_name(lv, name) && get_id(group, lv, id);
	int rc;

	(void)snprintf(ret->name, sizeof(ret->name), "%s/%s", group->name, name);
	(void)snprintf(
		ret->uuid, sizeof(ret->uuid), "LVM-%s%s", group->id, good ? id : "");
	ret->read_only = !has_word(group, lv, "status", "WRITE");
	rc = good && name_map(ret->name, ret->map) ? add_segments(group, lv, ret, err)
						   : -E_FORMAT;
	if (rc == 0)
		return 1;
	buf_done(&ret->table);
	if (rc == -E_FORMAT)
		return err_set(err, E_ROOT, "its metadata is damaged");
	return rc == -ENOMEM ? ERR_OOM(err) : rc;
}

int lvm_next_volume(
	const struct lvm_copy *group, size_t *at, struct lvm_volume *ret, struct err *err)
{
	const struct lvm_node *all = find(group, find_group(group), "logical_volumes");

	*ret = (struct lvm_volume){.name = ""};
	if (!all)
		return 0;
	if (!*at)
		*at = (size_t)(all - group->nodes) + 1;
	while (*at < all->end) {
		const struct lvm_node *lv = &group->nodes[*at];

		*at = lv->end;
		if (has_word(group, lv, "status", "VISIBLE"))
			return read_volume(group, lv, ret, err);
	}
	return 0;
}

bool lvm_has_volume(const struct lvm_copy *group, const struct lvm_volume *volume)
{
	const struct lvm_node *all = find(group, find_group(group), "logical_volumes");
	const struct lvm_node *lv = find(group, all, strchr(volume->name, '/') + 1);
	struct lvm_volume here = {.name = ""};
	bool same = lv && read_volume(group, lv, &here, NULL) == 1 &&
		    strcmp(here.uuid, volume->uuid) == 0 &&
		    strcmp(buf_text(&here.table), buf_text(&volume->table)) == 0;

	buf_done(&here.table);
	return same;
}

void lvm_describe(const struct lvm_copy *group, char *text, size_t size)
{
	struct buf line CLEANUP(buf_done) = BUF_INIT;
	struct lvm_volume volume;
	size_t at = 0;

	buf_printf(&line, "%s%schange %llu:", group->name,
		is_shared(group) ? FACT_GROUP_SHARED : " (",
		(unsigned long long)group->seqno);
	while (line.len < size &&
		lvm_next_volume(group, &at, &volume, &(struct err)ERR_INIT)) {
		buf_printf(&line, " %s", volume.name + strlen(group->name) + 1);
		buf_done(&volume.table);
	}
	(void)snprintf(text, size, "%s)", buf_text(&line));
}
