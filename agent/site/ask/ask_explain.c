/* SPDX-License-Identifier: MIT */
/* What the answers of a link's DHCP servers mean, and what a person can do. */
#include <stdio.h>
#include <string.h>

#include "site/ask/ask.h"

#define LIST_MAX 160

enum fault {
	FAULT_NONE,
	FAULT_NO_FILE,
	FAULT_SILENT,
	FAULT_NO_NEXT,
	FAULT_URL,
	FAULT_UNMARKED,
	FAULT_LOOP,
	FAULT_NO_TFTP,
	FAULT_MISSING,
	FAULT_HTTP,
	FAULTS
};

static const char *const remedies[FAULTS] = {
	[FAULT_NO_FILE] =
		"machines get an address, but no boot file. Run 'promenade serve FILE' on this network. If it runs: open UDP ports 67, 69 and 4011 of its host, and let a switch that snoops DHCP trust its port. If a router is between: have that relay DHCP to its host too, and name this subnet in serve.dhcp.relayed",
	[FAULT_SILENT] =
		"a server sends machines to port 4011, and no file is named there. Open that UDP port of its host; if it is no boot server, take option 60 (PXEClient) out of its configuration",
	[FAULT_NO_NEXT] =
		"a DHCP server names a file, but not the host that has it. Set its next-server to the boot server's address",
	[FAULT_URL] =
		"PXE firmware gets a URL, which it cannot load. Give it undionly.kpxe or snponly.efi, and the URL to the user class iPXE alone",
	[FAULT_UNMARKED] =
		"HTTP Boot ignores an answer without option 60. Have the DHCP server send it as HTTPClient",
	[FAULT_LOOP] =
		"iPXE is sent to itself, and loads itself for ever unless it finds a script of its own. Give the user class iPXE the URL of boot.ipxe",
	[FAULT_NO_TFTP] =
		"next-server must be the host with the TFTP server, and many DHCP servers name themselves unless it is set. If it is right: start the TFTP server there, and open UDP port 69",
	[FAULT_MISSING] =
		"the TFTP server does not give the file. Put it into that server's folder, readable for all; 'promenade serve' takes it from the package ipxe",
	[FAULT_HTTP] =
		"the web server does not give the file. Start it, open its port, or correct the URL in the DHCP server",
};

/* Addresses of servers, each once. */
struct servers_seen {
	char text[LIST_MAX];
	struct address all[ASK_OFFERS_MAX];
	size_t count;
};

struct summary {
	struct servers_seen leasing, booting;
	struct address foreign; /* an offered address that is not in the link's subnet */
};

static void add_server(struct servers_seen *seen, const struct address *server)
{
	char text[ADDRESS_TEXT_MAX];

	for (size_t i = 0; i < seen->count; i++)
		if (address_equal(&seen->all[i], server))
			return;
	if (seen->count == ARRAY_LEN(seen->all))
		return;
	seen->all[seen->count++] = *server;
	address_format(server, text);
	str_add_item(seen->text, sizeof(seen->text), "%s", text);
}

static bool is_url(const char *file)
{
	return strstr(file, "://") != NULL;
}

/* Many servers name one file to everybody, which HTTP Boot passes over. */
static bool is_for_boot(const struct ask_offer *offer, enum pxe_client client)
{
	return client == PXE_HTTP ? is_url(offer->last.file)
				  : client != PXE_LINUX &&
					    (*offer->last.file ||
						    pxe_leads_on(&offer->last, client));
}

/* Who has the file: a site's DHCP server and a proxy may name the same host. */
static struct address find_holder(const struct ask_offer *offer)
{
	struct address address = offer->last.next;
	char host[16];

	if (sscanf(offer->last.file, "%*[a-z]://%15[0-9.]", host) == 1 &&
		address_parse(host, &address))
		return address;
	return address.family ? address : offer->server;
}

static struct summary sum_up(const struct ask *ask)
{
	struct summary ret = {.foreign.family = 0};

	for (enum pxe_client client = 0; client < PXE_CLIENTS; client++)
		for (size_t i = 0; i < ask->counts[client]; i++) {
			const struct ask_offer *offer = &ask->offers[client][i];
			const struct address holder = find_holder(offer);

			if (is_for_boot(offer, client))
				add_server(&ret.booting, &holder);
			if (!offer->offered.family)
				continue;
			add_server(&ret.leasing, &offer->server);
			if (!address_in_prefix(&ask->link.address, &offer->offered))
				ret.foreign = offer->offered;
		}
	return ret;
}

static void warn_of_leases(const struct site *site, const struct summary *summary)
{
	char text[ADDRESS_TEXT_MAX];

	if (summary->leasing.count > 1)
		screen_say(site->screen,
			"warning: several servers give addresses (%s), and a machine takes any of them. Unless they are a failover pair, stop all but one; 'promenade serve' gives none without serve.dhcp.range",
			summary->leasing.text);
	address_format(&summary->foreign, text);
	if (*text)
		screen_say(site->screen,
			"warning: machines get addresses like %s, which is not in the subnet of %s, and may not reach this host: give %s an address in theirs",
			text, site->link.name, site->link.name);
}

