/* SPDX-License-Identifier: MIT */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>

#include <cmocka.h>

#include "base/str.h"
#include "kube/images/image_name.h"

static void test_usual_forms(void **state)
{
	static const char *const names[][2] = {
		{"pause", "docker.io/library/pause:latest"},
		{"pause:3.1", "docker.io/library/pause:3.1"},
		{"index.docker.io/pause:1", "docker.io/library/pause:1"},
		{"team/dns:v1.2", "docker.io/team/dns:v1.2"},
		{"localhost/dns", "localhost/dns:latest"},
		{"mirror:5000/a/dns", "mirror:5000/a/dns:latest"},
		{"a.example/etcd:3.6@sha256:ab", "a.example/etcd@sha256:ab"},
	};
	char name[IMAGE_NAME_SIZE];

	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(names); i++)
		assert_string_equal(image_name_normalize(names[i][0], name), names[i][1]);
}

static void test_normalizing_twice_changes_nothing(void **state)
{
	static const char *const parts[] = {
		"a", ".", "/", ":", "@", "docker.io/", "localhost"};
	char once[IMAGE_NAME_SIZE], twice[IMAGE_NAME_SIZE];
	unsigned int seed = 1;

	(void)state;
	for (int round = 0; round < 20000; round++) {
		struct buf text CLEANUP(buf_done) = BUF_INIT;

		for (int i = 0; i < round % 12; i++)
			buf_add_str(
				&text, parts[(size_t)rand_r(&seed) % ARRAY_LEN(parts)]);
		(void)image_name_normalize(buf_text(&text), once);
		assert_string_equal(image_name_normalize(once, twice), once);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(test_usual_forms),
		cmocka_unit_test(test_normalizing_twice_changes_nothing)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
