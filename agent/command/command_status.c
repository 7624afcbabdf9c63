/* SPDX-License-Identifier: MIT */
/* `promenade status`: the journal of the last boot, and what the machine waits for now, as
 * a table, as JSON or as a picture. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "base/fs.h"
#include "base/wait.h"
#include "command/command.h"
#include "command/command_parts.h"
#include "host/env.h"
#include "kube/pki/pki_expiry.h"
#include "member/upgrade/survey.h"
#include "record/record.h"
#include "report/journal.h"
#include "formats/json.h"
#include "formats/json_text.h"
#include "formats/timeline.h"

struct row {
	char boot[40];
	char time[24];
	char step[24];
	char state[16];
	const char *message; /* inside the journal's text */
};

/* Value behind the word "key=" up to the next space, into ret. False when it is not
 * there.
 */
static bool take(const char *line, const char *key, char *ret, size_t size)
{
	const char *at = strstr(line, key);
	size_t len;

	while (at && at != line && at[-1] != ' ') /* "boot=" ends with "t=" */
		at = strstr(at + 1, key);
	if (!at)
		return false;
	at += strlen(key);
	len = strcspn(at, " ");
	if (len >= size)
		return false;
	str_copy_bytes(ret, size, at, len);
	return true;
}

/* One line of journal.h's form; a torn last line of a crash is no row. */
static bool parse_row(char *line, struct row *ret)
{
	char *message = strstr(line, " msg=\"");
	size_t len = strlen(line);

	if (!message || len == 0 || line[len - 1] != '"')
		return false;
	line[len - 1] = '\0';
	*message = '\0';
	ret->message = message + strlen(" msg=\"");
	return take(line, "boot=", ret->boot, sizeof(ret->boot)) &&
	       take(line, "t=", ret->time, sizeof(ret->time)) &&
	       take(line, "step=", ret->step, sizeof(ret->step)) &&
	       take(line, "state=", ret->state, sizeof(ret->state));
}

/* Of an OS that was named, its own; else this boot's, or the one that the OS kept. */
static int read_journal(
	const struct env *env, const char *root, struct buf *ret, struct err *err)
{
	bool named = strcmp(root, "/") != 0;
	int rc = named ? -ENOENT
		       : fs_read(env->run_fd, JOURNAL_RUN_PATH, FS_TEXT_MAX, ret, err);

	if (rc == -ENOENT)
		rc = record_read(env->target_fd, RECORD_JOURNAL, ret, err);
	if (rc == -EACCES)
		return err_set(err, EACCES, "only root can read the journal; use sudo");
	if (rc != -ENOENT)
		return rc;
	return err_set(err, ENOENT,
		"no journal in '%s" RECORD_JOURNAL
		"'%s: this machine was not booted by promenade%s",
		named ? root : "", named ? "" : " nor in /" JOURNAL_RUN_PATH,
		named ? ", or its /var is not mounted there" : "");
}

/* time NULL: now. */
static int add_row(json_t *rows, const char *time, const char *step, const char *state,
	const char *message)
{
	return json_array_append_new(
		rows, json_pack("{s:o*, s:o, s:o, s:o}", "t",
			      time ? json_real(strtod(time, NULL)) : NULL, "step",
			      json_text(step), "state", json_text(state), "message",
			      json_text(message)));
}

/* The rows of the newest boot only: a line of another boot starts anew. */
static int add_journal(char *text, json_t *top)
{
	json_t *steps = json_object_get(top, "steps");
	char boot[40] = "", *line;
	struct row row;

	while ((line = strsep(&text, "\n"))) {
		if (!parse_row(line, &row))
			continue;
		if (strcmp(boot, row.boot) != 0)
			TRY(json_array_clear(steps));
		(void)str_copy(boot, sizeof(boot), row.boot);
		TRY(add_row(steps, row.time, row.step, row.state, row.message));
	}
	return json_object_set_new(top, "boot", json_text(boot));
}

static void print_rows(const json_t *rows, struct buf *out)
{
	size_t i;
	json_t *row;

	json_array_foreach(rows, i, row)
	{
		char time[24] = "now";

		if (json_object_get(row, "t"))
			(void)snprintf(time, sizeof(time), "%.3f",
				json_real_value(json_object_get(row, "t")));
		buf_printf(out, "%10s  %-10s %-8s %s\n", time, json_text_at(row, "step"),
			json_text_at(row, "state"), json_text_at(row, "message"));
	}
}

