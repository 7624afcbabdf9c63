/* SPDX-License-Identifier: MIT */
#include "site/rack/nodes.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "base/fs.h"
#include "base/proc.h"
#include "formats/json.h"
#include "kube/api/api.h"
#include "record/record.h"
#include "site/cluster_api.h"
#include "site/other_cluster.h"
#include "site/render/cluster_record.h"

/* Between two questions: so long, and longer for each machine, whose Node is some 10 KB. */
#define PAUSE_MS 5000U
#define PAUSE_EACH_MS 100U
#define FAILURES_MAX 3U
/* With more machines the lists are too rare, and a watch fills the time between them. */
#define UNWATCHED_MAX 10U
#define VERSION_MARK "@" /* in place of a name, before the resourceVersion of a list */

/* The child's exit status, if not 0. */
enum { ASK_SILENT = 1, ASK_REFUSED = 3 };

struct question {
	const struct site *site;
	int *answer;
	bool wants_version;
	const char *version;
};

/* Seconds since the epoch of "2026-01-02T03:04:05Z"; 0 of anything else. */
static long long read_time(const char *text)
{
	struct tm parts = {.tm_isdst = 0};

	return strptime(text, "%Y-%m-%dT%H:%M:%SZ", &parts) ? timegm(&parts) : 0;
}

void nodes_print(int fd, const json_t *node)
{
	const json_t *conditions =
		json_object_get(json_object_get(node, "status"), "conditions");
	const char *name = json_text_at(json_object_get(node, "metadata"), "name");

	if (!api_json_find(
		    conditions, "type", "Ready")) /* its name is taken all the same */
		(void)dprintf(fd, "%s\n", name);
	for (size_t i = 0; i < json_array_size(conditions); i++) {
		const json_t *condition = json_array_get(conditions, i);

		if (strcmp(json_text_at(condition, "type"), "Ready") != 0)
			continue;
		(void)dprintf(fd, "%s %lld %lld ", name,
			read_time(json_text_at(condition, "lastTransitionTime")),
			read_time(json_text_at(condition, "lastHeartbeatTime")));
		if (strcmp(json_text_at(condition, "status"), "True") == 0)
			(void)dprintf(fd, "Ready\n");
		else /* A node writes its own reason. */
			(void)dprintf(fd, "NotReady (%.*s)\n",
				(int)strcspn(json_text_at(condition, "reason"), "\n"),
				json_text_at(condition, "reason"));
	}
}

static int print_to(void *fd, const json_t *node, struct err *err)
{
	(void)err;
	nodes_print(*(const int *)fd, node);
	return 0;
}

/* Writes a line for each node. Returns 1 when that fails. */
static int list_nodes(struct question *question)
{
	struct client client CLEANUP(client_done) = {.api = NULL};
	json_t *first CLEANUP(json_done) = NULL;
	struct err err = ERR_INIT;

	if (nodes_connect(question->site, &client, &err) < 0)
		return 1;
	if (question->wants_version &&
		api_get(client.api, "/api/v1/nodes?limit=1", &first, &err) == 0)
		(void)dprintf(*question->answer, VERSION_MARK " %s\n",
			json_find_text(first, "metadata.resourceVersion"));
	if (api_each(client.api, "/api/v1/nodes", print_to, question->answer, &err) < 0)
		return 1;
	/* The next list tries again. */
	IGNORE_RESULT(version_record(question->site, client.api, &err));
	return 0;
}

static void print_event(void *fd, json_t *event)
{
	json_t *node = json_object_get(event, "object");

	if (strcmp(json_text_at(event, "type"), "DELETED") == 0)
		(void)json_object_del(node, "status");
	nodes_print(*(const int *)fd, node);
}

/* The child between two lists. It runs until it fails or is killed. */
static int watch_nodes(void *context)
{
	struct question *question = context;
	struct api_watch watch = {.path = "/api/v1/nodes",
		.seconds = 20,
		.visit = print_event,
		.context = question->answer};
	struct client client CLEANUP(client_done) = {.api = NULL};
	struct err err = ERR_INIT;

	(void)str_copy(watch.version, sizeof(watch.version), question->version);
	if (nodes_connect(question->site, &client, &err) == 0)
		while (api_watch(client.api, &watch, &err) == 0)
			(void)usleep(100000);
	return ASK_SILENT;
}

