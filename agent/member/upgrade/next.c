/* SPDX-License-Identifier: MIT */
#include "member/upgrade/next.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "units/units.h"

#define NOT_IDLE                                                                         \
	"the version changes only while kubelet and etcd do not run: reboot the machine with this role"
#define MISSED                                                                           \
	"the reboot has not applied the new role, and is not repeated: read 'promenade status' for the cause; then netboot the machine, or raise cluster.update.generation"

struct input {
	const struct upgrade_records *records;
	const struct upgrade_record *upgrade;
	const struct turn_note *lock;
	bool has_copy;
	const struct upgrade_facts *facts;
	const struct role *role;
	const char *kubernetes,
		*etcd; /* what is installed, or will be after the rollback */
};

static bool has_artifact(
	const struct fact_member *member, const struct role_artifact *artifact)
{
	for (size_t i = 0; i < member->artifacts.count; i++) {
		const char *line = member->artifacts.items[i], *path = strchr(line, ' ');

		if (path && str_has_prefix(line, artifact->source.sha256) &&
			strcmp(path + 1, artifact->path) == 0)
			return true;
	}
	return false;
}

bool upgrade_brings_kubelet(const struct role *role, const struct fact_member *member)
{
	if (role->node.kubelet.image)
		return strcmp(role->node.kubelet.image, member->kubelet_image) != 0;
	for (size_t i = 0; i < role->artifact_count; i++)
		if (params_is_kubelet(role, &role->artifacts[i]) &&
			!has_artifact(member, &role->artifacts[i]))
			return true;
	return false;
}

bool upgrade_boot_was_requested(const struct turn_note *lock, const char *boot)
{
	return lock->state == TURN_REBOOTS && strcmp(lock->boot, boot) != 0;
}

bool upgrade_recovers_from_copy(const struct role *role)
{
	const char *snapshot = role->cluster.recover.file;

	return snapshot && str_is_beneath(snapshot, RECORD_UPGRADE_COPY);
}

static bool names_other_version(
	const struct role_cluster *cluster, const char *kubernetes, const char *etcd)
{
	return (cluster->images.etcd && *etcd &&
		       strcmp(cluster->images.etcd, etcd) != 0) ||
	       (cluster->version && *kubernetes &&
		       strcmp(cluster->version, kubernetes) != 0);
}

/* If either version is unknown, or kubelet's URL names a newer minor, another kubelet counts as another version. */
static bool wants_other_version(const struct input *in)
{
	const struct fact_member *member = &in->facts->member;
	const struct role_cluster *cluster = &in->role->cluster;

	if (cluster->action == ROLE_CLUSTER_NONE || !member->joined)
		return false;
	if (names_other_version(cluster, in->kubernetes, in->etcd))
		return true;
	if (cluster->version && *in->kubernetes &&
		params_kubelet_minor(in->role) <= params_minor_of(cluster->version))
		return false;
	return *member->role_name && upgrade_brings_kubelet(in->role, member);
}

/* Settings that can keep a node from starting go through the same trial as a version. */
static bool wants_trial(const struct input *in)
{
	/* So does any role whose live change has failed, and a boot then keeps the previous settings. */
	const bool has_failed = in->upgrade->state == UPGRADE_FAILED &&
				in->role->cluster.update.on_change &&
				upgrade_is_of_settings(in->upgrade) &&
				strcmp(in->upgrade->role, in->facts->role) == 0;

	return in->facts->has_other_settings || has_failed || wants_other_version(in);
}

static int check_role(const struct input *in, struct err *err)
{
	const struct fact_member *member = &in->facts->member;
	const struct role *role = in->role;
	const char *own = in->kubernetes, *had = member->role_version;

	if (!role->cluster.version)
		return err_set(err, E_ROLE, "name its version in cluster.version");
	if (member->control_plane != cluster_is_control_plane(&role->cluster))
		return err_set(err, E_ROLE,
			"it is a control plane: give the role 'cluster.role: control-plane'");
	if (params_kubelet_minor(role) > params_minor_of(role->cluster.version))
		return err_set(err, E_ROLE,
			"its kubelet is of 1.%u by its URL: name that version in cluster.version",
			params_kubelet_minor(role));
	if (!*member->role_name || (*had && *own && strcmp(had, own) != 0))
		return err_set(err, E_ROLE,
			"a rollback needs a role with the installed version: first boot it once with 'version' set to that version");
	if (!role->node.install_agent)
		return err_set(err, E_ROLE,
			"the agent judges an upgrade after the boot: take node.installAgent out of the role");
	if (!member->control_plane && wants_other_version(in) &&
		upgrade_brings_kubelet(role, &(struct fact_member){.joined = false}) &&
		!upgrade_brings_kubelet(role, member))
		return err_set(err, E_ROLE,
			"the role still has the same kubelet: put that of the version into 'artifacts' or node.kubelet.image");
	return 0;
}

