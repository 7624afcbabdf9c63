/* SPDX-License-Identifier: MIT */
/* site/seal/seal: requests in the access logs of web servers, and what is released. */
#include "temp_root.h"

#include <sys/stat.h>

#include "host/machine_key.h"
#include "site/seal/seal.h"

#define KEY                                                                              \
	"04fe8c19ce0905191ebc298a9245792531f26f0cece2460639e8bc39cb7f706a82"             \
	"6a779b4cf969b8a0e539c7f62fb3d30ad6aa8f80e30f1d128aafd68a2ce72ea0"
#define OTHER_KEY                                                                        \
	"04a92719c6195d5085104f469a8b9814d5838ff72b60501e2c4466e5e67b325ac9"             \
	"8536d7b61a1af4b78e5b7f951c0900be863c403ce65c9bfcb9382657222d18c4"

/* Two keys with the same code. */
#define TWIN                                                                             \
	"04e848da38434e9f71ce34418acce2c6f578912f222fd76c514129b6bc03f94e04"             \
	"579f15c60c3a3a8449ce1ddea2dfca9910038759e7a8c0efb14d0fa6ba396cb9"
#define OTHER_TWIN                                                                       \
	"045ec5d9e6a27780117a4433e93dc3c1f1b01820ae71aad68db4b5274bb4dab872"             \
	"ef7c6984a6a37cc9231c56719669055442f12ce0d3141535af4f7545504a4a19"

#define NO_POINT                                                                         \
	"04000000000000000000000000000000000000000000000000000000000000000a"             \
	"000000000000000000000000000000000000000000000000000000000000000a"

struct lab {
	struct temp_root from, out;
	struct seal_folders folders;
};

static int lab_open(void **state)
{
	static struct lab lab;

	temp_root_open(&lab.from);
	temp_root_open(&lab.out);
	lab.folders = (struct seal_folders){.sys = sys_real(),
		.from_fd = lab.from.env.run_fd,
		.out_fd = lab.out.env.run_fd};
	temp_root_put(&lab.from, "credentials/w1.pem", "one", 3);
	temp_root_put(&lab.from, "credentials/cp.lab.json", "{}", 2);
	temp_root_put(&lab.from, "credentials/cp2.certificateKey", "5e", 2);
	*state = &lab;
	return 0;
}

static int lab_close(void **state)
{
	struct lab *lab = *state;

	temp_root_close(&lab->from);
	temp_root_close(&lab->out);
	return 0;
}

static void reads_logs(void **state)
{
	static const struct {
		const char *name, *line;
	} lines[] = {
		/* nginx and Apache, "combined" */
		{"w1", "10.0.0.7 - - [17/Dec/2026:22:14:52 +0000] \"GET /sealed/w1.pem HTTP/1.1\" 404 153 \"-\" \"promenade/1.0 (x86_64) key/" KEY
		       "\""},
		/* Caddy; a writer of JSON that escapes slashes */
		{"cp.lab",
			"{\"request\":{\"uri\":\"/cp.lab.json\",\"headers\":{\"X-Promenade-Key\":[\"" KEY
			"\"]}},\"status\":404}"},
		{"cp2", "{\"did\":\"GET \\/x\\/cp2.certificateKey?a=b\",\"key\":\"" KEY
			"\"}"},
		/* the length of the request behind its header */
		{"w1", "\"GET /w1.pem HTTP/1.1\" 404 153 \"-\" \"key/" KEY
		       "\" 403 0.001"},
		{"w1", "\"GET /w1.pem HTTP/1.1\" 302 0 \"-\" \"key/" KEY "\""},
		{NULL, "\"GET /w2.pem HTTP/1.1\" 404 \"key/" KEY "\""},
		{NULL, "\"GET /w1.json HTTP/1.1\" 404 \"key/" KEY "\""},
		{NULL, "\"GET /../credentials/w1.pem.old HTTP/1.1\" 404 \"key/" KEY "\""},
		{NULL, "\"GET /%2e%2e/credentials%2fw1.pem HTTP/1.1\" 404 \"key/" KEY
		       "\""},
		{NULL, ""},
	};
	/* The first has the format "common"; the server has shut out the last ones. */
	static const struct {
		enum seal_line what;
		const char *line;
	} useless[] = {
		{SEAL_LINE_KEYLESS,
			"10.0.0.7 - - [17/Dec/2026:22:14:52 +0000] \"GET /w1.pem HTTP/1.1\" 404 153"},
		{SEAL_LINE_KEYLESS, "\"GET /w1.pem HTTP/1.1\" 404 \"key/" KEY "00\""},
		{SEAL_LINE_KEYLESS, "\"GET /w1.pem HTTP/1.1\" 404 \"key/" NO_POINT "\""},
		{SEAL_LINE_REFUSED,
			"\"GET /w1.pem HTTP/1.1\" 403 153 \"-\" \"key/" KEY "\""},
		{SEAL_LINE_REFUSED,
			"{\"uri\":\"/w1.pem\",\"status\":401,\"key\":\"" KEY "\"}"},
		{SEAL_LINE_REFUSED,
			"{\"uri\":\"/w1.pem\",\"status\": \"403\",\"key\":\"" KEY "\"}"},
		{SEAL_LINE_REFUSED,
			"\"GET /w1.pem HTTP/1.1\" 444 0 \"-\" \"key/" KEY "\""},
		/* Apache, and a client that sends quotes */
		{SEAL_LINE_REFUSED,
			"\"GET /w1.pem?\\\" 404 x\\\\\" 405 9 \"\\\" 404 \" \"key/" KEY
			"\""}};
	struct lab *lab = *state;

	for (size_t i = 0; i < ARRAY_LEN(lines); i++) {
		struct seal_ask ask = {.name = ""};
		char key[MACHINE_KEY_TEXT_SIZE];
		enum seal_line what = seal_read_line(&lab->folders, lines[i].line, &ask);

		if (what != (lines[i].name ? SEAL_LINE_ASKS : SEAL_LINE_OTHER))
			fail_msg("%s", lines[i].line);
		if (!lines[i].name)
			continue;
		machine_key_text(ask.key, key);
		assert_string_equal(ask.name, lines[i].name);
		assert_string_equal(key, KEY);
	}
	for (size_t i = 0; i < ARRAY_LEN(useless); i++) {
		struct seal_ask ask = {.name = ""};

		if (seal_read_line(&lab->folders, useless[i].line, &ask) !=
			useless[i].what)
			fail_msg("%s", useless[i].line);
		assert_string_equal(ask.name, "w1");
	}
}

