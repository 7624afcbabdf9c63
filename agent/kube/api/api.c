/* SPDX-License-Identifier: MIT */
#include "kube/api/api.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "formats/json.h"
#include "formats/url.h"
#include "kube/api/api_kind.h"
#include "crypto/secret.h"

#define FIELD_MANAGER "promenade"

/* How long a new cluster may take to fill in its roles, namespaces and custom kinds. */
#define SETTLE_MS 30000U

/* A page that does not fit into CALL_ANSWER_MAX is asked for again with fewer. */
#define PAGE_ITEMS 50U

/* One object: up to 3 MiB (the API server's limit for a request), and JSON escapes a byte as six. */
#define ITEM_MAX (20U * 1024U * 1024U)

struct api {
	struct env *env;
	struct caller *caller;
};

int api_endpoints(
	const struct role_cluster *cluster, struct strlist *ret, struct err *err)
{
	char url[URL_SERVER_SIZE];

	/* The initramfs does not have the installed OS's /etc/hosts. */
	for (size_t i = 0; i < cluster->control_planes.count; i++)
		strlist_add(ret, url_of_server(cluster->control_planes.items[i],
					 URL_API_PORT, url));
	if (!cluster->control_planes.count)
		strlist_add(ret, cluster->endpoint);
	for (size_t i = 0; i < cluster->endpoints.count; i++)
		if (!strlist_has(ret, cluster->endpoints.items[i]))
			strlist_add(ret, cluster->endpoints.items[i]);
	return OOM_IF(ret->failed, err);
}

struct call_config api_config(const struct role_cluster *cluster,
	const struct strlist *endpoints, const char *ca_pem)
{
	struct call_config config = {
		.endpoints = endpoints, .ca_pem = ca_pem, .limits = CALL_LIMITS_DEFAULT};

	config.limits.deadline_ms = cluster->timeouts.api * 1000U;
	return config;
}

int api_new(struct env *env, const struct call_config *config, struct api **ret,
	struct err *err)
{
	struct api *api CLEANUP(api_free) = calloc(1, sizeof(*api));

	TRY(OOM_IF(!api, err));
	api->env = env;
	TRY(caller_new(env, config, "API server", api_status_error, &api->caller, err));
	*ret = api;
	api = NULL;
	return 0;
}

void api_free(struct api **api)
{
	if (*api)
		caller_free(&(*api)->caller);
	free(*api);
	*api = NULL;
}

/* Makes the call with this JSON object as its body, or NULL; ret may be NULL. */
static int exchange_json(struct api *api, struct call *call, const json_t *body,
	json_t **ret, struct err *err)
{
	/* Both may hold a Secret. */
	char *text CLEANUP(secret_text_free) = NULL;
	struct buf answer CLEANUP(secret_done) = BUF_INIT;
	char where[220];

	if (body) {
		text = api_json_dump(body);
		TRY(OOM_IF(!text, err));
		call->body = text;
		call->len = strlen(text);
	}
	call->accept = "application/json";
	TRY(caller_run(api->caller, call, &answer, err));
	(void)snprintf(where, sizeof(where), "%s '%.200s'", call->method, call->path);
	return ret ? api_json_parse(where, &answer, ret, err) : 0;
}

int api_get(struct api *api, const char *path, json_t **ret, struct err *err)
{
	struct call call = {.method = "GET", .path = path};

	return exchange_json(api, &call, NULL, ret, err);
}

int api_get_early(struct api *api, const char *path, json_t **ret, struct err *err)
{
	struct call call = {.method = "GET", .path = path, .settle_ms = SETTLE_MS};

	return exchange_json(api, &call, NULL, ret, err);
}

int api_post(struct api *api, const char *path, const json_t *body, json_t **ret,
	struct err *err)
{
	struct call call = {.method = "POST", .path = path, .type = "application/json"};

	return exchange_json(api, &call, body, ret, err);
}

int api_post_early(struct api *api, const char *path, const json_t *body, json_t **ret,
	struct err *err)
{
	struct call call = {.method = "POST",
		.path = path,
		.type = "application/json",
		.settle_ms = SETTLE_MS};

	return exchange_json(api, &call, body, ret, err);
}

int api_put(struct api *api, const char *path, const json_t *body, struct err *err)
{
	struct call call = {.method = "PUT", .path = path, .type = "application/json"};

	return exchange_json(api, &call, body, NULL, err);
}

int api_delete(struct api *api, const char *path, struct err *err)
{
	struct call call = {.method = "DELETE", .path = path};

	return exchange_json(api, &call, NULL, NULL, err);
}

/* The API server ignores options in the query if the request has a body. */
int api_delete_object(
	struct api *api, const char *path, const json_t *live, struct err *err)
{
	struct call call = {.method = "DELETE", .path = path, .type = "application/json"};
	json_t *options CLEANUP(json_done) =
		json_pack("{s:s, s:s, s:s, s:{s:s}}", "apiVersion", "v1", "kind",
			"DeleteOptions", "propagationPolicy", "Background",
			"preconditions", "uid", json_find_text(live, "metadata.uid"));
	const int rc =
		options ? exchange_json(api, &call, options, NULL, err) : ERR_OOM(err);