/* Succeeds if the upgrade that the role asks for may begin. */
static int check_upgrade(const struct input *in, struct err *err)
{
	const struct upgrade_record *last = in->upgrade;

	TRY(check_role(in, err));
	if (in->facts->renews_etcd)
		return err_set(err, E_NOT_YET,
			"its etcd is made anew first: reboot when it is a member again");
	if (last->state == UPGRADE_FAILED && strcmp(last->role, in->facts->role) == 0)
		return err_set(err, E_VERIFY,
			"it rolled back that change, and tries again when the role changes: %s",
			last->reason);
	if (last->state != UPGRADE_NONE &&
		(last->state != UPGRADE_FAILED || in->has_copy))
		return err_set(err, E_NOT_YET, "the upgrade to %s is not finished: %s",
			last->to.kubernetes,
			last->state == UPGRADE_PROVEN ||
					(last->state == UPGRADE_TRIAL &&
						in->facts->moment == UPGRADE_AT_OFFER)
				? "see 'journalctl -u " SETTLE_UNIT "'"
				: "one boot takes it back, and the next one goes on");
	*err = in->facts->answer;
	return err->code;
}

static enum upgrade_action refuse(struct upgrade_next *next, int code, const char *why)
{
	(void)err_set(&next->why, code, "%s", why);
	return NEXT_REFUSE;
}

static enum upgrade_action keep(
	const struct input *in, const char *why, struct upgrade_next *next)
{
	const char *wanted = in->role->cluster.version,
		   *etcd = in->role->cluster.images.etcd;
	const char *own = *in->kubernetes ? in->kubernetes : "the version it has";
	const bool is_etcd = wanted && etcd && strcmp(wanted, in->kubernetes) == 0;
	char asked[128] = "another kubelet";

	if (wants_trial(in) && !wants_other_version(in)) {
		(void)snprintf(next->why.text, sizeof(next->why.text),
			"this machine keeps the previous settings of its Kubernetes components: %s",
			strcmp(why, NOT_IDLE) == 0 ? "reboot it to apply the new ones"
						   : why);
		return NEXT_KEEP;
	}
	if (wanted)
		(void)snprintf(asked, sizeof(asked),
			is_etcd ? "%.100s" : "Kubernetes %.100s",
			is_etcd ? etcd : wanted);
	(void)snprintf(next->why.text, sizeof(next->why.text),
		"the role asks for %s, this machine keeps %.100s, kubelet included: %s",
		asked, is_etcd ? in->etcd : own, why);
	return NEXT_KEEP;
}

/* A worker that kubeadm has joined, or whose certificate has expired, continues with what it has. */
static enum upgrade_action boot_newcomer(
	const struct input *in, struct upgrade_next *next)
{
	const struct err *answer = &in->facts->answer;

	if (!answer->code)
		return NEXT_JOIN;
	if (answer->code != -ENOMEM && in->role->cluster.role == ROLE_NODE_WORKER &&
		!next->leaves && in->facts->member.has_kubeconfig)
		return keep(in, answer->text, next);
	return refuse(next, -answer->code, answer->text);
}

static enum upgrade_action boot_member(
	struct input *in, bool is_stale, struct upgrade_next *next)
{
	const struct role_cluster *cluster = &in->role->cluster;
	const struct upgrade_record *last = in->upgrade;
	struct err why = ERR_INIT;

