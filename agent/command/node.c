/* SPDX-License-Identifier: MIT */
#include "command/node.h"

#include <stdio.h>

#include "base/log.h"
#include "check/source.h"
#include "command/command_parts.h"
#include "fetch/role_source.h"
#include "host/probe/probe.h"
#include "member/cloud/cloud.h"
#include "member/steps/site_guard.h"
#include "member/steps/steps.h"
#include "member/upgrade/member_version.h"
#include "record/record.h"
#include "report/journal.h"
#include "report/phone_home.h"
#include "report/wait_news.h"
#include "role/cloud/variables.h"
#include "steps/root/selinux.h"
#include "steps/run.h"

/* How long the last events may take, as after a success (steps/report_step.c). */
#define DRAIN_MS 10000U

void node_done(struct node *node)
{
	checks_done(&node->checks);
	role_done(&node->role);
	role_done(&node->choice.role);
	buf_done(&node->role_text);
	buf_done(&node->site_history);
	command_http_done(&node->http);
	facts_done(&node->facts);
	env_done(&node->env);
}

int node_read_role(struct node *node, const struct options *options, struct err *err)
{
	TRY(command_http_open(&node->env, options, &node->http, err));
	return command_read_role(&node->http, options->role, node->is_reported,
		&node->role_text, &node->role, err);
}

/* Replaces the role of an out-of-date site with the last good role. */
static int keep_newer_role(struct node *node, const char *name, struct err *err)
{
	struct buf kept CLEANUP(buf_done) = BUF_INIT;
	const int fd = node->env.target_fd;

	role_source_history(node->http.fetch, name, &node->site_history);
	if (record_read(fd, RECORD_ROLE, &kept, NULL) < 0 ||
		site_guard(&node->role, &node->site_history, &kept, history_read_mark(fd),
			&node->outdated) == 0)
		return 0;
	log_event(LOG_LEVEL_WARN, "role", "warn", "%s", node->outdated.text);
	buf_done(&node->site_history);
	buf_done(&node->role_text);
	node->role_text = buf_move(&kept);
	role_done(&node->role);
	return role_parse(buf_text(&node->role_text), node->role_text.len, &node->role,
		&(struct role_mistakes){.count = 0}, err);
}

/* Facts from a file, or of this machine and the OS on options->root. */
static int get_facts(struct node *node, const struct options *options, struct err *err)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;

	if (options->facts) {
		TRY(command_read_path(options->facts, SOURCE_BYTES_MAX, &text, err));
		TRY(command_parse_facts(&text, &node->facts, NULL, err));
		if (node->facts.member.is_unknown)
			(void)fputs(
				"promenade: warning: these facts were captured without root, or from the disk of a newer release, so the plan cannot show an upgrade\n",
				stderr);
		return version_foresee(
			&node->facts, &node->role, &node->role_text, &node->choice, err);
	}
	TRY(env_set_target(&node->env, options->root, err));
	TRY(probe_machine(&node->env, &node->facts, err));
	if (probe_is_own_kernel(&node->env))
		TRY(cloud_fill_role(
			&node->env, &node->facts, &node->role_text, &node->role, err));
	TRY(keep_newer_role(node, options->role, err));
	TRY(probe_target(&node->env, &node->facts, err));
	return version_choose(&node->env, &node->role, &node->role_text,
		node->outdated.code != 0, &node->choice, err);
}

int node_check_role(const struct node *node, struct err *err)
{
	return role_accept(&node->role, false, &node->facts, (int64_t)time(NULL),
		node->facts.target.last_serial, err);
}

static void fill_context(struct node *node)
{
	node->context = (struct step_context){.steps = &all_steps,
		.env = &node->env,
		.fetch = node->http.fetch,
		.posts = &node->http.config,
		.checks = &node->checks,
		.facts = &node->facts,
		.role = &node->choice.role,
		.plan = &node->plan,
		.is_stale = node->outdated.code != 0,
		.site_history = &node->site_history,
		.role_text = node->role_text.bytes,
		.role_len = node->role_text.len};
}

int node_prepare(struct node *node, const struct options *options, struct err *err)
{
	enum plan_end end = PLAN_END_FILES;

	TRY(node_read_role(node, options, err));
	TRY(get_facts(node, options, err));
	if (options->facts)
		end = PLAN_END_PIVOT;
	else if (probe_is_own_kernel(&node->env))
		end = PLAN_END_SERVICES;
	TRY(plan_make(&node->facts, &node->choice.role, &node->choice.next, end,
		&node->plan, err));
	fill_context(node);
	if (str_has_prefix(options->role, "https://"))
		node->context.role_url = options->role;
	return 0;
}

/* On a root that does not run, this kernel gives no labels. What a failed run has written needs
 * them too. */
static void request_labels(struct node *node)
{
	struct err minor = ERR_INIT;

	if (!probe_is_own_kernel(&node->env) && selinux_is_used(&node->env) &&
		selinux_request_labels(&node->context, false, &minor) < 0)
		log_event(LOG_LEVEL_WARN, "selinux", "warn",
			"SELinux labels of what was written: %s, ignoring; run restorecon in the installed OS",
			minor.text);
}

int node_run(struct node *node, struct err *err)
{
	struct journal journal;
	struct run run = {.context = &node->context,
		.journal = &journal,
		.keep_old = node->context.is_stale};
	struct report *report CLEANUP(report_free) = NULL;
	struct wait_news_sink news = {.journal = &journal};
	unsigned int lost;
	int rc;

	TRY(node_check_role(node, err));
	TRY(report_new(&node->env, &report, err));
	report_set_facts(report, &node->facts, node->role.name);
	if (node->role.report.url)
		TRY(report_open(
			report, &node->http.config, node->role.report.url, false, err));
	node->context.report = report;
	run.report = report;
	if (node->outdated.code)
		report_finish(report, "role", REPORT_WARN, node->outdated.text);
	journal_init(&journal, &node->env);
	news.report = report;
	wait_news_connect(&node->env.waits, &news);
	rc = run_plan(&run, 0, err);
	request_labels(node);
	wait_news_connect(&node->env.waits, NULL);
	journal_close_target(&journal);
	if (rc == 0) {
		log_line(LOG_LEVEL_NOTICE,
			"done: %u step(s) changed something, %u already so", run.applied,
			run.already);
		return 0;
	}
	/* Tells those who watch the events that no more will come. */
	report_finish(report, "prepare", REPORT_FAIL, err->text);
	report_close(report, DRAIN_MS, &lost);
	return rc;
}

void node_report_early(struct node *node, enum report_result result, const char *text)
{
	struct report *report CLEANUP(report_free) = NULL;
	unsigned int lost;

	if (!node->role.report.url || report_new(&node->env, &report, NULL) < 0)
		return;
	report_set_facts(report, &node->facts,
		variables_occur(node->role.name) ? cloud_instance_id(&node->facts)
						 : node->role.name);
	if (report_open(report, &node->http.config, node->role.report.url, false, NULL) <
		0)
		return;
	report_finish(report, "instance", result, text);
	report_close(report, DRAIN_MS, &lost);
}

void node_phone_failure(struct node *node, const struct err *err)
{
	const struct phone_home what = {&node->facts, node->role.name, err->text};

	if (node->role.report.phone_home)
		phone_home(&node->env, &node->http.config, node->role.report.phone_home,
			&what);
}
