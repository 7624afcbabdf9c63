/* SPDX-License-Identifier: MIT */
/*
 * `promenade first-boot`: what cloud-init's unit runs at every boot, and what prepares an
 * instance once. The role is in cloud-init's folder of this very instance, so a clone of
 * a disk can never take that of the machine it was cloned from.
 */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/fs.h"
#include "base/log.h"
#include "check/check.h"
#include "command/command.h"
#include "command/command_parts.h"
#include "command/first_boot_notice.h"
#include "command/node.h"
#include "host/probe/probe.h"
#include "host/systemd.h"
#include "kube/api/enroll.h"
#include "member/cloud/cloud.h"
#include "member/steps/settings.h"
#include "member/upgrade/next.h"
#include "member/worker/join.h"
#include "model/template.h"
#include "record/format.h"
#include "report/journal.h"
#include "report/wait_news.h"
#include "steps/ops.h"

#define FOLDER USER_DATA_DIR
#define DEFERRED                                                                         \
	"the image has no container runtime yet: the node joins after the packages and scripts of its user-data"
#define URL_MAX 4096U

/* How long what may heal by itself is tried again before the boot goes on without;
 * promenade.service tries anew after some minutes, and so does the next boot. */
#define PATIENCE_MS (15U * 60U * 1000U)
/* Likewise for an instance that is prepared, whose kubelet waits meanwhile. */
#define AGAIN_MS (60U * 1000U)
/* The first and the last pause between two tries. */
#define PAUSE_MS 5000U
#define PAUSE_MAX_MS 60000U

static int write_line(
	const struct env *env, const char *path, const char *line, struct err *err)
{
	char text[300];

	(void)snprintf(text, sizeof(text), "%s\n", line);
	return env_write_record(env, path, BUF_OF(text), err);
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
			"/role.yaml' nor 'role.url' there; generate it with 'promenade user-data'");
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
	(void)snprintf(mark, sizeof(mark), "%s %s", node->facts.kernel,
		cloud_instance_id(&node->facts));
	if (fs_line_is(env->target_fd, RECORD_LEFT_KERNEL, mark))
		return err_set(err, E_KERNEL,
			"kernel %s is too old; the machine was rebooted for %s and came back with the same one: make %s the boot loader's default",
			node->facts.kernel, newest, newest);
	TRY(write_line(env, RECORD_LEFT_KERNEL, mark, err));
	TRY(systemd_call(env, reboot, err));
	return err_set(err, E_KERNEL, "kernel %s is too old: rebooting, once, into %s",
		node->facts.kernel, newest);
}

/* The scripts may change anything that the plan depends on, so they run first. The role is read even if one fails, because it
 * says where to report that. Returns 1 as cloud_await_runtime() does. */
static int plan_node(struct node *node, const struct options *options, struct err *err)
{
	struct env *env = &node->env;
	struct err script = ERR_INIT;
	bool is_first;
	int rc;

	TRY(command_open_root(env, "/", err));
	is_first = !fs_exists(env->target_fd, RECORD_INSTANCE);
	rc = is_first ? cloud_run_scripts(env, &script) : 0;
	if (node_prepare(node, options, err) < 0 && rc == 0)
		return err->code;
	if (rc < 0) {
		*err = script;
		return rc;
	}
	TRY(cloud_separate_clone(env, &node->facts, &node->role, err));
	return is_first ? cloud_await_runtime(env, &node->role, err) : 0;
}

