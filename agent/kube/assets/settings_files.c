/* SPDX-License-Identifier: MIT */
/* Finding the further files and the sockets that an API server's configuration files refer to. */
#include <stdio.h>
#include <string.h>

#include "base/fs.h"
#include "crypto/secret.h"
#include "formats/json.h"
#include "kube/api/api_status.h"
#include "kube/assets/host_path.h"
#include "kube/assets/settings.h"
#include "role/yaml.h"

#define SOCKET_SCHEME "unix://"
#define DEPTH_MAX 3U /* AdmissionConfiguration, a plugin's file, its kubeconfig */

static const char *const config_flags[] = {"admission-control-config-file",
	"audit-webhook-config-file", "authentication-token-webhook-config-file",
	"authorization-config", "authorization-webhook-config-file",
	"egress-selector-config-file", "encryption-provider-config"};

/* The fields that name a file, in k8s.io/apiserver's pkg/apis/apiserver and in a kubeconfig. */
static const struct file_field {
	const char *name;
	bool is_config; /* the file may refer to further ones */
} file_fields[] = {{"path", true}, {"kubeConfigFile", true}, {"caBundle", false},
	{"clientCert", false}, {"clientKey", false}, {"certificate-authority", false},
	{"client-certificate", false}, {"client-key", false}, {"tokenFile", false}};

struct referrer {
	int root_fd;
	json_t *pod, *paths;
	const char *flag;
	const char *path; /* in the container */
	unsigned int depth;
};

static int follow_file(const struct referrer *file);

/* A relative path starts at the directory of the file that has it. */
static int need_file(const struct referrer *file, const char *value, bool is_config)
{
	char path[2 * HOST_PATH_SIZE];
	const struct referrer next = {
		file->root_fd, file->pod, file->paths, file->flag, path, file->depth + 1};
	const int dir_len =
		*value == '/' ? 0 : (int)(strrchr(file->path, '/') + 1 - file->path);

	if (!*value || strstr(value, ".."))
		return 0;
	(void)snprintf(path, sizeof(path), "%.*s%s", dir_len, file->path, value);
	TRY(settings_need_file(file->pod, file->flag, path, "the cluster", file->paths));
	return is_config && next.depth < DEPTH_MAX ? follow_file(&next) : 0;
}

/* /flagz shows no volumes. An abstract socket, "/@NAME", needs none. */
static int mount_socket(json_t *pod, const char *socket)
{
	const json_t *mounts = json_object_get(manifest_container(pod), "volumeMounts");
	char name[32], dir[HOST_PATH_SIZE];

	if (*socket != '/' || host_path_of(pod, socket, dir) ||
		!str_copy(dir, sizeof(dir), socket) || !fs_go_up(dir) || !*dir ||
		api_json_find(mounts, "mountPath", dir))
		return 0;
	(void)snprintf(name, sizeof(name), "adopted-socket-%zu", json_array_size(mounts));
	return host_path_mount(
		pod, &(struct host_mount){name, dir, dir, "DirectoryOrCreate", false});
}

static int follow_field(const struct referrer *file, const char *key, const char *value)
{
	if (strcmp(key, "udsName") == 0)
		return mount_socket(file->pod, value);
	if (strcmp(key, "endpoint") == 0 && str_has_prefix(value, SOCKET_SCHEME))
		return mount_socket(file->pod, value + strlen(SOCKET_SCHEME));
	for (size_t i = 0; i < ARRAY_LEN(file_fields); i++)
		if (strcmp(key, file_fields[i].name) == 0)
			return need_file(file, value, file_fields[i].is_config);
	return 0;
}

static int follow_node(const struct referrer *file, json_t *node)
{
	const char *key;
	json_t *value;

	for (size_t i = 0; i < json_array_size(node); i++)
		TRY(follow_node(file, json_array_get(node, i)));
	json_object_foreach(node, key, value)
	{
		TRY(json_is_string(value)
				? follow_field(file, key, json_string_value(value))
				: follow_node(file, value));
	}
	return 0;
}

/* A missing file is reported with the other paths. The parser's message might quote a key. */
static int follow_file(const struct referrer *file)
{
	struct buf text CLEANUP(secret_done) = BUF_INIT;
	json_t *config CLEANUP(json_done) = NULL;
	char host[HOST_PATH_SIZE];

	if (!host_path_of(file->pod, file->path, host) ||
		fs_read(file->root_fd, host, FS_TEXT_MAX, &text, NULL) < 0 ||
		yaml_read(buf_text(&text), text.len, host, &config, NULL) < 0)
		return 0;
	return follow_node(file, config);
}

int settings_follow_references(int root_fd, json_t *pod, const struct strlist *adopted,
	json_t *ret_paths, struct err *err)
{
	for (size_t i = 0; i < ARRAY_LEN(config_flags); i++) {
		const struct referrer file = {root_fd, pod, ret_paths, config_flags[i],
			manifest_flag(pod, config_flags[i]), 0};

		TRY(OOM_IF(strlist_has(adopted, PATH("--%s", file.flag)) &&
				   follow_file(&file) < 0,
			err));
	}
	return 0;
}
