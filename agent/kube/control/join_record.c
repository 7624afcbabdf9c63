/* SPDX-License-Identifier: MIT */
#include "kube/control/join_record.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/fs.h"
#include "base/fs_copy.h"
#include "kube/control/bootstrap_record.h"
#include "kube/etcd/aside.h"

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
	TRY(claim_data_found(env, CLAIM_JOIN_MARKER, &data, err));
	ret->state = data ? JOIN_BROKEN_OFF : JOIN_NEW;
	if (!data)
		return 0;
	rc = claim_read(env, JOIN_MARKER_PATH, claim, &marker, err);
	if (rc == 1)
		return err_set(err, E_EXISTS,
			"'" CLAIM_DATA_DIR
			"' holds etcd data that no join of this agent made: empty it, if it is not needed");
	ret->data = fs_exists(env->target_fd, CLAIM_MEMBER_DIR);
	claim_value(&marker, "member", member, sizeof(member));
	ret->member = strtoull(member, NULL, 16);
	return rc;
}

const char *join_record_path(const struct env *env)
{
	return fs_exists(env->target_fd, JOIN_RECORD_PATH) ? JOIN_RECORD_PATH
							   : bootstrap_record_path(env);
}

bool join_record_exists(const struct env *env)
{
	return fs_exists(env->target_fd, join_record_path(env));
}

int join_record_read(const struct env *env, struct buf *ret, struct err *err)
{
	int rc = fs_read(env->target_fd, join_record_path(env), FS_TEXT_MAX, ret, err);

	return rc == -ENOENT ? 1 : rc;
}

int join_record_begin(const struct env *env, const struct claim *claim, struct err *err)
{
	return claim_data_begin(env, CLAIM_JOIN_MARKER, claim, err);
}

int join_record_member(const struct env *env, const struct claim *claim, uint64_t member,
	struct err *err)
{
	char more[48];

	(void)snprintf(more, sizeof(more), "member=%" PRIx64 "\n", member);
	return claim_write(env, JOIN_MARKER_PATH, claim, more, err);
}

int join_record_wipe(const struct env *env, struct err *err)
{
	return aside_put(env, err);
}

/* Without a static pod no etcd can start, and the join writes all of them. */
int join_record_anew(const struct env *env, const struct claim *claim, struct err *err)
{
	TRY(join_record_member(env, claim, 0, err));
	TRY(aside_park_pod(env, err));
	/* A person has removed the record, and the pod may be that of another address. */
	if (!join_record_exists(env))
		TRY(fs_remove_tree(env->sys, env->target_fd, ASIDE_PARKED_TOP, err));
	if (!aside_is_parked(env)) {
		TRY(fs_remove(env->sys, env->target_fd, BOOTSTRAP_GENESIS_PATH, err));
		TRY(fs_remove(env->sys, env->target_fd, BOOTSTRAP_RECORD_PATH, err));
		TRY(fs_remove(env->sys, env->target_fd, JOIN_RECORD_PATH, err));
	}
	TRY(aside_put(env, err));
	TRY(fs_make_private(env->sys, env->target_fd, CLAIM_DATA_DIR, err));
	return bootstrap_record_end(env, err);
}

int join_record_done(const struct env *env, const struct claim *claim, const char *pin,
	const struct strlist *names, struct err *err)
{
	struct buf more CLEANUP(buf_done) = BUF_INIT;

	buf_printf(&more, "caCertHash=%s\n", pin);
	for (size_t i = 0; i < names->count; i++)
		buf_printf(&more, "apiName=%s\n", names->items[i]);
	if (more.failed)
		return err_errno(err, ENOMEM, "write '" JOIN_RECORD_PATH "'");
	return claim_write(env, JOIN_RECORD_PATH, claim, more.bytes, err);
}
