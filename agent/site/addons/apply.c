/* SPDX-License-Identifier: MIT */
/* Server-side apply and pruning of single objects. */
#include "site/addons/parts.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "crypto/hmac.h"
#include "crypto/secret.h"
#include "formats/json.h"
#include "kube/api/api.h"
#include "kube/api/api_kind.h"
#include "kube/api/api_status.h"
#include "role/role_decode.h"

#define MANAGER "promenade"
#define KEEP_FOREIGN "it existed before Promenade applied it"
#define KEEP_CUSTOM "it is a custom resource"
#define KEEP_ANNOTATION "promenade/keep"
/* Kubernetes' API groups with a dot in their name, which the group of a CRD must have. */
#define BUILT_IN_GROUPS                                                                                                        \
	"admissionregistration.k8s.io apiextensions.k8s.io apiregistration.k8s.io certificates.k8s.io coordination.k8s.io "    \
	"discovery.k8s.io events.k8s.io flowcontrol.apiserver.k8s.io networking.k8s.io node.k8s.io rbac.authorization.k8s.io " \
	"resource.k8s.io scheduling.k8s.io storage.k8s.io storagemigration.k8s.io"

enum stage { DEFINITIONS, DEPENDENCIES, WORKLOADS, WEBHOOKS, STAGE_COUNT };

void addon_tell(const struct addon_round *round, const char *fmt, ...)
{
	char text[2 * ERR_TEXT_MAX];
	va_list args;

	va_start(args, fmt);
	(void)str_show_args(text, sizeof(text), fmt, args);
	va_end(args);
	(void)dprintf(round->output, "%s\n", text);
}

static enum stage stage_of(const char *kind)
{
	if (role_has_word("Namespace CustomResourceDefinition PriorityClass", kind))
		return DEFINITIONS;
	if (role_has_word(
		    "ServiceAccount Secret ConfigMap StorageClass Service ClusterRole ClusterRoleBinding Role RoleBinding",
		    kind))
		return DEPENDENCIES;
	return str_has_suffix(kind, "WebhookConfiguration") ? WEBHOOKS : WORKLOADS;
}

/* api_object_path() would wait half a minute for each kind that does not exist. The next round tries again instead. */
static int find_path(struct api *api, json_t *object, struct buf *ret, struct err *err)
{
	const char *version = json_text_at(object, "apiVersion"),
		   *name = json_text_at(object, "kind");
	struct buf root CLEANUP(buf_done) = BUF_INIT;
	json_t *list CLEANUP(json_done) = NULL;
	struct api_kind kind;

	TRY(api_kind_root(version, &root, err));
	if (!api_kind_builtin(version, name, &kind)) {
		if (api_get(api, root.bytes, &list, err) < 0 && err->code != -E_NOT_FOUND)
			return err->code;
		if (!api_kind_discover(list, name, &kind))
			return err_set(err, E_NOT_YET,
				"the cluster does not have that kind in %s yet", version);
	}
	if (!kind.namespaced)
		(void)json_object_del(json_object_get(object, "metadata"), "namespace");
	return api_object_path(api, object, ret, err);
}

static int find_manager(const json_t *live, const char *operation)
{
	const json_t *entries = json_find(live, "metadata.managedFields");

	for (size_t i = 0; i < json_array_size(entries); i++)
		if (strcmp(json_text_at(json_array_get(entries, i), "manager"),
			    MANAGER) == 0 &&
			strcmp(json_text_at(json_array_get(entries, i), "operation"),
				operation) == 0)
			return (int)i;
	return -1;
}

/* An upgrade on a control plane updates objects, and the API server counts that as another manager than this apply. */
static int release_upgraded(
	struct api *api, const char *path, const json_t *live, struct err *err)
{
	json_t *patch CLEANUP(json_done) = NULL;
	const int index = find_manager(live, "Update");

	if (index < 0)
		return 0;
	patch = json_pack("{s:{s:O, s:o}}", "metadata", "resourceVersion",
		json_find(live, "metadata.resourceVersion"), "managedFields",
		json_copy(json_find(live, "metadata.managedFields")));
	TRY(OOM_IF(json_array_remove(
			   json_find(patch, "metadata.managedFields"), (size_t)index) < 0,
		err));
	return api_patch(api, API_PATCH_MERGE, path, patch, NULL, err);
}

