/* SPDX-License-Identifier: MIT */
/* The second look, after the agent's own downloads have loaded the NICs: a driver that hangs
 * does so under load. Only what was counted since the first look is reported. */

#include "check/nic/aer.h"
#include "check/log/kmsg.h"
#include "check/nic/nic.h"

/* Correctable errors between the looks: a link at its limit. */
#define CORRECTABLE_WARN 10
#define CORRECTABLE_FAIL 1000

/* By how much the number in a file has risen between the looks; 0 where it could not be
 * read or was reset. */
static int64_t rise(const struct nic_look *look, const char *key)
{
	int64_t before = 0, after = 0;
	int rc = source_number(look->source, key, &before);

	if (rc == 0) {
		source_look(look->source, true);
		rc = source_number(look->source, key, &after);
		source_look(look->source, false);
	}
	return rc == 0 && after > before ? after - before : 0;
}

static void tx_hang_under_load(const struct nic_look *look)
{
	struct nic_tx_timeouts before, after;

	if (nic_read_tx_timeouts(look, false, &before) == 0 &&
		nic_read_tx_timeouts(look, true, &after) == 0 &&
		after.total > before.total)
		check_say(look->subject, CHECK_NIC_TX_HANG, CHECK_FAIL,
			"%lld transmit timeout(s) under load",
			(long long)(after.total - before.total));
}

static void flapping_under_load(const struct nic_look *look)
{
	char key[500];
	int64_t downs = rise(look, nic_net_key(look, "carrier_down_count", key));

	if (downs)
		check_say(look->subject, CHECK_NIC_FLAPPING, CHECK_WARN,
			"the link went down %lld time(s) under load", (long long)downs);
}

/* Reads an AER file at both looks; true when the second has more errors. */
static bool has_risen(const struct nic_look *look, const char *name,
	struct aer_counts *before, struct aer_counts *after)
{
	return nic_read_aer(look, name, false, before) == 0 &&
	       nic_read_aer(look, name, true, after) == 0 && after->total > before->total;
}

static void correctable_under_load(const struct nic_look *look)
{
	struct aer_counts before, after;
	uint64_t more;

	if (!has_risen(look, "aer_dev_correctable", &before, &after))
		return;
	more = after.total - before.total;
	check_say(look->subject, CHECK_NIC_AER_CORRECTABLE,
		more > CORRECTABLE_FAIL   ? CHECK_FAIL
		: more > CORRECTABLE_WARN ? CHECK_WARN
					  : CHECK_INFO,
		"%llu correctable error(s) under load; in all %s",
		(unsigned long long)more, after.named);
}

static void uncorrectable_under_load(const struct nic_look *look)
{
	struct aer_counts before, after;

	if (has_risen(look, "aer_dev_nonfatal", &before, &after))
		check_say(look->subject, CHECK_NIC_AER_NONFATAL,
			after.total - before.total == after.unsupported_request -
							      before.unsupported_request
				? CHECK_WARN
				: CHECK_FAIL,
			"%llu non-fatal error(s) under load; in all %s",
			(unsigned long long)(after.total - before.total), after.named);
	if (has_risen(look, "aer_dev_fatal", &before, &after))
		check_say(look->subject, CHECK_NIC_AER_FATAL, CHECK_FAIL,
			"%llu fatal error(s) under load; in all %s",
			(unsigned long long)(after.total - before.total), after.named);
}

static void root_port_under_load(const struct nic_look *look)
{
	const char *port = look->function->port;
	int64_t fatal = rise(look, PATH("%s/aer_rootport_total_err_fatal", port));
	int64_t nonfatal = rise(look, PATH("%s/aer_rootport_total_err_nonfatal", port));

	if (look->later_log &&
		kmsg_blames_others(look->later_log, look->function->port_bdf,
			look->function->bdf, fatal + nonfatal))
		return;
	if (fatal || nonfatal)
		check_say(look->subject, CHECK_NIC_AER_ROOT_PORT,
			fatal ? CHECK_FAIL : CHECK_WARN,
			"root port %s counted %lld fatal and %lld non-fatal error(s) under load",
			look->function->port_bdf, (long long)fatal, (long long)nonfatal);
}

void nic_look_at_load(const struct nic_look *look)
{
	const struct nic_function *function = look->function;

	nic_look_at_log(look, true);
	if (function->netdir[0]) {
		tx_hang_under_load(look);
		flapping_under_load(look);
		nic_look_at_errors(look, true);
		nic_look_at_counters(look, true);
	}
	if (!function->bdf[0] || function->is_virtual_function)
		return;
	correctable_under_load(look);
	uncorrectable_under_load(look);
	if (function->port[0])
		root_port_under_load(look);
	nic_look_at_devlink(look, true);
}
