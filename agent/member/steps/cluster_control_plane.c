/* SPDX-License-Identifier: MIT */
/*
 * Step cluster for a control plane: the machine bootstraps its cluster or joins one, before
 * the pivot and once in its life. Whether it has done so is read from the target alone
 * (member/bootstrap/bootstrap_record.h, join_record.h), so that it boots while the cluster is
 * down. Afterwards the step renews its certificates, from the keys that the machine has.
 */
#include <string.h>
#include <time.h>

#include "base/fs.h"
#include "base/log.h"
#include "kube/assets/manifests.h"
#include "member/bootstrap/bootstrap.h"
#include "member/bootstrap/bootstrap_record.h"
#include "member/config/pod_settings.h"
#include "member/control/control_plane_join.h"
#include "member/data/aside.h"
#include "member/data/claim.h"
#include "member/data/local_etcd.h"
#include "member/etcd/members.h"
#include "member/etcd/recover.h"
#include "member/etcd/recover_check.h"
#include "member/etcd/space.h"
#include "member/identity/move.h"
#include "member/identity/reclaim.h"
#include "member/kubelet/kubelet_parts.h"
#include "member/running/self_host.h"
#include "member/steps/cluster_parts.h"
#include "member/steps/member_address.h"
#include "member/steps/member_guard.h"
#include "record/record.h"
#include "steps/root/root.h"

static bool is_bootstrap(const struct role *role)
{
	return role->cluster.action == ROLE_CLUSTER_BOOTSTRAP;
}

/* The machine that has made the cluster keeps its role when it has to join. One that has made it and
 * lacks only its static pods finishes that, also where its role says join by now. */
static bool makes_cluster(const struct control_plane_config *config)
{
	const struct env *env = config->env;

	return (is_bootstrap(config->role) ||
		       (join_record_exists(env) && bootstrap_record_has_marker(env))) &&
	       !config->role->cluster.recover.id &&
	       !fs_exists(env->target_fd, RECORD_CONTROL_PLANE) &&
	       !join_record_has_marker(env) && !aside_is_parked(env);
}

/* Nobody has used the data of a bootstrap that has no record. A role that says join means that the
 * cluster was made elsewhere. */
static bool abandons_bootstrap(const struct control_plane_config *config)
{
	return !makes_cluster(config) && !join_record_exists(config->env) &&
	       bootstrap_record_has_marker(config->env);
}

static bool takes_over(const struct control_plane_config *config)
{
	return !join_record_exists(config->env) && control_plane_is_adoptable(config);
}

/* Logs each stage: the whole takes minutes. */
static void log_stage(void *context, const char *what)
{
	log_event(LOG_LEVEL_INFO, "cluster", is_bootstrap(context) ? "bootstrap" : "join",
		"%s", what);
}

