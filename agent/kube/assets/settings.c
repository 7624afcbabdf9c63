/* SPDX-License-Identifier: MIT */
/* Collecting the settings from pods and from kubeadm-config. */
#include "kube/assets/settings.h"

#include <errno.h>
#include <fnmatch.h>
#include <string.h>

#include "formats/json.h"
#include "kube/api/api_status.h"
#include "kube/config/overlay.h"

#define ALLOCATE "allocate-node-cidrs"
#define CERTIFICATES "k8s-certs"

/* Flags that belong to one machine, to its role, or to one Kubernetes version. */
static const char *const own_flags[] = {"advertise-address", "authentication-kubeconfig",
	"authorization-kubeconfig", "cluster-signing-cert-file",
	"cluster-signing-key-file", "etcd-cafile", "etcd-certfile", "etcd-keyfile",
	"etcd-servers", "external-hostname", "insecure-port", "kubeconfig",
	"kubelet-client-*", "leader-elect", "leader-elect-lease-duration",
	"leader-elect-renew-deadline", "leader-elect-retry-period", "peer-advertise-*",
	"permit-port-sharing", "port", "proxy-client-*", "tls-cert-file",
	"tls-private-key-file", NULL};

/* kubeadm adds these volumes depending on the machine's OS (phases/controlplane/volumes.go). */
static const char *const own_volumes[] = {"etc-ca-certificates", "etc-pki",
	"etc-pki-ca-trust", "etc-pki-tls-certs", "flexvolume-dir",
	"usr-*share-ca-certificates", NULL};

static bool matches(const char *const *patterns, const char *name)
{
	for (; *patterns; patterns++)
		if (fnmatch(*patterns, name, 0) == 0)
			return true;
	return false;
}

int settings_init(struct settings *ret, const struct cluster_params *params,
	enum component component, struct err *err)
{
	*ret = (struct settings){.flags = json_object(),
		.overruled = json_object(),
		.mounts = json_object(),
		.env = json_object(),
		.hosts = json_object()};
	TRY(OOM_IF(!ret->flags || !ret->overruled || !ret->mounts || !ret->env ||
			   !ret->hosts,
		err));
	return manifest_make(params, component, &ret->standard, err);
}

void settings_done(struct settings *settings)
{
	json_done(&settings->standard);
	json_done(&settings->flags);
	json_done(&settings->overruled);
	json_done(&settings->mounts);
	json_done(&settings->env);
	json_done(&settings->hosts);
}

bool settings_is_network(const char *name)
{
	return strcmp(name, "service-cluster-ip-range") == 0 ||
	       strcmp(name, "cluster-cidr") == 0;
}

static const char *last_of(const json_t *values)
{
	return json_string_value(json_array_get(values, json_array_size(values) - 1));
}

const char *settings_value(
	const struct settings *settings, const char *name, const char **ret_from)
{
	const json_t *flag = json_object_get(settings->flags, name);

	if (ret_from)
		*ret_from = json_text_at(flag, "from");
	return last_of(json_object_get(flag, "values"));
}

static bool is_own(const char *name, const char *value)
{
	if (strcmp(name, "bind-address") == 0)
		return !value ||
		       (strcmp(value, "0.0.0.0") != 0 && strcmp(value, "::") != 0);
	return matches(own_flags, name);
}

/* A running control plane has the default value, so one from a source that may be stale is dropped. */
static int overrule(struct settings *settings, const char *name, const char *from)
{
	if ((*from || !json_object_get(settings->overruled, name)) &&
		json_object_set_new(settings->overruled, name, json_string(from)) < 0)
		return -ENOMEM;
	return 0;
}

