/* SPDX-License-Identifier: MIT */
/*
 * Step cluster: the node joins its cluster, before the pivot. Whether it has joined already
 * is read from the target alone, so that it boots while the API is down.
 *
 * Order of writing, so that a kill leaves nothing that kubelet would use wrongly: stale
 * files go (kubelet.conf first), then configuration, CA, certificate, and kubelet.conf
 * last; then the Node; then the record that says it is done.
 */
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "base/fs.h"
#include "crypto/secret.h"
#include "host/machine_key.h"
#include "kube/pki/kubeconfig.h"
#include "member/identity/leave.h"
#include "member/kubelet/kubelet_parts.h"
#include "member/steps/cluster_parts.h"
#include "member/steps/steps.h"
#include "member/worker/join.h"
#include "record/record.h"
#include "steps/expiry_report.h"

/* Borrows from context and address, which gets the node's address. */
static int make_config(struct step_context *context, struct join_config *ret,
	char address[64], struct err *err)
{
	bool certain;
	int rc = kubelet_node_ip(context, address, &certain);

	if (rc < 0)
		return err_errno(err, -rc, "find the node's address");
	*ret = (struct join_config){.env = context->env,
		.fetch = context->fetch,
		.facts = context->facts,
		.role = context->role,
		.address = address,
		.local = kubelet_local(context),
		.is_member = fs_exists(context->env->target_fd, RECORD_WORKER),
		.is_running = context->plan->live != 0,
		.now = (int64_t)time(NULL)};
	return 0;
}

/* What kubelet's files are made from: they are made anew when it changes. */
static void make_record(const struct join_config *config, struct buf *ret)
{
	const struct role_cluster *cluster = &config->role->cluster;

	buf_printf(ret,
		"action=join\n"
		"node=%s\n"
		"endpoint=%s\n"
		"version=%s\n"
		"runtimeEndpoint=%s\n"
		"cgroupDriver=%s\n"
		"systemdResolved=%d\n"
		"failSwapOn=%d\n",
		config->role->name, cluster->endpoint,
		cluster->version ? cluster->version : "",
		config->local.runtime_endpoint ? config->local.runtime_endpoint : "",
		config->local.cgroupfs ? "cgroupfs" : "systemd",
		config->local.systemd_resolved, !config->local.swap);
}

bool cluster_worker_version(
	struct env *env, const struct role *role, char *version, size_t size)
{
	struct join_config config = {.env = env, .role = role, .now = time(NULL)};
	struct buf record CLEANUP(buf_done) = BUF_INIT;
	enum join_found found = JOIN_FOUND_NONE;
	char why[ERR_TEXT_MAX];
	struct err err = ERR_INIT;
	bool conf;

	if (record_read(env->target_fd, RECORD_WORKER, &record, NULL) < 0)
		return false;
	record_value(&record, "version", version, size);
	return join_look(&config, &found, &conf, why, &err) == 0 &&
	       found == JOIN_FOUND_GOOD;
}

static int check_worker(const struct join_config *config, const struct step *step,
	struct step_report *ret, struct err *err)
{
	struct buf record CLEANUP(buf_done) = BUF_INIT;
	enum join_found found = JOIN_FOUND_NONE;
	char why[ERR_TEXT_MAX];
	bool conf = false;

	TRY(join_look(config, &found, &conf, why, err));
	make_record(config, &record);
	TRY(OOM_IF(record.failed, err));
	if (found == JOIN_FOUND_STALE)
		strlist_printf(
			&ret->changes, "remove what an earlier membership left: %s", why);
	if (found != JOIN_FOUND_GOOD)
		strlist_add(&ret->changes, step->reason);
	else if (!conf || !record_holds(config->env->target_fd, RECORD_WORKER, &record) ||
		 !fs_exists(config->env->target_fd, JOIN_KUBELET_CONFIG))
		strlist_add(&ret->changes,
			"write kubelet's configuration for the certificate that is there");
	return 0;
}

static void cluster_places(const struct step_context *context, struct strlist *ret)
{
	strlist_add(ret, "/etc/kubernetes");
	strlist_add(ret, "/var/lib/kubelet");
	if (cluster_is_control_plane(&context->role->cluster))
		strlist_add(ret, etcd_paths(context->env).data);
}

static int cluster_check(struct step_context *context, const struct step *step,
	struct step_report *ret, struct err *err)
{
	struct join_config config;
	char address[64];

