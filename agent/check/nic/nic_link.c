/* SPDX-License-Identifier: MIT */
/* What the netdev's files say (Documentation/ABI/testing/sysfs-class-net). */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "check/log/kmsg.h"
#include "check/nic/ethtool.h"
#include "check/nic/nic.h"

/* A link that goes down once or twice while a switch port negotiates is no fault. */
#define FLAPS_WARN 2

/* linux/netdevice.h NET_ADDR_RANDOM */
#define ADDRESS_RANDOM 1

static void look_at_carrier(const struct nic_look *look)
{
	struct check_subject *subject = look->subject;
	int64_t carrier;
	int rc = nic_net_number(look, "carrier", &carrier);

	/* carrier_show(): EINVAL while the link is administratively down. */
	if (rc == -EINVAL)
		check_say(subject, CHECK_NIC_CARRIER,
			subject->boot ? CHECK_UNKNOWN : CHECK_INFO,
			"the link is administratively down, so its carrier is not known");
	else if (rc < 0)
		check_say_unread(look->subject, CHECK_NIC_CARRIER, "carrier", rc);
	else if (carrier == 1)
		check_say(subject, CHECK_NIC_CARRIER, CHECK_PASS, "carrier");
	else
		check_say(subject, CHECK_NIC_CARRIER,
			subject->boot ? CHECK_FAIL : CHECK_INFO, "no carrier");
}

static void look_at_state(const struct nic_look *look)
{
	char state[32];
	bool carrier = nic_has_carrier(look);
	int rc = nic_net_line(look, "operstate", state, sizeof(state));

	if (rc < 0) {
		check_say_unread(look->subject, CHECK_NIC_STATE, "operstate", rc);
		return;
	}
	check_say(look->subject, CHECK_NIC_STATE,
		carrier && strcmp(state, "up") != 0 && strcmp(state, "unknown") != 0
			? CHECK_WARN
			: CHECK_PASS,
		"operstate %s%s", state, carrier ? " with carrier" : "");
}

static int count_downs(const struct nic_look *look, int64_t *ret)
{
	int rc = nic_net_number(look, "carrier_down_count", ret);

	if (rc != -ENOENT)
		return rc;
	/* Before Linux 4.16 ups and downs are counted together. */
	TRY(nic_net_number(look, "carrier_changes", ret));
	*ret /= 2;
	return 0;
}

/* Switches are restarted now and then, so that one more loss a day is allowed. */
static long days_up(const struct nic_look *look)
{
	char line[64];

	if (source_line(look->source, "proc/uptime", line, sizeof(line)) < 0)
		return 0;
	return strtol(line, NULL, 10) / 86400;
}

/* bnxt_en and mlx5 count the losses on the cable, which no setting of the host causes. INT32_MAX if there is no such counter. */
static int64_t count_physical_downs(const struct nic_look *look)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	uint64_t count = INT32_MAX;
	char value[24];

	if (source_read(look->source, PATH("ethtool/%s/stats", look->function->name),
		    &text) == 0 &&
		(ethtool_value(
			 buf_text(&text), "link_down_events", value, sizeof(value)) ||
			ethtool_value(buf_text(&text), "link_down_events_phy", value,
				sizeof(value))))
		IGNORE_RESULT(str_to_u64(value, INT32_MAX, &count));
	return (int64_t)count;
}

/* How many of the losses somebody's setting made (MTU, rings, XDP, `ip link set down`).
 * The drivers log each other loss. Where the log still tells of the card from its start,
 * all that it has no line for were asked for; else, one for each "up" that follows "up".
 * tg3 announces the losses by `ethtool -s`. */
static int64_t count_asked(const struct nic_look *look, int64_t downs)
{
	const char *rest = look->log && look->function->wanted ? look->log : "";
	struct kmsg_record record;
	bool found = false, whole = false, was_up = false, announced = false;
	int64_t asked = 0, logged = 0, physical;

	while (kmsg_next(&rest, &record)) {
		const char *link = strstr(record.text, "Link is ");
		bool up = link && (link[8] == 'u' || link[8] == 'U');

		if (!strstr(record.text, look->function->bdf))
			continue;
		if (link) {
			asked += up ? was_up : announced;
			logged += !up && !announced;
			was_up = up;
		}
		found |= strstr(record.text, " found") ||
			 strstr(record.text, "Tigon3 [") ||
			 strstr(record.text, "renamed from");
		whole |= found && up;
		announced = strstr(record.text, "during phy settings change");
	}
	/* A reset of the firmware clears its counter, so logged losses always count. */
	physical = whole || !downs ? 0 : count_physical_downs(look);
	if (physical < logged)
		physical = logged;
	if (whole || downs - physical > asked)
		asked = downs - physical;
	return asked < 0 ? 0 : asked < downs ? asked : downs;
}

