/* SPDX-License-Identifier: MIT */
#include "member/data/member_pod.h"

#include <string.h>

#include "base/fs.h"
#include "base/fs_copy.h"
#include "base/log.h"
#include "formats/fstab.h"
#include "formats/json.h"
#include "kube/assets/manifests.h"
#include "kube/etcd/data_dir.h"
#include "record/record.h"

#define DEFAULT_MARKER ETCD_DEFAULT_DATA_DIR "/" RECORD_JOIN_MARKER
#define DATA_DIR_KEY "etcd.local.dataDir '%.150s' of ConfigMap kube-system/kubeadm-config"

/* Most of etcd's flags belong to one member. These do not: a member with a smaller quota than the
 * others, for example, raises the NOSPACE alarm, which stops all writes to the cluster. */
static const char *const shared_flags[] = {"auto-compaction-mode",
	"auto-compaction-retention", "cipher-suites", "election-timeout",
	"heartbeat-interval", "max-request-bytes", "max-txn-ops", "quota-backend-bytes",
	"snapshot-count", "tls-max-version", "tls-min-version"};

/* Why etcd's data cannot be kept in this directory, or NULL. */
static const char *why_unfit(const struct env *env, const char *dir)
{
	struct fstab fstab CLEANUP(fstab_done) = {NULL, 0};
	struct buf text CLEANUP(buf_done) = BUF_INIT;

	if (str_is_beneath(dir, "/tmp") || str_is_beneath(dir, "/var/tmp") ||
		str_is_beneath(dir, "/run"))
		return "the OS cleans that directory";
	if (env_read(env, "/etc/fstab", &text, NULL) == 0)
		IGNORE_RESULT(fstab_parse(buf_text(&text), text.len, &fstab));
	for (size_t i = 0; i < fstab.count; i++)
		if (fstab_is_mounted_by_os(&fstab.items[i]) &&
			str_is_beneath(dir, fstab.items[i].file) &&
			!env_is_mounted(env, fstab.items[i].file))
			return "its file system is not mounted";
	return NULL;
}

/* A machine that has a pod or data of its own keeps their directory. */
static int plan_data_dir(struct member_pod *plan, const struct env *env,
	const struct settings *settings, const char *data_dir, struct err *err)
{
	const struct etcd_paths own = etcd_paths(env);
	json_t *pod CLEANUP(json_done) = json_deep_copy(settings->standard);
	json_t *previous CLEANUP(json_done) = NULL;
	struct etcd_paths wanted;
	const char *why;

	if (!*data_dir || etcd_pod_read(env, &previous, &(struct err)ERR_INIT) != 1 ||
		fs_exists(env->target_fd, own.member))
		return 0;
	TRY(OOM_IF(!pod || etcd_pod_set_data(pod, data_dir) < 0, err));
	wanted = etcd_paths_of_pod(pod);
	why = wanted.unknown ? "it is not a plain path" : why_unfit(env, wanted.data);
	if (why)
		log_event(LOG_LEVEL_WARN, "cluster", "warn",
			DATA_DIR_KEY
			" is not adopted, because %s: this machine keeps etcd's data in '%s'. Do not run 'kubeadm upgrade' here, which would start etcd in the other directory",
			data_dir, why, own.data);
	if (why || strcmp(wanted.data, own.data) == 0)
		return 0;
	if (fs_exists(env->target_fd, wanted.member))
		return err_set(err, E_EXISTS,
			DATA_DIR_KEY
			" already holds etcd data on this machine. To join, move '%.160s' to a backup directory",
			data_dir, wanted.member);
	(void)str_copy(plan->data, sizeof(plan->data), wanted.data);
	return 0;
}

int member_pod_plan(struct member_pod *plan, const struct env *env,
	const struct settings *settings, const char *data_dir, struct strlist *notes,
	struct err *err)
{
	struct buf list CLEANUP(buf_done) = BUF_INIT;

	plan->flags = json_object();
	for (size_t i = 0; i < ARRAY_LEN(shared_flags); i++) {
		const char *name = shared_flags[i];
		const char *value = settings_value(settings, name, NULL);

		if (!value)
			continue;
		TRY(OOM_IF(json_object_set_new(plan->flags, name, json_string(value)) < 0,
			err));
		buf_printf(&list, " --%s", name);
	}
	TRY(plan_data_dir(plan, env, settings, data_dir, err));
	if (*plan->data)
		buf_printf(&list, " dataDir %s", plan->data);
	if (list.len)
		strlist_printf(
			notes, "etcd adopts the cluster's settings:%s", list.bytes);
	return OOM_IF(list.failed, err);
}

/* Only a pod can name a data directory, and no pod may exist before the member does. The join
 * therefore keeps its marker in the default directory until just before it writes the pod. A
 * directory that exists may have other uses, and keeps its mode. */
static int copy_marker(const struct env *env, const char *dir, struct err *err)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;

	TRY(record_read(env->target_fd, DEFAULT_MARKER, &text, err));
	if (!fs_exists(env->target_fd, dir))
		TRY(fs_make_private(env->sys, env->target_fd, dir, err));
	return env_write_record(env, PATH("%s/" RECORD_JOIN_MARKER, dir), &text, err);
}

int member_pod_make(const struct member_pod *plan, const struct env *env,
	const struct cluster_params *params, json_t **pod, struct err *err)
{
	/* That of the previous pod: the default directory may hold data from before a restore. */
	const struct etcd_paths own = etcd_paths(env);
	json_t *value;
	const char *name;

	TRY(manifest_make(params, COMPONENT_ETCD, pod, err));
	TRY(OOM_IF(
		etcd_pod_set_data(*pod, *plan->data ? plan->data : own.data) < 0, err));
	json_object_foreach(plan->flags, name, value)
	{
		TRY(OOM_IF(host_path_set_flag(*pod, name, json_string_value(value)) < 0,
			err));
	}
	return *plan->data ? copy_marker(env, plan->data, err) : 0;
}

int member_pod_finish(
	const struct member_pod *plan, const struct env *env, struct err *err)
{
	return *plan->data ? env_remove(env, DEFAULT_MARKER, err) : 0;
}
