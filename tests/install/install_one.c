/* SPDX-License-Identifier: MIT */
/*
 * Step install alone, on the disks of a folder that has sys/block and dev:
 *
 *	install_one FOLDER ROLE [look]
 *
 * It prints what is decided, and without `look` it does that. With the folder / it is on a machine
 * of its own, whose volumes it assembles and takes down as a netboot does.
 */
#include <fcntl.h>
#include <stdio.h>
#include <string.h>

#include "base/fs.h"
#include "fetch/fetch.h"
#include "fetch/unpack/unpack_ring.h"
#include "host/probe/block.h"
#include "host/probe/probe.h"
#include "member/steps/steps.h"
#include "steps/step.h"

static int run(struct step_context *context, struct err *err)
{
	const struct fetch_config config = {
		.user_agent = "test", .limits = {15000, 30, 60000, 600000, 10, 100, 4}};
	struct step_report report CLEANUP(step_report_done) = {.state = STEP_DONE};
	const struct step *step = &context->plan->steps[STEP_KIND_INSTALL];
	struct fetch *fetch CLEANUP(fetch_free) = NULL;

	TRY(fetch_new(context->env, &config, &fetch, err));
	context->fetch = fetch;
	TRY(step_check(context, step, &report, err));
	if (report.state == STEP_DONE)
		return 0;
	TRY(step_apply(context, step, &report, err));
	return step_verify(context, step, &report, err);
}

static int install(char **argv, struct err *err)
{
	struct env env CLEANUP(env_done) = {.run_fd = -1, .target_fd = -1};
	struct facts facts CLEANUP(facts_done) = {.disk_count = 0};
	struct role role CLEANUP(role_done) = {.name = NULL};
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	struct role_mistakes mistakes = {.count = 0};
	struct plan plan;
	struct step_context context = {.steps = &all_steps,
		.env = &env,
		.facts = &facts,
		.role = &role,
		.plan = &plan};

	TRY(env_init(&env, err));
	TRY(fs_read(env.run_fd, argv[2], ROLE_BYTES_MAX, &text, err));
	TRY(role_parse(text.bytes, text.len, &role, &mistakes, err));
	fd_close(&env.run_fd);
	env.waits.run_fd = env.run_fd = open(argv[1], O_PATH | O_CLOEXEC);
	env.initramfs = strcmp(argv[1], "/") == 0;
	TRY((env.initramfs ? probe_machine : block_probe)(&env, &facts, err));
	if (!facts.uuid[0])
		(void)str_copy(facts.uuid, sizeof(facts.uuid),
			"4c4c4544-0042-3510-8052-b4c04f4a3132");
	TRY(plan_make(&facts, &role, NULL, PLAN_END_PIVOT, &plan, err));
	(void)printf("%s\n", plan.steps[STEP_KIND_INSTALL].reason);
	return argv[3] ? 0 : run(&context, err);
}

int main(int argc, char **argv)
{
	struct err err = ERR_INIT;

	if (strcmp(argv[0], UNPACK_RING_PROGRAM) == 0)
		unpack_ring_main();
	if (argc >= 3 && install(argv, &err) == 0)
		return 0;
	(void)printf("%s (%s)\n", err.text, err_name(err.code));
	return 1;
}
