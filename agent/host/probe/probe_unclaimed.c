/* SPDX-License-Identifier: MIT */
/* Controllers whose disks or links will never appear: PCI functions that have no driver and
 * for which the running kernel has no module. A controller whose driver failed or is not
 * loaded yet is none of them. */
#include <stdio.h>
#include <stdlib.h>

#include "base/fs.h"
#include "host/module/module.h"
#include "host/probe/probe.h"
#include "host/sysfs.h"

#define DEVICES "sys/bus/pci/devices"

/* The kind by PCI base class and sub class (linux/pci_ids.h), NULL for all others. */
static const char *kind_of(unsigned int base, unsigned int sub)
{
	if (base == 0x01 || (base == 0x0c && sub == 0x04)) /* and Fibre Channel */
		return "storage";
	return base == 0x02 ? "network" : NULL;
}

/* True when the function at ret->bdf is an unclaimed controller; fills the rest of ret. */
static bool is_unclaimed(struct env *env, struct fact_unclaimed *ret)
{
	unsigned int vendor, device, base, sub;
	char modalias[256];
	const char *kind;

	if (!sysfs_read(
		    env, modalias, sizeof(modalias), DEVICES "/%s/modalias", ret->bdf) ||
		sscanf(modalias, "pci:v%8xd%8xsv%*8xsd%*8xbc%2xsc%2x", &vendor, &device,
			&base, &sub) != 4)
		return false;
	kind = kind_of(base, sub);
	if (!kind || fs_exists(env->run_fd, PATH(DEVICES "/%s/driver", ret->bdf)) ||
		module_drives(env, modalias))
		return false;
	ret->vendor = (uint16_t)vendor;
	ret->device = (uint16_t)device;
	return str_copy(ret->kind, sizeof(ret->kind), kind);
}

int probe_unclaimed(struct env *env, struct facts *facts, struct err *err)
{
	struct strlist names CLEANUP(strlist_done) = STRLIST_INIT;

	free(facts->unclaimed);
	facts->unclaimed = NULL;
	facts->unclaimed_count = 0;
	if (fs_list(env->run_fd, DEVICES, &names) < 0)
		return 0;
	for (size_t i = 0; i < names.count; i++) {
		struct fact_unclaimed one = {.kind = ""};

		if (!str_copy(one.bdf, sizeof(one.bdf), names.items[i]) ||
			!is_unclaimed(env, &one))
			continue;
		TRY(OOM_IF(array_append(&facts->unclaimed, &facts->unclaimed_count, &one,
				   sizeof(one)) < 0,
			err));
	}
	return 0;
}
