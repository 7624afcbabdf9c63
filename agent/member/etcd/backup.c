/* SPDX-License-Identifier: MIT */
#include "member/etcd/backup.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <time.h>

#include "base/fs.h"
#include "base/fs_copy.h"
#include "crypto/base64.h"
#include "crypto/verify.h"
#include "formats/json.h"
#include "member/bootstrap/bootstrap.h"
#include "member/data/aside.h"
#include "member/etcd/backup_cipher.h"
#include "member/etcd/encryption.h"
#include "member/etcd/members.h"
#include "record/record.h"

#define WORK_DIR RECORD_ETCD "/work"
#define WORK_FILE WORK_DIR "/snapshot.db"
#define WORK_DATA WORK_DIR "/data"
/* The path of the last backup that was uploaded. */
#define UPLOADED_PATH RECORD_ETCD "/uploaded"
#define TRANSFER_MS 3600000U

struct sink {
	const struct env *env;
	const char *path;
	int fd;
	struct buf line; /* of the gateway, as far as it has come */
};

static void sink_done(struct sink *sink)
{
	fd_close(&sink->fd);
	buf_done(&sink->line);
}

static int sink_open(struct sink *sink, struct err *err)
{
	sink->fd = fs_open_append(
		sink->env->sys, sink->env->target_fd, sink->path, 0600, err);
	return sink->fd < 0 ? sink->fd : 0;
}

static int write_bytes(void *context, const void *bytes, size_t len, struct err *err)
{
	const struct sink *sink = context;
	int rc = fs_write_all(sink->env->sys, sink->fd, bytes, len);

	return rc < 0 ? err_errno(err, -rc, "write '%s'", sink->path) : 0;
}

/* A line is {"result":{"blob":BASE64,...}} with 32 KiB of the file, or an error. */
static int write_line(struct sink *sink, struct err *err)
{
	json_t *line CLEANUP(json_done) =
		json_loadb(sink->line.bytes, sink->line.len, 0, NULL);
	const json_t *result = json_object_get(line, "result");
	const char *blob = json_text_at(result, "blob");
	struct buf bytes CLEANUP(buf_done) = BUF_INIT;

	if (!result || base64_decode(blob, strlen(blob), &bytes) < 0)
		return err_set(err, E_NOT_YET, "etcd broke the snapshot off: %.200s",
			json_text_at(json_object_get(line, "error"), "message"));
	sink->line.len = 0;
	return write_bytes(sink, bytes.bytes, bytes.len, err);
}

static int write_lines(void *context, const void *bytes, size_t len, struct err *err)
{
	struct sink *sink = context;

	for (const char *at = bytes, *end = at + len; at < end;) {
		const char *stop = memchr(at, '\n', (size_t)(end - at));

		TRY(OOM_IF(sink->line.len > CALL_ANSWER_MAX ||
				   buf_add(&sink->line, at,
					   (size_t)((stop ? stop : end) - at)) < 0,
			err));
		if (!stop)
			break;
		TRY(write_line(sink, err));
		at = stop + 1;
	}
	return 0;
}

/* A snapshot ends with the SHA-256 of all before it. */
static int check_sum(const struct env *env, const char *path, struct err *err)
{
	struct fs_map map CLEANUP(fs_map_done) = {NULL, 0};
	char found[65] = "", wanted[65] = "-";

	TRY(fs_map(env->target_fd, path, &map, err));
	if (map.len > VERIFY_SHA256_LEN) {
		TRY(verify_sha256_of(map.bytes, map.len - VERIFY_SHA256_LEN, found, err));
		str_hex32(map.bytes + map.len - VERIFY_SHA256_LEN, wanted);
	}
	return strcmp(found, wanted) == 0
		       ? 0
		       : err_set(err, E_DIGEST,
				 "the snapshot does not have its checksum");
}

