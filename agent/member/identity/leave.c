/* SPDX-License-Identifier: MIT */
#include "member/identity/leave.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/fs.h"
#include "crypto/certificate.h"
#include "formats/json.h"
#include "kube/api/client.h"
#include "kube/assets/manifests.h"
#include "kube/pki/identity.h"
#include "member/config/pod_settings.h"
#include "member/data/aside.h"
#include "member/etcd/members.h"
#include "member/etcd/scratch.h"
#include "member/identity/reclaim.h"
#include "member/upgrade/turn.h"
#include "member/worker/join.h"
#include "record/record.h"
#include "units/units.h"

#define CNI_DIR "/etc/cni/net.d"
#define PODS_DIR "/var/lib/kubelet/pods"
#define NODE_PREFIX "system:node:"
#define API_MS 20000U

/* kubelet's unit starts only where one of the first two is, so a kill leaves nothing that runs. */
static const char *const files[] = {JOIN_KUBELET_CONF, JOIN_BOOTSTRAP_CONF, CLIENT_ADMIN,
	"/etc/kubernetes/super-admin.conf", "/etc/kubernetes/controller-manager.conf",
	"/etc/kubernetes/scheduler.conf", CNI_DIR "/10-flannel.conflist"};

/* They are emptied, because each may be a file system of its own. The images of the engine stay,
 * and kubelet removes containers that its next cluster does not know. `kubeadm upgrade` leaves copies
 * of etcd's data in tmp. */
static const char *const folders[] = {MANIFEST_DIR, RECORD_PARKED, "/etc/kubernetes/pki",
	"/etc/kubernetes/tmp", ETCD_DEFAULT_DATA_DIR, "/var/lib/kubelet", "/var/lib/cni"};

/* While a CA is replaced, the file has the old one and the new one. */
static bool stays(const struct env *env, const struct role_cluster *cluster)
{
	return cluster->action != ROLE_CLUSTER_NONE &&
	       identity_check_ca(env, &cluster->ca_cert_hashes, &(struct err)ERR_INIT) ==
		       0;
}

bool leave_has_begun(const struct env *env)
{
	return fs_exists(env->target_fd, RECORD_LEAVING);
}

bool leave_is_due(const struct env *env, const struct role *role)
{
	char *pin = role->cluster.leave.ca_cert_hash;
	const struct strlist pins = {.items = &pin, .count = 1};

	return leave_has_begun(env) ||
	       (pin && identity_check_ca(env, &pins, &(struct err)ERR_INIT) == 0 &&
		       !stays(env, &role->cluster));
}

bool leave_has_left(const struct env *env, const struct role *role)
{
	char pin[CERTIFICATE_PIN_SIZE + 1];
	const bool has_begun = leave_has_begun(env);

	return fs_read_line(env->target_fd, has_begun ? RECORD_LEAVING : RECORD_LEFT, pin,
		       sizeof(pin)) == 0 &&
	       role_has_pin(&role->cluster, pin) &&
	       (has_begun || !stays(env, &role->cluster));
}

/* The rest of such a role is not for a member: it may have no kubelet, or replace its identity. */
int leave_check_pin(const struct env *env, const struct role *role, struct err *err)
{
	char *pin = role->cluster.leave.ca_cert_hash;

	if (!pin || stays(env, &role->cluster) ||
		identity_check_ca(env, &(struct strlist){.items = &pin, .count = 1},
			&(struct err)ERR_INIT) != -E_TRUST ||
		fs_line_is(env->target_fd, RECORD_LEFT, pin))
		return 0;
	return err_set(err, E_ROLE,
		"this machine stays in its cluster, because cluster.leave names another cluster: set leave.caCertHash to the pin in 'caCertHashes' of this machine's previous role");
}

void leave_places(struct strlist *ret)
{
	for (size_t i = 0; i < ARRAY_LEN(folders); i++)
		strlist_add(ret, folders[i]);
	strlist_add(ret, RECORD_ETCD);
	strlist_add(ret, RECORD_UPGRADE_COPY);
}

/* One of two voters can only be removed with its own vote. So its etcd runs as its pod would. */
static int start_member(const struct leave *leave, struct local_etcd *local,
	struct scratch *scratch, struct err *err)
{
	const json_t *words = json_object_get(manifest_container(local->pod), "command");
	struct strlist command CLEANUP(strlist_done) = STRLIST_INIT;

	TRY(scratch_find_programs(scratch, err));
	if (!*scratch->etcd)
		return scratch_lacks(scratch, "etcd", err);
	for (size_t i = 0; json_is_string(json_array_get(words, i)); i++)
		strlist_add(&command, json_string_value(json_array_get(words, i)));
	/* The pod's flag is the path inside of its container. */
	if (command.count)
		command_set(&command, "data-dir", etcd_paths(leave->env).data);
	TRY(OOM_IF(command.failed || !command.count, err));
	TRY(temporary_loopback_up(leave->env, err));
	TRY(temporary_start(leave->env,
		&(struct temporary_program){
			"etcd", scratch->etcd, &command, local->name, "127.0.0.1"},
		&scratch->server, err));
	return temporary_wait(scratch->server,
		&(struct temporary_probe){members_probe_quorum, local, 60}, err);
}

