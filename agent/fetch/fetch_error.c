/* SPDX-License-Identifier: MIT */
/* Codes and messages for what libcurl and servers report. A TLS failure that a person must
 * fix is E_TLS and names its cause; one that may pass by itself is E_NET. */
#include "fetch/fetch_exchange.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "crypto/certificate.h"
#include "net/resolve.h"

#define URL_TEXT_MAX 200

void fetch_url_printable(const char *url, char *text, size_t size)
{
	(void)str_show_url(text, size, url); /* a message may be cut */
}

/* sign is what mbedTLS says of a cause (mbedtls_x509_crt_verify_info()), which libcurl
 * passes on. Where several apply the first row is reported. clock: the cause depends on
 * this machine's clock. */
struct certificate_cause {
	const char *sign;
	const char *cause;
	const char *remedy;
	bool clock;
};

#define OTHER_NAME_SIGN "not match with the expected CN"

static const struct certificate_cause certificate_causes[] = {
	{"starts in the future", "is not valid yet",
		"set this machine's clock (promenade.ntp=ADDRESS, DHCP option 42) or issue the certificate anew",
		true},
	{"validity has expired", "has expired",
		"renew it, or fix this machine's clock if that is wrong", true},
	{OTHER_NAME_SIGN, "is for another name than the URL's",
		"use a name that the certificate holds, or issue it for this one", false},
	{"not correctly signed by the trusted CA", "is by no CA of the policy",
		"put the server's CA into the policy of the image, or give the server a certificate by that CA",
		false},
	{"unacceptable hash", "is signed with a digest that is refused",
		"issue it anew with SHA-256", false},
	{"unacceptable key", "has a key that is refused", "issue it anew with P-256",
		false},
	{"has been revoked", "is revoked", "issue a new one", false},
	/* deps/mbedtls/name_constraints.c */
	{"Other reason", "is for a name that its CA may not vouch for (nameConstraints)",
		"give it a subjectAltName within them, or one by another CA", false},
};

/* Replace the row above with the same sign where the CAs are not those of the policy, and for
 * servers that give no role: a CA more would be trusted for roles too. */
static const struct certificate_cause other_issuer[] = {
	[FETCH_TRUST_POLICY] = {"not correctly signed by the trusted CA",
		"is by no CA of the policy", "give it one by a CA of the policy", false},
	[FETCH_TRUST_CLUSTER] = {"not correctly signed by the trusted CA",
		"is not by the cluster's CA",
		"is it the server of this cluster? Compare its CA with the role's caCertHashes and the credential",
		false},
	[FETCH_TRUST_PERSON] = {"not correctly signed by the trusted CA",
		"is by no CA that is trusted here", "name its CA by --ca FILE", false},
};

/* False on a person's host, which has its network neither from the agent nor from a kernel command line. */
static bool is_machine(const struct fetch_exchange *exchange)
{
	return exchange->fetch->config.trust != FETCH_TRUST_PERSON;
}

/* Messages about certificates, by where they come from. */
static const struct trust_words {
	const char *unparsed; /* a certificate or key does not parse */
	const char *refused;  /* the server's alert */
	const char *wanted;   /* a client certificate, perhaps */
} trust_words[] = {
	[FETCH_TRUST_POLICY] =
		{"a certificate or key of the policy does not parse; promenade validate NAME.pem says why",
			"if it wants a client certificate, put one into the policy of the image",
			"The policy of the image has none"},
	[FETCH_TRUST_CLUSTER] =
		{"a certificate or key of the credential does not parse; promenade validate NAME.pem says why",
			"its client certificate is not by the CA that the server trusts, is not valid now, or is missing: issue a new credential",
			"The credential has none"},
	[FETCH_TRUST_PERSON] =
		{"a certificate of --ca or of the system does not parse; promenade validate NAME.pem says why",
			"a command line has no client certificate to show",
			"A command line has none"},
};

/* In place of the policy's words where the server does not learn who asks. */
static const struct trust_words stranger_words = {
	"a CA of the policy does not parse; promenade validate NAME.pem says why",
	"if it wants a client certificate, let it ask for none here: only servers of promenade.role= and of credentials are shown one",
	"Only servers of promenade.role= and of credentials are shown one: let it ask for none here"};

