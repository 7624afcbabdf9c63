/* SPDX-License-Identifier: MIT */
/*
 * Step cluster for a control plane: the machine bootstraps its cluster or joins one, before
 * the pivot and once in its life. Whether it has done so is read from the target alone
 * (kube/control/bootstrap_record.h, join_record.h), so that it boots while the cluster is
 * down. Afterwards the step renews its certificates, from the keys that the machine has.
 */
#include <errno.h>
#include <string.h>
#include <time.h>

#include "base/fs.h"
#include "base/log.h"
#include "formats/json.h"
#include "kube/assets/manifests.h"
#include "kube/backup/members.h"
#include "kube/backup/recover.h"
#include "kube/backup/space.h"
#include "kube/control/bootstrap.h"
#include "kube/control/bootstrap_record.h"
#include "kube/control/control_plane_join.h"
#include "kube/control/self_host.h"
#include "kube/etcd/aside.h"
#include "kube/etcd/claim.h"
#include "kube/etcd/local_etcd.h"
#include "steps/kube/cluster_parts.h"
#include "steps/kube/kubelet_parts.h"

static bool is_bootstrap(const struct role *role)
{
	return role->cluster.action == ROLE_CLUSTER_BOOTSTRAP;
}

/* The machine that has made the cluster keeps its role when it has to join. */
static bool makes_cluster(const struct control_plane_config *config)
{
	const int fd = config->env->target_fd;

	return is_bootstrap(config->role) && !config->role->cluster.recover.id &&
	       !fs_exists(fd, JOIN_RECORD_PATH) && !fs_exists(fd, JOIN_MARKER_PATH) &&
	       !aside_is_parked(config->env);
}

/* Logs each stage: the whole takes minutes. */
static void log_stage(void *context, const char *what)
{
	log_event(LOG_LEVEL_INFO, "cluster", is_bootstrap(context) ? "bootstrap" : "join",
		"%s", what);
}

/* The address that the machine had when it became a control plane: etcd, the static pods and
 * the certificates have it for good. */
static void read_recorded_address(const struct env *env, char address[64])
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	json_t *pod CLEANUP(json_done) = NULL;

	IGNORE_RESULT(join_record_read(env, &text, NULL));
	claim_value(&text, "address", address, 64);
	/* kubeadm has made it. */
	if (!*address && fs_exists(env->target_fd, CLAIM_MEMBER_DIR) &&
		manifest_read(env->target_fd, "", COMPONENT_API_SERVER, &pod, NULL) == 0)
		(void)str_copy(address, 64, manifest_flag(pod, "advertise-address"));
}

/* The address to advertise, "" unknown. */
struct advertised {
	char address[64]; /* the recorded one, else what the node will have */
	char node[64];    /* what the node will have */
	bool certain;     /* node is so */
	bool recorded;
};

static int find_address(
	const struct step_context *context, struct advertised *ret, struct err *err)
{
	const char *given = context->role->cluster.advertise_address;
	int rc = kubelet_node_ip(context, ret->node, &ret->certain);

	if (rc < 0)
		return err_errno(err, -rc, "find the node's address");
	if (given) {
		(void)str_copy(ret->node, sizeof(ret->node), given);
		ret->certain = true;
	}
	read_recorded_address(context->env, ret->address);
	ret->recorded = *ret->address != '\0';
	if (!ret->recorded)
		(void)str_copy(ret->address, sizeof(ret->address), ret->node);
	return 0;
}

