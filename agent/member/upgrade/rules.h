/* SPDX-License-Identifier: MIT */
/*
 * Which upgrades are allowed: the version skew policy of Kubernetes
 * (kubernetes.io/releases/version-skew-policy), and the steps that etcd survives
 * (cluster.md#upgrades-of-etcd). Pure.
 */
#ifndef PROMENADE_MEMBER_UPGRADE_RULES_H
#define PROMENADE_MEMBER_UPGRADE_RULES_H

#include <stdbool.h>

#include "base/compiler.h"
#include "base/err.h"

/* The lowest and the highest of some versions; 0 and 0: there are none. */
struct rules_range {
	unsigned int oldest, newest;
};

/* Widens the range by a version, unless that is 0. */
void rules_range_add(struct rules_range *range, unsigned int version);

/* Versions of Kubernetes are minors of 1.x; those of etcd are ETCD_VERSION(). */
struct rules_facts {
	bool control_plane;
	unsigned int from, to;  /* of this machine; from is 0 where it is not known */
	struct rules_range api; /* of the other API servers */
	/* The rest is of a control plane. */
	struct rules_range kubelets;
	unsigned int etcd_from, etcd_to;
	struct rules_range etcd;   /* of all members, this one included */
	unsigned int etcd_cluster; /* the minor that the members have agreed on */
	bool etcd_reads_v2;        /* a start of this member reads requests of etcd 2 */
};

/* Succeeds when the machine may go to that version now. Errors: E_ROLE with what to change in
 * the role; E_NOT_YET with what must happen first. */
int rules_judge(const struct rules_facts *facts, struct err *err) MUST_USE;

#endif
