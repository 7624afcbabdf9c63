/* SPDX-License-Identifier: MIT */
/*
 * kubelet's unit and configuration, laid out as kubeadm and its packages do (same paths,
 * same forms), so that kubeadm finds a node of its own making.
 */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "arch.h"
#include "base/fs.h"
#include "fetch/artifact/artifact.h"
#include "host/probe/probe.h"
#include "kube/assets/preflight.h"
#include "member/bootstrap/bootstrap.h"
#include "member/data/aside.h"
#include "member/etcd/tend.h"
#include "member/kubelet/kubelet_parts.h"
#include "member/kubelet/prerequisites.h"
#include "member/steps/member_address.h"
#include "member/steps/steps.h"
#include "record/record.h"
#include "steps/edit/original.h"
#include "steps/network/network_map.h"

static const char *const sockets[] = {
	[ROLE_ENGINE_CONTAINERD] = "unix:///run/containerd/containerd.sock",
	/* dockershim left kubelet in 1.24; cri-dockerd has been the way since. */
	[ROLE_ENGINE_DOCKER] = "unix:///run/cri-dockerd.sock",
};

static bool links_to_resolved(const struct env *env)
{
	char target[256];

	return fs_read_link(env->target_fd, "/etc/resolv.conf", target, sizeof(target)) >=
		       0 &&
	       strstr(target, "/systemd/resolv");
}

struct kubelet_config_local kubelet_local(const struct step_context *context)
{
	const struct role_node *node = &context->role->node;

	return (struct kubelet_config_local){.runtime_endpoint = sockets[node->engine],
		.cgroupfs = !node->systemd_cgroup,
		.systemd_resolved = probe_unit_enabled(
			context->env->target_fd, "systemd-resolved.service"),
		.links_to_resolved = links_to_resolved(context->env),
		.swap = node->swap == ROLE_SWAP_KEEP};
}

/* What older kubelets do not know as a field, the runtime endpoint (1.27) and the taints
 * (1.23), goes as flags, which is where kubeadm puts them too. */
static int add_config(struct step_context *context, struct edits *edits, const char *path,
	struct err *err)
{
	const struct kubelet_config_local local = kubelet_local(context);
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	struct err why = ERR_INIT;
	char about[ERR_TEXT_MAX + 64] = "KubeletConfiguration";
	int rc;

	TRY(kubelet_config_alone(&context->role->node.kubelet, &local, &text, err));
	rc = kubelet_config_merge(
		context->env->target_fd, path, KUBELET_CONFIG_OF_ROLE, &text, &why);
	if (rc < 0) {
		*err = why;
		return rc;
	}
	if (rc)
		(void)snprintf(about, sizeof(about),
			"takes the place of what was there: %s", why.text);
	if (edits_add_file(edits, path, &text, 0644, about) == 0)
		edits_find(edits, path)->whole = rc != 0;
	return 0;
}

/* A member may have copied another node's resolvConf from the cluster. This needs no API server.
 * A file that the role itself provides is left alone. */
static int repair_config(struct step_context *context, struct edits *edits,
	const char *path, struct err *err)
{
	const struct kubelet_config_local local = kubelet_local(context);
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	int rc;

	if (map_is_of_role(context->role, path))
		return 0;
	rc = kubelet_config_repair(context->env->target_fd, path, &local, &text, err);
	TRY(OOM_IF(
		rc > 0 &&
			edits_add_file(edits, path, &text, 0644,
				local.systemd_resolved
					? "resolvConf: this node runs systemd-resolved"
					: "no resolvConf: this node does not run systemd-resolved") <
				0,
		err));
	return rc < 0 ? rc : 0;
}

/* One of our flags, unless the role's extraArgs have one of the same name. */
static void add_flag(struct strlist *flags, const struct role_kubelet *kubelet,
	const char *name, const char *value)
{
	if (*value && !role_map_get(&kubelet->extra_args, name))
		strlist_printf(flags, "--%s=%s", name, value);
}

static void join_labels(const struct role_map *labels, struct buf *ret)
{
	for (size_t i = 0; i < labels->count; i++)
		buf_printf(ret, "%s%s=%s", i ? "," : "", labels->items[i].key,
			labels->items[i].value);
}

/* Sorted, as kubeadm writes them. The node name is given, so that neither a DHCP server
 * nor the OS can make the node's certificate wrong. */
static int collect_flags(
	struct step_context *context, struct strlist *flags, struct err *err)
{
	const struct role_node *node = &context->role->node;
	const struct role_kubelet *kubelet = &node->kubelet;
	const char *socket = sockets[node->engine];
	const unsigned int minor = params_kubelet_minor(context->role);
	struct buf labels CLEANUP(buf_done) = BUF_INIT,
			  taints CLEANUP(buf_done) = BUF_INIT;
	struct strlist all_taints CLEANUP(strlist_done) = STRLIST_INIT;
	struct str_path addresses;
	char node_ip[64];
	bool certain;
	int rc = kubelet_node_ip(context, node_ip, &certain);

