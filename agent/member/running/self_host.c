/* SPDX-License-Identifier: MIT */
#include "member/running/self_host.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/fs.h"
#include "formats/json.h"
#include "formats/url.h"
#include "kube/api/client.h"
#include "kube/api/shared_config.h"
#include "kube/assets/manifests.h"
#include "kube/config/overlay.h"
#include "member/config/agreement.h"
#include "member/data/aside.h"
#include "member/upgrade/upgrade.h"
#include "role/yaml.h"

#define SHARE_FLAG "permit-port-sharing"
#define SETS "/apis/apps/v1/namespaces/kube-system/daemonsets"
#define PODS "/api/v1/namespaces/kube-system/pods"
#define ON_NODE "&fieldSelector=spec.nodeName%%3D%s"
/* Of the Nodes that run the DaemonSets. kubelet cannot set a label of this prefix. */
#define NODE_LABEL "node-role.kubernetes.io/self-hosted"
/* Of a DaemonSet: the image of the static pods that it goes with. */
#define MADE_FOR "promenade/static-image"

/* The kernel gives each new connection to one of the listeners by a hash of its ports. So a second
 * one that does not work is missed once in 65,536 times. */
#define PROBES 16U

/* A new pod may be called ready for what the old one answers. But one that ends does so within
 * minReadySeconds, and then the old one stays. */
static const char set_text[] =
	"apiVersion: apps/v1\n"
	"kind: DaemonSet\n"
	"spec:\n"
	"  minReadySeconds: 30\n"
	"  updateStrategy: {rollingUpdate: {maxSurge: 1, maxUnavailable: 0}}\n"
	"  template:\n"
	"    spec:\n"
	"      automountServiceAccountToken: false\n"
	"      enableServiceLinks: false\n"
	"      nodeSelector: {" NODE_LABEL ": \"\"}\n"
	"      tolerations: [{operator: Exists}]\n";

/* One of the three. Begins as all zero but for the first two. */
struct server {
	struct env *env;
	enum component component;
	const char *name, *image;
	json_t *pod;             /* the static one */
	const struct role *role; /* only in self_host_tend() */
	char path[MANIFEST_PATH_SIZE], aside[MANIFEST_PATH_SIZE];
	char url[URL_SERVER_SIZE];
};

static void server_done(struct server *server)
{
	json_done(&server->pod);
}

static int server_open(struct server *server, struct err *err)
{
	static const char *const ports[] = {[COMPONENT_API_SERVER] = URL_API_PORT,
		[COMPONENT_CONTROLLER_MANAGER] = "10257",
		[COMPONENT_SCHEDULER] = "10259"};
	const char *port, *address;

	TRY(manifest_read(
		server->env->target_fd, "", server->component, &server->pod, err));
	server->name = component_name(server->component);
	server->image = json_text_at(manifest_container(server->pod), "image");
	(void)manifest_path(server->component, false, server->path);
	(void)manifest_path(server->component, true, server->aside);
	port = manifest_flag(server->pod, "secure-port");
	address = manifest_flag(server->pod, "advertise-address");
	(void)url_of_server(*address ? address : "127.0.0.1",
		*port ? port : ports[server->component], server->url);
	return 0;
}

bool self_host_is_aside(const struct env *env)
{
	char path[MANIFEST_PATH_SIZE];

	for (enum component i = COMPONENT_API_SERVER; i < COMPONENT_COUNT; i++)
		if (fs_exists(env->target_fd, manifest_path(i, true, path)))
			return true;
	return false;
}

/* A file under the usual name is the newer one: the way back of an upgrade or a person has put it
 * there. */
static int restore(const struct env *env, enum component component, struct err *err)
{
	char path[MANIFEST_PATH_SIZE], aside[MANIFEST_PATH_SIZE];

	if (!fs_exists(env->target_fd, manifest_path(component, true, aside)))
		return 0;
	return fs_exists(env->target_fd, manifest_path(component, false, path))
		       ? env_remove(env, aside, err)
		       : aside_rename(env, aside, path, 0, err);
}