int settings_add_flag(struct settings *settings, const char *name, json_t *values,
	const struct settings_source *source)
{
	json_t *standard CLEANUP(json_done) = settings_flags_of(settings->standard);
	json_t *known = json_object_get(settings->flags, name);
	json_t *count = json_object_get(known, "count");
	const json_int_t rank = json_integer_value(json_object_get(known, "rank"));

	if (!standard || !values)
		return -ENOMEM;
	if (is_own(name, last_of(values)) || (known && rank > source->rank))
		return 0;
	if (json_equal(values, json_object_get(standard, name)) &&
		!settings_is_network(name)) {
		if (source->rank < SETTINGS_STATIC_POD || rank >= SETTINGS_STATIC_POD)
			return 0;
		TRY(overrule(settings, name, json_text_at(known, "from")));
		(void)json_object_del(settings->flags, name);
		return 0;
	}
	if (source->rank < SETTINGS_STATIC_POD &&
		json_object_get(settings->overruled, name))
		return overrule(settings, name, source->name);
	if (!known || rank < source->rank)
		return json_object_set_new(settings->flags, name,
			       json_pack("{s:O, s:i, s:i, s:s}", "values", values,
				       "count", 1, "rank", (int)source->rank, "from",
				       source->name))
			       ? -ENOMEM
			       : 0;
	(void)json_integer_set(count, json_integer_value(count) + 1);
	if (rank < SETTINGS_STATIC_POD ||
		json_equal(values, json_object_get(known, "values")))
		return 0;
	return json_object_set_new(known, "rival", json_string(source->name)) ? -ENOMEM
									      : 0;
}

static int append_value(json_t *flags, const char *name, size_t len, const char *value)
{
	if (!json_object_getn(flags, name, len) &&
		json_object_setn_new(flags, name, len, json_array()) < 0)
		return -ENOMEM;
	return json_array_append_new(
		       json_object_getn(flags, name, len), json_string(value))
		       ? -ENOMEM
		       : 0;
}

/* A flag is written as --name=value, as --name value, or as --name for true. */
static int read_words(const json_t *words, json_t *flags)
{
	for (size_t i = 0; i < json_array_size(words); i++) {
		const char *word = json_string_value(json_array_get(words, i));
		const char *value = json_string_value(json_array_get(words, i + 1));
		size_t len;

		if (!word || !str_has_prefix(word, "--"))
			continue;
		word += 2;
		len = strcspn(word, "=");
		if (word[len])
			value = word + len + 1;
		else if (!value || *value == '-')
			value = "true";
		if (len)
			TRY(append_value(flags, word, len, value));
	}
	return 0;
}

json_t *settings_flags_of(const json_t *pod)
{
	const json_t *container = manifest_container(pod);
	json_t *flags CLEANUP(json_done) = json_object();

	if (read_words(json_object_get(container, "command"), flags) < 0 ||
		read_words(json_object_get(container, "args"), flags) < 0)
		return NULL;
	return json_incref(flags);
}

static int add_flags(
	struct settings *settings, json_t *flags, const struct settings_source *source)
{
	const char *name;
	json_t *values;

	json_object_foreach(flags, name, values)
	{
		TRY(settings_add_flag(settings, name, values, source));
	}
	return flags ? 0 : -ENOMEM;
}

/* Takes entry. Of two entries with one key, that of the higher rank stays. */
static int add_entry(json_t *entries, const char *key, json_t *entry,
	const struct settings_source *source)
{
	json_t *own CLEANUP(json_done) = entry;
	const json_t *rank = json_object_get(json_object_get(entries, key), "rank");

	if (!*key || (rank && json_integer_value(rank) >= source->rank))
		return 0;
	if (json_object_set_new(own, "rank", json_integer(source->rank)) < 0 ||
		json_object_set_new(own, "from", json_string(source->name)) < 0 ||
		json_object_set(entries, key, own) < 0)
		return -ENOMEM;
	return 0;
}

/* A static pod cannot mount a Secret or a ConfigMap. Without such a volume, the files that the
 * flags name are expected on the host. */
static int add_mount(struct settings *settings, json_t *mount, json_t *volume,
	const struct settings_source *source)
{
	const char *path = json_text_at(mount, "mountPath");

	if ((!json_object_get(volume, "hostPath") &&
		    !json_object_get(volume, "emptyDir")) ||
		matches(own_volumes, json_text_at(mount, "name")))
		return 0;
	return add_entry(settings->mounts, path,
		json_pack("{s:O, s:O}", "mount", mount, "volume", volume), source);
}

