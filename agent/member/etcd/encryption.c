/* SPDX-License-Identifier: MIT */
#include "member/etcd/encryption.h"

#include <stdio.h>
#include <string.h>

#include "base/fs.h"
#include "base/fs_copy.h"
#include "crypto/secret.h"
#include "formats/json.h"
#include "kube/assets/manifests.h"
#include "kube/config/overlay.h"
#include "kube/etcd/data_dir.h"
#include "kube/etcd/etcd_files.h"
#include "member/data/at_rest.h"
#include "role/yaml.h"

#define FLAG "encryption-provider-config"
#define KIND "EncryptionConfig" /* the legacy name, and a prefix of the current one */
#define SOCKET_SCHEME "unix://"

struct needs {
	const struct fs_map *db;
	const struct strlist *keys; /* that its values name, as PROVIDER:NAME */
};

static bool read_config(const struct env *env, const char *path, struct buf *ret)
{
	return env_read(env, path, ret, NULL) == 0 && strstr(buf_text(ret), KIND);
}

/* The providers of all resources in one list; NULL: the file is no EncryptionConfiguration that
 * can be read here. The parser's message is dropped, because it might quote a key. */
static json_t *read_providers(const struct env *env, const char *path)
{
	struct buf text CLEANUP(secret_done) = BUF_INIT;
	json_t *config CLEANUP(json_done) = NULL, *providers;
	const json_t *resources;

	if (!read_config(env, path, &text) ||
		yaml_read(text.bytes, text.len, path, &config, NULL) < 0)
		return NULL;
	providers = json_array();
	resources = json_object_get(config, "resources");
	for (size_t i = 0; i < json_array_size(resources); i++)
		(void)json_array_extend(providers,
			json_object_get(json_array_get(resources, i), "providers"));
	return providers;
}

static bool has_name(const json_t *object, const char *name)
{
	const char *own = json_text_at(object, "name");

	return strcspn(own, ":") == strlen(name) && str_has_prefix(own, name);
}

/* True unless the database has values under this key's name, and the key decrypts none of them. */
static bool decrypts(const struct fs_map *db, const char *kind, const json_t *key)
{
	const char *at = (const char *)db->bytes, *end = at + db->len;
	bool has_values = false;
	char prefix[128];

	(void)snprintf(prefix, sizeof(prefix), ETCD_ENCRYPTED_PREFIX "%s:v1:%s:", kind,
		json_text_at(key, "name"));
	while ((at = memmem(at, (size_t)(end - at), prefix, strlen(prefix)))) {
		at += strlen(prefix);
		if (at_rest_key_fits(
			    kind, json_text_at(key, "secret"), at, (size_t)(end - at)))
			return true;
		has_values = true;
	}
	return !has_values;
}

/* key is PROVIDER:NAME. A KMS provider has a name itself, all others have named keys. Without db,
 * only the names are compared. */
static bool has_key(const json_t *providers, const char *key, const struct fs_map *db)
{
	const char *name = strchr(key, ':') + 1;
	char kind[16];

	(void)snprintf(kind, sizeof(kind), "%.*s", (int)(name - key) - 1, key);
	for (size_t i = 0; i < json_array_size(providers); i++) {
		const json_t *provider =
			json_object_get(json_array_get(providers, i), kind);
		const json_t *keys = json_object_get(provider, "keys");

		if (has_name(provider, name))
			return true;
		for (size_t k = 0; k < json_array_size(keys); k++)
			if (has_name(json_array_get(keys, k), name) &&
				(!db || decrypts(db, kind, json_array_get(keys, k))))
				return true;
	}
	return false;
}

static const char *first_missing(const json_t *providers, const struct needs *needs)
{
	for (size_t i = 0; i < needs->keys->count; i++)
		if (!has_key(providers, needs->keys->items[i], needs->db))
			return needs->keys->items[i];
	return NULL;
}

/* Of two different files that both fit, neither is chosen: they may write with different keys. */
static bool choose_file(const struct env *env, const struct strlist *paths,
	const struct needs *needs, struct encryption *ret)
{
	json_t *chosen CLEANUP(json_done) = NULL;

	for (size_t i = 0; i < paths->count; i++) {
		json_t *providers CLEANUP(json_done) =
			read_providers(env, paths->items[i]);

		if (first_missing(providers, needs))
			continue;
		if (chosen && !json_equal(chosen, providers)) {
			(void)str_copy(ret->rivals[0], sizeof(ret->rivals[0]), ret->file);
			(void)str_copy(
				ret->rivals[1], sizeof(ret->rivals[1]), paths->items[i]);
			return false;
		}
		if (!chosen && str_copy(ret->file, sizeof(ret->file), paths->items[i]))
			chosen = json_incref(providers);
	}
	return chosen != NULL;
}

