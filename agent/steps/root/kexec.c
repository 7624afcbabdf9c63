/* SPDX-License-Identifier: MIT */
#include "steps/root/kexec.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/kexec.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/fs.h"
#include "host/kexec/arm64.h"
#include "host/mount.h"
#include "model/cmdline.h"
#include "model/disk/slots.h"
#include "model/storage.h"
#include "steps/install/node_os.h"
#include "steps/root/next_boot.h"
#include "steps/root/root_parts.h"

#define INITRD_BYTES_MAX (1LL << 30)
#define NIXOS "/nix/var/nix/profiles/system"

/* Where distributions put a kernel of release %s: Debian and Ubuntu, Fedora and RHEL,
 * kernel-install's copy. */
static const char *const kernel_paths[] = {"/boot/vmlinuz-%s",
	"/usr/lib/modules/%s/vmlinuz", "/lib/modules/%s/vmlinuz", NIXOS "/kernel"};
static const char *const initrd_paths[] = {"/boot/initrd.img-%s",
	"/boot/initramfs-%s.img", "/boot/initrd-%s", NIXOS "/initrd"};

static bool find_path(const struct env *env, const char *const *patterns, size_t count,
	const char *release, char ret[256])
{
	for (size_t i = 0; i < count; i++) {
		const char *mark = strstr(patterns[i], "%s");

		if (mark)
			(void)snprintf(ret, 256, "%.*s%s%s", (int)(mark - patterns[i]),
				patterns[i], release, mark + 2);
		else /* NixOS has one, and its name leads to it */
			(void)str_copy(ret, 256, patterns[i]);
		if (fs_exists(env->target_fd, ret))
			return true;
	}
	ret[0] = '\0';
	return false;
}

/* Arch Linux names it by the package of the kernel, "linux", whatever its release. */
static bool find_initrd(const struct env *env, const char *release, char ret[256])
{
	char package[64];

	return find_path(env, initrd_paths, ARRAY_LEN(initrd_paths), release, ret) ||
	       (fs_read_line(env->target_fd, PATH("/usr/lib/modules/%s/pkgbase", release),
			package, sizeof(package)) == 0 &&
		       find_path(
			       env, initrd_paths, ARRAY_LEN(initrd_paths), package, ret));
}

/* The initramfs of the OS must know in which subvolume the root is. */
static int add_subvolume(struct env *env, struct buf *ret, struct err *err)
{
	struct mount_points points CLEANUP(mount_points_done) = {NULL, 0};

	TRY(mount_points_beneath(env, root_target_path(env), &points, err));
	if (points.count && strcmp(points.items[0].type, "btrfs") == 0)
		buf_printf(ret, " rootflags=subvol=%s", points.items[0].folder);
	return 0;
}

/* The consoles of this boot, those that the words have already too: the last one becomes
 * /dev/console. And how long a panic lasts: a machine that restarts finds its note (kexec_note.c). */
static int add_own_words(const struct env *env, struct buf *ret, struct err *err)
{
	struct cmdline own CLEANUP(cmdline_done) = {.text = NULL};

	TRY(kexec_read_cmdline(env, &own, err));
	/* What a hibernated OS knew of its disks is older than what was written now. */
	buf_add_str(ret, " noresume");
	for (size_t i = 0; i < own.count; i++)
		if (own.words[i].value &&
			(strcmp(own.words[i].name, "console") == 0 ||
				(strcmp(own.words[i].name, "panic") == 0 &&
					!strstr(buf_text(ret), " panic="))))
			buf_printf(ret, " %s=%s", own.words[i].name, own.words[i].value);
	return 0;
}

/* What a boot loader would say for this root, before the words that ret has: the last one counts.
 * Those are of an OS that finds its root by the GPT type, which mounts it for writing and may have
 * no line in fstab that would do so later. NixOS keeps its words beside its init. */
static int add_default_cmdline(struct env *env, const struct fact_partition *root,
	struct buf *ret, struct err *err)
{
	struct buf nixos CLEANUP(buf_done) = BUF_INIT;
	char *own CLEANUP(str_free) = ret->len ? buf_steal(ret) : NULL;

	if (env_read(env, NIXOS "/kernel-params", &nixos, NULL) == 0)
		buf_printf(ret, "init=" NIXOS "/init %s", str_trim(nixos.bytes));
	else if (root && root->uuid[0])
		buf_printf(ret, "root=UUID=%s %s", root->uuid, own ? "rw" : "ro");
	else
		return err_set(err, E_KERNEL,
			"kexec: the root has no UUID for the kernel command line; add os.cmdline to the role");
	if (!nixos.len)
		TRY(add_subvolume(env, ret, err));
	if (own)
		buf_printf(ret, " %s", own);
	return 0;
}

