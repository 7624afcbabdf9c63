/* SPDX-License-Identifier: MIT */
#include "site/rack/rack_view.h"

#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "formats/json.h"
#include "formats/json_text.h"

/* In the order in which they matter to a person. */
static const char *const states[] = {
	"held", "silent", "waiting", "unseen", "working", "ready"};

/* "db" is in "/sealed/db.pem", and not in "dbus". */
static bool has_name(const char *word, size_t len, const char *name)
{
	const char *at = memmem(word, len, name, strlen(name));

	return at && (at == word || !isalpha((unsigned char)at[-1])) &&
	       !isalpha((unsigned char)at[strlen(name)]);
}

/* Machines have one cause when their first clauses are the same but for the words that differ from one
 * to the next: names, addresses, devices, counts and times, which have digits. */
static void name_cause(const struct rack_machine *machine, const struct verdict *verdict,
	struct buf *ret)
{
	const char *word = verdict->text, *end = word + strcspn(word, ";");

	buf_printf(ret, "%s %s", verdict->state, verdict->code);
	for (size_t len; word < end; word += len + 1) {
		len = strcspn(word, " ;");
		if (strcspn(word, "0123456789") >= len &&
			!has_name(word, len, machine->name))
			buf_printf(ret, " %.*s", (int)len, word);
	}
}

/* The group of that key, which is made of fresh if it is missing. Takes fresh over. */
static json_t *join_group(
	json_t *groups, const struct buf *key, json_t *fresh, const char *name)
{
	json_t *group = json_object_get(groups, buf_text(key)), *names;
	const char *last;

	if (!group && json_object_set(groups, buf_text(key), fresh) == 0)
		group = fresh;
	json_decref(fresh);
	names = json_object_get(group, "machines");
	last = json_string_value(json_array_get(names, json_array_size(names) - 1));
	if (name && !(last && strcmp(last, name) == 0))
		(void)json_array_append_new(names, json_string(name));
	return group;
}

static void add_one(json_t *object, const char *key)
{
	json_t *number = json_object_get(object, key);

	(void)json_integer_set(number, json_integer_value(number) + 1);
}

static void add_cause(
	json_t *causes, const struct rack_machine *machine, const struct verdict *verdict)
{
	struct buf key CLEANUP(buf_done) = BUF_INIT;
	json_t *cause, *since;

	name_cause(machine, verdict, &key);
	cause = join_group(causes, &key,
		json_pack("{s:s, s:s, s:o, s:o, s:I, s:[]}", "state", verdict->state,
			"code", verdict->code, "text", json_text(verdict->text), "remedy",
			json_text(verdict->remedy), "since", (json_int_t)verdict->since,
			"machines"),
		machine->name);
	since = json_object_get(cause, "since");
	if (verdict->since < json_integer_value(since))
		(void)json_integer_set(since, verdict->since);
}

/* A group's machines are those in which a card of it is not healthy. */
static void add_nics(json_t *groups, const struct rack_machine *machine)
{
	for (size_t i = 0; i < json_array_size(machine->nics); i++) {
		const char *name, *model, *firmware, *codes;
		struct buf key CLEANUP(buf_done) = BUF_INIT;
		json_t *group;

		if (json_unpack(json_array_get(machine->nics, i), "[ssss]", &name, &model,
			    &firmware, &codes) < 0)
			continue;
		buf_printf(&key, "%s\n%s", model, firmware);
		group = join_group(groups, &key,
			json_object_get(groups, buf_text(&key))
				? NULL
				: json_pack("{s:s, s:s, s:i, s:i, s:{}, s:[]}", "model",
					  model, "firmware", firmware, "count", 0,
					  "unhealthy", 0, "codes", "machines"),
			codes[0] ? machine->name : NULL);
		add_one(group, "count");
		if (!codes[0])
			continue;
		add_one(group, "unhealthy");
		(void)json_object_set_new(
			json_object_get(group, "codes"), codes, json_true());
	}
}

