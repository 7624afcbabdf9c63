/* SPDX-License-Identifier: MIT */
#include "kube/etcd/etcd.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "crypto/base64.h"
#include "formats/json.h"
#include "formats/url.h"
#include "kube/etcd/etcd_json.h"

/* Between two checks of the members' health. */
#define HEALTH_MS 1000U

struct etcd {
	struct env *env;
	struct caller *caller;
	const struct strlist *endpoints;
};

int etcd_new(struct env *env, const struct call_config *config, struct etcd **ret,
	struct err *err)
{
	struct etcd *etcd CLEANUP(etcd_free) = calloc(1, sizeof(*etcd));

	TRY(OOM_IF(!etcd, err));
	etcd->env = env;
	etcd->endpoints = config->endpoints;
	TRY(caller_new(env, config, "etcd member", etcd_json_error, &etcd->caller, err));
	*ret = etcd;
	etcd = NULL;
	return 0;
}

void etcd_free(struct etcd **etcd)
{
	if (*etcd)
		caller_free(&(*etcd)->caller);
	free(*etcd);
	*etcd = NULL;
}

int etcd_post(struct etcd *etcd, const char *endpoint, const char *path, json_t *body,
	json_t **ret, struct err *err)
{
	char *text CLEANUP(str_free) = body ? json_dumps(body, JSON_COMPACT) : NULL;
	struct buf answer CLEANUP(buf_done) = BUF_INIT;
	struct call call = {.method = "POST",
		.path = path,
		.accept = "application/json",
		.type = "application/json",
		.endpoint = endpoint,
		.once = endpoint != NULL};

	json_decref(body);
	TRY(OOM_IF(!text, err));
	call.body = text;
	call.len = strlen(text);
	TRY(caller_run(etcd->caller, &call, &answer, err));
	return ret ? etcd_json_parse(path, &answer, ret, err) : 0;
}

int etcd_member_list(struct etcd *etcd, struct etcd_members *ret, struct err *err)
{
	json_t *answer CLEANUP(json_done) = NULL;
	int rc = etcd_post(
		etcd, NULL, "/v3/cluster/member/list", json_object(), &answer, err);

	if (rc == 0)
		rc = etcd_json_members(answer, ret, err);
	return rc < 0 ? err_wrap(err, "list etcd's members") : 0;
}

/* For a peer URL that etcd refuses because a member has it: that member, if it is a
 * learner that has never started. */
static int find_added_learner(struct etcd *etcd, const char *peer_url, uint64_t *ret_id,
	struct etcd_members *ret, struct err *err)
{
	struct etcd_members members CLEANUP(etcd_members_done) = {NULL, 0};
	const struct etcd_member *member;

	TRY(etcd_member_list(etcd, &members, err));
	member = etcd_members_by_peer(&members, peer_url);
	if (!member)
		return err_set(err, E_CONFLICT,
			"etcd refuses '%s' as the peer URL of another member, but lists no member with it",
			peer_url);
	if (member->name[0] || !member->learner)
		return err_set(err, E_EXISTS,
			"'%s' is taken by member '%s' (%" PRIx64
			"); if that machine was set up anew, run 'promenade etcd remove NAME' for its member first",
			peer_url, member->name, member->id);
	*ret_id = member->id;
	*ret = members;
	members = (struct etcd_members){NULL, 0};
	return 0;
}

static int add_learner(struct etcd *etcd, const char *peer_url, uint64_t *ret_id,
	struct etcd_members *ret, struct err *err)
{
	json_t *answer CLEANUP(json_done) = NULL;
	uint64_t id = 0;
	int rc = etcd_post(etcd, NULL, "/v3/cluster/member/add",
		json_pack("{s:[s],s:b}", "peerURLs", peer_url, "isLearner", 1), &answer,
		err);

