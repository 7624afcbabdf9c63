/* SPDX-License-Identifier: MIT */
#include "site/change/lineage.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <string.h>
#include <sys/file.h>
#include <sys/param.h>
#include <time.h>

#include "crypto/hmac.h"
#include "crypto/secret.h"
#include "crypto/verify.h"
#include "formats/json.h"
#include "kube/config/vault.h"
#include "record/history.h"
#include "record/record.h"
#include "role/role_decode.h"
#include "site/change/change.h"
#include "site/cluster_api.h"
#include "site/other_cluster.h"
#include "site/render/cluster_record.h"
#include "site/site.h"

#define MAPS "/api/v1/namespaces/kube-system/configmaps"
#define MARKER_NAME "promenade-site"
#define NAMES_SHOWN 8U
/* 5,000 machines must fit into one ConfigMap. */
#define DIGEST_CHARS 12

/* These keys describe the boot server, so they may differ after it has moved. */
#define LOCAL_KEYS                                                                       \
	"inventory serve.link serve.address serve.httpPort serve.httpsPort serve.dhcp "  \
	"serve.kernel serve.initramfs serve.mirrors"

/* `serve`, its children and `serve --confirm` all write the history, so it is read and written under a lock. */
struct ledger {
	const struct site *site;
	struct history history;
	int lock;
};

static void ledger_done(struct ledger *ledger)
{
	history_done(&ledger->history);
	fd_close(&ledger->lock);
}

