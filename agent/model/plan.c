/* SPDX-License-Identifier: MIT */
#include "model/plan.h"

#include <errno.h>
#include <stdarg.h>
#include <string.h>

#include "base/architecture.h"
#include "formats/version.h"
#include "model/cmdline.h"
#include "model/disk/slots.h"
#include "model/storage.h"
#include "role/cloud/variables.h"

static const char *const kind_names[STEP_KIND_COUNT] = {
	[STEP_KIND_KERNEL] = "kernel",
	[STEP_KIND_NIC] = "nic",
	[STEP_KIND_MACHINE] = "machine",
	[STEP_KIND_INSTALL] = "install",
	[STEP_KIND_ROOT] = "root",
	[STEP_KIND_GROW] = "grow",
	[STEP_KIND_MIRROR] = "mirror",
	[STEP_KIND_DISKS] = "disks",
	[STEP_KIND_SLOT] = "slot",
	[STEP_KIND_IDENTITY] = "identity",
	[STEP_KIND_SSH_KEYS] = "ssh-keys",
	[STEP_KIND_BOOT_ENTRY] = "boot-entry",
	[STEP_KIND_SETTINGS] = "settings",
	[STEP_KIND_LEAVE] = "leave",
	[STEP_KIND_VERSION] = "version",
	[STEP_KIND_SECRETS] = "secrets",
	[STEP_KIND_REGISTRIES] = "registries",
	[STEP_KIND_UPGRADE] = "upgrade",
	[STEP_KIND_MODULES] = "modules",
	[STEP_KIND_SWAP] = "swap",
	[STEP_KIND_RUNTIME] = "runtime",
	[STEP_KIND_ENGINE] = "engine",
	[STEP_KIND_ARTIFACTS] = "artifacts",
	[STEP_KIND_CNI] = "cni",
	[STEP_KIND_IMAGES] = "images",
	[STEP_KIND_KUBELET] = "kubelet",
	[STEP_KIND_AGENT] = "agent",
	[STEP_KIND_TIMER] = "timer",
	[STEP_KIND_NETWORK] = "network",
	[STEP_KIND_FILES] = "files",
	[STEP_KIND_UNITS] = "units",
	[STEP_KIND_HOSTNAME] = "hostname",
	[STEP_KIND_ADDRESS] = "address",
	[STEP_KIND_SYSCTL] = "sysctl",
	[STEP_KIND_TIME] = "time",
	[STEP_KIND_STATE] = "state",
	[STEP_KIND_LEFTOVERS] = "leftovers",
	[STEP_KIND_CLUSTER] = "cluster",
	[STEP_KIND_SERVICES] = "services",
	[STEP_KIND_REPORT] = "report",
	[STEP_KIND_PIVOT] = "pivot",
};

static const char *const network_names[] = {
	[FACT_NETWORK_NONE] = "none found",
	[FACT_NETWORK_NETWORKD] = "systemd-networkd",
	[FACT_NETWORK_NETWORKMANAGER] = "NetworkManager",
	[FACT_NETWORK_IFUPDOWN] = "ifupdown",
	[FACT_NETWORK_NETPLAN] = "netplan",
};

const char *step_kind_name(enum step_kind kind)
{
	return kind < STEP_KIND_COUNT ? kind_names[kind] : "?";
}

bool plan_runs(const struct plan *plan, enum step_kind kind)
{
	_Static_assert(STEP_KIND_COUNT <= 64, "plan.live has a bit for each step");
	return !plan->live || (plan->live >> kind & 1);
}

bool plan_is_on_trial(const struct plan *plan, const struct facts *facts)
{
	return facts->tries_slot || plan->next.os == OS_TRY_PARAMETERS;
}

static int check_architecture(
	const struct facts *facts, const struct role *role, struct err *err)
{
	const struct architecture *arch = architecture_find(facts->arch);

	if (role->arch && arch && architecture_find(role->arch) != arch)
		return err_set(err, E_ROLE,
			"the role is for %s, and this machine is %s: set 'arch: %s' for it, with downloads for that architecture",
			role->arch, arch->name, arch->go);
	return 0;
}