	if (rc == -E_EXISTS)
		return find_added_learner(etcd, peer_url, ret_id, ret, err);
	if (rc < 0)
		return rc;
	if (!etcd_json_u64(json_object_get(answer, "member"), "ID", &id) || id == 0)
		return err_set(err, E_FORMAT,
			"the answer names no member; is this an etcd of 3.4 or later?");
	TRY(etcd_json_members(answer, ret, err));
	*ret_id = id;
	return 0;
}

int etcd_member_add_learner(struct etcd *etcd, const char *peer_url, uint64_t *ret_id,
	struct etcd_members *ret, struct err *err)
{
	int rc = add_learner(etcd, peer_url, ret_id, ret, err);

	return rc < 0 ? err_wrap(err, "add learner '%.100s' to etcd", peer_url) : 0;
}

/* Changes the member with this ID. */
static int post_id(struct etcd *etcd, const char *path, uint64_t id, struct err *err)
{
	char text[24];

	(void)snprintf(text, sizeof(text), "%" PRIu64, id);
	return etcd_post(etcd, NULL, path, json_pack("{s:s}", "ID", text), NULL, err);
}

int etcd_member_promote(struct etcd *etcd, uint64_t id, struct err *err)
{
	int rc = post_id(etcd, "/v3/cluster/member/promote", id, err);

	if (rc == 0 || rc == -E_EXISTS)
		return 0;
	return err_wrap(err, "promote etcd member %" PRIx64, id);
}

int etcd_member_remove(struct etcd *etcd, uint64_t id, struct err *err)
{
	int rc = post_id(etcd, "/v3/cluster/member/remove", id, err);

	if (rc == 0 || rc == -E_NOT_FOUND)
		return 0;
	return err_wrap(err, "remove etcd member %" PRIx64, id);
}

int etcd_status(struct etcd *etcd, const char *client_url, struct etcd_status *ret,
	struct err *err)
{
	json_t *answer CLEANUP(json_done) = NULL;

	TRY(etcd_post(
		etcd, client_url, "/v3/maintenance/status", json_object(), &answer, err));
	return etcd_json_status(answer, ret, err);
}

/* leader is the one that the voters before this one have named; 0: this is the first. */
static int check_voter(struct etcd *etcd, const struct etcd_member *member,
	uint64_t *leader, struct err *err)
{
	struct etcd_status status;
	int rc = -E_NOT_YET;

	if (!member->name[0])
		return err_set(err, E_NOT_YET, "voter %" PRIx64 " has never started",
			member->id);
	if (member->client_urls.count == 0)
		return err_set(
			err, E_NOT_YET, "voter '%s' has no client URL", member->name);
	for (size_t i = 0; rc < 0 && i < member->client_urls.count; i++)
		rc = etcd_status(etcd, member->client_urls.items[i], &status, err);
	if (rc < 0)
		return err_wrap(err, "voter '%s'", member->name);
	if (status.trouble[0])
		return err_set(err, E_NOT_YET, "voter '%s' says: %s%s", member->name,
			status.trouble,
			strstr(status.trouble, "NOSPACE")
				? "; run 'promenade etcd defragment'"
				: "");
	if (status.leader == 0 || (*leader && *leader != status.leader))
		return err_set(err, E_NOT_YET, "voter '%s' has %s leader", member->name,
			status.leader ? "another" : "no");
	*leader = status.leader;
	return 0;
}

static int check_alarms(struct etcd *etcd, struct err *err)
{
	json_t *answer CLEANUP(json_done) = NULL;
	const json_t *first;
	uint64_t member = 0;
	char name[32];

	TRY(etcd_post(etcd, NULL, "/v3/maintenance/alarm",
		json_pack("{s:s}", "action", "GET"), &answer, err));
	first = json_array_get(json_object_get(answer, "alarms"), 0);
	if (!first)
		return 0;
	if (!etcd_json_u64(first, "memberID", &member))
		member = 0;
	(void)str_copy(name, sizeof(name), json_text_at(first, "alarm"));
	str_make_printable(name);
	return err_set(err, E_NOT_YET, "member %" PRIx64 " has the alarm %s; %s", member,
		name,
		strcmp(name, "NOSPACE") == 0
			? "run 'promenade etcd defragment'"
			: "fix its cause, then run 'etcdctl alarm disarm'");
}