/* A ConfigMap is released only afterwards, because the upgrade may have merged manual edits into it. */
static int send_object(struct api *api, const char *path, const json_t *object,
	const json_t *live, json_t **ret, struct err *err)
{
	const char *kind = json_text_at(object, "kind");

	if (strcmp(kind, "ConfigMap") != 0)
		TRY(release_upgraded(api, path, live, err));
	/* A Job cannot be changed. Helm runs a hook again in the same way. */
	if (live && strcmp(kind, "Job") == 0 &&
		json_object_get(
			json_find(live, "metadata.annotations"), "helm.sh/hook") &&
		find_manager(live, "Apply") >= 0)
		TRY(api_delete_object(api, path, live, err));
	TRY(api_patch(api, API_PATCH_APPLY,
		PATH("%s?fieldManager=" MANAGER "&fieldValidation=Strict", path), object,
		ret, err));
	return release_upgraded(api, path, *ret, err);
}

static int digest_of(const struct addon_round *round, const json_t *object, char ret[65],
	struct err *err)
{
	char *text CLEANUP(secret_text_free) = json_dumps(object, JSON_SORT_KEYS);
	uint8_t code[32];

	TRY(OOM_IF(!text || !hmac_sha256(round->salt.bytes, round->salt.len, BUF_OF(text),
				    code),
		err));
	str_hex32(code, ret);
	ret[16] = '\0'; /* the whole record must fit into one ConfigMap */
	return 0;
}

int addon_list_at_risk(const struct addon_round *round, bool is_pruning,
	struct strlist *ret, struct err *err)
{
	const char *key;
	json_t *entry;

	json_object_foreach(round->record, key, entry)
	{
		const json_t *item = json_object_get(round->items, key);
		char digest[65] = "";

		if (!json_object_get(entry, "digest") ||
			(item ? json_is_true(json_object_get(item, "builtIn"))
			      : !is_pruning))
			continue;
		if (item)
			TRY(digest_of(
				round, json_object_get(item, "object"), digest, err));
		if (strcmp(json_text_at(entry, "digest"), digest) != 0)
			strlist_add(ret, key);
	}
	return OOM_IF(ret->failed, err);
}

static const char *why_needed(const json_t *item)
{
	const char *name = json_find_text(item, "object.metadata.name");

	if (role_has_word("kubeadm-config kubelet-config cluster-info", name) ||
		(str_has_prefix(name, "kubeadm:") &&
			!json_is_true(json_object_get(item, "builtIn"))))
		return "the cluster needs it";
	if (json_object_get(item, "twin") &&
		strcmp(json_find_text(item, "object.kind"), "Secret") == 0)
		return "it has generated values";
	return json_string_value(json_object_get(item, "keep"));
}

static const char *why_keep(
	const struct addon_round *round, const json_t *item, const json_t *live)
{
	bool is_ours = !live || json_is_true(json_object_get(item, "builtIn")) ||
		       find_manager(live, "Apply") >= 0;
	const char *key;
	json_t *entry;

	/* By UID, because the key changes if a manifest gains a namespace. */
	json_object_foreach(round->record, key, entry)
	{
		if (!json_equal(json_object_get(entry, "uid"),
			    json_find(live, "metadata.uid")))
			continue;
		if (json_object_get(entry, "keep"))
			return json_text_at(entry, "keep");
		is_ours = true;
	}
	return is_ours ? why_needed(item) : KEEP_FOREIGN;
}

static int record_item(const struct addon_round *round, const char *key, const char *path,
	const json_t *object, const char *digest, const char *keep)
{
	return json_object_set_new(round->record, key,
		json_pack("{s:s, s:s, s:s*, s:s*}", "path", path, "uid",
			json_find_text(object, "metadata.uid"), "digest", digest, "keep",
			keep));
}

static int apply_item(
	struct addon_round *round, const char *key, const json_t *item, struct err *err)
{
	json_t *live CLEANUP(json_done) = NULL, *answer CLEANUP(json_done) = NULL,
		     *object = json_object_get(item, "object");
	const json_t *known = json_object_get(round->record, key);
	struct buf path CLEANUP(buf_done) = BUF_INIT;
	const char *keep;
	char digest[65];

