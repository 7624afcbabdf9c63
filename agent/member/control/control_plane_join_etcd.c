/* SPDX-License-Identifier: MIT */
/* Becoming a member of etcd, in steps that may be repeated after a kill
 * (cluster.md#etcd). */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/log.h"
#include "formats/json.h"
#include "formats/url.h"
#include "kube/etcd/etcd_member.h"
#include "member/control/control_plane_join_parts.h"
#include "member/data/aside.h"
#include "record/record.h"

#define PODS_PATH                                                                        \
	"/api/v1/namespaces/kube-system/pods?labelSelector=component%3Detcd%2Ctier%3D"   \
	"control-plane"
#define SLICES_PATH                                                                      \
	"/apis/discovery.k8s.io/v1%s/namespaces/default/endpointslices?labelSelector="   \
	"kubernetes.io%%2Fservice-name%%3Dkubernetes"
/* etcd itself asks for 5 s (server/etcdserver/server.go, HealthInterval). */
#define STABLE_MS 5000U
#define PAUSE_MS 3000U

/* Adds the URLs of etcd that a list of objects names, except this machine's own: no etcd
 * runs here yet. */
static int add_etcd_urls(struct cp_join *join, const char *path,
	int (*urls_of)(const json_t *list, struct strlist *ret), struct err *err)
{
	json_t *list CLEANUP(json_done) = NULL;
	struct strlist urls CLEANUP(strlist_done) = STRLIST_INIT;
	char own[80];

	(void)snprintf(
		own, sizeof(own), "https://%s:2379", join->node.params.advertise_host);
	TRY(api_get(join->api, path, &list, err));
	TRY(OOM_IF(urls_of(list, &urls) < 0, err));
	for (size_t i = 0; i < urls.count; i++)
		if (strcmp(urls.items[i], own) != 0 &&
			!strlist_has(&join->etcd_urls, urls.items[i]))
			strlist_add(&join->etcd_urls, urls.items[i]);
	return OOM_IF(join->etcd_urls.failed, err);
}

/* From etcd's Pods, as kubeadm does. kubelet lists them some seconds after their start,
 * so the addresses of the API servers are tried, too: etcd runs beside each. */
static int look_for_etcd(struct cp_join *join, struct err *err)
{
	TRY(add_etcd_urls(join, PODS_PATH, member_urls_of_pods, err));
	/* discovery.k8s.io/v1 came with 1.21. */
	return add_etcd_urls(join,
		PATH(SLICES_PATH, join->node.params.minor < 21 ? "beta1" : ""),
		member_urls_of_slices, err);
}

/* An API server is listed some seconds after its start. */
static int find_etcd(struct cp_join *join, struct err *err)
{
	struct env *env = join->node.config->env;
	struct wait wait = {
		.what = "the cluster to say where etcd is", .since_ms = env->now_ms()};

	wait.end_ms =
		wait.since_ms + 1000ULL * join->node.config->role->cluster.timeouts.api;

	for (;;) {
		if (look_for_etcd(join, err) < 0)
			return err_wrap(err, "look for etcd's members");
		if (join->etcd_urls.count)
			return 0;
		if (env->now_ms() >= wait.end_ms)
			return err_set(err, E_NOT_FOUND,
				"look for etcd's members: the cluster has no Pod of etcd in kube-system, and no other API server in the EndpointSlice default/kubernetes: is one running at another address than this machine's?");
		env_wait(env, PAUSE_MS, &wait);
	}
}

/* Servers without a quorum accept a connection and do not answer. */
static const struct call_limits brief = {.connect_ms = 3000, .request_ms = 5000};

static bool has_recovered(struct cp_join *join, const char *url)
{
	struct call_config call =
		control_plane_etcd_client(&join->node, &join->etcd_urls);
	struct etcd *etcd CLEANUP(etcd_free) = NULL;
	struct buf id CLEANUP(buf_done) = BUF_INIT;

	call.limits = brief;
	return etcd_new(join->node.config->env, &call, &etcd, NULL) == 0 &&
	       etcd_get(etcd, url, ASIDE_RECOVERED_KEY, &id, NULL) == 0 &&
	       strtoul(buf_text(&id), NULL, 10) >= join->recovery;
}

