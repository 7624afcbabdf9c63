/* SPDX-License-Identifier: MIT */
/* `promenade etcd`: on a control plane that runs, by a person or by promenade-etcd.timer. */
#include "command/command_etcd.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/log.h"
#include "kube/config/overlay.h"
#include "kube/etcd/etcd_member.h"
#include "member/etcd/backup.h"
#include "member/etcd/encryption.h"
#include "member/etcd/members.h"
#include "member/etcd/space.h"
#include "member/etcd/tend.h"
#include "member/identity/move.h"

#define MIB(bytes) ((unsigned int)(((bytes) + (1U << 20) - 1) >> 20))
/* The timer runs about once an hour: a backup is made at the run that is nearest to its time. */
#define EARLY_S 1800
#define DEFRAGMENT_MS 600000U
/* A boot does not notice a log that is damaged, or older than the leader knows it. */
#define DOWN_ADVICE                                                                                      \
	"if a member's etcd keeps ending over its data ('crictl ps -a --name etcd'), " ETCD_RENEW_ADVICE \
	"; if half of the voters are lost, use cluster.recover"

static unsigned int percent(
	const struct local_etcd *local, const struct etcd_status *status)
{
	return (unsigned int)(100 * status->size_bytes / space_quota(local, status));
}

/* Its revision would mislead an operator who looks for the best survivor. */
static bool is_elsewhere(const struct local_etcd *local, char *url)
{
	char *both[] = {local->urls.items[local->urls.count - 1], url};

	return etcd_check_one_cluster(local->client,
		       &(struct strlist){.items = both, .count = 2}, NULL) == -E_CONFLICT;
}

/* False: it does not answer. */
static bool print_member(
	const struct local_etcd *local, const struct etcd_member *member, bool is_split)
{
	struct etcd_status status;
	char name[256];

	(void)printf("%-16s %-16" PRIx64 " ", member_label(member, name), member->id);
	if (!member->client_urls.count ||
		etcd_status(local->client, member->client_urls.items[0], &status, NULL) <
			0 ||
		status.member_id != member->id) {
		(void)printf(
			"%s, does not answer\n", member->learner ? "learner" : "voter");
		return false;
	}
	if (is_split && is_elsewhere(local, member->client_urls.items[0])) {
		(void)puts("answers for another cluster");
		return false;
	}
	(void)printf("%-8s %-8s %-11" PRIu64 " %u of %u MiB (%u %%), %u in use%s%s\n",
		member->learner               ? "learner"
		: status.leader == member->id ? "leader"
					      : "voter",
		status.version, status.revision, MIB(status.size_bytes),
		MIB(space_quota(local, &status)), percent(local, &status),
		MIB(status.used_bytes), *status.trouble ? "; " : "", status.trouble);
	return true;
}

static void print_backup(const struct node *node)
{
	const struct etcd_paths paths = etcd_paths(&node->env);
	const struct encryption encryption =
		encryption_look(&node->env, &node->role, paths.db);
	char advice[ENCRYPTION_TEXT_SIZE];
	struct backup backup;

	if (strcmp(paths.data, ETCD_DEFAULT_DATA_DIR) != 0)
		(void)printf("data directory: %s\n", paths.data);
	backup_newest(&node->env, &node->role, &backup);
	if (*backup.path)
		(void)printf("last backup: %s, %" PRId64 " min old%s\n", backup.path,
			backup.age_s / 60,
			backup.uploaded                 ? ", uploaded"
			: node->role.cluster.backup.url ? ", NOT uploaded"
							: "");
	else
		(void)puts("last backup: none on this machine");
	if (encryption.state != ENCRYPTION_NONE)
		(void)puts(encryption_advice(&encryption, advice));
}

/* Where no member of this machine's cluster answers, the members are those of its data. */
static int run_status(
	struct service *service, const struct options *options UNUSED, struct err *err)
{
	struct node *node = &service->node;
	struct local_etcd local CLEANUP(local_etcd_done) = {.pod = NULL};
	struct etcd_members listed CLEANUP(etcd_members_done) = {NULL, 0};
	const struct etcd_members *members = &local.database.members;
	bool all = true, is_split;
	int rc;

