/* SPDX-License-Identifier: MIT */
/* When `promenade serve` talks to which BMC, and what it does with the answers. */
#include "site/bmc/parts.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <time.h>

#include "base/fs.h"
#include "base/fs_copy.h"
#include "base/proc.h"
#include "crypto/verify.h"
#include "formats/json.h"
#include "record/record.h"
#include "role/cluster_document.h"
#include "role/rack/bmc_address.h"
#include "role/role_decode.h"
#include "role/role_value.h"
#include "site/bmc/bmc.h"
#include "site/rack/rack.h"
#include "site/screen.h"
#include "site/seal/seal.h"
#include "site/site.h"

#define SURVEY_MS 60000U
#define READ_AGAIN_MS 10000U
#define NETBOOT_GRANT_S 3600

/* One for each URL that the cluster file has had. */
struct bmc_slot {
	char url[208];
	pid_t child;
	enum bmc_job job;
	json_t *state;
	struct timespec loaded;
	uint64_t survey_ms, action_ms, console_ms; /* not before then */
	int64_t withdrawn; /* the netboot for which withdraw() has run */
	bool has_survey;   /* by this process */
	bool is_outdated;  /* the passwords or the cluster file have changed */
	bool is_unrecorded;
	bool must_arm, must_prove;
	bool has_booted; /* since the last BMC_ARM began, which may have read the BMC too early */
	struct seal_ask ask; /* the last one */
};

/* Good until the next call. NULL for a machine without a BMC, or without memory. */
static struct bmc_slot *slot_of(
	struct bmc_tender *tender, const struct cluster_machine *machine)
{
	struct bmc_slot *slots;
	size_t position;

	if (!machine || !machine->bmc.url)
		return NULL;
	position = json_index_get(tender->positions, machine->bmc.url);
	if (tender->slots && position < tender->slot_count)
		return &tender->slots[position];
	position = tender->slot_count;
	slots = reallocarray(tender->slots, position + 1, sizeof(*slots));
	if (!slots)
		return NULL;
	tender->slots = slots;
	if (json_index_put(&tender->positions, machine->bmc.url, position) < 0)
		return NULL;
	slots[position] = (struct bmc_slot){.child = 0};
	(void)str_copy(slots[position].url, sizeof(slots->url), machine->bmc.url);
	return &slots[tender->slot_count++];
}

static bool has_changed(int fd, const char *path, struct timespec *last)
{
	struct stat status = {.st_ino = 0};
	const struct timespec before = *last;

	(void)fstatat(fd, path, &status, 0);
	*last = status.st_ctim;
	return before.tv_sec != last->tv_sec || before.tv_nsec != last->tv_nsec;
}

static json_t *get_note(
	struct bmc_tender *tender, const struct bmc_slot *slot, const char *key)
{
	if (!tender->notes)
		tender->notes = site_read_json(tender->site, RECORD_SITE_BMC_NOTES);
	return json_object_get(
		json_object_get(tender->notes, bmc_address_of(slot->url).id), key);
}

/* Takes ownership of value. A note has an effect only once it is on the disk. */
static void set_note(struct bmc_tender *tender, const struct bmc_slot *slot,
	const char *key, json_t *value)
{
	json_t *change CLEANUP(json_done) =
		json_pack("{s:{s:o}}", bmc_address_of(slot->url).id, key, value);
	struct err err = ERR_INIT;

	if (!change || json_equal(get_note(tender, slot, key), value))
		return;
	if (OOM_IF(json_object_update_recursive(tender->notes, change) < 0, &err) < 0 ||
		site_put_json(tender->site, RECORD_SITE_BMC_NOTES, tender->notes, &err) <
			0) {
		screen_say_once(tender->site->screen, "error: %s", err.text);
		json_done(&tender->notes);
	}
	tender->has_news = true;
}

static int64_t time_at(const struct bmc_slot *slot, const char *key)
{
	return json_integer_value(json_object_get(slot->state, key));
}