int plan_match_role(const struct facts *facts, const struct role *role, struct err *err)
{
	struct strlist macs CLEANUP(strlist_done) = STRLIST_INIT;

	TRY(check_architecture(facts, role, err));
	if (role->match.cloud && !facts->instance.id[0])
		return err_set(err, E_ROLE_MATCH,
			"the role is for a cloud VM, and this machine has no instance ID from cloud-init");
	for (size_t i = 0; i < facts->nic_count; i++)
		if (facts->nics[i].mac[0])
			strlist_add(&macs, facts->nics[i].mac);
	TRY(OOM_IF(macs.failed, err));
	return role_match_machine(role, facts->uuid, facts->serial, &macs, err);
}

int role_accept(const struct role *role, bool is_signed, const struct facts *facts,
	int64_t now, uint64_t last_serial, struct err *err)
{
	if (is_signed)
		TRY(role_check_signed(role, err));
	TRY(plan_match_role(facts, role, err));
	if (variables_find_unfilled(role))
		return err_set(err, E_ROLE,
			"'%s': only a running cloud VM fills in variables, or a subnet in node-ip: write the value itself",
			variables_find_unfilled(role));
	return role_check_fresh(role, now, last_serial, err);
}

/* Adds a step with its reason. plan has room for every kind once. */
static void PRINTF(3, 4)
	add_step(struct plan *plan, enum step_kind kind, const char *fmt, ...)
{
	struct step *step = &plan->steps[plan->count++];
	va_list args;

	*step = (struct step){.kind = kind};
	va_start(args, fmt);
	(void)str_show_args(step->reason, sizeof(step->reason), fmt, args);
	va_end(args);
}

static void add_root(
	const struct facts *facts, const struct fact_partition *root, struct plan *plan)
{
	const struct fact_disk *other = storage_other_path(facts, root);

	add_step(plan, STEP_KIND_ROOT, "%s, %s '%s', at /sysroot%s%s", root->path,
		root->type, root->label, other ? "; without the disk's other path " : "",
		other ? other->path : "");
	plan->steps[plan->count - 1].root = root;
}

static size_t broadcom_count(const struct facts *facts)
{
	size_t count = 0;

	for (size_t i = 0; i < facts->nic_count; i++)
		count += fact_nic_is_broadcom(&facts->nics[i]) ? 1 : 0;
	return count;
}

static void add_gates(
	const struct facts *facts, const struct role *role, struct plan *plan)
{
	static const char *const nic_policy[] = {
		[ROLE_NIC_REQUIRE_HEALTHY] = "must be healthy",
		[ROLE_NIC_WARN] = "warn only",
		[ROLE_NIC_IGNORE] = "ignored",
		[ROLE_NIC_BY_MAKE] = "must be healthy",
	};
	size_t broadcom = broadcom_count(facts);
	const char *rule = role->checks.kernel_newer_than, *words = "";
	const char *version = rule ? version_rule(rule, &words) : NULL;

	if (version)
		add_step(plan, STEP_KIND_KERNEL, "%s must be %s %s (role)", facts->kernel,
			words, version);
	else if (broadcom)
		add_step(plan, STEP_KIND_KERNEL,
			"%s must be newer than 4.8: %zu Broadcom NIC(s)", facts->kernel,
			broadcom);
	else
		add_step(plan, STEP_KIND_KERNEL, "%s, no rule: no Broadcom NIC",
			facts->kernel);
	add_step(plan, STEP_KIND_NIC, "%zu NIC(s), %zu Broadcom, %s", facts->nic_count,
		broadcom, nic_policy[role->checks.broadcom]);
	add_step(plan, STEP_KIND_MACHINE, "%llu MiB memory, %u CPU(s), %zu disk(s)",
		(unsigned long long)facts->memory_kib / 1024, facts->cpus,
		storage_count_disks(facts));
}

/* A reboot is for a machine that was prepared just now. One that comes back has a
 * firmware that boots from the network first: rebooting it again would never end. The
 * serial only rises, so a new one reboots once more. */
static bool came_back(const struct facts *facts, const struct role *role)
{
	return role->os.pivot == ROLE_PIVOT_REBOOT && facts->target.prepared &&
	       facts->target.prepared_serial >= role->serial;
}

/* How a machine enters its OS from here, when it is not by a reboot. */
static enum role_pivot pivot_from_here(const struct role *role)
{
	if (role->os.pivot == ROLE_PIVOT_REBOOT)
		return role->os.cmdline ? ROLE_PIVOT_KEXEC : ROLE_PIVOT_SWITCH_ROOT;
	return role_pivot_of(role);
}

