/* SPDX-License-Identifier: MIT */
/* Orders the join after the user's own scripts and packages. */
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/statvfs.h>

#include "base/fs.h"
#include "base/log.h"
#include "base/proc.h"
#include "formats/holes.h"
#include "host/systemd.h"
#include "member/cloud/cloud.h"
#include "member/worker/join.h"
#include "steps/containers/engine_parts.h"
#include "steps/edit/unit_file.h"
#include "units/units.h"

#define INSTANCE "/var/lib/cloud/instance"
#define SCRIPT_MS (60U * 60U * 1000U)
/* This directory takes precedence over /etc, and a reboot empties it. */
#define GATE_OVERRIDE "run/systemd/system.control/%s/10-promenade.conf"
/* cloud-init runs the scripts in the order of their names, and shows the name of one that fails. */
#define RESUME                                                                           \
	INSTANCE "/scripts/~promenade: the node has not joined, see 'promenade status'"
#define VERIFY                                                                           \
	INSTANCE "/scripts/~promenade: the runtime does not start, see 'journalctl -u %s'"

static const char *const engines[] = {"containerd", "docker", "crio", "cri-docker"};

static int override_gate(
	const struct env *env, const char *name, const char *text, struct err *err)
{
	const struct str_path path = str_path(GATE_OVERRIDE, PATH("%s.service.d", name));

	return text ? env_write_run(env, path.text, BUF_OF(text), 0644, err)
		    : fs_remove(env->sys, env->run_fd, path.text, err);
}

/* A package that starts its runtime would wait for promenade.service, which waits for the script. So the runtimes may start
 * meanwhile, and a start of kubelet is skipped. */
static int set_gates(struct env *env, bool open, struct err *err)
{
	if (!systemd_runs(env))
		return 0;
	for (size_t i = 0; i < ARRAY_LEN(engines); i++)
		TRY(override_gate(env, engines[i], open ? "[Unit]\n" : NULL, err));
	TRY(override_gate(
		env, "kubelet", open ? unit_text("cloud-skip.conf") : NULL, err));
	return systemd_call(env, (const char *[]){"daemon-reload", NULL}, err);
}

static int run_script(const struct env *env, const char *path, struct err *err)
{
	static const char *const environment[] = {
		"PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin",
		"HOME=/root", "DEBIAN_FRONTEND=noninteractive", NULL};
	/* In a scope of its own, a mount helper that the script starts survives a restart of promenade.service. */
	const char *const argv[] = {
		"/usr/bin/systemd-run", "--quiet", "--scope", path, NULL};
	const struct proc_spec spec = {systemd_runs(env) ? argv : argv + 3, environment,
		.timeout_ms = SCRIPT_MS};
	struct proc_result result CLEANUP(proc_result_done) = {.status = 0};
	const char *name = str_base_name(path);
	const struct str_path log = str_path("/var/log/before-join/%s.log", name);
	char how[64];
	struct stat status;

	log_event(LOG_LEVEL_NOTICE, "instance", "script", "running '%s'", path);
	if (fs_stat(env->target_fd, path, true, &status) < 0 ||
		!(status.st_mode & S_IXUSR))
		return err_set(err, E_CHILD,
			"the before-join script '%s' is not executable: give it the permissions '0755'",
			path);
	TRY(proc_run(env->sys, &spec, &result, err));
	TRY(env_write(env, log.text, &result.output, 0600, err));
	proc_result_text(&result, how, sizeof(how));
	if (result.status)
		return err_set(err, E_CHILD,
			"the before-join script '%s' failed (%s): see %s", name, how,
			log.text);
	return env_write(
		env, PATH(INSTANCE "/sem/before-join.%s", name), BUF_OF(""), 0644, err);
}

int cloud_run_scripts(struct env *env, struct err *err)
{
	static const char *const directories[] = {
		INSTANCE "/promenade/before-join", "/etc/cloud/before-join.d", NULL};
	struct strlist paths CLEANUP(strlist_done) = STRLIST_INIT;
	int rc;

	TRY(OOM_IF(fs_list_layers(env->target_fd, directories, "", &paths) < 0, err));
	if (!paths.count)
		return 0;
	rc = set_gates(env, true, err);
	for (size_t i = 0; i < paths.count && rc == 0; i++)
		if (!fs_exists(env->target_fd, PATH(INSTANCE "/sem/before-join.%s",
						       str_base_name(paths.items[i]))))
			rc = run_script(env, paths.items[i], err);
	TRY(set_gates(env, false, err));
	return rc;
}

/* In the image, or from the role itself. */
static bool has_service(const struct step_context *context, const char *name)
{
	const struct role_node *node = &context->role->node;
	const struct str_path unit = str_path("%s.service", name);
	char path[UNIT_PATH_MAX];

	for (size_t i = 0; i < node->unit_count; i++)
		if (node->units[i].content && strcmp(node->units[i].name, unit.text) == 0)
			return true;
	for (size_t i = 0; i < node->file_count; i++)
		if (strcmp(str_base_name(node->files[i].path), unit.text) == 0)
			return true;
	return unit_find(context->env, unit.text, path) ||
	       runtime_has_program(context, unit.text); /* as an artifact */
}

