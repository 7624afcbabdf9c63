/* SPDX-License-Identifier: MIT */
/* formats/host_replace: which occurrences of a host change, and that nothing else does. */
#include "temp_root.h"

#include "formats/host_replace.h"

static const char *const keys[] = {"listen", NULL};

static void expect(const char *text, struct host_replacement how, const char *wanted)
{
	struct buf changed CLEANUP(buf_done) = BUF_INIT;

	assert_int_equal(host_replace(text, &how, &changed), 0);
	assert_string_equal(buf_text(&changed), wanted);
}

static void whole_hosts_on_chosen_lines(void **state)
{
	const struct host_replacement four = {keys, "10.0.0.1", "10.0.0.7", false};
	const struct host_replacement six = {keys, "fd00::1", "fd00::7", false};

	(void)state;
	expect("listen=https://10.0.0.1:2379,10.0.0.1\nimage: 10.0.0.1:5000/etcd\n", four,
		"listen=https://10.0.0.7:2379,10.0.0.7\nimage: 10.0.0.1:5000/etcd\n");
	expect("listen 110.0.0.1 10.0.0.11 10.0.0.1.example", four,
		"listen 110.0.0.1 10.0.0.11 10.0.0.1.example");
	expect("listen [fd00::1]:2379 fd00::1 fd00::1:2 fd00::1a", six,
		"listen [fd00::7]:2379 fd00::7 fd00::1:2 fd00::1a");
}

static void with_its_port(void **state)
{
	(void)state;
	expect("listen https://10.0.0.1:6443\n",
		(struct host_replacement){keys, "10.0.0.1", "api.example:443", true},
		"listen https://api.example:443\n");
	expect("listen '[fd00::1]:6443'",
		(struct host_replacement){keys, "[fd00::1]", "[fd00::7]:8443", true},
		"listen '[fd00::7]:8443'");
}

/* In any text that lacks the new host, replacing there and back changes nothing. */
static void round_trip(void **state)
{
	static const char *const pieces[] = {
		"10.0.0.1", "listen", "\n", " ", ":", ".", "1", "=", "[", "a"};
	const struct host_replacement there = {keys, "10.0.0.1", "192.0.2.77", false};
	const struct host_replacement back = {keys, "192.0.2.77", "10.0.0.1", false};
	uint32_t seed = 1;

	(void)state;
	for (int round = 0; round < 2000; round++) {
		struct buf text CLEANUP(buf_done) = BUF_INIT;
		struct buf changed CLEANUP(buf_done) = BUF_INIT;

		for (int i = 0; i < round % 30; i++) {
			seed = seed * 1103515245U + 12345U;
			buf_add_str(&text, pieces[(seed >> 16) % ARRAY_LEN(pieces)]);
		}
		assert_int_equal(host_replace(buf_text(&text), &there, &changed), 0);
		expect(buf_text(&changed), back, buf_text(&text));
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(whole_hosts_on_chosen_lines),
		cmocka_unit_test(with_its_port),
		cmocka_unit_test(round_trip),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
