/* SPDX-License-Identifier: MIT */
/* A machine gets a role that names less than the one before, and every effect on the way
 * fails once. tests/golden/steps has what stays and what is said. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <stdio.h>
#include <string.h>

#include "fetch/artifact/artifact_place.h"
#include "fetch/artifact/artifact_stamp.h"
#include "member/steps/steps.h"
#include "steps/made.h"
#include "steps/step.h"
#include "unit/count_sys.h"
#include "unit/temp_root.h"

#define HEAD "apiVersion: promenade/v1\nkind: Role\nname: n\nos: {root: {label: r}}\n"
#define UNIT "/etc/systemd/system/hello.service"
#define WANTS "/etc/systemd/system/multi-user.target.wants/hello.service"
#define SHA "1111111111111111111111111111111111111111111111111111111111111111"

static const char before[] =
	HEAD "node:\n"
	     "  files:\n"
	     "    - {path: /etc/a, content: one}\n"
	     "    - {path: /etc/b, content: one}\n"
	     "  units:\n"
	     "    - {name: hello.service, enable: true,\n"
	     "       content: \"[Install]\\nWantedBy=multi-user.target\\n\"}\n";
static const char after[] = HEAD "node: {files: [{path: /etc/b, content: two}]}\n";

/* The first role has one step more. */
static const struct plan before_plan = {
	.steps = {{.kind = STEP_KIND_HOSTNAME}, {.kind = STEP_KIND_FILES},
		{.kind = STEP_KIND_UNITS}, {.kind = STEP_KIND_LEFTOVERS}},
	.count = 4,
};
static const struct plan after_plan = {
	.steps = {{.kind = STEP_KIND_FILES}, {.kind = STEP_KIND_UNITS},
		{.kind = STEP_KIND_LEFTOVERS}},
	.count = 3,
};

static int apply_step(
	struct step_context *context, const struct step *step, struct err *err)
{
	struct step_report report CLEANUP(step_report_done) = {.state = STEP_DONE};

	TRY(step_check(context, step, &report, err));
	return report.state == STEP_TODO ? step_apply(context, step, &report, err) : 0;
}

/* All steps, as the engine runs them. */
static int apply(struct env *env, const char *text, struct err *err)
{
	struct role_mistakes mistakes = {.count = 0};
	struct facts facts = {.kernel = ""};
	struct role role = {0};
	const struct plan *plan = text == before ? &before_plan : &after_plan;
	struct step_context context = {.steps = &all_steps,
		.env = env,
		.facts = &facts,
		.role = &role,
		.plan = plan,
		.role_text = text,
		.role_len = strlen(text)};
	int rc = role_parse(text, strlen(text), &role, &mistakes, err);

	assert_int_equal(rc, 0);
	for (size_t i = 0; i < plan->count && rc == 0; i++)
		rc = apply_step(&context, &plan->steps[i], err);
	role_done(&role);
	return rc;
}

/* What step artifacts would have left of an archive. */
static void make_tree(struct env *env)
{
	struct artifact tree = {
		.kind = ARTIFACT_TREE, .sha256 = SHA, .path = "/opt/tree"};
	struct artifact_place place CLEANUP(artifact_place_close) = {.parent_fd = -1};
	struct artifact_stamp none = {.count = 0};
	struct made_thing thing = {
		.step = "artifacts", .sha256 = SHA, .path = (char[]){"/opt/tree"}};
	struct made made CLEANUP(made_done) = {NULL, 0, ""};
	struct fs_content content = {"x", 1, 0644};
	int fd CLEANUP(fd_close) = -1, bytes CLEANUP(fd_close) = -1;

	assert_int_equal(made_read(env, &made, NULL), 0);
	assert_int_equal(made_expect(env, &made, &thing), 0);
	assert_int_equal(made_write(env, &made, NULL), 0);
	assert_int_equal(artifact_place_open(env, &tree, true, &place, NULL), 0);
	bytes = artifact_place_stage(&place, NULL);
	fd = artifact_place_stage_tree(&place, NULL);
	assert_true(bytes >= 0 && fd >= 0);
	assert_int_equal(fs_replace(sys_real(), fd, "deep/er", &content, NULL), 0);
	assert_int_equal(artifact_place_publish_tree(&place, fd, &none, NULL), 0);
}

static void assert_text(struct env *env, const char *path, const char *want)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;

	assert_int_equal(fs_read(env->target_fd, path, 1000, &text, NULL), 0);
	assert_string_equal(buf_text(&text), want);
}

