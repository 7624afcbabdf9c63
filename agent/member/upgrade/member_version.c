/* SPDX-License-Identifier: MIT */
#include "member/upgrade/member_version.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "fetch/artifact/artifact.h"
#include "member/live/live.h"
#include "member/steps/settings.h"
#include "member/upgrade/survey.h"
#include "record/record.h"

/* Puts the earlier role's kubelet in the place of this one's. */
static int take_kubelet(struct role *role, struct role *earlier)
{
	size_t count = 0;

	for (size_t i = 0; i < role->artifact_count; i++) {
		struct role_artifact *artifact = &role->artifacts[i];

		if (!params_is_kubelet(role, artifact)) {
			role->artifacts[count++] = *artifact;
			continue;
		}
		free(artifact->source.url);
		free(artifact->path);
	}
	role->artifact_count = count;
	for (size_t i = 0; i < earlier->artifact_count; i++) {
		struct role_artifact *artifact = &earlier->artifacts[i];

		if (!params_is_kubelet(earlier, artifact))
			continue;
		TRY(array_append(&role->artifacts, &role->artifact_count, artifact,
			sizeof(*artifact)));
		*artifact = (struct role_artifact){.path = NULL}; /* moved */
	}
	return 0;
}

static bool has_archive(const struct role_cluster *cluster, const char *sha256)
{
	for (size_t i = 0; i < cluster->archive_count; i++)
		if (strcmp(cluster->archives[i].source.sha256, sha256) == 0)
			return true;
	return false;
}

/* Adds the earlier role's archives of images to this one's, which may be of other programs.
 * Those that are gone from the disk are left out: the server may not have them either. */
static int take_archives(
	const struct env *env, struct role_cluster *cluster, struct role_cluster *earlier)
{
	for (size_t i = 0; i < earlier->archive_count; i++) {
		struct role_archive *archive = &earlier->archives[i];

		if (has_archive(cluster, archive->source.sha256) ||
			!fs_exists(env->target_fd,
				PATH(RECORD_IMAGES "/%s.tar", archive->source.sha256)))
			continue;
		TRY(array_append(&cluster->archives, &cluster->archive_count, archive,
			sizeof(*archive)));
		*archive = (struct role_archive){.source = {.url = NULL}}; /* moved */
	}
	return 0;
}

/* Takes all that belongs to the version from the earlier role. kubelet comes with its flags:
 * it exits when it does not know one. */
static int take_parts(const struct env *env, struct role *role, struct role *earlier)
{
	struct role_kubelet *kubelet = &role->node.kubelet;
	struct role_kubelet *own = &earlier->node.kubelet;
	const struct role_images images = role->cluster.images;

	TRY(take_kubelet(role, earlier));
	role->cluster.images = earlier->cluster.images;
	earlier->cluster.images = images;
	if (kubelet->present && own->present) {
		const struct role_map args = kubelet->extra_args;
		char *binary = kubelet->binary, *image = kubelet->image,
		     *config = kubelet->config;

		kubelet->extra_args = own->extra_args;
		kubelet->binary = own->binary;
		kubelet->image = own->image;
		own->extra_args = args;
		kubelet->config = own->config;
		own->config = config;
		own->image = image;
		own->binary = binary;
	}
	return take_archives(env, &role->cluster, &earlier->cluster);
}

static bool is_in_place(struct env *env, const struct role_artifact *artifact)
{
	const struct artifact wanted = {
		.kind = artifact->unpack ? ARTIFACT_TREE : ARTIFACT_FILE,
		.url = artifact->source.url,
		.sha256 = artifact->source.sha256,
		.path = artifact->path,
		.mode = (mode_t)artifact->mode};
	char change[400];
	bool done = false;

	return artifact_check(env, &wanted, &done, change, sizeof(change), NULL) == 0 &&
	       done;
}

/* Takes all that the node runs by from the earlier role: after an upgrade that has failed, nobody
 * knows which part of the new one is at fault. */
static int take_node(const struct env *env, struct role *role, struct role *earlier)
{
	const struct role own = *role;

	role->node = earlier->node;
	role->cni = earlier->cni;
	role->artifacts = earlier->artifacts;
	role->artifact_count = earlier->artifact_count;
	role->cluster.images = earlier->cluster.images;
	earlier->node = own.node;
	earlier->cni = own.cni;
	earlier->artifacts = own.artifacts;
	earlier->artifact_count = own.artifact_count;
	earlier->cluster.images = own.cluster.images;
	return take_archives(env, &role->cluster, &earlier->cluster);
}