static void releases_once(void **state)
{
	struct lab *lab = *state;
	struct seal_ask ask = {.name = "w1"}, other = ask, nobody = {.name = "w2"},
			outside = {.name = "../credentials/w1"};
	struct err err = ERR_INIT;
	struct stat status;

	assert_true(machine_key_parse(KEY, ask.key));
	assert_true(machine_key_parse(OTHER_KEY, other.key));
	assert_int_equal(seal_look(&lab->folders, &ask), SEAL_NEW);
	assert_int_equal(seal_machine(&lab->folders, &ask, &err), 0);
	assert_int_equal(seal_look(&lab->folders, &ask), SEAL_DONE);
	assert_int_equal(seal_look(&lab->folders, &other), SEAL_OTHER_KEY);
	assert_int_equal(fs_stat(lab->folders.out_fd, "w1.pem", true, &status), 0);
	assert_int_equal(status.st_size, 3 + HPKE_OVERHEAD);
	assert_int_equal(status.st_mode & 07777, 0644);
	(void)usleep(20000); /* a tick of the file system's clock */
	temp_root_put(&lab->from, "credentials/w1.pem", "renewed", 7);
	assert_int_equal(seal_look(&lab->folders, &ask), SEAL_CHANGED);
	assert_int_equal(seal_machine(&lab->folders, &ask, &err), 0);
	(void)usleep(20000);
	temp_root_put(&lab->from, "released/w1", OTHER_KEY "\n", 131); /* then killed */
	assert_int_equal(seal_look(&lab->folders, &other), SEAL_CHANGED);
	assert_int_equal(seal_machine(&lab->folders, &nobody, &err), -E_NOT_FOUND);
	assert_int_equal(seal_machine(&lab->folders, &outside, &err), -E_NOT_FOUND);
}

/* Who was the first to ask in a worker's name gets nothing when it becomes a control
 * plane, and nobody takes the place of a key by one with the same code. */
static void compares_codes(void **state)
{
	struct seal_ask ask = {.name = "w3"}, twin = ask;
	struct lab *lab = *state;
	struct err err = ERR_INIT;

	assert_true(machine_key_parse(TWIN, ask.key));
	assert_true(machine_key_parse(OTHER_TWIN, twin.key));
	temp_root_put(&lab->from, "credentials/w3.pem", "one", 3);
	assert_int_equal(seal_machine(&lab->folders, &ask, &err), 0);
	assert_int_equal(seal_look(&lab->folders, &ask), SEAL_DONE);
	assert_int_equal(seal_look(&lab->folders, &twin), SEAL_FORGED);
	temp_root_put(&lab->from, "credentials/w3.json", "{}", 2);
	assert_int_equal(seal_machine(&lab->folders, &ask, &err), 0);
	assert_false(fs_exists(lab->folders.out_fd, "w3.json"));
	assert_int_equal(seal_look(&lab->folders, &ask), SEAL_COMPARE);
	ask.compared = true;
	assert_int_equal(seal_machine(&lab->folders, &ask, &err), 0);
	assert_true(fs_exists(lab->folders.out_fd, "w3.json"));
	assert_int_equal(seal_look(&lab->folders, &ask), SEAL_DONE);
}

/* A record that cannot be read makes nobody the first. */
static void damaged_record(void **state)
{
	struct seal_ask ask = {.name = "w4"};
	struct lab *lab = *state;

	assert_true(machine_key_parse(KEY, ask.key));
	temp_root_put(&lab->from, "credentials/w4.pem", "one", 3);
	assert_int_equal(seal_look(&lab->folders, &ask), SEAL_NEW);
	temp_root_put(&lab->from, "released/w4", "", 0);
	assert_int_equal(seal_look(&lab->folders, &ask), SEAL_OTHER_KEY);
}

static void knows_control_planes(void **state)
{
	struct lab *lab = *state;

	assert_true(seal_is_control_plane(&lab->folders, "cp.lab"));
	assert_true(seal_is_control_plane(&lab->folders, "cp2"));
	assert_false(seal_is_control_plane(&lab->folders, "w1"));
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(reads_logs),
		cmocka_unit_test(releases_once), cmocka_unit_test(compares_codes),
		cmocka_unit_test(damaged_record), cmocka_unit_test(knows_control_planes)};

	return cmocka_run_group_tests(tests, lab_open, lab_close);
}
