/* SPDX-License-Identifier: MIT */
#include "kube/assets/manifests.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/fs.h"
#include "formats/json.h"
#include "formats/url.h"
#include "kube/assets/blueprint.h"
#include "kube/assets/host_path.h"
#include "kube/config/overlay.h"
#include "role/yaml.h"

static const char *const names[COMPONENT_COUNT] = {
	[COMPONENT_ETCD] = "etcd",
	[COMPONENT_API_SERVER] = "kube-apiserver",
	[COMPONENT_CONTROLLER_MANAGER] = "kube-controller-manager",
	[COMPONENT_SCHEDULER] = "kube-scheduler",
};

const char *component_name(enum component component)
{
	return names[component];
}

const char *manifest_path(
	enum component component, bool is_aside, char ret[MANIFEST_PATH_SIZE])
{
	(void)snprintf(ret, MANIFEST_PATH_SIZE, MANIFEST_DIR "/%s%s.yaml",
		is_aside ? "." : "", names[component]);
	return ret;
}

json_t *manifest_container(const json_t *pod)
{
	return json_array_get(
		json_object_get(json_object_get(pod, "spec"), "containers"), 0);
}

static void multiply(json_t *probe, const char *key, unsigned int factor)
{
	json_t *number = json_object_get(probe, key);

	if (number)
		(void)json_integer_set(
			number, json_integer_value(number) * (json_int_t)factor);
}

/* For a slow machine: probes wait longer for an answer and ask less often. How many may
 * fail stays the same, so that a pod that hangs is still restarted. */
static void slow_down(json_t *pod, unsigned int factor)
{
	static const char *const probes[] = {
		"livenessProbe", "readinessProbe", "startupProbe"};

	for (size_t i = 0; i < ARRAY_LEN(probes); i++) {
		json_t *probe = json_object_get(manifest_container(pod), probes[i]);

		multiply(probe, "timeoutSeconds", factor);
		multiply(probe, "periodSeconds", factor);
	}
}

int manifest_make_with(const struct cluster_params *params, enum component component,
	const json_t *overlay, json_t **ret, struct err *err)
{
	json_t *pods CLEANUP(json_done) = NULL, *pod CLEANUP(json_done) = NULL;

	TRY(blueprint_expand(BLUEPRINT_STATIC_PODS, params, &pods, err));
	pod = json_deep_copy(json_array_get(pods, component));
	TRY(OOM_IF(!pod || (overlay &&
				   overlay_update_pod(pod,
					   json_array_get(pods, component), overlay) < 0),
		err));
	if (params->probe_factor > 1)
		slow_down(pod, params->probe_factor);
	*ret = json_incref(pod);
	return 0;
}

int manifest_make(const struct cluster_params *params, enum component component,
	json_t **ret, struct err *err)
{
	json_t *overlay CLEANUP(json_done) = overlay_make(params->settings, component);

	return overlay ? manifest_make_with(params, component, overlay, ret, err)
		       : ERR_OOM(err);
}

int manifest_write(const struct cluster_params *params, enum component component,
	struct buf *ret, struct err *err)
{
	json_t *pod CLEANUP(json_done) = NULL;

	TRY(manifest_make(params, component, &pod, err));
	return OOM_IF(yaml_write(pod, ret) < 0, err);
}

int manifest_read_file(int dirfd, const char *path, json_t **ret, struct err *err)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;

	TRY(fs_read(dirfd, path, FS_TEXT_MAX, &text, err));
	return yaml_read(buf_text(&text), text.len, path, ret, err);
}

int manifest_read(int dirfd, const char *top, enum component component, json_t **ret,
	struct err *err)
{
	char own[MANIFEST_PATH_SIZE];
	const bool is_aside =
		!fs_exists(
			dirfd, PATH("%s%s", top, manifest_path(component, false, own))) &&
		fs_exists(dirfd, PATH("%s%s", top, manifest_path(component, true, own)));

	return manifest_read_file(dirfd,
		PATH("%s%s", top, manifest_path(component, is_aside, own)), ret, err);
}

const char *manifest_flag(const json_t *pod, const char *name)
{
	const char *value = host_path_flag(pod, name);

	/* The word after a boolean flag is the next flag. */
	return value && !str_has_prefix(value, "--") ? value : "";
}

const char *manifest_api_port(const json_t *pod)
{
	const char *port = manifest_flag(pod, "secure-port");

	return *port ? port : URL_API_PORT;
}

/* A plain process does not have the pod's mounts and variables, so it gets the host's paths. An admission
 * configuration names further files by their paths in the pod, and is left out. */
static void add_for_host(const json_t *pod, const char *word, struct strlist *ret)
{
	const char *value = strstr(word, "=/");
	char host[HOST_PATH_SIZE];

	if (value && host_path_of(pod, value + 1, host) && strcmp(host, value + 1) != 0) {
		if (!str_has_prefix(word, "--admission-control-config-file="))
			strlist_printf(ret, "%.*s=%s", (int)(value - word), word, host);
	} else if (!strstr(word, "$(")) {
		strlist_add(ret, word);
	}
}

int manifest_command(const struct cluster_params *params, enum component component,
	struct strlist *ret, struct err *err)
{
	json_t *pod CLEANUP(json_done) = NULL;
	const json_t *command, *word;
	size_t i;

	TRY(manifest_make(params, component, &pod, err));
	command = json_object_get(manifest_container(pod), "command");
	json_array_foreach(command, i, word)
	{
		add_for_host(pod, json_string_value(word), ret);
	}
	return OOM_IF(ret->failed, err);
}

void command_set(struct strlist *command, const char *name, const char *value)
{
	char flag[64];

	(void)snprintf(flag, sizeof(flag), "--%s=", name);
	if (strlist_printf(command, "%s%s", flag, value) < 0)
		return;
	for (size_t i = 0; i + 1 < command->count; i++) {
		if (!str_has_prefix(command->items[i], flag))
			continue;
		/* The new word takes the place of the old one. */
		free(command->items[i]);
		command->items[i] = command->items[--command->count];
		return;
	}
}
