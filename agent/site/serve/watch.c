/* SPDX-License-Identifier: MIT */
#include "site/serve/watch.h"

#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "base/fs.h"
#include "formats/json.h"
#include "formats/json_text.h"
#include "record/record.h"
#include "site/addons/addons.h"
#include "site/adopt/adopt.h"
#include "site/adopt/erase.h"
#include "site/bmc/bmc.h"
#include "site/change/lineage.h"
#include "site/change/node_changes.h"
#include "site/change/rollouts.h"
#include "site/cloud/enrollment.h"
#include "site/loop.h"
#include "site/other_cluster.h"
#include "site/publish/page.h"
#include "site/publish/publish.h"
#include "site/rack/checkpoint.h"
#include "site/rack/clocks.h"
#include "site/rack/nodes.h"
#include "site/rack/rack_view.h"
#include "site/rack/readmit.h"
#include "site/seal/seal_follow.h"
#include "site/serve/certificates.h"
#include "site/serve/commands.h"
#include "site/serve/machine_list.h"

#define PAGE_MS 1000U
/* The views cost time for each machine, so a large site checks for changes less often. Without any, it still redraws them now
 * and then, for a resized terminal or a certificate's age. */
#define LOOK_US_PER_MACHINE 400U
#define REDRAW_MS_PER_MACHINE 60U

struct watch {
	struct site *site;
	struct servers *servers;
	bool keeps_folder;
	struct publisher *publisher;
	unsigned int generation; /* of the document that the rack has */
	struct seal_folders folders;
	struct seal_follower seals;
	json_t *seal_lines; /* of the current log: the first request of each control plane's key */
	json_t *request; /* the current line of the log */
	struct rack rack;
	struct nodes nodes;
	struct addons_follower addons;
	struct revisions revisions;
	struct node_changer node_changer;
	struct bmc_tender bmcs;
	struct enrollment enrollment;
	struct certificates certificates;
	struct strlist readmitted; /* for readmit_worker() */
	json_t *clock_warnings;    /* for clocks_take() */
	struct loop_position position, checkpoint;
	uint64_t page_ms, look_ms, redraw_ms; /* not before then */
	json_t *rows;                         /* for rack_view_cached() */
	uint64_t fingerprint;
	bool has_news, is_page_outdated, must_announce;
	/* The last code from the page, the name that its sender has given the request, and what was said to it. */
	char code[16], code_id[40], answer[1024];
	bool has_code, is_answering;
	/* The request that tells the first machine's address. It counts once a turn, however many there are. */
	char address[ADDRESS_TEXT_MAX];
	bool is_proven;
	struct commands commands;
	json_t *adopted; /* the answer to the page's last adoption */
	struct erasure erasure;
	struct page_state page;
	sigset_t ending;
};

static void watch_done(struct watch *watch)
{
	seal_follower_done(&watch->seals);
	json_done(&watch->seal_lines);
	json_done(&watch->request);
	commands_done(&watch->commands);
	json_done(&watch->adopted);
	page_done(watch->site, &watch->page);
	json_done(&watch->rows);
	erasure_done(&watch->erasure);
	nodes_done(&watch->nodes);
	addons_follower_done(&watch->addons);
	revisions_done(&watch->revisions);
	node_changer_done(&watch->node_changer);
	bmc_tender_done(&watch->bmcs);
	rack_done(&watch->rack);
	strlist_done(&watch->readmitted);
	json_done(&watch->clock_warnings);
	fd_close(&watch->folders.out_fd);
}

static void say(void *context, const char *text)
{
	struct watch *watch = context;

	screen_say(watch->site->screen, "%s", text);
	if (watch->is_answering)
		(void)str_copy(watch->answer, sizeof(watch->answer), text);
}

static void note_released(void *context, const char *name)
{
	struct watch *watch = context;

	if (watch->is_answering)
		(void)snprintf(watch->answer, sizeof(watch->answer),
			"The code is right: %s gets the cluster's keys, and goes on by itself.",
			name);
}

/* After the log, which has the request that the code is for. */
static void answer_page(void *context)
{
	struct watch *watch = context;

	watch->is_answering = true;
	if (watch->has_code)
		seal_take_code(&watch->seals, watch->code);
	watch->has_code = watch->is_answering = false;
}