static bool has_engine(const struct step_context *context, const char *name)
{
	return has_service(context, name) ||
	       (!systemd_runs(context->env) && runtime_has_program(context, name));
}

static bool lacks_runtime(const struct step_context *context)
{
	const struct role *role = context->role;
	const struct role_map *flags = &role->node.kubelet.extra_args;

	if (role->node.engine != ROLE_ENGINE_NONE)
		return !has_engine(context, engine_name(role->node.engine));
	for (size_t i = 0; i < flags->count; i++)
		if (strcmp(flags->items[i].key, "container-runtime-endpoint") == 0)
			return false;
	for (size_t i = 0; i < ARRAY_LEN(engines); i++)
		if (has_engine(context, engines[i]))
			return false;
	return role->cluster.action != ROLE_CLUSTER_NONE;
}

/* Hardened images mount /var with noexec. */
static bool runs_scripts(const struct env *env)
{
	int fd CLEANUP(fd_close) = fs_open(env->target_fd, INSTANCE, O_DIRECTORY);
	struct statvfs status;

	return systemd_runs(env) && fd >= 0 && fstatvfs(fd, &status) == 0 &&
	       !(status.f_flag & ST_NOEXEC);
}

/* cloud-init creates a module's semaphore just before it runs the module. */
static bool has_steps_to_come(struct env *env)
{
	static const char *const keys[] = {"\npackages:", "\nruncmd:", "\nansible:",
		"\nsnap:", "\npuppet:", "\nchef:", "\nsalt_minion:"};
	struct strlist scripts CLEANUP(strlist_done) = STRLIST_INIT,
			       configs CLEANUP(strlist_done) = STRLIST_INIT;
	struct systemd_unit last;
	struct stat status;

	if (!runs_scripts(env) ||
		fs_exists(env->target_fd, INSTANCE "/sem/config_scripts_user") ||
		fs_exists(env->run_fd, "run/cloud-init/result.json") ||
		systemd_look(env, "cloud-final.service", &last, NULL) < 0 ||
		!last.queued ||
		fs_glob(env->target_fd, INSTANCE "/scripts/*", &scripts) < 0 ||
		fs_glob(env->target_fd, INSTANCE "/scripts/vendor/*", &scripts) < 0 ||
		fs_glob(env->target_fd, "/var/lib/cloud/scripts/per-*/*", &scripts) < 0 ||
		fs_glob(env->target_fd, INSTANCE "/*cloud-config.txt", &configs) < 0)
		return false;
	for (size_t i = 0; i < scripts.count; i++)
		if (!strstr(scripts.items[i], "promenade: ") &&
			fs_stat(env->target_fd, scripts.items[i], true, &status) == 0 &&
			S_ISREG(status.st_mode))
			return true;
	for (size_t i = 0; i < configs.count; i++) {
		struct buf text CLEANUP(buf_done) = BUF_INIT;

		if (env_read(env, configs.items[i], &text, NULL) == 0 &&
			str_contains_any(buf_text(&text), keys, ARRAY_LEN(keys)))
			return true;
	}
	return false;
}

/* The runtime starts only after promenade.service, so cloud-init's last script checks it. */
static int write_verification(
	const struct env *env, enum role_engine engine, struct err *err)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;

	if (engine == ROLE_ENGINE_NONE || !runs_scripts(env))
		return 0;
	holes_expand(unit_text("cloud-verify.sh"), HOLES({"engine", engine_name(engine)}),
		&text);
	return env_write(env, PATH(VERIFY, engine_name(engine)), &text, 0700, err);
}

int cloud_await_runtime(struct env *env, const struct role *role, struct err *err)
{
	const struct step_context context = {.env = env, .role = role};
	const bool is_docker = role->node.engine == ROLE_ENGINE_DOCKER;

	TRY(write_verification(env, role->node.engine, err));
	if (!lacks_runtime(&context))
		return 0;
	/* Waiting opens the gates, which must stay closed to a kubelet with another instance's credentials. */
	if (!fs_exists(env->target_fd, JOIN_KUBELET_CONF) && has_steps_to_come(env)) {
		TRY(env_write(
			env, RESUME, BUF_OF(unit_text("cloud-resume.sh")), 0700, err));
		return 1;
	}
	if (!is_docker && runtime_has_program(&context, "containerd") &&
		!fs_exists(env->target_fd, "/opt/promenade/containerd"))
		return err_set(err, E_CHECK,
			"containerd is installed without containerd.service: install that unit too, for example with node.units");
	if (role->node.runtime.containerd.url && !is_docker)
		return 0;
	return err_set(err, E_CHECK,
		"the image has no %s: install it with 'packages:' or a script in the user-data%s",
		is_docker ? "Docker" : "containerd",
		is_docker
			? ""
			: ", or have it downloaded (serve.runtime in the cluster file, node.runtime in a role)");
}