/* servers are those of all members, this machine's last. Workers and add-ons have the endpoint that
 * admin.conf has. A Go client takes the next address of a name only where it gets no connection. */
static int check_needed(
	const struct leave *leave, const struct strlist *servers, struct err *err)
{
	const struct role_cluster *next = &leave->role->cluster;
	struct client admin CLEANUP(client_done) = {.api = NULL};

	if (servers->count == 1)
		return err_set(err, E_CONFLICT,
			"it is the last control plane, and the cluster would end with it");
	if (next->leave.force)
		return 0;
	if (client_open(leave->env, CLIENT_ADMIN, NULL, 0, &admin, NULL) == 0 &&
		strcmp(client_endpoint(&admin, leave->earlier->cluster.endpoint),
			servers->items[servers->count - 1]) == 0)
		return err_set(err, E_CONFLICT,
			"the cluster's endpoint '%.100s' is this machine, and the workers would be cut off",
			servers->items[servers->count - 1]);
	if (leave->earlier->cluster.control_planes.count &&
		next->action != ROLE_CLUSTER_NONE &&
		next->role == ROLE_NODE_CONTROL_PLANE)
		return err_set(err, E_CONFLICT,
			"its nodes have this address in /etc/hosts, and would stay with another cluster's API server: have it leave first, reboot them, and then hand it over");
	return 0;
}

int leave_check(const struct leave *leave, struct err *err)
{
	struct local_etcd local CLEANUP(local_etcd_done) = {.pod = NULL};
	struct strlist servers CLEANUP(strlist_done) = STRLIST_INIT;

	if (leave->role->cluster.leave.force ||
		!fs_exists(leave->env->target_fd, MANIFEST_DIR "/etcd.yaml"))
		return 0;
	TRY(members_open(leave->env, &local, err));
	TRY(local_etcd_api_urls(leave->env, &local, &servers, err));
	return check_needed(leave, &servers, err) < 0 ? err_wrap(err, "it may not leave")
						      : 0;
}

/* The member is named by its ID: a machine that has replaced this one may have its name. ret gets
 * the API servers of all members. */
static int leave_etcd(const struct leave *leave, struct strlist *ret, struct err *err)
{
	struct env *env = leave->env;
	struct local_etcd local CLEANUP(local_etcd_done) = {.pod = NULL};
	struct scratch scratch CLEANUP(scratch_done) = {.env = env,
		.role = leave->earlier->name ? leave->earlier : leave->role,
		.facts = leave->facts};
	char id[24];
	int rc;

	if (!fs_exists(env->target_fd, MANIFEST_DIR "/etcd.yaml"))
		return err_set(err, E_CONFLICT,
			"it has etcd's data and no '" MANIFEST_DIR
			"/etcd.yaml': put that file back");
	TRY(local_etcd_open(env, &local, err));
	TRY(local_etcd_api_urls(env, &local, ret, err));
	if (members_is_stale(env))
		return 0;
	TRY(check_needed(leave, ret, err));
	scratch.image = local.image;
	if (members_need_own_vote(&local) &&
		start_member(leave, &local, &scratch, err) < 0)
		return err_wrap(err,
			"etcd needs this member's vote; while the machine runs, 'promenade etcd remove %s' does the same",
			local.name);
	(void)snprintf(id, sizeof(id), "%" PRIx64, members_own_id(env, &local));
	rc = members_remove(env, &local, id, err);
	return rc == -E_NOT_FOUND ? 0 : rc;
}

/* The name in kubelet's certificate: the role may give the machine a new one. */
static int read_name(
	const struct client *node, char name[CERTIFICATE_NAME_MAX + 1], struct err *err)
{
	const struct buf *pem = &node->config.certificate_pem;
	struct certificate_info info CLEANUP(certificate_info_done) = {.ca = false};

	TRY(certificate_read(buf_text(pem), pem->len, CLIENT_NODE, &info, err));
	if (!str_has_prefix(info.common_name, NODE_PREFIX))
		return err_set(err, E_FORMAT, "'" CLIENT_NODE "' is not of a node");
	(void)str_copy(
		name, CERTIFICATE_NAME_MAX + 1, info.common_name + strlen(NODE_PREFIX));
	return 0;
}

