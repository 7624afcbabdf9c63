/* SPDX-License-Identifier: MIT */
#include "base/wait.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "base/fs.h"

/* How often the consoles hear it. */
#define SAY_MS 10000U
#define SAY_HELD_MS 30000U

/* With those pauses, whoever gets the events hears of a wait every 50 or 60 s. */
#define REPORT_MS 45000U

/* What goes on is news again after this time, then after twice as long, and so on: a
 * machine that waits for weeks must not fill the kernel log. */
#define NEWS_AGAIN_MS 600000U

/* A file that is older was left by a process that was killed. */
#define STALE_MS 60000U

/* A screen has 25 lines. */
#define EVIDENCE_LINES 12U

/* Times within a text, so that whoever shows it later shows the right age. The blank parts
 * them from a URL, of which str_show() leaves out the end. */
#define AGE_MARK " {since %llu}"
#define LEFT_MARK " {in %llu}"

uint64_t wait_now_ms(void)
{
	struct timespec now = {0, 0};

	(void)clock_gettime(CLOCK_BOOTTIME, &now); /* cannot fail on Linux >= 2.6.39 */
	return (uint64_t)now.tv_sec * 1000U + (uint64_t)now.tv_nsec / 1000000U;
}

void wait_enter(struct waits *waits, const char *step)
{
	if (waits->worker)
		(void)str_copy(waits->worker->step, sizeof(waits->worker->step), step);
}

static void add_end(const struct wait *wait, struct buf *text)
{
	const char *separator = wait->next ? ", " : "; ";

	if (wait->end_ms)
		buf_printf(text, "%s%s" LEFT_MARK, separator,
			wait->end ? wait->end : "gives up",
			(unsigned long long)wait->end_ms);
	else if (wait->end)
		buf_printf(text, "%s%s", separator, wait->end);
}

static void add_wait(const struct wait *wait, struct strlist *lines)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;

	buf_printf(&text, "waiting for %s" AGE_MARK, wait->what,
		(unsigned long long)wait->since_ms);
	if (wait->seen)
		buf_printf(&text, ": %s", wait->seen);
	if (wait->next)
		buf_printf(&text, "; %s" LEFT_MARK, wait->next,
			(unsigned long long)wait->next_ms);
	add_end(wait, &text);
	if (wait->advice)
		buf_printf(&text, ". %s", wait->advice);
	strlist_add(lines, buf_text(&text));
}

/* A single piece of evidence is in `seen` already. */
static void add_evidence(const struct strlist *evidence, struct strlist *lines)
{
	size_t count = evidence && evidence->count > 1 ? evidence->count : 0;
	size_t shown = count < EVIDENCE_LINES ? count : EVIDENCE_LINES;

	for (size_t i = 0; i < shown; i++)
		strlist_printf(lines, "evidence: %s", evidence->items[i]);
	if (count > shown)
		strlist_printf(lines, "evidence: and %zu more", count - shown);
}

static void add_held(const struct wait *wait, struct strlist *lines)
{
	struct buf remedy CLEANUP(buf_done) = BUF_INIT;

	strlist_printf(lines, "what happened: %s", wait->seen);
	add_evidence(wait->evidence, lines);
	strlist_printf(lines, "this machine: %s", wait->machine);
	buf_printf(&remedy, "what to do: %s This machine %s" LEFT_MARK, wait->advice,
		wait->next, (unsigned long long)wait->next_ms);
	add_end(wait, &remedy);
	strlist_add(lines, buf_text(&remedy));
}

/* The text with its marks replaced by what they mean now. */
static void fill_times(const char *text, uint64_t now_ms, struct buf *ret)
{
	while (*text) {
		size_t plain = strcspn(text + 1, " ") + 1;
		unsigned long long at_ms;
		int len = 0;

		if (sscanf(text, AGE_MARK "%n", &at_ms, &len) == 1 && len) {
			if (now_ms >= at_ms + 1000)
				buf_printf(
					ret, ", %llu s so far", (now_ms - at_ms) / 1000);
		} else if (sscanf(text, LEFT_MARK "%n", &at_ms, &len) == 1 && len) {
			if (at_ms > now_ms)
				buf_printf(
					ret, " in %llu s", (at_ms - now_ms + 999) / 1000);
			else
				buf_add_str(ret, " now");
		} else {
			buf_add(ret, text, plain);
			len = (int)plain;
		}
		text += len;
	}
}