/* nginx writes the member "code" for the page's button alone, and has the status 204 only for who knows the password. */
static void take_page_code(void *context, const char *line UNUSED, bool is_live)
{
	struct watch *watch = context;
	const json_t *request = watch->request;

	if (!is_live || !watch->keeps_folder || !json_object_get(request, "code") ||
		json_integer_value(json_object_get(request, "status")) != 204)
		return;
	(void)str_show(watch->code, sizeof(watch->code), json_text_at(request, "code"));
	(void)str_show(
		watch->code_id, sizeof(watch->code_id), json_text_at(request, "request"));
	watch->answer[0] = '\0';
	watch->has_code = true;
	watch->page_ms = 0;
	screen_say(watch->site->screen, "a code was typed on the page, from %s",
		json_text_at(request, "from"));
}

static void take_typed(void *context, const char *line)
{
	struct watch *watch = context;

	screen_typed(watch->site->screen);
	watch->has_news = true;
	commands_take_line(&watch->commands, line);
}

/* nginx writes the member "adopt" as it writes "code". A line from before this process started must not erase a disk. */
static void take_page_adoption(void *context, const char *line UNUSED, bool is_live)
{
	struct watch *watch = context;
	const json_t *request = watch->request;
	json_t *choices CLEANUP(json_done) = NULL;
	struct err err = ERR_INIT;
	int rc;

	if (!is_live || !watch->keeps_folder || !json_object_get(request, "adopt") ||
		json_integer_value(json_object_get(request, "status")) != 204)
		return;
	screen_say(watch->site->screen, "an adoption was sent from the page, by %s",
		json_text_at(request, "from"));
	choices = json_loads(json_text_at(request, "adopt"), 0, NULL);
	rc = adopt_machines(watch->site, &watch->rack, choices, false, &err);
	if (rc < 0)
		screen_say(watch->site->screen, "nothing was adopted: %s", err.text);
	watch->page_ms = 0;
	json_done(&watch->adopted);
	watch->adopted = json_pack("{s:o, s:o*}", "request",
		json_text(json_text_at(request, "request")), "error",
		rc < 0 ? json_text(err.text) : NULL);
}

static void note_address(struct watch *watch, const json_t *request, bool is_proven)
{
	if (watch->is_proven)
		return;
	(void)str_copy(
		watch->address, sizeof(watch->address), json_text_at(request, "from"));
	watch->is_proven = is_proven;
}

static bool needs_proof(const void *site, const char *name)
{
	return bmc_proves_key(
		cluster_document_find(&((const struct site *)site)->document, name));
}

/* True for a request for the secret of a machine that is in the document. */
static bool take_secret_request(
	struct watch *watch, const json_t *request, const char *line, bool is_live)
{
	struct seal_ask ask = {.name = ""};
	enum seal_state state;

	if (seal_read_line(&watch->folders, line, &ask) != SEAL_LINE_ASKS ||
		!rack_find(&watch->rack, ask.name))
		return false;
	state = seal_look(&watch->folders, &ask);
	if (is_live && state != SEAL_DONE && state != SEAL_CHANGED &&
		needs_proof(watch->site, ask.name))
		bmc_take_ask(&watch->bmcs, &ask);
	else if (state == SEAL_OTHER_KEY && is_live && watch->keeps_folder)
		readmit_worker(&watch->folders, &ask, &watch->rack, &watch->readmitted,
			watch->site->screen);
	if (state == SEAL_COMPARE || state == SEAL_OTHER_KEY)
		screen_say_once(watch->site->screen,
			"never type a code that you read here: anybody on the network can write in a machine's name");
	if ((is_live || !watch->site->first.is_final) &&
		strcmp(ask.name, watch->site->first.name) == 0 &&
		(state == SEAL_DONE || state == SEAL_CHANGED))
		note_address(watch, request, true);
	/* A worker may have lost the key of an old request, and a file sealed to that key would fail its boot. */
	return is_live || state != SEAL_CHANGED ||
	       seal_is_control_plane(&watch->folders, ask.name);
}

