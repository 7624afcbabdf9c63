/* SPDX-License-Identifier: MIT */
#include "site/publish/publisher.h"

#include <string.h>
#include <time.h>

#include "base/fs.h"
#include "formats/json.h"
#include "formats/json_text.h"
#include "site/addons/addons.h"
#include "site/inputs.h"
#include "site/other_cluster.h"
#include "site/publish/page.h"
#include "site/publish/parts.h"
#include "site/render/cluster_record.h"
#include "site/site_first.h"

#define RETRY_MS 60000U
#define IMAGES_MS 2000U
#define MEASURE_MS 1000U
#define POLL_MS 20U
#define START_MS 1000U /* after which the servers start without the roles */
#define PROGRESS_S 3U

/* Rendering a large site takes seconds, so these reasons are collected for a multiple of that time. */
#define BATCHED (SITE_REASON_BMC | SITE_REASON_IMAGE)
#define BATCH_FACTOR 4U
#define WITH_BOOT_FILES (SITE_REASON_CERTIFICATE | SITE_REASON_BLOCKED | SITE_REASON_BMC)
#define STILL_SERVED ". The previous version is still served"

static uint64_t now_ms(const struct publisher *publisher)
{
	return publisher->site->env->now_ms();
}

static void begin_pass(struct site *site, enum job_owner owner)
{
	site->screen->skips_repeats = true;
	if (site->jobs)
		jobs_begin(site->jobs, owner);
}

/* A pass that has failed, or has stopped at a query, does not know what it needs. Downloads go on, for the corrected file. */
static void end_pass(struct site *site, int rc)
{
	site->screen->skips_repeats = false;
	if (site->jobs && rc >= 0 && !jobs_have_query(site->jobs))
		jobs_sweep(site);
}

static void set_state(struct publisher *publisher, enum file_state state)
{
	if (state != FILE_PENDING || publisher->state != state)
		publisher->since = (int64_t)time(NULL);
	publisher->state = state;
	publisher->has_news = true;
}

static void name_cluster(const struct site *site)
{
	const struct cluster_document *document = &site->document;
	const char *maker = site->first.joins ? "" : site->first.name;

	if (!document->version)
		screen_say(site->screen,
			"%s: %zu machine(s), and no cluster: that needs 'version'",
			site->folder, document->machine_count);
	else
		screen_say(site->screen, "%s: Kubernetes %s, %zu machine(s)%s%s",
			site->folder, document->version, document->machine_count,
			*maker ? "; the cluster is made by " : "", maker);
}

/* The roles of a new document cover all reasons. */
static void note_published(struct publisher *publisher)
{
	struct site *site = publisher->site;

	if (site->unserved & SITE_REASON_START)
		name_cluster(site);
	if (publisher->is_edited && !site->is_blocked)
		screen_say(site->screen,
			"the cluster file has changed, and its roles are served");
	publisher->is_edited = true;
	site->reasons = site->unserved = 0;
	publisher->site_is_waiting = false;
	jobs_begin(site->jobs, JOB_FOR_SITE);
	jobs_sweep(site);
	publisher->images_ms = 0;
	arch_learner_reset(&publisher->learner);
}

static void say_refused(const struct site *site, const char *text)
{
	screen_say(site->screen, "error: %s%s %s the cluster file to try again", text,
		str_has_suffix(text, "?") ? "" : ".",
		site->unserved & SITE_REASON_START
			? "Save"
			: "The previous version is still served: save");
}

static void note_refused(struct publisher *publisher, const struct err *err)
{
	const struct site *site = publisher->site;
	const int kind = site->jobs ? jobs_blame(site->jobs, err) : -1;

	set_state(publisher, FILE_REFUSED);
	publisher->refusal = *err;
	publisher->cause = kind == JOB_DOWNLOAD ? "download"
			   : kind == JOB_CHART  ? "chart"
						: "mistake";
	say_refused(site, err->text);
}

