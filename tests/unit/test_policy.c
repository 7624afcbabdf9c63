/* SPDX-License-Identifier: MIT */
/* host/policy: its folder, its words, and what it lets pass. */
#include <errno.h>

#include "host/policy.h"
#include "temp_root.h"

static struct temp_root root;

static int setup(void **state UNUSED)
{
	temp_root_open(&root);
	return 0;
}

static int teardown(void **state UNUSED)
{
	temp_root_close(&root);
	return 0;
}

static void load(struct policy *policy)
{
	struct err err = ERR_INIT;

	if (policy_load(&root.env, policy, &err) < 0)
		fail_msg("%s", err.text);
}

static void test_missing_is_strictest(void **state UNUSED)
{
	struct policy policy CLEANUP(policy_done) = {.unsigned_http = true};

	load(&policy);
	assert_int_equal(policy.ca_pem.len, 0);
	assert_int_equal(policy.keys.count, 0);
	assert_int_equal(policy.client_pem.len, 0);
	assert_false(policy.unsigned_http);
	assert_false(policy.unsigned_injected);
}

static void test_layout(void **state UNUSED)
{
	struct policy policy CLEANUP(policy_done) = {.require_signature = false};

	temp_root_text(&root, POLICY_DIR "/ca/b.pem", "B");
	temp_root_text(&root, POLICY_DIR "/ca/a.pem", "A\n");
	temp_root_text(&root, POLICY_DIR "/ca/a.pem.orig", "no");
	temp_root_text(&root, POLICY_DIR "/keys/2.pem", "K2");
	temp_root_text(&root, POLICY_DIR "/keys/1.pem", "K1");
	temp_root_text(&root, POLICY_DIR "/keys/README", "no");
	temp_root_text(&root, POLICY_DIR "/client.pem", "C");
	temp_root_text(&root, POLICY_DIR "/policy.conf",
		"# comment\n\n  require-signature\tyes  \r\nunsigned-http yes\n"
		"unsigned-injected yes\nunsigned-http no\n"
		"role-server a  b\nos-cmdline systemd.unit\nrole-server\tc");
	load(&policy);
	assert_string_equal(buf_text(&policy.ca_pem), "A\n\nB\n");
	assert_int_equal(policy.keys.count, 2);
	assert_string_equal(policy.keys.items[0], "K1");
	assert_string_equal(policy.keys.items[1], "K2");
	assert_string_equal(buf_text(&policy.client_pem), "C");
	assert_true(policy.require_signature);
	assert_true(policy.unsigned_injected);
	assert_false(policy.unsigned_http); /* the last line of a word counts */
	assert_int_equal(policy.role_servers.count, 3); /* or all do */
	assert_string_equal(policy.role_servers.items[2], "c");
	assert_int_equal(policy.os_cmdline.count, 1);
}

static void test_mistakes_name_their_line(void **state UNUSED)
{
	static const struct {
		const char *conf, *why;
	} cases[] = {
		{"unsigned-htpp yes\n", "line 1: unknown word 'unsigned-htpp'"},
		{"# a\n\nunsigned-http true\n", "line 3: 'unsigned-http' is 'true'"},
		{"unsigned-http\n", "line 1: 'unsigned-http' is ''"},
		{"unsigned-http yes no\n", "line 1: 'unsigned-http' is 'no'"},
		{"require-signature yes\nREQUIRE-SIGNATURE no", "line 2: unknown word"},
		{"unsigned-http=yes", "line 1: unknown word 'unsigned-http=yes'"},
		{"role-server \n", "line 1: 'role-server' is ''; must be host"},
	};

	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		struct policy policy CLEANUP(policy_done) = {.require_signature = false};
		struct err err = ERR_INIT;

		temp_root_text(&root, POLICY_DIR "/policy.conf", cases[i].conf);
		assert_int_equal(policy_load(&root.env, &policy, &err), -E_FORMAT);
		assert_non_null(strstr(err.text, "/promenade/policy: policy.conf"));
		if (!strstr(err.text, cases[i].why))
			fail_msg("'%s' does not say '%s'", err.text, cases[i].why);
	}
}

/* A part that cannot be read is never taken for one that is not there. */
static void test_unreadable_is_an_error(void **state UNUSED)
{
	static const char *const folders[] = {
		POLICY_DIR "/policy.conf/x", POLICY_DIR "/ca/a.pem/x"};

	for (size_t i = 0; i < ARRAY_LEN(folders); i++) {
		struct policy policy CLEANUP(policy_done) = {.require_signature = false};
		struct err err = ERR_INIT;

		temp_root_text(&root, folders[i], "a folder where a file must be");
		assert_int_equal(policy_load(&root.env, &policy, &err), -EISDIR);
		temp_root_shell(&root, "rm -r promenade");
	}
}

