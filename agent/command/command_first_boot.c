/* SPDX-License-Identifier: MIT */
/*
 * `promenade first-boot`: what cloud-init's unit runs at every boot, and what prepares an
 * instance once. The role is in cloud-init's folder of this very instance, so a clone of
 * a disk can never take that of the machine it was cloned from.
 */
#include <errno.h>
#include <stdio.h>

#include "base/fs.h"
#include "base/log.h"
#include "check/check.h"
#include "command/command.h"
#include "command/command_parts.h"
#include "command/first_boot_notice.h"
#include "command/node.h"
#include "host/probe/probe.h"
#include "host/systemd.h"
#include "member/upgrade/next.h"
#include "model/template.h"
#include "record/format.h"
#include "report/journal.h"
#include "report/wait_news.h"

#define FOLDER "/var/lib/cloud/instance/promenade"
#define URL_MAX 4096U

/* How long what may heal by itself is tried again before the boot goes on without;
 * promenade.service tries anew after some minutes, and so does the next boot. */
#define PATIENCE_MS (15U * 60U * 1000U)
/* Likewise for an instance that is prepared, whose kubelet waits meanwhile. */
#define AGAIN_MS (60U * 1000U)
/* The first and the last pause between two tries. */
#define PAUSE_MS 5000U
#define PAUSE_MAX_MS 60000U

/* The instance, from its cloud or, where that has no name for it, from the firmware. */
static const char *id_of(const struct facts *facts)
{
	return facts->instance.id[0] ? facts->instance.id : facts->uuid;
}

static int write_line(
	const struct env *env, const char *path, const char *line, struct err *err)
{
	char text[300];

	(void)snprintf(text, sizeof(text), "%s\n", line);
	return env_write_record(env, path, BUF_OF(text), err);
}

/* What an earlier instance had accepted binds this one to nothing: its serial above all.
 * Certificates of another name are the cluster step's to find. */
static int forget_other(const struct env *env, struct err *err)
{
	char other[200];

	if (fs_read_line(env->target_fd, RECORD_INSTANCE, other, sizeof(other)) < 0)
		return 0;
	str_make_printable(other);
	log_event(LOG_LEVEL_NOTICE, "instance", "other",
		"this disk was prepared as instance '%s' and is another one's now",
		other);
	TRY(record_forget(
		env->sys, env->target_fd, record_scopes_of_clone(env->target_fd), err));
	return env_remove(env, RECORD_INSTANCE, err);
}

/* ROLE for the node: the file, or the URL with its variables filled in. */
static int find_role(const struct env *env, const struct facts *facts, struct buf *ret,
	struct err *err)
{
	const struct template_values values = template_values_of(facts);
	struct buf template CLEANUP(buf_done) = BUF_INIT;
	int rc;

	if (fs_exists(env->target_fd, FOLDER "/role.yaml"))
		return OOM_IF(buf_add_str(ret, FOLDER "/role.yaml") < 0, err);
	rc = fs_read(env->target_fd, FOLDER "/role.url", URL_MAX, &template, err);
	if (rc == -ENOENT || (rc == 0 && !template.len))
		return err_set(err, E_USAGE,
			"the user-data of this instance brings no role: neither '" FOLDER
			"/role.yaml' nor 'role.url' there; make it with 'make user-data ROLE=...'");
	if (rc < 0)
		return rc;
	return template_expand(str_trim(template.bytes), &values, ret, err);
}

/* The installed kernel that would do, when the running one is too old; else NULL. */
static const char *better_kernel(const struct node *node)
{
	const struct check_report *report = &node->checks.report;
	const char *newest = node->facts.target.newest_kernel;

	return check_kernel_failed(report, CHECK_KERNEL_TOO_OLD) && newest[0] &&
			       !check_kernel_failed(report, CHECK_KERNEL_NEXT)
		       ? newest
		       : NULL;
}

/* Once: a machine that comes back with the same kernel has a boot loader that prefers it,
 * and would be rebooted for ever. err holds why the kernel is refused. */
static int leave_kernel(struct node *node, struct err *err)
{
	static const char *const reboot[] = {"--no-block", "reboot", NULL};
	const char *newest = better_kernel(node);
	struct env *env = &node->env;
	char mark[300];

	if (!newest || !systemd_runs(env))
		return err->code;
	(void)snprintf(
		mark, sizeof(mark), "%s %s", node->facts.kernel, id_of(&node->facts));
	if (fs_line_is(env->target_fd, RECORD_LEFT_KERNEL, mark))
		return err_set(err, E_KERNEL,
			"kernel %s is too old; the machine was rebooted for %s and came back with the same one: make %s the boot loader's default",
			node->facts.kernel, newest, newest);
	TRY(write_line(env, RECORD_LEFT_KERNEL, mark, err));
	TRY(systemd_call(env, reboot, err));
	return err_set(err, E_KERNEL, "kernel %s is too old: rebooting, once, into %s",
		node->facts.kernel, newest);
}

