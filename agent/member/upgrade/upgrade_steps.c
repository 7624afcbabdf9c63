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
#include "member/config/pod_settings.h"
#include "member/kubelet/kubelet_parts.h"
#include "member/running/self_host.h"
#include "member/steps/cluster_parts.h"
#include "member/steps/steps.h"
#include "member/upgrade/survey.h"
#include "member/worker/join.h"
#include "record/record.h"
#include "units/units.h"

/* The way back writes kubelet, which may be on a file system that is mounted read-only. */
static void upgrade_places(const struct step_context *context, struct strlist *ret)
{
	const struct role *role = context->role;

	strlist_add(ret, RECORD_UPGRADE_COPY);
	strlist_add(ret, RECORD_UPGRADE);
	strlist_add(ret, "/var/lib/kubelet");
	for (size_t i = 0; context->plan->next.goes_back && i < role->artifact_count; i++)
		strlist_add(ret, role->artifacts[i].path);
}

static bool is_under_way(const struct upgrade_record *record)
{
	return record->state == UPGRADE_BEGUN || record->state == UPGRADE_TRIAL;
}

/* kubelet reads each file of the folder whose name does not begin with a dot, so it may run an
 * editor's backup in the place of the upgraded pod (kubernetes/kubeadm, issue 2823). */
static void warn_of_second_pods(const struct env *env, struct strlist *ret)
{
	struct strlist paths CLEANUP(strlist_done) = STRLIST_INIT;

	IGNORE_RESULT(fs_list_layers(
		env->target_fd, (const char *const[]){MANIFEST_DIR, NULL}, "", &paths));
	for (size_t i = 0; i < paths.count; i++) {
		json_t *pod CLEANUP(json_done) = NULL;
		const char *path = paths.items[i], *name;
		char own[128];

		if (manifest_read_file(env->target_fd, path, &pod, NULL) < 0)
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
	const struct upgrade_next *next = &context->plan->next;
	struct upgrade_record record;

	TRY(upgrade_read(context->env, &record, err));
	if (next->upgrades)
		warn_of_second_pods(context->env, &ret->warnings);
	if (next->upgrades && !is_under_way(&record))
		strlist_printf(&ret->changes,
			"copy kubelet%s to '" RECORD_UPGRADE_COPY "'",
			cluster_is_control_plane(cluster)
				? ", static pods and etcd's data"
				: "");
	else if (next->goes_back &&
		 (is_under_way(&record) ||
			 fs_exists(context->env->target_fd, UPGRADE_FILES)))
		strlist_printf(&ret->changes, "roll back the upgrade to %s",
			record.to.kubernetes);
	else if (next->goes_back && next->state == UPGRADE_NONE &&
		 record.state != UPGRADE_NONE)
		strlist_printf(&ret->changes,
			"forget the upgrade to %s, which has failed",
			record.to.kubernetes);
	if (next->action == NEXT_KEEP && !ret->changes.count)
		step_report_set(ret, STEP_WARN, 0, "%s", next->why.text);
	else if (next->action == NEXT_KEEP)
		strlist_add(&ret->warnings, next->why.text);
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
	if (context->plan->next.state == UPGRADE_FAILED)
		return 0;
	TRY(env_remove_tree(env, RECORD_UPGRADE_COPY, err));
	record.state = UPGRADE_NONE;
	return upgrade_write(env, &record, err);
}

static bool has_artifact(const struct role *role, const struct role_artifact *artifact)
{
	for (size_t i = 0; i < role->artifact_count; i++)
		if (strcmp(role->artifacts[i].path, artifact->path) == 0 &&
			strcmp(role->artifacts[i].source.sha256,
				artifact->source.sha256) == 0)
			return true;
	return false;
}

/* Of a kubelet in an archive the program alone is copied: that is enough for a boot from the
 * disk, and a netboot fetches the archive again. */
static void add_programs(
	const struct role *role, const struct role *other, struct strlist *paths)
{
	if (role->node.kubelet.binary && !strlist_has(paths, role->node.kubelet.binary))
		strlist_add(paths, role->node.kubelet.binary);
	for (size_t i = 0; i < role->artifact_count; i++)
		if (!role->artifacts[i].unpack &&
			!strlist_has(paths, role->artifacts[i].path) &&
			!has_artifact(other, &role->artifacts[i]))
			strlist_add(paths, role->artifacts[i].path);
}

/* A live change replaces binaries only for another version, and cannot copy the data of a running etcd. */
static int begin(struct env *env, const struct role *role, const struct buf *text,
	bool is_live, struct err *err)
{
	static const char *const files[] = {MANIFEST_DIR, JOIN_KUBELET_CONFIG,
		KUBELET_INSTANCE_CONFIG, KUBELET_FLAGS_PATH, UNIT_DIR "/kubelet.service",
		UNIT_DIR "/kubelet.service.d", RECORD_IMAGES "/list", RECORD_WORKER};
	struct survey survey CLEANUP(survey_done) = {.facts.moment = UPGRADE_AT_BOOT};
	struct strlist paths CLEANUP(strlist_done) = STRLIST_INIT;
	struct upgrade_record record;

	TRY(survey_read(env, role, text, &survey, err));
	TRY(survey_make_record(&survey, role, &record, err));
	for (size_t i = 0; i < ARRAY_LEN(files); i++)
		strlist_add(&paths, files[i]);
	if (!is_live || !upgrade_is_of_settings(&record)) {
		add_programs(role, &survey.earlier, &paths);
		add_programs(&survey.earlier, role, &paths);
	}
	pod_settings_list_files(role, &paths);
	strlist_add(&paths, kubelet_drop_in_path(&survey.earlier.node.kubelet).text);
	TRY(OOM_IF(paths.failed, err));
	TRY(unit_install(env, SETTLE_UNIT, err));
	TRY(self_host_restore(env, err));
	return upgrade_begin(env, &paths, !is_live, &record, err);
}

static int version_apply(
	struct step_context *context, const struct step *step UNUSED, struct err *err)
{
	if (!context->plan->next.upgrades)
		return go_back(context, err);
	return begin(context->env, context->role,
		BUF_VIEW(context->role_text, context->role_len), context->plan->live != 0,
		err);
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

/* During the trial only a corrected role changes the static pods: a person may be editing them. */
static int upgrade_step_apply(
	struct step_context *context, const struct step *step UNUSED, struct err *err)
{
	struct upgrade_record record;

	TRY(upgrade_read(context->env, &record, err));
	if (cluster_is_control_plane(&context->role->cluster))
		TRY(cluster_control_plane_upgrade(context, &record, err));
	if (record.state == UPGRADE_BEGUN && !context->plan->live)
		TRY(upgrade_forget_policies(context->env, err));
	TRY(upgrade_digest(context->role_text, context->role_len, record.role, err));
	record.state = context->plan->next.state;
	return upgrade_write(context->env, &record, err);
}

const struct step_ops step_upgrade_ops = {.name = "upgrade",
	.writes_target = true,
	.places = upgrade_places,
	.check = upgrade_step_check,
	.apply = upgrade_step_apply};