/* After last_ms there is no other. */
static int attempt(const struct options *options, uint64_t last_ms, struct err *err)
{
	struct node node CLEANUP(node_done) = NODE_INIT;
	int rc;

	node.is_reported = true;
	rc = plan_node(&node, options, err);
	if (rc == 0)
		rc = node_run(&node, err);
	else
		node_report_early(&node, rc < 0 ? REPORT_FAIL : REPORT_WARN,
			rc < 0 ? err->text : DEFERRED);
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
		.what = "a server or the network",
		.since_ms = env->now_ms(),
		.seen = err->text,
		.next = "trying again"};
	int rc;

	wait.end_ms = wait.since_ms + patience_ms;
	for (;;) {
		unsigned int pause = env_back_off(env, &backoff);

		rc = attempt(options, wait.end_ms - pause, err);
		wait.next_ms = env->now_ms() + pause;
		if (rc >= 0 || err_class(rc) != ERR_CLASS_RETRY ||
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
	struct buf role CLEANUP(buf_done) = BUF_INIT, ca CLEANUP(buf_done) = BUF_INIT;
	struct options options = {.root = "/", .system_cas = true};

	TRY(find_role(env, facts, &role, err));
	options.role = role.bytes;
	TRY(cloud_claim_disk(env, facts, err));
	if (fs_exists(env->target_fd, FOLDER "/ca.pem")) {
		options.ca = FOLDER "/ca.pem";
		TRY(env_read(env, options.ca, &ca, err));
		TRY(env_write_record(env, RECORD_EVENTS_CA, &ca, err));
	}
	return prepare(env, &options, patience_ms, err);
}

/* At each boot, cloud-init rewrites /etc/hosts and the host name if user-data or vendor data tell it to. Its final
 * stage, which calls this command on the first boot, may also have replaced containerd's configuration. */
static int restore_files(struct step_context *context, struct err *err)
{
	struct edits edits CLEANUP(edits_done) = EDITS_INIT;
	const char *name = context->role->name;
	struct systemd_unit last;

	TRY(step_compute(context, &step_hostname_ops, &edits, err));
	TRY(edits_apply(context->env, &edits, err));
	if (systemd_runs(context->env) &&
		context->env->sys->sethostname(name, strlen(name)) < 0)
		return err_errno(err, errno, "name the running system '%s'", name);
	if (context->role->node.engine == ROLE_ENGINE_CONTAINERD &&
		systemd_runs(context->env) &&
		systemd_look(context->env, "cloud-final.service", &last, NULL) == 0 &&
		last.running && last.queued) {
		TRY(step_compute(context, &step_engine_ops, &edits, err));
		TRY(edits_apply(context->env, &edits, err));
	}
	return 0;
}

/* Only the cluster's word that the Node is now another instance's keeps kubelet from starting. */
static int resume(struct env *env, struct facts *facts, struct err *err)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	struct role role CLEANUP(role_done) = {.name = NULL};
	const struct join_config worker = {
		.env = env, .facts = facts, .role = &role, .address = ""};

	if (record_check_format(env->target_fd, RECORD_FORMAT, err) < 0 ||
		cloud_claim_disk(env, facts, err) < 0 ||
		record_read(env->target_fd, RECORD_ROLE, &text, err) < 0 ||
		role_parse_known(&text, &role, NULL, err) < 0 ||
		settings_keep(env, &role, err) < 0 || probe_target(env, facts, err) < 0 ||
		restore_files(
			&(struct step_context){.env = env, .facts = facts, .role = &role},
			err) < 0)
		log_event(LOG_LEVEL_WARN, "instance", "warn", "%s, ignoring", err->text);
	if (role.cluster.endpoint && fs_exists(env->target_fd, RECORD_WORKER) &&
		fs_line_is(env->target_fd, RECORD_INSTANCE, facts->instance.id) &&
		join_check_instance(&worker, err) == -E_EXISTS) {
		first_boot_notice(env, err->text);
		return -E_EXISTS;
	}
	first_boot_notice(env, NULL);
	return 0;
}

/* The boot that `promenade update` has asked for applies the role again. A failure is none of the
 * unit, which would try again beside a kubelet that runs: `promenade settle` reports it. */
static int go_on(struct env *env, struct facts *facts, struct err *err)
{
	char boot[ENV_BOOT_ID_SIZE];
	struct turn_note lock;

	TRY(resume(env, facts, err));
	TRY(turn_read(env, &lock, err));
	if (!upgrade_boot_was_requested(&lock, env_boot_id(env, boot)))
		log_event(LOG_LEVEL_NOTICE, "instance", "already",
			"instance '%s' is prepared", cloud_instance_id(facts));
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
	if (!cloud_instance_id(&facts)[0])
		return err_set(err, E_UNSUPPORTED,
			"this instance has no name: cloud-init has no instance-id (see 'cloud-init status --long'), and the firmware no UUID");
	if (cloud_is_prepared(&env, &facts))
		return go_on(&env, &facts, err);
	first_boot_notice(&env, "it has not finished; see 'journalctl -u promenade'");
	journal_init(&journal, &env);
	wait_news_connect(&env.waits, &news);
	rc = record_check_format(env.target_fd, RECORD_FORMAT, err);
	if (rc == 0)
		rc = apply(&env, &facts, PATIENCE_MS, err);
	if (rc == 0)
		rc = env_remove(&env, RECORD_CLONED, err);
	if (rc == 0)
		rc = write_line(&env, RECORD_INSTANCE, cloud_instance_id(&facts), err);
	first_boot_notice(&env, rc < 0 ? err->text : NULL);
	if (rc > 0) {
		log_event(LOG_LEVEL_WARN, "instance", "warn", DEFERRED);
		journal_add(&journal, "instance", "warn", DEFERRED);
		return 0;
	}
	/* What failed before the first step is in no journal yet. */
	journal_add(&journal, "instance", rc < 0 ? "failed" : "done",
		rc < 0 ? err->text : cloud_instance_id(&facts));
	return rc;
}
