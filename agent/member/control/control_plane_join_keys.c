/* SPDX-License-Identifier: MIT */
/* The keys that a joining control plane shares with the others: getting those that kubeadm has
 * uploaded to Secret kube-system/kubeadm-certs, and checking those for encryption at rest
 * and the files that configure authentication and authorization. */
#include <stdio.h>
#include <string.h>

#include "base/log.h"
#include "crypto/base64.h"
#include "crypto/secret.h"
#include "crypto/verify.h"
#include "formats/json.h"
#include "formats/url.h"
#include "kube/api/delivery.h"
#include "kube/api/token.h"
#include "kube/assets/host_path.h"
#include "kube/config/overlay.h"
#include "kube/etcd/etcd_files.h"
#include "kube/etcd/etcd_json.h"
#include "kube/etcd/etcd_member.h"
#include "kube/pki/kubeadm_certs.h"
#include "member/control/control_plane_join_parts.h"
#include "member/data/at_rest.h"
#include "role/yaml.h"

#define SECRET_PATH "/api/v1/namespaces/kube-system/secrets/kubeadm-certs"
#define KEY_BYTES_MAX 256U

/* What stays the same while tokens are tried. */
struct download {
	struct cp_join *join;
	struct kubeadm_certs_key key;
	struct buf ca; /* of the cluster, once a token has verified it */
};

static void download_done(struct download *download)
{
	kubeadm_certs_key_done(&download->key);
	buf_done(&download->ca);
}

static int get_secret(struct api *api, json_t **ret, struct err *err)
{
	int rc = api_get(api, SECRET_PATH, ret, err);

	if (rc == -E_NOT_FOUND || rc == -E_FORBIDDEN)
		return err_set(err, E_NOT_FOUND,
			"the cluster's keys (Secret kube-system/kubeadm-certs) are not there; they live for two hours: run 'kubeadm init phase upload-certs --upload-certs' on a control plane and serve the certificate key that it prints");
	return rc;
}

static int try_token(void *context, struct api *api, struct err *err)
{
	struct download *download = context;
	struct control_plane *node = &download->join->node;
	json_t *secret CLEANUP(json_done) = NULL;
	int rc;

	TRY(get_secret(api, &secret, err));
	rc = kubeadm_certs_read(
		secret, &download->key, node->config->now, &node->authorities, err);
	return rc == -E_TRUST
		       ? err_wrap(err,
				 "Secret kube-system/kubeadm-certs and the certificateKey")
		       : rc;
}

static int get_key(
	const struct control_plane *node, struct kubeadm_certs_key *ret, struct err *err)
{
	const struct role_cluster *cluster = &node->config->role->cluster;
	const struct delivery delivery = {.env = node->config->env,
		.fetch = node->config->fetch,
		.what = "certificateKey",
		.url = cluster->certificate_key_url,
		.role = node->config->role,
		.max = KEY_BYTES_MAX,
		.timeout_s = cluster->timeouts.api};
	struct buf text CLEANUP(secret_done) = BUF_INIT;
	char from[512];

	TRY(delivery_get(&delivery, &text, from, sizeof(from), err));
	return kubeadm_certs_key_parse(buf_text(&text), text.len, ret, err);
}

int cp_join_keys_uploaded(struct cp_join *join, struct err *err)
{
	struct download download CLEANUP(download_done) = {.join = join};
	const struct token_use use = {.env = join->node.config->env,
		.fetch = join->node.config->fetch,
		.role = join->node.config->role,
		.endpoints = &join->endpoints,
		.ca = &download.ca,
		.use = try_token,
		.context = &download};

	TRY(get_key(&join->node, &download.key, err));
	return token_run(&use, err);
}

/*
 * Checks a joining machine's EncryptionConfiguration. Recent API servers publish the digest of
 * theirs, which settles the question. Otherwise the file is compared with the Secrets in etcd,
 * whose values begin with "k8s:enc:PROVIDER:VERSION:NAME:" when they are encrypted.
 */
#define FLAG "encryption-provider-config"
#define PAGE_ITEMS 64U
#define PAGES_MAX 64U /* the Secrets of a larger cluster are sampled */

struct check {
	const struct cp_join *join;
	char path[HOST_PATH_SIZE]; /* of the configuration on this machine; "": none */
	char digest[65];
	json_t *providers; /* for Secrets; the first one writes */
	struct strlist urls;
	struct etcd *etcd;
	struct buf next;      /* key at which the next page begins */
	uint64_t newest;      /* revision of the Secret that was written last */
	char newest_key[280]; /* PROVIDER:NAME that encrypted it; "": none */
};

