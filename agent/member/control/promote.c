/* SPDX-License-Identifier: MIT */
#include "member/control/promote.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/fs.h"
#include "kube/etcd/etcd.h"
#include "member/data/claim.h"
#include "member/data/local_etcd.h"
#include "record/format.h"
#include "units/units.h"

#define PAUSE_MS 2000U

int promote_leave(
	const struct env *env, const struct promotion *promotion, struct err *err)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;

	buf_printf(&text, "node=%s\nmember=%" PRIx64 "\ntimeout=%u\n", promotion->node,
		promotion->member, promotion->timeout_s);
	for (size_t i = 0; i < promotion->voters->count; i++)
		buf_printf(&text, "endpoint=%s\n", promotion->voters->items[i]);
	TRY(env_write_record(env, RECORD_PROMOTE, &text, err));
	return unit_install(env, PROMOTE_UNIT, err);
}

/* The unit is removed last, so that it runs this again after a kill. The marker stays
 * where the join was killed before it wrote its record: without both, the next boot
 * would take the data for somebody else's. */
static int clean_up(const struct env *env, struct err *err)
{
	if (fs_exists(env->target_fd, RECORD_CONTROL_PLANE))
		TRY(env_remove(env, claim_marker(env, RECORD_JOIN_MARKER).path, err));
	TRY(env_remove(env, RECORD_PROMOTE, err));
	return unit_uninstall(env, PROMOTE_UNIT, err);
}

struct notes {
	struct local_etcd voters; /* its urls and its client */
	char node[256];
	uint64_t member;
	unsigned int timeout_s;
};

static void notes_done(struct notes *notes)
{
	local_etcd_done(&notes->voters);
}

/* 1: there are none. */
static int read_notes(const struct env *env, struct notes *notes, struct err *err)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	char number[32];
	uint64_t seconds;
	int rc = record_read(env->target_fd, RECORD_PROMOTE, &text, err);

	if (rc < 0)
		return rc == -ENOENT ? 1 : rc;
	record_value(&text, "node", notes->node, sizeof(notes->node));
	record_value(&text, "member", number, sizeof(number));
	notes->member = strtoull(number, NULL, 16);
	record_value(&text, "timeout", number, sizeof(number));
	if (!str_to_u64(number, UINT32_MAX / 1000, &seconds))
		seconds = 0;
	notes->timeout_s = (unsigned int)seconds;
	TRY(OOM_IF(record_values(&text, "endpoint", &notes->voters.urls) < 0, err));
	if (!notes->member || !notes->timeout_s || !notes->voters.urls.count)
		return err_set(err, E_FORMAT,
			"'" RECORD_PROMOTE
			"' names no member, timeout or endpoint: rename it, and promote the member with 'etcdctl member promote'");
	return 0;
}

/* 0 when the member has its vote. */
static int try_promote(struct etcd *etcd, const struct notes *notes, struct err *err)
{
	struct etcd_members members CLEANUP(etcd_members_done) = {NULL, 0};
	const struct etcd_member *member;

	TRY(etcd_member_list(etcd, &members, err));
	member = etcd_members_by_id(&members, notes->member);
	if (!member)
		return err_set(err, E_NOT_FOUND,
			"etcd has no member %" PRIx64
			" any more: somebody removed '%s'; to join anew, boot by the network",
			notes->member, notes->node);
	if (!member->learner)
		return 0;
	/* A voter that does not run may cost the quorum (kubeadm's issue 3269). */
	if (!member->name[0])
		return err_set(err, E_NOT_YET,
			"etcd of '%s' has not started yet: its static pod may wait for its image; see 'crictl ps -a --name etcd'",
			notes->node);
	/* The leader goes by what the learner has once confirmed, also if that has ended since. */
	if (!etcd_member_works(etcd, member))
		return err_set(err, E_NOT_YET,
			"etcd of '%s' has started, but does not answer: see 'crictl ps -a --name etcd'; if its data are lost or damaged, " ETCD_RENEW_ADVICE,
			notes->node);
	return etcd_member_promote(etcd, notes->member, err);
}

/* TLS errors, too: until NTP has set the clock, every certificate may look wrong. */
static bool may_pass(int rc)
{
	return err_class(rc) == ERR_CLASS_RETRY || rc == -E_TLS;
}

static int promote_member(struct env *env, struct notes *notes,
	void (*say)(const char *what), struct err *err)
{
	const struct call_limits limits = {.connect_ms = 5000,
		.request_ms = 10000,
		.retry_base_ms = 250,
		.retry_cap_ms = 250};
	uint64_t end = env->now_ms() + 1000ULL * notes->timeout_s;
	char said[ERR_TEXT_MAX] = "";

	TRY(local_etcd_connect(env, &notes->voters, &limits, err));
	for (;;) {
		int rc = try_promote(notes->voters.client, notes, err);

		if (rc == 0 || !may_pass(rc) || env->now_ms() >= end)
			return rc;
		if (strcmp(said, err->text) != 0)
			say(err->text);
		(void)str_copy(said, sizeof(said), err->text);
		env->sleep_ms(PAUSE_MS);
	}
}

int promote_run(struct env *env, void (*say)(const char *what), struct err *err)
{
	struct notes notes CLEANUP(notes_done) = {.node = ""};
	int rc;

	TRY(record_check_format(env->target_fd, RECORD_FORMAT, err));
	rc = read_notes(env, &notes, err);
	if (rc == 0)
		rc = promote_member(env, &notes, say, err);
	return rc < 0 ? rc : clean_up(env, err);
}
