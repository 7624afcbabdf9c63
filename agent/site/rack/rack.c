/* SPDX-License-Identifier: MIT */
#include "site/rack/rack.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "formats/json.h"
#include "report/events.h"

#define NICS_MAX 24U
/* A DHCP client pauses for 65 s at most (RFC 2131, 4.1). What comes later is of another boot. */
#define ASKING_S 70
#define TIME_MAX_S 1e12
#define EXPIRES_MAX_S 253402300800LL /* X.509 ends with the year 9999 */
#define NAME_CHARACTERS                                                                  \
	"abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789/._-"

/* What one request tells of its sender. */
struct sender {
	char ids[RACK_KEYS][RACK_ID_SIZE];
	const char *address, *uri, *name;
	json_int_t status;
	double firmware_s; /* when its firmware has first asked in this boot, or 0 */
};

/* The file of a role or of a boot script is named after a UUID, or after a MAC address with hyphens. */
static void read_file_name(struct sender *sender)
{
	char id[40] = "";

	if (sscanf(sender->uri, "/host/%39[0-9a-f-].", id) != 1 &&
		sscanf(sender->uri, "/roles/uuid/%39[0-9a-f-].", id) != 1)
		(void)sscanf(sender->uri, "/roles/mac/%39[0-9a-f-].", id);
	for (size_t i = 2; strlen(id) == 17 && i < 17; i += 3)
		id[i] = ':';
	if (strlen(id) == 17 || strlen(id) == 36)
		(void)str_copy(sender->ids[id[2] == ':' ? RACK_MAC : RACK_UUID],
			RACK_ID_SIZE, id);
}

static void read_sender(const json_t *request, const json_t *node, struct sender *ret)
{
	const char *mac =
		strchr(json_text_at(request, "mac"), ' '); /* "eth0 52:54:..." */

	*ret = (struct sender){.address = json_text_at(request, "from"),
		.uri = json_text_at(request, "uri"),
		.name = json_text_at(node, "hostname"),
		.status = json_integer_value(json_object_get(request, "status"))};
	for (enum rack_key key = 0; key < RACK_KEYS; key++)
		(void)str_copy(ret->ids[key], RACK_ID_SIZE,
			json_text_at(node, rack_key_name(key)));
	if (mac)
		(void)str_copy(ret->ids[RACK_MAC], RACK_ID_SIZE, mac + 1);
	if (*json_text_at(request, "serial"))
		(void)str_copy(ret->ids[RACK_SERIAL], RACK_ID_SIZE,
			json_text_at(request, "serial"));
	read_file_name(ret);
}

static void take_dhcp(struct rack *rack, const char *mac, double time)
{
	struct rack_asker *asker = rack->askers;

	for (size_t i = 0; i < ARRAY_LEN(rack->askers) && strcmp(asker->mac, mac) != 0;
		i++)
		if (strcmp(rack->askers[i].mac, mac) == 0 ||
			rack->askers[i].last_s < asker->last_s)
			asker = &rack->askers[i];
	if (strcmp(asker->mac, mac) != 0 || asker->address[0] ||
		time - asker->last_s > ASKING_S)
		*asker = (struct rack_asker){.first_s = time};
	(void)str_copy(asker->mac, sizeof(asker->mac), mac);
	asker->last_s = time;
}

/* The agent and the installed OS use DHCP too, so that requests are a firmware's only when iPXE is heard next. That
 * asks for the script of its MAC address first, and then for that of its UUID, by which the machine may be known. */
static void find_firmware(struct rack *rack, struct sender *sender, double time)
{
	const bool is_ipxe = str_has_prefix(sender->uri, "/host/");

	for (size_t i = 0; i < ARRAY_LEN(rack->askers); i++) {
		struct rack_asker *asker = &rack->askers[i];
		const bool is_own =
			asker->mac[0] && strcmp(asker->mac, sender->ids[RACK_MAC]) == 0;

		if (is_own && is_ipxe)
			(void)str_copy(
				asker->address, sizeof(asker->address), sender->address);
		else if (is_own)
			*asker = (struct rack_asker){.first_s = 0};
		if (is_ipxe && time - asker->last_s <= ASKING_S &&
			strcmp(asker->address, sender->address) == 0)
			sender->firmware_s = asker->first_s;
	}
}

