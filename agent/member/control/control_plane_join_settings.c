/* SPDX-License-Identifier: MIT */
/*
 * A joining control plane adopts the settings of the others, or is refused. They are collected
 * from kubeadm-config, from the others' mirror pods and self-hosted pods, and from the running API
 * servers, because a mirror pod may be missing or stale.
 */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/fs.h"
#include "base/fs_copy.h"
#include "base/log.h"
#include "crypto/verify.h"
#include "formats/json.h"
#include "formats/url.h"
#include "kube/api/shared_config.h"
#include "kube/assets/settings.h"
#include "kube/config/overlay.h"
#include "member/config/agreement.h"
#include "member/control/control_plane_join_parts.h"
#include "role/yaml.h"

#define SYSTEM "/api/v1/namespaces/kube-system"
#define FLAGZ_TYPE(version) "application/json;v=" version ";g=config.k8s.io;as=Flagz"
#define REPLACED_DIR "/etc/kubernetes/tmp/replaced-by-join"
#define ANSWER_MAX (64U << 20) /* /metrics of a cluster with many custom resources */

struct survey {
	struct cp_join *join;
	struct settings of[COMPONENT_COUNT];
	json_t *config;   /* kubeadm's ClusterConfiguration, or NULL */
	json_t *overlays; /* of the listed pods: an array for each component's name */
	char port[24];    /* of the API servers */
	enum component component; /* whose pods are being listed */
	enum settings_rank rank;  /* of those pods */
	bool has_api_flags;       /* from a pod or a running server */
};

static void survey_done(struct survey *survey)
{
	for (size_t i = 0; i < COMPONENT_COUNT; i++)
		settings_done(&survey->of[i]);
	json_done(&survey->config);
	json_done(&survey->overlays);
}

/* After a recovery the objects are as old as the snapshot. A machine that has its own static pods
 * therefore follows only the control planes that run. */
static bool is_anew(const struct survey *survey)
{
	return survey->join->record.state == JOIN_ANEW;
}

static int keep_answer(void *context, const void *bytes, size_t len, struct err *err)
{
	struct buf *answer = context;

	if (answer->len + len > ANSWER_MAX)
		return err_set(
			err, E_TOO_BIG, "the answer is larger than %u bytes", ANSWER_MAX);
	return OOM_IF(buf_add(answer, bytes, len) < 0, err);
}

int cp_join_ask(const struct cp_join *join, const char *server, const char *path,
	const char *accept, struct buf *ret, struct err *err)
{
	struct call_config config = control_plane_api_client(&join->node, &join->servers);
	struct caller *caller CLEANUP(caller_free) = NULL;
	const struct call call = {.method = "GET",
		.path = path,
		.accept = accept,
		.endpoint = server,
		.once = true,
		.write = keep_answer,
		.context = ret};

	TRY(caller_new(join->node.config->env, &config, "API server", api_status_error,
		&caller, err));
	return caller_run(caller, &call, NULL, err);
}

static void add_server(struct survey *survey, const char *address)
{
	char url[URL_SERVER_SIZE];

	if (!*address ||
		strcmp(address, survey->join->node.params.advertise_address) == 0)
		return;
	strlist_add(&survey->join->servers, url_of_server(address, survey->port, url));
}

/* All API servers must listen on one port, because each writes its own into these Endpoints. */
static int add_slice(void *context, const json_t *slice, struct err *err)
{
	static const struct settings_source source = {
		SETTINGS_IDLE_POD, "EndpointSlice default/kubernetes"};
	struct survey *survey = context;
	const json_t *endpoints = json_object_get(slice, "endpoints");
	const json_int_t number = json_integer_value(json_object_get(
		json_array_get(json_object_get(slice, "ports"), 0), "port"));
	json_t *values CLEANUP(json_done) = NULL;

	if (!number)
		return 0;
	(void)snprintf(survey->port, sizeof(survey->port), "%lld", (long long)number);
	for (size_t i = 0; i < json_array_size(endpoints); i++) {
		const char *address = json_string_value(json_array_get(
			json_object_get(json_array_get(endpoints, i), "addresses"), 0));

		add_server(survey, address ? address : "");
	}
	values = json_pack("[s]", survey->port);
	return OOM_IF(settings_add_flag(&survey->of[COMPONENT_API_SERVER], "secure-port",
			      values, &source) < 0,
		err);
}