/* Every API server is asked, because those of the old cluster may still answer. */
static void ask_all_for_etcd(struct cp_join *join)
{
	struct api *const kept = join->api;

	for (size_t i = 0; i < join->endpoints.count; i++) {
		const struct strlist one = {
			.items = &join->endpoints.items[i], .count = 1};
		struct call_config call = control_plane_api_client(&join->node, &one);
		struct err ignored = ERR_INIT;

		call.limits = brief;
		join->api = NULL;
		if (api_new(join->node.config->env, &call, &join->api, &ignored) == 0)
			IGNORE_RESULT(look_for_etcd(join, &ignored));
		api_free(&join->api);
	}
	join->api = kept;
}

/* Leaves only the API server beside a member, at each port that an endpoint has for that host. */
static int keep_api_urls(struct cp_join *join, const char *member)
{
	struct strlist all CLEANUP(strlist_done) = join->endpoints;
	char url[URL_SERVER_SIZE];

	join->endpoints = (struct strlist)STRLIST_INIT;
	for (size_t i = 0; i < all.count; i++)
		if (str_has_prefix(all.items[i], url_at_port(member, "", url)))
			TRY(strlist_add(&join->endpoints, all.items[i]));
	return join->endpoints.count ? 0
				     : strlist_add(&join->endpoints,
					       url_at_port(member, URL_API_PORT, url));
}

int cp_join_find_recovered(struct cp_join *join, struct err *err)
{
	/* With large packets a silent server would be reported as a fault of the network. */
	join->node.config->env->small_packets = true;
	ask_all_for_etcd(join);
	for (size_t i = 0; i < join->etcd_urls.count; i++) {
		char url[300];

		(void)str_copy(url, sizeof(url), join->etcd_urls.items[i]);
		if (!has_recovered(join, url))
			continue;
		strlist_done(&join->etcd_urls);
		TRY(OOM_IF(strlist_add(&join->etcd_urls, url) < 0 ||
				   keep_api_urls(join, url) < 0,
			err));
		return 0;
	}
	return 1;
}

int cp_join_await_recovered(struct cp_join *join, struct err *err)
{
	const struct control_plane_config *config = join->node.config;
	struct wait wait = {.what = "the recovered cluster",
		.since_ms = config->env->now_ms(),
		.advice = "Boot the machine that cluster.recover.on names."};
	int rc;

	wait.end_ms = wait.since_ms + 1000ULL * config->role->cluster.timeouts.api;
	while ((rc = cp_join_find_recovered(join, err)) == 1) {
		if (config->env->now_ms() >= wait.end_ms)
			return err_set(err, E_NOT_YET,
				"no cluster that has had recovery %u answers: boot the machine of cluster.recover.on with that id, and name its API server in cluster.endpoints; if you have changed 'on', raise the id",
				join->recovery);
		env_wait(config->env, PAUSE_MS, &wait);
	}
	return rc;
}

static int connect_etcd(struct cp_join *join, struct err *err)
{
	const struct control_plane_config *config = join->node.config;
	struct call_config call =
		control_plane_etcd_client(&join->node, &join->etcd_urls);

	call.limits.deadline_ms = config->role->cluster.timeouts.etcd * 1000U;
	return etcd_new(config->env, &call, &join->etcd, err);
}

/* Refuses to remove a member that still answers: it is another machine that runs. */
static int check_member_is_silent(
	struct cp_join *join, const struct etcd_member *member, struct err *err)
{
	char label[256];

	for (size_t i = 0; i < member->client_urls.count; i++) {
		const char *url = member->client_urls.items[i];
		struct etcd_status status;

		if (etcd_status(join->etcd, url, &status, NULL) < 0 ||
			status.member_id != member->id)
			continue;
		return err_set(err, E_EXISTS,
			"etcd member '%s' (%" PRIx64
			") runs at %s: correct the role's name or advertiseAddress; or, if that machine is to go, stop its etcd",
			member_label(member, label), member->id, url);
	}
	return 0;
}

