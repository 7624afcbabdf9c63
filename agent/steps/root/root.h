/* SPDX-License-Identifier: MIT */
/*
 * The installed OS's file systems: find, check, mount, make writable, hand over. A clean
 * disk gets no sector written by any of this as long as nobody asks for
 * root_make_writable() (the block device's own counter says so, tests/unit/test_root.c).
 */
#ifndef PROMENADE_STEPS_ROOT_ROOT_H
#define PROMENADE_STEPS_ROOT_ROOT_H

#include <stdbool.h>
#include <stdint.h>

#include "base/compiler.h"
#include "base/err.h"
#include "base/str.h"
#include "host/env.h"
#include "host/policy.h"
#include "model/facts.h"
#include "record/history.h"
#include "role/role.h"

/* Where the target is mounted when env->target_path is empty. */
#define ROOT_TARGET_DEFAULT "/sysroot"

/* Where to look for the OS that an earlier boot has prepared. All borrowed. */
struct root_search {
	const struct facts *facts;
	const struct policy *policy; /* its keys verify a kept role's signature */
	/* The root that a server's role names: nothing else is mounted, and its record
	 * counts without a proof. NULL: all disks are looked at. */
	const struct fact_partition *named;
	/* behind_is_there(): one more OS that was prepared, and that nothing can prove. */
	bool has_hidden;
	/* The disk of that root, where the role has os.install. */
	const struct fact_disk *installed;
};

/* What root_find_prepared() found. */
struct root_prepared {
	char device
		[FACT_PATH_SIZE]; /* of the OS, /dev/vda1; "": none, or nobody can say which */
	bool is_behind; /* only the OS's own initramfs opens it (steps/behind.h): no role is
			    known */
	bool found;     /* the OS was prepared for this machine; else all is empty: */
	struct buf role;      /* bytes of /etc/promenade/role.yaml */
	struct buf signature; /* of the role */
	bool is_signed;       /* by a key of the policy */
	uint64_t serial;      /* last accepted; 0 when not recorded */
	struct history_mark mark;
	bool needs_more_disks; /* its fstab names file systems that facts do not have */
};

/* Looks on the ext4, xfs and btrfs partitions of facts for the OS that this machine runs
 * from, and what an earlier boot has kept there. Mounts each read-only without journal
 * replay, so that nothing is written, and unmounts it. A file system counts only if nobody
 * but root can have written to its folders. Where several hold an OS, it takes the one whose
 * role this machine's TPM or a signature proves, else none, with a warning. Succeeds with
 * found false when there is none. ret: caller root_prepared_done()s. Blocks on the disks,
 * and with several OSes on the TPM (proof_is_by_tpm()). Errors: errno. */
int root_find_prepared(struct env *env, const struct root_search *ask,
	struct root_prepared *ret, struct err *err) MUST_USE;

/* Frees the role; takes a zeroed one. */
void root_prepared_done(struct root_prepared *prepared);

/* Succeeds when the installed OS will see all paths where they are written now. Else it mounts
 * something over one of them that is not mounted here, so that the file would lie beneath, and
 * be lost. Also for a target that somebody else has mounted. Errors: E_ROOT, naming path, mount,
 * who asks for it, and what to do; errno. */
int root_check_visible(const struct env *env, const struct facts *facts,
	const struct strlist *paths, struct err *err) MUST_USE;

/* Succeeds when no OS in a closed container (LUKS) may be the true root in the place of device, which os
 * names. Without os, or where device has a kept role, only one counts that this machine has started before;
 * none where the TPM proves that role. Nothing may be mounted, and nothing is afterwards. Blocks on the disks
 * and the TPM. Errors: E_ROOT, ENOMEM. */
int root_check_rival(struct env *env, const struct facts *facts, const struct role_os *os,
	const char *device, struct err *err) MUST_USE;

/* For the error of a kexec, which is in err: where the OS has a /boot of its own that is not mounted,
 * says that instead, and why. Returns the code. */
int root_blame_boot(struct env *env, const struct facts *facts, struct err *err);

/* Makes only the file system writable that a file of the target is on, or will be on. Errors:
 * errno. */
int root_open_place(struct env *env, const char *path, struct err *err) MUST_USE;

/* After root_make_writable(): the file systems that paths are on become writable too where fstab
 * lists them as ro, because the role asks for files there. The OS mounts them read-only again.
 * Errors: as there. */
int root_open_places(
	struct env *env, const struct strlist *paths, struct err *err) MUST_USE;

/* Remounts the target's file systems read-write, those apart that its fstab lists as ro;
 * sets env->target_writable. Outside the initramfs the running OS decides what is
 * writable and nothing is remounted. Errors: errno, naming the file system. Blocks on the
 * disk. */
int root_make_writable(struct env *env, struct err *err) MUST_USE;

/* Succeeds when files can be made in the target's /etc, which is mounted read-write. Errors:
 * E_UNSUPPORTED where it is in a read-only snapshot (openSUSE MicroOS). */
int root_check_writable(const struct env *env, struct err *err) MUST_USE;

/* Leaves the target as an OS expects it from an initramfs: only its root and /usr stay
 * mounted (systemd checks and mounts the others itself and never makes them writable
 * otherwise), and these two are read-only where the fstab lists them (systemd-remount-fs
 * makes them writable; one that fstab does not list would stay read-only for good and is
 * left writable). No file of the target may be open for writing, the journal included.
 * Clears env->target_writable. Errors: errno, naming the file system; EBUSY. Blocks. */
int root_make_read_only(struct env *env, struct err *err) MUST_USE;

/* Unmounts all of the target, its root too, and closes env->target_fd: before kexec and
 * reboot, where nobody else would do it. Errors: errno. Blocks. */
int root_unmount(struct env *env, struct err *err) MUST_USE;

#endif
