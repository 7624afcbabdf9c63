/* SPDX-License-Identifier: MIT */
/* The three-way merge between an object's last overlay, the new one, and the object as it is. */
#include "kube/config/overlay.h"

#include <errno.h>
#include <string.h>

#include "formats/json.h"
#include "kube/api/api_status.h"
#include "kube/assets/host_path.h"
#include "kube/assets/manifests.h"
#include "kube/assets/settings.h"
#include "role/role_decode.h"

/* The parts of a pod that an overlay changes. Each is compared as a map by name. */
enum part { FLAGS, VARIABLES, VOLUMES, PART_COUNT };

/* These depend on how and when the machine joined, so a difference is not a manual edit. */
#define INCIDENTAL                                                                                                 \
	"initial-cluster initial-cluster-state permit-port-sharing cluster-name etcd-data flexvolume-dir etc-pki " \
	"etc-ca-certificates etc-pki-ca-trust etc-pki-tls-certs usr-share-ca-certificates usr-local-share-ca-certificates"

/* A volume is [hostPath, type, mountPath, readOnly]. A self-hosted pod has defaults filled in, which must not count. */
static json_t *pack_volume(const char *host, const char *type, const json_t *mount)
{
	return json_pack("[s, s, s, b]", host, type, json_text_at(mount, "mountPath"),
		json_is_true(json_object_get(mount, "readOnly")));
}

static json_t *pack_variable(const json_t *item)
{
	json_t *copy = json_deep_copy(item);

	(void)json_object_del(json_find(copy, "valueFrom.fieldRef"), "apiVersion");
	if (!*json_text_at(copy, "value"))
		(void)json_object_del(copy, "value");
	return copy;
}

static json_t *part_of_pod(const json_t *pod, enum part part)
{
	json_t *ret CLEANUP(json_done) = json_object(), *item;
	size_t i;

	if (part == FLAGS)
		return settings_flags_of(pod);
	json_array_foreach(json_object_get(manifest_container(pod),
				   part == VOLUMES ? "volumeMounts" : "env"),
		i, item)
	{
		const char *name = json_text_at(item, "name");
		const json_t *host = json_object_get(
			api_json_find(json_find(pod, "spec.volumes"), "name", name),
			"hostPath");

		if (json_object_set_new(ret, name,
			    part == VOLUMES ? pack_volume(json_text_at(host, "path"),
						      json_text_at(host, "type"), item)
					    : pack_variable(item)) < 0)
			return NULL;
	}
	return json_incref(ret);
}

/* The part as it is in the default pod with this overlay. */
static json_t *part_with(const json_t *standard, const json_t *overlay, enum part part)
{
	json_t *ret CLEANUP(json_done) = part_of_pod(standard, part), *item;
	size_t i;

	if (part == FLAGS) {
		if (json_object_update_new(ret, overlay_flags(overlay)) < 0)
			return NULL;
		if (!json_array_size(json_object_get(ret, "authorization-mode")))
			(void)json_object_del(ret, "authorization-mode");
		return json_incref(ret);
	}
	json_array_foreach(
		json_object_get(overlay, part == VOLUMES ? "extraVolumes" : "extraEnvs"),
		i, item)
	{
		if (json_object_set_new(ret, json_text_at(item, "name"),
			    part == VOLUMES
				    ? pack_volume(json_text_at(item, "hostPath"),
					      json_text_at(item, "pathType"), item)
				    : pack_variable(item)) < 0)
			return NULL;
	}
	return json_incref(ret);
}

static void remove_named(json_t *list, const char *name)
{
	for (size_t i = json_array_size(list); i-- > 0;) {
		const json_t *item = json_array_get(list, i);

		if (strcmp(json_is_string(item) ? json_string_value(item)
						: json_text_at(item, "name"),
			    name) == 0)
			(void)json_array_remove(list, i);
	}
}

static int set_flag(json_t *pod, const char *name, json_t *values)
{
	json_t *container = manifest_container(pod);

	settings_remove_flag(json_object_get(container, "command"), name);
	settings_remove_flag(json_object_get(container, "args"), name);
	for (size_t i = 0; i < json_array_size(values); i++)
		TRY(json_push(container, "command",
			json_sprintf("--%s=%s", name,
				json_string_value(json_array_get(values, i)))));
	return strcmp(name, "anonymous-auth") == 0 ? settings_fit_probes(pod) : 0;
}

static int set_variable(json_t *pod, const char *name, json_t *item)
{
	remove_named(json_object_get(manifest_container(pod), "env"), name);
	return item ? json_push(manifest_container(pod), "env", json_incref(item)) : 0;
}

/* A second mount at one path would make the pod invalid, so the one that is there stays. */
static int set_volume(json_t *pod, const char *name, json_t *volume)
{
	json_t *mounts = json_object_get(manifest_container(pod), "volumeMounts");
	struct host_mount mount = {
		.name = name, .read_only = json_is_true(json_array_get(volume, 3))};

	remove_named(mounts, name);
	remove_named(json_find(pod, "spec.volumes"), name);
	if (!volume)
		return 0;
	TRY(json_unpack(volume, "[sss]", &mount.host, &mount.type, &mount.inside));
	return api_json_find(mounts, "mountPath", mount.inside)
		       ? 0
		       : host_path_mount(pod, &mount);
}

static json_t *as_written(const json_t *overlay, const char *name, json_t *packed)
{
	json_t *item = api_json_find(json_object_get(overlay, "extraEnvs"), "name", name);

	return json_object_get(item, "valueFrom") ? item : packed;
}