static void seal_on_request(void *context, const char *line, bool is_live)
{
	struct watch *watch = context;
	const char *uri = json_text_at(watch->request, "uri");
	const size_t known = watch->seals.asked_count;

	if (str_has_prefix(uri, "/sealed/") &&
		strcmp(json_text_at(watch->request, "method"), "GET") == 0 &&
		take_secret_request(watch, watch->request, line, is_live))
		seal_take_request(&watch->seals, line, is_live);
	if (watch->seals.asked_count > known && str_has_suffix(uri, ".json"))
		(void)json_array_append(watch->seal_lines, watch->request);
}

static void enroll_on_request(void *context, const char *line UNUSED, bool is_live)
{
	struct watch *watch = context;

	if (is_live && watch->keeps_folder)
		enrollment_take_request(&watch->enrollment, watch->request);
}

static void parse_line(void *context, const char *line, bool is_live UNUSED)
{
	struct watch *watch = context;

	json_done(&watch->request);
	watch->request = json_loads(line, 0, NULL);
	watch->has_news |= !json_object_get(watch->request, "dhcp");
}

static void track_machine(void *context, const char *line UNUSED, bool is_live)
{
	struct watch *watch = context;
	const json_t *request = watch->request;
	const char *uri = json_text_at(request, "uri");
	struct rack_machine *machine;

	if (json_object_get(request, "code") || json_object_get(request, "adopt"))
		return;
	machine = rack_take(&watch->rack, request);
	if (machine && machine->name[0])
		clocks_take(watch->clock_warnings, &watch->rack, machine, request);
	revisions_take(&watch->revisions, watch->site, request, machine);
	erasure_take_request(&watch->erasure, watch->site, request, machine, is_live);
	bmc_take_request(&watch->bmcs, request, machine, is_live);
	if (is_live && watch->keeps_folder)
		arch_learner_take(
			&watch->publisher->learner, watch->site, request, machine);
	if (is_live && machine && machine->name[0] && machine->has_new_warning)
		screen_say_once(watch->site->screen, "warning: %s: %s", machine->name,
			machine->warning);
	if (machine)
		machine->has_new_warning = false;
	if (is_live && machine && machine->name[0] &&
		strcmp(machine->name, watch->site->first.name) == 0 &&
		str_has_prefix(uri, "/roles/"))
		note_address(watch, request, false);
}

/* A machine that waits learns of its release only when it asks again. */
static void note_releases(struct watch *watch)
{
	for (size_t i = 0; i < watch->rack.named_count; i++) {
		struct rack_machine *machine = &watch->rack.machines[i];

		if (machine->lacks_code)
			machine->lacks_code = !fs_exists(watch->folders.out_fd,
						      PATH("%s.json", machine->name)) &&
					      !fs_exists(watch->folders.out_fd,
						      PATH("%s.pem", machine->name));
	}
}

static struct rack_scene scene_of(const struct site *site)
{
	const bool is_awaited = site->first.is_learned && !*site->first.address;

	return (struct rack_scene){str_base_name(site->folder), site->document.version,
		is_awaited ? site->first.name : NULL, (int64_t)time(NULL)};
}

static bool is_usable(const struct rack *rack)
{
	for (size_t i = 0; i < rack->named_count; i++)
		if (strcmp(rack->machines[i].node, "Ready") == 0)
			return true;
	return false;
}

static struct str_path next_command(const struct site *site)
{
	const char *quote = strpbrk(site->folder, " \"$&;()<>|*?`\\") ? "'" : "";

	return str_path(fs_exists(site->fd, RECORD_SITE_KUBECTL)
				? "sudo %s%s/" RECORD_SITE_KUBECTL "%s get nodes"
				: "sudo kubectl --kubeconfig %s%s/" RECORD_SITE_ADMIN
				  "%s get nodes",
		quote, site->folder, quote);
}

