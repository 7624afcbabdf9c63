/* SPDX-License-Identifier: MIT */
#include "report/wait_news.h"

#include <string.h>

/* With more, an event could be too long to be sent. */
#define EVIDENCE_BYTES_MAX 1500U

static void tell(void *context, const char *step, const char *state, const char *text)
{
	struct wait_news_sink *to = context;

	journal_add(to->journal, step, state, text);
	if (strcmp(state, "heard") == 0) /* of the wire, and no wait */
		report_start(to->report, step, text);
}

static json_t *list_evidence(const struct strlist *evidence)
{
	json_t *list = evidence && evidence->count > 1 ? json_array() : NULL;

	for (size_t i = 0, len = 0; list && i < evidence->count; i++) {
		len += strlen(evidence->items[i]) + 4;
		if (len > EVIDENCE_BYTES_MAX)
			break;
		(void)json_array_append_new(list, json_text(evidence->items[i]));
	}
	return list;
}

/* A machine that is held has failed; any other wait is the start of something. */
static void report(void *context, const struct wait_report *news)
{
	const struct wait *wait = news->wait;
	const enum report_kind first = wait->held ? REPORT_KIND_FAIL : REPORT_KIND_START;

	report_add(((struct wait_news_sink *)context)->report,
		news->is_news ? first : REPORT_KIND_PROGRESS, news->step, news->text,
		json_pack("{s:s, s:s*, s:s*, s:o*, s:o*}", "state",
			wait->held ? "held" : "waiting", "code", wait->code, "remedy",
			wait->advice, "retry",
			news->retry_s ? json_integer(news->retry_s) : NULL, "evidence",
			list_evidence(wait->evidence)));
}

void wait_news_connect(struct waits *waits, struct wait_news_sink *sink)
{
	waits->tell = sink ? tell : NULL;
	waits->report = sink ? report : NULL;
	waits->context = sink;
}
