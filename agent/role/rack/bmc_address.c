/* SPDX-License-Identifier: MIT */
#include "role/rack/bmc_address.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "role/role_mistake.h"
#include "role/role_tree.h"

struct bmc_address bmc_address_of(const char *url)
{
	struct bmc_address address = {.is_ipmi = str_has_prefix(url, "ipmi:")};
	const char *host = strchr(url, '/') + 2, *path = host + strcspn(host, "/");
	const bool is_ipv6 = *host == '[';
	const size_t len = strcspn(host + is_ipv6, is_ipv6 ? "]" : ":/");
	const char *port = host + len + (is_ipv6 ? 2 : 0);

	for (size_t i = 0; i < len; i++)
		address.host[i] = (char)tolower((unsigned char)host[is_ipv6 + i]);
	address.port = *port == ':'      ? (unsigned int)strtoul(port + 1, NULL, 10)
		       : address.is_ipmi ? 623
					 : 443;
	(void)snprintf(address.origin, sizeof(address.origin),
		is_ipv6 ? "%s://[%s]:%u" : "%s://%s:%u",
		address.is_ipmi ? "ipmi" : "https", address.host, address.port);
	if (strlen(path) > strlen("/redfish/v1/Systems/"))
		str_copy_bytes(address.system, sizeof(address.system), path,
			strlen(path) - str_has_suffix(path, "/"));
	(void)str_copy(address.id, sizeof(address.id),
		PATH("%s%s", address.origin, address.system));
	return address;
}

static const char *find_mistake(const struct cluster_machine *machine,
	const struct tree_node *own, struct strlist *seen)
{
	const struct cluster_bmc *bmc = &machine->bmc;
	struct bmc_address address;

	if (!bmc->url && own && own->first)
		return "'bmc.url' is missing";
	if (!bmc->url)
		return machine->match.present ? NULL : "'match' is missing";
	address = bmc_address_of(bmc->url);
	if (machine->match.cloud)
		return "a cloud VM has no 'bmc'";
	if (strlist_has(seen, address.id))
		return "another machine has the same 'bmc.url'";
	strlist_add(seen, address.id);
	if (address.is_ipmi && (bmc->pin || bmc->boots_by_http))
		return "'bmc.pin' and 'bmc.boot: http' need Redfish";
	if (!address.is_ipmi && tree_child(own, "firmware"))
		return "'bmc.firmware' is for IPMI; with Redfish the machine keeps its boot mode";
	if (bmc->console_command && bmc->console != CLUSTER_CONSOLE_SSH)
		return "'bmc.consoleCommand' needs 'console: ssh'";
	return NULL;
}

void bmc_check_machines(const struct cluster_document *document,
	const struct tree_node *written, struct role_mistakes *mistakes)
{
	const struct tree_node *node = tree_child(written, "machines")->first;
	struct strlist seen CLEANUP(strlist_done) = STRLIST_INIT;

	for (size_t i = 0; i < document->machine_count; i++, node = node->next) {
		const char *mistake = find_mistake(
			&document->machines[i], tree_child(node, "bmc"), &seen);

		if (mistake)
			role_mistake_add(mistakes, node->place, "%s", mistake);
	}
}
