/* SPDX-License-Identifier: MIT */
/*
 * A client of the Kubernetes API: JSON objects by path, over any of several API servers.
 * Answers of 429 and 5xx, cut connections and silence are tried again until the call's
 * deadline; any other refusal is an error with the server's own words (Status.message).
 */
#ifndef PROMENADE_KUBE_API_API_H
#define PROMENADE_KUBE_API_API_H

#include <jansson.h>

#include "base/compiler.h"
#include "base/err.h"
#include "base/str.h"
#include "kube/api/api_status.h"
#include "kube/api/call.h"
#include "host/env.h"
#include "role/role.h"

/* One thread uses it. */
struct api;

/* Appends the URLs of the role's API servers: first its endpoint, or the control planes that the
 * name of that stands for. Errors: -ENOMEM. */
int api_endpoints(const struct role_cluster *cluster, struct strlist *ret,
	struct err *err) MUST_USE;

/* The settings of a client of these servers with the role's timeout, without certificate
 * or token. Borrows endpoints and ca_pem. */
struct call_config api_config(const struct role_cluster *cluster,
	const struct strlist *endpoints, const char *ca_pem) MUST_USE;

/* A client; env and what config points to are borrowed. Connects to nothing yet. Caller
 * api_free()s. Errors: those of caller_new(). */
int api_new(struct env *env, const struct call_config *config, struct api **ret,
	struct err *err) MUST_USE;

/* Closes, wipes and frees; takes NULL. */
void api_free(struct api **api);

/*
 * The calls. path begins with "/api/" or "/apis/" and may have a query; the caller
 * encodes names in it (api_kind_segment). ret is the object of the answer, with
 * apiVersion and kind, which may be another kind than expected; it may be NULL for the
 * calls that change something. Caller json_decref()s. All block up to the deadline of
 * limits.
 *
 * A server that has just started answers 403 to everybody until it has read its roles
 * (seen with 1.37): there the first call must be api_await() or one named _early.
 *
 * Errors of all: E_UNAUTHORIZED, E_FORBIDDEN, E_NOT_FOUND, E_EXISTS, E_CONFLICT,
 * E_INVALID, E_UNSUPPORTED, E_TOO_BIG, E_HTTP, E_FORMAT (no JSON object); when the
 * deadline has passed E_NOT_YET (429, 5xx), E_NET, E_TIMEOUT; E_TLS; -ENOMEM.
 */

/* Reads an object or a list. */
int api_get(struct api *api, const char *path, json_t **ret, struct err *err) MUST_USE;

/* The same, but "forbidden" and "not found" are tried again for 30 s from the first one:
 * for servers that may have just started. */
int api_get_early(
	struct api *api, const char *path, json_t **ret, struct err *err) MUST_USE;

/* Creates an object in a collection. After a cut connection the object may exist
 * although this fails: E_EXISTS. */
int api_post(struct api *api, const char *path, const json_t *body, json_t **ret,
	struct err *err) MUST_USE;

/* The same, with the 30 s of api_get_early(). */
int api_post_early(struct api *api, const char *path, const json_t *body, json_t **ret,
	struct err *err) MUST_USE;

/* Replaces an object. With a resourceVersion in body it is E_CONFLICT when the object has changed
 * since it was read. */
int api_put(
	struct api *api, const char *path, const json_t *body, struct err *err) MUST_USE;

/* Deletes whatever is at path, such as the objects that a selector matches. */
int api_delete(struct api *api, const char *path, struct err *err) MUST_USE;

/* Deletes an object that was read from path, and its dependents in the background. Its UID is the precondition, so the
 * result is E_CONFLICT if another object has taken its name. An object that is already gone is no error. */
int api_delete_object(
	struct api *api, const char *path, const json_t *live, struct err *err) MUST_USE;

/* Calls visit for each item of a list of any length, until it returns other than 0, which is the
 * result then. The item is borrowed, and has no apiVersion and kind. */
int api_each(struct api *api, const char *path,
	int (*visit)(void *context, const json_t *item, struct err *err), void *context,
	struct err *err) MUST_USE;

enum api_patch {
	API_PATCH_MERGE, /* RFC 7386 */
	API_PATCH_STRATEGIC,
	API_PATCH_APPLY /* server-side; the path has the field manager */
};

/* Changes a part of an object. */
int api_patch(struct api *api, enum api_patch type, const char *path, const json_t *body,
	json_t **ret, struct err *err) MUST_USE;

#define API_VERSION_SIZE 48

/* The server's version, "v1.34.2"; "" when the answer names none. Everybody may ask
 * (system:public-info-viewer). */
int api_get_version(
	struct api *api, char version[API_VERSION_SIZE], struct err *err) MUST_USE;

/* E_FORMAT unless object is of this kind ("Node"). what is for the message. */
int api_expect_kind(const json_t *object, const char *kind, const char *what,
	struct err *err) MUST_USE;

/* Creates object, or each item of a v1 List, or changes it to be so: server-side apply
 * as field manager "promenade", also for fields that others own. May be repeated. The
 * path comes from apiVersion, kind and metadata. For 30 s "not found" and "forbidden"
 * are tried again, because a namespace, a role or the definition of a custom kind may
 * have been applied just before. Errors: as above; E_INVALID (no name or kind). */
int api_apply(struct api *api, const json_t *object, struct err *err) MUST_USE;

/* Appends the path of an object, from its apiVersion, kind and metadata. Asks the server
 * for kinds that are not in the table of api_kind.c. Errors: as api_apply(). */
int api_object_path(
	struct api *api, const json_t *object, struct buf *ret, struct err *err) MUST_USE;

/* Waits until path can be read, at most timeout_ms. Errors: E_UNAUTHORIZED at once; at
 * the deadline the server's last answer, of /readyz with the checks that fail. */
int api_await(struct api *api, const char *path, unsigned int timeout_ms,
	struct err *err) MUST_USE;

#define API_RESOURCE_VERSION_SIZE 32

struct api_watch {
	const char *path; /* of a collection */
	char version
		[API_RESOURCE_VERSION_SIZE]; /* where to start; each event advances it */
	void (*visit)(void *context, json_t *event);
	void *context;
	const char *name;     /* of the only object to watch, or NULL */
	unsigned int seconds; /* must be less than the client's request_ms */
	bool is_done;         /* visit() sets this to end the watch */
	struct buf unread;    /* private */
};

/* Hands over events as they arrive, for watch->seconds. Errors: as api_get(); E_CONFLICT if the collection must be listed again. */
int api_watch(struct api *api, struct api_watch *watch, struct err *err) MUST_USE;

#endif
