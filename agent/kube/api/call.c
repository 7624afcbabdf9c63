/* SPDX-License-Identifier: MIT */
#include "kube/api/call.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "crypto/secret.h"
#include "fetch/fetch.h"

/* A server's explanation; Status objects with causes are of some KiB. */
#define ERROR_BODY_MAX 65536U

struct caller {
	struct env *env;
	struct call_config config;
	const char *server; /* "API server", for messages */
	call_error_reader read_error;
	struct fetch *fetch;
	struct buf authorization;
	size_t current; /* the endpoint that answered last */
};

/* What the failure of one attempt means for the call; the later in this list, the more
 * its message says about why the whole call failed. */
enum failure {
	FAILURE_FINAL, /* the call ends with it */
	FAILURE_NO_CONNECTION,
	FAILURE_TIMEOUT,
	FAILURE_OTHER_SERVER, /* not one of the cluster: waiting does not help */
	FAILURE_NOT_YET,
	FAILURE_SETTLING /* 403 or 404, and the call has settle_ms for these */
};

/* A call with its attempts. */
struct run {
	struct caller *caller;
	const struct call *call;
	uint64_t started_ms;
	uint64_t deadline_ms; /* since started_ms */
	uint64_t refused_ms;  /* when the first 403 or 404 came, plus 1; 0: none */
	unsigned int attempts;
	struct backoff backoff;
	unsigned int retry_after_s;
	bool may_pass;  /* an endpoint of this round may answer in the next one */
	bool busy;      /* the last answer was 429: wait, and do not ask another server */
	bool cut_short; /* the last attempt timed out only because the deadline is near:
			  * an earlier failure says more */
	bool answered;  /* the last attempt ended with an HTTP status >= 400 */
	struct err best; /* the failure of this round that says most */
};

/* What a header line may carry (RFC 6750 2.1 allows less). */
static bool is_token(const char *token)
{
	for (const char *p = token; *p; p++)
		if (*p <= 0x20 || *p > 0x7e)
			return false;
	return token[0] != '\0';
}

static int check_config(
	const struct call_config *config, const char *server, struct err *err)
{
	if (config->endpoints->count == 0)
		return err_set(err, E_USAGE,
			"call the %s: none is named; set cluster.endpoint in the role",
			server);
	if (config->token && !is_token(config->token))
		return err_set(err, E_USAGE,
			"the token has blanks or control characters, or is empty; serve it as one line");
	return 0;
}

/* About once a second while an answer is awaited. */
static bool idle(void *context, const char *url, uint64_t waited_ms)
{
	struct caller *caller = context;
	char what[300];

	(void)snprintf(what, sizeof(what), "an answer from '%.200s'", url);
	env_wait(caller->env, 0,
		&(struct wait){
			.what = what, .since_ms = caller->env->now_ms() - waited_ms});
	return true;
}

static int start_fetch(struct caller *caller, struct err *err)
{
	const struct call_config *config = &caller->config;
	struct fetch_config fetch = {
		.trust = FETCH_TRUST_CLUSTER,
		.ca_pem = config->unverified ? NULL : config->ca_pem,
		.ca_len = config->ca_pem ? strlen(config->ca_pem) : 0,
		.unverified = config->unverified,
		.client_cert_pem = config->client_cert_pem,
		.client_key_pem = config->client_key_pem,
		.user_agent = "promenade",
		.limits = FETCH_LIMITS_DEFAULT,
		.idle = idle,
		.idle_context = caller,
	};

	if (config->token) {
		TRY(OOM_IF(buf_printf(&caller->authorization, "Bearer %s",
				   config->token) < 0,
			err));
		fetch.authorization = caller->authorization.bytes;
	}
	fetch.limits.connect_ms = config->limits.connect_ms;
	fetch.limits.small_ms = config->limits.request_ms;
	/* A slow answer is ended by request_ms alone. */
	fetch.limits.stall_s = config->limits.request_ms / 1000 + 1;
	return fetch_new(caller->env, &fetch, &caller->fetch, err);
}

