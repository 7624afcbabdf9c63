/* SPDX-License-Identifier: MIT */
/* What the PCI function's files say (Documentation/ABI/testing/sysfs-bus-pci, and the
 * names that AER's files really have: drivers/pci/pcie/aer.c). */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "check/nic/aer.h"
#include "check/log/kmsg.h"
#include "check/nic/nic.h"

/* pcie_get_width(): 0 no link, 63 the configuration reads all ones, 255 unknown. */
#define WIDTH_ALL_ONES 63

const char *nic_pci_key(const struct nic_look *look, const char *name, char key[500])
{
	(void)snprintf(key, 500, "%s/%s", look->function->dir, name);
	return key;
}

int nic_pci_number(const struct nic_look *look, const char *name, int64_t *ret)
{
	char key[500];

	return source_number(look->source, nic_pci_key(look, name, key), ret);
}

int nic_pci_line(const struct nic_look *look, const char *name, char *line, size_t size)
{
	char key[500];

	return source_line(look->source, nic_pci_key(look, name, key), line, size);
}

/* False when the function is gone, so that its other files mean nothing. */
static bool look_at_presence(const struct nic_look *look)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	char key[500];
	int rc = source_read(look->source, nic_pci_key(look, "config", key), &text);
	bool gone =
		rc == -EIO || (rc == 0 && str_has_prefix(buf_text(&text), "ffffffff"));

	if (rc < 0 && rc != -EIO)
		check_say_unread(look->subject, CHECK_NIC_GONE, "config", rc);
	else
		check_say(look->subject, CHECK_NIC_GONE, gone ? CHECK_FAIL : CHECK_PASS,
			gone ? "its configuration space reads all ones, or not at all: it fell off the PCI bus"
			     : "its configuration space can be read");
	return !gone;
}

/* True when the function sleeps, so that its PCIe files mean nothing. */
static bool look_at_power(const struct nic_look *look)
{
	char status[32], state[32] = "";
	int rc = nic_pci_line(look, "power/runtime_status", status, sizeof(status));

	if (rc < 0) {
		check_say_unread(
			look->subject, CHECK_NIC_POWER, "power/runtime_status", rc);
		return false;
	}
	IGNORE_RESULT(nic_pci_line(look, "power_state", state, sizeof(state)));
	check_say(look->subject, CHECK_NIC_POWER,
		strcmp(status, "error") == 0 ? CHECK_FAIL : CHECK_PASS, "%s%s%s", status,
		state[0] ? ", " : "", state);
	return strcmp(status, "suspended") == 0 || strcmp(state, "D3cold") == 0;
}

/* "8.0 GT/s PCIe" in tenths of GT/s; 0 for "Unknown". */
static unsigned int gigatransfers(const char *text)
{
	char *end;
	unsigned long whole = strtoul(text, &end, 10);

	if (end == text || whole > 1000)
		return 0;
	return (unsigned int)whole * 10 + (end[0] == '.' && end[1] >= '0' && end[1] <= '9'
							  ? (unsigned int)(end[1] - '0')
							  : 0);
}

static void look_at_pcie_speed(const struct nic_look *look)
{
	char now[40], most[40];
	bool ten_gigabit = look->function->wanted &&
			   (strcmp(look->function->wanted, "bnx2x") == 0 ||
				   strcmp(look->function->wanted, "bnxt_en") == 0);
	enum check_level level = CHECK_PASS;
	int rc = nic_pci_line(look, "current_link_speed", now, sizeof(now));

	if (rc == 0)
		rc = nic_pci_line(look, "max_link_speed", most, sizeof(most));
	if (rc == -ENOENT) /* PCI without Express */
		return;
	if (rc < 0) {
		check_say_unread(
			look->subject, CHECK_NIC_PCIE_SPEED, "current_link_speed", rc);
		return;
	}
	if (ten_gigabit && gigatransfers(now) && gigatransfers(now) <= 25)
		level = CHECK_FAIL;
	else if (!gigatransfers(now) || !gigatransfers(most))
		level = CHECK_INFO;
	else if (gigatransfers(now) < gigatransfers(most))
		level = CHECK_WARN;
	check_say(look->subject, CHECK_NIC_PCIE_SPEED, level, "%s of at most %s", now,
		most);
}

