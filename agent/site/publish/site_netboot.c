/* SPDX-License-Identifier: MIT */
/* The binaries of a netboot for each architecture: boot loaders, kernel and initramfs. */
#include "site/publish/parts.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/architecture.h"
#include "base/fs.h"
#include "base/le.h"
#include "crypto/verify.h"
#include "formats/boot_menu.h"
#include "formats/holes.h"
#include "host/module/module_unpack.h"
#include "site/inputs.h"
#include "site/screen.h"
#include "site/site.h"
#include "site/site_arch.h"

#define FILE_BYTES_MAX ((size_t)1 << 30)

enum kind { BIOS_IPXE, SNPONLY, IPXE, SHIM, GRUB, KINDS };

/* Each text is a template. Debian's paths come first. */
static const struct {
	const char *name, *package, *paths[4];
} loaders[KINDS] = {
	[BIOS_IPXE] = {"undionly.kpxe", "ipxe",
		{"/usr/lib/ipxe/undionly.kpxe", "/usr/share/ipxe/undionly.kpxe"}},
	[SNPONLY] = {"snponly@tag@.efi", "ipxe",
		{"/usr/lib/ipxe/snponly@tag@.efi",
			"/usr/share/ipxe/ipxe-snponly-@cpu@.efi",
			"/usr/share/ipxe/snp-@cpu@.efi",
			"/usr/share/ipxe/@cpu@/snponly.efi"}},
	[IPXE] = {"ipxe@tag@.efi", "ipxe",
		{"/usr/lib/ipxe/ipxe-@debian@.efi", "/usr/lib/ipxe/ipxe@tag@.efi",
			"/usr/share/ipxe/ipxe-@cpu@.efi",
			"/usr/share/ipxe/@cpu@/ipxe.efi"}},
	[SHIM] = {"shim@efi@.efi", "shim-signed", {"/usr/lib/shim/shim@efi@.efi.signed"}},
	[GRUB] = {"grub@efi@.efi", "grub-efi-@debian@-signed",
		{"/usr/lib/grub/@cpu@-efi-signed/grubnet@efi@.efi.signed"}},
};

static struct str_path expand(const char *template, const struct architecture *arch)
{
	const struct str_path tag = site_arch_tag("-", arch, "");
	struct buf text CLEANUP(buf_done) = BUF_INIT;

	holes_expand(template,
		HOLES({"tag", tag.text}, {"cpu", arch->loader}, {"debian", arch->debian},
			{"efi", arch->efi}),
		&text);
	return str_path("%s", buf_text(&text));
}

static int read_path(const char *path, struct buf *ret, struct err *err)
{
	int fd CLEANUP(fd_close) = open(path, O_RDONLY | O_CLOEXEC | O_NOCTTY);

	return fd < 0 ? err_errno(err, errno, "open '%s'", path)
		      : fs_read_fd(fd, path, FILE_BYTES_MAX, ret, err);
}

struct str_path site_netboot_path(const struct architecture *arch, const char *name)
{
	return str_path("serve/www/%s%s", site_arch_tag("", arch, "/").text, name);
}

/* A kernel with an EFI stub is a PE file. */
static int check_kernel(const struct buf *kernel, const struct architecture *arch,
	const char *path, struct err *err)
{
	const unsigned char *bytes = (const unsigned char *)kernel->bytes;
	const size_t header = kernel->len < 0x40 ? kernel->len : le_read(bytes + 0x3c, 4);

	if (header + 6 > kernel->len || memcmp(bytes + header, "PE\0", 4) != 0)
		return 0;
	for (const struct architecture *other = architectures;
		other < architectures + ARCH_COUNT; other++)
		if (other != arch && other->pe == le_read(bytes + header + 4, 2))
			return err_set(err, E_ROLE,
				"serve.kernel: '%s' is for %s, and would be served to %s machines: put '%s' into its name, or set defaults.arch if all machines have that architecture",
				path, other->name, arch->name, other->go);
	return 0;
}

