/* SPDX-License-Identifier: MIT */
/* A string that differs between two renderings of a chart is generated, such as a password or a certificate. */
#include "site/addons/parts.h"

#include <string.h>

#include "formats/json.h"
#include "kube/api/api_status.h"

enum { KEPT = 1, FRESH = 2 };

struct findings {
	struct str_path kept; /* the names of the fields */
	bool has_fresh;
};

static bool is_generated(const json_t *value, const json_t *twin)
{
	return json_is_string(value) && json_is_string(twin) && !json_equal(value, twin);
}

/* Annotations are not kept, because charts put checksums there to restart pods. */
static int keep(const char *name, json_t *value, const json_t *twin, const json_t *live,
	struct findings *ret)
{
	const char *key;
	json_t *inner;
	size_t i;

	if (is_generated(value, twin) && !json_equal(value, live)) {
		ret->has_fresh |= !json_is_string(live);
		if (!json_is_string(live))
			return 0;
		str_add_item(ret->kept.text, sizeof(ret->kept.text), "%s", name);
		return json_string_set(value, json_string_value(live));
	}
	json_object_foreach(value, key, inner)
	{
		if (strcmp(key, "annotations") != 0)
			TRY(keep(key, inner, json_object_get(twin, key),
				json_object_get(live, key), ret));
	}
	json_array_foreach(value, i, inner)
	{
		TRY(keep(name, inner, json_array_get(twin, i),
			*json_text_at(inner, "name")
				? api_json_find(live, "name", json_text_at(inner, "name"))
				: NULL,
			ret));
	}
	return 0;
}

int generated_keep(const struct addon_round *round, const char *key, const json_t *item,
	const json_t *live)
{
	const char *chart = json_text_at(item, "source");
	const json_int_t before =
		json_integer_value(json_object_get(round->generated, chart));
	struct findings findings = {.has_fresh = false};
	json_int_t after;

	TRY(keep("", json_object_get(item, "object"), json_object_get(item, "twin"), live,
		&findings));
	after = before | (*findings.kept.text ? KEPT : 0) |
		(findings.has_fresh ? FRESH : 0);
	if (*findings.kept.text)
		addon_tell(round,
			"+%s keeps these fields unchanged, because the chart generates them: %s",
			key, findings.kept.text);
	if (after != before && after == (KEPT | FRESH))
		addon_tell(round,
			"!%s now has both old and new generated values. If they must match, as a CA and its certificates do, set them in its values",
			chart);
	return json_object_set_new(round->generated, chart, json_integer(after));
}

bool generated_is_equivalent(
	json_t *one, const json_t *its_twin, const json_t *other, const json_t *twin)
{
	const char *key;
	json_t *inner;
	size_t i;

	if (!json_object_size(one) && !json_array_size(one))
		return json_equal(one, other) ||
		       (is_generated(one, its_twin) && is_generated(other, twin));
	json_object_foreach(one, key, inner)
	{
		if (!generated_is_equivalent(inner, json_object_get(its_twin, key),
			    json_object_get(other, key), json_object_get(twin, key)))
			return false;
	}
	json_array_foreach(one, i, inner)
	{
		if (!generated_is_equivalent(inner, json_array_get(its_twin, i),
			    json_array_get(other, i), json_array_get(twin, i)))
			return false;
	}
	return json_object_size(one) == json_object_size(other) &&
	       json_array_size(one) == json_array_size(other);
}