static const struct trust_words *words_of(const struct fetch_exchange *exchange)
{
	enum fetch_trust trust = exchange->fetch->config.trust;

	return trust == FETCH_TRUST_POLICY && !exchange->identified ? &stranger_words
								    : &trust_words[trust];
}

/* Parts of libcurl's text for a handshake that failed because the connection was cut. The
 * numbers are mbedTLS's NET_CONN_RESET, NET_RECV_FAILED, NET_SEND_FAILED, SSL_CONN_EOF and
 * SSL_PEER_CLOSE_NOTIFY. */
static const char *const tls_cut_signs[] = {"(-0x0050)", "(-0x004C)", "(-0x004E)",
	"(-0x7280)", "(-0x7880)", "Recv failure", "Send failure"};

/* MBEDTLS_ERR_SSL_FATAL_ALERT_MESSAGE. */
#define TLS_ALERT_SIGN "(-0x7780)"

#define ALGORITHM_TEXT                                                                   \
	"a certificate of the server or its CA uses an unsupported algorithm, such as Ed25519; issue it from a CA with a P-256 or RSA key"
#define CRITICAL_TEXT                                                                    \
	"a certificate that the server sends has a critical extension that is not known here, such as a policy; issue it without the mark 'critical' there"

/* MBEDTLS_ERR_SSL_HANDSHAKE_FAILURE, _BAD_PROTOCOL_VERSION (deps/mbedtls/alerts.patch),
 * _INVALID_RECORD, _BAD_CERTIFICATE, _BAD_INPUT_DATA (a message beyond its buffer);
 * MBEDTLS_ERR_X509_INVALID_EXTENSIONS with an unexpected tag, _FEATURE_UNAVAILABLE, _UNKNOWN_SIG_ALG; libcurl's own
 * texts. */
static const struct {
	const char *sign, *text;
} other_causes[] = {
	{"(-0x6E00)",
		"the server has no cipher, curve or kind of key in common with this machine (TLS 1.3, or 1.2 with ECDHE and AES-GCM or ChaCha20; P-256 or RSA), or it wants a client certificate; enable one of those on the server, because CBC ciphers and Ed25519 keys are not supported"},
	{"(-0x262E)", ALGORITHM_TEXT},
	{"(-0x6E80)", "the server speaks neither TLS 1.2 nor 1.3; switch one of them on"},
	{"(-0x7200)", "that port does not speak TLS; name the one for HTTPS"},
	{"(-0x7A00)",
		"the server's certificate is malformed, or not for a server; issue it with the key usage digitalSignature and the extended one serverAuth"},
	{"handshake returned: (-0x7100)",
		"the server's certificates are too large; let it send less than 16 KiB of them"},
	{"handshake returned: (-0x2562)", CRITICAL_TEXT},
	{"handshake returned: (-0x2080)", CRITICAL_TEXT},
	/* without libcurl's text, which has the password */
	{"Unsupported proxy",
		"promenade.proxy= is no address of a proxy, such as http://HOST:PORT"},
};

static const struct {
	CURLcode result;
	int code;
	const char *text;
} curl_causes[] = {
	{CURLE_COULDNT_RESOLVE_HOST, E_NET, "the name is not found by DNS"},
	{CURLE_COULDNT_RESOLVE_PROXY, E_NET, "the proxy's name is not found by DNS"},
	{CURLE_COULDNT_CONNECT, E_NET, "no connection"},
	{CURLE_OPERATION_TIMEDOUT, E_TIMEOUT, "no answer in time"},
	{CURLE_PARTIAL_FILE, E_NET, "the connection was cut"},
	{CURLE_RECV_ERROR, E_NET, "the connection was cut"},
	{CURLE_SEND_ERROR, E_NET, "the connection was cut"},
	{CURLE_GOT_NOTHING, E_NET, "the server closed without a whole answer"},
	{CURLE_SSL_CONNECT_ERROR, E_TLS, "no TLS connection"},
	{CURLE_PEER_FAILED_VERIFICATION, E_TLS, "the server's certificate is refused"},
	{CURLE_SSL_CERTPROBLEM, E_TLS, NULL}, /* by trust_words */
	{CURLE_SSL_PINNEDPUBKEYNOTMATCH, E_TRUST, "the server has another key"},
	{CURLE_OUT_OF_MEMORY, ENOMEM, "out of memory"},
	{CURLE_UNSUPPORTED_PROTOCOL, E_HTTP, "the server does not speak HTTP"},
	{CURLE_WEIRD_SERVER_REPLY, E_HTTP, "the answer is not HTTP"},
	{CURLE_TOO_LARGE, E_HTTP, "the head of the answer is too long"},
};

