/* SPDX-License-Identifier: MIT */
/* What takes a machine from its firmware to the agent: the configuration of dnsmasq and nginx, and the boot
 * loaders' scripts. */
#include <arpa/inet.h>
#include <stdio.h>
#include <string.h>

#include "base/fs.h"
#include "role/role_value.h"
#include "site/bmc/bmc.h"
#include "site/publish/parts.h"
#include "site/rack/rack.h"
#include "site/render/render.h"
#include "templates.h"

#define ROLE_PARAMETER "promenade.role="

/* The values of the holes that are more than one word of the document. */
struct texts {
	char ports[2][8], network[16], netmask[16], range[32];
	struct buf relayed, reserved, dns, fixed, grub_fixed;
	struct buf dnsmasq_arch, nginx_arch, ipxe_arch, grub_arch;
};

static void texts_done(struct texts *texts)
{
	buf_done(&texts->relayed);
	buf_done(&texts->reserved);
	buf_done(&texts->dns);
	buf_done(&texts->fixed);
	buf_done(&texts->grub_fixed);
	buf_done(&texts->dnsmasq_arch);
	buf_done(&texts->nginx_arch);
	buf_done(&texts->ipxe_arch);
	buf_done(&texts->grub_arch);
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

/* GRUB needs each parameter in quotes. */
static struct str_path role_parameters(const struct site *site, const char *quote)
{
	static const char *const variables[] = {[RACK_UUID] = "uuid",
		[RACK_MAC] = "mac-hexhyp",
		[RACK_SERIAL] = "serial"};
	struct str_path text = {""};

	for (enum rack_key key = 0; key < RACK_KEYS; key++)
		text = str_path("%s%s%s" ROLE_PARAMETER "%s/roles/%s/{%s}.yaml%s",
			text.text, key ? " " : "", quote, site->https, rack_key_name(key),
			variables[key], quote);
	return text;
}

static int make_texts(const struct site *site, struct texts *ret, struct err *err)
{
	const struct cluster_serve *serve = &site->document.serve;

	(void)snprintf(ret->ports[0], sizeof(ret->ports[0]), "%u", serve->http_port);
	(void)snprintf(ret->ports[1], sizeof(ret->ports[1]), "%u", serve->https_port);
	split_subnet(&site->link.address, ret->network, ret->netmask);
	if (serve->range && str_copy(ret->range, sizeof(ret->range), serve->range))
		*strchr(ret->range, '-') = ',';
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
		TRY(site_put_twice(site, scripts[i].name, &text, err));
		buf_done(&text);
	}
	TRY(site_put_twice(site, "local.ipxe", BUF_OF(template_local_ipxe), err));
	holes_expand(template_grub_cfg, holes, &text);
	return site->document.serve.secure_boot
		       ? site_put_twice(site, "grub/grub.cfg", &text, err)
		       : 0;
}

/* The default of serve.cmdline names the consoles of a PC. */
static struct str_path own_parameters(
	const struct site *site, const struct architecture *arch)
{
	const struct cluster_document *document = &site->document;
	const char *source = str_base_name(site->path);

	return str_path(
		"promenade.revision=%s/revision promenade.source=%s promenade.report=%s/events %s%s",
		site->http, value_link_name(source) ? "the-cluster-file" : source,
		site->https, reads_consoles(document) ? "promenade.serial " : "",
		*arch->serial || tree_child(tree_child(document->tree.root, "serve"),
					 "cmdline")
			? document->serve.cmdline
			: "");
}

struct str_path site_shared_parameters(
	const struct site *site, const struct architecture *arch)
{
	return str_path("panic=30 %s %s", role_parameters(site, "").text,
		own_parameters(site, arch).text);
}

static int add_architecture(const struct site *site, const struct architecture *arch,
	struct texts *ret, struct err *err)
{
	const char *range = site->document.serve.range;
	const struct str_path uefi = site_uefi_loader(site, arch),
			      image = site_netboot_path(arch, "promenade.efi");
	/* Neither iPXE's script nor GRUB's verifies the initramfs. */
	const struct str_path parameters = str_path("promenade.unverified %s",
				      own_parameters(site, arch).text),
			      directory = site_arch_tag("", arch, "/");

