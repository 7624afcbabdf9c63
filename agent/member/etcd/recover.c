/* SPDX-License-Identifier: MIT */
#include "member/etcd/recover.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/fs.h"
#include "base/fs_copy.h"
#include "base/log.h"
#include "crypto/certificate.h"
#include "formats/json.h"
#include "kube/assets/manifests.h"
#include "member/bootstrap/bootstrap_record.h"
#include "member/control/control_plane_join.h"
#include "member/data/aside.h"
#include "member/etcd/backup.h"
#include "member/etcd/backup_cipher.h"
#include "member/etcd/encryption.h"
#include "member/etcd/networks.h"
#include "member/etcd/recover_check.h"
#include "member/etcd/space.h"
#include "member/etcd/wal.h"
#include "record/record.h"

#define WORK_DIR "%s/" RECORD_ETCD_ASIDE "/work" /* of the data directory */
/* A client that has seen a higher revision than etcd's gets no events, and no error. This is
 * eleven days of 1000 writes a second. */
#define BUMP 1000000000ULL

/* Where the new data are made: beside etcd's data, because a rename puts them in place. */
struct work {
	char dir[ETCD_PATH_SIZE];
	char file[ETCD_PATH_SIZE]; /* the snapshot of cluster.recover.url */
	char copy[ETCD_PATH_SIZE]; /* a data directory with a copy of a member's data */
	char data[ETCD_PATH_SIZE]; /* the new data directory */
};

static struct work work_of(const struct env *env)
{
	const struct etcd_paths paths = etcd_paths(env);
	struct work work;

	(void)snprintf(work.dir, sizeof(work.dir), WORK_DIR, paths.data);
	(void)snprintf(work.file, sizeof(work.file), WORK_DIR "/snapshot.db", paths.data);
	(void)snprintf(work.copy, sizeof(work.copy), WORK_DIR "/copy", paths.data);
	(void)snprintf(work.data, sizeof(work.data), WORK_DIR "/data", paths.data);
	return work;
}

bool recover_is_due(const struct env *env, const struct role *role)
{
	return role->cluster.recover.id > aside_recovered(env, RECORD_RECOVERED);
}

bool recover_look(const struct control_plane_config *config, struct strlist *changes,
	struct strlist *warnings)
{
	const struct role_recover *recover = &config->role->cluster.recover;

	if (!recover_is_due(config->env, config->role)) {
		if (recover->id)
			strlist_printf(warnings,
				"recovery %u is done on this machine: take cluster.recover out when all control planes are back; another recovery needs the id %u",
				recover->id,
				aside_recovered(config->env, RECORD_RECOVERED) + 1);
		return false;
	}
	if (local_etcd_may_run(config->env)) {
		strlist_printf(warnings,
			"recovery %u begins only while kubelet and etcd do not run: reboot the machine",
			recover->id);
		return false;
	}
	if (recover_is_on(config->role))
		strlist_printf(changes, "recovery %u: make etcd anew from %s",
			recover->id,
			recover->url    ? recover->url
			: recover->file ? recover->file
					: "this machine's data");
	else
		strlist_printf(changes, "recovery %u: set etcd's data aside and join %s",
			recover->id, recover->on);
	return true;
}

static int note_id(
	const struct control_plane_config *config, const char *path, struct err *err)
{
	char id[16];

	(void)snprintf(id, sizeof(id), "%u\n", config->role->cluster.recover.id);
	return env_write_record(config->env, path, BUF_OF(id), err);
}

/* Data of a cluster that was full have its alarm. */
static int mark_data(struct scratch *scratch, struct err *err)
{
	char id[16];
	int rc;

	(void)snprintf(id, sizeof(id), "%u", scratch->role->cluster.recover.id);
	rc = etcd_put(scratch->local.client, ASIDE_RECOVERED_KEY, id, err);
	if (rc != -E_TOO_BIG)
		return rc;
	TRY(space_reclaim(scratch->local.client, &scratch->local.urls, true, err));
	return etcd_put(scratch->local.client, ASIDE_RECOVERED_KEY, id, err);
}

/* With another cluster's data the nodes would drop their pods, and run that one's with its Secrets.
 * Each API server writes its CAs into this ConfigMap. Data in which it is encrypted are taken. */
