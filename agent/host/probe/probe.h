/* SPDX-License-Identifier: MIT */
/*
 * Reads the machine and the installed OS into struct facts. Reads only. Everything is
 * taken relative to env->run_fd and env->target_fd, so that a folder copied from a
 * machine is a test fixture. What cannot be read is left absent: a fact that is missing
 * is a check's business, not a reason to stop.
 */
#ifndef PROMENADE_HOST_PROBE_PROBE_H
#define PROMENADE_HOST_PROBE_PROBE_H

#include "base/compiler.h"
#include "base/err.h"
#include "base/str.h"
#include "host/env.h"
#include "model/facts.h"

/* Fills ret from /proc, /sys and the disks: kernel, DMI, memory, CPUs, cgroup2, overlay,
 * clock, NICs, swaps, disks. ret is zeroed or from an earlier call; target, lease and
 * clock_synced in it are kept. Blocks on disk reads. Errors: errno of the kernel release
 * or of sys/block, ENOMEM; ret then owns what it had (facts_done()). */
int probe_machine(struct env *env, struct facts *ret, struct err *err) MUST_USE;

/* As probe_machine(), but the disks in ret stay as they are: for a caller who knows that
 * none has changed since. Does not read from disks. */
int probe_but_disks(struct env *env, struct facts *ret, struct err *err) MUST_USE;

/* Fills facts->target from env->target_fd and, where the running kernel's module tree is
 * there, facts->overlay too. Errors: E_ROOT when no target is open or it holds no
 * operating system (no os-release), E_UNSUPPORTED when it holds one that cannot be
 * entered from here, ENOMEM. */
int probe_target(struct env *env, struct facts *facts, struct err *err) MUST_USE;

/* Says what is on a root that has no os-release, and what to do. Errors: E_UNSUPPORTED when it
 * is an OS, else E_ROOT; one of them always. */
int probe_refuse_layout(int fd, struct err *err) MUST_USE;

/* Replaces facts->nics by the physical ones that are there now, those first that have a
 * netdev, then PCI network functions that no driver made a netdev for (name ""). Used by
 * probe_machine() and by checks that look again. Errors: ENOMEM. */
int probe_nics(struct env *env, struct facts *facts, struct err *err) MUST_USE;

/* Replaces facts->unclaimed by the storage and network controllers on PCI that have no
 * driver and for which the running kernel has no module. Used by probe_machine(). Errors:
 * ENOMEM. */
int probe_unclaimed(struct env *env, struct facts *facts, struct err *err) MUST_USE;

#define PROBE_CONTROLLER_SIZE 96

/* True while the kernel is still initializing an NVMe or SCSI controller. ret describes it. */
bool probe_starting_controller(
	const struct env *env, char ret[PROBE_CONTROLLER_SIZE]) MUST_USE;

/* True if the kernel has given up on a storage controller. ret describes it. The storage drivers must be loaded. */
bool probe_failed_controller(
	const struct env *env, char ret[PROBE_CONTROLLER_SIZE]) MUST_USE;

/* Replaces facts->swaps by what proc/swaps lists now. Errors: errno of reading (ENOENT is
 * a kernel without swap and success), ENOMEM. */
int probe_swaps(struct env *env, struct facts *facts, struct err *err) MUST_USE;

/* What cloud-init of the running system knows of this instance; all "" without it. */
void probe_instance(struct env *env, struct fact_instance *ret);

/* Looks for the kernel module name ("overlay") in lib/modules/release beneath rootfd: 1
 * when built in or there, 0 when that tree has none, -1 when there is no such tree. */
int probe_module(int rootfd, const char *release, const char *name) MUST_USE;

/* True when nobody but root can have written path. Links are followed: those in folders that
 * only root may write to are root's. */
bool probe_is_by_root(int fd, const char *path) MUST_USE;

/* The highest serial of a role that the OS at target_fd has accepted; 0 when it has none,
 * others than root can have written it, or no role can have it. */
uint64_t probe_serial(int target_fd) MUST_USE;

/* True when the running kernel is the one that the target will run on, so that its swaps
 * are the node's and a test mount says something about the node: in the initramfs, and on
 * "/". With --root DIR it is the operator's own machine. */
bool probe_is_own_kernel(const struct env *env) MUST_USE;

/* True when systemd of the target starts a unit by itself: it is wanted or required by
 * something, or the OS has never run and enables it by a preset; and it is not masked. */
bool probe_unit_enabled(int target_fd, const char *unit) MUST_USE;

/* True when the unit is a link to /dev/null in /etc/systemd/system of the target. */
bool probe_unit_masked(int target_fd, const char *unit) MUST_USE;

/* True when cloud-init of the target will write the network configuration, because it has
 * not run yet. */
bool probe_cloud_init_waits(int target_fd) MUST_USE;

#define PROBE_NETWORK_MANAGERS 5

/* The programs that configure Ethernet links of the target, the one that has the first say
 * first, then NONE. Which links are whose, their own files say. Where the boot link's MAC is
 * known, NetworkManager is left out if it is told to leave that link alone. */
void probe_network_managers(const struct env *env, const struct facts *facts,
	enum fact_network_manager ret[PROBE_NETWORK_MANAGERS]);

/* True when the OS has the record of this step for the disk with this GUID. */
bool probe_is_recorded(int target_fd, const char *step, const char *guid) MUST_USE;

/* Appends the scalar at a dotted path of cloud-init's instance data, or nothing if there is none. */
void probe_instance_value(const struct env *env, const char *path, struct buf *ret);

#endif