static bool is_new(struct bmc_tender *tender, const struct bmc_slot *slot,
	const struct rack_machine *seen)
{
	return !*seen->node && !get_note(tender, slot, "prepared") &&
	       !fs_exists(tender->site->fd, PATH(RECORD_SITE_RELEASED "/%s", seen->name));
}

static void load_state(struct bmc_tender *tender, struct bmc_slot *slot,
	const struct cluster_machine *machine)
{
	const struct bmc_address address = bmc_address_of(slot->url);
	json_t *before CLEANUP(json_done) = NULL;

	if (!has_changed(
		    tender->site->fd, bmc_file(&address, "json").text, &slot->loaded))
		return;
	before = slot->state;
	slot->state = bmc_read_state(tender->site, machine);
	for (const char *const *key = (const char *[]){"uuid", "serial", NULL}; *key;
		key++)
		tender->has_news |= strcmp(json_text_at(before, *key),
					    json_text_at(slot->state, *key)) != 0;
}

/* The approval is the hash of one disk's contents, so it cannot erase anything a second time. */
static void approve(struct bmc_tender *tender, const struct bmc_slot *slot,
	const struct rack_machine *seen, const json_t *event)
{
	const char *hash = json_text_at(event, "proposal");

	if (value_disk_hash(hash) || !time_at(slot, "started") ||
		!is_new(tender, slot, seen) || get_note(tender, slot, "destroy"))
		return;
	screen_say(tender->site->screen, "%s: bmc.eraseOnce approves ERASING a disk: %s",
		seen->name, json_text_at(event, "description"));
	set_note(tender, slot, "destroy", json_string(hash));
}

/* Each machine shows by its request in which byte order its firmware has the UUID. */
static void correct_byte_order(struct bmc_tender *tender, const char *uuid)
{
	const struct str_path swapped = bmc_swap_uuid(uuid);

	for (size_t i = 0; i < tender->slot_count; i++) {
		const struct bmc_slot *slot = &tender->slots[i];
		const char *own = json_text_at(slot->state, "uuid");

		if (strcmp(own, uuid) == 0 || strcmp(own, swapped.text) == 0)
			set_note(tender, slot, "swapped",
				json_boolean(strcmp(own, uuid) != 0));
	}
}

void bmc_take_request(struct bmc_tender *tender, const json_t *request,
	const struct rack_machine *sender, bool is_live)
{
	const struct cluster_machine *machine =
		sender ? cluster_document_find(&tender->site->document, sender->name)
		       : NULL;
	struct bmc_slot *slot = slot_of(tender, machine);
	json_t *event CLEANUP(json_done) = NULL;
	char uuid[37];
	bool runs_os;

	if (!tender->is_active)
		return;
	if (is_live && json_integer_value(json_object_get(request, "status")) == 404 &&
		sscanf(json_text_at(request, "uri"), "/roles/uuid/%36[0-9a-f-]", uuid) ==
			1)
		correct_byte_order(tender, uuid);
	tender->has_requests |= sender != NULL;
	if (!sender || !slot)
		return;
	event = json_loads(json_text_at(request, "event"), 0, NULL);
	if (is_live && machine->bmc.erases_once && json_object_get(event, "proposal")) {
		load_state(tender, slot, machine);
		approve(tender, slot, sender, event);
	}
	if (sender->state == RACK_PREPARED)
		set_note(tender, slot, "prepared", json_true());
	/* Not before the OS runs, because the agent may reboot to start it from the disk. */
	runs_os = *json_text_at(request, "running") ||
		  role_has_word("promenade/network promenade/kubelet-up",
			  json_text_at(event, "name"));
	slot->has_booted |= runs_os;
	slot->must_arm = sender->state == RACK_PREPARED && (slot->must_arm || runs_os);
}

