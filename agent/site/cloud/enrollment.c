/* SPDX-License-Identifier: MIT */
#include "site/cloud/enrollment.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>

#include "crypto/secret.h"
#include "formats/json.h"
#include "host/machine_key.h"
#include "kube/api/enroll.h"
#include "record/record.h"
#include "role/cloud/groups.h"
#include "role/role_value.h"
#include "site/render/render.h"
#include "site/site.h"

#define NAME "%63[a-z0-9.-]"
/* An instance has this long to fetch its credential and create its Node before the name can be given to another key. */
#define RESERVED_S 60
/* Unfetched answers, and instances that never became Nodes, are dropped after this. A failed instance retries every five minutes. */
#define ABANDONED_S 1200

struct claim {
	char group[64], name[64], key[MACHINE_KEY_TEXT_SIZE];
	int64_t time;
};

/* The group stays empty if the name was never enrolled. */
static int read_claim(
	const struct site *site, const char *name, struct claim *ret, struct err *err)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	const int rc = record_read(
		site->fd, PATH(RECORD_SITE_INSTANCES "/%s", name), &text, err);
	char seconds[24];

	record_value(&text, "group", ret->group, sizeof(ret->group));
	record_value(&text, "key", ret->key, sizeof(ret->key));
	record_value(&text, "time", seconds, sizeof(seconds));
	ret->time = strtoll(seconds, NULL, 10);
	return rc == -ENOENT ? 0 : rc;
}

int enrollment_check_machines(const struct site *site, struct err *err)
{
	for (size_t i = 0; site->fd >= 0 && i < site->document.machine_count; i++) {
		const char *name = site->document.machines[i].name;
		struct claim claim;

		TRY(read_claim(site, name, &claim, err));
		if (*claim.group &&
			(strcmp(claim.group, name) != 0 ||
				site->document.machines[i].role != ROLE_NODE_WORKER))
			return err_set(err, E_ROLE,
				"machine '%s': the token of '%s' has enrolled a worker with this name, whose certificate cannot be revoked: choose another name",
				name, claim.group);
	}
	return 0;
}

static int check_name(const struct site *site, const struct claim *claim, struct err *err)
{
	const struct cluster_machine *machine =
		cluster_document_find(&site->document, claim->name);
	const struct tree_node *group = groups_find(&site->document, claim->group);

	if (machine && strcmp(claim->name, claim->group) == 0 && machine->match.cloud &&
		machine->role == ROLE_NODE_WORKER)
		return 0;
	if (!group)
		return err_set(err, E_FORBIDDEN,
			"the cluster file does not let the user-data of '%s' join as the worker '%s'",
			claim->group, claim->name);
	if (machine || fs_exists(site->fd, PATH("roles/%s.yaml", claim->name)))
		return err_set(err, E_FORBIDDEN,
			"the name '%s' is reserved for a machine or group of the cluster file: change groups.%s.instances.name",
			claim->name, claim->group);
	if (!groups_own_name(&site->document, group, claim->name))
		return err_set(err, E_FORBIDDEN,
			"the name '%s' does not fit groups.%s.instances.name, or belongs to another group",
			claim->name, claim->group);
	return 0;
}

/* Errors: E_FORBIDDEN, which the instance is told; E_NOT_YET while it is not known whether the name is free. */
static int check_claim(
	const struct enrollment *enrollment, const struct claim *claim, struct err *err)
{
	const struct nodes *nodes = enrollment->nodes;
	struct claim earlier;

	TRY(check_name(enrollment->site, claim, err));
	TRY(read_claim(enrollment->site, claim->name, &earlier, err));
	if (strcmp(earlier.key, claim->key) == 0)
		return 0;
	if (!nodes->listed || nodes->failures || nodes->names.failed)
		return err_set(err, E_NOT_YET,
			"it enrolls once this host can list the cluster's Nodes");
	if (strlist_has(&nodes->names, claim->name))
		return err_set(err, E_FORBIDDEN,
			"the cluster already has a node '%s': give each instance its own name; or, if that machine is gone, back up its Node and run 'kubectl delete node %s'",
			claim->name, claim->name);
	if (earlier.time > nodes->listed - RESERVED_S)
		return err_set(
			err, E_NOT_YET, "another key has just enrolled with this name");
	return 0;
}

/* The name is recorded before its credential is served. */
static int grant(const struct site *site, const struct claim *claim, struct buf *ret,
	struct err *err)
{
	const struct render_input input = {
		.document = &site->document, .out_fd = site->fd, .now = claim->time};
	struct buf credential CLEANUP(secret_done) = BUF_INIT,
			      record CLEANUP(buf_done) = BUF_INIT;
	uint8_t key[HPKE_PUBLIC_LEN];