/* Behind a number that changes although the text says the same: a duration, a count, a
 * part of a date. */
static const char *skip_number(const char *text)
{
	static const char *const units[] = {
		" ms", " milliseconds", " s", " attempts", " DISCOVER", " UTC"};
	const char *end = text + strspn(text, "0123456789");

	if (end == text)
		return text;
	if (*end && strchr("-: ", *end) && end[1] >= '0' && end[1] <= '9')
		return end;
	for (size_t i = 0; i < ARRAY_LEN(units); i++)
		if (str_has_prefix(end, units[i]))
			return end;
	return text;
}

/* FNV-1a. */
static uint32_t digest(uint32_t sum, const char *text)
{
	for (const char *p = text ? text : ""; *p; p++) {
		p = skip_number(p);
		sum = (sum ^ (unsigned char)*p) * 16777619U;
	}
	return sum;
}

static bool is_news(struct waits *waits, uint32_t text, uint64_t now_ms)
{
	struct wait_told *news = &waits->told[waits->told_next];

	for (size_t i = 0; i < WAIT_TEXTS_MAX; i++) {
		struct wait_told *old = &waits->told[i];

		if (old->text != text || !old->pause_ms)
			continue;
		if (now_ms - old->at_ms < old->pause_ms)
			return false;
		*old = (struct wait_told){text, now_ms, 2 * old->pause_ms};
		return true;
	}
	*news = (struct wait_told){text, now_ms, NEWS_AGAIN_MS};
	waits->told_next = (waits->told_next + 1) % WAIT_TEXTS_MAX;
	return true;
}

/* The place of the step, or a free one; NULL: none is left. */
static struct wait_shown *find_shown(struct waits *waits, const char *step)
{
	struct wait_shown *unused = NULL;

	for (size_t i = 0; i < WAITS_MAX; i++) {
		struct wait_shown *shown = &waits->shown[i];

		if (shown->step && strcmp(shown->step, step) == 0)
			return shown;
		if (!shown->step && !unused)
			unused = shown;
	}
	return unused;
}

static bool is_due(const struct wait_shown *shown, const struct wait *wait, uint32_t text,
	uint64_t now_ms)
{
	if (!wait->next && now_ms - wait->since_ms < SAY_MS)
		return false;
	if (!shown->step || (wait->next && shown->text != text))
		return true;
	return now_ms - shown->at_ms >= (wait->held ? SAY_HELD_MS : SAY_MS);
}

static const char *state_of(const struct wait *wait)
{
	return wait->state ? wait->state : wait->held ? "held" : "wait";
}

static void file_path(const char *step, char path[64])
{
	(void)snprintf(path, 64, WAIT_PATH "%s", step);
}

/* Its time, its state, and its lines, times as marks. */
static void keep(const struct waits *waits, const char *step, const char *state,
	const struct strlist *lines, uint64_t now_ms)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	struct fs_content content = {.mode = 0644};
	char path[64];

	buf_printf(&text, "%llu %s\n", (unsigned long long)now_ms, state);
	for (size_t i = 0; i < lines->count; i++) {
		buf_add_shown(&text, lines->items[i]);
		buf_add_str(&text, "\n");
	}
	if (text.failed)
		return;
	content.bytes = text.bytes;
	content.len = text.len;
	file_path(step, path);
	/* The wait goes on without it. */
	IGNORE_RESULT(fs_replace(waits->sys, waits->run_fd, path, &content, NULL));
}

