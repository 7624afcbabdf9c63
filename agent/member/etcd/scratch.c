/* SPDX-License-Identifier: MIT */
#include "member/etcd/scratch.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/statvfs.h>
#include <time.h>
#include <unistd.h>

#include "arch.h"
#include "base/fs.h"
#include "base/fs_copy.h"
#include "formats/json.h"
#include "kube/etcd/etcd_json.h"
#include "member/bootstrap/bootstrap.h"
#include "record/record.h"

#define PROGRAMS RECORD_ETCD "/programs"
#define PKI "/etc/kubernetes/pki/"
#define CLIENT_URL "https://127.0.0.1:2479"
/* etcd allocates two files of 64 MB for its log, here and as the member. */
#define SPARE_BYTES (256ULL << 20)

/* Any pod may have a process of that name; only the member has its database open. */
static bool is_member(const char *pid, const struct stat *db)
{
	struct strlist fds CLEANUP(strlist_done) = STRLIST_INIT;
	char path[64], name[16];
	int proc CLEANUP(fd_close) = -1;
	struct stat st;

	(void)snprintf(path, sizeof(path), "/proc/%.20s", pid);
	proc = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (proc < 0 || fs_read_line(proc, "comm", name, sizeof(name)) < 0 ||
		strcmp(name, "etcd") != 0 || fs_list(proc, "fd", &fds) < 0)
		return false;
	for (size_t i = 0; i < fds.count; i++) {
		(void)snprintf(path, sizeof(path), "fd/%.20s", fds.items[i]);
		if (fstatat(proc, path, &st, 0) == 0 && st.st_ino == db->st_ino &&
			st.st_dev == db->st_dev)
			return true;
	}
	return false;
}

/* Opens the folder of the running member's program, in the root of its pod. Negative: none. */
static int open_running(const struct env *env)
{
	struct strlist pids CLEANUP(strlist_done) = STRLIST_INIT;
	struct stat db;

	if (!local_etcd_runs(env) ||
		fs_stat(env->target_fd, etcd_paths(env).db, true, &db) < 0 ||
		fs_list(env->run_fd, "proc", &pids) < 0)
		return -1;
	for (size_t i = 0; i < pids.count; i++) {
		char path[64], exe[512] = "";
		int root CLEANUP(fd_close) = -1;

		if (!is_member(pids.items[i], &db))
			continue;
		(void)snprintf(path, sizeof(path), "/proc/%.20s/exe", pids.items[i]);
		if (readlink(path, exe, sizeof(exe) - 1) < 0 || !fs_go_up(exe))
			return -1;
		(void)snprintf(path, sizeof(path), "/proc/%.20s/root", pids.items[i]);
		root = open(path, O_PATH | O_DIRECTORY | O_CLOEXEC);
		return fs_open(root, *exe ? exe : "/", O_PATH | O_DIRECTORY);
	}
	return -1;
}

static int find_program(const struct scratch *scratch, const char *dir, const char *name,
	char path[SCRATCH_PATH_SIZE], struct err *err)
{
	const struct env *env = scratch->env;
	const struct image_program wanted = {.image = scratch->image,
		.program = name,
		.path = path,
		.goarch = ARCH_GO};
	const char *artifact = bootstrap_artifact(scratch->role, name);
	struct fs_map map CLEANUP(fs_map_done) = {NULL, 0};
	int running CLEANUP(fd_close) = -1;
	int rc;

	(void)snprintf(path, SCRATCH_PATH_SIZE, "%s/%s", dir, name);
	if (fs_exists(env->target_fd, path))
		return 0;
	running = open_running(env);
	if (running >= 0 && fs_map(running, name, &map, NULL) == 0)
		return env_write(env, path, BUF_VIEW(map.bytes, map.len), 0755, err);
	rc = bootstrap_extract(env, &scratch->role->cluster, &wanted, err);
	if (rc <= 0 && rc != -E_ARCHIVE)
		return rc;
	(void)str_copy(path, SCRATCH_PATH_SIZE, artifact ? artifact : "");
	return 0;
}

