/* SPDX-License-Identifier: MIT */
#include "member/kubelet/prerequisites.h"

#include <stdlib.h>
#include <string.h>

#include "base/fs.h"
#include "host/probe/probe.h"
#include "kube/assets/params.h"
#include "steps/containers/engine_parts.h"
#include "steps/edit/unit_file.h"

#define HIERARCHY "systemd.unified_cgroup_hierarchy="
/* From this minor on, kubelet's failCgroupV1 defaults to true. */
#define CGROUP_V2_MINOR 35U

/* Some units are enabled by default, and filter nothing unless their configuration says so. */
static const struct {
	const char *unit, *config, *sign;
} firewalls[] = {
	{"firewalld.service", NULL, NULL},
	{"ufw.service", "/etc/ufw/ufw.conf", "ENABLED=yes"},
	{"nftables.service", "/etc/nftables.conf", "policy drop"},
	{"nftables.service", "/etc/nftables.conf", "include \""},
	{"nftables.service", "/etc/sysconfig/nftables.conf", "policy drop"},
	{"nftables.service", "/etc/sysconfig/nftables.conf", "include \""},
	{"iptables.service", "/etc/sysconfig/iptables", "-j REJECT"},
	{"netfilter-persistent.service", "/etc/iptables/rules.v4", "-j REJECT"},
	{"netfilter-persistent.service", "/etc/iptables/rules.v4", "INPUT DROP"},
};

/* The last major release of each distribution that boots with cgroup v1. */
static const struct {
	const char *id;
	unsigned long version;
} cgroup_v1_systems[] = {{"rhel", 8}, {"centos", 8}, {"rocky", 8}, {"almalinux", 8},
	{"ol", 8}, {"ubuntu", 20}, {"debian", 10}, {"amzn", 2}};

/* True if the text is in the file, outside a comment. */
static bool file_has(int fd, const char *path, const char *text)
{
	struct buf file CLEANUP(buf_done) = BUF_INIT;

	IGNORE_RESULT(fs_read(fd, path, FS_TEXT_MAX, &file, NULL));
	for (const char *line = buf_text(&file); *line; line = str_next_line(line))
		if (memmem(line, strcspn(line, "#\n"), text, strlen(text)))
			return true;
	return false;
}

static bool has_flag(const struct role *role, const char *name)
{
	for (size_t i = 0; i < role->node.kubelet.extra_args.count; i++)
		if (strcmp(role->node.kubelet.extra_args.items[i].key, name) == 0)
			return true;
	return false;
}

/* An operator who lists the unit in the role has decided about it. */
static bool names_unit(const struct role *role, const char *unit)
{
	for (size_t i = 0; i < role->node.unit_count; i++)
		if (strcmp(role->node.units[i].name, unit) == 0)
			return true;
	return false;
}

static bool has_unit(const struct step_context *context, const char *unit)
{
	char path[UNIT_PATH_MAX];

	return names_unit(context->role, unit) || unit_find(context->env, unit, path);
}

static void check_runtime(const struct step_context *context, struct strlist *ret)
{
	const struct role *role = context->role;
	unsigned int version[3];

	if (role->node.engine == ROLE_ENGINE_DOCKER &&
		!runtime_has_program(context, "cri-dockerd") &&
		!has_flag(role, "container-runtime-endpoint"))
		strlist_add(ret,
			"the OS has no cri-dockerd, without which kubelet cannot start with Docker: install it, or set 'engine: {name: containerd}' to use the containerd that came with Docker");
	else if (role->node.engine == ROLE_ENGINE_DOCKER &&
		 !has_flag(role, "container-runtime-endpoint") &&
		 !has_unit(context, "cri-docker.socket") &&
		 !has_unit(context, "cri-docker.service"))
		strlist_add(ret,
			"no unit starts cri-dockerd, so kubelet has no CRI endpoint: install its cri-docker.socket and cri-docker.service");
	if (!role->cluster.archive_count)
		return;
	if (runtime_brings_containerd(context, version))
		return;
	if (!runtime_has_program(context, "ctr"))
		strlist_add(ret,
			"the OS has no ctr, so the image archives cannot be imported: install it with containerd (on SUSE, the package containerd-ctr)");
	/* The label is set after the import, which earlier versions miss (containerd issue 9328). */
	if (engine_package_version(context->env,
		    (const char *[]){"containerd", "containerd.io", NULL}, version) &&
		version[0] == 1 &&
		(version[1] < 6 || (version[1] == 6 && version[2] < 25) ||
			(version[1] == 7 && version[2] < 10)))
		strlist_printf(ret,
			"containerd 1.%u.%u ignores image pins, so kubelet may delete the imported images when the disk fills up, until the next boot: install containerd 1.7.10 or later",
			version[1], version[2]);
}

