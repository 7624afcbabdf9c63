/* SPDX-License-Identifier: MIT */
/*
 * The clock of the installed OS. The agent sets it once, and a node needs it right for as long
 * as it runs: etcd and certificates fail when clocks differ. So the OS must start its own time
 * client, which also gets the role's servers. What a person configured stays: servers are added
 * to those, or to the clock of the hypervisor.
 */
#include "steps/time.h"

#include <stdio.h>
#include <string.h>

#include "host/probe/probe.h"
#include "steps/edit/unit_file.h"
#include "steps/ops.h"

#define MARK "# A time server of this machine's role, written by promenade:"

/* In the order of systemd's ntp-units.d, where several are installed
 * (systemd-timedated(8)). */
static const struct client {
	const char *unit;
	const char *configs[2];
	/* A server in its configuration is between these. NULL: none is added. */
	const char *before, *after;
	const char *head; /* of the file, where that is ours; else NULL */
} clients[] = {
	{"chronyd.service", {"/etc/chrony.conf", "/etc/chrony/chrony.conf"}, "server ",
		" iburst", NULL},
	{"chrony.service", {"/etc/chrony/chrony.conf", "/etc/chrony.conf"}, "server ",
		" iburst", NULL},
	{"ntpsec.service", {"/etc/ntpsec/ntp.conf", NULL}, "server ", " iburst", NULL},
	{"ntpd.service", {"/etc/ntp.conf", NULL}, "server ", " iburst", NULL},
	{"ntp.service", {"/etc/ntp.conf", NULL}, "server ", " iburst", NULL},
	{"openntpd.service", {"/etc/openntpd/ntpd.conf", "/etc/ntpd.conf"}, "server ", "",
		NULL},
	/* Its servers are tables of TOML, of more than one line each. */
	{"ntpd-rs.service", {"/etc/ntpd-rs/ntp.toml", NULL}, NULL, NULL, NULL},
	/* linuxptp: the clock comes from a network card. */
	{"timemaster.service", {NULL, NULL}, NULL, NULL, NULL},
	{"phc2sys.service", {NULL, NULL}, NULL, NULL, NULL},
	{"systemd-timesyncd.service",
		{"/etc/systemd/timesyncd.conf.d/promenade.conf", NULL}, "NTP=", "",
		"[Time]\n"},
};

/* Where the role's servers are written. */
struct place {
	char path[256];
	bool own; /* a file for them alone */
};

/* The client that the OS starts, else the first that is installed and not masked. */
static const struct client *find_client(const struct env *env)
{
	char path[UNIT_PATH_MAX];

	for (size_t i = 0; i < ARRAY_LEN(clients); i++)
		if (probe_unit_enabled(env->target_fd, clients[i].unit) &&
			unit_find(env, clients[i].unit, path))
			return &clients[i];
	for (size_t i = 0; i < ARRAY_LEN(clients); i++)
		if (clients[i].before &&
			!probe_unit_masked(env->target_fd, clients[i].unit) &&
			unit_find(env, clients[i].unit, path))
			return &clients[i];
	return NULL;
}

/* A file that chrony reads beside its configuration, if that names a folder below /etc
 * (chrony.conf(5)). */
static bool find_own_file(const char *text, struct place *ret)
{
	for (char word[200]; *text; text = str_next_line(text)) {
		const char *name = "/promenade.conf";

		if (sscanf(text, "sourcedir %199s", word) == 1)
			name = "/promenade.sources";
		else if (sscanf(text, "include %199s", word) == 1 &&
			 str_has_suffix(word, "/*.conf"))
			word[strlen(word) - strlen("/*.conf")] = '\0';
		else if (sscanf(text, "confdir %199s", word) != 1)
			continue;
		if (!str_has_prefix(word, "/etc/"))
			continue;
		(void)snprintf(ret->path, sizeof(ret->path), "%s%s", word, name);
		ret->own = true;
		return true;
	}
	return false;
}

