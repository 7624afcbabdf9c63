/* SPDX-License-Identifier: MIT */
/* Adding the collected settings to a static pod. */
#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/fs.h"
#include "formats/json.h"
#include "kube/api/api_status.h"
#include "kube/assets/host_path.h"
#include "kube/assets/settings.h"

#define ENCRYPTION_FLAG "encryption-provider-config"

static const char *const probes[] = {"livenessProbe", "readinessProbe", "startupProbe"};

struct edit {
	json_t *pod, *container;
	json_t *paths;
	struct strlist *adopted;
};

/* The array at key, which is created if necessary. NULL: out of memory. */
static json_t *list_at(json_t *object, const char *key)
{
	if (!json_is_array(json_object_get(object, key)))
		(void)json_object_set_new(object, key, json_array());
	return json_object_get(object, key);
}

static bool is_log_flag(const char *name)
{
	return strcmp(name, "audit-log-path") == 0 || strcmp(name, "log-file") == 0;
}

static bool is_file_flag(const char *name)
{
	return str_has_suffix(name, "file") || str_has_suffix(name, "config") ||
	       str_has_suffix(name, "-authority") || str_has_suffix(name, "-cert-key");
}

static int need_path(struct edit *edit, const char *path, const char *by,
	const char *from, bool output)
{
	return json_array_append_new(
		edit->paths, json_pack("{s:s, s:s, s:s, s:b}", "path", path, "by", by,
				     "from", from, "output", output));
}

/* Appends copies. The volume is renamed if the pod has another one of its name. */
static int add_volume(struct edit *edit, const json_t *mount, const json_t *volume)
{
	json_t *volumes = list_at(json_object_get(edit->pod, "spec"), "volumes");
	json_t *own_mount CLEANUP(json_done) = json_deep_copy(mount);
	json_t *own_volume CLEANUP(json_done) = json_deep_copy(volume);
	const char *given = json_text_at(volume, "name");
	char name[64];

	(void)str_copy(name, sizeof(name), given);
	for (unsigned int i = 2; api_json_find(volumes, "name", name); i++)
		(void)snprintf(name, sizeof(name), "%.50s-%u", given, i);
	TRY(json_object_set_new(own_mount, "name", json_string(name)));
	TRY(json_object_set_new(own_volume, "name", json_string(name)));
	TRY(json_array_append(volumes, own_volume));
	return json_array_append(list_at(edit->container, "volumeMounts"), own_mount);
}

static bool is_volatile(const char *path)
{
	return str_is_beneath(path, "/run") || str_is_beneath(path, "/var/run");
}

/* kubelet starts no pod whose volume of type File or Directory is missing. A directory beneath /run,
 * such as that of a KMS plugin's socket, exists only after the OS has started. */
static int adopt_mount(
	struct edit *edit, const char *at, const json_t *entry, bool is_log)
{
	const json_t *mount = json_object_get(entry, "mount");
	json_t *volume CLEANUP(json_done) =
		json_deep_copy(json_object_get(entry, "volume"));
	json_t *host = json_object_get(volume, "hostPath");
	const char *type = json_text_at(host, "type");
	const bool is_directory = strcmp(type, "Directory") == 0;
	char by[96];

	if (api_json_find(
		    json_object_get(edit->container, "volumeMounts"), "mountPath", at))
		return 0;
	if (is_log && strcmp(type, "File") == 0) {
		TRY(json_object_set_new(host, "type", json_string("FileOrCreate")));
		return add_volume(edit, mount, volume);
	}
	TRY(add_volume(edit, mount, volume));
	if (is_directory ? is_volatile(json_text_at(host, "path"))
			 : strcmp(type, "File") != 0)
		return 0;
	(void)snprintf(by, sizeof(by), "volume %.63s", json_text_at(volume, "name"));
	return need_path(edit, json_text_at(host, "path"), by,
		json_text_at(entry, "from"),
		is_directory && !json_is_true(json_object_get(mount, "readOnly")));
}

/* Mounts the file's directory, which may hold the files that it refers to, unless that would
 * expose much more. */
static int mount_file(struct edit *edit, const char *path, bool output)
{
	char *at CLEANUP(str_free) = strdup(path);
	json_t *mount CLEANUP(json_done) = NULL, *volume CLEANUP(json_done) = NULL;
	bool alone;

	if (!at)
		return -ENOMEM;
	(void)fs_go_up(at);
	alone = !*at || str_is_beneath("/etc/kubernetes", at) ||
		str_is_beneath("/var/lib", at);
	/* The file is in an emptyDir, or its path has a variable. */
	if (strchr(path, '$') ||
		api_json_find(json_object_get(edit->container, "volumeMounts"),
			"mountPath", alone ? path : at))
		return 0;
	mount = json_pack(
		"{s:s, s:b}", "mountPath", alone ? path : at, "readOnly", !output);
	volume = json_pack("{s:s, s:{s:s, s:s}}", "name", "adopted", "hostPath", "path",
		alone ? path : at, "type", alone ? "FileOrCreate" : "DirectoryOrCreate");
	return add_volume(edit, mount, volume);
}

