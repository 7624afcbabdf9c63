/* SPDX-License-Identifier: MIT */
#include "site/render/cluster_record.h"

#include <string.h>

#include "base/fs.h"
#include "crypto/secret.h"
#include "kube/api/api_identify.h"
#include "kube/pki/kubeconfig.h"
#include "record/record.h"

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

bool cluster_record_probe(struct env *env, const struct cluster_document *document,
	int dir_fd, char ret_other[URL_SERVER_SIZE])
{
	struct buf ca CLEANUP(buf_done) = BUF_INIT, text CLEANUP(secret_done) = BUF_INIT;
	struct kubeconfig admin CLEANUP(kubeconfig_done) = {.document = NULL};
	struct strlist urls CLEANUP(strlist_done) = STRLIST_INIT;
	size_t listed;

	/* Without a CA, every API server is another cluster's. */
	IGNORE_RESULT(record_read(dir_fd, RECORD_SITE_PKI "/ca.crt", &ca, NULL));
	if (!ca.len && !ret_other)
		return false;
	cluster_record_list_servers(document, &urls);
	listed = urls.count;
	if (record_read(dir_fd, RECORD_SITE_ADMIN, &text, NULL) == 0 &&
		kubeconfig_read(
			buf_text(&text), text.len, RECORD_SITE_ADMIN, &admin, NULL) == 0)
		add_url(&urls, admin.server);
	for (size_t i = 0; i < urls.count; i++) {
		enum api_owner server = API_OWNER_NONE;

		/* That name stands for the listed addresses, and a lookup can take long without a DNS server. */
		if (ca.len || !document->resolve_endpoint || !document->endpoint ||
			strcmp(urls.items[i], document->endpoint) != 0)
			server = api_identify(env, &ca, urls.items[i]);
		if (server == API_OWNER_OWN)
			return true;
		if (server == API_OWNER_OTHER && i < listed && ret_other && !*ret_other)
			(void)str_copy(ret_other, URL_SERVER_SIZE, urls.items[i]);
	}
	return false;
}
