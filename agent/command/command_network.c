/* SPDX-License-Identifier: MIT */
/*
 * `promenade network`, which a unit runs after each start of the installed OS: says whether its
 * gateway and a server answer. A new network configuration with which neither does for two
 * minutes is taken back (steps/edit/trial.h).
 *
 * A router that is off looks the same. Then the earlier configuration reaches nothing either, and
 * both are tried in turns. It may also be on again just when the earlier one is tried. So the new
 * one is refused only when it has failed between two answers to the earlier one.
 */
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>

#include "base/fs.h"
#include "base/log.h"
#include "base/proc.h"
#include "command/command_parts.h"
#include "command/node.h"
#include "host/probe/probe.h"
#include "command/uplink.h"
#include "kube/node/join.h"
#include "record/format.h"
#include "report/events.h"
#include "report/journal.h"
#include "report/wait_news.h"
#include "steps/edit/trial.h"
#include "steps/kube/member_version.h"

/* Spanning tree takes 30 s to open a port, and then DHCP some seconds. */
#define PATIENCE_MS 120000U
/* Where nothing ever answers, each change of the configuration cuts off the neighbours, too.
 * So the earlier one stays twice as long each time, but for the last this often. */
#define DOUBLED_MAX 3U
#define PAUSE_MS 2000U
#define SERVER_MS 5000U
#define PROGRAM_MS 60000U
#define DRAIN_MS 10000U
/* healthzBindAddress and healthzPort of KubeletConfiguration, as they are by default. */
#define KUBELET_HEALTH "http://127.0.0.1:10248/healthz"
/* It starts when the container images are imported. */
#define KUBELET_MS 900000U

struct watch {
	struct node *node;
	const char *server; /* URL, or NULL: none is known */
	int family;         /* of the gateway that the agent had */
	uint64_t
		since_ms; /* when what answers has changed, or the last cable was plugged in */
	unsigned int dark;  /* how often the earlier configuration has reached nothing */
	bool earlier_works; /* it has reached something when it was last tried */
	struct uplink uplink;
	bool server_answers;
	char seen[400];
};

/* No manager removes all that another configuration has made, so each starts on bare links.
 * NetworkManager goes on with what it had on a link, even where no address is left, unless it
 * was switched off. A unit that has failed starts again only by `restart`, and only patterns
 * heed --state. One that is activating still waits for a DHCP server, with the configuration
 * that is gone. */
static const char *const before[][8] = {
	{"/sbin/ifdown", "-a", "--exclude=lo"}, {"/usr/bin/nmcli", "networking", "off"}};
#define STATES "--state=active,activating,failed"
static const char *const after[][8] = {
	{"/bin/systemctl", STATES, "restart", "NetworkManager.servic[e]"},
	{"/usr/bin/nmcli", "networking", "on"},
	{"/bin/systemctl", "--no-block", STATES, "restart", "systemd-networkd.servic[e]",
		"networking.servic[e]", "network.servic[e]"}};

/* Those that the OS does not have, or does not use, fail. */
static void run(const struct env *env, const char *const (*programs)[8], size_t count)
{
	for (size_t i = 0; i < count; i++) {
		const struct proc_spec spec = {
			.argv = programs[i], .timeout_ms = PROGRAM_MS};
		struct proc_result result CLEANUP(proc_result_done) = {.status = 0};

		IGNORE_RESULT(proc_run(env->sys, &spec, &result, NULL));
	}
}

/* udev names a NIC when it is added, and keeps a name that it has given: that of the other
 * configuration, which may be one that this one does not know. So all get the names that they
 * would have after a reboot. */
static void name_nics(const struct env *env)
{
	static const char *const programs[][8] = {{"/usr/sbin/netplan", "generate"},
		{"/bin/udevadm", "control", "--reload"},
		{"/bin/udevadm", "trigger", "--action=add", "--subsystem-match=net"},
		{"/bin/udevadm", "settle", "--timeout=10"}};
	/* As systemd's 99-default.link, but for the policy "keep". */
	static const char text[] = "[Match]\nPath=?*\n\n[Link]\n"
				   "NamePolicy=kernel database onboard slot path\n"
				   "AlternativeNamesPolicy=database onboard slot path\n";

	/* By a file of this name an OS has the kernel's names. */
	if (!fs_exists(env->target_fd, "/etc/systemd/network/99-default.link"))
		IGNORE_RESULT(fs_replace(env->sys, env->run_fd,
			"run/systemd/network/98-promenade.link",
			&(struct fs_content){text, strlen(text), 0644}, NULL));
	run(env, programs, ARRAY_LEN(programs));
}

/* Puts one of the two configurations in force. The network comes up again also where the disk
 * takes no writes. */
static int turn(struct watch *watch, bool back, struct err *err)
{
	struct env *env = &watch->node->env;
	int rc;

	log_event(LOG_LEVEL_WARN, "network", "change",
		"the %s network configuration is tried now", back ? "earlier" : "new");
	run(env, before, ARRAY_LEN(before));
	rc = trial_turn(env, back, err);
	IGNORE_RESULT(uplink_clear(env->sys, NULL)); /* the manager does what it can */
	name_nics(env);
	run(env, after, ARRAY_LEN(after));
	watch->uplink.answers = watch->server_answers = false;
	watch->since_ms = env->now_ms();
	return rc;
}

/* True when anything has answered with this configuration. Of the server any answer will
 * do: that its certificate is wrong, too. */