	if (rc < 0)
		return err_errno(err, -rc, "find the node's address");
	TRY(member_address_for_kubelet(context, node_ip, err));
	join_labels(&kubelet->labels, &labels);
	strlist_add_all(&all_taints, &kubelet->taints);
	control_plane_taints(context->role, &all_taints);
	buf_add_list(&taints, &all_taints, ",");
	TRY(OOM_IF(labels.failed || taints.failed || all_taints.failed, err));
	add_flag(
		flags, kubelet, "config-dir", kubelet->config ? KUBELET_DROP_IN_DIR : "");
	/* Until 1.23, kubelet uses dockershim by default, whatever the endpoint is. */
	if (node->engine == ROLE_ENGINE_CONTAINERD && minor && minor < 24)
		add_flag(flags, kubelet, "container-runtime", "remote");
	add_flag(flags, kubelet, "container-runtime-endpoint", socket ? socket : "");
	add_flag(flags, kubelet, "hostname-override", context->role->name);
	TRY(OOM_IF(kubelet_node_ip_flag(context, certain ? node_ip : "", &addresses) < 0,
		err));
	add_flag(flags, kubelet, "node-ip", addresses.text);
	add_flag(flags, kubelet, "node-labels", buf_text(&labels));
	add_flag(flags, kubelet, "register-with-taints", buf_text(&taints));
	TRY(preflight_kubelet_args(&kubelet->extra_args, err));
	for (size_t i = 0; i < kubelet->extra_args.count; i++)
		strlist_printf(flags, "--%s=%s", kubelet->extra_args.items[i].key,
			kubelet->extra_args.items[i].value);
	strlist_sort(flags);
	return OOM_IF(flags->failed, err);
}

static int add_flags(struct step_context *context, struct edits *edits, struct err *err)
{
	struct strlist flags CLEANUP(strlist_done) = STRLIST_INIT;
	struct buf text CLEANUP(buf_done) = BUF_INIT;

	TRY(collect_flags(context, &flags, err));
	buf_add_str(&text, "KUBELET_KUBEADM_ARGS=\"");
	buf_add_list(&text, &flags, " ");
	buf_add_str(&text, "\"\n");
	return OOM_IF(edits_add_file(edits, KUBELET_FLAGS_PATH, &text, 0644,
			      "node address, name, labels, taints, runtime endpoint") < 0,
		err);
}

/* kubelet's files outlast a trial, so one that is no longer wanted is emptied for it. */
static void add_drop_in(const struct step_context *context, struct edits *edits)
{
	const struct role_kubelet *kubelet = &context->role->node.kubelet;
	const struct str_path path = kubelet_drop_in_path(kubelet);
	struct buf text CLEANUP(buf_done) = BUF_INIT;

	if (!kubelet->config && !(context->plan->next.upgrades &&
					fs_exists(context->env->target_fd, path.text)))
		return;
	kubelet_drop_in_write(kubelet, &text);
	edits_add_file(edits, path.text, &text, 0644, "node.kubelet.config");
}

static int kubelet_compute(
	struct step_context *context, struct edits *ret, struct err *err)
{
	char config_path[KUBELET_PATH_MAX];

	if (!context->role->node.kubelet.present)
		return 0;
	TRY(kubelet_unit_add(context, ret, config_path, err));
	add_drop_in(context, ret);
	/* The files that follow stay when no role asks for them any more: a member of a
	 * cluster needs them, whoever made it one. */
	edits_own(ret, step_kubelet_ops.name);
	/* A node that joins gets its configuration from the cluster
	 * (member/steps/cluster.c). */
	if (context->role->cluster.action == ROLE_CLUSTER_NONE)
		TRY(add_config(context, ret, config_path, err));
	else
		TRY(repair_config(context, ret, config_path, err));
	TRY(OOM_IF(
		edits_add_dir(ret, "/etc/kubernetes/manifests", "static pods") < 0, err));
	return add_flags(context, ret, err);
}

/* What kubelet is from, and what is at its path now. */
static int make_stamp(struct step_context *context, struct buf *ret, struct err *err)
{
	const struct role *role = context->role;
	char hex[65] = "";
	int rc = artifact_identify(context->env, role->node.kubelet.binary, hex, err);

	if (rc < 0 && rc != -ENOENT)
		return rc;
	buf_printf(ret, "image=%s\nkubelet=%s\n", role->node.kubelet.image, hex);
	for (size_t i = 0; i < role->cluster.archive_count; i++)
		buf_printf(ret, "archive=%s\n", role->cluster.archives[i].source.sha256);
	return OOM_IF(ret->failed, err);
}

