/* SPDX-License-Identifier: MIT */
/* Redirects are followed here and not by libcurl, because libcurl sends headers of our
 * own to every host that a redirect names (node.md#redirects). */
#include "fetch/fetch_exchange.h"

#include <errno.h>
#include <net/ethernet.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/socket.h>

#include "base/log.h"
#include "crypto/secret.h"

#define REDIRECTS_MAX 5
/* Slower than this for limits.stall_s seconds is stalled; bytes a second. */
#define STALL_BYTES 100L
/* So much of the body of an error is read, because that keeps the connection usable. */
#define IGNORED_MAX 65536U

static const struct {
	CURLoption option;
	long value;
} fixed_options[] = {
	{CURLOPT_NOSIGNAL, 1},
	{CURLOPT_FOLLOWLOCATION, 0},
	{CURLOPT_DNS_CACHE_TIMEOUT, 0}, /* a record that was corrected counts at once */
	{CURLOPT_DISALLOW_USERNAME_IN_URL, 1},
	{CURLOPT_SSLVERSION, CURL_SSLVERSION_TLSv1_2},
	{CURLOPT_HTTP_VERSION, CURL_HTTP_VERSION_1_1},
	{CURLOPT_TCP_KEEPALIVE, 1},
	{CURLOPT_BUFFERSIZE, 128 << 10}, /* an eighth of the calls of recv(2) */
	{CURLOPT_CERTINFO, 1},           /* for messages */
	{CURLOPT_SUPPRESS_CONNECT_HEADERS, 1},
};

static size_t on_header(char *bytes, size_t size, size_t count, void *context)
{
	struct fetch_exchange *exchange = context;

	if (fetch_head_line(&exchange->head, bytes, size * count))
		return size * count;
	(void)err_set(&exchange->err, E_HTTP,
		"the head of the answer is longer than %u bytes", FETCH_HEAD_MAX);
	return 0;
}

static bool is_success(const struct fetch_exchange *exchange)
{
	return exchange->head.status >= 200 && exchange->head.status < 300;
}

/* Keeps what the server says about its refusal; out of memory, the message lacks it. */
static void keep_error(struct fetch_exchange *exchange, const void *bytes, size_t len)
{
	size_t room = exchange->request.error_limit - exchange->error.len;

	if (room)
		IGNORE_RESULT(buf_add(&exchange->error, bytes, len < room ? len : room));
}

static size_t on_body(char *bytes, size_t size, size_t count, void *context)
{
	struct fetch_exchange *exchange = context;
	size_t len = size * count;

	if (!is_success(exchange)) {
		exchange->ignored += len;
		keep_error(exchange, bytes, len);
		return exchange->ignored <= IGNORED_MAX ? len : 0;
	}
	return exchange->body(exchange, bytes, len) < 0 ? 0 : len;
}

/* Appends "SCHEME HOST PORT " of a URL; false when it does not parse or has a user name. */
static bool url_origin(const char *url, struct buf *ret)
{
	static const CURLUPart parts[] = {
		CURLUPART_SCHEME, CURLUPART_HOST, CURLUPART_PORT};
	CURLU *parsed = curl_url();
	bool ok = parsed && curl_url_set(parsed, CURLUPART_URL, url,
				    CURLU_DISALLOW_USER) == CURLUE_OK;

	for (size_t i = 0; ok && i < ARRAY_LEN(parts); i++) {
		char *text = NULL;

		ok = curl_url_get(parsed, parts[i], &text, CURLU_DEFAULT_PORT) ==
			     CURLUE_OK &&
		     buf_printf(ret, "%s ", text) == 0;
		curl_free(text);
	}
	curl_url_cleanup(parsed);
	return ok;
}

void fetch_url_host(const char *url, char ret[FETCH_HOST_SIZE])
{
	struct buf origin CLEANUP(buf_done) = BUF_INIT;

	if (!url_origin(url, &origin) || sscanf(buf_text(&origin), "%*s %255s", ret) != 1)
		ret[0] = '\0';
}

