/* SPDX-License-Identifier: MIT */
#include "boot/boot_progress.h"

#include <stdio.h>

#include "base/log.h"
#include "report/events.h"

/* How often the progress of a download is shown. */
#define PROGRESS_EVERY_MS 2000U
#define PROGRESS_EVENT_MS 10000U

/* ", 1:05 left", by the pace so far; "" until there is one, and at the end. */
static void estimate_rest(const struct boot_progress *progress, uint64_t now_ms,
	uint64_t total, char ret[32])
{
	uint64_t kib = (progress->last - progress->first) / 1024;
	unsigned long long rest_s;

	ret[0] = '\0';
	if (!kib || progress->last >= total)
		return;
	rest_s = (total - progress->last) / 1024 * (now_ms - progress->since_ms) / kib /
			 1000 +
		 1;
	(void)snprintf(ret, 32, ", %llu:%02llu left", rest_s / 60, rest_s % 60);
}

/* A bar that a person sees move and a machine can parse: "[#####.....]  50 % 6 of 12
 * MiB". */
void boot_show_progress(void *context, const char *what, uint64_t done, uint64_t total)
{
	struct boot_progress *progress = context;
	char bar[21], rest[32];
	struct env *env = progress->network->machine->env;
	uint64_t now = env->now_ms();
	size_t full = total ? (size_t)(done * 20 / total) : 0;
	bool complete = total && done == total;

	if (what != progress->what || done < progress->last)
		*progress = (struct boot_progress){.network = progress->network,
			.report = progress->report,
			.event_ms = now + PROGRESS_EVENT_MS,
			.what = what,
			.since_ms = now,
			.first = done};
	progress->last = done;
	if (now >= progress->event_ms && env->waits.step) {
		progress->event_ms = now + PROGRESS_EVENT_MS;
		report_percent(progress->report, env->waits.step, what, done, total);
	}
	if (!total || (complete ? progress->complete : now < progress->next_ms))
		return;
	progress->complete = complete;
	progress->next_ms = now + PROGRESS_EVERY_MS;
	for (size_t i = 0; i < 20; i++)
		bar[i] = i < full ? '#' : '.';
	bar[20] = '\0';
	estimate_rest(progress, now, total, rest);
	log_event(LOG_LEVEL_INFO, "fetch", "progress",
		"[%s] %3u %% %s, %llu of %llu KiB%s", bar,
		(unsigned int)(done * 100 / total), what, (unsigned long long)done / 1024,
		(unsigned long long)total / 1024, rest);
}
