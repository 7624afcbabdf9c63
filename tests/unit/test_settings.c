/* SPDX-License-Identifier: MIT */
/* A joining control plane's static pods get the settings of the other control planes. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "formats/json.h"
#include "kube/assets/settings.h"
#include "role/yaml.h"
#include "member/upgrade/merge.h"

#define POD(container, volumes)                                                          \
	"spec: {containers: [{" container "}], volumes: [" volumes "]}"

static const struct settings_source first = {SETTINGS_STATIC_POD, "pod one"};
static const struct settings_source second = {SETTINGS_STATIC_POD, "pod two"};
static const struct settings_source hosted = {SETTINGS_HOSTED_POD, "pod three"};
static const struct settings_source idle = {SETTINGS_IDLE_POD, "pod four"};

struct joiner {
	struct settings settings;
	json_t *pod, *paths;
	struct strlist adopted;
	struct err err;
};

static void joiner_done(struct joiner *joiner)
{
	settings_done(&joiner->settings);
	json_done(&joiner->pod);
	json_done(&joiner->paths);
	strlist_done(&joiner->adopted);
}

static struct cluster_params params_of(unsigned int minor, const char *address)
{
	struct cluster_params params;
	char version[16];

	(void)snprintf(version, sizeof(version), "1.%u.1", minor);
	assert_int_equal(params_init(&params, version, NULL), 0);
	(void)str_copy(params.node_name, sizeof(params.node_name), "cp");
	(void)str_copy(params.endpoint, sizeof(params.endpoint), "192.0.2.1:6443");
	(void)str_copy(
		params.advertise_address, sizeof(params.advertise_address), address);
	assert_int_equal(params_finish(&params, NULL), 0);
	return params;
}

static struct joiner joiner_of(unsigned int minor, enum component component)
{
	const struct cluster_params params = params_of(minor, "192.0.2.2");
	struct joiner joiner = {.paths = json_array()};

	assert_int_equal(settings_init(&joiner.settings, &params, component, NULL), 0);
	joiner.pod = json_deep_copy(joiner.settings.standard);
	return joiner;
}

/* source NULL: text is a section of kubeadm's ClusterConfiguration. */
static void add(
	struct joiner *joiner, const struct settings_source *source, const char *text)
{
	json_t *object CLEANUP(json_done) = NULL;

	assert_int_equal(yaml_read(text, strlen(text), "test", &object, NULL), 0);
	assert_int_equal(source ? settings_add_pod(&joiner->settings, object, source)
				: settings_add_kubeadm(&joiner->settings, object),
		0);
}

static int apply(struct joiner *joiner)
{
	assert_int_equal(settings_drop_stale(&joiner->settings), 0);
	return settings_apply(&joiner->settings, joiner->pod, &joiner->adopted,
		joiner->paths, &joiner->err);
}

static void expect(const json_t *value, const char *part, bool is_there)
{
	char *text CLEANUP(str_free) = json_dumps(value, JSON_COMPACT | JSON_SORT_KEYS);

	for (char *quote = text; (quote = strchr(quote, '"'));)
		*quote = '\'';
	if ((strstr(text, part) != NULL) != is_there)
		fail_msg("%s is %sin %s", part, is_there ? "not " : "", text);
}

/* Also where the other machine has another OS, and the minor before or after ours. */
static void unedited_pods_change_nothing(void **state)
{
	(void)state;
	for (unsigned int minor = PARAMS_MINOR_MIN; minor < PARAMS_MINOR_MAX; minor++) {
		for (unsigned int k = 0; k < 6; k++) {
			const enum component component = COMPONENT_API_SERVER + k / 2;
			struct joiner joiner CLEANUP(joiner_done) =
				joiner_of(minor + k % 2, component);
			struct cluster_params params =
				params_of(minor + 1 - k % 2, "192.0.2.1");
			json_t *other CLEANUP(json_done) = NULL;

			params.ca_dirs =
				(struct cluster_ca_dirs){true, true, true, true, true};
			assert_int_equal(
				manifest_make(&params, component, &other, NULL), 0);
			assert_int_equal(
				settings_add_pod(&joiner.settings, other, &first), 0);
			assert_int_equal(apply(&joiner), 0);
			assert_true(json_equal(joiner.pod, joiner.settings.standard));
			assert_int_equal(json_array_size(joiner.paths), 0);
		}
	}
}

