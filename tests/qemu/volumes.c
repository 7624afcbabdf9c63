/* SPDX-License-Identifier: MIT */
/*
 * What the agent makes of the disks of a machine, for tests/qemu/storage.py:
 *
 *   volumes load MODULE...    inserts kernel modules
 *   volumes find LABEL        assembles what is there, and says where a root of this label is
 *   volumes show              the same, and lists disks and partitions
 *   volumes mount LABEL       finds that root, and mounts it with all that its fstab names
 *   volumes behind [allow]    says which /boot starts a root that cannot be opened here
 *   volumes release           as before the pivot
 */
#include <stdio.h>
#include <string.h>

#include "base/fs.h"
#include "host/env.h"
#include "host/module/module.h"
#include "host/probe/block.h"
#include "host/volume/volume.h"
#include "model/plan.h"
#include "steps/behind.h"
#include "steps/ops.h"
#include "steps/root/root.h"

static int find_boot(struct env *env, bool allow, struct err *err)
{
	struct facts facts CLEANUP(facts_done) = {.disk_count = 0};
	const struct role role = {.name = NULL};
	const struct plan plan = {.count = 0};
	struct step_context context = {
		.env = env, .facts = &facts, .role = &role, .plan = &plan};
	const struct fact_partition *boot;

	env->raid_lack = allow ? RAID_LACK_ANY : RAID_LACK_OLD;
	TRY(block_probe(env, &facts, err));
	int rc = behind_open(&context, false, &boot, err);

	if (rc == 0)
		(void)printf("starts %s\n", boot->path);
	TRY(root_unmount(env, err));
	return rc;
}

static int mount_root(struct env *env, struct facts *facts,
	const struct fact_partition *root, struct err *err)
{
	const struct role role = {.name = NULL};
	struct plan plan = {.steps = {{.root = root}}};
	struct step_context context = {
		.env = env, .facts = facts, .role = &role, .plan = &plan};

	return step_root_ops.apply(&context, plan.steps, err);
}

/* As a netboot does: again when it has waited for disks, and when the OS wants multipath. */
static int find_root(struct env *env, struct facts *facts, const struct role_root *wanted,
	const struct fact_partition **ret, struct err *err)
{
	const struct policy policy = {0};
	struct root_prepared os CLEANUP(root_prepared_done) = {.found = false};

	if (plan_find_root(facts, wanted, ret, NULL) < 0) {
		env->raid_lack = RAID_LACK_OLD;
		TRY(block_probe(env, facts, err));
		TRY(plan_find_root(facts, wanted, ret, err));
	}
	if (!fs_exists(env->run_fd, "dev/sdb"))
		return 0;
	TRY(root_find_prepared(env,
		&(struct root_search){.facts = facts, .policy = &policy, .named = *ret},
		&os, err));
	TRY(block_probe(env, facts, err));
	return plan_find_root(facts, wanted, ret, err);
}

static int find(struct env *env, const char *label, bool mounts, struct err *err)
{
	struct facts facts = {.disk_count = 0};
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	char name[64] = "";
	struct role_root wanted = {.label = name};
	const struct fact_partition *root = NULL;

	TRY(block_probe(env, &facts, err));
	if (label) {
		(void)str_copy(name, sizeof(name), label);
		TRY(find_root(env, &facts, &wanted, &root, err));
		TRY(root_check_rival(
			env, &facts, &(struct role_os){.root = wanted}, root->path, err));
		(void)printf("found %s\n", root->path);
		if (mounts)
			TRY(mount_root(env, &facts, root, err));
	} else if (facts_render(&facts, &text) == 0) {
		(void)printf("%s", strstr(buf_text(&text), "disk.0."));
	}
	facts_done(&facts);
	return 0;
}

int main(int argc, char **argv)
{
	const char *command = argc > 1 ? argv[1] : "";
	struct env env;
	struct err err = ERR_INIT;
	int rc = env_init(&env, &err);

	env.initramfs = true;
	if (strcmp(command, "load") == 0)
		for (int i = 2; i < argc && rc == 0; i++)
			rc = module_load(&env, argv[i], &err);
	else if (rc == 0 && strcmp(command, "release") == 0)
		volume_release(&env);
	else if (rc == 0 && strcmp(command, "behind") == 0)
		rc = find_boot(&env, argc > 2, &err);
	else if (rc == 0)
		rc = find(&env, argc > 2 ? argv[2] : NULL, strcmp(command, "mount") == 0,
			&err);
	if (rc < 0)
		(void)printf("%s\n", err.text);
	return rc < 0;
}
