/* SPDX-License-Identifier: MIT */
/* Which link of this host leads to the machines. */
#include <errno.h>
#include <ifaddrs.h>
#include <net/if.h>
#include <netinet/in.h>
#include <stdio.h>
#include <string.h>

#include "base/fs.h"
#include "record/record.h"
#include "site/site.h"

/* How well a link fits; the best one is taken. */
enum fit { FIT_NOT, FIT_DOWN, FIT_UP, FIT_DEFAULT_ROUTE, FIT_SUBNET, FIT_ADDRESS };

bool site_range(const struct cluster_serve *serve, struct address ret[2])
{
	char first[16], last[16];

	return serve->range && sscanf(serve->range, "%15[^-]-%15s", first, last) == 2 &&
	       address_parse(first, &ret[0]) && address_parse(last, &ret[1]);
}

static bool holds(const struct site_link *link, const char *text)
{
	struct address address;

	return text && address_parse(text, &address) &&
	       address_in_prefix(&link->address, &address);
}

static bool has_default_route(const struct env *env, const char *name)
{
	struct buf routes CLEANUP(buf_done) = BUF_INIT;
	char line[48];

	(void)snprintf(line, sizeof(line), "\n%s\t00000000\t", name);
	return fs_read(env->run_fd, "proc/self/net/route", FS_TEXT_MAX, &routes, NULL) ==
		       0 &&
	       strstr(buf_text(&routes), line);
}

static enum fit judge(const struct env *env, const struct cluster_document *document,
	const struct site_link *link, unsigned int flags)
{
	const struct cluster_serve *serve = &document->serve;
	const char *own = serve->listen ? serve->listen : serve->address;
	struct address range[2], address;
	bool is_near = holds(link, serve->address);

	if (serve->link && strcmp(serve->link, link->name) != 0)
		return FIT_NOT;
	if (own && address_parse(own, &address) &&
		address_equal(&address, &link->address))
		return FIT_ADDRESS;
	if (own || (!serve->link && !(flags & IFF_BROADCAST)))
		return FIT_NOT;
	if (site_range(serve, range))
		return address_in_prefix(&link->address, &range[0]) ? FIT_SUBNET
								    : FIT_NOT;
	for (size_t i = 0; i < document->machine_count; i++)
		is_near |= holds(link, document->machines[i].advertise_address);
	if (is_near)
		return FIT_SUBNET;
	if (has_default_route(env, link->name))
		return FIT_DEFAULT_ROUTE;
	return flags & IFF_RUNNING ? FIT_UP : FIT_DOWN;
}

static bool read_link(const struct ifaddrs *entry, struct site_link *ret)
{
	struct sockaddr_in address, mask;
	unsigned int prefix_len;

	if (!entry->ifa_addr || entry->ifa_addr->sa_family != AF_INET ||
		!entry->ifa_netmask || !(entry->ifa_flags & IFF_UP))
		return false;
	memcpy(&address, entry->ifa_addr, sizeof(address));
	memcpy(&mask, entry->ifa_netmask, sizeof(mask));
	if (!address_mask_prefix((const uint8_t *)&mask.sin_addr, &prefix_len))
		return false;
	*ret = (struct site_link){
		.address = address_from_ipv4(
			(const uint8_t *)&address.sin_addr, prefix_len)};
	/* "eth0:1" is the label of a further address. */
	(void)snprintf(ret->name, sizeof(ret->name), "%.*s",
		(int)strcspn(entry->ifa_name, ":"), entry->ifa_name);
	return true;
}

static int check_range(
	const struct cluster_serve *serve, const struct site_link *link, struct err *err)
{
	struct address range[2];

	if (site_range(serve, range) &&
		(!address_in_prefix(&link->address, &range[0]) ||
			!address_in_prefix(&link->address, &range[1])))
		return err_set(err, E_ROLE,
			"serve.dhcp.range: both addresses must be in the subnet of %s",
			link->name);
	return 0;
}

