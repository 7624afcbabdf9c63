/* SPDX-License-Identifier: MIT */
#include "member/upgrade/survey.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/guard_names.h"
#include "base/log.h"
#include "formats/json.h"
#include "formats/version.h"
#include "host/probe/probe.h"
#include "host/volume/slot_store.h"
#include "kube/assets/manifests.h"
#include "kube/config/overlay.h"
#include "member/config/pod_settings.h"
#include "member/control/join_record.h"
#include "member/data/local_etcd.h"
#include "member/etcd/recover.h"
#include "member/identity/leave.h"
#include "member/steps/cluster_parts.h"
#include "member/upgrade/settle.h"
#include "member/worker/join.h"
#include "model/cmdline.h"
#include "model/disk/slots.h"
#include "record/format.h"
#include "steps/install/node_os.h"
#include "steps/root/next_boot.h"

#define API_SERVER_IMAGE "/kube-apiserver:v"
#define COPY(array, text) (void)str_copy(array, sizeof(array), (text) ? (text) : "")

bool version_read_earlier(const struct env *env, struct role *ret)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	struct role_unknown unknown = {.keys = ""};
	int rc = record_read(env->target_fd, RECORD_ROLE_OF_VERSION, &text, NULL);

	if (rc < 0)
		rc = record_read(env->target_fd, RECORD_ROLE, &text, NULL);
	if (rc < 0)
		return rc == -ENOENT;
	return role_parse_known(&text, ret, &unknown, NULL) == 0 && !*unknown.keys;
}

/* False if the machine is not a member. */
static bool find_member(struct env *env, const struct role *role, struct fact_member *ret)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	json_t *etcd CLEANUP(json_done) = NULL;
	const size_t size = sizeof(ret->kubernetes);
	const char *image = NULL;
	char path[MANIFEST_PATH_SIZE];
	struct version tag;

	for (int is_aside = 0; is_aside < 2 && !text.len; is_aside++)
		IGNORE_RESULT(
			env_read(env, manifest_path(COMPONENT_API_SERVER, is_aside, path),
				&text, NULL));
	if (text.len)
		image = strstr(buf_text(&text), API_SERVER_IMAGE);
	ret->control_plane = text.len || join_record_exists(env);
	/* A worker that its role now makes a control plane joins with the role's version. */
	if (!ret->control_plane)
		return role->cluster.action != ROLE_CLUSTER_NONE &&
		       role->cluster.role == ROLE_NODE_WORKER &&
		       cluster_worker_version(env, role, ret->kubernetes, size);
	if (image && version_parse(image + strlen(API_SERVER_IMAGE), &tag) == 0 &&
		tag.major == 1)
		(void)snprintf(ret->kubernetes, size, "1.%u.%u", tag.minor, tag.sublevel);
	else
		(void)str_copy(ret->kubernetes, size, ret->role_version);
	if (manifest_read(env->target_fd, "", COMPONENT_ETCD, &etcd, NULL) == 0)
		(void)str_copy(ret->etcd, sizeof(ret->etcd),
			json_text_at(manifest_container(etcd), "image"));
	return true;
}

static int describe_member(struct env *env, const struct role *role,
	const struct role *earlier, struct fact_member *ret, struct err *err)
{
	const struct strlist *pins = &earlier->cluster.ca_cert_hashes;

	ret->is_leaving = leave_has_begun(env);
	ret->is_parked = aside_is_parked(env);
	ret->has_kubeconfig = fs_exists(env->target_fd, JOIN_KUBELET_CONF);
	COPY(ret->role_name, earlier->name);
	COPY(ret->role_version, earlier->cluster.version);
	COPY(ret->role_pin, pins->count ? pins->items[0] : NULL);
	COPY(ret->kubelet_image, earlier->node.kubelet.image);
	for (size_t i = 0; i < earlier->artifact_count; i++)
		strlist_printf(&ret->artifacts, "%s %s",
			earlier->artifacts[i].source.sha256, earlier->artifacts[i].path);
	ret->joined = find_member(env, role, ret);
	return OOM_IF(ret->artifacts.failed, err);
}

