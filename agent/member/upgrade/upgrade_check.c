/* SPDX-License-Identifier: MIT */
/* Gathers what the rules of an upgrade need, from the target and from the cluster as it runs. */

#include "base/fs.h"
#include "formats/json.h"
#include "kube/api/client.h"
#include "kube/api/shared_config.h"
#include "kube/assets/manifests.h"
#include "kube/pki/identity.h"
#include "member/config/pod_settings.h"
#include "member/data/local_etcd.h"
#include "member/etcd/scratch.h"
#include "member/upgrade/rules.h"
#include "member/upgrade/upgrade.h"
#include "record/record.h"
#include "units/units.h"

#define ELECTION_S 6

/* The error of a server that does not answer, as a reason to wait. */
static int not_yet(struct err *err, const char *what)
{
	err->code = -E_NOT_YET;
	return err_wrap(err, "%s", what);
}

/* Behind a load balancer any API server may answer. But kubeadm-config gets a new version only
 * when all have it (upgrade_objects()). */
static int ask_for_worker(struct env *env, const struct role *role,
	struct rules_facts *facts, struct err *err)
{
	struct strlist urls CLEANUP(strlist_done) = STRLIST_INIT;
	struct client client CLEANUP(client_done) = {.api = NULL};
	json_t *config CLEANUP(json_done) = NULL;
	char version[API_VERSION_SIZE];

	TRY(api_endpoints(&role->cluster, &urls, err));
	TRY(client_open(env, CLIENT_NODE, urls.items, urls.count, &client, err));
	for (size_t i = 0; i < urls.count; i++)
		if (client_version_at(env, CLIENT_NODE, urls.items[i], version, err) == 0)
			rules_range_add(&facts->api, params_minor_of(version));
	if (!facts->api.oldest || (shared_config_cluster(client.api, &config, err) < 0 &&
					  err->code != -E_FORBIDDEN))
		return not_yet(err, "no API server tells the cluster's version");
	rules_range_add(
		&facts->api, params_minor_of(json_text_at(config, "kubernetesVersion")));
	return 0;
}

static int note_kubelet(void *context, const json_t *node, struct err *err UNUSED)
{
	const json_t *info = json_object_get(json_object_get(node, "status"), "nodeInfo");

	rules_range_add(context, params_minor_of(json_text_at(info, "kubeletVersion")));
	return 0;
}

/* One of two members has no leader while this one is down. */
static int ask_other(struct env *env, const struct local_etcd *local, size_t index,
	char *api_url, struct rules_facts *facts, struct err *err)
{
	const char *url = local->urls.items[index];
	char version[API_VERSION_SIZE];
	struct etcd_status status;

	TRY(etcd_status(local->client, url, &status, err));
	/* If this member was the leader until a moment ago, the others are still holding an election. */
	for (int i = 0; i < ELECTION_S && local->urls.count > 2 && !status.leader; i++) {
		env->sleep_ms(1000);
		TRY(etcd_status(local->client, url, &status, err));
	}
	if (local->urls.count > 2 && (!status.leader || *status.trouble))
		return err_set(err, E_NOT_YET, "etcd at %s: %s", url,
			*status.trouble ? status.trouble : "no leader");
	TRY(client_version_at(env, CLIENT_ADMIN, api_url, version, err));
	rules_range_add(&facts->etcd, etcd_version_of(status.version));
	rules_range_add(&facts->api, params_minor_of(version));
	return 0;
}

/* The Nodes cannot be listed while the only API server is down, or etcd has no quorum. */
static int ask_for_control_plane(struct env *env, const struct local_etcd *local,
	struct rules_facts *facts, struct err *err)
{
	struct strlist urls CLEANUP(strlist_done) = STRLIST_INIT;
	struct client client CLEANUP(client_done) = {.api = NULL};
	struct err why = ERR_INIT;

	TRY(local_etcd_api_urls(env, local, &urls, err));
	TRY(client_open(env, CLIENT_ADMIN, urls.items, urls.count, &client, err));
	for (size_t i = 0; i + 1 < urls.count; i++)
		if (ask_other(env, local, i, urls.items[i], facts, err) < 0)
			return not_yet(err, "all other control planes must be up");
	TRY(etcd_check_one_cluster(local->client, &local->urls, err));
	if (facts->to > facts->from)
		IGNORE_RESULT(api_each(client.api, "/api/v1/nodes", note_kubelet,
			&facts->kubelets, &why));
	return 0;
}

