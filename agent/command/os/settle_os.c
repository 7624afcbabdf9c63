/* SPDX-License-Identifier: MIT */
#include "command/os/settle_os.h"

#include <signal.h>
#include <string.h>
#include <sys/socket.h>

#include "base/fs.h"
#include "base/guard_names.h"
#include "base/log.h"
#include "command/service.h"
#include "fetch/fetch.h"
#include "model/disk/slot_state.h"
#include "host/env.h"
#include "host/volume/slot_store.h"
#include "member/data/local_etcd.h"
#include "member/upgrade/next.h"
#include "member/upgrade/settle.h"
#include "record/record.h"
#include "steps/install/node_os.h"
#include "steps/network/uplink.h"
#include "steps/root/next_boot.h"

#define PAUSE_MS 2000U
#define STABLE_MS 5000U
#define SERVER_MS 5000U
/* How long the network may take after a kexec. A new configuration needs up to four minutes to roll back (boot.md#the-network-trial). */
#define NETWORK_S 120U
#define OWN_NETWORK_S 300U

static bool server_answers(struct node *node, const char *urls)
{
	const struct str_path url = str_path("%.*s", (int)strcspn(urls, " \n"), urls);
	const struct fetch_request request = {.url = url.text,
		.method = "HEAD",
		.limit = FS_TEXT_MAX,
		.allow_http = true,
		.stay = true,
		.max_ms = SERVER_MS};
	struct fetch_answer answer = {.status = 0};

	return fetch_status(node->http.fetch, &request, &answer, NULL) == -E_TLS ||
	       answer.status;
}

static bool has_peers(struct node *node)
{
	struct local_etcd local CLEANUP(local_etcd_done) = {.pod = NULL};

	return node->role.cluster.role == ROLE_NODE_WORKER ||
	       (local_etcd_open(&node->env, &local, &(struct err)ERR_INIT) == 0 &&
		       local.urls.count > 1);
}

/* A Ready worker has a network, but a sole control plane can be Ready without one. */
static int check_network(
	struct node *node, bool needs_node, bool is_lenient, struct err *err)
{
	struct uplink uplink = {.answers = false};

	if (needs_node && has_peers(node))
		return 0;
	for (const char *url = node->role.os.install.image.url; url;
		url = strpbrk(url + 1, " \n"))
		if (server_answers(node, url + strspn(url, " \n")))
			return 0;
	/* Its own network configuration may have no route to that server. */
	if ((node->role.network.present || is_lenient) &&
		uplink_look(node->env.sys, AF_UNSPEC, &uplink, NULL) == 0 &&
		uplink.answers)
		return 0;
	return err_set(
		err, E_NOT_YET, "it has no network: the image's server does not answer");
}

/* All time counts, because an OS without a network cannot tell that from an outage of the cluster. */
static int await_node(struct node *node, bool is_lenient, struct err *err)
{
	const bool needs_node =
		!is_lenient && node->role.cluster.action != ROLE_CLUSTER_NONE;
	struct env *env = &node->env;
	const unsigned int seconds = node->role.os.install.trial_seconds;
	const struct wait wait = {.what = "the node to work with its new OS",
		.since_ms = env->now_ms(),
		.seen = err->text,
		.end = "the machine rolls back",
		.end_ms = env->now_ms() + 1000ULL * seconds};
	bool has_network = false;

	for (uint64_t bad_ms = wait.since_ms;; env_wait(env, PAUSE_MS, &wait)) {
		has_network = has_network ||
			      check_network(node, needs_node, is_lenient, err) == 0;
		if (!has_network ||
			(needs_node && settle_look(env, &node->role, err) < 0))
			bad_ms = env->now_ms();
		else if (env->now_ms() - bad_ms >= STABLE_MS)
			return 0;
		if (bad_ms >= wait.end_ms)
			return err_wrap(err, "not Ready after %u s", seconds);
	}
}

static bool await_network(struct node *node)
{
	struct env *env = &node->env;
	const unsigned int seconds =
		node->role.network.present ? OWN_NETWORK_S : NETWORK_S;
	const struct wait wait = {.what = "the network",
		.since_ms = env->now_ms(),
		.end_ms = env->now_ms() + 1000ULL * seconds};
	struct err why = ERR_INIT;

	while (check_network(node, false, true, &why) < 0 &&
		!(has_peers(node) && settle_look(env, &node->role, &why) == 0)) {
		if (env->now_ms() >= wait.end_ms)
			return false;
		env_wait(env, PAUSE_MS, &wait);
	}
	return true;
}

static int retry_by_firmware(struct service *service, bool is_trial, struct err *err)
{
	struct env *env = &service->node.env;

	TRY(next_boot_give_up_kexec(env, "the OS had no network", err));
	if (is_trial) {
		TRY(env_write_record(env, NEXT_BOOT_REPEAT, BUF_OF(REPEAT_IS_DUE), err));
		TRY(slot_once_arm(env, err));
	}
	service_tell(service, REPORT_WARN,
		"there is no network after kexec; the machine tries again through its firmware");
	return service_reboot(service, err);
}