/* [name, begin, end] of each stage, in seconds since the first. A stage that goes on ends where the
 * machine was last heard, so that the view does not change while nothing happens. */
static json_t *view_timeline(
	const struct rack_machine *machine, const struct verdict *verdict)
{
	struct timeline boot = machine->timeline;
	const double first_s = boot.stages[0].from_s,
		     ready_s = (double)machine->node_since;
	json_t *stages = json_array();

	if (boot.count && strcmp(verdict->state, "ready") == 0 && ready_s > boot.end_s &&
		ready_s < boot.end_s + 3600) {
		timeline_enter(&boot, "until Ready", boot.end_s);
		timeline_enter(&boot, NULL, ready_s);
	}
	for (size_t i = 0; i < boot.count; i++)
		(void)json_array_append_new(stages,
			json_pack("[s, f, f]", boot.stages[i].name,
				(double)(int64_t)((boot.stages[i].from_s - first_s) *
						  10) /
					10,
				(double)(int64_t)((timeline_end_of(&boot, i) - first_s) *
						  10) /
					10));
	return stages;
}

static json_t *text_if_any(const char *text)
{
	return *text ? json_text(text) : NULL;
}

static json_t *number_if_any(int64_t number)
{
	return number > 0 ? json_integer(number) : NULL;
}

static json_t *view_machine(
	const struct rack_machine *machine, const struct verdict *verdict)
{
	const bool is_own = strcmp(verdict->text, machine->text) == 0;
	json_t *nics = machine->nics ? json_incref(machine->nics) : json_array();

	return json_pack(
		"{s:s, s:s, s:o, s:o*, s:o*, s:o*, s:o*, s:o*, s:o*, s:o*, s:o*, s:o*, s:o*, s:o*, s:o*, s:o*, s:o*, s:o*, s:o*, s:o*, s:o*, s:o*, s:o*, s:o*, s:o, s:o}",
		"name", machine->name, "state", verdict->state, "text",
		json_text(verdict->text), "code", text_if_any(verdict->code), "alert",
		text_if_any(verdict->alert), "remedy", text_if_any(verdict->remedy),
		"last", text_if_any(is_own ? "" : machine->text), "evidence",
		text_if_any(is_own ? machine->evidence : ""), "warning",
		text_if_any(machine->warning), "since", number_if_any(verdict->since),
		"heard", number_if_any(machine->heard), "retry",
		number_if_any(is_own ? machine->retry : 0), "percent",
		number_if_any(is_own ? machine->percent : 0), "product",
		text_if_any(machine->product), "address", text_if_any(machine->address),
		"mac", text_if_any(machine->ids[RACK_MAC]), "serial",
		text_if_any(machine->ids[RACK_SERIAL]), "uuid",
		str_has_prefix(machine->ids[RACK_UUID], RACK_UNKNOWN_UUID)
			? NULL
			: text_if_any(machine->ids[RACK_UUID]),
		"power", text_if_any(machine->bmc.power), "bmc",
		text_if_any(machine->bmc.text), "os", text_if_any(machine->os), "osDate",
		number_if_any(machine->os_date), "mirror", text_if_any(machine->mirror),
		"behind", machine->is_behind ? json_true() : NULL, "nics", nics,
		"timeline", view_timeline(machine, verdict));
}

static uint64_t mix(uint64_t hash, uint64_t value)
{
	hash = (hash ^ value) * 0x9e3779b97f4a7c15U;
	return hash ^ hash >> 32;
}

static uint64_t mix_text(uint64_t hash, const char *text)
{
	for (; *text; text++)
		hash = mix(hash, (unsigned char)*text);
	return hash;
}

static uint64_t mix_verdict(uint64_t hash, const struct verdict *verdict)
{
	return mix(mix_text(mix_text(hash, verdict->state), verdict->line),
		(uint64_t)verdict->since);
}

