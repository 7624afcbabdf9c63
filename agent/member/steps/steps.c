/* SPDX-License-Identifier: MIT */
/* The table of all steps. */
#include "member/steps/member_guard.h"
#include "member/steps/pod_files.h"
#include "member/steps/steps.h"

static const struct step_ops *const ops[STEP_KIND_COUNT] = {
	[STEP_KIND_KERNEL] = &step_kernel_ops,
	[STEP_KIND_NIC] = &step_nic_ops,
	[STEP_KIND_MACHINE] = &step_machine_ops,
	[STEP_KIND_INSTALL] = &step_install_ops,
	[STEP_KIND_ROOT] = &step_root_ops,
	[STEP_KIND_GROW] = &step_grow_ops,
	[STEP_KIND_MIRROR] = &step_mirror_ops,
	[STEP_KIND_DISKS] = &step_disks_ops,
	[STEP_KIND_SLOT] = &step_slot_ops,
	[STEP_KIND_IDENTITY] = &step_identity_ops,
	[STEP_KIND_SSH_KEYS] = &step_ssh_keys_ops,
	[STEP_KIND_BOOT_ENTRY] = &step_boot_entry_ops,
	[STEP_KIND_SETTINGS] = &step_settings_ops,
	[STEP_KIND_LEAVE] = &step_leave_ops,
	[STEP_KIND_VERSION] = &step_version_ops,
	[STEP_KIND_MODULES] = &step_modules_ops,
	[STEP_KIND_SWAP] = &step_swap_ops,
	[STEP_KIND_RUNTIME] = &step_runtime_ops,
	[STEP_KIND_ENGINE] = &step_engine_ops,
	[STEP_KIND_ARTIFACTS] = &step_artifacts_ops,
	[STEP_KIND_CNI] = &step_cni_ops,
	[STEP_KIND_IMAGES] = &step_images_ops,
	[STEP_KIND_KUBELET] = &step_kubelet_ops,
	[STEP_KIND_AGENT] = &step_agent_ops,
	[STEP_KIND_TIMER] = &step_timer_ops,
	[STEP_KIND_NETWORK] = &step_network_ops,
	[STEP_KIND_FILES] = &step_files_ops,
	[STEP_KIND_UNITS] = &step_units_ops,
	[STEP_KIND_HOSTNAME] = &step_hostname_ops,
	[STEP_KIND_ADDRESS] = &step_address_ops,
	[STEP_KIND_SYSCTL] = &step_sysctl_ops,
	[STEP_KIND_TIME] = &step_time_ops,
	[STEP_KIND_STATE] = &step_state_ops,
	[STEP_KIND_LEFTOVERS] = &step_leftovers_ops,
	[STEP_KIND_CLUSTER] = &step_cluster_ops,
	[STEP_KIND_SECRETS] = &step_secrets_ops,
	[STEP_KIND_REGISTRIES] = &step_registries_ops,
	[STEP_KIND_UPGRADE] = &step_upgrade_ops,
	[STEP_KIND_SERVICES] = &step_services_ops,
	[STEP_KIND_REPORT] = &step_report_ops,
	[STEP_KIND_PIVOT] = &step_pivot_ops,
};

const struct step_table all_steps = {.ops = ops,
	.guard = member_guard,
	.check_install = install_check_ready,
	.find_user = pod_files_find_user};
