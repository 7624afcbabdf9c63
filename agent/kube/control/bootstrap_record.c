/* SPDX-License-Identifier: MIT */
#include "kube/control/bootstrap_record.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/fs.h"

/* Written by kube/backup/leave.c. */
#define LEFT_PATH "/etc/promenade/left"

/* A release that did not know the earlier name kept that file when the machine left its cluster. */
const char *bootstrap_record_path(const struct env *env)
{
	return !fs_exists(env->target_fd, BOOTSTRAP_RECORD_PATH) &&
			       !fs_exists(env->target_fd, LEFT_PATH) &&
			       fs_exists(env->target_fd, BOOTSTRAP_GENESIS_PATH)
		       ? BOOTSTRAP_GENESIS_PATH
		       : BOOTSTRAP_RECORD_PATH;
}

bool bootstrap_record_has_marker(const struct env *env)
{
	return fs_exists(env->target_fd, claim_marker(env, CLAIM_BOOTSTRAP_MARKER).path);
}

int bootstrap_record_look(const struct env *env, const struct claim *claim,
	enum bootstrap_state *ret, struct err *err)
{
	struct buf marker CLEANUP(buf_done) = BUF_INIT;
	bool data;
	int rc = claim_check_record(env, bootstrap_record_path(env), claim, err);

	*ret = bootstrap_record_has_marker(env) ? BOOTSTRAP_UNFINISHED : BOOTSTRAP_DONE;
	if (rc <= 0)
		return rc;
	TRY(claim_data_found(env, CLAIM_BOOTSTRAP_MARKER, &data, err));
	*ret = data ? BOOTSTRAP_BROKEN_OFF : BOOTSTRAP_NEW;
	if (!data)
		return 0;
	rc = claim_read(
		env, claim_marker(env, CLAIM_BOOTSTRAP_MARKER).path, claim, &marker, err);
	if (rc == 1)
		return claim_refuse_data(env, "bootstrap", err);
	return rc;
}

int bootstrap_record_begin(
	const struct env *env, const struct claim *claim, struct err *err)
{
	return claim_data_begin(env, CLAIM_BOOTSTRAP_MARKER, claim, err);
}

int bootstrap_record_done(const struct env *env, const struct claim *claim,
	const char *pin, uint64_t cluster_id, struct err *err)
{
	char more[256];

	(void)snprintf(more, sizeof(more), "caCertHash=%s\netcdCluster=%016" PRIx64 "\n",
		pin, cluster_id);
	/* Without the earlier name, the first agents advise emptying etcd's data directory. A link
	 * does not outlive the record, whichever release removes that. */
	TRY(fs_replace_link(env->sys, env->target_fd, BOOTSTRAP_GENESIS_PATH,
		strrchr(BOOTSTRAP_RECORD_PATH, '/') + 1, err));
	return claim_write(env, BOOTSTRAP_RECORD_PATH, claim, more, err);
}

int bootstrap_record_end(const struct env *env, struct err *err)
{
	return fs_remove(env->sys, env->target_fd,
		claim_marker(env, CLAIM_BOOTSTRAP_MARKER).path, err);
}