static void look_at_flapping(const struct nic_look *look)
{
	int64_t downs, asked;
	long days = days_up(look);
	int rc = count_downs(look, &downs);

	if (rc < 0) {
		check_say_unread(
			look->subject, CHECK_NIC_FLAPPING, "carrier_down_count", rc);
		return;
	}
	asked = count_asked(look, downs);
	check_say(look->subject, CHECK_NIC_FLAPPING,
		downs - asked > FLAPS_WARN + days ? CHECK_WARN : CHECK_PASS,
		"the link went down %lld time(s)%s (warn above %ld)",
		(long long)(downs - asked), asked ? " by itself" : "", FLAPS_WARN + days);
}

bool nic_has_carrier(const struct nic_look *look)
{
	int64_t carrier = 0;

	return nic_net_number(look, "carrier", &carrier) == 0 && carrier == 1;
}

/* Of the known drivers only b44 is for 100 Mb/s chips. */
static bool is_gigabit(const struct nic_look *look)
{
	const char *wanted = look->function->wanted;

	return wanted && strcmp(wanted, "b44") != 0;
}

/* Half duplex means that one end does not negotiate: frames are lost by late collisions. Only
 * a chip of 100 Mb/s may rightly have it, at a hub. */
static void look_at_duplex(const struct nic_look *look, int64_t speed)
{
	bool gigabit = speed >= 1000 || is_gigabit(look);
	char duplex[16];
	enum check_level level = CHECK_INFO; /* "unknown" */
	int rc = nic_net_line(look, "duplex", duplex, sizeof(duplex));

	if (rc < 0) {
		check_say_unread(look->subject, CHECK_NIC_DUPLEX, "duplex", rc);
		return;
	}
	if (strcmp(duplex, "full") == 0)
		level = CHECK_PASS;
	else if (strcmp(duplex, "half") == 0)
		level = gigabit ? CHECK_FAIL : CHECK_WARN;
	check_say(look->subject, CHECK_NIC_DUPLEX, level, "%s duplex at %lld Mb/s",
		duplex, (long long)speed);
}

/* The fastest speed that both ends announce; 0 where the other end's is not known.
 * ret_forced: a setting chose the speed, without negotiation. */
static int64_t common_speed(const struct nic_look *look, bool *ret_forced)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	char key[80], value[24] = "";
	uint64_t speed = 0;

	(void)snprintf(key, sizeof(key), "ethtool/%s/link", look->function->name);
	*ret_forced = source_read(look->source, key, &text) == 0 &&
		      ethtool_value(buf_text(&text), "autoneg", value, sizeof(value)) &&
		      strcmp(value, "off") == 0;
	if (!ethtool_value(buf_text(&text), "common", value, sizeof(value)) ||
		!str_to_u64(value, INT32_MAX, &speed))
		return 0;
	return (int64_t)speed;
}

/* A link that is slower than both ends offer lacks pairs or lanes of its cable, and so does a
 * server's port at 10 or 100 Mb/s. */
static void look_at_speed(const struct nic_look *look)
{
	char why[80] = "";
	int64_t speed = -1, common;
	bool forced;
	int rc;

	if (!nic_has_carrier(look))
		return;
	rc = nic_net_number(look, "speed", &speed);
	if (rc < 0 || speed < 0) {
		check_say(look->subject, CHECK_NIC_SPEED, CHECK_INFO,
			"the driver tells no speed");
		return;
	}
	common = common_speed(look, &forced);
	if (common > speed)
		(void)snprintf(why, sizeof(why), ", and both ends announce %lld",
			(long long)common);
	else if (speed < 1000 && is_gigabit(look))
		(void)snprintf(why, sizeof(why), ": less than 1000 on a server's port");
	check_say(look->subject, CHECK_NIC_SPEED,
		!why[0]  ? CHECK_PASS
		: forced ? CHECK_INFO
			 : CHECK_WARN,
		"%lld Mb/s%s%s", (long long)speed, why,
		why[0] && forced ? ", by a setting without negotiation" : "");
	look_at_duplex(look, speed);
}