static bool contradicts(const struct rack_machine *machine, const struct sender *sender)
{
	for (enum rack_key key = 0; key < RACK_KEYS; key++)
		if (machine->ids[key][0] && sender->ids[key][0] &&
			strcmp(machine->ids[key], sender->ids[key]) != 0)
			return true;
	return false;
}

/* Finds the machine or group in the URL of a cloud VM's request. */
static bool read_user_data(const struct rack *rack, const char *uri, char ret[80])
{
	const struct rack_machine *machine;

	if (sscanf(uri, "/events?cloud=%79s", ret) == 1)
		return true;
	if ((sscanf(uri, "/roles/cloud/%79s", ret) != 1 &&
		    sscanf(uri, "/sealed/%79s", ret) != 1) ||
		!strchr(ret, '.'))
		return false;
	*strrchr(ret, '.') = '\0';
	machine = rack_find(rack, ret);
	return !str_has_prefix(uri, "/sealed/") || (machine && machine->user_data[0]);
}

/* By the key under which its role is served. Else it is who had the address last. */
static struct rack_machine *find_sender(struct rack *rack, const struct sender *sender)
{
	const char *const addresses[] = {sender->ids[RACK_MAC], sender->address};
	struct rack_machine *machine;
	char user_data[80];

	if (read_user_data(rack, sender->uri, user_data))
		return rack_enter_cloud(rack, user_data, sender->name);
	for (enum rack_key key = 0; key < RACK_KEYS; key++)
		if ((machine = rack_find_match(rack, key, sender->ids[key])))
			return machine;
	for (size_t i = 0; i < ARRAY_LEN(addresses); i++)
		if ((machine = rack_find_holder(rack, addresses[i])) &&
			!contradicts(machine, sender))
			return machine;
	for (size_t i = rack->named_count; i < rack->count; i++) {
		machine = &rack->machines[i];
		if (((*addresses[0] &&
			     strcmp(machine->ids[RACK_MAC], addresses[0]) == 0) ||
			    strcmp(machine->address, sender->address) == 0) &&
			!contradicts(machine, sender))
			return machine;
	}
	return NULL;
}

/* An IP address belongs to one netbooted machine at a time. */
static void release_address(struct rack *rack, const char *address)
{
	struct rack_machine *holder = rack_find_holder(rack, address);

	if (holder) {
		rack_index_addresses(rack, holder, false);
		holder->address[0] = '\0';
		rack_index_addresses(rack, holder, true);
	}
	for (size_t i = rack->named_count; i < rack->count; i++)
		if (strcmp(rack->machines[i].address, address) == 0)
			rack->machines[i].address[0] = '\0';
}

/* Where there is no room, the one that was silent for longest gives way. */
static struct rack_machine *add_stranger(struct rack *rack)
{
	struct rack_machine *place = &rack->machines[rack->named_count];

	if (rack->count < rack->named_count + RACK_STRANGERS_MAX) {
		place = &rack->machines[rack->count++];
	} else {
		for (size_t i = rack->named_count; i < rack->count; i++)
			if (rack->machines[i].heard < place->heard)
				place = &rack->machines[i];
		(void)json_object_del(rack->inventories, place->ids[RACK_MAC]);
		json_decref(place->nics);
	}
	*place = (struct rack_machine){.state = RACK_UNSEEN, .number = ++rack->arrivals};
	return place;
}

static void PRINTF(3, 4) set_state(
	struct rack_machine *machine, enum rack_state state, const char *fmt, ...)
{
	va_list args;

	va_start(args, fmt);
	(void)str_show_args(machine->text, sizeof(machine->text), fmt, args);
	va_end(args);
	if (machine->state != state)
		machine->since = machine->heard;
	if (state == RACK_HELD && !machine->held_since)
		machine->held_since = machine->heard;
	if (state == RACK_HELD) /* its tries in between do not count */
		machine->since = machine->held_since;
	if (state == RACK_PREPARED) {
		machine->held_since = 0;
		machine->failure[0] = '\0';
	}
	machine->state = state;
	machine->code[0] = machine->remedy[0] = machine->evidence[0] = '\0';
	machine->percent = 0;
	machine->retry = 0;
}

