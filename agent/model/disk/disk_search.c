/* SPDX-License-Identifier: MIT */
#include "model/disk/disk_search.h"

#include <string.h>

#include "model/disk/disk_rule.h"
#include "model/install.h"
#include "model/install_contents.h"
#include "model/disk/slots.h"

struct winner {
	const struct fact_disk *disk, *rival;
};

static bool suits_mirror(const struct disk_search *search, const struct fact_disk *disk)
{
	const struct role_disk *rule = search->rule;
	const struct fact_disk *half = search->half;

	if (install_is_path(half, disk) || disk->size_bytes < search->least_bytes ||
		disk_is_reserved(search->facts, search->install, disk,
			disk_given_name(rule) ? NULL : half))
		return false;
	if (disk_given_name(rule) || rule->model || rule->kind != ROLE_DISK_ANY ||
		rule->min_gib || rule->max_gib)
		return true;
	return disk_fits_rule(&search->install->disk, disk) &&
	       strcmp(disk->kind, half->kind) == 0 &&
	       disk->size_bytes <= half->size_bytes / 10 * 11;
}

bool disk_search_suits(const struct disk_search *search, const struct fact_disk *disk)
{
	const struct facts *facts = search->facts;
	const struct role_install *install = search->install;
	const bool is_named = disk_given_name(search->rule);
	/* If both halves are named, either one may be the one that was replaced. */
	const bool is_first_half = search->half && is_named &&
				   install_names_disk(install) &&
				   disk_matches(facts, &install->disk, disk);

	if (!(disk_matches(facts, search->rule, disk) || is_first_half) ||
		disk->has_kept ||
		(search->is_taken && search->is_taken(search->context, disk)))
		return false;
	return search->half ? suits_mirror(search, disk)
			    : is_named || !disk_is_reserved(facts, install, disk, NULL);
}

static void compete(const struct disk_search *search, const struct fact_disk *disk,
	struct winner *winner)
{
	const struct role_disk *rule = search->rule;
	const bool is_tie = winner->disk && disk->size_bytes == winner->disk->size_bytes;

	if (is_tie &&
		(rule->on_tie == ROLE_TIE_FIRST ||
			(search->half && search->install->disk.on_tie == ROLE_TIE_FIRST)))
		winner->disk = disk_is_before(disk, winner->disk) ? disk : winner->disk;
	else if (winner->disk && (is_tie || rule->pick == ROLE_PICK_ONLY))
		winner->rival = disk;
	else if (!winner->disk || (rule->pick == ROLE_PICK_SMALLEST) ==
					  (disk->size_bytes < winner->disk->size_bytes))
		*winner = (struct winner){disk, NULL};
}

int disk_ask_approval(const struct facts *facts, const struct fact_disk *disk,
	const char *why, struct err *err)
{
	struct contents contents CLEANUP(contents_done) = {.shared = NULL};
	char name[DISK_TEXT_SIZE];

	disk_describe(facts, disk, name, sizeof(name));
	TRY(contents_read(facts, disk, &contents, err));
	if (contents.shared)
		return err_set(err, E_INSTALL,
			"%s has shared storage, which other machines may be using; name another disk",
			name);
	return err_set(err, E_INSTALL,
		"%s %s; back up what you need, then add '%s' to os.erase to destroy all that is on it: %s",
		name, why, contents.hash, contents.summary);
}

static const char *explain_name(const struct disk_search *search)
{
	for (size_t i = 0; i < search->facts->disk_count; i++) {
		const struct fact_disk *disk = &search->facts->disks[i];

		if (!disk_has_name(search->facts, search->rule, disk))
			continue;
		if (disk_find_obstacle(disk))
			return disk_find_obstacle(disk);
		return disk->size_bytes < search->least_bytes
			       ? "is smaller than the first disk"
			       : "is used for the OS or for another mount point";
	}
	return "is not connected";
}

int disk_search_run(
	struct disk_search *search, const struct fact_disk **ret, struct err *err)
{
	const struct facts *facts = search->facts;
	struct winner usable = {NULL, NULL}, used = {NULL, NULL};
	char first[DISK_TEXT_SIZE], second[DISK_TEXT_SIZE];

	for (size_t i = 0; i < facts->disk_count; i++) {
		const struct fact_disk *disk = &facts->disks[i];

		if (disk_search_suits(search, disk))
			compete(search, disk,
				disk_is_blank(disk) || disk_find_approval(facts,
							       search->install, disk)
					? &usable
					: &used);
	}
	if (!usable.disk && used.disk) {
		search->used = used.rival ? NULL : used.disk;
		return disk_ask_approval(facts, used.disk,
			PATH("matches %s, but is not blank%s", search->purpose,
				!search->half && disk_is_data(used.disk)
					? ". It is a data disk: name it in the entry to keep its data. Otherwise it must be erased"
					: ""),
			err);
	}
	if (!usable.disk && disk_given_name(search->rule))
		return err_set(err, E_ROOT, "the disk '%s' of %s %s",
			disk_given_name(search->rule), search->purpose,
			explain_name(search));
	if (!usable.disk)
		return err_set(err, E_ROOT,
			"no free disk matches %s; connect a blank disk%s, or name one there",
			search->purpose,
			search->half
				? PATH(" of the same kind and size as %s (at least %llu MiB)",
					  search->half->path,
					  (unsigned long long)search->least_bytes >> 20)
				: "");
	if (!usable.rival) {
		*ret = usable.disk;
		return 0;
	}
	disk_describe(facts, usable.disk, first, sizeof(first));
	disk_describe(facts, usable.rival, second, sizeof(second));
	return err_set(err, E_INSTALL,
		"%s and %s both match %s; name one there, or add `%s`", first, second,
		search->purpose,
		usable.disk->size_bytes == usable.rival->size_bytes ? "onTie: first"
								    : "pick: smallest");
}

struct disk_search disk_search_mirror(const struct facts *facts,
	const struct role_install *install, const struct fact_disk *half, bool is_new)
{
	const struct fact_partition *var =
		is_new ? NULL : slots_partition(half, SLOT_VAR);

	return (struct disk_search){facts, install, &install->mirror, "os.install.mirror",
		half,
		.least_bytes = var ? var->start_bytes + var->size_bytes + (32U << 10)
				   : half->size_bytes};
}