static bool find_file(const struct env *env, const struct role *role,
	const struct needs *needs, struct encryption *ret)
{
	static const char *const patterns[] = {
		"/etc/kubernetes/*", "/etc/kubernetes/*/*", "/etc/kubernetes/*/*/*"};
	struct strlist paths CLEANUP(strlist_done) = STRLIST_INIT;

	for (size_t i = 0; i < role->node.file_count; i++)
		strlist_add(&paths, role->node.files[i].path);
	for (size_t i = 0; i < role->artifact_count; i++)
		strlist_add(&paths, role->artifacts[i].path);
	if (choose_file(env, &paths, needs, ret))
		return true;
	for (size_t i = 0; i < ARRAY_LEN(patterns); i++)
		IGNORE_RESULT(fs_glob(env->target_fd, patterns[i], &paths));
	return choose_file(env, &paths, needs, ret);
}

static enum encryption_state check_file(
	const struct env *env, const struct needs *needs, struct encryption *ret)
{
	json_t *providers CLEANUP(json_done) = read_providers(env, ret->file);
	const char *missing = providers ? first_missing(providers, needs) : NULL;
	struct buf text CLEANUP(secret_done) = BUF_INIT;

	/* kubelet creates an empty file or a directory in the place of a missing hostPath. */
	if (!read_config(env, ret->file, &text))
		return ENCRYPTION_NO_FILE;
	(void)str_copy(ret->missing, sizeof(ret->missing), missing ? missing : "");
	ret->has_namesake = missing && has_key(providers, missing, NULL);
	return missing ? ENCRYPTION_NO_KEY : ENCRYPTION_CONFIGURED;
}

struct encryption encryption_look(
	const struct env *env, const struct role *role, const char *db)
{
	struct encryption found = {.state = ENCRYPTION_NONE};
	struct fs_map map CLEANUP(fs_map_done) = {NULL, 0};
	struct strlist keys CLEANUP(strlist_done) = STRLIST_INIT;
	struct buf names CLEANUP(buf_done) = BUF_INIT;
	json_t *pod CLEANUP(json_done) = NULL;
	const struct needs needs = {&map, &keys};
	const char *flag;

	if (db && fs_map(env->target_fd, db, &map, NULL) == 0)
		IGNORE_RESULT(etcd_database_encryption(map.bytes, map.len, &keys));
	buf_add_list(&names, &keys, ",");
	(void)str_copy(found.keys, sizeof(found.keys), buf_text(&names));
	IGNORE_RESULT(
		manifest_read(env->target_fd, "", COMPONENT_API_SERVER, &pod, NULL));
	flag = host_path_flag(pod, FLAG);
	if (flag && *flag) {
		if (!host_path_of(pod, flag, found.file))
			(void)str_copy(found.file, sizeof(found.file), flag);
		found.state = check_file(env, &needs, &found);
	} else if (keys.count) {
		found.state = find_file(env, role, &needs, &found) ? ENCRYPTION_FOUND
								   : ENCRYPTION_NO_FLAG;
	}
	if (found.state == ENCRYPTION_NO_FLAG)
		found.file[0] = '\0';
	return found;
}

bool encryption_file_fits(const struct env *env, const char *file)
{
	struct fs_map map CLEANUP(fs_map_done) = {NULL, 0};
	struct strlist keys CLEANUP(strlist_done) = STRLIST_INIT;
	json_t *providers CLEANUP(json_done) = read_providers(env, file);

	return fs_map(env->target_fd, etcd_paths(env).db, &map, NULL) == 0 &&
	       etcd_database_encryption(map.bytes, map.len, &keys) == 0 &&
	       !first_missing(providers, &(struct needs){&map, &keys});
}

bool encryption_is_broken(const struct encryption *encryption)
{
	return encryption->state != ENCRYPTION_NONE &&
	       encryption->state != ENCRYPTION_CONFIGURED;
}