/* given is serve.kernel or serve.initramfs. Returns 1 if the file is missing for an architecture that may not be needed. */
static int read_part(const struct site *site, const struct architecture *arch,
	const char *name, const char *given, struct buf *ret, struct err *err)
{
	const bool is_usual = arch == site_arch_usual(site);
	char renamed[PATH_MAX], path[PATH_MAX];
	int rc;

	if (given) {
		rc = site_arch_rename(site, arch, given, renamed, err);
		site_path_beside(site, renamed, path);
	} else {
		rc = site_arch_find_stock(arch, name, path)
			     ? 0
			     : err_set(err, E_NOT_FOUND,
				       "'%s' is not beside this program: run 'make %sinitramfs' in its source tree, or name the files as serve.kernel and serve.initramfs",
				       name,
				       arch == ARCHITECTURE_OWN
					       ? ""
					       : PATH("ARCH=%s ", arch->go));
	}
	if (rc == 0 && given)
		TRY(inputs_check_complete(path, err));
	if (rc == 0)
		rc = read_path(path, ret, err);
	if (rc == 0)
		rc = check_kernel(ret, arch, path, err);
	if (rc == 0 || is_usual)
		return rc;
	if (site_arch_is_installed(arch))
		screen_say_once(site->screen, "warning: %s machines cannot netboot: %s",
			arch->name, err->text);
	return 1;
}

/* The kernel looks for microcode only at the start of its initramfs. An image that begins uncompressed has its own. */
static int prepend_microcode(
	const struct architecture *arch, struct buf *initramfs, struct err *err)
{
	struct buf both CLEANUP(buf_done) = BUF_INIT;
	char path[PATH_MAX];

	if (str_has_prefix(buf_text(initramfs), "070701") ||
		!site_arch_find_stock(arch, "microcode.cpio", path))
		return 0;
	TRY(read_path(path, &both, err));
	TRY(OOM_IF(buf_add(&both, buf_text(initramfs), initramfs->len) < 0, err));
	buf_done(initramfs);
	*initramfs = buf_move(&both);
	return 0;
}

static int read_image(const struct site *site, const struct architecture *arch,
	struct buf *kernel, struct buf *initramfs, struct err *err)
{
	const struct cluster_serve *serve = &site->document.serve;
	int rc = 0;

	if (!serve->netboot)
		return 1;
	TRY(read_part(site, arch, "vmlinuz", serve->kernel, kernel, err));
	rc = read_part(
		site, arch, "initramfs.cpio.zst", serve->initramfs, initramfs, err);
	return rc != 0 ? rc : prepend_microcode(arch, initramfs, err);
}

/* An initramfs that is no longer served has an outdated policy, and may have its client key. */
static int write_image(
	struct site *site, const struct architecture *arch, struct err *err)
{
	struct buf kernel CLEANUP(buf_done) = BUF_INIT,
			  initramfs CLEANUP(buf_done) = BUF_INIT;
	const struct str_path path = site_netboot_path(arch, "initramfs.cpio.zst");
	const int rc = read_image(site, arch, &kernel, &initramfs, err);

	if (rc != 0)
		return rc < 0 ? rc : fs_remove(site->env->sys, site->fd, path.text, err);
	TRY(site_write_trust(site, &initramfs, err));
	TRY(site_put(site, site_netboot_path(arch, "vmlinuz").text, &kernel, err));
	return site_put(site, path.text, &initramfs, err);
}

static int pin_file(const struct buf *bytes, struct site_pin *pin, struct err *err)
{
	const uint64_t checksum = str_hash(buf_text(bytes), bytes->len);

	if (*pin->sha256 && pin->checksum == checksum)
		return 0;
	pin->checksum = checksum;
	return verify_sha256_of(buf_text(bytes), bytes->len, pin->sha256, err);
}

/* The agents of 77ea51b0 and earlier refuse a role that pins files, and lack the name of a kernel parameter that came with those keys. */
static bool has_earlier_agent(const struct site *site)
{
	static const char any[] = "promenade.rolewait",
			  current[] = "promenade.unverified";
	struct buf image CLEANUP(buf_done) = BUF_INIT;
	int fd CLEANUP(fd_close) = -1;
	char renamed[PATH_MAX], path[PATH_MAX];
	struct err ignored = ERR_INIT; /* read_image() reports a missing file */

	if (!site->document.serve.initramfs ||
		site_arch_rename(site, site_arch_usual(site),
			site->document.serve.initramfs, renamed, &ignored) < 0)
		return false;
	site_path_beside(site, renamed, path);
	fd = open(path, O_RDONLY | O_CLOEXEC | O_NOCTTY | O_NONBLOCK);
	return fd >= 0 && unpack_image(fd, path, FILE_BYTES_MAX, &image, &ignored) == 0 &&
	       memmem(buf_text(&image), image.len, any, strlen(any)) &&
	       !memmem(buf_text(&image), image.len, current, strlen(current));
}