static void assert_settled(struct env *env)
{
	static const char *const gone[] = {"/etc/a", UNIT, WANTS, "/opt/tree",
		"/etc/.hosts.promenade-saved", "/etc/.hostname.promenade-saved",
		"/etc/systemd", "/opt/.tree.promenade-new",
		"/var/lib/promenade/artifacts/opt_tree",
		"/lib/modules/.6.1.promenade-new", "/opt/cni/.bin.promenade-new1"};
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	struct made made CLEANUP(made_done) = {NULL, 0, ""};

	for (size_t i = 0; i < ARRAY_LEN(gone); i++)
		if (fs_exists(env->target_fd, gone[i]))
			fail_msg("'%s' is still there", gone[i]);
	assert_int_equal(fs_read(env->target_fd, "/etc/b", 100, &text, NULL), 0);
	assert_string_equal(buf_text(&text), "two");
	assert_text(env, "/etc/hostname", "debian\n");
	assert_text(env, "/etc/hosts", "127.0.1.1 debian\n192.0.2.9 db\n");
	assert_int_equal(made_read(env, &made, NULL), 0);
	assert_int_equal(made.count, 1);
	assert_string_equal(made.things[0].path, "/etc/b");
}

static void each_call_fails_once(void **state)
{
	unsigned int n = 0;
	int rc;

	(void)state;
	do {
		struct temp_root root;
		struct err err = ERR_INIT;
		struct sys_ops sys = count_sys();

		temp_root_open(&root);
		assert_int_equal(env_set_target(&root.env, root.path, &err), 0);
		root.env.sys = &sys;
		make_tree(&root.env);
		temp_root_text(&root, "etc/hostname", "debian\n");
		temp_root_text(&root, "etc/hosts", "127.0.1.1 debian\n");
		assert_int_equal(apply(&root.env, before, &err), 0);
		assert_text(&root.env, "/etc/hosts", "127.0.1.1 n debian\n");
		temp_root_text(&root, "etc/hosts", "127.0.1.1 n debian\n192.0.2.9 db\n");
		temp_root_text(&root, "lib/modules/.6.1.promenade-new/" SHA, "half");
		temp_root_text(&root, "opt/cni/.bin.promenade-new1/" SHA, "half");
		assert_true(fs_exists(root.env.target_fd, WANTS));
		count_calls = 0;
		count_fail_at = ++n;
		rc = apply(&root.env, after, &err);
		count_fail_at = 0;
		if (count_calls < n)
			n = 0; /* there is no such call: the last round */
		if (rc < 0 && apply(&root.env, after, &err) < 0)
			fail_msg("%u: %s", n, err.text);
		assert_settled(&root.env);
		count_calls = 0;
		assert_int_equal(apply(&root.env, after, &err), 0);
		assert_int_equal(count_calls, 0);
		temp_root_close(&root);
	} while (n);
}

/* A record that something damaged costs what it said, and nothing else. */
static void damaged_record(void **state)
{
	static const char text[] = "\nfiles\nfiles " SHA "\nfiles " SHA
				   " relative\nfiles " SHA "0 /etc/b\n\xff\xff /etc/b";
	struct temp_root root;
	struct err err = ERR_INIT;

	(void)state;
	temp_root_open(&root);
	assert_int_equal(env_set_target(&root.env, root.path, &err), 0);
	temp_root_text(&root, "etc/promenade/made", text);
	temp_root_text(&root, "etc/b", "theirs");
	assert_int_equal(apply(&root.env, HEAD, &err), 0);
	assert_true(fs_exists(root.env.target_fd, "/etc/b"));
	temp_root_close(&root);
}

/* A list of names that are blocked may have more bytes than other texts. */
static void long_hosts_are_edited(void **state)
{
	struct temp_root root;
	struct err err = ERR_INIT;
	struct buf text CLEANUP(buf_done) = BUF_INIT;

	(void)state;
	while (text.len < 2 * FS_TEXT_MAX)
		assert_int_equal(buf_add_str(&text, "0.0.0.0 ads.example\n"), 0);
	temp_root_open(&root);
	assert_int_equal(env_set_target(&root.env, root.path, &err), 0);
	temp_root_text(&root, "etc/hosts", buf_text(&text));
	assert_int_equal(apply(&root.env, before, &err), 0);
	temp_root_close(&root);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(each_call_fails_once),
		cmocka_unit_test(long_hosts_are_edited),
		cmocka_unit_test(damaged_record),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