int caller_new(struct env *env, const struct call_config *config, const char *server,
	call_error_reader read_error, struct caller **ret, struct err *err)
{
	struct caller *caller CLEANUP(caller_free) = NULL;

	TRY(check_config(config, server, err));
	caller = calloc(1, sizeof(*caller));
	TRY(OOM_IF(!caller, err));
	caller->env = env;
	caller->config = *config;
	caller->server = server;
	caller->read_error = read_error;
	TRY(start_fetch(caller, err));
	*ret = caller;
	caller = NULL;
	return 0;
}

void caller_free(struct caller **caller)
{
	if (!*caller)
		return;
	fetch_free(&(*caller)->fetch);
	secret_done(&(*caller)->authorization);
	free(*caller);
	*caller = NULL;
}

static void blank_text(struct buf *body, const char *secret)
{
	char *found = body->bytes;
	size_t len = strlen(secret);

	while (found && len && (found = strstr(found, secret)))
		memset(found, '*', len);
}

/* Servers and proxies that explain a refusal may quote the request. A bootstrap token is
 * ID.SECRET, and objects hold the two apart. */
static void blank_secrets(const struct caller *caller, struct buf *body)
{
	const char *token = caller->config.token;
	const char *dot = token ? strchr(token, '.') : NULL;

	for (size_t i = 0; i < body->len; i++)
		if (body->bytes[i] == '\0')
			body->bytes[i] = ' ';
	if (token)
		blank_text(body, token);
	if (dot)
		blank_text(body, dot + 1);
}

static uint64_t elapsed_ms(const struct run *run)
{
	return run->caller->env->now_ms() - run->started_ms;
}

/* How long one attempt may take: what is left of the deadline, but at least a second, so
 * that a deadline of 0 still asks once. */
static unsigned int attempt_ms(const struct run *run)
{
	uint64_t longest = run->caller->config.limits.request_ms;
	uint64_t used = elapsed_ms(run);
	uint64_t left = used < run->deadline_ms ? run->deadline_ms - used : 0;

	if (run->deadline_ms && left < longest)
		longest = left;
	return longest < 1000 ? 1000 : (unsigned int)longest;
}

/* The error of an answer of status >= 400. */
static int read_error(const struct run *run, const char *url, struct fetch_answer *answer,
	struct err *err)
{
	char shown[200], where[240];

	fetch_url_printable(url, shown, sizeof(shown));
	(void)snprintf(where, sizeof(where), "%s '%s'", run->call->method, shown);
	blank_secrets(run->caller, &answer->body);
	return run->caller->read_error(where, answer->status, &answer->body, err);
}

/* One request to one endpoint. */
static int attempt(
	struct run *run, const char *endpoint, struct buf *ret, struct err *err)
{
	struct caller *caller = run->caller;
	const struct call *call = run->call;
	struct buf url CLEANUP(buf_done) = BUF_INIT;
	size_t len = strlen(endpoint);
	struct fetch_request request = {
		.limit = call->write ? SIZE_MAX : CALL_ANSWER_MAX,
		.write = call->write,
		.context = call->context,
		.stay = true,
		.identify = true,
		.accept = call->accept,
		.method = call->method,
		.body_type = call->type,
		.body_bytes = call->body,
		.body_len = call->len,
		.error_limit = ERROR_BODY_MAX,
		.max_ms = attempt_ms(run),
	};
	struct fetch_answer answer = {.status = 0};
	int rc;

	while (len && endpoint[len - 1] == '/')
		len--;
	TRY(OOM_IF(buf_printf(&url, "%.*s%s", (int)len, endpoint, call->path) < 0, err));
	request.url = url.bytes;
	rc = fetch_small(caller->fetch, &request, &answer, err);
	run->retry_after_s = answer.retry_after_s;
	run->cut_short =
		rc == -E_TIMEOUT && request.max_ms < caller->config.limits.request_ms;
	run->busy = answer.status == 429;
	run->answered = rc < 0 && answer.status >= 400;
	if (run->answered)
		rc = read_error(run, request.url, &answer, err);
	if (rc == 0 && ret)
		*ret = answer.body;
	else
		buf_done(&answer.body);
	return rc;
}

/* Whether a 403 or 404 is tried again. The time counts from the first one: a server that
 * starts refuses connections for long before it refuses requests. */
static bool is_settling(struct run *run)
{
	if (!run->refused_ms)
		run->refused_ms = elapsed_ms(run) + 1;
	return elapsed_ms(run) + 1 - run->refused_ms < run->call->settle_ms;
}

