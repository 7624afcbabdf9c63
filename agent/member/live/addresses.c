/* SPDX-License-Identifier: MIT */
#include "member/live/addresses.h"

#include <errno.h>
#include <string.h>

#include "base/fs.h"
#include "formats/json.h"
#include "host/probe/probe.h"
#include "host/systemd.h"
#include "net/wire/address_owner.h"
#include "steps/edit/edit.h"
#include "steps/network/node_ip.h"

#define ENDPOINTS_PATH "/api/v1/namespaces/default/endpoints/kubernetes"
#define CONTROL_PLANES_PATH                                                              \
	"/api/v1/nodes?labelSelector=node-role.kubernetes.io%2Fcontrol-plane"
#define NODE_IP_FLAG "--node-ip="
/* Exists from before kubelet's flag is changed until the pod network has been restarted. */
#define MOVING_PATH "run/promenade/new-address"
#define RESTART_DUE_PATH "run/promenade/new-address-restart"
#define LINK_PATH                                                                        \
	"run/promenade/address-link" /* the interface that has had the node's address */
#define REPORT_WAIT_S 20

static void add_once(struct strlist *list, const char *text)
{
	struct address address;

	if (address_parse(text, &address) && address_is_unicast(&address) &&
		!strlist_has(list, text))
		strlist_add(list, text);
}

static void add_all_once(struct strlist *list, const struct strlist *more)
{
	for (size_t i = 0; i < more->count; i++)
		add_once(list, more->items[i]);
}

/* While the endpoint changes, the lines belong to the boots that carry that out. */
static bool has_lines(const struct role_cluster *cluster)
{
	return cluster->action != ROLE_CLUSTER_NONE && cluster->control_planes.count &&
	       !*cluster->kept_endpoint;
}

int addresses_adopt(const struct env *env, struct role_cluster *cluster)
{
	struct strlist all CLEANUP(strlist_done) = STRLIST_INIT;
	const struct strlist own = cluster->control_planes;

	if (!has_lines(cluster))
		return 0;
	TRY(hostname_control_planes(env, cluster->endpoint, &all));
	add_all_once(&all, &own);
	if (all.failed)
		return -ENOMEM;
	cluster->control_planes = all;
	all = own;
	return 0;
}

static int set_lines(struct env *env, const struct role *role,
	const struct strlist *known, struct strlist *wanted, struct strlist *ret_changes,
	struct err *err)
{
	struct role changed = *role; /* borrows */
	struct buf list CLEANUP(buf_done) = BUF_INIT;
	bool is_same = known->count == wanted->count;

	for (size_t i = 0; i < known->count; i++)
		is_same &= strlist_has(wanted, known->items[i]);
	TRY(OOM_IF(known->failed || wanted->failed, err));
	if (is_same)
		return 0;
	strlist_sort(wanted);
	changed.cluster.control_planes = *wanted;
	TRY(hostname_set_control_planes(env, &changed, err));
	buf_add_list(&list, wanted, ", ");
	strlist_printf(ret_changes, "the control planes are now %s", buf_text(&list));
	return 0;
}

int addresses_add_offered(struct env *env, const struct role *own,
	const struct role *offered, struct strlist *ret_changes, struct err *err)
{
	struct strlist known CLEANUP(strlist_done) = STRLIST_INIT,
			     wanted CLEANUP(strlist_done) = STRLIST_INIT;

	if (!has_lines(&own->cluster) || !has_lines(&offered->cluster) ||
		strcmp(own->cluster.endpoint, offered->cluster.endpoint) != 0)
		return 0;
	IGNORE_RESULT(hostname_control_planes(env, own->cluster.endpoint, &known));
	add_all_once(&wanted, &known);
	add_all_once(&wanted, &offered->cluster.control_planes);
	return set_lines(env, own, &known, &wanted, ret_changes, err);
}

static int add_node_addresses(void *list, const json_t *node, struct err *err UNUSED)
{
	const json_t *addresses = json_find(node, "status.addresses");

	for (size_t i = 0; i < json_array_size(addresses); i++)
		add_once(list, json_text_at(json_array_get(addresses, i), "address"));
	return 0;
}

/* A Node reports its own addresses, so they can keep a line, but never add one. */
static int keep_stopped(struct turn *turn, const struct strlist *known,
	struct strlist *wanted, struct err *err)
{
	struct strlist of_nodes CLEANUP(strlist_done) = STRLIST_INIT;
	bool is_complete = true;
	int rc = 0;

	for (size_t i = 0; i < known->count; i++)
		is_complete &= strlist_has(wanted, known->items[i]);
	if (is_complete)
		return 0;
	rc = api_each(turn->client.api, CONTROL_PLANES_PATH, add_node_addresses,
		&of_nodes, err);
	if (rc == -E_FORBIDDEN && role_runs_control_plane(turn->role))
		TRY(turn_grant_lists(turn, err));
	for (size_t i = 0; i < known->count; i++)
		if (rc < 0 || of_nodes.failed || strlist_has(&of_nodes, known->items[i]))
			add_once(wanted, known->items[i]);
	return 0;
}

int addresses_follow_cluster(
	struct turn *turn, struct strlist *ret_changes, struct err *err)
{
	struct strlist known CLEANUP(strlist_done) = STRLIST_INIT,
			     wanted CLEANUP(strlist_done) = STRLIST_INIT;
	json_t *endpoints CLEANUP(json_done) = NULL;
	const json_t *serving = NULL;

