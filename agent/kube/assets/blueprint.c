/* SPDX-License-Identifier: MIT */
#include "kube/assets/blueprint.h"

#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/str.h"
#include "blueprints.h"
#include "formats/json.h"
#include "role/yaml.h"

/* Generated from the files of kube/assets/blueprints/ (blueprints/embed.py). */
static const struct {
	const char *name;
	const char *bytes;
	size_t len;
} files[BLUEPRINT_COUNT] = {
#define FILE_OF(blueprint, name)                                                         \
	[blueprint] = {#name ".yaml", blueprint_##name, sizeof(blueprint_##name)}
	FILE_OF(BLUEPRINT_STATIC_PODS, static_pods),
	FILE_OF(BLUEPRINT_KUBELET_CONFIG, kubelet_config),
	FILE_OF(BLUEPRINT_CLUSTER_CONFIG, cluster_config),
	FILE_OF(BLUEPRINT_RBAC, rbac),
	FILE_OF(BLUEPRINT_KUBE_PROXY_CONFIG, kube_proxy_config),
	FILE_OF(BLUEPRINT_KUBE_PROXY, kube_proxy),
	FILE_OF(BLUEPRINT_CORE_DNS, core_dns),
	FILE_OF(BLUEPRINT_FLANNEL, flannel),
	FILE_OF(BLUEPRINT_LEAVE, leave),
	FILE_OF(BLUEPRINT_AUDIT_POLICY, audit_policy),
	FILE_OF(BLUEPRINT_REGISTRIES, registries),
#undef FILE_OF
};

struct expander {
	const struct cluster_params *params;
	const char *file;
	struct err *err;
};

static int expand(struct expander *expander, const json_t *value, json_t **ret);

/* Appends what *text, which begins with "${", stands for, and moves *text behind it. */
static int fill_hole(struct expander *expander, const char **text, struct buf *ret)
{
	size_t len = strcspn(*text + 2, "}");
	const char *filled;
	char name[40];

	(void)snprintf(name, sizeof(name), "%.*s", (int)len, *text + 2);
	filled = params_text(expander->params, name);
	if (!filled || (*text)[2 + len] != '}')
		return err_set(expander->err, E_BUG, "expand '%s': unknown text '%s'",
			expander->file, name);
	buf_add_str(ret, filled);
	*text += len + 3;
	return 0;
}

static int expand_text(struct expander *expander, const char *text, json_t **ret)
{
	struct buf filled CLEANUP(buf_done) = BUF_INIT;

	while (*text) {
		const char *hole = strstr(text, "${");
		size_t len = hole ? (size_t)(hole - text) : strlen(text);

		buf_add(&filled, text, len);
		text += len;
		if (hole)
			TRY(fill_hole(expander, &text, &filled));
	}
	*ret = filled.failed ? NULL : json_string(buf_text(&filled));
	return OOM_IF(!*ret, expander->err);
}

/* Sets *ret to false unless the params have all features that names has ($if), or none of
 * them ($unless: wanted is false). names is a text, a list of texts or NULL. */
static int check_features(
	struct expander *expander, const json_t *names, bool wanted, bool *ret)
{
	size_t count = json_is_array(names) ? json_array_size(names) : names != NULL;

	for (size_t i = 0; i < count; i++) {
		const json_t *name =
			json_is_array(names) ? json_array_get(names, i) : names;
		const char *feature = json_string_value(name);
		bool known = false;

		if (params_has(expander->params, feature ? feature : "", &known) !=
			wanted)
			*ret = false;
		if (!known)
			return err_set(expander->err, E_BUG,
				"expand '%s': unknown feature '%s'", expander->file,
				feature ? feature : "?");
	}
	return 0;
}

static int expand_first(struct expander *expander, const json_t *choices, json_t **ret)
{
	for (size_t i = 0; i < json_array_size(choices) && !*ret; i++)
		TRY(expand(expander, json_array_get(choices, i), ret));
	return 0;
}

static int expand_json(struct expander *expander, const json_t *value, json_t **ret)
{
	json_t *made CLEANUP(json_done) = NULL;
	char *text;

	TRY(expand(expander, value, &made));
	text = json_dumps(made, JSON_INDENT(2));
	*ret = text ? json_string(text) : NULL;
	free(text);
	return OOM_IF(!*ret, expander->err);
}

static int expand_members(struct expander *expander, const json_t *object, json_t **ret)
{
	json_t *made CLEANUP(json_done) = json_object();
	const char *key;
	json_t *member;

	json_object_foreach((json_t *)object, key, member)
	{
		json_t *filled = NULL;

		if (strcmp(key, "$if") == 0 || strcmp(key, "$unless") == 0)
			continue;
		TRY(expand(expander, member, &filled));
		TRY(OOM_IF(filled && json_object_set_new(made, key, filled) < 0,
			expander->err));
	}
	*ret = json_incref(made);
	return OOM_IF(!*ret, expander->err);
}

static int expand_object(struct expander *expander, const json_t *object, json_t **ret)
{
	bool there = true;

	TRY(check_features(expander, json_object_get(object, "$if"), true, &there));
	TRY(check_features(expander, json_object_get(object, "$unless"), false, &there));
	if (!there)
		return 0;
	if (json_object_get(object, "$value"))
		return expand(expander, json_object_get(object, "$value"), ret);
	if (json_object_get(object, "$one"))
		return expand_first(expander, json_object_get(object, "$one"), ret);
	if (json_object_get(object, "$json"))
		return expand_json(expander, json_object_get(object, "$json"), ret);
	return expand_members(expander, object, ret);
}

static int expand_array(struct expander *expander, const json_t *array, json_t **ret)
{
	json_t *made CLEANUP(json_done) = json_array();

	for (size_t i = 0; i < json_array_size(array); i++) {
		json_t *filled = NULL;

		TRY(expand(expander, json_array_get(array, i), &filled));
		TRY(OOM_IF(filled && json_array_append_new(made, filled) < 0,
			expander->err));
	}
	*ret = json_incref(made);
	return OOM_IF(!*ret, expander->err);
}

/* *ret stays NULL when a condition leaves value out. The depth is that of the file. */
static int expand(struct expander *expander, const json_t *value, json_t **ret)
{
	if (json_is_object(value))
		return expand_object(expander, value, ret);
	if (json_is_array(value))
		return expand_array(expander, value, ret);
	if (json_is_string(value))
		return expand_text(expander, json_string_value(value), ret);
	*ret = json_copy((json_t *)value);
	return OOM_IF(!*ret, expander->err);
}

int blueprint_expand(enum blueprint blueprint, const struct cluster_params *params,
	json_t **ret, struct err *err)
{
	struct expander expander = {params, files[blueprint].name, err};
	json_t *documents CLEANUP(json_done) = NULL;

	TRY(yaml_read_all(files[blueprint].bytes, files[blueprint].len,
		files[blueprint].name, &documents, err));
	return expand(&expander, documents, ret);
}
