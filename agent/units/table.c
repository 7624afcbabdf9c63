/* SPDX-License-Identifier: MIT */
/* When each file of files/ is written, enabled and started. A step writes its rows in this order. */
#include "record/record.h"
#include "units/units.h"

#define BOOT "multi-user.target"
#define TIMERS "timers.target"
#define KUBELET_DROPINS UNIT_DIR "/kubelet.service.d/"

static bool has_updates(const struct role *role)
{
	return role->cluster.update.present;
}

static bool follows_changes(const struct role *role)
{
	return role->cluster.update.on_change;
}

/* A control plane's own address never changes while it runs. */
static bool has_changing_addresses(const struct role *role)
{
	return role->cluster.action != ROLE_CLUSTER_NONE &&
	       (role->cluster.control_planes.count || !role_runs_control_plane(role));
}

static bool has_virtual_address(const struct role *role)
{
	return role->cluster.virtual_address.address;
}

/* A shorter lease expires before the timer would release it. */
static bool has_long_leases(const struct role *role)
{
	return role_runs_control_plane(role) && role->cluster.leases.duration > 60;
}

static bool has_more_disks(const struct role *role)
{
	return role->os.install.mirror.present || role->os.disk_count;
}

static bool has_archives(const struct role *role)
{
	return role->cluster.archive_count;
}

static bool is_on_trial(const struct env *env UNUSED, const struct plan *plan)
{
	return plan->next.upgrades;
}

static bool has_learner(const struct env *env, const struct plan *plan UNUSED)
{
	return fs_exists(env->target_fd, RECORD_PROMOTE);
}

static bool has_credentials(const struct env *env, const struct plan *plan UNUSED)
{
	return fs_exists(env->target_fd, "/etc/kubernetes/kubelet.conf") ||
	       fs_exists(env->target_fd, "/etc/kubernetes/bootstrap-kubelet.conf");
}

