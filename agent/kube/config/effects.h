/* SPDX-License-Identifier: MIT */
/* What a change of each key does to a running cluster. `promenade plan`, `serve` and `update.onChange` all use this table. Pure. */
#ifndef PROMENADE_KUBE_CONFIG_EFFECTS_H
#define PROMENADE_KUBE_CONFIG_EFFECTS_H

#include <jansson.h>

#include "base/err.h"
#include "base/str.h"

enum effect_kind {
	EFFECT_LIVE,
	EFFECT_ADDON, /* live if the add-ons follow the file */
	EFFECT_REBOOT,
	EFFECT_NEXT_BOOT, /* not worth a reboot, or too drastic for an automatic one */
	EFFECT_NONE
};

/* What a running machine with update.onChange does instead, in ascending order. */
enum effect_cost {
	COST_AS_KIND,
	COST_NONE, /* it takes the value along with the next change */
	COST_APPLY,
	COST_RESTART,
	COST_DRAIN,
	COST_REBOOT
};

/* In place of the unit of the OS's time client. */
#define EFFECT_TIME_CLIENT "time-client"
#define EFFECT_KUBELET "kubelet.service"
#define EFFECT_CONTAINERD "containerd.service"

struct effect {
	const char *keys; /* separated by spaces; each also covers the keys beneath it */
	enum effect_kind kind;
	bool is_for_control_planes;
	const char *note; /* or NULL */
	enum effect_cost cost;
	const char *restarts; /* the unit that reads the value when it starts, or NULL */
	/* With COST_DRAIN: a restart is enough if the value rises (1) or falls (-1). */
	int harmless;
	const char *unset; /* the value to compare with if the key is absent, or NULL */
};

/* The row for a key of the cluster file or of one of its machines, or NULL. */
const struct effect *effect_of(const char *path) MUST_USE;

/* The revision of a role: a digest of its values of EFFECT_REBOOT. Errors: E_FORMAT, -ENOMEM. */
int effect_revision(const struct buf *role, char ret[65], struct err *err) MUST_USE;

/* Those values of a parsed role that have no cost of their own, by their paths. NULL without memory. The caller json_decref()s. */
json_t *effect_boot_values(json_t *role) MUST_USE;

#endif
