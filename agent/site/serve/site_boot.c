/* SPDX-License-Identifier: MIT */
/* What takes a machine from its firmware to the agent: the configuration of dnsmasq and nginx, boot loaders and their
 * scripts, kernel and initramfs. */
#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "arch.h"
#include "base/fs.h"
#include "formats/boot_menu.h"
#include "role/role_value.h"
#include "site/bmc/bmc.h"
#include "site/rack/rack.h"
#include "site/render/render.h"
#include "site/serve/site_parts.h"
#include "templates.h"

#define FILE_BYTES_MAX (1024U * 1024U * 1024U)

enum { SNPONLY = 1, IPXE };

/* Files of Debian's packages, in the order of looking. */
static const struct loader {
	const char *name, *package, *paths[4];
	bool for_secure_boot;
} loaders[] = {
	{"undionly.kpxe", "ipxe",
		{"/usr/lib/ipxe/undionly.kpxe", "/usr/share/ipxe/undionly.kpxe"}, false},
	[SNPONLY] = {"snponly.efi", "ipxe",
		{"/usr/lib/ipxe/snponly.efi",
			("/usr/share/ipxe/ipxe-snponly-" ARCH_MACHINE ".efi"),
			("/usr/share/ipxe/snp-" ARCH_MACHINE ".efi"),
			("/usr/share/ipxe/" ARCH_MACHINE "/snponly.efi")},
		false},
	[IPXE] = {"ipxe.efi", "ipxe",
		{"/usr/lib/ipxe/ipxe.efi", ("/usr/share/ipxe/ipxe-" ARCH_MACHINE ".efi"),
			("/usr/share/ipxe/" ARCH_MACHINE "/ipxe.efi"),
			("/usr/lib/ipxe/ipxe-" ARCH_DEBIAN ".efi")},
		false},
	{"shim" ARCH_EFI ".efi", "shim-signed",
		{"/usr/lib/shim/shim" ARCH_EFI ".efi.signed"}, true},
	{"grub" ARCH_EFI ".efi", "grub-efi-" ARCH_DEBIAN "-signed",
		{"/usr/lib/grub/" ARCH_MACHINE "-efi-signed/grubnet" ARCH_EFI
		 ".efi.signed"},
		true},
};

/* The values of the holes that are more than one word of the document. */
struct texts {
	char ports[2][8], network[16], netmask[16], range[32], roles[400],
		grub_roles[400];
	struct buf relayed, reserved, dns, fixed, grub_fixed;
};

static void texts_done(struct texts *texts)
{
	buf_done(&texts->relayed);
	buf_done(&texts->reserved);
	buf_done(&texts->dns);
	buf_done(&texts->fixed);
	buf_done(&texts->grub_fixed);
}

static int read_path(const char *path, struct buf *ret, struct err *err)
{
	int fd CLEANUP(fd_close) = open(path, O_RDONLY | O_CLOEXEC | O_NOCTTY);

	return fd < 0 ? err_errno(err, errno, "open '%s'", path)
		      : fs_read_fd(fd, path, FILE_BYTES_MAX, ret, err);
}

/* given: by the document, or NULL. */
static int read_stock(const struct site *site, const char *name, const char *given,
	struct buf *ret, struct err *err)
{
	char path[PATH_MAX];

	if (given)
		site_path_beside(site, given, path);
	else if (!site_find_stock(name, path))
		return err_set(err, E_NOT_FOUND,
			"'%s' is not beside this program: run 'make initramfs' in its source tree, or name the files as serve.kernel and serve.initramfs",
			name);
	return read_path(path, ret, err);
}

static int write_image(struct site *site, struct err *err)
{
	struct buf kernel CLEANUP(buf_done) = BUF_INIT,
			  initramfs CLEANUP(buf_done) = BUF_INIT;

	if (!site->document.serve.netboot)
		return site_write_trust(site, &initramfs, err);
	TRY(read_stock(site, "vmlinuz", site->document.serve.kernel, &kernel, err));
	TRY(read_stock(site, "initramfs.cpio.zst", site->document.serve.initramfs,
		&initramfs, err));
	TRY(site_write_trust(site, &initramfs, err));
	TRY(site_put(site, "serve/www/vmlinuz", &kernel, err));
	return site_put(site, "serve/www/initramfs.cpio.zst", &initramfs, err);
}

/* UEFI fetches a boot loader by TFTP or by HTTP, and the loader what lies beside it. */
static int put_twice(const struct site *site, const char *name, const struct buf *bytes,
	struct err *err)
{
	TRY(site_put(site, PATH("serve/tftp/%s", name), bytes, err));
	return site_put(site, PATH("serve/www/%s", name), bytes, err);
}