/* What one member says of its cluster. */
struct view {
	const char *url;
	uint64_t cluster_id; /* 0: not told */
	struct buf peers;    /* the peer URLs of all members, sorted */
	char names[100];
};

static void view_done(struct view *view)
{
	buf_done(&view->peers);
}

/* A member that has had no quorum since its start serves no clients, but its peer port lists the
 * members (etcd's server/etcdserver/api/etcdhttp/peer.go). Their IDs are too large for jansson. */
static json_t *ask_peer_port(struct etcd *etcd, const char *client_url)
{
	struct buf answer CLEANUP(buf_done) = BUF_INIT;
	char url[URL_SERVER_SIZE];
	const struct call call = {.method = "GET",
		.path = "/members",
		.endpoint = url_at_port(client_url, ETCD_PEER_PORT, url),
		.once = true};

	if (!str_has_suffix(client_url, ":" URL_ETCD_PORT) ||
		caller_run(etcd->caller, &call, &answer, NULL) < 0)
		return NULL;
	return json_pack("{s:o}", "members",
		json_loadb(buf_text(&answer), answer.len, JSON_DECODE_INT_AS_REAL, NULL));
}

/* The view of a member that does not answer has no peers. Errors: -ENOMEM. */
static int read_view(struct etcd *etcd, struct view *view)
{
	struct strlist peers CLEANUP(strlist_done) = STRLIST_INIT;
	json_t *answer CLEANUP(json_done) = NULL;
	const json_t *members;

	if (etcd_post(etcd, view->url, "/v3/cluster/member/list", json_object(), &answer,
		    NULL) == -E_TIMEOUT)
		answer = ask_peer_port(etcd, view->url);
	if (!etcd_json_u64(
		    json_object_get(answer, "header"), "cluster_id", &view->cluster_id))
		view->cluster_id = 0;
	members = json_object_get(answer, "members");
	for (size_t i = 0; i < json_array_size(members); i++) {
		const json_t *member = json_array_get(members, i);
		const char *peer = json_string_value(
			json_array_get(json_object_get(member, "peerURLs"), 0));
		const char *name = json_text_at(member, "name");

		strlist_add(&peers, peer ? peer : "");
		str_add_item(view->names, sizeof(view->names), "%s",
			*name ? name : "one without a name");
	}
	strlist_sort(&peers);
	return peers.failed ? -ENOMEM : buf_add_list(&view->peers, &peers, " ");
}

static int compare_views(struct etcd *etcd, const struct strlist *urls, struct err *err)
{
	struct view first CLEANUP(view_done) = {.url = NULL};

	for (size_t i = 0; i < urls->count; i++) {
		struct view next CLEANUP(view_done) = {.url = NULL};
		struct view *view = first.peers.len ? &next : &first;
		bool has_other_id;

		view->url = urls->items[i];
		TRY(OOM_IF(read_view(etcd, view) < 0, err));
		has_other_id = first.cluster_id && next.cluster_id &&
			       first.cluster_id != next.cluster_id;
		if (has_other_id || (next.peers.len && strcmp(first.peers.bytes,
							       next.peers.bytes) != 0))
			return err_set(err, E_CONFLICT,
				"there are two clusters%s: %.60s has the members [%.70s], and %.60s has [%.70s]. If this persists, " ETCD_SPLIT_ADVICE,
				has_other_id ? ", with different cluster IDs"
					     : ", or a member has missed a change",
				first.url, first.names, next.url, next.names);
	}
	return 0;
}

/* With large packets a silent member would be reported as a fault of the network. */
int etcd_check_one_cluster(struct etcd *etcd, const struct strlist *urls, struct err *err)
{
	const bool was_small = etcd->env->small_packets;
	int rc;

	etcd->env->small_packets = true;
	rc = urls->count > 1 ? compare_views(etcd, urls, err) : 0;
	etcd->env->small_packets = was_small;
	return rc;
}