/* The machine's JSON text, and the members that the metrics need. */
static json_t *serialize_machine(const struct rack_machine *machine,
	const struct verdict *verdict, json_t *previous)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	json_t *view CLEANUP(json_done) = NULL;
	uint64_t hash = mix_verdict(0, verdict), word;

	for (size_t at = 0; at < sizeof(*machine); at += sizeof(word)) {
		memcpy(&word, (const char *)machine + at, sizeof(word));
		hash = mix(hash, word);
	}
	if (previous &&
		json_integer_value(json_object_get(previous, "hash")) == (json_int_t)hash)
		return json_incref(previous);
	view = view_machine(machine, verdict);
	if (json_add_line(&text, view) < 0)
		return NULL;
	return json_pack("{s:s, s:I, s:s, s:s, s:O*}", "json", text.bytes, "hash",
		(json_int_t)hash, "name", machine->name, "alert", verdict->alert, "heard",
		json_object_get(view, "heard"));
}

/* A person copies this into the document, so that the machine's own words stand in a comment alone. */
static void add_stranger(json_t *lines, const struct rack_machine *machine)
{
	const char *mac = machine->ids[RACK_MAC];
	struct buf line CLEANUP(buf_done) = BUF_INIT;

	if (strlen(mac) != 17 || mac[strspn(mac, "0123456789abcdefABCDEF:")])
		return;
	buf_printf(&line,
		"  - {name: node-%.2s%.2s%.2s, match: {mac: \"%s\"}}  # %s%s%s%s%s",
		mac + 9, mac + 12, mac + 15, mac, machine->address,
		machine->product[0] ? ", " : "", machine->product,
		machine->ids[RACK_SERIAL][0] ? ", serial " : "",
		machine->ids[RACK_SERIAL]);
	(void)json_array_append_new(lines, json_text(buf_text(&line)));
}

/* The list is sorted by expiry, and so begins with the earliest. */
static void add_expiry(
	json_t *list, const struct expiry *expiry, const char *machine, int64_t now)
{
	char text[EXPIRY_TEXT_SIZE];
	size_t at = json_array_size(list);

	if (!expiry->expires)
		return;
	while (at && json_integer_value(json_object_get(
			     json_array_get(list, at - 1), "expires")) > expiry->expires)
		at--;
	(void)json_array_insert_new(list, at,
		json_pack("{s:s, s:o*, s:I, s:b, s:b, s:s}", "name", expiry->name,
			"machine", text_if_any(machine), "expires",
			(json_int_t)expiry->expires, "ca", expiry->is_ca, "warning",
			expiry_is_near(expiry, now), "text",
			expiry_describe(expiry, machine, now, text)));
}

static void add_expiries(json_t *view, const struct rack *rack, int64_t now)
{
	json_t *list CLEANUP(json_done) = json_array();

	for (size_t i = 0; i < EXPIRY_FILES; i++)
		add_expiry(list, &rack->expiries[i], "", now);
	for (size_t i = 0; i < rack->named_count; i++)
		add_expiry(list, &rack->machines[i].expiry, rack->machines[i].name, now);
	if (json_array_size(list))
		(void)json_object_set(view, "certificates", list);
}

/* Adds the groups of machines that have the same name for iSCSI or NVMe, if there are any. */
static void add_shared_names(json_t *view, const struct rack *rack)
{
	json_t *groups CLEANUP(json_done) = json_object(),
		       *shared CLEANUP(json_done) = json_array(), *group = NULL;
	const char *key = NULL;

	for (size_t kind = 0; kind < STORAGE_NAME_COUNT; kind++)
		for (const struct rack_machine *machine = rack->machines;
			machine < rack->machines + rack->named_count; machine++) {
			char id[32];

			if (!machine->storage_names[kind])
				continue;
			(void)snprintf(id, sizeof(id), "%zu %lld", kind,
				(long long)machine->storage_names[kind]);
			(void)join_group(groups, BUF_OF(id),
				json_pack("{s:s, s:[]}", "file", storage_names[kind].path,
					"machines"),
				machine->name);
		}
	json_object_foreach(groups, key, group)
	{
		if (json_array_size(json_object_get(group, "machines")) > 1)
			(void)json_array_append(shared, group);
	}
	if (json_array_size(shared))
		(void)json_object_set(view, "sharedNames", shared);
}