/* Only while the node is out of service anyway. Returns 1 if the machine reboots. */
static int settle_kexec(
	struct service *service, const struct survey *survey, struct err *err)
{
	const struct upgrade_records *records = &survey->records;
	const bool is_trial =
		records->slots.phase == SLOT_TRIAL &&
		(survey->facts.is_guarded || records->slot != records->slots.slot);
	struct node *node = &service->node;
	struct env *env = &node->env;

	if (!is_trial && !upgrade_boot_was_requested(&records->lock, survey->facts.boot))
		return 0;
	TRY(next_boot_end_request(env, true, err));
	/* A kexec that was the last resort is not repeated. */
	if (next_boot_started(env, START_BY_KEXEC) &&
		!*next_boot_why_no_kexec(env, &node->role).text && !await_network(node))
		return retry_by_firmware(service, is_trial, err) < 0 ? err->code : 1;
	/* If the firmware has not helped, the new OS was the cause. */
	if (is_trial && fs_exists(env->target_fd, NEXT_BOOT_REPEAT) &&
		!await_network(node))
		TRY(env_remove(env, RECORD_NO_KEXEC, err));
	TRY(env_remove(env, NEXT_BOOT_REPEAT, err));
	if (fs_exists(env->target_fd, RECORD_NO_KEXEC))
		service_tell(service, REPORT_WARN, "%s",
			next_boot_why_no_kexec(env, &node->role).text);
	return 0;
}

static void stop_guard(const struct env *env)
{
	struct strlist names CLEANUP(strlist_done) = STRLIST_INIT;
	uint64_t pid;

	IGNORE_RESULT(fs_list(env->run_fd, "proc", &names));
	for (size_t i = 0; i < names.count; i++)
		if (str_to_u64(names.items[i], INT32_MAX, &pid) &&
			fs_line_is(env->run_fd, PATH("proc/%s/comm", names.items[i]),
				GUARD_NAME))
			(void)kill((pid_t)pid, SIGUSR1);
}

static int commit_parameters(
	struct service *service, struct slots_state *state, struct err *err)
{
	struct node *node = &service->node;
	struct edits edits CLEANUP(edits_done) = EDITS_INIT;

	TRY(slot_entry_edit(&node->env, &node->role, &edits, err));
	TRY(edits_apply(&node->env, &edits, err));
	state->phase = SLOT_UNUSED;
	TRY(slot_store_write(&node->env, state, err));
	service_tell(
		service, REPORT_SUCCESS, "the node works with its new kernel parameters");
	return 0;
}

static int commit(struct service *service, struct slots_state *state, struct err *err)
{
	struct node *node = &service->node;

	if (slot_state_is_of_parameters(state))
		return commit_parameters(service, state, err);
	state->slot = slot_state_idle(state);
	state->phase = SLOT_UNUSED;
	state->has_raid = state->next_has_raid;
	memcpy(state->image, state->next_image, sizeof(state->image));
	TRY(slot_store_write(&node->env, state, err));
	service_tell(service, REPORT_SUCCESS, "the node works with its new OS, image %s",
		state->image);
	return 0;
}

int settle_os(struct service *service, struct survey *survey, struct err *err)
{
	struct node *node = &service->node;
	struct slots_state *state = &survey->records.slots;
	struct upgrade_facts facts = survey->facts;
	struct upgrade_next next = upgrade_next(&survey->records, &facts, &node->role);
	const int rc = settle_kexec(service, survey, err);

	if (rc > 0)
		return rc;
	if (rc < 0) /* the verdict must not depend on this */
		log_event(LOG_LEVEL_WARN, "kexec", "warn", "%s, ignoring", err->text);
	if (next.os == OS_TEST) {
		/* A node that joins in this boot may be NotReady for other reasons, such as a missing pod network. */
		const bool is_lenient = slot_state_is_of_parameters(state) &&
					fs_line_is(node->env.target_fd, RECORD_OS_UPDATE,
						SLOT_UPDATE_BEFORE_JOIN);

		facts.answer.code = await_node(node, is_lenient, &facts.answer);
		facts.has_answer = true;
		next = upgrade_next(&survey->records, &facts, &node->role);
	}
	if (next.os == OS_COMMIT) {
		TRY(commit(service, state, err));
		survey->facts.has_other_parameters =
			slot_entry_differs(&node->env, &node->role);
	}
	if (next.os == OS_FAIL)
		TRY(slot_store_fail(&node->env, state, next.os_why.text, err));
	if (upgrade_next(&survey->records, &facts, &node->role).os == OS_REBOOT) {
		service_tell(service, REPORT_FAIL, "the machine reboots %s: %s",
			slot_state_is_of_parameters(state)
				? "with its previous kernel parameters"
				: "into its previous OS",
			state->reason);
		TRY(service_reboot(service, err));
		return 1;
	}
	if (!survey->records.slot)
		return 0;
	stop_guard(&node->env);
	if (state->phase != SLOT_FAILED)
		return env_remove(&node->env, RECORD_OS_UPDATE, err);
	service_tell_fallback(
		service, PATH("this machine rolled back %s: %s",
				 slot_state_is_of_parameters(state)
					 ? "the kernel parameters of os.cmdline"
					 : PATH("the update to the OS image %s",
						   state->next_image),
				 state->reason));
	return 0;
}
