/* SPDX-License-Identifier: MIT */
/* The pure parts of an upgrade: its rules, and the merge of three. tests/cluster/test_upgrade.py has the rest. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "formats/json.h"
#include "role/yaml.h"
#include "kube/etcd/etcd_files.h"
#include "member/upgrade/drain_parts.h"
#include "member/upgrade/merge.h"
#include "member/upgrade/rules.h"
#include "member/upgrade/upgrade.h"

#define WORKER(from_, to_, oldest, newest)                                               \
	.from = from_, .to = to_, .api = {oldest, newest}
#define CONTROL(...) .control_plane = true, WORKER(__VA_ARGS__)
/* Versions as 5024 for 3.5.24. */
#define ETCD(from, to, oldest, cluster)                                                  \
	CONTROL(36, 36, 0, 0), .etcd_from = from, .etcd_to = to, .etcd = {oldest, from}, \
			       .etcd_cluster = cluster

static void test_rules(void **state UNUSED)
{
	static const struct {
		struct rules_facts facts;
		const char *words; /* NULL: allowed */
	} rows[] = {
		{{WORKER(34, 37, 37, 37)}, NULL},
		{{WORKER(36, 37, 36, 37)}, "the cluster is on 1.36"},
		{{WORKER(0, 38, 37, 37)}, "the cluster is on 1.37"},
		{{WORKER(37, 34, 37, 37)}, NULL},
		{{WORKER(37, 34, 37, 38)}, "too old for an API server of 1.38"},
		{{WORKER(25, 24, 27, 27)}, "too old"},
		{{WORKER(32, 33, 37, 37)}, NULL}, /* better than before */
		{{CONTROL(36, 37, 0, 0)}, NULL},
		{{CONTROL(36, 37, 36, 37)}, NULL},
		{{CONTROL(36, 38, 37, 37)}, "all control planes to 1.37 first"},
		{{CONTROL(37, 38, 36, 37)}, "still on 1.36"},
		{{CONTROL(37, 36, 36, 37)}, NULL},
		{{CONTROL(37, 36, 37, 37)}, "downgraded only"},
		{{CONTROL(37, 36, 0, 0)}, "downgraded only"},
		{{CONTROL(37, 35, 35, 35)}, "downgraded only"},
		{{CONTROL(36, 37, 36, 36), .kubelets = {34, 36}}, NULL},
		{{CONTROL(36, 37, 36, 36), .kubelets = {33, 36}}, "a kubelet of 1.33"},
		{{CONTROL(36, 36, 36, 36), .kubelets = {30, 36}}, NULL},
		{{ETCD(4013, 5024, 4013, 4)}, NULL},
		{{ETCD(5016, 5024, 5016, 5)}, NULL},
		{{ETCD(5024, 6005, 5016, 5)}, "a member on etcd 3.5.16"},
		{{ETCD(5024, 6005, 5024, 5)}, NULL},
		{{ETCD(5024, 7000, 5024, 5)}, "an etcd of 3.6 in"},
		{{ETCD(6008, 7003, 5024, 5)}, "not all members of etcd are on 3.6"},
		{{ETCD(6008, 7003, 6008, 5)}, "not all members of etcd are on 3.6"},
		{{ETCD(6008, 7003, 6008, 6), .etcd_reads_v2 = true}, "10,000 writes"},
		{{ETCD(6008, 7003, 6008, 6)}, NULL},
		{{ETCD(7003, 6008, 6008, 6)}, NULL},
		{{ETCD(7003, 6008, 7003, 7)}, "cannot open the data of 3.7"},
	};

	for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
		struct err err = ERR_INIT;
		int rc = rules_judge(&rows[i].facts, &err);

		if (rows[i].words ? !strstr(err.text, rows[i].words) : rc != 0)
			fail_msg("row %zu: '%s'", i, err.text);
	}
}

static json_t *parse(const char *text)
{
	json_t *value = NULL;

	assert_int_equal(yaml_read(text, strlen(text), "row", &value, NULL), 0);
	return value;
}