/* By its line in the section .sbat, which each signed GRUB has (how-to/secure-boot.md). */
static void warn_of_old_grub(const struct site *site, const struct buf *loader)
{
	static const char mark[] = ",Debian,grub2,2.06-";

	if (!site->document.serve.range &&
		memmem(buf_text(loader), loader->len, mark, strlen(mark)))
		screen_say_once(site->screen,
			"warning: grub" ARCH_EFI
			".efi is the GRUB of Debian 12, at whose prompt UEFI machines stop beside a site's DHCP server: put Debian 13's shim" ARCH_EFI
			".efi.signed and grubnet" ARCH_EFI
			".efi.signed into '%s/loaders', as shim" ARCH_EFI
			".efi and grub" ARCH_EFI ".efi",
			site->folder);
}

/* One in the site's folder "loaders" comes first. */
static bool find_loader(
	const struct site *site, const struct loader *loader, char ret[PATH_MAX])
{
	(void)snprintf(ret, PATH_MAX, "%s/loaders/%s", site->folder, loader->name);
	for (size_t i = 0;
		i < ARRAY_LEN(loader->paths) && loader->paths[i] && access(ret, R_OK) < 0;
		i++)
		(void)str_copy(ret, PATH_MAX, loader->paths[i]);
	return access(ret, R_OK) == 0;
}

/* iPXE's own drivers hang on common Broadcom and HPE cards (ipxe issues 635 and 972). */
static const char *choose_uefi_loader(const struct site *site)
{
	const bool has_own = fs_has_entry(site->fd, "loaders/ipxe.efi") &&
			     !fs_has_entry(site->fd, "loaders/snponly.efi");
	char path[PATH_MAX];

	if (site->document.serve.secure_boot)
		return "shim" ARCH_EFI ".efi";
	if (!find_loader(site, &loaders[SNPONLY], path) &&
		find_loader(site, &loaders[IPXE], path))
		return "ipxe.efi";
	return site->document.serve.ipxe_drivers || has_own ? "ipxe.efi" : "snponly.efi";
}

/* A machine whose network card has iPXE needs none. */
static int write_loader(
	const struct site *site, const struct loader *loader, struct err *err)
{
	struct buf bytes CLEANUP(buf_done) = BUF_INIT;
	char path[PATH_MAX];

	if (!find_loader(site, loader, path)) {
		if ((loader == &loaders[SNPONLY] || loader == &loaders[IPXE]) &&
			strcmp(loader->name, choose_uefi_loader(site)) != 0)
			return 0;
		screen_say_once(site->screen,
			"warning: machines that need %s do not boot: %s, or put that file into '%s/loaders'",
			loader->name, site_install_command(loader->package).text,
			site->folder);
		return 0;
	}
	TRY(read_path(path, &bytes, err));
	warn_of_old_grub(site, &bytes);
	return put_twice(site, loader->name, &bytes, err);
}

static void split_subnet(
	const struct address *address, char network[16], char netmask[16])
{
	uint32_t mask = address->prefix_len ? htonl(~0U << (32 - address->prefix_len))
					    : 0,
		 bytes;

	memcpy(&bytes, address->bytes, sizeof(bytes));
	bytes &= mask;
	(void)inet_ntop(AF_INET, &bytes, network, 16);
	(void)inet_ntop(AF_INET, &mask, netmask, 16);
}

static int add_relayed(const char *subnet, struct buf *ret, struct err *err)
{
	char text[16], network[16], netmask[16];
	struct address address;
	unsigned int prefix_len;

	if (sscanf(subnet, "%15[0-9.]/%u", text, &prefix_len) != 2 ||
		!address_parse(text, &address))
		return err_set(err, E_ROLE, "serve.dhcp.relayed: '%s' is no IPv4 subnet",
			subnet);
	address.prefix_len = prefix_len;
	split_subnet(&address, network, netmask);
	buf_printf(
		ret, "%sdhcp-range=%s,proxy,%s", ret->len ? "\n" : "", network, netmask);
	return 0;
}

/* dnsmasq refuses an address that it is given twice. It ignores client identifiers here, so that no machine has one. */
static void reserve(const char *owner, const char *text, struct buf *ret)
{
	char end[ADDRESS_TEXT_MAX + 2];

	if (!text || value_ipv4(text))
		return;
	(void)snprintf(end, sizeof(end), ",%s\n", text);
	if (!strstr(buf_text(ret), end))
		buf_printf(ret, "dhcp-host=%s%s", owner ? owner : "id:nobody", end);
}

/* dnsmasq leaves out its own address. Others it pings, but only six in half a minute, and a host may be off. */
static void reserve_others(const struct cluster_document *document, struct buf *ret)
{
	char api[16] = "";

	reserve(NULL, document->serve.router, ret);
	reserve(NULL, document->shared.virtual_address.address, ret);
	for (size_t i = 0; i < document->serve.dns.count; i++)
		reserve(NULL, document->serve.dns.items[i], ret);
	if (document->endpoint &&
		sscanf(document->endpoint, "https://%15[0-9.]", api) == 1)
		reserve(NULL, api, ret);
}