static void clock_text(char *text, size_t size)
{
	time_t now = time(NULL);
	struct tm tm;

	if (!gmtime_r(&now, &tm) ||
		!strftime(text, size, ", by this machine's clock (%Y-%m-%d %H:%M UTC)",
			&tm))
		text[0] = '\0';
}

static void read_names(const struct curl_slist *item, char subject[80], char issuer[80])
{
	subject[0] = issuer[0] = '\0';
	for (; item; item = item->next) {
		(void)sscanf(item->data, "Subject:%79[^\n]", subject);
		(void)sscanf(item->data, "Issuer:%79[^\n]", issuer);
	}
}

/* What "by no CA" mostly comes from: a server that does not send its intermediate CA, or
 * sends it too early for mbedTLS. The text, "" where nothing is known, ends before the
 * remedy. */
static void chain_text(const struct fetch_exchange *exchange, char *text, size_t size)
{
	const struct curl_certinfo *info = NULL;
	char subject[80], issuer[80], other[80], unused[80];
	bool early = false;

	text[0] = '\0';
	if (curl_easy_getinfo(exchange->easy, CURLINFO_CERTINFO, &info) != CURLE_OK ||
		!info || info->num_of_certs < 1)
		return;
	read_names(info->certinfo[info->num_of_certs - 1], subject, issuer);
	for (int i = 0; i < info->num_of_certs - 1; i++) {
		read_names(info->certinfo[i], other, unused);
		early |= strcmp(other, issuer) == 0;
	}
	str_make_printable(issuer);
	if (strcmp(subject, issuer) != 0)
		(void)snprintf(text, size,
			"the server sends %s, issued by '%s'; %s, else ",
			info->num_of_certs == 1 ? "its own certificate alone"
						: "a chain up to a certificate",
			issuer,
			early ? "that CA stands before it: put each CA behind what it has issued"
			      : "if that is an intermediate CA, add it to the chain that it sends");
}

/* The first names of the server's certificate, in a text like that of chain_text(). */
static void names_text(const struct fetch_exchange *exchange, char *text, size_t size)
{
	struct certificate_info has CLEANUP(certificate_info_done) = {.ca = false};
	const struct curl_certinfo *info = NULL;
	const struct curl_slist *item = NULL;
	char names[160] = "";

	if (curl_easy_getinfo(exchange->easy, CURLINFO_CERTINFO, &info) == CURLE_OK &&
		info && info->num_of_certs > 0)
		item = info->certinfo[0];
	while (item && !str_has_prefix(item->data, "Cert:"))
		item = item->next;
	if (!item || certificate_read(
			     item->data + 5, strlen(item->data + 5), "", &has, NULL) < 0)
		return;
	for (size_t i = 0; i < has.dns.count; i++)
		str_add_item(names, sizeof(names), "%s", has.dns.items[i]);
	for (size_t i = 0; i < has.addresses.count; i++)
		str_add_item(names, sizeof(names), "%s", has.addresses.items[i]);
	(void)snprintf(text, size, "it has '%s'; ", names[0] ? names : has.common_name);
	str_make_printable(text);
}

/* With TLS 1.2, Mbed TLS skips a certificate with an unknown signature algorithm, and then finds the empty chain expired. */
static bool has_empty_chain(const struct fetch_exchange *exchange)
{
	const struct curl_certinfo *info = NULL;

	return curl_easy_getinfo(exchange->easy, CURLINFO_CERTINFO, &info) == CURLE_OK &&
	       info && info->num_of_certs > 0 && !info->certinfo[0];
}