static void write_page(struct watch *watch)
{
	const struct site *site = watch->site;
	const struct rack_scene scene = scene_of(site);
	json_t *view CLEANUP(json_done) = publisher_view(watch->publisher);
	struct buf blocked CLEANUP(buf_done) = BUF_INIT;
	struct err err = ERR_INIT;

	if (json_object_update_new(
		    view, rack_view_cached(&watch->rack, &scene, &watch->rows)) < 0)
		json_done(&view); /* page_write_view() reports that */
	if (*watch->answer)
		(void)json_object_set_new(view, "answer",
			json_pack("{s:s, s:o}", "request", watch->code_id, "text",
				json_text(watch->answer)));
	(void)json_object_set_new(view, "adoption", adopt_view(site, &watch->rack));
	(void)json_object_set(
		json_object_get(view, "adoption"), "answer", watch->adopted);
	(void)json_object_set_new(
		view, "rollouts", rollouts_view(&watch->revisions, site));
	if (site->document.shared.update.on_change)
		(void)json_object_set_new(view, "onChange", json_true());
	for (size_t i = 0; i < watch->addons.problems.count; i++)
		IGNORE_RESULT(json_push(
			view, "addons", json_text(watch->addons.problems.items[i])));
	if (watch->addons.site_warning.len || other_cluster_blocks(site, &blocked))
		(void)json_object_set_new(view, "siteWarning",
			json_text(buf_text(
				blocked.len ? &blocked : &watch->addons.site_warning)));
	if (site->unserved & SITE_REASON_START) /* the roles may have another one */
		(void)json_object_del(view, "version");
	if (is_usable(&watch->rack))
		(void)json_object_set_new(
			view, "next", json_text(next_command(site).text));
	if (page_write_view(site, view, &watch->page, &err) < 0)
		screen_say_once(site->screen,
			"error: %s. The page stands still, and on a full disk no machine is heard or gets its credential",
			err.text);
}

static void update_page(struct watch *watch)
{
	const struct site *site = watch->site;

	watch->page_ms = site->env->now_ms() + PAGE_MS;
	if (watch->servers)
		page_use_memory(site, &watch->page);
	if (watch->is_page_outdated ||
		!page_write_time(site, &watch->page, (int64_t)time(NULL)))
		write_page(watch);
	watch->is_page_outdated = false;
}

/* A unit that has only shown the machines serves them when systemd has started it again. */
static int check_served(const struct site *site, struct err *err)
{
	int fd CLEANUP(fd_close) = fs_open_file(site->fd, RECORD_SITE_LOCK, 0, NULL);
	struct flock lock = {.l_type = F_WRLCK};

	if (fd >= 0 && fcntl(fd, F_OFD_GETLK, &lock) == 0 && lock.l_type != F_UNLCK)
		return 0;
	return err_set(err, E_CHILD,
		"the process that served '%s' has ended: run this again", site->path);
}

static void save_checkpoint(struct watch *watch)
{
	json_t *pending CLEANUP(json_done) = json_pack("{s:O*, s:O*, s:o*, s:O*}",
		"asked", watch->revisions.asked, "offered", watch->erasure.offered,
		"unarmed", bmc_list_unarmed(&watch->bmcs), "seals", watch->seal_lines);

	/* A rotation is how an operator discards forged keys (seal_follow.c). */
	if (watch->position.rotations != watch->checkpoint.rotations)
		(void)json_array_clear(watch->seal_lines);
	revisions_save(&watch->revisions, watch->site);
	checkpoint_save(watch->site, &watch->rack, watch->position.offset, pending);
	watch->checkpoint = watch->position;
}

static void replay_seal_lines(struct watch *watch, const json_t *requests)
{
	for (size_t i = 0; i < json_array_size(requests); i++) {
		char *line CLEANUP(str_free) =
			json_dumps(json_array_get(requests, i), JSON_COMPACT);

		if (!line)
			return;
		parse_line(watch, line, false);
		seal_on_request(watch, line, false);
	}
}

static int load_checkpoint(struct watch *watch, struct err *err)
{
	json_t *pending CLEANUP(json_done) =
		checkpoint_load(watch->site, &watch->rack, &watch->position);

	watch->checkpoint = watch->position;
	(void)revisions_reload(&watch->revisions, watch->site);
	(void)json_object_update(
		watch->revisions.asked, json_object_get(pending, "asked"));
	watch->erasure.offered = json_incref(json_object_get(pending, "offered"));
	bmc_restore_unarmed(&watch->bmcs, json_object_get(pending, "unarmed"));
	TRY(OOM_IF(rack_set_document(&watch->rack, &watch->site->document) < 0, err));
	if (watch->position.offset)
		replay_seal_lines(watch, json_object_get(pending, "seals"));
	return 0;
}