/* 1 when kubelet is to be taken from its image. A machine that keeps its version has the archives of
 * both, in which one name may stand for two images. */
static int lacks_program(struct step_context *context, struct err *err)
{
	const struct role *role = context->role;
	struct buf stamp CLEANUP(buf_done) = BUF_INIT;

	if (!role->node.kubelet.image ||
		(role->cluster.keeps_version &&
			fs_exists(context->env->target_fd, role->node.kubelet.binary)))
		return 0;
	TRY(make_stamp(context, &stamp, err));
	return !record_holds(context->env->target_fd, RECORD_KUBELET_IMAGE, &stamp);
}

static void kubelet_places(const struct step_context *context, struct strlist *ret)
{
	if (context->role->node.kubelet.image) {
		strlist_add(ret, context->role->node.kubelet.binary);
		strlist_add(ret, RECORD_KUBELET_IMAGE);
	}
}

/* Puts the program at fresh in the place of binary as an artifact is put there: on record, and
 * with the OS's own kept. */
static int publish(struct env *env, const char *fresh, char *binary, struct err *err)
{
	struct made made CLEANUP(made_done) = {NULL, 0, ""};
	struct made_thing thing = {.step = "kubelet", .path = binary};
	struct original at;
	int rc;

	TRY(made_read(env, &made, err));
	TRY(artifact_identify(env, fresh, thing.sha256, err));
	TRY(original_locate(env, binary, false, &at, err));
	rc = original_keep(env, &made, binary, &at, err);
	if (rc < 0)
		return rc;
	TRY(OOM_IF(made_expect(env, &made, &thing) < 0, err));
	TRY(made_write(env, &made, err));
	return aside_rename(env, fresh, binary, 0, err);
}

static int kubelet_apply(
	struct step_context *context, const struct step *step UNUSED, struct err *err)
{
	const struct role_kubelet *kubelet = &context->role->node.kubelet;
	char folder[4096], fresh[4096];
	const struct image_program wanted = {
		kubelet->image, "kubelet", fresh, ARCH_GO, .stays = true};
	struct env *env = context->env;
	struct buf stamp CLEANUP(buf_done) = BUF_INIT;
	int rc = lacks_program(context, err);

	if (rc <= 0)
		return rc;
	(void)str_copy(folder, sizeof(folder), kubelet->binary);
	if (fs_go_up(folder) && *folder)
		TRY(fs_make_dirs(env->sys, env->target_fd, folder, err));
	(void)snprintf(fresh, sizeof(fresh), "%s.new", kubelet->binary);
	rc = bootstrap_extract(env, &context->role->cluster, &wanted, err);
	if (rc)
		return rc < 0 ? rc
			      : err_set(err, E_ROLE,
					"no archive of cluster.archives has the image '%s': correct node.kubelet.image",
					kubelet->image);
	TRY(publish(env, fresh, kubelet->binary, err));
	TRY(make_stamp(context, &stamp, err));
	return env_write_record(env, RECORD_KUBELET_IMAGE, &stamp, err);
}

/* Warns of a missing binary, unless an artifact that is not there yet may bring it, and of one
 * that the role makes no program. */
static int kubelet_check(struct step_context *context, const struct step *step UNUSED,
	struct step_report *ret, struct err *err)
{
	const struct role *role = context->role;
	const char *binary = role->node.kubelet.binary;
	int target = context->env->target_fd;
	bool found = fs_exists(target, binary) || role->node.kubelet.image;
	int rc = lacks_program(context, err);

	if (rc < 0)
		return rc;
	if (rc)
		strlist_printf(&ret->changes, "take '%s' out of the image '%s'", binary,
			role->node.kubelet.image);
	for (size_t i = 0; i < role->artifact_count; i++) {
		const struct role_artifact *artifact = &role->artifacts[i];

		found = found || (str_is_beneath(binary, artifact->path) &&
					 !fs_exists(target, artifact->path));
		if (!artifact->unpack && !(artifact->mode & 0111) &&
			strcmp(binary, artifact->path) == 0)
			strlist_printf(&ret->warnings,
				"the role gives '%s' mode %04o, so kubelet cannot start: write mode: \"0755\" below this path in artifacts",
				binary, artifact->mode);
	}
	if (!found)
		strlist_printf(&ret->warnings,
			"the installed OS has no '%s', so kubelet cannot start: install its package, bring it with an artifact, or correct node.kubelet.binary",
			binary);
	prerequisites_check(context, &ret->warnings);
	return 0;
}

const struct step_ops step_kubelet_ops = {.name = "kubelet",
	.writes_target = true,
	.compute = kubelet_compute,
	.places = kubelet_places,
	.check = kubelet_check,
	.apply = kubelet_apply};
