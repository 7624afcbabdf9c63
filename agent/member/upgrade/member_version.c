/* SPDX-License-Identifier: MIT */
#include "member/upgrade/member_version.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/fs.h"
#include "fetch/artifact/artifact.h"
#include "formats/json.h"
#include "kube/assets/manifests.h"
#include "kube/images/image_archive.h"
#include "member/control/join_record.h"
#include "member/data/aside.h"
#include "member/data/local_etcd.h"
#include "member/etcd/recover.h"
#include "member/identity/leave.h"
#include "member/kubelet/kubelet_parts.h"
#include "member/running/self_host.h"
#include "member/steps/cluster_parts.h"
#include "member/steps/member_guard.h"
#include "member/steps/settings.h"
#include "member/upgrade/settle.h"
#include "member/worker/join.h"
#include "record/format.h"
#include "steps/edit/unit_file.h"
#include "units/units.h"

#define API_SERVER_IMAGE "/kube-apiserver:v"

/* The machine as a member of its cluster. */
struct member {
	bool control_plane;
	struct upgrade_version version;
	struct role earlier; /* that it has its version from; without a name: not known */
};

static void member_done(struct member *member)
{
	role_done(&member->earlier);
}

void version_read_earlier(const struct env *env, struct role *ret)
{
	static const char *const paths[] = {RECORD_ROLE_OF_VERSION, RECORD_ROLE};
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	struct role_mistakes mistakes = {.count = 0};
	int rc = -ENOENT;

	for (size_t i = 0; i < ARRAY_LEN(paths) && rc < 0; i++)
		rc = fs_read(env->target_fd, paths[i], ROLE_BYTES_MAX, &text, NULL);
	if (rc == 0)
		IGNORE_RESULT(
			role_parse(buf_text(&text), text.len, ret, &mistakes, NULL));
}

/* False when the machine is no member. A control plane's version is read from its static pods,
 * which `kubeadm upgrade` changes too. */
static bool find_member(struct env *env, const struct role *role, struct member *ret)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	struct upgrade_version *version = &ret->version;
	json_t *etcd CLEANUP(json_done) = NULL;
	const size_t size = sizeof(version->kubernetes);
	const char *image = NULL;
	char path[MANIFEST_PATH_SIZE];
	unsigned int minor, patch;

	version_read_earlier(env, &ret->earlier);
	for (int is_aside = 0; is_aside < 2 && !text.len; is_aside++)
		IGNORE_RESULT(fs_read(env->target_fd,
			manifest_path(COMPONENT_API_SERVER, is_aside, path), FS_TEXT_MAX,
			&text, NULL));
	if (text.len)
		image = strstr(buf_text(&text), API_SERVER_IMAGE);
	ret->control_plane = text.len || join_record_exists(env);
	/* A worker that its role now makes a control plane joins with the role's version. */
	if (!ret->control_plane)
		return role->cluster.role == ROLE_NODE_WORKER &&
		       cluster_worker_version(env, role, version->kubernetes, size);
	if (image && sscanf(image, API_SERVER_IMAGE "1.%3u.%5u", &minor, &patch) == 2)
		(void)snprintf(version->kubernetes, size, "1.%u.%u", minor, patch);
	else if (ret->earlier.cluster.version)
		(void)str_copy(version->kubernetes, size, ret->earlier.cluster.version);
	if (manifest_read(env->target_fd, "", COMPONENT_ETCD, &etcd, NULL) == 0)
		(void)str_copy(version->etcd, sizeof(version->etcd),
			json_text_at(manifest_container(etcd), "image"));
	return true;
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

static bool brings_other_kubelet(const struct role *role, const struct role *earlier)
{
	const char *image = role->node.kubelet.image, *had = earlier->node.kubelet.image;

	if (image)
		return !had || strcmp(image, had) != 0;
	for (size_t i = 0; i < role->artifact_count; i++)
		if (params_is_kubelet(role, &role->artifacts[i]) &&
			!has_artifact(earlier, &role->artifacts[i]))
			return true;
	return false;
}

