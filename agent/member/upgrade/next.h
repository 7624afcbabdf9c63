/* SPDX-License-Identifier: MIT */
/*
 * The one decision about upgrades, rollbacks and the reboot lock. tests/golden/upgrade.txt lists all transitions.
 *
 * Some actions depend on an answer that is expensive to get: NEXT_JOIN, NEXT_BEGIN, NEXT_TAKE_LOCK, NEXT_APPLY and
 * NEXT_TEST_NODE. The caller gets it only when such an action is returned, and calls again with it.
 */
#ifndef PROMENADE_MEMBER_UPGRADE_NEXT_H
#define PROMENADE_MEMBER_UPGRADE_NEXT_H

#include "model/disk/slot_state.h"
#include "member/upgrade/turn.h"
#include "member/upgrade/upgrade.h"

struct upgrade_records {
	struct upgrade_record upgrade;
	struct turn_note lock;
	struct slots_state slots;
	unsigned int slot;    /* the one that is mounted; 0 without slots */
	bool has_copy;        /* UPGRADE_FILES exists */
	bool has_live_change; /* RECORD_LIVE exists */
};

enum upgrade_moment {
	UPGRADE_AT_BOOT,       /* also `apply` and `plan` */
	UPGRADE_AT_STALE_BOOT, /* with the last good role, not one from a server */
	UPGRADE_AT_SETTLE,
	UPGRADE_AT_TIMER, /* `promenade update`, before it asks for a role */
	UPGRADE_AT_OFFER  /* the same, with the server's role */
};

struct upgrade_facts {
	enum upgrade_moment moment;
	struct fact_member member;
	char role[65];               /* upgrade_digest() of the role */
	char boot[ENV_BOOT_ID_SIZE]; /* the ID of this boot */
	bool leave_is_due;           /* see member/identity/leave.h */
	bool has_other_settings; /* the static pods or kubelet's configuration are not as the role asks */
	bool has_other_revision; /* an offered role differs from the last good one in a way that needs a reboot */
	bool is_live; /* it differs, and only in ways that need none (member/live/live.h) */
	bool has_live_version;     /* those include the version */
	bool has_parameters;       /* the boot entry has some of os.cmdline */
	bool has_other_parameters; /* those are not the role's */
	bool has_same_cmdline;     /* as the last good role */
	bool is_guarded;           /* this boot is a trial of the node OS */
	bool repeats_trial; /* the last one had no network after kexec, and does not count */
	bool has_left;
	bool is_running;         /* kubelet or etcd */
	bool renews_etcd;        /* its member is being recovered, or rejoins */
	bool kured_is_told;      /* its sentinel file exists */
	unsigned int generation; /* cluster.update.generation of the last good role */
	struct err
		failed_drain; /* of drain_check_retry(); its code is 0 if the node may be drained */
	bool has_answer;
	struct err answer; /* its code is 0 for yes */
};

/* Decides what happens next. Pure. */
struct upgrade_next upgrade_next(const struct upgrade_records *records,
	const struct upgrade_facts *facts, const struct role *role) MUST_USE;

/* True if the role has a kubelet that the role of the installed version does not have. */
bool upgrade_brings_kubelet(
	const struct role *role, const struct fact_member *member) MUST_USE;

/* True if this boot was requested with the reboot lock, to apply a new role. */
bool upgrade_boot_was_requested(const struct turn_note *lock, const char *boot) MUST_USE;

/* True if the role recovers etcd from the copy that an upgrade has made. */
bool upgrade_recovers_from_copy(const struct role *role) MUST_USE;

/* The parts of upgrade_next() that concern the node OS, in next_os.c. True if the role asks for another image. */
bool upgrade_wants_os(
	const struct upgrade_records *records, const struct role *role) MUST_USE;

/* True if the role asks for other kernel parameters, which can be tried before they go into the boot entry. */
bool upgrade_wants_parameters(const struct upgrade_records *records,
	const struct upgrade_facts *facts, const struct role *role) MUST_USE;

/* Succeeds if the OS update, or such a trial, may begin, alone or together with an upgrade. Errors: E_ROLE, E_VERIFY, E_NOT_YET. */
int upgrade_check_os(const struct upgrade_records *records,
	const struct upgrade_facts *facts, const struct role *role, bool with_upgrade,
	struct err *err) MUST_USE;

/* Decides about the slots, after the rest of next is decided. Sets next->os_why. */
enum os_action upgrade_next_os(const struct upgrade_records *records,
	const struct upgrade_facts *facts, const struct role *role,
	struct upgrade_next *next) MUST_USE;

#endif
