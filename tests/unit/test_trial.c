/* SPDX-License-Identifier: MIT */
/* steps/edit/trial: whatever effect fails, or is the last one before the power goes, the
 * next call leaves one whole configuration. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/fs.h"
#include "steps/edit/trial.h"
#include "unit/count_sys.h"
#include "units/units.h"

static const char *const paths[] = {
	"/etc/netplan/50.yaml", "/etc/netplan/60.yaml", "/etc/systemd/network/a.d/b"};
static const char *const earlier[] = {"old", "gone", NULL};
static const char *const newer[] = {"new", NULL, "more"};

struct world {
	char dir[32];
	struct env env;
	struct sys_ops sys;
};

static void make(struct world *world, const char *path, const char *text)
{
	struct fs_content content = {.bytes = text, .len = strlen(text), .mode = 0600};

	assert_int_equal(
		fs_replace(sys_real(), world->env.target_fd, path, &content, NULL), 0);
}

static void start(struct world *world)
{
	*world = (struct world){.dir = "/dev/shm/test_trial.XXXXXX", .sys = count_sys()};
	count_fail_at = 0;
	assert_non_null(mkdtemp(world->dir));
	world->env = (struct env){
		.sys = &world->sys, .initramfs = true, .now_ms = wait_now_ms};
	world->env.target_fd = open(world->dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	world->env.run_fd = dup(world->env.target_fd);
	make(world, "/etc/systemd/system/" TRIAL_UNIT, "");
	make(world, paths[0], earlier[0]);
	make(world, paths[1], earlier[1]);
}

static void end(struct world *world)
{
	int root CLEANUP(fd_close) = open("/", O_RDONLY | O_DIRECTORY | O_CLOEXEC);

	fd_close(&world->env.run_fd);
	fd_close(&world->env.target_fd);
	assert_int_equal(fs_remove_tree(sys_real(), root, world->dir, NULL), 0);
}

static void assert_texts(struct world *world, const char *const *texts)
{
	for (size_t i = 0; i < ARRAY_LEN(paths); i++) {
		struct buf text CLEANUP(buf_done) = BUF_INIT;
		int rc = fs_read(world->env.target_fd, paths[i], 100, &text, NULL);

		assert_int_equal(rc, texts[i] ? 0 : -ENOENT);
		if (texts[i])
			assert_string_equal(buf_text(&text), texts[i]);
	}
}

/* What a step asks for at each boot. */
static void ask(struct edits *edits)
{
	edits->step = "network";
	edits_add_text(edits, paths[0], newer[0], "");
	edits_add_absent(edits, paths[1], "");
	edits_add_text(edits, paths[2], newer[2], "");
}

static int write_new(struct world *world)
{
	struct edits edits CLEANUP(edits_done) = EDITS_INIT;

	ask(&edits);
	return edits_apply(&world->env, &edits, NULL);
}

static int take_back(struct world *world)
{
	return trial_turn(&world->env, true, NULL);
}

static int try_again(struct world *world)
{
	return trial_turn(&world->env, false, NULL);
}

static int settle(struct world *world)
{
	return trial_settle(&world->env, NULL);
}

static int end_trial(struct world *world)
{
	return trial_end(&world->env, NULL);
}

/* Does it with the n-th effect failing, then again. False when there is no n-th. */
static bool disturb(struct world *world, int (*act)(struct world *world), unsigned int n)
{
	int rc;

	count_calls = 0;
	count_fail_at = n;
	rc = act(world);
	count_fail_at = 0;
	if (rc < 0)
		assert_int_equal(act(world), 0);
	return count_calls >= n;
}