static void begin_boot(struct rack_machine *machine)
{
	machine->lacks_role = machine->lacks_code = machine->has_fallen_back = false;
	machine->warning[0] = machine->failure[0] = machine->disk_problem[0] = '\0';
	machine->update = RACK_UNSEEN;
	machine->expiry.expires = 0; /* it may no longer be a control plane */
	machine->timeline = (struct timeline){.count = 0};
	machine->since = machine->heard;
	machine->held_since = machine->kubelet_since = 0;
}

static int number_at(const json_t *object, const char *key, int max)
{
	json_int_t number = json_integer_value(json_object_get(object, key));

	return number > 0 && number <= max ? (int)number : 0;
}

/* A step that fails is told by the step and by the attempt, and then with code and remedy by the wait that follows. */
static void take_wait(
	struct rack_machine *machine, const json_t *event, enum rack_state state)
{
	const char *code = json_text_at(event, "code");
	const json_t *evidence = json_object_get(event, "evidence");
	const int retry_s = number_at(event, "retry", 86400);
	struct buf lines CLEANUP(buf_done) = BUF_INIT;
	char suffix[sizeof(machine->code) + 4];

	set_state(machine, state, "%s", json_text_at(event, "description"));
	if (!code[strspn(code, "ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-")])
		(void)str_copy(machine->code, sizeof(machine->code), code);
	(void)snprintf(suffix, sizeof(suffix), " (%s)", machine->code);
	if (str_has_suffix(machine->text, suffix))
		machine->text[strlen(machine->text) - strlen(suffix)] = '\0';
	(void)str_show(
		machine->remedy, sizeof(machine->remedy), json_text_at(event, "remedy"));
	for (size_t i = 0; i < json_array_size(evidence); i++)
		if (json_is_string(json_array_get(evidence, i)))
			buf_printf(&lines, "%s%s", lines.len ? " | " : "",
				json_string_value(json_array_get(evidence, i)));
	(void)str_show(machine->evidence, sizeof(machine->evidence), buf_text(&lines));
	machine->retry = retry_s ? machine->heard + retry_s : 0;
}

static void take_nics(struct rack_machine *machine, const json_t *nics)
{
	json_decref(machine->nics);
	machine->nics = json_array();
	for (size_t i = 0; i < json_array_size(nics) && i < NICS_MAX; i++) {
		const json_t *from = json_array_get(nics, i);
		char name[40], model[48], firmware[64], codes[64];

		(void)str_show(name, sizeof(name), json_text_at(from, "name"));
		(void)str_show(model, sizeof(model), json_text_at(from, "model"));
		(void)str_show(
			firmware, sizeof(firmware), json_text_at(from, "firmware"));
		(void)str_show(codes, sizeof(codes), json_text_at(from, "codes"));
		(void)json_array_append_new(machine->nics,
			json_pack("[s, s, s, s]", name, model, firmware, codes));
	}
}

/* The result is cut to what JSON numbers hold exactly. */
static int64_t hash_name(const char *name)
{
	const uint64_t hash = *name ? str_hash(name, strlen(name)) : 0;

	return (int64_t)((hash ^ hash >> 32) & ((1ULL << 53) - 1));
}

static struct rack_machine *take_os(struct rack_machine *machine, const json_t *os)
{
	if (!machine)
		return NULL;
	(void)str_show(machine->os, sizeof(machine->os), json_text_at(os, "version"));
	(void)str_show(
		machine->mirror, sizeof(machine->mirror), json_text_at(os, "mirror"));
	(void)str_show(machine->disk_problem, sizeof(machine->disk_problem),
		json_text_at(os, "problem"));
	machine->os_date = json_integer_value(json_object_get(os, "date"));
	for (size_t i = 0; i < STORAGE_NAME_COUNT; i++)
		machine->storage_names[i] = hash_name(json_text_at(
			json_object_get(os, "names"), storage_names[i].path));
	return machine;
}

/* The name becomes the value of a label in the metrics, so it must need no escapes. */
static void take_expiry(struct rack_machine *machine, const json_t *certificate)
{
	const char *name = json_text_at(certificate, "name");
	struct expiry expiry = {
		.expires = json_integer_value(json_object_get(certificate, "expires")),
		.is_ca = json_is_true(json_object_get(certificate, "ca"))};

	if (machine && *name && !name[strspn(name, NAME_CHARACTERS)] &&
		str_copy(expiry.name, sizeof(expiry.name), name) && expiry.expires > 0 &&
		expiry.expires < EXPIRES_MAX_S)
		machine->expiry = expiry;
}

