/* SPDX-License-Identifier: MIT */
/*
 * Gathers the input of upgrade_next(). A control plane's version is read from the static pods of its API server and
 * etcd, which `kubeadm upgrade` changes too. A worker's version is in the record of its join.
 */
#ifndef PROMENADE_MEMBER_UPGRADE_SURVEY_H
#define PROMENADE_MEMBER_UPGRADE_SURVEY_H

#include "member/upgrade/next.h"

/* The caller sets facts.moment, zeroes the rest, and calls survey_done(). */
struct survey {
	struct upgrade_records records;
	struct upgrade_facts facts;
	struct role earlier; /* see version_read_earlier() */
};

/* Reads the role from which the installed version came; without one, ret stays as it is. The caller frees it. False if
 * the role exists and could not be read completely. */
bool version_read_earlier(const struct env *env, struct role *ret);

/* Reads the target. text is the role's. Errors: E_NEWER, errno. */
int survey_read(struct env *env, const struct role *role, const struct buf *text,
	struct survey *survey, struct err *err) MUST_USE;

/* Describes the membership of the target, for a capture. Errors: -ENOMEM. */
int survey_capture(struct env *env, struct fact_member *ret, struct err *err) MUST_USE;

/* As survey_read(), from such a capture. */
int survey_replay(const struct fact_member *member, const struct role *role,
	const struct buf *text, struct survey *survey, struct err *err) MUST_USE;

/* The record of the upgrade that the role asks for. Errors: those of upgrade_target(). */
int survey_make_record(const struct survey *survey, const struct role *role,
	struct upgrade_record *ret, struct err *err) MUST_USE;

/* upgrade_next(), with the answer that its action depends on. Asks the cluster, for up to 10 s per request. For
 * NEXT_TEST_NODE it blocks as settle_await_node() does. */
struct upgrade_next survey_decide(
	struct env *env, struct survey *survey, const struct role *role) MUST_USE;

/* Frees the survey. */
void survey_done(struct survey *survey);

/* The part of survey_read() that needs no role. Errors: E_NEWER, E_FORMAT, errno. */
int survey_read_records(
	const struct env *env, struct upgrade_records *ret, struct err *err) MUST_USE;

#endif
