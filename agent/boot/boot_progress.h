/* SPDX-License-Identifier: MIT */
/* The progress of a download, on the consoles and in events. */
#ifndef PROMENADE_BOOT_BOOT_PROGRESS_H
#define PROMENADE_BOOT_BOOT_PROGRESS_H

#include "boot/boot_network.h"
#include "report/events.h"

struct boot_progress {
	struct boot_network *network;
	struct report *report;
	uint64_t next_ms, event_ms;
	const char *what;
	uint64_t since_ms, first,
		last;  /* when it began, and how far it was then and is now */
	bool complete; /* the last line said 100 % */
};

/* For step_context.progress. context is a struct boot_progress. */
void boot_show_progress(void *context, const char *what, uint64_t done, uint64_t total);

#endif
