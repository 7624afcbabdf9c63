/* SPDX-License-Identifier: MIT */
/* The table of the fields of struct facts, by which facts_text.c renders and parses them
 * and facts_done() frees them. */
#include "model/facts_fields.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "model/facts.h"
#include "model/nic_ids.h"

#define FIELD(owner, member, kind)                                                       \
	{                                                                                \
#member, FACT_##kind, offsetof(owner, member), 0, NULL                   \
	}
#define TEXT(owner, member)                                                              \
	{                                                                                \
#member, FACT_TEXT, offsetof(owner, member),                             \
			sizeof(((owner *)0)->member), NULL                               \
	}
#define SLOT(member, kind, size)                                                         \
	{                                                                                \
		"slots_" #member, FACT_##kind, offsetof(struct fact_disk, slots.member), \
			size, NULL                                                       \
	}
#define END                                                                              \
	{                                                                                \
		NULL, FACT_TEXT, 0, 0, NULL                                              \
	}
#define COUNT_FOLLOWS(owner, items, count)                                               \
	_Static_assert(                                                                  \
		offsetof(owner, count) == offsetof(owner, items) + sizeof(void *),       \
		"ITEMS: the count follows the pointer")

COUNT_FOLLOWS(struct facts, nics, nic_count);
COUNT_FOLLOWS(struct facts, unclaimed, unclaimed_count);
COUNT_FOLLOWS(struct facts, swaps, swap_count);
COUNT_FOLLOWS(struct facts, disks, disk_count);
COUNT_FOLLOWS(struct fact_disk, partitions, partition_count);

static const struct fact_field nic_fields[] = {
	TEXT(struct fact_nic, name),
	TEXT(struct fact_nic, mac),
	TEXT(struct fact_nic, bdf),
	TEXT(struct fact_nic, driver),
	TEXT(struct fact_nic, state),
	FIELD(struct fact_nic, vendor, HEX16),
	FIELD(struct fact_nic, device, HEX16),
	FIELD(struct fact_nic, carrier, INT),
	FIELD(struct fact_nic, speed_mbps, INT),
	FIELD(struct fact_nic, config_readable, BOOL),
	FIELD(struct fact_nic, tx_timeouts, U64),
	FIELD(struct fact_nic, boot, BOOL),
	TEXT(struct fact_nic, wire),
	END,
};

static const struct fact_field unclaimed_fields[] = {
	TEXT(struct fact_unclaimed, bdf),
	TEXT(struct fact_unclaimed, kind),
	FIELD(struct fact_unclaimed, vendor, HEX16),
	FIELD(struct fact_unclaimed, device, HEX16),
	END,
};

static const struct fact_field swap_fields[] = {
	TEXT(struct fact_swap, device),
	FIELD(struct fact_swap, size_kib, U64),
	END,
};

static const struct fact_field partition_fields[] = {
	TEXT(struct fact_partition, path),
	FIELD(struct fact_partition, number, UINT),
	FIELD(struct fact_partition, size_bytes, U64),
	TEXT(struct fact_partition, type),
	TEXT(struct fact_partition, label),
	TEXT(struct fact_partition, uuid),
	TEXT(struct fact_partition, uuid_sub),
	TEXT(struct fact_partition, content),
	TEXT(struct fact_partition, log),
	FIELD(struct fact_partition, devices, UINT),
	TEXT(struct fact_partition, partuuid),
	TEXT(struct fact_partition, partlabel),
	TEXT(struct fact_partition, part_type),
	TEXT(struct fact_partition, holder),
	TEXT(struct fact_partition, group),
	TEXT(struct fact_partition, why),
	END,
};

