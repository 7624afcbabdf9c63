/* SPDX-License-Identifier: MIT */
/* Which machine a BMC belongs to. */
#include "site/bmc/parts.h"

#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <time.h>

#include "crypto/verify.h"
#include "formats/json.h"
#include "formats/json_text.h"
#include "host/sysfs.h"
#include "model/install.h"
#include "record/record.h"
#include "role/rack/bmc_address.h"
#include "role/role_value.h"
#include "site/bmc/bmc.h"
#include "site/site.h"

#define BY_MATCH                                                                         \
	(-1) /* in place of the time since which a machine has had its identity */
#define ALPHANUMERIC "0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"

/* "" stands for an unknown value. */
struct identity {
	const char *uuid, *serial;
};

/* How well two identities agree, in ascending order. */
enum fit { FIT_CONFLICT, FIT_UNKNOWN, FIT_SERIAL, FIT_UUID, FIT_BOTH };

struct str_path bmc_swap_uuid(const char *uuid)
{
	const struct str_path copy = str_path("%s", uuid);
	const char *id = copy.text;

	if (strlen(id) != 36)
		return copy;
	return str_path("%.2s%.2s%.2s%.2s-%.2s%.2s-%.2s%.2s%s", id + 6, id + 4, id + 2,
		id, id + 11, id + 9, id + 16, id + 14, id + 18);
}

bool bmc_proves_key(const struct cluster_machine *machine)
{
	return machine && machine->bmc.url &&
	       machine->bmc.console != CLUSTER_CONSOLE_NONE;
}

/* IPMI 2.0, section 20.8, reverses all 16 bytes. Takes a well-formed UUID. */
static struct str_path reverse_uuid(const char *uuid)
{
	return str_path(
		"%.2s%.2s%.2s%.2s-%.2s%.2s-%.2s%.2s-%.2s%.2s-%.2s%.2s%.2s%.2s%.2s%.2s",
		uuid + 34, uuid + 32, uuid + 30, uuid + 28, uuid + 26, uuid + 24,
		uuid + 21, uuid + 19, uuid + 16, uuid + 14, uuid + 11, uuid + 9, uuid + 6,
		uuid + 4, uuid + 2, uuid);
}

static bool is_same_but_for_swap(const char *uuid, const char *other)
{
	return strcasecmp(uuid, other) == 0 ||
	       strcasecmp(bmc_swap_uuid(uuid).text, other) == 0;
}

static bool is_same_uuid(const char *uuid, const char *other)
{
	return is_same_but_for_swap(uuid, other) ||
	       is_same_but_for_swap(reverse_uuid(uuid).text, other) ||
	       is_same_but_for_swap(reverse_uuid(bmc_swap_uuid(uuid).text).text, other);
}

static bool is_usable_uuid(const char *uuid)
{
	return !value_uuid(uuid) && install_uuid_is_unique(uuid) &&
	       install_uuid_is_unique(reverse_uuid(bmc_swap_uuid(uuid).text).text) &&
	       uuid[strspn(uuid, "0f-")];
}

/* It becomes a file name, and a word in boot scripts. Placeholders such as "To be filled" have no digit. */
static bool is_usable_serial(const char *serial)
{
	return strspn(serial, ALPHANUMERIC) &&
	       !serial[strspn(serial, ALPHANUMERIC "._-")] &&
	       strpbrk(serial, "123456789") && !strstr("01234567890", serial);
}

static struct identity usable(const char *uuid, const char *serial)
{
	return (struct identity){
		is_usable_uuid(uuid) ? uuid : "", is_usable_serial(serial) ? serial : ""};
}

/* Of a BMC's state or a machine's report, either of which may be NULL. */
static struct identity identity_in(const json_t *object)
{
	return usable(json_text_at(object, "uuid"), json_text_at(object, "serial"));
}

static struct identity identity_in_match(const struct cluster_machine *machine)
{
	const struct role_match *match = &machine->match;

	return (struct identity){match->present && match->uuid ? match->uuid : "",
		match->present && match->serial ? match->serial : ""};
}