static int check_signals(void *context, struct err *err UNUSED)
{
	return sigtimedwait(&((struct watch *)context)->ending, NULL,
		       &(struct timespec){0, 0}) > 0;
}

/* The message waits until the log is open, so that no request that follows it is taken for an old one. */
static void announce(void *context)
{
	const struct watch *watch = context;
	const struct site *site = watch->site;

	if (site->unserved & SITE_REASON_START) {
		page_announce(site,
			"the roles follow when their files are ready; see the progress at");
		return;
	}
	page_announce(site, PAGE_LEAD);
	if (watch->keeps_folder)
		screen_say(site->screen, "%s: %s. Press Ctrl-C to stop",
			watch->servers ? "serving" : "watching what your servers serve",
			site->document.serve.netboot ? "switch the machines on"
						     : "launch the VMs");
}

static void note_reasons(struct watch *watch)
{
	struct site *site = watch->site;
	struct err err = ERR_INIT;

	if (!site->has_cluster && site->document.version && watch->nodes.has_answered)
		site->reasons |= SITE_REASON_CLUSTER;
	certificates_renew(&watch->certificates, site, &watch->rack);
	if (*watch->address &&
		site_learn_address(site, watch->address, watch->is_proven, &err) < 0)
		screen_say_once(site->screen, "error: %s", err.text);
	*watch->address = '\0';
	watch->is_proven = false;
}

static int update_folder(void *context, struct err *err)
{
	struct watch *watch = context;
	struct site *site = watch->site;
	const unsigned int unserved = site->unserved;

	if (watch->keeps_folder)
		note_reasons(watch);
	TRY(publisher_turn(watch->publisher, err));
	watch->has_news |= watch->publisher->has_news;
	watch->publisher->has_news = false;
	watch->must_announce |= (unserved & ~site->unserved & SITE_REASON_START) != 0;
	if (watch->generation == site->generation)
		return 0;
	watch->generation = site->generation;
	return OOM_IF(rack_set_document(&watch->rack, &site->document) < 0, err);
}

/* After tend_servers(), which may have restarted them. */
static int announce_roles(void *context, struct err *err UNUSED)
{
	struct watch *watch = context;

	if (watch->must_announce)
		announce(watch);
	watch->must_announce = false;
	return 0;
}

static bool is_publishing(void *context)
{
	return publisher_is_busy(((const struct watch *)context)->publisher);
}

static int tend_servers(void *context, struct err *err)
{
	struct watch *watch = context;
	struct site *site = watch->site;
	const bool must_restart = site->must_restart;

	site->must_restart = false;
	if (watch->servers)
		return must_restart ? servers_start(watch->servers, site, err)
				    : servers_tend(watch->servers, site, err);
	if (!watch->keeps_folder)
		return check_served(site, err);
	if (must_restart)
		screen_say(site->screen,
			"the configuration of the servers has changed: reload yours");
	return 0;
}

static int follow_file(void *context, struct err *err UNUSED)
{
	struct watch *watch = context;

	if (!watch->keeps_folder)
		return 0;
	addons_turn(&watch->addons, watch->site);
	node_changer_turn(&watch->node_changer, watch->site, &watch->rack);
	watch->has_news |= watch->addons.has_news;
	watch->addons.has_news = false;
	revisions_save(&watch->revisions, watch->site);
	if (checkpoint_is_due(&watch->position, &watch->checkpoint))
		save_checkpoint(watch);
	return 0;
}

static int tend_bmcs(void *context, struct err *err UNUSED)
{
	bmc_tend(&((struct watch *)context)->bmcs);
	return 0;
}

static void redraw(struct watch *watch, const struct rack_scene *scene)
{
	struct site *site = watch->site;

	for (size_t i = 0; i < watch->rack.named_count; i++) {
		struct rack_machine *machine = &watch->rack.machines[i];

		machine->is_behind =
			revisions_is_behind(&watch->revisions, site, machine->name);
		machine->follows = site->document.shared.update.on_change;
	}
	adopt_announce(site, &watch->rack);
	if (is_usable(&watch->rack))
		screen_say_once(site->screen,
			"The cluster is up. In another terminal, type: %s",
			next_command(site).text);
	machine_list_show(site, &watch->rack, scene);
	watch->redraw_ms =
		site->env->now_ms() + REDRAW_MS_PER_MACHINE * watch->rack.count;
	watch->has_news = false;
	watch->is_page_outdated = true;
}

