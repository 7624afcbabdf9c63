/* SPDX-License-Identifier: MIT */
/*
 * The sequence of a join. Everything that may be refused comes before etcd is asked for
 * a member, because a learner that never starts keeps other machines from joining. After
 * that come the notes for its promotion, the static pods and, last, the record.
 */
#include "member/control/control_plane_join.h"

#include "base/fs.h"
#include "base/fs_copy.h"
#include "formats/json.h"
#include "formats/url.h"
#include "kube/api/shared_config.h"
#include "kube/etcd/etcd_files.h"
#include "member/config/agreement.h"
#include "member/config/pod_settings.h"
#include "member/control/control_plane_join_parts.h"
#include "member/control/promote.h"
#include "member/data/aside.h"
#include "record/record.h"

int control_plane_join_look(
	const struct control_plane_config *config, enum join_state *ret, struct err *err)
{
	const struct claim claim = control_plane_claim(config);
	struct join_record record;

	TRY(join_record_look(config->env, &claim, &record, err));
	*ret = record.state;
	return 0;
}

static int get_keys(struct cp_join *join, struct err *err)
{
	const struct role_cluster *cluster = &join->node.config->role->cluster;

	if (control_plane_keys_found(&join->node, &cluster->ca_cert_hashes))
		TRY(cluster->token_url ? cp_join_keys_uploaded(join, err)
				       : control_plane_keys_delivered(&join->node, err));
	return control_plane_clients(&join->node, err);
}

static int connect_api(struct cp_join *join, struct err *err)
{
	const struct control_plane_config *config = join->node.config;
	struct call_config call = control_plane_api_client(&join->node, &join->endpoints);

	call.limits.deadline_ms = config->role->cluster.timeouts.api * 1000U;
	return api_new(config->env, &call, &join->api, err);
}

static int write_files(struct cp_join *join, struct err *err)
{
	const struct control_plane *node = &join->node;
	json_t *config CLEANUP(json_done) = NULL;

	TRY(shared_config_kubelet(join->api, node->params.minor, &config, err));
	TRY(control_plane_write_pki(node, err));
	return control_plane_write_kubelet_config(node, config, err);
}

/* A machine that joins anew keeps its configuration, whatever the cluster's says: that may be of
 * the time before an upgrade. */
static int keep_files(struct cp_join *join, struct err *err)
{
	struct buf record CLEANUP(buf_done) = BUF_INIT;
	const int fd = join->node.config->env->target_fd;

	if (fs_exists(fd, RECORD_CONTROL_PLANE))
		TRY(record_read(fd, RECORD_CONTROL_PLANE, &record, err));
	TRY(OOM_IF(record_values(&record, "apiName", &join->node.api_names) < 0, err));
	return control_plane_write_pki(&join->node, err);
}

/* Writes what kubelet finds after the pivot, and the record. A machine that joins anew keeps its
 * static pods, which a person may have edited, and only gets the settings that they lack. */
static int finish_join(struct cp_join *join, struct err *err)
{
	struct control_plane *node = &join->node;
	const struct control_plane_config *config = node->config;
	const struct promotion promotion = {.node = config->role->name,
		.member = join->record.member,
		.voters = &join->voters,
		.timeout_s = config->role->cluster.timeouts.etcd};
	const bool anew = join->record.state == JOIN_ANEW;

	TRY(params_finish(&node->params, err));
	TRY(promote_leave(config->env, &promotion, err));
	if (!anew)
		TRY(member_pod_make(&join->etcd_pod, config->env, &node->params,
			&join->pods[COMPONENT_ETCD], err));
	TRY(cp_join_write_pods(join, err));
	TRY(member_pod_finish(&join->etcd_pod, config->env, err));
	TRY(join_record_done(
		config->env, &join->claim, node->pin, &node->api_names, err));
	/* With the record, the kubeconfigs follow the port in the API server's static pod. */
	TRY(control_plane_write_pki(node, err));
	if (!anew)
		return 0;
	TRY(env_remove(config->env, RECORD_BOOTSTRAP, err));
	return aside_unpark_pod(config->env, node->params.initial_cluster, err);
}

/* The role may name no other API server than this machine's own, but the data that were set aside
 * name all members. */