static bool same_origin(const char *a, const char *b)
{
	struct buf left CLEANUP(buf_done) = BUF_INIT;
	struct buf right CLEANUP(buf_done) = BUF_INIT;

	return url_origin(a, &left) && url_origin(b, &right) &&
	       strcasecmp(buf_text(&left), buf_text(&right)) == 0;
}

/* Not over plain HTTP, where others on the way would learn it too. */
static bool is_role_server(const struct strlist *role_urls, const char *url)
{
	if (!role_urls || strncasecmp(url, "https:", 6) != 0)
		return false;
	for (size_t i = 0; i < role_urls->count; i++)
		if (same_origin(role_urls->items[i], url))
			return true;
	return false;
}

static int url_check(const struct fetch_exchange *exchange, struct err *err)
{
	const struct fetch_config *config = &exchange->fetch->config;
	struct buf origin CLEANUP(buf_done) = BUF_INIT;
	char text[200];

	fetch_url_printable(exchange->url, text, sizeof(text));
	if (!url_origin(exchange->url, &origin))
		return err_set(err, E_USAGE,
			"'%s': not a URL that is taken; write https://HOST/PATH, without a user name, and an IPv6 address in brackets",
			text);
	if (str_has_prefix(buf_text(&origin), "https ")) {
		if (!config->ca_pem && !config->unverified && !exchange->request.bound)
			return err_set(err, E_TLS,
				"'%s': no CA is known here, so no HTTPS server is trusted; put its CA into the folder ca of the image's policy; a command takes it by --ca FILE",
				text);
		return 0;
	}
	if (!str_has_prefix(buf_text(&origin), "http "))
		return err_set(
			err, E_USAGE, "'%s': only https:// and http:// are spoken", text);
	if (!exchange->request.bound &&
		(!exchange->request.allow_http || exchange->redirects ||
			config->authorization))
		return err_set(err, E_TRUST,
			"'%s': plain HTTP is not allowed here; use https://", text);
	return 0;
}

/* Wipes the headers first: one may hold a token. */
static void list_free(struct fetch_exchange *exchange)
{
	for (struct curl_slist *item = exchange->list; item; item = item->next)
		explicit_bzero(item->data, strlen(item->data));
	curl_slist_free_all(exchange->list);
	exchange->list = NULL;
}

static int add_line(struct fetch_exchange *exchange, const char *line)
{
	struct curl_slist *list = curl_slist_append(exchange->list, line);

	if (!list)
		return -ENOMEM;
	exchange->list = list;
	return 0;
}

static int add_header(
	struct fetch_exchange *exchange, const char *name, const char *value)
{
	struct buf line CLEANUP(secret_done) = BUF_INIT;

	secret_add_str(&line, name);
	secret_add_str(&line, ": ");
	TRY(secret_add_str(&line, value));
	return add_line(exchange, buf_text(&line));
}

/* This User-Agent replaces that of CURLOPT_USERAGENT. */
static int add_machine_key(struct fetch_exchange *exchange)
{
	const char *key = exchange->request.machine_key;
	struct buf agent CLEANUP(buf_done) = BUF_INIT;

	TRY(buf_printf(&agent, "%s key/%s", exchange->fetch->config.user_agent, key));
	TRY(add_header(exchange, "User-Agent", buf_text(&agent)));
	return add_header(exchange, "X-Promenade-Key", key);
}

/* Headers of this hop. */
static int build_headers(struct fetch_exchange *exchange)
{
	const struct fetch_config *config = &exchange->fetch->config;
	const struct fetch_request *request = &exchange->request;

	list_free(exchange);
	if (request->accept)
		TRY(add_header(exchange, "Accept", request->accept));
	if (request->body_type) {
		/* A name alone removes libcurl's header: no wait for 100 Continue. */
		TRY(add_line(exchange, "Expect:"));
		TRY(add_header(exchange, "Content-Type", request->body_type));
	}
	for (size_t i = 0; i < exchange->headers.count; i++)
		TRY(add_line(exchange, exchange->headers.items[i]));
	if (!exchange->identified)
		return 0;
	if (request->machine_key)
		TRY(add_machine_key(exchange));
	if (config->authorization)
		TRY(add_header(exchange, "Authorization", config->authorization));
	for (size_t i = 0; config->headers && i < config->headers->count; i++)
		TRY(add_line(exchange, config->headers->items[i]));
	return 0;
}

