/* SPDX-License-Identifier: MIT */
#include "member/running/leases.h"

#include <stdio.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "formats/json.h"
#include "kube/api/client.h"
#include "member/running/processes.h"

#define LEASES "/apis/coordination.k8s.io/v1/namespaces/kube-system/leases/"

/* The holder's identity is HOSTNAME_UUID, with a new UUID for each process. */
static bool is_held_here(const json_t *spec)
{
	const char *holder = json_text_at(spec, "holderIdentity");
	char host[256] = "";

	return gethostname(host, sizeof(host) - 1) == 0 && str_has_prefix(holder, host) &&
	       holder[strlen(host)] == '_';
}

/* The holder wrote renewTime by this machine's clock. No process can have written it before it
 * started. */
static bool predates(const json_t *spec, int64_t age_s)
{
	struct tm utc = {0};

	return age_s >= 0 &&
	       strptime(json_text_at(spec, "renewTime"), "%Y-%m-%dT%H:%M:%S", &utc) &&
	       time(NULL) - timegm(&utc) > age_s + PROCESSES_ROUNDING_S;
}

/* Uses the component's own kubeconfig, which names this machine's API server. */
static int release_if_abandoned(struct env *env, enum component component,
	const char *kubeconfig, struct strlist *changes, struct err *err)
{
	struct processes processes CLEANUP(processes_done) = {.count = 0};
	struct client client CLEANUP(client_done) = {.api = NULL};
	json_t *lease CLEANUP(json_done) = NULL;
	char path[128], holder[320];
	json_t *spec;
	int rc;

	(void)snprintf(path, sizeof(path), LEASES "%s", component_name(component));
	TRY(client_open(env, kubeconfig, NULL, 0, &client, err));
	rc = api_get(client.api, path, &lease, err);
	if (rc < 0)
		return rc == -E_NOT_FOUND ? 0 : rc;
	spec = json_object_get(lease, "spec");
	TRY(processes_find(env, component, &processes, err));
	if (!is_held_here(spec) || !predates(spec, processes_age_s(env, &processes)))
		return 0;
	(void)str_copy(holder, sizeof(holder), json_text_at(spec, "holderIdentity"));
	(void)json_object_del(spec, "holderIdentity");
	/* This fails if the lease has been renewed since it was read. */
	TRY(api_put(client.api, path, lease, err));
	strlist_printf(changes, "released the lease of %s: its holder '%s' has exited",
		component_name(component), holder);
	return 0;
}

int leases_release(struct env *env, struct strlist *changes, struct err *err)
{
	TRY(release_if_abandoned(env, COMPONENT_CONTROLLER_MANAGER,
		"/etc/kubernetes/controller-manager.conf", changes, err));
	return release_if_abandoned(
		env, COMPONENT_SCHEDULER, "/etc/kubernetes/scheduler.conf", changes, err);
}
