/* SPDX-License-Identifier: MIT */
/* What a netboot does for os.install.mirror once it has waited for the disks, in a VM. /os stands for the mounted root. */
#include <stdio.h>

#include "base/fs.h"
#include "host/probe/probe.h"
#include "member/steps/steps.h"
#include "steps/install/mirror_prepare.h"

static int run_step(struct step_context *context, struct err *err)
{
	const struct step step = {.kind = STEP_KIND_MIRROR};
	struct step_report report CLEANUP(step_report_done) = {.state = STEP_DONE};

	TRY(env_set_target(context->env, "/os", err));
	TRY(step_check(context, &step, &report, err));
	for (size_t i = 0; i < report.changes.count; i++)
		(void)puts(report.changes.items[i]);
	if (report.state == STEP_TODO) {
		TRY(step_apply(context, &step, &report, err));
		TRY(step_verify(context, &step, &report, err));
	}
	(void)puts(report.warnings.count ? report.warnings.items[0] : "mirrored");
	return 0;
}

static int run(struct err *err)
{
	struct env env CLEANUP(env_done) = {.run_fd = -1, .target_fd = -1};
	struct facts facts CLEANUP(facts_done) = {.disk_count = 0};
	struct role role CLEANUP(role_done) = {.name = NULL};
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	struct plan plan;

	TRY(env_init(&env, err));
	TRY(fs_read(env.run_fd, "/promenade/role.yaml", ROLE_BYTES_MAX, &text, err));
	TRY(role_parse(
		text.bytes, text.len, &role, &(struct role_mistakes){.count = 0}, err));
	env.initramfs = true;
	env.raid_lack = RAID_LACK_OLD;
	TRY(probe_machine(&env, &facts, err));
	TRY(install_choose(&facts, &role, &plan.install, err));
	if (mirror_prepare(&env, &facts, &role.os.install, plan.install.disk, err) < 0)
		return err->code;
	TRY(probe_machine(&env, &facts, err));
	TRY(plan_make(&facts, &role, NULL, PLAN_END_PIVOT, &plan, err));
	return run_step(&(struct step_context){.steps = &all_steps,
				.env = &env,
				.facts = &facts,
				.role = &role,
				.plan = &plan},
		err);
}

int main(void)
{
	struct err err = ERR_INIT;

	if (run(&err) == 0)
		return 0;
	(void)puts(err.text);
	return 1;
}