static int find_servers(struct survey *survey, struct err *err)
{
	struct cp_join *join = survey->join;

	/* discovery.k8s.io/v1 came with 1.21. */
	return api_each(join->api,
		PATH("/apis/discovery.k8s.io/v1%s/namespaces/default/endpointslices?labelSelector=kubernetes.io%%2Fservice-name%%3Dkubernetes",
			join->node.params.minor < 21 ? "beta1" : ""),
		add_slice, survey, err);
}

/* 1: the server does not have /flagz, or only as text for people. */
static int ask_flagz(struct survey *survey, const char *server, struct err *err)
{
	struct buf answer CLEANUP(buf_done) = BUF_INIT;
	json_t *flagz CLEANUP(json_done) = NULL;
	char name[URL_SERVER_SIZE + 20];
	const struct settings_source source = {SETTINGS_PROCESS, name};
	int rc = cp_join_ask(survey->join, server, "/flagz",
		FLAGZ_TYPE("v1") "," FLAGZ_TYPE("v1beta1") "," FLAGZ_TYPE(
			"v1alpha1") ",text/plain",
		&answer, err);

	if (rc < 0)
		return rc == -E_NOT_FOUND ? 1 : rc;
	flagz = json_loadb(buf_text(&answer), answer.len, 0, NULL);
	if (!json_object_get(flagz, "flags"))
		return 1;
	(void)snprintf(name, sizeof(name), "the API server at %s", server);
	survey->has_api_flags = true;
	return OOM_IF(settings_add_flagz(&survey->of[COMPONENT_API_SERVER],
			      json_object_get(flagz, "flags"), &source) < 0,
		err);
}

/* Servers that do not answer are dropped from the list. If none is left, as just after their
 * start or behind a firewall, the role's endpoints are asked. */
static int ask_servers(struct survey *survey, struct err *err)
{
	struct cp_join *join = survey->join;
	struct strlist answered CLEANUP(strlist_done) = STRLIST_INIT;
	const size_t listed = join->servers.count;

	strlist_add_all(&join->servers, &join->endpoints);
	for (size_t i = 0; i < join->servers.count && (i < listed || !answered.count);
		i++) {
		const int rc = ask_flagz(survey, join->servers.items[i], err);

		if (rc == -ENOMEM)
			return rc;
		if (rc >= 0)
			strlist_add(&answered, join->servers.items[i]);
		else if (i < listed)
			log_event(LOG_LEVEL_WARN, "cluster", "warn",
				"cannot compare settings with one API server: %s",
				err->text);
	}
	TRY(OOM_IF(answered.failed || join->servers.failed, err));
	if (!answered.count)
		return err_wrap(err, "ask the API servers for their settings");
	strlist_done(&join->servers);
	join->servers = answered;
	answered = (struct strlist)STRLIST_INIT;
	return 0;
}

static bool serves(const struct survey *survey, const char *address)
{
	char url[URL_SERVER_SIZE];

	return strlist_has(
		&survey->join->servers, url_of_server(address, survey->port, url));
}