	TRY(members_open(&node->env, &local, err));
	node->env.small_packets = true; /* or a silent member is blamed on the network */
	rc = members_list(&node->env, &local, &listed, err);
	if (rc == 0)
		members = &listed;
	is_split = members_check_one_cluster(&local, &node->role, err) < 0 ||
		   rc == -E_CONFLICT;
	(void)printf("%-16s %-16s %-8s %-8s %-11s DATABASE\n", "MEMBER", "ID", "IS",
		"VERSION", "REVISION");
	for (size_t i = 0; i < members->count; i++)
		all &= print_member(&local, &members->items[i], is_split);
	if (!all && !is_split)
		(void)puts(DOWN_ADVICE);
	if (listed.count && !is_split && !etcd_members_by_peer(&listed, local.peer_url))
		(void)puts(
			etcd_members_by_peer(&listed, MOVE_DEFAULT_PEER_URL)
				? "a restore has left etcd's peer URL at localhost: run 'promenade etcd watch' to correct it"
				: "this machine is no member: boot it by the network to have it join anew");
	print_backup(node);
	(void)fflush(stdout);
	return is_split ? err->code : etcd_check_health(local.client, err);
}

static int upload(struct service *service, const struct backup *backup, struct err *err)
{
	struct node *node = &service->node;

	if (!node->role.cluster.backup.url || !*backup->path || backup->uploaded)
		return 0;
	TRY(backup_upload(&node->env, node->http.fetch, &node->role, backup, err));
	service_tell(service, REPORT_SUCCESS, "the backup is uploaded to '%s'",
		node->role.cluster.backup.url);
	return 0;
}

static int run_backup(
	struct service *service, const struct options *options UNUSED, struct err *err)
{
	struct node *node = &service->node;
	char advice[ENCRYPTION_TEXT_SIZE];
	struct encryption encryption;
	struct backup backup;

	TRY(backup_make(&node->env, &node->role, &node->facts, &backup, err));
	if (backup.unchecked.code)
		service_tell(service, REPORT_WARN,
			"'%s' has its checksum, but was not restored: %s", backup.path,
			backup.unchecked.text);
	else
		service_tell(service, REPORT_SUCCESS,
			"'%s' has %u MiB; restored, it has %" PRIu64
			" keys at revision %" PRIu64,
			backup.path, MIB(backup.size_bytes), backup.keys,
			backup.revision);
	encryption = encryption_look(&node->env, &node->role, backup.path);
	if (encryption_is_broken(&encryption) ||
		(encryption.state != ENCRYPTION_NONE &&
			strcmp(encryption.file, OVERLAY_ENCRYPTION_FILE) != 0))
		service_tell(service, REPORT_WARN, "%s",
			encryption_advice(&encryption, advice));
	return upload(service, &backup, err);
}

int etcd_have_backup(struct service *service, int64_t age_s, struct err *err)
{
	struct backup backup;

	backup_newest(&service->node.env, &service->node.role, &backup);
	if (service->node.role.cluster.backup.every_hours &&
		(!*backup.path || backup.age_s < 0 || backup.age_s >= age_s))
		return run_backup(service, NULL, err);
	return upload(service, &backup, err);
}

/* A repair that fails is reported, but changes neither the backup nor the exit status. */
static void tend(struct service *service)
{
	struct strlist changes CLEANUP(strlist_done) = STRLIST_INIT;
	struct err err = ERR_INIT;
	const int rc = control_plane_tend(
		&service->node.env, &service->node.role, &changes, &err);

	for (size_t i = 0; i < changes.count; i++)
		service_tell(service, REPORT_SUCCESS, "%s", changes.items[i]);
	if (rc < 0)
		service_tell(service, REPORT_WARN, "%s", err.text);
}

static int run_watch(
	struct service *service, const struct options *options UNUSED, struct err *err)
{
	struct node *node = &service->node;
	const int64_t every_s = 3600LL * node->role.cluster.backup.every_hours;
	struct local_etcd local CLEANUP(local_etcd_done) = {.pod = NULL};
	struct err no_programs = ERR_INIT;
	struct etcd_status status;
	int rc;

