/* SPDX-License-Identifier: MIT */
#include "command/service.h"

#include <errno.h>
#include <fcntl.h>
#include <stdarg.h>
#include <sys/file.h>

#include "base/fs.h"
#include "base/log.h"
#include "command/command_parts.h"
#include "host/probe/probe.h"
#include "host/systemd.h"
#include "member/config/agreement.h"
#include "member/config/secrets.h"
#include "member/live/live.h"
#include "record/format.h"

#define DRAIN_MS 10000U

/* The receiver of the events is trusted as it was in the initramfs. */
static int read_role(struct node *node, const struct options *given, struct err *err)
{
	const struct options options = {.system_cas = true, .ca = given->ca};
	struct role_unknown unknown = {.keys = ""};
	const int fd = node->env.target_fd;

	if (!given->ca && fs_exists(fd, RECORD_EVENTS_CA))
		TRY(record_read(fd, RECORD_EVENTS_CA, &node->http.ca, err));
	TRY(command_http_open(&node->env, &options, &node->http, err));
	if (record_read(fd, RECORD_ROLE, &node->role_text, err) < 0)
		return err_wrap(
			err, "this needs root, on a machine that has accepted a role");
	if (role_parse_known(&node->role_text, &node->role, &unknown, err) < 0)
		return err_wrap(
			err, "'" RECORD_ROLE "' is damaged or from a newer release");
	if (*unknown.keys)
		log_event(LOG_LEVEL_WARN, "role", "warn",
			"the last good role has keys of a newer release than this agent, which continues without them: %s",
			unknown.keys);
	return 0;
}

/* A cloud VM that was refused as a clone must not drain or change the node whose credentials it has. */
static int check_identity(int fd, struct err *err)
{
	if (fs_exists(fd, RECORD_CLONED) ||
		(fs_exists(fd, RECORD_INSTANCE) && fs_exists(fd, RECORD_REASON)))
		return err_set(err, E_EXISTS,
			"this VM has the credentials of another instance: see 'journalctl -u promenade'");
	return 0;
}

static int open_service(
	struct service *service, const struct options *options, struct err *err)
{
	struct node *node = &service->node;

	TRY(command_open_root(&node->env, options->root, err));
	TRY(record_check_format(node->env.target_fd, RECORD_FORMAT, err));
	TRY(check_identity(node->env.target_fd, err));
	TRY(read_role(node, options, err));
	/* These commands have no use for the role as it was served, and keep only the effective one. */
	TRY(live_make_effective(&node->env, &node->role, err));
	if (options->is_frequent)
		return 0;
	TRY(probe_machine(&node->env, &node->facts, err));
	TRY(report_new(&node->env, &service->report, err));
	report_set_facts(service->report, &node->facts, node->role.name);
	if (node->role.report.url)
		IGNORE_RESULT(report_open(service->report, &node->http.config,
			node->role.report.url, false, NULL));
	journal_init(&service->journal, &node->env);
	service->news = (struct wait_news_sink){&service->journal, service->report};
	wait_news_connect(&node->env.waits, &service->news);
	node->env.waits.step = service->step;
	return 0;
}

static void deliver(struct service *service)
{
	unsigned int lost;

	wait_end(&service->node.env.waits, service->step);
	report_close(service->report, DRAIN_MS, &lost);
}

static void service_done(struct service *service)
{
	wait_news_connect(&service->node.env.waits, NULL);
	report_free(&service->report);
	node_done(&service->node);
}

int service_run(const struct options *options, const char *step, service_work *work,
	struct err *err)
{
	struct service service CLEANUP(service_done) = {.step = step, .node = NODE_INIT};
	int rc;

	if (open_service(&service, options, err) < 0)
		return err->code;
	rc = work(&service, options, err);
	if (rc < 0)
		service_tell(&service, REPORT_FAIL, "%s", err->text);
	deliver(&service);
	return rc < 0 ? err_exit_status(rc) : service.status;
}

int service_try_lock(const struct service *service)
{
	struct str_path directory = str_path(RECORD_ROLE);
	int fd = -1, rc = 0;

	/* The files in it are replaced. */
	(void)fs_go_up(directory.text);
	fd = fs_open(service->node.env.target_fd, directory.text, O_DIRECTORY);
	if (fd < 0 || flock(fd, LOCK_EX | LOCK_NB) == 0)
		return fd;
	rc = -errno;
	fd_close(&fd);
	return rc;
}

void service_tell(
	struct service *service, enum report_result result, const char *fmt, ...)
{
	static const struct {
		enum log_level level;
		const char *state;
	} kinds[] = {[REPORT_SUCCESS] = {LOG_LEVEL_NOTICE, "done"},
		[REPORT_WARN] = {LOG_LEVEL_WARN, "warn"},
		[REPORT_FAIL] = {LOG_LEVEL_ERROR, "failed"}};
	char text[2 * ERR_TEXT_MAX];
	va_list args;

	va_start(args, fmt);
	(void)str_show_args(text, sizeof(text), fmt, args);
	va_end(args);
	log_event(kinds[result].level, service->step, kinds[result].state, "%s", text);
	journal_add(&service->journal, service->step, kinds[result].state, text);
	report_finish(service->report, service->step, result, text);
}

void service_tell_fallback(struct service *service, const char *text)
{
	log_event(LOG_LEVEL_ERROR, service->step, "failed", "%s", text);
	journal_add(&service->journal, service->step, "failed", text);
	report_fallback(service->report, service->step, text);
}

int service_reboot(struct service *service, struct err *err)
{
	static const char *const reboot[] = {"--no-block", "reboot", NULL};
	struct env *env = &service->node.env;

	deliver(service);
	if (probe_is_own_kernel(env) && systemd_runs(env))
		return systemd_call(env, reboot, err);
	log_event(LOG_LEVEL_NOTICE, service->step, "reboot",
		"systemd does not run this OS: reboot the machine yourself");
	return 0;
}

int service_kexec(struct service *service, struct err *err)
{
	deliver(service);
	return systemd_call(&service->node.env,
		(const char *const[]){"--no-block", "kexec", NULL}, err);
}

void service_tend_agreement(struct service *service)
{
	struct strlist changes CLEANUP(strlist_done) = STRLIST_INIT;
	struct node *node = &service->node;
	struct err err = ERR_INIT;

	if (role_runs_control_plane(&node->role) &&
		agreement_tend(&node->env, &node->role, &changes, &err) < 0)
		service_tell(service, REPORT_WARN,
			"agree with the other control planes: %s; this is retried every hour",
			err.text);
	for (size_t i = 0; i < changes.count; i++)
		service_tell(service, REPORT_SUCCESS, "%s", changes.items[i]);
}

void service_tend_secrets(struct service *service)
{
	struct node *node = &service->node;
	struct err err = ERR_INIT;
	const int rc = secrets_catch_up(
		&(struct secret_source){&node->env, node->http.fetch, &node->role, NULL},
		&err);

	if (rc < 0)
		log_event(LOG_LEVEL_WARN, service->step, "warn", "%s", err.text);
	else if (rc > 0)
		service_tell(service, REPORT_SUCCESS,
			"the passwords and keys that were missing at boot are installed");
}
