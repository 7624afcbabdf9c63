/* SPDX-License-Identifier: MIT */
#include "site/change/revisions.h"

#include <errno.h>
#include <float.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>

#include "formats/json.h"
#include "kube/config/effects.h"
#include "record/record.h"
#include "report/events.h"
#include "role/role_decode.h"
#include "site/site.h"

#define HISTORY_MAX 8U
#define ADDRESSES_MAX 8192U

static const char *revision_at(const json_t *history, double time)
{
	for (size_t i = 0; i < json_array_size(history); i++) {
		const char *revision;
		double since;

		if (json_unpack(json_array_get(history, i), "[Fs]", &since, &revision) ==
				0 &&
			since <= time)
			return revision;
	}
	return "";
}

static int add_revision(json_t *roles, const char *name, const struct buf *text,
	double time, struct err *err)
{
	json_t *history = json_object_get(roles, name);
	char revision[65];

	TRY(effect_revision(text, revision, err));
	revision[16] = '\0';
	if (strcmp(revision_at(history, DBL_MAX), revision) == 0)
		return 0;
	if (!json_is_array(history))
		return OOM_IF(json_object_set_new(roles, name,
				      json_pack("[[i, s]]", 0, revision)) < 0,
			err);
	(void)json_array_remove(history, HISTORY_MAX);
	return OOM_IF(json_array_insert_new(
			      history, 0, json_pack("[f, s]", time, revision)) < 0,
		err);
}

/* The record is written before the roles, so after a crash it may be ahead of the file. */
static bool is_recorded(
	const struct site *site, const struct render_file *file, const json_t *history)
{
	struct stat status;

	return json_array_size(history) &&
	       fstatat(site->fd, file->path, &status, 0) == 0 &&
	       (double)status.st_mtime >=
		       json_number_value(json_array_get(json_array_get(history, 0), 0)) &&
	       render_is_written(site->fd, file->path, &file->bytes);
}

int revisions_record(
	const struct site *site, const struct render_files *files, struct err *err)
{
	json_t *roles CLEANUP(json_done) = site_read_json(site, RECORD_SITE_REVISIONS);
	struct timespec now;

	(void)clock_gettime(CLOCK_REALTIME, &now);
	for (size_t i = 0; i < files->count; i++) {
		const struct render_file *file = &files->items[i];
		struct str_path name = str_path("%s", str_base_name(file->path));
		struct buf old CLEANUP(buf_done) = BUF_INIT;

		if (!str_has_prefix(file->path, RECORD_SITE_ROLES "/") ||
			!str_has_suffix(file->path, ".yaml"))
			continue;
		*strrchr(name.text, '.') = '\0';
		if (is_recorded(site, file, json_object_get(roles, name.text)))
			continue;
		/* The role of an earlier release is the first revision. */
		if (!json_object_get(roles, name.text) &&
			record_read(site->fd, file->path, &old, NULL) == 0)
			IGNORE_RESULT(add_revision(roles, name.text, &old, 0, NULL));
		TRY(add_revision(roles, name.text, &file->bytes,
			(double)now.tv_sec + (double)now.tv_nsec / 1e9, err));
	}
	return site_put_json(site, RECORD_SITE_REVISIONS, roles, err);
}

bool revisions_reload(struct revisions *revisions, const struct site *site)
{
	struct stat status;

	if (!revisions->applied) {
		revisions->applied = site_read_json(site, RECORD_SITE_APPLIED);
		revisions->asked = json_object();
	}
	if (fstatat(site->fd, RECORD_SITE_REVISIONS, &status, 0) < 0 ||
		(status.st_ctime == revisions->loaded.tv_sec &&
			status.st_ctim.tv_nsec == revisions->loaded.tv_nsec))
		return false;
	revisions->loaded = status.st_ctim;
	json_done(&revisions->roles);
	revisions->roles = site_read_json(site, RECORD_SITE_REVISIONS);
	return true;
}

static bool is_event(const json_t *event, const char *names, const char *result)
{
	return role_has_word(names, json_text_at(event, "name")) &&
	       strcmp(json_text_at(event, "result"), result) == 0;
}