static bool reads_consoles(const struct cluster_document *document)
{
	for (size_t i = 0; i < document->machine_count; i++)
		if (bmc_proves_key(&document->machines[i]))
			return true;
	return false;
}

static void add_address(
	enum rack_key key, const char *value, const char *text, struct texts *ret)
{
	static const char *const settings[] = {
		[RACK_UUID] = "uuid", [RACK_MAC] = "netX/mac", [RACK_SERIAL] = "serial"};

	buf_printf(&ret->fixed,
		"iseq ${%s} %s && set args ip=%s::${netX/gateway}:${netX/netmask}:::none:${dns} ${args} ||\n",
		settings[key], value, text);
	buf_printf(&ret->grub_fixed, "if [ \"is $%s\" = \"is %s\" ]; then fix %s; fi\n",
		rack_key_name(key), value, text);
}

/* A control plane has the address that the document says, whatever the site's DHCP server leases. No text of a
 * machine is put into a script, and of the document only what iPXE takes as one plain word. */
static void add_fixed(
	const struct site *site, const struct cluster_machine *machine, struct texts *ret)
{
	const char *value, *text = machine->advertise_address;
	enum rack_key key = rack_key_of(&machine->match, &value);
	struct address address;

	if (machine->match.cloud || !text || !address_parse(text, &address) ||
		!address_in_prefix(&site->link.address, &address))
		return;
	if (site->document.serve.range)
		reserve(machine->match.mac ? machine->match.mac : machine->name, text,
			&ret->reserved);
	if (machine->own.network.present ||
		(site->document.serve.range && machine->match.mac))
		return;
	if (*value != '-' &&
		!value[strspn(value,
			"abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._:-")]) {
		add_address(key, value, text, ret);
		if (key == RACK_UUID && !machine->match.present)
			add_address(key, bmc_swap_uuid(value).text, text, ret);
	} else {
		screen_say_once(site->screen,
			"warning: %s: have the DHCP server give it %s, or match it by uuid or mac",
			machine->name, text);
	}
}

static int make_texts(const struct site *site, struct texts *ret, struct err *err)
{
	static const char *const variables[] = {[RACK_UUID] = "uuid",
		[RACK_MAC] = "mac-hexhyp",
		[RACK_SERIAL] = "serial"};
	const struct cluster_serve *serve = &site->document.serve;

	(void)snprintf(ret->ports[0], sizeof(ret->ports[0]), "%u", serve->http_port);
	(void)snprintf(ret->ports[1], sizeof(ret->ports[1]), "%u", serve->https_port);
	split_subnet(&site->link.address, ret->network, ret->netmask);
	if (serve->range && str_copy(ret->range, sizeof(ret->range), serve->range))
		*strchr(ret->range, '-') = ',';
	for (enum rack_key key = 0; key < RACK_KEYS; key++) {
		size_t len = strlen(ret->roles), grub_len = strlen(ret->grub_roles);

		(void)snprintf(ret->roles + len, sizeof(ret->roles) - len,
			"%s%s/roles/%s/{%s}.yaml", len ? " promenade.role=" : "",
			site->https, rack_key_name(key), variables[key]);
		(void)snprintf(ret->grub_roles + grub_len,
			sizeof(ret->grub_roles) - grub_len,
			"%s\"promenade.role=%s/roles/%s/{%s}.yaml\"", len ? " " : "",
			site->https, rack_key_name(key), variables[key]);
	}
	for (size_t i = 0; i < serve->relayed.count; i++)
		TRY(add_relayed(serve->relayed.items[i], &ret->relayed, err));
	for (size_t i = 0; i < site->document.machine_count; i++)
		add_fixed(site, &site->document.machines[i], ret);
	if (serve->range)
		reserve_others(&site->document, &ret->reserved);
	buf_add_list(&ret->dns, &serve->dns, ",");
	return OOM_IF(ret->relayed.failed || ret->reserved.failed || ret->dns.failed ||
			      ret->fixed.failed || ret->grub_fixed.failed,
		err);
}

static int write_configuration(struct site *site, const char *path, const char *template,
	const struct hole *holes, struct err *err)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;

	holes_expand(template, holes, &text);
	site->must_restart |= !render_is_written(site->fd, path, &text);
	return site_put(site, path, &text, err);
}

