/* SPDX-License-Identifier: MIT */
#include "member/etcd/members.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/fs.h"
#include "base/fs_copy.h"
#include "fetch/fetch.h"
#include "formats/json.h"
#include "formats/url.h"
#include "kube/api/api.h"
#include "kube/assets/manifests.h"
#include "kube/etcd/etcd_json.h"
#include "record/record.h"

#define ASK_MS 8000U
/* Field 5 of ObjectMeta in protobuf, 36 bytes long. */
#define UID_TAG "\x2a\x24"
#define UID_LEN 38U

int members_open(struct env *env, struct local_etcd *local, struct err *err)
{
	if (!fs_exists(env->target_fd, MANIFEST_DIR "/etcd.yaml"))
		return err_set(err, E_USAGE,
			"this machine has no static pod of etcd: run this as root on a control plane");
	for (int tries = 1;; tries++) {
		int rc = local_etcd_open(env, local, err);

		if (rc != -E_FORMAT || tries == 5)
			return rc;
		local_etcd_done(local);
		env->sleep_ms(200);
	}
}

/* is_agreed: only a member with a quorum answers. url is as for etcd_post(). */
static int list_at(struct etcd *etcd, const char *url, bool is_agreed,
	struct etcd_members *ret, struct err *err)
{
	json_t *answer CLEANUP(json_done) = NULL;

	TRY(etcd_post(etcd, url, "/v3/cluster/member/list",
		json_pack("{s:b}", "linearizable", is_agreed), &answer, err));
	return etcd_json_members(answer, ret, err);
}

/* etcd's cluster ID does not tell: an empty cluster that is made on the same address gets the
 * same one. The UID of the namespace kube-system is made once in the life of a cluster. */
static bool is_same_cluster(const struct env *env, struct etcd *etcd, const char *url)
{
	struct buf object CLEANUP(buf_done) = BUF_INIT;
	struct fs_map db CLEANUP(fs_map_done) = {NULL, 0};
	const char *uid;

	if (etcd_get(etcd, url, "/registry/namespaces/kube-system", &object, NULL) < 0 ||
		object.len < UID_LEN ||
		fs_map(env->target_fd, etcd_paths(env).db, &db, NULL) < 0)
		return false;
	if (str_has_prefix(object.bytes, ETCD_ENCRYPTED_PREFIX))
		return memmem(db.bytes, db.len, object.bytes, object.len) != NULL;
	uid = memmem(object.bytes, object.len - UID_LEN, UID_TAG, 2);
	return uid && memmem(db.bytes, db.len, uid, UID_LEN);
}

/* Lists the members of this machine's cluster, asking its own member first. A learner without data
 * has no peer URL, and knows only the voters that it has joined. */
static int list_own(const struct env *env, const struct local_etcd *local, bool is_agreed,
	const char **ret_url, struct etcd_members *ret, struct err *err)
{
	const char *foreign = NULL;
	int rc = -E_NET;

	for (size_t i = local->urls.count; i-- > 0;) {
		const char *url = local->urls.items[i];

		rc = list_at(local->client, url, is_agreed, ret, err);
		if (rc < 0)
			continue;
		if (!local->peer_url || etcd_members_by_peer(ret, local->peer_url) ||
			is_same_cluster(env, local->client, url)) {
			*ret_url = url;
			return 0;
		}
		etcd_members_done(ret);
		foreign = url;
	}
	return foreign ? err_set(err, E_CONFLICT,
				 "there are two clusters: the etcd at %.100s has neither this machine as a member nor the data that this machine has. If this persists, " ETCD_SPLIT_ADVICE,
				 foreign)
		       : rc;
}

int members_list(const struct env *env, const struct local_etcd *local,
	struct etcd_members *ret, struct err *err)
{
	return list_own(env, local, false, &(const char *){NULL}, ret, err);
}

