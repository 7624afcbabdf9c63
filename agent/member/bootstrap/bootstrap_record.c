/* SPDX-License-Identifier: MIT */
#include "member/bootstrap/bootstrap_record.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/fs.h"
#include "record/format.h"

bool bootstrap_record_has_marker(const struct env *env)
{
	return fs_exists(env->target_fd, claim_marker(env, RECORD_BOOTSTRAP_MARKER).path);
}

int bootstrap_record_look(const struct env *env, const struct claim *claim,
	enum bootstrap_state *ret, struct err *err)
{
	struct buf marker CLEANUP(buf_done) = BUF_INIT;
	bool data;
	int rc = claim_check_record(
		env, record_bootstrap_path(env->target_fd), claim, err);

	*ret = bootstrap_record_has_marker(env) ? BOOTSTRAP_UNFINISHED : BOOTSTRAP_DONE;
	if (rc <= 0)
		return rc;
	TRY(claim_data_found(env, RECORD_BOOTSTRAP_MARKER, &data, err));
	*ret = data ? BOOTSTRAP_BROKEN_OFF : BOOTSTRAP_NEW;
	if (!data)
		return 0;
	rc = claim_read(env, claim_marker(env, RECORD_BOOTSTRAP_MARKER).path, claim,
		&marker, err);
	if (rc == 1)
		return claim_refuse_data(env, "bootstrap", err);
	return rc;
}

int bootstrap_record_begin(
	const struct env *env, const struct claim *claim, struct err *err)
{
	return claim_data_begin(env, RECORD_BOOTSTRAP_MARKER, claim, err);
}

int bootstrap_record_done(const struct env *env, const struct claim *claim,
	const char *pin, uint64_t cluster_id, struct err *err)
{
	char more[256];

	(void)snprintf(more, sizeof(more), "caCertHash=%s\netcdCluster=%016" PRIx64 "\n",
		pin, cluster_id);
	TRY(record_link_genesis(env->sys, env->target_fd, err));
	return claim_write(env, RECORD_BOOTSTRAP, claim, more, err);
}

int bootstrap_record_end(const struct env *env, struct err *err)
{
	return env_remove(env, claim_marker(env, RECORD_BOOTSTRAP_MARKER).path, err);
}