static bool brings_kubelet(const struct role *role)
{
	return brings_other_kubelet(role, &(struct role){.name = NULL});
}

/* True when the role asks for another version than this. Where one of the two is not known,
 * or kubelet's URL names a newer minor, another kubelet counts as another version. */
static bool wants_other_version(const struct role *role,
	const struct upgrade_version *version, const struct role *earlier)
{
	const char *wanted = role->cluster.version, *etcd = role->cluster.images.etcd;

	if (etcd && *version->etcd && strcmp(etcd, version->etcd) != 0)
		return true;
	if (wanted && *version->kubernetes && strcmp(wanted, version->kubernetes) != 0)
		return true;
	if (wanted && *version->kubernetes &&
		params_kubelet_minor(role) <= params_minor_of(wanted))
		return false;
	return earlier->name && brings_other_kubelet(role, earlier);
}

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
		char path[sizeof(RECORD_IMAGES) + 72];

		(void)snprintf(path, sizeof(path), RECORD_IMAGES "/%s.tar",
			archive->source.sha256);
		if (has_archive(cluster, archive->source.sha256) ||
			!fs_exists(env->target_fd, path))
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
		char *binary = kubelet->binary, *image = kubelet->image;

		kubelet->extra_args = own->extra_args;
		kubelet->binary = own->binary;
		kubelet->image = own->image;
		own->extra_args = args;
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
		char hex[65], path[512];
		int rc;

		if (!params_is_kubelet(role, artifact) ||
			(!*top && is_in_place(env, artifact)))
			continue;
		(void)snprintf(path, sizeof(path), "%s%s", top, artifact->path);
		rc = artifact_identify(env, path, hex, err);
		if (rc < 0 && rc != -ENOENT)
			return rc;
		if (rc == 0 && hex[0])
			(void)str_copy(artifact->source.sha256,
				sizeof(artifact->source.sha256), hex);
	}
	return 0;
}

static int set_version(struct role *role, const struct member *member, struct err *err)
{
	const char *own = member->version.kubernetes;
	char *version = *own ? strdup(own) : NULL;

	if (*own && !version)
		return err_errno(err, ENOMEM, "keep the Kubernetes version");
	if (!version && member->control_plane) /* keep the role's */
		return 0;
	free(role->cluster.version);
	role->cluster.version = version;
	return 0;
}

/* Makes the role one for the version that the machine has, and says why. */
static int keep_version(struct env *env, struct role *role, struct member *member,
	const char *why, struct err *err)
{
	struct role_cluster *cluster = &role->cluster;
	const char *own = member->version.kubernetes,
		   *had = member->earlier.cluster.version;
	const bool is_whole = cluster->goes_back && had && strcmp(had, own) == 0;
	const bool is_etcd = cluster->version && cluster->images.etcd &&
			     strcmp(cluster->version, own) == 0;

	(void)snprintf(cluster->kept, sizeof(cluster->kept),
		"the role asks for %s%.100s, this machine keeps %.100s, kubelet included: %s",
		is_etcd            ? ""
		: cluster->version ? "Kubernetes "
				   : "another kubelet",
		is_etcd            ? cluster->images.etcd
		: cluster->version ? cluster->version
				   : "",
		is_etcd ? member->version.etcd
		: *own  ? own
			: "the version it has",
		why);
	if (member->earlier.name &&
		(is_whole ? take_node : take_parts)(env, role, &member->earlier) < 0)
		return err_errno(err, ENOMEM, "keep the Kubernetes version");
	/* Without an earlier role, a kubelet at another path is the OS's, with a unit of its own. */
	if (!member->earlier.name && role->node.kubelet.binary &&
		!fs_exists(env->target_fd, role->node.kubelet.binary)) {
		role->node.kubelet.present = false;
		IGNORE_RESULT(take_kubelet(role, &member->earlier)); /* adds nothing */
	}
	if (!is_whole)
		TRY(pin_kubelet(env, role, err));
	return set_version(role, member, err);
}