static void kubeadm_config_survives_an_upgrade(void **state)
{
	struct joiner joiner CLEANUP(joiner_done) = joiner_of(33, COMPONENT_API_SERVER);
	struct joiner next CLEANUP(joiner_done) = joiner_of(34, COMPONENT_API_SERVER);
	json_t *upgraded CLEANUP(json_done) = NULL;

	(void)state;
	add(&joiner, NULL,
		"extraArgs: [{name: service-account-issuer, value: a}, {name: service-account-issuer, value: b},"
		" {name: authorization-config, value: /in/authz.yaml}, {name: advertise-address, value: 192.0.2.1}]\n"
		"extraVolumes: [{name: k8s-certs, hostPath: /srv/conf, mountPath: /in, readOnly: true}]\n"
		"extraEnvs: [{name: HTTPS_PROXY, value: proxy}]");
	add(&joiner, NULL,
		"extraArgs: {audit-log-path: /var/log/audit/log, secure-port: '8443'}");
	assert_int_equal(apply(&joiner), 0);
	expect(joiner.paths, "'output':false,'path':'/srv/conf/authz.yaml'", true);
	expect(joiner.paths, "'output':true,'path':'/var/log/audit'", true);
	expect(joiner.pod, "6443", false);
	upgraded = merge_upgrade(joiner.settings.standard, next.pod, joiner.pod);
	expect(upgraded, "'--service-account-issuer=a','--service-account-issuer=b'",
		true);
	expect(upgraded, "issuer=https", false);
	expect(upgraded, "--authorization-mode", false);
	expect(upgraded, "192.0.2.1", false);
	expect(upgraded, "{'hostPath':{'path':'/srv/conf'},'name':'k8s-certs-2'}", true);
	expect(upgraded,
		"{'mountPath':'/var/log/audit','name':'adopted','readOnly':false}", true);
	expect(upgraded, "'env':[{'name':'HTTPS_PROXY','value':'proxy'}]", true);
}

static void running_default_beats_stale_sources(void **state)
{
	struct joiner joiner CLEANUP(joiner_done) = joiner_of(34, COMPONENT_API_SERVER);

	(void)state;
	add(&joiner, NULL, "extraArgs: {authorization-mode: AlwaysAllow}");
	add(&joiner, &first, POD("command: [x, '--authorization-mode=Node,RBAC']", ""));
	add(&joiner, &idle, POD("command: [x, --authorization-mode=AlwaysAllow]", ""));
	assert_int_equal(apply(&joiner), 0);
	assert_true(json_equal(joiner.pod, joiner.settings.standard));
	expect(joiner.settings.overruled, "'authorization-mode':'pod four'", true);
}

static void dead_control_plane_counts_only_alone(void **state)
{
	(void)state;
	for (int alone = 0; alone < 2; alone++) {
		struct joiner joiner CLEANUP(joiner_done) =
			joiner_of(34, COMPONENT_API_SERVER);

		add(&joiner, &idle,
			POD("command: [x, --token-auth-file=/old/tokens], volumeMounts: [{name: old, mountPath: /old}]",
				"{name: old, hostPath: {path: /old, type: Directory}}"));
		if (!alone)
			add(&joiner, &first, POD("command: [x]", ""));
		assert_int_equal(apply(&joiner), 0);
		expect(joiner.pod, "/old", alone);
		expect(joiner.settings.overruled, "'token-auth-file':'pod four'", !alone);
	}
}

/* The API server exits if it has both. */
static void oidc_flags_or_authentication_file(void **state)
{
	struct joiner joiner CLEANUP(joiner_done) = joiner_of(34, COMPONENT_API_SERVER);

	(void)state;
	add(&joiner, NULL, "extraArgs: {authentication-config: /in/authn}");
	add(&joiner, &first, POD("command: [x, --oidc-client-id=a]", ""));
	assert_int_equal(apply(&joiner), 0);
	expect(joiner.pod, "--oidc-client-id=a", true);
	expect(joiner.pod, "--authentication-config", false);
	add(&joiner, &second, POD("command: [x, --authentication-config=/in/authn]", ""));
	assert_int_equal(apply(&joiner), 0);
	expect(joiner.pod, "--oidc-client-id", false);
	expect(joiner.pod, "--authentication-config=/in/authn", true);
}

static void encryption_that_is_not_rolled_out(void **state)
{
	struct joiner joiner CLEANUP(joiner_done) = joiner_of(34, COMPONENT_API_SERVER);

	(void)state;
	add(&joiner, NULL, "extraArgs: {encryption-provider-config: /in/keys}");
	add(&joiner, &first, POD("command: [x]", ""));
	assert_int_equal(apply(&joiner), -E_CONFLICT);
	assert_non_null(strstr(joiner.err.text,
		"kubeadm-config has --encryption-provider-config, but the running"));
	add(&joiner, &second,
		POD("command: [x, --encryption-provider-config=/in/keys]", ""));
	assert_int_equal(apply(&joiner), 0);
}

