/* SPDX-License-Identifier: MIT */
/*
 * HTTP and HTTPS. Small answers (role, signature, credential, a posted report, calls of
 * the Kubernetes API) are kept in memory and tried once; files whose digest is known are
 * streams, several at once, and go on after a cut. The caller decides about trust: HTTPS
 * servers need a certificate by the CAs that it gives, plain HTTP needs its permission. Where
 * a digest decides, neither is needed.
 *
 * A proxy is used where struct env has one, but not for the cluster's API. Never used:
 * netrc, the environment, cookies, CAs of libcurl's own choice, any protocol but http and
 * https, user names in URLs. Redirects are followed at most 5 times, and to plain HTTP only
 * where a digest decides. What identifies the machine goes only with requests that say so or
 * to a server of roles, and never to another origin than that of the first URL.
 */
#ifndef PROMENADE_FETCH_FETCH_H
#define PROMENADE_FETCH_FETCH_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/compiler.h"
#include "base/err.h"
#include "base/str.h"
#include "host/env.h"
#include "net/address.h"
#include "net/net.h"

struct facts;

#define FETCH_HOST_SIZE 256

/* Limits of time; FETCH_LIMITS_DEFAULT is what the agent uses, tests shorten them. */
struct fetch_limits {
	unsigned int connect_ms;    /* name, TCP and TLS together */
	unsigned int stall_s;       /* fewer than 100 bytes/s for so long: cut. Covers the
				     * wait for the first byte */
	unsigned int small_ms;      /* a small answer in all, redirects included */
	unsigned int stream_ms;     /* one attempt of a stream */
	unsigned int retry_base_ms; /* first pause of a stream; doubles, with jitter */
	unsigned int retry_cap_ms;  /* longest pause, and longest Retry-After */
	unsigned int retry_count;   /* tries of a URL in a row that bring nothing */
};

#define FETCH_LIMITS_DEFAULT                                                             \
	{                                                                                \
		.connect_ms = 15000, .stall_s = 30, .small_ms = 60000,                   \
		.stream_ms = 4 * 3600 * 1000, .retry_base_ms = 1000,                     \
		.retry_cap_ms = 30000, .retry_count = 7                                  \
	}

/* Where CA and client certificate came from, for messages. */
enum fetch_trust {
	FETCH_TRUST_POLICY,  /* of the image */
	FETCH_TRUST_CLUSTER, /* a credential */
	FETCH_TRUST_PERSON   /* --ca of the command line, or the system's CAs */
};

/* What a client sends and trusts. Everything is borrowed and must outlive the client. */
struct fetch_config {
	enum fetch_trust trust;
	const char *ca_pem; /* CAs of the policy; NULL: no HTTPS server is trusted */
	size_t ca_len;
	bool unverified; /* HTTPS servers are not verified, because the caller verifies what
			    they send; not with a certificate or authorization */
	const char *
		pinned_key; /* "sha256//BASE64" that an unverified server must have, which allows authorization; or NULL */
	const char *user_agent; /* "promenade/1.0 (aarch64)" */
	/* Whatever is fetched from these over HTTPS, they know the machine: one server may
	 * want its certificate for roles, artifacts and events. Templates are fine. NULL:
	 * none. */
	const struct strlist *role_urls;
	/* Who asks: only for requests with identify, and for role_urls. */
	const char *client_cert_pem; /* mTLS: both or neither, NUL-terminated */
	const char *client_key_pem;
	const struct strlist *headers; /* "Name: value" each, or NULL */
	/* Value of Authorization, or NULL: over HTTPS only, in no message. */
	const char *authorization;
	struct fetch_limits limits;
	/* Called about once a second while a small answer is awaited; may be NULL.
	 * waited_ms counts from the request, which ends with E_TIMEOUT where it says false,
	 * unless the server has proved by TLS who it is. */
	bool (*idle)(void *context, const char *url, uint64_t waited_ms);
	void *idle_context;
};

/* An HTTP client with its connections. One thread uses it. */
struct fetch;

/* A client. env gives clock and jitter and is borrowed. Caller fetch_free()s. Reads no
 * file. Errors: -ENOMEM, E_BUG when the library refuses an option. */
int fetch_new(struct env *env, const struct fetch_config *config, struct fetch **ret,
	struct err *err) MUST_USE;

/* Closes all connections and frees; takes NULL. */
void fetch_free(struct fetch **fetch);

/* The headers that anaconda sends and Foreman and Cobbler identify a machine by:
 * "X-RHN-Provisioning-MAC-0: eth0 52:54:00:.." (the boot NIC is 0) and
 * "X-System-Serial-Number: .." when known, appended to ret. Bytes that are not printable
 * become '?'. Errors: -ENOMEM. */
int fetch_identity_headers(const struct facts *facts, struct strlist *ret) MUST_USE;

/* str_show_url(), cut where it is longer. */
void fetch_url_printable(const char *url, char *text, size_t size);

/* The host of a URL as libcurl asks it, IPv6 in brackets; "" when there is none. */
void fetch_url_host(const char *url, char ret[FETCH_HOST_SIZE]);