/* "prepare" and "boot" tell of the whole try, after the step that has failed. */
static void take_failure(
	struct rack_machine *machine, const char *step, const json_t *event)
{
	take_wait(machine, event, RACK_HELD);
	if (!machine->failure[0] || timeline_stage_of(step))
		(void)str_copy(machine->failed_step, sizeof(machine->failed_step), step);
	if (!machine->failure[0] || machine->code[0])
		(void)str_copy(machine->failure, sizeof(machine->failure),
			machine->code[0] ? machine->code : "FAILED");
}

/* A check that passes has no event, but "install" or "root" follows it. */
static bool is_past_failure(
	const struct rack_machine *machine, const char *step, const char *result)
{
	const char *stage = timeline_stage_of(machine->failed_step);

	if (stage && strcmp(stage, "checks") == 0)
		return strcmp(step, "install") == 0 || strcmp(step, "root") == 0;
	return *result && strcmp(result, "FAIL") != 0 &&
	       strcmp(step, machine->failed_step) == 0;
}

/* A fallback stays the warning until the machine takes a role again: all that follows sounds well. */
static void take_warning(struct rack_machine *machine, const char *step,
	const json_t *event, bool is_fallback)
{
	const char *result = json_text_at(event, "result");

	if (strcmp(step, "role") == 0 && strcmp(result, "SUCCESS") == 0 &&
		machine->has_fallen_back) {
		machine->has_fallen_back = false;
		machine->warning[0] = '\0';
	}
	if (is_fallback || (strcmp(result, "WARN") == 0 && !machine->has_fallen_back)) {
		(void)str_show(machine->warning, sizeof(machine->warning),
			json_text_at(event, "description"));
		machine->has_new_warning = true;
		machine->has_fallen_back = is_fallback;
	}
}

static const char *name_outcome(const struct rack_machine *machine)
{
	return machine->has_fallen_back ? "has fallen back" : "prepared";
}

/* The agent has a step "network", too, but that follows others. */
static bool is_from_os(const struct rack_machine *machine, const char *step)
{
	return machine->state == RACK_PREPARED || strcmp(step, "kubelet-up") == 0 ||
	       (strcmp(step, "network") == 0 &&
		       (!machine->timeline.count ||
			       strcmp(machine->code, REPORT_FALLBACK) == 0));
}

/* What the installed OS says (command/command_network.c), and the agent behind its last step. Returns the stage. */
static const char *take_last_words(
	struct rack_machine *machine, const char *step, const json_t *event)
{
	const char *result = json_text_at(event, "result"),
		   *outcome = name_outcome(machine);
	const bool waits =
		strcmp(step, "kubelet-up") == 0 && strcmp(result, "SUCCESS") != 0;

	if (waits)
		set_state(machine, RACK_PREPARED, "%s; %s", outcome,
			json_text_at(event, "description"));
	else if (strcmp(step, "kubelet-up") == 0)
		set_state(machine, RACK_PREPARED, "%s, and kubelet is up", outcome);
	else if (strcmp(step, "network") == 0 && *result)
		set_state(machine, RACK_PREPARED, "%s, and its OS is running", outcome);
	else
		return NULL;
	if (!waits || !machine->kubelet_since)
		machine->kubelet_since = waits ? machine->heard : 0;
	/* Without a cluster nothing follows, and the stage stays empty. */
	return "kubelet";
}

/* Whatever was heard of it before, a machine that runs these commands is in its OS. */
static void take_running(struct rack_machine *machine)
{
	if (machine->state != RACK_PREPARED)
		set_state(machine, RACK_PREPARED, "%s, and its OS is running",
			name_outcome(machine));
}

/* What `promenade update` and `settle` say is no part of a boot, and holds until their next word. A warning of
 * settle is about something that is over. */
static void take_update(
	struct rack_machine *machine, const char *step, const json_t *event)
{
	const char *result = json_text_at(event, "result");
	const enum rack_state before = machine->update;