	if (!machine_key_parse(claim->key, key))
		return err_set(err, E_FORBIDDEN, "the request has no valid key");
	TRY(render_issue_worker(&input, claim->name, &credential, err));
	TRY(hpke_seal(
		key, &(struct hpke_context){claim->name, ""}, &credential, ret, err));
	buf_printf(&record, "group=%s\nkey=%s\ntime=%lld\n", claim->group, claim->key,
		(long long)claim->time);
	return site_put(
		site, PATH(RECORD_SITE_INSTANCES "/%s", claim->name), &record, err);
}

static int answer(const struct enrollment *enrollment, const struct claim *claim,
	const char *path, struct err *err)
{
	const struct site *site = enrollment->site;
	struct buf sealed CLEANUP(buf_done) = BUF_INIT;
	struct err why = ERR_INIT;

	if (check_claim(enrollment, claim, &why) == 0 &&
		grant(site, claim, &sealed, &why) == 0) {
		screen_say(site->screen, "%s: enrolled with the token of '%s'",
			claim->name, claim->group);
		return site_put(site, path, &sealed, err);
	}
	screen_say_once(site->screen, "%s: %s%s", claim->name,
		why.code == -E_FORBIDDEN ? "REFUSED: " : "", why.text);
	return why.code == -E_FORBIDDEN ? site_put(site, path, BUF_OF(why.text), err) : 0;
}

/* The log is read after nginx has answered, so the time that the comparison takes is not visible to the client. */
static bool is_proven(
	const struct site *site, const char *group, const char *query, const char *proof)
{
	char expected[65];

	if (enroll_prove(site->fd, PATH(RECORD_SITE_TOKENS "/%s", group), query, expected,
		    NULL) == 0 &&
		strcmp(expected, proof) == 0)
		return true;
	if (groups_find(&site->document, group) ||
		cluster_document_find(&site->document, group))
		screen_say_once(site->screen,
			"REFUSED an instance of '%s': its token is wrong or revoked. Launch it with the current output of 'promenade user-data'",
			group);
	return false;
}

void enrollment_take_request(const struct enrollment *enrollment, const json_t *request)
{
	const json_int_t status = json_integer_value(json_object_get(request, "status"));
	const char *uri = json_text_at(request, "uri");
	const struct site *site = enrollment->site;
	struct claim claim = {.time = (int64_t)time(NULL)};
	struct err err = ERR_INIT;
	struct str_path path;
	char proof[65];
	int rc = 0;

	if (sscanf(uri,
		    "/enroll/%64[0-9a-f]?group=" NAME "&name=" NAME "&key=%130[0-9a-f]",
		    proof, claim.group, claim.name, claim.key) != 4 ||
		value_host_name(claim.name) ||
		!is_proven(site, claim.group, strchr(uri, '?') + 1, proof))
		return;
	path = str_path(RECORD_SITE_ANSWERS "/%s", proof);
	if (status == 200) /* the next request gets a new decision */
		rc = fs_remove(site->env->sys, site->fd, path.text, &err);
	else if (status == 404 && !fs_exists(site->fd, path.text))
		rc = answer(enrollment, &claim, path.text, &err);
	if (rc < 0)
		screen_say_once(site->screen, "error: %s", err.text);
}

static void drop_old_answers(const struct site *site, int64_t now)
{
	struct strlist paths CLEANUP(strlist_done) = STRLIST_INIT;
	struct stat status;

	IGNORE_RESULT(fs_glob(
		site->fd, RECORD_SITE_ANSWERS "/*", &paths)); /* both are tried again */
	for (size_t i = 0; i < paths.count; i++)
		if (fs_stat(site->fd, paths.items[i], false, &status) == 0 &&
			now - status.st_mtime > ABANDONED_S)
			IGNORE_RESULT(fs_remove(
				site->env->sys, site->fd, paths.items[i], NULL));
}

void enrollment_tend(struct enrollment *enrollment)
{
	const struct nodes *nodes = enrollment->nodes;
	struct rack *rack = enrollment->rack;
	struct claim claim;

	if (enrollment->listed == nodes->listed)
		return;
	enrollment->listed = nodes->listed;
	drop_old_answers(enrollment->site, nodes->listed);
	/* The log that told of an instance may have been rotated since. */
	for (size_t i = 0; rack->groups.count && i < nodes->names.count; i++)
		if (!rack_find(rack, nodes->names.items[i]) &&
			read_claim(enrollment->site, nodes->names.items[i], &claim,
				NULL) == 0)
			rack_enter_cloud(rack, claim.group, nodes->names.items[i]);
	for (size_t i = rack->named_count; i-- > rack->listed_count;) {
		struct rack_machine *machine = &rack->machines[i];

		if (strlist_has(&nodes->names, machine->name))
			machine->was_node = true;
		else if (machine->was_node ||
			 nodes->listed - machine->heard > ABANDONED_S)
			rack_remove_instance(rack, i);
	}
}
