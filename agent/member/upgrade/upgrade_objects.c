/* SPDX-License-Identifier: MIT */
/* The objects of a cluster that belong to its version, as `kubeadm upgrade` changes them. `promenade serve`
 * upgrades flannel, and no upgrade gives nodes the right to leave. */
#include <errno.h>
#include <string.h>

#include "formats/json.h"
#include "kube/assets/blueprint.h"
#include "kube/assets/objects.h"
#include "member/upgrade/merge.h"
#include "member/upgrade/upgrade.h"
#include "role/yaml.h"

static const char *name_of(const json_t *object)
{
	return json_text_at(json_object_get(object, "metadata"), "name");
}

static int params_of(const struct role *role, const struct upgrade_version *version,
	struct cluster_params *ret, struct err *err)
{
	TRY(params_from_role(role, ret, err));
	ret->flannel = false;
	return upgrade_params(ret, role, version, err);
}

int upgrade_rights(struct api *api, const struct role *role,
	const struct upgrade_record *record, struct err *err)
{
	json_t *objects CLEANUP(json_done) = NULL;
	struct cluster_params params;

	TRY(params_of(role, &record->to, &params, err));
	TRY(blueprint_expand(BLUEPRINT_RBAC, &params, &objects, err));
	for (size_t i = 0; i < json_array_size(objects); i++)
		TRY(api_apply(api, json_array_get(objects, i), err));
	return 0;
}

/* v1beta4 has a list of names and values where kubeadm had a map before. */
static int list_arguments(json_t *component)
{
	json_t *map = json_object_get(component, "extraArgs"), *value;
	json_t *list CLEANUP(json_done) = json_array();
	const char *key;

	if (!json_is_object(map))
		return 0;
	json_object_foreach(map, key, value)
	{
		TRY(json_array_append_new(
			list, json_pack("{s:s, s:O}", "name", key, "value", value)));
	}
	return json_object_set(component, "extraArgs", list);
}

static int convert(json_t *config)
{
	kubelet_config_restore_fraction(config);
	if (strcmp(json_text_at(config, "apiVersion"), "kubeadm.k8s.io/v1beta4") != 0)
		return 0;
	TRY(list_arguments(json_object_get(config, "apiServer")));
	TRY(list_arguments(json_object_get(config, "controllerManager")));
	TRY(list_arguments(json_object_get(config, "scheduler")));
	return list_arguments(json_object_get(json_object_get(config, "etcd"), "local"));
}

/* The three sides of merge_upgrade(). */
enum side { BEFORE, AFTER, FOUND, SIDES };

struct sides {
	json_t *of[SIDES];
};

static void sides_done(struct sides *sides)
{
	for (size_t i = 0; i < SIDES; i++)
		json_done(&sides->of[i]);
}

/* Merges a text of a ConfigMap that both a person and the new version have changed, into data.
 * 1: it is no map of YAML, as the Corefile. */
static int merge_text(const struct sides *maps, const char *key, json_t *data)
{
	struct sides documents CLEANUP(sides_done) = {{NULL}};
	json_t *merged CLEANUP(json_done) = NULL;
	struct buf text CLEANUP(buf_done) = BUF_INIT;

	for (size_t i = 0; i < SIDES; i++) {
		const char *side =
			json_text_at(json_object_get(maps->of[i], "data"), key);

		if (yaml_read(side, strlen(side), key, &documents.of[i], NULL) < 0 ||
			!json_is_object(documents.of[i]))
			return 1;
	}
	merged = merge_upgrade(
		documents.of[BEFORE], documents.of[AFTER], documents.of[FOUND]);
	if (!merged || convert(merged) < 0 || yaml_write(merged, &text) < 0)
		return -ENOMEM;
	return json_object_set_new(data, key, json_string(buf_text(&text)));
}

static int merge_texts(const struct sides *maps, json_t *merged, struct strlist *ret_kept,
	struct err *err)
{
	json_t *data = json_object_get(merged, "data"), *text;
	const char *key;

	json_object_foreach(json_object_get(maps->of[AFTER], "data"), key, text)
	{
		const json_t *now = json_object_get(data, key);
		const json_t *old =
			json_object_get(json_object_get(maps->of[BEFORE], "data"), key);
		int rc;

		if (!now || json_equal(now, text) || json_equal(old, text))
			continue;
		rc = merge_text(maps, key, data);
		if (rc > 0 && strcmp(name_of(merged), "kubeadm-config") == 0)
			return err_set(err, E_FORMAT,
				"ConfigMap kube-system/kubeadm-config cannot be read: correct its YAML with 'kubectl -n kube-system edit configmap kubeadm-config'");
		if (rc > 0)
			rc = strlist_printf(ret_kept,
				"'%s' of ConfigMap kube-system/%s was edited and stays as it is; compare it with that of a new cluster",
				key, name_of(merged));
		TRY(OOM_IF(rc < 0, err));
	}
	return 0;
}

