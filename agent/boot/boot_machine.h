/* SPDX-License-Identifier: MIT */
/* The machine itself: the drivers of its devices, its disks, and the OS on them that an
 * earlier boot has prepared. */
#ifndef PROMENADE_BOOT_BOOT_MACHINE_H
#define PROMENADE_BOOT_BOOT_MACHINE_H

#include <stdbool.h>

#include "base/compiler.h"
#include "base/err.h"
#include "host/env.h"
#include "host/module/module.h"
#include "model/facts.h"
#include "steps/root/root.h"

struct boot_machine {
	struct env *env;
	struct module_loader *modules;
	const struct policy *policy;
	struct facts facts;
	bool disks_known; /* facts has them as they are, but for what uevents say */
	struct root_prepared prepared;
	bool searched; /* for it, on all disks of facts */
};

/* Loads modules for what is there and keeps listening for what comes; mass storage other
 * than NVMe and virtio waits for boot_load_storage(). Failures of single modules are said
 * and passed over. Errors: errno of the loader. */
int boot_load_modules(struct boot_machine *machine, struct err *err) MUST_USE;

/* Loads the drivers of all other mass storage, now and from now on, and looks at the
 * machine again when there was any. Errors: those of the loader and of probe_machine().
 */
int boot_load_storage(struct boot_machine *machine, struct err *err) MUST_USE;

/* How long local disks have to appear before a missing one is looked for on a SAN, an SD card or USB. */
#define BOOT_LOCAL_DISKS_MS 15000U

/* Loads a group of deferred drivers. Returns true if this call found a device for one of them. */
bool boot_load_deferred(struct boot_machine *machine, enum module_group group);

/* Loads the deferred drivers, unless a local controller is still starting. Other machines may be using the volumes of a SAN,
 * so those stay invisible unless the role names one by a unique ID. */
void boot_widen_search(struct boot_machine *machine, bool with_san);

/* Loads modules for devices that appeared meanwhile. Does not block. */
void boot_load_arrived(struct boot_machine *machine);

/* Looks at the machine: at its disks only when they were not looked at in this attempt or
 * the kernel has announced one since. Errors: those of probe_machine(). */
int boot_look(struct boot_machine *machine, struct err *err) MUST_USE;

/* Looks for what an earlier boot has kept on the root that a server's role names, and
 * mounts nothing else. Without it there, or while that disk is not there yet,
 * machine->prepared stays as it is. Errors: those of root_find_prepared(). */
int boot_find_named(struct boot_machine *machine, const struct role_os *named,
	struct err *err) MUST_USE;

/* Looks for the installed OS on all disks, with all their drivers, unless a prepared one is
 * known or these disks were searched before. Anybody may own one of them, so this is for a
 * machine that gets no role, or fails with it. Errors: those of boot_load_storage() and
 * root_find_prepared(). */
int boot_search(struct boot_machine *machine, struct err *err) MUST_USE;

/* What the machine does in the end when it gets no role, for a wait: "starts ...". */
const char *boot_last_resort(const struct boot_machine *machine) MUST_USE;

/* True for a machine whose disks were searched in vain: only a server can help it. */
bool boot_is_new(const struct boot_machine *machine) MUST_USE;

/* True when a prepared OS is on a disk that the kernel has announced since the disks were
 * searched in vain. Blocks on the disks. */
bool boot_finds_late_disk(struct boot_machine *machine);

/* Frees; takes a zeroed one. */
void boot_machine_done(struct boot_machine *machine);

#endif