	take_running(machine);
	machine->update = strcmp(result, "FAIL") == 0 ? RACK_HELD : RACK_UNSEEN;
	if (!*result || (strcmp(result, "WARN") == 0 && strcmp(step, "update") == 0))
		machine->update = RACK_WAITING;
	else if (strcmp(result, "SUCCESS") == 0)
		set_state(
			machine, RACK_PREPARED, "%s", json_text_at(event, "description"));
	else if (strcmp(step, "settle") == 0)
		take_warning(machine, step, event,
			strcmp(json_text_at(event, "code"), REPORT_FALLBACK) == 0);
	if (machine->update != before)
		machine->since = machine->heard;
	(void)str_show(machine->update_text, sizeof(machine->update_text),
		json_text_at(event, "description"));
}

/* Returns the stage that the event tells of, or NULL. */
static const char *take_event(struct rack_machine *machine, const json_t *event)
{
	const char *step = json_text_at(event, "name"),
		   *result = json_text_at(event, "result");
	const char *text = json_text_at(event, "description"),
		   *state = json_text_at(event, "state");
	const bool is_fallback =
		strcmp(json_text_at(event, "code"), REPORT_FALLBACK) == 0;

	if (!str_has_prefix(step, "promenade/"))
		return NULL;
	step += strlen("promenade/");
	if (strcmp(step, "update") == 0 || strcmp(step, "settle") == 0) {
		take_update(machine, step, event);
		return NULL;
	}
	take_warning(machine, step, event, is_fallback);
	if (strcmp(step, "revision") == 0 || strcmp(step, "policy") == 0)
		return NULL; /* also of `promenade update` */
	if (is_past_failure(machine, step, result))
		machine->failure[0] = '\0';
	if (strcmp(step, "nics") == 0) {
		take_nics(machine, json_object_get(event, "nics"));
	} else if (strcmp(step, "network") == 0 && is_fallback) {
		return take_last_words(machine, step, event);
	} else if (strcmp(result, "FAIL") == 0 || strcmp(state, "held") == 0) {
		take_failure(machine, step, event);
	} else if (strcmp(step, "prepare") == 0) {
		set_state(machine, RACK_PREPARED, "%s, and is starting %s",
			name_outcome(machine),
			machine->user_data[0] ? "kubelet" : "its OS");
		return "installed OS";
	} else if (is_from_os(machine, step)) {
		return take_last_words(machine, step, event);
	} else if (*state) {
		take_wait(machine, event, RACK_WAITING);
	} else if (!*result && !(machine->state == RACK_HELD &&
				       strcmp(step, "network") == 0)) { /* LLDP */
		/* The progress of a download has the name of its step. */
		set_state(machine, RACK_WORKING, "%s: %s", step,
			strcmp(step, text) == 0 ? "downloading" : text);
		machine->percent = number_at(event, "percent", 100);
	}
	/* A check that passes has no event. */
	if (strcmp(step, "role") == 0 && strcmp(result, "SUCCESS") == 0)
		return "checks";
	return timeline_stage_of(step);
}

static bool is_in(const struct rack_machine *machine, const char *stage)
{
	const struct timeline *boot = &machine->timeline;

	return boot->count && strcmp(boot->stages[boot->count - 1].name, stage) == 0;
}

/* Whether the last stage is this one, and nothing was heard of it for long. */
static bool has_ended_in(const struct rack_machine *machine, const char *stage)
{
	return is_in(machine, stage) &&
	       (double)machine->heard - machine->timeline.end_s > RACK_SILENT_S;
}

/* Likewise of a request for a file. Without iPXE a boot begins with the request for the role. */
static const char *take_fetch(struct rack_machine *machine, const struct sender *sender)
{
	const bool is_there = sender->status >= 200 && sender->status < 300;

	if (str_has_prefix(sender->uri, "/host/")) {
		if (!is_in(machine, "iPXE") || has_ended_in(machine, "iPXE") ||
			sender->firmware_s > machine->timeline.end_s)
			begin_boot(machine);
		if (!machine->timeline.count && sender->firmware_s > 0)
			timeline_enter(
				&machine->timeline, "firmware", sender->firmware_s);
		set_state(machine, RACK_WORKING, "running iPXE");
		return "iPXE";
	}
	if (str_has_suffix(sender->uri, "/initramfs.cpio.zst")) {
		if (!is_in(machine, "iPXE") &&
			(machine->timeline.count > 1 || has_ended_in(machine, "kernel")))
			begin_boot(machine);
		set_state(machine, RACK_WORKING, "downloaded the kernel and initramfs");
		return "kernel";
	}
	if (!machine->lacks_code)
		machine->code_since = machine->heard;
	if (str_has_prefix(sender->uri, "/sealed/"))
		machine->lacks_code =
			!is_there &&
			(str_has_suffix(sender->uri, ".json") || machine->bmc.may_prove);
	if (!str_has_prefix(sender->uri, "/roles/") ||
		!str_has_suffix(sender->uri, ".yaml"))
		return NULL;
	if (machine->state == RACK_PREPARED) {
		begin_boot(machine);
		machine->state = RACK_WORKING;
	}
	machine->lacks_role = !is_there;
	/* One that waits for its role asks more often than it says so. */
	if (is_there || machine->state == RACK_WORKING)
		set_state(machine, RACK_WORKING,
			is_there ? "received its role" : "requesting its role");
	return "role";
}