static void check_done(struct check *check)
{
	json_done(&check->providers);
	etcd_free(&check->etcd);
	strlist_done(&check->urls);
	buf_done(&check->next);
}

static bool covers_secrets(const json_t *entry)
{
	const json_t *resources = json_object_get(entry, "resources");

	for (size_t i = 0; i < json_array_size(resources); i++) {
		const char *name = json_string_value(json_array_get(resources, i));

		if (name && (strcmp(name, "secrets") == 0 || strcmp(name, "*.") == 0 ||
				    strcmp(name, "*.*") == 0))
			return true;
	}
	return false;
}

/* A file that cannot be parsed has no providers. The parser's message might quote a key. */
static int read_config(struct check *check, const json_t *pod, struct err *err)
{
	const char *path = host_path_flag(pod, FLAG);
	struct buf text CLEANUP(secret_done) = BUF_INIT;
	json_t *config CLEANUP(json_done) = NULL;
	const json_t *entries;

	check->providers = json_array();
	if (!path || !host_path_of(pod, path, check->path))
		return 0;
	TRY(env_read(check->join->node.config->env, check->path, &text, err));
	IGNORE_RESULT(yaml_read(buf_text(&text), text.len, path, &config, NULL));
	entries = json_object_get(config, "resources");
	for (size_t i = 0; i < json_array_size(entries); i++)
		if (covers_secrets(json_array_get(entries, i)))
			(void)json_array_extend(check->providers,
				json_object_get(json_array_get(entries, i), "providers"));
	return verify_sha256_of(buf_text(&text), text.len, check->digest, err);
}

static int refuse(const struct check *check, const char *evidence, struct err *err)
{
	if (!*check->path)
		return err_set(err, E_ROLE,
			"the cluster uses encryption at rest (%.200s), but no pod or ConfigMap names the file. Add --" FLAG
			" to apiServer.extraArgs in ConfigMap kube-system/kubeadm-config, then boot this machine again",
			evidence);
	return err_set(err, E_ROLE,
		"this machine's '%.110s' (--" FLAG
		") does not match the cluster's encryption at rest: %.150s. Back this file up first, and add any key that only it has to the running control planes. Then deliver an exact copy of their file, and boot again",
		check->path, evidence);
}

/* Compares a SHA-256 with those that the API servers publish of their configuration file of a kind.
 * ret_other is a server that has a different file, or NULL if any server has this one, as during a
 * rollout. 1: no server publishes a digest. */
static int compare_digest(const struct cp_join *join, const char *kind,
	const char *digest, const char **ret_other, struct err *err)
{
	const char *other = NULL;
	char metric[96];

	(void)snprintf(metric, sizeof(metric),
		"\napiserver_%s_config_controller_last_config_info{", kind);
	for (size_t i = 0; i < join->servers.count; i++) {
		struct buf metrics CLEANUP(buf_done) = BUF_INIT;
		const char *line;

		TRY(cp_join_ask(join, join->servers.items[i], "/metrics", "text/plain",
			&metrics, err));
		line = strstr(buf_text(&metrics), metric);
		if (!line)
			continue;
		if (*digest && memmem(line, 1 + strcspn(line + 1, "\n"), digest,
				       strlen(digest))) {
			*ret_other = NULL;
			return 0;
		}
		other = join->servers.items[i];
	}
	*ret_other = other;
	return other ? 0 : 1;
}

/* 1: no server publishes a digest. */
static int compare_digests(const struct check *check, struct err *err)
{
	char evidence[URL_SERVER_SIZE + 64];
	const char *other = NULL;
	const int rc =
		compare_digest(check->join, "encryption", check->digest, &other, err);

	if (rc != 0 || !other)
		return rc;
	(void)snprintf(evidence, sizeof(evidence), "the API server at %s has %s", other,
		*check->digest ? "loaded a file with another SHA-256" : "it enabled");
	return refuse(check, evidence, err);
}

static bool has_key(
	const json_t *keys, const char *kind, const char *name, const struct buf *value)
{
	const size_t skip =
		strlen(ETCD_ENCRYPTED_PREFIX ":v1::") + strlen(kind) + strlen(name);

	for (size_t i = 0; i < json_array_size(keys) && skip <= value->len; i++) {
		const json_t *key = json_array_get(keys, i);

		if (strcmp(json_text_at(key, "name"), name) == 0 &&
			at_rest_key_fits(kind, json_text_at(key, "secret"),
				value->bytes + skip, value->len - skip))
			return true;
	}
	return false;
}

