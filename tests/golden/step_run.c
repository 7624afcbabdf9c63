/* SPDX-License-Identifier: MIT */
/*
 * Runs steps on a folder as the engine does, for tests/golden/steps.py:
 *   step_run RUN-ROOT TARGET ROLE FACTS STEP...
 * Prints what each would change (or its warning or refusal), does it, and checks again.
 * Exit status 1 when a step that was applied is not so afterwards; a refusal is an
 * answer.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>

#include "base/fs.h"
#include "host/env.h"
#include "member/steps/steps.h"
#include "model/plan.h"
#include "steps/step.h"
#include "member/upgrade/member_version.h"

static int refused(const char *name, int code, const char *text)
{
	printf("%s: %s: %s\n", name, err_name(code), text);
	return 0;
}

static void print_warnings(const char *name, const struct step_report *report)
{
	for (size_t i = 0; i < report->warnings.count; i++)
		printf("%s: warning: %s\n", name, report->warnings.items[i]);
}

static int run_step(struct step_context *context, const struct step *step)
{
	const char *name = context->steps->ops[step->kind]->name;
	struct step_report report CLEANUP(step_report_done) = {.state = STEP_DONE};
	struct err err = ERR_INIT;

	if (step_check(context, step, &report, &err) < 0)
		return refused(name, err.code, err.text);
	if (report.state == STEP_REFUSED)
		return refused(name, report.code, report.reason);
	for (size_t i = 0; i < report.changes.count; i++)
		printf("%s: %s\n", name, report.changes.items[i]);
	if (report.state == STEP_TODO &&
		(step_apply(context, step, &report, &err) < 0 ||
			step_verify(context, step, &report, &err) < 0)) {
		print_warnings(name, &report);
		return refused(name, err.code, err.text) + 1;
	}
	if (report.state == STEP_WARN)
		printf("%s: warning: %s\n", name, report.reason);
	print_warnings(name, &report);
	return 0;
}

static int read_text(const char *path, struct buf *ret)
{
	int fd CLEANUP(fd_close) = open(path, O_RDONLY | O_CLOEXEC);

	if (fd < 0)
		return -errno;
	return fs_read_fd(fd, path, FS_TEXT_MAX, ret, NULL);
}

static bool load_role(const char *path, struct buf *text, struct role *role)
{
	struct role_mistakes mistakes = {.count = 0};
	struct err err = ERR_INIT;

	if (read_text(path, text) == 0 &&
		role_parse(buf_text(text), text->len, role, &mistakes, &err) == 0)
		return true;
	fprintf(stderr, "step_run: %s: %s\n", path, err.text);
	return false;
}

static bool load_facts(const char *path, struct facts *facts)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	struct err err = ERR_INIT;

	if (read_text(path, &text) == 0 &&
		facts_parse(buf_text(&text), text.len, facts, &err) == 0)
		return true;
	fprintf(stderr, "step_run: %s: %s\n", path, err.text);
	return false;
}

static bool load_env(struct env *env, const char *run_root, const char *target)
{
	struct err err = ERR_INIT;

	if (env_init(env, &err) < 0 || env_set_target(env, target, &err) < 0) {
		fprintf(stderr, "step_run: %s\n", err.text);
		return false;
	}
	fd_close(&env->run_fd);
	env->run_fd = open(run_root, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	env->waits.run_fd = env->run_fd;
	env->target_writable = true;
	return env->run_fd >= 0;
}

/* A plan of exactly the named steps, in the given order. */
static bool make_plan(char **names, struct plan *plan)
{
	for (; *names; names++) {
		unsigned int kind = 0;

		while (kind < STEP_KIND_COUNT &&
			strcmp(step_kind_name((enum step_kind)kind), *names) != 0)
			kind++;
		if (kind == STEP_KIND_COUNT || plan->count == ARRAY_LEN(plan->steps)) {
			fprintf(stderr, "step_run: no step '%s'\n", *names);
			return false;
		}
		plan->steps[plan->count++].kind = (enum step_kind)kind;
	}
	return true;
}

int main(int argc, char **argv)
{
	struct buf role_text CLEANUP(buf_done) = BUF_INIT;
	struct facts facts = {0};
	struct role role = {0};
	struct version_choice choice = {.role = {0}};
	struct plan plan = {.count = 0};
	struct err err = ERR_INIT;
	struct env env;
	struct step_context context = {.steps = &all_steps,
		.env = &env,
		.facts = &facts,
		.role = &choice.role,
		.plan = &plan};
	int status = 0;

	if (argc < 6 || !load_env(&env, argv[1], argv[2]) ||
		!load_role(argv[3], &role_text, &role) || !load_facts(argv[4], &facts) ||
		!make_plan(argv + 5, &plan))
		return 2;
	if (version_choose(&env, &role, &role_text, false, &choice, &err) < 0) {
		printf("version: %s: %s\n", err_name(err.code), err.text);
		plan.count = 0;
		status = 1;
	}
	context.role_text = buf_text(&role_text);
	context.role_len = role_text.len;
	plan.next = choice.next;
	if (plan.next.action == NEXT_KEEP)
		printf("version: warning: %s\n", plan.next.why.text);
	for (size_t i = 0; i < plan.count; i++)
		status |= run_step(&context, &plan.steps[i]);
	role_done(&role);
	role_done(&choice.role);
	facts_done(&facts);
	env_done(&env);
	return status;
}
