/* SPDX-License-Identifier: MIT */
/* The rounds in which `promenade serve` brings the cluster's objects in line with the file. */
#include "site/addons/parts.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/fs.h"
#include "base/proc.h"
#include "crypto/secret.h"
#include "formats/json.h"
#include "kube/api/api.h"
#include "kube/api/client.h"
#include "kube/config/registry.h"
#include "record/record.h"
#include "site/addons/addons.h"
#include "site/cluster_api.h"
#include "site/screen.h"

#define PAUSE_MS 30000U
#define RETRY_MS 10000U
/* A round costs more in a large site, so PAUSE_MS is multiplied. A changed file starts a round at once. */
#define MACHINES_PER_PAUSE 1000U

/* The child's exit status, if not 0. */
enum { ROUND_UNREACHABLE = 2, ROUND_UNFINISHED };

struct task {
	const struct site *site;
	const struct addons_follower *follower;
};

static void round_done(struct addon_round *round)
{
	secret_done(&round->salt);
	json_done(&round->items);
	json_done(&round->record);
	json_done(&round->in_use);
	json_done(&round->saved);
	json_done(&round->generated);
}

int addon_save_record(struct addon_round *round, struct err *err)
{
	char *text CLEANUP(str_free) =
		json_dumps(round->record, JSON_COMPACT | JSON_SORT_KEYS);
	json_t *map CLEANUP(json_done) = json_pack("{s:s, s:s, s:{s:s, s:s}, s:{s:s}}",
		"apiVersion", "v1", "kind", "ConfigMap", "metadata", "name",
		INVENTORY_NAME, "namespace", "kube-system", "data", "objects", text);

	if (!map || !text)
		return ERR_OOM(err);
	if (json_equal(round->record, round->saved))
		return 0;
	TRY(api_apply(round->api, map, err));
	json_done(&round->saved);
	round->saved = json_deep_copy(round->record);
	return 0;
}

/* Returns 1 if some items have to wait. */
static int gather(struct addon_round *round, const struct site *site, struct err *err)
{
	json_t *objects CLEANUP(json_done) = json_array(), *item;
	const bool follows = addons_follow(site);
	const int rc = built_in_check(round->api, site, follows, err);
	const char *key;

	if (rc < 0 && rc != -E_CONFLICT)
		return rc;
	if (rc < 0)
		addon_tell(round, "!%s%s", err->text,
			follows ? "; until they agree, the built-in add-ons stay as they are and nothing is pruned"
				: "");
	TRY(registry_add_objects(
		objects, json_object_get(site->addons, "passwords"), err));
	for (size_t i = 0; i < json_array_size(objects); i++)
		TRY(OOM_IF(
			!addon_add_item(round->items, json_array_get(objects, i)), err));
	if (follows && rc == 0)
		TRY(built_in_add_items(round->api, site, round->items, err));
	json_object_foreach(json_object_get(site->addons, "items"), key, item)
	{
		if (rc == 0 || !json_is_true(json_object_get(item, "builtIn")))
			TRY(OOM_IF(json_object_set(round->items, key, item) < 0, err));
	}
	return rc < 0 || !follows;
}

/* The result of lineage_compare(). Its warning becomes a line that begins with '='. */
static int compare_site(const struct addon_round *round, const struct site *site,
	const struct lineage_query *query, struct err *err)
{
	struct buf warning CLEANUP(buf_done) = BUF_INIT,
			   line CLEANUP(buf_done) = BUF_INIT;
	const int rc = round->follower->compare_site(site, query, &warning, err);

	if (warning.len && buf_add_shown(&line, warning.bytes) == 0)
		(void)dprintf(round->output, "=%s\n", line.bytes);
	return rc;
}

/* Returns 1 if the site is older than its cluster. A round that lacks some items cannot show that the site is up to date. */
static int check_site(const struct addon_round *round, const struct site *site,
	bool waits, struct err *err)
{
	struct strlist at_risk CLEANUP(strlist_done) = STRLIST_INIT;
	const bool is_partial = round->is_incomplete || (waits && addons_follow(site));

	TRY(addon_list_at_risk(round, !is_partial && !waits, &at_risk, err));
	return compare_site(round, site,
		&(struct lineage_query){.api = round->api,
			.at_risk = is_partial && !at_risk.count ? NULL : &at_risk},
		err);
}

static int run_round(struct addon_round *round, const struct site *site,
	const json_t *before, struct err *err)
{
	const char *incomplete = json_text_at(site->addons, "incomplete");
	const int waits = gather(round, site, err);

	if (waits < 0)
		return waits;
	round->record =
		before ? json_loads(json_find_text(before, "data.objects"), 0, NULL)
		       : json_object();
	if (!json_is_object(round->record))
		return err_set(err, E_FORMAT,
			"the ConfigMap kube-system/" INVENTORY_NAME
			" is damaged: set its 'objects' to {}");
	TRY(record_read(site->fd, RECORD_SITE_PKI "/etcd/ca.key", &round->salt, err));
	round->saved = json_deep_copy(round->record);
	round->is_incomplete = *incomplete;
	round->addons = site->addons;
	round->map = before;
	TRY(check_site(round, site, waits, err));
	addon_apply_all(round);
	TRY(OOM_IF(hooks_mark(round) < 0, err));
	if (!waits && built_in_label_nodes(round->api, site, err) < 0) {
		addon_tell(round, "!label the Nodes for kube-proxy: %s", err->text);
		round->has_failed = true;
	}
	if (*incomplete)
		addon_tell(round,
			"!nothing is pruned, and built-in add-ons and earlier manifests are not updated, because %s",
			incomplete);
	else if (!waits)
		addon_prune_all(round);
	return addon_save_record(round, err);
}