static int make_record(const struct role *role, const struct member *member,
	const struct buf *text, struct upgrade_record *ret, struct err *err)
{
	*ret = (struct upgrade_record){.from = member->version};
	TRY(upgrade_target(role, &ret->from, &ret->to, err));
	/* The kubelet of a control plane may be older than its static pods. */
	ret->new_kubelet = !member->control_plane ||
			   (brings_other_kubelet(role, &member->earlier) &&
				   params_kubelet_minor(role) ==
					   params_minor_of(ret->to.kubernetes));
	return upgrade_digest(buf_text(text), text->len, ret->role, err);
}

static int check_role(
	const struct role *role, const struct member *member, struct err *err)
{
	const char *own = member->version.kubernetes,
		   *had = member->earlier.cluster.version;

	if (!role->cluster.version)
		return err_set(err, E_ROLE, "name its version in cluster.version");
	if (member->control_plane != cluster_is_control_plane(&role->cluster))
		return err_set(err, E_ROLE,
			"it is a control plane: give the role 'cluster.role: control-plane'");
	if (params_kubelet_minor(role) > params_minor_of(role->cluster.version))
		return err_set(err, E_ROLE,
			"its kubelet is of 1.%u by its URL: name that version in cluster.version",
			params_kubelet_minor(role));
	if (!member->earlier.name || (had && *own && strcmp(had, own) != 0))
		return err_set(err, E_ROLE,
			"the way back needs a role of the version that it has: boot it once with such a role first");
	if (!role->node.install_agent)
		return err_set(err, E_ROLE,
			"the agent judges an upgrade after the boot: take node.installAgent out of the role");
	if (!member->control_plane && brings_kubelet(role) &&
		!brings_other_kubelet(role, &member->earlier))
		return err_set(err, E_ROLE,
			"the role still has the same kubelet: put that of the version into 'artifacts' or node.kubelet.image");
	return 0;
}

/* Succeeds when the upgrade that the role asks for may begin, as far as role and cluster go. */
static int check_upgrade(struct env *env, const struct role *role,
	const struct member *member, const struct buf *text, struct err *err)
{
	struct upgrade_record last, next;

	TRY(check_role(role, member, err));
	if (aside_is_parked(env) || (member->control_plane && recover_is_due(env, role)))
		return err_set(err, E_NOT_YET,
			"its etcd is made anew first: reboot when it is a member again");
	TRY(upgrade_read(env, &last, err));
	TRY(make_record(role, member, text, &next, err));
	if (last.state == UPGRADE_FAILED && strcmp(last.role, next.role) == 0)
		return err_set(err, E_VERIFY,
			"it went back from there, and tries again when the role changes: %s",
			last.reason);
	if (last.state != UPGRADE_NONE &&
		(last.state != UPGRADE_FAILED ||
			fs_exists(env->target_fd, UPGRADE_FILES)))
		return err_set(err, E_NOT_YET, "the upgrade to %s is not finished: %s",
			last.to.kubernetes,
			last.state == UPGRADE_PROVEN
				? "see 'journalctl -u " SETTLE_UNIT "'"
				: "one boot takes it back, and the next one goes on");
	return upgrade_check(env, role, &next, err);
}

static int check_idle(struct env *env, struct err *err)
{
	if (local_etcd_may_run(env))
		return err_set(err, E_NOT_YET,
			"the version changes only while kubelet and etcd do not run: reboot the machine with this role");
	return 0;
}

/* A worker that kubeadm has joined, or whose certificate has expired, goes on with what it has. */
static int choose_for_newcomer(
	struct env *env, struct role *role, struct member *member, struct err *err)
{
	struct err why = ERR_INIT;

	if (join_check_version(env, role, &why) == 0 &&
		params_check_role(role, &why) == 0)
		return 0;
	if (why.code != -ENOMEM && role->cluster.role == ROLE_NODE_WORKER &&
		!role->cluster.leaves && fs_exists(env->target_fd, JOIN_KUBELET_CONF))
		return keep_version(env, role, member, why.text, err);
	*err = why;
	return why.code;
}