/* Root on an installed OS can write to the console, so a name that has a key gets another only after `promenade bmc netboot`. */
static bool may_release(
	const struct bmc_tender *tender, const struct bmc_slot *slot, const char *name)
{
	const int64_t netbooted = time_at(slot, "netbooted");
	struct stat released;
	const int rc = fs_stat(tender->site->fd, PATH(RECORD_SITE_RELEASED "/%s", name),
		true, &released);

	return rc == -ENOENT || (rc == 0 && released.st_mtime < netbooted &&
					time(NULL) - netbooted < NETBOOT_GRANT_S);
}

/* A machine repeats its key on the console only while no file is served. The previous key gets its file again if it asks. */
static void withdraw(
	const struct bmc_tender *tender, struct bmc_slot *slot, const char *name)
{
	const struct seal_folders *folders = tender->folders;

	if (!tender->is_active || slot->withdrawn == time_at(slot, "netbooted"))
		return;
	slot->withdrawn = time_at(slot, "netbooted");
	IGNORE_RESULT(
		fs_remove(folders->sys, folders->out_fd, PATH("%s.pem", name), NULL));
	IGNORE_RESULT(
		fs_remove(folders->sys, folders->out_fd, PATH("%s.json", name), NULL));
}

static bool release(const struct bmc_tender *tender, struct bmc_slot *slot)
{
	const char *proof = json_text_at(slot->state, "proof");
	struct seal_ask *ask = &slot->ask;
	struct err err = ERR_INIT;
	char digest[65];
	bool is_allowed;

	if (strlen(proof) != BMC_DIGEST_DIGITS ||
		time_at(slot, "proved") < time_at(slot, "netbooted") ||
		verify_sha256_of(ask->key, sizeof(ask->key), digest, NULL) < 0 ||
		!str_has_prefix(digest, proof))
		return false;
	ask->compared = true;
	(void)flock(tender->folders->from_fd, LOCK_EX);
	is_allowed = may_release(tender, slot, ask->name);
	if (is_allowed)
		screen_say(tender->site->screen, "%s: %s", ask->name,
			seal_machine(tender->folders, ask, &err) < 0
				? err.text
				: "sealed to the key that its console shows");
	(void)flock(tender->folders->from_fd, LOCK_UN);
	return is_allowed;
}

void bmc_take_ask(struct bmc_tender *tender, const struct seal_ask *ask)
{
	const struct cluster_machine *machine =
		cluster_document_find(&tender->site->document, ask->name);
	struct bmc_slot *slot = slot_of(tender, machine);

	if (!slot || !tender->is_active)
		return;
	load_state(tender, slot, machine);
	slot->ask = *ask;
	slot->must_prove = !release(tender, slot);
}

static void reap(struct bmc_slot *slot, uint64_t now_ms)
{
	int status = -1;

	if (slot->child <= 0 || waitpid(slot->child, &status, WNOHANG) == 0)
		return;
	slot->child = 0;
	slot->has_survey = true;
	slot->is_unrecorded = !WIFEXITED(status) || WEXITSTATUS(status) >= BMC_UNRECORDED;
	slot->loaded = (struct timespec){0, 0};
	slot->survey_ms = now_ms + SURVEY_MS;
	if (slot->job == BMC_PROVE)
		slot->console_ms = now_ms + (status ? SURVEY_MS : READ_AGAIN_MS);
	else if (slot->job != BMC_SURVEY)
		slot->action_ms = now_ms + (status ? SURVEY_MS : BMC_STAGGER_MS);
	slot->must_arm &= slot->job != BMC_ARM || status != 0 || slot->has_booted;
}

static bool awaits_start(struct bmc_tender *tender, const struct bmc_slot *slot,
	const struct cluster_machine *machine, const struct rack_machine *seen)
{
	return machine->bmc.may_start && !machine->own.cluster.leave.present &&
	       !seen->heard && !json_object_get(slot->state, "touched") &&
	       !fs_exists(tender->site->fd, PATH(BMC_TOUCHED, machine->name)) &&
	       is_new(tender, slot, seen);
}

