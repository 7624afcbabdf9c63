/* SPDX-License-Identifier: MIT */
/* Where the checks read from: a machine of files, what is kept of it, and its capture. */
#include "temp_root.h"

#include <errno.h>

#include "check/source.h"

#define DEVICE "sys/devices/pci0000:00/0000:01:00.0"
#define NET DEVICE "/net/eth0"

static const char kmsg[] =
	"6,1,1,-;Command line: promenade.role=https://u:secret@10.0.0.1/role quiet\n"
	"6,2,2,-;Kernel command line: promenade.token=secret\n"
	"5,2,2,-;Unknown kernel command line parameters \"token=secret\", will be "
	"passed\n"
	"7,2,2,-;  with environment:\n"
	"7,2,2,-;    token=secret\n"
	"30,2,2,-;systemd[1]: a program says secret\n"
	" KEY=secret\n"
	"5,2,2,-;audit: type=1309 audit(1.2:3): argc=2 a0=\"x\" a1=\"secret\"\n"
	"6,3,3,-;tg3 0000:01:00.0 eth0: Link is up\x01\xff\n";

#define CRASH "sys/fs/pstore/dmesg-efi_pstore-1"

static const char crash[] = "Panic#1 Part1\n"
			    "<30>[    1.000000] cloud-init[300]: https://u:secret@host/\n"
			    "<14>no time: secret\n"
			    "<5>[    1.100000][   T10] audit: type=1309 a0=\"secret\"\n"
			    "<0>[    2.000000] Kernel panic - not syncing: a\n";

struct machine {
	struct temp_root root;
	struct source *source;
};

static void machine_open(struct machine *machine)
{
	struct err err = ERR_INIT;
	char config[4096];

	/* As long as PCI Express's; its header alone is read. */
	memset(config, 0xab, sizeof(config));
	temp_root_open(&machine->root);
	temp_root_put(&machine->root, DEVICE "/config", config, sizeof(config));
	temp_root_text(&machine->root, DEVICE "/vendor", "0x14e4\n");
	temp_root_text(&machine->root, NET "/mtu", "1500 \n");
	temp_root_text(&machine->root, NET "/speed", "-1\n");
	temp_root_text(&machine->root, NET "/duplex", "\n");
	temp_root_text(&machine->root, NET "/statistics/rx_packets", "10\n");
	temp_root_text(&machine->root, "dev/kmsg", kmsg);
	temp_root_text(&machine->root, CRASH, crash);
	/* Two answers that are errors: one with a name in captures, one without. */
	temp_root_shell(&machine->root,
		"mkdir -p sys/class/net " NET "/carrier && "
		"ln -s loop " NET "/loop && "
		"ln -s ../../devices/pci0000:00/0000:01:00.0/net/eth0 sys/class/net");
	assert_int_equal(source_live(&machine->root.env, &machine->source, &err), 0);
}

static void machine_close(struct machine *machine)
{
	source_free(&machine->source);
	temp_root_close(&machine->root);
}

static void read_equal(struct source *source, const char *key, const char *text)
{
	struct buf got CLEANUP(buf_done) = BUF_INIT;

	assert_int_equal(source_read(source, key, &got), 0);
	assert_string_equal(buf_text(&got), text);
}

static void read_fails(struct source *source, const char *key, int code)
{
	struct buf got CLEANUP(buf_done) = BUF_INIT;

	assert_int_equal(source_read(source, key, &got), code);
	assert_int_equal(got.len, 0);
}