/* The copies are kept by version, so that none outlives an upgrade. */
int scratch_find_programs(struct scratch *scratch, struct err *err)
{
	const struct env *env = scratch->env;
	const unsigned int version = etcd_version_of(scratch->image);
	char dir[64];

	(void)snprintf(dir, sizeof(dir), PROGRAMS "/3.%u.%u", ETCD_MINOR(version),
		version % 1000);
	if (!fs_exists(env->target_fd, dir)) {
		TRY(fs_make_private(env->sys, env->target_fd, RECORD_ETCD, err));
		TRY(env_remove_tree(env, PROGRAMS, err));
		TRY(fs_make_dirs(env->sys, env->target_fd, dir, err));
	}
	TRY(find_program(scratch, dir, "etcd", scratch->etcd, err));
	return find_program(scratch, dir, "etcdutl", scratch->etcdutl, err);
}

int scratch_lacks(const struct scratch *scratch, const char *program, struct err *err)
{
	return err_set(err, E_ROLE,
		"this machine has no program %s of '%.200s': add it to the role's 'artifacts', or an image that has it to 'cluster.archives'",
		program, scratch->image);
}

/* Who this member is, in the flags that etcd and etcdutl share. */
static void add_member(
	const struct scratch *scratch, const char *dir, struct strlist *command)
{
	strlist_printf(command, "--data-dir=%s", dir);
	strlist_printf(command, "--name=%s", scratch->role->name);
	strlist_printf(command, "--initial-cluster=%s=%s", scratch->role->name,
		scratch->peer_url);
	strlist_printf(command, "--initial-advertise-peer-urls=%s", scratch->peer_url);
}

/* The log has the last run alone: a backup runs for years. */
static int start(const struct scratch *scratch, const char *name,
	const struct strlist *command, struct temporary **ret, struct err *err)
{
	struct env *env = scratch->env;

	TRY(OOM_IF(command->failed, err));
	TRY(env_remove(env, PATH(TEMPORARY_LOG_DIR "/%s.log", name), err));
	return temporary_start(env,
		&(struct temporary_program){name, command->items[0], command,
			scratch->role->name, "127.0.0.1"},
		ret, err);
}

/* dir: of the member that the command makes, or NULL. */
static int run_etcdutl(struct scratch *scratch, const char *const *words, const char *dir,
	struct err *err)
{
	struct strlist command CLEANUP(strlist_done) = STRLIST_INIT;
	struct temporary *program CLEANUP(temporary_free) = NULL;

	if (!*scratch->etcdutl)
		return scratch_lacks(scratch, "etcdutl", err);
	strlist_add(&command, scratch->etcdutl);
	while (*words)
		strlist_add(&command, *words++);
	if (dir)
		add_member(scratch, dir, &command);
	TRY(start(scratch, "etcdutl", &command, &program, err));
	return temporary_finish(program, scratch->role->cluster.timeouts.etcd, err);
}

int scratch_etcdutl(struct scratch *scratch, const char *const *words, struct err *err)
{
	return run_etcdutl(scratch, words, NULL, err);
}

/* With the default token a cluster that began on this machine would get its old ID again, and
 * its old members would end it by their messages. */
int scratch_restore(struct scratch *scratch, const char *file, const char *dir,
	uint64_t bump, struct err *err)
{
	char token[80], revisions[48];
	const char *const words[] = {"snapshot", "restore", file, token,
		str_has_suffix(file, "/snap/db") ? "--skip-hash-check"
						 : "--skip-hash-check=false",
		bump ? revisions : NULL, "--mark-compacted", NULL};

	(void)snprintf(token, sizeof(token), "--initial-cluster-token=%" PRIu64 "-%lld",
		bump, (long long)time(NULL));
	(void)snprintf(revisions, sizeof(revisions), "--bump-revision=%" PRIu64, bump);
	TRY(env_remove_tree(scratch->env, dir, err));
	return run_etcdutl(scratch, words, dir, err);
}