static int look_at_etcd(const struct env *env, const struct upgrade_record *upgrade,
	struct rules_facts *facts, struct err *err)
{
	struct etcd_log log = {0, 0};

	facts->etcd_from = etcd_version_of(upgrade->from.etcd);
	facts->etcd_to = etcd_version_of(upgrade->to.etcd);
	if (!facts->etcd_from || !facts->etcd_to)
		return err_set(err, E_ROLE,
			"the image '%.150s' has no tag with etcd's version, by which its upgrades are judged: name it with one",
			facts->etcd_from ? upgrade->to.etcd : upgrade->from.etcd);
	rules_range_add(&facts->etcd, facts->etcd_from);
	if (ETCD_MINOR(facts->etcd_from) == 6 && ETCD_MINOR(facts->etcd_to) == 7)
		TRY(local_etcd_read_log(env, &log, err));
	facts->etcd_reads_v2 = log.v2 > log.snapshot;
	return 0;
}

/* What could not be upgraded later is refused now. */
static int check_files(const struct env *env, const struct role *role, struct err *err)
{
	struct buf ca CLEANUP(buf_done) = BUF_INIT;

	TRY(env_read(env, IDENTITY_CA_PATH, &ca, err));
	TRY(certificate_pin_check(
		&(struct certificate_text){ca.bytes, ca.len, IDENTITY_CA_PATH},
		&role->cluster.ca_cert_hashes, err));
	for (int i = 0; i < COMPONENT_COUNT; i++) {
		json_t *pod CLEANUP(json_done) = NULL;

		TRY(manifest_read(env->target_fd, "", (enum component)i, &pod, err));
	}
	return pod_settings_check(env, role, err);
}

/* For the copy of etcd's data. That of kubelet fits into what scratch_check_room() adds. */
static int check_room(const struct env *env, struct err *err)
{
	struct strlist files CLEANUP(strlist_done) = STRLIST_INIT;
	const char *home = RECORD_LIB_DIR;
	uint64_t bytes = 0;
	struct stat st;

	TRY(OOM_IF(fs_glob(env->target_fd, PATH("%s/*/*", etcd_paths(env).member),
			   &files) < 0,
		err));
	for (size_t i = 0; i < files.count; i++)
		if (fs_stat(env->target_fd, files.items[i], true, &st) == 0)
			bytes += (uint64_t)st.st_size;
	return scratch_check_room(
		env, fs_exists(env->target_fd, home) ? home : "/var/lib", bytes, err);
}

int upgrade_check(struct env *env, const struct role *role,
	const struct upgrade_record *upgrade, struct err *err)
{
	struct local_etcd local CLEANUP(local_etcd_done) = {.pod = NULL};
	struct rules_facts facts = {
		.control_plane = role->cluster.role == ROLE_NODE_CONTROL_PLANE,
		.from = params_minor_of(upgrade->from.kubernetes),
		.to = params_minor_of(upgrade->to.kubernetes)};
	struct cluster_params known;

	TRY(params_check_role(role, err));
	/* The cluster is not asked, because new settings may be what repairs it. */
	if (upgrade_is_of_settings(upgrade))
		return facts.control_plane && (check_files(env, role, err) < 0 ||
						      check_room(env, err) < 0)
			       ? err->code
			       : 0;
	if (!facts.control_plane) {
		TRY(ask_for_worker(env, role, &facts, err));
		if (params_kubelet_minor(role) > facts.to)
			facts.to = params_kubelet_minor(role);
		return rules_judge(&facts, err);
	}
	if (fs_exists(env->target_fd, RECORD_PROMOTE))
		return err_set(err, E_NOT_YET,
			"its etcd has no vote yet: see 'journalctl -u " PROMOTE_UNIT "'");
	TRY(params_init(&known, upgrade->from.kubernetes, err));
	TRY(local_etcd_open(env, &local, err));
	TRY(check_files(env, role, err));
	TRY(check_room(env, err));
	TRY(look_at_etcd(env, upgrade, &facts, err));
	facts.etcd_cluster = local.database.cluster_minor;
	TRY(ask_for_control_plane(env, &local, &facts, err));
	return rules_judge(&facts, err);
}