static bool width_is_real(int64_t width)
{
	return width > 0 && width < WIDTH_ALL_ONES;
}

static void look_at_pcie_width(const struct nic_look *look)
{
	int64_t now = 0, most = 0;
	int rc = nic_pci_number(look, "current_link_width", &now);

	if (rc == 0)
		rc = nic_pci_number(look, "max_link_width", &most);
	if (rc == -ENOENT || (rc == 0 && now == 0 && most == 0))
		return; /* PCI without Express, or a root complex's own function */
	if (rc < 0)
		check_say_unread(
			look->subject, CHECK_NIC_PCIE_WIDTH, "current_link_width", rc);
	else if (!width_is_real(now))
		check_say(look->subject, CHECK_NIC_PCIE_WIDTH, CHECK_FAIL,
			"link width %lld: the function does not answer", (long long)now);
	else
		check_say(look->subject, CHECK_NIC_PCIE_WIDTH,
			!width_is_real(most) ? CHECK_INFO
			: now < most         ? CHECK_WARN
					     : CHECK_PASS,
			"x%lld of at most %s%lld", (long long)now,
			width_is_real(most) ? "x" : "an unknown width, ",
			(long long)most);
}

int nic_read_aer(
	const struct nic_look *look, const char *name, bool later, struct aer_counts *ret)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	char key[500];

	TRY(source_read_at(look->source, later, nic_pci_key(look, name, key), &text));
	return aer_parse(buf_text(&text), ret);
}

/* False when the file could not be read, which is reported. */
static bool read_or_say(const struct nic_look *look, const char *name,
	enum check_code code, struct aer_counts *ret)
{
	int rc = nic_read_aer(look, name, false, ret);

	if (rc < 0)
		check_say_unread(look->subject, code, name, rc);
	return rc == 0;
}

/* Each file by itself, because one that cannot be read must not hide the others. */
static void look_at_aer(const struct nic_look *look)
{
	struct aer_counts counts;

	if (nic_read_aer(look, "aer_dev_fatal", false, &counts) == -ENOENT) {
		check_say(look->subject, CHECK_NIC_AER_FATAL, CHECK_INFO,
			"AER is not visible here: an old kernel, firmware that keeps it, or a function without it");
		return;
	}
	if (read_or_say(look, "aer_dev_correctable", CHECK_NIC_AER_CORRECTABLE, &counts))
		check_say(look->subject, CHECK_NIC_AER_CORRECTABLE,
			counts.total ? CHECK_INFO : CHECK_PASS,
			"%llu correctable error(s) since the boot%s%s",
			(unsigned long long)counts.total, counts.total ? ": " : "",
			counts.named);
	if (read_or_say(look, "aer_dev_nonfatal", CHECK_NIC_AER_NONFATAL, &counts))
		check_say(look->subject, CHECK_NIC_AER_NONFATAL,
			!counts.total                                ? CHECK_PASS
			: counts.total == counts.unsupported_request ? CHECK_WARN
								     : CHECK_FAIL,
			"%llu non-fatal error(s)%s%s", (unsigned long long)counts.total,
			counts.total ? ": " : "", counts.named);
	if (read_or_say(look, "aer_dev_fatal", CHECK_NIC_AER_FATAL, &counts))
		check_say(look->subject, CHECK_NIC_AER_FATAL,
			counts.total ? CHECK_FAIL : CHECK_PASS, "%llu fatal error(s)%s%s",
			(unsigned long long)counts.total, counts.total ? ": " : "",
			counts.named);
}

/* The root port alone counts the fatal error of a function that cannot be reached any more.
 * It counts all functions beneath it; the kernel log may tell which one it was. */
