/* SPDX-License-Identifier: MIT */
/* Where the news of a wait (base/wait.h) goes beside the log: into the journal, and to
 * whoever gets the events. */
#ifndef PROMENADE_REPORT_WAIT_NEWS_H
#define PROMENADE_REPORT_WAIT_NEWS_H

#include "base/wait.h"
#include "report/events.h"
#include "report/journal.h"

struct wait_news_sink {
	struct journal *journal;
	struct report *report; /* NULL: there are no events */
};

/* Sends the news of these waits to sink, which is borrowed; NULL: nowhere any more. */
void wait_news_connect(struct waits *waits, struct wait_news_sink *sink);

#endif