/* False if nothing is due. A child whose result was lost may have been refused, so none follows it. */
static bool choose_job(struct bmc_tender *tender, struct bmc_slot *slot,
	const struct cluster_machine *machine, const struct rack_machine *seen)
{
	const uint64_t now_ms = tender->site->env->now_ms();
	const bool is_sound = slot->has_survey &&
			      !json_object_get(slot->state, "fault") &&
			      machine->bmc.is_identified;
	const bool may_act =
		is_sound && machine->bmc.may_start && now_ms >= slot->action_ms;
	const bool has_role = !((tender->site->reasons | tender->site->unserved) &
				(SITE_REASON_START | SITE_REASON_BMC));
	const bool must_start = seen->bmc.awaits_start || bmc_awaits_restart(slot->state);

	if (slot->child > 0 || slot->is_unrecorded)
		return false;
	slot->job = BMC_SURVEY;
	if (is_sound && slot->must_prove && now_ms >= slot->console_ms &&
		seen->bmc.may_prove) {
		slot->must_prove = false;
		slot->job = BMC_PROVE;
	} else if (may_act && must_start && strcmp(seen->bmc.power, "off") == 0 &&
		   has_role && now_ms >= tender->start_ms) {
		tender->start_ms = now_ms + BMC_STAGGER_MS;
		slot->job = BMC_START;
	} else if (may_act && slot->must_arm) {
		slot->has_booted = false;
		slot->job = BMC_ARM;
	}
	return slot->job != BMC_SURVEY || now_ms >= slot->survey_ms;
}

static void set_fault(struct rack_bmc *view, const char *code, const char *text)
{
	(void)str_show(view->code, sizeof(view->code), code);
	(void)str_show(view->text, sizeof(view->text), text);
}

static void describe(struct bmc_tender *tender, const struct bmc_slot *slot,
	const struct cluster_machine *machine, struct rack_machine *seen)
{
	const json_t *fault = json_object_get(slot->state, "fault");
	struct rack_bmc *view = &seen->bmc;

	view->started = time_at(slot, "started");
	view->awaits_start = awaits_start(tender, slot, machine, seen);
	view->has_console = bmc_proves_key(machine);
	view->may_prove = view->has_console && may_release(tender, slot, machine->name);
	(void)str_show(view->power, sizeof(view->power),
		fault || !json_object_get(slot->state, "power")
			? "unknown"
			: json_text_at(slot->state, "power"));
	if (!fault)
		fault = json_object_get(slot->state, seen->lacks_code && view->has_console
							     ? "consoleFault"
							     : "actionFault");
	set_fault(view, json_text_at(fault, "code"), json_text_at(fault, "text"));
	if (machine->bmc.is_duplicate)
		set_fault(view, "BMC-IDENTITY",
			"the BMC reports the identity of another machine in the cluster file");
	if (slot->is_unrecorded)
		set_fault(view, "BMC-ERROR",
			"the BMC's record cannot be read or written; restart 'promenade serve' once that is fixed");
}

static void take_identities(struct bmc_tender *tender)
{
	struct site *site = tender->site;

	if (!tender->has_news)
		return;
	tender->has_news = false;
	if (bmc_identify_machines(site, &site->document) == 0)
		return;
	if (tender->is_active)
		site->reasons |= SITE_REASON_BMC;
	if (rack_set_document(tender->rack, &site->document) < 0)
		screen_say_once(site->screen, "error: out of memory");
}

static void follow_files(struct bmc_tender *tender)
{
	const struct site *site = tender->site;
	char path[PATH_MAX];
	bool is_due;

	(void)bmc_find_passwords(site, path);
	is_due = has_changed(AT_FDCWD, path, &tender->passwords) ||
		 tender->generation != site->generation;
	tender->generation = site->generation;
	for (struct bmc_slot *slot = tender->slots;
		slot && slot < tender->slots + tender->slot_count; slot++) {
		reap(slot, site->env->now_ms());
		slot->is_outdated |= is_due;
		if (slot->is_outdated && slot->child <= 0) {
			slot->survey_ms = slot->action_ms = slot->console_ms = 0;
			slot->is_outdated = false;
		}
	}
	if (!tender->is_active &&
		has_changed(site->fd, RECORD_SITE_BMC_NOTES, &tender->notes_changed)) {
		json_done(&tender->notes);
		tender->has_news = true;
	}
}

