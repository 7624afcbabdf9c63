/* SPDX-License-Identifier: MIT */
#include "member/steps/member_guard.h"

#include <string.h>
#include <time.h>

#include "base/fs.h"
#include "base/log.h"
#include "formats/json.h"
#include "formats/url.h"
#include "kube/assets/manifests.h"
#include "kube/etcd/data_dir.h"
#include "kube/pki/identity.h"
#include "kube/pki/kubeconfig.h"
#include "kube/pki/pki_stored.h"
#include "member/control/control_plane.h"
#include "member/control/join_record.h"
#include "member/data/aside.h"
#include "member/etcd/members.h"
#include "member/identity/leave.h"
#include "member/steps/cluster_parts.h"
#include "member/steps/pod_files.h"
#include "member/steps/site_guard.h"

/* True when kubelet would run an etcd member here, whoever has set it up. */
static bool has_member(const struct env *env)
{
	return fs_exists(env->target_fd, MANIFEST_DIR "/etcd.yaml") &&
	       fs_exists(env->target_fd, etcd_paths(env).member);
}

/* `kubeadm reset` removes the static pods, the keys and etcd's data, but not the agent's record. */
static bool was_reset(const struct env *env)
{
	json_t *pod CLEANUP(json_done) = NULL;

	return etcd_pod_read(env, &pod, &(struct err)ERR_INIT) == 1 &&
	       !fs_exists(env->target_fd, etcd_paths(env).member) &&
	       !fs_exists(env->target_fd, "/etc/kubernetes/pki/ca.key");
}

/* A role without a cluster may prepare a machine that kubeadm manages. */
static int check_demotion(const struct env *env, const struct role *role, struct err *err)
{
	const bool is_worker = role->cluster.action != ROLE_CLUSTER_NONE;

	if (join_record_exists(env)
			? was_reset(env)
			: !(is_worker && (has_member(env) || members_learner_id(env))))
		return 0;
	TRY(leave_check_pin(env, role, err));
	return err_set(err, E_EXISTS,
		"this machine is a control plane, but its role %s. Its etcd member, API server and CA key would stay, without backups or certificate renewal. Set 'role: control-plane' again. To remove the control plane, boot it once with 'leave: {}' in the cluster file (cluster.leave in a role); it can join as a worker afterwards",
		is_worker ? "says that it is a worker" : "names no cluster");
}

int member_check_keys(const struct env *env, struct err *err)
{
	struct authorities keys CLEANUP(authorities_done) = {0};

	return control_plane_load_keys(env, &keys, err);
}

static int check_pin(const struct env *env, const struct role *role, struct err *err)
{
	struct certificate_info info CLEANUP(certificate_info_done) = {.ca = false};
	struct buf pem CLEANUP(buf_done) = BUF_INIT;
	struct err why = ERR_INIT;

	/* control_plane_load_keys() reports a file that cannot be read. */
	if (!role->cluster.ca_cert_hashes.count ||
		env_read(env, IDENTITY_CA_PATH, &pem, &why) < 0 ||
		certificate_read(buf_text(&pem), pem.len, "ca.crt", &info, &why) < 0 ||
		certificate_pin_check(
			&(struct certificate_text){pem.bytes, pem.len, "ca.crt"},
			&role->cluster.ca_cert_hashes, &why) == 0)
		return 0;
	return err_set(err, E_EXISTS,
		"this machine is a control plane of another cluster, whose CA is %s. To take that cluster over, put this pin into caCertHashes. To move the machine to the role's cluster, name the pin in cluster.leave.caCertHash",
		info.spki_pin);
}

/* If the role already has the Node's name, renaming it after etcd's member would orphan the Node. */
static int refuse_name(
	const struct env *env, const char *member, const char *wanted, struct err *err)
{
	struct pki_stored kubelet CLEANUP(pki_stored_done) = {.server = ""};
	const char *node =
		pki_stored_read(env->target_fd, KUBECONFIG_KUBELET_PEM, &kubelet)
			? strrchr(kubelet.info.common_name, ':')
			: NULL;

	if (!node || strcmp(node + 1, wanted) != 0)
		return claim_refuse_name(member, wanted, err);
	return err_set(err, E_EXISTS,
		"cannot take over this control plane, because its etcd member is named '%.63s' and its Node '%.63s'. Put the Node's name into --name and --initial-cluster in '" MANIFEST_DIR
		"/etcd.yaml'; the member keeps its ID and its data",
		member, wanted);
}

