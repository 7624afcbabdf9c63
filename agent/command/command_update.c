/* SPDX-License-Identifier: MIT */
/*
 * `promenade update`: run by a timer. It asks for the role, and where that needs a boot it takes a
 * turn (member/upgrade/turn.h), drains the node and reboots. The boot applies the role, and
 * `promenade settle` ends the turn by update_settle(). command/live has the changes that need no boot.
 */
#include "command/command_update.h"

#include <errno.h>
#include <string.h>
#include <time.h>

#include "base/fs.h"
#include "base/log.h"
#include "command/command_etcd.h"
#include "command/live/update_live.h"
#include "crypto/secret.h"
#include "member/cloud/cloud.h"
#include "member/live/addresses.h"
#include "member/steps/member_guard.h"
#include "member/steps/site_guard.h"
#include "member/upgrade/drain.h"
#include "member/upgrade/reboot.h"
#include "member/upgrade/settle.h"
#include "member/upgrade/turn.h"
#include "member/upgrade/update_source.h"
#include "record/record.h"
#include "steps/install/node_os.h"
#include "units/units.h"

/* What was last told in this boot. */
#define TOLD_PATH "run/promenade/update-told"
#define LOSSES_PATH "run/promenade/update-losses"
#define KURED_PATH "run/reboot-required"

/* Between two tries of a machine that waits for others. */
#define FIRST_PAUSE_MS 2000U
#define LAST_PAUSE_MS 60000U
#define LOCK_PAUSE_MS 500U
#define QUEUE_PAUSE_MS 120000U

/* What a try comes to, beside 0, which is that nothing is to do, and an error. */
enum {
	UPDATE_WAITS = 1,
	UPDATE_REBOOTS,
	UPDATE_EARLY, /* a watching command cannot look yet, as in the first minutes after a boot */
	UPDATE_AGAIN /* the role or the policy on the disk has changed */
};

/* In place of an exit status: the service is opened again. */
#define STATUS_AGAIN 256

/* The role that the server has now. */
struct offer {
	struct role_text text;
	struct role role;
	char digest[65];
	char revision[65]; /* of the text as it was served */
	bool is_idle;      /* set by the caller, for update_source_ask() */
};

static void offer_done(struct offer *offer)
{
	role_text_done(&offer->text);
	role_done(&offer->role);
}

static int digest_of(const struct buf *text, char ret[65], struct err *err)
{
	return upgrade_digest(buf_text(text), text->len, ret, err);
}

/* Only a netboot brings a newer agent, so keys that this one does not know must not prevent it. */
static int parse_offer(
	const struct env *env, const struct buf *text, struct role *ret, struct err *err)
{
	struct role_mistakes mistakes = {.count = 0};
	struct role_unknown unknown = {.keys = ""};
	struct err why = ERR_INIT;

	if (role_parse(buf_text(text), text->len, ret, &mistakes, &why) == 0)
		return 0;
	if (role_parse_known(text, ret, &unknown, NULL) < 0 || unknown.seems_mistyped)
		return err_set(err, -why.code,
			"%.250s (if the role is for a newer release than this agent, netboot the machine once)",
			why.text);
	if (fs_exists(env->target_fd, RECORD_INSTANCE))
		return err_set(err, E_NEWER,
			"it has unknown keys (%s), and a reboot does not replace the agent of a cloud VM: correct them, or install the newer release on this VM",
			unknown.keys);
	log_event(LOG_LEVEL_WARN, "update", "warn",
		"the role seems to be for a newer release; the agent of the next netboot will check these keys: %s",
		unknown.keys);
	return 0;
}

/* With all checks that the boot will make. */
static int get_offer(struct node *node, struct offer *ret, struct err *err)
{
	struct buf *bytes = &ret->text.bytes;
	struct role *role = &ret->role;

	TRY(update_source_ask(&node->env, &node->facts, ret->is_idle, &ret->text, err));
	if (parse_offer(&node->env, bytes, role, err) < 0 ||
		effect_revision(bytes, ret->revision, err) < 0 ||
		(fs_exists(node->env.target_fd, RECORD_INSTANCE) &&
			cloud_fill_role(&node->env, &node->facts, bytes, role, err) <
				0) ||
		role_accept(role, ret->text.is_signed, &node->facts, (int64_t)time(NULL),
			update_source_serial(&node->env), err) < 0)
		return err_wrap(err, "role from %s", ret->text.from);
	TRY(site_guard(role, &ret->text.history, &node->role_text,
		history_read_mark(node->env.target_fd), err));
	ret->revision[16] = '\0';
	return digest_of(bytes, ret->digest, err);
}