	/* Only a preview comes here before step leave has run. */
	if (leave_is_due(context->env, context->role)) {
		strlist_add(&ret->changes, step->reason);
		return 0;
	}
	if (cluster_is_control_plane(&context->role->cluster)) {
		TRY(cluster_control_plane_check(context, ret, err));
		if (!ret->changes.count)
			expiry_warn(context->env, &ret->warnings);
		return 0;
	}
	TRY(make_config(context, &config, address, err));
	return check_worker(&config, step, ret, err);
}

/* Removes certificates of another CA or name: kubelet would use them until they expire. */
static int remove_identity(const struct env *env, struct err *err)
{
	TRY(env_remove(env, JOIN_KUBELET_CONF, err));
	TRY(env_remove(env, JOIN_BOOTSTRAP_CONF, err));
	return env_remove_tree(env, IDENTITY_PKI_DIR, err);
}

/* client-go util/certificate/certificate_store.go: PREFIX-TIME.pem, certificates first,
 * then the key, and a link by its absolute path as kubelet sees it. */
static int add_identity(struct edits *edits, const struct join_config *config,
	const struct identity *identity)
{
	struct buf pem CLEANUP(secret_done) = BUF_INIT;
	char path[128], stamp[32];
	time_t now = (time_t)config->now;
	struct tm tm;

	(void)gmtime_r(&now, &tm);
	(void)strftime(stamp, sizeof(stamp), "%Y-%m-%d-%H-%M-%S", &tm);
	(void)snprintf(
		path, sizeof(path), IDENTITY_PKI_DIR "/kubelet-client-%s.pem", stamp);
	TRY(secret_add(&pem, identity->certificates.bytes, identity->certificates.len));
	TRY(secret_add(&pem, identity->key.bytes, identity->key.len));
	TRY(edits_add_file(edits, path, &pem, 0600, "kubelet's certificate"));
	edits_find(edits, path)->secret = true;
	return edits_add_link(
		edits, KUBECONFIG_KUBELET_PEM, path, "kubelet's certificate");
}

static int add_files(struct edits *edits, const struct join_config *config,
	const struct join_files *files)
{
	TRY(edits_add_file(
		edits, IDENTITY_CA_PATH, &files->identity->ca, 0644, "the cluster's CA"));
	if (files->identity_is_new)
		TRY(add_identity(edits, config, files->identity));
	if (files->instance_config->len)
		TRY(edits_add_file(edits, KUBELET_INSTANCE_CONFIG, files->instance_config,
			0644, "the engine, for kubeadm"));
	TRY(edits_add_absent(edits, JOIN_BOOTSTRAP_CONF, "no token on the disk"));
	return edits_add_file(edits, JOIN_KUBELET_CONF, files->kubelet_conf, 0600,
		"kubelet's kubeconfig");
}

static int write_files(
	const struct join_config *config, const struct join_files *files, struct err *err)
{
	struct edits kept CLEANUP(edits_done) = {.step = step_kubelet_ops.name};
	struct edits edits CLEANUP(edits_done) = EDITS_INIT;

	if (files->identity_is_new)
		TRY(remove_identity(config->env, err));
	/* The one file that a person may have written here. The others hold credentials, of
	 * which no copy shall be left. */
	edits_add_file(&kept, JOIN_KUBELET_CONFIG, files->kubelet_config, 0644, "");
	TRY(edits_apply(config->env, &kept, err));
	TRY(OOM_IF(add_files(&edits, config, files) < 0, err));
	return edits_apply(config->env, &edits, err);
}

static int join_worker(struct step_context *context, struct err *err)
{
	struct join *join CLEANUP(join_free) = NULL;
	struct join_config config;
	struct join_files files;
	struct buf record CLEANUP(buf_done) = BUF_INIT;
	char address[64];

	TRY(make_config(context, &config, address, err));
	TRY(join_begin(&config, &join, err));
	files = join_files(join);
	TRY(write_files(&config, &files, err));
	if (!config.is_running)
		TRY(join_register(join, err));
	make_record(&config, &record);
	return env_write_record(config.env, RECORD_WORKER, &record, err);
}

static int cluster_apply(
	struct step_context *context, const struct step *step, struct err *err)
{
	(void)step;
	if (cluster_is_control_plane(&context->role->cluster))
		TRY(cluster_control_plane_apply(context, err));
	else
		TRY(join_worker(context, err));
	machine_key_forget(context->env);
	return 0;
}

const struct step_ops step_cluster_ops = {.name = "cluster",
	.writes_target = true,
	.places = cluster_places,
	.check = cluster_check,
	.apply = cluster_apply};