/* The keys from "/registry/" up to "/registry0". Only a leader counts them. */
static int count_keys(void *context, struct err *err)
{
	struct scratch *scratch = context;
	json_t *answer CLEANUP(json_done) = NULL;

	TRY(etcd_post(scratch->local.client, CLIENT_URL, "/v3/kv/range",
		json_pack("{s:s,s:s,s:b}", "key", "L3JlZ2lzdHJ5Lw==", "range_end",
			"L3JlZ2lzdHJ5MA==", "count_only", 1),
		&answer, err));
	if (!etcd_json_u64(answer, "count", &scratch->keys))
		scratch->keys = 0;
	return etcd_status(scratch->local.client, CLIENT_URL, &scratch->status, err);
}

int scratch_start(struct scratch *scratch, const char *dir, bool force, struct err *err)
{
	/* The CA for peers is one that has signed no member's certificate. */
	static const char *const flags[] = {"--listen-client-urls=" CLIENT_URL,
		"--listen-peer-urls=https://127.0.0.1:2480", "--client-cert-auth",
		"--cert-file=" PKI "etcd/server.crt", "--key-file=" PKI "etcd/server.key",
		"--trusted-ca-file=" PKI "etcd/ca.crt", "--peer-client-cert-auth",
		"--peer-cert-file=" PKI "etcd/peer.crt",
		"--peer-key-file=" PKI "etcd/peer.key",
		"--peer-trusted-ca-file=" PKI "front-proxy-ca.crt",
		"--heartbeat-interval=10", "--election-timeout=100",
		"--quota-backend-bytes=-1"};
	const unsigned int timeout_s = scratch->role->cluster.timeouts.etcd;
	const struct call_limits limits = {.connect_ms = 3000, .request_ms = 60000};
	struct strlist command CLEANUP(strlist_done) = STRLIST_INIT;

	if (!*scratch->etcd)
		return scratch_lacks(scratch, "etcd", err);
	strlist_add(&command, scratch->etcd);
	for (size_t i = 0; i < ARRAY_LEN(flags); i++)
		strlist_add(&command, flags[i]);
	add_member(scratch, dir, &command);
	strlist_printf(&command, "--advertise-client-urls=%s", scratch->client_url);
	if (force)
		strlist_add(&command, "--force-new-cluster");
	strlist_add(&scratch->local.urls, CLIENT_URL);
	TRY(local_etcd_connect(scratch->env, &scratch->local, &limits, err));
	TRY(temporary_loopback_up(scratch->env, err));
	TRY(start(scratch, "etcd-copy", &command, &scratch->server, err));
	TRY(temporary_wait(scratch->server,
		&(struct temporary_probe){count_keys, scratch, timeout_s}, err));
	if (etcd_version_of(scratch->image) &&
		ETCD_MINOR(etcd_version_of(scratch->status.version)) >
			ETCD_MINOR(etcd_version_of(scratch->image)))
		return scratch_lacks(scratch, "etcd", err);
	return scratch->keys
		       ? 0
		       : err_set(err, E_FORMAT, "the data have no key of Kubernetes");
}

int scratch_stop(struct scratch *scratch, struct err *err)
{
	local_etcd_done(&scratch->local); /* its connection would delay the end */
	return temporary_stop(&scratch->server, 60, err);
}

void scratch_done(struct scratch *scratch)
{
	local_etcd_done(&scratch->local);
	temporary_free(&scratch->server);
}

int scratch_check_room(
	const struct env *env, const char *dir, uint64_t bytes, struct err *err)
{
	int fd CLEANUP(fd_close) = fs_open(env->target_fd, dir, O_RDONLY | O_DIRECTORY);
	struct statvfs st;

	if (fd < 0 || fstatvfs(fd, &st) < 0)
		return err_errno(err, fd < 0 ? -fd : errno, "look at '%s'", dir);
	if ((uint64_t)st.f_bavail * st.f_frsize >= bytes + SPARE_BYTES)
		return 0;
	return err_errno(err, ENOSPC, "make room for %" PRIu64 " MiB in '%s'",
		(uint64_t)(bytes + SPARE_BYTES) >> 20, dir);
}