	/* Without a server, the files of the new version may be out of reach. */
	if ((last->state == UPGRADE_TRIAL ||
		    (last->state == UPGRADE_BEGUN && !is_stale)) &&
		cluster->version &&
		!names_other_version(cluster, last->to.kubernetes, last->to.etcd))
		return NEXT_RESUME;
	next->goes_back = last->state != UPGRADE_NONE && last->state != UPGRADE_PROVEN;
	if (next->goes_back && in->has_copy) {
		if (in->facts->is_running)
			return refuse(next, E_NOT_YET, NOT_IDLE);
		in->kubernetes = last->from.kubernetes;
		in->etcd = last->from.etcd;
	}
	if (!wants_trial(in))
		return NEXT_STAY;
	if (is_stale)
		return keep(in,
			"an upgrade begins only with a role that a server has just given: reboot when one answers",
			next);
	if (in->facts->is_running)
		return keep(in, NOT_IDLE, next);
	return check_upgrade(in, &why) < 0 ? keep(in, why.text, next) : NEXT_BEGIN;
}

static enum upgrade_action at_boot(struct input *in, struct upgrade_next *next)
{
	const struct upgrade_facts *facts = in->facts;
	const bool is_stale = facts->moment == UPGRADE_AT_STALE_BOOT;
	enum upgrade_action action;

	/* The role of an earlier boot must not take the machine back into a cluster that it has left, nor out of one
	 * that it has rejoined since. */
	next->detaches =
		is_stale &&
		(facts->has_left || (facts->leave_is_due && !facts->member.is_leaving));
	next->leaves = is_stale ? facts->member.is_leaving : facts->leave_is_due;
	if (next->detaches || in->role->cluster.action == ROLE_CLUSTER_NONE)
		action = NEXT_NOTHING;
	else if (next->leaves || !facts->member.joined)
		action = boot_newcomer(in, next);
	else
		action = boot_member(in, is_stale, next);
	(void)str_copy(next->version, sizeof(next->version), in->kubernetes);
	next->upgrades = action == NEXT_BEGIN || action == NEXT_RESUME;
	next->goes_back &= action == NEXT_STAY || action == NEXT_KEEP;
	if (next->leaves && action != NEXT_REFUSE) {
		next->state = UPGRADE_NONE;
		next->lock = TURN_NONE;
	} else if (next->upgrades) {
		next->state = UPGRADE_TRIAL;
	} else if (next->goes_back) {
		/* Step cluster comes later, and may recover from the copy of etcd's data. */
		const bool needs_copy = upgrade_recovers_from_copy(in->role);
		/* After a live rollback, the last good role does not show that the server still has the bad one. */
		const bool stops_rollout = is_stale && in->lock->state == TURN_KEPT &&
					   in->upgrade->state == UPGRADE_FAILED &&
					   in->role->cluster.update.on_change;

		next->state = action == NEXT_KEEP || needs_copy || stops_rollout
				      ? UPGRADE_FAILED
				      : UPGRADE_NONE;
	}
	return action;
}

/* After the reboot for which the lock was taken. The role is the last good one. */
static enum turn_state judge_lock(const struct input *in, struct upgrade_next *next)
{
	const struct upgrade_record *last = in->upgrade;
	const struct turn_note *lock = in->lock;
	const char *accepted = in->facts->role;
	const bool wants_os = upgrade_wants_os(in->records, in->role);
	const bool wants_parameters =
		upgrade_wants_parameters(in->records, in->facts, in->role);
	const bool has_new_role =
		strcmp(accepted, lock->role) == 0 || strcmp(accepted, lock->before) != 0;

	if (last->state == UPGRADE_FAILED && (strcmp(last->role, lock->role) == 0 ||
						     strcmp(last->role, accepted) == 0)) {
		/* The boot may have fetched another text than the update, which must not release the lock. */
		if (lock->state == TURN_KEPT || has_new_role)
			(void)str_copy(
				next->lock_role, sizeof(next->lock_role), last->role);
		return TURN_KEPT;
	}
	if (in->records->slots.phase == SLOT_FAILED &&
		(wants_os ? str_has_prefix(in->role->os.install.image.sha256,
				    in->records->slots.next_image)
			  : wants_parameters) &&
		(last->state != UPGRADE_PROVEN ||
			str_has_prefix(accepted, in->records->slots.role))) {
		(void)str_copy(next->lock_role, sizeof(next->lock_role), accepted);
		return TURN_KEPT;
	}
	/* A boot that has changed neither the role nor the OS must not be repeated. */
	if (lock->state != TURN_REBOOTS || last->state == UPGRADE_PROVEN ||
		(has_new_role &&
			!((wants_os || wants_parameters) &&
				strcmp(accepted, lock->before) == 0) &&
			!in->facts->leave_is_due && !wants_trial(in)))
		return TURN_NONE;
	if (has_new_role)
		(void)str_copy(next->lock_role, sizeof(next->lock_role), accepted);
	(void)err_set(&next->why, E_VERIFY, MISSED);
	return TURN_MISSED;
}