int version_choose(struct env *env, struct role *role, const struct buf *text,
	bool is_stale, struct err *err)
{
	struct member member CLEANUP(member_done) = {.control_plane = false};
	struct role_cluster *cluster = &role->cluster;
	struct upgrade_record last;
	struct err why = ERR_INIT;

	TRY(record_check_format(env->target_fd, RECORD_FORMAT, err));
	/* The role of an earlier boot must not take the machine back into a cluster that it has left, nor
	 * out of one that it has joined again since. */
	if (is_stale && (leave_has_left(env, role) ||
				(leave_is_due(env, role) && !leave_has_begun(env))))
		cluster->action = ROLE_CLUSTER_NONE;
	if (is_stale) {
		free(cluster->leave.ca_cert_hash);
		cluster->leave = (struct role_leave){.present = false};
	}
	cluster->leaves = leave_is_due(env, role);
	if (cluster->action == ROLE_CLUSTER_NONE)
		return 0;
	TRY(settings_keep(env, role, err));
	if (cluster->leaves || !find_member(env, role, &member))
		return choose_for_newcomer(env, role, &member, err);
	TRY(upgrade_read(env, &last, err));
	/* Without a server the files of the new version may be out of reach. */
	cluster->upgrades = (last.state == UPGRADE_TRIAL ||
				    (last.state == UPGRADE_BEGUN && !is_stale)) &&
			    cluster->version &&
			    !wants_other_version(role, &last.to, role);
	if (cluster->upgrades)
		return 0;
	cluster->goes_back = last.state != UPGRADE_NONE && last.state != UPGRADE_PROVEN;
	if (cluster->goes_back && fs_exists(env->target_fd, UPGRADE_FILES)) {
		TRY(check_idle(env, err));
		member.version = last.from;
	}
	if (!wants_other_version(role, &member.version, &member.earlier))
		return set_version(role, &member, err);
	if (is_stale)
		return keep_version(env, role, &member,
			"an upgrade begins only with a role that a server has just given: reboot when one answers",
			err);
	if (check_idle(env, &why) < 0 ||
		check_upgrade(env, role, &member, text, &why) < 0)
		return keep_version(env, role, &member, why.text, err);
	cluster->upgrades = true;
	cluster->goes_back = false;
	return 0;
}

int version_is_due(
	struct env *env, const struct role *role, const struct buf *text, struct err *err)
{
	struct member member CLEANUP(member_done) = {.control_plane = false};

	if (leave_is_due(env, role)) {
		version_read_earlier(env, &member.earlier);
		TRY(leave_check(
			&(struct leave){env, .role = role, .earlier = &member.earlier},
			err));
		return 1;
	}
	TRY(member_guard_role(env, role, err));
	if (role->cluster.action == ROLE_CLUSTER_NONE ||
		!find_member(env, role, &member) ||
		!wants_other_version(role, &member.version, &member.earlier))
		return 0;
	TRY(check_upgrade(env, role, &member, text, err));
	return 1;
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

int version_begin(
	struct env *env, const struct role *role, const struct buf *text, struct err *err)
{
	static const char *const files[] = {MANIFEST_DIR, JOIN_KUBELET_CONFIG,
		KUBELET_INSTANCE_CONFIG, KUBELET_FLAGS_PATH, UNIT_DIR "/kubelet.service",
		UNIT_DIR "/kubelet.service.d", RECORD_IMAGES "/list", RECORD_WORKER};
	struct member member CLEANUP(member_done) = {.control_plane = false};
	struct strlist paths CLEANUP(strlist_done) = STRLIST_INIT;
	struct upgrade_record record;

	(void)find_member(env, role, &member);
	TRY(make_record(role, &member, text, &record, err));
	for (size_t i = 0; i < ARRAY_LEN(files); i++)
		strlist_add(&paths, files[i]);
	add_programs(role, &member.earlier, &paths);
	add_programs(&member.earlier, role, &paths);
	if (paths.failed)
		return err_errno(err, ENOMEM, "list what the upgrade replaces");
	TRY(unit_install(env, SETTLE_UNIT, err));
	TRY(self_host_restore(env, err));
	return upgrade_begin(env, &paths, &record, err);
}