int site_find_link(const struct env *env, const struct cluster_document *document,
	struct site_link *ret, struct err *err)
{
	enum fit best = FIT_NOT;
	struct ifaddrs *all;
	char seen[240] = "", text[ADDRESS_TEXT_MAX];
	bool is_tie = false, has_other = false;

	if (getifaddrs(&all) < 0)
		return err_errno(err, errno, "list the links of this host");
	for (const struct ifaddrs *entry = all; entry; entry = entry->ifa_next) {
		struct site_link link;
		enum fit fit;

		if (!read_link(entry, &link))
			continue;
		address_format(&link.address, text);
		if (!(entry->ifa_flags & IFF_LOOPBACK))
			str_add_item(seen, sizeof(seen), "%s %s/%u", link.name, text,
				link.address.prefix_len);
		fit = judge(env, document, &link, entry->ifa_flags);
		has_other |= fit && best && strcmp(link.name, ret->name) != 0;
		is_tie = fit > best
				 ? false
				 : is_tie || (fit && fit == best &&
						     strcmp(link.name, ret->name) != 0);
		if (fit > best) {
			best = fit;
			*ret = link;
		}
	}
	freeifaddrs(all);
	if (!best)
		return err_set(err, E_NET,
			"no link of this host is up and has an IPv4 address that fits 'serve' in the cluster file (there are: %s): give one an address in the machines' subnet, as by 'ip address add 10.0.0.1/24 dev eth1; ip link set eth1 up'",
			*seen ? seen : "none");
	if (is_tie)
		return err_set(err, E_NET,
			"several links may lead to the machines (%s): name one in the cluster file, as 'serve: {link: %s}'",
			seen, ret->name);
	if (has_other && best < FIT_SUBNET)
		ret->why = best == FIT_UP ? "the only one with a carrier"
					  : "that of the default route";
	return check_range(&document->serve, ret, err);
}

/* The first control plane in the link's subnet, or NULL. */
static const struct cluster_machine *find_control_plane(
	const struct cluster_document *document, const struct site_link *link)
{
	for (size_t i = 0; i < document->machine_count; i++)
		if (holds(link, document->machines[i].advertise_address))
			return &document->machines[i];
	return NULL;
}

int site_record_subnet(const struct site *site, struct err *err)
{
	char own[ADDRESS_TEXT_MAX];
	struct str_path line;

	/* A site that is only inspected has a link without a name. */
	if (!*site->link.name || !find_control_plane(&site->document, &site->link))
		return 0;
	address_format(&site->link.address, own);
	line = str_path("%s/%u\n", own, site->link.address.prefix_len);
	return site_put(site, RECORD_SITE_SUBNET, BUF_OF(line.text), err);
}

static bool read_earlier_subnet(const struct site *site, struct site_link *ret)
{
	char line[64], *slash = NULL;
	uint64_t prefix_len = 0;

	if (fs_read_line(site->fd, RECORD_SITE_SUBNET, line, sizeof(line)) == 0)
		slash = strchr(line, '/');
	if (!slash)
		return false;
	*slash = '\0';
	if (!address_parse(line, &ret->address) ||
		!str_to_u64(slash + 1, 32, &prefix_len))
		return false;
	ret->address.prefix_len = (unsigned int)prefix_len;
	return true;
}

void site_warn_of_subnet(const struct site *site, struct buf *ret)
{
	const struct cluster_machine *stranded = NULL;
	struct site_link earlier = {.name = ""};
	char own[ADDRESS_TEXT_MAX];

	if (!find_control_plane(&site->document, &site->link) &&
		read_earlier_subnet(site, &earlier))
		stranded = find_control_plane(&site->document, &earlier);
	if (!stranded)
		return;
	address_format(&site->link.address, own);
	buf_printf(ret,
		"the cluster does not answer, and the advertiseAddress %s of %s is no longer in this host's subnet (%s/%u). If the subnet has changed, give each control plane a new advertiseAddress, and add 'recover' if there are several: see \"A new subnet\" in how-to/replace-hardware.md",
		stranded->advertise_address, stranded->name, own,
		site->link.address.prefix_len);
}
