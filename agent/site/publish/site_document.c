/* SPDX-License-Identifier: MIT */
/* Checks a cluster file for `serve`, and makes it the site's. */
#include <arpa/inet.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "base/fs.h"
#include "role/role_decode.h"
#include "site/bmc/bmc.h"
#include "site/cluster_file.h"
#include "site/publish/parts.h"
#include "site/site_first.h"

static int check_dhcp(const struct cluster_serve *serve, struct err *err)
{
	struct address range[2];

	if (!serve->range && (serve->router || serve->dns.count))
		return err_set(err, E_ROLE,
			"serve.dhcp: 'router' and 'dns' go with 'range'; without that the site's DHCP server names them");
	if (serve->range && serve->relayed.count)
		return err_set(err, E_ROLE,
			"serve.dhcp: 'relayed' is for a site with a DHCP server of its own, and excludes 'range'");
	if (site_range(serve, range) && memcmp(range[0].bytes, range[1].bytes, 4) > 0)
		return err_set(
			err, E_ROLE, "serve.dhcp.range: write the lower one first");
	for (size_t i = 0; i < serve->relayed.count; i++)
		if (strchr(serve->relayed.items[i], ':'))
			return err_set(err, E_ROLE,
				"serve.dhcp.relayed: '%s' is no IPv4 subnet",
				serve->relayed.items[i]);
	return 0;
}

/* What is wrong on any host, so that `validate` refuses it too. */
static int check_settings(const struct cluster_serve *serve, struct err *err)
{
	if (serve->secure_boot && serve->ipxe_drivers)
		return err_set(err, E_ROLE,
			"serve.secureBoot replaces iPXE with GRUB: remove serve.ipxeDrivers");
	if (serve->node_os && serve->image)
		return err_set(err, E_ROLE,
			"serve.nodeOS and serve.image both name the OS: set only one of them");
	if (serve->cmdline && (strstr(serve->cmdline, "promenade.unverified") ||
				      strstr(serve->cmdline, "promenade.start")))
		return err_set(err, E_ROLE,
			"serve.cmdline cannot have promenade.unverified or promenade.start, which are added only where they are true");
	if (serve->http_port == serve->https_port)
		return err_set(
			err, E_ROLE, "serve.httpPort and serve.httpsPort must differ");
	if (serve->image && strstr(serve->image, "://") &&
		strncasecmp(serve->image, "https://", 8) != 0)
		return err_set(err, E_ROLE, "serve.image must be a file or an https URL");
	for (size_t i = 0; i < serve->mirrors.count; i++)
		if (strchr(serve->mirrors.items[i], '?'))
			return err_set(err, E_ROLE,
				"serve.mirrors: a URL cannot have a query, because '/artifacts/FILE' is appended to it");
	return check_dhcp(serve, err);
}

static int check_netboot(
	const struct site *site, const struct cluster_document *document, struct err *err)
{
	if (document->serve.netboot)
		return 0;
	for (const struct tree_node *key =
			tree_child(document->tree.root, "serve")->first;
		key; key = key->next)
		if (role_has_word(
			    "dhcp cmdline secureBoot ipxeDrivers kernel initramfs image nodeOS",
			    key->key) &&
			(!key->text || strcmp(key->text, "false") != 0))
			return err_set(err, E_ROLE,
				"serve.%s is for netbooted machines, and serve.netboot is false: set only one of them",
				key->key);
	for (size_t i = 0; i < document->machine_count; i++)
		if (!document->machines[i].match.cloud)
			screen_say_once(site->screen,
				"warning: %s cannot netboot, because serve.netboot is false; a cloud VM needs 'match: {cloud: true}'",
				document->machines[i].name);
	return 0;
}

int site_set_document(struct site *site, struct cluster_document *document, bool is_dry,
	struct err *err)
{
	const struct cluster_serve *serve = &site->document.serve;
	struct site_link link = {
		.address = address_from_ipv4((const uint8_t[]){192, 0, 2, 1}, 24)};
	struct site_first first;

	TRY(check_settings(&document->serve, err));
	TRY(check_netboot(site, document, err));
	TRY(cluster_file_check_inventory(site->path, document, site->fd, err));
	if (!is_dry)
		TRY(site_find_link(site->env, document, &link, err));
	TRY(OOM_IF(bmc_identify_machines(site, document) < 0, err));
	TRY(site_choose_first(site, document, &first, err));
	cluster_document_done(&site->document);
	site->document = *document;
	*document = (struct cluster_document){.tree = {0}};
	site->generation++;
	site->link = link;
	site->first = first;
	address_format(&link.address, site->host);
	if (serve->address)
		(void)str_copy(site->host, sizeof(site->host), serve->address);
	(void)snprintf(site->http, sizeof(site->http), "http://%s:%u", site->host,
		serve->http_port);
	(void)snprintf(site->https, sizeof(site->https), "https://%s:%u", site->host,
		serve->https_port);
	return 0;
}

static int check_port(const struct site *site, const struct site *new, unsigned int port,
	struct err *err)
{
	const struct cluster_serve *old = &site->document.serve;
	const char *listen = new->document.serve.listen;
	int fd CLEANUP(fd_close) = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
	const struct sockaddr_in address = {.sin_family = AF_INET,
		.sin_port = htons((uint16_t)port),
		.sin_addr.s_addr = inet_addr(listen ? listen : new->host)};

	(void)setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int));
	if (port == old->http_port || port == old->https_port ||
		bind(fd, (const struct sockaddr *)&address, sizeof(address)) == 0 ||
		errno != EADDRINUSE)
		return 0;
	return err_set(err, E_ROLE,
		"port %u is in use: name free ports as serve.httpPort and serve.httpsPort",
		port);
}

int site_check_ports(const struct site *site, const struct site *new, struct err *err)
{
	TRY(check_port(site, new, new->document.serve.http_port, err));
	return check_port(site, new, new->document.serve.https_port, err);
}
