/* SPDX-License-Identifier: MIT */
/*
 * A live change: the steps of a boot, run on a machine that keeps running (upgrades.md#live-changes).
 *
 * RECORD_LIVE has the new role from before the first write until the machine has one role again. The last good role stays until
 * the trial is over, and a rollback is the same steps with that role. So after a kill at any instant, the record alone says
 * what to do, and neither the boot server nor the cluster is needed. A change that restarts kubelet or the control plane is
 * also a trial of member/upgrade/upgrade.h, which a netboot continues. After another version has passed that, `promenade settle`
 * finishes the upgrade as it does after a boot.
 */
#ifndef PROMENADE_MEMBER_LIVE_LIVE_H
#define PROMENADE_MEMBER_LIVE_LIVE_H

#include "fetch/role_source.h"
#include "kube/config/cost.h"
#include "member/live/health.h"
#include "report/journal.h"

/* Starts zeroed, except for the first four, which are borrowed. */
struct live {
	struct env *env;
	struct facts *facts;
	struct fetch *fetch;
	struct journal *journal;
	struct role_text offer; /* bytes, signature and history */
	struct role_change change;
	unsigned int pods; /* a bit for each enum component whose static pod changes */
	struct upgrade_record upgrade; /* set by live_apply() if change.upgrade is */
	bool is_switching;             /* an upgrade has begun to change what runs */
	bool is_proven;
	bool is_of_this_boot; /* set by live_load() */
};

/* Frees the offer and the change. */
void live_done(struct live *live);

/* After a live change, gives the keys that only a netboot applies the values of the last netboot that reached the server. The
 * operator may have withdrawn the new values since. Also adds the control planes that the machine has learned. Errors: E_ROLE, errno. */
int live_adjust_accepted(
	struct env *env, struct role_cluster *cluster, struct err *err) MUST_USE;

/* Turns the parsed last good role into the role that is in effect. Errors: as above, and those of settings_keep(). */
int live_make_effective(struct env *env, struct role *role, struct err *err) MUST_USE;

/* Compares live->offer with the machine, and fills change and pods. The cost is COST_REBOOT also if the agent does not know a key,
 * or cannot restart a unit. Reads only. Errors: E_FORMAT, errno. */
int live_find(struct live *live, struct err *err) MUST_USE;

/* Writes the SSH keys of a role, which may have keys that the agent does not know. Errors: errno. */
int live_write_keys(struct live *live, const struct role *role, struct err *err) MUST_USE;

/* Fetches the registry passwords that the change needs, and the binaries and images of an upgrade. Returns 1 after such downloads,
 * which may have taken long. Errors: E_NOT_YET; those of artifact_step_stage() and runtime_pull_images(). */
int live_prepare(struct live *live, struct err *err) MUST_USE;

/* Fetches the binaries and images that the offer's boot will need. Returns and fails as live_prepare(). */
int live_prepare_boot(struct live *live, bool upgrades, struct err *err) MUST_USE;

/* Writes RECORD_LIVE. Errors: errno. */
int live_store(const struct live *live, struct err *err) MUST_USE;

/* Reads that record into live. Errors: E_FORMAT, errno. */
int live_load(struct live *live, struct err *err) MUST_USE;

/* After live_store(): runs the steps, restarts the units, and notes both in health. Errors: those of run_plan(); E_VERIFY. */
int live_apply(struct live *live, struct health *health, struct err *err) MUST_USE;

/* Records that the trial has passed, and removes the copy. Errors: errno. */
int live_prove(struct live *live, struct err *err) MUST_USE;

/* Makes a proven role the last good role, and removes RECORD_LIVE. Errors: those of run_plan(). */
int live_accept(struct live *live, struct err *err) MUST_USE;

/* Records that the role has failed, so that it is not tried again, even by a netboot. With reason NULL, it may be. Errors: errno. */
int live_blame(struct live *live, const char *reason, struct err *err) MUST_USE;

/* After live_blame(): restores the previous settings, and restarts the units again. RECORD_LIVE stays. Errors: as live_apply(). */
int live_undo(struct live *live, struct health *health, struct err *err) MUST_USE;

/* Counts an attempt that has ended without a verdict. True if it should be the last one, because a change that crashes the
 * machine looks like a power cut. */
bool live_is_exhausted(const struct live *live) MUST_USE;

/* Removes the records of a trial that is over, or of a failed one that no role asks for. Errors: errno. */
int live_forget_trial(const struct env *env, struct err *err) MUST_USE;

#endif