static void take_inventory(
	struct rack *rack, struct rack_machine *machine, json_t *inventory)
{
	if (machine->name[0] ||
		json_equal(json_object_get(rack->inventories, machine->ids[RACK_MAC]),
			inventory))
		return;
	if (!rack->inventories)
		rack->inventories = json_object();
	machine->has_new_inventory = json_object_set(rack->inventories,
					     machine->ids[RACK_MAC], inventory) == 0;
}

struct rack_machine *rack_take(struct rack *rack, const json_t *request)
{
	json_t *event CLEANUP(json_done) =
		json_loads(json_text_at(request, "event"), 0, NULL);
	const double time = json_number_value(json_object_get(request, "time"));
	const char *stage = NULL,
		   *product = json_text_at(json_object_get(event, "node"), "product");
	struct rack_machine *machine;
	struct sender sender;

	if (*json_text_at(request, "dhcp")) {
		if (time > 0 && time < TIME_MAX_S)
			take_dhcp(rack, json_text_at(request, "dhcp"), time);
		return NULL;
	}
	read_sender(request, json_object_get(event, "node"), &sender);
	if (json_object_get(event, "os"))
		return take_os(*sender.address ? find_sender(rack, &sender) : NULL,
			json_object_get(event, "os"));
	/* The hourly report is no sign of a boot, and must not end the silence of a node that is NotReady. */
	if (json_object_get(event, "certificates")) {
		machine = *sender.address ? find_sender(rack, &sender) : NULL;
		take_expiry(machine, json_object_get(event, "certificates"));
		if (!json_object_get(event, "result"))
			return machine;
	}
	find_firmware(rack, &sender, time);
	machine = *sender.address ? find_sender(rack, &sender) : NULL;
	if (!machine && *sender.address && sender.ids[RACK_MAC][0] &&
		str_has_prefix(sender.uri, "/roles/"))
		machine = add_stranger(rack);
	release_address(rack, sender.address);
	if (!machine)
		return NULL;
	rack_index_addresses(rack, machine, false);
	(void)str_show(machine->address, sizeof(machine->address), sender.address);
	for (enum rack_key key = 0; key < RACK_KEYS; key++)
		if (sender.ids[key][0] && (key != machine->key || !machine->name[0] ||
						  machine->user_data[0]))
			(void)str_copy(machine->ids[key], RACK_ID_SIZE, sender.ids[key]);
	rack_index_addresses(rack, machine, true);
	machine->heard = time > 0 && time < TIME_MAX_S ? (int64_t)time : 0;
	if (machine->state == RACK_UNSEEN) /* its boot began in an earlier log */
		set_state(machine, RACK_WORKING, "running");
	if (*product)
		(void)str_show(machine->product, sizeof(machine->product), product);
	if (json_object_get(event, "inventory"))
		take_inventory(rack, machine, json_object_get(event, "inventory"));
	else if (*json_text_at(request, "running"))
		take_running(machine);
	else
		stage = event ? take_event(machine, event) : take_fetch(machine, &sender);
	if (machine->has_fallen_back)
		(void)str_copy(
			machine->failure, sizeof(machine->failure), REPORT_FALLBACK);
	/* What an OS says days later, as after a start from its disk, is no part of that boot. */
	if (machine->state != RACK_PREPARED || !has_ended_in(machine, "kubelet"))
		timeline_enter(&machine->timeline, stage, machine->heard ? time : 0);
	return machine;
}
