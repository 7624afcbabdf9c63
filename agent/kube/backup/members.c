/* SPDX-License-Identifier: MIT */
#include "kube/backup/members.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/fs.h"
#include "base/fs_copy.h"
#include "formats/json.h"
#include "kube/assets/manifests.h"
#include "kube/control/join_record.h"
#include "kube/control/promote.h"
#include "kube/etcd/etcd_json.h"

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

/* The members that a quorum has agreed on. url is as for etcd_post(). */
static int list_agreed(
	struct etcd *etcd, const char *url, struct etcd_members *ret, struct err *err)
{
	json_t *answer CLEANUP(json_done) = NULL;

	TRY(etcd_post(etcd, url, "/v3/cluster/member/list",
		json_pack("{s:b}", "linearizable", 1), &answer, err));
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
		fs_map(env->target_fd, LOCAL_ETCD_DB, &db, NULL) < 0)
		return false;
	uid = memmem(object.bytes, object.len - UID_LEN, UID_TAG, 2);
	return uid && memmem(db.bytes, db.len, uid, UID_LEN);
}

uint64_t members_learner_id(const struct env *env)
{
	struct buf marker CLEANUP(buf_done) = BUF_INIT;
	char text[32] = "";

	if (fs_read(env->target_fd, JOIN_MARKER_PATH, FS_TEXT_MAX, &marker, NULL) == 0)
		claim_value(&marker, "member", text, sizeof(text));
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

/* The members as the first of count URLs with a quorum has them. Returns that URL, or NULL. */
static const char *ask(
	struct env *env, struct local_etcd *local, size_t count, struct etcd_members *ret)
{
	const struct call_limits limits = {.connect_ms = 1500, .request_ms = 2000};
	const uint64_t end = env->now_ms() + ASK_MS;
	struct err ignored = ERR_INIT;

	if (local_etcd_connect(env, local, &limits, &ignored) < 0)
		return NULL;
	for (size_t i = 0; i < count && env->now_ms() < end; i++)
		if (list_agreed(local->client, local->urls.items[i], ret, &ignored) == 0)
			return local->urls.items[i];
	return NULL;
}

/* Those that a learner has joined. */
static int read_voters(const struct env *env, struct local_etcd *ret, struct err *err)
{
	struct buf notes CLEANUP(buf_done) = BUF_INIT;

	TRY(fs_read(env->target_fd, PROMOTE_PATH, FS_TEXT_MAX, &notes, err));
	return claim_values(&notes, "endpoint", &ret->urls) < 0
		       ? err_errno(err, ENOMEM, "list etcd's voters")
		       : 0;
}

/* For a learner whose data do not name it. It has a name once it has run, and etcd panics where
 * its log then lacks what it has confirmed to the leader. */
static bool is_void(struct env *env, uint64_t id)
{
	struct local_etcd voters CLEANUP(local_etcd_done) = {.pod = NULL};
	struct etcd_members members CLEANUP(etcd_members_done) = {NULL, 0};
	const struct etcd_member *own;

	if (read_voters(env, &voters, &(struct err)ERR_INIT) < 0 ||
		!ask(env, &voters, voters.urls.count, &members))
		return false;
	own = etcd_members_by_id(&members, id);
	return !own || own->name[0];
}

static bool is_stale(struct env *env)
{
	struct local_etcd local CLEANUP(local_etcd_done) = {.pod = NULL};
	struct etcd_members members CLEANUP(etcd_members_done) = {NULL, 0};
	uint64_t id = members_learner_id(env);
	const char *url;
	int rc;

	if (local_etcd_may_run(env))
		return false;
	rc = local_etcd_open(env, &local, &(struct err)ERR_INIT);
	if (id && !etcd_members_by_id(&local.database.members, id))
		return is_void(env, id);
	if (rc < 0 || !(url = ask(env, &local, local.urls.count - 1, &members)))
		return false;
	id = members_own_id(env, &local);
	return !(id ? etcd_members_by_id(&members, id)
		    : etcd_members_by_peer(&members, local.peer_url)) &&
	       is_same_cluster(env, local.client, url);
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

	return list_agreed(((struct local_etcd *)local)->client, NULL, &members, err);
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

int members_remove(
	struct env *env, struct local_etcd *local, const char *name, struct err *err)
{
	struct call_limits limits = CALL_LIMITS_ONCE;
	struct etcd_members members CLEANUP(etcd_members_done) = {NULL, 0};
	const struct etcd_member *leaving;
	unsigned int voters = 0, working = 0;

	if (list_agreed(local->client, NULL, &members, err) < 0)
		return err_wrap(err,
			"no member with a quorum answers; start those that are down, or use cluster.recover");
	leaving = find_member(&members, name);
	if (!leaving)
		return err_set(err, E_NOT_FOUND,
			"etcd has no member '%.100s': see 'promenade etcd status'", name);
	for (size_t i = 0; i < members.count; i++) {
		if (&members.items[i] == leaving || members.items[i].learner)
			continue;
		voters++;
		working += etcd_member_works(local->client, &members.items[i]);
	}
	if (2 * working <= voters)
		return err_set(err, E_CONFLICT,
			"without '%.100s' etcd would have no quorum, for %u of the %u other voters work: %s",
			leaving->name, working, voters,
			voters ? "first start or remove those that are down"
			       : "it is the last one");
	/* etcd refuses for 5 s after a member has connected. */
	limits.deadline_ms = 30000;
	TRY(local_etcd_connect(env, local, &limits, err));
	return etcd_member_remove(local->client, leaving->id, err);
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
