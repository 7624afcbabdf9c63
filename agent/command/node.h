/* SPDX-License-Identifier: MIT */
/* A node that is prepared from its own running system or from beside it: what `apply`,
 * `plan`, `validate` and `first-boot` share. */
#ifndef PROMENADE_COMMAND_NODE_H
#define PROMENADE_COMMAND_NODE_H

#include "base/compiler.h"
#include "base/err.h"
#include "base/str.h"
#include "command/command.h"
#include "command/command_role.h"
#include "host/env.h"
#include "member/upgrade/member_version.h"
#include "model/facts.h"
#include "model/plan.h"
#include "report/events.h"
#include "role/role.h"
#include "steps/checks.h"
#include "steps/step.h"

/* Everything that a command needs. Begins as NODE_INIT and env_init(&node.env); stays
 * where it is; node_done() frees. */
struct node {
	struct env env;
	struct facts facts;
	struct command_http http;
	struct buf role_text, site_history;
	struct role role;
	struct version_choice choice;
	struct plan plan;
	struct checks checks;
	struct step_context context;
	struct err
		outdated; /* why role is the last good role, not the offered one; or no error */
	bool is_reported; /* as for command_read_role() */
};

#define NODE_INIT                                                                        \
	{                                                                                \
		.env = {.run_fd = -1, .target_fd = -1 }                                  \
	}

/* Reads options->role alone. Errors: those of command_read_role(). */
int node_read_role(
	struct node *node, const struct options *options, struct err *err) MUST_USE;

/* Role, facts and plan. Errors: those of node_read_role(), probe_machine(),
 * probe_target() and plan_make(). */
int node_prepare(
	struct node *node, const struct options *options, struct err *err) MUST_USE;

/* Refuses a role of another machine or an old one. Errors: those of role_accept(). */
int node_check_role(const struct node *node, struct err *err) MUST_USE;

/* Runs the plan, journal and events included. Errors: those of node_check_role() and
 * run_plan(). */
int node_run(struct node *node, struct err *err) MUST_USE;

/* Tells the role's report.phoneHome, if there is one, that it has failed for good. Blocks
 * up to 15 s. */
void node_phone_failure(struct node *node, const struct err *err);

/* Frees; takes a half-built one. */
void node_done(struct node *node);

/* Sends an event from before the first step to the role's report.url, if the role was read. Blocks up to 10 s. */
void node_report_early(struct node *node, enum report_result result, const char *text);

#endif