static int add_pod(void *context, const json_t *pod, struct err *err)
{
	struct survey *survey = context;
	const json_t *spec = json_object_get(pod, "spec");
	const char *host = json_text_at(json_object_get(pod, "status"), "hostIP");
	const bool runs = serves(survey, host) ||
			  serves(survey, manifest_flag(pod, "advertise-address"));
	char name[200];
	const struct settings_source source = {
		runs ? survey->rank : SETTINGS_IDLE_POD, name};

	if (strcmp(json_text_at(spec, "nodeName"), survey->join->node.params.node_name) ==
			0 ||
		(!runs && is_anew(survey)))
		return 0;
	(void)snprintf(name, sizeof(name), "pod %.64s on %.64s",
		json_text_at(json_object_get(pod, "metadata"), "name"),
		json_text_at(spec, "nodeName"));
	if (json_array_size(json_object_get(spec, "containers")) > 1)
		log_event(LOG_LEVEL_WARN, "cluster", "warn",
			"%s has sidecar containers, which are not adopted: add them to this machine's static pod",
			name);
	survey->has_api_flags |= survey->component == COMPONENT_API_SERVER;
	return OOM_IF(
		settings_add_pod(&survey->of[survey->component], pod, &source) < 0 ||
			json_push(survey->overlays, component_name(survey->component),
				overlay_of(pod)) < 0,
		err);
}

static int add_pods(struct survey *survey, const char *label, enum settings_rank rank,
	struct err *err)
{
	survey->rank = rank;
	return api_each(survey->join->api,
		PATH(SYSTEM "/pods?labelSelector=%s%%3D%s", label,
			component_name(survey->component)),
		add_pod, survey, err);
}

/* Only manual edits are adopted. What any version of the cluster file has set comes from this machine's role. */
static int drop_overlays(struct survey *survey, struct err *err)
{
	const char *name = component_name(survey->component);
	struct settings *settings = &survey->of[survey->component];
	const json_t *others = json_object_get(survey->overlays, name);
	json_t *own CLEANUP(json_done) = overlay_make(
		&survey->join->node.config->role->cluster, survey->component);
	json_t *shared CLEANUP(json_done) = NULL;

	TRY(agreement_read_overlays(survey->join->api, &shared, err));
	for (size_t i = 0; i < json_array_size(others); i++)
		TRY(OOM_IF(settings_drop_overlay(settings, json_array_get(others, i)) < 0,
			err));
	return OOM_IF(settings_drop_overlay(settings, own) < 0 ||
			      settings_drop_overlay(
				      settings, json_object_get(shared, name)) < 0,
		err);
}

static int collect(struct survey *survey, struct err *err)
{
	static const char *const sections[COMPONENT_COUNT] = {
		[COMPONENT_API_SERVER] = "apiServer",
		[COMPONENT_CONTROLLER_MANAGER] = "controllerManager",
		[COMPONENT_SCHEDULER] = "scheduler"};
	int rc = is_anew(survey)
			 ? 1
			 : shared_config_cluster(survey->join->api, &survey->config, err);

	if (rc < 0)
		return rc;
	for (enum component i = COMPONENT_API_SERVER; i < COMPONENT_COUNT; i++) {
		TRY(settings_init(&survey->of[i], &survey->join->node.params, i, err));
		TRY(OOM_IF(settings_add_kubeadm(&survey->of[i],
				   json_object_get(survey->config, sections[i])) < 0,
			err));
	}
	TRY(find_servers(survey, err));
	TRY(ask_servers(survey, err));
	for (enum component i = COMPONENT_API_SERVER; i < COMPONENT_COUNT; i++) {
		survey->component = i;
		TRY(add_pods(survey, "component", SETTINGS_STATIC_POD, err));
		TRY(add_pods(survey, "k8s-app", SETTINGS_HOSTED_POD, err));
		TRY(drop_overlays(survey, err));
		TRY(OOM_IF(settings_drop_stale(&survey->of[i]) < 0, err));
	}
	if (!survey->has_api_flags)
		log_event(LOG_LEVEL_WARN, "cluster", "warn",
			"the other API servers have no mirror pod and no /flagz, so edits of their static pods are not adopted: compare " MANIFEST_DIR
			"/kube-apiserver.yaml after the boot");
	return 0;
}

