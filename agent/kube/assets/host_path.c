/* SPDX-License-Identifier: MIT */
#include "kube/assets/host_path.h"

#include <string.h>

#include "base/str.h"
#include "formats/json.h"
#include "kube/assets/manifests.h"

/* The words of command, and then those of args. */
static const char *word_at(const json_t *container, size_t i)
{
	const json_t *command = json_object_get(container, "command");
	const size_t count = json_array_size(command);

	return json_string_value(
		i < count
			? json_array_get(command, i)
			: json_array_get(json_object_get(container, "args"), i - count));
}

const char *host_path_flag(const json_t *pod, const char *name)
{
	const json_t *container = manifest_container(pod);
	const size_t len = strlen(name),
		     count = json_array_size(json_object_get(container, "command")) +
			     json_array_size(json_object_get(container, "args"));
	const char *value = NULL;

	for (size_t i = 0; i < count; i++) {
		const char *word = word_at(container, i);

		if (!word || word[0] != '-')
			continue;
		/* Go's package flag accepts one dash as well. */
		word += word[1] == '-' ? 2 : 1;
		if (strncmp(word, name, len) == 0 && word[len] == '=')
			value = word + len + 1;
		else if (strcmp(word, name) == 0)
			value = word_at(container, ++i);
	}
	return value;
}

/* Appends the components of path to ret, each after one slash. */
static bool append(char ret[HOST_PATH_SIZE], const char *path)
{
	size_t used = strlen(ret), len;

	if (strpbrk(path, "$*?[\\\n"))
		return false;
	for (; *path; path += len + (path[len] == '/')) {
		len = strcspn(path, "/");
		if (!len || (len == 1 && path[0] == '.'))
			continue;
		if ((len == 2 && str_has_prefix(path, "..")) ||
			used + len + 2 > HOST_PATH_SIZE)
			return false;
		ret[used++] = '/';
		memcpy(ret + used, path, len);
		ret[used += len] = '\0';
	}
	return true;
}

static const char *volume_path(const json_t *pod, const char *name)
{
	const json_t *volumes = json_object_get(json_object_get(pod, "spec"), "volumes");

	for (size_t i = 0; i < json_array_size(volumes); i++) {
		const json_t *volume = json_array_get(volumes, i);

		if (strcmp(json_text_at(volume, "name"), name) == 0)
			return json_text_at(json_object_get(volume, "hostPath"), "path");
	}
	return "";
}

bool host_path_of(const json_t *pod, const char *path, char ret[HOST_PATH_SIZE])
{
	const json_t *mounts = json_object_get(manifest_container(pod), "volumeMounts");
	const json_t *deepest = NULL;
	char inside[HOST_PATH_SIZE] = "";
	const char *volume;
	size_t depth = 0;

	if (path[0] != '/' || !append(inside, path))
		return false;
	for (size_t i = 0; i < json_array_size(mounts); i++) {
		const json_t *mount = json_array_get(mounts, i);
		char at[HOST_PATH_SIZE] = "";

		if (append(at, json_text_at(mount, "mountPath")) && strlen(at) > depth &&
			str_is_beneath(inside, at)) {
			deepest = mount;
			depth = strlen(at);
		}
	}
	if (!deepest)
		return false;
	volume = volume_path(pod, json_text_at(deepest, "name"));
	ret[0] = '\0';
	return volume[0] == '/' && append(ret, volume) &&
	       append(ret, json_text_at(deepest, "subPath")) &&
	       append(ret, json_text_at(deepest, "subPathExpr")) &&
	       append(ret, inside + depth) && ret[0];
}