static void test_merge(void **state UNUSED)
{
	/* before, after, found, result */
	static const char *const rows[][4] = {
		{"a: 1", "a: 2", "a: 1", "a: 2"},
		{"a: 1", "a: 2", "a: 3", "a: 3"},
		{"a: 1", "a: 1", "b: 1", "b: 1"},
		{"{a: 1, b: 1}", "{a: 1, c: 1}", "{a: 1, b: 2, d: 1}",
			"{a: 1, c: 1, d: 1}"},
		{"image: a", "image: b", "image: own", "image: b"},
		{"c: [x, a=1, d]", "c: [x, b=1, d]", "c: [x, a=1, d, e]",
			"c: [x, b=1, d, e]"},
		{"c: [x, a=1]", "c: [x, a=1]", "c: [x, a=2, a=3]", "c: [x, a=2, a=3]"},
		{"c: [x, z]", "c: [x, y, z]", "c: [x, y, z]", "c: [x, y, z]"},
		{"v: [{name: a, p: 1}, {name: b}]", "v: [{name: a, p: 2}]",
			"v: [{name: own}, {name: a, p: 1, q: 1}, {name: b}]",
			"v: [{name: own}, {name: a, p: 2, q: 1}]"},
		{"p: {port: 2381}", "p: {port: probe}", "p: {port: 2381, s: 9}",
			"p: {port: probe, s: 9}"},
		{"a: {b: 1}", "a: {b: 2}", "a: text", "a: text"},
	};

	for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
		json_t *before CLEANUP(json_done) = parse(rows[i][0]);
		json_t *after CLEANUP(json_done) = parse(rows[i][1]);
		json_t *found CLEANUP(json_done) = parse(rows[i][2]);
		json_t *wanted CLEANUP(json_done) = parse(rows[i][3]);
		json_t *once CLEANUP(json_done) = merge_upgrade(before, after, found);
		json_t *twice CLEANUP(json_done) = merge_upgrade(before, after, once);

		if (!json_equal(once, wanted) || !json_equal(twice, wanted))
			fail_msg("row %zu: %s", i, json_dumps(once, 0));
	}
}

static void test_version_of_etcd(void **state UNUSED)
{
	assert_int_equal(etcd_version_of("3.6.17"), 6017);
	assert_int_equal(etcd_version_of("host:5000/etcd:v3.7.3-0@sha256:00"), 7003);
	assert_int_equal(etcd_version_of("host:5000/etcd"), 0);
	assert_int_equal(etcd_version_of("etcd@sha256:3"), 0);
	assert_int_equal(etcd_version_of("etcd:3.-1.2"), 0);
}

/* A server renews a signed role by itself, which must not have a failed upgrade tried again. */
static void test_digest(void **state UNUSED)
{
	static const char *const texts[] = {"name: a\nserial: 1\nnotAfter: x\n",
		"serial: 2\nname: a\n", "name: b\nserial: 1\nnotAfter: x\n"};
	char hex[3][65];

	for (size_t i = 0; i < ARRAY_LEN(texts); i++)
		assert_int_equal(
			upgrade_digest(texts[i], strlen(texts[i]), hex[i], NULL), 0);
	assert_string_equal(hex[0], hex[1]);
	assert_string_not_equal(hex[0], hex[2]);
}

static void test_pre_stop_hooks(void **state UNUSED)
{
	static const struct {
		const char *runtime, *hook, *command;
	} rows[] = {
		{"containerd", "{exec: {command: [sh, -c, \"echo '$(id)'\", \"\"]}}",
			"ctr --namespace k8s.io tasks exec --exec-id pre-stop 'abc' 'sh' '-c' 'echo '\\''$(id)'\\''' ''"},
		{"docker", "{exec: {command: [quit]}}", "docker exec 'abc' 'quit'"},
		{"cri-o", "{exec: {command: [quit]}}", "crictl exec 'abc' 'quit'"},
		{"containerd", "{sleep: {seconds: 5}}", "sleep 5"},
		{"containerd", "{httpGet: {port: admin, path: quit, scheme: HTTPS}}",
			"curl --disable --insecure --globoff --noproxy '*' --location --max-redirs 10 --connect-to '::[fd00::5]:' 'https://[fd00::5]:9000/quit'"},
		{"containerd",
			"{httpGet: {host: 10.0.0.1, port: 80, path: \"/' a?b=%20\", httpHeaders: [{name: A, value: b}, {name: \"@file\"}]}}",
			"curl --disable --insecure --globoff --noproxy '*' --location --max-redirs 10 --connect-to '::10.0.0.1:' --header 'A: b' 'http://10.0.0.1:80/%27%20a?b=%20'"},
		{"containerd", "{tcpSocket: {port: 80}}", ""},
	};

	for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
		json_t *pod CLEANUP(json_done) = parse(PATH(
			"{status: {podIP: \"fd00::5\"}, spec: {containers: [{name: app}], initContainers: [{name: proxy, ports: [{name: admin, containerPort: 9000}], lifecycle: {preStop: %s}}]}}",
			rows[i].hook));
		json_t *status CLEANUP(json_done) = parse(PATH(
			"{name: proxy, containerID: \"%s://abc\", state: {running: {}}}",
			rows[i].runtime));
		struct buf command CLEANUP(buf_done) = BUF_INIT;

		drain_format_hook(pod, status, &command);
		assert_string_equal(buf_text(&command), rows[i].command);
		buf_done(&command);
		assert_int_equal(json_object_del(status, "state"), 0);
		drain_format_hook(pod, status, &command);
		assert_int_equal(command.len, 0);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_rules),
		cmocka_unit_test(test_merge),
		cmocka_unit_test(test_version_of_etcd),
		cmocka_unit_test(test_digest),
		cmocka_unit_test(test_pre_stop_hooks),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