static void say(struct waits *waits, const struct wait *wait, const char *step,
	const char *text, bool news)
{
	const char *state = state_of(wait);
	bool is_error = wait->is_error || wait->held;

	if (!news) {
		log_again(step, state, "%s", text);
		return;
	}
	log_event(is_error ? LOG_LEVEL_ERROR : LOG_LEVEL_NOTICE, step, state, "%s", text);
	if (waits->tell)
		waits->tell(waits->context, step, state, text);
}

static void report(const struct waits *waits, const struct wait *wait, const char *step,
	const char *line, bool news, uint64_t now_ms)
{
	uint64_t left_ms =
		wait->next && wait->next_ms > now_ms ? wait->next_ms - now_ms : 0;

	if (waits->report)
		waits->report(waits->context,
			&(struct wait_report){wait, step, wait->held ? wait->seen : line,
				(unsigned int)((left_ms + 999) / 1000), news});
}

void wait_show(struct waits *waits, const struct wait *wait, uint64_t now_ms)
{
	const char *step = wait->step ? wait->step : waits->step;
	uint32_t text = digest(digest(2166136261U, wait->what), wait->seen);
	struct strlist lines CLEANUP(strlist_done) = STRLIST_INIT;
	struct wait_shown *shown;
	bool news, reports;

	if (!waits->sys || !step)
		return;
	shown = find_shown(waits, step);
	if (!shown || !is_due(shown, wait, text, now_ms))
		return;
	news = is_news(waits, text, now_ms);
	reports = news || !shown->step || now_ms - shown->reported_ms >= REPORT_MS;
	*shown = (struct wait_shown){
		step, text, now_ms, reports ? now_ms : shown->reported_ms};
	(wait->held ? add_held : add_wait)(wait, &lines);
	for (size_t i = 0; i < lines.count; i++) {
		struct buf line CLEANUP(buf_done) = BUF_INIT;

		fill_times(lines.items[i], now_ms, &line);
		say(waits, wait, step, buf_text(&line), news);
		if (reports && i == 0)
			report(waits, wait, step, buf_text(&line), news, now_ms);
	}
	keep(waits, step, state_of(wait), &lines, now_ms);
}

void wait_end(struct waits *waits, const char *step)
{
	struct wait_shown *shown;
	char path[64];

	step = step ? step : waits->step;
	shown = step ? find_shown(waits, step) : NULL;
	if (!shown || !shown->step)
		return;
	*shown = (struct wait_shown){.step = NULL};
	file_path(step, path);
	/* One that stays is stale soon. */
	IGNORE_RESULT(fs_remove(waits->sys, waits->run_fd, path, NULL));
}

static int list_lines(char *text, const char *step, uint64_t now_ms, struct strlist *ret)
{
	char *head = strsep(&text, "\n"), *state = strchr(head, ' ');

	if (!state || now_ms - strtoull(head, NULL, 10) > STALE_MS)
		return 0;
	for (char *line; (line = strsep(&text, "\n")) && *line;) {
		struct buf filled CLEANUP(buf_done) = BUF_INIT;

		fill_times(line, now_ms, &filled);
		strlist_add(ret, step);
		strlist_add(ret, state + 1);
		strlist_add(ret, buf_text(&filled));
	}
	return ret->failed ? -ENOMEM : 0;
}

int wait_list(int run_fd, uint64_t now_ms, struct strlist *ret)
{
	struct strlist paths CLEANUP(strlist_done) = STRLIST_INIT;

	TRY(fs_glob(run_fd, WAIT_PATH "*", &paths));
	for (size_t i = 0; i < paths.count; i++) {
		struct buf text CLEANUP(buf_done) = BUF_INIT;
		const char *step = strstr(paths.items[i], WAIT_PATH) + strlen(WAIT_PATH);

		/* A wait that ends meanwhile takes its file along. */
		if (fs_read(run_fd, paths.items[i], FS_TEXT_MAX, &text, NULL) == 0 &&
			text.len)
			TRY(list_lines(text.bytes, step, now_ms, ret));
	}
	return 0;
}
