/* SPDX-License-Identifier: MIT */
/* The client and the small answers. fetch_stream.c has the streams, fetch_exchange.c a
 * request with its redirects, fetch_error.c the messages. */
#include "fetch/fetch.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "fetch/fetch_exchange.h"
#include "model/facts.h"

/* The longest wait between two calls of config.idle. */
#define POLL_MS 1000

int fetch_new(struct env *env, const struct fetch_config *config, struct fetch **ret,
	struct err *err)
{
	struct fetch *fetch;

	if (config->unverified && !config->pinned_key &&
		(config->authorization || config->client_key_pem))
		return err_set(err, E_BUG, "a secret for a server that is not verified");
	fetch = calloc(1, sizeof(*fetch));
	TRY(OOM_IF(!fetch, err));
	fetch->env = env;
	fetch->config = *config;
	if (curl_global_init(CURL_GLOBAL_ALL) != CURLE_OK ||
		!(fetch->multi = curl_multi_init())) {
		free(fetch);
		return err_set(err, E_BUG, "start the HTTP client: libcurl refuses");
	}
	*ret = fetch;
	return 0;
}

void fetch_free(struct fetch **fetch)
{
	if (*fetch) {
		(void)curl_multi_cleanup(
			(*fetch)->multi); /* fails only for a bad handle */
		curl_global_cleanup();
	}
	free(*fetch);
	*fetch = NULL;
}

int fetch_identity_headers(const struct facts *facts, struct strlist *ret)
{
	size_t first = ret->count;
	unsigned int number = 0;

	for (int boot = 1; boot >= 0; boot--)
		for (size_t i = 0; i < facts->nic_count; i++) {
			const struct fact_nic *nic = &facts->nics[i];

			if (nic->boot == (boot == 1) && nic->name[0] && nic->mac[0])
				strlist_printf(ret, "X-RHN-Provisioning-MAC-%u: %s %s",
					number++, nic->name, nic->mac);
		}
	if (facts->serial[0])
		strlist_printf(ret, "X-System-Serial-Number: %s", facts->serial);
	for (size_t i = first; i < ret->count; i++)
		str_make_printable(ret->items[i]);
	return ret->failed ? -ENOMEM : 0;
}

struct small {
	const struct fetch_request *request;
	size_t written; /* bytes that went to request->write */
	struct buf body;
};

static int small_body(struct fetch_exchange *exchange, const void *bytes, size_t len)
{
	struct small *small = exchange->owner;
	const struct fetch_request *request = small->request;

	if (len > request->limit - small->body.len - small->written)
		return err_set(&exchange->err, E_TOO_BIG,
			"the answer is larger than the %zu bytes allowed",
			request->limit);
	if (request->write) {
		small->written += len;
		return request->write(request->context, bytes, len, &exchange->err);
	}
	return OOM_IF(buf_add(&small->body, bytes, len) < 0, &exchange->err);
}

/* How far it got. Over plain HTTP anybody may have answered. */
static enum net_proof proof_of(const struct fetch_exchange *exchange)
{
	static const struct {
		CURLINFO time;
		enum net_proof proof;
	} marks[] = {{CURLINFO_APPCONNECT_TIME_T, NET_PROOF_TLS},
		{CURLINFO_CONNECT_TIME_T, NET_PROOF_SERVER},
		{CURLINFO_NAMELOOKUP_TIME_T, NET_PROOF_NAME}};
	long cause = 0;

	if (exchange->head.status)
		return strncasecmp(exchange->url, "https:", 6) == 0 ? NET_PROOF_ANSWER
								    : NET_PROOF_SERVER;
	(void)curl_easy_getinfo(exchange->easy, CURLINFO_OS_ERRNO, &cause);
	if (cause == ECONNREFUSED)
		return NET_PROOF_SERVER;
	for (size_t i = 0; i < ARRAY_LEN(marks); i++) {
		curl_off_t time = 0;

		(void)curl_easy_getinfo(exchange->easy, marks[i].time, &time);
		if (time > 0)
			return marks[i].proof;
	}
	return NET_PROOF_NONE;
}

