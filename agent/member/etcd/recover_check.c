/* SPDX-License-Identifier: MIT */
#include "member/etcd/recover_check.h"

#include <stdlib.h>
#include <string.h>

#include "base/fs.h"
#include "crypto/base64.h"
#include "formats/json.h"
#include "formats/url.h"
#include "kube/assets/manifests.h"
#include "member/bootstrap/bootstrap.h"
#include "member/control/control_plane_join.h"
#include "member/data/aside.h"
#include "member/etcd/backup_cipher.h"
#include "member/etcd/wal.h"
#include "record/record.h"

bool recover_is_on(const struct role *role)
{
	return strcmp(role->cluster.recover.on, role->name) == 0;
}

bool recover_has_data(const struct env *env, const struct role *role)
{
	return aside_recovered(env, PATH("%s" RECOVER_ID_FILE, etcd_paths(env).member)) >=
	       role->cluster.recover.id;
}

struct recover_source recover_source_of(
	const struct env *env, const struct role_recover *recover)
{
	const struct etcd_paths paths = etcd_paths(env);
	struct recover_source source = {.path = ""};
	char aside[ASIDE_PATH_SIZE];

	if (recover->url)
		return source;
	source.is_aside = !recover->file && !fs_exists(env->target_fd, paths.member) &&
			  aside_is_parked(env) && aside_newest(env, aside);
	(void)str_copy(source.path, sizeof(source.path),
		recover->file     ? recover->file
		: source.is_aside ? aside
				  : paths.member);
	return source;
}

int recover_check_source(const struct env *env, const char *path, struct err *err)
{
	struct stat st;

	if (fs_stat(env->target_fd, PATH("%s/snap/db", path), true, &st) == 0)
		return 0;
	if (fs_stat(env->target_fd, path, true, &st) < 0 || !S_ISREG(st.st_mode))
		return err_set(err, E_ROLE,
			"'%.200s' is neither a snapshot nor the data of a member: name another machine, file or url in cluster.recover",
			path);
	/* A snapshot is whole pages and their SHA-256. */
	if (st.st_size % 512 != 32 && !backup_is_encrypted(env, path) &&
		!str_has_suffix(path, "/snap/db"))
		return err_set(err, E_FORMAT,
			"'%.200s' has no checksum: take a snapshot that is whole; or, if it is a copy of a member's database, give it a path that ends in /snap/db and name that as cluster.recover.file",
			path);
	return 0;
}

/* Without a static pod nothing tells which of several data directories etcd has used last. */
static int check_one_directory(const struct control_plane_config *config, struct err *err)
{
	const struct role_recover *recover = &config->role->cluster.recover;
	struct strlist found CLEANUP(strlist_done) = STRLIST_INIT;
	json_t *pod CLEANUP(json_done) = NULL;

	if (!recover_is_on(config->role) || recover->file || recover->url ||
		etcd_pod_read(config->env, &pod, &(struct err)ERR_INIT) != 1 ||
		fs_glob(config->env->target_fd, "/var/lib/*etcd*/member", &found) < 0 ||
		found.count < 2)
		return 0;
	return err_set(err, E_ROLE,
		"etcd's static pod is missing, and both '%.100s' and '%.100s' have etcd data: put the pod back into '" MANIFEST_DIR
		"', or name the right directory in cluster.recover.file",
		found.items[0], found.items[1]);
}

int recover_check_disk(const struct control_plane_config *config, struct err *err)
{
	TRY(check_one_directory(config, err));
	return wal_check(config->env, err);
}

/* The id of the last recovery in a member's own data, which needs no quorum; 0: no answer. */
static unsigned int ask_for_id(const struct control_plane *node, char *url)
{
	const struct strlist one = {.items = &url, .count = 1};
	struct call_config call = control_plane_etcd_client(node, &one);
	struct buf key CLEANUP(buf_done) = BUF_INIT, id CLEANUP(buf_done) = BUF_INIT;
	struct etcd *etcd CLEANUP(etcd_free) = NULL;
	json_t *answer CLEANUP(json_done) = NULL;
	const char *value;

	call.limits = (struct call_limits){.connect_ms = 2000, .request_ms = 4000};
	if (base64_add(&key, ASIDE_RECOVERED_KEY, strlen(ASIDE_RECOVERED_KEY)) < 0 ||
		etcd_new(node->config->env, &call, &etcd, NULL) < 0 ||
		etcd_post(etcd, url, "/v3/kv/range",
			json_pack("{s:s,s:b}", "key", key.bytes, "serializable", 1),
			&answer, NULL) < 0)
		return 0;
	value = json_text_at(json_array_get(json_object_get(answer, "kvs"), 0), "value");
	return base64_decode(value, strlen(value), &id) < 0
		       ? 0
		       : (unsigned int)strtoul(buf_text(&id), NULL, 10);
}

