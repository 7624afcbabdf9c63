/* SPDX-License-Identifier: MIT */
#include "kube/config/overlay.h"

#include <string.h>

#include "crypto/verify.h"
#include "formats/json.h"
#include "kube/assets/host_path.h"
#include "kube/assets/manifests.h"
#include "role/role.h"

/* Stands for the digest of blueprints/audit_policy.yaml. Raise it to roll a new policy out. */
#define AUDIT_REVISION "1"

const struct role_component *overlay_section(
	const struct role_cluster *cluster, enum component component)
{
	const struct role_component *const sections[COMPONENT_COUNT] = {&cluster->etcd,
		&cluster->api_server, &cluster->controller_manager, &cluster->scheduler};

	return sections[component];
}

const char *overlay_kubeadm_path(enum component component)
{
	static const char *const paths[COMPONENT_COUNT] = {
		"etcd.local", "apiServer", "controllerManager", "scheduler"};

	return paths[component];
}

/* Sorted by name, so that the order in the role does not matter. */
static int add_flag(json_t *overlay, const char *name, const char *value)
{
	json_t *list = json_object_get(overlay, "extraArgs"),
	       *item = json_pack("{s:s, s:s}", "name", name, "value", value);
	size_t at = json_array_size(list);

	while (at && strcmp(json_text_at(json_array_get(list, at - 1), "name"), name) > 0)
		at--;
	return list ? json_array_insert_new(list, at, item)
		    : json_push(overlay, "extraArgs", item);
}

static int add_volume(json_t *overlay, const struct host_mount *mount)
{
	return json_push(overlay, "extraVolumes",
		json_pack("{s:s, s:s, s:s, s:s*, s:o*}", "name", mount->name, "hostPath",
			mount->host, "mountPath", mount->inside, "pathType", mount->type,
			"readOnly", mount->read_only ? json_true() : NULL));
}

static bool is_covered(const json_t *overlay, const char *path)
{
	const json_t *volumes = json_object_get(overlay, "extraVolumes");

	for (size_t i = 0; i < json_array_size(volumes); i++) {
		const char *top = json_text_at(json_array_get(volumes, i), "mountPath");

		if (str_has_suffix(top, "/") ? str_has_prefix(PATH("%s/", path), top)
					     : str_is_beneath(path, top))
			return true;
	}
	return false;
}

static int add_file(
	json_t *overlay, enum component component, const char *path, const char *digest)
{
	const bool is_visible = component != COMPONENT_SCHEDULER &&
				str_is_beneath(path, component == COMPONENT_ETCD
							     ? "/etc/kubernetes/pki/etcd"
							     : "/etc/kubernetes/pki");
	char name[65];

	TRY(json_object_set_new(
		json_ensure(overlay, "files"), path, json_string(digest)));
	if (is_visible || is_covered(overlay, path))
		return 0;
	TRY(verify_sha256_of(path, strlen(path), name, NULL));
	return add_volume(overlay,
		&(struct host_mount){PATH("file-%.12s", name), path, path, "File", true});
}

static int add_audit(json_t *overlay, const struct role_map *own)
{
	static const char *const flags[][2] = {{"audit-log-maxage", "30"},
		{"audit-log-maxbackup", "5"}, {"audit-log-maxsize", "50"},
		{"audit-log-path", OVERLAY_AUDIT_DIR "/audit.log"},
		{"audit-policy-file", OVERLAY_AUDIT_FILE}};

	for (size_t i = 0; i < ARRAY_LEN(flags); i++)
		if (!role_map_get(own, flags[i][0]))
			TRY(add_flag(overlay, flags[i][0], flags[i][1]));
	if (!role_map_get(own, "audit-policy-file"))
		TRY(add_file(overlay, COMPONENT_API_SERVER, OVERLAY_AUDIT_FILE,
			AUDIT_REVISION));
	if (is_covered(overlay, OVERLAY_AUDIT_DIR))
		return 0;
	return add_volume(
		overlay, &(struct host_mount){"promenade-audit", OVERLAY_AUDIT_DIR,
				 OVERLAY_AUDIT_DIR, "DirectoryOrCreate", false});
}