static int check_cluster(const struct scratch *scratch, struct err *err)
{
	static const char begin[] = "-----BEGIN CERTIFICATE-----",
			  end[] = "-----END CERTIFICATE-----\n";
	const struct role_cluster *cluster = &scratch->role->cluster;
	struct buf map CLEANUP(buf_done) = BUF_INIT;
	const char *at, *stop;
	size_t done = 0;

	if (cluster->recover.force || (!cluster->recover.file && !cluster->recover.url))
		return 0;
	TRY(etcd_get(scratch->local.client, scratch->local.urls.items[0],
		"/registry/configmaps/kube-system/extension-apiserver-authentication",
		&map, err));
	while ((at = memmem(
			buf_text(&map) + done, map.len - done, begin, strlen(begin))) &&
		(stop = memmem(
			 at, map.len - (size_t)(at - map.bytes), end, strlen(end)))) {
		stop += strlen(end);
		if (certificate_pin_check(
			    &(struct certificate_text){at, (size_t)(stop - at), ""},
			    &cluster->ca_cert_hashes, &(struct err)ERR_INIT) == 0)
			return 0;
		done = (size_t)(stop - map.bytes);
	}
	return done ? err_set(err, E_ROLE,
			      "the snapshot is of a cluster with another CA: name one of this cluster in cluster.recover, or add 'force: true' there if the CA has been replaced")
		    : 0;
}

/* For data whose revision scratch has seen. They get to the id times BUMP, whichever earlier
 * recoveries they have had, so that each recovery is ahead of all before it. */
static int restore_ahead(struct scratch *scratch, const char *file, struct err *err)
{
	const uint64_t id = scratch->role->cluster.recover.id;
	const uint64_t had = scratch->status.revision / BUMP;

	return scratch_restore(scratch, file, work_of(scratch->env).data,
		BUMP * (id > had ? id - had : 1), err);
}

/* etcd syncs an entry before it acknowledges the write, but that it is committed only with the next
 * one, and --force-new-cluster drops all that its log does not call committed. So the log of the
 * copy is told that all are. A write that nobody has acknowledged may succeed, as after any change
 * of the leader. */
static int commit_log(const struct env *env, struct err *err)
{
	struct strlist paths CLEANUP(strlist_done) = STRLIST_INIT;
	struct buf file CLEANUP(buf_done) = BUF_INIT;
	struct etcd_log_end end = {.index = 0};

	TRY(OOM_IF(fs_glob(env->target_fd, PATH("%s/member/wal/*.wal", work_of(env).copy),
			   &paths) < 0,
		err));
	for (size_t i = 0; i < paths.count; i++) {
		buf_done(&file);
		TRY(fs_read(env->target_fd, paths.items[i], 1U << 30, &file, err));
		etcd_log_find_end((const uint8_t *)file.bytes, file.len, &end);
	}
	/* What comes after a wrong checksum is for etcd to repair or to refuse. */
	for (size_t i = end.len; i < file.len; i++)
		if (file.bytes[i])
			return 0;
	if (end.index <= end.commit)
		return 0;
	file.len = end.len;
	TRY(OOM_IF(etcd_log_add_commit(&end, &file) < 0, err));
	return env_write(env, paths.items[paths.count - 1], &file, 0600, err);
}

/* The last writes of a member are in its log alone, until an etcd has run on it. A survivor has
 * all that a quorum had, or nearly, and so may do without etcdutl; an older copy needs the bump. */
static int restore_folder(struct scratch *scratch, const char *member, struct err *err)
{
	const struct env *env = scratch->env;
	const struct role_recover *recover = &scratch->role->cluster.recover;
	const struct work work = work_of(env);

	TRY(fs_copy(env->sys, env->target_fd, member, PATH("%s/member", work.copy), err));
	TRY(env_remove(env, PATH("%s/member" RECOVER_ID_FILE, work.copy), err));
	TRY(commit_log(env, err));
	TRY(scratch_start(scratch, work.copy, true, err));
	/* This commits them to the database, however etcd ends. */
	TRY(etcd_post(scratch->local.client, NULL, "/v3/maintenance/defragment",
		json_object(), NULL, err));
	TRY(scratch_stop(scratch, err));
	if (!*scratch->etcdutl && !recover->file)
		return aside_rename(env, work.copy, work.data, 0, err);
	return restore_ahead(scratch, PATH("%s/member/snap/db", work.copy), err);
}

static int restore(const struct control_plane_config *config, struct scratch *scratch,
	struct err *err)
{
	const struct env *env = config->env;
	const struct role_recover *recover = &config->role->cluster.recover;
	const struct work work = work_of(env);
	const struct recover_source source = recover_source_of(env, recover);
	const char *from = recover->url ? work.file : source.path;
	const struct str_path plain = str_path("%s/decrypted.db", work.dir);
	struct stat db;

	if (recover->url)
		TRY(backup_download(env, config->fetch, config->role, work.file, err));
	if (source.is_aside)
		log_event(LOG_LEVEL_NOTICE, "cluster", "recover",
			"its data are those in '%s'", from);
	if (backup_is_encrypted(env, from)) {
		TRY(backup_decrypt(&(struct secret_source){config->env, config->fetch,
					   config->role, NULL},
			from, plain.text, err));
		from = plain.text;
	}
	TRY(recover_check_source(env, from, err));
	if (fs_stat(env->target_fd, PATH("%s/snap/db", from), true, &db) == 0) {
		TRY(scratch_check_room(env, work.dir, 2 * (uint64_t)db.st_size, err));
		return restore_folder(scratch, from, err);
	}
	TRY(scratch_restore(scratch, from, work.data, 0, err));
	TRY(scratch_start(scratch, work.data, false, err));
	TRY(scratch_stop(scratch, err));
	return restore_ahead(scratch, from, err);
}