int nic_read_tx_timeouts(
	const struct nic_look *look, bool later, struct nic_tx_timeouts *ret)
{
	struct strlist queues CLEANUP(strlist_done) = STRLIST_INIT;
	char key[500];

	*ret = (struct nic_tx_timeouts){0};
	TRY(source_list(look->source, nic_net_key(look, "queues", key), &queues));
	for (size_t i = 0; i < queues.count; i++) {
		int64_t count;

		if (!str_has_prefix(queues.items[i], "tx-"))
			continue;
		TRY(nic_net_number_at(look, later,
			PATH("queues/%.40s/tx_timeout", queues.items[i]), &count));
		ret->queues++;
		ret->hung += count > 0;
		ret->total += count;
	}
	return ret->queues ? 0 : -ENOENT;
}

static void look_at_tx_hang(const struct nic_look *look)
{
	struct nic_tx_timeouts found;
	int rc = nic_read_tx_timeouts(look, false, &found);

	if (rc < 0)
		check_say_unread(
			look->subject, CHECK_NIC_TX_HANG, "queues/tx-*/tx_timeout", rc);
	else
		check_say(look->subject, CHECK_NIC_TX_HANG,
			found.total ? CHECK_FAIL : CHECK_PASS,
			"%lld transmit timeout(s) in %u of %u queue(s)",
			(long long)found.total, found.hung, found.queues);
}

/* True for a partition (NPAR) of bnx2x that has iSCSI or FCoE alone: it has no MAC address,
 * and its port has one. */
static bool is_storage_partition(const struct nic_look *look)
{
	char port[64];

	return strcmp(look->function->driver, "bnx2x") == 0 &&
	       nic_net_line(look, "phys_port_id", port, sizeof(port)) == 0 &&
	       port[strspn(port, "0")];
}

static void look_at_address(const struct nic_look *look)
{
	char address[64];
	int64_t type = -1;
	int rc = nic_net_line(look, "address", address, sizeof(address));
	bool ours = look->function->wanted && !look->function->is_virtual_function;

	if (rc < 0) {
		check_say_unread(look->subject, CHECK_NIC_ADDRESS, "address", rc);
		return;
	}
	IGNORE_RESULT(nic_net_number(look, "addr_assign_type", &type));
	if (strcmp(address, "00:00:00:00:00:00") == 0)
		check_say(look->subject, CHECK_NIC_ADDRESS,
			is_storage_partition(look) ? CHECK_INFO
			: ours                     ? CHECK_FAIL
						   : CHECK_WARN,
			"the MAC address is all zeros");
	else if (type == ADDRESS_RANDOM && ours)
		check_say(look->subject, CHECK_NIC_ADDRESS, CHECK_FAIL,
			"%s is a random MAC address: the card has none of its own",
			address);
	else
		check_say(look->subject, CHECK_NIC_ADDRESS, CHECK_PASS, "%s%s", address,
			type == ADDRESS_RANDOM ? " (random)" : "");
}

static void look_at_identity(const struct nic_look *look)
{
	char port[64] = "";
	int64_t mtu = 0, dev_port = 0;
	int rc = nic_net_number(look, "mtu", &mtu);

	if (rc < 0) {
		check_say_unread(look->subject, CHECK_NIC_IDENTITY, "mtu", rc);
		return;
	}
	IGNORE_RESULT(nic_net_number(look, "dev_port", &dev_port));
	IGNORE_RESULT(nic_net_line(look, "phys_port_id", port, sizeof(port)));
	check_say(look->subject, CHECK_NIC_IDENTITY, CHECK_PASS,
		"mtu %lld, port %lld%s%s%s", (long long)mtu, (long long)dev_port,
		port[0] ? ", id " : "", port,
		look->function->is_slave ? ", in a bond, team or bridge" : "");
}

void nic_look_at_link(const struct nic_look *look)
{
	look_at_carrier(look);
	look_at_state(look);
	look_at_flapping(look);
	look_at_speed(look);
	look_at_tx_hang(look);
	nic_look_at_errors(look, false);
	look_at_address(look);
	look_at_identity(look);
}
