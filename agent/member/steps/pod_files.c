/* SPDX-License-Identifier: MIT */
#include "member/steps/pod_files.h"

#include <string.h>

#include "crypto/secret.h"
#include "crypto/verify.h"
#include "formats/json.h"
#include "kube/assets/host_path.h"
#include "kube/assets/settings.h"
#include "member/etcd/encryption.h"
#include "member/upgrade/survey.h"
#include "steps/made.h"

static bool uses(const json_t *pod, const char *path)
{
	json_t *flags CLEANUP(json_done) = settings_flags_of(pod);
	char host[HOST_PATH_SIZE];
	const char *name;
	json_t *values;

	json_object_foreach(flags, name, values)
	{
		for (size_t i = 0; i < json_array_size(values); i++)
			if (host_path_of(pod,
				    json_string_value(json_array_get(values, i)), host) &&
				str_is_beneath(host, path))
				return true;
	}
	return false;
}

const char *pod_files_find_user(const struct env *env, const char *path)
{
	for (enum component i = COMPONENT_ETCD; i < COMPONENT_COUNT; i++) {
		json_t *pod CLEANUP(json_done) = NULL;

		if (manifest_read(env->target_fd, "", i, &pod, NULL) == 0 &&
			uses(pod, path))
			return component_name(i);
	}
	return NULL;
}

/* The digest of the file that the role delivers to path. False if it delivers none. */
static bool find_delivered(const struct role *role, const char *path, char ret[65])
{
	for (size_t i = 0; i < role->artifact_count; i++)
		if (strcmp(role->artifacts[i].path, path) == 0 &&
			!role->artifacts[i].unpack)
			return str_copy(ret, 65, role->artifacts[i].source.sha256);
	for (size_t i = 0; i < role->node.file_count; i++) {
		const struct role_file *file = &role->node.files[i];

		if (strcmp(file->path, path) == 0 && file->content)
			return verify_sha256_of(file->content, strlen(file->content), ret,
				       NULL) == 0;
	}
	return false;
}

int pod_files_check_encryption(struct env *env, const struct role *role, struct err *err)
{
	const struct encryption in_use = encryption_look(env, role, NULL);
	struct role earlier CLEANUP(role_done) = {.name = NULL};
	struct made made CLEANUP(made_done) = {NULL, 0, ""};
	struct buf text CLEANUP(secret_done) = BUF_INIT;
	char wanted[65], before[65], found[65];

	if (in_use.state != ENCRYPTION_CONFIGURED ||
		!find_delivered(role, in_use.file, wanted))
		return 0;
	version_read_earlier(env, &earlier);
	if (!find_delivered(&earlier, in_use.file, before) || strcmp(before, wanted) != 0)
		return 0;
	TRY(env_read(env, in_use.file, &text, err));
	TRY(verify_sha256_of(buf_text(&text), text.len, found, err));
	TRY(made_read(env, &made, err));
	if (strcmp(found, wanted) == 0 || made_find(&made, in_use.file, found))
		return 0;
	return err_set(err, E_EXISTS,
		"the encryption keys in '%.150s' were edited on this machine, and the role would replace them with the previous version, which may not decrypt the Secrets. Deliver the edited file in the cluster file, or stop delivering it. To revert the edit, move the file to a backup directory",
		in_use.file);
}
