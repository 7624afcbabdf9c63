/* SPDX-License-Identifier: MIT */
/*
 * The sequence of a bootstrap. The marker must be on the disk before etcd starts; both
 * servers must have ended before the record is written; and the record comes before the
 * static pods, so that kubelet never finds half a cluster.
 */
#include "member/bootstrap/bootstrap.h"

#include <string.h>

#include "base/fs.h"
#include "kube/api/client.h"
#include "kube/assets/manifests.h"
#include "kube/etcd/data_dir.h"
#include "kube/pki/identity.h"
#include "member/bootstrap/bootstrap_parts.h"
#include "member/worker/join.h"
#include "role/cluster_review.h"

int bootstrap_look(const struct control_plane_config *config, enum bootstrap_state *ret,
	struct err *err)
{
	const struct claim claim = control_plane_claim(config);

	return bootstrap_record_look(config->env, &claim, ret, err);
}

/* A role without the agent cannot say join, so serve withholds its credential once the cluster exists.
 * The keys that the machine still has from that cluster must not take its place.
 * Kubelet's configuration tells them from keys that were put there for a first bootstrap. */
static bool is_withheld(const struct control_plane_config *config)
{
	return !config->role->cluster.credential_url &&
	       !config->role->node.install_agent &&
	       fs_exists(config->env->target_fd, CLIENT_ADMIN) &&
	       fs_exists(config->env->target_fd, JOIN_KUBELET_CONFIG) &&
	       !bootstrap_record_has_marker(config->env);
}

/* A bootstrap writes the static pods last, so a machine that has etcd's pod and this cluster's CA
 * has been one of its control planes. The pod of any cluster stops it if that names another directory:
 * the default one may then hold data from before a restore. */
static int check_never_member(const struct env *env, bool had_ca, struct err *err)
{
	const struct etcd_paths paths = etcd_paths(env);

	if (strcmp(paths.data, ETCD_DEFAULT_DATA_DIR) == 0 &&
		(!had_ca || bootstrap_record_has_marker(env) ||
			!fs_exists(env->target_fd, MANIFEST_DIR "/etcd.yaml")))
		return 0;
	return err_set(err, E_EXISTS,
		"this machine has been a control plane, with etcd's data in '%.150s'. Start the other control planes, or restore a backup with cluster.recover. To create a new cluster instead, move '" MANIFEST_DIR
		"/etcd.yaml' to a backup directory",
		paths.data);
}

static int make_cluster(struct bootstrap *bootstrap, struct err *err)
{
	struct control_plane *node = &bootstrap->node;
	const struct env *env = node->config->env;
	const struct strlist *pins = &node->config->role->cluster.ca_cert_hashes;
	const bool had_ca = pins->count && identity_check_ca(env, pins, NULL) == 0;
	uint64_t cluster_id;
	bool had_keys;

	TRY(review_role_ranges(node->config->role, err));
	TRY(bootstrap_check_clock(node->config, err));
	control_plane_say(node, "take the cluster's CA");
	had_keys =
		!is_withheld(node->config) && control_plane_keys_found(node, pins) == 0;
	if (!had_keys)
		TRY(control_plane_keys_delivered(node, err));
	TRY(control_plane_clients(node, err));
	/* Delivered keys go to the disk at once: a one-time URL does not give them twice. */
	if (!had_keys)
		TRY(control_plane_write_pki(node, err));
	TRY(bootstrap_check_alone(bootstrap, err));
	TRY(check_never_member(env, had_ca, err));
	TRY(bootstrap_record_begin(env, &bootstrap->claim, err));
	TRY(control_plane_write_first(node, err));
	control_plane_say(node, "start etcd and kube-apiserver");
	TRY(bootstrap_fill(bootstrap, err));
	control_plane_say(node, "stop kube-apiserver and etcd");
	TRY(bootstrap_stop_servers(bootstrap, &cluster_id, err));
	return bootstrap_record_done(env, &bootstrap->claim, node->pin, cluster_id, err);
}

static void bootstrap_done(struct bootstrap *bootstrap)
{
	api_free(&bootstrap->api_client);
	etcd_free(&bootstrap->etcd_client);
	temporary_free(&bootstrap->api_server);
	temporary_free(&bootstrap->etcd);
	strlist_done(&bootstrap->api_urls);
	strlist_done(&bootstrap->etcd_urls);
	control_plane_done(&bootstrap->node);
}

int bootstrap_run(const struct control_plane_config *config, struct err *err)
{
	struct bootstrap bootstrap CLEANUP(bootstrap_done) = {
		.node.config = config, .claim = control_plane_claim(config)};
	enum bootstrap_state state;

	TRY(bootstrap_look(config, &state, err));
	if (state == BOOTSTRAP_DONE)
		return 0;
	TRY(control_plane_check(config, "a bootstrap", err));
	TRY(control_plane_params(&bootstrap.node, err));
	if (state != BOOTSTRAP_UNFINISHED)
		TRY(make_cluster(&bootstrap, err));
	/* Unlike kubeadm's pod: where /var/lib/etcd is not mounted, or lost, etcd then fails instead of
	 * serving an empty cluster, for which all kubelets would end their pods. */
	bootstrap.node.params.initial_cluster_existing = true;
	TRY(control_plane_write_manifests(&bootstrap.node, err));
	return bootstrap_record_end(config->env, err);
}
