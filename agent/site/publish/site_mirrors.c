/* SPDX-License-Identifier: MIT */
/* Spreads the downloads of the machines over serve.mirrors (how-to/large-sites.md). */
#include <stdlib.h>
#include <string.h>

#include "formats/json.h"
#include "site/publish/parts.h"

/* Consecutively numbered machines get consecutive numbers, and so share the mirrors evenly. The result does not depend on
 * other machines, whose roles therefore stay the same when one is added or removed. */
static uint64_t number_of(const char *name)
{
	uint64_t number = 0, letters = 0;

	for (; *name; name++)
		if (*name >= '0' && *name <= '9')
			number = 10 * number + (uint64_t)(*name - '0');
		else
			letters += (unsigned char)*name;
	return number + letters;
}

/* The first mirror also depends on the file, because the instances of a group have a single role. */
static int add_urls(const struct site *site, json_t *source, uint64_t machine)
{
	const struct strlist *mirrors = &site->document.serve.mirrors;
	const char *own = json_text_at(source, "url");
	const uint64_t first = machine + (unsigned char)*json_text_at(source, "sha256");
	json_t *urls CLEANUP(json_done) = json_array();
	bool has_own = false;

	for (size_t i = 0; i < mirrors->count; i++) {
		const char *base = mirrors->items[(first + i) % mirrors->count];
		json_t *url = json_sprintf("%s%s", base,
			own + strlen(site->http) + str_has_suffix(base, "/"));

		TRY(json_array_append_new(urls, url));
		has_own |= strcmp(json_string_value(url), own) == 0;
	}
	if (!has_own)
		TRY(json_array_append_new(urls, json_string(own)));
	return json_object_set(source, "url", urls);
}

static int visit(
	const struct site *site, json_t *value, const char *prefix, uint64_t machine)
{
	if (json_object_get(value, "sha256") &&
		str_has_prefix(json_text_at(value, "url"), prefix))
		return add_urls(site, value, machine);
	for (size_t i = 0; i < json_array_size(value); i++)
		TRY(visit(site, json_array_get(value, i), prefix, machine));
	for (void *at = json_object_iter(value); at;
		at = json_object_iter_next(value, at))
		TRY(visit(site, json_object_iter_value(at), prefix, machine));
	return 0;
}

int site_add_mirrors(const struct site *site, json_t *role, struct err *err)
{
	/* Not cluster.recover, whose snapshot has all Secrets. */
	static const char *const sections[] = {
		"os", "node.runtime", "artifacts", "cni", "cluster.archives"};

	for (size_t i = 0; site->document.serve.mirrors.count && i < ARRAY_LEN(sections);
		i++)
		TRY(OOM_IF(visit(site, json_find(role, sections[i]),
				   PATH("%s/artifacts/", site->http),
				   number_of(json_text_at(role, "name"))) < 0,
			err));
	return 0;
}