int site_prepare_netboot(struct site *site, struct err *err)
{
	if (*site->policy_digest && has_earlier_agent(site)) {
		screen_say_once(site->screen,
			"warning: serve.initramfs has the agent of an earlier release, so machines may have to netboot for every change: build that image again");
		*site->policy_digest = '\0';
	}
	for (size_t i = 0; i < ARCH_COUNT; i++) {
		struct buf kernel CLEANUP(buf_done) = BUF_INIT,
				  initramfs CLEANUP(buf_done) = BUF_INIT;
		const int rc = *site->policy_digest ? read_image(site, &architectures[i],
							      &kernel, &initramfs, err)
						    : 1;

		if (rc < 0)
			return rc;
		if (rc > 0) {
			*site->kernels[i].sha256 = '\0';
			continue;
		}
		TRY(site_pack_policy(site, &initramfs, err));
		TRY(pin_file(&kernel, &site->kernels[i], err));
		TRY(pin_file(&initramfs, &site->initramfs_files[i], err));
	}
	return 0;
}

/* Without the query, site/rack/rack.c would take the download for the start of a netboot. */
static json_t *describe_file(const struct site *site, const struct architecture *arch,
	const char *name, const struct site_pin *pin)
{
	return json_pack("{s:s, s:s}", "url",
		PATH("%s/%s%s?pinned", site->http, site_arch_tag("", arch, "/").text,
			name),
		"sha256", pin->sha256);
}

json_t *site_describe_netboot(const struct site *site, const struct architecture *arch)
{
	const size_t i = (size_t)(arch - architectures);

	if (!*site->kernels[i].sha256)
		return NULL;
	return json_pack("{s:o, s:o, s:s}", "kernel",
		describe_file(site, arch, "vmlinuz", &site->kernels[i]), "initramfs",
		describe_file(
			site, arch, "initramfs.cpio.zst", &site->initramfs_files[i]),
		"cmdline", site_shared_parameters(site, arch).text);
}

int site_put_twice(const struct site *site, const char *name, const struct buf *bytes,
	struct err *err)
{
	TRY(site_put(site, PATH("serve/tftp/%s", name), bytes, err));
	return site_put(site, PATH("serve/www/%s", name), bytes, err);
}

/* By its line in the section .sbat, which each signed GRUB has (how-to/secure-boot.md). */
static void warn_of_old_grub(
	const struct site *site, const char *efi, const struct buf *loader)
{
	static const char mark[] = ",Debian,grub2,2.06-";

	if (!site->document.serve.range &&
		memmem(buf_text(loader), loader->len, mark, strlen(mark)))
		screen_say_once(site->screen,
			"warning: grub%s.efi is the GRUB of Debian 12, at whose prompt UEFI machines stop beside a site's DHCP server: put Debian 13's shim%s.efi.signed and grubnet%s.efi.signed into '%s/loaders', as shim%s.efi and grub%s.efi",
			efi, efi, efi, site->folder, efi, efi);
}

static bool has_own(
	const struct site *site, const struct architecture *arch, enum kind kind)
{
	return fs_has_entry(
		site->fd, PATH("loaders/%s", expand(loaders[kind].name, arch).text));
}

/* In the site's directory "loaders", then in this host's packages, then in Promenade's. */
static bool find_loader(const struct site *site, const struct architecture *arch,
	enum kind kind, char ret[PATH_MAX])
{
	const struct str_path name =
		str_path("loaders/%s", expand(loaders[kind].name, arch).text);
	const char *const *paths = loaders[kind].paths;

	(void)snprintf(ret, PATH_MAX, "%s/%s", site->folder, name.text);
	for (size_t i = 0;
		i < ARRAY_LEN(loaders->paths) && paths[i] && access(ret, R_OK) < 0; i++)
		(void)str_copy(ret, PATH_MAX, expand(paths[i], arch).text);
	return access(ret, R_OK) == 0 || site_arch_find_stock(arch, name.text, ret);
}