static void host_aliases_and_a_socket_directory(void **state)
{
	struct joiner joiner CLEANUP(joiner_done) = joiner_of(34, COMPONENT_API_SERVER);

	(void)state;
	add(&joiner, &first,
		"spec: {hostAliases: [{ip: 192.0.2.9, hostnames: [sso.test]}],"
		" containers: [{volumeMounts: [{name: kms, mountPath: /kms, readOnly: true}]}],"
		" volumes: [{name: kms, hostPath: {path: /var/run/kms, type: Directory}}]}");
	assert_int_equal(apply(&joiner), 0);
	expect(joiner.pod, "'hostAliases':[{'hostnames':['sso.test'],'ip':'192.0.2.9'}]",
		true);
	expect(joiner.pod, "'path':'/var/run/kms'", true);
	assert_int_equal(json_array_size(joiner.paths), 0);
}

static void other_certificates_directory(void **state)
{
	struct joiner joiner CLEANUP(joiner_done) = joiner_of(34, COMPONENT_API_SERVER);

	(void)state;
	add(&joiner, &first,
		POD("command: [x, --client-ca-file=/etc/kubernetes/ssl/ca.crt], volumeMounts: [{name: k8s-certs, mountPath: /etc/kubernetes/ssl}]",
			"{name: k8s-certs, hostPath: {path: /etc/kubernetes/ssl}}"));
	assert_int_equal(apply(&joiner), 0);
	assert_true(json_equal(joiner.pod, joiner.settings.standard));
	assert_int_equal(json_array_size(joiner.paths), 0);
}

static void self_hosted_pod(void **state)
{
	struct joiner joiner CLEANUP(joiner_done) = joiner_of(34, COMPONENT_API_SERVER);

	(void)state;
	add(&joiner, &hosted,
		POD("command: [x, '--advertise-address=$(HOST_IP)', --permit-port-sharing=true], "
		    "args: [--oidc-client-id, new, --audit-log-compress, --oidc-ca-file=/oidc/ca], "
		    "env: [{name: HOST_IP}], volumeMounts: [{name: ca, mountPath: /oidc}]",
			"{name: ca, secret: {secretName: ca}}"));
	add(&joiner, &first, POD("command: [x, --oidc-client-id=old]", ""));
	assert_int_equal(apply(&joiner), 0);
	assert_int_equal(joiner.adopted.count, 3);
	expect(joiner.pod, "'--oidc-client-id=new','--audit-log-compress=true'", true);
	expect(joiner.pod, "secretName", false);
	expect(joiner.paths, "'from':'pod three','output':false,'path':'/oidc/ca'", true);
	add(&joiner, &hosted,
		POD("env: [{name: KEY, valueFrom: {secretKeyRef: {name: a}}}]", ""));
	assert_int_equal(apply(&joiner), -E_UNSUPPORTED);
}

static void running_control_planes_must_agree(void **state)
{
	struct joiner joiner CLEANUP(joiner_done) = joiner_of(34, COMPONENT_API_SERVER);

	(void)state;
	add(&joiner, &first, POD("command: [x, --v=2, --oidc-client-id=a]", ""));
	add(&joiner, &second, POD("command: [x, --v=4]", ""));
	add(&joiner, &idle, POD("command: [x, --oidc-client-id=b]", ""));
	assert_int_equal(apply(&joiner), 0);
	assert_string_equal(manifest_flag(joiner.pod, "oidc-client-id"), "a");
	add(&joiner, &second, POD("command: [x, --oidc-client-id=b]", ""));
	assert_int_equal(apply(&joiner), -E_CONFLICT);
	assert_non_null(strstr(joiner.err.text,
		"pod one and pod two have different values of --oidc-client-id"));
}

static void pod_ranges_are_not_allocated(void **state)
{
	struct joiner joiner CLEANUP(joiner_done) =
		joiner_of(34, COMPONENT_CONTROLLER_MANAGER);

	(void)state;
	add(&joiner, &first, POD("command: [x, --bind-address=0.0.0.0]", ""));
	assert_int_equal(apply(&joiner), 0);
	assert_string_equal(manifest_flag(joiner.pod, "allocate-node-cidrs"), "false");
	assert_string_equal(manifest_flag(joiner.pod, "bind-address"), "0.0.0.0");
}

static void flags_that_only_some_have(void **state)
{
	struct joiner joiner CLEANUP(joiner_done) = joiner_of(34, COMPONENT_API_SERVER);

	(void)state;
	add(&joiner, NULL, "extraArgs: {api-audiences: old, oidc-client-id: a}");
	assert_false(settings_is_partial(&joiner.settings, "api-audiences"));
	add(&joiner, &first,
		POD("command: [x, --v=2, --oidc-client-id=a, --audit-policy-file=/a/b]",
			""));
	add(&joiner, &second, POD("command: [x, --oidc-client-id=a]", ""));
	assert_true(settings_is_partial(&joiner.settings, "api-audiences"));
	assert_true(settings_is_partial(&joiner.settings, "audit-policy-file"));
	assert_false(settings_is_partial(&joiner.settings, "oidc-client-id"));
	assert_false(settings_is_partial(&joiner.settings, "v"));
}