/* The child. */
static int ask(void *context)
{
	struct question *question = context;
	const struct site *site = question->site;

	if (list_nodes(question) == 0)
		return 0;
	return !cluster_record_exists(site->fd) &&
			       other_cluster_probe(site, &(struct err)ERR_INIT) > 0
		       ? ASK_REFUSED
		       : ASK_SILENT;
}

/* line is what follows the name, or NULL if the Node has no state. */
static void take_state(struct rack_machine *machine, char *line)
{
	const char *since = strsep(&line, " ");
	const char *heartbeat = strsep(&line, " ");

	if (!machine)
		return;
	machine->node_heartbeat = line ? strtoll(heartbeat, NULL, 10) : 0;
	if (line)
		machine->node_since = strtoll(since, NULL, 10);
	(void)str_show(machine->node, sizeof(machine->node), line ? line : "");
}

/* What an API server said before it fell silent is soon no longer true. */
void nodes_take_answer(struct nodes *nodes, bool is_good, struct rack *rack)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;

	is_good = is_good && proc_child_read(&nodes->child, &text) == 0;
	nodes->failures = is_good ? 0 : nodes->failures + 1;
	if (is_good) {
		strlist_done(&nodes->names);
		nodes->listed = nodes->asked;
	}
	for (size_t i = 0; i < rack->named_count; i++) {
		char *node = rack->machines[i].node;

		rack->machines[i].node_heartbeat = 0;
		if (is_good)
			*node = '\0';
		else if (*node && nodes->failures >= FAILURES_MAX)
			(void)str_copy(node, sizeof(rack->machines[i].node),
				"unknown: the cluster's API does not answer");
	}
	for (char *rest = text.bytes, *line; (line = strsep(&rest, "\n"));) {
		const char *name = strsep(&line, " ");

		if (line && strcmp(name, VERSION_MARK) == 0)
			(void)str_copy(nodes->version, sizeof(nodes->version), line);
		else if (*name)
			strlist_add(&nodes->names, name);
		take_state(rack_find(rack, name), line);
	}
}

static void take_changes(struct nodes *nodes, struct rack *rack)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;

	IGNORE_RESULT(proc_child_read(&nodes->child, &text)); /* the next list has them */
	for (char *rest = text.bytes, *line; (line = strsep(&rest, "\n"));) {
		struct rack_machine *machine = rack_find(rack, strsep(&line, " "));

		take_state(machine, line);
	}
}

static void reap_child(struct nodes *nodes, uint64_t now_ms, struct rack *rack)
{
	uint64_t pause_ms = PAUSE_EACH_MS * rack->named_count;
	const int status = nodes->child.status;

	if (!nodes->is_watching) {
		nodes->has_answered = status == 0 || status == ASK_REFUSED;
		nodes_take_answer(nodes, status == 0, rack);
	}
	if (status) /* nothing reports changes now */
		pause_ms /= 20;
	proc_child_done(&nodes->child);
	nodes->next_ms = now_ms + PAUSE_MS + pause_ms;
}

void nodes_turn(struct nodes *nodes, const struct site *site, struct rack *rack)
{
	struct question question = {site, &nodes->child.output,
		rack->named_count > UNWATCHED_MAX, nodes->version};
	const uint64_t now_ms = site->env->now_ms();

	if (nodes->child.pid && nodes->is_watching) {
		take_changes(nodes, rack);
		if (now_ms >= nodes->next_ms)
			proc_child_done(&nodes->child);
	}
	if (proc_child_has_ended(&nodes->child))
		reap_child(nodes, now_ms, rack);
	if (nodes->child.pid || (now_ms < nodes->next_ms && !*nodes->version) ||
		!*site->first.name || !fs_exists(site->fd, RECORD_SITE_ADMIN))
		return;
	nodes->is_watching = *nodes->version;
	nodes->asked = (int64_t)time(NULL);
	IGNORE_RESULT(proc_child_start(site->env->sys, &nodes->child,
		nodes->is_watching ? watch_nodes : ask,
		&question)); /* the next turn tries again */
	*nodes->version = '\0';
}

void nodes_done(struct nodes *nodes)
{
	strlist_done(&nodes->names);
	proc_child_done(&nodes->child);
}