static void test_each_effect_may_fail(void **state)
{
	bool any = true;

	(void)state;
	for (unsigned int n = 1; any; n++) {
		struct edits again CLEANUP(edits_done) = EDITS_INIT;
		struct world world;

		start(&world);
		any = disturb(&world, write_new, n);
		assert_texts(&world, newer);
		assert_true(trial_is_on(&world.env));
		any |= disturb(&world, take_back, n);
		assert_texts(&world, earlier);
		assert_true(trial_is_back(&world.env));
		any |= disturb(&world, try_again, n);
		assert_texts(&world, newer);
		assert_false(trial_is_back(&world.env));
		any |= disturb(&world, take_back, n);
		any |= disturb(&world, end_trial, n);
		assert_texts(&world, earlier);
		assert_false(trial_is_on(&world.env));
		assert_false(trial_is_back(&world.env));
		assert_true(fs_exists(world.env.target_fd,
			"/etc/promenade/network/tried/etc/systemd/network/a.d/b"));
		ask(&again);
		assert_int_equal(trial_leave_refused(&world.env, &again), 0);
		assert_int_equal(again.warnings.count, 1);
		end(&world);
	}
}

/* The next netboot comes while the earlier configuration is in place. */
static void test_a_boot_between_the_two_refuses_none(void **state)
{
	bool any = true;

	(void)state;
	for (unsigned int n = 1; any; n++) {
		struct edits edits CLEANUP(edits_done) = EDITS_INIT;
		struct world world;

		start(&world);
		make(&world, "/etc/promenade/made", "files 1 /etc/hosts\n");
		assert_int_equal(write_new(&world), 0);
		assert_int_equal(take_back(&world), 0);
		any = disturb(&world, settle, n);
		assert_texts(&world, earlier);
		assert_false(trial_is_on(&world.env));
		assert_false(trial_is_back(&world.env));
		ask(&edits);
		assert_int_equal(trial_leave_refused(&world.env, &edits), 0);
		assert_int_equal(edits.warnings.count, 0);
		end(&world);
	}
}

static void test_what_was_never_tried_is_not_refused(void **state)
{
	struct edits edits CLEANUP(edits_done) = {.step = "network"};
	struct world world;

	(void)state;
	start(&world);
	edits_add_text(&edits, paths[0], "never tried", "");
	assert_int_equal(edits_apply(&world.env, &edits, NULL), 0);
	assert_int_equal(write_new(&world), 0);
	assert_int_equal(take_back(&world), 0);
	assert_texts(&world, earlier);
	assert_int_equal(end_trial(&world), 0);
	assert_int_equal(trial_leave_refused(&world.env, &edits), 0);
	assert_int_equal(edits.warnings.count, 0);
	end(&world);
}

static void test_a_fix_outlasts_a_power_cut(void **state)
{
	static const char *const fixed[] = {"fixed", "gone", "added"};
	int (*const after_cut[])(struct world * world) = {take_back, settle};

	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(after_cut); i++) {
		struct world world;

		start(&world);
		assert_int_equal(write_new(&world), 0);
		assert_int_equal(take_back(&world), 0);
		make(&world, paths[0], fixed[0]);
		make(&world, paths[2], fixed[2]);
		assert_int_equal(after_cut[i](&world), 0);
		assert_texts(&world, fixed);
		end(&world);
	}
}

static void test_files_are_not_given_back_from_nothing(void **state)
{
	struct world world;

	(void)state;
	start(&world);
	assert_int_equal(write_new(&world), 0);
	assert_int_equal(fs_remove_tree(sys_real(), world.env.target_fd,
				 "/etc/promenade/network/earlier", NULL),
		0);
	assert_int_equal(take_back(&world), -ENOENT);
	assert_texts(&world, newer);
	end(&world);
}