/* The initramfs of the OS takes whichever disk of the same image it finds first. The last root=
 * counts. */
static void name_by_place(
	const struct facts *facts, const struct fact_partition *root, struct buf *ret)
{
	const struct fact_disk *disk = root ? storage_disk_of(facts, root) : NULL;

	if (disk && !disk->id[0] && disk->by_path[0] && root->number &&
		storage_find_twin(facts, root))
		buf_printf(ret, " root=/dev/disk/by-path/%s-part%u", disk->by_path,
			root->number);
}

/* Moves the parameters of os.cmdline out of an entry of the node OS, or replaces them with the role's, which are on trial.
 * With os.root, nothing keeps the entry up to date. */
static void split_added(
	const struct step_context *context, struct buf *entry, struct buf *ret)
{
	char *mark = entry->len ? strstr(entry->bytes, SLOT_ENTRY_MARK) : NULL;
	const char *own = slots_added_parameters(context->role);

	if (context->plan->next.os == OS_TRY_PARAMETERS ||
		role_root_is_named(&context->role->os.root))
		buf_printf(ret, "%s%s", *own ? " " : "", own);
	else if (mark)
		buf_add_str(ret, mark + strlen(SLOT_ENTRY_MARK));
	if (mark) {
		*mark = '\0';
		entry->len = strlen(entry->bytes);
	}
}

static const char *other_way(const struct step_context *context)
{
	if (context->behind)
		return "boot this machine without promenade (ipxe/local.ipxe)";
	return context->facts->target.has_modules || context->role->os.modules.url
		       ? "use os.pivot switch-root or reboot"
		       : "add os.modules to the role ('make modules-artifact' prints it), or install the running kernel's package";
}

/* Says in advance what kexec_file_load() would refuse with a mere EPERM. */
static int check_allowed(const struct step_context *context, struct err *err)
{
	const struct env *env = context->env;

	if (fs_line_is(env->run_fd, "proc/sys/kernel/kexec_load_disabled", "1"))
		return err_set(err, E_KERNEL,
			"kexec: switched off (kernel.kexec_load_disabled=1); %s",
			other_way(context));
	return 0;
}

const char *kexec_words(const struct role *role)
{
	const char *words = role->os.cmdline;

	return words && strcmp(words, "installed") != 0 ? words : NULL;
}

int kexec_read_cmdline(const struct env *env, struct cmdline *ret, struct err *err)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;

	TRY(fs_read(env->run_fd, "proc/cmdline", CMDLINE_BYTES_MAX, &text, err));
	return cmdline_parse(buf_text(&text), ret, err);
}

/* Of facts->target.newest_kernel, where the boot loader's entry does not name them. */
static int find_kernel(
	const struct step_context *context, struct kexec_plan *ret, struct err *err)
{
	const char *release = context->facts->target.newest_kernel;

	if (!release[0] || !find_path(context->env, kernel_paths, ARRAY_LEN(kernel_paths),
				   release, ret->kernel))
		return err_set(err, E_KERNEL,
			"kexec: no kernel image for '%s' in /boot of the installed OS; install a kernel package there",
			release);
	/* A kernel without one panics at root=UUID=. */
	if (!find_initrd(context->env, release, ret->initrd) &&
		!kexec_words(context->role))
		return err_set(err, E_KERNEL,
			"kexec: no initramfs for '%s' in /boot of the installed OS; make one there, or add os.cmdline to the role",
			release);
	return 0;
}