static void look_at_root_port(const struct nic_look *look)
{
	const struct nic_function *function = look->function;
	int64_t fatal, nonfatal = 0;
	bool others;
	int rc;

	if (!function->port[0])
		return;
	rc = source_number(look->source,
		PATH("%s/aer_rootport_total_err_fatal", function->port), &fatal);
	if (rc < 0)
		return; /* no AER; look_at_aer() reports that */
	IGNORE_RESULT(source_number(look->source,
		PATH("%s/aer_rootport_total_err_nonfatal", function->port), &nonfatal));
	others = (fatal || nonfatal) && look->log &&
		 kmsg_blames_others(
			 look->log, function->port_bdf, function->bdf, fatal + nonfatal);
	check_say(look->subject, CHECK_NIC_AER_ROOT_PORT,
		others     ? CHECK_INFO
		: fatal    ? CHECK_FAIL
		: nonfatal ? CHECK_WARN
			   : CHECK_PASS,
		"root port %s counts %lld fatal and %lld non-fatal error(s)%s",
		function->port_bdf, (long long)fatal, (long long)nonfatal,
		others ? ", by the kernel log of other functions" : "");
}

static void look_at_interrupts(const struct nic_look *look)
{
	struct strlist vectors CLEANUP(strlist_done) = STRLIST_INIT;
	char key[500];
	int64_t enabled = 0;
	int rc = nic_pci_number(look, "enable", &enabled);

	if (rc < 0) {
		check_say_unread(look->subject, CHECK_NIC_INTERRUPTS, "enable", rc);
		return;
	}
	IGNORE_RESULT(
		source_list(look->source, nic_pci_key(look, "msi_irqs", key), &vectors));
	if (!look->function->is_up)
		check_say(look->subject, CHECK_NIC_INTERRUPTS, CHECK_INFO,
			"the link is down; %zu MSI vector(s)", vectors.count);
	else if (!enabled)
		check_say(look->subject, CHECK_NIC_INTERRUPTS, CHECK_FAIL,
			"the link is up and the PCI function is not enabled");
	else if (vectors.count)
		check_say(look->subject, CHECK_NIC_INTERRUPTS, CHECK_PASS,
			"%zu MSI vector(s)", vectors.count);
	else
		/* PCI Express functions must have MSI (its specification, 6.1). */
		check_say(look->subject, CHECK_NIC_INTERRUPTS,
			source_has(look->source, nic_pci_key(look, "max_link_width", key))
				? CHECK_WARN
				: CHECK_INFO,
			"no MSI vector: legacy interrupts");
}

static int read_sensor(
	const struct nic_look *look, const char *hwmon, const char *what, int64_t *ret)
{
	return nic_pci_number(look, PATH("hwmon/%.30s/%s", hwmon, what), ret);
}

static void look_at_temperature(const struct nic_look *look)
{
	struct strlist sensors CLEANUP(strlist_done) = STRLIST_INIT;
	char key[500];

	if (source_list(look->source, nic_pci_key(look, "hwmon", key), &sensors) < 0)
		return;
	for (size_t i = 0; i < sensors.count; i++) {
		int64_t now, high = 0, critical = 0;

		if (read_sensor(look, sensors.items[i], "temp1_input", &now) < 0)
			continue;
		IGNORE_RESULT(read_sensor(look, sensors.items[i], "temp1_max", &high));
		IGNORE_RESULT(
			read_sensor(look, sensors.items[i], "temp1_crit", &critical));
		check_say(look->subject, CHECK_NIC_TEMPERATURE,
			critical > 0 && now >= critical ? CHECK_FAIL
			: high > 0 && now >= high       ? CHECK_WARN
							: CHECK_PASS,
			"%lld degrees C (high %lld, critical %lld)",
			(long long)now / 1000, (long long)high / 1000,
			(long long)critical / 1000);
	}
}

void nic_look_at_pci(const struct nic_look *look)
{
	bool present = look_at_presence(look);

	/* A virtual function's link, errors and power are its physical one's. */
	if (look->function->is_virtual_function)
		return;
	/* Also for a function that fell off the bus: only the port above can tell why. */
	look_at_root_port(look);
	if (!present)
		return;
	if (!look_at_power(look)) {
		look_at_pcie_speed(look);
		look_at_pcie_width(look);
	}
	look_at_aer(look);
	if (look->function->netdir[0])
		look_at_interrupts(look);
	look_at_temperature(look);
}
