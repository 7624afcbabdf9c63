/* SPDX-License-Identifier: MIT */
#include "member/upgrade/merge.h"

#include <stdbool.h>
#include <string.h>

#include "formats/json.h"

static bool is_forced(const char *key)
{
	return strcmp(key, "image") == 0 || strcmp(key, "apiVersion") == 0 ||
	       strcmp(key, "kubernetesVersion") == 0;
}

/* NULL: the list has no such item. */
static json_t *find_item(const json_t *list, const json_t *item)
{
	const json_t *name = json_object_get(item, "name");

	for (size_t i = 0; i < json_array_size(list); i++) {
		json_t *other = json_array_get(list, i);

		if (name ? json_equal(name, json_object_get(other, "name"))
			 : json_equal(item, other))
			return other;
	}
	return NULL;
}

/* Where an item is in found, or would be: behind the one that it follows in after. */
static size_t place_behind(const json_t *list, const json_t *item, size_t place)
{
	const json_t *same = find_item(list, item);

	for (size_t i = 0; same && i < json_array_size(list); i++)
		if (json_array_get(list, i) == same)
			return i + 1;
	return place;
}

/* The order of found stays: of two flags of one name the last counts. */
static int merge_list(const json_t *before, json_t *after, json_t *found, json_t *ret)
{
	size_t i, place = 0;
	json_t *item;

	json_array_foreach(found, i, item)
	{
		json_t *old = find_item(before, item), *new = find_item(after, item);

		if (new)
			TRY(json_array_append_new(ret, merge_upgrade(old, new, item)));
		else if (!old)
			TRY(json_array_append(ret, item));
	}
	json_array_foreach(after, i, item)
	{
		if (!find_item(before, item) && !find_item(ret, item))
			TRY(json_array_insert(ret, place, item));
		place = place_behind(ret, item, place);
	}
	return 0;
}

static int merge_map(const json_t *before, json_t *after, json_t *found, json_t *ret)
{
	const char *key;
	json_t *value;

	json_object_foreach(found, key, value)
	{
		json_t *old = json_object_get(before, key),
		       *new = json_object_get(after, key);

		if (new)
			TRY(json_object_set_new(ret, key,
				is_forced(key) ? json_incref(new)
					       : merge_upgrade(old, new, value)));
		else if (!old)
			TRY(json_object_set(ret, key, value));
	}
	json_object_foreach(after, key, value)
	{
		if (!json_object_get(before, key) && !json_object_get(found, key))
			TRY(json_object_set(ret, key, value));
	}
	return 0;
}

json_t *merge_upgrade(const json_t *before, json_t *after, json_t *found)
{
	json_t *ret CLEANUP(json_done) = NULL;
	int rc;

	if (json_is_object(after) && json_is_object(found)) {
		ret = json_object();
		rc = merge_map(before, after, found, ret);
	} else if (json_is_array(after) && json_is_array(found)) {
		ret = json_array();
		rc = merge_list(before, after, found, ret);
	} else {
		return json_incref(json_equal(before, found) ? after : found);
	}
	return rc < 0 ? NULL : json_incref(ret);
}