/* The static pod that the machine has counts, for it will open the data. */
static int make_data(const struct control_plane *node, struct err *err)
{
	const struct control_plane_config *config = node->config;
	struct env *env = config->env;
	json_t *pod CLEANUP(json_done) = NULL;
	struct scratch scratch CLEANUP(scratch_done) = {
		.env = env, .role = config->role, .facts = config->facts};
	const struct work work = work_of(env);
	const bool has_pod = etcd_pod_read(env, &pod, NULL) == 0;
	int fd CLEANUP(fd_close) = -1;

	if (!has_pod)
		TRY(manifest_make(&node->params, COMPONENT_ETCD, &pod, err));
	scratch.image = json_text_at(manifest_container(pod), "image");
	scratch.peer_url = etcd_pod_flag(pod, "initial-advertise-peer-urls");
	scratch.client_url = etcd_pod_flag(pod, "advertise-client-urls");
	TRY(fs_make_private(env->sys, env->target_fd, etcd_paths(env).data, err));
	TRY(env_remove_tree(env, work.dir, err));
	TRY(fs_make_dirs(env->sys, env->target_fd, work.dir, err));
	TRY(scratch_find_programs(&scratch, err));
	TRY(restore(config, &scratch, err));
	TRY(scratch_start(&scratch, work.data, false, err));
	TRY(check_cluster(&scratch, err));
	if (!has_pod && !config->role->cluster.recover.force)
		TRY(networks_check(&scratch, &node->params, err));
	TRY(mark_data(&scratch, err));
	TRY(scratch_stop(&scratch, err));
	TRY(note_id(config, PATH("%s/member" RECOVER_ID_FILE, work.data), err));
	fd = fs_open(env->target_fd, work.dir, O_RDONLY | O_DIRECTORY);
	if (fd < 0 || env->sys->syncfs(fd) < 0)
		return err_errno(err, fd < 0 ? -fd : errno, "sync '%s'", work.dir);
	log_event(LOG_LEVEL_NOTICE, "cluster", "recover",
		"the recovered data have %" PRIu64 " keys, at revision %" PRIu64,
		scratch.keys, scratch.status.revision);
	return 0;
}

/* Certificates and kubelet's configuration, for a machine with a new disk. */
static int write_files(struct control_plane *node, struct err *err)
{
	if (control_plane_keys_found(node, &node->config->role->cluster.ca_cert_hashes))
		TRY(control_plane_keys_delivered(node, err));
	TRY(control_plane_clients(node, err));
	return control_plane_write_first(node, err);
}

/* The marker of a bootstrap would have the new data deleted, so it goes before they come. */
static int replace_data(const struct control_plane *node, struct err *err)
{
	const struct env *env = node->config->env;

	if (make_data(node, err) < 0) {
		/* It may have filled the disk that etcd needs. */
		IGNORE_RESULT(env_remove_tree(env, work_of(env).dir, NULL));
		return err_wrap(err, RECOVER_FAILED);
	}
	TRY(bootstrap_record_end(env, err));
	TRY(env_remove(env, RECORD_PROMOTE, err));
	TRY(env_remove(env, claim_marker(env, RECORD_JOIN_MARKER).path, err));
	return aside_replace(env, PATH("%s/member", work_of(env).data), err);
}

/* The static pods of the role, but with the data directory and the key file that were found. */
static int write_pods(const struct control_plane *node,
	const struct encryption *encryption, struct err *err)
{
	const struct env *env = node->config->env;
	const struct etcd_paths paths = etcd_paths(env);

	TRY(fs_make_private(env->sys, env->target_fd, MANIFEST_DIR, err));
	log_event(LOG_LEVEL_WARN, "cluster", "warn",
		"the static pods are written from the role. If the cluster's API servers had other settings, which were edited by hand, add them to '" MANIFEST_DIR
		"/kube-apiserver.yaml' again");
	/* etcd's comes last: a repeated recovery writes them only while that one is missing. */
	for (int i = COMPONENT_COUNT; i-- > 0;) {
		json_t *pod CLEANUP(json_done) = NULL;
		char path[MANIFEST_PATH_SIZE];

		TRY(manifest_make(&node->params, (enum component)i, &pod, err));
		TRY(OOM_IF(i == COMPONENT_ETCD && etcd_pod_set_data(pod, paths.data) < 0,
			err));
		if (i == COMPONENT_API_SERVER && *encryption->file)
			TRY(encryption_configure(env, encryption->file, pod, err));
		TRY(aside_write_pod(
			env, manifest_path((enum component)i, false, path), pod, err));
	}
	return 0;
}

