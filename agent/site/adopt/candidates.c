/* SPDX-License-Identifier: MIT */
/* Anybody on the boot network can report an inventory, so every member is copied as a text or a number. */
#include <string.h>

#include "formats/json.h"
#include "formats/json_text.h"
#include "role/role_value.h"
#include "site/adopt/adopt.h"

#define NODE_OS_MIN_GIB 13
#define ENTRIES_MAX 96U

bool adopt_installs(const struct site *site)
{
	const struct cluster_document *document = &site->document;

	return document->serve.node_os || document->serve.image ||
	       document->defaults.os.install.image.url;
}

bool adopt_needs_control_plane(const struct site *site)
{
	return site->document.version && !*site->first.name;
}

static json_int_t number_at(const json_t *object, const char *key)
{
	return json_integer_value(json_object_get(object, key));
}

/* A member of the cluster looks like a new machine once its NIC is replaced. */
static struct str_path describe_contents(const struct site *site, const json_t *disk)
{
	const char *contents = json_text_at(disk, "contents");

	if (!*json_text_at(disk, "hash"))
		return str_path("blank");
	if (!number_at(disk, "generation"))
		return str_path("%s", *contents ? contents : "unknown data");
	for (size_t i = 0; i < site->document.machine_count; i++) {
		const struct cluster_machine *machine = &site->document.machines[i];
		const struct role_install *install = &machine->own.os.install;
		const char *id =
			install->disk.wwn ? install->disk.wwn : install->disk.serial;

		if (id && strcmp(id, json_text_at(disk, "id")) == 0)
			return str_path(
				"the cluster data of %s, which names this disk (%s)",
				machine->name, contents);
	}
	return str_path("a node that Promenade has installed, with any cluster data (%s)",
		contents);
}

static json_t *describe_disk(const struct site *site, const json_t *disk)
{
	static const char *const copied[] = {"name", "key", "id", "hash", "obstacle"};
	const char *model = json_text_at(disk, "model");
	json_t *view = json_pack("{s:o, s:o, s:I}", "text",
		json_text(PATH("%s: %lld GiB %s, %s%s%s %s", json_text_at(disk, "name"),
			number_at(disk, "gib"), json_text_at(disk, "kind"), model,
			*model ? ", " : "", json_text_at(disk, "key"),
			json_text_at(disk, "id"))),
		"contents", json_text(describe_contents(site, disk).text), "generation",
		number_at(disk, "generation") & 0xffff);

	for (size_t i = 0; i < ARRAY_LEN(copied); i++)
		(void)json_object_set_new(
			view, copied[i], json_text(json_text_at(disk, copied[i])));
	if (site->document.serve.node_os && number_at(disk, "gib") < NODE_OS_MIN_GIB &&
		!*json_text_at(disk, "obstacle"))
		(void)json_object_set_new(view, "obstacle",
			json_sprintf("is smaller than the %d GiB that the node OS needs",
				NODE_OS_MIN_GIB));
	return view;
}

static const json_t *find_installed(const json_t *disks)
{
	for (size_t i = 0; i < json_array_size(disks); i++)
		if (number_at(json_array_get(disks, i), "generation"))
			return json_array_get(disks, i);
	return NULL;
}

/* An earlier installation comes first, because a machine refuses to have one image on two disks. Then comes the smallest blank disk, and then the smallest one. */
static const char *propose_disk(const json_t *disks)
{
	const json_t *best = NULL, *installed = find_installed(disks);

	if (installed && !*json_text_at(installed, "obstacle"))
		return json_text_at(installed, "id");
	for (size_t i = 0; i < json_array_size(disks); i++) {
		const json_t *disk = json_array_get(disks, i);

		if (!*json_text_at(disk, "obstacle") &&
			(!best || (*json_text_at(best, "hash") &&
					  !*json_text_at(disk, "hash"))))
			best = disk;
	}
	return json_text_at(best, "id");
}

json_t *adopt_describe(const struct site *site, const struct rack *rack,
	const struct rack_machine *machine)
{
	const char *mac = machine->ids[RACK_MAC], *serial = machine->ids[RACK_SERIAL];
	const json_t *inventory = json_object_get(rack->inventories, mac);
	json_t *disks, *nics;

	if (!inventory || value_mac(mac))
		return NULL;
	disks = json_array();
	nics = json_array();
	for (size_t i = 0; i < ENTRIES_MAX; i++) {
		const json_t *disk =
			json_array_get(json_object_get(inventory, "disks"), i);
		const char *nic = json_string_value(
			json_array_get(json_object_get(inventory, "nics"), i));

		if (!disk && !nic)
			break;
		if (disk)
			(void)json_array_append_new(disks, describe_disk(site, disk));
		if (nic)
			(void)json_array_append_new(nics, json_text(nic));
	}
	return json_pack("{s:b, s:s, s:s, s:o, s:o, s:s, s:o, s:o}", "wasNode",
		find_installed(disks) != NULL, "mac", mac, "address", machine->address,
		"model",
		json_text(PATH("%s%s%s",
			*machine->product ? machine->product : "Unknown model",
			*serial ? ", serial " : "", serial)),
		"size",
		json_sprintf("%lld CPU(s), %.0f GiB of memory",
			number_at(inventory, "cpus"),
			(double)number_at(inventory, "memoryMiB") / 1024),
		"proposed", propose_disk(disks), "disks", disks, "nics", nics);
}

json_t *adopt_view(const struct site *site, const struct rack *rack)
{
	json_t *machines = json_array();

	for (size_t i = rack->named_count; i < rack->count; i++)
		(void)json_array_append_new(
			machines, adopt_describe(site, rack, &rack->machines[i]));
	return json_pack("{s:o, s:b, s:b, s:o}", "file",
		json_text(str_base_name(site->path)), "installs", adopt_installs(site),
		"needsControlPlane", adopt_needs_control_plane(site), "machines",
		machines);
}