/* The functions that set options return 0 or a CURLcode, as TRY() needs it. */
static int set_fixed(CURL *easy)
{
	for (size_t i = 0; i < ARRAY_LEN(fixed_options); i++)
		TRY((int)curl_easy_setopt(
			easy, fixed_options[i].option, fixed_options[i].value));
	return 0;
}

static int set_blob(CURL *easy, CURLoption option, const void *bytes, size_t len)
{
	/* NOCOPY: the configuration outlives every exchange */
	struct curl_blob blob = {(void *)(uintptr_t)bytes, len, CURL_BLOB_NOCOPY};

	return (int)curl_easy_setopt(easy, option, &blob);
}

static int set_trust(CURL *easy, const struct fetch_config *config)
{
	TRY((int)curl_easy_setopt(easy, CURLOPT_CAINFO, NULL));
	TRY((int)curl_easy_setopt(easy, CURLOPT_CAPATH, NULL));
	if (config->pinned_key)
		TRY((int)curl_easy_setopt(
			easy, CURLOPT_PINNEDPUBLICKEY, config->pinned_key));
	if (!config->ca_pem)
		return 0;
	return set_blob(easy, CURLOPT_CAINFO_BLOB, config->ca_pem, config->ca_len);
}

/* "" keeps libcurl from the environment, into which the kernel puts https_proxy= of its
 * command line. A proxy that speaks HTTPS proves its name by the same CAs as a server. */
static int set_proxy(CURL *easy, const struct fetch *fetch)
{
	const struct env *env = fetch->env;
	const struct fetch_config *config = &fetch->config;
	bool used = env->proxy && config->trust != FETCH_TRUST_CLUSTER;

	TRY((int)curl_easy_setopt(easy, CURLOPT_PROXY, used ? env->proxy : ""));
	TRY((int)curl_easy_setopt(
		easy, CURLOPT_NOPROXY, used && env->no_proxy ? env->no_proxy : ""));
	return used && config->ca_pem ? set_blob(easy, CURLOPT_PROXY_CAINFO_BLOB,
						config->ca_pem, config->ca_len)
				      : 0;
}

/* The size that likely fits through any path, tunnels in tunnels too (RFC 4821 7.2). */
static int on_socket(void *context, curl_socket_t fd, curlsocktype purpose UNUSED)
{
	const struct fetch *fetch = context;
	int size = 1024;

	if (fetch->env->small_packets) /* it works without, mostly */
		(void)setsockopt(fd, IPPROTO_TCP, TCP_MAXSEG, &size, sizeof(size));
	return CURL_SOCKOPT_OK;
}

/* TCP is connected: libcurl tells that of a handshake that fails by nothing else. */
static CURLcode on_tls(CURL *easy UNUSED, void *config UNUSED, void *context)
{
	struct fetch_exchange *exchange = context;

	exchange->connected = true;
	return CURLE_OK;
}

/* libcurl uses a connection or a TLS session again only for the same certificate, or for
 * none where it was made without one. */
static int set_certificate(const struct fetch_exchange *exchange)
{
	const struct fetch_config *config = &exchange->fetch->config;
	const char *certificate = config->client_cert_pem;
	CURL *easy = exchange->easy;

	if (!certificate || !exchange->identified) {
		TRY((int)curl_easy_setopt(easy, CURLOPT_SSLCERT_BLOB, NULL));
		return (int)curl_easy_setopt(easy, CURLOPT_SSLKEY_BLOB, NULL);
	}
	TRY(set_blob(easy, CURLOPT_SSLCERT_BLOB, certificate, strlen(certificate)));
	/* with the NUL: mbedTLS reads a key as PEM only then */
	return set_blob(easy, CURLOPT_SSLKEY_BLOB, config->client_key_pem,
		strlen(config->client_key_pem) + 1);
}

