/* SPDX-License-Identifier: MIT */
#include "site/render/cluster_record.h"

#include "base/fs.h"
#include "crypto/certificate_issuer.h"
#include "crypto/secret.h"
#include "fetch/fetch.h"
#include "formats/url.h"
#include "kube/pki/kubeconfig.h"
#include "record/record.h"

#define CONNECT_MS 2000U
#define REQUEST_MS 5000U

bool cluster_record_exists(int dir_fd)
{
	return dir_fd >= 0 && fs_exists(dir_fd, RECORD_SITE_CLUSTER);
}

static void add_url(struct strlist *urls, const char *url)
{
	if (url && !strlist_has(urls, url))
		strlist_add(urls, url);
}

static void list_urls(const struct cluster_document *document, struct strlist *ret)
{
	char url[URL_SERVER_SIZE];

	for (size_t i = 0; i < document->machine_count; i++) {
		const char *address = document->machines[i].advertise_address;

		if (address)
			add_url(ret, url_of_server(address, URL_API_PORT, url));
	}
	add_url(ret, document->endpoint);
	for (size_t i = 0; i < document->endpoints.count; i++)
		add_url(ret, document->endpoints.items[i]);
}

/* The certificate is checked here, because one that has expired or lacks the name counts too.
 * Only a server that holds its key gets to send an HTTP status. */
static bool answers(struct fetch *fetch, const struct buf *ca, const char *server)
{
	struct buf url CLEANUP(buf_done) = BUF_INIT, shown CLEANUP(buf_done) = BUF_INIT;
	struct fetch_request request = {.limit = 4096,
		.stay = true,
		.max_ms = REQUEST_MS,
		.certificates = &shown};
	struct fetch_answer answer = {.status = 0};

	if (buf_printf(&url, "%s/version", server) < 0)
		return false;
	request.url = url.bytes;
	IGNORE_RESULT(fetch_small(fetch, &request, &answer,
		&(struct err)ERR_INIT)); /* any status will do */
	buf_done(&answer.body);
	return answer.status && certificate_is_issued_by(&shown, ca);
}

bool cluster_record_probe(
	struct env *env, const struct cluster_document *document, int dir_fd)
{
	struct buf ca CLEANUP(buf_done) = BUF_INIT, text CLEANUP(secret_done) = BUF_INIT;
	struct kubeconfig admin CLEANUP(kubeconfig_done) = {.document = NULL};
	struct strlist urls CLEANUP(strlist_done) = STRLIST_INIT;
	struct fetch_config config = {.trust = FETCH_TRUST_CLUSTER,
		.unverified = true,
		.user_agent = "promenade",
		.limits = FETCH_LIMITS_DEFAULT};
	struct fetch *fetch CLEANUP(fetch_free) = NULL;

	config.limits.connect_ms = CONNECT_MS;
	if (record_read(dir_fd, RECORD_SITE_PKI "/ca.crt", &ca, NULL) < 0 || !ca.len ||
		fetch_new(env, &config, &fetch, &(struct err)ERR_INIT) < 0)
		return false;
	list_urls(document, &urls);
	if (record_read(dir_fd, RECORD_SITE_ADMIN, &text, NULL) == 0 &&
		kubeconfig_read(
			buf_text(&text), text.len, RECORD_SITE_ADMIN, &admin, NULL) == 0)
		add_url(&urls, admin.server);
	for (size_t i = 0; i < urls.count; i++)
		if (answers(fetch, &ca, urls.items[i]))
			return true;
	return false;
}