static bool has_slots(const struct plan *plan, const struct role *role)
{
	return plan->install.disk && plan->install.disk->slots.format &&
	       !role_root_is_named(&role->os.root);
}

/* os.init has no meaning for kexec. Nor has an os.cmdline that only adds parameters, except on the node OS. */
static bool follows_newer_kernel(
	const struct facts *facts, const struct role *role, const struct plan *plan)
{
	const char *cmdline = role->os.cmdline;
	struct version running, installed;

	return role->os.pivot == ROLE_PIVOT_AUTOMATIC &&
	       strcmp(role->os.init, "/sbin/init") == 0 &&
	       (!cmdline || strcmp(cmdline, "installed") == 0 ||
		       cmdline_names_root(cmdline) || has_slots(plan, role)) &&
	       version_parse(facts->kernel, &running) == 0 &&
	       version_parse(facts->target.newest_kernel, &installed) == 0 &&
	       (version_compare(&installed, &running) > 0 ||
		       facts->target.has_newer_build);
}

static enum role_pivot pivot_now(
	const struct facts *facts, const struct role *role, const struct plan *plan)
{
	/* The trial covers the kernel and initramfs that a boot from the disk will use. */
	if (facts->tries_slot && role->os.pivot != ROLE_PIVOT_SWITCH_ROOT)
		return ROLE_PIVOT_KEXEC;
	if (plan->next.has_parameters)
		return ROLE_PIVOT_KEXEC;
	/* switch_root would keep a kernel that the checks refuse. */
	if (facts->kernel_refused && role_pivot_of(role) == ROLE_PIVOT_SWITCH_ROOT)
		return ROLE_PIVOT_KEXEC;
	if (role->os.pivot == ROLE_PIVOT_REBOOT && !came_back(facts, role))
		return ROLE_PIVOT_REBOOT;
	if (!facts->target.newest_kernel[0])
		return ROLE_PIVOT_SWITCH_ROOT;
	/* After switch_root no module could be loaded; the OS's own kernel has its own. */
	if (!facts->target.has_modules && !role->os.modules.url)
		return ROLE_PIVOT_KEXEC;
	return follows_newer_kernel(facts, role, plan) ? ROLE_PIVOT_KEXEC
						       : pivot_from_here(role);
}

/* Before a reboot too: the machine may come back. */
static bool wants_modules(const struct facts *facts, const struct role *role)
{
	return role->os.modules.url && !facts->target.has_modules &&
	       !facts->kernel_refused && pivot_from_here(role) == ROLE_PIVOT_SWITCH_ROOT;
}

static void add_engine(
	const struct facts *facts, const struct role *role, struct plan *plan)
{
	const struct role_node *node = &role->node;
	const char *cgroup = node->systemd_cgroup ? "systemd" : "cgroupfs";

	if (node->runtime.present)
		add_step(plan, STEP_KIND_RUNTIME,
			"the container runtime and tools that the OS lacks");
	if (node->engine == ROLE_ENGINE_CONTAINERD)
		add_step(plan, STEP_KIND_ENGINE, "containerd%s: %s%s%scgroup driver %s",
			facts->target.has_containerd || node->runtime.containerd.url
				? ""
				: " (not installed yet)",
			node->snapshotter ? "snapshotter " : "",
			node->snapshotter ? node->snapshotter : "",
			node->snapshotter ? ", " : "", cgroup);
	else if (node->engine == ROLE_ENGINE_DOCKER)
		add_step(plan, STEP_KIND_ENGINE, "docker%s: %s%s%scgroup driver %s",
			facts->target.has_docker ? "" : " (not installed yet)",
			node->storage_driver ? "storage driver " : "",
			node->storage_driver ? node->storage_driver : "",
			node->storage_driver ? ", " : "", cgroup);
}

static void add_downloads(const struct role *role, struct plan *plan)
{
	if (role->artifact_count)
		add_step(plan, STEP_KIND_ARTIFACTS, "%zu artifact(s)",
			role->artifact_count);
	if (role->cni.plugin_count)
		add_step(
			plan, STEP_KIND_CNI, "plugins into %s", role->cni.plugins[0].dir);
	else if (role->cni.config_name)
		add_step(plan, STEP_KIND_CNI, "configuration %s", role->cni.config_name);
	if (role->cluster.archive_count)
		add_step(plan, STEP_KIND_IMAGES, "%zu archive(s) of images",
			role->cluster.archive_count);
}