/* A survivor that has had this recovery does not follow it again, so repeating it on a blank disk
 * would create a second cluster, with older data. */
static int check_members(const struct control_plane *node, struct err *err)
{
	const struct role_cluster *cluster = &node->config->role->cluster;
	struct strlist servers CLEANUP(strlist_done) = STRLIST_INIT;

	TRY(api_endpoints(cluster, &servers, err));
	for (size_t i = 0; i < servers.count; i++) {
		char host[URL_HOST_SIZE], url[URL_SERVER_SIZE];
		unsigned int id;

		if (!url_host(servers.items[i], host))
			continue;
		(void)url_of_server(host, URL_ETCD_PORT, url);
		id = ask_for_id(node, url);
		if (id >= cluster->recover.id)
			return err_set(err, E_NOT_YET,
				"the etcd at %.100s has had recovery %u already, so repeating it here would create a second cluster. This machine cannot join, because no API server works. Start the other control planes. If they cannot reach a quorum, set cluster.recover to id %u, with 'on' naming a control plane that still has its data",
				url, id, id + 1);
	}
	return 0;
}

/* The backup server tells even while all other machines are off, or if there are none. */
static int check_backups(const struct control_plane_config *config, struct err *err)
{
	struct buf note CLEANUP(buf_done) = BUF_INIT;
	char text[16], file[400];
	unsigned int id;

	TRY(bootstrap_read_backup_note(config, &note, err));
	record_value(&note, "recovery", text, sizeof(text));
	record_value(&note, "file", file, sizeof(file));
	id = (unsigned int)strtoul(text, NULL, 10);
	if (id < config->role->cluster.recover.id)
		return 0;
	return err_set(err, E_EXISTS,
		"the cluster has had recovery %u already, and has uploaded the backup '%.120s' since, so repeating the recovery would bring back older data. Start the other control planes, so that this machine can join. If none has its data, set cluster.recover to id %u and that backup",
		id, file, id + 1);
}

int recover_check_not_done(const struct control_plane *node, struct err *err)
{
	TRY(check_members(node, err));
	return check_backups(node->config, err);
}

/* Step artifacts may bring the snapshot in the same boot. */
static bool is_artifact(const struct role *role, const char *path)
{
	for (size_t i = 0; i < role->artifact_count; i++) {
		const struct role_artifact *artifact = &role->artifacts[i];

		if (str_is_beneath(artifact->path, path) ||
			(artifact->unpack && str_has_prefix(path, artifact->path)))
			return true;
	}
	return false;
}

int recover_admit(const struct control_plane_config *config, struct err *err)
{
	const struct env *env = config->env;
	const struct role *role = config->role;
	const struct recover_source source =
		recover_source_of(env, &role->cluster.recover);
	struct control_plane node CLEANUP(control_plane_done) = {.config = config};

	if (local_etcd_may_run(config->env))
		return 0;
	TRY(recover_check_disk(config, err));
	/* A machine without the cluster's keys has nothing to lose, and must fetch them before it can
	 * tell whether it needs the source at all. */
	if (!recover_is_on(role) ||
		control_plane_keys_found(&node, &role->cluster.ca_cert_hashes) != 0)
		return 0;
	TRY(control_plane_check(config, "a recovery", err));
	if (!*source.path || is_artifact(role, source.path) ||
		recover_has_data(env, role) ||
		recover_check_source(env, source.path, err) == 0 ||
		control_plane_find_recovered(config, &(struct err)ERR_INIT) == 0)
		return 0;
	return err_wrap(err, RECOVER_FAILED);
}
