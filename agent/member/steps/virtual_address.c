/* SPDX-License-Identifier: MIT */
/*
 * Step address: cluster.virtualAddress, by the distribution's keepalived (VRRP, RFC 5798). It runs in a
 * unit of its own, beside whatever the OS's keepalived.service does.
 */
#include <stdio.h>
#include <string.h>

#include "base/fs.h"
#include "member/steps/cluster_parts.h"
#include "member/steps/settings.h"
#include "member/steps/steps.h"
#include "steps/edit/own_units.h"

#define PROGRAM "/usr/sbin/keepalived"

bool virtual_address_read(
	const struct env *env, char address[48], unsigned int *router_id)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	const char *id, *block;

	if (env_read(env, VIRTUAL_ADDRESS_CONFIG, &text, NULL) < 0)
		return false;
	id = strstr(buf_text(&text), "virtual_router_id");
	block = strstr(buf_text(&text), "virtual_ipaddress {");
	return id && block &&
	       sscanf(block, "virtual_ipaddress { %47[0-9a-fA-F.:]", address) == 1 &&
	       sscanf(id, "virtual_router_id %3u", router_id) == 1;
}

/* A deprecated IPv6 address is not chosen as the source of the machine's own connections. */
static const char *lifetime_of(const char *address)
{
	return strchr(address, ':') ? " preferred_lft 0" : "";
}

static int compute(
	struct step_context *context, struct edits *ret, struct err *err UNUSED)
{
	const struct role_cluster *cluster = &context->role->cluster;
	const char *address = cluster->virtual_address.address;
	const char *next = cluster->next_address;
	char id[16];

	(void)snprintf(id, sizeof(id), "%u", cluster->virtual_address.router_id);
	edits_add_units(ret, context->env, context->role, STEP_KIND_ADDRESS,
		HOLES({"address", cluster->advertise_address}, {"router_id", id},
			{"virtual", address}, {"lifetime", lifetime_of(address)},
			{"has_next", *next ? "" : NULL}, {"next", next},
			{"next_lifetime", lifetime_of(next)}));
	if (!fs_exists(context->env->target_fd, PROGRAM))
		strlist_printf(&ret->warnings,
			"this machine will not take the address %s, because the installed OS has no '" PROGRAM
			"': install the package keepalived, and reboot",
			address);
	return 0;
}

const struct step_ops step_address_ops = {
	.name = "address", .writes_target = true, .compute = compute};
