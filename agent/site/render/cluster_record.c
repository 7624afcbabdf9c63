/* SPDX-License-Identifier: MIT */
#include "site/render/cluster_record.h"

#include <string.h>

#include "base/fs.h"
#include "crypto/certificate_issuer.h"
#include "crypto/secret.h"
#include "fetch/fetch.h"
#include "formats/json.h"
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

void cluster_record_list_servers(
	const struct cluster_document *document, struct strlist *ret)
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

enum server { SERVER_NONE, SERVER_OWN, SERVER_OTHER };

/* An API server shows its version to anybody, or refuses with a Status object. */
static bool is_kubernetes(const struct buf *body)
{
	json_t *answer CLEANUP(json_done) = json_loads(buf_text(body), 0, NULL);

	return *json_text_at(answer, "gitVersion") ||
	       strcmp(json_text_at(answer, "kind"), "Status") == 0;
}

/* The certificate is checked here, because one that has expired or lacks the name counts too.
 * Only a server that holds its key gets to send an HTTP status. */
static enum server identify(struct fetch *fetch, const struct buf *ca, const char *server)
{
	struct buf body CLEANUP(buf_done) = BUF_INIT, shown CLEANUP(buf_done) = BUF_INIT;
	const struct str_path url = str_path("%s/version", server);
	const struct fetch_request request = {.url = url.text,
		.limit = 4096,
		.error_limit = 4096,
		.stay = true,
		.max_ms = REQUEST_MS,
		.certificates = &shown};
	struct fetch_answer answer = {.status = 0};

	IGNORE_RESULT(fetch_small(fetch, &request, &answer,
		&(struct err)ERR_INIT)); /* any status will do */
	body = answer.body;
	if (answer.status && ca->len && certificate_is_issued_by(&shown, ca))
		return SERVER_OWN;
	return is_kubernetes(&body) ? SERVER_OTHER : SERVER_NONE;
}

bool cluster_record_probe(struct env *env, const struct cluster_document *document,
	int dir_fd, char ret_other[URL_SERVER_SIZE])
{
	struct buf ca CLEANUP(buf_done) = BUF_INIT, text CLEANUP(secret_done) = BUF_INIT;
	struct kubeconfig admin CLEANUP(kubeconfig_done) = {.document = NULL};
	struct strlist urls CLEANUP(strlist_done) = STRLIST_INIT;
	struct fetch_config config = {.trust = FETCH_TRUST_CLUSTER,
		.unverified = true,
		.user_agent = "promenade",
		.limits = FETCH_LIMITS_DEFAULT};
	struct fetch *fetch CLEANUP(fetch_free) = NULL;
	size_t listed;

	config.limits.connect_ms = CONNECT_MS;
	/* Without a CA, every API server is another cluster's. */
	IGNORE_RESULT(record_read(dir_fd, RECORD_SITE_PKI "/ca.crt", &ca, NULL));
	if ((!ca.len && !ret_other) ||
		fetch_new(env, &config, &fetch, &(struct err)ERR_INIT) < 0)
		return false;
	cluster_record_list_servers(document, &urls);
	listed = urls.count;
	if (record_read(dir_fd, RECORD_SITE_ADMIN, &text, NULL) == 0 &&
		kubeconfig_read(
			buf_text(&text), text.len, RECORD_SITE_ADMIN, &admin, NULL) == 0)
		add_url(&urls, admin.server);
	for (size_t i = 0; i < urls.count; i++) {
		enum server server = SERVER_NONE;

		/* That name stands for the listed addresses, and a lookup can take long without a DNS server. */
		if (ca.len || !document->resolve_endpoint || !document->endpoint ||
			strcmp(urls.items[i], document->endpoint) != 0)
			server = identify(fetch, &ca, urls.items[i]);
		if (server == SERVER_OWN)
			return true;
		if (server == SERVER_OTHER && i < listed && ret_other && !*ret_other)
			(void)str_copy(ret_other, URL_SERVER_SIZE, urls.items[i]);
	}
	return false;
}
