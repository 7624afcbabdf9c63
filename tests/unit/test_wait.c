/* SPDX-License-Identifier: MIT */
/* base/wait: the words of a wait, who hears them and how often, and that `promenade
 * status` has the same. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "base/wait.h"
#include "temp_root.h"

struct heard {
	unsigned int lines;
	char last[1200];
};

static struct heard console, kernel, told, reported;

static void hear(void *context, enum log_level level UNUSED, const char *line)
{
	struct heard *heard = context;

	heard->lines++;
	(void)str_copy(heard->last, sizeof(heard->last), line);
}

static void tell(void *context, const char *step, const char *state, const char *text)
{
	struct heard *heard = context;

	heard->lines++;
	(void)snprintf(heard->last, sizeof(heard->last), "%s %s %s", step, state, text);
}

static struct waits begin(struct temp_root *root)
{
	struct log_sink to_console = {.write_line = hear, .context = &console};
	struct log_sink to_kernel = {
		.write_line = hear, .context = &kernel, .keeps = true};

	temp_root_open(root);
	console = kernel = told = (struct heard){0};
	log_reset();
	assert_true(log_add_sink(&to_console) && log_add_sink(&to_kernel));
	root->env.waits.tell = tell;
	root->env.waits.context = &told;
	return root->env.waits;
}

/* The last line that `promenade status` shows; "" when there is none. */
static void check_status(const struct waits *waits, uint64_t now_ms, const char *expected)
{
	struct strlist list CLEANUP(strlist_done) = STRLIST_INIT;

	assert_int_equal(wait_list(waits->run_fd, now_ms, &list), 0);
	assert_int_equal(list.count % 3, 0);
	assert_string_equal(list.count ? list.items[list.count - 1] : "", expected);
}

static void note_report(void *context UNUSED, const struct wait_report *report)
{
	reported.lines++;
	(void)snprintf(reported.last, sizeof(reported.last), "%d %s %s %u",
		report->is_news, report->wait->code, report->text, report->retry_s);
}

static void test_held_is_reported_each_minute(void **state UNUSED)
{
	struct temp_root root;
	struct waits waits = begin(&root);
	const struct wait wait = {.step = "boot",
		.held = true,
		.code = "E_ROOT",
		.seen = "no disk",
		.machine = "this",
		.advice = "Add one.",
		.next = "tries again",
		.next_ms = 240000};

	waits.report = note_report;
	wait_show(&waits, &wait, 0);
	assert_string_equal(reported.last, "1 E_ROOT no disk 240");
	for (uint64_t now_ms = 1000; now_ms <= 180000; now_ms += 1000)
		wait_show(&waits, &wait, now_ms);
	assert_int_equal(reported.lines, 4);
	assert_string_equal(reported.last, "0 E_ROOT no disk 60");
	temp_root_close(&root);
}

static void test_words_and_ages(void **state UNUSED)
{
	static const char text[] =
		"waiting for a DHCP offer on eno1, 31 s so far: 5 DISCOVERs sent; does not give up. Is there a server?";
	struct temp_root root;
	struct waits waits = begin(&root);
	const struct wait wait = {.step = "network",
		.what = "a DHCP offer on eno1",
		.since_ms = 1000,
		.seen = "5 DISCOVERs sent",
		.end = "does not give up",
		.advice = "Is there a server?"};

	wait_show(&waits, &wait, 10999); /* as long as that is nothing special */
	assert_int_equal(console.lines, 0);
	wait_show(&waits, &wait, 32000);
	assert_non_null(strstr(console.last, "step=network state=wait "));
	assert_non_null(strstr(console.last, text));
	assert_non_null(strstr(kernel.last, text));
	assert_non_null(strstr(told.last, text));
	check_status(&waits, 32000, text);
	check_status(&waits, 35000,
		"waiting for a DHCP offer on eno1, 34 s so far: 5 DISCOVERs sent; does not give up. Is there a server?");
	check_status(&waits, 200000, ""); /* its process was killed */
	wait_end(&waits, "network");
	check_status(&waits, 32000, "");
	temp_root_close(&root);
}

static void test_what_is_news(void **state UNUSED)
{
	struct temp_root root;
	struct waits waits = begin(&root);
	struct wait wait = {.what = "the server",
		.seen = "no answer after 3001 ms",
		.next = "try 2",
		.next_ms = 4000,
		.end_ms = 60000};

	wait_show(&waits, &wait, 1000); /* no step runs */
	assert_int_equal(console.lines, 0);
	waits.step = "role";
	wait_show(&waits, &wait, 1000); /* after a failure at once */
	assert_non_null(strstr(console.last,
		"waiting for the server, 1 s so far: no answer after 3001 ms; try 2 in 3 s, gives up in 59 s"));
	wait_show(&waits, &wait, 2000);
	assert_int_equal(console.lines, 1);
	wait.seen = "no answer after 3002 ms"; /* the same but for a time */
	wait_show(&waits, &wait, 11000);
	assert_int_equal(console.lines, 2);
	assert_int_equal(kernel.lines, 1);
	wait.seen = "HTTP status 503";
	wait_show(&waits, &wait, 11001);
	wait.seen = "no answer after 3003 ms"; /* they alternate: no news each time */
	wait_show(&waits, &wait, 11002);
	assert_int_equal(console.lines, 4);
	assert_int_equal(kernel.lines, 2);
	wait_show(&waits, &wait, 700000); /* it goes on */
	wait_show(&waits, &wait, 1400000);
	assert_int_equal(kernel.lines, 3);
	wait_show(&waits, &wait, 2000000);
	assert_int_equal(kernel.lines, 4);
	assert_int_equal(told.lines, 4);
	wait_end(&waits, NULL);
	temp_root_close(&root);
}

static void test_held_for_a_person(void **state UNUSED)
{
	char *items[] = {(char[]){"line 1"}, (char[]){"line 3"}};
	const struct strlist evidence = {.items = items, .count = 2};
	struct temp_root root;
	struct waits waits = begin(&root);
	const struct wait wait = {.step = "role",
		.held = true,
		.seen = "2 mistakes (E_ROLE)",
		.advice = "Correct the role.",
		.machine = "uuid 1",
		.evidence = &evidence,
		.next = "tries again",
		.next_ms = 90000,
		.end = "nobody needs to come here"};

	wait_show(&waits, &wait, 1000);
	assert_int_equal(console.lines, 5);
	assert_non_null(strstr(console.last, "step=role state=held "));
	assert_non_null(strstr(console.last,
		"what to do: Correct the role. This machine tries again in 89 s, nobody needs to come here"));
	wait_show(&waits, &wait, 30999);
	assert_int_equal(console.lines, 5);
	wait_show(&waits, &wait, 31000);
	assert_int_equal(console.lines, 10);
	assert_int_equal(kernel.lines, 5);
	check_status(&waits, 90000,
		"what to do: Correct the role. This machine tries again now, nobody needs to come here");
	temp_root_close(&root);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_words_and_ages),
		cmocka_unit_test(test_held_is_reported_each_minute),
		cmocka_unit_test(test_what_is_news),
		cmocka_unit_test(test_held_for_a_person),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