static void look_for_changes(struct watch *watch, uint64_t now_ms)
{
	const struct rack_scene scene = scene_of(watch->site);
	const uint64_t before = watch->fingerprint;

	watch->look_ms = now_ms + LOOK_US_PER_MACHINE * watch->rack.count / 1000;
	if (watch->look_ms > now_ms + PAGE_MS)
		watch->page_ms = now_ms;
	watch->has_news |= revisions_reload(&watch->revisions, watch->site);
	note_releases(watch);
	watch->fingerprint = rack_fingerprint(&watch->rack, &scene);
	if (watch->has_news || watch->fingerprint != before ||
		now_ms >= watch->redraw_ms || screen_is_erased(watch->site->screen))
		redraw(watch, &scene);
}

static int refresh_views(void *context, struct err *err UNUSED)
{
	struct watch *watch = context;
	struct site *site = watch->site;

	nodes_turn(&watch->nodes, site, &watch->rack);
	enrollment_tend(&watch->enrollment);
	certificates_turn(&watch->certificates, site, &watch->rack);
	if (site->env->now_ms() >= watch->look_ms)
		look_for_changes(watch, site->env->now_ms());
	if (watch->keeps_folder && site->env->now_ms() >= watch->page_ms)
		update_page(watch);
	return 0;
}

static const struct loop_part parts[] = {
	{.started = announce},
	{.line = parse_line, .tick = check_signals},
	{.line = track_machine},
	{.line = seal_on_request},
	{.typed = take_typed},
	{.line = enroll_on_request},
	{.line = take_page_code, .caught_up = answer_page},
	{.line = take_page_adoption},
	{.tick = update_folder, .is_busy = is_publishing},
	{.tick = tend_bmcs},
	{.tick = tend_servers},
	{.tick = announce_roles},
	{.tick = follow_file},
	{.tick = refresh_views},
};

int watch_run(struct publisher *publisher, struct servers *servers, struct err *err)
{
	struct site *site = publisher->site;
	const bool keeps_folder = site->jobs != NULL;
	struct watch watch CLEANUP(watch_done) = {.site = site,
		.servers = servers,
		.keeps_folder = keeps_folder,
		.publisher = publisher,
		.addons.compare_site = lineage_compare,
		.commands = {site, &watch.rack, &watch.seals, .erasure = &watch.erasure},
		.folders = {site->env->sys, site->fd,
			fs_open(site->fd, RECORD_SITE_SEALED, O_DIRECTORY), needs_proof,
			site},
		.bmcs = {site, &watch.rack, &watch.folders, .is_active = keeps_folder},
		.generation = site->generation,
		.seal_lines = json_array(),
		.clock_warnings = json_object(),
		.enrollment = {.site = site, .nodes = &watch.nodes, .rack = &watch.rack},
		.certificates.is_passive = !keeps_folder,
		.seals = {&watch.folders, say, note_released, .context = &watch}};
	char log[PATH_MAX + 32];

	if (watch.folders.out_fd < 0)
		return err_errno(err, -watch.folders.out_fd,
			"open '%s/" RECORD_SITE_SEALED "'", site->folder);
	TRY(load_checkpoint(&watch, err));
	(void)sigemptyset(&watch.ending);
	(void)sigaddset(&watch.ending, SIGINT);
	(void)sigaddset(&watch.ending, SIGTERM);
	(void)sigprocmask(SIG_BLOCK, &watch.ending, NULL);
	(void)signal(SIGTTIN, SIG_IGN); /* in the background nobody types */
	(void)snprintf(log, sizeof(log), "%s/" RECORD_SITE_LOG, site->folder);
	TRY(loop_run(log, &watch.position, parts, ARRAY_LEN(parts), &watch, err));
	/* The log may be rotated before the next start. */
	if (keeps_folder && watch.position.offset != watch.checkpoint.offset &&
		fs_exists(site->fd, RECORD_SITE_CHECKPOINT))
		save_checkpoint(&watch);
	return 0;
}
