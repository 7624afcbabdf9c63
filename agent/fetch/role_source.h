/* SPDX-License-Identifier: MIT */
/*
 * Looks for a role once in each place of design.md#roles: a file that iPXE injected, a
 * systemd credential in SMBIOS or fw_cfg (docs/CREDENTIALS.md of systemd), and the URLs of
 * promenade.role=. The caller decides when to ask again. Only a role that the policy allows
 * is returned.
 */
#ifndef PROMENADE_FETCH_ROLE_SOURCE_H
#define PROMENADE_FETCH_ROLE_SOURCE_H

#include <stdbool.h>
#include <stdint.h>

#include "base/compiler.h"
#include "base/err.h"
#include "base/str.h"
#include "host/env.h"
#include "fetch/fetch.h"
#include "host/policy.h"
#include "model/facts.h"

/* All borrowed. */
struct role_request {
	const struct strlist
		*urls; /* templates of promenade.role=, in order; may be empty */
	const struct facts *facts;
	const struct policy *policy;
	struct fetch *fetch; /* NULL: no network, local sources only */
	uint64_t until_ms;   /* of env.now_ms(): no answer is awaited longer */
};

struct role_text {
	struct buf bytes;
	char from[512]; /* for people; secrets in a URL left out */
	enum policy_origin origin;
	char host[FETCH_HOST_SIZE]; /* that gave it, after redirects; "" without one */
	bool is_signed;             /* by a key of the policy */
	struct buf signature;       /* the detached one, where is_signed */
	struct buf history;         /* by role_source_history() */
	unsigned int retry_after_s; /* of the last refusal */
	enum net_proof proof;       /* how far the best of the requests got */
	char local
		[ADDRESS_TEXT_MAX]; /* the machine's address that the last one came from */
	/* An HTTPS server that the policy vouches for told its time, and this machine's
	 * clock is so far behind it (fetch_head_behind()). */
	bool dated;
	int64_t behind_s;
};

/* On success ret->bytes is the role (caller role_text_done()s). On failure it is empty,
 * and retry_after_s, proof, dated and behind_s are what servers said. Blocks on the
 * network. Errors: E_NOT_YET when every server says so or there is no source; E_TRUST,
 * E_HTTP, E_TLS, E_NET, E_TIMEOUT, E_TOO_BIG, naming the URL: one that a person must fix
 * before others. */
int role_source_get(struct env *env, const struct role_request *request,
	struct role_text *ret, struct err *err) MUST_USE;

/* Fetches the site's history (record/history.h) if role_url has the form that `promenade serve` uses. ret stays empty if there is
 * none. The caller buf_done()s it. Blocks for a few seconds at most. */
void role_source_history(struct fetch *fetch, const char *role_url, struct buf *ret);

/* Frees the role and its signature; takes a zeroed one. */
void role_text_done(struct role_text *text);

#endif