/* For all machines, because one may get its bmc.url long after it has booted. */
static void save_reports(struct bmc_tender *tender)
{
	const struct site *site = tender->site;
	json_t *previous CLEANUP(json_done) =
		tender->reports ? tender->reports : site_read_json(site, BMC_REPORTS);
	struct err err = ERR_INIT;

	tender->has_requests = false;
	tender->reports = bmc_collect_reports(site, tender->rack, previous);
	if (tender->reports && !json_equal(tender->reports, previous) &&
		(fs_make_private(site->env->sys, site->fd, RECORD_SITE_BMC, &err) < 0 ||
			site_put_json(site, BMC_REPORTS, tender->reports, &err) < 0)) {
		screen_say_once(site->screen, "warning: %s", err.text);
		json_done(&tender->reports);
	}
}

void bmc_tend(struct bmc_tender *tender)
{
	const struct site *site = tender->site;
	const bool is_new_document = tender->generation != site->generation;
	size_t room = 0;

	if (tender->is_active && site->env->now_ms() >= tender->round_ms) {
		tender->round_ms = site->env->now_ms() + BMC_ROUND_MS;
		room = BMC_JOBS_PER_ROUND;
	}
	if (tender->is_active && (tender->has_requests || is_new_document))
		save_reports(tender);
	follow_files(tender);
	take_identities(tender);
	if (!tender->slot_count && !is_new_document)
		return;
	for (size_t i = 0;
		i < site->document.machine_count && i < tender->rack->listed_count; i++) {
		const struct cluster_machine *machine = &site->document.machines[i];
		struct rack_machine *seen = &tender->rack->machines[i];
		struct bmc_slot *slot = slot_of(tender, machine);

		seen->bmc = (struct rack_bmc){.started = 0};
		if (!slot)
			continue;
		load_state(tender, slot, machine);
		describe(tender, slot, machine, seen);
		if (seen->bmc.may_prove)
			withdraw(tender, slot, machine->name);
		if (seen->bmc.may_prove && strcmp(slot->ask.name, machine->name) == 0 &&
			release(tender, slot)) {
			*slot->ask.name = '\0';
			slot->must_prove = false;
		}
		if (room && choose_job(tender, slot, machine, seen)) {
			slot->child = bmc_spawn(site, machine, slot->job, false, NULL);
			room--;
		}
	}
}

void bmc_tender_done(struct bmc_tender *tender)
{
	for (size_t i = 0; i < tender->slot_count; i++) {
		json_done(&tender->slots[i].state);
		if (tender->slots[i].child > 0 &&
			kill(tender->slots[i].child, SIGKILL) == 0)
			(void)proc_wait(tender->slots[i].child);
	}
	free(tender->slots);
	json_done(&tender->positions);
	json_done(&tender->reports);
	json_done(&tender->notes);
}

json_t *bmc_list_unarmed(const struct bmc_tender *tender)
{
	json_t *urls = json_object();

	for (size_t i = 0; i < tender->slot_count; i++)
		if (tender->slots[i].must_arm)
			(void)json_object_set(urls, tender->slots[i].url, json_true());
	return urls;
}

void bmc_restore_unarmed(struct bmc_tender *tender, const json_t *urls)
{
	for (size_t i = 0; urls && i < tender->site->document.machine_count; i++) {
		struct bmc_slot *slot =
			slot_of(tender, &tender->site->document.machines[i]);

		if (slot)
			slot->must_arm = json_object_get(urls, slot->url) != NULL;
	}
}
