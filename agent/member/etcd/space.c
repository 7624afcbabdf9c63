/* SPDX-License-Identifier: MIT */
#include "member/etcd/space.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/fs.h"
#include "base/log.h"
#include "formats/json.h"
#include "member/etcd/scratch.h"
#include "record/record.h"

#define NOTE_PATH RECORD_ETCD "/defragment"
/* server/storage/quota.go, DefaultQuotaBytes */
#define DEFAULT_QUOTA (2ULL << 30)

uint64_t space_quota(const struct local_etcd *local, const struct etcd_status *status)
{
	const uint64_t flag =
		strtoull(etcd_pod_flag(local->pod, "quota-backend-bytes"), NULL, 10);

	return status->quota_bytes ? status->quota_bytes : flag ? flag : DEFAULT_QUOTA;
}

/* Half of the file, and 100 MB with the default quota. */
int space_note(const struct env *env, const struct local_etcd *local,
	const struct etcd_status *status, struct err *err)
{
	if (status->used_bytes > status->size_bytes / 2 ||
		status->size_bytes - status->used_bytes < space_quota(local, status) / 20)
		return env_remove(env, NOTE_PATH, err);
	return env_write_record(env, NOTE_PATH, BUF_OF(""), err);
}

bool space_is_wasted(struct env *env)
{
	return fs_exists(env->target_fd, NOTE_PATH) && !local_etcd_may_run(env);
}

/* etcdutl writes a new file and renames it, so that a kill leaves the old one. */
static int defragment(const struct control_plane_config *config, struct err *err)
{
	const struct etcd_paths paths = etcd_paths(config->env);
	const char *const words[] = {"defrag", "--data-dir", paths.data, NULL};
	struct local_etcd local CLEANUP(local_etcd_done) = {.pod = NULL};
	struct scratch scratch CLEANUP(scratch_done) = {
		.env = config->env, .role = config->role, .facts = config->facts};

	TRY(local_etcd_open(config->env, &local, err));
	scratch.image = local.image;
	TRY(scratch_find_programs(&scratch, err));
	return scratch_etcdutl(&scratch, words, err);
}

int space_defragment_idle(const struct control_plane_config *config, struct err *err)
{
	struct err why = ERR_INIT;

	TRY(env_remove(config->env, NOTE_PATH, err));
	if (defragment(config, &why) < 0)
		log_event(LOG_LEVEL_WARN, "cluster", "warn",
			"defragment etcd: %s, ignoring", why.text);
	return 0;
}

static bool is_nospace(const json_t *alarm)
{
	return strcmp(json_text_at(alarm, "alarm"), "NOSPACE") == 0;
}

/* The API server's own compaction begins with a write, so that it stops with the alarm. */
static int compact(struct etcd *etcd, struct err *err)
{
	struct etcd_status status;
	int rc;

	TRY(etcd_status(etcd, NULL, &status, err));
	rc = etcd_post(etcd, NULL, "/v3/kv/compaction",
		json_pack("{s:I,s:b}", "revision", (json_int_t)status.revision,
			"physical", 1),
		NULL, err);
	return rc == -E_INVALID ? 0 : rc; /* that revision is compacted already */
}

int space_reclaim(
	struct etcd *etcd, const struct strlist *urls, bool full, struct err *err)
{
	json_t *answer CLEANUP(json_done) = NULL;
	const json_t *alarms;

	TRY(etcd_post(etcd, NULL, "/v3/maintenance/alarm",
		json_pack("{s:s}", "action", "GET"), &answer, err));
	alarms = json_object_get(answer, "alarms");
	for (size_t i = 0; i < json_array_size(alarms); i++)
		full = full || is_nospace(json_array_get(alarms, i));
	if (full)
		TRY(compact(etcd, err));
	for (size_t i = 0; i < urls->count; i++) {
		struct buf none CLEANUP(buf_done) = BUF_INIT;

		/* A read waits until this member has the compaction, too. */
		TRY(etcd_get(etcd, urls->items[i], "/", &none, err));
		TRY(etcd_post(etcd, urls->items[i], "/v3/maintenance/defragment",
			json_object(), NULL, err));
	}
	for (size_t i = 0; i < json_array_size(alarms); i++)
		if (is_nospace(json_array_get(alarms, i)))
			TRY(etcd_post(etcd, NULL, "/v3/maintenance/alarm",
				json_pack("{s:s,s:s,s:s}", "action", "DEACTIVATE",
					"alarm", "NOSPACE", "memberID",
					json_text_at(
						json_array_get(alarms, i), "memberID")),
				NULL, err));
	return 0;
}