static int check_members(struct etcd *etcd, struct err *err)
{
	struct etcd_members members CLEANUP(etcd_members_done) = {NULL, 0};
	uint64_t leader = 0;

	TRY(etcd_check_one_cluster(etcd, etcd->endpoints, err));
	TRY(etcd_member_list(etcd, &members, err));
	for (size_t i = 0; i < members.count; i++)
		if (!members.items[i].learner)
			TRY(check_voter(etcd, &members.items[i], &leader, err));
	return check_alarms(etcd, err);
}

bool etcd_member_works(struct etcd *etcd, const struct etcd_member *member)
{
	struct etcd_status status;

	return member->client_urls.count &&
	       etcd_status(etcd, member->client_urls.items[0], &status, NULL) == 0 &&
	       status.member_id == member->id && status.leader;
}

int etcd_check_health(struct etcd *etcd, struct err *err)
{
	int rc = check_members(etcd, err);

	return rc < 0 ? err_wrap(err, "check etcd's health") : 0;
}

int etcd_wait_healthy(struct etcd *etcd, unsigned int stable_ms, unsigned int timeout_ms,
	struct err *err)
{
	uint64_t start = etcd->env->now_ms(), healthy_since = 0;

	for (;;) {
		int rc = etcd_check_health(etcd, err);
		uint64_t now = etcd->env->now_ms();

		if (rc < 0 && err_class(rc) != ERR_CLASS_RETRY)
			return rc;
		if (rc < 0 || !healthy_since)
			healthy_since = rc < 0 ? 0 : now;
		if (rc == 0 && now - healthy_since >= stable_ms)
			return 0;
		if (now - start >= timeout_ms)
			return rc < 0 ? rc
				      : err_set(err, E_TIMEOUT,
						"wait for etcd: it is healthy, but not yet for %u ms",
						stable_ms);
		env_wait(etcd->env, HEALTH_MS,
			&(struct wait){.what = "etcd's voters to be healthy",
				.since_ms = start,
				.seen = rc < 0 ? err->text : "healthy since just now",
				.end_ms = start + timeout_ms});
	}
}

int etcd_get(struct etcd *etcd, const char *client_url, const char *key, struct buf *ret,
	struct err *err)
{
	struct buf coded CLEANUP(buf_done) = BUF_INIT;
	json_t *answer CLEANUP(json_done) = NULL;
	const char *value;

	base64_add(&coded, key, strlen(key));
	TRY(etcd_post(etcd, client_url, "/v3/kv/range",
		json_pack("{s:s}", "key", coded.bytes), &answer, err));
	value = json_text_at(json_array_get(json_object_get(answer, "kvs"), 0), "value");
	return base64_decode(value, strlen(value), ret) < 0
		       ? err_set(err, E_FORMAT, "read the value of '%s'", key)
		       : 0;
}

int etcd_put(struct etcd *etcd, const char *key, const char *value, struct err *err)
{
	struct buf name CLEANUP(buf_done) = BUF_INIT, text CLEANUP(buf_done) = BUF_INIT;

	base64_add(&name, key, strlen(key));
	base64_add(&text, value, strlen(value));
	return etcd_post(etcd, NULL, "/v3/kv/put",
		json_pack("{s:s,s:s}", "key", name.bytes, "value", text.bytes), NULL,
		err);
}

int etcd_snapshot(struct etcd *etcd, const char *client_url,
	int (*write)(void *context, const void *bytes, size_t len, struct err *err),
	void *context, struct err *err)
{
	const struct call call = {.method = "POST",
		.path = "/v3/maintenance/snapshot",
		.type = "application/json",
		.body = "{}",
		.len = 2,
		.endpoint = client_url,
		.once = true,
		.write = write,
		.context = context};

	return caller_run(etcd->caller, &call, NULL, err);
}