static const struct fact_field disk_fields[] = {
	TEXT(struct fact_disk, path),
	TEXT(struct fact_disk, name),
	TEXT(struct fact_disk, id),
	TEXT(struct fact_disk, wwn),
	TEXT(struct fact_disk, serial),
	TEXT(struct fact_disk, model),
	TEXT(struct fact_disk, by_path),
	TEXT(struct fact_disk, kind),
	TEXT(struct fact_disk, table),
	TEXT(struct fact_disk, content),
	TEXT(struct fact_disk, signatures),
	TEXT(struct fact_disk, given_up),
	SLOT(format, UINT, 0),
	SLOT(slot, UINT, 0),
	SLOT(serial, UINT, 0),
	SLOT(is_mirrored, UINT, 0),
	SLOT(id, TEXT, sizeof(((struct slots_state *)0)->id)),
	FIELD(struct fact_disk, size_bytes, U64),
	FIELD(struct fact_disk, read_only, BOOL),
	FIELD(struct fact_disk, removable, BOOL),
	{"partition", FACT_ITEMS, offsetof(struct fact_disk, partitions),
		sizeof(struct fact_partition), partition_fields},
	END,
};

static const struct fact_field top_fields[] = {
	TEXT(struct facts, kernel),
	TEXT(struct facts, arch),
	TEXT(struct facts, cmdline),
	TEXT(struct facts, uuid),
	TEXT(struct facts, serial),
	TEXT(struct facts, asset),
	TEXT(struct facts, vendor),
	TEXT(struct facts, product),
	TEXT(struct facts, firmware),
	FIELD(struct facts, memory_kib, U64),
	FIELD(struct facts, cpus, UINT),
	FIELD(struct facts, cgroup2, BOOL),
	FIELD(struct facts, kernel_refused, BOOL),
	FIELD(struct facts, overlay, INT),
	FIELD(struct facts, clock_unix, I64),
	FIELD(struct facts, clock_synced, BOOL),
	FIELD(struct facts, has_rtc, BOOL),
	{"nic", FACT_ITEMS, offsetof(struct facts, nics), sizeof(struct fact_nic),
		nic_fields},
	{"unclaimed", FACT_ITEMS, offsetof(struct facts, unclaimed),
		sizeof(struct fact_unclaimed), unclaimed_fields},
	{"swap", FACT_ITEMS, offsetof(struct facts, swaps), sizeof(struct fact_swap),
		swap_fields},
	{"disk", FACT_ITEMS, offsetof(struct facts, disks), sizeof(struct fact_disk),
		disk_fields},
	FIELD(struct facts, target.known, BOOL),
	TEXT(struct facts, target.os_id),
	TEXT(struct facts, target.os_version),
	FIELD(struct facts, target.has_modules, BOOL),
	TEXT(struct facts, target.newest_kernel),
	FIELD(struct facts, target.has_newer_build, FLAG),
	FIELD(struct facts, target.has_parameters, FLAG),
	FIELD(struct facts, target.overlay, INT),
	FIELD(struct facts, target.has_containerd, BOOL),
	FIELD(struct facts, target.has_docker, BOOL),
	FIELD(struct facts, target.has_kubelet, BOOL),
	FIELD(struct facts, target.prepared, BOOL),
	FIELD(struct facts, target.prepared_serial, U64),
	FIELD(struct facts, target.last_serial, U64),
	FIELD(struct facts, target.network_manager, NETWORK),
	FIELD(struct facts, member.joined, FLAG),
	FIELD(struct facts, member.control_plane, FLAG),
	FIELD(struct facts, member.has_kubeconfig, FLAG),
	FIELD(struct facts, member.is_leaving, FLAG),
	FIELD(struct facts, member.has_copy, FLAG),
	FIELD(struct facts, member.is_parked, FLAG),
	FIELD(struct facts, member.is_unknown, FLAG),
	TEXT(struct facts, member.recovered),
	TEXT(struct facts, member.kubernetes),
	TEXT(struct facts, member.etcd),
	TEXT(struct facts, member.role_name),
	TEXT(struct facts, member.role_version),
	TEXT(struct facts, member.role_pin),
	TEXT(struct facts, member.kubelet_image),
	TEXT(struct facts, member.upgrade),
	FIELD(struct facts, member.artifacts, LIST),
	FIELD(struct facts, lease.known, BOOL),
	TEXT(struct facts, lease.link),
	TEXT(struct facts, lease.kind),
	TEXT(struct facts, lease.parent),
	FIELD(struct facts, lease.vlan_id, UINT),
	TEXT(struct facts, lease.mac),
	TEXT(struct facts, lease.address),
	FIELD(struct facts, lease.prefix_len, UINT),
	TEXT(struct facts, lease.gateway),
	FIELD(struct facts, lease.dns, LIST),
	FIELD(struct facts, lease.ntp, LIST),
	TEXT(struct facts, lease.hostname),
	TEXT(struct facts, lease.domain),
	FIELD(struct facts, lease.mtu, UINT),
	FIELD(struct facts, lease.has_routes, BOOL),
	TEXT(struct facts, lease.client_id),
	TEXT(struct facts, instance.id),
	TEXT(struct facts, instance.hostname),
	TEXT(struct facts, instance.region),
	TEXT(struct facts, instance.zone),
	END,
};