int members_check_one_cluster(
	const struct local_etcd *local, const struct role *role, struct err *err)
{
	struct strlist urls CLEANUP(strlist_done) = STRLIST_INIT;
	struct strlist servers CLEANUP(strlist_done) = STRLIST_INIT;

	if (role->cluster.endpoint)
		TRY(api_endpoints(&role->cluster, &servers, err));
	for (size_t i = local->urls.count; i-- > 0;)
		strlist_add(&urls, local->urls.items[i]);
	for (size_t i = 0; i < servers.count; i++) {
		char host[FETCH_HOST_SIZE], url[URL_SERVER_SIZE];

		fetch_url_host(servers.items[i], host);
		(void)snprintf(url, sizeof(url), "https://%s:" URL_ETCD_PORT, host);
		if (!strlist_has(&urls, url))
			strlist_add(&urls, url);
	}
	return urls.failed ? ERR_OOM(err)
			   : etcd_check_one_cluster(local->client, &urls, err);
}

uint64_t members_learner_id(const struct env *env)
{
	struct buf marker CLEANUP(buf_done) = BUF_INIT;
	char text[32] = "";

	if (record_read(env->target_fd, claim_marker(env, RECORD_JOIN_MARKER).path,
		    &marker, NULL) == 0)
		record_value(&marker, "member", text, sizeof(text));
	return strtoull(text, NULL, 16);
}

/* The database of a learner may still name an earlier member of this machine. */
uint64_t members_own_id(const struct env *env, const struct local_etcd *local)
{
	const struct etcd_member *own =
		etcd_members_by_peer(&local->database.members, local->peer_url);
	const uint64_t id = members_learner_id(env);

	return id || !own ? id : own->id;
}

/* For a boot, which must not wait long for members that are down. */
static const struct call_limits brief = {.connect_ms = 1500, .request_ms = 2000};

/* Those that a learner has joined. */
static int read_voters(const struct env *env, struct local_etcd *ret, struct err *err)
{
	struct buf notes CLEANUP(buf_done) = BUF_INIT;

	TRY(record_read(env->target_fd, RECORD_PROMOTE, &notes, err));
	return OOM_IF(record_values(&notes, "endpoint", &ret->urls) < 0, err);
}

/* For a learner whose data do not name it. It has a name once it has run, and etcd panics where
 * its log then lacks what it has confirmed to the leader. */
static bool is_void(struct env *env, uint64_t id)
{
	struct local_etcd voters CLEANUP(local_etcd_done) = {.pod = NULL};
	struct etcd_members members CLEANUP(etcd_members_done) = {NULL, 0};
	struct err ignored = ERR_INIT;
	const struct etcd_member *own;

	if (read_voters(env, &voters, &ignored) < 0 ||
		local_etcd_connect(env, &voters, &brief, &ignored) < 0 ||
		list_own(env, &voters, true, &(const char *){NULL}, &members, &ignored) <
			0)
		return false;
	own = etcd_members_by_id(&members, id);
	return !own || own->name[0];
}

/* Any member with a quorum that still lists this one outweighs those that do not. */
static bool is_removed(struct env *env, struct local_etcd *local)
{
	const uint64_t id = members_own_id(env, local), end = env->now_ms() + ASK_MS;
	struct err ignored = ERR_INIT;
	bool removed = false;

	if (local_etcd_connect(env, local, &brief, &ignored) < 0)
		return false;
	for (size_t i = 0; i + 1 < local->urls.count && env->now_ms() < end; i++) {
		struct etcd_members members CLEANUP(etcd_members_done) = {NULL, 0};
		const char *url = local->urls.items[i];

		if (list_at(local->client, url, true, &members, &ignored) < 0)
			continue;
		if (id ? etcd_members_by_id(&members, id)
		       : etcd_members_by_peer(&members, local->peer_url))
			return false;
		removed = removed || is_same_cluster(env, local->client, url);
	}
	return removed;
}

static bool is_stale(struct env *env)
{
	struct local_etcd local CLEANUP(local_etcd_done) = {.pod = NULL};
	const uint64_t id = members_learner_id(env);
	int rc;

	if (local_etcd_may_run(env) || etcd_paths(env).unknown)
		return false;
	rc = local_etcd_open(env, &local, &(struct err)ERR_INIT);
	if (id && !etcd_members_by_id(&local.database.members, id))
		return is_void(env, id);
	return rc == 0 && is_removed(env, &local);
}

/* A member without a quorum is silent, which with large packets would be reported as a fault of
 * the network. */
