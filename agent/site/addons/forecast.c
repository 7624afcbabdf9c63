/* SPDX-License-Identifier: MIT */
/* What a change of the cluster file will prune. The rules are those of apply.c and hooks.c. */
#include "site/addons/parts.h"

#include <errno.h>

#include "formats/json.h"
#include "kube/api/client.h"
#include "kube/config/registry.h"
#include "site/cluster_api.h"

struct survey {
	const struct site *site;
	struct addons_forecast *lines;
	struct client client;
	json_t *record; /* the cluster's; NULL unless that answers */
	bool has_asked;
};

static void survey_done(struct survey *survey)
{
	client_done(&survey->client);
	json_done(&survey->record);
}

static int add_registry_items(
	const struct role_cluster *cluster, json_t *items, struct err *err)
{
	json_t *objects CLEANUP(json_done) = json_array(),
			*logins CLEANUP(json_done) = json_object();

	for (size_t i = 0; i < cluster->registry_count; i++)
		if (cluster->registries[i].password_file)
			TRY(OOM_IF(json_object_set(logins, cluster->registries[i].host,
					   json_null()) < 0,
				err));
	TRY(registry_add_objects(objects, logins, err));
	for (size_t i = 0; i < json_array_size(objects); i++)
		TRY(OOM_IF(json_object_set_new(
				   addon_add_item(items, json_array_get(objects, i)),
				   "source", json_string("registries")) < 0,
			err));
	return 0;
}

int addons_list_objects(const struct site *site, json_t **ret, struct err *err)
{
	json_t *items CLEANUP(json_done) = json_object(), *item,
		      *own = json_object_get(site->addons, "items");
	const char *key;

	*ret = json_object();
	TRY(add_registry_items(&site->document.shared, items, err));
	TRY(built_in_add_items(NULL, site, items, err));
	TRY(OOM_IF(!*ret || (own && json_object_update(items, own) < 0), err));
	json_object_foreach(items, key, item)
	{
		TRY(OOM_IF(json_object_set_new(*ret, key,
				   json_pack("{s:O*, s:s*, s:O*}", "source",
					   json_object_get(item, "source"), "keep",
					   addon_why_keep_item(item), "hook",
					   json_object_get(item, "hook"))) < 0,
			err));
	}
	return 0;
}

static void read_record(struct survey *survey)
{
	json_t *map CLEANUP(json_done) = NULL;
	struct err err = ERR_INIT;

	survey->has_asked = true;
	if (nodes_connect_briefly(survey->site, &survey->client, &err) < 0)
		return;
	if (api_get(survey->client.api, INVENTORY, &map, &err) == 0)
		survey->record = json_loads(json_find_text(map, "data.objects"), 0, NULL);
	else if (err.code == -E_NOT_FOUND)
		survey->record = json_object();
}

/* The live object decides. Its definition does while the cluster does not answer, or has not recorded the object yet. */
static const char *why_keep(struct survey *survey, const char *key, const json_t *object)
{
	struct err err = ERR_INIT;
	const json_t *entry;
	const char *keep;

	if (!survey->has_asked)
		read_record(survey);
	entry = json_object_get(survey->record, key);
	if (entry && addon_why_keep_entry(survey->client.api, entry, &keep, &err) == 0)
		return keep;
	if (entry)
		json_done(&survey->record);
	keep = json_string_value(json_object_get(object, "keep"));
	survey->lines->is_unconfirmed |= !keep && !survey->record;
	return keep;
}

/* An entry that may define any object, or NULL. */
static const char *find_unknown(json_t *unknown, bool must_be_url)
{
	const char *label;
	json_t *is_url;

	json_object_foreach(unknown, label, is_url)
	{
		if (!must_be_url || json_is_true(is_url))
			return label;
	}
	return NULL;
}

static void add_once(struct strlist *lines, const char *text)
{
	if (!strlist_has(lines, text))
		strlist_add(lines, text);
}

static void add_missing(struct survey *survey, const char *key, const json_t *object)
{
	const json_t *addons = survey->site->addons;
	const char *holder = hooks_holder(addons, object), *keep,
		   *unknown = find_unknown(
			   json_object_get(addons, "unknown"), holder != NULL),
		   *source = json_text_at(object, "source");
	const struct str_path name =
		*source ? str_path("%s (%s)", key, source) : str_path("%s", key);

	/* A new URL with the same hook would be an upgrade. */
	if (holder && !(unknown && json_find(object, "hook.key"))) {
		add_once(&survey->lines->kept,
			PATH("keeps all objects of %s: it has a pre-delete hook; " ADDON_HOOK_ADVICE,
				holder));
		return;
	}
	keep = why_keep(survey, key, object);
	if (keep)
		strlist_printf(&survey->lines->kept, "keeps %s: %s", name.text, keep);
	else if (unknown)
		strlist_printf(&survey->lines->pruned,
			"may prune %s: cannot tell whether %s defines it", name.text,
			unknown);
	else
		strlist_printf(&survey->lines->pruned, "prunes %s", name.text);
}

int addons_forecast(const struct site *site, json_t *before, json_t *after,
	struct addons_forecast *ret)
{
	struct survey survey CLEANUP(survey_done) = {.site = site, .lines = ret};
	json_t *wanted CLEANUP(json_done) = json_object(), *object;
	const char *key;

	json_object_foreach(after, key, object)
	{
		TRY(json_object_set(wanted, addon_identity(key).text, json_true()));
	}
	json_object_foreach(before, key, object)
	{
		const char *source = json_text_at(object, "source");
		const json_t *is_url =
			json_object_get(json_object_get(site->addons, "unknown"), source);

		if (is_url && !json_object_get(object, "keep"))
			add_once(&ret->pruned,
				PATH("cannot tell which objects of %s are pruned until it has been %s",
					source,
					json_is_true(is_url) ? "downloaded"
							     : "rendered"));
		else if (!is_url && !json_object_get(wanted, addon_identity(key).text))
			add_missing(&survey, key, object);
	}
	return ret->pruned.failed || ret->kept.failed ? -ENOMEM : 0;
}

void addons_forecast_done(struct addons_forecast *forecast)
{
	strlist_done(&forecast->pruned);
	strlist_done(&forecast->kept);
}
