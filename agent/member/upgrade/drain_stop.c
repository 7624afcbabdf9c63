/* SPDX-License-Identifier: MIT */
/* Prepares the graceful stop of pods that can go nowhere else. stop-pods.sh carries it out. */
#include "member/upgrade/drain_parts.h"

#include <ctype.h>
#include <string.h>

#include "base/fs.h"
#include "host/probe/probe.h"
#include "host/systemd.h"
#include "role/role_decode.h"
#include "units/units.h"

#define STOP_UNIT "promenade-stop-pods.service"
#define STOP_LIST "run/promenade/containers"
#define DEFAULT_GRACE_S 30

/* Appends one shell word that consists of these parts, which end with NULL. */
static void add_word(struct buf *script, const char *const *parts)
{
	buf_add_str(script, " '");
	for (; *parts; parts++)
		buf_add_shell_escaped(script, *parts);
	buf_add_str(script, "'");
}

static void add_exec(struct buf *script, const json_t *command, const char *container_id)
{
	const char *slash = strrchr(container_id, '/');

	if (str_has_prefix(container_id, "containerd:"))
		buf_add_str(
			script, "ctr --namespace k8s.io tasks exec --exec-id pre-stop");
	else
		buf_add_str(script, str_has_prefix(container_id, "docker:")
					    ? "docker exec"
					    : "crictl exec");
	add_word(script, (const char *[]){slash ? slash + 1 : container_id, NULL});
	for (size_t i = 0; i < json_array_size(command); i++)
		add_word(script,
			(const char *[]){
				json_string_value(json_array_get(command, i)), NULL});
}

/* Like kubelet, curl does not verify the pod's certificate, and no redirect leads it to another host. */
static void add_request(struct buf *script, const json_t *request,
	const json_t *container, const char *pod_address)
{
	const json_t *headers = json_object_get(request, "httpHeaders"),
		     *port = json_object_get(request, "port");
	const char *host = *json_text_at(request, "host") ? json_text_at(request, "host")
							  : pod_address;
	const char *path = json_text_at(request, "path");
	const struct str_path address =
		strchr(host, ':') ? str_path("[%s]", host) : str_path("%s", host);
	const bool is_tls = strcmp(json_text_at(request, "scheme"), "HTTPS") == 0;

	if (json_is_string(port))
		port = json_object_get(api_json_find(json_object_get(container, "ports"),
					       "name", json_string_value(port)),
			"containerPort");
	buf_add_str(script,
		"curl --disable --insecure --globoff --noproxy '*' --location --max-redirs 10 --connect-to");
	add_word(script, (const char *[]){"::", address.text, ":", NULL});
	for (size_t i = 0; i < json_array_size(headers); i++) {
		const json_t *header = json_array_get(headers, i);

		/* With that prefix, curl would send the contents of a file. */
		if (*json_text_at(header, "name") == '@')
			continue;
		buf_add_str(script, " --header");
		add_word(script, (const char *[]){json_text_at(header, "name"), ": ",
					 json_text_at(header, "value"), NULL});
	}
	buf_printf(script, " '%s://", is_tls ? "https" : "http");
	buf_add_shell_escaped(script, address.text);
	buf_printf(script, ":%" JSON_INTEGER_FORMAT "%s", json_integer_value(port),
		*path == '/' ? "" : "/");
	for (; *path; path++)
		if (isgraph((unsigned char)*path) && *path != '\'')
			buf_add(script, path, 1);
		else
			buf_printf(script, "%%%02X", (unsigned int)(unsigned char)*path);
	buf_add_str(script, "'");
}

void drain_format_hook(const json_t *pod, const json_t *status, struct buf *ret)
{
	const char *name = json_text_at(status, "name");
	const json_t *container =
		api_json_find(json_find(pod, "spec.containers"), "name", name);
	const json_t *hook = NULL;

	if (!container)
		container = api_json_find(
			json_find(pod, "spec.initContainers"), "name", name);
	hook = json_find(container, "lifecycle.preStop");
	if (!json_find(status, "state.running"))
		return;
	if (json_find(hook, "exec"))
		add_exec(ret, json_find(hook, "exec.command"),
			json_text_at(status, "containerID"));
	else if (json_find(hook, "httpGet"))
		add_request(ret, json_find(hook, "httpGet"), container,
			json_find_text(pod, "status.podIP"));
	else if (json_find(hook, "sleep"))
		buf_printf(ret, "sleep %" JSON_INTEGER_FORMAT,
			json_integer_value(json_find(hook, "sleep.seconds")));
}