static int run_child(void *context)
{
	const struct task *task = context;
	struct addon_round round CLEANUP(round_done) = {.follower = task->follower,
		.output = task->follower->child.output,
		.items = json_object(),
		.in_use = json_object(),
		.generated = json_object()};
	struct client client CLEANUP(client_done) = {.api = NULL};
	json_t *before CLEANUP(json_done) = NULL;
	struct err err = ERR_INIT;
	int rc;

	if (nodes_connect(task->site, &client, &err) < 0 ||
		(api_get(client.api, INVENTORY, &before, &err) < 0 &&
			err.code != -E_NOT_FOUND)) {
		(void)compare_site(&round, task->site,
			&(struct lineage_query){.failure = err.code}, &err);
		return ROUND_UNREACHABLE;
	}
	round.api = client.api;
	rc = run_round(&round, task->site, before, &err);
	if (rc < 0)
		addon_tell(&round, "!%s", err.text);
	return rc != 0 || round.has_failed ? ROUND_UNFINISHED : 0;
}

/* The warning is repeated after each change of the file, because that change is not applied. */
static void show_site_warning(
	struct addons_follower *follower, const struct site *site, const char *output)
{
	struct buf before CLEANUP(buf_done) = buf_move(&follower->site_warning);
	bool is_new;

	for (const char *line = output; *line; line = str_next_line(line))
		if (*line == '=')
			buf_add(&follower->site_warning, line + 1,
				strcspn(line + 1, "\n"));
	is_new = strcmp(buf_text(&before), buf_text(&follower->site_warning)) != 0;
	if (follower->site_warning.len && (is_new || !follower->has_warned))
		screen_say(site->screen, "warning: %s", follower->site_warning.bytes);
	follower->has_warned = true;
	follower->has_news |= is_new;
}

/* A problem is shown when it appears, and stays on the page until it is gone. */
static void show_output(
	struct addons_follower *follower, const struct site *site, int status)
{
	struct strlist before CLEANUP(strlist_done) = follower->problems;
	struct buf text CLEANUP(buf_done) = BUF_INIT;

	follower->problems = (struct strlist)STRLIST_INIT;
	if (proc_child_read(&follower->child, &text) < 0 ||
		(status && status != ROUND_UNFINISHED && status != ROUND_UNREACHABLE))
		buf_add_str(&text, "!the process that applies them has failed\n");
	show_site_warning(follower, site, buf_text(&text));
	if (status == ROUND_UNREACHABLE && follower->is_pending && addons_follow(site))
		buf_add_str(&text, "!changes are applied when the API server answers\n");
	follower->is_pending &= status == ROUND_UNREACHABLE;
	for (char *rest = text.bytes, *line; (line = strsep(&rest, "\n"));) {
		if (*line == '!')
			strlist_add(&follower->problems, line + 1);
		if (!*line || *line == '=' || strlist_has(&before, line + 1))
			continue;
		screen_say(site->screen, "%sadd-ons: %s", *line == '!' ? "warning: " : "",
			line + 1);
		follower->has_news = true;
	}
	follower->has_news |= follower->problems.count != before.count;
}

void addons_turn(struct addons_follower *follower, const struct site *site)
{
	if (follower->child.pid) {
		int status;

		if (!proc_child_has_ended(&follower->child))
			return;
		status = follower->child.status;
		show_output(follower, site, status);
		proc_child_done(&follower->child);
		follower->next_ms =
			site->env->now_ms() +
			(status ? RETRY_MS
				: PAUSE_MS * (1 + site->document.machine_count /
							     MACHINES_PER_PAUSE));
	}
	/* The passwords are set when roles are served. */
	if (!site->has_cluster || !json_object_get(site->addons, "passwords") ||
		(follower->version == site->addons &&
			site->env->now_ms() < follower->next_ms))
		return;
	follower->is_pending |= follower->version && follower->version != site->addons;
	follower->has_warned &= follower->version == site->addons;
	json_done(&follower->version);
	follower->version = json_incref(site->addons);
	IGNORE_RESULT(proc_child_start(site->env->sys, &follower->child, run_child,
		&(struct task){site, follower})); /* the next turn tries again */
}

void addons_follower_done(struct addons_follower *follower)
{
	strlist_done(&follower->problems);
	buf_done(&follower->site_warning);
	json_done(&follower->version);
	proc_child_done(&follower->child);
}
