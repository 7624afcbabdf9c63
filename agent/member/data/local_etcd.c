/* SPDX-License-Identifier: MIT */
#include "member/data/local_etcd.h"

#include <sys/file.h>

#include "base/fs.h"
#include "base/fs_copy.h"
#include "crypto/secret.h"
#include "formats/json.h"
#include "formats/url.h"
#include "host/probe/probe.h"
#include "host/systemd.h"
#include "kube/assets/manifests.h"

#define ETCD_PKI "/etc/kubernetes/pki/etcd/"

int local_etcd_read_database(
	const struct env *env, struct etcd_database *ret, struct err *err)
{
	struct fs_map map CLEANUP(fs_map_done) = {NULL, 0};
	const struct etcd_paths paths = etcd_paths(env);
	int rc;

	TRY(fs_map(env->target_fd, paths.db, &map, err));
	rc = etcd_database_read(map.bytes, map.len, ret, err);
	if (rc < 0 && err)
		return err_wrap(err, "read '%s'", paths.db);
	return rc;
}

/* Read, not mapped: a member that runs truncates a file when it begins the next one. */
int local_etcd_read_log(const struct env *env, struct etcd_log *ret, struct err *err)
{
	struct strlist paths CLEANUP(strlist_done) = STRLIST_INIT;

	*ret = (struct etcd_log){0, 0};
	TRY(OOM_IF(fs_glob(env->target_fd, PATH("%s/wal/*.wal", etcd_paths(env).member),
			   &paths) < 0,
		err));
	for (size_t i = 0; i < paths.count; i++) {
		struct buf file CLEANUP(buf_done) = BUF_INIT;

		TRY(fs_read(env->target_fd, paths.items[i], 1U << 30, &file, err));
		etcd_log_read((const uint8_t *)file.bytes, file.len, ret);
	}
	return 0;
}

/* bbolt keeps this lock for as long as it has the file open (bolt_unix.go). */
bool local_etcd_runs(const struct env *env)
{
	int fd CLEANUP(fd_close) =
		fs_open_file(env->target_fd, etcd_paths(env).db, 0, NULL);

	return fd >= 0 && flock(fd, LOCK_SH | LOCK_NB) < 0;
}

bool local_etcd_may_run(struct env *env)
{
	struct systemd_unit kubelet;

	if (local_etcd_runs(env))
		return true;
	return !env->initramfs && probe_is_own_kernel(env) && systemd_runs(env) &&
	       (systemd_look(env, "kubelet.service", &kubelet, &(struct err)ERR_INIT) <
			       0 ||
		       kubelet.running);
}

static int list_urls(struct local_etcd *local, struct err *err)
{
	const struct etcd_members *members = &local->database.members;
	char url[URL_SERVER_SIZE];

	for (size_t i = 0; i < members->count; i++) {
		const struct etcd_member *member = &members->items[i];

		if (!member->peer_urls.count ||
			strlist_has(&member->peer_urls, local->peer_url))
			continue;
		if (member->client_urls.count)
			strlist_add(&local->urls, member->client_urls.items[0]);
		else
			strlist_add(&local->urls, url_at_port(member->peer_urls.items[0],
							  URL_ETCD_PORT, url));
	}
	return OOM_IF(strlist_add(&local->urls, local->client_url) < 0, err);
}

static void disconnect(struct local_etcd *local)
{
	etcd_free(&local->client);
	buf_done(&local->ca);
	buf_done(&local->certificate);
	secret_done(&local->key);
}

int local_etcd_connect(struct env *env, struct local_etcd *local,
	const struct call_limits *limits, struct err *err)
{
	struct call_config config = {.endpoints = &local->urls, .limits = *limits};

	disconnect(local);
	TRY(env_read(env, ETCD_PKI "ca.crt", &local->ca, err));
	TRY(env_read(env, ETCD_PKI "healthcheck-client.crt", &local->certificate, err));
	TRY(env_read(env, ETCD_PKI "healthcheck-client.key", &local->key, err));
	config.ca_pem = local->ca.bytes;
	config.client_cert_pem = local->certificate.bytes;
	config.client_key_pem = local->key.bytes;
	return etcd_new(env, &config, &local->client, err);
}

int local_etcd_open(struct env *env, struct local_etcd *local, struct err *err)
{
	if (!fs_exists(env->target_fd, MANIFEST_DIR "/etcd.yaml"))
		return err_set(err, E_UNSUPPORTED,
			"this machine has no static pod of etcd, and the agent looks after no external etcd: use kubeadm and etcdctl");
	TRY(manifest_read(env->target_fd, "", COMPONENT_ETCD, &local->pod, err));
	local->image = json_text_at(manifest_container(local->pod), "image");
	local->name = etcd_pod_flag(local->pod, "name");
	local->peer_url = etcd_pod_flag(local->pod, "initial-advertise-peer-urls");
	local->client_url = etcd_pod_flag(local->pod, "advertise-client-urls");
	if (!etcd_paths_of_pod(local->pod).is_db_known)
		TRY(etcd_paths_check(env, err));
	TRY(local_etcd_read_database(env, &local->database, err));
	TRY(list_urls(local, err));
	return local_etcd_connect(env, local, &(struct call_limits)CALL_LIMITS_ONCE, err);
}

void local_etcd_done(struct local_etcd *local)
{
	disconnect(local);
	json_done(&local->pod);
	etcd_members_done(&local->database.members);
	strlist_done(&local->urls);
}

/* All are taken to have the port of this one. */
int local_etcd_api_urls(const struct env *env, const struct local_etcd *local,
	struct strlist *ret, struct err *err)
{
	json_t *pod CLEANUP(json_done) = NULL;
	char url[URL_SERVER_SIZE];

	TRY(manifest_read(env->target_fd, "", COMPONENT_API_SERVER, &pod, err));
	for (size_t i = 0; i < local->urls.count; i++)
		strlist_add(ret,
			url_at_port(local->urls.items[i], manifest_api_port(pod), url));
	return OOM_IF(ret->failed, err);
}