int self_host_restore(const struct env *env, struct err *err)
{
	for (enum component i = COMPONENT_API_SERVER; i < COMPONENT_COUNT; i++)
		TRY(restore(env, i, err));
	return 0;
}

static int share_port(const struct env *env, enum component component, struct err *err)
{
	json_t *pod CLEANUP(json_done) = NULL;
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	char path[MANIFEST_PATH_SIZE];

	TRY(manifest_read(env->target_fd, "", component, &pod, err));
	if (*manifest_flag(pod, SHARE_FLAG))
		return 0;
	(void)manifest_path(component, false, path);
	TRY(OOM_IF(
		json_array_append_new(json_object_get(manifest_container(pod), "command"),
			json_string("--" SHARE_FLAG "=true")) < 0 ||
			yaml_write(pod, &text) < 0,
		err));
	return env_write(env, path, &text, 0600, err);
}

int self_host_prepare(const struct env *env, struct err *err)
{
	TRY(self_host_restore(env, err));
	for (enum component i = COMPONENT_API_SERVER; i < COMPONENT_COUNT; i++)
		TRY(share_port(env, i, err));
	return 0;
}

static long port_of(const struct server *server)
{
	return strtol(strrchr(server->url, ':') + 1, NULL, 10);
}

/* State 0A is TCP_LISTEN (Documentation/networking/proc_net_tcp.rst). */
static unsigned int count_listeners(const struct server *server)
{
	static const char *const paths[] = {"proc/net/tcp", "proc/net/tcp6"};
	unsigned int count = 0;

	for (size_t i = 0; i < ARRAY_LEN(paths); i++) {
		struct buf text CLEANUP(buf_done) = BUF_INIT;
		unsigned int port, state;

		IGNORE_RESULT(
			fs_read(server->env->run_fd, paths[i], 256U << 20, &text, NULL));
		for (char *rest = text.bytes, *line; (line = strsep(&rest, "\n"));)
			count += sscanf(line, "%*u: %*[0-9A-F]:%4x %*s %2x", &port,
					 &state) == 2 &&
				 state == 0x0a && port == port_of(server);
	}
	return count;
}

/* Over a new connection. */
static int probe(struct server *server, struct err *err)
{
	struct client client CLEANUP(client_done) = {.api = NULL};
	char *url = server->url;

	if (server->component != COMPONENT_API_SERVER)
		return client_ask_health(server->env, url, err);
	TRY(client_open(server->env, CLIENT_ADMIN, &url, 1, &client, err));
	return api_get(client.api, "/readyz", NULL, err);
}

int self_host_ask_ready(struct env *env, enum component component, struct err *err)
{
	struct server server CLEANUP(server_done) = {env, component, .pod = NULL};

	TRY(server_open(&server, err));
	return probe(&server, err);
}

enum { SOME_SERVE = 1, SOME_FAIL = 2 };

/* Ends early where the answer is known: a server that hangs costs seconds each time. */
static int survey(struct server *server, struct err *err)
{
	int found = 0;

	for (unsigned int i = 0; i < (found == SOME_FAIL ? 4 : PROBES) &&
				 found != (SOME_SERVE | SOME_FAIL);
		i++)
		found |= probe(server, err) < 0 ? SOME_FAIL : SOME_SERVE;
	return found;
}

/* It looks twice, because a rollout has a server on the port that is not ready yet. */
static int rescue(struct server *server, struct strlist *warnings, struct err *err)
{
	struct err why = ERR_INIT;
	int found;

	if (fs_exists(server->env->target_fd, server->path))
		return restore(server->env, server->component, err);
	found = survey(server, &why);
	if (found == SOME_SERVE)
		return 0;
	server->env->sleep_ms(found == SOME_FAIL ? 5000 : 30000);
	found = survey(server, &why);
	if (found == SOME_SERVE)
		return 0;
	strlist_printf(warnings,
		"%s of %s %s; 'kubectl -n kube-system rollout undo daemonset/%s' takes a change back: %s",
		found == SOME_FAIL ? "the static pod" : "one of the two pods",
		server->name,
		found == SOME_FAIL ? "is back, because the self-hosted one does not serve"
				   : "does not serve",
		server->name, why.text);
	return found == SOME_FAIL ? restore(server->env, server->component, err) : 0;
}

