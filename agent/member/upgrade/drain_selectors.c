/* SPDX-License-Identifier: MIT */
/* Label selectors: which budget covers a pod, and whether a pod still fits its Node. */
#include "member/upgrade/drain_parts.h"

#include <limits.h>
#include <stdlib.h>
#include <string.h>

static int collect_budget(void *budgets, const json_t *budget, struct err *err)
{
	return OOM_IF(json_array_append_new(budgets, json_deep_copy(budget)) < 0, err);
}

json_t *drain_list_budgets(struct api *api, struct err *err)
{
	json_t *budgets = json_array();

	if (api_each(api, DRAIN_BUDGETS_PATH, collect_budget, budgets, err) < 0)
		json_done(&budgets);
	return budgets;
}

/* LabelSelectorRequirement of apimachinery, meta/v1 types.go. */
static bool meets(const json_t *labels, const json_t *requirement)
{
	const json_t *label = json_object_get(labels, json_text_at(requirement, "key"));
	const json_t *values = json_object_get(requirement, "values");
	const char *kind = json_text_at(requirement, "operator");
	bool is_found = label && !json_array_size(values);

	if (strcmp(kind, "Gt") == 0 || strcmp(kind, "Lt") == 0) {
		const char *own = json_string_value(label),
			   *bound = json_string_value(json_array_get(values, 0));

		return own && bound &&
		       (*kind == 'G' ? strtoll(own, NULL, 10) > strtoll(bound, NULL, 10)
				     : strtoll(own, NULL, 10) < strtoll(bound, NULL, 10));
	}
	for (size_t i = 0; i < json_array_size(values); i++)
		is_found |= json_same(label, json_array_get(values, i));
	return is_found == (strcmp(kind, "In") == 0 || strcmp(kind, "Exists") == 0);
}

/* An empty selector covers the whole namespace, and a missing one covers nothing. */
static bool matches(const json_t *labels, json_t *values, const json_t *requirements)
{
	bool is_match = true;
	const char *key = NULL;
	json_t *value = NULL;

	json_object_foreach(values, key, value)
	{
		is_match &= json_same(value, json_object_get(labels, key));
	}
	for (size_t i = 0; i < json_array_size(requirements); i++)
		is_match &= meets(labels, json_array_get(requirements, i));
	return is_match;
}

static bool covers(const json_t *budget, const json_t *pod)
{
	const json_t *selector = json_find(budget, "spec.selector");

	return selector &&
	       json_same(json_find(budget, "metadata.namespace"),
		       json_find(pod, "metadata.namespace")) &&
	       matches(json_find(pod, "metadata.labels"),
		       json_object_get(selector, "matchLabels"),
		       json_object_get(selector, "matchExpressions"));
}

/* One term of an affinity is enough. Its matchFields can only name the Node, which does not change. */
static int visit_misfit(void *labels, const json_t *pod, struct err *err UNUSED)
{
	const json_t *terms = json_find(pod,
		"spec.affinity.nodeAffinity.requiredDuringSchedulingIgnoredDuringExecution.nodeSelectorTerms");
	bool fits = !json_array_size(terms);

	for (size_t i = 0; i < json_array_size(terms); i++)
		fits |= matches(labels, NULL,
			json_object_get(json_array_get(terms, i), "matchExpressions"));
	return !drain_skips(pod) &&
	       !(fits && matches(labels, json_find(pod, "spec.nodeSelector"), NULL));
}

int drain_find_misfit(const struct drain_target *target, struct err *err)
{
	json_t *node CLEANUP(json_done) = NULL;
	const int rc =
		api_get(target->api, PATH("/api/v1/nodes/%s", target->name), &node, err);

	if (rc < 0)
		return rc == -E_NOT_FOUND ? 0 : rc;
	return api_each(target->api, PATH(DRAIN_PODS_PATH, target->name), visit_misfit,
		json_find(node, "metadata.labels"), err);
}

const json_t *drain_find_budget(const json_t *budgets, const json_t *pod)
{
	for (size_t i = 0; i < json_array_size(budgets); i++)
		if (covers(json_array_get(budgets, i), pod))
			return json_array_get(budgets, i);
	return NULL;
}

json_int_t drain_allowed_by(const json_t *budget)
{
	return budget ? json_integer_value(json_find(budget, "status.disruptionsAllowed"))
		      : INT_MAX;
}
