/* SPDX-License-Identifier: MIT */
#include "host/policy_json.h"

#include "crypto/secret.h"
#include "formats/json.h"

/* Text outside the PEM blocks, such as a CA's name, may have any encoding. */
static json_t *ascii_of(const char *text)
{
	struct buf copy CLEANUP(secret_done) = BUF_INIT;

	for (; *text; text++)
		secret_add(&copy, *text & 0x80 ? "?" : text, 1);
	return copy.failed ? NULL : json_string(buf_text(&copy));
}

static json_t *array_of(const struct strlist *list)
{
	json_t *array CLEANUP(json_done) = json_array();

	for (size_t i = 0; i < list->count; i++)
		if (json_array_append_new(array, ascii_of(list->items[i])) < 0)
			return NULL;
	return json_incref(array);
}

int policy_to_json(const struct policy *policy, struct buf *ret, struct err *err)
{
	json_t *object CLEANUP(json_done) =
		json_pack("{s:b, s:b, s:b, s:o, s:o, s:o, s:o}", "requireSignature",
			policy->require_signature, "unsignedHTTP", policy->unsigned_http,
			"unsignedInjected", policy->unsigned_injected, "roleServers",
			array_of(&policy->role_servers), "keys", array_of(&policy->keys),
			"ca", ascii_of(buf_text(&policy->ca_pem)), "client",
			ascii_of(buf_text(&policy->client_pem)));
	char *text CLEANUP(str_free) = json_dumps(object, JSON_INDENT(1));

	return OOM_IF(!text || secret_add(ret, text, strlen(text)) < 0, err);
}

static bool read_list(const json_t *array, struct strlist *ret)
{
	for (size_t i = 0; i < json_array_size(array); i++) {
		if (!json_is_string(json_array_get(array, i)))
			return false;
		strlist_add(ret, json_string_value(json_array_get(array, i)));
	}
	return json_is_array(array);
}

int policy_from_json(const struct buf *text, struct policy *ret, struct err *err)
{
	json_t *object CLEANUP(json_done) =
		json_loadb(buf_text(text), text->len, JSON_REJECT_DUPLICATES, NULL);
	json_t *servers = NULL, *keys = NULL;
	const char *ca = "", *client = "";
	int requires = 1, allows_http = 0, allows_injected = 0;

	if (json_unpack(object, "{s:b, s:b, s:b, s:o, s:o, s:s, s:s !}",
		    "requireSignature", &requires, "unsignedHTTP", &allows_http,
		    "unsignedInjected", &allows_injected, "roleServers", &servers, "keys",
		    &keys, "ca", &ca, "client", &client) < 0 ||
		!read_list(servers, &ret->role_servers) || !read_list(keys, &ret->keys))
		return err_set(err, E_FORMAT,
			"the policy is damaged or from a newer release: netboot the machine");
	ret->require_signature = requires;
	ret->unsigned_http = allows_http;
	ret->unsigned_injected = allows_injected;
	return OOM_IF(ret->role_servers.failed || ret->keys.failed ||
			      buf_add_str(&ret->ca_pem, ca) < 0 ||
			      secret_add(&ret->client_pem, client, strlen(client)) < 0,
		err);
}
