/* SPDX-License-Identifier: MIT */
#include "kube/config/advice.h"

#include <string.h>

#include "formats/json.h"
#include "kube/assets/host_path.h"
#include "kube/assets/manifests.h"
#include "kube/assets/params.h"
#include "kube/config/overlay.h"
#include "role/config/configuration.h"
#include "role/role.h"
#include "role/role_decode.h"

static void warn_once(struct strlist *warnings, const char *text)
{
	if (!strlist_has(warnings, text))
		strlist_add(warnings, text);
}

/* Neither component converts between strings and numbers. */
static void check_type(
	const char *section, const char *name, json_t *value, struct strlist *warnings)
{
	const char *text = json_string_value(value), *key;
	json_t *amount;

	if (text && *text && strcmp(name, "reservedSystemCPUs") != 0 &&
		(role_has_word("true false", text) ||
			(*text != '0' && !text[strspn(text, "0123456789")])))
		warn_once(warnings,
			PATH("node.%s.config.%s is a string: write a number or a boolean without quotes, and a duration with its unit",
				section, name));
	if (!role_has_word(
		    "systemReserved kubeReserved evictionHard evictionSoft evictionMinimumReclaim",
		    name))
		return;
	json_object_foreach(value, key, amount)
	{
		if (!json_is_string(amount) || strpbrk(json_string_value(amount), "Bbg "))
			warn_once(warnings,
				PATH("kubelet does not start unless %s.%s is a quantity in a string, such as \"1\", 500m or 1Gi",
					name, key));
	}
}

static void check_fields(const char *section, const char *text, struct strlist *warnings)
{
	json_t *config CLEANUP(json_done) = json_loads(text, 0, NULL), *value;
	const char *name;

	json_object_foreach(config, name, value)
	{
		check_type(section, name, value, warnings);
		if (!configuration_has_field(section, name))
			warn_once(warnings,
				PATH("node.%s.config has the unknown field '%s', which is ignored: check its spelling",
					section, name));
	}
}

static int check_mounts(const struct cluster_params *params, enum component component,
	struct strlist *warnings, struct err *err)
{
	const struct role_map *args = &overlay_section(params->settings, component)->args;
	json_t *pod CLEANUP(json_done) = NULL;
	char host[HOST_PATH_SIZE];

	if (args->count)
		TRY(manifest_make(params, component, &pod, err));
	for (size_t i = 0; i < args->count; i++) {
		const struct role_pair *arg = &args->items[i];

		if (*arg->value == '/' && !strpbrk(arg->value, ",#$") &&
			!str_is_beneath(arg->value, "/dev") &&
			!host_path_of(pod, arg->value, host))
			warn_once(warnings,
				PATH("--%s of %s names '%s', which is not mounted in its pod: add %s 'extraVolumes'",
					arg->key, component_name(component), arg->value,
					strcmp(arg->key, "audit-log-path") == 0
						? "its directory to"
						: "it to 'files' or"));
	}
	return 0;
}

static void check_default(const struct role_map *args, const char *flag,
	const char *needed, struct strlist *warnings)
{
	for (size_t i = 0; i < args->count; i++)
		if (strcmp(args->items[i].key, flag) == 0 &&
			strstr(PATH(",%s,", args->items[i].value), PATH(",%s,", needed)))
			return;
	if (role_map_get(args, flag))
		warn_once(warnings,
			PATH("%s in apiServer.extraArgs replaces the default value: add %s to it",
				flag, needed));
}

int advice_on_flags(
	const struct cluster_params *params, struct strlist *warnings, struct err *err)
{
	const struct role_map *args = &params->settings->api_server.args;

	for (enum component i = COMPONENT_ETCD; i < COMPONENT_COUNT; i++)
		TRY(check_mounts(params, i, warnings, err));
	check_default(args, "enable-admission-plugins", "NodeRestriction", warnings);
	check_default(args, "authorization-mode", "Node", warnings);
	check_default(args, "authorization-mode", "RBAC", warnings);
	return 0;
}

void advice_on_maps(const struct role *role, struct strlist *warnings)
{
	json_t *proxy CLEANUP(json_done) =
		json_loads(role->node.kube_proxy_config, 0, NULL);
	const char *mode = json_text_at(proxy, "mode");

	check_fields("kubelet", role->node.kubelet.config, warnings);
	check_fields("kubeProxy", role->node.kube_proxy_config, warnings);
	if (proxy && !role->cluster.addons.kube_proxy)
		warn_once(warnings,
			"node.kubeProxy has no effect, because the cluster does not run kube-proxy");
	if (*mode && !role_has_word("iptables ipvs nftables", mode))
		warn_once(warnings,
			"kube-proxy does not start unless its mode is iptables, ipvs or nftables, in lowercase");
	if (strcmp(mode, "nftables") == 0 && role->cluster.version &&
		params_minor_of(role->cluster.version) < 31 &&
		!json_find(proxy, "featureGates.NFTablesProxyMode"))
		warn_once(warnings,
			"kube-proxy's nftables mode needs Kubernetes 1.31 or later");
}