static int certificate_error(const struct fetch_exchange *exchange, const char *url,
	const char *sign, struct err *err)
{
	enum fetch_trust trust = exchange->fetch->config.trust;
	const struct certificate_cause *other = &other_issuer[trust];
	char clock[80] = "", chain[280] = "";

	if (has_empty_chain(exchange))
		return err_set(err, E_TLS, "'%s': " ALGORITHM_TEXT, url);
	for (size_t i = 0; i < ARRAY_LEN(certificate_causes); i++) {
		const struct certificate_cause *cause = &certificate_causes[i];

		if (!strstr(sign, cause->sign))
			continue;
		if (strcmp(cause->sign, other->sign) == 0) {
			chain_text(exchange, chain, sizeof(chain));
			if (!exchange->identified || trust != FETCH_TRUST_POLICY)
				cause = other;
		}
		if (strcmp(cause->sign, OTHER_NAME_SIGN) == 0)
			names_text(exchange, chain, sizeof(chain));
		if (cause->clock)
			clock_text(clock, sizeof(clock));
		return err_set(err, E_TLS, "'%s': the server's certificate %s%s; %s%s",
			url, cause->cause, clock, chain, cause->remedy);
	}
	return 0;
}

/* An HTTPS server may have wanted a certificate and got none. */
static bool showed_nothing(const struct fetch_exchange *exchange)
{
	return !(exchange->identified && exchange->fetch->config.client_cert_pem) &&
	       exchange->url && strncmp(exchange->url, "https:", 6) == 0;
}

/* With TLS 1.3 a server refuses a missing client certificate after the handshake, and its
 * alert is often lost with the connection. */
static bool wants_certificate(
	const struct fetch_exchange *exchange, CURLcode result, const char *detail)
{
	bool cut = result == CURLE_SEND_ERROR || result == CURLE_RECV_ERROR ||
		   (result == CURLE_SSL_CONNECT_ERROR && strstr(detail, "Send failure"));

	return cut && exchange->head.status == 0 && showed_nothing(exchange);
}

/* libcurl's own text only says again that there is no connection. */
static void connect_cause(
	const struct fetch_exchange *exchange, char detail[CURL_ERROR_SIZE])
{
	long cause = 0;

	(void)curl_easy_getinfo(exchange->easy, CURLINFO_OS_ERRNO, &cause);
	(void)str_copy(detail, CURL_ERROR_SIZE,
		cause == ENETUNREACH && is_machine(exchange)
			? "Network unreachable; does DHCP or ip= give an address of that kind (IPv4, IPv6) and a router?"
		: cause ? strerror((int)cause)
			: "");
}

/* Why a name is not resolved; detail becomes who was asked. */
static const char *name_cause(const struct fetch_exchange *exchange, const char *text,
	char detail[CURL_ERROR_SIZE])
{
	const char *host = strrchr(detail, ' ');
	char servers[RESOLVE_LINE_MAX];

	/* libcurl's text ends with the name, and is the same for every cause. */
	if (host && !resolve_is_answered(host + 1))
		text = "no name server answers: is the address right, and UDP port 53 open?";
	resolve_read("nameserver", servers);
	(void)snprintf(
		detail, CURL_ERROR_SIZE, "%s%.200s", servers[0] ? "asked " : "", servers);
	return servers[0] ? text
	       : !is_machine(exchange)
		       ? "/etc/resolv.conf names no name server"
		       : "no name server is known: name one by DHCP option 6, or by nameserver=ADDRESS on the kernel command line";
}

/* A proxy says 5xx for a server that is down, which may pass as it does without one. */
static int proxy_error(const struct fetch_exchange *exchange, const char *url,
	long status, struct err *err)
{
	return err_set(err, status >= 500 ? E_NET : E_HTTP,
		"'%s': the proxy %s (HTTP status %ld); %s A server that needs no proxy belongs into %s",
		url, status >= 500 ? "does not reach it" : "refuses to connect to it",
		status,
		status >= 500          ? "does the server run?"
		: status == 403        ? "does it allow CONNECT to this host and port?"
		: is_machine(exchange) ? "does promenade.proxy= need a user and password?"
				       : "does https_proxy need a user and password?",
		is_machine(exchange) ? "promenade.noproxy=" : "no_proxy");
}