static int check_external_etcd(const struct env *env, struct err *err)
{
	json_t *api CLEANUP(json_done) = NULL, *etcd CLEANUP(json_done) = NULL;

	if (manifest_read(env->target_fd, "", COMPONENT_API_SERVER, &api, NULL) < 0 ||
		etcd_pod_read(env, &etcd, &(struct err)ERR_INIT) != 1 ||
		fs_exists(env->target_fd, etcd_paths(env).member) ||
		!*manifest_flag(api, "etcd-servers") ||
		url_is_loopback(manifest_flag(api, "etcd-servers")))
		return 0;
	return err_set(err, E_UNSUPPORTED,
		"cannot take over this control plane, because its etcd is external (%.150s). Keep managing it with kubeadm, and give it a role without a cluster",
		manifest_flag(api, "etcd-servers"));
}

/* For a member without record or marker: kubeadm has created it, or its record is lost. Says why
 * control_plane_is_adoptable() is false. */
static int check_takeover(const struct env *env, const struct role *role, struct err *err)
{
	struct authorities keys CLEANUP(authorities_done) = {0};
	json_t *pod CLEANUP(json_done) = NULL;

	TRY(check_pin(env, role, err));
	if (manifest_read(env->target_fd, "", COMPONENT_ETCD, &pod, err) < 0)
		return err_wrap(err, "cannot take over this control plane");
	if (strcmp(etcd_pod_flag(pod, "name"), role->name) != 0)
		return refuse_name(env, etcd_pod_flag(pod, "name"), role->name, err);
	if (control_plane_load_keys(env, &keys, err) < 0 ||
		authorities_check(&keys, (int64_t)time(NULL), err) < 0)
		return err_wrap(err,
			"cannot take over this control plane without usable CA keys");
	if (role->cluster.action == ROLE_CLUSTER_BOOTSTRAP && !role->cluster.recover.id)
		return err_set(err, E_EXISTS,
			"this machine is a control plane already, but the agent has no record of it, and its role would bootstrap a new cluster. To take it over with its data, give it a role with 'action: join' and the pin of its CA in caCertHashes");
	return 0;
}

int member_guard_role(struct env *env, const struct role *role, struct err *err)
{
	const struct claim claim = {
		.node = role->name, .pins = &role->cluster.ca_cert_hashes};
	struct buf marker CLEANUP(buf_done) = BUF_INIT;

	if (leave_is_due(env, role))
		return 0;
	if (!role_runs_control_plane(role))
		return check_demotion(env, role, err);
	if (join_record_exists(env)) {
		TRY(leave_check_pin(env, role, err));
		TRY(pod_files_check_encryption(env, role, err));
		return claim_check_owner(env, join_record_path(env), &claim, err);
	}
	if (join_record_read_claim(env, &marker))
		return 0;
	return has_member(env) ? check_takeover(env, role, err)
			       : check_external_etcd(env, err);
}

/* A disk that another mainboard has installed is used only by the control plane that it holds. */
static int check_inherited(const struct step_context *context, struct err *err)
{
	const struct install_choice *disk = &context->plan->install;
	struct err why = ERR_INIT;

	if (!disk->is_inherited)
		return 0;
	if (join_record_exists(context->env) &&
		!leave_is_due(context->env, context->role)) {
		if (member_guard_role(context->env, context->role, &why) == 0)
			return 0;
		log_event(LOG_LEVEL_WARN, "cluster", "warn", "%s", why.text);
	}
	return err_set(err, E_INSTALL,
		"%s was installed by another machine or mainboard, and does not hold control plane '%.63s' of this cluster. To keep its OS, replace os.install with os.root. To install over it, back up what you need and set os.install.destroy: '%s'",
		disk->name, context->role->name, disk->inherited_hash);
}

int member_guard(struct step_context *context, bool is_preview, struct err *err)
{
	struct env *env = context->env;

	TRY(check_inherited(context, err));
	TRY(site_guard_worker(env, context->role, !is_preview, err));
	if (!role_runs_control_plane(context->role) || leave_is_due(env, context->role))
		return member_guard_role(env, context->role, err);
	/* The refused machine still enters its OS, so step cluster must first keep etcd from starting
	 * an empty cluster there. It refuses right after that. */
	if (join_record_exists(env) && aside_pod_would_begin(env))
		return 0;
	return cluster_control_plane_admit(context, err);
}