static void add_cluster(const struct role *role, struct plan *plan)
{
	const struct role_cluster *cluster = &role->cluster;
	const char *by = cluster->token_url        ? "bootstrap token"
			 : cluster->credential_url ? "credential"
						   : "injected credential";

	if (cluster->action == ROLE_CLUSTER_JOIN &&
		cluster->role == ROLE_NODE_CONTROL_PLANE)
		add_step(plan, STEP_KIND_CLUSTER,
			"join %.120s as control plane %s, Kubernetes %.30s, by %s",
			cluster->endpoint, role->name, cluster->version, by);
	else if (cluster->action == ROLE_CLUSTER_JOIN)
		add_step(plan, STEP_KIND_CLUSTER, "join %.120s as %s by %s",
			cluster->endpoint, role->name, by);
	else if (cluster->action == ROLE_CLUSTER_BOOTSTRAP)
		add_step(plan, STEP_KIND_CLUSTER,
			"bootstrap %.120s as %s, Kubernetes %.30s, by %s",
			cluster->endpoint, role->name, cluster->version, by);
}

/* After the step cluster, whose credentials give access to the secrets. */
static void add_registries(const struct role_cluster *cluster, struct plan *plan)
{
	if (cluster->action != ROLE_CLUSTER_NONE &&
		(cluster->registry_count || *cluster->secrets.backup_key))
		add_step(plan, STEP_KIND_SECRETS,
			"passwords and keys that the role names");
	if (cluster->registry_count)
		add_step(plan, STEP_KIND_REGISTRIES, "%zu host(s)",
			cluster->registry_count);
}

static void add_os_files(
	const struct facts *facts, const struct role *role, struct plan *plan)
{
	const struct role_node *node = &role->node;

	if (node->kubelet.present)
		add_step(plan, STEP_KIND_KUBELET, "unit and configuration for %s",
			node->kubelet.binary);
	if (node->install_agent)
		add_step(plan, STEP_KIND_AGENT, "the agent itself");
	if (node->install_agent && role->cluster.update.present &&
		role->cluster.action != ROLE_CLUSTER_NONE)
		add_step(plan, STEP_KIND_TIMER, "asks for the role every %u min",
			role->cluster.update.every_minutes);
	if (role->network.present)
		add_step(plan, STEP_KIND_NETWORK, "as the role's 'network' has it (%s)",
			network_names[facts->target.network_manager]);
	else if (node->pin_address && facts->lease.kind[0])
		add_step(plan, STEP_KIND_NETWORK,
			"the OS's own configuration (%s); the %s of this boot ends with it",
			network_names[facts->target.network_manager], facts->lease.kind);
	else if (node->pin_address && facts->lease.known)
		add_step(plan, STEP_KIND_NETWORK,
			"%s stays that of %s where the OS uses DHCP (%s)",
			facts->lease.address, facts->lease.mac,
			network_names[facts->target.network_manager]);
	if (node->file_count)
		add_step(plan, STEP_KIND_FILES, "%zu file(s)", node->file_count);
	if (node->unit_count)
		add_step(plan, STEP_KIND_UNITS, "%zu unit(s)", node->unit_count);
	add_step(plan, STEP_KIND_HOSTNAME, "%s", role->name);
	if (role->cluster.virtual_address.address &&
		role->cluster.action != ROLE_CLUSTER_NONE)
		add_step(plan, STEP_KIND_ADDRESS, "%s, by keepalived",
			role->cluster.virtual_address.address);
	add_step(plan, STEP_KIND_SYSCTL, "%s%zu key(s), %zu module(s) of the role",
		node->engine != ROLE_ENGINE_NONE ? "what pods need, and " : "",
		node->sysctl.count, node->modules_load.count);
	add_step(plan, STEP_KIND_TIME, "time client of the OS, %zu server(s)",
		role->ntp.count);
}

static void add_report(const struct role *role, struct plan *plan)
{
	if (role->report.url)
		add_step(plan, STEP_KIND_REPORT, "to %.180s", role->report.url);
	else
		add_step(plan, STEP_KIND_REPORT,
			"where the command line says, if it does");
}