/* Every kind of question; a capture has to answer them in the same way. */
static void ask(struct source *source)
{
	struct strlist names CLEANUP(strlist_done) = STRLIST_INIT;
	char line[80], config[129] = "";
	int64_t number = 0;

	for (size_t i = 0; i < 64; i++)
		memcpy(config + 2 * i, "ab", 3);
	read_equal(source, DEVICE "/config", config);
	assert_int_equal(source_line(source, NET "/mtu", line, sizeof(line)), 0);
	assert_string_equal(line, "1500");
	assert_int_equal(source_line(source, NET "/mtu", line, 4), -E2BIG);
	assert_int_equal(source_number(source, NET "/speed", &number), 0);
	assert_int_equal(number, -1);
	assert_int_equal(source_number(source, NET "/duplex", &number), -EBADMSG);
	assert_int_equal(source_number(source, DEVICE "/vendor", &number), -EBADMSG);
	assert_int_equal(
		source_link(source, "sys/class/net/eth0", line, sizeof(line)), 0);
	assert_string_equal(line, "../../devices/pci0000:00/0000:01:00.0/net/eth0");
	assert_int_equal(source_list(source, DEVICE, &names), 0);
	assert_int_equal(names.count, 3);
	assert_string_equal(names.items[0], "config");
	assert_string_equal(names.items[2], "vendor");
	assert_true(source_has(source, NET));
	assert_true(source_has(source, NET "/carrier"));
	assert_false(source_has(source, NET "/master"));
	read_fails(source, NET "/carrier", -EISDIR);
	read_fails(source, NET "/loop", -ELOOP);
	read_fails(source, NET "/phys_port_id", -ENOENT);
	read_fails(source, "target/etc/os-release", -ENOENT);
	read_equal(source, "modalias/pci:v000014E4d0000165F", "0"); /* no module tree */
}

static void a_live_machine(void **state UNUSED)
{
	struct machine machine;

	machine_open(&machine);
	ask(machine.source);
	assert_string_equal(source_header(machine.source), "");
	machine_close(&machine);
}

/* A capture of a capture is the same text. */
static void capture_and_back(void **state UNUSED)
{
	struct machine machine;
	struct source *again CLEANUP(source_free) = NULL;
	struct buf first CLEANUP(buf_done) = BUF_INIT,
			 second CLEANUP(buf_done) = BUF_INIT;
	struct err err = ERR_INIT;

	machine_open(&machine);
	ask(machine.source);
	assert_int_equal(source_capture(machine.source, "cpus=4\n", &first), 0);
	machine_close(&machine);
	assert_non_null(strstr(buf_text(&first), "\"errno\": \"EISDIR\""));
	assert_int_equal(source_replay(first.bytes, first.len, &again, &err), 0);
	assert_string_equal(source_header(again), "cpus=4\n");
	assert_false(source_has_later(again));
	ask(again);
	assert_int_equal(source_capture(again, source_header(again), &second), 0);
	assert_string_equal(buf_text(&first), buf_text(&second));
}

/* The kernel repeats its command line in its log, and a role's address may have a
 * password; programs write there too. */
static void no_command_line(void **state UNUSED)
{
	struct machine machine;
	struct buf log CLEANUP(buf_done) = BUF_INIT, text CLEANUP(buf_done) = BUF_INIT;
	struct buf record CLEANUP(buf_done) = BUF_INIT;

	machine_open(&machine);
	assert_int_equal(source_read(machine.source, "dev/kmsg", &log), 0);
	assert_int_equal(source_read(machine.source, CRASH, &record), 0);
	assert_non_null(strstr(buf_text(&record), "\n<30>..."));
	assert_non_null(strstr(buf_text(&record), "] Kernel panic - not syncing: a\n"));
	assert_non_null(strstr(buf_text(&log), "6,1,1,-;Command line: ..."));
	assert_non_null(strstr(buf_text(&log), "Kernel command line: ..."));
	assert_non_null(strstr(buf_text(&log), "with environment:\n7,2,2,-;    ....."));
	assert_non_null(strstr(buf_text(&log), "eth0: Link is up??\n"));
	assert_int_equal(source_capture(machine.source, "", &text), 0);
	assert_null(strstr(buf_text(&text), "secret"));
	assert_null(strstr(buf_text(&text), "promenade."));
	machine_close(&machine);
}