static int need_file(
	struct edit *edit, const char *name, const char *path, const char *from)
{
	const bool output = is_log_flag(name);
	char by[96], host[HOST_PATH_SIZE];

	if (str_is_beneath(path, "/dev"))
		return 0;
	if (!host_path_of(edit->pod, path, host))
		TRY(mount_file(edit, path, output));
	if (!host_path_of(edit->pod, path, host) || (output && !fs_go_up(host)))
		return 0;
	(void)snprintf(by, sizeof(by), "%s%.90s",
		isupper((unsigned char)*name) ? "$" : "--", name);
	return need_path(edit, host, by, from, output);
}

int settings_need_file(json_t *pod, const char *flag, const char *path, const char *from,
	json_t *ret_paths)
{
	struct edit edit = {pod, manifest_container(pod), ret_paths, NULL};

	return need_file(&edit, flag, path, from) < 0 ? -ENOMEM : 0;
}

/* --tls-sni-cert-key has several: "CERT,KEY:NAMES". */
static int need_files(
	struct edit *edit, const char *name, const char *value, const char *from)
{
	char *text CLEANUP(str_free) = strdup(value);

	for (char *rest = text, *path; (path = strsep(&rest, ",:"));)
		if (*path == '/')
			TRY(need_file(edit, name, path, from));
	return text ? 0 : -ENOMEM;
}

void settings_remove_flag(json_t *words, const char *name)
{
	const size_t len = strlen(name);

	for (size_t i = json_array_size(words); i-- > 0;) {
		const char *word = json_string_value(json_array_get(words, i));
		const char *next = json_string_value(json_array_get(words, i + 1));

		if (!word || !str_has_prefix(word, "--") ||
			strncmp(word + 2, name, len) != 0 ||
			(word[2 + len] && word[2 + len] != '='))
			continue;
		if (!word[2 + len] && next && *next != '-')
			(void)json_array_remove(words, i + 1);
		(void)json_array_remove(words, i);
	}
}

static int set_flag(struct edit *edit, const char *name, const json_t *flag)
{
	const json_t *values = json_object_get(flag, "values");
	json_t *command = list_at(edit->container, "command");

	settings_remove_flag(command, name);
	settings_remove_flag(json_object_get(edit->container, "args"), name);
	for (size_t i = 0; i < json_array_size(values); i++) {
		const char *value = json_string_value(json_array_get(values, i));

		TRY(json_array_append_new(command, json_sprintf("--%s=%s", name, value)));
		if (*value == '/' && (is_file_flag(name) || is_log_flag(name)))
			TRY(need_files(edit, name, value, json_text_at(flag, "from")));
	}
	return strlist_printf(edit->adopted, "--%s", name);
}

/* The probes, and the annotation by which kubeadm finds the API server, follow --secure-port. */
static int set_port(struct edit *edit, const char *port)
{
	static const char key[] =
		"kubeadm.kubernetes.io/kube-apiserver.advertise-address.endpoint";
	json_t *notes =
		json_object_get(json_object_get(edit->pod, "metadata"), "annotations");
	json_t *named = json_array_get(json_object_get(edit->container, "ports"), 0);
	json_t *number CLEANUP(json_done) = json_integer(strtol(port, NULL, 10));
	const char *endpoint = json_text_at(notes, key), *colon = strrchr(endpoint, ':');

	for (size_t i = 0; i < ARRAY_LEN(probes); i++) {
		json_t *get = json_object_get(
			json_object_get(edit->container, probes[i]), "httpGet");

		if (json_is_integer(json_object_get(get, "port")))
			TRY(json_object_set(get, "port", number));
	}
	if (named)
		TRY(json_object_set(named, "containerPort", number));
	return colon ? json_object_set_new(notes, key,
			       json_sprintf("%.*s:%s", (int)(colon - endpoint), endpoint,
				       port))
		     : 0;
}

/* kubelet's HTTP probes are anonymous, and would get 401 until it restarts the container. */
int settings_fit_probes(json_t *pod)
{
	if (strcmp(manifest_flag(pod, "anonymous-auth"), "false") != 0)
		return 0;
	for (size_t i = 0; i < ARRAY_LEN(probes); i++) {
		json_t *probe = json_object_get(manifest_container(pod), probes[i]);
		json_t *get = json_object_get(probe, "httpGet");

		if (!get || json_object_get(get, "httpHeaders"))
			continue;
		TRY(json_object_set_new(probe, "tcpSocket",
			json_pack("{s:O*, s:O*}", "host", json_object_get(get, "host"),
				"port", json_object_get(get, "port"))));
		TRY(json_object_del(probe, "httpGet"));
	}
	return 0;
}