struct stop_list {
	const struct drain_target *target;
	struct buf text; /* as stop-pods.sh reads it */
};

static int add_containers(struct stop_list *list, const json_t *pod, const char *path,
	int stage, struct err *err)
{
	const json_t *grace = json_find(pod, "spec.terminationGracePeriodSeconds"),
		     *statuses = json_find(pod, path);
	json_int_t grace_s = grace ? json_integer_value(grace) : DEFAULT_GRACE_S;

	if (grace_s > list->target->seconds)
		grace_s = list->target->seconds;
	for (size_t i = 0; i < json_array_size(statuses); i++) {
		const json_t *status = json_array_get(statuses, i);
		const char *id = strrchr(json_text_at(status, "containerID"), '/');
		struct buf hook CLEANUP(buf_done) = BUF_INIT;

		/* The script searches for the ID, so a short one could match other processes. */
		if (!id || strlen(++id) != 64 || strspn(id, "0123456789abcdef") != 64)
			continue;
		buf_printf(&list->text, "%d %s %" JSON_INTEGER_FORMAT "\n", stage, id,
			grace_s);
		drain_format_hook(pod, status, &hook);
		if (hook.len || hook.failed)
			TRY(env_write_run(list->target->env, PATH(STOP_LIST "-%s", id),
				&hook, 0600, err));
	}
	return 0;
}

/* Workloads stop first, while their sidecars, their storage and the node's daemons still run. */
static int add_pod(void *list, const json_t *pod, struct err *err)
{
	const bool serves_others =
		drain_is_storage(pod) ||
		role_has_word("rook-ceph-mds rook-ceph-mon rook-ceph-osd",
			json_find_text(pod, "metadata.labels.app")) ||
		api_json_find(
			json_find(pod, "metadata.ownerReferences"), "kind", "DaemonSet");

	if (json_object_get(json_find(pod, "metadata.annotations"), DRAIN_STATIC_POD))
		return 0;
	TRY(add_containers(
		list, pod, "status.containerStatuses", serves_others ? 2 : 1, err));
	return add_containers(list, pod, "status.initContainerStatuses", 2, err);
}

static void stop_list_done(struct stop_list *list)
{
	buf_done(&list->text);
}

int drain_write_stop_script(const struct env *env, struct err *err)
{
	return env_write_run(env, "run/promenade/stop-pods",
		BUF_OF(unit_text("stop-pods.sh")), 0600, err);
}

int drain_write_stop_list(const struct drain_target *target, struct err *err)
{
	struct stop_list list CLEANUP(stop_list_done) = {target, BUF_INIT};

	/* Without a list the script asks the runtime, but with an old one it would stop nothing. */
	TRY(fs_remove(target->env->sys, target->env->run_fd, STOP_LIST, err));
	TRY(api_each(
		target->api, PATH(DRAIN_PODS_PATH, target->name), add_pod, &list, err));
	return env_write_run(target->env, STOP_LIST, &list.text, 0600, err);
}

/*
 * kubelet's graceful node shutdown would not do. It makes the Node NotReady and ends its pods permanently.
 * Removing the resulting taint and creating new pods both need the admission webhooks that ran in those pods.
 * Here the pods stay bound to the node, and kubelet restarts their containers after the boot.
 */
int drain_stop_at_shutdown(const struct drain_target *target, struct err *err)
{
	static const char *const start[] = {"start", STOP_UNIT, NULL};
	static const char *const runtimes[] = {"cri-containerd", "crio", "docker"};
	struct env *env = target->env;

	if (!probe_is_own_kernel(env) || !systemd_runs(env))
		return 0;
	TRY(drain_write_stop_list(target, err));
	TRY(drain_write_stop_script(env, err));
	TRY(env_write_run(env, "run/systemd/system/" STOP_UNIT,
		BUF_OF(unit_text(STOP_UNIT)), 0644, err));
	/* With the systemd cgroup driver, each container is a scope, which would be stopped as soon as the shutdown begins. */
	for (size_t i = 0; i < ARRAY_LEN(runtimes); i++)
		TRY(env_write_run(env,
			PATH("run/systemd/system/%s-.scope.d/promenade-stop-pods.conf",
				runtimes[i]),
			BUF_OF("[Unit]\nBefore=" STOP_UNIT "\n"), 0644, err));
	TRY(systemd_call(env, (const char *const[]){"daemon-reload", NULL}, err));
	return systemd_call(env, start, err);
}