/* What is this machine's in the container gives way to the pod's own address. kubelet would refuse
 * a pod that names a port of the host which the static one has. */
static int make_common(const struct server *server, json_t *container)
{
	static const char *const probes[] = {
		"livenessProbe", "readinessProbe", "startupProbe"};
	json_t *command = json_object_get(container, "command");
	json_t *env = json_object_get(container, "env");

	(void)json_object_del(container, "ports");
	for (size_t i = 0; i < ARRAY_LEN(probes); i++) {
		const json_t *check = json_object_get(container, probes[i]);
		json_t *get = json_object_get(check,
			json_object_get(check, "httpGet") ? "httpGet" : "tcpSocket");

		if (get)
			TRY(json_object_set_new(
				get, "port", json_integer(port_of(server))));
		if (server->component == COMPONENT_API_SERVER)
			(void)json_object_del(get, "host");
	}
	for (size_t i = 0; json_is_string(json_array_get(command, i)); i++)
		if (str_has_prefix(json_string_value(json_array_get(command, i)),
			    "--advertise-address="))
			TRY(json_array_set_new(command, i,
				json_string("--advertise-address=$(HOST_IP)")));
	if (!env)
		TRY(json_object_set_new(container, "env", env = json_array()));
	return json_array_append_new(
		env, json_pack("{s:s, s:{s:{s:s}}}", "name", "HOST_IP", "valueFrom",
			     "fieldRef", "fieldPath", "status.hostIP"));
}

/* It is made of the static pod, so that it has what people have changed there. */
static int make_set(const struct server *server, json_t **ret, struct err *err)
{
	json_t *spec CLEANUP(json_done) =
		json_deep_copy(json_object_get(server->pod, "spec"));
	json_t *own CLEANUP(json_done) = NULL;

	TRY(yaml_read(set_text, strlen(set_text), "DaemonSet", ret, err));
	own = json_pack("{s:{s:s, s:{s:s}}, s:{s:{s:{s:s}}, s:{s:{s:{s:s}}, s:O}}}",
		"metadata", "name", server->name, "annotations", MADE_FOR, server->image,
		"spec", "selector", "matchLabels", "k8s-app", server->name, "template",
		"metadata", "labels", "k8s-app", server->name, "spec", spec);
	if (json_find(server->pod, OVERLAY_ANNOTATION))
		TRY(OOM_IF(json_put(own, "spec.template." OVERLAY_ANNOTATION,
				   json_incref(json_find(
					   server->pod, OVERLAY_ANNOTATION))) < 0,
			err));
	return OOM_IF(
		make_common(server,
			json_array_get(json_object_get(spec, "containers"), 0)) < 0 ||
			json_object_update_recursive(*ret, own) < 0,
		err);
}

/* kubeadm-config gets a version when all control planes have proved it (upgrade_objects()). */
static int is_of_cluster(struct api *api, const struct server *server, struct err *err)
{
	json_t *config CLEANUP(json_done) = NULL;
	char tag[64];

	TRY(shared_config_cluster(api, &config, err));
	(void)snprintf(
		tag, sizeof(tag), ":%s", json_text_at(config, "kubernetesVersion"));
	return str_has_suffix(server->image, tag);
}

static int follow_version(
	struct api *api, const struct server *server, const char *path, struct err *err)
{
	json_t *patch CLEANUP(json_done) = json_pack(
		"{s:{s:{s:s}}, s:{s:{s:{s:[{s:s, s:s}]}}}}", "metadata", "annotations",
		MADE_FOR, server->image, "spec", "template", "spec", "containers", "name",
		server->name, "image", server->image);