/* The scripts of ipxe/ behind the site's settings. Beside a site's DHCP server ${next-server} is that server. */
static int write_scripts(
	const struct site *site, const struct hole *holes, struct err *err)
{
	static const struct {
		const char *name, *text;
	} scripts[] = {{"boot.ipxe", template_boot_ipxe},
		{"autoexec.ipxe", template_autoexec_ipxe},
		{"host/default.ipxe", template_host_default_ipxe}};
	struct buf text CLEANUP(buf_done) = BUF_INIT;

	for (size_t i = 0; i < ARRAY_LEN(scripts); i++) {
		holes_expand(template_settings_ipxe, holes, &text);
		buf_add_str(&text, strchr(scripts[i].text, '\n') + 1);
		TRY(put_twice(site, scripts[i].name, &text, err));
		buf_done(&text);
	}
	TRY(put_twice(site, "local.ipxe", BUF_OF(template_local_ipxe), err));
	holes_expand(template_grub_cfg, holes, &text);
	return site->document.serve.secure_boot
		       ? put_twice(site, "grub/grub.cfg", &text, err)
		       : 0;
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

/* For a unified kernel image, which is not made here: the key that signs it need not be on this host. */
static int write_cmdline(
	const struct site *site, const struct hole *holes, struct err *err)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT, image CLEANUP(buf_done) = BUF_INIT;
	char script[PATH_MAX];

	holes_expand(
		"panic=30 promenade.role=@roles@ promenade.revision=@http@/revision promenade.source=@source@ promenade.report=@https@/events @cmdline@",
		holes, &text);
	TRY(site_put(site, "serve/www/cmdline", &text, err));
	if (fs_read(site->fd, "serve/www/promenade.efi", FILE_BYTES_MAX, &image, NULL) ==
			0 &&
		!(is_in_image(site, &image, ".cmdline", "serve/www/cmdline") &&
			is_in_image(site, &image, ".initrd",
				"serve/www/initramfs.cpio.zst") &&
			is_in_image(site, &image, ".linux", "serve/www/vmlinuz")))
		screen_say_once(site->screen,
			"warning: promenade.efi has another kernel, policy or command line than the site has now: make it again by '%s --site %s', with --key and --cert if it was signed",
			site_find_stock("uki.py", script) ? script : "uki.py",
			site->folder);
	return 0;
}

static int write_texts(struct site *site, const struct texts *texts, struct err *err)
{
	const struct cluster_serve *serve = &site->document.serve;
	const char *uefi = choose_uefi_loader(site), *source = str_base_name(site->path);
	const struct str_path cmdline = str_path("%s%s",
		reads_consoles(&site->document) ? "promenade.serial " : "",
		serve->cmdline);
	const struct hole holes[] = {{"folder", site->served_folder},
		{"source", value_link_name(source) ? "the-cluster-file" : source},
		{"link", site->link.name}, {"host", site->host},
		{"listen", serve->listen ? serve->listen : site->host},
		{"http", site->http}, {"https", site->https},
		{"http_port", texts->ports[0]}, {"https_port", texts->ports[1]},
		{"proxy", serve->range ? NULL : ""}, {"own", serve->range ? "" : NULL},
		{"network", texts->network}, {"netmask", texts->netmask},
		{"range", texts->range}, {"router", serve->router},
		{"dns", texts->dns.len ? texts->dns.bytes : NULL},
		{"relayed", texts->relayed.bytes}, {"reserved", texts->reserved.bytes},
		{"uefi", uefi}, {"pxe", ARCH_PXE},
		{"http_boot", fs_exists(site->fd, "serve/www/promenade.efi")
				      ? "promenade.efi"
				      : uefi},
		{"roles", texts->roles}, {"grub_roles", texts->grub_roles},
		{"cmdline", cmdline.text}, {"fixed", texts->fixed.bytes},
		{"grub_fixed", texts->grub_fixed.bytes}, {NULL, NULL}};

	TRY(write_configuration(
		site, "serve/nginx.conf", template_nginx_conf, holes, err));
	TRY(write_configuration(
		site, "serve/nginx-site.conf", template_nginx_site_conf, holes, err));
	if (!serve->netboot) {
		site->must_restart |= fs_exists(site->fd, "serve/dnsmasq.conf");
		TRY(fs_remove(site->env->sys, site->fd, "serve/www/initramfs.cpio.zst",
			err)); /* it may hold the policy's client key */
		return fs_remove(site->env->sys, site->fd, "serve/dnsmasq.conf", err);
	}
	TRY(write_configuration(
		site, "serve/dnsmasq.conf", template_dnsmasq_conf, holes, err));
	TRY(write_cmdline(site, holes, err));
	return write_scripts(site, holes, err);
}

int site_write_boot(struct site *site, struct err *err)
{
	struct texts texts CLEANUP(texts_done) = {.range = ""};

	TRY(make_texts(site, &texts, err));
	TRY(write_image(site, err));
	for (size_t i = 0; site->document.serve.netboot && i < ARRAY_LEN(loaders); i++)
		if (!loaders[i].for_secure_boot || site->document.serve.secure_boot)
			TRY(write_loader(site, &loaders[i], err));
	return write_texts(site, &texts, err);
}