static int add_names(json_t *overlay, const char *key, const struct strlist *names)
{
	for (size_t i = 0; i < names->count; i++)
		TRY(json_push(overlay, key, json_string(names->items[i])));
	return 0;
}

static int add_section(
	json_t *overlay, const struct role_component *section, enum component component)
{
	for (size_t i = 0; i < section->args.count; i++)
		TRY(add_flag(overlay, section->args.items[i].key,
			section->args.items[i].value));
	for (size_t i = 0; i < section->volume_count; i++) {
		const struct role_volume *volume = &section->volumes[i];

		TRY(add_volume(overlay, &(struct host_mount){volume->name,
						volume->mount_path, volume->host_path,
						volume->path_type, volume->read_only}));
	}
	for (size_t i = 0; i < section->variable_count; i++) {
		const struct role_variable *variable = &section->variables[i];

		TRY(json_push(overlay, "extraEnvs",
			json_pack("{s:s, s:s*, s:o*}", "name", variable->name, "value",
				variable->value, "valueFrom",
				json_loads(variable->value_from, 0, NULL))));
	}
	for (size_t i = 0; i < section->file_count; i++) {
		const struct role_pod_file *file = &section->files[i];
		char digest[65];

		if (file->content)
			TRY(verify_sha256_of(
				file->content, strlen(file->content), digest, NULL));
		TRY(add_file(overlay, component, file->path,
			file->content ? digest : file->sealed));
	}
	TRY(add_names(overlay,
		component == COMPONENT_ETCD ? "serverCertSANs" : "certSANs",
		&section->names));
	return add_names(overlay, "peerCertSANs", &section->peer_names);
}

static int fill(
	json_t *overlay, const struct role_cluster *cluster, enum component component)
{
	const struct role_component *section = overlay_section(cluster, component);

	TRY(add_section(overlay, section, component));
	if (component != COMPONENT_API_SERVER)
		return 0;
	if (*cluster->secrets.encryption_key &&
		!role_map_get(&section->args, OVERLAY_ENCRYPTION_FLAG)) {
		TRY(add_flag(overlay, OVERLAY_ENCRYPTION_FLAG, OVERLAY_ENCRYPTION_FILE));
		TRY(add_file(overlay, component, OVERLAY_ENCRYPTION_FILE,
			cluster->secrets.encryption_key));
	}
	return cluster->audit ? add_audit(overlay, &section->args) : 0;
}

json_t *overlay_make(const struct role_cluster *cluster, enum component component)
{
	json_t *overlay CLEANUP(json_done) = json_object();

	return cluster && fill(overlay, cluster, component) < 0 ? NULL
								: json_incref(overlay);
}

json_t *overlay_make_all(const struct role_cluster *cluster)
{
	json_t *all CLEANUP(json_done) = json_object();

	for (enum component i = COMPONENT_ETCD; i < COMPONENT_COUNT; i++) {
		json_t *overlay CLEANUP(json_done) = overlay_make(cluster, i);

		if (!overlay ||
			(json_object_size(overlay) &&
				json_object_set(all, component_name(i), overlay) < 0))
			return NULL;
	}
	return json_incref(all);
}

json_t *overlay_of(const json_t *object)
{
	json_t *overlay = json_loads(json_find_text(object, OVERLAY_ANNOTATION), 0, NULL);

	return overlay ? overlay : json_object();
}

json_t *overlay_flags(const json_t *overlay)
{
	json_t *flags CLEANUP(json_done) = json_object(), *item;
	size_t i;

	json_array_foreach(json_object_get(overlay, "extraArgs"), i, item)
	{
		if (json_push(flags, json_text_at(item, "name"),
			    json_string(json_text_at(item, "value"))) < 0)
			return NULL;
	}
	/* The API server refuses to start with both. */
	if (json_object_get(flags, "authorization-config") &&
		!json_object_get(flags, "authorization-mode") &&
		json_put(flags, "authorization-mode", json_array()) < 0)
		return NULL;
	return json_incref(flags);
}
