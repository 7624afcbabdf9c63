/* SPDX-License-Identifier: MIT */
#include "site/cluster_api.h"

#include "crypto/secret.h"
#include "formats/json.h"
#include "formats/url.h"
#include "kube/api/shared_config.h"
#include "kube/pki/kubeconfig.h"

static int open_client(const struct site *site, struct call_limits limits,
	struct client *client, struct err *err)
{
	struct buf text CLEANUP(secret_done) = BUF_INIT;
	struct call_config config = {.endpoints = &client->urls, .limits = limits};
	char url[URL_SERVER_SIZE];

	TRY(record_read(site->fd, RECORD_SITE_ADMIN, &text, err));
	TRY(kubeconfig_read(
		buf_text(&text), text.len, RECORD_SITE_ADMIN, &client->config, err));
	/* This host need not know the endpoint's name. */
	for (size_t i = 0;
		site->document.resolve_endpoint && i < site->document.machine_count; i++)
		if (site->document.machines[i].advertise_address)
			strlist_add(&client->urls,
				url_of_server(
					site->document.machines[i].advertise_address,
					URL_API_PORT, url));
	strlist_add(&client->urls, client->config.server);
	strlist_add_all(&client->urls, &site->document.endpoints);
	config.ca_pem = buf_text(&client->config.ca_pem);
	config.client_cert_pem = buf_text(&client->config.certificate_pem);
	config.client_key_pem = buf_text(&client->config.key_pem);
	config.limits.deadline_ms = 0;
	return api_new(site->env, &config, &client->api, err);
}

int nodes_connect(const struct site *site, struct client *client, struct err *err)
{
	return open_client(site, (struct call_limits)CALL_LIMITS_DEFAULT, client, err);
}

int nodes_connect_briefly(const struct site *site, struct client *client, struct err *err)
{
	return open_client(site, (struct call_limits)CALL_LIMITS_ONCE, client, err);
}

int version_ask_cluster(struct api *api, unsigned int *ret, struct err *err)
{
	json_t *config CLEANUP(json_done) = NULL;

	if (shared_config_cluster(api, &config, err) < 0)
		return err->code;
	*ret = params_minor_of(json_text_at(config, "kubernetesVersion"));
	return *ret ? 0 : err_set(err, E_FORMAT, "kubeadm-config names no version");
}

int version_write_minor(const struct site *site, unsigned int minor, struct err *err)
{
	const struct str_path line = str_path("1.%u\n", minor);

	return site_put(site, RECORD_SITE_VERSION, BUF_OF(line.text), err);
}

int version_record(const struct site *site, struct api *api, struct err *err)
{
	unsigned int minor = 0;

	TRY(version_ask_cluster(api, &minor, err));
	return version_write_minor(site, minor, err);
}