/* kind and name are "" for a value that is not encrypted. */
static bool can_read(const json_t *providers, const char *kind, const char *name,
	const struct buf *value)
{
	for (size_t i = 0; i < json_array_size(providers); i++) {
		const json_t *provider = json_object_get(
			json_array_get(providers, i), *kind ? kind : "identity");

		if (provider && (strcmp(json_text_at(provider, "name"), name) == 0 ||
					has_key(json_object_get(provider, "keys"), kind,
						name, value)))
			return true;
	}
	return !*kind && !json_array_size(providers);
}

static int check_secret(struct check *check, const json_t *item, struct err *err)
{
	struct buf value CLEANUP(secret_done) = BUF_INIT;
	const char *key = json_text_at(item, "key"), *coded = json_text_at(item, "value");
	char kind[16] = "", name[256] = "", evidence[500];
	uint64_t revision = 0;

	buf_done(&check->next);
	if (base64_decode(key, strlen(key), &check->next) < 0 ||
		base64_decode(coded, strnlen(coded, 400), &value) < 0)
		return err_set(err, E_FORMAT, "etcd's list of Secrets is not in base64");
	if (sscanf(buf_text(&value), ETCD_ENCRYPTED_PREFIX "%15[a-z]:v%*[0-9]:%255[^:]",
		    kind, name) != 2)
		*kind = '\0';
	if (etcd_json_u64(item, "mod_revision", &revision) && revision > check->newest) {
		check->newest = revision;
		(void)snprintf(check->newest_key, sizeof(check->newest_key), "%s%s%s",
			kind, *kind ? ":" : "", name);
	}
	if (can_read(check->providers, kind, name, &value))
		return OOM_IF(buf_add(&check->next, "", 1) < 0, err);
	(void)snprintf(evidence, sizeof(evidence),
		"'%.100s' in etcd needs the provider %s%s%s", buf_text(&check->next),
		*kind ? kind : "identity", *kind ? " with the key " : "", name);
	return refuse(check, evidence, err);
}

/* A serializable read needs no quorum. */
static int read_page(struct check *check, const char *end, json_t **ret, struct err *err)
{
	struct buf from CLEANUP(buf_done) = BUF_INIT, to CLEANUP(buf_done) = BUF_INIT;
	int rc = -E_TOO_BIG;

	base64_add(&from, check->next.bytes, check->next.len);
	base64_add(&to, end, strlen(end));
	for (int items = PAGE_ITEMS; items && rc == -E_TOO_BIG; items /= 4)
		rc = etcd_post(check->etcd, NULL, "/v3/kv/range",
			json_pack("{s:s, s:s, s:i, s:b}", "key", from.bytes, "range_end",
				to.bytes, "limit", items, "serializable", 1),
			ret, err);
	return rc < 0 ? err_wrap(err, "check how Secrets are stored") : 0;
}

/* etcd is where its pods say, or beside the API servers. */
static int connect_etcd(struct check *check, struct err *err)
{
	const struct cp_join *join = check->join;
	struct call_config call = control_plane_etcd_client(&join->node, &check->urls);
	json_t *pods CLEANUP(json_done) = NULL;
	char url[URL_SERVER_SIZE];

	for (size_t i = 0; i < join->servers.count; i++)
		strlist_add(&check->urls,
			url_at_port(join->servers.items[i], URL_ETCD_PORT, url));
	TRY(api_get(join->api,
		"/api/v1/namespaces/kube-system/pods?labelSelector=component%3Detcd",
		&pods, err));
	TRY(OOM_IF(member_urls_of_pods(pods, &check->urls) < 0, err));
	call.limits.deadline_ms = join->node.config->role->cluster.timeouts.etcd * 1000U;
	return etcd_new(join->node.config->env, &call, &check->etcd, err);
}

