/* SPDX-License-Identifier: MIT */
#include "fetch/clock_gap.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/str.h"

#define MINUTE_S 60
#define DAY_S 86400

bool clock_gap_is_wide(int64_t one, int64_t other)
{
	return llabs(one - other) > DAY_S;
}

const char *clock_gap_describe(
	int64_t server, int64_t machine, char ret[CLOCK_GAP_TEXT_SIZE])
{
	const bool is_wide = clock_gap_is_wide(server, machine);
	const long long unit_s = is_wide ? DAY_S : MINUTE_S;
	char server_text[STR_TIME_SIZE], machine_text[STR_TIME_SIZE];

	(void)snprintf(ret, CLOCK_GAP_TEXT_SIZE,
		"the boot server's clock (%s) is %lld %s %s the machine's clock (%s)",
		str_time(server, server_text),
		(llabs(server - machine) + unit_s / 2) / unit_s,
		is_wide ? "day(s)" : "minutes", server > machine ? "ahead of" : "behind",
		str_time(machine, machine_text));
	return ret;
}