/* Lets the caller tell a person that a slow server is awaited, or give up where it may be
 * none. */
static int small_idle(
	const struct fetch_exchange *exchange, uint64_t started_ms, struct err *err)
{
	const struct fetch_config *config = &exchange->fetch->config;
	uint64_t waited_ms = exchange->fetch->env->now_ms() - started_ms;
	char url[200];

	if (!config->idle)
		return 1;
	fetch_url_printable(exchange->request.url, url, sizeof(url));
	if (config->idle(config->idle_context, url, waited_ms) ||
		proof_of(exchange) >= NET_PROOF_TLS)
		return 1;
	return err_set(err, E_TIMEOUT, "'%s': no answer in %llu s", url,
		(unsigned long long)waited_ms / 1000);
}

/* Drives the multi handle until its one exchange has ended. */
static int small_run(struct fetch_exchange *exchange, struct err *err)
{
	CURLM *multi = exchange->fetch->multi;
	const CURLMsg *message;
	uint64_t started_ms = exchange->fetch->env->now_ms();
	int running, left, rc = 1;

	while (rc == 1) {
		if (curl_multi_perform(multi, &running) != CURLM_OK)
			return err_set(err, E_BUG, "fetch: libcurl refuses");
		message = curl_multi_info_read(multi, &left);
		if (message && message->msg == CURLMSG_DONE)
			rc = fetch_exchange_end(exchange, message->data.result, err);
		else if (curl_multi_poll(multi, NULL, 0, POLL_MS, NULL) != CURLM_OK)
			return err_set(err, E_BUG, "fetch: libcurl cannot wait");
		else
			rc = small_idle(exchange, started_ms, err);
	}
	return rc;
}

static void add_certificates(const struct fetch_exchange *exchange, struct buf *ret)
{
	const struct curl_certinfo *info = NULL;

	(void)curl_easy_getinfo(exchange->easy, CURLINFO_CERTINFO, &info);
	for (int i = 0; info && i < info->num_of_certs; i++)
		for (const struct curl_slist *item = info->certinfo[i]; item;
			item = item->next)
			if (str_has_prefix(item->data, "Cert:"))
				buf_add_str(ret, item->data + strlen("Cert:"));
}

int fetch_small(struct fetch *fetch, const struct fetch_request *request,
	struct fetch_answer *ret, struct err *err)
{
	struct small small = {.request = request, .body = BUF_INIT};
	struct fetch_exchange exchange = {
		.fetch = fetch,
		.request = *request,
		.max_ms =
			request->max_ms ? request->max_ms : fetch->config.limits.small_ms,
		.body = small_body,
		.owner = &small,
	};
	time_t asked = time(NULL);
	char *local = NULL;
	int rc = fetch_exchange_start(&exchange, err);

	if (rc == 0) {
		rc = small_run(&exchange, err);
		ret->proof = proof_of(&exchange);
		if (request->certificates)
			add_certificates(&exchange, request->certificates);
		if (curl_easy_getinfo(exchange.easy, CURLINFO_LOCAL_IP, &local) ==
				CURLE_OK &&
			local)
			(void)str_copy(ret->local, sizeof(ret->local), local);
	}
	ret->status = exchange.head.status;
	(void)str_copy(ret->etag, sizeof(ret->etag), exchange.head.etag);
	fetch_url_host(exchange.url ? exchange.url : request->url, ret->host);
	ret->dated = fetch_head_behind(&exchange.head, asked, time(NULL), &ret->behind_s);
	ret->retry_after_s = fetch_head_retry_after(&exchange.head);
	ret->length = exchange.head.has_length ? exchange.head.length : 0;
	if (rc < 0) {
		buf_done(&small.body);
		small.body = buf_move(&exchange.error);
	}
	ret->body = small.body;
	fetch_exchange_stop(&exchange);
	return rc;
}

int fetch_status(struct fetch *fetch, const struct fetch_request *request,
	struct fetch_answer *ret, struct err *err)
{
	struct fetch_answer answer = {.status = 0};
	const int rc = fetch_small(fetch, request, &answer, err);

	buf_done(&answer.body);
	if (ret)
		*ret = answer;
	return rc;
}
