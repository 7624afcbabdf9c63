/* SPDX-License-Identifier: MIT */
/* Status: apimachinery meta/v1 types.go; which reason goes with which code:
 * apimachinery api/errors/errors.go. */
#include "kube/api/api_status.h"

#include <stdio.h>
#include <string.h>

#include "crypto/secret.h"
#include "formats/json.h"

/* Of a server's words; the rest of an err's text is the URL and what to do. */
#define WORDS_MAX 280

/* Causes that are added to a message that lacks them. */
#define CAUSES_MAX 4

/* Both have the same length, so that one replaces the other in place. */
#define NUL_ESCAPED "\\u0000"
#define NUL_STAND_IN "\xef\xb7\x90\xef\xb7\x91"
#define NUL_LEN (sizeof(NUL_ESCAPED) - 1)

json_t *api_json_load(const struct buf *body, json_error_t *why)
{
	struct buf copy CLEANUP(secret_done) = BUF_INIT;
	const bool has_nul = strstr(buf_text(body), NUL_ESCAPED);
	/* Different keys may become equal when characters are replaced: a NUL here, and invalid
	 * UTF-8 by the API server. */
	const size_t flags =
		has_nul || strstr(buf_text(body), "\\ufffd") ? 0 : JSON_REJECT_DUPLICATES;

	if (!has_nul || secret_add(&copy, body->bytes, body->len) < 0)
		return json_loadb(buf_text(body), body->len, flags, why);
	/* The character after a backslash is skipped, because it may be an escaped backslash. */
	for (char *at = copy.bytes; (at = strchr(at, '\\')) && at[1]; at += 2)
		if (strncmp(at, NUL_ESCAPED, NUL_LEN) == 0)
			memcpy(at, NUL_STAND_IN, NUL_LEN);
	return json_loadb(copy.bytes, copy.len, flags, why);
}

char *api_json_dump(const json_t *value)
{
	char *text = json_dumps(value, JSON_COMPACT);

	if (!text)
		return NULL;
	for (char *at = text; (at = strstr(at, NUL_STAND_IN));)
		memcpy(at, NUL_ESCAPED, NUL_LEN);
	return text;
}

json_t *api_json_find(const json_t *list, const char *key, const char *value)
{
	for (size_t i = 0; i < json_array_size(list); i++)
		if (strcmp(json_text_at(json_array_get(list, i), key), value) == 0)
			return json_array_get(list, i);
	return NULL;
}

int api_json_parse(
	const char *where, const struct buf *body, json_t **ret, struct err *err)
{
	json_error_t why;
	json_t *json CLEANUP(json_done) = api_json_load(body, &why);
	const char *kind = json_text_at(json, "kind");

	if (!json) {
		str_make_printable(why.text);
		return err_set(err, E_FORMAT,
			"%s: the answer is no JSON (%s); is this an API server?", where,
			why.text);
	}
	if (!kind[0] || !json_text_at(json, "apiVersion")[0])
		return err_set(err, E_FORMAT,
			"%s: the answer is no object with apiVersion and kind; is this an API server?",
			where);
	if (strcmp(kind, "Status") == 0 &&
		strcmp(json_text_at(json, "status"), "Failure") == 0)
		return err_set(err, E_FORMAT,
			"%s: the HTTP status says success, and the answer is a failure",
			where);
	*ret = json_incref(json);
	return 0;
}

struct words {
	char text[WORDS_MAX];
};

static void words_add(struct words *words, const char *text)
{
	size_t len = strlen(words->text);

	/* Cut before, the secret of a URL could not be told from a host. */
	(void)str_show(words->text + len, sizeof(words->text) - len, text);
}

/* "spec.replicas: Invalid value: -1". Most messages quote their causes; those that
 * message lacks are added. */
static void add_causes(struct words *words, const json_t *status, const char *message)
{
	const json_t *causes =
		json_object_get(json_object_get(status, "details"), "causes");
	size_t count = json_array_size(causes);

	for (size_t i = 0; i < count && i < CAUSES_MAX; i++) {
		const json_t *cause = json_array_get(causes, i);
		const char *text = json_text_at(cause, "message");
		const char *field = json_text_at(cause, "field");

		if (!text[0] || strstr(message, text))
			continue;
		words_add(words, words->text[0] ? "; " : "");
		words_add(words, field);
		words_add(words, field[0] ? ": " : "");
		words_add(words, text);
	}
}

/* readyz and livez list their checks: "[+]ping ok", "[-]etcd failed: reason withheld". */
static void add_checks(struct words *words, const char *text)
{
	for (const char *line = text; line; line = strchr(line, '\n')) {
		char name[100];

		line += *line == '\n';
		if (!str_has_prefix(line, "[-]"))
			continue;
		(void)snprintf(name, sizeof(name), "%.*s", (int)strcspn(line + 3, " \n"),
			line + 3);
		words_add(words, words->text[0] ? ", " : "not ready: ");
		words_add(words, name);
	}
}

/* The message of a Status; of /readyz the checks that failed; else (proxies) the first
 * line of the body. Printable; "" for nothing. */
static void read_words(const json_t *status, const struct buf *body, struct words *words)
{
	const char *message = json_text_at(status, "message");
	struct buf line CLEANUP(buf_done) = BUF_INIT;

	words->text[0] = '\0';
	if (status) {
		words_add(words, message[0] ? message : json_text_at(status, "reason"));
		add_causes(words, status, message);
	} else {
		add_checks(words, buf_text(body));
		buf_add(&line, buf_text(body), strcspn(buf_text(body), "\r\n"));
		if (!words->text[0])
			words_add(words, buf_text(&line));
	}
	str_make_printable(words->text);
}

static const struct answer_code {
	long status;
	int code;
	const char *remedy;
} codes[] = {
	{400, E_INVALID, ""},
	{401, E_UNAUTHORIZED,
		"; the credential or token is unknown or has expired, or a clock is wrong: issue a new one"},
	{403, E_FORBIDDEN, "; RBAC or admission of the cluster refuses it"},
	{404, E_NOT_FOUND, ""},
	{405, E_UNSUPPORTED, ""},
	{406, E_UNSUPPORTED, ""},
	{408, E_NOT_YET, ""},
	{409, E_CONFLICT, ""},
	{413, E_TOO_BIG, "; the object is larger than the cluster takes"},
	{415, E_UNSUPPORTED, ""},
	{422, E_INVALID, "; fix the object"},
	{425, E_NOT_YET, ""},
	{429, E_NOT_YET, ""},
	{501, E_UNSUPPORTED, ""},
};

int api_status_error(
	const char *where, long status, const struct buf *body, struct err *err)
{
	struct answer_code row = {status, status >= 500 ? E_NOT_YET : E_HTTP, ""};
	json_t *answer CLEANUP(json_done) = api_json_load(body, NULL);
	struct words words;

	for (size_t i = 0; i < ARRAY_LEN(codes); i++)
		if (codes[i].status == status)
			row = codes[i];
	if (status == 409 && strcmp(json_text_at(answer, "reason"), "AlreadyExists") == 0)
		row.code = E_EXISTS;
	read_words(answer, body, &words);
	if (!words.text[0])
		return err_set(err, row.code, "%s: HTTP status %ld%s", where, status,
			row.remedy);
	return err_set(
		err, row.code, "%s: %ld: %s%s", where, status, words.text, row.remedy);
}