static void add_former_peers(struct cp_join *join)
{
	const struct env *env = join->node.config->env;
	struct fs_map map CLEANUP(fs_map_done) = {NULL, 0};
	char aside[ASIDE_PATH_SIZE], url[URL_SERVER_SIZE];
	struct etcd_database database;
	json_t *pod CLEANUP(json_done) = NULL;
	const char *port = URL_API_PORT;

	if (!aside_newest(env, aside))
		return;
	if (manifest_read(env->target_fd, "", COMPONENT_API_SERVER, &pod, NULL) == 0)
		port = manifest_api_port(pod);
	if (fs_map(env->target_fd, PATH("%s/snap/db", aside), &map, NULL) < 0 ||
		etcd_database_read(map.bytes, map.len, &database, NULL) < 0)
		return;
	for (size_t i = 0; i < database.members.count; i++) {
		const struct strlist *peers = &database.members.items[i].peer_urls;

		if (peers->count && !strlist_has(&join->endpoints,
					    url_at_port(peers->items[0], port, url)))
			strlist_add(&join->endpoints, url);
	}
	etcd_members_done(&database.members);
}

/* A machine that rejoins keeps its static pods, and gets changed settings at a later boot. It needs the keys right away. */
static int prepare_settings(struct cp_join *join, struct err *err)
{
	const struct control_plane_config *config = join->node.config;
	const struct secret_source source = {
		config->env, config->fetch, config->role, &join->node.authorities};
	json_t *pod CLEANUP(json_done) = NULL;

	if (join->record.state == JOIN_ANEW &&
		manifest_read(config->env->target_fd, "", COMPONENT_API_SERVER, &pod,
			NULL) == 0)
		join->node.params.settings = NULL;
	TRY(pod_settings_write_files(&source, !join->node.params.settings, err));
	return agreement_install_keys(&source, join->api, false, err);
}

static int join_cluster(struct cp_join *join, struct err *err)
{
	struct control_plane *node = &join->node;
	int rc;

	control_plane_say(node, "take the cluster's keys");
	TRY(api_endpoints(&node->config->role->cluster, &join->endpoints, err));
	if (join->record.state == JOIN_ANEW)
		add_former_peers(join);
	TRY(get_keys(join, err));
	TRY(connect_api(join, err));
	if (join->recovery) {
		control_plane_say(node, "wait for the recovered cluster");
		TRY(cp_join_await_recovered(join, err));
		api_free(&join->api);
		TRY(connect_api(join, err));
	}
	rc = control_plane_check_name(node, join->api, err);
	if (rc < 0 && err_class(rc) == ERR_CLASS_RETRY)
		return err_wrap(err,
			"no API server works, so this machine cannot join. Start the other control planes. If there are none, or half of all have lost their data, restore the cluster with 'recover' in the cluster file (cluster.recover in a role). To create a new cluster instead, see \"Starting over\" in serve.md");
	TRY(rc);
	TRY(prepare_settings(join, err));
	TRY(cp_join_plan_settings(join, err));
	TRY(join->record.state == JOIN_ANEW ? keep_files(join, err)
					    : write_files(join, err));
	control_plane_say(node, "register the Node");
	TRY(control_plane_register(node, join->api, err));
	control_plane_say(node, "join etcd");
	TRY(cp_join_etcd(join, err));
	return finish_join(join, err);
}

static void cp_join_done(struct cp_join *join)
{
	etcd_free(&join->etcd);
	api_free(&join->api);
	strlist_done(&join->endpoints);
	strlist_done(&join->etcd_urls);
	strlist_done(&join->voters);
	strlist_done(&join->servers);
	for (size_t i = 0; i < COMPONENT_COUNT; i++)
		json_done(&join->pods[i]);
	json_done(&join->etcd_pod.flags);
	json_done(&join->paths);
	control_plane_done(&join->node);
}

int control_plane_join_run(const struct control_plane_config *config, struct err *err)
{
	struct cp_join join CLEANUP(cp_join_done) = {
		.node.config = config, .claim = control_plane_claim(config)};

	TRY(join_record_look(config->env, &join.claim, &join.record, err));
	if (join.record.state == JOIN_DONE)
		return 0;
	TRY(control_plane_check(config, "a control plane", err));
	TRY(control_plane_params(&join.node, err));
	join.recovery = config->role->cluster.recover.id;
	if (join.record.state == JOIN_ANEW) {
		/* The role may be an earlier one, to which the boot has fallen back. */
		if (aside_recovered(config->env, RECORD_RECOVERED) > join.recovery)
			join.recovery = aside_recovered(config->env, RECORD_RECOVERED);
		TRY(join_record_anew(config->env, &join.claim, err));
		TRY(join_record_look(config->env, &join.claim, &join.record, err));
	}
	return join_cluster(&join, err);
}

int control_plane_find_recovered(
	const struct control_plane_config *config, struct err *err)
{
	struct cp_join join CLEANUP(cp_join_done) = {
		.node.config = config, .recovery = config->role->cluster.recover.id};

	TRY(control_plane_params(&join.node, err));
	TRY(api_endpoints(&config->role->cluster, &join.endpoints, err));
	TRY(get_keys(&join, err));
	return cp_join_find_recovered(&join, err);
}