	return patch ? api_patch(api, API_PATCH_STRATEGIC, path, patch, NULL, err)
		     : ERR_OOM(err);
}

/* The controller of 1.38 was seen to keep an old pod beside a new one that is available, where the change
 * had come within minReadySeconds of an earlier one. Any write has it look again. */
static int wake_rollout(
	struct api *api, const json_t *set, const char *path, struct err *err)
{
	const json_t *status = json_object_get(set, "status");
	json_t *patch CLEANUP(json_done) = NULL;

	if (json_integer_value(json_object_get(status, "updatedNumberScheduled")) >=
		json_integer_value(json_object_get(status, "desiredNumberScheduled")))
		return 0;
	patch = json_pack("{s:{s:{s:s}}}", "metadata", "annotations", "promenade/seen",
		json_text_at(json_object_get(set, "metadata"), "resourceVersion"));
	return patch ? api_patch(api, API_PATCH_MERGE, path, patch, NULL, err)
		     : ERR_OOM(err);
}

static const char *tag_of(const char *image)
{
	const char *colon = strrchr(image, ':');

	return colon ? colon : "";
}

/* kubeadm-config gets new settings when all control planes have proved them (member/config/agreement.h).
 * Returns 1 on success, so that the static pod runs for one more round. */
static int follow_settings(struct api *api, const struct server *server, json_t *set,
	const char *path, struct err *err)
{
	json_t *own CLEANUP(json_done) = overlay_of(server->pod),
		    *agreed CLEANUP(json_done) = NULL;
	json_t *standard CLEANUP(json_done) = NULL;
	struct cluster_params params;

	TRY(agreement_read_overlays(api, &agreed, err));
	if (!json_equal(own, json_ensure(agreed, server->name)))
		return 1;
	TRY(params_from_role(server->role, &params, err));
	TRY(params_finish(&params, err));
	TRY(manifest_make_with(&params, server->component, NULL, &standard, err));
	TRY(OOM_IF(overlay_update_pod(json_find(set, "spec.template"), standard, own) < 0,
		err));
	TRY(api_put(api, path, set, err));
	return 1;
}

/* 1: the DaemonSet is for another version than this machine has, as during an upgrade. */
static int tend_set(struct api *api, const struct server *server, struct strlist *changes,
	struct err *err)
{
	json_t *set CLEANUP(json_done) = NULL;
	char path[sizeof(SETS) + 32];
	const char *made_for;
	int rc;

	(void)snprintf(path, sizeof(path), SETS "/%s", server->name);
	rc = api_get(api, path, &set, err);
	if (rc == -E_NOT_FOUND) {
		TRY(make_set(server, &set, err));
		rc = api_post(api, SETS, set, NULL, err);
		if (rc == 0)
			strlist_printf(changes,
				"the DaemonSet %s is made of the static pod",
				server->name);
		return rc == -E_EXISTS ? 1 : rc;
	}
	if (rc < 0)
		return rc;
	if (!json_same(json_find(set, "spec.template." OVERLAY_ANNOTATION),
		    json_find(server->pod, OVERLAY_ANNOTATION)))
		return follow_settings(api, server, set, path, err);
	made_for = json_text_at(
		json_object_get(json_object_get(set, "metadata"), "annotations"),
		MADE_FOR);
	if (strcmp(tag_of(made_for), tag_of(server->image)) == 0)
		return wake_rollout(api, set, path, err);
	rc = is_of_cluster(api, server, err);
	if (rc <= 0)
		return rc < 0 ? rc : 1;
	TRY(follow_version(api, server, path, err));
	strlist_printf(changes, "the DaemonSet %s gets the image '%s'", server->name,
		server->image);
	return 0;
}

/* 1 for a pod that is ready, and is to stay. */
static int find_ready(void *context UNUSED, const json_t *pod, struct err *err UNUSED)
{
	const json_t *states =
		json_object_get(json_object_get(pod, "status"), "containerStatuses");

	return json_is_true(json_object_get(json_array_get(states, 0), "ready")) &&
	       !json_object_get(json_object_get(pod, "metadata"), "deletionTimestamp");
}