static int ledger_open(struct ledger *ledger, struct err *err)
{
	const struct site *site = ledger->site;
	struct buf text CLEANUP(buf_done) = BUF_INIT;

	ledger->lock = openat(site->fd, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (ledger->lock < 0 || flock(ledger->lock, LOCK_EX) < 0)
		return err_errno(err, errno, "lock '%s'", site->folder);
	if (record_read(site->fd, RECORD_SITE_HISTORY, &text, err) < 0 &&
		err->code != -ENOENT)
		return err_wrap(err, "in '%s'", site->folder);
	return OOM_IF(history_parse(&text, &ledger->history) < 0, err);
}

/* nginx reads the second record. It is written first, so that a crash errs on the side of changing nothing. */
static int ledger_save(const struct ledger *ledger, struct err *err)
{
	const struct site *site = ledger->site;
	struct buf text CLEANUP(buf_done) = BUF_INIT;

	if (ledger->history.is_outdated)
		TRY(site_put(site, RECORD_SITE_OUTDATED, BUF_OF(""), err));
	history_format(&ledger->history, &text);
	TRY(site_put(site, RECORD_SITE_HISTORY, &text, err));
	return ledger->history.is_outdated || !fs_exists(site->fd, RECORD_SITE_OUTDATED)
		       ? 0
		       : fs_remove(site->env->sys, site->fd, RECORD_SITE_OUTDATED, err);
}

/* If the clock is behind, its fraction of a second still tells two copies of the site apart. */
static uint64_t next_revision(const struct history *history)
{
	struct timespec now = {.tv_sec = 0};
	uint64_t micros = 0;

	(void)clock_gettime(CLOCK_REALTIME, &now);
	micros = (uint64_t)now.tv_nsec / 1000;
	return MAX((uint64_t)now.tv_sec * 1000000 + micros, history->head + 1 + micros);
}

static int add_keys(json_t *parts, const char *path, json_t *value)
{
	const char *key = NULL;
	json_t *inner = NULL;

	if (!value || role_has_word(LOCAL_KEYS, path))
		return 0;
	if (!json_is_object(value) || (!json_object_size(value) && *path))
		return strcmp(path, "serve") == 0 ? 0
						  : json_object_set(parts, path, value);
	json_object_foreach(value, key, inner)
	{
		TRY(add_keys(parts, PATH("%s%s%s", path, *path ? "." : "", key), inner));
	}
	return 0;
}

/* The keys, manifests and machines of a snapshot, by the names that messages use. NULL without memory. */
static json_t *list_parts(const json_t *snapshot)
{
	static const char *const lists[] = {"manifests", "machines"};
	json_t *parts CLEANUP(json_done) = json_object(), *value = NULL;
	const char *name = NULL;

	if (add_keys(parts, "", json_object_get(snapshot, "shared")) < 0)
		return NULL;
	for (size_t i = 0; i < ARRAY_LEN(lists); i++) {
		json_object_foreach(json_object_get(snapshot, lists[i]), name, value)
		{
			if (json_object_set_nocheck(
				    parts, PATH("%s: %s", lists[i], name), value) < 0)
				return NULL;
		}
	}
	return json_incref(parts);
}

static json_t *read_served_parts(const struct site *site)
{
	json_t *snapshot CLEANUP(json_done) = site_read_json(site, RECORD_SITE_SNAPSHOT);

	return list_parts(snapshot);
}

/* The parts of the cluster file as it is now. The caller json_decref()s ret. */
static int read_file_parts(const struct site *site, json_t **ret, struct err *err)
{
	json_t *snapshot CLEANUP(json_done) = NULL;

	TRY(change_snapshot(site, &snapshot, err));
	*ret = list_parts(snapshot);
	return OOM_IF(!*ret, err);
}

/* Appends the names of the parts in `one` that `other` lacks or, with is_shared, has with another value. */
static void list_others(
	json_t *one, const json_t *other, bool is_shared, struct strlist *ret)
{
	const char *name = NULL;
	json_t *value = NULL;

	json_object_foreach(one, name, value)
	{
		const json_t *found = json_object_get(other, name);

		if (is_shared ? found && !json_equal(found, value) : !found)
			strlist_add(ret, name);
	}
}

static bool has_edited_addons(json_t *before, const json_t *after)
{
	const char *name = NULL;
	json_t *value = NULL;

	json_object_foreach(before, name, value)
	{
		if ((str_has_prefix(name, "manifests") ||
			    str_has_prefix(name, "addons") ||
			    str_has_prefix(name, "registries")) &&
			!json_equal(value, json_object_get(after, name)))
			return true;
	}
	return false;
}

int lineage_advance(const struct site *site, struct err *err)
{
	struct ledger ledger CLEANUP(ledger_done) = {.site = site, .lock = -1};
	json_t *before CLEANUP(json_done) = NULL, *after CLEANUP(json_done) = NULL;
	struct history *history = &ledger.history;

	if (!site->document.version)
		return 0;
	TRY(read_file_parts(site, &after, err));
	before = read_served_parts(site);
	TRY(OOM_IF(!before, err));
	TRY(ledger_open(&ledger, err));
	if (history->head && json_equal(before, after))
		return 0;
	/* If add-ons are edited together with the upgrade from a release without a history, the edit explains a difference. */
	if (!history->head)
		history->expects_marker = !has_edited_addons(before, after);
	strlist_printf(&history->later, "%" PRIu64, next_revision(history));
	return ledger_save(&ledger, err);
}

/* Makes the part the digest of the current key. A snapshot has that only after a rotation, but a backup that lacks the first key
 * gets a different one generated. */
static int add_current_key(
	const struct site *site, const char *path, const char *name, json_t *parts)
{
	struct strlist keys CLEANUP(vault_keys_done) = STRLIST_INIT;
	struct buf text CLEANUP(secret_done) = BUF_INIT;
	const char *rotated = json_text_at(parts, name), *oldest = NULL;
	char digest[65];

	if (*rotated)
		return json_object_set_new(
			parts, name, json_stringn(rotated, strcspn(rotated, " ")));
	if (record_read(site->fd, path, &text, NULL) < 0 ||
		vault_read_keys(&text, path, &keys, NULL) < 0)
		return 0;
	oldest = keys.items[keys.count - 1];
	TRY(verify_sha256_of(oldest, strlen(oldest), digest, NULL));
	return json_object_set_new(parts, name, json_string(digest));
}

/* The digests are keyed, because the parts can be secret. A plan is about the file that it is given. The caller json_decref()s ret,
 * also after a failure. */
static int digest_parts(
	const struct site *site, bool is_dry, json_t **ret, struct err *err)
{
	struct buf key CLEANUP(secret_done) = BUF_INIT;

	if (is_dry)
		TRY(read_file_parts(site, ret, err));
	else
		*ret = read_served_parts(site);
	TRY(OOM_IF(!*ret ||
			   add_current_key(site, RECORD_SITE_ENCRYPTION_KEY,
				   "secrets.encryptionKey", *ret) < 0 ||
			   add_current_key(site, RECORD_SITE_BACKUP_KEY,
				   "secrets.backupKey", *ret) < 0,
		err));
	TRY(record_read(site->fd, RECORD_SITE_PKI "/etcd/ca.key", &key, err));
	for (void *at = json_object_iter(*ret); at;
		at = json_object_iter_next(*ret, at)) {
		char *text CLEANUP(secret_text_free) = json_dumps(
			json_object_iter_value(at), JSON_SORT_KEYS | JSON_ENCODE_ANY);
		uint8_t code[32];
		char digest[65];

		TRY(OOM_IF(!text || !hmac_sha256(key.bytes, key.len, BUF_OF(text), code),
			err));
		str_hex32(code, digest);
		TRY(OOM_IF(json_object_iter_set_new(
				   *ret, at, json_stringn(digest, DIGEST_CHARS)) < 0,
			err));
	}
	return 0;
}

static void add_names(struct buf *text, const char *title, const struct strlist *names)
{
	if (!names || !names->count)
		return;
	buf_printf(text, " %s ", title);
	for (size_t i = 0; i < MIN(names->count, NAMES_SHOWN); i++)
		buf_printf(text, "%s%s", i ? ", " : "", names->items[i]);
	if (names->count > NAMES_SHOWN)
		buf_printf(text, " and %zu more", names->count - NAMES_SHOWN);
	buf_add_str(text, ".");
}

/* The ConfigMap in which the cluster remembers the site that served it last. */
struct marker {
	json_t *map; /* NULL: there is none */
	uint64_t revision;
	json_t *parts, *own_parts;
};

static void marker_done(struct marker *marker)
{
	json_done(&marker->map);
	json_done(&marker->parts);
	json_done(&marker->own_parts);
}

static int read_marker(const struct site *site, const struct lineage_query *query,
	struct marker *ret, struct err *err)
{
	if (api_get(query->api, MAPS "/" MARKER_NAME, &ret->map, err) < 0 &&
		err->code != -E_NOT_FOUND)
		return err->code;
	IGNORE_RESULT(str_to_u64(json_find_text(ret->map, "data.revision"), INT64_MAX,
		&ret->revision)); /* any site supersedes a damaged marker */
	ret->parts = json_loads(json_find_text(ret->map, "data.parts"), 0, NULL);
	return digest_parts(site, query->is_dry, &ret->own_parts, err);
}

/* With the resourceVersion that was read, so that two copies of a site cannot both win. */
static int write_marker(
	struct api *api, const struct marker *marker, uint64_t revision, struct err *err)
{
	char *parts CLEANUP(str_free) = json_dumps(marker->own_parts, JSON_COMPACT);
	json_t *map CLEANUP(json_done) =
		json_pack("{s:s, s:s, s:{s:s, s:s, s:O*}, s:{s:s, s:s}}", "apiVersion",
			"v1", "kind", "ConfigMap", "metadata", "name", MARKER_NAME,
			"namespace", "kube-system", "resourceVersion",
			json_find(marker->map, "metadata.resourceVersion"), "data",
			"revision", PATH("%" PRIu64, revision), "parts", parts);

	TRY(OOM_IF(!map, err));
	if (marker->revision == revision && json_equal(marker->parts, marker->own_parts))
		return 0;
	return marker->map ? api_put(api, MAPS "/" MARKER_NAME, map, err)
			   : api_post(api, MAPS, map, NULL, err);
}

static void describe(const struct site *site, const struct marker *marker,
	const struct strlist *at_risk, struct buf *ret)
{
	struct strlist missing CLEANUP(strlist_done) = STRLIST_INIT,
			       changed CLEANUP(strlist_done) = STRLIST_INIT,
			       added CLEANUP(strlist_done) = STRLIST_INIT;

	buf_printf(ret,
		"the site directory '%s' is older than its cluster, as after the restore of a backup. Machines boot, but members keep their roles, and no object is changed or pruned.",
		site->folder);
	if (marker->parts) {
		list_others(marker->parts, marker->own_parts, false, &missing);
		list_others(marker->parts, marker->own_parts, true, &changed);
		list_others(marker->own_parts, marker->parts, false, &added);
	}
	add_names(ret, "Only the cluster has", &missing);
	add_names(ret, "The cluster has other values for", &changed);
	add_names(ret, "Only the site has", &added);
	add_names(ret, "Going on can prune or change", at_risk);
	buf_printf(ret,
		" Restore a newer backup, or bring the cluster file up to date. To go on with it as it is, run: sudo promenade serve --confirm %s (see how-to/move-the-boot-server.md)",
		site->path);
}

enum verdict { VERDICT_UNKNOWN, VERDICT_CURRENT, VERDICT_OUTDATED };

/* A site of another lineage may take over if it differs in nothing. Without a marker, which somebody may have deleted and which
 * earlier releases did not write, the cluster's add-ons are the only evidence. */
static enum verdict judge(const struct history *history, const struct marker *marker,
	const struct strlist *at_risk)
{
	if (marker->map)
		return history_includes(history, marker->revision) ||
				       json_equal(marker->parts, marker->own_parts)
			       ? VERDICT_CURRENT
			       : VERDICT_OUTDATED;
	if (!history->expects_marker)
		return VERDICT_CURRENT;
	if (!at_risk)
		return VERDICT_UNKNOWN;
	return at_risk->count ? VERDICT_OUTDATED : VERDICT_CURRENT;
}

/* Once the cluster has a revision of this site, the site need not list the earlier ones. */
static int note_verdict(const struct site *site, const struct lineage_query *query,
	const struct marker *marker, struct history *ret, struct err *err)
{
	struct ledger ledger CLEANUP(ledger_done) = {.site = site, .lock = -1};
	struct history *history = &ledger.history;
	enum verdict verdict = VERDICT_UNKNOWN;

	TRY(ledger_open(&ledger, err));
	if (query->api)
		verdict = judge(history, marker, query->at_risk);
	if (verdict != VERDICT_UNKNOWN) {
		history->is_outdated = verdict == VERDICT_OUTDATED;
		history->cluster = marker->revision;
	}
	if (verdict == VERDICT_CURRENT) {
		history->base = MAX(history->head, marker->revision);
		/* A release without a history has served a change. */
		if (history->head == marker->revision && marker->parts &&
			!json_equal(marker->parts, marker->own_parts))
			history->base = next_revision(history);
		history->expects_marker = marker->map != NULL;
		ret->head = history->base;
	}
	ret->is_outdated = history->is_outdated;
	return query->is_dry ? 0 : ledger_save(&ledger, err);
}

/* From now on, a missing marker proves nothing. */
static int note_first_marker(const struct site *site, struct err *err)
{
	struct ledger ledger CLEANUP(ledger_done) = {.site = site, .lock = -1};

	TRY(ledger_open(&ledger, err));
	ledger.history.expects_marker = true;
	return ledger_save(&ledger, err);
}

int lineage_compare(const struct site *site, const struct lineage_query *query,
	struct buf *ret, struct err *err)
{
	struct marker marker CLEANUP(marker_done) = {.map = NULL};
	struct history result = {.head = 0};

	if (!query->is_dry)
		TRY(site_record_subnet(site, err));
	if (query->api)
		TRY(read_marker(site, query, &marker, err));
	TRY(note_verdict(site, query, &marker, &result, err));
	if (result.is_outdated) {
		describe(site, &marker, query->at_risk, ret);
		return ret->failed ? ERR_OOM(err) : 1;
	}
	if (query->failure == -E_TLS)
		other_cluster_warn(site, ret);
	else if (!query->is_dry &&
		 (query->failure == -E_NET || query->failure == -E_TIMEOUT))
		site_warn_of_subnet(site, ret);
	/* A cluster that cannot store the marker may need an add-on changed to recover, and the next round tries again. */
	if (!result.head || query->is_dry ||
		write_marker(query->api, &marker, result.head, &(struct err)ERR_INIT) < 0)
		return 0;
	return marker.map ? 0 : note_first_marker(site, err);
}

int lineage_check(const struct site *site, bool is_dry, struct buf *ret, struct err *err)
{
	struct client client CLEANUP(client_done) = {.api = NULL};
	struct lineage_query query = {.is_dry = is_dry};
	int rc = 0;

	/* A backup can be older than that record. `serve` has looked for the cluster by now, but `plan` has not. */
	if (!cluster_record_exists(site->fd) &&
		!(is_dry && site->fd >= 0 && fs_exists(site->fd, RECORD_SITE_ADMIN)))
		return 0;
	rc = nodes_connect_briefly(site, &client, err);
	query.api = client.api;
	if (rc == 0)
		rc = lineage_compare(site, &query, ret, err);
	if (rc >= 0)
		return rc;
	query.api = NULL;
	query.failure = rc;
	return lineage_compare(site, &query, ret, err);
}

int lineage_confirm(const struct site *site, struct err *err)
{
	struct ledger ledger CLEANUP(ledger_done) = {.site = site, .lock = -1};
	struct buf warning CLEANUP(buf_done) = BUF_INIT,
			   foreign CLEANUP(buf_done) = BUF_INIT;
	json_t *served CLEANUP(json_done) = NULL, *given CLEANUP(json_done) = NULL;
	struct history *history = &ledger.history;
	int rc = 0;

	if (!cluster_record_exists(site->fd) &&
		(site->fd < 0 || !fs_exists(site->fd, RECORD_SITE_PKI)))
		return err_set(err, E_NOT_FOUND,
			"'%s' has no cluster, so there is nothing to confirm. To create a cluster although another one answers, use --new-cluster",
			site->folder);
	/* A running `serve` goes on with the file that it has served, whatever file is named here. */
	TRY(read_file_parts(site, &given, err));
	served = read_served_parts(site);
	if (!json_equal(served, given))
		return err_set(err, E_CONFLICT,
			"'%s' is not what was last served, so nothing is confirmed. Let 'promenade serve' take the cluster file first, and confirm if it still warns",
			site->path);
	/* The cluster's revision is later than this host's time if either clock was wrong. */
	rc = lineage_check(site, false, &warning, err);
	if (rc < 0)
		return rc;
	if (rc == 0 && warning.len)
		other_cluster_warn(site, &foreign);
	if (foreign.len || other_cluster_blocks(site, NULL))
		return err_set(err, E_TRUST,
			"'%s' does not have the keys of the cluster, so nothing is confirmed. See \"If the site directory is lost\" in how-to/move-the-boot-server.md",
			site->folder);
	TRY(ledger_open(&ledger, err));
	history->head = MAX(history->head, history->cluster);
	history->base = next_revision(history);
	history->is_outdated = history->expects_marker = false;
	return ledger_save(&ledger, err);
}
