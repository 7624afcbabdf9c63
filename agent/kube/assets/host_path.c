/* SPDX-License-Identifier: MIT */
#include "kube/assets/host_path.h"

#include <errno.h>
#include <string.h>

#include "base/str.h"
#include "formats/json.h"
#include "kube/api/api_status.h"
#include "kube/assets/manifests.h"

/* The list with word *i of command and args together; *i becomes the index in that list. */
static json_t *list_of(const json_t *pod, size_t *i)
{
	json_t *command = json_object_get(manifest_container(pod), "command");

	if (*i < json_array_size(command))
		return command;
	*i -= json_array_size(command);
	return json_object_get(manifest_container(pod), "args");
}

static const json_t *word_at(const json_t *pod, size_t i)
{
	const json_t *list = list_of(pod, &i);

	return json_array_get(list, i);
}

/* The last value of a flag, and the number of the word that has it. */
static const char *find_flag(const json_t *pod, const char *name, size_t *ret_word)
{
	const size_t len = strlen(name);
	const char *value = NULL;

	for (size_t i = 0; word_at(pod, i); i++) {
		const char *word = json_string_value(word_at(pod, i));

		if (!word || word[0] != '-')
			continue;
		/* Go's package flag accepts one dash as well. */
		word += word[1] == '-' ? 2 : 1;
		if (strncmp(word, name, len) != 0 || (word[len] && word[len] != '='))
			continue;
		value = word[len] ? word + len + 1 : json_string_value(word_at(pod, ++i));
		*ret_word = i;
	}
	return value;
}

const char *host_path_flag(const json_t *pod, const char *name)
{
	return find_flag(pod, name, &(size_t){0});
}

int host_path_set_flag(json_t *pod, const char *name, const char *value)
{
	size_t i = 0;
	const char *old = find_flag(pod, name, &i);
	json_t *word = old && old == json_string_value(word_at(pod, i))
			       ? json_string(value)
			       : json_sprintf("--%s=%s", name, value);
	json_t *list =
		old ? list_of(pod, &i) : json_object_get(manifest_container(pod), "args");

	if (!list)
		list = json_object_get(manifest_container(pod), "command");
	return (old ? json_array_set_new(list, i, word)
		    : json_array_append_new(list, word)) < 0
		       ? -ENOMEM
		       : 0;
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
	const json_t *volume = api_json_find(volumes, "name", name);

	return json_text_at(json_object_get(volume, "hostPath"), "path");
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

static void remove_items(json_t *list, const char *key, const char *value)
{
	for (size_t i = json_array_size(list); i-- > 0;)
		if (strcmp(json_text_at(json_array_get(list, i), key), value) == 0)
			(void)json_array_remove(list, i);
}

int host_path_mount(json_t *pod, const struct host_mount *mount)
{
	json_t *mounts = json_object_get(manifest_container(pod), "volumeMounts");
	json_t *volumes = json_object_get(json_object_get(pod, "spec"), "volumes");

	remove_items(mounts, "name", mount->name);
	remove_items(mounts, "mountPath", mount->inside);
	remove_items(volumes, "name", mount->name);
	if (json_array_append_new(
		    mounts, json_pack("{s:s,s:s,s:o*}", "name", mount->name, "mountPath",
				    mount->inside, "readOnly",
				    mount->read_only ? json_true() : NULL)) < 0 ||
		json_array_append_new(volumes,
			json_pack("{s:s,s:{s:s,s:s}}", "name", mount->name, "hostPath",
				"path", mount->host, "type", mount->type)) < 0)
		return -ENOMEM;
	return 0;
}