static bool look(struct watch *watch)
{
	const struct fetch_request request = {.url = watch->server,
		.method = "HEAD",
		.limit = FS_TEXT_MAX,
		.allow_http = true,
		.stay = true,
		.max_ms = SERVER_MS};
	struct fetch_answer answer = {.status = 0};
	struct fetch *fetch = watch->node->http.fetch;
	struct uplink now = {.may_have_carrier = true};
	bool answered = watch->uplink.answers || watch->server_answers, answers;

	IGNORE_RESULT(uplink_look(watch->node->env.sys, watch->family, &now, NULL));
	/* The agent had a gateway. A machine that has lost it, with a DHCP server that it does not
	 * reach for example, may still have neighbours, on a link for storage. */
	if (watch->family && watch->server && !now.is_routed)
		now.answers = false;
	now.answers |= watch->uplink.answers;
	watch->uplink = now;
	if (watch->server && fetch && !watch->server_answers)
		watch->server_answers =
			fetch_small(fetch, &request, &answer, NULL) == -E_TLS ||
			answer.status;
	buf_done(&answer.body);
	answers = now.answers || watch->server_answers;
	(void)snprintf(watch->seen, sizeof(watch->seen), "gateway %s %s",
		now.gateway[0] ? now.gateway
		: now.answers  ? "(none), but a neighbour"
			       : "(none)",
		now.answers ? "answers" : "is silent");
	if (watch->server)
		str_add_item(watch->seen, sizeof(watch->seen), "server %.250s %s",
			watch->server, watch->server_answers ? "answers" : "is silent");
	if (answers != answered || !(answers || now.may_have_carrier))
		watch->since_ms = watch->node->env.now_ms();
	return answers;
}

/* Until both answer, or one has for a while. Returns 1 when the new configuration is
 * refused. */
static int wait_for_answer(struct watch *watch, struct err *err)
{
	struct env *env = &watch->node->env;
	bool refused = false;

	for (;;) {
		bool on_trial = trial_is_on(env), back = trial_is_back(env);
		bool answered = look(watch), late;
		uint64_t patience_ms = (uint64_t)PATIENCE_MS << (back ? watch->dark : 0);
		struct wait wait = {.step = "network",
			.what = "the network",
			.since_ms = watch->since_ms,
			.seen = watch->seen,
			.advice =
				"Look at this OS's network configuration, and at the switch."};

		late = env->now_ms() - watch->since_ms >= patience_ms;
		if (on_trial && (answered ? back && !watch->earlier_works : late)) {
			if (back)
				watch->earlier_works = answered;
			watch->dark =
				answered ? 0
					 : watch->dark +
						   (back && watch->dark < DOUBLED_MAX);
			TRY(turn(watch, !back, err));
			continue;
		}
		if (on_trial && answered) {
			TRY(trial_end(env, err));
			refused = back;
		}
		if (answered && (late || (watch->server_answers || !watch->server)))
			return refused;
		if (on_trial && !answered) {
			wait.end = "another configuration is tried";
			wait.end_ms = watch->since_ms + patience_ms;
		}
		env_wait(env, PAUSE_MS, &wait);
	}
}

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
		struct fetch_answer answer = {.status = 0};

		is_up = fetch_small(node->http.fetch, &request, &answer, NULL) == 0;
		buf_done(&answer.body);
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
static void tell(struct watch *watch, bool refused)
{
	struct node *node = watch->node;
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
	if (!url || probe_machine(&node->env, &node->facts, NULL) < 0 ||
		report_new(&node->env, &report, NULL) < 0)
		return;
	report_set_facts(report, &node->facts, node->role.name);
	if (refused)
		report_fallback(report, "network", text);
	else
		report_finish(
			report, "network", good ? REPORT_SUCCESS : REPORT_WARN, text);
	if (report_open(report, &node->http.config, url, false, NULL) < 0)
		return;
	if (node->http.fetch && fs_exists(node->env.target_fd, JOIN_KUBELET_CONF))
		tell_of_kubelet(node, report, &journal);
	report_close(report, DRAIN_MS, &lost);
}

static int watch_network(
	struct watch *watch, const struct options *given, struct err *err)
{
	struct options options = {
		.role = RECORD_ROLE, .ca = RECORD_EVENTS_CA, .system_cas = true};
	struct node *node = watch->node;
	const struct role_cluster *cluster = &node->role.cluster;
	int refused;

	TRY(env_init(&node->env, err));
	TRY(env_set_target(&node->env, "/", err));
	TRY(record_check_format(node->env.target_fd, RECORD_FORMAT, err));
	if (!fs_exists(node->env.target_fd, RECORD_EVENTS_CA))
		options.ca = NULL;
	/* Without a role that can be read the gateway has to do. */
	IGNORE_RESULT(node_read_role(node, &options, err));
	/* A control plane's API server may be the machine itself. */
	watch->server = cluster->endpoint && cluster->role == ROLE_NODE_WORKER
				? cluster->endpoint
				: given->key;
	if (given->role && strpbrk(given->role, ":."))
		watch->family = strchr(given->role, ':') ? AF_INET6 : AF_INET;
	watch->since_ms = node->env.now_ms();
	/* The power may have gone while it was put in place. */
	if (trial_is_on(&node->env) && trial_is_back(&node->env))
		TRY(turn(watch, true, err));
	refused = wait_for_answer(watch, err);
	wait_end(&node->env.waits, "network");
	if (refused >= 0)
		tell(watch, refused);
	return refused;
}

int command_network(const struct options *options)
{
	struct node node CLEANUP(node_done) = NODE_INIT;
	struct watch watch = {.node = &node};
	struct log_sink sink = log_sink_stderr();
	struct err err = ERR_INIT;

	sink.keeps = true; /* the journal of the system: a wait may be long */
	(void)signal(SIGPIPE, SIG_IGN);
	(void)log_add_sink(&sink);
	return watch_network(&watch, options, &err) < 0 ? command_fail(&err) : 0;
}
