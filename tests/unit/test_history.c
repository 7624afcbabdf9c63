/* SPDX-License-Identifier: MIT */
/* record/history.c: the text that a member fetches from its boot server. */
#include "unit/temp_root.h"

#include "record/history.h"

#define ROUNDS 5000U

static uint64_t next_random(uint64_t *seed)
{
	*seed = *seed * 6364136223846793005U + 1442695040888963407U;
	return *seed >> 33;
}

static void includes_its_base_and_its_revisions(void **state UNUSED)
{
	struct history history CLEANUP(history_done) = {.base = 0};

	assert_int_equal(
		history_parse(
			BUF_OF("later=key\nbase=10\nrevision=20\nrevision=30"), &history),
		0);
	assert_int_equal(history.head, 30);
	assert_false(history.is_outdated || history.expects_marker);
	for (uint64_t revision = 0; revision < 40; revision++)
		assert_int_equal(history_includes(&history, revision),
			revision <= 10 || revision == 20 || revision == 30);
}

static void a_web_page_is_no_history(void **state UNUSED)
{
	struct history history CLEANUP(history_done) = {.base = 0};

	assert_int_equal(
		history_parse(
			BUF_OF("<html>base=1</html>\nrevision=99999999999999999999\n"),
			&history),
		0);
	assert_int_equal(history.head, 0);
}

static void any_text_survives_a_rewrite(void **state UNUSED)
{
	static const char *const pieces[] = {
		"base=", "revision=", "outdated=", "unverified=", "\n", "\n", "1", "27",
		"9223372036854775807", "-", " ", "\r"};
	uint64_t seed = 1;

	for (unsigned int round = 0; round < ROUNDS; round++) {
		struct history first CLEANUP(history_done) = {.base = 0},
				     second CLEANUP(history_done) = {.base = 0};
		struct buf text CLEANUP(buf_done) = BUF_INIT,
				rewritten CLEANUP(buf_done) = BUF_INIT;

		for (uint64_t count = next_random(&seed) % 24; count > 0; count--)
			buf_add_str(
				&text, pieces[next_random(&seed) % ARRAY_LEN(pieces)]);
		assert_int_equal(history_parse(&text, &first), 0);
		history_format(&first, &rewritten);
		assert_int_equal(history_parse(&rewritten, &second), 0);
		assert_int_equal(second.head, first.head);
		assert_int_equal(second.cluster, first.cluster);
		assert_int_equal(second.is_outdated, first.is_outdated);
		assert_int_equal(second.expects_marker, first.expects_marker);
		assert_true(history_includes(&second, first.head));
		assert_false(history_includes(&second, first.head + 1));
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(includes_its_base_and_its_revisions),
		cmocka_unit_test(a_web_page_is_no_history),
		cmocka_unit_test(any_text_survives_a_rewrite)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