/* Opens the turn for this process alone, for as long as *lock is open. */
static int open_turn(
	struct service *service, struct turn *turn, int *lock, struct err *err)
{
	struct node *node = &service->node;
	const struct wait wait = {
		.what = "another 'promenade update'", .since_ms = node->env.now_ms()};

	*turn = (struct turn){&node->env, &node->role, .http = &node->http.config};
	while ((*lock = service_try_lock(service)) == -EWOULDBLOCK)
		env_wait(&node->env, LOCK_PAUSE_MS, &wait);
	if (*lock < 0)
		return err_errno(err, -*lock, "lock the directory of '" RECORD_ROLE "'");
	return turn_open(turn, err);
}

/* A drain takes minutes, in which the server may have gone, or a person changed his mind. */
static int check_again(struct node *node, struct turn *turn, struct err *err)
{
	struct offer offer CLEANUP(offer_done) = {.digest = ""};

	TRY(turn_check_etcd(turn, err));
	TRY(get_offer(node, &offer, err));
	if (strcmp(offer.digest, turn->note.role) != 0)
		return err_set(err, E_NOT_YET, "the role has changed during the drain");
	if (turn_confirm(turn, &offer.role, err) == 0)
		return 0;
	/* The next drain needs the lock, so it waits until this cause is gone. */
	IGNORE_RESULT(drain_forget(&node->env, NULL, NULL));
	return err->code;
}

static struct drain_target target_of(
	const struct turn *turn, const struct role *next, const char *digest)
{
	return (struct drain_target){turn->env, turn->client.api, turn->role->name,
		digest, next->cluster.update.drain_seconds};
}

static int drain(struct service *service, struct turn *turn, const struct role *next,
	struct err *err)
{
	const struct drain_target target = target_of(turn, next, turn->note.role);
	const int rc = drain_node(&target, err);

	if (rc < 0)
		return rc;
	TRY(check_again(&service->node, turn, err));
	if (rc != DRAIN_SKIPPED)
		return 0;
	TRY(drain_stop_at_shutdown(&target, err));
	service_tell(service, REPORT_SUCCESS,
		"no other node can take this node's pods: they are not evicted, and stop during the shutdown");
	return 0;
}

/* All that a machine does between getting its turn and its reboot. */
static int use_turn(struct service *service, struct turn *turn, struct reboot *reboot,
	bool leaves, struct err *err)
{
	const struct role *next = reboot->role;
	const struct role_update *update = &next->cluster.update;
	struct node *node = &service->node;
	struct env *env = &node->env;

	TRY(turn_check_etcd(turn, err));
	if (node->role.cluster.role != ROLE_NODE_WORKER)
		TRY(etcd_have_backup(service, ETCD_RECENT_BACKUP_S, err));
	if (!update->kured && update->drain_seconds)
		TRY(drain(service, turn, next, err));
	TRY(turn_write(turn, TURN_REBOOTS, err));
	TRY(reboot_prepare(reboot, err));
	if (*reboot->obstacle.text)
		service_tell(service, REPORT_SUCCESS,
			"this reboot goes through the firmware: %s",
			reboot->obstacle.text);
	service_tell(service, REPORT_SUCCESS,
		"this machine has the reboot lock: %s %s%s, generation %u",
		update->kured        ? "kured is to reboot it"
		: reboot->uses_kexec ? "it reboots by kexec"
				     : "it reboots",
		leaves ? "to leave its cluster" : "for Kubernetes ",
		leaves                  ? ""
		: next->cluster.version ? next->cluster.version
					: "as it is",
		update->generation);
	if (update->kured)
		return env_write_run(env, KURED_PATH, BUF_OF(""), 0644, err);
	return reboot->uses_kexec ? service_kexec(service, err)
				  : service_reboot(service, err);
}

