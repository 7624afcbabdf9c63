/* SPDX-License-Identifier: MIT */
#include "kube/api/discovery.h"

#include <jansson.h>
#include <stdio.h>
#include <string.h>

#include "formats/json.h"
#include "kube/api/api.h"
#include "crypto/certificate.h"
#include "kube/pki/kubeconfig.h"

#define INFO_PATH "/api/v1/namespaces/kube-public/configmaps/cluster-info"
#define INFO_NAME "ConfigMap kube-public/cluster-info"

static int get_info(
	struct env *env, const struct call_config *config, json_t **ret, struct err *err)
{
	struct api *api CLEANUP(api_free) = NULL;
	int rc;

	TRY(api_new(env, config, &api, err));
	rc = api_get_early(api, INFO_PATH, ret, err);
	if (rc == -E_NOT_FOUND || rc == -E_FORBIDDEN)
		return err_set(err, -rc,
			INFO_NAME
			" cannot be read: this cluster has no discovery by token; use a credential, or run 'kubeadm init phase bootstrap-token' there");
	return rc;
}

static const char *info_text(const json_t *info, const char *key)
{
	return json_text_at(json_object_get(info, "data"), key);
}

static int verify_signature(
	const json_t *info, const struct jws_token *token, struct err *err)
{
	const char *content = info_text(info, "kubeconfig"), *signature;
	char key[40];

	if (!*content)
		return err_set(err, E_FORMAT,
			INFO_NAME
			" has no kubeconfig; run 'kubeadm init phase bootstrap-token' in the cluster");
	(void)snprintf(key, sizeof(key), "jws-kubeconfig-%s", token->id);
	signature = info_text(info, key);
	if (!*signature)
		return err_set(err, E_UNAUTHORIZED,
			INFO_NAME
			" is not signed for token %s: the token is unknown or expired, or kube-controller-manager (bootstrapsigner) is not running; make a new one: kubeadm token create",
			token->id);
	return jws_verify(token, signature, content, strlen(content), err);
}

static int read_ca(
	const json_t *info, const struct strlist *pins, struct buf *ret, struct err *err)
{
	struct kubeconfig config CLEANUP(kubeconfig_done) = {.server = NULL};
	const char *content = info_text(info, "kubeconfig");
	struct certificate_text ca = {.name = INFO_NAME};

	TRY(kubeconfig_read(content, strlen(content), INFO_NAME, &config, err));
	if (!config.ca_pem.len)
		return err_set(err, E_FORMAT, INFO_NAME " has no CA certificate");
	ca.pem = config.ca_pem.bytes;
	ca.len = config.ca_pem.len;
	TRY(certificate_pin_check(&ca, pins, err));
	return OOM_IF(buf_add(ret, config.ca_pem.bytes, config.ca_pem.len) < 0, err);
}

int discovery_ca(struct env *env, const struct call_config *config,
	const struct jws_token *token, const struct strlist *pins, struct buf *ret,
	struct err *err)
{
	struct call_config ask = {.endpoints = config->endpoints,
		.unverified = true,
		.limits = config->limits};
	json_t *first CLEANUP(json_done) = NULL, *second CLEANUP(json_done) = NULL;
	struct buf ca CLEANUP(buf_done) = BUF_INIT;

	TRY(get_info(env, &ask, &first, err));
	TRY(verify_signature(first, token, err));
	TRY(read_ca(first, pins, &ca, err));
	ask.unverified = false;
	ask.ca_pem = ca.bytes;
	TRY(get_info(env, &ask, &second, err));
	if (strcmp(info_text(first, "kubeconfig"), info_text(second, "kubeconfig")) != 0)
		return err_set(err, E_TRUST,
			INFO_NAME
			" has another kubeconfig when a server of its own CA is asked: somebody may be intercepting connections to the API server, or it has just been changed; boot again, and look at it if this is said again");
	*ret = buf_move(&ca);
	return 0;
}

int discovery_endpoint(struct env *env, const struct call_config *config,
	char ret[URL_SERVER_SIZE], struct err *err)
{
	struct kubeconfig published CLEANUP(kubeconfig_done) = {.server = NULL};
	struct api *api CLEANUP(api_free) = NULL;
	json_t *info CLEANUP(json_done) = NULL;
	const char *content;

	TRY(api_new(env, config, &api, err));
	TRY(api_get(api, INFO_PATH, &info, err));
	content = info_text(info, "kubeconfig");
	TRY(kubeconfig_read(content, strlen(content), INFO_NAME, &published, err));
	(void)str_copy(ret, URL_SERVER_SIZE, published.server);
	return 0;
}