const struct unit unit_table[] = {
	/* Installed by unit_install() when their record is written. */
	{SETTLE_UNIT, STEP_KIND_VERSION, .wanted_by = BOOT, .start = UNIT_START_ONCE,
		.has_work = is_on_trial},
	{PROMOTE_UNIT, STEP_KIND_CLUSTER, .wanted_by = BOOT, .start = UNIT_START_ONCE,
		.has_work = has_learner},
	{MOVE_UNIT, STEP_KIND_CLUSTER, .wanted_by = BOOT},

	/* The role alone decides about these. */
	{"boot-once.cfg", STEP_KIND_SLOT, .path = "/boot/grub/promenade-once.cfg"},
	{"promenade-update.service", STEP_KIND_TIMER, has_updates,
		.why = "asks for the role"},
	{"promenade-update.timer", STEP_KIND_TIMER, has_updates, "cluster.update",
		.wanted_by = TIMERS, .start = UNIT_START_KEEP_RUNNING},
	{"set-sysctls.sh", STEP_KIND_SYSCTL, follows_changes,
		"remembers and restores earlier values", .path = RECORD_SET_SYSCTLS},
	{SYSCTL_UNIT, STEP_KIND_SYSCTL, follows_changes, "update.onChange",
		.wanted_by = "sysinit.target"},
	{"promenade-addresses.service", STEP_KIND_AGENT, has_changing_addresses,
		.why = "follows changed addresses"},
	{"promenade-addresses.timer", STEP_KIND_AGENT, has_changing_addresses,
		"twice a minute", .wanted_by = TIMERS, .start = UNIT_START_ONCE},
	{"promenade-etcd.service", STEP_KIND_AGENT, role_runs_control_plane,
		.why = "looks after etcd"},
	{"promenade-etcd.timer", STEP_KIND_AGENT, role_runs_control_plane, "each hour",
		.wanted_by = TIMERS, .start = UNIT_START_ONCE},
	{"kubelet-self-host.conf", STEP_KIND_AGENT, role_is_self_hosted,
		"the static pods come back before kubelet starts",
		.path = KUBELET_DROPINS "30-promenade-self-host.conf"},
	{"promenade-self-host.service", STEP_KIND_AGENT, role_is_self_hosted,
		.why = "has them step aside and come back"},
	{"promenade-self-host.timer", STEP_KIND_AGENT, role_is_self_hosted,
		"twice a minute", .wanted_by = TIMERS, .start = UNIT_START_ONCE},
	{"promenade-leases.service", STEP_KIND_AGENT, has_long_leases,
		.why = "releases leader leases"},
	{"promenade-leases.timer", STEP_KIND_AGENT, has_long_leases, "twice a minute",
		.wanted_by = TIMERS, .start = UNIT_START_ONCE},
	{"promenade-disks.service", STEP_KIND_AGENT, has_more_disks,
		.why = "watches the disks"},
	{"promenade-disks.timer", STEP_KIND_AGENT, has_more_disks, "every five minutes",
		.wanted_by = TIMERS, .start = UNIT_START_ONCE},
	{"keepalived.cfg", STEP_KIND_ADDRESS, has_virtual_address,
		"cluster.virtualAddress", .path = VIRTUAL_ADDRESS_CONFIG},
	{"promenade-address.service", STEP_KIND_ADDRESS, has_virtual_address,
		"runs keepalived", .wanted_by = BOOT, .start = UNIT_START_KEEP_RUNNING,
		.config = VIRTUAL_ADDRESS_CONFIG},

	/* Their step decides, by what the installed OS has. */
	{TRIAL_UNIT, STEP_KIND_AGENT, .why = "looks after the network",
		.wanted_by = BOOT},
	{"promenade-host-keys.service", STEP_KIND_IDENTITY, .why = "makes host keys",
		.wanted_by = BOOT},
	{"installation-id.sh", STEP_KIND_IDENTITY, .why = "identifies the disk of /var",
		.path = "/etc/udev/promenade-installation-id"},
	{"installation-var.rules", STEP_KIND_IDENTITY, .why = "names /var by its disk",
		.path = "/etc/udev/rules.d/90-promenade-var.rules"},
	{"containerd.service", STEP_KIND_RUNTIME, .why = "starts the role's containerd",
		.wanted_by = BOOT},
	{"import-images.sh", STEP_KIND_IMAGES, .why = "imports and pins images",
		.path = RECORD_IMPORT_IMAGES},
	{"kubelet-kubeadm.conf", STEP_KIND_KUBELET, .why = "kubeadm's drop-in",
		.path = KUBELET_DROPINS "10-kubeadm.conf"},
	{"kubelet-conditions.conf", STEP_KIND_KUBELET,
		.why = "started once there are credentials, after the engine",
		.path = KUBELET_DROPINS "20-promenade.conf"},
	{"kubelet-swap.conf", STEP_KIND_SWAP,
		.why = "turns off what swap is on when kubelet starts",
		.path = KUBELET_DROPINS "20-promenade-swap.conf"},
	{"ifupdown-mapping.sh", STEP_KIND_NETWORK, .why = "leads the link to that stanza",
		.path = "/etc/network/promenade-mapping"},

	/* Written and enabled like the role's own units, because the OS may have them too. */
	{"promenade-images.service", STEP_KIND_IMAGES, has_archives,
		.start = UNIT_START_EARLY, .config = RECORD_IMAGES "/list"},
	{"kubelet.service", STEP_KIND_KUBELET, .start = UNIT_START_KEEP_RUNNING,
		.has_work = has_credentials, .config = "/var/lib/kubelet/config.yaml"},

	/* Their step computes the destination or a part of the text. */
	{"kubelet-command.conf", .step = STEP_KIND_KUBELET},
	{"swap-service.conf", .step = STEP_KIND_SWAP},
	{"resolved-cmdline.conf", .step = STEP_KIND_PIVOT},
	{"promenade-behind.service", .step = STEP_KIND_PIVOT},
	{"behind-hand-over.sh", .step = STEP_KIND_PIVOT},
	{"behind-initramfs-tools.sh", .step = STEP_KIND_PIVOT},
	{"behind-dracut.sh", .step = STEP_KIND_PIVOT},
	{.name = "first-boot-notice.sh"}, /* by `promenade first-boot` */
	{.name = "cloud-resume.sh"},
	{.name = "cloud-skip.conf"},
	{.name = "cloud-verify.sh"},
	{.name = "promenade-stop-pods.service"}, /* by `promenade update`, in /run */
	{.name = "promenade-stop-containers.service"},
	{.name = "stop-pods.sh"},
	{.name = "pull-images.sh"},
	{.name = NULL},
};
