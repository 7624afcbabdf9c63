/* SPDX-License-Identifier: MIT */
#include "kube/render/cluster_record.h"

#include "base/fs.h"
#include "crypto/secret.h"
#include "formats/url.h"
#include "kube/api/api.h"
#include "kube/pki/kubeconfig.h"

#define CONNECT_MS 2000U
#define REQUEST_MS 5000U

bool cluster_record_exists(int dir_fd)
{
	return dir_fd >= 0 && fs_exists(dir_fd, CLUSTER_RECORD_PATH);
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

/* Only a verified server gets to send an HTTP status. */
static int note_status(const char *where UNUSED, long status UNUSED,
	const struct buf *body UNUSED, struct err *err)
{
	return err_set(err, E_EXISTS, "the API server answers");
}

static bool answers(struct env *env, struct call_config config, char *url)
{
	const struct call call = {.method = "GET", .path = "/version", .once = true};
	struct caller *caller CLEANUP(caller_free) = NULL;
	struct err err = ERR_INIT;
	int rc;

	config.endpoints = &(struct strlist){.items = &url, .count = 1};
	if (caller_new(env, &config, "API server", note_status, &caller, &err) < 0)
		return false;
	rc = caller_run(caller, &call, NULL, &err);
	return rc == 0 || rc == -E_EXISTS;
}

bool cluster_record_probe(
	struct env *env, const struct cluster_document *document, int dir_fd)
{
	struct buf ca CLEANUP(buf_done) = BUF_INIT, text CLEANUP(secret_done) = BUF_INIT;
	struct kubeconfig admin CLEANUP(kubeconfig_done) = {.document = NULL};
	struct strlist urls CLEANUP(strlist_done) = STRLIST_INIT;
	struct call_config config = {
		.limits = {.connect_ms = CONNECT_MS, .request_ms = REQUEST_MS}};

	if (fs_read(dir_fd, "pki/ca.crt", FS_TEXT_MAX, &ca, NULL) < 0 || !ca.len)
		return false;
	config.ca_pem = ca.bytes;
	list_urls(document, &urls);
	if (fs_read(dir_fd, "admin.conf", FS_TEXT_MAX, &text, NULL) == 0 &&
		kubeconfig_read(buf_text(&text), text.len, "admin.conf", &admin, NULL) ==
			0)
		add_url(&urls, admin.server);
	if (admin.certificate_pem.len && admin.key_pem.len) {
		config.client_cert_pem = admin.certificate_pem.bytes;
		config.client_key_pem = admin.key_pem.bytes;
	}
	for (size_t i = 0; i < urls.count; i++)
		if (answers(env, config, urls.items[i]))
			return true;
	return false;
}
