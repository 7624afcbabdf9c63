/* SPDX-License-Identifier: MIT */
/* What the checks found as JSON (agent/check.schema.json) and as a table for people. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include <jansson.h>

#include "check/report.h"
#include "formats/json.h"
#include "formats/json_text.h"

static json_t *result_json(const struct check_result *result)
{
	json_t *json = json_pack("{s:s, s:s, s:s}", "code", check_code_name(result->code),
		"level", check_level_name(result->level), "evidence", result->evidence);

	if (json && result->level >= CHECK_UNKNOWN &&
		json_object_set_new(json, "remedy",
			json_string(check_code_remedy(result->code))) < 0) {
		json_decref(json);
		return NULL;
	}
	return json;
}

json_t *check_nics_json(const struct check_report *report)
{
	json_t *nics = json_array();

	for (size_t i = 0; i < report->count; i++) {
		const struct check_subject *nic = report->subjects[i];
		char model[48], codes[64] = "";

		for (size_t r = 0; r < nic->count; r++)
			if (nic->results[r].level >= CHECK_WARN)
				str_add_item(codes, sizeof(codes), "%s",
					check_code_name(nic->results[r].code));
		(void)snprintf(model, sizeof(model), "%s%s%s", nic->driver,
			nic->driver[0] && nic->id[0] ? " " : "", nic->id);
		if (nic->kind == CHECK_NIC &&
			json_array_size(nics) < (*codes ? 24U : 16U))
			(void)json_array_append_new(
				nics, json_pack("{s:o, s:o, s:o, s:s}", "name",
					      json_text(nic->name), "model",
					      json_text(model), "firmware",
					      json_text(nic->firmware), "codes", codes));
	}
	return json_pack("{s:o}", "nics", nics);
}

static const char *kind_name(enum check_kind kind)
{
	static const char *const names[] = {[CHECK_KERNEL] = "kernel",
		[CHECK_MACHINE] = "machine",
		[CHECK_NIC] = "nic"};

	return names[kind];
}

static json_t *subject_json(const struct check_subject *subject)
{
	json_t *json CLEANUP(json_done) = json_pack("{s:s, s:s, s:s, s:[]}", "kind",
		kind_name(subject->kind), "name", subject->name, "level",
		check_level_name(subject->level), "checks");

	if (!json)
		return NULL;
	if (subject->kind == CHECK_NIC &&
		json_object_update_new(json,
			json_pack("{s:s, s:s, s:s, s:s, s:b, s:b}", "bdf", subject->bdf,
				"id", subject->id, "driver", subject->driver, "firmware",
				subject->firmware, "boot", subject->boot, "broadcom",
				subject->broadcom)) < 0)
		return NULL;
	for (size_t i = 0; i < subject->count; i++)
		if (json_array_append_new(json_object_get(json, "checks"),
			    result_json(&subject->results[i])) < 0)
			return NULL;
	return json_incref(json);
}

int check_render_json(const struct check_report *report, struct buf *ret)
{
	json_t *top CLEANUP(json_done) =
		json_pack("{s:s, s:s, s:[]}", "format", "promenade-check/v1", "level",
			check_level_name(report->level), "subjects");
	char *text CLEANUP(str_free) = NULL;

	if (!top || report->out_of_memory)
		return -ENOMEM;
	for (size_t i = 0; i < report->count; i++)
		if (json_array_append_new(json_object_get(top, "subjects"),
			    subject_json(report->subjects[i])) < 0)
			return -ENOMEM;
	text = json_dumps(top, JSON_INDENT(2));
	return text ? buf_printf(ret, "%s\n", text) : -ENOMEM;
}

/* Escape sequences of a terminal: green, none, cyan, yellow, red. */
static const char *colour_of(enum check_level level)
{
	static const char *const colours[] = {[CHECK_PASS] = "\033[32m",
		[CHECK_INFO] = "",
		[CHECK_UNKNOWN] = "\033[36m",
		[CHECK_WARN] = "\033[33m",
		[CHECK_FAIL] = "\033[31m"};

	return colours[level];
}

/* Adds the level's name, padded with blanks to width. */
static void add_level(enum check_level level, bool colour, int width, struct buf *ret)
{
	buf_printf(ret, "%s%-*s%s", colour ? colour_of(level) : "", width,
		check_level_name(level), colour && *colour_of(level) ? "\033[0m" : "");
}

static void add_subject(const struct check_subject *subject, bool colour, struct buf *ret)
{
	add_level(subject->level, colour, 8, ret);
	if (subject->kind != CHECK_NIC) {
		buf_printf(ret, "%s\n", subject->name);
		return;
	}
	buf_printf(ret, "%-10s %s %s %s%s%s%s\n",
		strcmp(subject->name, subject->bdf) == 0 ? "-" : subject->name,
		subject->bdf, subject->id,
		subject->driver[0] ? subject->driver : "(no driver)",
		subject->firmware[0] ? " firmware " : "", subject->firmware,
		subject->boot ? ", boot link" : "");
}

static void add_results(const struct check_subject *subject, bool colour, struct buf *ret)
{
	for (size_t i = 0; i < subject->count; i++) {
		const struct check_result *result = &subject->results[i];

		if (result->level == CHECK_PASS)
			continue;
		buf_add_str(ret, "  ");
		add_level(result->level, colour, 8, ret);
		buf_printf(ret, "%-20s %s\n", check_code_name(result->code),
			result->evidence);
		if (result->level >= CHECK_WARN)
			buf_printf(
				ret, "%31s-> %s\n", "", check_code_remedy(result->code));
	}
}

int check_render_table(const struct check_report *report, bool colour, struct buf *ret)
{
	for (size_t i = 0; i < report->count; i++) {
		add_subject(report->subjects[i], colour, ret);
		add_results(report->subjects[i], colour, ret);
	}
	buf_add_str(ret, "verdict: ");
	add_level(report->level, colour, 0, ret);
	return buf_add_str(ret, "\n");
}
