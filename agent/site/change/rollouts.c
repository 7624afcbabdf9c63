/* SPDX-License-Identifier: MIT */
#include "site/change/rollouts.h"

#include <string.h>
#include <time.h>

#include "formats/json.h"

#define ROLLOUTS_MAX 5U

int rollouts_record(
	const struct site *site, json_t *keys, const json_t *roles, struct err *err)
{
	json_t *record CLEANUP(json_done) = site_read_json(site, RECORD_SITE_ROLLOUTS);
	json_t *applied CLEANUP(json_done) = site_read_json(site, RECORD_SITE_APPLIED);
	json_t *waiting CLEANUP(json_done) = json_array(), *machine = NULL, *all = NULL;
	const char *name = NULL;
	struct timespec now;

	json_object_foreach(applied, name, machine)
	{
		if (json_object_get(roles, name) ||
			json_object_get(
				roles, PATH("group %s", json_text_at(machine, "role"))))
			TRY(OOM_IF(json_array_append_new(waiting, json_string(name)) < 0,
				err));
	}
	if (!json_array_size(waiting))
		return 0;
	if (!json_is_array(json_object_get(record, "rollouts")))
		TRY(OOM_IF(json_put(record, "rollouts", json_array()) < 0, err));
	all = json_object_get(record, "rollouts");
	(void)clock_gettime(CLOCK_REALTIME, &now);
	(void)json_array_remove(all, ROLLOUTS_MAX - 1);
	TRY(OOM_IF(json_array_insert_new(all, 0,
			   json_pack("{s:f, s:O, s:[], s:O, s:[]}", "time",
				   (double)now.tv_sec + (double)now.tv_nsec / 1e9, "keys",
				   keys, "done", "waiting", waiting, "skipped")) < 0,
		err));
	return site_put_json(site, RECORD_SITE_ROLLOUTS, record, err);
}

static const char *judge(struct revisions *revisions, const struct site *site,
	const char *name, double time)
{
	if (revisions_has(revisions, name, time))
		return "done";
	return revisions_is_behind(revisions, site, name) ? "waiting" : "skipped";
}

/* The first machine of a rollout may still roll back, so the machines of the newest one are all judged again. */
static int advance(json_t *rollout, bool is_newest, struct revisions *revisions,
	const struct site *site)
{
	const double time = json_number_value(json_object_get(rollout, "time"));
	json_t *names CLEANUP(json_done) = json_copy(json_object_get(rollout, "waiting"));

	if (is_newest) {
		TRY(json_array_extend(names, json_object_get(rollout, "done")));
		TRY(json_array_clear(json_object_get(rollout, "done")));
	}
	TRY(json_array_clear(json_object_get(rollout, "waiting")));
	for (size_t i = 0; i < json_array_size(names); i++) {
		const char *name = json_string_value(json_array_get(names, i));

		if (name)
			TRY(json_push(rollout, judge(revisions, site, name, time),
				json_string(name)));
	}
	return 0;
}

json_t *rollouts_view(struct revisions *revisions, const struct site *site)
{
	json_t *record CLEANUP(json_done) = site_read_json(site, RECORD_SITE_ROLLOUTS);
	json_t *before CLEANUP(json_done) = json_deep_copy(record);
	json_t *all = json_object_get(record, "rollouts");

	(void)revisions_reload(revisions, site);
	for (size_t i = 0; i < json_array_size(all); i++)
		if (advance(json_array_get(all, i), i == 0, revisions, site) < 0)
			return NULL;
	/* After a failure, the next call finds the same. */
	if (!json_equal(before, record))
		IGNORE_RESULT(site_put_json(
			site, RECORD_SITE_ROLLOUTS, record, &(struct err)ERR_INIT));
	return json_incref(all);
}