/* Says what may keep etcd and the API server from their address. */
static void check_address(const struct env *env, const struct advertised *address,
	struct strlist *ret_warnings)
{
	if (!*address->node) /* a boot without network tells nothing */
		return;
	if (!address->recorded && !address->certain)
		strlist_printf(ret_warnings,
			"this control plane is made with the address %s, but the installed OS may get another one, with which etcd and the API server cannot start: if so, add cluster.advertiseAddress to the role before the machine boots",
			address->node);
	if (address->recorded && address->certain &&
		strcmp(address->node, address->address) != 0)
		strlist_printf(ret_warnings,
			"this control plane was made with the address %s, and the node will have %s: etcd and the API server cannot start until the installed OS has %s again. To move it while the others have a quorum, stop kubelet, move '" CLAIM_MEMBER_DIR
			"' out of '" CLAIM_DATA_DIR "', remove '%s', and reboot",
			address->address, address->node, address->address,
			join_record_path(env));
}

/* Borrows from context and address. */
static int make_config(struct step_context *context, struct control_plane_config *ret,
	struct advertised *address, struct err *err)
{
	TRY(find_address(context, address, err));
	*ret = (struct control_plane_config){.env = context->env,
		.fetch = context->fetch,
		.facts = context->facts,
		.role = context->role,
		.address = address->address,
		.local = kubelet_local(context),
		.now = (int64_t)time(NULL),
		.say = log_stage,
		.say_context = (void *)(uintptr_t)context->role};
	return 0;
}

/* Says what is to be done until the machine is a control plane; *ret is NULL when it is. */
static int find_change(
	const struct control_plane_config *config, const char **ret, struct err *err)
{
	static const char *const bootstrap_changes[] = {
		[BOOTSTRAP_NEW] = "make a new cluster and its etcd data",
		[BOOTSTRAP_BROKEN_OFF] =
			"wipe the etcd data of a broken bootstrap, start again",
		[BOOTSTRAP_UNFINISHED] =
			"write the static pods of the cluster that was made",
		[BOOTSTRAP_DONE] = NULL};
	static const char *const join_changes[] = {
		[JOIN_NEW] = "join as a control plane, with etcd as a learner",
		[JOIN_BROKEN_OFF] = "go on with a join that was broken off",
		[JOIN_ANEW] = "join anew, with etcd as a learner",
		[JOIN_DONE] = NULL};
	enum bootstrap_state bootstrap = BOOTSTRAP_NEW;
	enum join_state join = JOIN_NEW;

	if (makes_cluster(config)) {
		TRY(bootstrap_look(config, &bootstrap, err));
		*ret = bootstrap_changes[bootstrap];
	} else if (control_plane_is_adoptable(config)) {
		*ret = "take over the control plane that kubeadm has made";
	} else {
		TRY(control_plane_join_look(config, &join, err));
		*ret = join_changes[join];
	}
	return 0;
}

static int check_renewals(const struct control_plane_config *config,
	struct step_report *ret, struct err *err)
{
	const char *version = config->role->cluster.version;
	struct cluster_params params;

	if (params_init(&params, version, NULL) == 0)
		return control_plane_renew_look(config, &ret->changes, err);
	/* 'kubeadm upgrade' may be ahead of the agent, which is no reason to hold. */
	strlist_printf(&ret->warnings,
		"the certificates of Kubernetes %s are not renewed: this agent knows 1.%u to 1.%u; boot a newer one",
		version, PARAMS_MINOR_MIN, PARAMS_MINOR_MAX);
	return 0;
}

/* Without its database the machine cannot ask whether it is still a member. An etcd that has
 * ended for lack of data leaves one without members, which only a learner may have. */
static void check_database(const struct env *env, struct strlist *ret_warnings)
{
	struct etcd_database database;
	int rc =
		local_etcd_runs(env) ? 1 : local_etcd_read_database(env, &database, NULL);
	const bool empty = rc == 0 && !database.members.count;

	if (rc == 0)
		etcd_members_done(&database.members);
	if ((empty || rc == -E_FORMAT) && !fs_exists(env->target_fd, JOIN_MARKER_PATH))
		strlist_printf(ret_warnings,
			"'" LOCAL_ETCD_DB
			"' seems damaged: if etcd does not start and the others have a quorum, stop kubelet, move '" CLAIM_MEMBER_DIR
			"' out of '" CLAIM_DATA_DIR
			"', remove '%s', and reboot; the static pods then come from the role anew, without edits by hand. Without a quorum use cluster.recover",
			join_record_path(env));
}