const struct fact_field *facts_fields(void)
{
	return top_fields;
}

static void free_fields(const struct fact_field *field, char *base)
{
	for (; field->key; field++) {
		char *items;
		size_t count;

		if (field->type == FACT_LIST)
			strlist_done((struct strlist *)(void *)(base + field->offset));
		if (field->type != FACT_ITEMS)
			continue;
		items = fact_items(field, base, &count);
		for (size_t i = 0; i < count; i++)
			free_fields(field->items, items + i * field->size);
		free(items);
	}
}

const char *facts_boot_mac(const struct facts *facts)
{
	for (size_t i = 0; i < facts->nic_count; i++)
		if (facts->nics[i].boot)
			return facts->nics[i].mac;
	return facts->lease.mac;
}

void facts_done(struct facts *facts)
{
	free_fields(top_fields, (char *)facts);
	*facts = (struct facts){0};
}

char *fact_items(const struct fact_field *field, const char *base, size_t *ret_count)
{
	char *items;

	memcpy(&items, base + field->offset, sizeof(items));
	memcpy(ret_count, base + field->offset + sizeof(items), sizeof(*ret_count));
	return items;
}

/* Names a model by its first controller, and the places of all of them: the ports of a
 * card are of one model. */
static void add_model(const struct facts *facts, size_t index, struct buf *ret)
{
	const struct fact_unclaimed *first = &facts->unclaimed[index];

	buf_printf(ret, "%s the %s controller %04x:%04x at %s", ret->len ? " and" : "",
		first->kind, first->vendor, first->device, first->bdf);
	for (size_t i = index + 1; i < facts->unclaimed_count; i++) {
		const struct fact_unclaimed *other = &facts->unclaimed[i];

		if (other->vendor == first->vendor && other->device == first->device)
			buf_printf(ret, ", %s", other->bdf);
	}
}

int facts_add_unclaimed(const struct facts *facts, const char *kind, struct buf *ret)
{
	struct buf models CLEANUP(buf_done) = BUF_INIT;
	struct buf ids CLEANUP(buf_done) = BUF_INIT;

	for (size_t i = 0; i < facts->unclaimed_count; i++) {
		const struct fact_unclaimed *one = &facts->unclaimed[i];
		char id[16];

		(void)snprintf(id, sizeof(id), "%04x:%04x", one->vendor, one->device);
		if ((kind && strcmp(kind, one->kind) != 0) || strstr(buf_text(&ids), id))
			continue;
		add_model(facts, i, &models);
		buf_printf(&ids, "%s%s", ids.len ? "," : "", id);
	}
	if (models.failed || ids.failed)
		return -ENOMEM;
	if (!ids.len)
		return 0;
	return buf_printf(ret,
		"no driver in this image claims%s; add it with `make initramfs ADD=%s`",
		buf_text(&models), buf_text(&ids));
}

bool fact_nic_is_broadcom(const struct fact_nic *nic)
{
	static const char *const drivers[] = {
		"tg3", "bnx2", "bnx2x", "bnxt_en", "bnge", "bng_en", "b44"};

	/* A card newer than the table is known by the driver that took it. */
	return str_equals_any(nic->driver, drivers, ARRAY_LEN(drivers)) ||
	       nic_ids_driver(nic->vendor, nic->device) != NULL;
}
