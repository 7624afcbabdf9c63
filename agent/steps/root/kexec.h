/* SPDX-License-Identifier: MIT */
/* The kernel of the installed OS, for os.pivot kexec. */
#ifndef PROMENADE_STEPS_ROOT_KEXEC_H
#define PROMENADE_STEPS_ROOT_KEXEC_H

#include "base/compiler.h"
#include "base/err.h"
#include "formats/boot_menu.h"
#include "model/cmdline.h"
#include "record/record.h"
#include "steps/step.h"

#define KEXEC_NOTE_EDIT "sed -i \"/^kexec/d;s/^firmware/avoid/\" "
#define KEXEC_NOTE_UP                                                                            \
	"/bin/sh -c 'grep -qs -e ^kexec -e ^firmware " RECORD_KEXEC " || exit 0; "               \
	"test -w /boot && exec " KEXEC_NOTE_EDIT RECORD_KEXEC "; "                               \
	"cd /boot; mountpoint -q /boot || cd /; mount -o remount,rw . || exit; " KEXEC_NOTE_EDIT \
		RECORD_KEXEC "; mount -o remount,ro .'"

/* Where an archive behind the initramfs leaves agent, role and unit (steps/behind.h), and how the
 * OS's systemd finds the unit (node.md#an-archive-behind-the-oss-initramfs). */
#define KEXEC_BEHIND_DIR "/run/promenade/behind"
#define KEXEC_BEHIND_WORD " SYSTEMD_UNIT_PATH=" KEXEC_BEHIND_DIR ":"

/* What will be loaded: paths beneath the target, and the command line. A unified kernel image is
 * both kernel and initrd. */
struct kexec_plan {
	char kernel[256];
	char initrd[600]; /* several have blanks between them; "" when there is none */
	char cmdline[2048];
};

/* Finds what the machine itself would boot, and adds the consoles of this boot. Where its boot
 * loader cannot be asked, or the role has os.cmdline, it is kernel and initrd of
 * facts->target.newest_kernel, and without those words the root of the plan. Refuses where the
 * running kernel would (kexec_load_disabled; node.md#kexec). Reads only. Errors: E_KERNEL. */
int kexec_find(const struct step_context *context, struct kexec_plan *ret,
	struct err *err) MUST_USE;

/* True when this machine has left a note in the target's /boot, whatever it says; with root, for an
 * OS that it had mounted from that device. */
bool kexec_is_noted(const struct step_context *context, const char *root) MUST_USE;

/* The role's own words for a kernel; NULL where the boot loader's are asked for. */
const char *kexec_words(const struct role *role) MUST_USE;

/* Parses the running kernel's command line; caller cmdline_done()s. Errors: those of
 * fs_read() and cmdline_parse(). */
int kexec_read_cmdline(
	const struct env *env, struct cmdline *ret, struct err *err) MUST_USE;

/* The default entry of the target's boot loader, if it starts the OS on root (NULL: one that is on
 * no disk of facts). ret: its kernel and initrd, "" where only words are known; ret_words gets
 * those, none where there is no entry; they may lack root=. Reads only. */
void kexec_find_installed(const struct step_context *context,
	const struct fact_partition *root, struct kexec_plan *ret, struct buf *ret_words);

/* Finds a section of the unified kernel image that is open as fd; false for any other file. */
bool kexec_find_section(int fd, const char *name, struct boot_section *ret) MUST_USE;

/* Loads exactly this plan, with the archive `more`, which may be NULL, behind its initrd. Errors: E_KERNEL if it is refused; errno. */
int kexec_load_files(struct env *env, const struct kexec_plan *plan,
	const struct buf *more, struct err *err) MUST_USE;

/* Loads it, with context->behind behind its initrd; the reboot into it is PID 1's. Errors: errno,
 * with what EPERM means. */
int kexec_load(const struct step_context *context, const struct kexec_plan *plan,
	struct err *err) MUST_USE;

/* Checks that the kernel has drivers for the root's disk and for the network. With an explicit `os.pivot: kexec`
 * it only warns. Reads only. Errors: E_KERNEL. */
int kexec_check_drivers(const struct step_context *context, const struct kexec_plan *plan,
	struct err *err) MUST_USE;

/* Finds and loads what is to be started. If that is refused, or did not come up in an earlier boot, the
 * firmware is told to start the OS, and *ret becomes ROLE_PIVOT_REBOOT; if it cannot, the kernel is
 * loaded again where there is no other way (must), else that is an error. Errors: those of
 * kexec_find() and kexec_load(); E_UNSUPPORTED, E_KERNEL. */
int kexec_prepare(const struct step_context *context, bool must, enum role_pivot *ret,
	struct err *err) MUST_USE;

/* If the kernel at fd is compressed with gzip or as EFI zboot, writes what it contains to out_fd. Returns 1 if it is not.
 * Errors: E_ARCHIVE, E_TOO_BIG, errno. */
int kexec_unpack(const struct sys_ops *sys, int fd, int out_fd, struct err *err) MUST_USE;

#endif
