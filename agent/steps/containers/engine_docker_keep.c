/* SPDX-License-Identifier: MIT */
/* Protects the containers of a docker that runs from a change of configuration. */
#include <stdio.h>

#include <jansson.h>

#include "base/fs.h"
#include "host/probe/probe.h"
#include "host/systemd.h"
#include "steps/containers/engine_parts.h"

#define CONTAINER_BYTES_MAX (4U * 1024U * 1024U)

/* Adds the name of a container that runs, by Name ("/web") and State.Running of its
 * config.v2.json (moby container/container.go). A file that does not parse is docker's to
 * complain about. */
static void add_running(const struct env *env, const char *path, struct strlist *ret)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	const char *name;
	json_t *config;

	if (fs_read(env->target_fd, path, CONTAINER_BYTES_MAX, &text, NULL) < 0)
		return;
	config = json_loadb(buf_text(&text), text.len, 0, NULL);
	name = json_string_value(json_object_get(config, "Name"));
	if (json_is_true(json_object_get(json_object_get(config, "State"), "Running")))
		strlist_add(ret, name && *name ? name + 1 : "without a name");
	json_decref(config);
}

static void list_running(
	const struct env *env, const char *data_root, struct strlist *ret)
{
	struct strlist names CLEANUP(strlist_done) = STRLIST_INIT;
	char path[512];

	(void)snprintf(path, sizeof(path), "%s/containers", data_root);
	if (fs_list(env->target_fd, path, &names) < 0)
		return;
	for (size_t i = 0; i < names.count; i++) {
		(void)snprintf(path, sizeof(path), "%s/containers/%s/config.v2.json",
			data_root, names.items[i]);
		add_running(env, path, ret);
	}
}

int engine_docker_keep(struct env *env, const char *config,
	const struct daemon_json_facts *now, struct err *err)
{
	struct strlist running CLEANUP(strlist_done) = STRLIST_INIT;
	struct systemd_unit unit = {.running = false};

	if (env->initramfs || !probe_is_own_kernel(env) || !systemd_runs(env) ||
		now->live_restore)
		return 0;
	list_running(env, now->data_root, &running);
	TRY(OOM_IF(running.failed, err));
	if (running.count)
		TRY(systemd_look(env, "docker.service", &unit, err));
	if (!unit.running)
		return 0;
	return err_set(err, E_CHECK,
		"docker must restart for its new configuration, and %zu container(s) run: %.160s%s; stop them, or let them run on: \"live-restore\": true in '%s'",
		running.count, running.items[0], running.count > 1 ? ", ..." : "",
		config);
}
