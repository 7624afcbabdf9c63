/* SPDX-License-Identifier: MIT */
#include "member/running/restart.h"

#include <signal.h>
#include <stdio.h>
#include <time.h>

#include "base/fs.h"
#include "member/running/processes.h"
#include "member/running/self_host.h"

#define NOTE_PATH_SIZE 64
/* The API server stops listening at once, but waits a minute for open watches. */
#define GRACE_MS 5000U

static const char *note_path(enum component component, char ret[NOTE_PATH_SIZE])
{
	(void)snprintf(ret, NOTE_PATH_SIZE, "run/promenade/restart/%s",
		component_name(component));
	return ret;
}

int restart_request(const struct env *env, enum component component, struct err *err)
{
	char path[NOTE_PATH_SIZE];

	return env_write_run(env, note_path(component, path), BUF_OF(""), 0644, err);
}

int restart_request_stale(const struct env *env, struct err *err)
{
	/* The API server reloads its files, so only the certificate that it generates at its start
	 * can expire. */
	static const struct {
		const char *path;
		int64_t min_age_s;
	} files[] = {
		[COMPONENT_API_SERVER] = {"/etc/kubernetes/pki/apiserver.crt",
			182 * 86400},
		[COMPONENT_CONTROLLER_MANAGER] =
			{"/etc/kubernetes/controller-manager.conf", 0},
		[COMPONENT_SCHEDULER] = {"/etc/kubernetes/scheduler.conf", 0},
	};

	for (enum component i = COMPONENT_API_SERVER; i < COMPONENT_COUNT; i++) {
		struct processes processes CLEANUP(processes_done) = {.count = 0};
		const time_t now = time(NULL);
		struct stat file;
		int64_t age_s;

		/* A time in the future would cause a restart every hour. */
		if (restart_is_pending(env, i) ||
			fs_stat(env->target_fd, files[i].path, true, &file) < 0 ||
			file.st_mtime > now)
			continue;
		TRY(processes_find(env, i, &processes, err));
		age_s = processes_age_s(env, &processes);
		if (age_s >= files[i].min_age_s &&
			age_s > now - file.st_mtime + PROCESSES_ROUNDING_S)
			TRY(restart_request(env, i, err));
	}
	return 0;
}

bool restart_is_pending(const struct env *env, enum component component)
{
	char path[NOTE_PATH_SIZE];

	return fs_exists(env->run_fd, note_path(component, path));
}

bool restart_was_requested_before(
	const struct env *env, enum component component, int64_t time)
{
	char path[NOTE_PATH_SIZE];
	struct stat note;

	return fs_stat(env->run_fd, note_path(component, path), false, &note) == 0 &&
	       note.st_mtime < time;
}

static int stop(struct env *env, const struct processes *processes, struct err *err)
{
	static const int signals[] = {SIGTERM, SIGKILL};

	for (size_t i = 0; i < ARRAY_LEN(signals) && processes_run(processes); i++) {
		const uint64_t end_ms = env->now_ms() + GRACE_MS;

		TRY(processes_signal(processes, signals[i], err));
		while (processes_run(processes) && env->now_ms() < end_ms)
			env->sleep_ms(100);
	}
	return 0;
}

static int await_health(
	struct env *env, enum component component, uint64_t deadline_ms, struct err *err)
{
	const struct wait wait = {.what = component_name(component),
		.since_ms = env->now_ms(),
		.end_ms = deadline_ms,
		.seen = err->text};

	while (self_host_ask_ready(env, component, err) < 0) {
		if (env->now_ms() >= deadline_ms) {
			err->code = -E_TIMEOUT;
			return err_wrap(err,
				"%s is not healthy after its restart ('crictl ps -a --name %s')",
				wait.what, wait.what);
		}
		env_wait(env, 500, &wait);
	}
	return 0;
}

int restart_run(
	struct env *env, enum component component, uint64_t deadline_ms, struct err *err)
{
	struct processes processes CLEANUP(processes_done) = {.count = 0};
	const bool was_healthy = self_host_ask_ready(env, component, err) == 0;
	char path[NOTE_PATH_SIZE];

	if (processes_find(env, component, &processes, err) < 0 ||
		stop(env, &processes, err) < 0)
		return err_wrap(err, "restart %s", component_name(component));
	if (was_healthy && !processes.count)
		return err_set(err, E_NOT_FOUND,
			"restart %s: it answers, but no process has that name; reboot this machine before its previous certificate expires",
			component_name(component));
	TRY(fs_remove(env->sys, env->run_fd, note_path(component, path), err));
	return was_healthy ? await_health(env, component, deadline_ms, err) : 0;
}
