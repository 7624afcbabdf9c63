/* SPDX-License-Identifier: MIT */
#include "member/identity/reclaim.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "formats/json.h"
#include "formats/url.h"
#include "kube/api/client.h"
#include "member/control/join_record.h"
#include "member/data/local_etcd.h"
#include "model/plan.h"
#include "net/wire/address_owner.h"
#include "record/record.h"

static const struct call_limits brief = {.connect_ms = 2000, .request_ms = 4000};

struct owner {
	char machine[64], node[256], address[64];
};

/* False when the disk has neither record nor marker. */
static bool read_owner(const struct env *env, struct owner *ret)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	const bool found = join_record_read_claim(env, &text);

	record_value(&text, "machine", ret->machine, sizeof(ret->machine));
	record_value(&text, "node", ret->node, sizeof(ret->node));
	record_value(&text, "address", ret->address, sizeof(ret->address));
	return found;
}

/* Without a name and an address there is nothing to compare, and claim_read() refuses the file. */
bool reclaim_is_due(const struct control_plane_config *config)
{
	struct owner owner;

	return read_owner(config->env, &owner) && *owner.node && *owner.address &&
	       strcasecmp(owner.machine, control_plane_claim(config).machine) != 0;
}

static int read_error(
	const char *where, long status, const struct buf *body UNUSED, struct err *err)
{
	return err_set(err, E_HTTP, "%s: HTTP %ld", where, status);
}

/* Only its metrics say to which peers a member is connected (etcd's rafthttp/peer_status.go). This
 * finds the member also where this machine has its address, or no route to it. */
static bool is_connected(
	struct env *env, const struct local_etcd *local, const char *url, uint64_t id)
{
	const struct call_config config = {.endpoints = &local->urls,
		.ca_pem = local->ca.bytes,
		.client_cert_pem = local->certificate.bytes,
		.client_key_pem = local->key.bytes,
		.limits = brief};
	const struct call call = {.method = "GET",
		.path = "/metrics",
		.accept = "text/plain",
		.endpoint = url,
		.once = true};
	struct caller *caller CLEANUP(caller_free) = NULL;
	struct buf metrics CLEANUP(buf_done) = BUF_INIT;
	struct err ignored = ERR_INIT;
	char active[48];

	if (caller_new(env, &config, "etcd", read_error, &caller, &ignored) < 0 ||
		caller_run(caller, &call, &metrics, &ignored) < 0)
		return false;
	(void)snprintf(active, sizeof(active), ",Remote=\"%" PRIx64 "\"} 1", id);
	for (char *rest = metrics.bytes, *line; (line = strsep(&rest, "\n"));)
		if (str_has_prefix(line, "etcd_network_active_peers{") &&
			str_has_suffix(line, active))
			return true;
	return false;
}

static int check_peers(struct env *env, struct err *err)
{
	struct local_etcd local CLEANUP(local_etcd_done) = {.pod = NULL};
	const struct etcd_member *own;

	if (local_etcd_open(env, &local, &(struct err)ERR_INIT) < 0)
		return 0;
	own = etcd_members_by_peer(&local.database.members, local.peer_url);
	for (size_t i = 0; own && i + 1 < local.urls.count; i++)
		if (is_connected(env, &local, local.urls.items[i], own->id))
			return err_set(err, E_EXISTS,
				"the member at '%.80s' is connected to it",
				local.urls.items[i]);
	return 0;
}

int reclaim_ask_etcd(struct env *env, const char *address)
{
	struct local_etcd local CLEANUP(local_etcd_done) = {.pod = NULL};
	struct err why = ERR_INIT;
	struct etcd_status status;
	char url[URL_SERVER_SIZE];

	TRY(strlist_add(&local.urls, url_of_server(address, URL_ETCD_PORT, url)));
	TRY(local_etcd_connect(env, &local, &brief, &why));
	return etcd_status(local.client, url, &status, &why);
}

