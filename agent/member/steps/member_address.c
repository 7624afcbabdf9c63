/* SPDX-License-Identifier: MIT */
#include "member/steps/member_address.h"

#include <stdio.h>
#include <string.h>
#include <time.h>

#include "base/fs.h"
#include "formats/json.h"
#include "kube/api/client.h"
#include "kube/assets/manifests.h"
#include "kube/etcd/data_dir.h"
#include "kube/pki/pki_external.h"
#include "member/control/join_record.h"
#include "member/data/local_etcd.h"
#include "member/etcd/recover.h"
#include "member/identity/move.h"
#include "member/kubelet/kubelet_parts.h"
#include "member/steps/member_guard.h"
#include "net/wire/address_owner.h"
#include "record/record.h"

static void read_recorded(const struct env *env, char address[64])
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	json_t *pod CLEANUP(json_done) = NULL;

	IGNORE_RESULT(join_record_read(env, &text, NULL));
	record_value(&text, "address", address, 64);
	/* kubeadm has made it. */
	if (!*address && fs_exists(env->target_fd, etcd_paths(env).member) &&
		manifest_read(env->target_fd, "", COMPONENT_API_SERVER, &pod, NULL) == 0)
		(void)str_copy(address, 64, manifest_flag(pod, "advertise-address"));
}

static bool is_only_member(const struct env *env)
{
	struct etcd_database database;
	bool only;

	if (local_etcd_read_database(env, &database, NULL) < 0)
		return false;
	only = database.members.count == 1;
	etcd_members_done(&database.members);
	return only;
}

/* A recovery leaves one member, and all others join again. */
bool member_address_is_free(const struct env *env, const struct role *role)
{
	return is_only_member(env) || recover_is_due(env, role);
}

/* True when the role's endpoint is the new address, and the cluster's is still the old one. */
static bool endpoint_follows(
	const struct step_context *context, const struct member_address *address)
{
	struct client admin CLEANUP(client_done) = {.api = NULL};

	return move_url_is_at(context->role->cluster.endpoint, address->node) &&
	       (move_is_interrupted(context->env) ||
		       (client_open(context->env, CLIENT_ADMIN, NULL, 0, &admin, NULL) ==
				       0 &&
			       move_url_is_at(admin.config.server, address->recorded)));
}

/* True when the machine has its old address, and only advertiseAddress says that it will have the
 * new one. A typing error must not take a working cluster down. */
static bool seems_to_stay(
	const struct step_context *context, const struct member_address *address)
{
	struct step_context without = *context;
	struct role role = *context->role;
	char own[64];
	bool certain;

	role.cluster.advertise_address = NULL;
	without.role = &role;
	return address_is_local(address->recorded) && !address_is_local(address->node) &&
	       (kubelet_node_ip(&without, own, &certain) < 0 ||
		       strcmp(own, address->node) != 0);
}

/* True when the role's endpoint has a port that is neither the running endpoint's nor the API server's. */
static bool changes_port(const struct step_context *context)
{
	const char *port = strrchr(context->role->cluster.endpoint, ':');
	struct client admin CLEANUP(client_done) = {.api = NULL};
	json_t *pod CLEANUP(json_done) = NULL;

	return client_open(context->env, CLIENT_ADMIN, NULL, 0, &admin, NULL) == 0 &&
	       !str_has_suffix(admin.config.server, port) &&
	       manifest_read(context->env->target_fd, "", COMPONENT_API_SERVER, &pod,
		       NULL) == 0 &&
	       strcmp(manifest_flag(pod, "secure-port"), port + 1) != 0;
}

/* NULL when the only member may move. A lease alone is no request to move: the machine may have
 * its old address as well, at which load balancers and workers reach it. */