static void test_refused_is_left_out_until_it_is_another(void **state)
{
	struct edits edits CLEANUP(edits_done) = EDITS_INIT;
	struct strlist changes CLEANUP(strlist_done) = STRLIST_INIT;
	struct world world;

	(void)state;
	start(&world);
	assert_int_equal(write_new(&world), 0);
	make(&world, "/etc/promenade/serial", "8\n");
	assert_int_equal(take_back(&world), 0);
	assert_int_equal(end_trial(&world), 0);
	ask(&edits);
	assert_int_equal(trial_leave_refused(&world.env, &edits), 0);
	assert_int_equal(edits.warnings.count, 1);
	assert_non_null(strstr(edits.warnings.items[0], "serial 8"));
	assert_int_equal(edits_check(&world.env, &edits, &changes, NULL), 0);
	assert_int_equal(changes.count, 0);
	edits_done(&edits);
	ask(&edits);
	edits_add_text(&edits, paths[0], "corrected", "");
	assert_int_equal(trial_leave_refused(&world.env, &edits), 0);
	assert_int_equal(edits.warnings.count, 0);
	assert_int_equal(edits_check(&world.env, &edits, &changes, NULL), 0);
	assert_int_equal(changes.count, 3);
	end(&world);
}

/* What step leftovers takes back has no edits. Other steps have nothing to do with it. */
static void test_what_was_taken_back_may_be_refused(void **state)
{
	struct edits leftovers CLEANUP(edits_done) = {.step = "leftovers"};
	struct edits other CLEANUP(edits_done) = {.step = "swap"};
	struct world world;

	(void)state;
	start(&world);
	assert_int_equal(trial_begin(&world.env, &leftovers, NULL), 0);
	assert_int_equal(take_back(&world), 0);
	assert_int_equal(end_trial(&world), 0);
	assert_int_equal(trial_leave_refused(&world.env, &other), 0);
	assert_int_equal(other.warnings.count, 0);
	assert_int_equal(trial_leave_refused(&world.env, &leftovers), 0);
	assert_int_equal(leftovers.warnings.count, 1);
	end(&world);
}

/* Not even a folder that is deeper than any path can name ends the agent. */
static void test_deep_folders_are_left_out(void **state)
{
	struct world world;
	char remove[64];
	int fd;

	(void)state;
	start(&world);
	fd = openat(world.env.target_fd, "etc/netplan", O_RDONLY | O_CLOEXEC);
	for (int i = 0; i < 1025; i++) {
		int below;

		assert_int_equal(mkdirat(fd, "d", 0700), 0);
		below = openat(fd, "d", O_RDONLY | O_CLOEXEC);
		assert_int_equal(close(fd), 0);
		fd = below;
	}
	assert_int_equal(close(fd), 0);
	assert_int_equal(write_new(&world), 0);
	assert_texts(&world, newer);
	(void)snprintf(remove, sizeof(remove), "rm -r %s/etc/netplan", world.dir);
	assert_int_equal(system(remove), 0);
	end(&world);
}

static void test_a_running_system_tries_at_its_next_boot(void **state)
{
	struct world world;

	(void)state;
	start(&world);
	world.env.initramfs = false;
	assert_int_equal(write_new(&world), 0);
	assert_false(trial_is_on(&world.env));
	assert_int_equal(fs_remove_tree(sys_real(), world.env.run_fd, "run", NULL), 0);
	assert_true(trial_is_on(&world.env));
	end(&world);
}

static void test_without_the_unit_there_is_no_trial(void **state)
{
	struct world world;

	(void)state;
	start(&world);
	assert_int_equal(fs_remove(sys_real(), world.env.target_fd,
				 "/etc/systemd/system/" TRIAL_UNIT, NULL),
		0);
	assert_int_equal(write_new(&world), 0);
	assert_false(trial_is_on(&world.env));
	end(&world);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_each_effect_may_fail),
		cmocka_unit_test(test_a_boot_between_the_two_refuses_none),
		cmocka_unit_test(test_what_was_never_tried_is_not_refused),
		cmocka_unit_test(test_a_fix_outlasts_a_power_cut),
		cmocka_unit_test(test_files_are_not_given_back_from_nothing),
		cmocka_unit_test(test_refused_is_left_out_until_it_is_another),
		cmocka_unit_test(test_what_was_taken_back_may_be_refused),
		cmocka_unit_test(test_deep_folders_are_left_out),
		cmocka_unit_test(test_a_running_system_tries_at_its_next_boot),
		cmocka_unit_test(test_without_the_unit_there_is_no_trial),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