static void add_pivot(
	const struct facts *facts, const struct role *role, struct plan *plan)
{
	const char *back = came_back(facts, role)
				   ? " (it was rebooted for this role and came back)"
				   : "";

	plan->pivot = pivot_now(facts, role, plan);
	if (plan->pivot == ROLE_PIVOT_SWITCH_ROOT)
		add_step(plan, STEP_KIND_PIVOT,
			"switch_root, init %.90s, kernel %.50s stays%s", role->os.init,
			facts->kernel, back);
	else if (plan->pivot == ROLE_PIVOT_KEXEC)
		add_step(plan, STEP_KIND_PIVOT, "kexec into %s%s%s",
			facts->target.newest_kernel,
			plan_is_on_trial(plan, facts) ? ", on trial"
			: plan->next.has_parameters   ? ", for its kernel parameters"
			: facts->kernel_refused ? ", because the running one is too old"
			: role->os.pivot == ROLE_PIVOT_KEXEC || role->os.cmdline ? ""
			: facts->target.has_modules || role->os.modules.url
				? ", because it is newer than the running one"
				: ", because the OS has no modules for the running one",
			back);
	else
		add_step(plan, STEP_KIND_PIVOT, "reboot");
}

static void add_install(const struct role *role, struct plan *plan)
{
	const struct install_choice *choice = &plan->install;

	if (choice->action == INSTALL_KEEP)
		add_step(plan, STEP_KIND_INSTALL, "%s has generation %u", choice->name,
			choice->generation);
	else
		add_step(plan, STEP_KIND_INSTALL, "generation %u onto %s, %s%s",
			role->os.install.generation, choice->name,
			choice->action == INSTALL_WRITE ? "which is blank"
			: role->os.install.keep_partitions.count
				? "in the place of all but os.install.keepPartitions"
				: "in the place of all that is on it",
			choice->mirror ? PATH(", mirrored to %s", choice->mirror->path)
				       : "");
}

static void add_new_os(
	const struct facts *facts, const struct role *role, struct plan *plan)
{
	add_step(plan, STEP_KIND_GROW, "the last file system fills its partition");
	add_step(plan, STEP_KIND_IDENTITY, "machine ID, host keys, and who may log in");
	if (role->os.install.mirror.present || plan->install.disk->slots.is_mirrored)
		add_step(plan, STEP_KIND_MIRROR, "every usable disk is in the mirror");
	if (strcmp(facts->firmware, "efi") == 0)
		add_step(plan, STEP_KIND_BOOT_ENTRY,
			"the disk, behind the network in the boot order");
}

/* The steps that are known once the installed OS is. */
static void add_os_steps(const struct facts *facts, const struct role *role,
	enum plan_end end, struct plan *plan)
{
	const struct role_cluster *cluster = &role->cluster;

	if (plan->install.disk)
		add_new_os(facts, role, plan);
	if (end == PLAN_END_LIVE && role->os.install.present)
		add_step(plan, STEP_KIND_SSH_KEYS, "who may log in");
	if (role->os.disk_count)
		add_step(plan, STEP_KIND_DISKS, "%zu rule(s) for data disks",
			role->os.disk_count);
	if (cluster->kept_networks[0] || cluster->kept_endpoint[0])
		add_step(plan, STEP_KIND_SETTINGS, "compared with the running cluster");
	if (cluster->leave.present || plan->next.leaves)
		add_step(plan, STEP_KIND_LEAVE, "out of the cluster %s",
			cluster->leave.present ? cluster->leave.ca_cert_hash
					       : "that it began to leave");
	if (plan->next.upgrades)
		add_step(plan, STEP_KIND_VERSION, "a copy of what the upgrade replaces");
	else if (plan->next.action == NEXT_KEEP)
		add_step(plan, STEP_KIND_VERSION, "the version that the machine has: %s",
			plan->next.why.text);
	else if (plan->next.goes_back)
		add_step(plan, STEP_KIND_VERSION,
			"the version that the machine has: rollback to %s",
			plan->next.version);
	if (end == PLAN_END_PIVOT && wants_modules(facts, role))
		add_step(plan, STEP_KIND_MODULES, "modules of %s from %.100s",
			facts->kernel, role->os.modules.url);
	if (role->node.swap == ROLE_SWAP_DISABLED)
		add_step(plan, STEP_KIND_SWAP, "off for good, %zu in use now",
			facts->swap_count);
	add_engine(facts, role, plan);
	add_downloads(role, plan);
	add_os_files(facts, role, plan);
	add_cluster(role, plan);
	add_registries(cluster, plan);
	if (plan->next.upgrades)
		add_step(plan, STEP_KIND_UPGRADE, "to Kubernetes %.30s, on trial",
			cluster->version);
	if (role->serial)
		add_step(plan, STEP_KIND_STATE, "accepted role, serial %llu",
			(unsigned long long)role->serial);
	else
		add_step(plan, STEP_KIND_STATE, "accepted role, without a serial");
	add_step(plan, STEP_KIND_LEFTOVERS,
		"what this role has made, and what an earlier one left");
	if (has_slots(plan, role)) {
		add_step(plan, STEP_KIND_SLOT, "OS image %.16s",
			role->os.install.image.sha256);
		if (plan->next.os == OS_WRITE)
			return; /* the boot continues with a plan for the new slot */
	}
	if (end == PLAN_END_SERVICES)
		add_step(plan, STEP_KIND_SERVICES,
			"the running system is as the files say");
	add_report(role, plan);
	if (end == PLAN_END_PIVOT)
		add_pivot(facts, role, plan);
}