/* True when a machine with another disk has taken the name since. */
static bool is_of_another(const struct env *env, const json_t *node)
{
	const char *id =
		json_text_at(json_object_get(json_object_get(node, "status"), "nodeInfo"),
			"machineID");
	char own[40];

	return *id &&
	       fs_read_line(env->target_fd, "/etc/machine-id", own, sizeof(own)) == 0 &&
	       strcmp(id, own) != 0;
}

/* name gets that of the Node. 1: the machine may not delete it. An API server may be starting, or
 * have lost its etcd for a moment. */
static int leave_api(const struct leave *leave, const struct strlist *servers,
	char name[CERTIFICATE_NAME_MAX + 1], struct err *err)
{
	struct env *env = leave->env;
	struct turn turn CLEANUP(turn_done) = {env, leave->earlier, .http = leave->http};
	struct client client CLEANUP(client_done) = {.api = NULL};
	json_t *node CLEANUP(json_done) = NULL;
	const uint64_t end_ms = env->now_ms() + API_MS;
	char path[32 + CERTIFICATE_NAME_MAX];
	int rc;

	TRY(client_open(
		env, CLIENT_NODE, servers->items, servers->count, &turn.client, err));
	TRY(read_name(&turn.client, name, err));
	TRY(client_open(env,
		fs_exists(env->target_fd, CLIENT_ADMIN) ? CLIENT_ADMIN : CLIENT_NODE,
		servers->items, servers->count, &client, err));
	(void)snprintf(path, sizeof(path), "/api/v1/nodes/%s", name);
	while ((rc = api_get(client.api, path, &node, err)) < 0 &&
		(rc == -E_FORBIDDEN || err_class(rc) == ERR_CLASS_RETRY) &&
		env->now_ms() < end_ms)
		env->sleep_ms(1000);
	if ((rc < 0 && rc != -E_NOT_FOUND) || is_of_another(env, node))
		return rc;
	if (leave->earlier->name) /* begin() tells of a turn that stays */
		IGNORE_RESULT(turn_read(env, &turn.note, err) < 0 ||
			      turn_end(&turn, TURN_NONE, err) < 0);
	rc = node ? api_delete_object(client.api, path, node, err) : 0;
	/* A conflict means that its Node is gone, and another machine has the name. */
	return rc == -E_CONFLICT ? 0 : rc == -E_FORBIDDEN ? 1 : rc;
}

/* A clone must not remove the member and the Node of the original. */
static bool is_clone(const struct leave *leave)
{
	const struct control_plane_config config = {
		.env = leave->env, .facts = leave->facts, .role = leave->role};

	return reclaim_is_due(&config) && reclaim_check_alone(leave->env, NULL) < 0;
}

static int leave_cluster(
	const struct leave *leave, struct strlist *warnings, struct err *err)
{
	const int fd = leave->env->target_fd;
	const bool is_learner = members_learner_id(leave->env);
	const bool has_etcd = is_learner || fs_exists(fd, MANIFEST_DIR "/etcd.yaml") ||
			      (fs_exists(fd, etcd_paths(leave->env).member) &&
				      !aside_is_parked(leave->env));
	const bool force = leave->role->cluster.leave.force;
	struct strlist servers CLEANUP(strlist_done) = STRLIST_INIT;
	char name[CERTIFICATE_NAME_MAX + 1] = "NAME";
	int rc;

	if (is_clone(leave)) {
		strlist_add(warnings,
			"this disk is a clone of a control plane that runs on another machine: its etcd member and its Node stay in the cluster");
		return 0;
	}
	if (has_etcd && (is_learner ? members_remove_learner(leave->env, err)
				    : leave_etcd(leave, &servers, err)) < 0) {
		if (!force)
			return err->code;
		if (servers.count != 1)
			strlist_printf(warnings,
				"its member may still be in etcd ('promenade etcd remove' on another control plane): %s",
				err->text);
	}
	/* A join has not come so far, or this was the only API server. */
	if (!fs_exists(fd, CLIENT_NODE) || servers.count == 1)
		return 0;
	if (!servers.count && leave->earlier->cluster.endpoint)
		TRY(api_endpoints(&leave->earlier->cluster, &servers, err));
	rc = leave_api(leave, &servers, name, err);
	/* Without its member a control plane has nothing to go back to. */
	if (rc < 0 && !force && !has_etcd)
		return rc;
	if (rc)
		strlist_printf(warnings,
			"its Node stays, so back it up and run 'kubectl delete node %s': %s",
			name, err->text);
	return 0;
}

/* What is mounted beneath may be a volume, which is not the node's. What a pod has written must not
 * fail the step, because each later boot would fail in the same way. */
static int empty_folder(const struct env *env, const char *folder,
	struct strlist *warnings, struct err *err)
{
	struct strlist names CLEANUP(strlist_done) = STRLIST_INIT;
	int fd CLEANUP(fd_close) =
		fs_open(env->target_fd, folder, O_RDONLY | O_DIRECTORY);
	int rc = fd < 0 ? fd : fs_list(fd, ".", &names);

