/* SPDX-License-Identifier: MIT */
/* A /boot of anybody's costs neither much memory nor much time. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <time.h>

#include <cmocka.h>

#include "formats/boot_menu.h"

/* Every file has the text of the configuration. */
static bool read_file(const void *text, const char *path, struct buf *ret)
{
	return path[0] == '/' && (!ret || buf_add_str(ret, text) == 0);
}

/* As many of them as a file has room for, behind a variable with a long value. */
static size_t choose(const char *before, const char *item, const struct strlist *bls)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	struct boot_entry entry CLEANUP(boot_entry_done) = {.kernel = ""};
	clock_t start = clock();

	buf_add_str(&text, "set x=");
	while (text.len < 4000)
		buf_add_str(&text, "0123456789");
	buf_add_str(&text, before);
	while (text.len + strlen(item) < BOOT_MENU_MAX)
		buf_add_str(&text, item);
	const struct boot_source source = {
		buf_text(&text), "/", bls, true, read_file, buf_text(&text)};

	assert_int_equal(boot_menu_choose(&source, &entry), 0);
	print_message("%.40s...: %zu bytes, %ld ms\n", item, entry.words.len,
		(long)((clock() - start) * 1000 / CLOCKS_PER_SEC));
	return entry.words.len;
}

static void test_hostile(void **state)
{
	struct strlist bls CLEANUP(strlist_done) = STRLIST_INIT;

	(void)state;
	for (int i = 0; i < 2000; i++)
		strlist_add(&bls, "options x");
	assert_true(choose("\nmenuentry a {\nlinux /a ", "$x ", &bls) < 1U << 20);
	assert_true(
		choose("\nmenuentry a {\n", "linux /a\noptions $x\n", &bls) < 1U << 20);
	assert_true(choose("\n", "blscfg\n", &bls) < 1U << 20);
	assert_true(choose("\n", "set y=$x\n", &bls) < 1U << 20);
	assert_true(choose("\n", "$a", &bls) < 1U << 20);
	assert_true(choose("\n", "source /a\n", &bls) < 1U << 20);
	assert_true(choose("\n", "load_env\n", &bls) < 1U << 20);
	assert_true(choose("\n", "if [ ! -f /a -o $x = b ]; then\n", &bls) < 1U << 20);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_hostile),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