static int add_key_file(const struct env *env, const char *file, struct err *err)
{
	json_t *pod CLEANUP(json_done) = NULL;
	char path[MANIFEST_PATH_SIZE];

	if (!fs_exists(env->target_fd, manifest_path(COMPONENT_API_SERVER, false, path)))
		(void)manifest_path(COMPONENT_API_SERVER, true, path);
	TRY(manifest_read(env->target_fd, "", COMPONENT_API_SERVER, &pod, err));
	TRY(encryption_configure(env, file, pod, err));
	return aside_write_pod(env, path, pod, err);
}

/* A missing key is a warning: all other objects are worth recovering, and the key may come later. */
static int complete_pods(
	const struct control_plane *node, bool is_member, struct err *err)
{
	const struct env *env = node->config->env;
	const struct encryption encryption =
		encryption_look(env, node->config->role, etcd_paths(env).db);
	char advice[ENCRYPTION_TEXT_SIZE];

	if (!is_member || !fs_exists(env->target_fd, MANIFEST_DIR "/etcd.yaml"))
		TRY(write_pods(node, &encryption, err));
	else if (encryption.state == ENCRYPTION_FOUND)
		TRY(add_key_file(env, encryption.file, err));
	if (encryption.state == ENCRYPTION_FOUND)
		log_event(LOG_LEVEL_NOTICE, "cluster", "recover",
			"the data are encrypted at rest with %s, so the API server now uses '%s'%s",
			encryption.keys, encryption.file,
			strstr(encryption.keys, "kms:")
				? "; it also needs its KMS plugin to run"
				: "");
	else if (encryption_is_broken(&encryption))
		log_event(LOG_LEVEL_WARN, "cluster", "warn", "%s",
			encryption_advice(&encryption, advice));
	return 0;
}

/* 1: the recovery has been done, and this machine has lost its note with its disk. */
static int lead(
	const struct control_plane_config *config, bool is_member, struct err *err)
{
	const struct env *env = config->env;
	struct control_plane node CLEANUP(control_plane_done) = {.config = config};
	const struct claim claim = control_plane_claim(config);

	TRY(control_plane_check(config, "a recovery", err));
	TRY(control_plane_params(&node, err));
	TRY(is_member ? control_plane_renew(config, err) : write_files(&node, err));
	if (!recover_has_data(env, config->role)) {
		int rc = control_plane_find_recovered(config, err);

		if (rc <= 0)
			return rc < 0 ? rc : 1;
		if (!is_member)
			TRY(recover_check_not_done(&node, err));
		TRY(replace_data(&node, err));
	}
	TRY(env_remove_tree(env, work_of(env).dir, err));
	if (aside_is_parked(env))
		TRY(aside_unpark_pod(env, node.params.members, err));
	/* Should the data ever be missing, etcd then fails instead of beginning an empty cluster. */
	node.params.initial_cluster_existing = true;
	TRY(complete_pods(&node, is_member, err));
	return is_member ? 0
			 : join_record_done(env, &claim, node.pin, &node.api_names, err);
}

/* For a machine without a record. */
static bool is_foreign(const struct env *env)
{
	return fs_exists(env->target_fd, MANIFEST_DIR "/etcd.yaml") &&
	       fs_exists(env->target_fd, etcd_paths(env).member) &&
	       !join_record_has_marker(env) &&
	       !fs_exists(env->target_fd,
		       PATH("%s" RECOVER_ID_FILE, etcd_paths(env).member));
}

int recover_run(const struct control_plane_config *config, struct err *err)
{
	const struct env *env = config->env;
	const struct claim claim = control_plane_claim(config);
	int rc;

	if (!recover_is_due(env, config->role) || local_etcd_may_run(config->env))
		return 0;
	TRY(recover_check_disk(config, err));
	rc = claim_check_owner(env, join_record_path(env), &claim, err);
	if (rc == 1 && is_foreign(env))
		return err_set(err, E_EXISTS,
			"this machine has an etcd that is not of the role's cluster and name: correct the role, or move '%s' to a backup directory, since it may be the only copy of that cluster's data",
			etcd_paths(env).member);
	if (rc < 0)
		return rc;
	TRY(wal_gather(env, err));
	TRY(etcd_paths_check(env, err));
	rc = recover_is_on(config->role) ? lead(config, rc == 0, err) : 1;
	if (rc == 1)
		rc = join_record_anew(env, &claim, err);
	return rc < 0 ? rc : note_id(config, RECORD_RECOVERED, err);
}