int kexec_find(
	const struct step_context *context, struct kexec_plan *ret, struct err *err)
{
	const struct facts *facts = context->facts;
	const char *words = kexec_words(context->role);
	const struct fact_partition *root = NULL;
	struct buf cmdline CLEANUP(buf_done) = BUF_INIT,
			   for_init CLEANUP(buf_done) = BUF_INIT,
			   added CLEANUP(buf_done) = BUF_INIT;
	bool is_slot = false;
	char *dashes;

	*ret = (struct kexec_plan){.kernel = ""};
	TRY(check_allowed(context, err));
	for (size_t i = 0; i < context->plan->count; i++)
		if (context->plan->steps[i].root)
			root = context->plan->steps[i].root;
	is_slot = slots_find_disk(facts, root);
	if (is_slot && (*slots_added_parameters(context->role) ||
			       context->plan->next.withholds_cmdline))
		words = NULL;
	if (words)
		buf_add_str(&cmdline, words);
	else
		kexec_find_installed(context, root, ret, &cmdline);
	if (is_slot && !words)
		split_added(context, &cmdline, &added);
	/* The checks have judged the newest one. */
	if (!ret->kernel[0] || (facts->kernel_refused &&
				       !strstr(ret->kernel, facts->target.newest_kernel)))
		TRY(find_kernel(context, ret, err));
	if (!cmdline.len || (!words && root && !cmdline_names_root(cmdline.bytes)))
		TRY(add_default_cmdline(context->env, root, &cmdline, err));
	/* The kernel reads no word behind "--". */
	dashes = cmdline.len ? strstr(cmdline.bytes, " -- ") : NULL;
	if (dashes) {
		buf_add_str(&for_init, dashes);
		*dashes = '\0';
		cmdline.len = strlen(cmdline.bytes);
	}
	/* Each update gives the root another UUID. */
	if (words && root && is_slot)
		buf_printf(&cmdline, " root=UUID=%s", root->uuid);
	if (!words && ret->initrd[0])
		name_by_place(facts, root, &cmdline);
	if (!words)
		TRY(add_own_words(context->env, &cmdline, err));
	if (context->behind)
		buf_add_str(&cmdline, KEXEC_BEHIND_WORD);
	buf_printf(&cmdline, "%s%s", buf_text(&added), buf_text(&for_init));
	if (!str_copy(ret->cmdline, sizeof(ret->cmdline), buf_text(&cmdline)))
		return err_set(
			err, E_KERNEL, "kexec: the kernel command line is too long");
	return 0;
}

/* Appends that section of a unified kernel image, if it has one; with NULL, the whole file. */
static int append(
	struct env *env, int to, const char *path, const char *section, struct err *err)
{
	int from CLEANUP(fd_close) = fs_open_file(env->target_fd, path, 0, err);
	struct boot_section part = {0, 0};
	char bytes[65536];
	struct stat st;

	if (from < 0)
		return from;
	if (fstat(from, &st) < 0)
		return err_errno(err, errno, "copy '%s'", path);
	/* The disk may be anybody's, and the copy is in memory. */
	if (st.st_size > INITRD_BYTES_MAX)
		return err_set(err, E_TOO_BIG, "'%s' is no initramfs: %lld bytes", path,
			(long long)st.st_size);
	if (!section)
		part.size_bytes = (uint32_t)st.st_size;
	else if (!kexec_find_section(from, section, &part))
		return 0;
	for (off_t at = part.offset, end = at + part.size_bytes, len; at < end;
		at += len) {
		len = pread(from, bytes,
			end - at < (off_t)sizeof(bytes) ? (size_t)(end - at)
							: sizeof(bytes),
			at);
		if (len <= 0 || fs_write_all(env->sys, to, bytes, (size_t)len) < 0)
			return err_errno(err, len ? errno : ENODATA, "copy '%s'", path);
	}
	return 0;
}

/* The next archive must begin at a multiple of four
 * (Documentation/driver-api/early-userspace/buffer-format.rst). */
static int append_initrd(
	struct env *env, int to, const char *path, const char *section, struct err *err)
{
	TRY(append(env, to, path, section, err));
	return fs_write_all(env->sys, to, "\0\0\0", (size_t)-lseek(to, 0, SEEK_CUR) % 4) <
			       0
		       ? err_errno(err, errno, "copy '%s'", path)
		       : 0;
}

/* The kernel takes no file that is open for writing. Returns the fd. */
static int open_copy(int fd, struct err *err)
{
	fd = open(PATH("/proc/self/fd/%d", fd), O_RDONLY | O_CLOEXEC);
	return fd < 0 ? err_errno(err, errno, "open a copy in memory") : fd;
}

/* One file, which is all that the kernel takes. Returns the fd. */
static int join_initrds(struct env *env, const struct kexec_plan *plan,
	const struct buf *more, struct err *err)
{
	int fd CLEANUP(fd_close) = memfd_create("initrd", MFD_CLOEXEC);
	bool is_image = strcmp(plan->initrd, plan->kernel) == 0;
	char names[sizeof(plan->initrd)];

	if (fd < 0)
		return err_errno(err, errno, "make a copy of the initramfs");
	(void)str_copy(names, sizeof(names), plan->initrd);
	if (is_image)
		TRY(append_initrd(env, fd, plan->kernel, ".ucode", err));
	for (char *rest = names, *name; (name = strsep(&rest, " "));)
		TRY(append_initrd(env, fd, name, is_image ? ".initrd" : NULL, err));
	if (more && fs_write_all(env->sys, fd, more->bytes, more->len) < 0)
		return err_errno(err, errno, "append to the initramfs");
	return open_copy(fd, err);
}

