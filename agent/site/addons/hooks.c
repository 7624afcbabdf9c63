/* SPDX-License-Identifier: MIT */
/*
 * A pre-delete hook prepares or refuses the removal of its chart, and may destroy data. Promenade never runs one. It marks the
 * chart's objects in the record instead, and keeps them until the operator confirms (how-to/add-ons.md#pre-delete-hooks).
 */
#include "site/addons/parts.h"

#include <string.h>

#include "formats/json.h"

#define CONFIRMATION "promenade/prune"

/* Helm runs no such hook for what an upgrade drops. A manifest whose hook is still defined only has a new name or URL.
 * A pod network is never pruned, and the operator needs the list of its objects. */
const char *hooks_holder(const json_t *addons, const json_t *entry)
{
	const json_t *owners = json_object_get(addons, "owners");
	const char *source = json_find_text(entry, "hook.source");

	if (!*source || json_object_get(owners, source) ||
		json_object_get(owners, json_find_text(entry, "hook.key")) ||
		strcmp(json_text_at(entry, "keep"), ADDON_KEEP_NETWORK) == 0)
		return NULL;
	return source;
}

/* The cache of charts supplies the marks that an earlier release did not record. `hook: false` overrules the cache. */
int hooks_mark(struct addon_round *round)
{
	const char *key;
	json_t *entry;

	json_object_foreach(round->record, key, entry)
	{
		const json_t *item = json_object_get(round->items, key);
		json_t *hook = json_object_get(item ? item : entry, "hook"),
		       *former = json_object_get(json_object_get(round->addons, "former"),
			       addon_identity(key).text);

		if (!hook && former)
			hook = item ? json_false() : former;
		if (hook)
			TRY(json_object_set(entry, "hook", hook));
		else
			(void)json_object_del(entry, "hook");
	}
	return 0;
}

/* The annotation is used up even if it matches nothing, so that it cannot confirm a later removal. */
int hooks_confirm(struct addon_round *round, struct err *err)
{
	const char *source = json_string_value(
			   json_find(round->map, "metadata.annotations." CONFIRMATION)),
		   *key;
	json_t *patch CLEANUP(json_done) = NULL, *entry;
	bool is_found = false;

	if (!source)
		return 0;
	patch = json_pack("{s:{s:{s:n}}}", "metadata", "annotations", CONFIRMATION);
	TRY(patch ? api_patch(round->api, API_PATCH_MERGE, INVENTORY, patch, NULL, err)
		  : ERR_OOM(err));
	json_object_foreach(round->record, key, entry)
	{
		const char *holder = hooks_holder(round->addons, entry);

		if (!holder || strcmp(holder, source) != 0)
			continue;
		TRY(OOM_IF(json_object_set(entry, "hook", json_false()) < 0, err));
		is_found = true;
	}
	if (is_found)
		addon_tell(round, "+the removal of %s is confirmed", source);
	else
		addon_tell(round,
			"!" CONFIRMATION
			" has no effect, because '%s' is not kept for a pre-delete hook: " ADDON_HOOK_ADVICE,
			source);
	return addon_save_record(round, err);
}
