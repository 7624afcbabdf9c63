/* SPDX-License-Identifier: MIT */
#include "report/inventory.h"

#include <string.h>

#include "formats/json.h"
#include "formats/json_text.h"
#include "model/disk/disk_search.h"
#include "model/install.h"

/* The server's log may have been rotated. */
#define REPEAT_MS 300000U
#define NICS_MAX 24U
/* nginx logs a body of up to 16 KiB. */
#define BYTES_MAX 13000U

static json_t *list_nics(const struct facts *facts)
{
	json_t *nics = json_array();

	for (size_t i = 0; i < facts->nic_count && i < NICS_MAX; i++) {
		const struct fact_nic *nic = &facts->nics[i];

		(void)json_array_append_new(nics,
			json_text(PATH("%s %s, %s, %s", *nic->name ? nic->name : nic->bdf,
				nic->mac, *nic->driver ? nic->driver : "no driver",
				nic->carrier != 1     ? "no link"
				: nic->speed_mbps > 0 ? PATH("%d Mb/s", nic->speed_mbps)
						      : "link up")));
	}
	return nics;
}

/* The smallest come first, because those are the boot disks of a storage server whose list is cut. */
static json_t *list_disks(const struct facts *facts)
{
	json_t *disks = json_array();

	for (size_t i = 0; i < facts->disk_count; i++) {
		const struct fact_disk *disk = &facts->disks[i];
		const json_int_t gib = (json_int_t)(disk->size_bytes >> 30);
		size_t at = json_array_size(disks);
		struct install_offer offer;

		if (!disk->size_bytes || !install_describe(facts, disk, &offer))
			continue;
		while (at && json_integer_value(json_object_get(
				     json_array_get(disks, at - 1), "gib")) > gib)
			at--;
		(void)json_array_insert_new(disks, at,
			json_pack("{s:o, s:o, s:s, s:I, s:s, s:o, s:s, s:o, s:s, s:i}",
				"name", json_text(str_base_name(disk->path)), "model",
				json_text(disk->model), "kind", disk->kind, "gib", gib,
				"key", offer.key, "id", json_text(offer.id), "obstacle",
				offer.obstacle, "contents", json_text(offer.contents),
				"hash", offer.hash, "generation", (int)offer.generation));
	}
	return disks;
}

void report_inventory(struct report *report, const struct facts *facts, uint64_t now_ms,
	struct report_inventory *last)
{
	json_t *inventory CLEANUP(json_done) = json_pack("{s:i, s:I, s:o, s:o}", "cpus",
		(int)facts->cpus, "memoryMiB", (json_int_t)(facts->memory_kib >> 10),
		"nics", list_nics(facts), "disks", list_disks(facts));
	json_t *disks = json_object_get(inventory, "disks");
	struct buf text CLEANUP(buf_done) = BUF_INIT;

	while (inventory && json_add_line(&text, inventory) == 0 &&
		text.len > BYTES_MAX &&
		json_array_remove(disks, json_array_size(disks) - 1) == 0)
		buf_done(&text);
	if (!text.len || (now_ms < last->repeat_ms &&
				 strcmp(text.bytes, buf_text(&last->sent)) == 0))
		return;
	report_add(report, REPORT_KIND_PROGRESS, "inventory", "waits for a role",
		json_pack("{s:O}", "inventory", inventory));
	buf_done(&last->sent);
	*last = (struct report_inventory){buf_move(&text), now_ms + REPEAT_MS};
}

void report_used_disk(struct report *report, const struct facts *facts,
	const struct role_install *install, const struct fact_disk *disk)
{
	struct install_offer offer;

	if (!install_offer_used(facts, disk, &offer) ||
		disk_find_approval(facts, install, disk))
		return;
	report_add(report, REPORT_KIND_PROGRESS, "install",
		PATH("the disk %s has %s", offer.id, offer.contents),
		json_pack("{s:s}",
			install->present && disk == install_propose(facts, install)
				? "proposal"
				: "usedDisk",
			offer.hash));
}

void report_proposal(struct report *report, const struct facts *facts,
	const struct role_install *install)
{
	const struct fact_disk *disk = install_propose(facts, install);
	struct disk_search search;

	report_used_disk(report, facts, install, disk);
	if (!disk || !install->mirror.present)
		return;
	search = disk_search_mirror(facts, install, disk, true);
	if (disk_search_run(&search, &disk, NULL) < 0)
		report_used_disk(report, facts, install, search.used);
}