/* After last_ms there is no other. */
static int attempt(const struct options *options, uint64_t last_ms, struct err *err)
{
	struct node node CLEANUP(node_done) = NODE_INIT;
	int rc = env_init(&node.env, err);

	node.is_reported = true;
	if (rc == 0)
		rc = node_prepare(&node, options, err);
	if (rc == 0)
		rc = node_run(&node, err);
	if (rc == -E_KERNEL)
		rc = leave_kernel(&node, err);
	if (rc < 0 && (err_class(rc) != ERR_CLASS_RETRY || node.env.now_ms() >= last_ms))
		node_phone_failure(&node, err);
	return rc;
}

/* Until it is done, a person must fix something, or the time is up. */
static int prepare(struct env *env, const struct options *options,
	unsigned int patience_ms, struct err *err)
{
	struct backoff backoff = {.first_ms = PAUSE_MS, .last_ms = PAUSE_MAX_MS};
	struct wait wait = {.step = "boot",
		.what = "a server",
		.since_ms = env->now_ms(),
		.seen = err->text,
		.next = "trying again"};
	int rc;

	wait.end_ms = wait.since_ms + patience_ms;
	for (;;) {
		unsigned int pause = env_back_off(env, &backoff);

		rc = attempt(options, wait.end_ms - pause, err);
		wait.next_ms = env->now_ms() + pause;
		if (rc == 0 || err_class(rc) != ERR_CLASS_RETRY ||
			wait.next_ms >= wait.end_ms)
			break;
		env_wait(env, pause, &wait);
	}
	wait_end(&env->waits, wait.step);
	return rc;
}

/* With the role of the user-data. */
static int apply(struct env *env, const struct facts *facts, unsigned int patience_ms,
	struct err *err)
{
	struct buf role CLEANUP(buf_done) = BUF_INIT;
	struct options options = {.root = "/", .system_cas = true};

	TRY(find_role(env, facts, &role, err));
	options.role = role.bytes;
	options.ca =
		fs_exists(env->target_fd, FOLDER "/ca.pem") ? FOLDER "/ca.pem" : NULL;
	return prepare(env, &options, patience_ms, err);
}

/* The boot that `promenade update` has asked for applies the role again. A failure is none of the
 * unit, which would try again beside a kubelet that runs: `promenade settle` reports it. */
static int go_on(struct env *env, const struct facts *facts, struct err *err)
{
	char boot[ENV_BOOT_ID_SIZE];
	struct turn_note lock;

	TRY(turn_read(env, &lock, err));
	if (!upgrade_boot_was_requested(&lock, env_boot_id(env, boot)))
		log_event(LOG_LEVEL_NOTICE, "instance", "already",
			"instance '%s' is prepared", id_of(facts));
	else if (apply(env, facts, AGAIN_MS, err) < 0)
		log_event(LOG_LEVEL_ERROR, "instance", "failed", "%s", err->text);
	return 0;
}

int command_first_boot(const struct options *options UNUSED, struct err *err)
{
	struct env env CLEANUP(env_done) = {.run_fd = -1, .target_fd = -1};
	struct facts facts CLEANUP(facts_done) = {.kernel = ""};
	struct journal journal;
	struct wait_news_sink news = {.journal = &journal};
	int rc;

	TRY(command_open_root(&env, "/", err));
	TRY(probe_machine(&env, &facts, err));
	if (!id_of(&facts)[0])
		return err_set(err, E_UNSUPPORTED,
			"this instance has no name: cloud-init has no instance-id (see 'cloud-init status --long'), and the firmware no UUID");
	if (fs_line_is(env.target_fd, RECORD_INSTANCE, id_of(&facts)))
		return go_on(&env, &facts, err);
	first_boot_notice(&env, "it has not finished; see 'journalctl -u promenade'");
	journal_init(&journal, &env);
	wait_news_connect(&env.waits, &news);
	rc = record_check_format(env.target_fd, RECORD_FORMAT, err);
	if (rc == 0)
		rc = forget_other(&env, err);
	if (rc == 0)
		rc = apply(&env, &facts, PATIENCE_MS, err);
	if (rc == 0)
		rc = write_line(&env, RECORD_INSTANCE, id_of(&facts), err);
	first_boot_notice(&env, rc < 0 ? err->text : NULL);
	/* What failed before the first step is in no journal yet. */
	journal_add(&journal, "instance", rc < 0 ? "failed" : "done",
		rc < 0 ? err->text : id_of(&facts));
	return rc;
}