	TRY(members_open(&node->env, &local, err));
	/* A recovery needs them, also before the next backup and without a quorum. */
	rc = scratch_find_programs(&(struct scratch){.env = &node->env,
					   .role = &node->role,
					   .facts = &node->facts,
					   .image = local.image},
		&no_programs);
	if (etcd_status(local.client, local.client_url, &status, err) < 0)
		return err_wrap(err, "this machine's etcd does not answer; " DOWN_ADVICE);
	if (percent(&local, &status) >= SPACE_WARN_PERCENT ||
		strstr(status.trouble, "NOSPACE"))
		service_tell(service, REPORT_WARN,
			"etcd's database has %u %% of its quota, and etcd refuses writes when it is full: run 'promenade etcd defragment'%s%s",
			percent(&local, &status), *status.trouble ? "; it says: " : "",
			status.trouble);
	tend(service);
	service_tend_secrets(service);
	service_tend_agreement(service);
	if (members_check_one_cluster(&local, &node->role, err) < 0)
		service_tell(service, REPORT_WARN, "%s", err->text);
	if (rc < 0) {
		*err = no_programs;
		return rc;
	}
	TRY(space_note(&node->env, &local, &status, err));
	return etcd_have_backup(service, every_s - EARLY_S, err);
}

/* A member that does not answer is left out: it defragments at its next boot, if at all. */
static int run_defragment(
	struct service *service, const struct options *options UNUSED, struct err *err)
{
	const struct call_limits limits = {
		.connect_ms = 3000, .request_ms = DEFRAGMENT_MS};
	struct env *env = &service->node.env;
	struct local_etcd local CLEANUP(local_etcd_done) = {.pod = NULL};
	struct strlist urls CLEANUP(strlist_done) = STRLIST_INIT;
	struct etcd_status status;

	TRY(members_open(env, &local, err));
	for (size_t i = 0; i < local.urls.count; i++) {
		struct buf none CLEANUP(buf_done) = BUF_INIT;

		if (etcd_get(local.client, local.urls.items[i], "/", &none, err) < 0)
			service_tell(service, REPORT_WARN, "a member is left out: %s",
				err->text);
		else if (strlist_add(&urls, local.urls.items[i]) < 0)
			return ERR_OOM(err);
	}
	if (!urls.count)
		return err_wrap(err, "no member with a quorum answers");
	TRY(local_etcd_connect(env, &local, &limits, err));
	TRY(etcd_status(local.client, urls.items[urls.count - 1], &status, err));
	TRY(space_reclaim(local.client, &urls,
		percent(&local, &status) >= SPACE_WARN_PERCENT, err));
	TRY(etcd_status(local.client, urls.items[urls.count - 1], &status, err));
	if (percent(&local, &status) >= SPACE_WARN_PERCENT)
		service_tell(service, REPORT_WARN,
			"etcd's database still has %u %% of its quota: run 'promenade etcd backup', delete Kubernetes objects that you no longer need and run this command again, or raise --quota-backend-bytes in etcd's static pod on each control plane",
			percent(&local, &status));
	else
		service_tell(service, REPORT_SUCCESS,
			"etcd's database has %u MiB, %u %% of its quota",
			MIB(status.size_bytes), percent(&local, &status));
	return 0;
}

static int run_remove(
	struct service *service, const struct options *options, struct err *err)
{
	struct local_etcd local CLEANUP(local_etcd_done) = {.pod = NULL};

	TRY(members_open(&service->node.env, &local, err));
	TRY(members_remove(&service->node.env, &local, options->key, err));
	service_tell(service, REPORT_SUCCESS,
		"'%s' is no member of etcd any more; switch that machine off, then back up and delete its Node, or boot it to have it join anew",
		options->key);
	return 0;
}

/* The hourly work. The certificates come first, because etcd is asked with one of them; neither
 * part depends on the success of the other. */
static int watch_all(const struct options *options, struct err *err)
{
	int certificates = command_certificates_watch(options, err), etcd;

	if (certificates < 0) {
		log_event(LOG_LEVEL_ERROR, "certificates", "failed", "%s", err->text);
		certificates = err_exit_status(certificates);
	}
	*err = (struct err)ERR_INIT;
	etcd = service_run(options, "etcd", run_watch, err);
	return etcd ? etcd : certificates;
}

int command_etcd(const struct options *options, struct err *err)
{
	static const struct {
		const char *word;
		service_work *run;
	} tasks[] = {{"status", run_status}, {"backup", run_backup},
		{"defragment", run_defragment}, {"remove", run_remove}};

	if (options->role && strcmp(options->role, "watch") == 0 && !options->key)
		return watch_all(options, err);
	for (size_t i = 0; options->role && i < ARRAY_LEN(tasks); i++)
		if (strcmp(options->role, tasks[i].word) == 0 &&
			(tasks[i].run == run_remove) == (options->key != NULL))
			return service_run(options, "etcd", tasks[i].run, err);
	return err_set(err, E_USAGE,
		"'etcd' needs one of: status, backup, watch, defragment, remove NAME");
}
