/* SPDX-License-Identifier: MIT */
/* formats/line_undo: a person has changed a file after the agent. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <stdlib.h>
#include <string.h>

#include "formats/line_undo.h"

static void takes_back_what_was_written(void **state)
{
	static const struct {
		const char *before, *written, *now;
		const char *want; /* NULL: it cannot */
	} rows[] = {
		{"", "", "", ""},
		{"", "a\n", "a\n", ""},
		{"a\n", "", "", "a\n"},
		{"a\nb\n", "a\nB\n", "a\nB\n", "a\nb\n"},
		/* fstab: a line was changed, others were added around it. */
		{"/ ext4\nx swap sw\n", "/ ext4\nx swap noauto\n",
			"# me\n/ ext4\nx swap noauto\n/srv xfs\n",
			"# me\n/ ext4\nx swap sw\n/srv xfs\n"},
		/* hosts: a line was added, and another behind it. */
		{"1 localhost\n", "1 localhost\n2 own\n", "1 localhost\n2 own\n3 db\n",
			"1 localhost\n3 db\n"},
		{"1 localhost", "1 localhost\n2 own\n", "0 gw\n1 localhost\n2 own\n",
			"0 gw\n1 localhost"},
		/* The last line had no newline, and others follow it now. */
		{"/ ext4", "/ ext4\nx swap noauto\n", "/ ext4\nx swap noauto\n/srv xfs\n",
			"/ ext4\n/srv xfs\n"},
		{"/ ext4\nx swap sw", "/ ext4\nx swap noauto",
			"/ ext4\nx swap noauto\n/srv xfs", "/ ext4\nx swap sw\n/srv xfs"},
		/* Some lines were taken out. */
		{"a\ndead\nb\n", "a\nb\n", "a\nb\nc\n", "a\ndead\nb\nc\n"},
		{"dead\na\n", "a\n", "new\na\n", "dead\nnew\na\n"},
		/* The person has put one back, or taken ours away. */
		{"a\nx\ny\n", "a\nX\ny\n", "a\nx\ny\nz\n", "a\nx\ny\nz\n"},
		{"x\n", "X\n", "new\nx\ny\n", "new\nx\ny\n"},
		{"a\ndead\n", "a\n", "a\nnew\ndead\n", "a\nnew\ndead\n"},
		{"a\n", "a\nours\n", "a\nb\n", "a\nb\n"},
		{"a\nx\n", "a\nX\n", "a\nb\n", NULL},
		/* netplan: the original is back, with another address. */
		{"#\nn:\n v\n e:\n  a:\n   18\n  b:\n   x\n",
			"n:\n e:\n  b:\n   - x\n v\n",
			"#\nn:\n v\n e:\n  a:\n   19\n  b:\n   x\n",
			"#\nn:\n v\n e:\n  a:\n   19\n  b:\n   x\n"},
		/* daemon.json: its last key has no comma. */
		{"{\n\"a\": 1\n}\n", "{\n\"a\": 1,\n\"x\": 2\n}\n",
			"{\n\"p\": 3,\n\"a\": 1,\n\"x\": 2\n}\n",
			"{\n\"p\": 3,\n\"a\": 1\n}\n"},
		{"{\n\"a\": 1\n}\n", "{\n\"a\": 1,\n\"x\": 2\n}\n",
			"{\n\"a\": 1,\n\"x\": 2,\n\"p\": 3\n}\n", NULL},
		{"{\n\"a\": 1\n}\n", "{\n\"a\": 1,\n\"x\": 2\n}\n",
			"{\n\"a\": 1,\n\"p\": 3,\n\"x\": 2\n}\n", NULL},
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
		struct buf ret CLEANUP(buf_done) = BUF_INIT;
		int rc = line_undo(rows[i].before, rows[i].written, rows[i].now, &ret);

		if (rc != (rows[i].want != NULL) ||
			strcmp(buf_text(&ret), rows[i].want ? rows[i].want : "") != 0)
			fail_msg("row %zu: %d, '%s'", i, rc, buf_text(&ret));
	}
}

static char *numbers(size_t count, size_t step)
{
	struct buf text = BUF_INIT;

	for (size_t i = 0; i < count; i++)
		assert_int_equal(buf_printf(&text, "%zu\n", i * step), 0);
	return buf_steal(&text);
}

/* A list of blocked hosts may have 100,000 lines. */
static void long_texts(void **state)
{
	char *before = numbers(100000, 1), *other = numbers(100000, 3);
	struct buf written CLEANUP(buf_done) = BUF_INIT, now CLEANUP(buf_done) = BUF_INIT;
	struct buf ret CLEANUP(buf_done) = BUF_INIT, want CLEANUP(buf_done) = BUF_INIT;

	(void)state;
	buf_printf(&written, "%sours\n", before);
	buf_printf(&now, "%sours\ntheirs\n", before);
	buf_printf(&want, "%stheirs\n", before);
	assert_int_equal(line_undo(before, buf_text(&written), buf_text(&now), &ret), 1);
	assert_string_equal(buf_text(&ret), buf_text(&want));
	assert_int_equal(line_undo(before, buf_text(&written), other, &ret), 0);
	free(before);
	free(other);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(takes_back_what_was_written),
		cmocka_unit_test(long_texts),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