static int adopt_flags(const struct settings *settings, struct edit *edit)
{
	json_t *standard CLEANUP(json_done) = settings_flags_of(settings->standard);
	json_t *own CLEANUP(json_done) = settings_flags_of(edit->pod);
	const char *name, *port = settings_value(settings, "secure-port", NULL);
	json_t *flag;

	if (!standard || !own)
		return -ENOMEM;
	json_object_foreach(settings->flags, name, flag)
	{
		const json_t *values = json_object_get(flag, "values");
		const json_t *has = json_object_get(own, name);
		const char *file = settings_replacement(name);

		if (settings_is_network(name) || (file && json_object_get(own, file)) ||
			(has ? json_equal(has, values) : !json_array_size(values)) ||
			(has && is_file_flag(name) && json_array_size(values) == 1 &&
				!json_equal(has, json_object_get(standard, name))))
			continue;
		TRY(set_flag(edit, name, flag));
	}
	/* The API server refuses to start with both a configuration file and the flags that it replaces. */
	json_object_foreach(own, name, flag)
	{
		const char *file = settings_replacement(name);

		if (!file || !*manifest_flag(edit->pod, file))
			continue;
		settings_remove_flag(json_object_get(edit->container, "command"), name);
		settings_remove_flag(json_object_get(edit->container, "args"), name);
	}
	if (*manifest_flag(edit->pod, "authorization-config"))
		settings_remove_flag(json_object_get(edit->container, "command"),
			"authorization-mode");
	if (port)
		TRY(set_port(edit, port));
	return settings_fit_probes(edit->pod);
}

static int adopt(const struct settings *settings, struct edit *edit)
{
	const char *key, *log = settings_value(settings, "audit-log-path", NULL);
	json_t *entry;

	json_object_foreach(settings->mounts, key, entry)
	{
		TRY(adopt_mount(edit, key, entry, log && strcmp(key, log) == 0));
	}
	json_object_foreach(settings->env, key, entry)
	{
		const char *value = json_text_at(json_object_get(entry, "item"), "value");
		char host[HOST_PATH_SIZE];

		if (api_json_find(json_object_get(edit->container, "env"), "name", key))
			continue;
		if (str_has_suffix(key, "_FILE") && host_path_of(edit->pod, value, host))
			TRY(need_file(edit, key, value, json_text_at(entry, "from")));
		TRY(json_array_append(
			list_at(edit->container, "env"), json_object_get(entry, "item")));
		TRY(strlist_printf(edit->adopted, "$%s", key));
	}
	json_object_foreach(settings->hosts, key, entry)
	{
		json_t *hosts =
			list_at(json_object_get(edit->pod, "spec"), "hostAliases");

		if (api_json_find(hosts, "ip", key))
			continue;
		TRY(json_array_append(hosts, json_object_get(entry, "item")));
		TRY(strlist_printf(edit->adopted, "hostAliases[%s]", key));
	}
	return adopt_flags(settings, edit);
}

static int check_adoptable(const struct settings *settings, struct err *err)
{
	json_t *entry = json_object_get(settings->flags, ENCRYPTION_FLAG);
	const char *name;

	if (entry && (settings->has_running_pod || settings->has_flagz) &&
		json_integer_value(json_object_get(entry, "rank")) < SETTINGS_STATIC_POD)
		return err_set(err, E_CONFLICT,
			"%.100s has --" ENCRYPTION_FLAG
			", but the running API servers do not, so they could not read the Secrets that this machine writes. Enable encryption at rest on the running control planes first, or take the flag out of that object, then boot this machine again",
			json_text_at(entry, "from"));
	json_object_foreach(settings->flags, name, entry)
	{
		if (json_object_get(entry, "rival") && settings_is_shared(name))
			return err_set(err, E_CONFLICT,
				"the control planes disagree: %.100s and %.100s have different values of --%s. Give them the same value in " MANIFEST_DIR
				", then boot this machine again",
				json_text_at(entry, "from"), json_text_at(entry, "rival"),
				name);
	}
	json_object_foreach(settings->env, name, entry)
	{
		const json_t *from =
			json_object_get(json_object_get(entry, "item"), "valueFrom");

		if (json_object_get(from, "secretKeyRef") ||
			json_object_get(from, "configMapKeyRef"))
			return err_set(err, E_UNSUPPORTED,
				"%.100s takes the variable %.60s from a Secret or ConfigMap, which this machine's static pod cannot read. Give the variable a literal value there, then boot this machine again",
				json_text_at(entry, "from"), name);
	}
	return 0;
}

int settings_apply(const struct settings *settings, json_t *pod,
	struct strlist *ret_adopted, json_t *ret_paths, struct err *err)
{
	struct edit edit = {pod, manifest_container(pod), ret_paths, ret_adopted};

	TRY(check_adoptable(settings, err));
	return OOM_IF(adopt(settings, &edit) < 0, err);
}