/* Takes the result of a pass for the saved file. Returns it if it ends the process. */
static int conclude(struct publisher *publisher, int rc, const struct err *err)
{
	struct site *site = publisher->site;

	if (rc < 0 && site->jobs && !publisher->is_edited)
		return rc;
	if (rc < 0)
		note_refused(publisher, err);
	end_pass(site, rc);
	if (rc >= 0)
		set_state(publisher, rc ? FILE_PENDING : FILE_IN_EFFECT);
	if (rc == 0 && site->jobs)
		note_published(publisher);
	if (rc > 0 && !(site->unserved & SITE_REASON_START) &&
		!publisher->has_announced && !jobs_have_query(site->jobs)) {
		publisher->has_announced = true;
		screen_say(site->screen,
			"the saved cluster file takes effect when its files are ready" STILL_SERVED);
	}
	return 0;
}

/* A document that is refused or incomplete must not be the one by which credentials are renewed, so it is tried on a copy of the
 * site. Each pass reads it again, because the site may have learned an address or an identity meanwhile. */
static int publish_file(struct publisher *publisher, struct err *err)
{
	struct site *site = publisher->site, spare = *site;
	int rc;

	spare.document = (struct cluster_document){.tree = {0}};
	spare.addons = NULL;
	spare.os_images = json_object();
	begin_pass(site, JOB_FOR_FILE);
	rc = publisher->read_document(&spare, err);
	if (rc == 0 && publisher->runs_servers)
		rc = site_check_ports(site, &spare, err);
	if (rc == 0 && site->jobs)
		rc = site_write(&spare, err);
	site->digests = spare.digests;
	site->must_restart = spare.must_restart;
	if (rc == 0) {
		const struct site old = *site;

		*site = spare;
		spare = old;
	}
	cluster_document_done(&spare.document);
	json_done(&spare.addons);
	json_done(&spare.os_images);
	return conclude(publisher, rc, err);
}

static void begin_edit(struct publisher *publisher)
{
	struct site *site = publisher->site;

	publisher->is_edited = true;
	publisher->has_announced = false;
	json_done(&site->screen->repeats);
	if (site->jobs)
		jobs_forget(site);
}

/* A failure leaves the machines with what was served before, except for a role that would create a second cluster. */
static void publish_site(struct publisher *publisher)
{
	struct site *site = publisher->site;
	const uint64_t start_ms = now_ms(publisher);
	struct err err = ERR_INIT;
	int rc = 1;

	site->unserved |= site->reasons;
	site->reasons = 0;
	if (!(site->unserved & SITE_REASON_START)) {
		begin_pass(site, JOB_FOR_SITE);
		rc = site_refresh(site, site->unserved & WITH_BOOT_FILES, &err);
		end_pass(site, rc);
		publisher->site_is_waiting = rc > 0;
	}
	if (rc != 0 && site->unserved & (SITE_REASON_CLUSTER | SITE_REASON_START))
		site_withdraw_bootstrap(site);
	if (rc < 0)
		screen_say_once(site->screen,
			"error: %s" STILL_SERVED ", and this is tried again every minute",
			err.text);
	if (rc == 0)
		site->unserved = 0;
	publisher->batch_ms = start_ms + BATCH_FACTOR * (now_ms(publisher) - start_ms);
	publisher->retry_ms = publisher->batch_ms + RETRY_MS;
	publisher->images_ms = 0;
	publisher->has_news = true;
}

static bool is_site_due(const struct publisher *publisher, unsigned int ready)
{
	const struct site *site = publisher->site;

	if (site->reasons & ~(unsigned int)BATCHED ||
		(site->reasons && now_ms(publisher) >= publisher->batch_ms))
		return true;
	return publisher->site_is_waiting
		       ? ready & JOB_FOR_SITE
		       : site->unserved && now_ms(publisher) >= publisher->retry_ms;
}

/* Returns true if the site was blocked by another cluster, and no longer is. */
static bool follow_cluster(struct site *site)
{
	struct buf warning CLEANUP(buf_done) = BUF_INIT;
	const bool was_blocked = site->is_blocked;
	struct err err = ERR_INIT;

	if (!site->has_cluster && site->document.version &&
		(site->reasons & SITE_REASON_CLUSTER ||
			cluster_record_exists(site->fd))) {
		site->reasons |= SITE_REASON_CLUSTER;
		if (site_put_cluster_record(site, &err) < 0)
			screen_say_once(site->screen, "error: %s", err.text);
	}
	site->is_blocked = other_cluster_blocks(site, &warning);
	if (site->is_blocked && !was_blocked) {
		screen_say(site->screen, "warning: %s", buf_text(&warning));
		site->reasons |= SITE_REASON_BLOCKED;
	}
	return was_blocked && !site->is_blocked;
}