	TRY(digest_of(round, object, digest, err));
	if (strcmp(json_text_at(known, "digest"), digest) == 0)
		return OOM_IF(json_object_set_new(round->in_use,
				      json_text_at(known, "uid"), json_true()) < 0,
			err);
	TRY(find_path(round->api, object, &path, err));
	if (api_get(round->api, path.bytes, &live, err) < 0 && err->code != -E_NOT_FOUND)
		return err->code;
	if (json_find(live, "metadata.deletionTimestamp"))
		return err_set(err, E_NOT_YET, "it is still terminating");
	if (live && round->is_incomplete &&
		(json_is_true(json_object_get(item, "builtIn")) ||
			json_object_get(item, "yields")))
		return 0;
	/* Once an object has been applied, nothing in it shows that it was there before. */
	keep = why_keep(round, item, live);
	if (keep && strcmp(keep, KEEP_FOREIGN) == 0) {
		TRY(OOM_IF(
			record_item(round, key, path.bytes, live, NULL, KEEP_FOREIGN) < 0,
			err));
		TRY(addon_save_record(round, err));
	}
	TRY(OOM_IF(json_object_set_new(round->in_use,
			   json_find_text(live, "metadata.uid"), json_true()) < 0 ||
			   generated_keep(round, key, item, live) < 0 ||
			   pod_network_keep_defaults(object, live) < 0,
		err));
	TRY(send_object(round->api, path.bytes, object, live, &answer, err));
	if (!json_equal(json_find(live, "metadata.resourceVersion"),
		    json_find(answer, "metadata.resourceVersion")))
		addon_tell(round, "+%s %s", live ? "updated" : "created", key);
	return OOM_IF(record_item(round, key, path.bytes, answer, digest,
			      why_keep(round, item, live)) < 0,
		err);
}

/* The API server's own words follow the request. Those about a Secret can quote its values. */
static void tell_failure(
	const struct addon_round *round, const char *key, const struct err *err)
{
	const char *conflict = strstr(err->text, "Apply failed with");

	if (conflict)
		addon_tell(round,
			"!%s is not applied, because somebody else has changed it (see \"Conflicts\" in how-to/add-ons.md): %s",
			key, conflict);
	else if (str_has_prefix(key, "Secret ") && strstr(err->text, "typed patch"))
		addon_tell(round,
			"!%s is not applied: it has an unknown field, or a value that is not text",
			key);
	else
		addon_tell(round, "!%s is not applied: %s", key, err->text);
}

void addon_apply_all(struct addon_round *round)
{
	const char *key;
	json_t *item;

	for (enum stage stage = DEFINITIONS; stage < STAGE_COUNT; stage++) {
		json_object_foreach(round->items, key, item)
		{
			struct err err = ERR_INIT;

			if (stage_of(json_find_text(item, "object.kind")) != stage ||
				apply_item(round, key, item, &err) == 0)
				continue;
			tell_failure(round, key, &err);
			round->has_failed = true;
			if (err.code == -E_NET || err.code == -E_TIMEOUT)
				return;
		}
	}
}

/* Why deleting the object could destroy more than the object itself, or NULL. */
static const char *find_danger(const json_t *object)
{
	const char *version = json_text_at(object, "apiVersion");

	if (role_has_word(
		    "Namespace CustomResourceDefinition PersistentVolume PersistentVolumeClaim Node",
		    json_text_at(object, "kind")) ||
		strcmp(json_find_text(object,
			       "spec.persistentVolumeClaimRetentionPolicy.whenDeleted"),
			"Delete") == 0)
		return "data could be lost with it";
	if (strcmp(json_text_at(json_find(object, "metadata.annotations"),
			   "helm.sh/resource-policy"),
		    "keep") == 0)
		return "its resource policy is 'keep'";
	if (strchr(version, '.') &&
		!role_has_word(BUILT_IN_GROUPS,
			PATH("%.*s", (int)strcspn(version, "/"), version)))
		return KEEP_CUSTOM;
	return NULL;
}

const char *addon_why_keep_item(const json_t *item)
{
	const json_t *object = json_object_get(item, "object");
	const char *keep = why_needed(item);

	if (keep)
		return keep;
	return json_find(object, "metadata.annotations." KEEP_ANNOTATION)
		       ? "it has the annotation " KEEP_ANNOTATION
		       : find_danger(object);
}

static int why_keep_live(struct api *api, const json_t *entry, const json_t *live,
	const char **ret, struct err *err)
{
	const char *path = json_text_at(entry, "path"),
		   *version = json_text_at(live, "apiVersion");
	const struct str_path collection =
		str_path("%.*s", (int)(str_base_name(path) - path) - 1, path);
	int rc;

	*ret = json_string_value(json_object_get(entry, "keep"));
	if (!*ret)
		*ret = find_danger(live);
	/* An object with nothing but a name has no manager at all. */
	if (!*ret && json_find(live, "metadata.managedFields") &&
		find_manager(live, "Apply") < 0)
		*ret = "somebody else manages it now";
	if (*ret || !strchr(version, '.'))
		return 0;
	/* A CRD can add a kind to a built-in group. */
	rc = api_get(api,
		PATH("/apis/apiextensions.k8s.io/v1/customresourcedefinitions/%s.%.*s",
			str_base_name(collection.text), (int)strcspn(version, "/"),
			version),
		NULL, err);
	if (rc == 0)
		*ret = KEEP_CUSTOM;
	return rc == -E_NOT_FOUND ? 0 : rc;
}