static int remove_stale_member(
	struct cp_join *join, const struct etcd_member *member, struct err *err)
{
	char label[256];

	TRY(check_member_is_silent(join, member, err));
	log_event(LOG_LEVEL_DEBUG, "cluster", "join",
		"remove the stale etcd member '%s' (%" PRIx64 ")",
		member_label(member, label), member->id);
	return etcd_member_remove(join->etcd, member->id, err);
}

static int await_other_learner(struct cp_join *join, const struct etcd_member *learner,
	uint64_t end, struct err *err)
{
	struct env *env = join->node.config->env;
	const unsigned int timeout_s = join->node.config->role->cluster.timeouts.etcd;
	char text[256], what[320];
	const char *label = member_label(learner, text);

	if (env->now_ms() >= end)
		return err_set(err, E_TIMEOUT,
			"etcd takes one learner at a time, and '%s' (%" PRIx64
			", %.100s) has had no vote for the %u s of cluster.timeouts.etcd: look at promenade-promote.service and etcd there; or, if that machine is gone, run 'promenade etcd remove %" PRIx64
			"'",
			label, learner->id,
			learner->peer_urls.count ? learner->peer_urls.items[0] : "",
			timeout_s, learner->id);
	(void)snprintf(what, sizeof(what), "etcd's learner '%s' to get its vote", label);
	env_wait(env, PAUSE_MS,
		&(struct wait){.what = what,
			.since_ms = end - 1000ULL * timeout_s,
			.end_ms = end,
			.advice = "Look at promenade-promote.service on that machine."});
	return 0;
}

static int add_learner(struct cp_join *join, const char *peer_url, uint64_t end,
	struct etcd_members *ret, struct err *err)
{
	uint64_t now = join->node.config->env->now_ms();

	TRY(etcd_wait_healthy(
		join->etcd, STABLE_MS, (unsigned int)(end > now ? end - now : 0), err));
	etcd_members_done(ret);
	return etcd_member_add_learner(
		join->etcd, peer_url, &join->record.member, ret, err);
}

/* Does the next thing towards being a member. 1: the members must be read again. */
static int take_step(struct cp_join *join, const char *peer_url, uint64_t end,
	struct etcd_members *members, struct err *err)
{
	const struct member_self self = {.name = join->node.params.node_name,
		.peer_url = peer_url,
		.id = join->record.member,
		.data = join->record.data};
	struct member_choice choice = member_choose(members, &self);

	switch (choice.todo) {
	case MEMBER_ADD:
		return add_learner(join, peer_url, end, members, err);
	case MEMBER_TAKE_UP:
	case MEMBER_KEEP:
		join->record.member = choice.member->id;
		return 0;
	case MEMBER_REMOVE:
		TRY(remove_stale_member(join, choice.member, err));
		break;
	case MEMBER_WIPE:
		TRY(aside_put(join->node.config->env, err));
		join->record.data = false;
		break;
	case MEMBER_AWAIT:
		TRY(await_other_learner(join, choice.member, end, err));
		break;
	}
	return 1;
}

static int become_member(struct cp_join *join, const char *peer_url,
	struct etcd_members *ret, struct err *err)
{
	const struct control_plane_config *config = join->node.config;
	uint64_t end =
		config->env->now_ms() + 1000ULL * config->role->cluster.timeouts.etcd;
	int rc;

	do {
		etcd_members_done(ret);
		TRY(etcd_member_list(join->etcd, ret, err));
		rc = take_step(join, peer_url, end, ret, err);
	} while (rc == 1);
	return rc;
}

/* Only a warning, because the member works until that upgrade; kubeadm does not refuse
 * such versions either. */
