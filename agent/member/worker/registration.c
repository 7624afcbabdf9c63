/* SPDX-License-Identifier: MIT */
#include "member/worker/registration.h"

#include <string.h>

#include "base/fs.h"
#include "formats/json.h"
#include "role/role_decode.h"
#include "role/yaml.h"
#include "steps/edit/exec_flags.h"
#include "steps/network/node_ip.h"

#define UNINITIALIZED "node.cloudprovider.kubernetes.io/uninitialized=true:NoSchedule"

json_t *registration_parse_taint(const char *text)
{
	size_t key = strcspn(text, "=:");
	const char *effect = strrchr(text, ':');
	const char *value = text[key] == '=' ? text + key + 1 : effect;

	if (value == effect)
		return json_pack("{s:s%, s:s}", "key", text, key, "effect", effect + 1);
	return json_pack("{s:s%, s:s%, s:s}", "key", text, key, "value", value,
		(size_t)(effect - value), "effect", effect + 1);
}

const json_t *registration_find_taint(const json_t *list, const json_t *wanted)
{
	const json_t *taint;
	size_t i;

	json_array_foreach(list, i, taint)
	{
		if (strcmp(json_text_at(taint, "key"), json_text_at(wanted, "key")) ==
				0 &&
			strcmp(json_text_at(taint, "effect"),
				json_text_at(wanted, "effect")) == 0)
			return taint;
	}
	return NULL;
}

/* The last flag of a name wins, and the OS's own flags follow the role's. */
static int read_flags(
	struct env *env, const struct role_map *extra_args, json_t *ret, struct err *err)
{
	struct exec_flags flags CLEANUP(exec_flags_done) = {.count = 0};
	int rc = 0;

	TRY(exec_flags_read(env, "kubelet.service", &flags, err));
	for (size_t i = 0; i < extra_args->count; i++)
		rc |= json_object_set_new(ret, PATH("--%s", extra_args->items[i].key),
			json_string(extra_args->items[i].value));
	for (size_t i = 0; i < flags.count; i++) {
		const struct exec_flag *flag = &flags.items[i];

		if (strcmp(flag->file, KUBELET_FLAGS_PATH) != 0 ||
			strcmp(flag->name, "--node-ip") == 0)
			rc |= json_object_set_new_nocheck(
				ret, flag->name, json_string_nocheck(flag->value));
	}
	return OOM_IF(rc < 0, err);
}

/* kubelet itself reports a file that cannot be parsed. */
static int read_config(
	const struct env *env, const json_t *flags, json_t *ret, struct err *err)
{
	const struct tree_format format = {
		.noun = "a KubeletConfiguration", .foreign = true};
	const char *directory = json_text_at(flags, "--config-dir");
	struct strlist paths CLEANUP(strlist_done) = STRLIST_INIT;

	strlist_add(&paths, json_text_at(flags, "--config"));
	TRY(OOM_IF((*directory && fs_glob(env->target_fd, PATH("%s/*.conf", directory),
					  &paths) < 0) ||
			   paths.failed,
		err));
	for (size_t i = 0; i < paths.count; i++) {
		struct buf text CLEANUP(buf_done) = BUF_INIT;
		json_t *part CLEANUP(json_done) = NULL;

		if (env_read(env, paths.items[i], &text, NULL) == 0 &&
			yaml_read_as(&format, buf_text(&text), text.len, "", &part,
				NULL) == 0 &&
			json_is_object(part))
			TRY(OOM_IF(json_object_update(ret, part) < 0, err));
	}
	return 0;
}

/* Takes ownership of taint. */
static int add_taint(json_t *spec, json_t *taint)
{
	json_t *list = json_object_get(spec, "taints"), *owned CLEANUP(json_done) = taint;

	return registration_find_taint(list, owned) ? 0 : json_array_append(list, owned);
}

static bool has_cloud_controller(const json_t *flags)
{
	return strcmp(json_text_at(flags, "--cloud-provider"), "external") == 0;
}

static int complete_spec(const json_t *flags, const json_t *config, json_t *spec)
{
	struct str_path taints =
		str_path("%s", json_text_at(flags, "--register-with-taints"));
	const json_t *configured =
		*taints.text ? NULL : json_object_get(config, "registerWithTaints");
	const char *id = json_text_at(flags, "--provider-id");

	for (char *rest = taints.text, *item; (item = strsep(&rest, ","));)
		if (!value_taint(item))
			TRY(add_taint(spec, registration_parse_taint(item)));
	for (size_t i = 0; i < json_array_size(configured); i++)
		TRY(add_taint(spec, json_incref(json_array_get(configured, i))));
	if (has_cloud_controller(flags))
		TRY(add_taint(spec, registration_parse_taint(UNINITIALIZED)));
	if (strcmp(json_text_at(flags, "--register-schedulable"), "false") == 0)
		TRY(json_object_set_new(spec, "unschedulable", json_true()));
	if (!*id)
		id = json_text_at(config, "providerID");
	return *id ? json_object_set_new(spec, "providerID", json_string_nocheck(id)) : 0;
}

static int complete_metadata(const json_t *flags, const json_t *config, json_t *metadata)
{
	struct str_path labels = str_path("%s", json_text_at(flags, "--node-labels"));
	const char *address = json_text_at(flags, "--node-ip"),
		   *attach = json_text_at(flags, "--enable-controller-attach-detach");
	const bool attaches_itself = *attach ? strcmp(attach, "false") == 0
					     : json_is_false(json_object_get(config,
						       "enableControllerAttachDetach"));
	const bool provides_address = has_cloud_controller(flags) && *address &&
				      !role_has_word("0.0.0.0 ::", address);
	json_t *more CLEANUP(json_done) = json_pack("{s:{s:s*, s:s*}}", "annotations",
		"volumes.kubernetes.io/controller-managed-attach-detach",
		attaches_itself ? NULL : "true", "alpha.kubernetes.io/provided-node-ip",
		provides_address ? address : NULL);

	for (char *rest = labels.text, *value; (value = strsep(&rest, ","));) {
		const char *key = strsep(&value, "=");

		if (value && !value_label_key(key) && !value_label_value(value))
			TRY(json_object_set_new(json_object_get(metadata, "labels"), key,
				json_string(value)));
	}
	return json_object_update_recursive(metadata, more);
}

int registration_complete(
	struct env *env, const struct role_map *extra_args, json_t *node, struct err *err)
{
	json_t *flags CLEANUP(json_done) = json_object(),
		      *config CLEANUP(json_done) = json_object();

	TRY(read_flags(env, extra_args, flags, err));
	TRY(read_config(env, flags, config, err));
	return OOM_IF(complete_spec(flags, config, json_object_get(node, "spec")) < 0 ||
			      complete_metadata(flags, config,
				      json_object_get(node, "metadata")) < 0,
		err);
}