static int set_callbacks(struct fetch_exchange *exchange)
{
	CURL *easy = exchange->easy;

	TRY((int)curl_easy_setopt(easy, CURLOPT_WRITEFUNCTION, on_body));
	TRY((int)curl_easy_setopt(easy, CURLOPT_WRITEDATA, exchange));
	TRY((int)curl_easy_setopt(easy, CURLOPT_HEADERFUNCTION, on_header));
	TRY((int)curl_easy_setopt(easy, CURLOPT_HEADERDATA, exchange));
	TRY((int)curl_easy_setopt(easy, CURLOPT_SOCKOPTFUNCTION, on_socket));
	TRY((int)curl_easy_setopt(easy, CURLOPT_SOCKOPTDATA, exchange->fetch));
	TRY((int)curl_easy_setopt(easy, CURLOPT_SSL_CTX_FUNCTION, on_tls));
	TRY((int)curl_easy_setopt(easy, CURLOPT_SSL_CTX_DATA, exchange));
	TRY((int)curl_easy_setopt(easy, CURLOPT_ERRORBUFFER, exchange->text));
	return (int)curl_easy_setopt(easy, CURLOPT_PRIVATE, exchange);
}

static int set_method(CURL *easy, const struct fetch_request *request)
{
	if (request->body_type) { /* POSTFIELDS makes it a POST unless it has a method */
		TRY((int)curl_easy_setopt(easy, CURLOPT_POSTFIELDSIZE_LARGE,
			(curl_off_t)request->body_len));
		TRY((int)curl_easy_setopt(easy, CURLOPT_POSTFIELDS, request->body_bytes));
	}
	if (!request->method)
		return 0;
	if (strcmp(request->method, "HEAD") == 0)
		return (int)curl_easy_setopt(easy, CURLOPT_NOBODY, 1L);
	return (int)curl_easy_setopt(easy, CURLOPT_CUSTOMREQUEST, request->method);
}

/* What stays the same over redirects. */
static int set_exchange(struct fetch_exchange *exchange)
{
	TRY(set_fixed(exchange->easy));
	TRY(set_proxy(exchange->easy, exchange->fetch));
	TRY(set_trust(exchange->easy, &exchange->fetch->config));
	TRY(set_callbacks(exchange));
	return set_method(exchange->easy, &exchange->request);
}

/* What differs from hop to hop: URL, headers, certificate, the time that is left. */
static int set_hop(struct fetch_exchange *exchange)
{
	const struct fetch_config *config = &exchange->fetch->config;
	uint64_t used = exchange->fetch->env->now_ms() - exchange->started_ms;
	long left = used < exchange->max_ms ? (long)(exchange->max_ms - used) : 1;
	/* Only a server that proves its name learns who asks. */
	bool verify =
		!config->unverified && (!exchange->request.bound || exchange->identified);
	CURL *easy = exchange->easy;

	TRY((int)curl_easy_setopt(easy, CURLOPT_URL, exchange->url));
	TRY((int)curl_easy_setopt(easy, CURLOPT_SSL_VERIFYPEER, verify ? 1L : 0L));
	TRY((int)curl_easy_setopt(easy, CURLOPT_SSL_VERIFYHOST, verify ? 2L : 0L));
	TRY(set_certificate(exchange));
	TRY((int)curl_easy_setopt(easy, CURLOPT_HTTPHEADER, exchange->list));
	TRY((int)curl_easy_setopt(easy, CURLOPT_USERAGENT, config->user_agent));
	TRY((int)curl_easy_setopt(easy, CURLOPT_TIMEOUT_MS, left));
	TRY((int)curl_easy_setopt(
		easy, CURLOPT_CONNECTTIMEOUT_MS, (long)config->limits.connect_ms));
	TRY((int)curl_easy_setopt(easy, CURLOPT_LOW_SPEED_LIMIT,
		exchange->request.bound ? (long)FETCH_MIN_RATE : STALL_BYTES));
	return (int)curl_easy_setopt(
		easy, CURLOPT_LOW_SPEED_TIME, (long)config->limits.stall_s);
}

