/* SPDX-License-Identifier: MIT */
/*
 * The plan: (facts, role) -> ordered steps, each with the decision and the reason as
 * text. A pure function. Before the installed OS is mounted (facts->target.known is
 * false) the plan ends with step root; the engine probes the target then and plans again.
 * Where an image is to be written, the plan ends with step install in the same way.
 */
#ifndef PROMENADE_MODEL_PLAN_H
#define PROMENADE_MODEL_PLAN_H

#include <stdbool.h>
#include <stddef.h>

#include "base/compiler.h"
#include "base/err.h"
#include "base/str.h"
#include "model/facts.h"
#include "model/install.h"
#include "model/upgrade.h"
#include "role/role.h"

/* In the order in which they run. */
enum step_kind {
	STEP_KIND_KERNEL,  /* gate */
	STEP_KIND_NIC,     /* gate */
	STEP_KIND_MACHINE, /* gate: cgroup, overlay, memory, CPU, disk, clock */
	STEP_KIND_INSTALL, /* os.install: the image onto its disk */
	STEP_KIND_ROOT,    /* find, fsck, mount the installed OS */
	STEP_KIND_GROW, /* with identity and boot-entry: once on an OS that was installed */
	STEP_KIND_IDENTITY,
	STEP_KIND_SSH_KEYS, /* the part of identity that a running machine can change */
	STEP_KIND_MIRROR,   /* adds the second disk */
	STEP_KIND_BOOT_ENTRY,
	STEP_KIND_DISKS,    /* os.disks */
	STEP_KIND_SETTINGS, /* says which settings of the role a member does not apply */
	STEP_KIND_LEAVE,
	STEP_KIND_VERSION, /* begins an upgrade, goes back, or says why there is none */
	STEP_KIND_MODULES, /* os.modules: the running kernel's tree */
	STEP_KIND_SWAP,
	STEP_KIND_RUNTIME,
	STEP_KIND_ENGINE,
	STEP_KIND_ARTIFACTS,
	STEP_KIND_CNI,
	STEP_KIND_IMAGES, /* archives, and the unit that imports them */
	STEP_KIND_KUBELET,
	STEP_KIND_AGENT,
	STEP_KIND_TIMER, /* of `promenade update` */
	STEP_KIND_NETWORK,
	STEP_KIND_FILES,
	STEP_KIND_UNITS,
	STEP_KIND_HOSTNAME,
	STEP_KIND_ADDRESS,
	STEP_KIND_SYSCTL,     /* and modules-load */
	STEP_KIND_TIME,       /* the time client of the OS */
	STEP_KIND_CLUSTER,    /* bootstrap or join */
	STEP_KIND_SECRETS,    /* registry passwords and the key of the backups */
	STEP_KIND_REGISTRIES, /* containerd's hosts.toml files */
	STEP_KIND_UPGRADE,    /* static pods of the new version; its trial begins */
	STEP_KIND_STATE,      /* the role, once all of it is done, and the serial */
	STEP_KIND_LEFTOVERS,  /* what earlier roles had and this one does not name */
	STEP_KIND_SLOT,       /* updates the node OS */
	STEP_KIND_SERVICES,   /* what the pivot brings into effect elsewhere */
	STEP_KIND_REPORT,
	STEP_KIND_PIVOT,
	STEP_KIND_COUNT
};

#define STEP_BIT(name) (1ULL << STEP_KIND_##name)

/* One step. reason is the decision in one line for people. Strings of role and facts are
 * borrowed: both must outlive the plan. */
struct step {
	enum step_kind kind;
	char reason[240];
	const struct fact_partition *root; /* ROOT: the partition found */
};

struct plan {
	struct step steps[STEP_KIND_COUNT];
	size_t count;
	struct upgrade_next next;
	struct install_choice install; /* its disk is NULL without step install */
	enum role_pivot pivot;         /* how the machine enters its OS, when complete */
	bool as_is;                    /* plan_enter(): nothing is written to the OS */
	uint64_t
		live; /* for a live change: STEP_BIT() of each step that may run; otherwise 0 */
	bool complete; /* false: ends at root, plan again when the target is known */
};

/* How a run ends. */
enum plan_end {
	PLAN_END_FILES,    /* --root DIR: nothing runs there */
	PLAN_END_PIVOT,    /* initramfs: into the installed OS, which is found first */
	PLAN_END_SERVICES, /* "/": it runs already */
	PLAN_END_LIVE /* a live change, which restarts units by itself (member/live/live.h) */
};

/* Fills ret. Decides; reads nothing. next is NULL until the installed OS is known.
 * Errors: E_ROOT when the role's root is on no disk of
 * facts or on more than one (both named), or on a part of something larger (storage.h);
 * E_UNSUPPORTED for a role that asks for what this agent does not do; those of
 * install_choose(). */
int plan_make(const struct facts *facts, const struct role *role,
	const struct upgrade_next *next, enum plan_end end, struct plan *ret,
	struct err *err) MUST_USE;

/* Fills ret with the steps that enter the OS on root as it is: mount it, and the pivot
 * once facts->target is known. The netboot kernel stays when its modules are there, or
 * when the installed one cannot be started because role has no os.cmdline. */
void plan_enter(const struct facts *facts, const struct role *role,
	const struct fact_partition *root, struct plan *ret);

/* Whether the role is for the machine of facts. Errors: E_ROLE_MATCH, saying whose it is;
 * -ENOMEM. */
int plan_match_role(
	const struct facts *facts, const struct role *role, struct err *err) MUST_USE;

/* Decides whether this machine takes a parsed role: a signed role must be bound to a machine and a time, and every role
 * must match the machine, not have expired at `now`, and not be older than last_serial. Errors: E_TRUST, E_ROLE_MATCH,
 * E_ROLE_EXPIRED, E_ROLE_SERIAL, -ENOMEM. */
int role_accept(const struct role *role, bool is_signed, const struct facts *facts,
	int64_t now, uint64_t last_serial, struct err *err) MUST_USE;

/* The partition that os.root of a role names. Errors: as plan_make(). */
int plan_find_root(const struct facts *facts, const struct role_root *root,
	const struct fact_partition **ret, struct err *err) MUST_USE;

/* The root of a role's OS. With os.install it is looked for on the disk that this machine has
 * installed, and on no other. Errors: as plan_make(); ENOMEM. */
int plan_find_os(const struct facts *facts, const struct role_os *os,
	const struct fact_partition **ret, struct err *err) MUST_USE;

/* True when other is the disk, a volume on it, or a disk that a btrfs on it has grown onto. */
bool plan_belongs_to(const struct facts *facts, const struct fact_disk *disk,
	const struct fact_disk *other) MUST_USE;

/* True when file systems here have the name, whether or not plan_find_root() refuses them. */
bool plan_sees_root(const struct facts *facts, const struct role_root *root) MUST_USE;

/* True if the node OS starts once, under its guard, with a new image or new kernel parameters. */
bool plan_is_on_trial(const struct plan *plan, const struct facts *facts) MUST_USE;

/* False for a step that a live change leaves to the next boot. */
bool plan_runs(const struct plan *plan, enum step_kind kind) MUST_USE;

/* "kernel", "nic", ...; the name of the step in logs, journal and events. */
const char *step_kind_name(enum step_kind kind) MUST_USE;

/* Renders one line per step: "swap       disable: 2 in use, ...". Errors: -ENOMEM. */
int plan_render(const struct plan *plan, struct buf *ret) MUST_USE;

#endif