bool members_is_stale(struct env *env)
{
	const bool was_small = env->small_packets;
	bool stale;

	env->small_packets = true;
	stale = is_stale(env);
	env->small_packets = was_small;
	return stale;
}

int members_probe_quorum(void *local, struct err *err)
{
	struct etcd_members members CLEANUP(etcd_members_done) = {NULL, 0};

	return list_at(((struct local_etcd *)local)->client, NULL, true, &members, err);
}

bool members_need_own_vote(const struct local_etcd *local)
{
	const struct etcd_members *members = &local->database.members;
	struct etcd_status status;
	unsigned int voters = 0, up = 0;

	for (size_t i = 0; i < members->count; i++) {
		const struct etcd_member *member = &members->items[i];

		voters += !member->learner;
		up += !member->learner && member->client_urls.count &&
		      etcd_status(local->client, member->client_urls.items[0], &status,
			      NULL) == 0;
	}
	return 2 * up == voters;
}

static const struct etcd_member *find_member(
	const struct etcd_members *members, const char *name)
{
	for (size_t i = 0; i < members->count; i++) {
		char id[24];

		(void)snprintf(id, sizeof(id), "%" PRIx64, members->items[i].id);
		if (*name && (strcmp(members->items[i].name, name) == 0 ||
				     strcmp(id, name) == 0))
			return &members->items[i];
	}
	return NULL;
}

/* A cluster that was created again at a member's address has that member's ID, but its own leader. */
static bool follows(struct etcd *etcd, const struct etcd_member *member,
	const struct etcd_status *ours)
{
	struct etcd_status status;

	return member->client_urls.count &&
	       etcd_status(etcd, member->client_urls.items[0], &status, NULL) == 0 &&
	       status.member_id == member->id && status.cluster_id == ours->cluster_id &&
	       status.leader && status.leader == ours->leader;
}

int members_remove(
	struct env *env, struct local_etcd *local, const char *name, struct err *err)
{
	struct call_limits limits = CALL_LIMITS_ONCE;
	struct etcd_members members CLEANUP(etcd_members_done) = {NULL, 0};
	struct local_etcd staying CLEANUP(local_etcd_done) = {.pod = NULL};
	const struct etcd_member *leaving;
	struct etcd_status ours;
	const char *url = NULL;
	size_t voters = 0;
	const int rc = list_own(env, local, true, &url, &members, err);

	if (rc < 0)
		return rc == -E_CONFLICT
			       ? rc
			       : err_wrap(err,
					 "no member with a quorum answers; start those that are down, or use cluster.recover");
	leaving = find_member(&members, name);
	if (!leaving)
		return err_set(err, E_NOT_FOUND,
			"etcd has no member '%.100s': see 'promenade etcd status'", name);
	TRY(etcd_status(local->client, url, &ours, err));
	for (size_t i = 0; i < members.count; i++) {
		const struct etcd_member *member = &members.items[i];

		if (member == leaving || member->learner)
			continue;
		voters++;
		TRY(OOM_IF(follows(local->client, member, &ours) &&
				   strlist_add(&staying.urls,
					   member->client_urls.items[0]) < 0,
			err));
	}
	if (2 * staying.urls.count <= voters)
		return err_set(err, E_CONFLICT,
			"without '%.100s' etcd would have no quorum, for %zu of the %zu other voters work: %s",
			leaving->name, staying.urls.count, voters,
			voters ? "first start or remove those that are down"
			       : "it is the last one");
	/* etcd refuses for 5 s after a member has connected. */
	limits.deadline_ms = 30000;
	TRY(local_etcd_connect(env, &staying, &limits, err));
	return etcd_member_remove(staying.client, leaving->id, err);
}

int members_remove_learner(struct env *env, struct err *err)
{
	struct local_etcd voters CLEANUP(local_etcd_done) = {.pod = NULL};
	char id[24];
	int rc;

	(void)snprintf(id, sizeof(id), "%" PRIx64, members_learner_id(env));
	TRY(read_voters(env, &voters, err));
	TRY(local_etcd_connect(env, &voters, &(struct call_limits)CALL_LIMITS_ONCE, err));
	rc = members_remove(env, &voters, id, err);
	return rc == -E_NOT_FOUND ? 0 : rc;
}