static int option_error(int rc, struct err *err)
{
	return err_set(err, E_BUG, "fetch: %s", curl_easy_strerror((CURLcode)rc));
}

/* Hands one hop to the multi handle. */
static int start_hop(struct fetch_exchange *exchange, struct err *err)
{
	int rc;

	TRY(url_check(exchange, err));
	TRY(OOM_IF(build_headers(exchange) < 0, err));
	memset(&exchange->head, 0, sizeof(exchange->head));
	exchange->text[0] = '\0';
	exchange->connected = false;
	exchange->ignored = 0;
	buf_done(&exchange->error);
	rc = set_hop(exchange);
	if (rc != 0)
		return option_error(rc, err);
	return OOM_IF(
		curl_multi_add_handle(exchange->fetch->multi, exchange->easy) != CURLM_OK,
		err);
}

int fetch_exchange_start(struct fetch_exchange *exchange, struct err *err)
{
	int rc;

	fetch_exchange_stop(exchange);
	exchange->easy = curl_easy_init();
	exchange->url = strdup(exchange->request.url);
	exchange->identified =
		exchange->request.identify ||
		(is_role_server(
			 exchange->fetch->config.role_urls, exchange->request.url) &&
			(exchange->fetch->config.ca_pem || !exchange->request.bound));
	exchange->redirects = 0;
	exchange->err = (struct err)ERR_INIT;
	exchange->started_ms = exchange->fetch->env->now_ms();
	TRY(OOM_IF(!exchange->easy || !exchange->url, err));
	rc = set_exchange(exchange);
	if (rc != 0)
		return option_error(rc, err);
	return start_hop(exchange, err);
}

static bool is_redirect(const struct fetch_exchange *exchange)
{
	long status = exchange->head.status;

	return (status >= 301 && status <= 303) || status == 307 || status == 308;
}

/* Requests the URL to which the answer redirects. Returns 1 or a negative code. */
static int follow_redirect(struct fetch_exchange *exchange, struct err *err)
{
	char from[200], to[200];
	char *next = NULL, *copy;

	fetch_url_printable(exchange->url, from, sizeof(from));
	if (curl_easy_getinfo(exchange->easy, CURLINFO_REDIRECT_URL, &next) != CURLE_OK ||
		!next)
		return err_set(err, E_HTTP, "'%s': HTTP status %ld without a place to go",
			from, exchange->head.status);
	fetch_url_printable(next, to, sizeof(to));
	if (exchange->request.body_type)
		return err_set(err, E_HTTP,
			"'%s': redirects to '%s'; give that URL, a body is not sent on",
			from, to);
	if (exchange->request.stay)
		return err_set(err, E_HTTP,
			"'%s': redirects to '%s', which is not followed; is this the server that was meant?",
			from, to);
	if (exchange->redirects++ >= REDIRECTS_MAX)
		return err_set(err, E_HTTP,
			"'%s': more than %d redirects, the last to '%s'", from,
			REDIRECTS_MAX, to);
	if (strncasecmp(next, "https://", 8) != 0 &&
		!(exchange->request.bound && strncasecmp(next, "http://", 7) == 0))
		return err_set(err, E_HTTP,
			"'%s': redirects to '%s'; only https:// is followed", from, to);
	copy = strdup(next);
	TRY(OOM_IF(!copy, err));
	(void)curl_multi_remove_handle(exchange->fetch->multi, exchange->easy);
	free(exchange->url);
	exchange->url = copy;
	/* It stays so when that server redirects back to the first one. */
	exchange->identified &= same_origin(exchange->request.url, copy);
	TRY(start_hop(exchange, err));
	return 1;
}

