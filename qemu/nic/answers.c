/* SPDX-License-Identifier: MIT */
/*
 * What the agent's readers say in a machine, a question a call, for qemu/scenario_nic.py:
 *
 *   answers ethtool IF WHAT     answers devlink WHAT     answers log BDF IF DRIVER PORT
 *   answers died                answers clear           answers modalias ALIAS
 *   answers firmware DEVICE
 *
 * "= CODE" first, then the answer.
 */
#include <stdio.h>
#include <string.h>

#include "base/fs.h"
#include "base/log.h"
#include "check/nic/devlink.h"
#include "check/nic/ethtool.h"
#include "check/log/kmsg.h"
#include "check/log/pstore.h"
#include "host/env.h"
#include "host/module/module.h"
#include "host/probe/probe.h"
#include "steps/blobs.h"

static int say(int code, const struct buf *text)
{
	(void)printf("= %d %s\n%s", code, code ? strerror(-code) : "", buf_text(text));
	return 0;
}

static int say_log(struct env *env, char **words)
{
	struct kmsg_nic nic = {words[0], words[1], words[2], words[3], false, false};
	struct buf log CLEANUP(buf_done) = BUF_INIT, digest CLEANUP(buf_done) = BUF_INIT;
	char evidence[360] = "";
	int code = kmsg_read(env, &log);
	enum check_level level = CHECK_UNKNOWN;

	if (code == 0)
		code = kmsg_digest(buf_text(&log), &digest);
	if (code == 0)
		level = kmsg_judge(buf_text(&digest), &nic, evidence, sizeof(evidence));
	(void)printf("= %d level %d: %s\n", code, (int)level, evidence);
	return 0;
}

static int say_died(struct env *env, bool clear)
{
	struct strlist names CLEANUP(strlist_done) = STRLIST_INIT;
	struct pstore_record records[32];
	struct buf texts[32] = {BUF_INIT};
	struct pstore_panic panic = {.found = false};
	struct err err = ERR_INIT;
	size_t count = 0;
	int code = pstore_mount(env, &err);

	if (code == 0)
		code = fs_list(env->run_fd, "sys/fs/pstore", &names);
	for (size_t i = 0; code == 0 && i < names.count && i < 32; i++) {
		char path[300];

		(void)snprintf(path, sizeof(path), "sys/fs/pstore/%s", names.items[i]);
		code = fs_read(env->run_fd, path, 1 << 20, &texts[i], &err);
		records[count++] =
			(struct pstore_record){names.items[i], buf_text(&texts[i])};
	}
	if (code == 0)
		code = pstore_judge(records, count, &panic);
	(void)printf("= %d %s\nrecords: %zu\ndeaths: %zu\nline: %s\ndriver: %s\n"
		     "bytes: %zu\nRIG BEFORE THE PANIC: %s\n",
		code, err.text, panic.records, panic.deaths, panic.line, panic.module,
		panic.text.len,
		strstr(buf_text(&panic.text), "RIG BEFORE THE PANIC") ? "yes" : "no");
	if (clear) {
		code = pstore_clear(env, &panic.names, &err);
		(void)printf("cleared: %d %s\n", code, err.text);
	}
	for (size_t i = 0; i < count; i++)
		buf_done(&texts[i]);
	pstore_panic_done(&panic);
	return 0;
}

static int say_result(int code, const struct err *err)
{
	(void)printf("= %d %s\n", code, err->text);
	return 0;
}

/* What the agent does when a link misses its file. */
static int say_firmware(struct env *env, const char *device)
{
	struct facts facts CLEANUP(facts_done) = {0};
	struct log_sink sink = log_sink_stderr();
	struct err err = ERR_INIT;
	size_t count = 0;
	int code = probe_machine(env, &facts, &err);

	(void)log_add_sink(&sink);
	log_set_level(LOG_LEVEL_DEBUG);

	if (code == 0)
		code = blobs_bring(env, &facts, device, &count, &err);
	(void)printf("files: %zu\n", count);
	return say_result(code, &err);
}

int main(int argc, char **argv)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	struct err err = ERR_INIT;
	struct env env;

	if (env_init(&env, &err) < 0)
		return 1;
	if (argc == 4 && strcmp(argv[1], "ethtool") == 0)
		return say(ethtool_ask(&env, argv[2], argv[3], &text), &text);
	if (argc == 3 && strcmp(argv[1], "devlink") == 0)
		return say(devlink_ask(argv[2], &text), &text);
	if (argc == 6 && strcmp(argv[1], "log") == 0)
		return say_log(&env, argv + 2);
	if (argc == 3 && strcmp(argv[1], "modalias") == 0)
		return say_result(module_load(&env, argv[2], &err), &err);
	if (argc == 3 && strcmp(argv[1], "firmware") == 0)
		return say_firmware(&env, argv[2]);
	if (argc == 2)
		return say_died(&env, strcmp(argv[1], "clear") == 0);
	return 2;
}