/* A pod's state may be from before a reboot, and the static pod may have answered its probes. So a
 * second process must listen, and all of them must serve. */
static int step_aside(struct api *api, struct server *server, const char *node,
	struct strlist *changes, struct err *err)
{
	int rc;

	if (!fs_exists(server->env->target_fd, server->path) ||
		count_listeners(server) < 2)
		return 0;
	rc = api_each(api,
		PATH(PODS "?labelSelector=k8s-app%%3D%s" ON_NODE, server->name, node),
		find_ready, NULL, err);
	if (rc <= 0)
		return rc;
	if (survey(server, err) != SOME_SERVE)
		return err_wrap(err, "the static pod of %s stays", server->name);
	strlist_printf(
		changes, "%s is self-hosted: its static pod steps aside", server->name);
	return aside_rename(server->env, server->path, server->aside, 0, err);
}

static int refuse_pod(void *context UNUSED, const json_t *pod, struct err *err)
{
	return err_set(err, E_NOT_YET,
		"the self-hosted pod '%.100s' would answer for the static one ('journalctl -u promenade-self-host')",
		json_text_at(json_object_get(pod, "metadata"), "name"));
}

int self_host_check_static(struct api *api, const char *name, struct err *err)
{
	return api_each(api,
		PATH(PODS
			"?labelSelector=k8s-app+in+(kube-apiserver,kube-controller-manager,kube-scheduler)" ON_NODE,
			name),
		refuse_pod, NULL, err);
}

static int label_node(struct api *api, const char *name, bool runs_sets, struct err *err)
{
	json_t *patch CLEANUP(json_done) = json_pack("{s:{s:{s:s?}}}", "metadata",
		"labels", NODE_LABEL, runs_sets ? "" : NULL);

	return patch ? api_patch(api, API_PATCH_MERGE, PATH("/api/v1/nodes/%s", name),
			       patch, NULL, err)
		     : ERR_OOM(err);
}

struct servers {
	struct server of[COMPONENT_COUNT];
	struct client client;
};

static void servers_done(struct servers *servers)
{
	for (size_t i = 0; i < COMPONENT_COUNT; i++)
		server_done(&servers->of[i]);
	client_done(&servers->client);
}

int self_host_tend(struct env *env, const struct role *role, struct strlist *changes,
	struct strlist *warnings, struct err *err)
{
	struct servers all CLEANUP(servers_done) = {.client.api = NULL};
	char *url = all.of[COMPONENT_API_SERVER].url;
	struct upgrade_record record;
	bool fits;

	TRY(upgrade_read(env, &record, err));
	fits = record.state != UPGRADE_BEGUN && record.state != UPGRADE_TRIAL;
	for (enum component i = COMPONENT_API_SERVER; i < COMPONENT_COUNT; i++) {
		all.of[i] = (struct server){env, i, .role = role};
		TRY(server_open(&all.of[i], err));
		TRY(rescue(&all.of[i], warnings, err));
		if (!*manifest_flag(all.of[i].pod, SHARE_FLAG))
			return err_set(err, E_NOT_YET,
				"the static pod of %s does not share its port: restart kubelet",
				all.of[i].name);
	}
	TRY(client_open(env, CLIENT_ADMIN, &url, 1, &all.client, err));
	for (enum component i = COMPONENT_API_SERVER; i < COMPONENT_COUNT; i++) {
		int rc = tend_set(all.client.api, &all.of[i], changes, err);

		if (rc < 0)
			return rc;
		fits &= rc == 0;
	}
	if (!fits)
		TRY(self_host_restore(env, err));
	TRY(label_node(all.client.api, role->name, fits, err));
	for (enum component i = COMPONENT_API_SERVER; fits && i < COMPONENT_COUNT; i++)
		TRY(step_aside(all.client.api, &all.of[i], role->name, changes, err));
	return 0;
}
