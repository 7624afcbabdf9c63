/* SPDX-License-Identifier: MIT */
#include "steps/network/network_watch.h"

#include <stdio.h>

#include "base/fs.h"
#include "base/log.h"
#include "base/proc.h"
#include "steps/edit/trial.h"

/* Spanning tree takes 30 s to open a port, and then DHCP some seconds. */
#define PATIENCE_MS 120000U
/* Where nothing ever answers, each change of the configuration cuts off the neighbours, too.
 * So the earlier one stays twice as long each time, but for the last this often. */
#define DOUBLED_MAX 3U
#define PROGRAM_MS 60000U
#define PAUSE_MS 2000U
#define SERVER_MS 5000U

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
		IGNORE_RESULT(env_write_run(env, "run/systemd/network/98-promenade.link",
			BUF_OF(text), 0644, NULL));
	run(env, programs, ARRAY_LEN(programs));
}

/* Puts one of the two configurations in force. The network comes up again also where the disk
 * takes no writes. */
static int turn(struct network_watch *watch, bool back, struct err *err)
{
	struct env *env = watch->env;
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
static bool look(struct network_watch *watch)
{
	const struct fetch_request request = {.url = watch->server,
		.method = "HEAD",
		.limit = FS_TEXT_MAX,
		.allow_http = true,
		.stay = true,
		.max_ms = SERVER_MS};
	struct fetch_answer answer = {.status = 0};
	struct fetch *fetch = watch->fetch;
	struct uplink now = {.may_have_carrier = true};
	bool answered = watch->uplink.answers || watch->server_answers, answers;

	IGNORE_RESULT(uplink_look(watch->env->sys, watch->family, &now, NULL));
	/* The agent had a gateway. A machine that has lost it, with a DHCP server that it does not
	 * reach for example, may still have neighbours, on a link for storage. */
	if (watch->family && watch->server && !now.is_routed)
		now.answers = false;
	now.answers |= watch->uplink.answers;
	watch->uplink = now;
	if (watch->server && fetch && !watch->server_answers)
		watch->server_answers =
			fetch_status(fetch, &request, &answer, NULL) == -E_TLS ||
			answer.status;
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
		watch->since_ms = watch->env->now_ms();
	return answers;
}

/* Until both answer, or one has for a while. Returns 1 when the new configuration is
 * refused. */
static int wait_for_answer(struct network_watch *watch, struct err *err)
{
	struct env *env = watch->env;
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

int network_watch_run(struct network_watch *watch, struct err *err)
{
	watch->since_ms = watch->env->now_ms();
	/* The power may have gone while it was put in place. */
	if (trial_is_on(watch->env) && trial_is_back(watch->env))
		TRY(turn(watch, true, err));
	return wait_for_answer(watch, err);
}
