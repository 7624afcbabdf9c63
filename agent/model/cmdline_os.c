/* SPDX-License-Identifier: MIT */
/* What the installed OS sees of the command line; cmdline.h has the rule. */
#include <errno.h>
#include <string.h>

#include "model/cmdline.h"

/* Parameters that the kernel has obeyed already, so that hiding mitigations=off would only hide
 * the truth. What programs of the OS do with them is no danger: udev names NICs as net.ifnames
 * says, kdump looks for crashkernel=, systemd talks less with quiet. The kernel's other
 * parameters are missing because such programs obey them too: kernel-install copies root= into
 * the boot loader's entries, systemd logs all with debug and configures networks by ip=,
 * libselinux reads enforcing=, and libkmod module_blacklist= and the options of each module.
 * BOOTIF and promenade.start are for our own checks. */
static const char *const shown[] = {"BOOTIF", "acpi", "acpi_osi", "amd_iommu",
	"amd_pstate", "biosdevname", "cgroup_disable", "cgroup_enable", "cgroup_no_v1",
	"clocksource", "console", "consoleblank", "crashkernel", "default_hugepagesz",
	"earlycon", "earlyprintk", "hugepages", "hugepagesz", "idle", "ignore_loglevel",
	"intel_idle.max_cstate", "intel_iommu", "intel_pstate", "iommu",
	"iommu.passthrough", "iommu.strict", "irqaffinity", "isolcpus", "kaslr", "l1tf",
	"log_buf_len", "loglevel", "maxcpus", "mds", "mem", "mitigations", "net.ifnames",
	"net.naming_scheme", "nmi_watchdog", "no_timer_check", "noapic", "nohz",
	"nohz_full", "nokaslr", "nolapic", "nomodeset", "nopti", "nosmt", "nosoftlockup",
	"nowatchdog", "nr_cpus", "numa", "numa_balancing", "panic", "pci", "pcie_aspm",
	"pcie_ports", "printk.devkmsg", "processor.max_cstate", "promenade.start", "psi",
	"pti", "quiet", "rcu_nocb_poll", "rcu_nocbs", "ro", "rw", "skew_tick",
	"spec_store_bypass_disable", "spectre_v2", "split_lock_detect", "swapaccount",
	"transparent_hugepage", "tsc", "tsx", "tsx_async_abort", "vga"};

/* Addressed to the agent and to the boot loader, so that nobody misses them in the OS. */
static const char *const for_boot[] = {"--", "BOOT_IMAGE", "bond", "bootdev", "bridge",
	"dns", "gateway", "hostname", "hw_addr", "ifname", "initrd", "ip", "ip6", "ipam",
	"ksdevice", "mtu", "nameserver", "netdev", "netmask", "rd.route", "vlan",
	"vlan_id", "vmlinuz"};

/* Every reader of the file splits a word of these alike: no quote, escape or white space. */
#define PLAIN "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_-.,:;/=@+"

static bool is_listed(const char *name, const char *const *names, size_t count)
{
	for (size_t i = 0; i < count; i++)
		if (cmdline_is_name(name, names[i]))
			return true;
	return false;
}

static bool is_plain(const char *text)
{
	return text[strspn(text, PLAIN)] == '\0';
}

int cmdline_for_os(const struct cmdline *cmdline, const struct strlist *more,
	struct buf *ret, struct strlist *ret_left_out)
{
	for (size_t i = 0; i < cmdline->count; i++) {
		const struct cmdline_word *word = &cmdline->words[i];
		const char *name = word->name, *value = word->value;

		if ((is_listed(name, shown, ARRAY_LEN(shown)) ||
			    is_listed(name, (const char *const *)more->items,
				    more->count)) &&
			is_plain(name) && (!value || is_plain(value)))
			buf_printf(ret, "%s%s%s%s", ret->len ? " " : "", name,
				value ? "=" : "", value ? value : "");
		else if (!is_listed(name, for_boot, ARRAY_LEN(for_boot)) &&
			 !str_has_prefix(name, "promenade.") &&
			 !strlist_has(ret_left_out, name))
			strlist_add(ret_left_out, name);
	}
	return ret->failed || ret_left_out->failed ? -ENOMEM : 0;
}
