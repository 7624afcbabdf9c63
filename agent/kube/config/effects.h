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

struct effect {
	const char *keys; /* separated by spaces; each also covers the keys beneath it */
	enum effect_kind kind;
	bool is_for_control_planes;
	const char *note; /* or NULL */
};

/* The row for a key of the cluster file or of one of its machines, or NULL. */
const struct effect *effect_of(const char *path) MUST_USE;

/* The revision of a role: a digest of the parts that need a reboot. Errors: E_FORMAT, -ENOMEM. */
int effect_revision(const struct buf *role, char ret[65], struct err *err) MUST_USE;

#endif
