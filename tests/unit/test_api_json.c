/* SPDX-License-Identifier: MIT */
/* kube/api/api_status: a NUL in the API server's JSON is read, shortens nothing, and is sent back
 * as it came. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <stdlib.h>
#include <string.h>

#include "formats/json.h"
#include "kube/api/api_status.h"

static void test_nul_shortens_no_name_and_no_key(void **state UNUSED)
{
	struct buf body CLEANUP(buf_done) = BUF_INIT;
	json_t *json CLEANUP(json_done) = NULL;
	struct err err = ERR_INIT;

	buf_add_str(&body,
		"{\"kind\":\"Pod\",\"apiVersion\":\"v1\",\"name\":\"web\\u0000x\","
		"\"name\\u0000\":\"other\",\"literal\":\"\\\\u0000\"}");
	assert_int_equal(api_json_parse("GET", &body, &json, &err), 0);
	assert_true(str_has_prefix(json_text_at(json, "name"), "web"));
	assert_true(str_has_suffix(json_text_at(json, "name"), "x"));
	assert_string_equal(json_text_at(json, "literal"), "\\u0000");
}

static void test_refusal_with_nul_keeps_its_reason(void **state UNUSED)
{
	struct buf body CLEANUP(buf_done) = BUF_INIT;
	struct err err = ERR_INIT;

	buf_add_str(&body,
		"{\"reason\":\"AlreadyExists\",\"message\":\"a\\u0000 is taken\"}");
	assert_int_equal(api_status_error("POST", 409, &body, &err), -E_EXISTS);
	assert_non_null(strstr(err.text, " is taken"));
}

static void test_keys_that_collide_after_replacement(void **state UNUSED)
{
	static const char *const texts[] = {
		"{\"\\u0000\":1,\"\xef\xb7\x90\xef\xb7\x91\":2}",
		"{\"\\ufffd\":1,\"\\ufffd\":2}"};

	for (size_t i = 0; i < ARRAY_LEN(texts); i++) {
		struct buf body CLEANUP(buf_done) = BUF_INIT;
		json_t *json CLEANUP(json_done) = NULL;

		buf_add_str(&body, texts[i]);
		json = api_json_load(&body, NULL);
		assert_int_equal(json_object_size(json), 1);
	}
}

static void test_any_string_survives_a_round_trip(void **state UNUSED)
{
	static const char *const parts[] = {"\\u0000", "\\\\", "u0000", "\\\"", "\\n",
		"\\u0001", "0", "\xef\xb7\x90"};
	unsigned int seed = 1;

	for (int round = 0; round < 2000; round++) {
		struct buf body CLEANUP(buf_done) = BUF_INIT;
		json_t *json CLEANUP(json_done) = NULL;
		char *again CLEANUP(str_free) = NULL;

		for (int string = 0; string < 2; string++) {
			buf_add_str(&body, string ? "\":\"" : "{\"");
			for (int i = rand_r(&seed) % 8; i > 0; i--)
				buf_add_str(&body,
					parts[(size_t)rand_r(&seed) % ARRAY_LEN(parts)]);
		}
		buf_add_str(&body, "\"}");
		json = api_json_load(&body, NULL);
		assert_non_null(json);
		again = api_json_dump(json);
		assert_string_equal(again, body.bytes);
		json_done(&json);
		body.bytes[body.len = (size_t)rand_r(&seed) % body.len] = '\0';
		assert_null(api_json_load(&body, NULL));
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_nul_shortens_no_name_and_no_key),
		cmocka_unit_test(test_refusal_with_nul_keeps_its_reason),
		cmocka_unit_test(test_keys_that_collide_after_replacement),
		cmocka_unit_test(test_any_string_survives_a_round_trip),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
