/* SPDX-License-Identifier: MIT */
/* What a changed key of the cluster file does to a running cluster, and which changes are refused. */
#ifndef PROMENADE_SITE_CHANGE_JUDGE_H
#define PROMENADE_SITE_CHANGE_JUDGE_H

#include "kube/config/effects.h"
#include "site/site.h"

/* The effect of a key that differs between two results of change_snapshot(). */
struct effect change_judge(const struct site *site, const json_t *before,
	const json_t *after, const char *key) MUST_USE;

#endif
