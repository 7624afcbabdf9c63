/* SPDX-License-Identifier: MIT */
/*
 * The two steps of an upgrade (member/upgrade/member_version.h). Step version comes before all that
 * change the node: it makes the copy, puts it back, or says why the machine keeps its version.
 * Step upgrade comes after them, and begins the trial.
 */
#include <stdio.h>
#include <string.h>

#include "base/fs.h"
#include "formats/json.h"
#include "kube/assets/manifests.h"
#include "member/steps/cluster_parts.h"
#include "member/steps/steps.h"
#include "member/upgrade/member_version.h"
#include "record/record.h"
#include "role/yaml.h"

/* The way back writes kubelet, which may be on a file system that is mounted read-only. */
static void upgrade_places(const struct step_context *context, struct strlist *ret)
{
	const struct role *role = context->role;

	strlist_add(ret, RECORD_UPGRADE_COPY);
	strlist_add(ret, RECORD_UPGRADE);
	strlist_add(ret, "/var/lib/kubelet");
	for (size_t i = 0; role->cluster.goes_back && i < role->artifact_count; i++)
		strlist_add(ret, role->artifacts[i].path);
}

static bool is_under_way(const struct upgrade_record *record)
{
	return record->state == UPGRADE_BEGUN || record->state == UPGRADE_TRIAL;
}

/* Step cluster comes later, and may have to recover from the copy of etcd's data. */
static bool keeps_copy(const struct role_cluster *cluster)
{
	return cluster->kept[0] ||
	       (cluster->recover.file &&
		       str_is_beneath(cluster->recover.file, RECORD_UPGRADE_COPY));
}

/* kubelet reads each file of the folder whose name does not begin with a dot, so it may run an
 * editor's backup in the place of the upgraded pod (kubernetes/kubeadm, issue 2823). */
static void warn_of_second_pods(const struct env *env, struct strlist *ret)
{
	struct strlist paths CLEANUP(strlist_done) = STRLIST_INIT;

	IGNORE_RESULT(fs_list_layers(
		env->target_fd, (const char *const[]){MANIFEST_DIR, NULL}, "", &paths));
	for (size_t i = 0; i < paths.count; i++) {
		struct buf text CLEANUP(buf_done) = BUF_INIT;
		json_t *pod CLEANUP(json_done) = NULL;
		const char *path = paths.items[i], *name;
		char own[128];

		if (fs_read(env->target_fd, path, FS_TEXT_MAX, &text, NULL) < 0 ||
			yaml_read(buf_text(&text), text.len, path, &pod, NULL) < 0)
			continue;
		name = json_text_at(json_object_get(pod, "metadata"), "name");
		(void)snprintf(own, sizeof(own), MANIFEST_DIR "/%.63s.yaml", name);
		if (strcmp(path, own) != 0 && fs_exists(env->target_fd, own))
			strlist_printf(ret,
				"kubelet may run '%s' in the place of '%s', and then the upgrade fails: move it out of that folder",
				path, own);
	}
}

static int version_check(struct step_context *context, const struct step *step UNUSED,
	struct step_report *ret, struct err *err)
{
	const struct role_cluster *cluster = &context->role->cluster;
	struct upgrade_record record;

	TRY(upgrade_read(context->env, &record, err));
	if (cluster->upgrades)
		warn_of_second_pods(context->env, &ret->warnings);
	if (cluster->upgrades && !is_under_way(&record))
		strlist_printf(&ret->changes,
			"copy kubelet%s to '" RECORD_UPGRADE_COPY "'",
			cluster_is_control_plane(cluster)
				? ", static pods and etcd's data"
				: "");
	else if (cluster->goes_back &&
		 (is_under_way(&record) ||
			 fs_exists(context->env->target_fd, UPGRADE_FILES)))
		strlist_printf(&ret->changes, "go back from the upgrade to %s",
			record.to.kubernetes);
	else if (cluster->goes_back && !keeps_copy(cluster) &&
		 record.state != UPGRADE_NONE)
		strlist_printf(&ret->changes,
			"forget the upgrade to %s, which has failed",
			record.to.kubernetes);
	if (cluster->kept[0] && !ret->changes.count)
		step_report_set(ret, STEP_WARN, 0, "%s", cluster->kept);
	else if (cluster->kept[0])
		strlist_add(&ret->warnings, cluster->kept);
	return 0;
}

/* An upgrade that is given up here has not been judged, so its role may be tried again. */
static int go_back(const struct step_context *context, struct err *err)
{
	const struct env *env = context->env;
	struct upgrade_record record;

	TRY(upgrade_read(env, &record, err));
	if (is_under_way(&record)) {
		record.state = UPGRADE_FAILED;
		*record.role = '\0';
		TRY(upgrade_write(env, &record, err));
	}
	TRY(upgrade_forget_policies(env, err));
	TRY(upgrade_go_back(env, &record, err));
	if (keeps_copy(&context->role->cluster))
		return 0;
	TRY(fs_remove_tree(env->sys, env->target_fd, RECORD_UPGRADE_COPY, err));
	record.state = UPGRADE_NONE;
	return upgrade_write(env, &record, err);
}

static int version_apply(
	struct step_context *context, const struct step *step UNUSED, struct err *err)
{
	const struct buf text = {
		.bytes = (char *)(uintptr_t)context->role_text, .len = context->role_len};

	if (!context->role->cluster.upgrades)
		return go_back(context, err);
	return version_begin(context->env, context->role, &text, err);
}

const struct step_ops step_version_ops = {.name = "version",
	.writes_target = true,
	.places = upgrade_places,
	.check = version_check,
	.apply = version_apply};

static int upgrade_step_check(struct step_context *context,
	const struct step *step UNUSED, struct step_report *ret, struct err *err)
{
	struct upgrade_record record;
	char role[65];

	TRY(upgrade_read(context->env, &record, err));
	TRY(upgrade_digest(context->role_text, context->role_len, role, err));
	if (record.state != UPGRADE_TRIAL &&
		cluster_is_control_plane(&context->role->cluster))
		strlist_add(&ret->changes,
			"write the static pods and kubelet's configuration");
	if (record.state != UPGRADE_TRIAL || strcmp(record.role, role) != 0)
		strlist_add(&ret->changes, "have the node prove itself after the boot");
	/* Step agent leaves a read-only /usr alone. */
	if (!fs_exists(context->env->target_fd, AGENT_PATH))
		strlist_add(&ret->warnings,
			"no unit judges this upgrade, because '" AGENT_PATH
			"' is missing: run 'promenade settle' when kubelet has started");
	return 0;
}

/* During the trial the static pods stay as they are: a person may be correcting them. */
static int upgrade_step_apply(
	struct step_context *context, const struct step *step UNUSED, struct err *err)
{
	struct upgrade_record record;

	TRY(upgrade_read(context->env, &record, err));
	if (record.state == UPGRADE_BEGUN &&
		cluster_is_control_plane(&context->role->cluster))
		TRY(cluster_control_plane_upgrade(context, &record, err));
	if (record.state == UPGRADE_BEGUN)
		TRY(upgrade_forget_policies(context->env, err));
	TRY(upgrade_digest(context->role_text, context->role_len, record.role, err));
	record.state = UPGRADE_TRIAL;
	return upgrade_write(context->env, &record, err);
}

const struct step_ops step_upgrade_ops = {.name = "upgrade",
	.writes_target = true,
	.places = upgrade_places,
	.check = upgrade_step_check,
	.apply = upgrade_step_apply};
