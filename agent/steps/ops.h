/* SPDX-License-Identifier: MIT */
/* The operations of every step, each defined in the file of its name; steps.c puts them
 * into the one table. Nobody but steps.c and tests needs this header. */
#ifndef PROMENADE_STEPS_OPS_H
#define PROMENADE_STEPS_OPS_H

#include "steps/step.h"

/* Where step agent installs the running agent on the target. */
#define AGENT_PATH "/usr/local/sbin/promenade"

extern const struct step_ops step_kernel_ops;
extern const struct step_ops step_nic_ops;
extern const struct step_ops step_machine_ops;
extern const struct step_ops step_install_ops;
extern const struct step_ops step_root_ops;
extern const struct step_ops step_grow_ops;
extern const struct step_ops step_identity_ops;
extern const struct step_ops step_boot_entry_ops;
extern const struct step_ops step_modules_ops;
extern const struct step_ops step_swap_ops;
extern const struct step_ops step_runtime_ops;
extern const struct step_ops step_engine_ops;
extern const struct step_ops step_artifacts_ops;
extern const struct step_ops step_cni_ops;
extern const struct step_ops step_images_ops;
extern const struct step_ops step_network_ops;
extern const struct step_ops step_files_ops;
extern const struct step_ops step_ssh_keys_ops;
extern const struct step_ops step_registries_ops;
extern const struct step_ops step_units_ops;
extern const struct step_ops step_hostname_ops;
extern const struct step_ops step_sysctl_ops;
extern const struct step_ops step_time_ops;
extern const struct step_ops step_state_ops;
extern const struct step_ops step_leftovers_ops;
extern const struct step_ops step_services_ops;
extern const struct step_ops step_report_ops;
extern const struct step_ops step_pivot_ops;

extern const struct step_ops step_mirror_ops, step_disks_ops, step_slot_ops;

/* True if root's authorized_keys has a key from an earlier role that this role lacks. */
bool ssh_keys_are_revoked(const struct env *env, const struct role *role) MUST_USE;

#endif