int reclaim_check_alone(struct env *env, struct err *err)
{
	struct owner owner;
	int rc;

	if (!read_owner(env, &owner))
		return 0;
	if (address_is_duplicate(owner.address))
		return err_set(
			err, E_EXISTS, "another host has the address %s", owner.address);
	/* Whatever answers now is this machine's own etcd. */
	if (local_etcd_runs(env))
		return 0;
	rc = reclaim_ask_etcd(env, owner.address);
	/* A failed handshake counts: the certificates on a copy of a disk may have expired. */
	if (rc == 0 || rc == -E_TLS || rc == -E_NOT_YET)
		return err_set(err, E_EXISTS, "etcd answers at %s", owner.address);
	return check_peers(env, err);
}

int reclaim_check(
	const struct control_plane_config *config, const char *address, struct err *err)
{
	struct err why = ERR_INIT;
	struct owner owner;

	(void)read_owner(config->env, &owner);
	/* First, because with swapped disks another host has this member's address, too. */
	if (strcmp(owner.node, config->role->name) != 0)
		return err_set(err, E_EXISTS,
			"this disk belongs to control plane '%.63s' of machine '%s', but this is another machine, whose role names it '%.63s'. If disks were swapped, put this one back. If the mainboard was replaced, change 'name' back. If this disk is a clone, give this machine a new disk",
			owner.node, owner.machine, config->role->name);
	if (reclaim_check_alone(config->env, &why) < 0)
		return err_set(err, E_EXISTS,
			"this disk belongs to control plane '%.63s' of machine '%s', and another machine is running as that member: %s. If this disk is a clone, switch this machine off and give it a new disk. If this machine replaces the other one, switch the other one off first",
			owner.node, owner.machine, why.text);
	if (!config->role->match.present ||
		plan_match_role(config->facts, config->role, &why) < 0)
		return err_set(err, E_EXISTS,
			"this disk belongs to control plane '%.63s' of machine '%s', but this is machine '%s'. If its mainboard was replaced, set 'match' of '%.63s' to this machine's serial number, UUID or MAC address, and it carries on as the same member",
			owner.node, owner.machine, control_plane_claim(config).machine,
			owner.node);
	if (*address && strcmp(address, owner.address) != 0)
		return err_set(err, E_EXISTS,
			"this disk belongs to control plane '%.63s' of machine '%s'. On other hardware it carries on only at its recorded address %s, but this machine will have %s. Set advertiseAddress to %s, and correct the DHCP reservation if it has one. You can change the address after that boot",
			owner.node, owner.machine, owner.address, address, owner.address);
	return 0;
}

/* A machine that has to join again is refused a Node with another system UUID. In every other case
 * kubelet reports the new one, so a failure here is no error. */
static void update_node(const struct control_plane_config *config)
{
	struct local_etcd local CLEANUP(local_etcd_done) = {.pod = NULL};
	struct strlist servers CLEANUP(strlist_done) = STRLIST_INIT;
	struct client admin CLEANUP(client_done) = {.api = NULL};
	json_t *patch CLEANUP(json_done) = json_pack(
		"{s:{s:{s:s}}}", "status", "nodeInfo", "systemUUID", config->facts->uuid);
	struct err ignored = ERR_INIT;

	if (patch && local_etcd_open(config->env, &local, &ignored) == 0 &&
		local_etcd_api_urls(config->env, &local, &servers, &ignored) == 0 &&
		servers.count > 1 &&
		client_open(config->env, CLIENT_ADMIN, servers.items, servers.count - 1,
			&admin, &ignored) == 0)
		IGNORE_RESULT(api_patch(admin.api, API_PATCH_MERGE,
			PATH("/api/v1/nodes/%s/status", config->role->name), patch, NULL,
			&ignored));
}

int reclaim_run(const struct control_plane_config *config, struct err *err)
{
	update_node(config);
	return join_record_set(
		config->env, "machine", control_plane_claim(config).machine, err);
}