/* A link with a smaller MTU on the way drops large packets, and says nothing where a firewall
 * drops its ICMP: TCP connects, and then nothing comes, or no more than a small packet with the head.
 * A quick poll that times out proves nothing. */
static bool is_swallowed(const struct fetch_exchange *exchange, CURLcode result)
{
	const struct fetch_limits *limits = &exchange->fetch->config.limits;
	const bool is_quick_poll = exchange->max_ms < limits->connect_ms &&
				   exchange->max_ms < limits->small_ms;
	curl_off_t connected = 0, received = 0;

	(void)curl_easy_getinfo(exchange->easy, CURLINFO_CONNECT_TIME_T, &connected);
	(void)curl_easy_getinfo(exchange->easy, CURLINFO_SIZE_DOWNLOAD_T, &received);
	return result == CURLE_OPERATION_TIMEDOUT && !is_quick_poll &&
	       (exchange->connected || connected > 0) && received < ETH_DATA_LEN &&
	       !exchange->fetch->env->small_packets;
}

/* Asks again where there is time for it, but not for what may have been done already. */
static int start_smaller(
	struct fetch_exchange *exchange, CURLcode result, struct err *err)
{
	struct env *env = exchange->fetch->env;
	uint64_t used_ms = env->now_ms() - exchange->started_ms;
	char url[200];

	fetch_url_printable(exchange->url, url, sizeof(url));
	log_event(LOG_LEVEL_WARN, "network", "mtu",
		"'%s': the server accepts the connection, and then nothing comes. Does a link on the way drop large packets? Trying small ones; if they help, give the machines that link's MTU by DHCP option 26",
		url);
	env->small_packets = true;
	if (exchange->request.body_type || exchange->head.status ||
		used_ms + exchange->fetch->config.limits.connect_ms > exchange->max_ms)
		return fetch_error_curl(exchange, result, err);
	(void)curl_multi_remove_handle(exchange->fetch->multi, exchange->easy);
	TRY(start_hop(exchange, err));
	return 1;
}

/* A server of roles that cannot prove its name gives what is bound to any stranger. */
static int start_as_stranger(struct fetch_exchange *exchange, struct err *err)
{
	(void)curl_multi_remove_handle(exchange->fetch->multi, exchange->easy);
	exchange->identified = false;
	TRY(start_hop(exchange, err));
	return 1;
}

int fetch_exchange_end(struct fetch_exchange *exchange, CURLcode result, struct err *err)
{
	char url[200];

	if (exchange->err.code < 0) {
		fetch_url_printable(exchange->url, url, sizeof(url));
		return err_set(
			err, -exchange->err.code, "'%s': %s", url, exchange->err.text);
	}
	/* libcurl takes a connection that closes within the head for an empty answer */
	if (result == CURLE_OK && !exchange->head.complete)
		result = CURLE_GOT_NOTHING;
	if (result == CURLE_PEER_FAILED_VERIFICATION && exchange->request.bound &&
		exchange->identified)
		return start_as_stranger(exchange, err);
	if (is_swallowed(exchange, result))
		return start_smaller(exchange, result, err);
	if (exchange->head.complete && is_redirect(exchange))
		return follow_redirect(exchange, err);
	if (exchange->head.complete && !is_success(exchange))
		return fetch_error_status(exchange, err);
	if (result != CURLE_OK)
		return fetch_error_curl(exchange, result, err);
	return 0;
}

void fetch_exchange_stop(struct fetch_exchange *exchange)
{
	if (exchange->easy) {
		/* not added yet is no error here */
		(void)curl_multi_remove_handle(exchange->fetch->multi, exchange->easy);
		curl_easy_cleanup(exchange->easy);
	}
	list_free(exchange);
	free(exchange->url);
	buf_done(&exchange->error);
	exchange->easy = NULL;
	exchange->url = NULL;
}
