/* SPDX-License-Identifier: MIT */
/*
 * `promenade network`, which a unit runs after each start of the installed OS: says whether its
 * gateway and a server answer. A new network configuration with which neither does for two
 * minutes is taken back (steps/edit/trial.h).
 */
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>

#include "base/fs.h"
#include "base/log.h"
#include "command/command_parts.h"
#include "command/node.h"
#include "host/probe/probe.h"
#include "member/worker/join.h"
#include "record/format.h"
#include "report/events.h"
#include "report/journal.h"
#include "report/os_status.h"
#include "report/wait_news.h"
#include "steps/network/network_watch.h"

#define PAUSE_MS 2000U
#define SERVER_MS 5000U
#define DRAIN_MS 10000U
/* healthzBindAddress and healthzPort of KubeletConfiguration, as they are by default. */
#define KUBELET_HEALTH "http://127.0.0.1:10248/healthz"
/* It starts when the container images are imported. */
#define KUBELET_MS 900000U

/* The last word of a boot. A kubelet with another port for its health looks like one that is down, so
 * that this is only a warning. */
static void tell_of_kubelet(
	struct node *node, struct report *report, struct journal *journal)
{
	const struct fetch_request request = {.url = KUBELET_HEALTH,
		.limit = FS_TEXT_MAX,
		.allow_http = true,
		.stay = true,
		.max_ms = SERVER_MS};
	struct wait_news_sink news = {journal, report};
	const struct wait wait = {
		.step = "kubelet-up", /* "kubelet" is a step of the agent */
		.what = "kubelet",
		.since_ms = node->env.now_ms(),
		.advice = "If that lasts, read 'journalctl -u kubelet' on the machine."};
	const char *text;
	bool is_up = false;

	wait_news_connect(&node->env.waits, &news);
	while (!is_up && node->env.now_ms() - wait.since_ms < KUBELET_MS) {
		is_up = fetch_status(node->http.fetch, &request, NULL, NULL) == 0;
		if (!is_up)
			env_wait(&node->env, PAUSE_MS, &wait);
	}
	wait_end(&node->env.waits, wait.step);
	wait_news_connect(&node->env.waits, NULL);
	text = is_up ? "kubelet is up"
		     : "kubelet does not answer at " KUBELET_HEALTH
		       ": read 'journalctl -u kubelet' on the machine";
	journal_add(journal, wait.step, is_up ? "up" : "warn", text);
	report_finish(report, wait.step, is_up ? REPORT_SUCCESS : REPORT_WARN, text);
}

/* To the logs and, where the role names a receiver, as an event. */
static void tell(struct node *node, struct network_watch *watch, bool refused)
{
	const char *url = node->role.report.url;
	struct report *report CLEANUP(report_free) = NULL;
	bool good = !refused && (watch->server_answers || !watch->server);
	const char *state = refused ? "refused" : good ? "reached" : "warn";
	struct journal journal;
	char text[600];
	unsigned int lost;

	(void)snprintf(text, sizeof(text), "%s", watch->seen);
	if (refused)
		(void)snprintf(text, sizeof(text),
			"nothing answered with the network configuration of the role with serial %llu, so the earlier one is back: %s",
			(unsigned long long)node->role.serial, watch->seen);
	log_event(good ? LOG_LEVEL_NOTICE : LOG_LEVEL_WARN, "network", state, "%s", text);
	journal_init(&journal, &node->env);
	journal_add(&journal, "network", state, text);
	if (probe_machine(&node->env, &node->facts, NULL) < 0 ||
		report_new(&node->env, &report, NULL) < 0)
		return;
	report_set_facts(report, &node->facts, node->role.name);
	if (refused)
		report_fallback(report, "network", text);
	else
		report_finish(
			report, "network", good ? REPORT_SUCCESS : REPORT_WARN, text);
	if (url)
		IGNORE_RESULT(report_open(report, &node->http.config, url, false, NULL));
	report_os_status(&node->env, &node->facts, report, &journal);
	if (!report_is_open(report))
		return;
	if (node->http.fetch && fs_exists(node->env.target_fd, JOIN_KUBELET_CONF))
		tell_of_kubelet(node, report, &journal);
	report_close(report, DRAIN_MS, &lost);
}

int command_network(const struct options *given, struct err *err)
{
	struct node node CLEANUP(node_done) = NODE_INIT;
	struct network_watch watch = {.server = NULL};
	struct options options = {.ca = RECORD_EVENTS_CA, .system_cas = true};
	const struct role_cluster *cluster = &node.role.cluster;
	int refused;

	TRY(command_open_root(&node.env, "/", err));
	TRY(record_check_format(node.env.target_fd, RECORD_FORMAT, err));
	if (!fs_exists(node.env.target_fd, RECORD_EVENTS_CA))
		options.ca = NULL;
	/* Without a role that can be read the gateway has to do. */
	if (command_http_open(&node.env, &options, &node.http, err) == 0 &&
		record_read(node.env.target_fd, RECORD_ROLE, &node.role_text, err) == 0)
		IGNORE_RESULT(role_parse_known(&node.role_text, &node.role, NULL, err));
	/* A control plane's API server may be the machine itself. */
	watch.server = cluster->endpoint && cluster->role == ROLE_NODE_WORKER
			       ? cluster->endpoint
			       : given->key;
	if (given->role && strpbrk(given->role, ":."))
		watch.family = strchr(given->role, ':') ? AF_INET6 : AF_INET;
	watch.env = &node.env;
	watch.fetch = node.http.fetch;
	refused = network_watch_run(&watch, err);
	wait_end(&node.env.waits, "network");
	if (refused < 0)
		return refused;
	tell(&node, &watch, refused);
	return 0;
}