static void no_anonymous_probes_and_no_devices(void **state)
{
	struct joiner joiner CLEANUP(joiner_done) = joiner_of(33, COMPONENT_API_SERVER);

	(void)state;
	add(&joiner, &first,
		POD("command: [x, --anonymous-auth=false, --secure-port=8443, --audit-log-path=/dev/stdout]",
			""));
	assert_int_equal(apply(&joiner), 0);
	expect(joiner.pod, "httpGet", false);
	expect(joiner.pod, "'tcpSocket':{'host':'192.0.2.2','port':8443}", true);
	expect(joiner.pod, "'mountPath':'/dev", false);
}

static void file_of_a_variable_is_needed_but_not_the_log(void **state)
{
	struct joiner joiner CLEANUP(joiner_done) = joiner_of(34, COMPONENT_API_SERVER);

	(void)state;
	add(&joiner, &first,
		POD("command: [x, --audit-log-path=/var/log/kube/audit], env: [{name: SSL_CERT_FILE, value: /ca}], "
		    "volumeMounts: [{name: ca, mountPath: /ca}, {name: log, mountPath: /var/log/kube/audit}]",
			"{name: ca, hostPath: {path: /srv/ca}}, {name: log, hostPath: {path: /var/log/kube/audit, type: File}}"));
	assert_int_equal(apply(&joiner), 0);
	expect(joiner.paths,
		"'by':'$SSL_CERT_FILE','from':'pod one','output':false,'path':'/srv/ca'",
		true);
	expect(joiner.paths, "'output':true,'path':'/var/log/kube'", true);
	assert_int_equal(json_array_size(joiner.paths), 2);
	expect(joiner.pod, "'path':'/var/log/kube/audit','type':'FileOrCreate'", true);
}

/* Whatever the words are, applying the result a second time changes nothing. */
static void random_words(void **state)
{
	static const char *const parts[] = {"--", "--", "-", "=", "/", ",", ":", "[", "]",
		"a", "audit-log-path", "a-file", "secure-port", "/etc", "--a-file=/"};
	unsigned int seed = 1;

	(void)state;
	for (int round = 0; round < 200; round++) {
		struct joiner joiner CLEANUP(joiner_done) =
			joiner_of(34, COMPONENT_API_SERVER);
		json_t *words = json_array(), *once CLEANUP(json_done) = NULL;
		json_t *other CLEANUP(json_done) = json_pack(
			"{s:{s:[{s:o}]}}", "spec", "containers", "command", words);
		json_t *flagz CLEANUP(json_done) = NULL;

		for (int i = 0; i < 8; i++) {
			struct buf word CLEANUP(buf_done) = BUF_INIT;

			for (int k = rand_r(&seed) % 5; k > 0; k--)
				buf_add_str(&word,
					parts[(size_t)rand_r(&seed) % ARRAY_LEN(parts)]);
			json_array_append_new(words, json_string(buf_text(&word)));
		}
		flagz = json_pack("{s:O, s:O, s:O}", "proxy-client-cert-file",
			json_array_get(words, 0), "service-account-key-file",
			json_array_get(words, 1), "audit-log-path",
			json_array_get(words, 2));
		assert_int_equal(settings_add_pod(&joiner.settings, other, &first), 0);
		assert_int_equal(settings_add_flagz(&joiner.settings, flagz, &hosted), 0);
		assert_int_equal(apply(&joiner), 0);
		once = json_deep_copy(joiner.pod);
		assert_int_equal(apply(&joiner), 0);
		assert_true(json_equal(once, joiner.pod));
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(unedited_pods_change_nothing),
		cmocka_unit_test(kubeadm_config_survives_an_upgrade),
		cmocka_unit_test(running_default_beats_stale_sources),
		cmocka_unit_test(dead_control_plane_counts_only_alone),
		cmocka_unit_test(oidc_flags_or_authentication_file),
		cmocka_unit_test(encryption_that_is_not_rolled_out),
		cmocka_unit_test(host_aliases_and_a_socket_directory),
		cmocka_unit_test(other_certificates_directory),
		cmocka_unit_test(self_hosted_pod),
		cmocka_unit_test(running_control_planes_must_agree),
		cmocka_unit_test(pod_ranges_are_not_allocated),
		cmocka_unit_test(flags_that_only_some_have),
		cmocka_unit_test(no_anonymous_probes_and_no_devices),
		cmocka_unit_test(file_of_a_variable_is_needed_but_not_the_log),
		cmocka_unit_test(random_words),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