/* Borrows from context and address. */
static int make_config(struct step_context *context, struct control_plane_config *ret,
	struct member_address *address, struct err *err)
{
	TRY(member_address_find(context, address, err));
	*ret = (struct control_plane_config){.env = context->env,
		.fetch = context->fetch,
		.facts = context->facts,
		.role = context->role,
		.address = address->advertised,
		.local = kubelet_local(context),
		.now = (int64_t)time(NULL),
		.upgrades = context->plan->next.upgrades,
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
	} else if (abandons_bootstrap(config)) {
		*ret = "move the etcd data of an interrupted bootstrap to a backup directory, and join";
	} else if (takes_over(config)) {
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
	if (!config->role->node.install_agent)
		strlist_add(&ret->warnings,
			"node.installAgent is off, so only a netboot renews this control plane's certificates: netboot it at least every six months, or remove that key");
	return control_plane_renew_look(config, &ret->changes, &ret->warnings, err);
}

/* Without its database the machine cannot ask whether it is still a member. An etcd that has
 * ended for lack of data leaves one without members, which only a learner may have. */
static void check_database(const struct env *env, struct strlist *ret_warnings)
{
	const struct etcd_paths paths = etcd_paths(env);
	struct etcd_database database;
	int rc =
		local_etcd_runs(env) ? 1 : local_etcd_read_database(env, &database, NULL);
	const bool empty = rc == 0 && !database.members.count;

	if (rc == 0)
		etcd_members_done(&database.members);
	if ((empty || rc == -E_FORMAT) && !join_record_has_marker(env))
		strlist_printf(ret_warnings,
			"'%s' seems damaged: if etcd does not start and the other control planes have a quorum, stop kubelet, move '%s' to a backup directory outside of '%s', remove '%s', and reboot; the static pods then come from the role again, without manual edits. Without a quorum use cluster.recover",
			paths.db, paths.member, paths.data, join_record_path(env));
}

/* A manual restore begins by moving the static pods away. */
static void check_pods(const struct env *env, struct strlist *ret_warnings)
{
	char path[MANIFEST_PATH_SIZE];

	for (enum component i = COMPONENT_ETCD; i < COMPONENT_COUNT; i++)
		if (!fs_exists(env->target_fd, manifest_path(i, true, path)) &&
			!fs_exists(env->target_fd, manifest_path(i, false, path)))
			strlist_printf(ret_warnings,
				"the static pod '%s' is missing, so %s will not start: put the file back",
				path, component_name(i));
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
	struct err why = ERR_INIT;

	check_database(config->env, &ret->warnings);
	check_pods(config->env, &ret->warnings);
	pod_settings_warn(config, &ret->warnings);
	if (member_check_keys(config->env, &why) < 0)
		strlist_printf(
			&ret->warnings, "certificates cannot be renewed: %s", why.text);
	else if (*config->address &&
		 (!config->env->initramfs || config->facts->clock_synced) &&
		 control_plane_can_renew(config, &why) == -E_TRUST)
		strlist_add(&ret->warnings, why.text);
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

static int check_reclaim(const struct control_plane_config *config,
	const struct member_address *address, struct err *err)
{
	return reclaim_check(config, address->certain ? address->node : "", err);
}

/* The certificates get the new address in the same boot, which needs the right time. */
static int check_move(const struct control_plane_config *config,
	const struct member_address *address, struct err *err)
{
	if (local_etcd_may_run(config->env))
		return err_set(err, E_NOT_YET,
			"this control plane moves from %s to %s only while kubelet and etcd do not run: netboot the machine with this role",
			address->recorded, address->advertised);
	if (strcmp(address->recorded, address->advertised) != 0 &&
		reclaim_ask_etcd(config->env, address->recorded) == 0)
		return err_set(err, E_EXISTS,
			"this control plane cannot move to %s, because the cluster's etcd still answers at %s. If this disk is a clone, switch this machine off and give it a new disk. If this machine replaces the other one, switch the other one off first",
			address->advertised, address->recorded);
	return control_plane_check(config, "a move to a new address", err);
}

int cluster_control_plane_admit(struct step_context *context, struct err *err)
{
	struct strlist places CLEANUP(strlist_done) = STRLIST_INIT;
	struct control_plane_config config;
	struct member_address address;
	const char *change;

	TRY(make_config(context, &config, &address, err));
	/* Data on a file system that is not mounted would be reported as lost. */
	strlist_add(&places, etcd_paths(config.env).data);
	if (config.env->initramfs)
		TRY(root_check_visible(config.env, config.facts, &places, err));
	if (reclaim_is_due(&config))
		TRY(check_reclaim(&config, &address, err));
	TRY(member_guard_role(config.env, config.role, err));
	if (recover_is_due(config.env, config.role))
		TRY(recover_admit(&config, err));
	if (reclaim_is_due(&config))
		return 0;
	if (address.is_stuck)
		return err_set(err, E_EXISTS, "%s", address.warning);
	if (address.moves)
		TRY(check_move(&config, &address, err));
	if (recover_is_due(config.env, config.role))
		return 0;
	return find_change(&config, &change, err);
}

int cluster_control_plane_check(
	struct step_context *context, struct step_report *ret, struct err *err)
{
	struct control_plane_config config;
	const char *change = NULL;
	struct member_address address;

	TRY(make_config(context, &config, &address, err));
	if (*address.warning)
		strlist_add(&ret->warnings, address.warning);
	if (reclaim_is_due(&config))
		strlist_printf(&ret->changes,
			"carry on as control plane '%s' on new hardware",
			config.role->name);
	else if (address.moves)
		strlist_printf(&ret->changes, "move this control plane from %s to %s",
			address.recorded, address.advertised);
	if (recover_look(&config, &ret->changes, &ret->warnings) ||
		reclaim_is_due(&config) || address.moves)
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
	TRY(control_plane_renew(config, err));
	if (members_is_stale(config->env))
		return join_anew(config, err);
	return space_is_wasted(config->env) ? space_defragment_idle(config, err) : 0;
}

/* Brings the record, and the files that depend on it, in line with this machine. The checks are
 * repeated, because the steps before this one may have taken minutes. */
static int settle_identity(const struct control_plane_config *config,
	const struct member_address *address, struct err *err)
{
	struct control_plane_config before = *config;

	if (reclaim_is_due(config)) {
		TRY(check_reclaim(config, address, err));
		TRY(reclaim_run(config, err));
	}
	if (*address->recorded)
		before.address = address->recorded;
	if (takes_over(config))
		TRY(control_plane_adopt(&before, err));
	if (address->moves) {
		TRY(check_move(config, address, err));
		return move_run(config, address->recorded, err);
	}
	if (!join_record_exists(config->env) &&
		recover_is_due(config->env, config->role) && recover_is_on(config->role))
		return move_expect_restored(config->env, err);
	return 0;
}

int cluster_control_plane_apply(struct step_context *context, struct err *err)
{
	struct control_plane_config config;
	const char *change = NULL;
	struct member_address address;
	int rc;

	TRY(make_config(context, &config, &address, err));
	if (ends_self_hosting(&config))
		TRY(self_host_restore(context->env, err));
	if (would_begin_empty(config.env))
		TRY(aside_forbid_beginning(config.env, err));
	TRY(member_guard_role(config.env, config.role, err));
	TRY(settle_identity(&config, &address, err));
	TRY(recover_run(&config, err));
	TRY(find_change(&config, &change, err));
	if (!change)
		return tend_member(&config, err);
	if (abandons_bootstrap(&config))
		return join_anew(&config, err);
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
	struct member_address address;

	TRY(make_config(context, &config, &address, err));
	TRY(control_plane_params(&node, err));
	/* For new certSANs, because step cluster does not run. */
	if (context->plan->live)
		TRY(control_plane_renew(&config, err));
	if (record->state == UPGRADE_BEGUN && !upgrade_is_of_settings(record))
		TRY(upgrade_control_plane(&node, record, err));
	return pod_settings_update(&node, err);
}
