/* SPDX-License-Identifier: MIT */
/* The event "promenade/inventory": the processors, memory, NICs and disks of a machine that has no role. */
#ifndef PROMENADE_REPORT_INVENTORY_H
#define PROMENADE_REPORT_INVENTORY_H

#include "report/events.h"
#include "role/role.h"

/* Zeroed it is ready. The owner buf_done()s sent. */
struct report_inventory {
	struct buf sent;
	uint64_t repeat_ms;
};

/* Sends the event if it has changed or has not been sent for some minutes. */
void report_inventory(struct report *report, const struct facts *facts, uint64_t now_ms,
	struct report_inventory *last);

/* Tells `promenade serve` which used disk the role would install to, for bmc.eraseOnce. */
void report_proposal(struct report *report, const struct facts *facts,
	const struct role_install *install);

/* Offers a disk for the operator's approval, unless Promenade has installed or formatted it. disk may be NULL. */
void report_used_disk(struct report *report, const struct facts *facts,
	const struct role_install *install, const struct fact_disk *disk);

#endif