static int update_part(
	json_t *pod, const json_t *standard, const json_t *overlay, enum part part)
{
	static int (*const set[PART_COUNT])(json_t *, const char *, json_t *) = {
		set_flag, set_variable, set_volume};
	json_t *last CLEANUP(json_done) = overlay_of(pod),
		     *found CLEANUP(json_done) = part_of_pod(pod, part);
	json_t *before CLEANUP(json_done) = part_with(standard, last, part);
	json_t *after CLEANUP(json_done) = part_with(standard, overlay, part), *value;
	const char *name;

	if (!found || !before || !after)
		return -ENOMEM;
	json_object_foreach(before, name, value)
	{
		if (!json_equal(value, json_object_get(after, name)) &&
			json_equal(value, json_object_get(found, name)))
			TRY(set[part](pod, name, NULL));
	}
	json_object_foreach(after, name, value)
	{
		const json_t *old = json_object_get(before, name);

		if (!json_equal(value, old) &&
			json_same(old, json_object_get(found, name)))
			TRY(set[part](pod, name,
				part == VARIABLES ? as_written(overlay, name, value)
						  : value));
	}
	return 0;
}

static int annotate(json_t *object, const json_t *overlay)
{
	char *text CLEANUP(str_free) = json_dumps(overlay, JSON_COMPACT | JSON_SORT_KEYS);

	if (json_object_size(overlay))
		return json_put(object, OVERLAY_ANNOTATION, json_string(text));
	(void)json_object_del(json_find(object, "metadata.annotations"),
		strrchr(OVERLAY_ANNOTATION, '.') + 1);
	return overlay ? 0 : -ENOMEM;
}

int overlay_update_pod(json_t *pod, const json_t *standard, const json_t *overlay)
{
	const bool encrypts = strcmp(manifest_flag(pod, OVERLAY_ENCRYPTION_FLAG),
				      OVERLAY_ENCRYPTION_FILE) == 0;

	for (enum part part = FLAGS; part < PART_COUNT; part++)
		TRY(update_part(pod, standard, overlay, part));
	/* The other control planes rely on this server being able to read what they encrypt. */
	if (encrypts && !*manifest_flag(pod, OVERLAY_ENCRYPTION_FLAG))
		TRY(host_path_set_flag(
			pod, OVERLAY_ENCRYPTION_FLAG, OVERLAY_ENCRYPTION_FILE));
	return annotate(pod, overlay);
}

int overlay_list_edits(const json_t *pod, const json_t *standard, struct strlist *ret)
{
	static const char *const prefixes[PART_COUNT] = {"--", "$", "volume "};
	json_t *last CLEANUP(json_done) = overlay_of(pod);

	for (enum part part = FLAGS; part < PART_COUNT; part++) {
		json_t *found CLEANUP(json_done) = part_of_pod(pod, part),
			      *wanted CLEANUP(json_done) =
				      part_with(standard, last, part);
		json_t *both CLEANUP(json_done) = json_copy(found), *value;
		const char *name;

		TRY(json_object_update(both, wanted));
		json_object_foreach(both, name, value)
		{
			if (!role_has_word(INCIDENTAL, name) &&
				!json_equal(json_object_get(found, name),
					json_object_get(wanted, name)))
				TRY(strlist_printf(ret, "%s%s", prefixes[part], name));
		}
	}
	return 0;
}

static void remove_listed(json_t *from, const json_t *list)
{
	for (size_t i = 0; i < json_array_size(list); i++) {
		const json_t *item = json_array_get(list, i);
		const char *name = json_is_string(item) ? json_string_value(item)
							: json_text_at(item, "name");

		remove_named(from, name);
		(void)json_object_del(from, name);
	}
}

/* Before v1beta4, extraArgs is a map. */
static int update_list(json_t *section, const char *key, const json_t *before,
	const json_t *after, bool is_map)
{
	json_t *found = json_object_get(section, key), *item;
	size_t i;

	remove_listed(found, json_object_get(before, key));
	remove_listed(found, json_object_get(after, key));
	if (!json_array_size(found) && !json_object_size(found))
		(void)json_object_del(section, key);
	json_array_foreach(json_object_get(after, key), i, item)
	{
		TRY(is_map ? json_object_set(json_ensure(section, key),
				     json_text_at(item, "name"),
				     json_object_get(item, "value"))
			   : json_push(section, key, json_incref(item)));
	}
	return 0;
}

int overlay_update_kubeadm(json_t *map, json_t *config, const json_t *overlays)
{
	static const char *const names[] = {"certSANs", "serverCertSANs", "peerCertSANs"};
	const bool is_old =
		strcmp(json_text_at(config, "apiVersion"), "kubeadm.k8s.io/v1beta4") != 0;
	json_t *last CLEANUP(json_done) = overlay_of(map);

	for (enum component i = COMPONENT_ETCD; i < COMPONENT_COUNT; i++) {
		const json_t *before = json_object_get(last, component_name(i)),
			     *after = json_object_get(overlays, component_name(i));
		json_t *section = before || after
					  ? json_ensure(config, overlay_kubeadm_path(i))
					  : NULL;

		TRY(update_list(section, "extraArgs", before, after, is_old));
		if (!is_old)
			TRY(update_list(section, "extraEnvs", before, after, false));
		if (i != COMPONENT_ETCD) /* kubeadm has no such key for etcd */
			TRY(update_list(section, "extraVolumes", before, after, false));
		for (size_t k = 0; k < ARRAY_LEN(names); k++)
			TRY(update_list(section, names[k], before, after, false));
	}
	return annotate(map, overlays);
}
