/* SPDX-License-Identifier: MIT */
#include "member/steps/site_guard.h"

#include <errno.h>

#include "kube/api/api.h"
#include "kube/api/api_identify.h"
#include "kube/pki/identity.h"
#include "member/control/join_record.h"
#include "member/identity/leave.h"
#include "record/record.h"

/* Revisions of different clusters cannot be compared. The name does not count, because it may have changed since the backup. */
static bool is_same_cluster(const struct role *one, const struct role *other)
{
	const struct strlist *pins = &one->cluster.ca_cert_hashes;

	return pins->count && strlist_has(&other->cluster.ca_cert_hashes, pins->items[0]);
}

int site_guard(const struct role *offered, const struct buf *history,
	const struct buf *last_good, struct history_mark mark, struct err *err)
{
	struct history site CLEANUP(history_done) = {.base = 0};
	struct role kept CLEANUP(role_done) = {.name = NULL};

	TRY(OOM_IF(history_parse(history, &site) < 0, err));
	if (!site.head || (!site.is_outdated && history_includes(&site, mark.revision)) ||
		offered->cluster.recover.id > mark.recovery)
		return 0;
	if (role_parse(buf_text(last_good), last_good->len, &kept,
		    &(struct role_mistakes){.count = 0}, &(struct err)ERR_INIT) < 0 ||
		!is_same_cluster(offered, &kept))
		return 0;
	return err_set(err, E_EXISTS,
		"the boot server's site directory is older than the cluster, so this machine keeps its role, settings and keys. Restore a newer backup of the site, or bring the cluster file up to date and run 'promenade serve --confirm' with it");
}

static bool is_worker_of_other_cluster(const struct env *env, const struct role *role)
{
	const struct strlist *pins = &role->cluster.ca_cert_hashes;

	return role->cluster.action == ROLE_CLUSTER_JOIN && pins->count &&
	       !role->cluster.leave.ca_cert_hash && !leave_has_begun(env) &&
	       fs_exists(env->target_fd, RECORD_WORKER) && !join_record_exists(env) &&
	       identity_check_ca(env, pins, &(struct err)ERR_INIT) == -E_TRUST;
}

int site_guard_worker(
	struct env *env, const struct role *role, bool may_wait, struct err *err)
{
	struct strlist endpoints CLEANUP(strlist_done) = STRLIST_INIT;
	struct buf ca CLEANUP(buf_done) = BUF_INIT;
	struct api *api CLEANUP(api_free) = NULL;
	char version[API_VERSION_SIZE];
	struct call_config call;
	bool is_own = false;
	int rc = 0;

	if (!is_worker_of_other_cluster(env, role))
		return 0;
	TRY(env_read(env, IDENTITY_CA_PATH, &ca, err));
	TRY(api_endpoints(&role->cluster, &endpoints, err));
	call = api_config(&role->cluster, &endpoints, buf_text(&ca));
	if (!may_wait)
		call.limits = (struct call_limits)CALL_LIMITS_ONCE;
	TRY(api_new(env, &call, &api, err));
	rc = api_get_version(api, version, err);
	is_own = rc == 0 || rc == -E_UNAUTHORIZED || rc == -E_FORBIDDEN;
	/* The own cluster's certificate is also rejected if it lacks the endpoint's name, or if the clock is wrong. */
	for (size_t i = 0; rc == -E_TLS && !is_own && i < endpoints.count; i++) {
		const enum api_owner owner = api_identify(env, &ca, endpoints.items[i]);

		if (owner == API_OWNER_OTHER)
			return 0; /* the join checks that it is the role's cluster */
		is_own = owner == API_OWNER_OWN;
	}
	if (!is_own)
		return err_wrap(err,
			"this worker stays in its cluster until the one that its role names answers");
	return err_set(err, E_EXISTS,
		"the role pins another CA than that of the cluster at its endpoint, so this worker keeps its role. Restore the boot server's site directory (see how-to/move-the-boot-server.md), or correct caCertHashes");
}
