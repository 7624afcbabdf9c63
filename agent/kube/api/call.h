/* SPDX-License-Identifier: MIT */
/*
 * One request to any of several servers: what the clients of the Kubernetes API and of
 * etcd have in common. A call goes to the endpoint that answered last, then to the
 * others; when none of them answers it is repeated after a pause, until the deadline.
 *
 * Tokens and keys are sent to verified HTTPS servers only. They are in no message, not
 * even where a server quotes them. Redirects are not followed.
 */
#ifndef PROMENADE_KUBE_API_CALL_H
#define PROMENADE_KUBE_API_CALL_H

#include <stdbool.h>
#include <stddef.h>

#include "base/compiler.h"
#include "base/err.h"
#include "base/str.h"
#include "host/env.h"

/* Milliseconds. */
struct call_limits {
	unsigned int connect_ms;    /* name, TCP and TLS of one attempt */
	unsigned int request_ms;    /* one attempt in all */
	unsigned int deadline_ms;   /* one call with its retries; 0: each endpoint once */
	unsigned int retry_base_ms; /* first pause; doubles, with jitter */
	unsigned int retry_cap_ms;  /* longest pause */
};

#define CALL_LIMITS_DEFAULT                                                              \
	{                                                                                \
		.connect_ms = 10000, .request_ms = 30000, .deadline_ms = 120000,         \
		.retry_base_ms = 500, .retry_cap_ms = 10000                              \
	}

/* For a caller that waits in a loop of its own, or must not wait. */
#define CALL_LIMITS_ONCE                                                                 \
	{                                                                                \
		.connect_ms = 3000, .request_ms = 10000, .retry_base_ms = 250,           \
		.retry_cap_ms = 250                                                      \
	}

/* Everything is borrowed and must outlive the caller; PEM texts are NUL-terminated. */
struct call_config {
	const struct strlist *endpoints; /* "https://HOST:PORT" each, in order */
	const char *ca_pem;              /* CAs that vouch for the servers */
	const char *client_cert_pem;     /* both or neither */
	const char *client_key_pem;
	const char *token; /* bearer token, or NULL */
	bool unverified; /* any server is accepted: only for kubeadm's cluster-info, whose
			    * signature is checked. No CA, certificate or token with it */
	struct call_limits limits;
};

/* Longest answer that is kept. etcd takes no object above 1.5 MiB. */
#define CALL_ANSWER_MAX (4U * 1024U * 1024U)

struct call {
	const char *method; /* "GET" */
	const char *path;   /* begins with '/'; with its query, percent-encoded */
	const char *accept;
	const char *type; /* of the body; NULL: none */
	const void *body;
	size_t len;
	unsigned int deadline_ms; /* 0: limits.deadline_ms */
	/* For this time after the first 403 or 404, both are tried again: a new cluster
	 * may lack roles and namespaces. */
	unsigned int settle_ms;
	const char *endpoint; /* only this one, or NULL: any */
	bool once;            /* no second attempt */
	/* Takes an answer of any length, as in struct fetch_request, or NULL. Only with once. */
	int (*write)(void *context, const void *bytes, size_t len, struct err *err);
	void *context;
};

/* Turns an answer of status >= 400 into a negative code and a message. where is "GET
 * 'URL'"; body is at most 64 KiB, our secrets in it blanked. E_NOT_YET is tried again. */
typedef int (*call_error_reader)(
	const char *where, long status, const struct buf *body, struct err *err);

struct caller;

/* A client of these endpoints; server ("API server") is for messages. env gives clock,
 * sleep and jitter and is borrowed. Caller caller_free()s. Errors: E_USAGE (no endpoint,
 * a token that no header can carry), -ENOMEM, E_BUG. */
int caller_new(struct env *env, const struct call_config *config, const char *server,
	call_error_reader read_error, struct caller **ret, struct err *err) MUST_USE;

/* Closes connections, wipes the token and frees; takes NULL. */
void caller_free(struct caller **caller);

/* Makes a call. ret (NULL: not wanted) is the body of the 2xx answer; caller
 * buf_done()s. Blocks up to the deadline. A change may have been made although the call
 * failed or was repeated: E_EXISTS may mean our own object. Errors: those of read_error;
 * E_NET, E_TIMEOUT, E_TLS when no endpoint answers; E_HTTP (no HTTP, a redirect),
 * E_TOO_BIG, -ENOMEM. */
int caller_run(struct caller *caller, const struct call *call, struct buf *ret,
	struct err *err) MUST_USE;

#endif