int survey_read_records(
	const struct env *env, struct upgrade_records *ret, struct err *err)
{
	const int fd = env->target_fd;
	char serial[256];

	TRY(record_check_format(fd, RECORD_FORMAT, err));
	if (probe_is_by_root(fd, RECORD_SERIAL) &&
		fs_read_line(fd, RECORD_SERIAL, serial, sizeof(serial)) == 0 &&
		serial[strspn(serial, "0123456789")])
		return record_refuse_state(RECORD_SERIAL, serial, err);
	TRY(upgrade_read(env, &ret->upgrade, err));
	ret->has_copy = fs_exists(fd, UPGRADE_FILES);
	ret->has_live_change = fs_exists(fd, RECORD_LIVE);
	/* An unreadable lock must not prevent a boot or a rollback. Whoever acts on the lock reads it again. */
	return turn_read(env, &ret->lock, err) == -E_NEWER ? -E_NEWER : 0;
}

/* While a copy exists, it is compared, because giving up the trial restores it. */
static bool has_other_settings(
	const struct env *env, const struct role *role, const struct survey *survey)
{
	const struct fact_member *member = &survey->facts.member;
	const enum upgrade_state state = survey->records.upgrade.state;
	const char *had = survey->earlier.node.kubelet.config,
		   *has = role->node.kubelet.config;
	json_t *wanted CLEANUP(json_done) = overlay_make_all(&role->cluster),
		       *found CLEANUP(json_done) = NULL;

	if (!member->joined || role->cluster.action == ROLE_CLUSTER_NONE ||
		!role->cluster.version)
		return false;
	/* The earlier role is kept for a moment after its successor has passed the trial. */
	if (state == UPGRADE_PROVEN &&
		strcmp(survey->records.upgrade.role, survey->facts.role) == 0)
		return false;
	if (*member->role_name && role->node.install_agent &&
		strcmp(had ? had : "", has ? has : "") != 0)
		return true;
	if (member->control_plane && cluster_is_control_plane(&role->cluster))
		found = pod_settings_read(env, survey->records.has_copy &&
							       state != UPGRADE_NONE &&
							       state != UPGRADE_PROVEN
						       ? UPGRADE_FILES
						       : "");
	return found && !json_equal(found, wanted);
}

int survey_read(struct env *env, const struct role *role, const struct buf *text,
	struct survey *survey, struct err *err)
{
	struct upgrade_facts *facts = &survey->facts;
	const bool is_boot = facts->moment == UPGRADE_AT_BOOT ||
			     facts->moment == UPGRADE_AT_STALE_BOOT;
	struct buf cmdline CLEANUP(buf_done) = BUF_INIT;

	TRY(survey_read_records(env, &survey->records, err));
	TRY(slot_store_read(env, &survey->records.slots, &survey->records.slot, err));
	if (!version_read_earlier(env, &survey->earlier) && is_boot)
		log_event(LOG_LEVEL_WARN, "version", "warn",
			"the last good role is damaged or from a newer release; only the keys that this agent can read count for the installed version");
	TRY(describe_member(env, role, &survey->earlier, &facts->member, err));
	(void)env_boot_id(env, facts->boot);
	facts->leave_is_due = leave_is_due(env, role);
	TRY(upgrade_digest(buf_text(text), text->len, facts->role, err));
	facts->has_other_settings = has_other_settings(env, role, survey);
	facts->has_parameters = fs_exists(env->target_fd, SLOTS_PARAMETERS_PATH);
	facts->has_other_parameters = slot_entry_differs(env, role);
	facts->has_same_cmdline =
		role->os.cmdline && survey->earlier.os.cmdline &&
		strcmp(role->os.cmdline, survey->earlier.os.cmdline) == 0;
	facts->is_guarded = fs_read(env->run_fd, "proc/cmdline", CMDLINE_BYTES_MAX,
				    &cmdline, NULL) == 0 &&
			    strstr(buf_text(&cmdline), " " GUARD_VARIABLE "=");
	facts->repeats_trial =
		fs_line_is(env->target_fd, NEXT_BOOT_REPEAT, REPEAT_IS_DUE);
	facts->has_left = leave_has_left(env, role);
	facts->is_running = is_boot && facts->member.joined && local_etcd_may_run(env);
	facts->renews_etcd = facts->member.is_parked ||
			     (facts->member.control_plane && recover_is_due(env, role));
	return 0;
}

int survey_capture(struct env *env, struct fact_member *ret, struct err *err)
{
	struct role earlier CLEANUP(role_done) = {.name = NULL};
	struct buf text CLEANUP(buf_done) = BUF_INIT;

	if (record_check_format(env->target_fd, RECORD_FORMAT, NULL) < 0 ||
		!version_read_earlier(env, &earlier)) {
		ret->is_unknown = true;
		return 0;
	}
	IGNORE_RESULT(fs_read_line(env->target_fd, RECORD_RECOVERED, ret->recovered,
		sizeof(ret->recovered)));
	if (record_read(env->target_fd, RECORD_UPGRADE, &text, NULL) == 0)
		COPY(ret->upgrade, text.bytes);
	ret->has_copy = fs_exists(env->target_fd, UPGRADE_FILES);
	return describe_member(env, &earlier, &earlier, ret, err);
}