#define SAY(...) (void)snprintf(text, ENCRYPTION_TEXT_SIZE, __VA_ARGS__)
#define UNREADABLE                                                                       \
	"etcd's data are encrypted at rest with %s, and this machine's API server cannot read the Secrets: "

const char *encryption_advice(
	const struct encryption *encryption, char text[ENCRYPTION_TEXT_SIZE])
{
	const char *keys = encryption->keys, *file = encryption->file;

	switch (encryption->state) {
	case ENCRYPTION_NONE:
	case ENCRYPTION_CONFIGURED:
		if (strcmp(file, OVERLAY_ENCRYPTION_FILE) == 0) {
			SAY("Secrets are encrypted at rest with %s; a recovery needs the site's 'pki' directory",
				*keys ? keys : "no key so far");
			break;
		}
		SAY("the cluster encrypts data at rest%s%s, and no backup contains the key: keep a copy of '%s'%s off this machine, or no Secret can be read after a recovery",
			*keys ? " with " : "", keys, file,
			strstr(keys, "kms:") ? " and of the KMS plugin's configuration"
					     : "");
		break;
	case ENCRYPTION_FOUND:
		SAY(UNREADABLE
			"its static pod lacks --" FLAG
			". Add that flag for '%s' and mount the file, and keep a copy of it with the backups",
			keys, file);
		break;
	case ENCRYPTION_NO_FLAG:
		if (*encryption->rivals[0]) {
			SAY(UNREADABLE
				"its static pod lacks --" FLAG
				", so it also stores new Secrets in clear text. Both '%s' and '%s' have those keys, but the files differ. Add that flag and a mount for the current one to " MANIFEST_DIR
				"/kube-apiserver.yaml, and keep a copy of it with the backups",
				keys, encryption->rivals[0], encryption->rivals[1]);
			break;
		}
		SAY(UNREADABLE
			"its static pod lacks --" FLAG
			", so it also stores new Secrets in clear text. No backup contains the key. Put the cluster's EncryptionConfiguration file, which has those keys, on each control plane, for example with 'artifacts', and add that flag and a mount for it to " MANIFEST_DIR
			"/kube-apiserver.yaml. A cluster.recover with the next id and without file or url makes that edit on the machine 'on', and keeps its data",
			keys);
		break;
	case ENCRYPTION_NO_FILE:
		SAY("the cluster encrypts data at rest%s%s, and the API server cannot start: its --" FLAG
		    " file '%s' is missing or is not an EncryptionConfiguration. No backup contains the key. Put the file back from your copy or from another control plane, for example with 'artifacts'",
			*keys ? " with " : "", keys, file);
		break;
	case ENCRYPTION_NO_KEY:
		SAY(UNREADABLE
			"'%s' lacks the key %s%s, which no backup contains. On each control plane, add that key after the present ones, from a copy of the file as it was when the data were written, and restart the API server",
			keys, file, encryption->missing,
			encryption->has_namesake
				? " (its key of that name has a different secret)"
				: "");
		break;
	}
	return text;
}

/* At the path that it has on the host, unless the pod sees it there already. */
static int mount_path(json_t *pod, const char *name, const char *path, bool is_file)
{
	char found[HOST_PATH_SIZE];

	if (host_path_of(pod, path, found) && strcmp(found, path) == 0)
		return 0;
	return host_path_mount(
		pod, &(struct host_mount){name, path, path,
			     is_file ? "File" : "DirectoryOrCreate", is_file});
}

int encryption_configure(
	const struct env *env, const char *file, json_t *pod, struct err *err)
{
	json_t *providers CLEANUP(json_done) = read_providers(env, file);
	int rc = mount_path(pod, "encryption-config", file, true);

	for (size_t i = 0; i < json_array_size(providers) && rc == 0; i++) {
		const char *endpoint = json_text_at(
			json_object_get(json_array_get(providers, i), "kms"), "endpoint");
		char name[32], dir[HOST_PATH_SIZE];

		(void)snprintf(name, sizeof(name), "kms-socket-%zu", i);
		/* An abstract socket, "/@NAME", is in the host's network namespace. */
		if (str_has_prefix(endpoint, SOCKET_SCHEME "/") &&
			str_copy(dir, sizeof(dir), endpoint + strlen(SOCKET_SCHEME)) &&
			fs_go_up(dir) && *dir)
			rc = mount_path(pod, name, dir, false);
	}
	return OOM_IF(rc < 0 || host_path_set_flag(pod, FLAG, file) < 0, err);
}