/* The file, or the kernel in it. Returns the fd. */
static int open_kernel(struct env *env, const char *path, struct err *err)
{
	int fd = fs_open_file(env->target_fd, path, 0, err), copy CLEANUP(fd_close) = -1;
	struct boot_section part;

	if (fd < 0 || !kexec_find_section(fd, ".linux", &part))
		return fd;
	fd_close(&fd);
	copy = memfd_create("kernel", MFD_CLOEXEC);
	if (copy < 0)
		return err_errno(err, errno, "make a copy of the kernel");
	TRY(append(env, copy, path, ".linux", err));
	return open_copy(copy, err);
}

/* The same, decompressed. */
static int open_plain_kernel(struct env *env, const char *path, struct err *err)
{
	int fd = open_kernel(env, path, err), rc;
	int copy CLEANUP(fd_close) = memfd_create("kernel", MFD_CLOEXEC);

	if (fd < 0)
		return fd;
	rc = kexec_unpack(env->sys, fd, copy, err);
	if (rc == 1)
		return fd;
	fd_close(&fd);
	return rc < 0 ? err_wrap(err, "decompress '%s'", path) : open_copy(copy, err);
}

int kexec_load_files(struct env *env, const struct kexec_plan *plan,
	const struct buf *more, struct err *err)
{
	int kernel CLEANUP(fd_close) = open_plain_kernel(env, plan->kernel, err);
	int initrd CLEANUP(fd_close) = -1;
	unsigned long flags = 0;

	if (kernel < 0)
		return err_wrap(err, "kexec");
	if (more || strchr(plan->initrd, ' ') || strcmp(plan->initrd, plan->kernel) == 0)
		initrd = join_initrds(env, plan, more, err);
	else if (plan->initrd[0])
		initrd = fs_open_file(env->target_fd, plan->initrd, 0, err);
	else
		flags = KEXEC_FILE_NO_INITRAMFS;
	if (initrd < 0 && !flags)
		return err_wrap(err, "kexec");
	if (env->sys->kexec_file_load(kernel, initrd, plan->cmdline, flags) == 0)
		return 0;
	if (errno == ENOSYS && arm64_is_kernel(kernel)) {
		const int rc = arm64_load_kernel(env, kernel, initrd, plan->cmdline, err);

		if (rc == -EPERM || rc == -EACCES) /* IMA refuses first */
			return err_set(err, E_KERNEL,
				"kexec: this netboot kernel allows none under lockdown or Secure Boot");
		return rc < 0 ? err_wrap(err, "kexec: load '%s'", plan->kernel) : 0;
	}
	if (errno == EPERM || errno == ENOKEY || errno == EKEYREJECTED ||
		errno == ENODATA)
		return err_set(err, E_KERNEL,
			"kexec: the kernel refuses '%s' (lockdown or Secure Boot: its signature is missing or not trusted)",
			plan->kernel);
	return err_errno(err, errno, "kexec: load '%s'", plan->kernel);
}

int kexec_load(const struct step_context *context, const struct kexec_plan *plan,
	struct err *err)
{
	struct buf guard CLEANUP(buf_done) = BUF_INIT;
	const bool is_trial = plan_is_on_trial(context->plan, context->facts);
	struct kexec_plan own = *plan;
	int rc = 0;

	/* `promenade settle` then checks that the network has survived. */
	if (context->role->cluster.update.on_change &&
		!str_copy(own.cmdline, sizeof(own.cmdline),
			PATH(START_PARAMETER "=" START_BY_KEXEC " %s", plan->cmdline)))
		return err_set(
			err, E_KERNEL, "kexec: the kernel command line is too long");
	if (is_trial)
		TRY(slot_trial_pack(
			context, &guard, own.cmdline, sizeof(own.cmdline), err));
	rc = kexec_load_files(
		context->env, &own, is_trial ? &guard : context->behind, err);
	return rc == -E_KERNEL ? err_set(err, E_KERNEL, "%s; %s", PATH("%s", err->text),
					 other_way(context))
			       : rc;
}