/* The UUID decides, because a BMC may report the board's serial number, or one that the nodes of a chassis share. */
static enum fit compare(struct identity one, struct identity other)
{
	const bool has_serials = *one.serial && *other.serial,
		   is_same_serial =
			   has_serials && strcasecmp(one.serial, other.serial) == 0;

	if (*one.uuid && *other.uuid)
		return !is_same_uuid(one.uuid, other.uuid) ? FIT_CONFLICT
		       : is_same_serial                    ? FIT_BOTH
							   : FIT_UUID;
	return !has_serials ? FIT_UNKNOWN : is_same_serial ? FIT_SERIAL : FIT_CONFLICT;
}

static enum fit fit_of(const struct bmc *bmc, struct identity known)
{
	return compare((struct identity){bmc->uuid, bmc->serial}, known);
}

bool bmc_is_this_host(const struct bmc *bmc)
{
	char uuid[sizeof(bmc->uuid)];

	sysfs_read(bmc->site->env, uuid, sizeof(uuid), "sys/class/dmi/id/product_uuid");
	return *bmc->uuid && is_same_uuid(bmc->uuid, uuid);
}

static bool is_matched(const json_t *report, const struct cluster_machine *machine)
{
	const char *id = NULL;
	const enum rack_key key = rack_key_of(&machine->match, &id);

	return machine->match.present && id &&
	       strcmp(json_text_at(report, rack_key_name(key)), id) == 0;
}

/* A report ends when `match` names other hardware. Borrowed, or NULL. */
static json_t *find_report(const json_t *reports, const struct cluster_machine *machine)
{
	json_t *report = json_object_get(reports, machine->name);

	return !machine->match.present || is_matched(report, machine) ? report : NULL;
}

/* Also finds a machine that has been renamed since `serve` last ran. */
static json_t *find_own_report(json_t *reports, const struct cluster_machine *machine)
{
	const char *name;
	json_t *report;

	json_object_foreach(reports, name, report)
	{
		if (is_matched(report, machine))
			return report;
	}
	return find_report(reports, machine);
}

/* A `serve` of an earlier release has left the reports only on its status page. The children of `serve` do not need those. */
static json_t *read_reports(const struct bmc *bmc)
{
	json_t *reports = site_read_json(bmc->site, BMC_REPORTS), *seen;
	json_t *view CLEANUP(json_done) =
		bmc->failure && !json_object_size(reports)
			? site_read_json(bmc->site, RECORD_SITE_VIEW)
			: NULL;
	size_t i;

	json_array_foreach(json_object_get(view, "machines"), i, seen)
	{
		if (json_object_get(seen, "heard"))
			(void)json_object_set(reports, json_text_at(seen, "name"), seen);
	}
	return reports;
}

static struct str_path overruled_key(const char *name, struct identity known)
{
	return str_path("%s %s", name, *known.uuid ? known.uuid : known.serial);
}

static bool is_overruled(const json_t *state, const char *name, struct identity known)
{
	return json_object_get(
		json_object_get(state, "overruled"), overruled_key(name, known).text);
}

json_t *bmc_collect_reports(
	const struct site *site, const struct rack *rack, const json_t *previous)
{
	json_t *reports CLEANUP(json_done) = json_object();

	for (size_t i = 0; i < site->document.machine_count && i < rack->listed_count;
		i++) {
		const struct cluster_machine *machine = &site->document.machines[i];
		const struct rack_machine *seen = &rack->machines[i];
		json_t *report = find_report(previous, machine),
		       *state CLEANUP(json_done) = NULL;
		bool is_current = seen->heard && !machine->match.cloud;

		/* Without `match`, the rack follows bmc.url to whichever machine that is. */
		if (is_current && !machine->match.present &&
			compare(identity_in(report),
				usable(seen->ids[RACK_UUID], seen->ids[RACK_SERIAL])) ==
				FIT_CONFLICT) {
			state = bmc_read_state(site, machine);
			is_current =
				is_overruled(state, machine->name, identity_in(report));
		}
		if ((is_current || report) &&
			json_object_set_new(reports, machine->name,
				!is_current
					? json_incref(report)
					: json_pack("{s:o, s:o, s:o}", "uuid",
						  json_text(seen->ids[RACK_UUID]), "mac",
						  json_text(seen->ids[RACK_MAC]),
						  "serial",
						  json_text(seen->ids[RACK_SERIAL]))) < 0)
			return NULL;
	}
	return json_incref(reports);
}