static void follow_learner(struct publisher *publisher, unsigned int ready)
{
	struct site *site = publisher->site;

	if (site->unserved & SITE_REASON_START)
		return;
	if (arch_learner_is_due(&publisher->learner, site, ready & JOB_FOR_LEARNER)) {
		begin_pass(site, JOB_FOR_LEARNER);
		arch_learner_turn(&publisher->learner, site);
		end_pass(site, 0);
		publisher->images_ms = 0;
	}
	arch_learner_save(&publisher->learner, site);
}

static void show_progress(struct publisher *publisher, struct job_progress now)
{
	const struct job_progress before = publisher->progress;
	unsigned int seconds;

	if (!before.total) {
		publisher->busy_ms = now_ms(publisher);
		publisher->shown_s = 0;
	}
	publisher->progress = now;
	publisher->has_news |= now.total != before.total || now.done != before.done ||
			       now.bytes != before.bytes;
	publisher->measure_ms = now_ms(publisher) + (now.total ? MEASURE_MS : 0);
	seconds = (unsigned int)((now_ms(publisher) - publisher->busy_ms) / 1000);
	if (!now.total ||
		seconds < publisher->shown_s +
				  (publisher->shown_s < 30 ? PROGRESS_S : 5 * PROGRESS_S))
		return;
	publisher->shown_s = seconds;
	screen_say(publisher->site->screen,
		"  %zu of %zu files, %.1f MiB written after %u s", now.done, now.total,
		(double)now.bytes / (1 << 20), seconds);
}

/* A process that only shows the machines repeats what the one that serves them has put on the page. */
static void follow_owner(struct publisher *publisher)
{
	const struct site *site = publisher->site;
	json_t *file CLEANUP(json_done) = NULL, *progress CLEANUP(json_done) = NULL;
	json_int_t done = 0, total = 0, bytes = 0;
	const char *refusal;

	if (now_ms(publisher) < publisher->measure_ms)
		return;
	file = page_read_member(site, "clusterFile");
	progress = page_read_member(site, "progress");
	(void)json_unpack(progress, "{s:I, s:I, s:I}", "done", &done, "total", &total,
		"bytes", &bytes);
	show_progress(publisher,
		(struct job_progress){(size_t)done, (size_t)total, (uint64_t)bytes});
	publisher->measure_ms = now_ms(publisher) + MEASURE_MS;
	refusal = strcmp(json_text_at(file, "state"), "refused") == 0
			  ? json_text_at(file, "text")
			  : "";
	/* A mistake that this process finds itself has been shown already. */
	if (*refusal && strcmp(refusal, publisher->relayed) != 0 &&
		strcmp(refusal, publisher->refusal.text) != 0)
		say_refused(site, refusal);
	(void)str_copy(publisher->relayed, sizeof(publisher->relayed), refusal);
}

/* What needs no job comes first, so that the saved file holds nothing up. */
int publisher_turn(struct publisher *publisher, struct err *err)
{
	struct site *site = publisher->site;
	const enum inputs_state inputs = inputs_look(site->inputs);
	bool is_edited = inputs == INPUTS_CHANGED;

	if (site->jobs) {
		const unsigned int ready = jobs_collect(site);

		if (ready & JOB_IN_BACKGROUND ||
			now_ms(publisher) >= publisher->images_ms) {
			publisher->images_ms = now_ms(publisher) + IMAGES_MS;
			addons_fetch_images(site);
		}
		is_edited |= follow_cluster(site);
		if (is_site_due(publisher, ready))
			publish_site(publisher);
		follow_learner(publisher, ready);
		publisher->file_is_ready |= (ready & JOB_FOR_FILE) != 0;
	}
	if (is_edited)
		begin_edit(publisher);
	if (is_edited || (publisher->state == FILE_PENDING && publisher->file_is_ready &&
				 inputs == INPUTS_SAME)) {
		publisher->file_is_ready = false;
		TRY(publish_file(publisher, err));
	}
	if (!site->jobs) {
		follow_owner(publisher);
		return 0;
	}
	if (!publisher_is_busy(publisher)) {
		jobs_forget(site);
		json_done(&site->screen->repeats);
	}
	jobs_start(site);
	if (now_ms(publisher) >= publisher->measure_ms || !publisher_is_busy(publisher))
		show_progress(publisher, jobs_measure(site));
	return 0;
}