/* While the role has selfHosted, kubelet's unit does that. */
static bool ends_self_hosting(const struct control_plane_config *config)
{
	return !config->role->cluster.self_hosted && self_host_is_aside(config->env);
}

/* For a machine that is a control plane. */
static int check_member(const struct control_plane_config *config,
	struct step_report *ret, struct err *err)
{
	check_database(config->env, &ret->warnings);
	if (ends_self_hosting(config))
		strlist_add(&ret->changes, "bring the static pods back for good");
	if (members_is_stale(config->env))
		strlist_add(&ret->changes,
			"set etcd's data aside and join anew: the cluster has removed this member, or it has lost its data as a learner");
	else if (space_is_wasted(config->env))
		strlist_add(&ret->changes, "defragment etcd's database");
	return check_renewals(config, ret, err);
}

/* The step fails without etcd's data, but the machine then enters its OS all the same. Kubelets that
 * reach an empty cluster end their pods. */
static bool would_begin_empty(const struct env *env)
{
	return join_record_exists(env) && aside_pod_would_begin(env);
}

int cluster_control_plane_check(
	struct step_context *context, struct step_report *ret, struct err *err)
{
	struct control_plane_config config;
	const char *change = NULL;
	struct advertised address;

	TRY(make_config(context, &config, &address, err));
	check_address(config.env, &address, &ret->warnings);
	if (recover_look(&config, &ret->changes, &ret->warnings))
		return 0;
	if (would_begin_empty(config.env)) {
		strlist_add(&ret->changes, "keep etcd from beginning an empty cluster");
		return 0;
	}
	TRY(find_change(&config, &change, err));
	if (!change)
		return check_member(&config, ret, err);
	strlist_printf(&ret->changes, "%s%s%s", change, *config.address ? ", at " : "",
		config.address);
	return 0;
}

static int join_anew(const struct control_plane_config *config, struct err *err)
{
	const struct claim claim = control_plane_claim(config);

	TRY(join_record_anew(config->env, &claim, err));
	return control_plane_join_run(config, err);
}

/* The certificates come first: the other members are asked with one of them. */
static int tend_member(const struct control_plane_config *config, struct err *err)
{
	struct cluster_params params;

	if (params_init(&params, config->role->cluster.version, NULL) == 0)
		TRY(control_plane_renew(config, err));
	if (members_is_stale(config->env))
		return join_anew(config, err);
	return space_is_wasted(config->env) ? space_defragment_idle(config, err) : 0;
}

int cluster_control_plane_apply(struct step_context *context, struct err *err)
{
	struct control_plane_config config;
	const char *change = NULL;
	struct advertised address;
	int rc;

	TRY(make_config(context, &config, &address, err));
	if (ends_self_hosting(&config))
		TRY(self_host_restore(context->env, err));
	if (control_plane_is_adoptable(&config))
		TRY(control_plane_adopt(&config, err));
	if (would_begin_empty(config.env))
		TRY(aside_forbid_beginning(config.env, err));
	TRY(recover_run(&config, err));
	TRY(find_change(&config, &change, err));
	if (!change)
		return tend_member(&config, err);
	if (!makes_cluster(&config))
		return control_plane_join_run(&config, err);
	rc = bootstrap_run(&config, err);
	return rc == 1 ? join_anew(&config, err) : rc;
}

int cluster_control_plane_upgrade(struct step_context *context,
	const struct upgrade_record *record, struct err *err)
{
	struct control_plane_config config;
	struct control_plane node CLEANUP(control_plane_done) = {.config = &config};
	struct advertised address;

	TRY(make_config(context, &config, &address, err));
	TRY(control_plane_params(&node, err));
	return upgrade_control_plane(&node, record, err);
}