	return rc == -E_NOT_FOUND ? 0 : rc;
}

static int add_to_item(void *context, const void *bytes, size_t len, struct err *err)
{
	struct buf *answer = context;

	if (answer->len + len > ITEM_MAX)
		return err_set(err, E_TOO_BIG,
			"an object of the list is larger than %u bytes", ITEM_MAX);
	return OOM_IF(secret_add(answer, bytes, len) < 0, err);
}

/* Reads a page of one item, which may exceed CALL_ANSWER_MAX. */
static int get_large_item(
	struct api *api, const char *path, json_t **ret, struct err *err)
{
	struct buf answer CLEANUP(secret_done) = BUF_INIT;
	const struct call call = {.method = "GET",
		.path = path,
		.accept = "application/json",
		.once = true,
		.write = add_to_item,
		.context = &answer};

	TRY(caller_run(api->caller, &call, NULL, err));
	return api_json_parse("read the list", &answer, ret, err);
}

/* The token is base64 for URLs (apiserver, pkg/storage/continue.go). */
static int get_page(struct api *api, const char *path, const char *token, json_t **ret,
	struct err *err)
{
	int rc = -E_TOO_BIG;

	for (unsigned int items = PAGE_ITEMS; items && rc == -E_TOO_BIG; items /= 3) {
		struct buf page CLEANUP(buf_done) = BUF_INIT;

		TRY(OOM_IF(buf_printf(&page, "%s%climit=%u&continue=%s", path,
				   strchr(path, '?') ? '&' : '?', items, token) < 0,
			err));
		rc = items > 1 ? api_get(api, page.bytes, ret, err)
			       : get_large_item(api, page.bytes, ret, err);
	}
	return rc;
}

static int take_events(void *context, const void *bytes, size_t len, struct err *err)
{
	struct api_watch *watch = context;
	struct buf *unread = &watch->unread;

	TRY(add_to_item(unread, bytes, len, err));
	for (const char *end; (end = strchr(buf_text(unread), '\n'));) {
		const size_t taken = (size_t)(end - unread->bytes) + 1;
		json_t *event CLEANUP(json_done) =
			json_loadb(unread->bytes, taken, JSON_ALLOW_NUL, NULL);
		const char *reached =
			json_find_text(event, "object.metadata.resourceVersion");

		if (!*reached ||
			!str_copy(watch->version, sizeof(watch->version), reached))
			return err_set(err, E_CONFLICT, "the watch of '%s' has expired",
				watch->path);
		watch->visit(watch->context, event);
		if (watch->is_done)
			return err_errno(err, ECANCELED, "watch '%s'", watch->path);
		unread->len -= taken;
		memmove(unread->bytes, end + 1, unread->len + 1);
	}
	return 0;
}

int api_watch(struct api *api, struct api_watch *watch, struct err *err)
{
	const struct str_path list = str_path("%s?%s", watch->path,
		watch->name ? PATH("fieldSelector=metadata.name%%3D%s&", watch->name)
			    : "");
	const struct str_path query = str_path(
		"%swatch=1&allowWatchBookmarks=true&timeoutSeconds=%u&resourceVersion=%s",
		list.text, watch->seconds, watch->version);
	const struct call call = {.method = "GET",
		.path = query.text,
		.once = true,
		.write = take_events,
		.context = watch};
	int rc;

	/* A stream gets a single attempt, so another request first selects a server that answers. */
	TRY(caller_run(api->caller,
		&(struct call){.method = "GET", .path = PATH("%slimit=1", list.text)},
		NULL, err));
	rc = caller_run(api->caller, &call, NULL, err);
	secret_done(&watch->unread);
	return watch->is_done ? 0 : rc;
}

int api_each(struct api *api, const char *path,
	int (*visit)(void *context, const json_t *item, struct err *err), void *context,
	struct err *err)
{
	json_t *list CLEANUP(json_done) = NULL;
	const char *token = "";

	do {
		json_t *page = NULL;
		const json_t *items;

		TRY(get_page(api, path, token, &page, err));
		json_done(&list);
		list = page;
		items = json_object_get(list, "items");
		for (size_t i = 0; i < json_array_size(items); i++)
			TRY(visit(context, json_array_get(items, i), err));
		token = json_text_at(json_object_get(list, "metadata"), "continue");
	} while (*token);
	return 0;
}

/* apimachinery types/patch.go */
static const char *const patch_types[] = {
	[API_PATCH_MERGE] = "application/merge-patch+json",
	[API_PATCH_APPLY] = "application/apply-patch+yaml",
	[API_PATCH_STRATEGIC] = "application/strategic-merge-patch+json",
};