bool publisher_is_busy(const struct publisher *publisher)
{
	return publisher->state == FILE_PENDING || publisher->site_is_waiting ||
	       publisher->learner.is_waiting;
}

/* The roles of a release without revisions are not served, because a member could not tell whether they are outdated. */
static bool may_serve_meanwhile(const struct publisher *publisher, uint64_t start_ms)
{
	const struct site *site = publisher->site;

	return publisher->state != FILE_PENDING ||
	       (now_ms(publisher) >= start_ms + START_MS &&
		       !jobs_have_query(site->jobs) &&
		       (fs_exists(site->fd, RECORD_SITE_HISTORY) ||
			       !fs_exists(site->fd, RECORD_SITE_ROLES)));
}

static bool is_finished(const struct publisher *publisher)
{
	const struct site *site = publisher->site;

	return !publisher_is_busy(publisher) && !site->reasons && publisher->images_ms &&
	       !jobs_are_active(site->jobs, JOB_IN_BACKGROUND);
}

int publisher_start(struct publisher *publisher, bool is_patient, struct err *err)
{
	struct site *site = publisher->site;
	const uint64_t start_ms = now_ms(publisher);

	site->jobs = &publisher->jobs;
	site->back_offs = json_object();
	site->os_images = json_object();
	site->unserved = SITE_REASON_START;
	begin_pass(site, JOB_FOR_FILE);
	TRY(conclude(publisher, site_write(site, err), err));
	while (is_patient ? !is_finished(publisher)
			  : !may_serve_meanwhile(publisher, start_ms)) {
		TRY(publisher_turn(publisher, err));
		if (publisher->state == FILE_REFUSED) {
			*err = publisher->refusal;
			return err->code;
		}
		site->env->sleep_ms(POLL_MS);
	}
	if (!(site->unserved & SITE_REASON_START))
		return 0;
	site_withdraw_bootstrap(site);
	return site_write_servers(site, err);
}

static json_t *view_file(const struct publisher *publisher)
{
	static const char *const states[] = {[FILE_IN_EFFECT] = "inEffect",
		[FILE_PENDING] = "pending",
		[FILE_REFUSED] = "refused"};
	const struct site *site = publisher->site;
	json_t *view = json_pack("{s:s, s:I}", "state", states[publisher->state], "since",
		(json_int_t)publisher->since);

	if (publisher->state == FILE_REFUSED)
		(void)json_object_update_new(
			view, json_pack("{s:s, s:o}", "cause", publisher->cause, "text",
				      json_text(publisher->refusal.text)));
	else if (publisher->state == FILE_IN_EFFECT && site->keeps_version)
		(void)json_object_update_new(view,
			json_pack("{s:s, s:s, s:o}", "state", "partlyRefused", "cause",
				"mistake", "text",
				json_sprintf(
					"the cluster cannot take its 'version', so the machines keep Kubernetes %s",
					site->document.version)));
	return view;
}

json_t *publisher_view(const struct publisher *publisher)
{
	const struct job_progress *progress = &publisher->progress;
	json_t *view = json_pack("{s:o}", "clusterFile", view_file(publisher));

	if (progress->total)
		(void)json_object_set_new(view, "progress",
			json_pack("{s:I, s:I, s:I}", "done", (json_int_t)progress->done,
				"total", (json_int_t)progress->total, "bytes",
				(json_int_t)progress->bytes));
	return view;
}

void publisher_done(struct publisher *publisher)
{
	arch_learner_done(&publisher->learner);
	if (!publisher->site)
		return;
	jobs_done(publisher->site);
	json_done(&publisher->site->back_offs);
}