/* Names the values that compare() has decided by. */
static int fail_identity(
	struct bmc *bmc, const char *source, struct identity known, struct err *err)
{
	const bool has_uuids = *known.uuid && *bmc->uuid;

	return bmc_fail(bmc, "BMC-IDENTITY", err, "the BMC reports the %s %s, but %s %s",
		has_uuids ? "UUID" : "serial number", has_uuids ? bmc->uuid : bmc->serial,
		source, has_uuids ? known.uuid : known.serial);
}

/* err has the conflict. `trust` dismisses it, and it then stays dismissed. */
static int overrule(struct bmc *bmc, struct identity known, struct err *err)
{
	const char *name = bmc->machine->name;

	if (bmc->job != BMC_TRUST)
		return err->code;
	(void)fprintf(stderr, "warning: %s: trusted, although %s\n", name, err->text);
	return OOM_IF(json_object_set(json_ensure(bmc->state, "overruled"),
			      overruled_key(name, known).text, json_true()) < 0,
		err);
}

/* For evidence that can be outdated or forged. */
static int fail_unless_overruled(struct bmc *bmc, const char *source,
	struct identity known, bool may_overrule, struct err *err)
{
	int rc;

	if (is_overruled(bmc->state, bmc->machine->name, known))
		return 0;
	rc = fail_identity(bmc, source, known, err);
	return may_overrule ? overrule(bmc, known, err) : rc;
}

/* When two BMCs exchange addresses, the first sign is a new key. A `trust` for that must not also accept the other machine. */
static bool has_same_key(const struct bmc *bmc)
{
	return strcmp(json_find_text(bmc->state, "fault.code"), "BMC-KEY") != 0;
}

/* The BMC must not contradict its own machine, or fit another machine better. */
static int check_machines(struct bmc *bmc, struct err *err)
{
	const struct cluster_document *document = &bmc->site->document;
	json_t *reports CLEANUP(json_done) = read_reports(bmc);
	const struct identity own_report =
		identity_in(find_own_report(reports, bmc->machine));
	struct identity match = identity_in_match(bmc->machine), report;
	const enum fit best = fit_of(bmc, (struct identity){bmc->uuid, bmc->serial});
	enum fit own = fit_of(bmc, match);

	if (own == FIT_CONFLICT)
		return fail_identity(bmc, "'match' has", match, err);
	if (fit_of(bmc, own_report) > own)
		own = fit_of(bmc, own_report);
	bmc->is_confirmed = own > FIT_UNKNOWN;
	for (size_t i = 0; i < document->machine_count && own < best; i++) {
		const struct cluster_machine *other = &document->machines[i];

		match = identity_in_match(other);
		report = identity_in(find_report(reports, other));
		if (fit_of(bmc, match) > own)
			return fail_identity(
				bmc, PATH("'match' of %s has", other->name), match, err);
		if (fit_of(bmc, report) > own)
			TRY(fail_unless_overruled(bmc,
				PATH("it is %s that has reported", other->name), report,
				has_same_key(bmc), err));
	}
	return fit_of(bmc, own_report) == FIT_CONFLICT
		       ? fail_unless_overruled(bmc, "the machine itself has reported",
				 own_report, true, err)
		       : 0;
}

int bmc_check_other_bmcs(struct bmc *bmc, struct err *err)
{
	const struct cluster_document *document = &bmc->site->document;

	for (size_t i = 0; i < document->machine_count && !bmc->is_confirmed; i++) {
		const struct cluster_machine *other = &document->machines[i];
		json_t *state CLEANUP(json_done) =
			other != bmc->machine && other->bmc.url
				? bmc_read_state(bmc->site, other)
				: NULL;

		/* Two BMCs with different serial numbers merely share a placeholder UUID. */
		if (fit_of(bmc, identity_in(state)) > FIT_UNKNOWN &&
			fit_of(bmc, usable("", json_text_at(state, "serial"))) !=
				FIT_CONFLICT)
			TRY(fail_unless_overruled(bmc,
				PATH("bmc.url of %s also leads to", other->name),
				identity_in(state), true, err));
	}
	return 0;
}