static void count_is(struct source *source, bool later, int64_t count)
{
	int64_t got = -1;

	source_look(source, later);
	assert_int_equal(source_number(source, NET "/statistics/rx_packets", &got), 0);
	source_look(source, false);
	assert_int_equal(got, count);
}

/* What was asked once is kept; the second look asks again, and is kept beside it. */
static void a_second_look(void **state UNUSED)
{
	struct machine machine;
	struct source *again CLEANUP(source_free) = NULL;
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	struct err err = ERR_INIT;

	machine_open(&machine);
	count_is(machine.source, false, 10);
	temp_root_text(&machine.root, NET "/statistics/rx_packets", "90\n");
	count_is(machine.source, false, 10);
	assert_false(source_has_later(machine.source));
	count_is(machine.source, true, 90);
	assert_true(source_has_later(machine.source));
	count_is(machine.source, false, 10);
	assert_int_equal(source_capture(machine.source, "", &text), 0);
	machine_close(&machine);
	assert_int_equal(source_replay(text.bytes, text.len, &again, &err), 0);
	assert_true(source_has_later(again));
	count_is(again, false, 10);
	count_is(again, true, 90);
}

static void replay(const char *text, struct source **ret)
{
	struct err err = ERR_INIT;

	assert_int_equal(source_replay(text, strlen(text), ret, &err), 0);
}

/* By hand: no lists, no second look, links alone. */
static void by_hand(void **state UNUSED)
{
	struct source *source CLEANUP(source_free) = NULL;
	struct strlist names CLEANUP(strlist_done) = STRLIST_INIT;

	replay("{\"format\": \"promenade-facts/v1\", \"answers\": {"
	       "\"sys/a/b/c\": \"1\", \"sys/a/d@link\": \"../d\","
	       "\"sys/a/e\": {\"errno\": \"EINVAL\"}, \"sys/ab\": \"2\"}}",
		&source);
	assert_int_equal(source_list(source, "sys/a", &names), 0);
	assert_int_equal(names.count, 3);
	assert_string_equal(names.items[1], "d");
	assert_true(source_has(source, "sys/a/d"));
	assert_true(source_has(source, "sys/a/b"));
	assert_true(source_has(source, "sys/a/e"));
	assert_false(source_has(source, "sys/a/b/d"));
	read_fails(source, "sys/a/e", -EINVAL);
	source_look(source, true);
	read_fails(source, "sys/a/b/c", -ENODATA);
	assert_false(source_has_later(source));
}

static void refused(const char *text, const char *words)
{
	struct source *source = NULL;
	struct err err = ERR_INIT;

	assert_int_equal(source_replay(text, strlen(text), &source, &err), -E_FORMAT);
	assert_null(source);
	if (!strstr(err.text, words))
		fail_msg("'%s' is not in '%s'", words, err.text);
}

static void no_capture(void **state UNUSED)
{
	refused("", "line");
	refused("[]", "\"format\"");
	refused("{\"format\": \"promenade-role/v1\", \"answers\": {}}", "facts --out");
	refused("{\"format\": \"promenade-facts/v1\"}", "\"answers\"");
	refused("{\"format\": \"promenade-facts/v1\", \"answers\": {}, \"later\": []}",
		"\"later\"");
	refused("{\"format\": \"promenade-facts/v1\", \"answers\": {\"k\": 1}}", "'k'");
	refused("{\"format\": \"promenade-facts/v1\", \"answers\": {\"k\": {\"errno\": "
		"\"EWHAT\"}}}",
		"'k'");
	refused("{\"format\": \"promenade-facts/v1\", \"answers\": {\"k\": \"\", \"k\": "
		"\"\"}}",
		"duplicate");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_live_machine),
		cmocka_unit_test(capture_and_back),
		cmocka_unit_test(no_command_line),
		cmocka_unit_test(a_second_look),
		cmocka_unit_test(by_hand),
		cmocka_unit_test(no_capture),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
