/* SPDX-License-Identifier: MIT */
/* `promenade check` and `facts`: what the machine is and whether it is healthy, here and
 * now or from a capture. */
#include <stdio.h>
#include <unistd.h>

#include "check/check.h"
#include "command/command.h"
#include "command/command_parts.h"
#include "command/command_role.h"
#include "host/probe/probe.h"
#include "member/upgrade/survey.h"
#include "role/role.h"

/* The machine or capture that is looked at, and what was found. */
struct look {
	struct env env;
	struct facts facts;
	struct source *source;
	struct role role;
	bool has_role;
	struct check_report report;
};

#define LOOK_INIT                                                                        \
	{                                                                                \
		.env = {.run_fd = -1, .target_fd = -1 }                                  \
	}

static void look_done(struct look *look)
{
	check_report_done(&look->report);
	role_done(&look->role);
	source_free(&look->source);
	facts_done(&look->facts);
	env_done(&look->env);
}

static int look_at_machine(
	struct look *look, const struct options *options, struct err *err)
{
	struct err why = ERR_INIT;

	TRY(env_set_target(&look->env, options->root, err));
	TRY(probe_machine(&look->env, &look->facts, err));
	/* A target that is no OS is no reason not to check the machine. */
	if (probe_target(&look->env, &look->facts, &why) < 0)
		(void)fprintf(stderr, "promenade: %s\n", why.text);
	return source_live(&look->env, &look->source, err);
}

static int look_at_capture(struct look *look, const char *path, struct err *err)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	int rc;

	TRY(command_read_path(path, SOURCE_BYTES_MAX, &text, err));
	rc = command_parse_facts(&text, &look->facts, &look->source, err);
	if (rc == 0 && !look->source)
		rc = err_set(err, E_FORMAT,
			"these are facts as text, which cannot be checked; make a capture with 'promenade facts --out FILE'");
	return rc < 0 ? err_wrap(err, "'%s'", path) : 0;
}

static int read_role(struct look *look, const struct options *options, struct err *err)
{
	struct command_http http CLEANUP(command_http_done) = {.fetch = NULL};
	struct buf text CLEANUP(buf_done) = BUF_INIT;

	TRY(command_http_open(&look->env, options, &http, err));
	TRY(command_read_role(&http, options->role, false, &text, &look->role, err));
	look->has_role = true;
	return 0;
}

static int look_at(struct look *look, const struct options *options, struct err *err)
{
	TRY(env_init(&look->env, err));
	if (options->facts)
		TRY(look_at_capture(look, options->facts, err));
	else
		TRY(look_at_machine(look, options, err));
	return options->role ? read_role(look, options, err) : 0;
}

static int run_checks(struct look *look, struct err *err)
{
	struct check_rules rules = {.facts = &look->facts,
		.role = look->has_role ? &look->role : NULL,
		.later = source_has_later(look->source)};

	return check_run(look->source, &rules, &look->report, err);
}

/* The exit status of design.md: 1 when something fails, apart from NICs whose failures the
 * role wants as warnings or not at all. */
static int exit_status_of(const struct look *look)
{
	static const struct role_checks defaults = {.boot = ROLE_NIC_BY_MAKE};
	const struct role_checks *checks =
		look->has_role ? &look->role.checks : &defaults;

	for (size_t i = 0; i < look->report.count; i++) {
		const struct check_subject *subject = look->report.subjects[i];

		for (size_t r = 0; r < subject->count; r++)
			if (subject->results[r].level == CHECK_FAIL &&
				check_stops(subject, subject->results[r].code, checks))
				return err_exit_status(E_CHECK);
	}
	return 0;
}

int command_check(const struct options *options, struct err *err)
{
	struct look look CLEANUP(look_done) = LOOK_INIT;
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	int rc;

	TRY(look_at(&look, options, err));
	TRY(run_checks(&look, err));
	rc = options->json ? check_render_json(&look.report, &text)
			   : check_render_table(
				     &look.report, isatty(STDOUT_FILENO) == 1, &text);
	if (rc < 0)
		return err_errno(err, -rc, "print the checks");
	TRY(command_print(&text, err));
	return exit_status_of(&look);
}

/* Writes the capture: header, and the answers to every question that the checks ask. */
static int write_capture(
	struct look *look, const char *header, const char *path, struct err *err)
{
	struct buf captured CLEANUP(buf_done) = BUF_INIT;

	if (look->source)
		TRY(run_checks(look, err));
	TRY(OOM_IF(source_capture(look->source, header, &captured) < 0, err));
	return command_write_path(&look->env, path, &captured, err);
}

int command_facts(const struct options *options, struct err *err)
{
	struct look look CLEANUP(look_done) = LOOK_INIT;
	struct buf text CLEANUP(buf_done) = BUF_INIT;

	TRY(look_at(&look, options, err));
	if (!options->facts)
		TRY(survey_capture(&look.env, &look.facts.member, err));
	TRY(OOM_IF(facts_render(&look.facts, &text) < 0, err));
	return options->out ? write_capture(&look, buf_text(&text), options->out, err)
			    : command_print(&text, err);
}