/* One of the role's networking keys, and where the cluster has its value. */
struct network {
	const char *key, *wanted;
	const char *kubeadm_key;
	enum component component;
	const char *flag;
	const char *map, *file, *field; /* a ConfigMap, for clusters without the others */
};

static int read_map(const struct survey *survey, const struct network *network,
	json_t **ret, struct err *err)
{
	json_t *map CLEANUP(json_done) = NULL;
	const char *text;
	char path[128];
	int rc;

	(void)snprintf(path, sizeof(path), SYSTEM "/configmaps/%s", network->map);
	rc = api_get(survey->join->api, path, &map, err);
	text = json_text_at(json_object_get(map, "data"), network->file);
	if (*text)
		IGNORE_RESULT(yaml_read(text, strlen(text), path, ret, NULL));
	return rc == -E_NOT_FOUND ? 0 : rc;
}

/* What a component runs with overrides kubeadm-config, which shared_config_adopt() checks. */
static int check_network(
	struct survey *survey, const struct network *network, struct err *err)
{
	json_t *networking = json_object_get(survey->config, "networking");
	json_t *map CLEANUP(json_done) = NULL;
	const char *from = network->map, *value = NULL;

	if (network->flag)
		value = settings_value(
			&survey->of[network->component], network->flag, &from);
	if (value) {
		(void)json_object_del(networking, network->kubeadm_key);
	} else if (network->map && !*json_text_at(networking, network->kubeadm_key)) {
		TRY(read_map(survey, network, &map, err));
		value = json_text_at(map, network->field);
		from = network->map;
	}
	if (!value || !*value || strcmp(value, network->wanted) == 0)
		return 0;
	return err_set(err, E_ROLE,
		"the cluster's %s is '%.100s' (%s%.140s), and the role has cluster.networking.%s: '%.100s': set networking.%s in the cluster file to the cluster's value",
		network->kubeadm_key, value, map ? "ConfigMap kube-system/" : "", from,
		network->key, network->wanted, network->key);
}

/* The API server's certificate must have this address, whatever the other sources say. */
static int check_service_address(const struct cp_join *join, struct err *err)
{
	json_t *service CLEANUP(json_done) = NULL;
	int rc = api_get(join->api, "/api/v1/namespaces/default/services/kubernetes",
		&service, err);
	const char *address = json_text_at(json_object_get(service, "spec"), "clusterIP");

	if (!*address || strcmp(address, join->node.params.service_ip) == 0)
		return rc == -E_NOT_FOUND ? 0 : rc;
	return err_set(err, E_ROLE,
		"the Service default/kubernetes has the address %.50s, which is not the first address of the role's cluster.networking.serviceCIDR '%s': set networking.serviceCIDR in the cluster file to the cluster's range",
		address, join->node.params.service_cidr);
}

static int check_role(struct survey *survey, struct err *err)
{
	struct control_plane *node = &survey->join->node;
	const struct cluster_params *params = &node->params;
	const struct network networks[] = {
		{"serviceCIDR", params->service_cidr, "serviceSubnet",
			COMPONENT_API_SERVER, .flag = "service-cluster-ip-range"},
		{"podCIDR", params->pod_cidr, "podSubnet", COMPONENT_CONTROLLER_MANAGER,
			"cluster-cidr", "kube-proxy", "config.conf", "clusterCIDR"},
		{"dnsDomain", params->dns_domain, "dnsDomain",
			.map = params->kubelet_config_map, "kubelet", "clusterDomain"}};

	for (size_t i = 0; i < ARRAY_LEN(networks); i++)
		TRY(check_network(survey, &networks[i], err));
	TRY(shared_config_adopt(survey->config, &node->params, &node->api_names, err));
	return check_service_address(survey->join, err);
}

