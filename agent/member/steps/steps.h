/* SPDX-License-Identifier: MIT */
/* The steps that make a machine a member of its cluster, and the table of all steps. */
#ifndef PROMENADE_MEMBER_STEPS_STEPS_H
#define PROMENADE_MEMBER_STEPS_STEPS_H

#include "steps/ops.h"

/* For step_context.steps. */
extern const struct step_table all_steps;

extern const struct step_ops step_address_ops;
extern const struct step_ops step_settings_ops;
extern const struct step_ops step_leave_ops;
extern const struct step_ops step_version_ops;
extern const struct step_ops step_upgrade_ops;
extern const struct step_ops step_secrets_ops;
extern const struct step_ops step_kubelet_ops;
extern const struct step_ops step_agent_ops;
extern const struct step_ops step_timer_ops;
extern const struct step_ops step_cluster_ops;

/* Succeeds when the servers have all else that the role names. Where data is at stake each file is
 * read to its end, and the secrets and the cluster are asked for, too. Blocks. Errors: those of
 * fetch_streams() and delivery_get(); E_ROLE; E_INSTALL. */
int install_check_ready(
	struct step_context *context, bool has_data, struct err *err) MUST_USE;

/* Succeeds when the role's cluster is ready for a join, or not there for a bootstrap, and its secrets
 * are at hand. Blocks. Errors: those of delivery_get() and join_check_version(); E_INSTALL. */
int install_check_cluster(struct step_context *context, struct err *err) MUST_USE;

#endif