/* Before the machine asks for the lock, so that the operator can still pause the rollout. */
static void tell_losses(struct service *service)
{
	const struct env *env = &service->node.env;
	const struct str_path losses = slot_describe_losses(env, -1);

	if (!*losses.text || record_holds(env->run_fd, LOSSES_PATH, BUF_OF(losses.text)))
		return;
	log_event(LOG_LEVEL_WARN, "slot", "warn", "%s", losses.text);
	journal_add(&service->journal, "slot", "warn", losses.text);
	report_finish(service->report, "slot", REPORT_WARN, losses.text);
	/* Without the file it is told again. */
	IGNORE_RESULT(env_write_run(env, LOSSES_PATH, BUF_OF(losses.text), 0600, NULL));
}

/* offer and change are NULL before the server has been asked. NEXT_REFUSE becomes the error. */
static int decide(struct node *node, const struct turn *turn, const struct offer *offer,
	const struct role_change *change, struct upgrade_next *ret, struct err *err)
{
	const enum effect_cost cost = offer ? change->cost : COST_NONE;
	const struct role *role = offer ? &offer->role : &node->role;
	struct survey survey CLEANUP(survey_done) = {
		.facts = {.moment = offer ? UPGRADE_AT_OFFER : UPGRADE_AT_TIMER}};

	TRY(survey_read(&node->env, role, offer ? &offer->text.bytes : &node->role_text,
		&survey, err));
	survey.facts.generation = node->role.cluster.update.generation;
	survey.facts.has_other_revision = cost == COST_REBOOT;
	survey.facts.is_live = cost > COST_NONE && cost < COST_REBOOT;
	survey.facts.has_live_version = survey.facts.is_live && change->upgrade;
	survey.facts.kured_is_told = fs_exists(node->env.run_fd, KURED_PATH);
	if (offer && (member_guard_role(&node->env, role, err) < 0 ||
			     site_guard_worker(&node->env, role, false, err) < 0))
		survey.facts.answer = *err;
	*ret = survey_decide(&node->env, &survey, role);
	if (offer && (ret->action == NEXT_TAKE_LOCK || ret->action == NEXT_APPLY)) {
		const struct drain_target target = target_of(turn, role, offer->digest);

		if (drain_check_retry(&target, err) < 0)
			survey.facts.failed_drain = *err;
		*ret = upgrade_next(&survey.records, &survey.facts, role);
	}
	*err = ret->why;
	return ret->action == NEXT_REFUSE ? err->code : 0;
}

/* One try. */
struct attempt {
	struct turn turn;
	struct offer offer;
	struct live live;
	struct live_update update;
	struct env download_env; /* with the boot's proxy */
	struct buf request;      /* holds that proxy */
	int lock;
};

static void attempt_done(struct attempt *attempt)
{
	fetch_free(&attempt->live.fetch);
	secret_done(&attempt->request);
	live_done(&attempt->live);
	offer_done(&attempt->offer);
	turn_done(&attempt->turn);
	fd_close(&attempt->lock);
}

/* Returns 1 after downloads, during which the role and the cluster may have changed. */
static int download(struct live *live, struct reboot *reboot,
	const struct upgrade_next *next, struct err *err)
{
	int rc = 0;

	if (!reboot->role->cluster.update.on_change)
		return 0;
	rc = reboot_download(
		reboot, live->fetch, next->replaces_os && !next->leaves, err);
	if (rc == 0 && !next->leaves)
		rc = live_prepare_boot(live, next->upgrades, err);
	return rc < 0 ? err_wrap(err, "download the files of the update") : rc;
}

