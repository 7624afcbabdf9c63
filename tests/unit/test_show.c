/* SPDX-License-Identifier: MIT */
/* str_show(), through which every message goes. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "base/err.h"
#include "base/str.h"

struct row {
	const char *text, *shown; /* shown NULL: as it is */
};

static void check(const struct row *rows, size_t count)
{
	for (size_t i = 0; i < count; i++) {
		const char *expected = rows[i].shown ? rows[i].shown : rows[i].text;
		char shown[256], again[256];
		struct buf buf CLEANUP(buf_done) = BUF_INIT;

		assert_true(str_show(shown, sizeof(shown), rows[i].text));
		assert_string_equal(shown, expected);
		assert_true(str_show(again, sizeof(again), shown));
		assert_string_equal(again, expected);
		assert_int_equal(buf_add_shown(&buf, rows[i].text), 0);
		assert_string_equal(buf_text(&buf), expected);
	}
}

static void test_no_character_is_obeyed(void **state UNUSED)
{
	static const struct row rows[] = {
		{"run 'promenade status'; is \"a\\b\" there? 5 % {uuid} \\x1b", NULL},
		{"Gr\xc3\xb6\xc3\x9f"
		 "e \xe2\x88\x95 \xf0\x9f\x98\x80",
			NULL},
		{"a\nb\r\tc\x7f", "a\\x0ab\\x0d\\x09c\\x7f"},
		{"\x1b[2J\x1b]0;title\x07", "\\x1b[2J\\x1b]0;title\\x07"},
		{"\x9b"
		 "2J \xc2\x9b"
		 "2J \xc2\x85",
			"\\x9b2J \\xc2\\x9b2J \\xc2\\x85"},
		{"a\xe2\x80\xaetxt.exe", "a\\xe2\\x80\\xaetxt.exe"},
		{"\xe2\x80\xa8\xe2\x80\xa9\xe2\x81\xa6\xe2\x81\xa9",
			"\\xe2\\x80\\xa8\\xe2\\x80\\xa9\\xe2\\x81\\xa6\\xe2\\x81\\xa9"},
		{"\xe2\x80\x8e\xe2\x80\x8f\xd8\x9c",
			"\\xe2\\x80\\x8e\\xe2\\x80\\x8f\\xd8\\x9c"},
		/* No UTF-8: overlong, a surrogate, too big, cut, out of place. */
		{"\xc0\x9b \xe0\x82\x9b", "\\xc0\\x9b \\xe0\\x82\\x9b"},
		{"\xed\xa0\x80 \xf4\x90\x80\x80", "\\xed\\xa0\\x80 \\xf4\\x90\\x80\\x80"},
		{"\xe2\x88 \x95 \xff", "\\xe2\\x88 \\x95 \\xff"},
		{"\xe2\x88", "\\xe2\\x88"},
	};

	check(rows, ARRAY_LEN(rows));
}

static void test_no_secret_of_a_url(void **state UNUSED)
{
	static const struct row rows[] = {
		{"https://host:8443/path: is it there? #1 of 2; no?", NULL},
		{"etcd-1=https://10.0.0.1:2380,etcd-2=https://[fd00::2]:2380", NULL},
		{"pause:3.9@sha256:12 https://host/a@b node.md#watchdog a?b C:\\x", NULL},
		{"me:secret@host;pause@sha256:12", "...@sha256:12"},
		{"root@host:/x /srv/Gr??e/x 52:54:00:01:02:03 /srv/#recycle/x;y unix:///run/x",
			NULL},
		{"'https://host/p?token=KEY&mac=52:54': HTTP status 404",
			"'https://host/p?...': HTTP status 404"},
		{"(HTTPS://u:KEY@host/?t=KEY), \"udp://[fd00::2]:5/#KEY\"",
			"(HTTPS://...@host/?...), \"udp://[fd00::2]:5/#...\""},
		{"https://h/a;t=KEY?x https://h/?a='KEY',(KEY)&b=KEY#KEY x",
			"https://h/a;... https://h/?... x"},
		{"ftp://user:KEY@host/,https://K@E:Y@host?KEY",
			"ftp://...@host/,https://...@host?..."},
		{"http:\\\\u:KEY@h\\?KEY http:/u:KEY@h //KEY@h/ https:\\/\\/KEY@h\\/?KEY",
			"http:\\\\...@h\\?... http:/...@h //...@h/ https:\\/\\/...@h\\/?..."},
		{"get?u=x https%3A%2f%2Fu%3AKEY%40h%2F%3Ft%3DKEY https://h/%3FKEY",
			"get?... https%3A%2f%2F...%40h%2F%3F... https://h/%3F..."},
		{"u:KEY@h/x?KEY role=u:KEY@h", "...@h/x?... ...@h"},
		{"https://h/?t=KE\nY\xffY\x80 x", "https://h/?... x"},
		{"Location: /x?t=KEY x?t=KEY ?t=KEY x;t=KEY",
			"Location: /x?... x?... ?... x;..."},
		{"100% ?f %3 % %25 %253", NULL},
		{"https%253A%252F%252Fu%253AKEY%2540h https://h/x%25253FKEY",
			"https%253A%252F%252F...%2540h https://h/x%25253F..."},
		{"u%3AKEY@h :KEY@h u:KEY@sha.example {\"a\":\"u:KEY@h\"}",
			"...@h ...@h ...@sha.example ...@h\"}"},
		{"{\"mail\":\"root@host\",\"url\":\"https://host/a\"} a/b:1@sha512:12",
			NULL},
	};

	check(rows, ARRAY_LEN(rows));
}

/* A URL that somebody has written wrongly is refused, and its secret is one all the same. */
static void test_no_secret_of_what_is_meant_as_a_url(void **state UNUSED)
{
	static const struct row rows[] = {
		{"https://u:KEY KEY@host/p", "https://...@host/p"},
		{"https://host/a b?t=KEY KEY", "https://host/a b?..."},
		{"host/a?KEY", "host/a?..."},
		{"https://host:8443/a-b", "https://host:8443/a-b"},
	};

	for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
		char shown[256];

		assert_true(str_show_url(shown, sizeof(shown), rows[i].text));
		assert_string_equal(shown, rows[i].shown);
	}
}

static void test_a_cut_leaves_whole_characters(void **state UNUSED)
{
	char shown[12];

	assert_false(str_show(shown, sizeof(shown), "0123456789\xc3\xb6"));
	assert_string_equal(shown, "0123456789");
	assert_false(str_show(shown, sizeof(shown), "01234567\x1b[m"));
	assert_string_equal(shown, "01234567");
	assert_false(str_show(shown, sizeof(shown), "a://user:KEY@host"));
	assert_string_equal(shown, "a://...@hos");
}

static void test_every_message_is_shown_so(void **state UNUSED)
{
	struct err err = ERR_INIT;
	char url[2000];

	memset(url, 'a', sizeof(url));
	memcpy(url, "https://user:KEY", 16);
	(void)str_copy(url + sizeof(url) - 8, 8, "@host\n");
	(void)err_set(&err, E_HTTP, "'%s': \x9b", url);
	assert_string_equal(err.text, "'https://...@host\\x0a': \\x9b");
	(void)err_wrap(&err, "a\nb");
	assert_string_equal(err.text, "a\\x0ab: 'https://...@host\\x0a': \\x9b");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_no_character_is_obeyed),
		cmocka_unit_test(test_no_secret_of_a_url),
		cmocka_unit_test(test_no_secret_of_what_is_meant_as_a_url),
		cmocka_unit_test(test_a_cut_leaves_whole_characters),
		cmocka_unit_test(test_every_message_is_shown_so),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