static void warn_of_version(struct cp_join *join)
{
	struct etcd_status status;
	char what[160];

	if (etcd_status(join->etcd, NULL, &status, NULL) < 0 ||
		!member_vote_is_lost(status.version))
		return;
	(void)snprintf(what, sizeof(what),
		"etcd %s forgets votes at the upgrade to 3.6: upgrade to 3.5.24 before",
		status.version);
	control_plane_say(&join->node, what);
}

/* Fills what the static pod and the promotion need to know of the members. */
static int note_members(
	struct cp_join *join, const struct etcd_members *members, struct err *err)
{
	struct cluster_params *params = &join->node.params;
	struct buf text CLEANUP(buf_done) = BUF_INIT;

	TRY(member_initial_cluster(
		members, join->record.member, params->node_name, &text, err));
	if (!str_copy(params->initial_cluster, sizeof(params->initial_cluster),
		    buf_text(&text)))
		return err_set(err, E_TOO_BIG,
			"etcd's %zu members do not fit into --initial-cluster; run 'promenade etcd remove NAME' for those that are gone",
			members->count);
	params->initial_cluster_existing = true;
	for (size_t i = 0; i < members->count; i++) {
		const struct etcd_member *member = &members->items[i];

		if (member->learner || member->id == join->record.member)
			continue;
		strlist_add_all(&join->voters, &member->client_urls);
	}
	return OOM_IF(join->voters.failed, err);
}

/* Without the note, the id of an earlier recovery would be a new one to this machine alone. */
static int note_recovery(struct cp_join *join, struct err *err)
{
	const struct env *env = join->node.config->env;
	struct buf id CLEANUP(buf_done) = BUF_INIT;

	TRY(etcd_get(join->etcd, NULL, ASIDE_RECOVERED_KEY, &id, err));
	if (strtoul(buf_text(&id), NULL, 10) <= aside_recovered(env, RECORD_RECOVERED))
		return 0;
	return env_write_record(env, RECORD_RECOVERED, &id, err);
}

/* True if the only member has one address for its clients, and another for its peers. */
static bool is_moving(const struct etcd_members *members)
{
	const struct etcd_member *only = members->items;
	char host[URL_SERVER_SIZE];

	return members->count == 1 && only->peer_urls.count && only->client_urls.count &&
	       !str_has_prefix(only->peer_urls.items[0],
		       url_at_port(only->client_urls.items[0], "", host));
}

/* A machine that has moved during its recovery corrects its peer URL only after its OS has started. A member that joined before
 * would look for it at the old address. The wait is no error, because the peers may have a network of their own. */
static int await_move(struct cp_join *join, struct err *err)
{
	const struct control_plane_config *config = join->node.config;
	struct wait wait = {.what = "the recovered member's new peer URL",
		.since_ms = config->env->now_ms(),
		.advice = "Look at promenade-move.service on that machine."};

	wait.end_ms = wait.since_ms + 1000ULL * config->role->cluster.timeouts.etcd;
	for (;;) {
		struct etcd_members members CLEANUP(etcd_members_done) = {NULL, 0};

		TRY(etcd_member_list(join->etcd, &members, err));
		if (!is_moving(&members) || config->env->now_ms() >= wait.end_ms)
			return 0;
		env_wait(config->env, PAUSE_MS, &wait);
	}
}

int cp_join_etcd(struct cp_join *join, struct err *err)
{
	const struct env *env = join->node.config->env;
	struct etcd_members members CLEANUP(etcd_members_done) = {NULL, 0};
	char peer_url[80];

	(void)snprintf(peer_url, sizeof(peer_url), "https://%s:2380",
		join->node.params.advertise_host);
	if (!join->recovery)
		TRY(find_etcd(join, err));
	TRY(connect_etcd(join, err));
	if (join->recovery)
		TRY(await_move(join, err));
	warn_of_version(join);
	if (join->record.state == JOIN_NEW)
		TRY(join_record_begin(env, &join->claim, err));
	TRY(become_member(join, peer_url, &members, err));
	TRY(join_record_member(env, &join->claim, join->record.member, err));
	TRY(note_recovery(join, err));
	return note_members(join, &members, err);
}