/* NEXT_TAKE_LOCK, or NEXT_END_LOCK with its reason. */
static int follow(struct service *service, struct attempt *attempt,
	const struct upgrade_next *next, struct err *err)
{
	struct node *node = &service->node;
	struct turn *turn = &attempt->turn;
	struct reboot reboot = {&node->env, &node->facts, &node->role,
		&attempt->offer.role, .text = &attempt->offer.text};
	int rc = next->why.code;

	*err = next->why;
	if (next->action == NEXT_TAKE_LOCK) {
		if (next->replaces_os)
			tell_losses(service);
		reboot_choose(&reboot);
		rc = download(&attempt->live, &reboot, next, err);
	}
	if (next->action == NEXT_TAKE_LOCK && rc == 0) {
		(void)str_copy(turn->note.role, sizeof(turn->note.role), next->lock_role);
		TRY(digest_of(&node->role_text, turn->note.before, err));
		/* After a power cut during the drain, only that unit ends the turn. */
		TRY(unit_install(&node->env, SETTLE_UNIT, err));
		rc = turn_take(turn, reboot.role, next->leaves, err);
		if (rc == 0 && reboot.no_room.code)
			service_tell(service, REPORT_WARN,
				"the OS is downloaded only after the drain: %s",
				reboot.no_room.text);
		if (rc == 0)
			return use_turn(service, turn, &reboot, next->leaves, err) < 0
				       ? err->code
				       : UPDATE_REBOOTS;
	}
	if (rc > 0)
		return UPDATE_AGAIN;
	return rc < 0 && err_class(rc) == ERR_CLASS_RETRY ? UPDATE_WAITS : rc;
}

static int compare_offer(struct attempt *attempt, struct err *err)
{
	const struct role_text *text = &attempt->offer.text;
	struct live *live = &attempt->live;
	bool is_current = false;

	buf_add(&live->offer.bytes, buf_text(&text->bytes), text->bytes.len);
	buf_add(&live->offer.signature, buf_text(&text->signature), text->signature.len);
	buf_add(&live->offer.history, buf_text(&text->history), text->history.len);
	TRY(OOM_IF(live->offer.bytes.failed || live->offer.signature.failed ||
			   live->offer.history.failed,
		err));
	TRY(live_find(live, err));
	is_current = !live->change.changes_revision &&
		     !fs_exists(live->env->target_fd, RECORD_ROLE_OF_VERSION);
	update_tell_revision(attempt->update.service,
		is_current ? attempt->offer.revision : REPORT_REVISION_EARLIER);
	return 0;
}

/* A reverted live change leaves nothing to roll back, but a boot would still report its failure. */
static int forget_failure(const struct attempt *attempt, struct err *err)
{
	const struct env *env = attempt->live.env;
	const struct role *role = &attempt->offer.role;
	struct upgrade_record record;

	TRY(upgrade_read(env, &record, err));
	return role->cluster.update.on_change && record.state == UPGRADE_FAILED &&
			       !upgrade_recovers_from_copy(role) &&
			       !fs_exists(env->target_fd, UPGRADE_FILES) &&
			       !fs_exists(env->target_fd, RECORD_ROLE_OF_VERSION)
		       ? live_forget_trial(env, err)
		       : 0;
}

/* NEXT_APPLY. During a drain, the role may change, and another machine may fail. */
static int apply_live(struct attempt *attempt, struct err *err)
{
	struct turn *turn = &attempt->turn;
	const struct offer *offer = &attempt->offer;
	const struct drain_target target = target_of(turn, &offer->role, offer->digest);
	struct offer later CLEANUP(offer_done) = {.digest = ""};
	const int prepared = live_prepare(&attempt->live, err);
	int is_first = 0, is_drained = 0;

	/* The role and the cluster may have changed during a download, so the attempt starts over. */
	if (prepared != 0)
		return prepared < 0 ? prepared : 0;
	(void)str_copy(turn->note.role, sizeof(turn->note.role), offer->digest);
	is_first = rollout_take(turn, &attempt->live.change, &offer->role, err);
	is_drained = is_first < 0 ? is_first
				  : update_make_room(&attempt->update, &target, err);
	if (is_drained < 0)
		return is_drained;
	if (is_drained) {
		TRY(get_offer(&attempt->update.service->node, &later, err));
		if (strcmp(later.digest, offer->digest) != 0)
			return err_set(
				err, E_NOT_YET, "the role has changed during the drain");
		if ((attempt->live.change.upgrade && turn_check_etcd(turn, err) < 0) ||
			rollout_take(turn, &attempt->live.change, &offer->role, err) <
				0) {
			/* As in check_again(). */
			IGNORE_RESULT(drain_forget(turn->env, NULL, NULL));
			return err->code;
		}
	}
	/* The failure of this change is news, even if it has the text of an earlier one. */
	TRY(env_write_run(turn->env, TOLD_PATH, BUF_OF(""), 0600, err));
	return update_try_live(&attempt->update, is_first, err);
}