/* Leaves path empty when the client has no configuration that can be read. */
static void find_place(const struct env *env, const struct client *client,
	struct place *ret, struct buf *text)
{
	for (size_t i = 0; i < ARRAY_LEN(client->configs) && !ret->path[0]; i++) {
		const char *path = client->configs[i];

		ret->own = client->head != NULL;
		if (!path || (!ret->own && env_read(env, path, text, NULL) < 0))
			continue;
		(void)str_copy(ret->path, sizeof(ret->path), path);
		if (str_has_prefix(client->unit, "chrony"))
			(void)find_own_file(buf_text(text), ret);
	}
}

/* Replaces our lines in a file of others. Each is behind MARK. */
static void replace_lines(const char *text, const struct client *client,
	const struct strlist *servers, struct buf *ret)
{
	while (*text) {
		size_t len = strcspn(text, "\n");

		len += text[len] == '\n';
		if (str_has_prefix(text, MARK))
			len += strcspn(text + len, "\n") + 1;
		else
			buf_add(ret, text, len);
		text += strnlen(text, len);
	}
	if (servers->count && ret->len && ret->bytes[ret->len - 1] != '\n')
		buf_add_str(ret, "\n");
	for (size_t i = 0; i < servers->count; i++) {
		buf_add_str(ret, MARK "\n");
		buf_printf(ret, "%s%s%s\n", client->before, servers->items[i],
			client->after);
	}
}

static void add_servers(const struct env *env, const struct client *client,
	const struct strlist *servers, struct edits *edits)
{
	struct buf before CLEANUP(buf_done) = BUF_INIT,
			  after CLEANUP(buf_done) = BUF_INIT;
	struct strlist changes CLEANUP(strlist_done) = STRLIST_INIT;
	struct place place = {.own = false};

	find_place(env, client, &place, &before);
	if (!place.path[0] && servers->count)
		strlist_printf(&edits->warnings,
			"'%s' has no configuration at '%s', so it does not get the role's time servers: write one",
			client->unit, client->configs[0]);
	if (!place.path[0] || (place.own && !servers->count))
		return;
	buf_add_str(&after, client->head ? client->head : "");
	replace_lines(place.own ? "" : buf_text(&before), client, servers, &after);
	if (place.own) {
		edits_add_file(
			edits, place.path, &after, 0644, "the role's time servers");
		edits_own(edits, step_time_ops.name);
		return;
	}
	if (after.failed || strcmp(buf_text(&before), buf_text(&after)) != 0)
		strlist_add(&changes, servers->count ? "the role's time servers"
						     : "the role names no time servers");
	edits_add_changed(edits, env, place.path, &after, &changes);
}

/* What a person can do who has no client that may start. */
static const char *find_masked(const struct env *env)
{
	char path[UNIT_PATH_MAX];

	for (size_t i = 0; i < ARRAY_LEN(clients); i++)
		if (probe_unit_masked(env->target_fd, clients[i].unit) &&
			unit_find(env, clients[i].unit, path))
			return "unmask its time client, or install another";
	return "install chrony";
}

static int time_compute(
	struct step_context *context, struct edits *ret, struct err *err UNUSED)
{
	const struct env *env = context->env;
	const struct client *client = find_client(env);
	struct unit_set set = {.env = env, .edits = ret};
	struct err ignored = ERR_INIT;

	if (!client) {
		strlist_printf(&ret->warnings,
			"the installed OS does not keep its clock right, and etcd and certificates fail when clocks differ: %s",
			find_masked(env));
		return 0;
	}
	if (client->before)
		add_servers(env, client, &context->role->ntp, ret);
	else if (context->role->ntp.count && client->configs[0])
		strlist_printf(&ret->warnings,
			"'%s' does not get the role's time servers: add them to '%s'",
			client->unit, client->configs[0]);
	if (!probe_unit_enabled(env->target_fd, client->unit))
		IGNORE_RESULT(unit_add_enable(&set, client->unit, &ignored));
	return 0;
}

const char *time_client_unit(const struct env *env, char *ret_config, size_t size)
{
	const struct client *client = find_client(env);
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	struct place place = {.own = false};

	if (client)
		find_place(env, client, &place, &text);
	(void)str_copy(ret_config, size, place.path); /* both are paths */
	return client ? client->unit : NULL;
}

const struct step_ops step_time_ops = {
	.name = "time", .writes_target = true, .compute = time_compute};
