/* SPDX-License-Identifier: MIT */
#include "member/running/rotation.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/file.h>

#include "base/fs.h"
#include "kube/api/client.h"
#include "kube/etcd/etcd_lock.h"
#include "member/control/control_plane_join.h"
#include "member/etcd/members.h"
#include "member/running/restart.h"
#include "member/running/self_host.h"

/* Independent of the reboot lock, which never expires and can be paused. */
#define LOCK_KEY "/promenade/renewing"
/* For writing the files and stopping the processes, beside the wait for them. */
#define LOCK_SPARE_S 120U
/* The other API servers may listen on another port or network than the one that is asked, and the
 * certificate that only a restart renews expires too (cluster.md#reloading-certificates). */
#define POSTPONE_MAX_S (30 * 86400)

struct rotation {
	const struct control_plane_config *config;
	struct local_etcd local;
	struct etcd_lock lock;
	int directory; /* its flock keeps the timer and a person apart */
};

static void rotation_done(struct rotation *rotation)
{
	etcd_lock_release(&rotation->lock);
	local_etcd_done(&rotation->local);
	fd_close(&rotation->directory);
}

static bool any_restart_is_pending(const struct env *env)
{
	for (enum component i = COMPONENT_API_SERVER; i < COMPONENT_COUNT; i++)
		if (restart_is_pending(env, i))
			return true;
	return false;
}

/* 1: another control plane still holds it after the time in which it would have expired. */
static int take_lock(struct rotation *rotation, struct err *err)
{
	struct env *env = rotation->config->env;
	const struct role *role = rotation->config->role;
	const unsigned int ttl_s = role->cluster.timeouts.ready + LOCK_SPARE_S;
	const struct wait wait = {
		.what = "another control plane to renew its certificates",
		.since_ms = env->now_ms(),
		.end_ms = env->now_ms() + 1000ULL * ttl_s,
		.seen = rotation->lock.holder};
	struct call_limits limits = CALL_LIMITS_ONCE;
	int rc;

	limits.deadline_ms = 10000; /* outlasts an election */
	TRY(members_open(env, &rotation->local, err));
	TRY(local_etcd_connect(env, &rotation->local, &limits, err));
	rotation->lock = (struct etcd_lock){.etcd = rotation->local.client,
		.key = LOCK_KEY,
		.name = role->name,
		.ttl_s = ttl_s};
	while ((rc = etcd_lock_try(&rotation->lock, err)) == 1 &&
		env->now_ms() < wait.end_ms)
		env_wait(env, 1000, &wait);
	return rc;
}

/* If a restart has cost another control plane its API server, the last one must not follow. */
static bool is_last_api_server(const struct rotation *rotation)
{
	struct env *env = rotation->config->env;
	struct strlist urls CLEANUP(strlist_done) = STRLIST_INIT;
	struct client others CLEANUP(client_done) = {.api = NULL};
	struct err ignored = ERR_INIT;

	return local_etcd_api_urls(env, &rotation->local, &urls, &ignored) == 0 &&
	       urls.count > 1 &&
	       client_open(env, CLIENT_ADMIN, urls.items, urls.count - 1, &others,
		       &ignored) == 0 &&
	       api_get(others.api, "/readyz", NULL, &ignored) < 0 &&
	       self_host_ask_ready(env, COMPONENT_API_SERVER, &ignored) == 0;
}

static int restart_components(const struct rotation *rotation, struct strlist *changes,
	struct strlist *warnings, struct err *err)
{
	struct env *env = rotation->config->env;
	const uint64_t deadline_ms =
		env->now_ms() + 1000ULL * rotation->config->role->cluster.timeouts.ready;

	for (enum component i = COMPONENT_API_SERVER; i < COMPONENT_COUNT; i++) {
		if (!restart_is_pending(env, i))
			continue;
		if (i == COMPONENT_API_SERVER &&
			!restart_was_requested_before(
				env, i, rotation->config->now - POSTPONE_MAX_S) &&
			is_last_api_server(rotation)) {
			strlist_add(warnings,
				"the restart of kube-apiserver is postponed until another control plane's API server is ready, for 30 days at most");
			continue;
		}
		TRY(restart_run(env, i, deadline_ms, err));
		strlist_printf(changes, "restarted %s", component_name(i));
	}
	return 0;
}

int rotation_run(const struct control_plane_config *config, struct strlist *changes,
	struct strlist *warnings, struct err *err)
{
	struct rotation rotation CLEANUP(rotation_done) = {.config = config,
		.directory =
			fs_open(config->env->target_fd, "/etc/kubernetes", O_DIRECTORY)};
	struct strlist due CLEANUP(strlist_done) = STRLIST_INIT;
	int rc;

	if (rotation.directory < 0 || flock(rotation.directory, LOCK_EX) < 0)
		return err_errno(err,
			rotation.directory < 0 ? -rotation.directory : errno,
			"lock '/etc/kubernetes'");
	TRY(control_plane_renew_look(
		config, &due, config->renews_all ? warnings : NULL, err));
	TRY(restart_request_stale(config->env, err));
	if (!due.count && !any_restart_is_pending(config->env))
		return 0;
	rc = take_lock(&rotation, err);
	if (rc == 1)
		return err_set(err, E_NOT_YET,
			"'%.63s' is renewing its certificates; this machine tries again in an hour",
			rotation.lock.holder);
	/* Expired certificates may be the very reason, and the cluster accepts no writes anyway. */
	if (rc < 0)
		strlist_printf(warnings,
			"the renewal does not wait for other control planes, because etcd is not available: %s",
			err->text);
	if (due.count) {
		TRY(control_plane_renew(config, err));
		strlist_printf(changes, "renewed %zu certificate(s) and kubeconfig(s)",
			due.count);
	}
	return restart_components(&rotation, changes, warnings, err);
}
