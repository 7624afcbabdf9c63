/* SPDX-License-Identifier: MIT */
#include "kube/assets/preflight.h"

#include <string.h>

#include "kube/assets/params.h"
#include "kube/config/advice.h"
#include "kube/pki/ssh_key.h"
#include "role/cloud/variables.h"

/* The flags pass through an EnvironmentFile in double quotes, and the unit then splits them
 * at white space. Values that either would take apart are refused, not escaped. */
int preflight_kubelet_args(const struct role_map *args, struct err *err)
{
	for (size_t i = 0; i < args->count; i++) {
		const struct role_pair *arg = &args->items[i];

		TRY(variables_check_flag(arg, err));
		for (const char *p = arg->value; *p; p++)
			if ((unsigned char)*p <= ' ' || *p == 0x7f ||
				strchr("\"'\\`", *p))
				return err_set(err, E_ROLE,
					"kubelet.extraArgs '%s': white space, quotes, backslashes and control characters do not survive the unit's command line; use a kubelet configuration drop-in file instead",
					arg->key);
	}
	return 0;
}

static void check_ssh_keys(const struct strlist *keys, struct strlist *warnings)
{
	for (size_t i = 0; i < keys->count; i++) {
		const struct str_path text = str_path(
			"entry %zu of os.install.sshKeys is cut off or has a line break in it, and lets nobody in: copy the whole line of the .pub file again",
			i + 1);

		if (!ssh_key_is_intact(keys->items[i]) &&
			!strlist_has(warnings, text.text))
			strlist_add(warnings, text.text);
	}
}

static void check_identity_flags(const struct role *role, struct strlist *warnings)
{
	const struct role_kubelet *kubelet = &role->node.kubelet;

	for (size_t i = 0; i < kubelet->extra_args.count; i++) {
		const char *key = kubelet->extra_args.items[i].key,
			   *value = kubelet->extra_args.items[i].value, *text = NULL;

		if (strcmp(key, "hostname-override") == 0 &&
			strcasecmp(value, role->name) != 0 &&
			role->cluster.action != ROLE_CLUSTER_NONE)
			text = "kubelet's certificate is not valid for the name in hostname-override, so the node never becomes Ready: set 'name' instead, or a group's instances.name";
		else if (strcmp(key, "cloud-provider") == 0 && *value &&
			 strcmp(value, "external") != 0)
			text = "kubelet 1.31 and later has no built-in cloud providers: set cloud-provider to 'external'";
		else if ((strcmp(key, "node-labels") == 0 && kubelet->labels.count) ||
			 (strcmp(key, "register-with-taints") == 0 &&
				 kubelet->taints.count))
			text = "node-labels and register-with-taints replace kubelet.labels and kubelet.taints if kubelet registers its Node again: use only those two keys";
		if (text && !strlist_has(warnings, text))
			strlist_add(warnings, text);
	}
}

int preflight_role(const struct role *role, struct strlist *warnings, struct err *err)
{
	struct cluster_params params;
	struct err why = ERR_INIT;

	TRY(params_check_role(role, err));
	if (role_check_bootstrap(role, &why) <
		0) /* earlier releases validate such a template */
		strlist_printf(
			warnings, "every machine will refuse this role: %s", why.text);
	TRY(preflight_kubelet_args(&role->node.kubelet.extra_args, err));
	if (role_runs_control_plane(role)) {
		TRY(params_from_role(role, &params, err));
		TRY(params_finish(&params, err));
		params.settings = &role->cluster;
		TRY(advice_on_flags(&params, warnings, err));
	}
	advice_on_maps(role, warnings);
	params_list_gaps(role, warnings);
	check_identity_flags(role, warnings);
	check_ssh_keys(&role->os.install.ssh_keys, warnings);
	return 0;
}