/* 1: the section had another tag than the image. */
static int follow_tag(json_t *section, const char *image)
{
	const char *tag = strchr(str_base_name(image), ':');
	const char *found = json_text_at(section, "imageTag");

	if (!tag || !*found || strcmp(found, tag + 1) == 0)
		return 0;
	return json_object_set_new(section, "imageTag", json_string(tag + 1)) < 0
		       ? -ENOMEM
		       : 1;
}

/* By a tag that stayed in kubeadm-config, `kubeadm join` would start an etcd that is too old for
 * the cluster. */
static int follow_tags(json_t *data, const struct cluster_params *params)
{
	static const char key[] = "ClusterConfiguration";
	const char *found = json_text_at(data, key);
	json_t *config CLEANUP(json_done) = NULL;
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	int etcd, dns;

	if (!*found || yaml_read(found, strlen(found), key, &config, NULL) < 0)
		return 0;
	etcd = follow_tag(json_object_get(json_object_get(config, "etcd"), "local"),
		params->images.etcd);
	dns = follow_tag(json_object_get(config, "dns"), params->images.core_dns);
	if (!etcd && !dns)
		return 0;
	if (etcd < 0 || dns < 0 || yaml_write(config, &text) < 0)
		return -ENOMEM;
	return json_object_set_new(data, key, json_string(buf_text(&text)));
}

static json_t *find_object(const json_t *objects, const json_t *object)
{
	for (size_t i = 0; i < json_array_size(objects); i++) {
		json_t *other = json_array_get(objects, i);

		if (strcmp(name_of(other), name_of(object)) == 0 &&
			json_equal(json_object_get(other, "kind"),
				json_object_get(object, "kind")))
			return other;
	}
	return NULL;
}

/* An object that a person has deleted stays away, as kube-proxy does where the network brings
 * its own. The resourceVersion in merged has the server refuse it after a change by another. */
static int upgrade_object(struct api *api, const struct cluster_params *params,
	const json_t *before, json_t *object, struct strlist *ret_kept, struct err *err)
{
	struct sides sides CLEANUP(sides_done) = {
		{json_incref(find_object(before, object)), json_incref(object), NULL}};
	struct buf path CLEANUP(buf_done) = BUF_INIT;
	json_t *merged CLEANUP(json_done) = NULL;
	const char *manager;
	int rc;

	TRY(api_object_path(api, object, &path, err));
	rc = api_get(api, buf_text(&path), &sides.of[FOUND], err);
	if (rc == -E_NOT_FOUND)
		return sides.of[BEFORE] ? 0 : api_apply(api, object, err);
	if (rc < 0)
		return rc;
	manager = json_text_at(
		json_object_get(json_object_get(sides.of[FOUND], "metadata"), "labels"),
		"app.kubernetes.io/managed-by");
	if (*manager) {
		strlist_printf(ret_kept,
			"%s '%s' is managed by %.63s, and stays as it is",
			json_text_at(object, "kind"), name_of(object), manager);
		return 0;
	}
	merged = merge_upgrade(sides.of[BEFORE], object, sides.of[FOUND]);
	TRY(OOM_IF(!merged, err));
	TRY(merge_texts(&sides, merged, ret_kept, err));
	TRY(OOM_IF(follow_tags(json_object_get(merged, "data"), params) < 0, err));
	return json_equal(merged, sides.of[FOUND])
		       ? 0
		       : api_put(api, buf_text(&path), merged, err);
}

int upgrade_objects(struct api *api, const struct role *role,
	const struct upgrade_record *record, struct strlist *ret_kept, struct err *err)
{
	struct sides all CLEANUP(sides_done) = {{NULL}};
	struct cluster_params params;
	json_t *object;
	size_t i;

	/* The CA is for cluster-info, which is left out. */
	TRY(params_of(role, &record->from, &params, err));
	TRY(objects_make(&params, "", &all.of[BEFORE], err));
	TRY(params_of(role, &record->to, &params, err));
	TRY(objects_make(&params, "", &all.of[AFTER], err));
	for (int last = 0; last < 2; last++) {
		json_array_foreach(all.of[AFTER], i, object)
		{
			if ((strcmp(name_of(object), "kubeadm-config") == 0) == last &&
				strcmp(name_of(object), "cluster-info") != 0 &&
				strcmp(name_of(object), "promenade-leave") != 0)
				TRY(upgrade_object(api, &params, all.of[BEFORE], object,
					ret_kept, err));
		}
	}
	return 0;
}