/* Reads a recorded object. ret stays NULL if it is gone or replaced, or if the operator has taken it over. */
static int read_recorded(
	struct api *api, const json_t *entry, json_t **ret, struct err *err)
{
	const char *path = json_text_at(entry, "path");
	json_t *live CLEANUP(json_done) = NULL;

	if (!str_has_prefix(path, "/api"))
		return 0;
	if (api_get(api, path, &live, err) < 0 && err->code != -E_NOT_FOUND)
		return err->code;
	if (json_equal(json_find(live, "metadata.uid"), json_object_get(entry, "uid")) &&
		!json_find(live, "metadata.annotations." KEEP_ANNOTATION))
		*ret = json_incref(live);
	return 0;
}

int addon_why_keep_entry(
	struct api *api, const json_t *entry, const char **ret, struct err *err)
{
	json_t *live CLEANUP(json_done) = NULL;

	TRY(read_recorded(api, entry, &live, err));
	if (live)
		return why_keep_live(api, entry, live, ret, err);
	*ret = "it has the annotation " KEEP_ANNOTATION
	       ", or the object that was applied no longer exists";
	return 0;
}

/* 1: the object stays in the record. held collects the charts that are kept for their hook. */
static int prune(const struct addon_round *round, const char *key, const json_t *entry,
	json_t *held, struct err *err)
{
	const char *holder = hooks_holder(round->addons, entry), *keep = NULL;
	json_t *live CLEANUP(json_done) = NULL;

	if (!json_object_get(round->in_use, json_text_at(entry, "uid")))
		TRY(read_recorded(round->api, entry, &live, err));
	if (!live)
		return 0;
	if (holder)
		return json_object_set(held, holder, json_true()) < 0 ? ERR_OOM(err) : 1;
	TRY(why_keep_live(round->api, entry, live, &keep, err));
	if (keep) {
		addon_tell(round,
			"!%s is no longer in the cluster file, and is kept because %s",
			key, keep);
		return 1;
	}
	TRY(api_delete_object(round->api, json_text_at(entry, "path"), live, err));
	addon_tell(round, "+pruned %s", key);
	return 0;
}

static void prune_stage(struct addon_round *round, enum stage stage, json_t *held)
{
	const char *key;
	json_t *entry;
	void *next;

	json_object_foreach_safe(round->record, next, key, entry)
	{
		const bool is_held = hooks_holder(round->addons, entry) != NULL;
		struct err err = ERR_INIT;
		int rc;

		if (json_object_get(round->items, key) ||
			stage_of(PATH("%.*s", (int)strcspn(key, ". "), key)) != stage)
			continue;
		if (round->has_failed && !is_held) {
			addon_tell(round,
				"!%s is not pruned while other objects cannot be applied",
				key);
			continue;
		}
		/* It is applied again if it returns, but a chart that was never removed must not repeat its install hooks. */
		if (!is_held || !str_has_prefix(key, "Job.batch "))
			(void)json_object_del(entry, "digest");
		rc = prune(round, key, entry, held, &err);
		if (rc < 0)
			addon_tell(round, "!%s is not pruned: %s", key, err.text);
		if (rc == 0)
			(void)json_object_del(round->record, key);
	}
}

/* Webhooks go first, because they would block everything else once their pods are gone. */
void addon_prune_all(struct addon_round *round)
{
	json_t *held CLEANUP(json_done) = json_object(), *value;
	struct err err = ERR_INIT;
	const char *source;

	if (hooks_confirm(round, &err) < 0)
		addon_tell(round, "!confirm the removal of a chart: %s", err.text);
	for (unsigned int stage = STAGE_COUNT; stage-- > 0;)
		prune_stage(round, stage, held);
	json_object_foreach(held, source, value)
	{
		addon_tell(round,
			"!%s is no longer in the cluster file, and its objects are kept because of its pre-delete hook: " ADDON_HOOK_ADVICE,
			source);
	}
}