	if (!has_lines(&turn->role->cluster))
		return 0;
	TRY(api_get(turn->client.api, ENDPOINTS_PATH, &endpoints, err));
	serving = json_object_get(
		json_array_get(json_object_get(endpoints, "subsets"), 0), "addresses");
	for (size_t i = 0; i < json_array_size(serving); i++)
		add_once(&wanted, json_text_at(json_array_get(serving, i), "ip"));
	if (!wanted.count) /* the only API server has just started */
		return 0;
	IGNORE_RESULT(
		hostname_control_planes(turn->env, turn->role->cluster.endpoint, &known));
	TRY(keep_stopped(turn, &known, &wanted, err));
	return set_lines(turn->env, turn->role, &known, &wanted, ret_changes, err);
}

/* Returns 1 if the address has been replaced on its interface. If that is not known, the DHCP client of another NIC may only have
 * been faster, so the next run decides. */
static int find_successor(
	struct env *env, const char *old, char ret[ADDRESS_TEXT_MAX], struct err *err)
{
	char link[IF_NAMESIZE] = "";

	if (!address_name_link(old, link)) {
		if (fs_read_line(env->run_fd, LINK_PATH, link, sizeof(link)) == 0)
			return address_find_neighbor(old, link, ret);
		*link = '\0';
		if (!address_find_neighbor(old, link, ret))
			return 0;
	}
	return fs_line_is(env->run_fd, LINK_PATH, link)
		       ? 0
		       : env_write_run(env, LINK_PATH, BUF_OF(link), 0644, err);
}

static int move_flag(struct env *env, struct strlist *ret_changes, struct err *err)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT, moved CLEANUP(buf_done) = BUF_INIT;
	struct edits edits CLEANUP(edits_done) = {
		.step = step_kind_name(STEP_KIND_KUBELET)};
	char old[ADDRESS_TEXT_MAX], new[ADDRESS_TEXT_MAX];
	const char *value = NULL;
	struct address parsed;
	int rc = 0;

	TRY(env_read_optional(env, KUBELET_FLAGS_PATH, &text, err));
	value = strstr(buf_text(&text), NODE_IP_FLAG);
	if (!value)
		return 0;
	value += strlen(NODE_IP_FLAG);
	str_copy_bytes(old, sizeof(old), value, strcspn(value, ", \"\n"));
	if (address_parse(old, &parsed) && address_is_unicast(&parsed))
		rc = find_successor(env, old, new, err);
	if (rc <= 0)
		return rc;
	buf_printf(&moved, "%.*s%s%s", (int)(value - text.bytes), text.bytes, new,
		value + strlen(old));
	edits_add_file(&edits, KUBELET_FLAGS_PATH, &moved, 0644, "the node's address");
	TRY(env_write_run(env, MOVING_PATH, BUF_OF(new), 0644, err));
	TRY(env_write_run(env, RESTART_DUE_PATH, BUF_OF(new), 0644, err));
	TRY(edits_apply(env, &edits, err));
	strlist_printf(
		ret_changes, "the node's address has changed from %s to %s", old, new);
	return 0;
}

static bool node_has_address(struct turn *turn, const char *address)
{
	struct strlist reported CLEANUP(strlist_done) = STRLIST_INIT;
	json_t *node CLEANUP(json_done) = NULL;
	struct err ignored = ERR_INIT;

	return api_get(turn->client.api, PATH("/api/v1/nodes/%s", turn->role->name),
		       &node, &ignored) == 0 &&
	       add_node_addresses(&reported, node, &ignored) == 0 &&
	       strlist_has(&reported, address);
}

/* flannel, Calico, Cilium and kube-proxy read the node's address when they start. */
static int restart_network_pod(void *api, const json_t *pod, struct err *err)
{
	if (!json_is_true(json_find(pod, "spec.hostNetwork")) ||
		!api_json_find(
			json_find(pod, "metadata.ownerReferences"), "kind", "DaemonSet"))
		return 0;
	return api_delete_object(api,
		PATH("/api/v1/namespaces/%s/pods/%s",
			json_find_text(pod, "metadata.namespace"),
			json_find_text(pod, "metadata.name")),
		pod, err);
}

int addresses_follow_lease(
	struct turn *turn, struct strlist *ret_changes, struct err *err)
{
	static const char *const restart[] = {"restart", "kubelet.service", NULL};
	const struct role *role = turn->role;
	struct env *env = turn->env;
	char address[ADDRESS_TEXT_MAX];
	int seconds = 0;

	if (role->cluster.role != ROLE_NODE_WORKER || !probe_is_own_kernel(env) ||
		!systemd_runs(env) ||
		role_map_get(&role->node.kubelet.extra_args, "node-ip"))
		return 0;
	TRY(move_flag(env, ret_changes, err));
	if (fs_read_line(env->run_fd, MOVING_PATH, address, sizeof(address)) < 0)
		return 0;
	if (fs_exists(env->run_fd, RESTART_DUE_PATH)) {
		TRY(systemd_call(env, restart, err));
		TRY(fs_remove(env->sys, env->run_fd, RESTART_DUE_PATH, err));
		seconds = REPORT_WAIT_S;
	}
	while (!node_has_address(turn, address)) {
		if (seconds-- == 0)
			return err_set(err, E_NOT_YET,
				"the Node does not have the address %s yet", address);
		env->sleep_ms(1000);
	}
	TRY(api_each(turn->client.api,
		PATH("/api/v1/pods?fieldSelector=spec.nodeName%%3D%s", role->name),
		restart_network_pod, turn->client.api, err));
	return fs_remove(env->sys, env->run_fd, MOVING_PATH, err);
}