/* With state only those that have it. */
static void append_groups(json_t *list, json_t *groups, const char *state)
{
	const char *key;
	json_t *group;

	json_object_foreach(groups, key,
		group) if (!state || strcmp(json_text_at(group, "state"), state) ==
					     0)(void) json_array_append(list, group);
}

json_t *rack_view_cached(
	const struct rack *rack, const struct rack_scene *scene, json_t **cache)
{
	json_t *causes CLEANUP(json_done) = json_object(),
		       *nics CLEANUP(json_done) = json_object();
	json_t *view = json_pack("{s:o, s:s*, s:I, s:{}, s:[], s:[], s:[], s:[]}", "name",
		json_text(scene->name), "version", scene->version, "now",
		(json_int_t)scene->now, "counts", "causes", "nics", "strangers",
		"machines");
	json_t *counts = json_object_get(view, "counts");

	for (size_t i = 0; i < ARRAY_LEN(states); i++)
		(void)json_object_set_new(counts, states[i], json_integer(0));
	for (size_t i = 0; i < rack->named_count; i++) {
		const struct rack_machine *machine = &rack->machines[i];
		struct verdict verdict;

		rack_judge(machine, scene, &verdict);
		add_one(counts, verdict.state);
		if (*verdict.code)
			add_cause(causes, machine, &verdict);
		add_nics(nics, machine);
		(void)json_array_append_new(json_object_get(view, "machines"),
			cache ? serialize_machine(
					machine, &verdict, json_array_get(*cache, i))
			      : view_machine(machine, &verdict));
	}
	for (size_t i = rack->named_count; i < rack->count; i++)
		add_stranger(json_object_get(view, "strangers"), &rack->machines[i]);
	for (size_t i = 0; i < ARRAY_LEN(states); i++)
		append_groups(json_object_get(view, "causes"), causes, states[i]);
	append_groups(json_object_get(view, "nics"), nics, NULL);
	add_expiries(view, rack, scene->now);
	add_shared_names(view, rack);
	if (cache) {
		json_decref(*cache);
		*cache = json_incref(json_object_get(view, "machines"));
	}
	return view;
}

json_t *rack_view(const struct rack *rack, const struct rack_scene *scene)
{
	return rack_view_cached(rack, scene, NULL);
}

int rack_add_json(json_t *view, struct buf *ret)
{
	const json_t *machines = json_object_get(view, "machines");
	json_t *rest CLEANUP(json_done) = json_copy(view);

	(void)json_object_del(rest, "machines");
	TRY(json_add_line(ret, rest));
	ret->len--; /* the closing brace */
	buf_add_str(ret, ", \"machines\": [");
	for (size_t i = 0; i < json_array_size(machines); i++) {
		buf_add_str(ret, i ? ", " : "");
		buf_add_str(ret, json_text_at(json_array_get(machines, i), "json"));
	}
	return buf_add_str(ret, "]}");
}

static void add_family(struct buf *ret, const char *name, const char *help)
{
	buf_printf(ret, "# HELP promenade_%s %s\n# TYPE promenade_%s gauge\n", name, help,
		name);
}

static void add_expiry_metrics(const json_t *certificates, struct buf *ret)
{
	size_t warnings = 0;

	if (!certificates)
		return;
	add_family(ret, "certificate_expiry_timestamp_seconds",
		"Expiry time of each certificate in the site directory, and of the first certificate to expire on each control plane.");
	for (size_t i = 0; i < json_array_size(certificates); i++) {
		const json_t *one = json_array_get(certificates, i);

		buf_printf(ret,
			"promenade_certificate_expiry_timestamp_seconds{machine=\"%s\",certificate=\"%s\",ca=\"%s\"} %lld\n",
			json_text_at(one, "machine"), json_text_at(one, "name"),
			json_is_true(json_object_get(one, "ca")) ? "true" : "false",
			json_integer_value(json_object_get(one, "expires")));
		warnings += json_is_true(json_object_get(one, "warning"));
	}
	add_family(ret, "certificate_warnings",
		"Number of certificates that expire within 90 days and CAs that expire within a year.");
	buf_printf(ret, "promenade_certificate_warnings %zu\n", warnings);
}

