/* SPDX-License-Identifier: MIT */
/* The states of an upgrade and of the reboot lock, and the result of upgrade_next() (member/upgrade/next.h). */
#ifndef PROMENADE_MODEL_UPGRADE_H
#define PROMENADE_MODEL_UPGRADE_H

#include <stdbool.h>

#include "base/err.h"

/* The ConfigMap in kube-system that is the cluster's lock, and its annotations (member/live/rollout.h). */
#define LOCK_NAME "promenade-turns"
#define LOCK_COLLECTION "/api/v1/namespaces/kube-system/configmaps"
#define LOCK_PATH LOCK_COLLECTION "/" LOCK_NAME
#define LOCK_ROLES "promenade/roles" /* `serve` changes this when any role changes */
#define LOCK_CHANGES                                                                     \
	"promenade/changes" /* which machines have passed a live change since */

enum upgrade_state {
	UPGRADE_NONE,
	UPGRADE_BEGUN,  /* files of both versions may be in place */
	UPGRADE_TRIAL,  /* those of the new one are */
	UPGRADE_PROVEN, /* it works; the objects of the cluster may be left to do */
	UPGRADE_FAILED  /* the machine goes back, or has done so */
};

enum turn_state {
	TURN_NONE,
	TURN_BEGUN,   /* it may have the turn, and the node may be cordoned */
	TURN_REBOOTS, /* it has the turn, and the next boot shall apply the role */
	TURN_KEPT,    /* it went back from that role, and keeps the turn */
	TURN_MISSED   /* the boot did not apply that role; the turn is given back */
};

/* As they are stored, in the order of the enums. */
#define UPGRADE_STATE_NAMES "", "begun", "trial", "proven", "failed"
#define TURN_STATE_NAMES "", "begun", "reboots", "kept", "missed"

enum upgrade_action {
	NEXT_NOTHING,
	NEXT_REFUSE, /* fail with `why` */
	/* At a boot. */
	NEXT_JOIN, /* not a member yet: install the role's version */
	NEXT_STAY, /* the role asks for the installed version */
	NEXT_KEEP, /* it asks for another one, which is not applied; `why` is the warning */
	NEXT_BEGIN,  /* start an upgrade */
	NEXT_RESUME, /* continue the recorded upgrade */
	/* In the running OS. */
	NEXT_TEST_NODE,      /* wait for the node, and ask again with the answer */
	NEXT_RECORD_VERDICT, /* store `state` and `why` */
	NEXT_ROLL_BACK,      /* restore the copy */
	NEXT_FINISH,         /* delete the copy, and upgrade the cluster's add-ons */
	NEXT_TAKE_LOCK,      /* then drain the node and reboot */
	NEXT_END_LOCK, /* uncordon the node and store `lock`; `why` may explain it */
	NEXT_AWAIT_KURED,
	NEXT_APPLY /* take the lock, and apply the role to the running machine */
};

/* What happens to the slots of the node OS, in addition to the action. */
enum os_action {
	OS_NOTHING,
	OS_POSTPONE, /* the role has another image or other parameters, and `os_why` says why the machine keeps its own */
	OS_WRITE,    /* write the idle slot, and apply the role to it */
	OS_TRY,      /* that is done: start the slot once */
	OS_TRY_PARAMETERS, /* start the proven slot once, with the role's kernel parameters */
	OS_SET_PARAMETERS, /* put them into the boot entry, because the role allows no trial */
	OS_TEST,           /* wait for the node, and ask again with the answer */
	OS_COMMIT,         /* the slot, or the parameters, are proven */
	OS_FAIL,           /* record `os_why` */
	OS_REBOOT,         /* into the proven slot */
	OS_FORGET          /* the role no longer asks for the update that failed */
};

struct upgrade_next {
	enum upgrade_action action;
	/* The states after the action has succeeded. */
	enum upgrade_state state;
	enum turn_state lock;
	bool upgrades;  /* the boot, or NEXT_APPLY, installs another version, on trial */
	bool goes_back; /* the boot gives up the recorded upgrade */
	bool leaves;    /* the boot takes the machine out of its cluster */
	bool detaches;  /* the boot ignores the role's cluster */
	bool reboots;   /* after NEXT_ROLL_BACK */
	char version[16]; /* of Kubernetes, for NEXT_STAY and NEXT_KEEP; "" if unknown */
	char lock_role[65]; /* the digest to store with `lock` */
	struct err why;
	enum os_action os;
	bool replaces_os; /* the role has another image */
	bool has_parameters; /* those of os.cmdline are tried, added or removed, which takes a kexec */
	bool withholds_cmdline; /* the role's os.cmdline has failed its trial, or still awaits it */
	bool is_member;   /* of a cluster, before this boot */
	char os_role[17]; /* the start of the role's digest, for a trial */
	struct err os_why;
};

#endif
