/* SPDX-License-Identifier: MIT */
/* The keys by which objects are known. */
#include "site/addons/parts.h"

#include <string.h>

#include "formats/json.h"
#include "kube/api/api_kind.h"
#include "role/role_decode.h"

/* Cluster-scoped kinds that api_kind_builtin() does not know. */
#define OTHER_CLUSTER_KINDS                                                                                         \
	"DeviceClass FlowSchema MutatingAdmissionPolicy MutatingAdmissionPolicyBinding PriorityLevelConfiguration " \
	"ValidatingAdmissionPolicy ValidatingAdmissionPolicyBinding VolumeAttributesClass"

struct str_path addon_key(const json_t *object)
{
	const char *version = json_text_at(object, "apiVersion"),
		   *slash = strchr(version, '/');
	const char *namespace = json_find_text(object, "metadata.namespace");

	return str_path("%s%s%.*s %s%s%s", json_text_at(object, "kind"), slash ? "." : "",
		slash ? (int)(slash - version) : 0, version, namespace,
		*namespace ? "/" : "", json_find_text(object, "metadata.name"));
}

struct str_path addon_identity(const char *key)
{
	const int kind_len = (int)strcspn(key, ". "), type_len = (int)strcspn(key, " ");
	const struct str_path name = str_path("%.*s", kind_len, key);
	const char *slash = strchr(key + type_len, '/');
	struct api_kind kind = {
		.namespaced = !role_has_word(OTHER_CLUSTER_KINDS, name.text)};

	IGNORE_RESULT(api_kind_builtin(
		kind_len == type_len
			? "v1"
			: PATH("%.*s/v1", type_len - kind_len - 1, key + kind_len + 1),
		name.text, &kind));
	if (!slash || (kind.namespaced && !str_has_prefix(key + type_len, " default/")))
		return str_path("%s", key);
	return str_path("%.*s %s", type_len, key, slash + 1);
}

json_t *addon_add_item(json_t *items, json_t *object)
{
	json_t *item = json_pack("{s:O}", "object", object);

	return json_object_set_new(items, addon_key(object).text, item) < 0 ? NULL : item;
}