static void add_file_metrics(const json_t *file, struct buf *ret)
{
	static const char *const causes[] = {"mistake", "chart", "download"};

	if (!file)
		return;
	add_family(ret, "cluster_file_pending",
		"1 while the saved cluster file waits for downloads or charts before it takes effect.");
	buf_printf(ret, "promenade_cluster_file_pending %d\n",
		strcmp(json_text_at(file, "state"), "pending") == 0);
	add_family(ret, "cluster_file_refused",
		"1 if the saved cluster file, or only its Kubernetes version, is refused for this cause.");
	for (size_t i = 0; i < ARRAY_LEN(causes); i++)
		buf_printf(ret, "promenade_cluster_file_refused{cause=\"%s\"} %d\n",
			causes[i], strcmp(json_text_at(file, "cause"), causes[i]) == 0);
}

/* The names of the document, and the codes that rack_take() lets in, need no escapes. */
int rack_add_metrics(const json_t *view, struct buf *ret)
{
	const json_t *machines = json_object_get(view, "machines");

	add_family(ret, "updated_timestamp_seconds",
		"Time when promenade serve last wrote the metrics.");
	buf_printf(ret, "promenade_updated_timestamp_seconds %lld\n",
		json_integer_value(json_object_get(view, "now")));
	add_family(ret, "machines", "Number of machines in the cluster file, by state.");
	for (size_t i = 0; i < ARRAY_LEN(states); i++)
		buf_printf(ret, "promenade_machines{state=\"%s\"} %lld\n", states[i],
			json_integer_value(json_object_get(
				json_object_get(view, "counts"), states[i])));
	add_family(ret, "strangers",
		"Number of machines that request a role but are not in the cluster file.");
	buf_printf(ret, "promenade_strangers %zu\n",
		json_array_size(json_object_get(view, "strangers")));
	add_family(ret, "held",
		"1 for each held or silent machine, with the code of the cause.");
	for (size_t i = 0; i < json_array_size(machines); i++) {
		const json_t *machine = json_array_get(machines, i);
		const char *code = json_text_at(machine, "alert");

		if (*code)
			buf_printf(ret, "promenade_held{machine=\"%s\",code=\"%s\"} 1\n",
				json_text_at(machine, "name"), code);
	}
	add_family(ret, "heard_timestamp_seconds",
		"Time of the last contact with each machine.");
	for (size_t i = 0; i < json_array_size(machines); i++) {
		const json_t *machine = json_array_get(machines, i),
			     *heard = json_object_get(machine, "heard");

		if (heard)
			buf_printf(ret,
				"promenade_heard_timestamp_seconds{machine=\"%s\"} %lld\n",
				json_text_at(machine, "name"), json_integer_value(heard));
	}
	add_expiry_metrics(json_object_get(view, "certificates"), ret);
	add_file_metrics(json_object_get(view, "clusterFile"), ret);
	return ret->failed ? -ENOMEM : 0;
}

uint64_t rack_fingerprint(const struct rack *rack, const struct rack_scene *scene)
{
	uint64_t hash = rack->count;

	for (size_t i = 0; i < EXPIRY_FILES; i++)
		hash = mix(hash, (uint64_t)rack->expiries[i].expires);
	for (size_t i = 0; i < rack->named_count; i++) {
		const struct rack_machine *machine = &rack->machines[i];
		struct verdict verdict;

		rack_judge(machine, scene, &verdict);
		hash = mix_text(mix_text(mix_verdict(hash, &verdict), machine->bmc.power),
			machine->bmc.text);
	}
	return hash;
}