/* Only a warning, because a correct file looks the same right after a key rotation. */
static void warn_of_write_key(const struct check *check)
{
	void *first = json_object_iter(json_array_get(check->providers, 0));
	const json_t *provider = json_object_iter_value(first);
	const json_t *keys = json_object_get(provider, "keys");
	const char *name =
		json_text_at(keys ? json_array_get(keys, 0) : provider, "name");
	char key[sizeof(check->newest_key)];

	if (!*name)
		return;
	(void)snprintf(key, sizeof(key), "%s:%s", json_object_iter_key(first), name);
	if (strcmp(key, check->newest_key) != 0)
		log_event(LOG_LEVEL_WARN, "cluster", "warn",
			"'%s' encrypts new Secrets with %s, which the cluster's newest Secret does not use: check that the other control planes have that key, or they cannot read the Secrets that this machine writes",
			check->path, key);
}

static bool is_managed(const struct check *check)
{
	return strcmp(check->path, OVERLAY_ENCRYPTION_FILE) == 0;
}

static int compare_secrets(struct check *check, const char *prefix, struct err *err)
{
	char end[300];
	bool more = true;

	(void)snprintf(end, sizeof(end), "%s%.280s%ssecrets0", *prefix == '/' ? "" : "/",
		prefix, str_has_suffix(prefix, "/") ? "" : "/");
	buf_printf(&check->next, "%.*s/", (int)strlen(end) - 1, end);
	TRY(connect_etcd(check, err));
	for (unsigned int i = 0; more && i < PAGES_MAX; i++) {
		json_t *page CLEANUP(json_done) = NULL;
		const json_t *items;

		TRY(read_page(check, end, &page, err));
		items = json_object_get(page, "kvs");
		for (size_t k = 0; k < json_array_size(items); k++)
			TRY(check_secret(check, json_array_get(items, k), err));
		more = json_is_true(json_object_get(page, "more"));
	}
	if (is_managed(check))
		return 0;
	if (*check->newest_key &&
		json_object_get(json_array_get(check->providers, 0), "identity"))
		return refuse(check,
			"its first provider is identity, which would store new Secrets unencrypted",
			err);
	warn_of_write_key(check);
	return 0;
}

/* The plugin is usually a static pod or a service, and a join copies neither. */
static void warn_of_kms(const struct check *check)
{
	for (size_t i = 0; i < json_array_size(check->providers); i++) {
		const json_t *kms =
			json_object_get(json_array_get(check->providers, i), "kms");

		if (kms)
			log_event(LOG_LEVEL_WARN, "cluster", "warn",
				"the KMS plugin '%s' is not adopted: this machine's API server is not ready until that plugin runs here, at %s",
				json_text_at(kms, "name"), json_text_at(kms, "endpoint"));
	}
}

int cp_join_check_encryption(
	const struct cp_join *join, const json_t *pod, struct err *err)
{
	struct check check CLEANUP(check_done) = {.join = join};
	const char *prefix = host_path_flag(pod, "etcd-prefix");
	int rc;

	TRY(read_config(&check, pod, err));
	warn_of_kms(&check);
	/* Promenade's own files differ while a key is being rolled out. */
	rc = is_managed(&check) ? 1 : compare_digests(&check, err);
	return rc == 1 ? compare_secrets(&check, prefix ? prefix : "/registry", err) : rc;
}

/* A member that joins again has run with its file, and a recovery may be waiting for it. */
static int check_access_file(
	const struct cp_join *join, const json_t *pod, const char *kind, struct err *err)
{
	struct buf text CLEANUP(secret_done) = BUF_INIT;
	char flag[32], host[HOST_PATH_SIZE], digest[65];
	const char *other = NULL;
	int rc;

	(void)snprintf(flag, sizeof(flag), "%s-config", kind);
	if (!host_path_of(pod, manifest_flag(pod, flag), host))
		return 0;
	TRY(env_read(join->node.config->env, host, &text, err));
	TRY(verify_sha256_of(buf_text(&text), text.len, digest, err));
	rc = compare_digest(join, kind, digest, &other, err);
	if (rc < 0 || !other)
		return rc < 0 ? rc : 0;
	rc = err_set(err, E_ROLE,
		"this machine's '%.110s' (--%s) differs from the file that the API server at %.100s has loaded. Deliver an exact copy of that file, and boot again",
		host, flag, other);
	if (join->record.state != JOIN_ANEW)
		return rc;
	log_event(LOG_LEVEL_WARN, "cluster", "warn", "%s", err->text);
	return 0;
}

int cp_join_check_access_files(
	const struct cp_join *join, const json_t *pod, struct err *err)
{
	TRY(check_access_file(join, pod, "authentication", err));
	return check_access_file(join, pod, "authorization", err);
}
