/* SPDX-License-Identifier: MIT */
/* kube/etcd/at_rest, with values that OpenSSL has encrypted. tests/cluster/test_join_settings.py has
 * secretbox values from a real API server. */
#include "temp_root.h"

#include "member/data/at_rest.h"
#include "crypto/base64.h"

#define KEY_32 "AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8="
#define KEY_16 "AAECAwQFBgcICQoLDA0ODw=="
#define OTHER_KEY "Hx4dHBsaGRgXFhUUExIREA8ODQwLCgkIBwYFBAMCAQA="

static void only_the_right_key_fits(void **state UNUSED)
{
	static const struct {
		const char *provider, *secret, *value;
	} cases[] = {
		{"aescbc", KEY_32,
			"ZGVmZ2hpamtsbW5vcHFyc87LNYYCLmSHSI8LMThlkg2xbFvZofVNoRD90uXrTXpw"},
		{"aescbc", KEY_16,
			"ZGVmZ2hpamtsbW5vcHFyczsvE6FP+YjHIMTGp7zOVf2pCIIBPETbKNRkdRy7AG2D"},
		{"aesgcm", KEY_32,
			"MjM0NTY3ODk6Ozw9vXmOsKxq5JEeboXoedfdmUnFKqP0gCLOjYwT42Wmj5Q13pVKHw=="},
		{"aesgcm", KEY_16,
			"MjM0NTY3ODk6Ozw92gZ8yrb+SGhfPYMMm2J/CqV3arhhliCN1mPIxF2JIgrDuA=="},
	};

	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		struct buf value CLEANUP(buf_done) = BUF_INIT;
		const char *provider = cases[i].provider;

		assert_int_equal(
			base64_decode(cases[i].value, strlen(cases[i].value), &value), 0);
		assert_true(at_rest_key_fits(
			provider, cases[i].secret, value.bytes, value.len));
		assert_false(
			at_rest_key_fits(provider, OTHER_KEY, value.bytes, value.len));
		assert_false(
			at_rest_key_fits(provider, "c2hvcnQ=", value.bytes, value.len));
		/* These cannot be judged. */
		assert_true(at_rest_key_fits(provider, OTHER_KEY, value.bytes, 27));
		assert_true(at_rest_key_fits("kms", OTHER_KEY, value.bytes, value.len));
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(only_the_right_key_fits)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