static int follow_live(struct attempt *attempt, struct err *err)
{
	const int rc = apply_live(attempt, err);

	return rc == 0 ? UPDATE_AGAIN : rc == -E_NOT_YET ? UPDATE_WAITS : rc;
}

static int follow_offer(struct service *service, struct attempt *attempt, struct err *err)
{
	struct node *node = &service->node;
	struct turn *turn = &attempt->turn;
	struct err why = ERR_INIT;
	struct upgrade_next next;
	struct stat st;
	int rc;

	TRY(drain_forget(&node->env, attempt->offer.digest, err));
	TRY(compare_offer(attempt, err));
	TRY(decide(node, turn, &attempt->offer, &attempt->live.change, &next, err));
	if (next.action == NEXT_AWAIT_KURED)
		return UPDATE_REBOOTS;
	/* kured must not reboot a machine that gives its turn back. The file of a package has text. */
	if (turn->note.state == TURN_REBOOTS &&
		fs_stat(node->env.run_fd, KURED_PATH, true, &st) == 0 && !st.st_size)
		TRY(fs_remove(node->env.sys, node->env.run_fd, KURED_PATH, err));
	rc = next.action == NEXT_APPLY ? follow_live(attempt, err)
				       : follow(service, attempt, &next, err);
	if (rc == 0)
		rc = forget_failure(attempt, err);
	if (rc == 0)
		rc = reboot_discard(&node->env, err);
	if (rc == UPDATE_REBOOTS || rc == UPDATE_AGAIN ||
		fs_exists(node->env.target_fd, RECORD_LIVE) ||
		turn_end(turn, TURN_NONE, &why) == 0)
		return rc;
	if (rc < 0)
		log_event(LOG_LEVEL_WARN, service->step, "warn", "%s", err->text);
	*err = why;
	return why.code;
}

/* An API server that has just started forbids everything. */
static bool is_transient(int rc)
{
	return rc == -E_FORBIDDEN || (rc < 0 && err_class(rc) == ERR_CLASS_RETRY);
}

static int tidy_lock(struct node *node, struct turn *turn, struct err *err)
{
	struct upgrade_next next;

	TRY(decide(node, turn, NULL, NULL, &next, err));
	if (next.action == NEXT_END_LOCK)
		TRY(turn_end(turn, next.lock, err));
	return turn_make_lock(turn, err);
}

/* The offer comes first, because neither the lock nor the cluster may delay its urgent parts. */
static int try_update(
	struct service *service, struct rollout_wait *wait, bool watches, struct err *err)
{
	struct node *node = &service->node;
	struct attempt attempt CLEANUP(attempt_done) = {
		.live = {&node->env, &node->facts, .journal = &service->journal},
		.update = {service, &attempt.turn, &attempt.live, &attempt.offer.role,
			attempt.offer.revision, watches ? wait : NULL},
		.lock = -1};
	const bool has_updates = node->role.cluster.update.present;
	struct turn *turn = &attempt.turn;
	struct err refusal = ERR_INIT;
	int offered = 0, resumed = 0, rc;