/* iPXE's own drivers hang on common Broadcom and HPE cards (ipxe issues 635 and 972). */
static enum kind choose_uefi_loader(
	const struct site *site, const struct architecture *arch)
{
	char path[PATH_MAX];

	if (site->document.serve.secure_boot)
		return SHIM;
	if (!find_loader(site, arch, SNPONLY, path) &&
		find_loader(site, arch, IPXE, path))
		return IPXE;
	return site->document.serve.ipxe_drivers || (has_own(site, arch, IPXE) &&
							    !has_own(site, arch, SNPONLY))
		       ? IPXE
		       : SNPONLY;
}

struct str_path site_uefi_loader(const struct site *site, const struct architecture *arch)
{
	return expand(loaders[choose_uefi_loader(site, arch)].name, arch);
}

/* A machine whose network card has iPXE needs none. */
static int write_loader(const struct site *site, const struct architecture *arch,
	enum kind kind, struct err *err)
{
	const struct str_path name = expand(loaders[kind].name, arch);
	struct buf bytes CLEANUP(buf_done) = BUF_INIT;
	char path[PATH_MAX];

	if (find_loader(site, arch, kind, path)) {
		TRY(read_path(path, &bytes, err));
		warn_of_old_grub(site, arch->efi, &bytes);
		return site_put_twice(site, name.text, &bytes, err);
	}
	if (fs_exists(site->fd, site_netboot_path(arch, "initramfs.cpio.zst").text) &&
		((kind != SNPONLY && kind != IPXE) ||
			kind == choose_uefi_loader(site, arch)))
		screen_say_once(site->screen,
			"warning: machines that need %s do not boot: %s, or put that file into '%s/loaders'",
			name.text,
			arch == ARCHITECTURE_OWN || kind < SHIM
				? site_install_command(
					  expand(loaders[kind].package, arch).text)
					  .text
				: PATH("install the package promenade-%s", arch->debian),
			site->folder);
	return 0;
}

/* A loader is served even without its kernel, so that the log shows a machine that needs one. */
int site_write_netboot(struct site *site, struct err *err)
{
	const struct cluster_serve *serve = &site->document.serve;
	struct buf policy CLEANUP(buf_done) = BUF_INIT;

	for (const struct architecture *arch = architectures;
		arch < architectures + ARCH_COUNT; arch++) {
		TRY(write_image(site, arch, err));
		for (enum kind kind = arch->has_bios ? BIOS_IPXE : SNPONLY;
			serve->netboot && kind < (serve->secure_boot ? KINDS : SHIM);
			kind++)
			TRY(write_loader(site, arch, kind, err));
	}
	return serve->netboot ? 0 : site_write_trust(site, &policy, err);
}

/* initramfs/uki.py may add words behind those of the site. */
static bool is_in_image(const struct site *site, const struct buf *image,
	const char *section_name, const char *path)
{
	struct buf part CLEANUP(buf_done) = BUF_INIT;
	struct boot_section section;

	return boot_image_find(image->bytes, image->len, section_name, &section) &&
	       fs_read(site->fd, path, FILE_BYTES_MAX, &part, NULL) == 0 &&
	       section.offset + part.len <= image->len &&
	       memcmp(image->bytes + section.offset, part.bytes, part.len) == 0;
}

/* The image is not built here, because the key that signs it need not be on this host. */
int site_write_cmdline(const struct site *site, const struct architecture *arch,
	const char *text, struct err *err)
{
	const struct str_path cmdline = site_netboot_path(arch, "cmdline"),
			      initramfs = site_netboot_path(arch, "initramfs.cpio.zst");
	struct buf image CLEANUP(buf_done) = BUF_INIT;
	char script[PATH_MAX];

	if (!fs_exists(site->fd, initramfs.text))
		return 0;
	TRY(site_put(site, cmdline.text, BUF_OF(text), err));
	if (fs_read(site->fd, site_netboot_path(arch, "promenade.efi").text,
		    FILE_BYTES_MAX, &image, NULL) == 0 &&
		!(is_in_image(site, &image, ".cmdline", cmdline.text) &&
			is_in_image(site, &image, ".initrd", initramfs.text) &&
			is_in_image(site, &image, ".linux",
				site_netboot_path(arch, "vmlinuz").text)))
		screen_say_once(site->screen,
			"warning: promenade.efi has another kernel, policy or command line than the site has now: make it again by '%s --site %s%s', with --key and --cert if it was signed",
			site_find_stock("uki.py", script) ? script : "uki.py",
			site->folder,
			arch == ARCHITECTURE_OWN ? "" : PATH(" --arch %s", arch->go));
	return 0;
}