static const char *find_obstacle(
	const struct step_context *context, const struct member_address *address)
{
	const struct role_cluster *cluster = &context->role->cluster;
	const char *shared = cluster->virtual_address.address;

	if (!strchr(address->node, ':') != !strchr(address->recorded, ':'))
		return "It cannot move to an address of another IP family";
	if (move_url_is_at(cluster->endpoint, address->recorded) &&
		!(shared && strcmp(shared, address->recorded) == 0))
		return "To move it, set both advertiseAddress and endpoint to the new address";
	if (member_check_keys(context->env, NULL) < 0)
		return "It cannot move until the CA keys are back in '/etc/kubernetes/pki'";
	if (pki_external_lacks(
		    context->env->target_fd, address->node, (int64_t)time(NULL)))
		return "It cannot move until you add the new address to the server and peer certificates that you have issued yourself";
	if (endpoint_follows(context, address))
		return changes_port(context)
			       ? "A move does not change the API server's port: keep the previous port in 'endpoint'"
			       : NULL;
	if (!cluster->advertise_address)
		return "To move it, set advertiseAddress to the new address";
	return seems_to_stay(context, address)
		       ? "It moves at the first netboot in which the machine has the new address"
		       : NULL;
}

static void decide_move(const struct step_context *context, struct member_address *ret)
{
	const struct env *env = context->env;
	const char *obstacle = NULL;
	char rejoin[ERR_TEXT_MAX];

	if (member_address_is_free(env, context->role)) {
		obstacle = find_obstacle(context, ret);
		ret->is_stuck = obstacle && endpoint_follows(context, ret);
	} else {
		IGNORE_RESULT(snprintf(rejoin, sizeof(rejoin),
			"To move it while the other control planes have a quorum, stop kubelet, move '%.100s' to a backup directory outside of '%.100s', remove '%s', and reboot. Without a quorum use cluster.recover",
			etcd_paths(env).member, etcd_paths(env).data,
			join_record_path(env)));
		obstacle = rejoin;
	}
	ret->moves = !obstacle;
	if (obstacle)
		(void)snprintf(ret->warning, sizeof(ret->warning),
			"this control plane was made with the address %.45s, and the node will have %.45s: etcd and the API server cannot start without the old one. %.320s",
			ret->recorded, ret->node, obstacle);
}

int member_address_find(
	const struct step_context *context, struct member_address *ret, struct err *err)
{
	const char *given = context->role->cluster.advertise_address;
	int rc;

	*ret = (struct member_address){.moves = false};
	rc = kubelet_node_ip(context, ret->node, &ret->certain);
	if (rc < 0)
		return err_errno(err, -rc, "find the node's address");
	if (given) {
		(void)str_copy(ret->node, sizeof(ret->node), given);
		ret->certain = true;
	}
	read_recorded(context->env, ret->recorded);
	/* A boot without network tells nothing. */
	if (*ret->node && !*ret->recorded && !ret->certain)
		(void)snprintf(ret->warning, sizeof(ret->warning),
			"this control plane is made with the address %s, but the installed OS may get another one, with which etcd and the API server cannot start: if so, add cluster.advertiseAddress to the role before the machine boots",
			ret->node);
	if (*ret->node && *ret->recorded && ret->certain &&
		strcmp(ret->node, ret->recorded) != 0)
		decide_move(context, ret);
	(void)str_copy(ret->advertised, sizeof(ret->advertised),
		ret->moves || !*ret->recorded ? ret->node : ret->recorded);
	/* An interrupted move that the role no longer asks for is reverted. */
	ret->moves |= *ret->recorded && move_is_interrupted(context->env);
	return 0;
}

int member_address_for_kubelet(
	const struct step_context *context, char address[64], struct err *err)
{
	const char *given = context->role->cluster.advertise_address;
	struct member_address member;

	if (!given || strcmp(address, given) != 0)
		return 0;
	TRY(member_address_find(context, &member, err));
	if (strcmp(member.advertised, given) != 0 &&
		address_is_local(member.advertised) && !address_is_local(given))
		(void)str_copy(address, 64, member.advertised);
	return 0;
}
