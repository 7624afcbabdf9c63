/* SPDX-License-Identifier: MIT */
#include "member/control/join_record.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/fs.h"
#include "base/fs_copy.h"
#include "member/bootstrap/bootstrap_record.h"
#include "member/data/aside.h"
#include "record/format.h"

/* A data disk outlives the OS that had the member's record and keys. The machine joins as a new member. */
static bool has_orphaned_data(const struct env *env)
{
	return fs_exists(env->target_fd, RECORD_DISKS) &&
	       env_is_mounted(env, etcd_paths(env).data) &&
	       !join_record_has_marker(env) &&
	       !fs_exists(
		       env->target_fd, claim_marker(env, RECORD_BOOTSTRAP_MARKER).path) &&
	       !fs_exists(env->target_fd, "/etc/kubernetes/manifests/etcd.yaml");
}

int join_record_look(const struct env *env, const struct claim *claim,
	struct join_record *ret, struct err *err)
{
	struct buf marker CLEANUP(buf_done) = BUF_INIT;
	char member[32];
	bool data;
	int rc = claim_check_record(env, join_record_path(env), claim, err);

	*ret = (struct join_record){.state = JOIN_DONE};
	if (rc >= 0 && aside_is_parked(env)) {
		ret->state = JOIN_ANEW;
		return 0;
	}
	if (rc <= 0)
		return rc;
	TRY(claim_data_found(env, RECORD_JOIN_MARKER, &data, err));
	data = data && !has_orphaned_data(env);
	ret->state = data ? JOIN_BROKEN_OFF : JOIN_NEW;
	if (!data)
		return 0;
	rc = claim_read(
		env, claim_marker(env, RECORD_JOIN_MARKER).path, claim, &marker, err);
	if (rc == 1)
		return claim_refuse_data(env, "join", err);
	ret->data = fs_exists(env->target_fd, etcd_paths(env).member);
	record_value(&marker, "member", member, sizeof(member));
	ret->member = strtoull(member, NULL, 16);
	return rc;
}

const char *join_record_path(const struct env *env)
{
	return fs_exists(env->target_fd, RECORD_CONTROL_PLANE)
		       ? RECORD_CONTROL_PLANE
		       : record_bootstrap_path(env->target_fd);
}

bool join_record_exists(const struct env *env)
{
	return fs_exists(env->target_fd, join_record_path(env));
}

int join_record_read(const struct env *env, struct buf *ret, struct err *err)
{
	int rc = record_read(env->target_fd, join_record_path(env), ret, err);

	return rc == -ENOENT ? 1 : rc;
}

bool join_record_has_marker(const struct env *env)
{
	return fs_exists(env->target_fd, claim_marker(env, RECORD_JOIN_MARKER).path);
}

bool join_record_read_claim(const struct env *env, struct buf *ret)
{
	return join_record_read(env, ret, NULL) == 0 ||
	       record_read(env->target_fd, claim_marker(env, RECORD_JOIN_MARKER).path,
		       ret, NULL) == 0 ||
	       record_read(env->target_fd,
		       claim_marker(env, RECORD_BOOTSTRAP_MARKER).path, ret, NULL) == 0;
}

/* The file that join_record_read_claim() prefers comes last, so that a kill leaves the change due. */
int join_record_set(
	const struct env *env, const char *key, const char *value, struct err *err)
{
	const struct claim_marker bootstrap = claim_marker(env, RECORD_BOOTSTRAP_MARKER);
	const struct claim_marker join = claim_marker(env, RECORD_JOIN_MARKER);
	const char *const paths[] = {bootstrap.path, join.path, RECORD_GENESIS,
		RECORD_BOOTSTRAP, RECORD_CONTROL_PLANE};

	for (size_t i = 0; i < ARRAY_LEN(paths); i++)
		TRY(record_set(env->sys, env->target_fd, paths[i], key, value, err));
	return 0;
}

int join_record_begin(const struct env *env, const struct claim *claim, struct err *err)
{
	if (has_orphaned_data(env))
		TRY(aside_put(env, err));
	return claim_data_begin(env, RECORD_JOIN_MARKER, claim, err);
}

int join_record_member(const struct env *env, const struct claim *claim, uint64_t member,
	struct err *err)
{
	char more[48];

	(void)snprintf(more, sizeof(more), "member=%" PRIx64 "\n", member);
	return claim_write(
		env, claim_marker(env, RECORD_JOIN_MARKER).path, claim, more, err);
}

/* Without a static pod no etcd can start, and the join writes all of them. */
int join_record_anew(const struct env *env, const struct claim *claim, struct err *err)
{
	TRY(etcd_paths_check(env, err));
	TRY(join_record_member(env, claim, 0, err));
	TRY(aside_park_pod(env, err));
	/* A person has removed the record, and the pod may be that of another address. It also says
	 * where the data are, so those are moved first. The new pod has the default directory. */
	if (!join_record_exists(env) && aside_is_parked(env)) {
		TRY(aside_put(env, err));
		TRY(env_remove_tree(env, RECORD_PARKED, err));
		TRY(join_record_member(env, claim, 0, err));
	}
	if (!aside_is_parked(env)) {
		TRY(env_remove(env, RECORD_GENESIS, err));
		TRY(env_remove(env, RECORD_BOOTSTRAP, err));
		TRY(env_remove(env, RECORD_CONTROL_PLANE, err));
	}
	TRY(aside_put(env, err));
	TRY(fs_make_private(env->sys, env->target_fd, etcd_paths(env).data, err));
	return bootstrap_record_end(env, err);
}

int join_record_done(const struct env *env, const struct claim *claim, const char *pin,
	const struct strlist *names, struct err *err)
{
	struct buf more CLEANUP(buf_done) = BUF_INIT;

	buf_printf(&more, "caCertHash=%s\n", pin);
	for (size_t i = 0; i < names->count; i++)
		buf_printf(&more, "apiName=%s\n", names->items[i]);
	TRY(OOM_IF(more.failed, err));
	return claim_write(env, RECORD_CONTROL_PLANE, claim, more.bytes, err);
}
