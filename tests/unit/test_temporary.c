/* SPDX-License-Identifier: MIT */
/* What a message quotes of the log of a program that a bootstrap runs. */
#include "temp_root.h"

#include "member/control/temporary.c"

static void quotes_no_secret(void **state UNUSED)
{
	struct temp_root root;
	struct temporary program = {.env = &root.env, .log = "etcd.log"};
	char line[400], text[TAIL_TEXT];

	/* A URL at the place where a long line is cut. */
	(void)snprintf(line, sizeof(line),
		"starts\nError %0170d https://u:%s@host/\nends\n", 0,
		"SECRET-OF-A-PROXY");
	temp_root_open(&root);
	temp_root_text(&root, program.log, line);
	root.env.target_fd = dup(root.env.run_fd);
	read_tail(&program, text);
	assert_int_equal(strncmp(text, "Error 000", 9), 0);
	assert_non_null(strstr(text, "0 https://...@host"));
	temp_root_close(&root);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(quotes_no_secret)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
