/* SPDX-License-Identifier: MIT */
/* Which machine a BMC belongs to. */
#include "site/bmc/parts.h"

#include <ctype.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <time.h>

#include "crypto/verify.h"
#include "formats/json.h"
#include "model/install.h"
#include "record/record.h"
#include "role/rack/bmc_address.h"
#include "role/role_value.h"
#include "site/bmc/bmc.h"
#include "site/serve/site_parts.h"

#define BY_MATCH                                                                         \
	(-1) /* in place of the time since which a machine has had its identity */
#define ALPHANUMERIC "0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"

struct str_path bmc_swap_uuid(const char *uuid)
{
	return strlen(uuid) != 36 ? str_path("%s", uuid)
				  : str_path("%.2s%.2s%.2s%.2s-%.2s%.2s-%.2s%.2s%s",
					    uuid + 6, uuid + 4, uuid + 2, uuid, uuid + 11,
					    uuid + 9, uuid + 16, uuid + 14, uuid + 18);
}

bool bmc_proves_key(const struct cluster_machine *machine)
{
	return machine && machine->bmc.url &&
	       machine->bmc.console != CLUSTER_CONSOLE_NONE;
}

static bool is_usable_uuid(const char *uuid)
{
	return !value_uuid(uuid) && install_uuid_is_unique(uuid) &&
	       uuid[strspn(uuid, "0f-")];
}

/* It becomes a file name, and a word in boot scripts. Placeholders such as "To be filled" have no digit. */
static bool is_usable_serial(const char *serial)
{
	return strspn(serial, ALPHANUMERIC) &&
	       !serial[strspn(serial, ALPHANUMERIC "._-")] &&
	       strpbrk(serial, "123456789") && !strstr("01234567890", serial);
}

static int compare(struct bmc *bmc, const char *uuid, const char *serial,
	const char *source, struct err *err)
{
	if (uuid && *uuid && *bmc->uuid) {
		if (strcmp(uuid, bmc->uuid) != 0 &&
			strcmp(bmc_swap_uuid(uuid).text, bmc->uuid) != 0)
			return bmc_fail(bmc, "BMC-IDENTITY", err,
				"the BMC reports the UUID %s, but %s %s", bmc->uuid,
				source, uuid);
	} else if (serial && *serial && *bmc->serial &&
		   strcasecmp(serial, bmc->serial) != 0) {
		return bmc_fail(bmc, "BMC-IDENTITY", err,
			"the BMC reports the serial number %s, but %s %s", bmc->serial,
			source, serial);
	}
	return 0;
}

int bmc_check_identity(struct bmc *bmc, struct err *err)
{
	const struct role_match *match = &bmc->machine->match;

	for (char *at = bmc->uuid; *at; at++)
		*at = (char)tolower((unsigned char)*at);
	if (!is_usable_uuid(bmc->uuid))
		*bmc->uuid = '\0';
	if (!is_usable_serial(bmc->serial))
		*bmc->serial = '\0';
	if (match->present)
		TRY(compare(bmc, match->uuid, match->serial, "'match' has", err));
	if (json_object_get(bmc->state, "identified"))
		return compare(bmc, json_text_at(bmc->state, "uuid"),
			json_text_at(bmc->state, "serial"), "it used to report", err);
	if (!*bmc->uuid && !*bmc->serial)
		return match->present
			       ? 0
			       : bmc_fail(bmc, "BMC-IDENTITY", err,
					 "the BMC reports no usable UUID or serial number, so the machine needs 'match'");
	return OOM_IF(
		json_object_update_new(bmc->state,
			json_pack("{s:s, s:s, s:I}", "uuid", bmc->uuid, "serial",
				bmc->serial, "identified", (json_int_t)time(NULL))) < 0,
		err);
}

/* An identity belongs to the machine that has had it longest, so one BMC cannot take another machine's role away. */
static int claim(json_t *owners, const char *id, const char *name, json_int_t since)
{
	const json_t *owner = json_object_get(owners, id);

	if (!id || !*id ||
		(owner && json_integer_value(json_object_get(owner, "since")) <= since))
		return 0;
	TRY(json_object_set_new(
		owners, id, json_pack("{s:s, s:I}", "name", name, "since", since)));
	return json_object_set(
		owners, bmc_swap_uuid(id).text, json_object_get(owners, id));
}

static const char *id_of(const json_t *state)
{
	return json_text_at(state, *json_text_at(state, "uuid") ? "uuid" : "serial");
}

/* Returns 1 if the match has changed. */
static int set_match(struct cluster_machine *machine, const json_t *state,
	const json_t *note, const json_t *owners)
{
	struct role_match *match = &machine->match;
	struct str_path id = json_is_true(json_object_get(note, "swapped"))
				     ? bmc_swap_uuid(id_of(state))
				     : str_path("%s", id_of(state));
	char **field = *json_text_at(state, "uuid") ? &match->uuid : &match->serial,
	     *copy;

	machine->bmc.is_identified =
		strcmp(json_text_at(json_object_get(owners, id.text), "name"),
			machine->name) == 0 &&
		json_integer_value(json_object_get(
			json_object_get(owners, json_text_at(state, "serial")),
			"since")) != BY_MATCH;
	machine->bmc.is_duplicate = *id.text && !machine->bmc.is_identified;
	if (!machine->bmc.is_identified) {
		char digest[65];

		TRY(verify_sha256_of(machine->name, strlen(machine->name), digest, NULL));
		id = str_path(RACK_UNKNOWN_UUID "%.12s", digest);
		field = &match->uuid;
	}
	if (*field && strcmp(*field, id.text) == 0)
		return 0;
	copy = strdup(id.text);
	if (!copy)
		return -ENOMEM;
	free(match->uuid);
	free(match->serial);
	match->uuid = match->serial = NULL;
	*field = copy;
	return 1;
}

int bmc_identify_machines(const struct site *site, struct cluster_document *document)
{
	json_t *notes CLEANUP(json_done) = site_read_json(site, RECORD_SITE_BMC_NOTES);
	json_t *states CLEANUP(json_done) = json_object(),
		       *owners CLEANUP(json_done) = json_object();
	bool has_changed = false;

	for (size_t i = 0; i < document->machine_count; i++) {
		const struct cluster_machine *machine = &document->machines[i];
		json_t *state =
			machine->match.present ? NULL : bmc_read_state(site, machine);

		if (state) {
			TRY(json_object_set_new(states, machine->name, state));
			TRY(claim(owners, id_of(state), machine->name,
				json_integer_value(
					json_object_get(state, "identified"))));
		} else if (machine->match.present) {
			TRY(claim(owners,
				machine->match.uuid ? machine->match.uuid
						    : machine->match.serial,
				machine->name, BY_MATCH));
		}
	}
	for (size_t i = 0; i < document->machine_count; i++) {
		struct cluster_machine *machine = &document->machines[i];
		const json_t *note =
			machine->bmc.url ? json_object_get(notes,
						   bmc_address_of(machine->bmc.url).id)
					 : NULL;
		const char *approved =
			machine->bmc.erases_once && !json_object_get(note, "prepared")
				? json_text_at(note, "destroy")
				: "";
		const int rc = machine->match.present
				       ? 0
				       : set_match(machine,
						 json_object_get(states, machine->name),
						 note, owners);

		if (rc < 0)
			return rc;
		machine->bmc.is_identified |= machine->match.present;
		has_changed |= rc || strcmp(approved, machine->bmc.approved) != 0;
		(void)str_copy(
			machine->bmc.approved, sizeof(machine->bmc.approved), approved);
	}
	return has_changed;
}