static void take_event(struct revisions *revisions, const json_t *request,
	const struct rack_machine *machine)
{
	static const char *const words[] = {"prepare", "revision", "WARN",
		REPORT_FALLBACK}; /* other events are not worth parsing */
	json_t *event CLEANUP(json_done) =
		str_contains_any(json_text_at(request, "event"), words, ARRAY_LEN(words))
			? json_loads(json_text_at(request, "event"), 0, NULL)
			: NULL;
	const char *from = json_text_at(request, "from"),
		   *role = *machine->user_data ? machine->user_data : machine->name,
		   *revision = "";
	const json_t *asked = json_object_get(revisions->asked, from);
	const double time = json_number_value(json_object_get(request, "time"));
	const bool is_live = is_event(event, "promenade/revision", "SUCCESS");
	const char *told = json_text_at(event, "description");

	if (is_live && strcmp(told, REPORT_REVISION_EARLIER) == 0)
		revision = json_text_at(
			json_object_get(revisions->applied, machine->name), "revision");
	else if (is_live)
		revision = strlen(told) == 16 ? told : "";
	else if (asked && is_event(event, "promenade/prepare", "SUCCESS"))
		revision = revision_at(json_object_get(revisions->roles, role),
			json_number_value(asked));
	else if (!is_event(event, "promenade/version promenade/secrets", "WARN") &&
		 strcmp(json_text_at(event, "code"), REPORT_FALLBACK) != 0)
		return;
	if (!is_live)
		(void)json_object_del(revisions->asked, from);
	/* The log is read again at each start. */
	if (time <= json_number_value(json_object_get(
			    json_object_get(revisions->applied, machine->name), "time")))
		return;
	(void)json_object_set_new(revisions->applied, machine->name,
		json_pack("{s:s, s:s, s:f, s:o*}", "role", role, "revision", revision,
			"time", time, "live", is_live ? json_true() : NULL));
	revisions->is_dirty = true;
}

void revisions_take(struct revisions *revisions, const struct site *site,
	const json_t *request, const struct rack_machine *machine)
{
	const char *uri = json_text_at(request, "uri");

	revisions_reload(revisions, site);
	if (json_object_size(revisions->asked) > ADDRESSES_MAX)
		(void)json_object_clear(revisions->asked);
	if (str_has_prefix(uri, "/roles/") && str_has_suffix(uri, ".yaml") &&
		!*json_text_at(request, "running") &&
		json_integer_value(json_object_get(request, "status")) == 200)
		(void)json_object_set(revisions->asked, json_text_at(request, "from"),
			json_object_get(request, "time"));
	else if (machine && *machine->name)
		take_event(revisions, request, machine);
}

bool revisions_has(const struct revisions *revisions, const char *name, double time)
{
	const json_t *applied = json_object_get(revisions->applied, name);
	const json_t *history =
		json_object_get(revisions->roles, json_text_at(applied, "role"));

	return strcmp(json_text_at(applied, "revision"), revision_at(history, time)) == 0;
}

static const json_t *find_applied(
	struct revisions *revisions, const struct site *site, const char *name)
{
	if (!revisions->applied)
		revisions_reload(revisions, site);
	return json_object_get(revisions->applied, name);
}

bool revisions_is_behind(
	struct revisions *revisions, const struct site *site, const char *name)
{
	return find_applied(revisions, site, name) &&
	       !revisions_has(revisions, name, DBL_MAX);
}

bool revisions_needs_boot(
	struct revisions *revisions, const struct site *site, const char *name)
{
	const json_t *applied = find_applied(revisions, site, name);

	return applied && !json_object_get(applied, "live");
}

void revisions_save(struct revisions *revisions, const struct site *site)
{
	if (revisions->is_dirty)
		revisions->is_dirty =
			site_put_json(site, RECORD_SITE_APPLIED, revisions->applied,
				&(struct err)ERR_INIT) < 0;
}

void revisions_done(struct revisions *revisions)
{
	json_done(&revisions->roles);
	json_done(&revisions->applied);
	json_done(&revisions->asked);
}