static enum upgrade_action at_settle(struct input *in, struct upgrade_next *next)
{
	const struct upgrade_facts *facts = in->facts;

	if (in->records->has_live_change) /* `promenade update` resolves it */
		return NEXT_NOTHING;
	switch (in->upgrade->state) {
	case UPGRADE_BEGUN:
		(void)err_set(&next->why, E_VERIFY,
			"the boot ended before the upgrade was complete");
		next->state = UPGRADE_FAILED;
		return NEXT_RECORD_VERDICT;
	case UPGRADE_TRIAL:
		if (!facts->has_answer)
			return NEXT_TEST_NODE;
		next->why = facts->answer;
		next->state = facts->answer.code ? UPGRADE_FAILED : UPGRADE_PROVEN;
		return NEXT_RECORD_VERDICT;
	case UPGRADE_FAILED:
		/* The boot in which it failed ends with a reboot, however often settle is killed. No later boot does. */
		next->reboots = strcmp(in->upgrade->boot, facts->boot) == 0;
		if (next->reboots || in->has_copy)
			return NEXT_ROLL_BACK;
		break;
	case UPGRADE_NONE:
	case UPGRADE_PROVEN:
		break;
	}
	if (in->lock->state != TURN_NONE && in->lock->state != TURN_MISSED &&
		strcmp(in->lock->boot, facts->boot) != 0) {
		next->lock = judge_lock(in, next);
		return NEXT_END_LOCK;
	}
	if (in->upgrade->state != UPGRADE_PROVEN)
		return NEXT_NOTHING;
	next->state = UPGRADE_NONE;
	return NEXT_FINISH;
}

static enum upgrade_action at_timer(struct input *in, struct upgrade_next *next)
{
	const enum turn_state state = in->lock->state;

	if (in->records->slots.phase == SLOT_TRIAL)
		return refuse(next, E_NOT_YET,
			"its OS is on trial: see 'journalctl -u " SETTLE_UNIT "'");
	if ((state == TURN_BEGUN || state == TURN_REBOOTS) &&
		strcmp(in->lock->boot, in->facts->boot) != 0)
		return refuse(next, E_NOT_YET,
			"it still holds the reboot lock from its last update: see 'journalctl -u " SETTLE_UNIT
			"'");
	if (state != TURN_BEGUN)
		return NEXT_NOTHING;
	next->lock = TURN_NONE; /* the run that took it was killed */
	return NEXT_END_LOCK;
}

static bool can_apply_live(const struct input *in)
{
	const struct upgrade_facts *facts = in->facts;

	return facts->is_live && in->role->cluster.update.on_change &&
	       in->role->cluster.version && facts->member.joined &&
	       !(in->upgrade->state == UPGRADE_FAILED && in->has_copy);
}

static enum upgrade_action apply_live(const struct input *in, struct upgrade_next *next)
{
	const struct upgrade_record *last = in->upgrade;
	const struct err *drain = &in->facts->failed_drain;

	if (in->facts->has_live_version && check_upgrade(in, &next->why) < 0) {
		next->lock = TURN_NONE;
		return NEXT_END_LOCK;
	}
	next->lock = in->lock->state;
	if (last->state == UPGRADE_FAILED && strcmp(last->role, in->facts->role) == 0)
		return refuse(next, E_VERIFY,
			PATH("it rolled back this change, and tries again when the role changes: %s",
				last->reason));
	if (last->state != UPGRADE_NONE && last->state != UPGRADE_FAILED)
		return refuse(next, E_NOT_YET,
			"its last update is not finished: see 'journalctl -u " SETTLE_UNIT
			"'");
	if (drain->code)
		return refuse(next, -drain->code, drain->text);
	next->upgrades = in->facts->has_live_version;
	next->lock = TURN_BEGUN;
	(void)str_copy(next->lock_role, sizeof(next->lock_role), in->facts->role);
	return NEXT_APPLY;
}