	holes_expand(template_dnsmasq_uefi_conf,
		HOLES({"arch", arch->go}, {"dhcp_pxe", arch->dhcp_pxe},
			{"dhcp_http", arch->dhcp_http}, {"pxe", arch->pxe},
			{"uefi", uefi.text}, {"http", site->http},
			{"proxy", range ? NULL : ""}, {"own", range ? "" : NULL},
			{"http_boot", fs_exists(site->fd, image.text)
					      ? image.text + strlen("serve/www/")
					      : uefi.text}),
		&ret->dnsmasq_arch);
	buf_printf(&ret->grub_arch,
		"if [ \"$grub_cpu\" = %s ]; then\n\tlinux \"$base/%svmlinuz\" \"BOOTIF=01-$mac\" $ip panic=30 %s %s\n\tinitrd \"$base/%sinitramfs.cpio.zst\"\nfi\n",
		arch->loader, directory.text, role_parameters(site, "\"").text,
		parameters.text, directory.text);
	if (arch == ARCHITECTURE_DEFAULT) {
		buf_printf(&ret->ipxe_arch, "set args %s", parameters.text);
	} else {
		buf_printf(&ret->ipxe_arch, "\niseq ${buildarch} %s && set args %s ||",
			arch->loader, parameters.text);
		buf_printf(&ret->nginx_arch,
			"\tif ($http_user_agent ~ \"[(]%s[)]\") {\n\t\tset $promenade_arch @%s;\n\t}\n",
			arch->machine, arch->go);
	}
	TRY(OOM_IF(ret->dnsmasq_arch.failed || ret->grub_arch.failed ||
			   ret->ipxe_arch.failed || ret->nginx_arch.failed,
		err));
	return site_write_cmdline(
		site, arch, site_shared_parameters(site, arch).text, err);
}

static int write_texts(struct site *site, const struct texts *texts, struct err *err)
{
	const struct cluster_serve *serve = &site->document.serve;
	const struct str_path uefi = site_uefi_loader(site, ARCHITECTURE_DEFAULT),
			      roles = role_parameters(site, "");
	const struct hole holes[] = {{"folder", site->served_folder},
		{"link", site->link.name}, {"host", site->host},
		{"listen", serve->listen ? serve->listen : site->host},
		{"http", site->http}, {"https", site->https},
		{"http_port", texts->ports[0]}, {"https_port", texts->ports[1]},
		{"proxy", serve->range ? NULL : ""}, {"own", serve->range ? "" : NULL},
		{"network", texts->network}, {"netmask", texts->netmask},
		{"range", texts->range}, {"router", serve->router},
		{"dns", texts->dns.len ? texts->dns.bytes : NULL},
		{"relayed", texts->relayed.bytes}, {"reserved", texts->reserved.bytes},
		{"roles", roles.text + strlen(ROLE_PARAMETER)}, {"uefi", uefi.text},
		{"dnsmasq_arch", texts->dnsmasq_arch.bytes},
		{"nginx_arch", texts->nginx_arch.bytes},
		{"ipxe_arch", texts->ipxe_arch.bytes},
		{"grub_arch", texts->grub_arch.bytes}, {"fixed", texts->fixed.bytes},
		{"grub_fixed", texts->grub_fixed.bytes}, {NULL, NULL}};

	TRY(write_configuration(
		site, "serve/nginx.conf", template_nginx_conf, holes, err));
	TRY(write_configuration(
		site, "serve/nginx-site.conf", template_nginx_site_conf, holes, err));
	if (!serve->netboot) {
		site->must_restart |= fs_exists(site->fd, "serve/dnsmasq.conf");
		return fs_remove(site->env->sys, site->fd, "serve/dnsmasq.conf", err);
	}
	TRY(write_configuration(
		site, "serve/dnsmasq.conf", template_dnsmasq_conf, holes, err));
	return write_scripts(site, holes, err);
}

int site_write_boot(struct site *site, struct err *err)
{
	struct texts texts CLEANUP(texts_done) = {.range = ""};

	TRY(make_texts(site, &texts, err));
	TRY(site_write_netboot(site, err));
	for (size_t i = 0; i < ARCH_COUNT; i++)
		TRY(add_architecture(site, &architectures[i], &texts, err));
	return write_texts(site, &texts, err);
}