/* Makes the role ask for the kubelet that is on the disk, so that it stays, whoever put it
 * there; or for the one that is about to be put back. */
static int pin_kubelet(struct env *env, struct role *role, struct err *err)
{
	const char *top = fs_exists(env->target_fd, UPGRADE_FILES) ? UPGRADE_FILES : "";

	for (size_t i = 0; i < role->artifact_count; i++) {
		struct role_artifact *artifact = &role->artifacts[i];
		char hex[65];
		int rc;

		if (!params_is_kubelet(role, artifact) ||
			(!*top && is_in_place(env, artifact)))
			continue;
		rc = artifact_identify(env, PATH("%s%s", top, artifact->path), hex, err);
		if (rc < 0 && rc != -ENOENT)
			return rc;
		if (rc == 0 && hex[0])
			(void)str_copy(artifact->source.sha256,
				sizeof(artifact->source.sha256), hex);
	}
	return 0;
}

static int keep_version(struct env *env, struct version_choice *choice,
	struct role *earlier, struct err *err)
{
	struct role *role = &choice->role;
	const char *had = earlier->cluster.version;
	const bool is_whole =
		choice->next.goes_back && had && strcmp(had, choice->next.version) == 0;

	TRY(OOM_IF(earlier->name &&
			   (is_whole ? take_node : take_parts)(env, role, earlier) < 0,
		err));
	/* Without an earlier role, a kubelet at another path is the OS's, with a unit of its own. */
	if (!earlier->name && role->node.kubelet.binary &&
		!fs_exists(env->target_fd, role->node.kubelet.binary)) {
		role->node.kubelet.present = false;
		IGNORE_RESULT(take_kubelet(role, earlier)); /* adds nothing */
	}
	return is_whole ? 0 : pin_kubelet(env, role, err);
}

/* A control plane of unknown version gets the role's. */
static int set_version(
	struct version_choice *choice, const struct survey *survey, struct err *err)
{
	const struct upgrade_next *next = &choice->next;
	struct role_cluster *cluster = &choice->role.cluster;

	if (next->action == NEXT_REFUSE) {
		*err = next->why;
		return err->code;
	}
	cluster->keeps_version = next->action == NEXT_KEEP;
	if ((next->action != NEXT_STAY && next->action != NEXT_KEEP) ||
		(!*next->version && survey->facts.member.control_plane))
		return 0;
	free(cluster->version);
	cluster->version = *next->version ? strdup(next->version) : NULL;
	return OOM_IF(*next->version && !cluster->version, err);
}

/* The effective role starts as a second parse of the text. */
static int begin_choice(const struct survey *survey, const struct role *role,
	const struct buf *text, struct version_choice *ret, struct err *err)
{
	ret->next = upgrade_next(&survey->records, &survey->facts, role);
	role_done(&ret->role);
	return role_parse(buf_text(text), text->len, &ret->role,
		&(struct role_mistakes){.count = 0}, err);
}

int version_choose(struct env *env, const struct role *role, const struct buf *text,
	bool is_stale, struct version_choice *ret, struct err *err)
{
	struct survey survey CLEANUP(survey_done) = {
		.facts.moment = is_stale ? UPGRADE_AT_STALE_BOOT : UPGRADE_AT_BOOT};
	struct role_cluster *cluster = &ret->role.cluster;

	TRY(survey_read(env, role, text, &survey, err));
	TRY(begin_choice(&survey, role, text, ret, err));
	if (ret->next.detaches)
		cluster->action = ROLE_CLUSTER_NONE;
	if (is_stale) {
		free(cluster->leave.ca_cert_hash);
		cluster->leave = (struct role_leave){.present = false};
		TRY(live_adjust_accepted(env, cluster, err));
	}
	/* The cluster is asked at the endpoint that stays in effect. */
	if (!ret->next.leaves)
		TRY(settings_keep(env, &ret->role, err));
	ret->next = survey_decide(env, &survey, &ret->role);
	if (ret->next.action == NEXT_KEEP)
		TRY(keep_version(env, ret, &survey.earlier, err));
	return set_version(ret, &survey, err);
}

int version_foresee(const struct facts *facts, const struct role *role,
	const struct buf *text, struct version_choice *ret, struct err *err)
{
	struct survey survey CLEANUP(survey_done) = {.facts.moment = UPGRADE_AT_BOOT};

	TRY(survey_replay(&facts->member, role, text, &survey, err));
	TRY(begin_choice(&survey, role, text, ret, err));
	return set_version(ret, &survey, err);
}