static void warn_of_differences(const struct settings *settings)
{
	const char *name;
	json_t *from, *flag;

	json_object_foreach(settings->flags, name, flag)
	{
		if (settings_is_partial(settings, name))
			log_event(LOG_LEVEL_WARN, "cluster", "warn",
				"--%s is adopted from %s, but not every running control plane has it: make the static pods and kubeadm-config agree",
				name, json_text_at(flag, "from"));
	}
	json_object_foreach(settings->overruled, name, from)
	{
		if (*json_string_value(from) && !json_object_get(settings->flags, name))
			log_event(LOG_LEVEL_WARN, "cluster", "warn",
				"--%s of %s is not adopted, because the running control planes have the default value",
				name, json_string_value(from));
	}
}

static int make_pod(struct survey *survey, enum component component,
	struct strlist *notes, struct err *err)
{
	struct cp_join *join = survey->join;
	json_t *pod CLEANUP(json_done) = NULL, *before CLEANUP(json_done) = NULL;
	struct strlist adopted CLEANUP(strlist_done) = STRLIST_INIT;
	struct buf list CLEANUP(buf_done) = BUF_INIT;
	int rc = is_anew(survey) ? manifest_read(join->node.config->env->target_fd, "",
					   component, &pod, err)
				 : -ENOENT;

	if (rc == 0)
		before = json_deep_copy(pod);
	TRY(rc == -ENOENT ? manifest_make(&join->node.params, component, &pod, err) : rc);
	TRY(settings_apply(&survey->of[component], pod, &adopted, join->paths, err));
	TRY(settings_follow_references(
		join->node.config->env->target_fd, pod, &adopted, join->paths, err));
	warn_of_differences(&survey->of[component]);
	if (adopted.count && buf_add_list(&list, &adopted, " ") == 0)
		strlist_printf(notes, "%s adopts the cluster's settings: %s",
			component_name(component), list.bytes);
	if (!json_equal(before, pod))
		join->pods[component] = json_incref(pod);
	return 0;
}

static int plan_etcd(struct survey *survey, struct strlist *notes, struct err *err)
{
	struct settings *settings = &survey->of[COMPONENT_ETCD];
	const json_t *local =
		json_object_get(json_object_get(survey->config, "etcd"), "local");

	TRY(settings_init(settings, &survey->join->node.params, COMPONENT_ETCD, err));
	TRY(OOM_IF(settings_add_kubeadm(settings, local) < 0, err));
	survey->component = COMPONENT_ETCD;
	TRY(add_pods(survey, "component", SETTINGS_STATIC_POD, err));
	TRY(drop_overlays(survey, err));
	return member_pod_plan(&survey->join->etcd_pod, survey->join->node.config->env,
		settings, json_text_at(local, "dataDir"), notes, err);
}

/* True for the certificates and keys that the join is about to write. */
static bool is_written(const struct survey *survey, const char *path)
{
	for (enum component i = COMPONENT_API_SERVER; i < COMPONENT_COUNT; i++) {
		const json_t *words = json_object_get(
			manifest_container(survey->of[i].standard), "command");

		for (size_t k = 0; k < json_array_size(words); k++) {
			const char *value =
				strchr(json_string_value(json_array_get(words, k)), '=');

			if (value && strcmp(value + 1, path) == 0)
				return true;
		}
	}
	return false;
}

/* A message has room for one path, so each further one gets a warning. */
static int check_paths(const struct survey *survey, struct err *err)
{
	const struct cp_join *join = survey->join;
	struct strlist missing CLEANUP(strlist_done) = STRLIST_INIT;
	const json_t *first = NULL;

	for (size_t i = 0; i < json_array_size(join->paths); i++) {
		const json_t *need = json_array_get(join->paths, i);
		const char *path = json_text_at(need, "path");

		if (json_is_true(json_object_get(need, "output")) ||
			is_written(survey, path) ||
			fs_exists(join->node.config->env->target_fd, path) ||
			strlist_has(&missing, path))
			continue;
		strlist_add(&missing, path);
		if (first)
			log_event(LOG_LEVEL_WARN, "cluster", "warn",
				"this machine also lacks '%s', for %s of %s", path,
				json_text_at(need, "by"), json_text_at(need, "from"));
		else
			first = need;
	}
	if (!first)
		return 0;
	return err_set(err, E_ROLE,
		"%.80s has %.45s, and this machine lacks its file '%.110s'%s. Deliver a copy with the component's 'files' in the cluster file, or with 'artifacts' (mode 0600, from a server that only control planes can reach)",
		json_text_at(first, "from"), json_text_at(first, "by"),
		json_text_at(first, "path"),
		missing.count > 1 ? " (and others, listed above)" : "");
}

