/* SPDX-License-Identifier: MIT */
/* steps/step.h: what is read back after an apply decides, not what was written. The steps
 * themselves are tests/golden/steps. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <string.h>

#include "member/steps/steps.h"
#include "steps/step.h"
#include "unit/temp_root.h"

static char name[] = "worker-07";

/* Applies step hostname; then somebody else writes into one of its files. */
static void other_writer(void **state)
{
	const struct step step = {.kind = STEP_KIND_HOSTNAME};
	struct step_report report CLEANUP(step_report_done) = {.state = STEP_DONE};
	struct role role = {.name = name};
	struct facts facts = {.kernel = ""};
	struct temp_root root;
	struct step_context context = {
		.steps = &all_steps, .env = &root.env, .facts = &facts, .role = &role};
	struct err err = ERR_INIT;

	(void)state;
	temp_root_open(&root);
	assert_int_equal(env_set_target(&root.env, root.path, &err), 0);
	assert_int_equal(step_check(&context, &step, &report, &err), 0);
	assert_int_equal(report.state, STEP_TODO);
	assert_int_equal(report.changes.count, 2);
	assert_int_equal(step_apply(&context, &step, &report, &err), 0);
	assert_int_equal(step_verify(&context, &step, &report, &err), 0);
	assert_int_equal(report.state, STEP_DONE);
	temp_root_text(&root, "etc/hostname", "worker-08\n");
	assert_int_equal(step_verify(&context, &step, &report, &err), -E_VERIFY);
	assert_non_null(strstr(err.text, "write '/etc/hostname': worker-07"));
	temp_root_close(&root);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(other_writer),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