static enum failure failure_of(struct run *run, int code)
{
	switch (-code) {
	case E_NET:
		return FAILURE_NO_CONNECTION;
	case E_TIMEOUT:
		return FAILURE_TIMEOUT;
	case E_TLS:
	case E_HTTP:
		return run->answered ? FAILURE_FINAL : FAILURE_OTHER_SERVER;
	case E_NOT_YET:
		return FAILURE_NOT_YET;
	case E_FORBIDDEN:
	case E_NOT_FOUND:
		return is_settling(run) ? FAILURE_SETTLING : FAILURE_FINAL;
	default:
		return FAILURE_FINAL;
	}
}

/* Keeps the failure of this round that says most; best is the one that is kept. */
static void keep_failure(
	struct run *run, enum failure failure, enum failure *best, const struct err *why)
{
	run->may_pass = run->may_pass || failure != FAILURE_OTHER_SERVER;
	if (failure <= *best || (run->cut_short && run->best.code))
		return;
	run->best = *why;
	*best = failure;
}

/* Asks each endpoint once. 0, the code that ends the call, or 1: none has answered yet.
 */
static int run_round(struct run *run, struct buf *ret, struct err *err)
{
	struct caller *caller = run->caller;
	const struct strlist *endpoints = caller->config.endpoints;
	size_t count = run->call->endpoint ? 1 : endpoints->count;
	enum failure best = FAILURE_FINAL;

	run->may_pass = false;
	for (size_t i = 0; i < count; i++) {
		size_t which = (caller->current + i) % endpoints->count;
		const char *endpoint = run->call->endpoint ? run->call->endpoint
							   : endpoints->items[which];
		struct err why = ERR_INIT;
		int rc = attempt(run, endpoint, ret, &why);
		enum failure failure = rc < 0 ? failure_of(run, rc) : FAILURE_FINAL;

		run->attempts++;
		if (failure == FAILURE_FINAL) {
			if (rc < 0 && err)
				*err = why;
			if (!run->call->endpoint)
				caller->current = which;
			return rc;
		}
		keep_failure(run, failure, &best, &why);
		if (run->busy || run->call->once)
			break;
	}
	return 1;
}

/* As long as the server has asked for, if that is longer. */
static unsigned int pause_ms(struct run *run)
{
	unsigned int pause = env_back_off(run->caller->env, &run->backoff);
	unsigned int asked = 1000U * run->retry_after_s;

	return asked > pause ? asked : pause;
}

/* The error of a call that no endpoint has answered. */
static int give_up(struct run *run, struct err *err)
{
	const struct caller *caller = run->caller;
	size_t count = run->call->endpoint ? 1 : caller->config.endpoints->count;
	unsigned long long seconds = elapsed_ms(run) / 1000;

	if (!err)
		return run->best.code;
	*err = run->best;
	if (run->attempts == 1)
		return err->code;
	if (count > 1)
		return err_wrap(err, "%u attempts at %zu %ss failed in %llu s",
			run->attempts, count, caller->server, seconds);
	return err_wrap(err, "%u attempts failed in %llu s", run->attempts, seconds);
}

int caller_run(
	struct caller *caller, const struct call *call, struct buf *ret, struct err *err)
{
	struct run run = {
		.caller = caller,
		.call = call,
		.started_ms = caller->env->now_ms(),
		.deadline_ms = call->deadline_ms ? call->deadline_ms
						 : caller->config.limits.deadline_ms,
		.backoff = {.first_ms = caller->config.limits.retry_base_ms,
			.last_ms = caller->config.limits.retry_cap_ms},
	};
	char what[80];
	const struct wait wait = {.what = what,
		.since_ms = run.started_ms,
		.seen = run.best.text,
		.end_ms = run.started_ms + run.deadline_ms};

	(void)snprintf(what, sizeof(what), "the %s", caller->server);
	for (;;) {
		int rc = run_round(&run, ret, err);
		unsigned int pause;

		if (rc <= 0)
			return rc;
		pause = pause_ms(&run);
		if (!run.may_pass || call->once ||
			elapsed_ms(&run) + pause >= run.deadline_ms)
			return give_up(&run, err);
		env_wait(caller->env, pause, &wait);
	}
}
