/* SPDX-License-Identifier: MIT */
/* The API server's answers, from bytes to values and errors. Pure, so that it is fuzzed
 * alone. */
#ifndef PROMENADE_KUBE_API_API_STATUS_H
#define PROMENADE_KUBE_API_API_STATUS_H

#include <jansson.h>
#include <stddef.h>

#include "base/compiler.h"
#include "base/err.h"
#include "base/str.h"

/* Parses any JSON that an API server has sent; NULL with the reason in why, which may be NULL.
 * A NUL in a string or key becomes the noncharacters U+FDD0 U+FDD1, so that it never shortens a
 * C string. Caller json_decref()s. */
json_t *api_json_load(const struct buf *body, json_error_t *why) MUST_USE;

/* The JSON text of a request, with the NULs that api_json_load() has replaced. Caller frees.
 * NULL: no memory. */
char *api_json_dump(const json_t *value) MUST_USE;

/* The first item of a list that has this string at key, or NULL. Borrowed. */
json_t *api_json_find(const json_t *list, const char *key, const char *value) MUST_USE;

/* An answer of status 2xx: a JSON object with apiVersion and kind, and no Status that
 * says Failure. Duplicate keys and more than 2048 levels are refused. where is for
 * messages. Caller json_decref()s. Errors: E_FORMAT. */
int api_json_parse(const char *where, const struct buf *body, json_t **ret,
	struct err *err) MUST_USE;

/* The error of an answer of status >= 400: E_UNAUTHORIZED, E_FORBIDDEN, E_NOT_FOUND,
 * E_EXISTS, E_CONFLICT, E_INVALID, E_UNSUPPORTED, E_TOO_BIG, E_NOT_YET (429, 5xx),
 * E_HTTP. The message has that of the Status in body and its causes, or the first line of
 * another body (proxies), and what to do. where is "GET 'URL'". */
int api_status_error(
	const char *where, long status, const struct buf *body, struct err *err);

#endif