/* A new generation gets no reboot while the role's version would be refused. */
static enum upgrade_action at_offer(struct input *in, struct upgrade_next *next)
{
	const struct role_update *update = &in->role->cluster.update;
	const struct upgrade_facts *facts = in->facts;
	const enum turn_state of_role =
		strcmp(in->lock->role, facts->role) == 0 ? in->lock->state : TURN_NONE;
	const bool upgrades = !facts->leave_is_due && wants_trial(in);
	const bool updates_os =
		!facts->leave_is_due &&
		(upgrade_wants_os(in->records, in->role) ||
			(update->on_change &&
				upgrade_wants_parameters(in->records, facts, in->role)));
	const bool is_of_parameters = slot_state_is_of_parameters(&in->records->slots);
	/* The roles and the machine disagree about the version if somebody has upgraded it by hand. */
	const bool is_live_upgrade = facts->has_live_version && can_apply_live(in);
	const bool needs_boot = updates_os ||
				wants_other_version(in) != is_live_upgrade ||
				facts->leave_is_due || facts->answer.code ||
				update->generation > facts->generation;
	const bool is_due =
		update->present &&
		(needs_boot || (upgrades && in->lock->state == TURN_KEPT) ||
			(update->on_change && (upgrades || facts->has_other_revision ||
						      facts->is_live)));

	if (of_role == TURN_KEPT && (updates_os || is_of_parameters) &&
		in->records->slots.phase == SLOT_FAILED)
		return refuse(next, E_VERIFY,
			PATH("it rolled back %s (%s), and keeps the reboot lock so that no other machine follows: change %s, or raise update.generation to try again",
				is_of_parameters ? "its kernel parameters"
						 : "the OS update",
				in->records->slots.reason,
				is_of_parameters ? "os.cmdline" : "the image"));
	if (of_role == TURN_KEPT)
		return refuse(next, E_VERIFY,
			PATH("it rolled back this change (%.250s), and keeps the reboot lock so that no other machine follows: correct the cluster file or role, or raise update.generation to try again",
				in->upgrade->reason));
	if (of_role == TURN_MISSED && is_due)
		return refuse(next, E_VERIFY, MISSED);
	if (of_role == TURN_REBOOTS && update->kured && facts->kured_is_told)
		return NEXT_AWAIT_KURED;
	if (!needs_boot && can_apply_live(in))
		return apply_live(in, next);
	next->lock = TURN_NONE;
	if (!is_due)
		return NEXT_END_LOCK;
	next->why = facts->answer;
	if (next->why.code || (upgrades && check_upgrade(in, &next->why) < 0) ||
		(updates_os && !upgrades &&
			upgrade_check_os(
				in->records, facts, in->role, false, &next->why) < 0))
		return NEXT_END_LOCK;
	/* With TURN_REBOOTS that drain has succeeded, and only the reboot is missing. */
	if (facts->failed_drain.code && of_role != TURN_REBOOTS) {
		next->lock = in->lock->state;
		return refuse(next, -facts->failed_drain.code, facts->failed_drain.text);
	}
	next->upgrades = upgrades;
	next->leaves = facts->leave_is_due;
	next->lock = TURN_REBOOTS;
	(void)str_copy(next->lock_role, sizeof(next->lock_role), facts->role);
	return NEXT_TAKE_LOCK;
}

struct upgrade_next upgrade_next(const struct upgrade_records *records,
	const struct upgrade_facts *facts, const struct role *role)
{
	static enum upgrade_action (*const decide[])(
		struct input *, struct upgrade_next *) = {
		[UPGRADE_AT_BOOT] = at_boot,
		[UPGRADE_AT_STALE_BOOT] = at_boot,
		[UPGRADE_AT_SETTLE] = at_settle,
		[UPGRADE_AT_TIMER] = at_timer,
		[UPGRADE_AT_OFFER] = at_offer,
	};
	struct input in = {records, &records->upgrade, &records->lock, records->has_copy,
		facts, role, facts->member.kubernetes, facts->member.etcd};
	struct upgrade_next next = {
		.state = records->upgrade.state, .lock = records->lock.state};

	(void)str_copy(next.lock_role, sizeof(next.lock_role), records->lock.role);
	next.action = decide[facts->moment](&in, &next);
	next.os = upgrade_next_os(records, facts, role, &next);
	return next;
}
