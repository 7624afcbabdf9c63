/* SPDX-License-Identifier: MIT */
#include "formats/json.h"

#include <errno.h>
#include <stdint.h>
#include <string.h>

#include <stddef.h>

void json_done(json_t **value)
{
	json_decref(*value); /* takes NULL */
	*value = NULL;
}

const char *json_text_at(const json_t *object, const char *key)
{
	const char *text = json_string_value(json_object_get(object, key));

	return text ? text : "";
}

static json_t *descend(json_t *object, const char *path, const char *end, bool creates)
{
	for (size_t len; object && path < end; path += len + 1) {
		len = strcspn(path, ".");
		if (creates && !json_is_object(json_object_getn(object, path, len)))
			(void)json_object_setn_new(object, path, len, json_object());
		object = json_object_getn(object, path, len);
	}
	return object;
}

json_t *json_find(const json_t *object, const char *path)
{
	return descend((json_t *)object, path, path + strlen(path), false);
}

const char *json_find_text(const json_t *object, const char *path)
{
	const char *text = json_string_value(json_find(object, path));

	return text ? text : "";
}

json_t *json_ensure(json_t *object, const char *path)
{
	return descend(object, path, path + strlen(path), true);
}

int json_put(json_t *object, const char *path, json_t *value)
{
	const char *dot = strrchr(path, '.');

	return json_object_set_new(dot ? descend(object, path, dot, true) : object,
		       dot ? dot + 1 : path, value) < 0
		       ? -ENOMEM
		       : 0;
}

int json_push(json_t *object, const char *path, json_t *item)
{
	json_t *list = json_find(object, path);

	if (!json_is_array(list))
		return json_put(object, path, json_pack("[o]", item));
	return json_array_append_new(list, item) < 0 ? -ENOMEM : 0;
}

bool json_same(const json_t *one, const json_t *other)
{
	return one == other || json_equal(one, other);
}

bool json_differs_at(const json_t *one, const json_t *other, const char *path)
{
	return !json_same(json_find(one, path), json_find(other, path));
}

int json_index_put(json_t **index, const char *key, size_t position)
{
	if (!*index)
		*index = json_object();
	return json_object_set_new_nocheck(
		       *index, key, json_integer((json_int_t)position)) < 0
		       ? -ENOMEM
		       : 0;
}

size_t json_index_get(const json_t *index, const char *key)
{
	const json_t *position = json_object_get(index, key);

	return position ? (size_t)json_integer_value(position) : SIZE_MAX;
}