int plan_make(const struct facts *facts, const struct role *role,
	const struct upgrade_next *next, enum plan_end end, struct plan *ret,
	struct err *err)
{
	struct install_choice install = {.action = INSTALL_KEEP};
	const struct fact_partition *root = NULL;

	TRY(role_check_bootstrap(role, err));
	TRY(check_architecture(facts, role, err));
	if (end == PLAN_END_PIVOT && role->os.install.present)
		TRY(install_choose(facts, role, &install, err));
	if (end == PLAN_END_PIVOT && install.action == INSTALL_KEEP)
		TRY(plan_find_os(facts, &role->os, &root, err));
	*ret = (struct plan){.install = install,
		.complete = facts->target.known && install.action == INSTALL_KEEP};
	if (next)
		ret->next = *next;
	/* Before its first boot has ended, only the disk shows that an OS is the node OS. */
	if (!has_slots(ret, role)) {
		ret->next.os = OS_NOTHING;
		ret->next.has_parameters = ret->next.withholds_cmdline = false;
	}
	add_gates(facts, role, ret);
	if (install.disk)
		add_install(role, ret);
	if (root)
		add_root(facts, root, ret);
	if (ret->complete)
		add_os_steps(facts, role, end, ret);
	return 0;
}

void plan_enter(const struct facts *facts, const struct role *role,
	const struct fact_partition *root, struct plan *ret)
{
	const struct fact_disk *disk =
		role_root_is_named(&role->os.root) ? NULL : slots_find_disk(facts, root);
	const bool has_parameters = disk && facts->target.has_parameters;
	bool kexec = (role->os.pivot == ROLE_PIVOT_KEXEC || !facts->target.has_modules ||
			     (has_parameters && slots_allow_kexec(role))) &&
		     facts->target.newest_kernel[0];

	*ret = (struct plan){.complete = facts->target.known, .as_is = true};
	/* The role is stored before its parameters are tried, so only those in the boot entry are known to work. */
	ret->next.withholds_cmdline =
		disk && slots_allow_kexec(role) &&
		(has_parameters || disk->slots.phase != SLOT_UNUSED);
	add_root(facts, root, ret);
	if (!ret->complete)
		return;
	ret->pivot = kexec ? ROLE_PIVOT_KEXEC : ROLE_PIVOT_SWITCH_ROOT;
	add_step(ret, STEP_KIND_PIVOT, "the installed OS as it is, by %s, kernel %s",
		kexec ? "kexec" : "switch_root",
		kexec ? facts->target.newest_kernel : facts->kernel);
}

int plan_render(const struct plan *plan, struct buf *ret)
{
	for (size_t i = 0; i < plan->count; i++)
		buf_printf(ret, "%-10s %s\n", step_kind_name(plan->steps[i].kind),
			plan->steps[i].reason);
	if (!plan->complete)
		buf_add_str(
			ret, "...        the rest is decided when the root is mounted\n");
	return ret->failed ? -ENOMEM : 0;
}