static void check_firewalls(const struct step_context *context, struct strlist *ret)
{
	const int fd = context->env->target_fd;

	for (size_t i = 0; i < ARRAY_LEN(firewalls); i++) {
		const char *unit = firewalls[i].unit;

		if (names_unit(context->role, unit) ||
			(firewalls[i].config &&
				!file_has(fd, firewalls[i].config, firewalls[i].sign)) ||
			!probe_unit_enabled(fd, unit))
			continue;
		strlist_printf(ret,
			"the host firewall may block TCP 6443, 2379, 2380 and 10250, UDP 8472, and pod traffic: add {name: %s, mask: true} to node.units; or open those ports and list the unit there with 'enable: true'",
			unit);
		return;
	}
}

static bool boots_with(const struct step_context *context, const char *parameter)
{
	if (context->role->os.cmdline && strstr(context->role->os.cmdline, parameter))
		return true;
	if (context->env->initramfs && context->plan->pivot == ROLE_PIVOT_SWITCH_ROOT)
		return false; /* no boot loader entry is used */
	return file_has(context->env->target_fd, "/etc/default/grub", parameter) ||
	       file_has(context->env->target_fd, "/etc/kernel/cmdline", parameter);
}

static bool uses_cgroup_v1(const struct step_context *context)
{
	const struct fact_target *os = &context->facts->target;

	if (!context->env->initramfs && probe_is_own_kernel(context->env))
		return fs_exists(context->env->run_fd, "sys/fs/cgroup/memory/tasks");
	if (boots_with(context, HIERARCHY "0") || boots_with(context, HIERARCHY "false"))
		return true;
	for (size_t i = 0; i < ARRAY_LEN(cgroup_v1_systems); i++)
		if (strcmp(os->os_id, cgroup_v1_systems[i].id) == 0 &&
			os->os_version[0] &&
			strtoul(os->os_version, NULL, 10) <= cgroup_v1_systems[i].version)
			return !boots_with(context, HIERARCHY);
	return false;
}

/* The OS usually gets the same DHCP answer as this boot. A role with 'network' does not depend on that. */
static bool lacks_name_server(const struct step_context *context)
{
	const int fd = context->env->target_fd;

	if (!context->role->cluster.addons.core_dns || context->role->network.present ||
		has_flag(context->role, "resolv-conf"))
		return false;
	return context->env->initramfs && context->facts->lease.known &&
	       !context->facts->lease.dns.count &&
	       !file_has(fd, "/etc/resolv.conf", "nameserver") &&
	       !file_has(fd, "/etc/systemd/resolved.conf", "DNS=");
}

void prerequisites_check(const struct step_context *context, struct strlist *ret)
{
	const struct role *role = context->role;

	check_runtime(context, ret);
	if (role->cluster.action == ROLE_CLUSTER_NONE && !role->cluster.version)
		return;
	check_firewalls(context, ret);
	if (params_kubelet_minor(role) >= CGROUP_V2_MINOR &&
		!has_flag(role, "fail-cgroupv1") && uses_cgroup_v1(context))
		strlist_add(ret,
			"the OS uses cgroup v1, on which kubelet 1.35 and later does not start: boot it with the kernel parameter " HIERARCHY
			"1 (in os.cmdline if it keeps the netboot kernel), or use a newer OS");
	if (!runtime_has_program(context, "iptables") &&
		!runtime_has_program(context, "nft"))
		strlist_add(ret,
			"the OS has neither iptables nor nft, which the CNI plugin portmap needs: install iptables");
	if (lacks_name_server(context))
		strlist_add(ret,
			"this boot was given no name server, and CoreDNS crashes on a node that has none: set serve.dhcp.dns, or have your DHCP server send one");
}