	wait->claim.value = NULL;
	attempt.offer.is_idle = wait->is_idle;
	TRY(open_turn(service, turn, &attempt.lock, err));
	attempt.download_env = node->env;
	update_source_use_proxy(&attempt.download_env, &attempt.request);
	TRY(fetch_new(
		&attempt.download_env, &node->http.config, &attempt.live.fetch, err));
	if (!record_holds(node->env.target_fd, RECORD_ROLE, &node->role_text))
		return UPDATE_AGAIN;
	if (fs_exists(node->env.target_fd, RECORD_LIVE)) {
		resumed = update_resume_live(&attempt.update, err);
		if (resumed == 0)
			return UPDATE_AGAIN;
	}
	if (node->role.cluster.update.on_change) {
		update_start_settle(service);
		rollout_look(turn, wait);
	}
	if (has_updates || turn->note.state != TURN_NONE)
		offered = get_offer(node, &attempt.offer, &refusal);
	if (has_updates && offered == 0 && update_apply_urgent(&attempt.update))
		return UPDATE_AGAIN;
	if (resumed < 0)
		return resumed;
	rc = tidy_lock(node, turn, err);
	if (rc == 0 && !has_updates && turn->note.state == TURN_NONE)
		return 0;
	if (rc == 0) {
		turn_drop_lost(turn);
		*err = refusal;
		rc = offered;
	}
	if (rc < 0)
		return watches && is_transient(rc) ? UPDATE_EARLY : rc;
	rc = follow_offer(service, &attempt, err);
	wait->claim = turn->awaited;
	return rc;
}

/* Tells those who watch only what is news in this boot. A number that stands between blanks is
 * none, because many count seconds. */
static void tell_once(
	struct service *service, enum report_result result, const char *text)
{
	const struct env *env = &service->node.env;
	struct buf told CLEANUP(buf_done) = BUF_INIT, news CLEANUP(buf_done) = BUF_INIT;

	for (const char *c = text; *c && result != REPORT_SUCCESS; c++) {
		const char *end = c + 1 + strspn(c + 1, "0123456789");

		buf_add(&news, c, 1);
		if (*c == ' ' && *end == ' ')
			c = end - 1;
	}
	IGNORE_RESULT(fs_read(env->run_fd, TOLD_PATH, FS_TEXT_MAX, &told, NULL));
	if (strcmp(buf_text(&told), buf_text(&news)) == 0) {
		log_event(LOG_LEVEL_NOTICE, service->step, "unchanged", "%s", text);
		return;
	}
	service_tell(service, result, "%s", text);
	IGNORE_RESULT(env_write_run(env, TOLD_PATH, &news, 0600, NULL));
}

static bool is_replaced(const struct env *env)
{
	char path[256];

	return fs_read_link(env->run_fd, "proc/self/exe", path, sizeof(path)) >= 0 &&
	       str_has_suffix(path, " (deleted)");
}

static void tell_result(struct service *service, int rc, struct err *err)
{
	service->status = 0;
	if (rc == UPDATE_WAITS) {
		(void)err_wrap(err, "the update waits");
		tell_once(service, REPORT_WARN, err->text);
		service->status = err_exit_status(E_NOT_YET);
	} else if (rc == UPDATE_EARLY) {
		log_event(LOG_LEVEL_NOTICE, service->step, "waiting", "%s", err->text);
	} else if (rc == 0) {
		tell_once(service, REPORT_SUCCESS,
			service->node.role.cluster.update.present
				? "the role asks for no reboot"
				: "the accepted role has no cluster.update");
	} else if (rc < 0) {
		(void)err_wrap(err, "this machine stays as it runs");
		tell_once(service,
			err_class(rc) == ERR_CLASS_RETRY && rc != -E_TIMEOUT
				? REPORT_WARN
				: REPORT_FAIL,
			err->text);
		/* A boot that has not brought what it should is no bug of the agent. */
		service->status = err_exit_status(rc == -E_VERIFY ? -E_CHECK : rc);
	}
}

/* A machine that waits for others asks more often than its timer, so that the fleet does not
 * stand still between two turns. With onChange it watches the lock instead, and may wait for ever. */