/* HOST_IP is added by member/running/self_host.c for --advertise-address. */
static int add_env(struct settings *settings, const json_t *list,
	const struct settings_source *source)
{
	for (size_t i = 0; i < json_array_size(list); i++) {
		json_t *item = json_array_get(list, i);
		const char *name = json_text_at(item, "name");

		if (source->rank != SETTINGS_HOSTED_POD || strcmp(name, "HOST_IP") != 0)
			TRY(add_entry(settings->env, name,
				json_pack("{s:O}", "item", item), source));
	}
	return 0;
}

/* kubeadm's certificatesDir is where the pod mounts CERTIFICATES. */
static int relocate_flags(json_t *flags, const json_t *mounts)
{
	const char *pki =
		json_text_at(api_json_find(mounts, "name", CERTIFICATES), "mountPath");
	const char *name;
	json_t *values;

	json_object_foreach(flags, name, values)
	{
		for (size_t i = 0; *pki && i < json_array_size(values); i++) {
			const char *value = json_string_value(json_array_get(values, i));

			if (str_is_beneath(value, pki) &&
				json_array_set_new(
					values, i, settings_relocate(value, pki)) < 0)
				return -ENOMEM;
		}
	}
	return 0;
}

int settings_add_pod(struct settings *settings, const json_t *pod,
	const struct settings_source *source)
{
	const json_t *container = manifest_container(pod);
	const json_t *mounts = json_object_get(container, "volumeMounts");
	const json_t *volumes = json_object_get(json_object_get(pod, "spec"), "volumes");
	const json_t *hosts =
		json_object_get(json_object_get(pod, "spec"), "hostAliases");
	json_t *flags CLEANUP(json_done) = settings_flags_of(pod);

	settings->sources[source->rank]++;
	settings->has_running_pod |= source->rank >= SETTINGS_STATIC_POD;
	/* kubeadm omits this flag where the network plugin assigns the pod ranges. */
	if (*manifest_flag(settings->standard, ALLOCATE) &&
		!json_object_get(flags, ALLOCATE))
		TRY(append_value(flags, ALLOCATE, strlen(ALLOCATE), "false"));
	TRY(relocate_flags(flags, mounts));
	TRY(add_flags(settings, flags, source));
	for (size_t i = 0; i < json_array_size(mounts); i++) {
		json_t *mount = json_array_get(mounts, i);

		if (strcmp(json_text_at(mount, "name"), CERTIFICATES) == 0)
			continue;
		TRY(add_mount(settings, mount,
			api_json_find(volumes, "name", json_text_at(mount, "name")),
			source));
	}
	for (size_t i = 0; i < json_array_size(hosts); i++)
		TRY(add_entry(settings->hosts,
			json_text_at(json_array_get(hosts, i), "ip"),
			json_pack("{s:O}", "item", json_array_get(hosts, i)), source));
	return add_env(settings, json_object_get(container, "env"), source);
}

const char *settings_replacement(const char *name)
{
	if (str_has_prefix(name, "oidc-"))
		return "authentication-config";
	return str_has_prefix(name, "authorization-webhook-") ? "authorization-config"
							      : NULL;
}

/* -1: there is no such entry. */
static json_int_t rank_of(const json_t *entries, const char *key)
{
	const json_t *rank = json_object_get(json_object_get(entries, key), "rank");

	return rank ? json_integer_value(rank) : -1;
}

bool settings_is_partial(const struct settings *settings, const char *name)
{
	const json_t *count =
		json_object_get(json_object_get(settings->flags, name), "count");
	const json_int_t rank = rank_of(settings->flags, name);

	if (!settings_is_shared(name))
		return false;
	if (rank == SETTINGS_KUBEADM_CONFIG)
		return settings->has_running_pod || settings->has_flagz;
	return rank >= SETTINGS_STATIC_POD &&
	       json_integer_value(count) < settings->sources[rank];
}

/* Where both have the same rank, the configuration file wins, because a migration leads to it. */
static bool is_stale_flag(const struct settings *settings, const char *name)
{
	const json_int_t rank = rank_of(settings->flags, name);
	const char *file = settings_replacement(name), *other;
	json_t *flag;

	json_object_foreach(settings->flags, other, flag)
	{
		const char *replacement = settings_replacement(other);

		if (replacement && strcmp(replacement, name) == 0 &&
			rank_of(settings->flags, other) > rank)
			return true;
	}
	return (file && rank_of(settings->flags, file) >= rank) ||
	       (settings->has_running_pod && rank == SETTINGS_IDLE_POD);
}

