/* SPDX-License-Identifier: MIT */
#include "host/systemd.h"

#include <stdlib.h>
#include <string.h>

#include "base/fs.h"
#include "base/proc.h"

#define TIMEOUT_MS 90000U
#define WORDS_MAX 32U

static const char *const programs[] = {"/usr/bin/systemctl", "/bin/systemctl"};

bool systemd_runs(const struct env *env)
{
	return fs_exists(env->run_fd, "run/systemd/system");
}

static int run_systemctl(struct env *env, const struct sys_ops *sys,
	const char *const *words, struct buf *ret, struct err *err)
{
	const char *argv[WORDS_MAX + 2] = {
		programs[fs_exists(env->run_fd, programs[0]) ? 0 : 1]};
	const struct proc_spec spec = {.argv = argv, .timeout_ms = TIMEOUT_MS};
	struct proc_result result CLEANUP(proc_result_done) = {.status = 0};
	char how[80];

	for (size_t i = 0; i < WORDS_MAX && words[i]; i++)
		argv[i + 1] = words[i];
	TRY(proc_run(sys, &spec, &result, err));
	if (result.status || result.timed_out) {
		proc_result_text(&result, how, sizeof(how));
		if (result.output.len)
			str_make_printable(result.output.bytes);
		return err_set(err, E_CHILD, "systemctl %s: %s: %.300s", words[0], how,
			buf_text(&result.output));
	}
	if (ret)
		*ret = buf_move(&result.output);
	return 0;
}

/* One "Key=value" line. */
static void take_property(char *line, struct systemd_unit *ret)
{
	char *value = strchr(line, '=');

	if (!value)
		return;
	*value++ = '\0';
	if (strcmp(line, "ActiveState") == 0 || strcmp(line, "SubState") == 0) {
		ret->starting |= strcmp(value, "activating") == 0;
		ret->failed |= strcmp(value, "failed") == 0 ||
			       str_has_prefix(value, "auto-restart");
	}
	if (strcmp(line, "LoadState") == 0)
		ret->loaded = strcmp(value, "loaded") == 0;
	else if (strcmp(line, "ActiveState") == 0)
		ret->running = strcmp(value, "active") == 0 ||
			       strcmp(value, "activating") == 0 ||
			       strcmp(value, "reloading") == 0;
	else if (strcmp(line, "NRestarts") == 0)
		ret->restarts = (unsigned int)strtoul(value, NULL, 10);
	else if (strcmp(line, "Job") == 0)
		ret->queued = value[0] && strcmp(value, "0") != 0;
	else if (strcmp(line, "NeedDaemonReload") == 0)
		ret->stale = strcmp(value, "yes") == 0;
	else if (strcmp(line, "InactiveExitTimestampMonotonic") == 0)
		ret->began_us = strtoull(value, NULL, 10);
	else if (strcmp(line, "ConditionResult") == 0)
		ret->unfit = strcmp(value, "no") == 0;
	else if (strcmp(line, "ConditionTimestampMonotonic") == 0)
		ret->judged_us = strtoull(value, NULL, 10);
}

int systemd_look(
	struct env *env, const char *unit, struct systemd_unit *ret, struct err *err)
{
	const char *const words[] = {"show",
		"--property=LoadState,ActiveState,SubState,NRestarts,Job,NeedDaemonReload,InactiveExitTimestampMonotonic,ConditionResult,ConditionTimestampMonotonic",
		"--", unit, NULL};
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	char *rest;

	*ret = (struct systemd_unit){.loaded = false};
	/* The real table: "show" has no effect, so a plan may run it, too. */
	TRY(run_systemctl(env, sys_real(), words, &text, err));
	rest = text.bytes;
	while (rest)
		take_property(strsep(&rest, "\n"), ret);
	if (ret->unfit && ret->judged_us > ret->began_us)
		ret->began_us = ret->judged_us;
	return 0;
}

int systemd_call(struct env *env, const char *const *words, struct err *err)
{
	return run_systemctl(env, env->sys, words, NULL, err);
}