struct str_path bmc_normalize_mac(const char *text)
{
	struct str_path mac = str_path("%s", text);

	for (char *at = mac.text; *at; at++)
		*at = (char)(*at == '-' ? ':' : tolower((unsigned char)*at));
	return mac;
}

/* "" if none is known. */
static struct str_path mac_of(const struct cluster_machine *machine, const json_t *report)
{
	return bmc_normalize_mac(machine->match.present && machine->match.mac
					 ? machine->match.mac
					 : json_text_at(report, "mac"));
}

/* Many BMCs do not list add-in cards. A list that merely lacks the address, or cannot be read, therefore prevents only a shutdown. */
int bmc_check_macs(struct bmc *bmc, struct err *err)
{
	const struct cluster_document *document = &bmc->site->document;
	json_t *reports CLEANUP(json_done) = read_reports(bmc);
	const struct str_path own =
		mac_of(bmc->machine, find_own_report(reports, bmc->machine));
	const char *mac = own.text, *owner = NULL;
	const struct identity known = {"", mac};
	const bool needs_proof =
		bmc->job == BMC_TRUST ||
		((bmc->job == BMC_OFF || bmc->job == BMC_NETBOOT) &&
			strcmp(json_text_at(bmc->state, "power"), "off") != 0);
	struct strlist macs CLEANUP(strlist_done) = STRLIST_INIT;
	int rc = 0;

	if (bmc->is_confirmed || !bmc->redfish || !*mac ||
		is_overruled(bmc->state, bmc->machine->name, known))
		return 0;
	rc = redfish_list_macs(bmc, &macs, err);
	if (strlist_has(&macs, mac))
		return 0;
	if (rc < 0 && !bmc_has_fault(bmc, rc, "BMC-ERROR"))
		return rc;
	for (size_t i = 0; i < document->machine_count && !owner; i++) {
		const struct cluster_machine *other = &document->machines[i];

		if (strlist_has(&macs, mac_of(other, find_report(reports, other)).text))
			owner = other->name;
	}
	if (owner)
		rc = bmc_fail(bmc, "BMC-IDENTITY", err,
			"the BMC lists the MAC address of %s, and not %s; correct bmc.url",
			owner, mac);
	else if (!needs_proof || (rc == 0 && !macs.count))
		return 0;
	else if (rc < 0)
		rc = bmc_fail(bmc, "BMC-IDENTITY", err,
			"the MAC address %s cannot be confirmed, because %s; check bmc.url, and if it is right, run 'bmc trust'",
			mac, PATH("%s", err->text));
	else
		rc = bmc_fail(bmc, "BMC-IDENTITY", err,
			"the BMC lists the MAC address %s, and not %s; check bmc.url, and if the machine boots from an add-in card, run 'bmc trust'",
			macs.items[0], mac);
	return has_same_key(bmc) ? overrule(bmc, known, err) : rc;
}

int bmc_check_same_machine(struct bmc *bmc, struct err *err)
{
	const struct identity recorded = identity_in(bmc->state);

	for (char *at = bmc->uuid; *at; at++)
		*at = (char)tolower((unsigned char)*at);
	if (!is_usable_uuid(bmc->uuid))
		*bmc->uuid = '\0';
	if (!is_usable_serial(bmc->serial))
		*bmc->serial = '\0';
	return json_object_get(bmc->state, "identified") &&
			       fit_of(bmc, recorded) == FIT_CONFLICT
		       ? fail_identity(bmc, "it used to report", recorded, err)
		       : 0;
}

int bmc_check_identity(struct bmc *bmc, struct err *err)
{
	const struct role_match *match = &bmc->machine->match;

	TRY(bmc_check_same_machine(bmc, err));
	TRY(check_machines(bmc, err));
	if (json_object_get(bmc->state, "identified"))
		return 0;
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