int settings_drop_stale(struct settings *settings)
{
	json_t *const lists[] = {settings->mounts, settings->env, settings->hosts};
	struct strlist stale CLEANUP(strlist_done) = STRLIST_INIT;
	const char *key;
	json_t *entry;
	void *next;

	json_object_foreach(settings->flags, key, entry)
	{
		if (!is_stale_flag(settings, key))
			continue;
		TRY(overrule(settings, key, json_text_at(entry, "from")));
		TRY(strlist_add(&stale, key));
	}
	for (size_t i = 0; i < stale.count; i++)
		(void)json_object_del(settings->flags, stale.items[i]);
	for (size_t i = 0; i < ARRAY_LEN(lists) && settings->has_running_pod; i++) {
		json_object_foreach_safe(lists[i], next, key, entry)
		{
			if (rank_of(lists[i], key) == SETTINGS_IDLE_POD)
				(void)json_object_del(lists[i], key);
		}
	}
	return 0;
}

/* v1beta4 has a list of names and values, the versions before it a map. */
static int read_extra_args(json_t *args, json_t *flags)
{
	const char *name;
	json_t *item;
	size_t i;

	json_array_foreach(args, i, item)
	{
		name = json_text_at(item, "name");
		if (*name)
			TRY(append_value(
				flags, name, strlen(name), json_text_at(item, "value")));
	}
	json_object_foreach(args, name, item)
	{
		TRY(append_value(flags, name, strlen(name), json_text_at(args, name)));
	}
	return 0;
}

static int add_extra_volume(struct settings *settings, const json_t *extra,
	const struct settings_source *source)
{
	const char *name = json_text_at(extra, "name");
	json_t *mount CLEANUP(json_done) = json_pack("{s:s, s:s, s:O*}", "name", name,
		"mountPath", json_text_at(extra, "mountPath"), "readOnly",
		json_object_get(extra, "readOnly"));
	json_t *volume CLEANUP(json_done) = json_pack("{s:s, s:{s:s, s:O*}}", "name",
		name, "hostPath", "path", json_text_at(extra, "hostPath"), "type",
		json_object_get(extra, "pathType"));

	return mount && volume ? add_mount(settings, mount, volume, source) : -ENOMEM;
}

int settings_add_kubeadm(struct settings *settings, const json_t *section)
{
	static const struct settings_source source = {
		SETTINGS_KUBEADM_CONFIG, "ConfigMap kube-system/kubeadm-config"};
	const json_t *volumes = json_object_get(section, "extraVolumes");
	json_t *flags CLEANUP(json_done) = json_object();

	TRY(read_extra_args(json_object_get(section, "extraArgs"), flags));
	TRY(add_flags(settings, flags, &source));
	for (size_t i = 0; i < json_array_size(volumes); i++)
		TRY(add_extra_volume(settings, json_array_get(volumes, i), &source));
	return add_env(settings, json_object_get(section, "extraEnvs"), &source);
}

int settings_drop_overlay(struct settings *settings, const json_t *overlay)
{
	json_t *flags CLEANUP(json_done) = overlay_flags(overlay), *item;
	const char *name;
	size_t i;

	json_object_foreach(flags, name, item)
	{
		/* Whatever the role says, this server must read what the others have encrypted. */
		if (strcmp(name, OVERLAY_ENCRYPTION_FLAG) == 0 &&
			settings_value(settings, name, NULL))
			continue;
		(void)json_object_del(settings->flags, name);
		(void)json_object_del(settings->overruled, name);
	}
	json_array_foreach(json_object_get(overlay, "extraVolumes"), i, item)
	{
		(void)json_object_del(settings->mounts, json_text_at(item, "mountPath"));
	}
	json_array_foreach(json_object_get(overlay, "extraEnvs"), i, item)
	{
		(void)json_object_del(settings->env, json_text_at(item, "name"));
	}
	return flags ? 0 : -ENOMEM;
}