static int write_snapshot(
	struct env *env, struct local_etcd *local, const char *path, struct err *err)
{
	const struct call_limits limits = {.connect_ms = 3000, .request_ms = TRANSFER_MS};
	struct sink sink CLEANUP(sink_done) = {.env = env, .path = path, .fd = -1};

	TRY(local_etcd_connect(env, local, &limits, err));
	TRY(sink_open(&sink, err));
	TRY(etcd_snapshot(local->client, local->client_url, write_lines, &sink, err));
	if (env->sys->fsync(sink.fd) < 0)
		return err_errno(err, errno, "write '%s'", path);
	return check_sum(env, path, err);
}

/* There must be room for the snapshot and for what is restored from it. */
static int take_snapshot(struct env *env, struct local_etcd *local, struct err *err)
{
	struct etcd_status status;

	TRY(etcd_status(local->client, local->client_url, &status, err));
	TRY(fs_make_private(env->sys, env->target_fd, WORK_DIR, err));
	TRY(scratch_check_room(env, WORK_DIR, 2 * status.size_bytes, err));
	return write_snapshot(env, local, WORK_FILE, err);
}

int backup_write_snapshot(struct env *env, const char *path, struct err *err)
{
	struct local_etcd local CLEANUP(local_etcd_done) = {.pod = NULL};

	TRY(members_open(env, &local, err));
	return write_snapshot(env, &local, path, err);
}

static int check_by_restoring(
	struct scratch *scratch, struct backup *ret, struct err *err)
{
	TRY(scratch_find_programs(scratch, err));
	if (!*scratch->etcd || !*scratch->etcdutl) {
		IGNORE_RESULT(scratch_lacks(
			scratch, *scratch->etcd ? "etcdutl" : "etcd", &ret->unchecked));
		return 0;
	}
	/* A mount with noexec, or a port that is taken, says nothing against the snapshot. */
	if (scratch_etcdutl(
		    scratch, (const char *const[]){"version", NULL}, &ret->unchecked) < 0)
		return 0;
	TRY(scratch_restore(scratch, WORK_FILE, WORK_DATA, 0, err));
	if (scratch_start(scratch, WORK_DATA, false, err) < 0) {
		ret->unchecked = *err;
		return err->code == -E_CHILD ? 0 : err->code;
	}
	ret->unchecked.code = 0;
	ret->keys = scratch->keys;
	ret->revision = scratch->status.revision;
	return scratch_stop(scratch, err);
}

static void describe(const struct env *env, const char *path, struct backup *ret)
{
	struct stat st;

	if (fs_stat(env->target_fd, path, true, &st) < 0)
		return;
	(void)str_copy(ret->path, sizeof(ret->path), path);
	ret->age_s = time(NULL) - st.st_mtime;
	ret->size_bytes = (uint64_t)st.st_size;
	ret->uploaded = fs_line_is(env->target_fd, UPLOADED_PATH, path);
}

/* The files that a person puts beside them are not ours to remove. The oldest comes first; those of
 * a clock that was ahead count as such, or they would keep their places until that time. */
static int list_ours(const struct env *env, const struct role *role, struct strlist *ret)
{
	struct stat st;

	TRY(fs_glob(env->target_fd,
		PATH(BACKUP_DIR "/%s-2???????T??????Z.db", role->name), ret));
	for (size_t i = 0; i < ret->count; i++) {
		char *last = ret->items[ret->count - 1];

		if (fs_stat(env->target_fd, last, true, &st) < 0 ||
			st.st_mtime <= time(NULL) + 60)
			break;
		memmove(ret->items + 1, ret->items, (ret->count - 1) * sizeof(last));
		ret->items[0] = last;
	}
	return 0;
}

void backup_newest(const struct env *env, const struct role *role, struct backup *ret)
{
	struct strlist all CLEANUP(strlist_done) = STRLIST_INIT;

	*ret = (struct backup){.path = ""};
	if (list_ours(env, role, &all) == 0 && all.count)
		describe(env, all.items[all.count - 1], ret);
}