/* The name and the CA pin of the earlier role stand in for the certificates. */
int survey_replay(const struct fact_member *member, const struct role *role,
	const struct buf *text, struct survey *survey, struct err *err)
{
	const struct role_cluster *cluster = &role->cluster;
	const char *leaves = cluster->leave.ca_cert_hash;
	const bool stays = cluster->action != ROLE_CLUSTER_NONE &&
			   (!cluster->ca_cert_hashes.count ||
				   role_has_pin(cluster, member->role_pin));
	struct upgrade_facts *facts = &survey->facts;

	facts->member = *member;
	facts->member.artifacts = (struct strlist)STRLIST_INIT;
	for (size_t i = 0; i < member->artifacts.count; i++)
		TRY(OOM_IF(strlist_add(&facts->member.artifacts,
				   member->artifacts.items[i]) < 0,
			err));
	if (!member->control_plane)
		facts->member.joined &= stays && cluster->role == ROLE_NODE_WORKER &&
					strcmp(role->name, member->role_name) == 0;
	facts->leave_is_due =
		member->is_leaving ||
		(leaves && !stays && strcasecmp(leaves, member->role_pin) == 0);
	facts->renews_etcd =
		member->is_parked ||
		(member->control_plane &&
			cluster->recover.id > strtoul(member->recovered, NULL, 10));
	facts->has_parameters = *slots_added_parameters(role);
	survey->records.has_copy = member->has_copy;
	TRY(upgrade_parse(BUF_OF(member->upgrade), &survey->records.upgrade, err));
	return upgrade_digest(buf_text(text), text->len, facts->role, err);
}

int survey_make_record(const struct survey *survey, const struct role *role,
	struct upgrade_record *ret, struct err *err)
{
	const struct fact_member *member = &survey->facts.member;

	*ret = (struct upgrade_record){.state = UPGRADE_NONE};
	(void)str_copy(
		ret->from.kubernetes, sizeof(ret->from.kubernetes), member->kubernetes);
	(void)str_copy(ret->from.etcd, sizeof(ret->from.etcd), member->etcd);
	(void)str_copy(ret->role, sizeof(ret->role), survey->facts.role);
	TRY(upgrade_target(role, &ret->from, &ret->to, err));
	/* The kubelet of a control plane may be older than its static pods. */
	ret->new_kubelet = (!member->control_plane && !upgrade_is_of_settings(ret)) ||
			   (upgrade_brings_kubelet(role, member) &&
				   params_kubelet_minor(role) ==
					   params_minor_of(ret->to.kubernetes));
	return 0;
}

static int ask(struct env *env, const struct survey *survey, const struct role *role,
	const struct upgrade_next *next, struct err *err)
{
	struct upgrade_record record;

	if (next->action == NEXT_TEST_NODE)
		return settle_await_node(env, role, &survey->records.upgrade, err);
	if (next->action == NEXT_JOIN) {
		TRY(join_check_version(env, role, err));
		return params_check_role(role, err);
	}
	if (next->leaves)
		return leave_check(
			&(struct leave){env, .role = role, .earlier = &survey->earlier},
			err);
	if (!next->upgrades)
		return 0;
	TRY(survey_make_record(survey, role, &record, err));
	return upgrade_check(env, role, &record, err);
}

struct upgrade_next survey_decide(
	struct env *env, struct survey *survey, const struct role *role)
{
	const struct upgrade_next next =
		upgrade_next(&survey->records, &survey->facts, role);
	struct err why = ERR_INIT;

	if (next.action != NEXT_JOIN && next.action != NEXT_BEGIN &&
		next.action != NEXT_TAKE_LOCK && next.action != NEXT_APPLY &&
		next.action != NEXT_TEST_NODE)
		return next;
	if (ask(env, survey, role, &next, &why) < 0)
		survey->facts.answer = why;
	survey->facts.has_answer = true;
	return upgrade_next(&survey->records, &survey->facts, role);
}

void survey_done(struct survey *survey)
{
	strlist_done(&survey->facts.member.artifacts);
	role_done(&survey->earlier);
}
