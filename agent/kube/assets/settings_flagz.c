/* SPDX-License-Identifier: MIT */
/* Collecting the settings from an API server's /flagz, which is served by default since 1.36. */
#include <errno.h>
#include <string.h>

#include "base/fs.h"
#include "formats/json.h"
#include "kube/assets/settings.h"

#define PKI_DIR "/etc/kubernetes/pki"

enum kind {
	SHARED,   /* API servers must agree on it */
	REPEATED, /* the same, and given once for each item of its list */
	LOCAL     /* adopted, but may differ between API servers */
};

/* Defaults as /flagz prints them, without the brackets of a list. */
static const struct known_flag {
	const char *name, *fallback;
	enum kind kind;
} known_flags[] = {
	{"admission-control-config-file", "", SHARED},
	{"allow-privileged", "false", SHARED},
	{"anonymous-auth", "true", SHARED},
	{"api-audiences", "", SHARED},
	{"audit-log-compress", "false", LOCAL},
	{"audit-log-format", "json", LOCAL},
	{"audit-log-maxage", "366", LOCAL},
	{"audit-log-maxbackup", "100", LOCAL},
	{"audit-log-maxsize", "100", LOCAL},
	{"audit-log-mode", "blocking", LOCAL},
	{"audit-log-path", "", LOCAL},
	{"audit-policy-file", "", SHARED},
	{"audit-webhook-config-file", "", SHARED},
	{"audit-webhook-mode", "batch", LOCAL},
	{"authentication-config", "", SHARED},
	{"authentication-token-webhook-cache-ttl", "2m0s", LOCAL},
	{"authentication-token-webhook-config-file", "", SHARED},
	{"authentication-token-webhook-version", "v1beta1", SHARED},
	{"authorization-config", "", SHARED},
	{"authorization-mode", "", SHARED},
	{"authorization-policy-file", "", SHARED},
	{"authorization-webhook-cache-authorized-ttl", "5m0s", LOCAL},
	{"authorization-webhook-cache-unauthorized-ttl", "30s", LOCAL},
	{"authorization-webhook-config-file", "", SHARED},
	{"authorization-webhook-version", "v1beta1", SHARED},
	{"client-ca-file", "", SHARED},
	{"cors-allowed-origins", "", LOCAL},
	{"default-not-ready-toleration-seconds", "300", SHARED},
	{"default-unreachable-toleration-seconds", "300", SHARED},
	{"disable-admission-plugins", "", SHARED},
	{"egress-selector-config-file", "", SHARED},
	{"enable-admission-plugins", "", SHARED},
	{"enable-aggregator-routing", "false", SHARED},
	{"enable-bootstrap-token-auth", "false", SHARED},
	{"encryption-provider-config", "", SHARED},
	{"encryption-provider-config-automatic-reload", "false", SHARED},
	{"etcd-prefix", "/registry", SHARED},
	{"etcd-servers-overrides", "", LOCAL},
	{"event-ttl", "1h0m0s", LOCAL},
	{"feature-gates", "", SHARED},
	{"goaway-chance", "0", LOCAL},
	{"kubelet-certificate-authority", "", SHARED},
	{"kubelet-preferred-address-types", "", LOCAL},
	{"max-mutating-requests-inflight", "200", LOCAL},
	{"max-requests-inflight", "400", LOCAL},
	{"oidc-ca-file", "", SHARED},
	{"oidc-client-id", "", SHARED},
	{"oidc-groups-claim", "", SHARED},
	{"oidc-groups-prefix", "", SHARED},
	{"oidc-issuer-url", "", SHARED},
	{"oidc-required-claim", "", REPEATED},
	{"oidc-signing-algs", "RS256", SHARED},
	{"oidc-username-claim", "sub", SHARED},
	{"oidc-username-prefix", "", SHARED},
	{"profiling", "true", LOCAL},
	{"request-timeout", "1m0s", LOCAL},
	{"requestheader-allowed-names", "", SHARED},
	{"requestheader-client-ca-file", "", SHARED},
	{"runtime-config", "", SHARED},
	{"secure-port", "6443", SHARED},
	{"service-account-extend-token-expiration", "true", SHARED},
	{"service-account-issuer", "", REPEATED},
	{"service-account-jwks-uri", "", SHARED},
	{"service-account-key-file", "", REPEATED},
	{"service-account-lookup", "true", SHARED},
	{"service-account-max-token-expiration", "0s", SHARED},
	{"service-account-signing-endpoint", "", SHARED},
	{"service-account-signing-key-file", "", SHARED},
	{"service-cluster-ip-range", "", SHARED},
	{"service-node-port-range", "30000-32767", SHARED},
	{"tls-cipher-suites", "", LOCAL},
	{"tls-min-version", "", LOCAL},
	{"token-auth-file", "", SHARED},
	{"tracing-config-file", "", LOCAL},
};

bool settings_is_shared(const char *name)
{
	for (size_t i = 0; i < ARRAY_LEN(known_flags); i++)
		if (strcmp(known_flags[i].name, name) == 0)
			return known_flags[i].kind != LOCAL;
	return false;
}

/* The server's certificates may be elsewhere than ours will be: kubeadm has certificatesDir, and
 * a server outside a container may have its whole tree beneath another root. */
json_t *settings_relocate(const char *value, const char *pki)
{
	const size_t root =
		str_has_suffix(pki, PKI_DIR) ? strlen(pki) - strlen(PKI_DIR) : 0;

	if (*pki && str_is_beneath(value, pki))
		return json_sprintf(PKI_DIR "%s", value + strlen(pki));
	return json_string(strncmp(value, pki, root) == 0 && value[root] == '/'
				   ? value + root
				   : value);
}

/* Changes text. */
static json_t *values_of(const struct known_flag *flag, char *text, const char *pki)
{
	json_t *values CLEANUP(json_done) = json_array();

	for (char *item; (item = strsep(&text, flag->kind == REPEATED ? "," : ""));)
		if (*item &&
			json_array_append_new(values, settings_relocate(item, pki)) < 0)
			return NULL;
	return json_incref(values);
}

static int add_known(struct settings *settings, const struct known_flag *flag,
	const char *printed, const char *pki, const struct settings_source *source)
{
	const size_t bracket = *printed == '[' && str_has_suffix(printed, "]");
	char *text CLEANUP(str_free) =
		strndup(printed + bracket, strlen(printed) - 2 * bracket);
	json_t *values CLEANUP(json_done) = NULL;

	if (!text)
		return -ENOMEM;
	if (strcmp(text, flag->fallback) == 0 &&
		!*manifest_flag(settings->standard, flag->name))
		return 0;
	values = values_of(flag, text, pki);
	return settings_add_flag(settings, flag->name, values, source);
}

int settings_add_flagz(struct settings *settings, const json_t *flagz,
	const struct settings_source *source)
{
	char *pki CLEANUP(str_free) =
		strdup(json_text_at(flagz, "proxy-client-cert-file"));

	if (!pki)
		return -ENOMEM;
	settings->has_flagz = true;
	settings->sources[source->rank]++;
	(void)fs_go_up(pki);
	for (size_t i = 0; i < ARRAY_LEN(known_flags); i++) {
		const char *printed =
			json_string_value(json_object_get(flagz, known_flags[i].name));

		/* The defaults of the audit log differ between versions. */
		if (str_has_prefix(known_flags[i].name, "audit-log-") &&
			!*json_text_at(flagz, "audit-log-path"))
			continue;
		if (printed)
			TRY(add_known(settings, &known_flags[i], printed, pki, source));
	}
	return 0;
}