/* The new one stays even where a wrong clock has named it as the oldest. */
static int publish(const struct env *env, const struct role *role, struct backup *ret,
	struct err *err)
{
	struct strlist all CLEANUP(strlist_done) = STRLIST_INIT;
	time_t now = time(NULL);
	char stamp[32], path[sizeof(ret->path)];
	struct tm utc;

	/* In the place of one of the same second, it would count as uploaded. */
	do {
		(void)strftime(
			stamp, sizeof(stamp), "%Y%m%dT%H%M%SZ", gmtime_r(&now, &utc));
		(void)snprintf(
			path, sizeof(path), BACKUP_DIR "/%s-%s.db", role->name, stamp);
		now++;
	} while (fs_exists(env->target_fd, path));
	TRY(aside_rename(env, WORK_FILE, path, 0, err));
	describe(env, path, ret);
	TRY(OOM_IF(list_ours(env, role, &all) < 0, err));
	for (size_t i = 0; i + role->cluster.backup.keep < all.count; i++)
		if (strcmp(all.items[i], path) != 0)
			TRY(env_remove(env, all.items[i], err));
	return 0;
}

static int make(struct env *env, const struct role *role, const struct facts *facts,
	struct backup *ret, struct err *err)
{
	struct local_etcd local CLEANUP(local_etcd_done) = {.pod = NULL};
	struct scratch scratch CLEANUP(scratch_done) = {
		.env = env, .role = role, .facts = facts};

	TRY(members_open(env, &local, err));
	scratch.image = local.image;
	scratch.peer_url = local.peer_url;
	scratch.client_url = local.client_url;
	TRY(take_snapshot(env, &local, err));
	TRY(check_by_restoring(&scratch, ret, err));
	return publish(env, role, ret, err);
}

int backup_make(struct env *env, const struct role *role, const struct facts *facts,
	struct backup *ret, struct err *err)
{
	int lock CLEANUP(fd_close) = -1;
	int rc;

	*ret = (struct backup){.path = ""};
	TRY(fs_make_private(env->sys, env->target_fd, RECORD_ETCD, err));
	lock = fs_open(env->target_fd, RECORD_ETCD, O_RDONLY | O_DIRECTORY);
	if (lock < 0 || flock(lock, LOCK_EX) < 0)
		return err_errno(err, lock < 0 ? -lock : errno, "lock '" RECORD_ETCD "'");
	TRY(env_remove_tree(env, WORK_DIR, err));
	rc = make(env, role, facts, ret, err);
	/* The next backup removes what is left. */
	IGNORE_RESULT(env_remove_tree(env, WORK_DIR, NULL));
	return rc < 0 ? err_wrap(err, "back etcd up") : 0;
}

static int put(struct fetch *fetch, const struct role *role, const char *name,
	const struct fs_content *content, struct err *err)
{
	struct buf url CLEANUP(buf_done) = BUF_INIT;
	struct fetch_request request = {.method = "PUT",
		.limit = FS_TEXT_MAX,
		.body_type = "application/octet-stream",
		.body_bytes = content->bytes,
		.body_len = content->len,
		.max_ms = TRANSFER_MS};
	int rc;

	TRY(OOM_IF(bootstrap_backup_url(&role->cluster, name, &url) < 0, err));
	request.url = url.bytes;
	rc = fetch_status(fetch, &request, NULL, err);
	return rc < 0 ? err_wrap(err, "upload the backup, which stays on this machine")
		      : 0;
}

/* A member that is cut off, or of the time before a recovery, has old data. */
static bool has_leader(struct env *env)
{
	struct local_etcd local CLEANUP(local_etcd_done) = {.pod = NULL};
	struct err ignored = ERR_INIT;
	struct etcd_status status;

	return members_open(env, &local, &ignored) == 0 &&
	       etcd_status(local.client, local.client_url, &status, &ignored) == 0 &&
	       status.leader;
}