struct fetch_request {
	const char *url;
	size_t limit;    /* more bytes than this in the answer refuse it */
	bool allow_http; /* http:// is allowed for this URL */
	bool stay;       /* redirects are refused; always so with a body */
	/* The caller knows the digest of what this URL has: any server may answer, over plain
	 * HTTP too. One that proves no name does not learn who asks. */
	bool bound;
	/* The server must know which machine asks: it gets the headers, the certificate
	 * and the authorization of the client, and machine_key. For a role, for a
	 * credential and for the API of the cluster; not for artifacts and reports, which
	 * others may serve. */
	bool identify;
	const char *accept; /* Accept header, NULL: any */
	/* The machine's public key as text, or NULL: goes into the header
	 * X-Promenade-Key, and into User-Agent, which every web server's log has. */
	const char *machine_key;
	const char *method; /* NULL: GET, or POST when body_type is set; HEAD: no body */
	/* The body is sent as it is, when body_type is set. */
	const char *body_type;
	const void *body_bytes;
	size_t body_len;
	size_t error_limit;  /* so many bytes of an answer that is no success are kept */
	unsigned int max_ms; /* 0: limits.small_ms */
	/* Takes the body of a success piece by piece in place of ret->body, or NULL. A
	 * negative code with err set ends the exchange with it. */
	int (*write)(void *context, const void *bytes, size_t len, struct err *err);
	void *context;
	/* Gets the certificates that the server has shown, as PEM, also on failure; or NULL. */
	struct buf *certificates;
};

/* All but body is set on failure too. */
struct fetch_answer {
	long status;          /* the last HTTP status; 0: there was none */
	enum net_proof proof; /* how far the request got */
	char local
		[ADDRESS_TEXT_MAX]; /* the address of this machine that it came from, or "" */
	char host[FETCH_HOST_SIZE]; /* that was asked last, after redirects */
	unsigned int
		retry_after_s; /* what the server asks for, at most an hour; 0: nothing */
	char etag[128];        /* or "" */
	bool dated;            /* the answer had the server's time */
	int64_t behind_s;      /* of this machine's clock, see fetch_head_behind() */
	uint64_t length;       /* Content-Length; 0: not told */
	struct buf body;       /* on failure error_limit bytes of the explanation */
};

/* One request without retries; body holds the whole answer of a 2xx status, empty for 204
 * (caller buf_done()s; empty on failure unless error_limit is set). Blocks up to max_ms.
 * Errors: E_NOT_YET (404, 408, 412, 425, 429, 5xx), E_HTTP (other
 * statuses, redirects that are refused), E_NET (name, route, cut, no answer), E_TIMEOUT,
 * E_TLS (with its cause and what to do), E_TOO_BIG, E_USAGE (a URL that is refused),
 * -ENOMEM. */
int fetch_small(struct fetch *fetch, const struct fetch_request *request,
	struct fetch_answer *ret, struct err *err) MUST_USE;

/* The same, but the body is discarded. ret may be NULL. */
int fetch_status(struct fetch *fetch, const struct fetch_request *request,
	struct fetch_answer *ret, struct err *err) MUST_USE;

/* URLs of one file that are asked; more are left out. */
#define FETCH_URLS_MAX 8U

/* One file to fetch. Its digest must be known: any server may give the bytes, over plain HTTP
 * too, and is asked as a stranger. The first block is the caller's. */
struct fetch_stream {
	const char
		*urls; /* of the same bytes, with blanks between them, the best first */
	const char *name; /* for messages */
	uint64_t limit;   /* largest file accepted */
	int fd;           /* of the file, open for writing */
	/* Takes the bytes in the place of fd, each once and in order; after an E_DIGEST of finish()
	 * from the first one again. May block; an error ends the stream. NULL: they go to fd. */
	int (*write)(void *context, const void *bytes, size_t len, struct err *err);
	/* All bytes are there. Compares the digest, and publishes. May block. Errors: E_DIGEST
	 * has the file fetched anew, while a URL is left; any other ends the stream. */
	int (*finish)(void *context, struct err *err);
	void *context;

	uint64_t received; /* bytes of the file; at first what it has already */
	uint64_t size;     /* 0: the server does not say */
	const char *url;   /* for finish(): who gave the last bytes */
	int code; /* 0 or the negative code of err, when fetch_streams() returns */
	struct err err;
};

/* For finish(): compares the digest that the file has with the role's. Errors: E_DIGEST. */
int fetch_check_digest(const struct fetch_stream *stream, const char *found,
	const char *wanted, struct err *err) MUST_USE;

/* Called about four times a second: bytes so far, and the sizes that are known by now,
 * both summed over all streams; total 0 while none is known. */
struct fetch_progress {
	void (*update)(void *context, uint64_t done, uint64_t total);
	void *context;
};

/* Fetches all streams, at most FETCH_PARALLEL at once. One that is cut goes on where it was,
 * from the first URL that answers; a URL that failed rests for a while, and is given up after
 * limits.retry_count tries; no other stream is begun then. Any other failure of a stream does
 * not stop the rest. Tells of each failure, and of silence. Blocks. progress may be NULL.
 * Returns 0 when all are finished, else the code of the first failed one with its err. Errors
 * of a stream: those of fetch_small(), errno of writing, ENOSPC, those of finish(). */
int fetch_streams(struct fetch *fetch, struct fetch_stream *streams, size_t count,
	const struct fetch_progress *progress, struct err *err) MUST_USE;

#define FETCH_PARALLEL 4U

#endif