/* Every origin under every policy, unsigned; a signed one always passes. */
static void test_allows(void **state UNUSED)
{
	for (unsigned int bits = 0; bits < 8; bits++) {
		const struct policy policy = {.require_signature = bits & 1,
			.unsigned_http = bits & 2,
			.unsigned_injected = bits & 4};
		const int required = bits & 1 ? -E_TRUST : 0;
		const int expected[] = {
			[POLICY_ORIGIN_HTTPS] = required,
			[POLICY_ORIGIN_HTTP] = bits & 2 ? required : -E_TRUST,
			[POLICY_ORIGIN_INJECTED] = bits & 4 ? required : -E_TRUST,
			[POLICY_ORIGIN_LOCAL] = 0,
		};

		for (unsigned int i = 0; i < ARRAY_LEN(expected); i++) {
			struct err err = ERR_INIT;

			assert_int_equal(policy_allows(&policy, (enum policy_origin)i,
						 "prov", false, &err),
				expected[i]);
			assert_int_equal(err.code, expected[i]);
			assert_int_equal(policy_allows(&policy, (enum policy_origin)i,
						 "prov", true, NULL),
				0);
		}
	}
}

/* The advice to sign a role would not help where no key could check it. */
static void test_asks_for_the_key_first(void **state UNUSED)
{
	struct policy policy CLEANUP(policy_done) = {.require_signature = true};
	struct err err = ERR_INIT;

	assert_int_equal(
		policy_allows(&policy, POLICY_ORIGIN_HTTPS, "a", false, &err), -E_TRUST);
	assert_non_null(strstr(err.text, "put the public key into its folder keys"));
	strlist_add(&policy.keys, "a key");
	assert_int_equal(
		policy_allows(&policy, POLICY_ORIGIN_HTTPS, "a", false, &err), -E_TRUST);
	assert_non_null(strstr(err.text, "put ROLE.sig beside the role"));
}

/* Hosts as libcurl reads them from URLs; "" is that of an URL without one. */
static void test_names_servers_exactly(void **state UNUSED)
{
	static const char *const named[] = {"prov.example", "PROV.example",
		"prov.example.", "192.0.2.1", "[2001:db8::1]", "[2001:DB8:0:0::1]",
		"2001:db8::2", "xn--bcher-kva.example"};
	static const char *const others[] = {"", ".", "example", "x.prov.example",
		"prov.example.evil", "prov.example..", "192.0.2.10", "192.0.2.9",
		"[2001:db8::10]", "[::ffff:192.0.2.1]", "node-9.example"};
	struct policy policy CLEANUP(policy_done) = {.require_signature = false};
	struct err err = ERR_INIT;

	assert_true(policy_names_server(&policy, "any"));
	temp_root_text(&root, POLICY_DIR "/policy.conf",
		"role-server Prov.Example 192.0.2.1\nrole-server 2001:db8::1 [2001:db8::2]\n"
		"role-server xn--bcher-kva.example.");
	load(&policy);
	for (size_t i = 0; i < ARRAY_LEN(named); i++)
		if (!policy_names_server(&policy, named[i]))
			fail_msg("'%s' is not taken for one", named[i]);
	for (size_t i = 0; i < ARRAY_LEN(others); i++)
		if (policy_names_server(&policy, others[i]))
			fail_msg("'%s' is taken for one", others[i]);
	assert_int_equal(
		policy_allows(&policy, POLICY_ORIGIN_HTTPS, "node-9", false, &err),
		-E_TRUST);
	assert_non_null(strstr(err.text, "only from 'Prov.Example' and others"));
	assert_non_null(strstr(err.text, "the line 'role-server node-9' to policy.conf"));
	assert_int_equal(
		policy_allows(&policy, POLICY_ORIGIN_HTTPS, "node-9", true, &err), 0);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
	const struct CMUnitTest tests[] = {
		TEST(test_missing_is_strictest),
		TEST(test_layout),
		TEST(test_mistakes_name_their_line),
		TEST(test_unreadable_is_an_error),
		TEST(test_allows),
		TEST(test_asks_for_the_key_first),
		TEST(test_names_servers_exactly),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