	if (rc < 0)
		return rc == -ENOENT ? 0 : err_errno(err, -rc, "list '%s'", folder);
	for (size_t i = 0; i < names.count; i++) {
		char path[320];

		(void)snprintf(path, sizeof(path), "%s/%s", folder, names.items[i]);
		rc = strcmp(names.items[i], "lost+found") == 0
			     ? 0
			     : env_remove_tree(env, path, err);
		if (rc == -EXDEV || rc == -EBUSY) /* a folder, a file */
			strlist_printf(warnings, "what is mounted in '%s' stays", path);
		else if ((rc == -ENAMETOOLONG || rc == -EPERM) &&
			 strcmp(path, PODS_DIR) == 0)
			strlist_printf(warnings,
				"immutable or deeply nested files of a pod stay on the disk: %s",
				err->text);
		else if (rc < 0)
			return rc;
	}
	return env->sys->syncfs(fd) < 0 ? err_errno(err, errno, "sync '%s'", folder) : 0;
}

/* The engine takes the first file there, which the pods of another network may have written. */
static void warn_of_networks(const struct leave *leave, struct strlist *warnings)
{
	struct strlist paths CLEANUP(strlist_done) = STRLIST_INIT;
	const char *own = leave->earlier->cni.config_name;

	IGNORE_RESULT(fs_glob(leave->env->target_fd, CNI_DIR "/*.conf*", &paths));
	for (size_t i = 0; i < paths.count; i++)
		if (!own || !str_has_suffix(paths.items[i], own))
			strlist_printf(warnings,
				"'%s' stays: move it to a backup directory if it belongs to the earlier cluster's network",
				paths.items[i]);
}

static int begin(const struct leave *leave, struct strlist *warnings, struct err *err)
{
	const char *pin = leave->role->cluster.leave.ca_cert_hash;
	struct turn_note note;

	if (leave_cluster(leave, warnings, err) < 0)
		return err_wrap(err,
			"this machine stays in its cluster ('force: true' may destroy the cluster)");
	if (turn_read(leave->env, &note, NULL) == 0 && note.state != TURN_NONE &&
		note.state != TURN_MISSED)
		strlist_printf(warnings,
			"its reboot lock was not released, which stops all updates: %s",
			*note.fleet_lock
				? "free it at the FleetLock server"
				: "remove its line by 'kubectl -n kube-system edit configmap promenade-turns'");
	return env_write_record(leave->env, RECORD_LEAVING, BUF_OF(pin), err);
}

/* Before the static pod goes, which says where the data are. A directory that the operator has chosen
 * may hold other files too, so only those of etcd and the agent are deleted. */
static int remove_moved_data(
	const struct env *env, struct strlist *warnings, struct err *err)
{
	static const char *const names[] = {
		"member", RECORD_ETCD_ASIDE, RECORD_JOIN_MARKER, RECORD_BOOTSTRAP_MARKER};
	const struct etcd_paths paths = etcd_paths(env);

	if (paths.unknown)
		strlist_printf(warnings,
			"etcd's data stay if they are outside of '" ETCD_DEFAULT_DATA_DIR
			"', because its static pod does not say where they are: %s",
			paths.unknown);
	if (paths.unknown || strcmp(paths.data, ETCD_DEFAULT_DATA_DIR) == 0)
		return 0;
	for (size_t i = 0; i < ARRAY_LEN(names); i++)
		TRY(env_remove_tree(env, claim_marker(env, names[i]).path, err));
	return 0;
}

int leave_run(const struct leave *leave, struct strlist *warnings, struct err *err)
{
	struct strlist delivered CLEANUP(strlist_done) = STRLIST_INIT;
	struct env *env = leave->env;

	if (local_etcd_may_run(env))
		return err_set(err, E_NOT_YET,
			"a machine leaves only while kubelet and etcd do not run: reboot it with this role");
	if (!leave_has_begun(env))
		TRY(begin(leave, warnings, err));
	for (size_t i = 0; i < ARRAY_LEN(files); i++)
		TRY(env_remove(env, files[i], err));
	pod_settings_list_files(leave->earlier, &delivered);
	TRY(OOM_IF(delivered.failed, err));
	for (size_t i = 0; i < delivered.count; i++)
		TRY(env_remove(env, delivered.items[i], err));
	TRY(record_forget(env->sys, env->target_fd, RECORD_SCOPE_CLUSTER, err));
	TRY(unit_uninstall(env, MOVE_UNIT, err));
	TRY(remove_moved_data(env, warnings, err));
	for (size_t i = 0; i < ARRAY_LEN(folders); i++)
		TRY(empty_folder(env, folders[i], warnings, err));
	warn_of_networks(leave, warnings);
	return aside_rename(env, RECORD_LEAVING, RECORD_LEFT, 0, err);
}
