/* SPDX-License-Identifier: MIT */
/* Cloud images often have a kernel without the drivers of physical servers, and enterprise kernels drop the IDs of
 * older controllers. Such a kernel would wait forever for its root. */
#include <fnmatch.h>
#include <stdio.h>
#include <string.h>

#include "base/fs.h"
#include "base/log.h"
#include "host/probe/block_id.h"
#include "host/sysfs.h"
#include "model/storage.h"
#include "steps/root/kexec.h"

#define INDEX_BYTES_MAX (16U << 20)
#define DRIVER_SIZE 64

struct kernel {
	const struct env *env;
	char release[128];
	struct buf aliases, builtin;
};

static void kernel_done(struct kernel *kernel)
{
	buf_done(&kernel->aliases);
	buf_done(&kernel->builtin);
}

/* Returns false if the kernel's file name has no release with a module index. */
static bool read_index(const char *path, struct kernel *ret)
{
	struct strlist releases CLEANUP(strlist_done) = STRLIST_INIT;
	const int fd = ret->env->target_fd;

	IGNORE_RESULT(fs_list(fd, "lib/modules", &releases));
	for (size_t i = 0; i < releases.count; i++)
		if (strstr(path, releases.items[i]) &&
			strlen(releases.items[i]) > strlen(ret->release))
			(void)str_copy(
				ret->release, sizeof(ret->release), releases.items[i]);
	if (fs_read(fd, PATH("lib/modules/%s/modules.alias", ret->release),
		    INDEX_BYTES_MAX, &ret->aliases, NULL) < 0 ||
		fs_read(fd, PATH("lib/modules/%s/modules.builtin", ret->release),
			INDEX_BYTES_MAX, &ret->builtin, NULL) < 0 ||
		!ret->builtin.len)
		return false;
	str_replace_char(ret->builtin.bytes, '-', '_');
	return true;
}

static bool has_alias(const struct kernel *kernel, const char *modalias)
{
	char pattern[128];

	for (const char *line = buf_text(&kernel->aliases); *line;
		line = str_next_line(line)) {
		if (!str_has_prefix(line, "alias pci:"))
			continue;
		line += strlen("alias ");
		str_copy_bytes(pattern, sizeof(pattern), line, strcspn(line, " \n"));
		if (fnmatch(pattern, modalias, 0) == 0)
			return true;
	}
	return false;
}

/* True if a module drives this PCI device now, and the kernel has no driver for it. Bridges do not need one. */
static bool lacks_driver(
	const struct kernel *kernel, const char *device, char ret[DRIVER_SIZE])
{
	char modalias[128], module[256];

	return sysfs_read(kernel->env, modalias, sizeof(modalias), "sys/%s/modalias",
		       device) &&
	       str_has_prefix(modalias, "pci:") && !strstr(modalias, "bc06sc04") &&
	       fs_read_link(kernel->env->run_fd, PATH("sys/%s/driver/module", device),
		       module, sizeof(module)) == 0 &&
	       !strstr(kernel->builtin.bytes, PATH("/%s.ko", str_base_name(module))) &&
	       !has_alias(kernel, modalias) &&
	       str_copy(ret, DRIVER_SIZE, str_base_name(module));
}

/* A root on a volume needs at least one of the volume's disks. */
static bool lacks_root(const struct kernel *kernel, const struct step_context *context,
	char ret[DRIVER_SIZE])
{
	const struct facts *facts = context->facts;
	const struct fact_disk *root = NULL;
	bool lacks = false;
	char device[1024];

	for (size_t i = 0; i < context->plan->count; i++)
		if (context->plan->steps[i].root)
			root = storage_disk_of(facts, context->plan->steps[i].root);
	for (size_t d = 0; root && d < facts->disk_count; d++) {
		if (facts->disks[d].id[0] ||
			!plan_belongs_to(facts, &facts->disks[d], root) ||
			!block_find_device(kernel->env,
				str_base_name(facts->disks[d].path), device,
				sizeof(device)))
			continue;
		for (lacks = false; !lacks && fs_go_up(device);)
			lacks = lacks_driver(kernel, device, ret);
		if (!lacks)
			break;
	}
	return lacks;
}

/* *ret_has_other: the OS may reach its network through another connected NIC. */
static bool lacks_boot_nic(const struct kernel *kernel, const struct facts *facts,
	char ret[DRIVER_SIZE], bool *ret_has_other)
{
	char other[DRIVER_SIZE];
	bool lacks = false;

	for (size_t i = 0; i < facts->nic_count; i++) {
		const struct fact_nic *nic = &facts->nics[i];
		const struct str_path device = str_path("bus/pci/devices/%s", nic->bdf);

		if (nic->mac[0] && strcmp(nic->mac, facts_boot_mac(facts)) == 0)
			lacks = lacks_driver(kernel, device.text, ret);
		else if (nic->carrier == 1)
			*ret_has_other |= !lacks_driver(kernel, device.text, other);
	}
	return lacks;
}

int kexec_check_drivers(const struct step_context *context, const struct kexec_plan *plan,
	struct err *err)
{
	struct kernel kernel CLEANUP(kernel_done) = {.env = context->env};
	char driver[DRIVER_SIZE], finding[320];
	bool is_root, has_other = false;

	if (!read_index(plan->kernel, &kernel))
		return 0;
	is_root = lacks_root(&kernel, context, driver);
	if (!is_root && !lacks_boot_nic(&kernel, context->facts, driver, &has_other))
		return 0;
	(void)snprintf(finding, sizeof(finding),
		"the OS's kernel %s has no driver for %s, which needs %s", kernel.release,
		is_root ? "the root disk's controller" : "the boot NIC", driver);
	if (!has_other && context->role->os.pivot != ROLE_PIVOT_KEXEC)
		return err_set(err, E_KERNEL,
			"%s; install the distribution's full kernel in the OS image (images.md#drivers), or keep the netboot kernel with os.modules and 'pivot: switch-root'",
			finding);
	log_event(LOG_LEVEL_WARN, "pivot", "warn", "%s", finding);
	return 0;
}