/* The journal's clock starts with the kernel. A step whose work was done before has one line, at its end. */
static int draw(const json_t *top, struct buf *out)
{
	const json_t *rows = json_object_get(top, "steps");
	struct timeline timeline = {.count = 0};
	bool has_failed = false;

	timeline_enter(&timeline, "kernel", 0);
	for (size_t i = 0; i < json_array_size(rows); i++) {
		const json_t *row = json_array_get(rows, i);
		const char *state = json_text_at(row, "state"),
			   *step = json_text_at(row, "step");
		const char *stage = timeline_stage_of(step);

		timeline_enter(&timeline, stage,
			strcmp(state, "begin") == 0
				? json_number_value(json_object_get(row, "t"))
				: 0);
		timeline_enter(
			&timeline, NULL, json_number_value(json_object_get(row, "t")));
		has_failed = strcmp(state, "held") == 0 || strcmp(state, "failed") == 0 ||
			     strcmp(state, "refused") == 0;
	}
	return timeline_add_svg(&timeline, has_failed, out);
}

/* Adds the member "certificates" where the machine has any. */
static int add_expiry(const struct env *env, json_t *top)
{
	const int64_t now = (int64_t)time(NULL);
	const struct expiry first = pki_expiry_first(env->target_fd, now);
	char text[EXPIRY_TEXT_SIZE];

	if (!first.expires)
		return 0;
	TRY(json_object_set_new(top, "certificates", expiry_json(&first)));
	return json_object_update_new(json_object_get(top, "certificates"),
		json_pack("{s:s, s:s}", "state",
			expiry_is_near(&first, now) ? "warn" : "valid", "message",
			expiry_describe(&first, NULL, now, text)));
}

/* waits has three strings for each line, as wait_list() gives them. */
static int render(const struct env *env, char *journal, const struct strlist *waits,
	const struct options *options, struct buf *out)
{
	json_t *top CLEANUP(json_done) =
		json_pack("{s:s, s:[], s:[]}", "boot", "", "steps", "waiting");
	json_t *waiting = json_object_get(top, "waiting");
	const json_t *expiry;

	if (!top || add_journal(journal, top) < 0 || add_expiry(env, top) < 0)
		return -ENOMEM;
	expiry = json_object_get(top, "certificates");
	for (size_t i = 0; i + 2 < waits->count; i += 3)
		TRY(add_row(waiting, NULL, waits->items[i], waits->items[i + 1],
			waits->items[i + 2]));
	if (options->svg)
		return draw(top, out);
	if (options->json) {
		TRY(json_add_line(out, top));
		return buf_add_str(out, "\n");
	}
	print_rows(json_object_get(top, "steps"), out);
	print_rows(waiting, out);
	if (expiry)
		buf_printf(out, "%10s  %-10s %-8s %s\n", "now", "cluster",
			json_text_at(expiry, "state"), json_text_at(expiry, "message"));
	return out->failed ? -ENOMEM : 0;
}

int command_status(const struct options *options, struct err *err)
{
	struct buf journal CLEANUP(buf_done) = BUF_INIT, out CLEANUP(buf_done) = BUF_INIT;
	struct strlist waits CLEANUP(strlist_done) = STRLIST_INIT;
	struct env env CLEANUP(env_done) = {.run_fd = -1, .target_fd = -1};
	int rc;

	TRY(command_open_root(&env, options->root, err));
	if (survey_read_records(&env, &(struct upgrade_records){0}, err) == -E_NEWER)
		(void)fprintf(stderr, "warning: %s\n", err->text);
	if (strcmp(options->root, "/") == 0)
		TRY(OOM_IF(wait_list(env.run_fd, env.now_ms(), &waits) < 0, err));
	rc = read_journal(&env, options->root, &journal, err);
	/* A worker that ends at its start has written none. */
	if (rc < 0 && !(rc == -ENOENT && waits.count))
		return rc;
	TRY(OOM_IF(render(&env, journal.bytes, &waits, options, &out) < 0, err));
	return command_print(&out, err);
}
