/* SPDX-License-Identifier: MIT */
#include "site/adopt/erase.h"

#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>

#include "formats/json.h"
#include "formats/json_text.h"
#include "record/record.h"
#include "role/role_value.h"
#include "site/rack/rack.h"
#include "site/screen.h"
#include "site/site.h"

#define DISKS_MAX 64U

void erasure_take_request(struct erasure *erasure, const struct site *site,
	const json_t *request, const struct rack_machine *sender, bool is_live)
{
	const char *text = json_text_at(request, "event"), *hash;
	json_t *event CLEANUP(json_done) = NULL, *offer CLEANUP(json_done) = NULL;
	char description[256];

	if (!sender || !*sender->name)
		return;
	/* Each attempt offers its disks again. */
	if (sender->state == RACK_PREPARED || strstr(text, "\"promenade/role\""))
		(void)json_object_del(erasure->offered, sender->name);
	if (strstr(text, "\"proposal\"") || strstr(text, "\"usedDisk\""))
		event = json_loads(text, 0, NULL);
	hash = json_text_at(
		event, json_object_get(event, "proposal") ? "proposal" : "usedDisk");
	if (value_disk_hash(hash) || json_object_size(json_object_get(erasure->offered,
					     sender->name)) >= DISKS_MAX)
		return;
	if (!erasure->offered)
		erasure->offered = json_object();
	(void)str_show(
		description, sizeof(description), json_text_at(event, "description"));
	offer = json_pack("{s:{s:o}}", sender->name, hash, json_text(description));
	if (json_object_update_recursive(erasure->offered, offer) == 0 && is_live)
		screen_say_once(site->screen,
			"To review the used disks of all new machines, and approve them together, type: erase all");
}

/* The only disk that is left in a former node may be one with data. */
static void show(struct erasure *erasure, const struct site *site, struct rack *rack,
	const char *pattern)
{
	const char *name, *hash;
	json_t *disks, *description;

	erasure->shown = json_object();
	json_object_foreach(erasure->offered, name, disks)
	{
		const struct rack_machine *machine = rack_find(rack, name);

		if (!machine || fnmatch(pattern, name, 0) != 0)
			continue;
		if ((machine->was_node || *machine->os) && strcmp(pattern, name) != 0) {
			screen_say(site->screen,
				"%s is left out, because it has run before; to include it, type: erase %s",
				name, name);
			continue;
		}
		json_object_foreach(disks, hash, description)
		{
			screen_say(site->screen, "  %s: %s", name,
				json_string_value(description));
		}
		(void)json_object_set_new(erasure->shown, name, json_deep_copy(disks));
	}
	for (const struct rack_machine *machine = rack->machines;
		machine != rack->machines + rack->named_count; machine++)
		if (strcmp(machine->code, "E_INSTALL") == 0 &&
			fnmatch(pattern, machine->name, 0) == 0 &&
			!json_object_get(erasure->offered, machine->name))
			screen_say(site->screen,
				"%s is left out, because it offers no disk: its rule may need `pick` and `onTie`; see its message",
				machine->name);
	if (json_object_size(erasure->shown)) {
		screen_say(site->screen,
			"Type 'erase' to ERASE these disks of %zu machine(s), or anything else to cancel.",
			json_object_size(erasure->shown));
		return;
	}
	screen_say(site->screen, "no such machine is waiting for approval");
	json_done(&erasure->shown);
}

static int approve(const struct site *site, json_t *shown, struct err *err)
{
	json_t *approved CLEANUP(json_done) = site_read_json(site, RECORD_SITE_ERASE);

	TRY(OOM_IF(json_is_object(approved) &&
			   json_object_update_recursive(approved, shown) < 0,
		err));
	TRY(site_put_json(site, RECORD_SITE_ERASE,
		json_is_object(approved) ? approved : shown, err));
	/* Another process may be serving the site, and each one reads a file that has changed. */
	return utimensat(AT_FDCWD, site->path, NULL, 0) < 0
		       ? err_errno(err, errno, "touch '%s'", site->path)
		       : 0;
}

void erasure_propose(struct erasure *erasure, const struct site *site, struct rack *rack,
	const char *words)
{
	if (*words)
		show(erasure, site, rack, strcmp(words, "all") == 0 ? "*" : words);
	else
		screen_say(site->screen, "type " ERASURE_USAGE);
}

bool erasure_confirm(struct erasure *erasure, struct site *site, const char *answer)
{
	json_t *shown CLEANUP(json_done) = erasure->shown;
	struct err err = ERR_INIT;

	erasure->shown = NULL;
	if (strcasecmp(answer, "erase") != 0) {
		screen_say(site->screen, "cancelled: nothing is erased");
		return false;
	}
	if (approve(site, shown, &err) < 0)
		screen_say(site->screen, "error: %s", err.text);
	else
		screen_say(site->screen, "the disks of %zu machine(s) are approved",
			json_object_size(shown));
	site->reasons |= SITE_REASON_ERASURE; /* the saved file may not be in effect */
	return true;
}

int erasure_add_to_role(const struct site *site, json_t *role, struct err *err)
{
	json_t *disks = json_object_get(site->erasures, json_text_at(role, "name")),
	       *description;
	const char *hash;

	json_object_foreach(disks, hash, description)
	{
		TRY(OOM_IF(json_push(role, "os.erase", json_string(hash)) < 0, err));
	}
	return 0;
}

void erasure_done(struct erasure *erasure)
{
	json_done(&erasure->offered);
	json_done(&erasure->shown);
}
