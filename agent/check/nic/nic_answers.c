/* SPDX-License-Identifier: MIT */
/* What the driver answers: FEC, the self-test, devlink's health reporters. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "check/nic/ethtool.h"
#include "check/nic/nic.h"

static int read_ethtool(const struct nic_look *look, const char *what, struct buf *ret)
{
	return source_read(
		look->source, PATH("ethtool/%s/%s", look->function->name, what), ret);
}

static void look_at_fec(const struct nic_look *look)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	char active[64] = "", configured[64] = "";

	/* Most drivers of 1 Gb/s links have no such thing. */
	if (read_ethtool(look, "fec", &text) < 0 ||
		!ethtool_value(buf_text(&text), "active", active, sizeof(active)))
		return;
	(void)ethtool_value(
		buf_text(&text), "configured", configured, sizeof(configured));
	check_say(look->subject, CHECK_NIC_FEC, CHECK_PASS, "active %s, configured %s",
		active, configured);
}

/* Lists the tests whose value is not 0. True when the link's alone failed, as it must on a
 * port without cable. */
static bool failed_tests(const char *text, char *names, size_t size)
{
	bool only_link = true;

	names[0] = '\0';
	while (*text) {
		size_t len = strcspn(text, "\n"), colon = len;

		while (colon && text[colon - 1] != ':')
			colon--;
		if (colon > 1 && !str_has_prefix(text, "result:") &&
			strncmp(text + colon, " 0\n", 3) != 0) {
			str_add_item(names, size, "%.*s", (int)colon - 1, text);
			only_link = only_link && str_has_prefix(text, "link");
		}
		text += len + (text[len] == '\n');
	}
	return names[0] && only_link;
}

/* Lines "NAME\tDESTINATION\t..." behind a heading (net/ipv4/fib_trie.c
 * fib_route_seq_show()). */
static bool has_default_route(const struct nic_look *look)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	char wanted[40];

	(void)snprintf(wanted, sizeof(wanted), "\n%s\t00000000\t", look->function->name);
	return source_read(look->source, "proc/net/route", &text) == 0 &&
	       strstr(buf_text(&text), wanted);
}

/* Lines "DESTINATION LENGTH ... NAME" (net/ipv6/route.c). */
static bool has_default_route6(const struct nic_look *look)
{
	static const char any[] = "00000000000000000000000000000000 00 ";
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	const char *line;
	char wanted[24];

	(void)snprintf(wanted, sizeof(wanted), " %s\n", look->function->name);
	if (source_read(look->source, "proc/net/ipv6_route", &text) < 0)
		return false;
	for (line = buf_text(&text); *line; line = str_next_line(line)) {
		const char *name =
			str_has_prefix(line, any) ? strstr(line, wanted) : NULL;

		if (name && strcspn(line, "\n") > (size_t)(name - line))
			return true;
	}
	return false;
}

/* In a running OS routes tell which link is in use: there may be no BOOTIF=. */
static bool carries_traffic(const struct nic_look *look)
{
	return look->function->is_slave || has_default_route(look) ||
	       has_default_route6(look);
}

/* Online tests alone, and never on the link that carries the boot: the ioctl holds the
 * kernel's RTNL lock for seconds (node.md#self-test). */
static void look_at_self_test(const struct nic_look *look)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	char result[16] = "", names[200];
	bool only_link;
	int rc;

	if (!look->rules->nic_self_test || look->subject->boot)
		return;
	if (carries_traffic(look)) {
		check_say(look->subject, CHECK_NIC_SELF_TEST, CHECK_INFO,
			"not run: the machine's traffic goes over this link");
		return;
	}
	rc = read_ethtool(look, "test", &text);
	if (rc == -EOPNOTSUPP) {
		check_say(look->subject, CHECK_NIC_SELF_TEST, CHECK_INFO,
			"the driver has no self-test");
		return;
	}
	if (rc < 0 || !ethtool_value(buf_text(&text), "result", result, sizeof(result))) {
		check_say_unread(look->subject, CHECK_NIC_SELF_TEST, "the self-test",
			rc < 0 ? rc : -EBADMSG);
		return;
	}
	only_link = failed_tests(buf_text(&text), names, sizeof(names));
	if (strcmp(result, "pass") == 0)
		check_say(look->subject, CHECK_NIC_SELF_TEST, CHECK_PASS,
			"the online self-test passed");
	else
		check_say(look->subject, CHECK_NIC_SELF_TEST,
			only_link && !nic_has_carrier(look) ? CHECK_INFO : CHECK_WARN,
			"the online self-test failed: %s%s",
			names[0] ? names : "no test named",
			nic_has_carrier(look) ? "" : ", without carrier");
}