static bool is_ipxe(const char *file)
{
	const char *name = str_base_name(file), *suffix = strrchr(name, '.');

	return (strstr(name, "ipxe") || strstr(name, "undionly") ||
		       str_has_prefix(name, "snp")) &&
	       suffix && strstr(".efi .kpxe .kkpxe .pxe .lkrn .0", suffix);
}

static enum fault try_file(
	const struct site *site, const struct pxe_answer *answer, struct err *err)
{
	struct address server = answer->next;
	char host[16];
	int at = 0, rc;

	if (sscanf(answer->file, "tftp://%15[0-9.]/%n", host, &at) == 1 && at &&
		!address_parse(host, &server))
		at = 0;
	if (!at && is_url(answer->file))
		return ask_try_file(site, NULL, answer->file, err) < 0 ? FAULT_HTTP
								       : FAULT_NONE;
	rc = ask_try_file(site, &server, answer->file + at, err);
	return rc == 0 ? FAULT_NONE : rc == -E_NOT_FOUND ? FAULT_MISSING : FAULT_NO_TFTP;
}

/* err gets a few words about a fault. */
static enum fault judge(const struct site *site, const struct pxe_answer *answer,
	enum pxe_client client, struct err *err)
{
	const bool is_firmware = client == PXE_BIOS || client == PXE_UEFI;
	const struct {
		bool holds;
		enum fault fault;
		const char *words;
	} rules[] = {
		{pxe_leads_on(answer, client), FAULT_SILENT, "port 4011 names no file"},
		{is_firmware && is_url(answer->file), FAULT_URL, "it cannot load a URL"},
		{client == PXE_HTTP && !answer->is_http, FAULT_UNMARKED,
			"option 60 is missing"},
		{!is_url(answer->file) && !answer->next.family, FAULT_NO_NEXT,
			"there is no next-server"},
		{client >= PXE_BIOS_IPXE && is_ipxe(answer->file), FAULT_LOOP,
			"that is iPXE again"},
	};

	for (size_t i = 0; i < ARRAY_LEN(rules); i++)
		if (rules[i].holds) {
			IGNORE_RESULT(err_set(err, E_CHECK, "%s", rules[i].words));
			return rules[i].fault;
		}
	return try_file(site, answer, err);
}

/* Says a line for each boot server, and returns the faults as bits. Firmware may take any of them. */
static unsigned int explain_client(
	const struct ask *ask, const struct site *site, enum pxe_client client)
{
	unsigned int faults = 0;

	for (size_t i = 0; i < ask->counts[client]; i++) {
		const struct ask_offer *offer = &ask->offers[client][i];
		const char *file = offer->last.file;
		char server[ADDRESS_TEXT_MAX], next[ADDRESS_TEXT_MAX] = "";
		struct err err = ERR_INIT;
		enum fault fault;

		if (!is_for_boot(offer, client))
			continue;
		fault = judge(site, &offer->last, client, &err);
		faults |= 1U << fault;
		address_format(&offer->server, server);
		if (!is_url(file))
			address_format(&offer->last.next, next);
		screen_say(site->screen, "%-15s %s names %s%s%s: %s",
			pxe_client_name(client), server, *file ? file : "a boot server",
			*next ? " at " : "", next, fault ? err.text : "it is there");
	}
	if (faults)
		return faults & ~(1U << FAULT_NONE);
	screen_say(site->screen, "%-15s nobody names a file", pxe_client_name(client));
	return client == PXE_HTTP ? 0 : 1U << FAULT_NO_FILE;
}

static bool gets_ipxe(const struct ask *ask, enum pxe_client client)
{
	for (size_t i = 0; i < ask->counts[client]; i++)
		if (is_ipxe(ask->offers[client][i].last.file))
			return true;
	return false;
}