static int update(struct service *service, const struct options *options, struct err *err)
{
	const struct role_update *own = &service->node.role.cluster.update;
	const unsigned int interval_ms = 60000U * own->every_minutes;
	const bool watches = options->watch && own->on_change;
	struct backoff backoff = {.first_ms = FIRST_PAUSE_MS};
	struct rollout_wait wait = {.roles = ""};
	struct env *env = &service->node.env;
	const uint64_t end_ms = env->now_ms() + interval_ms;
	struct stat told;

	/* The waits of one more try would take the place of a failure that is not told again. */
	if (fs_stat(env->run_fd, TOLD_PATH, true, &told) == 0 && told.st_size)
		service->news.report = NULL;
	service_tend_secrets(service);
	if (options->retry) {
		TRY(drain_forget(env, NULL, err));
		TRY(env_remove(env, RECORD_NO_KEXEC, err));
	}
	for (struct err last = ERR_INIT;; last = *err) {
		const int rc = try_update(service, &wait, watches, err);
		/* A queue that moves is no news, and the watch reports a free lock. */
		const bool is_queued =
			rc == UPDATE_WAITS && own->on_change && wait.claim.value;
		/* A rollout ends on all machines at about the same time. */
		unsigned int pause_ms =
			interval_ms / 4 * 3 + env_jitter(env, interval_ms / 2);

		if (is_queued && watches && !wait.is_stopped &&
			!strstr(last.text, err->text))
			pause_ms = QUEUE_PAUSE_MS < interval_ms ? QUEUE_PAUSE_MS
								: interval_ms;
		else
			tell_result(service, rc, err);
		if (rc == UPDATE_AGAIN)
			service->status = STATUS_AGAIN;
		if (rc == UPDATE_AGAIN ||
			(!watches && (rc != UPDATE_WAITS || env->now_ms() >= end_ms)))
			return 0;
		backoff.last_ms = rc == UPDATE_WAITS ? LAST_PAUSE_MS : interval_ms;
		/* After a drain has timed out, the next one would cordon the node again. */
		if (rc == UPDATE_EARLY || (rc == UPDATE_WAITS && !is_queued) ||
			(is_transient(rc) &&
				(rc != -E_TIMEOUT || !drain_is_recorded(env))))
			pause_ms = env_back_off(env, &backoff);
		wait.is_idle = rc == 0;
		/* During the shutdown, another attempt could release the lock. */
		if (!own->on_change || (rc == UPDATE_REBOOTS && !own->kured)) {
			env->sleep_ms(pause_ms);
		} else if (rollout_await(env, &service->node.role, &wait, pause_ms)) {
			wait.is_idle = false;
			backoff.tries = 0;
		}
		if (watches)
			service_tend_secrets(service);
		TRY(OOM_IF(addresses_adopt(env, &service->node.role.cluster) < 0, err));
		/* The timer starts the new binary. */
		if (watches && is_replaced(env))
			return 0;
	}
}

int command_update(const struct options *options, struct err *err)
{
	struct options own = *options;
	int status = 0;

	while ((status = service_run(&own, "update", update, err)) == STATUS_AGAIN)
		own.retry = false;
	return status;
}

int update_settle(struct service *service, struct survey *survey, struct err *err)
{
	struct node *node = &service->node;
	struct turn turn CLEANUP(turn_done) = {.env = &node->env};
	int lock CLEANUP(fd_close) = -1;
	struct upgrade_next next;

	if (survey->records.upgrade.state != UPGRADE_PROVEN &&
		settle_await_node(&node->env, &node->role, NULL, err) < 0)
		return err_wrap(
			err, "this machine keeps the reboot lock until its node works");
	TRY(open_turn(service, &turn, &lock, err));
	survey->records.lock = turn.note;
	next = upgrade_next(&survey->records, &survey->facts, &node->role);
	if (next.action != NEXT_END_LOCK)
		return 0; /* an update has come in between */
	(void)str_copy(turn.note.role, sizeof(turn.note.role), next.lock_role);
	/* After a boot with a newer agent, the next machine needs the rights that this one creates. */
	IGNORE_RESULT(turn_make_lock(&turn, err));
	TRY(turn_end(&turn, next.lock, err));
	survey->records.lock = turn.note;
	if (next.why.code)
		service_tell(service, REPORT_FAIL, "%s", next.why.text);
	else if (next.lock == TURN_KEPT)
		service_tell(service, REPORT_WARN,
			"this machine keeps the reboot lock until its role changes, so that no other machine follows");
	else
		service_tell(service, REPORT_SUCCESS,
			"the node works, and has released the reboot lock");
	return 0;
}
