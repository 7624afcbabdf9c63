/* SPDX-License-Identifier: MIT */
/*
 * A capture is JSON, so that a person can read and fix it:
 *
 *   {"format": "promenade-facts/v1", "header": "...",
 *    "answers": {"KEY": "text", "KEY": {"errno": "EINVAL"}}, "later": {...}}
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include <jansson.h>

#include "check/source_parts.h"
#include "formats/json.h"

#define FORMAT "promenade-facts/v1"

static const struct {
	int code;
	const char *name;
} errnos[] = {
	{ENOENT, "ENOENT"},
	{EINVAL, "EINVAL"},
	{EIO, "EIO"},
	{EACCES, "EACCES"},
	{EPERM, "EPERM"},
	{EOPNOTSUPP, "EOPNOTSUPP"},
	{ENODEV, "ENODEV"},
	{ENXIO, "ENXIO"},
	{EBUSY, "EBUSY"},
	{ENODATA, "ENODATA"},
	{ENOTDIR, "ENOTDIR"},
	{EISDIR, "EISDIR"},
	{ETIMEDOUT, "ETIMEDOUT"},
	{EROFS, "EROFS"},
	{E2BIG, "E2BIG"},
};

static json_t *errno_json(int code)
{
	for (size_t i = 0; i < ARRAY_LEN(errnos); i++)
		if (errnos[i].code == -code)
			return json_pack("{s:s}", "errno", errnos[i].name);
	return json_pack("{s:i}", "errno", -code);
}

/* Sets *ret to the negative errno that value means, by name or number; false for others. */
static bool errno_of(const json_t *value, int *ret)
{
	const char *name = json_string_value(value);

	if (json_is_integer(value) && json_integer_value(value) > 0 &&
		json_integer_value(value) < 4096) {
		*ret = -(int)json_integer_value(value);
		return true;
	}
	for (size_t i = 0; name && i < ARRAY_LEN(errnos); i++)
		if (strcmp(errnos[i].name, name) == 0) {
			*ret = -errnos[i].code;
			return true;
		}
	return false;
}

/* What is not there is not written: a replay says ENOENT by itself. */
static int add_answer(json_t *to, const struct answer *answer)
{
	if (answer->code == -ENOENT)
		return 0;
	return json_object_set_new(to, answer->key,
		answer->code < 0 ? errno_json(answer->code)
				 : json_stringn(answer->text, answer->len));
}

int source_capture(const struct source *source, const char *header, struct buf *ret)
{
	json_t *top CLEANUP(json_done) = json_pack("{s:s, s:s, s:{}, s:{}}", "format",
		FORMAT, "header", header, "answers", "later");
	json_t *now = json_object_get(top, "answers");
	json_t *later = json_object_get(top, "later");
	char *text CLEANUP(str_free) = NULL;

	if (!top)
		return -ENOMEM;
	for (size_t i = 0; i < source->room; i++)
		if (source->answers[i].key &&
			add_answer(source->answers[i].later ? later : now,
				&source->answers[i]) < 0)
			return -ENOMEM;
	if (!source->has_later)
		(void)json_object_del(top, "later");
	text = json_dumps(top, JSON_INDENT(1) | JSON_SORT_KEYS);
	return text ? buf_printf(ret, "%s\n", text) : -ENOMEM;
}

static int take_answer(struct source *source, const char *key, const json_t *value,
	bool later, struct err *err)
{
	struct answer answer = {.later = later};
	const json_t *code = json_object_get(value, "errno");

	if (json_is_string(value)) {
		answer.len = json_string_length(value);
		answer.text = strdup(json_string_value(value));
	} else if (code && errno_of(code, &answer.code)) {
		answer.text = strdup("");
	} else {
		return err_set(err, E_FORMAT,
			"'%s' is neither a text nor {\"errno\": NAME}", key);
	}
	answer.key = strdup(key);
	if (answer.key && answer.text && source_keep(source, &answer) == 0)
		return 0;
	answer_done(&answer);
	return ERR_OOM(err);
}

static int take_answers(
	struct source *source, json_t *answers, bool later, struct err *err)
{
	const char *key;
	json_t *value;

	json_object_foreach(answers, key, value)
	{
		TRY(take_answer(source, key, value, later, err));
	}
	return 0;
}

static int take_all(struct source *source, json_t *top, struct err *err)
{
	const char *format = json_string_value(json_object_get(top, "format"));
	const char *header = json_text_at(top, "header");
	json_t *answers = json_object_get(top, "answers");
	json_t *later = json_object_get(top, "later");

	if (format && str_has_prefix(format, "promenade-facts/v") &&
		strverscmp(format, FORMAT) > 0)
		return err_set(err, E_NEWER,
			"a newer release wrote it, in the format \"%.40s\": read it with that release",
			format);
	if (!format || strcmp(format, FORMAT) != 0)
		return err_set(err, E_FORMAT,
			"\"format\" is not \"" FORMAT
			"\"; make the file by promenade facts --out FILE");
	if (!json_is_object(answers) || (later && !json_is_object(later)))
		return err_set(
			err, E_FORMAT, "\"answers\" or \"later\" is not a JSON object");
	source->header = strdup(header);
	TRY(OOM_IF(!source->header, err));
	source->has_later = later != NULL;
	TRY(take_answers(source, answers, false, err));
	return later ? take_answers(source, later, true, err) : 0;
}

int source_replay(const char *text, size_t len, struct source **ret, struct err *err)
{
	json_error_t why;
	json_t *top CLEANUP(json_done) =
		json_loadb(text, len, JSON_REJECT_DUPLICATES, &why);
	struct source *source;
	int rc;

	if (!top)
		return err_set(err, E_FORMAT, "line %d: %s", why.line, why.text);
	source = calloc(1, sizeof(*source));
	TRY(OOM_IF(!source, err));
	rc = take_all(source, top, err);
	if (rc < 0) {
		source_free(&source);
		return err_wrap(err, "capture");
	}
	*ret = source;
	return 0;
}