int fetch_error_curl(
	const struct fetch_exchange *exchange, CURLcode result, struct err *err)
{
	const struct trust_words *words = words_of(exchange);
	char url[URL_TEXT_MAX], detail[CURL_ERROR_SIZE];
	int code = E_NET;
	long used_proxy = 0, proxy_status = 0;
	const char *text = curl_easy_strerror(result);

	fetch_url_printable(
		exchange->url ? exchange->url : exchange->request.url, url, sizeof(url));
	(void)str_copy(detail, sizeof(detail), exchange->text);
	str_make_printable(detail);
	(void)curl_easy_getinfo(exchange->easy, CURLINFO_USED_PROXY, &used_proxy);
	(void)curl_easy_getinfo(exchange->easy, CURLINFO_HTTP_CONNECTCODE, &proxy_status);
	if (proxy_status >= 300)
		return proxy_error(exchange, url, proxy_status, err);
	if (result == CURLE_COULDNT_CONNECT &&
		(used_proxy || !exchange->fetch->env->proxy))
		connect_cause(exchange, detail);
	if (result == CURLE_PEER_FAILED_VERIFICATION &&
		certificate_error(exchange, url, detail, err) < 0)
		return -E_TLS;
	for (size_t i = 0; i < ARRAY_LEN(other_causes); i++)
		if (strstr(detail, other_causes[i].sign))
			return err_set(err, E_TLS, "'%s': %s", url, other_causes[i].text);
	if (strstr(detail, TLS_ALERT_SIGN))
		return err_set(err, E_TLS,
			"'%s': the server refused this machine in the TLS handshake, or does not serve the URL's name (SNI); %s (%s)",
			url, words->refused, detail);
	for (size_t i = 0; i < ARRAY_LEN(curl_causes); i++) {
		if (curl_causes[i].result != result)
			continue;
		code = curl_causes[i].code;
		text = curl_causes[i].text ? curl_causes[i].text : words->unparsed;
	}
	if (result == CURLE_COULDNT_CONNECT && used_proxy)
		text = "no connection to the proxy";
	if (result == CURLE_COULDNT_RESOLVE_HOST)
		text = name_cause(exchange, text, detail);
	if (wants_certificate(exchange, result, detail))
		return err_set(err, E_NET,
			"'%s': the connection was cut before any answer; does the server want a client certificate? %s (%s)",
			url, words->wanted, detail);
	if (str_contains_any(detail, tls_cut_signs, ARRAY_LEN(tls_cut_signs)))
		return err_set(
			err, E_NET, "'%s': the connection was cut (%s)", url, detail);
	if (!detail[0])
		return err_set(err, code, "'%s': %s", url, text);
	return err_set(err, code, "'%s': %s (%s)", url, text, detail);
}

static const struct {
	long status;
	int code;
	const char *text;
} status_causes[] = {
	{401, E_HTTP,
		"the server asks for a login; it must know this machine by its certificate or URL"},
	{403, E_HTTP, "the server refuses this machine"},
	{404, E_NOT_YET, "nothing is there (yet); the server's log may say more"},
	{408, E_NOT_YET, "the server timed out"},
	{409, E_HTTP, "the server says conflict: is it given out already?"},
	{410, E_HTTP, "it is gone for good: a one-time URL that was used before?"},
	{412, E_NOT_YET,
		"the server's precondition fails: is the token of the URL expired?"},
	{425, E_NOT_YET, "the server says too early"},
	{429, E_NOT_YET, "the server is asked too often"},
};

int fetch_error_status(const struct fetch_exchange *exchange, struct err *err)
{
	char url[URL_TEXT_MAX];
	long status = exchange->head.status;

	fetch_url_printable(exchange->url, url, sizeof(url));
	for (size_t i = 0; i < ARRAY_LEN(status_causes); i++)
		if (status_causes[i].status == status)
			return err_set(err, status_causes[i].code,
				"'%s': HTTP status %ld: %s", url, status,
				status_causes[i].text);
	if (status == 400 && showed_nothing(exchange)) /* as nginx answers then */
		return err_set(err, E_HTTP,
			"'%s': HTTP status 400: the server refuses the request; does it want a client certificate? %s",
			url, words_of(exchange)->wanted);
	if (status >= 500)
		return err_set(err, E_NOT_YET,
			"'%s': HTTP status %ld: the server has a problem", url, status);
	return err_set(
		err, E_HTTP, "'%s': HTTP status %ld: the server refuses", url, status);
}