static int check_contents(const struct cp_join *join, struct err *err)
{
	json_t *pod CLEANUP(json_done) = json_incref(join->pods[COMPONENT_API_SERVER]);

	if (!pod)
		TRY(manifest_read(join->node.config->env->target_fd, "",
			COMPONENT_API_SERVER, &pod, err));
	TRY(cp_join_check_access_files(join, pod, err));
	return cp_join_check_encryption(join, pod, err);
}

int cp_join_plan_settings(struct cp_join *join, struct err *err)
{
	struct survey survey CLEANUP(survey_done) = {
		.join = join, .overlays = json_object(), .port = URL_API_PORT};
	struct strlist notes CLEANUP(strlist_done) = STRLIST_INIT;

	join->paths = json_array();
	TRY(collect(&survey, err));
	if (!is_anew(&survey)) {
		TRY(check_role(&survey, err));
		TRY(plan_etcd(&survey, &notes, err));
	}
	for (enum component i = COMPONENT_API_SERVER; i < COMPONENT_COUNT; i++)
		TRY(make_pod(&survey, i, &notes, err));
	TRY(check_paths(&survey, err));
	TRY(check_contents(join, err));
	for (size_t i = 0; i < notes.count; i++)
		control_plane_say(&join->node, notes.items[i]);
	return 0;
}

/* The previous pod may have manual edits. Its copy is named by its digest, so that a join that is
 * repeated replaces no other copy. */
static int keep_previous(
	const struct env *env, const char *path, const struct buf *next, struct err *err)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	char digest[65], copy[sizeof(REPLACED_DIR) + MANIFEST_PATH_SIZE + 16];
	const int rc = env_read(env, path, &text, err);

	if (rc < 0 || strcmp(buf_text(&text), buf_text(next)) == 0)
		return rc == -ENOENT ? 0 : rc;
	TRY(verify_sha256_of(buf_text(&text), text.len, digest, err));
	(void)snprintf(
		copy, sizeof(copy), REPLACED_DIR "%s.%.12s", strrchr(path, '/'), digest);
	TRY(env_write(env, copy, &text, 0600, err));
	log_event(LOG_LEVEL_NOTICE, "cluster", "join",
		"the previous '%s' is kept as '%s'", path, copy);
	return 0;
}

int cp_join_write_pods(const struct cp_join *join, struct err *err)
{
	const struct env *env = join->node.config->env;

	for (size_t i = 0; i < json_array_size(join->paths); i++) {
		const json_t *need = json_array_get(join->paths, i);

		if (json_is_true(json_object_get(need, "output")))
			TRY(fs_make_dirs(env->sys, env->target_fd,
				json_text_at(need, "path"), err));
	}
	TRY(fs_make_private(env->sys, env->target_fd, MANIFEST_DIR, err));
	for (enum component i = COMPONENT_ETCD; i < COMPONENT_COUNT; i++) {
		struct buf text CLEANUP(buf_done) = BUF_INIT;
		char path[MANIFEST_PATH_SIZE];

		if (!join->pods[i])
			continue;
		(void)manifest_path(i, false, path);
		TRY(OOM_IF(yaml_write(join->pods[i], &text) < 0, err));
		TRY(keep_previous(env, path, &text, err));
		TRY(env_write(env, path, &text, 0600, err));
	}
	return 0;
}
