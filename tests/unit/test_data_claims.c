/* SPDX-License-Identifier: MIT */
/* The record of the data disks, with lines that are damaged or come from a later release. */
#include "unit/temp_root.h"

#include "record/record.h"
#include "steps/install/data_parts.h"

#define OTHER "0123456789abcdef"

static const struct fact_disk disk = {
	.path = "/dev/sdb", .serial = "S1", .by_path = "pci-0000:00:17.0-ata-2"};

static int open_root(void **state)
{
	static struct temp_root root;

	temp_root_open(&root);
	*state = &root;
	return env_set_target(&root.env, root.path, NULL);
}

static int close_root(void **state)
{
	temp_root_close(*state);
	return 0;
}

/* Stores a claim on another disk in a record with these bytes. Returns the new record. */
static struct buf rewrite(struct temp_root *root, const char *bytes, size_t len)
{
	const struct data_claim claim = {"used", "ffffffffffffffff", "-", "1", "/new"};
	struct data_claims claims CLEANUP(data_claims_done) = {.items = NULL};
	struct buf text = BUF_INIT;

	temp_root_put(root, &RECORD_DISKS[1], bytes, len);
	assert_int_equal(data_claims_read(&root->env, &claims, NULL), 0);
	assert_int_equal(data_claims_put(&root->env, &claims, &claim, NULL), 0);
	assert_int_equal(env_read(&root->env, RECORD_DISKS, &text, NULL), 0);
	return text;
}

static bool is_protected(struct temp_root *root)
{
	struct data_claims claims CLEANUP(data_claims_done) = {.items = NULL};

	assert_int_equal(data_claims_read(&root->env, &claims, NULL), 0);
	return data_claims_find(&claims, &disk) ||
	       data_claims_check_unparsed(&claims, &disk, NULL) == -E_INSTALL;
}

static void unparsed_lines_survive_and_protect(void **state)
{
	const struct data_claim own = data_claim_of(&disk, "", "", "");
	const struct {
		struct str_path line;
		bool protects;
	} cases[] = {
		{str_path("raw %s", own.disk), true},
		{str_path("raw %.5s", own.disk), true},
		{str_path("encrypted %s - 1 /srv", own.disk), true},
		{str_path("used %s - 1 /srv key=2", own.disk), true},
		{str_path("raw " OTHER " %s", disk.by_path), true},
		{str_path("raw " OTHER " - - -raw %s - - -", own.disk), true},
		{str_path("used %s - 1 /%0300d", own.disk, 0), true},
		{str_path("names no disk"), true},
		{str_path("encrypted " OTHER " - 1 /srv"), false},
		{str_path("# five words of comment"), false},
	};

	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		const char *line = cases[i].line.text;
		struct buf text CLEANUP(buf_done) = rewrite(*state, line, strlen(line));

		assert_string_equal(buf_text(&text),
			PATH("used ffffffffffffffff - 1 /new\n%s\n", line));
		assert_int_equal(is_protected(*state), cases[i].protects);
	}
}

static void blank_lines_claim_nothing(void **state)
{
	static const char lines[] = "\n \r\nraw " OTHER " - - -\r\n\n";
	struct buf text CLEANUP(buf_done) = rewrite(*state, lines, strlen(lines));

	assert_string_equal(
		buf_text(&text), "raw " OTHER " - - -\nused ffffffffffffffff - 1 /new\n");
	assert_false(is_protected(*state));
}

/* A claim has both the hash and the bay, so no single wrong byte hides its disk, or the line after it. */
static void damage_never_frees_a_disk(void **state)
{
	static const char damage[] = {'\0', '\n', ' ', 'x', '0', '\377'};
	const struct data_claim own = data_claim_of(&disk, "", "", "");
	const struct str_path whole =
		str_path("raw %s %s - -\nraw " OTHER " - - -\n", own.disk, own.bay);

	for (size_t at = 0; whole.text[at] != '\n'; at++)
		for (size_t i = 0; i < sizeof(damage); i++) {
			struct str_path damaged = whole;
			struct buf text CLEANUP(buf_done) = BUF_INIT;

			damaged.text[at] = damage[i];
			text = rewrite(*state, damaged.text, strlen(whole.text));
			assert_non_null(strstr(buf_text(&text), "raw " OTHER " - - -\n"));
			assert_true(is_protected(*state));
		}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(unparsed_lines_survive_and_protect),
		cmocka_unit_test(blank_lines_claim_nothing),
		cmocka_unit_test(damage_never_frees_a_disk)};

	return cmocka_run_group_tests(tests, open_root, close_root);
}