int api_patch(struct api *api, enum api_patch type, const char *path, const json_t *body,
	json_t **ret, struct err *err)
{
	struct call call = {.method = "PATCH", .path = path, .type = patch_types[type]};

	return exchange_json(api, &call, body, ret, err);
}

int api_get_version(struct api *api, char version[API_VERSION_SIZE], struct err *err)
{
	struct call call = {.method = "GET", .path = "/version", .settle_ms = SETTLE_MS};
	struct buf answer CLEANUP(buf_done) = BUF_INIT;
	json_t *json CLEANUP(json_done) = NULL;

	TRY(caller_run(api->caller, &call, &answer, err));
	json = api_json_load(&answer, NULL);
	(void)str_copy(version, API_VERSION_SIZE, json_text_at(json, "gitVersion"));
	str_make_printable(version);
	return 0;
}

int api_expect_kind(
	const json_t *object, const char *kind, const char *what, struct err *err)
{
	char has[64];

	(void)str_copy(has, sizeof(has), json_text_at(object, "kind"));
	str_make_printable(has);
	if (strcmp(has, kind) == 0)
		return 0;
	return err_set(err, E_FORMAT,
		"%s: the answer is a '%s' where a '%s' was asked for", what, has, kind);
}

/* Asks the server how a kind is named in paths. A custom kind is served some seconds
 * after its definition was applied, and its group may be served before it. */
static int discover_kind(struct api *api, const char *root, const char *kind,
	struct api_kind *ret, struct err *err)
{
	uint64_t start = api->env->now_ms();

	for (;;) {
		json_t *list CLEANUP(json_done) = NULL;
		int rc = api_get_early(api, root, &list, err);

		if (rc < 0)
			return err_wrap(err, "find kind '%.100s'", kind);
		if (api_kind_discover(list, kind, ret))
			return 0;
		if (api->env->now_ms() - start >= SETTLE_MS)
			return err_set(err, E_NOT_FOUND,
				"the cluster has no kind '%.100s' in '%.100s'; apply its definition first or fix apiVersion and kind",
				kind, root);
		api->env->sleep_ms(1000);
	}
}

int api_object_path(
	struct api *api, const json_t *object, struct buf *ret, struct err *err)
{
	const json_t *metadata = json_object_get(object, "metadata");
	const char *version = json_text_at(object, "apiVersion");
	const char *kind = json_text_at(object, "kind");
	const char *namespace = json_text_at(metadata, "namespace");
	struct api_kind found;

	TRY(api_kind_root(version, ret, err));
	if (!api_kind_builtin(version, kind, &found))
		TRY(discover_kind(api, buf_text(ret), kind, &found, err));
	if (found.namespaced) {
		TRY(api_kind_segment(ret, "namespaces", err));
		TRY(api_kind_segment(ret, namespace[0] ? namespace : "default", err));
	}
	TRY(api_kind_segment(ret, found.plural, err));
	return api_kind_segment(ret, json_text_at(metadata, "name"), err);
}

static int apply_object(struct api *api, const json_t *object, struct err *err)
{
	struct buf path CLEANUP(buf_done) = BUF_INIT;
	json_t *answer CLEANUP(json_done) = NULL;
	/* Every JSON text is YAML, too. */
	struct call call = {.method = "PATCH",
		.type = "application/apply-patch+yaml",
		.settle_ms = SETTLE_MS};

	TRY(api_object_path(api, object, &path, err));
	TRY(OOM_IF(buf_add_str(&path, "?fieldManager=" FIELD_MANAGER "&force=true") < 0,
		err));
	call.path = path.bytes;
	TRY(exchange_json(api, &call, object, &answer, err));
	return api_expect_kind(answer, json_text_at(object, "kind"), call.path, err);
}

static int apply_named(struct api *api, const json_t *object, struct err *err)
{
	const char *name = json_text_at(json_object_get(object, "metadata"), "name");
	const char *kind = json_text_at(object, "kind");

	if (!kind[0] || !json_text_at(object, "apiVersion")[0] || !name[0])
		return err_set(err, E_INVALID,
			"an object without apiVersion, kind or metadata.name cannot be applied; fix the manifest");
	if (apply_object(api, object, err) == 0)
		return 0;
	return err_wrap(err, "apply %.60s '%.100s'", kind, name);
}

int api_apply(struct api *api, const json_t *object, struct err *err)
{
	const json_t *items = json_object_get(object, "items");

	if (strcmp(json_text_at(object, "kind"), "List") != 0)
		return apply_named(api, object, err);
	for (size_t i = 0; i < json_array_size(items); i++)
		TRY(apply_named(api, json_array_get(items, i), err));
	return 0;
}

int api_await(struct api *api, const char *path, unsigned int timeout_ms, struct err *err)
{
	struct call call = {.method = "GET",
		.path = path,
		.deadline_ms = timeout_ms,
		.settle_ms = timeout_ms};
	int rc = caller_run(api->caller, &call, NULL, err);

	return rc < 0 ? err_wrap(err, "wait for the API server") : 0;
}