static int explain(const struct ask *ask, const struct site *site, struct err *err)
{
	const struct summary summary = sum_up(ask);
	unsigned int faults[PXE_CLIENTS] = {0}, all;
	bool bios, uefi;

	screen_say(site->screen, "%-15s from %s", "addresses",
		summary.leasing.count ? summary.leasing.text : "nobody");
	for (enum pxe_client client = PXE_BIOS; client < PXE_CLIENTS; client++)
		faults[client] = explain_client(ask, site, client);
	faults[PXE_BIOS] |= gets_ipxe(ask, PXE_BIOS) ? faults[PXE_BIOS_IPXE] : 0;
	faults[PXE_UEFI] |= gets_ipxe(ask, PXE_UEFI) ? faults[PXE_UEFI_IPXE] : 0;
	all = faults[PXE_BIOS] | faults[PXE_UEFI] | faults[PXE_HTTP];
	/* Where another client gets a file, the boot server is heard. */
	if (summary.booting.count && all & 1U << FAULT_NO_FILE)
		screen_say(site->screen,
			"problem: the server names no file to some clients. how-to/own-servers.md has the lines for each kind");
	for (enum fault fault = summary.booting.count ? FAULT_SILENT : FAULT_NO_FILE;
		fault < FAULTS; fault++)
		if (all & 1U << fault)
			screen_say(site->screen, "problem: %s", remedies[fault]);
	if (!summary.leasing.count)
		screen_say(site->screen,
			"problem: a boot server answers, but nobody gives addresses. If the site has a DHCP server behind a router, have that relay to both. If it serves known machines only, it ignores this host. If there is none, set serve.dhcp.range");
	warn_of_leases(site, &summary);
	if (summary.booting.count > 1)
		screen_say(site->screen,
			"warning: there are several boot servers (%s), and firmware takes any of them. Unless they serve the same, stop all but one",
			summary.booting.text);
	bios = !faults[PXE_BIOS] && ask_has_address(ask, PXE_BIOS);
	uefi = !faults[PXE_UEFI] && ask_has_address(ask, PXE_UEFI);
	if (!bios || !uefi)
		return err_set(err, E_CHECK, "%s machines would not boot here",
			bios   ? "UEFI"
			: uefi ? "BIOS"
			       : "BIOS and UEFI");
	screen_say(site->screen, "BIOS and UEFI machines would boot here");
	return 0;
}

int ask_explain(const struct site *site, struct err *err)
{
	struct ask ask CLEANUP(ask_done) = {.is_open = false};
	char mac[MAC_TEXT_MAX];
	struct summary summary;

	TRY(ask_open(&ask, site->env, &site->link, err));
	if (!ask.has_carrier)
		return err_set(err, E_CHECK,
			"%s has no carrier: connect it, or name another link as serve.link in the cluster file",
			site->link.name);
	mac_format(ask.mac, mac);
	screen_say(site->screen, "asking on %s as a machine with the MAC %s",
		site->link.name, mac);
	while (!ask_turn(&ask, true))
		ask_wait(&ask);
	summary = sum_up(&ask);
	if (summary.leasing.count || summary.booting.count)
		return explain(&ask, site, err);
	return err_set(err, E_CHECK,
		"nobody answers on %s. Is 'promenade serve' running? If the machines are on another link or VLAN, name that as serve.link in the cluster file. If the servers are behind a router, have that relay DHCP. If the network has no DHCP server, run 'promenade serve FILE' with serve.dhcp.range",
		site->link.name);
}

void ask_warn(const struct ask *ask, const struct site *site)
{
	const struct cluster_serve *serve = &site->document.serve;
	const struct summary summary = sum_up(ask);
	struct servers_seen others = {.count = 0};
	struct address own = site->link.address;

	/* With relays, the machines need not be on this link. */
	if (!summary.leasing.count && !serve->range && !serve->relayed.count)
		screen_say(site->screen,
			"warning: no DHCP server answers on %s, and machines boot only with an address. If the network has none, have this host give them: serve.dhcp.range",
			site->link.name);
	warn_of_leases(site, &summary);
	IGNORE_RESULT(address_parse(site->host, &own)); /* which it is */
	for (size_t i = 0; i < summary.booting.count; i++)
		if (!address_equal(&summary.booting.all[i], &own) &&
			!address_equal(&summary.booting.all[i], &site->link.address))
			add_server(&others, &summary.booting.all[i]);
	if (others.count)
		screen_say(site->screen,
			"warning: another boot server is offered on %s (%s), and machines may boot from there: 'promenade serve --ask' shows what it offers",
			site->link.name, others.text);
}

int ask_check_alone(const struct site *site, struct err *err)
{
	struct ask ask CLEANUP(ask_done) = {.is_open = false};
	struct summary summary = {.leasing.count = 0};
	struct err minor = ERR_INIT;

	if (ask_open(&ask, site->env, &site->link, &minor) < 0 || !ask.has_carrier) {
		screen_say(site->screen,
			"warning: nobody can be asked on %s (%s): make sure that its network has no other DHCP server",
			site->link.name, minor.code ? minor.text : "it has no carrier");
		return 0;
	}
	screen_say(site->screen, "asking whether %s has a DHCP server already",
		site->link.name);
	while (!ask_turn(&ask, false) && !sum_up(&ask).leasing.count)
		ask_wait(&ask);
	summary = sum_up(&ask);
	if (summary.leasing.count)
		return err_set(err, E_CHECK,
			"%s gives addresses on %s already, and a second DHCP server would break that network: take serve.dhcp out of the cluster file, so that this host only adds where to boot from; or name another link as serve.link",
			summary.leasing.text, site->link.name);
	ask_warn(&ask, site);
	return 0;
}
