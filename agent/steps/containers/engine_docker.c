/* SPDX-License-Identifier: MIT */
#include <string.h>

#include "steps/containers/engine_parts.h"

#define DATA_ROOT_DEFAULT "/var/lib/docker"
#define CGROUP_OPTION "native.cgroupdriver="

/* Keys that the merge may write, and the flags that name the same setting. dockerd stops
 * when it finds both (daemon/config/config.go findConfigurationConflicts). */
static const struct {
	const char *key;
	const char *flag;
	const char *short_flag;
} conflicts[] = {
	{"storage-driver", "--storage-driver", "-s"},
	{"storage-opts", "--storage-opt", NULL},
	{"exec-opts", "--exec-opt", NULL},
	{"features", "--feature", NULL},
};

/* True when dockerd will not start because of a flag. Then the file stays as it is. */
static bool has_conflict(
	const struct exec_flags *flags, const struct buf *text, struct strlist *warnings)
{
	for (size_t i = 0; i < ARRAY_LEN(conflicts); i++) {
		const struct exec_flag *flag = exec_flags_find(
			flags, conflicts[i].flag, conflicts[i].short_flag);

		if (!flag || !daemon_json_has(text, conflicts[i].key))
			continue;
		strlist_printf(warnings,
			"'%s' line %u: dockerd is started with %s, and refuses to start when daemon.json has '%s' too; take the flag out there",
			flag->file, flag->line, flag->name, conflicts[i].key);
		return true;
	}
	return false;
}

/* The cgroup driver that daemon.json must name; NULL when flags have exec-opts, which it
 * must not have then. Without any, dockerd takes systemd on cgroup v2. */
static const char *choose_cgroup(
	const struct exec_flags *flags, bool systemd, struct strlist *warnings)
{
	const char *wanted = systemd ? "systemd" : "cgroupfs", *now = "systemd";
	const struct exec_flag *flag = exec_flags_find(flags, "--exec-opt", NULL);

	if (!flag)
		return wanted;
	for (size_t i = 0; i < flags->count; i++)
		if (strcmp(flags->items[i].name, "--exec-opt") == 0 &&
			str_has_prefix(flags->items[i].value, CGROUP_OPTION))
			now = flags->items[i].value + strlen(CGROUP_OPTION);
	if (strcmp(now, wanted) != 0)
		strlist_printf(warnings,
			"'%s' line %u: dockerd is started with --exec-opt, so that daemon.json cannot set the cgroup driver that kubelet has; write --exec-opt " CGROUP_OPTION
			"%s there",
			flag->file, flag->line, wanted);
	return NULL;
}

static void settle_data_root(
	const struct exec_flags *flags, struct daemon_json_facts *now)
{
	const struct exec_flag *flag = exec_flags_find(flags, "--data-root", "-g");

	if (!flag)
		flag = exec_flags_find(flags, "--graph", NULL);
	if (flag || !now->data_root[0])
		(void)str_copy(now->data_root, sizeof(now->data_root),
			flag ? flag->value : DATA_ROOT_DEFAULT);
}

int engine_docker(struct step_context *context, const struct exec_flags *flags,
	const char *config, struct edits *ret, struct err *err)
{
	const struct role_node *node = &context->role->node;
	struct buf text CLEANUP(buf_done) = BUF_INIT, merged CLEANUP(buf_done) = BUF_INIT;
	struct strlist changes CLEANUP(strlist_done) = STRLIST_INIT;
	struct daemon_json_facts now;
	struct daemon_json_wish wish = {.storage_driver = NULL};

	TRY(env_read_optional(context->env, config, &text, err));
	if (daemon_json_read(&text, &now, err) < 0)
		return err_wrap(err, "'%s'", config);
	settle_data_root(flags, &now);
	wish.storage_driver = engine_docker_driver(
		context->env, flags, node->storage_driver, &now, &ret->warnings);
	wish.cgroup_driver = choose_cgroup(flags, node->systemd_cgroup, &ret->warnings);
	if (daemon_json_merge(&text, &wish, &merged, &changes, err) < 0)
		return err_wrap(err, "'%s'", config);
	if (has_conflict(flags, &merged, &ret->warnings))
		return 0;
	if (changes.count)
		TRY(engine_docker_keep(context->env, config, &now, err));
	if (wish.storage_driver && str_has_prefix(wish.storage_driver, "overlay"))
		(void)str_copy(context->overlay_root, sizeof(context->overlay_root),
			now.data_root);
	edits_add_changed(ret, context->env, config, &merged, &changes);
	return 0;
}