/* The file is unlinked at once, and its space is freed with the mapping. */
static int map_encrypted(const struct env *env, const struct backup *backup,
	struct fs_map *ret, struct err *err)
{
	static const char path[] = RECORD_ETCD "/upload.enc";
	int lock CLEANUP(fd_close) =
		fs_open(env->target_fd, RECORD_ETCD, O_RDONLY | O_DIRECTORY),
		 rc;

	if (lock < 0 || flock(lock, LOCK_EX) < 0)
		return err_errno(err, lock < 0 ? -lock : errno, "lock '" RECORD_ETCD "'");
	TRY(scratch_check_room(env, RECORD_ETCD, backup->size_bytes, err));
	rc = backup_encrypt(env, backup->path, path, err);
	if (rc == 0)
		rc = fs_map(env->target_fd, path, ret, err);
	IGNORE_RESULT(env_remove(env, path, NULL)); /* the next upload replaces it */
	return rc < 0 ? err_wrap(err, "encrypt the backup, which stays on this machine")
		      : 0;
}

int backup_upload(struct env *env, struct fetch *fetch, const struct role *role,
	const struct backup *backup, struct err *err)
{
	const struct str_path file = str_path("%s%s", str_base_name(backup->path),
		role->cluster.backup.encrypt ? ".enc" : "");
	const char *name = file.text;
	const struct strlist *pins = &role->cluster.ca_cert_hashes;
	struct fs_map map CLEANUP(fs_map_done) = {NULL, 0};
	const struct encryption encryption = encryption_look(env, role, backup->path);
	const unsigned int recovery = aside_recovered(env, RECORD_RECOVERED);
	char digest[65], note[1200];

	TRY(role->cluster.backup.encrypt
			? map_encrypted(env, backup, &map, err)
			: fs_map(env->target_fd, backup->path, &map, err));
	TRY(verify_sha256_of(map.bytes, map.len, digest, err));
	TRY(put(fetch, role, name, &(struct fs_content){map.bytes, map.len, 0}, err));
	(void)snprintf(note, sizeof(note), "file=%s-%s\nsha256=%s\ncaCertHash=%s\n",
		role->cluster.name, name, digest, pins->count ? pins->items[0] : "");
	if (recovery)
		(void)snprintf(note + strlen(note), sizeof(note) - strlen(note),
			"recovery=%u\n", recovery);
	if (encryption.state != ENCRYPTION_NONE)
		(void)snprintf(note + strlen(note), sizeof(note) - strlen(note),
			"encryptionConfig=%s\nencryptionKeys=%s\n", encryption.file,
			encryption.keys);
	if (has_leader(env))
		TRY(put(fetch, role, BOOTSTRAP_BACKUP_NOTE,
			&(struct fs_content){note, strlen(note), 0}, err));
	return env_write_record(env, UPLOADED_PATH, BUF_OF(backup->path), err);
}

int backup_download(const struct env *env, struct fetch *fetch, const struct role *role,
	const char *path, struct err *err)
{
	struct sink sink CLEANUP(sink_done) = {.env = env, .path = path, .fd = -1};
	const struct fetch_request request = {.url = role->cluster.recover.url,
		.limit = SIZE_MAX,
		.max_ms = TRANSFER_MS,
		.write = write_bytes,
		.context = &sink};
	struct fs_map map CLEANUP(fs_map_done) = {NULL, 0};
	char digest[65];

	if (!fetch)
		return err_set(err, E_NET, "fetch the snapshot: there is no network");
	TRY(sink_open(&sink, err));
	TRY(fetch_small(fetch, &request, &(struct fetch_answer){.status = 0}, err));
	TRY(fs_map(env->target_fd, path, &map, err));
	TRY(verify_sha256_of(map.bytes, map.len, digest, err));
	if (strcmp(digest, role->cluster.recover.sha256) == 0)
		return 0;
	return err_set(err, E_DIGEST,
		"the snapshot has the SHA-256 %s: correct cluster.recover.url or sha256",
		digest);
}