/* "pci/0000:01:00.0 fw healthy errors 0 recoveries 0" of this function. */
static bool next_reporter(const char **rest, const char *bdf, char reporter[32],
	char state[16], unsigned long long counts[2])
{
	while (**rest) {
		const char *line = *rest;
		size_t len = strcspn(line, "\n");
		char device[64], wanted[40], copy[200];

		*rest += len + (line[len] == '\n');
		(void)snprintf(copy, sizeof(copy), "%.*s", (int)len, line);
		(void)snprintf(wanted, sizeof(wanted), "pci/%s", bdf);
		if (sscanf(copy, "%63s %31s %15s errors %llu recoveries %llu", device,
			    reporter, state, &counts[0], &counts[1]) == 5 &&
			strcmp(device, wanted) == 0)
			return true;
	}
	return false;
}

static enum check_level judge_diagnosis(const char *text, char *words, size_t size)
{
	char status[40] = "", severity[40] = "", remedy[80] = "", resets[24] = "0";

	(void)ethtool_value(text, "Status", status, sizeof(status));
	(void)ethtool_value(text, "Severity", severity, sizeof(severity));
	(void)ethtool_value(text, "Remedy", remedy, sizeof(remedy));
	(void)ethtool_value(text, "Resets", resets, sizeof(resets));
	(void)snprintf(words, size, "; status %s%s%s%s%s, %s reset(s)",
		status[0] ? status : "unknown", severity[0] ? ", severity " : "",
		severity, remedy[0] ? ", remedy: " : "", remedy, resets);
	if (strcmp(severity, "fatal") == 0 || strcmp(status, "error") == 0)
		return CHECK_FAIL;
	/* Resets alone are those that somebody asked for: each fault is an error too. */
	if (strcmp(severity, "warning") == 0 || strcmp(severity, "recoverable") == 0 ||
		strcmp(status, "recovering") == 0)
		return CHECK_WARN;
	return !status[0] || strcmp(status, "unknown") == 0 ? CHECK_INFO : CHECK_PASS;
}

static void say_reporter(const struct nic_look *look, const char *reporter,
	const char *state, const unsigned long long counts[2], bool later)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	enum check_level level = CHECK_PASS, diagnosed = CHECK_PASS;
	char key[120], words[200] = "";

	(void)snprintf(key, sizeof(key), "devlink/diagnose/pci/%s/%s",
		look->function->bdf, reporter);
	if (source_read_at(look->source, later, key, &text) == 0 && text.len)
		diagnosed = judge_diagnosis(buf_text(&text), words, sizeof(words));
	if (strcmp(state, "healthy") != 0)
		level = CHECK_FAIL;
	else if (counts[0]) /* before Linux 5.15 `ethtool --reset` counts as an error */
		level = strcmp(reporter, "fw_reset") == 0 && look->log &&
					strstr(look->log,
						"Firmware reset request successful")
				? CHECK_INFO
				: CHECK_WARN;
	check_say(look->subject, CHECK_NIC_DEVLINK, level > diagnosed ? level : diagnosed,
		"reporter %s is %s%s, %llu error(s), %llu recovery(ies)%s", reporter,
		state, later ? " under load" : "", counts[0], counts[1], words);
}

/* True when the first look had the same reporter with as many errors. */
static bool was_reported(const struct nic_look *look, const char *reporter,
	const unsigned long long counts[2])
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	char other[32], state[16];
	unsigned long long before[2];
	const char *rest;

	IGNORE_RESULT(source_read(look->source, "devlink/health", &text));
	rest = buf_text(&text);
	while (next_reporter(&rest, look->function->bdf, other, state, before))
		if (strcmp(other, reporter) == 0)
			return counts[0] <= before[0];
	return false;
}

void nic_look_at_devlink(const struct nic_look *look, bool later)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	/* Of the known drivers only bnxt_en has reporters. */
	bool expected = !later && look->function->wanted && look->function->driver[0] &&
			strcmp(look->function->wanted, "bnxt_en") == 0 &&
			!look->function->is_virtual_function;
	char reporter[32], state[16];
	unsigned long long counts[2];
	const char *rest;
	size_t found = 0;
	int rc;

	rc = source_read_at(look->source, later, "devlink/health", &text);
	if (rc < 0 && rc != -ENOENT) {
		if (expected)
			check_say_unread(look->subject, CHECK_NIC_DEVLINK,
				"devlink's health reporters", rc);
		return;
	}
	rest = buf_text(&text);
	while (next_reporter(&rest, look->function->bdf, reporter, state, counts)) {
		if (!later || !was_reported(look, reporter, counts))
			say_reporter(look, reporter, state, counts, later);
		found++;
	}
	if (!found && expected)
		check_say(look->subject, CHECK_NIC_DEVLINK, CHECK_INFO,
			"no health reporter: the kernel (before 5.4) or the card's firmware is too old for one");
}

void nic_look_at_answers(const struct nic_look *look)
{
	if (look->function->bdf[0])
		nic_look_at_devlink(look, false);
	if (!look->function->netdir[0])
		return;
	nic_look_at_counters(look, false);
	look_at_fec(look);
	look_at_self_test(look);
}
