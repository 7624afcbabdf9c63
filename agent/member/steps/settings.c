/* SPDX-License-Identifier: MIT */
#include "member/steps/settings.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "crypto/secret.h"
#include "formats/json.h"
#include "formats/url.h"
#include "kube/api/client.h"
#include "kube/api/discovery.h"
#include "kube/assets/manifests.h"
#include "member/control/join_record.h"
#include "member/identity/move.h"
#include "member/steps/member_address.h"
#include "member/steps/steps.h"
#include "member/worker/join.h"
#include "net/wire/address_owner.h"
#include "record/record.h"
#include "steps/network/node_ip.h"

#define SEE_MANUAL "see \"Changing the endpoint\" in how-to/three-control-planes.md"

static int replace_text(char **place, const char *text)
{
	char *copy = strdup(text);

	if (!copy)
		return -ENOMEM;
	free(*place);
	*place = copy;
	return 0;
}

/* A role may name only the first range of a dual-stack cluster. */
static int keep_network(
	const char *key, const char *running, char **wanted, struct buf *kept)
{
	const size_t first = strcspn(running, ",");

	if (!*running || !*wanted)
		return 0;
	if (strcasecmp(running, *wanted) != 0 &&
		(strlen(*wanted) != first || strncasecmp(running, *wanted, first) != 0))
		buf_printf(kept, "%snetworking.%s stays %.100s (not %.60s)",
			kept->len ? ", " : "", key, running, *wanted);
	return replace_text(wanted, running);
}

static int keep_networks(
	const struct env *env, const json_t *api_server, struct role_cluster *cluster)
{
	struct role_networking *wanted = &cluster->networking;
	struct buf kept CLEANUP(buf_done) = BUF_INIT;
	json_t *manager CLEANUP(json_done) = NULL, *kubelet CLEANUP(json_done) = NULL;
	struct err ignored = ERR_INIT;

	/* What cannot be read has no value to keep. */
	IGNORE_RESULT(manifest_read(
		env->target_fd, "", COMPONENT_CONTROLLER_MANAGER, &manager, &ignored));
	IGNORE_RESULT(manifest_read_file(
		env->target_fd, JOIN_KUBELET_CONFIG, &kubelet, &ignored));
	TRY(keep_network("serviceCIDR",
		manifest_flag(api_server, "service-cluster-ip-range"),
		&wanted->service_cidr, &kept));
	TRY(keep_network("podCIDR", manifest_flag(manager, "cluster-cidr"),
		&wanted->pod_cidr, &kept));
	TRY(keep_network("dnsDomain", json_text_at(kubelet, "clusterDomain"),
		&wanted->dns_domain, &kept));
	if (kept.len)
		(void)snprintf(cluster->kept_networks, sizeof(cluster->kept_networks),
			"%s: the networks of a running cluster cannot be changed; put the running value into the cluster file",
			kept.bytes);
	return kept.failed ? -ENOMEM : 0;
}

/* True if the file is a kubeconfig of the role's cluster. */
static bool read_kubeconfig(const struct env *env, const char *path,
	const struct role_cluster *cluster, struct kubeconfig *ret)
{
	struct buf text CLEANUP(secret_done) = BUF_INIT;
	struct err ignored = ERR_INIT;

	return env_read(env, path, &text, NULL) == 0 &&
	       kubeconfig_read(buf_text(&text), text.len, path, ret, &ignored) == 0 &&
	       ret->ca_pem.len &&
	       (!cluster->ca_cert_hashes.count ||
		       certificate_pin_check(&(struct certificate_text){ret->ca_pem.bytes,
						     ret->ca_pem.len, path},
			       &cluster->ca_cert_hashes, NULL) == 0);
}

/* True if an API server of this cluster answers at the endpoint, or at one of the addresses that its
 * name stands for. ret_advertised gets the endpoint that the cluster itself publishes, or "". */
static bool ask_endpoint(struct env *env, const struct kubeconfig *config,
	const struct role_cluster *where, char ret_advertised[URL_SERVER_SIZE])
{
	const struct role_cluster only = {
		.endpoint = where->endpoint, .control_planes = where->control_planes};
	struct strlist urls CLEANUP(strlist_done) = STRLIST_INIT;
	const struct call_config call = {.endpoints = &urls,
		.ca_pem = config->ca_pem.bytes,
		.limits = CALL_LIMITS_ONCE};
	struct err why = ERR_INIT;
	int rc = api_endpoints(&only, &urls, &why);

	*ret_advertised = '\0';
	if (rc == 0)
		rc = discovery_endpoint(env, &call, ret_advertised, &why);
	return rc == 0 || rc == -E_NOT_FOUND || rc == -E_FORBIDDEN ||
	       rc == -E_UNAUTHORIZED;
}

/* Copies the endpoint of the last role that was applied. */
static bool read_accepted(const struct env *env, char ret[URL_SERVER_SIZE])
{
	struct role accepted CLEANUP(role_done) = {.name = NULL};
	struct buf text CLEANUP(buf_done) = BUF_INIT;

	return record_read(env->target_fd, RECORD_ROLE, &text, NULL) == 0 &&
	       role_parse_known(&text, &accepted, NULL, NULL) == 0 &&
	       accepted.cluster.endpoint &&
	       str_copy(ret, URL_SERVER_SIZE, accepted.cluster.endpoint);
}

/* The way to the API that the machine has now: the endpoint, and its lines in /etc/hosts. */
static void route_done(struct role_cluster *route)
{
	free(route->endpoint);
	strlist_done(&route->control_planes);
}

/* The role's endpoint remains one more place to ask, and a name of the API server's certificate. */
static int keep_route(struct role_cluster *cluster, struct role_cluster *running)
{
	const struct role_cluster wanted = *cluster;

	(void)snprintf(cluster->kept_endpoint, sizeof(cluster->kept_endpoint),
		"the endpoint stays %.150s (not %.150s), because the running cluster has it; " SEE_MANUAL,
		running->endpoint, wanted.endpoint);
	(void)url_host(wanted.endpoint, cluster->next_host);
	if (!wanted.control_planes.count &&
		!strlist_has(&cluster->endpoints, wanted.endpoint))
		TRY(strlist_add(&cluster->endpoints, wanted.endpoint));
	cluster->endpoint = running->endpoint;
	running->endpoint = wanted.endpoint;
	/* kube-proxy may get the new name before this machine follows. */
	cluster->resolves_next = wanted.control_planes.count > 0;
	cluster->resolves_next_only =
		cluster->resolves_next && !running->control_planes.count;
	if (!wanted.control_planes.count) {
		cluster->control_planes = running->control_planes;
		running->control_planes = wanted.control_planes;
	}
	return 0;
}

/* The endpoint that stays may be the virtual address, or a name of it. */
static int keep_virtual_address(
	const struct env *env, const json_t *api_server, struct role_cluster *cluster)
{
	struct role_virtual_address *wanted = &cluster->virtual_address;
	char address[sizeof(cluster->next_address)];

	if (!virtual_address_read(env, address, &wanted->router_id))
		return 0;
	if (wanted->address && strcmp(wanted->address, address) != 0)
		(void)str_copy(cluster->next_address, sizeof(cluster->next_address),
			wanted->address);
	if (!cluster->advertise_address && api_server)
		TRY(replace_text(&cluster->advertise_address,
			manifest_flag(api_server, "advertise-address")));
	return replace_text(&wanted->address, address);
}

/* A control plane's own components do not use the endpoint, so only a worker must follow a cluster
 * that is gone from it. */
static int keep_endpoint(struct env *env, const struct kubeconfig *config,
	struct role_cluster *cluster, struct err *err)
{
	struct role_cluster running CLEANUP(route_done) = {
		.endpoint = strdup(config->server)};
	char advertised[URL_SERVER_SIZE], accepted[URL_SERVER_SIZE];
	const bool new_answers = ask_endpoint(env, config, cluster, advertised);

	if (strcmp(advertised, cluster->endpoint) == 0)
		return 0;
	if (!running.endpoint ||
		hostname_control_planes(env, config->server, &running.control_planes) < 0)
		return -ENOMEM;
	if (cluster_is_control_plane(cluster) ||
		ask_endpoint(env, config, &running, advertised))
		return keep_route(cluster, &running);
	if (new_answers) {
		(void)snprintf(cluster->kept_endpoint, sizeof(cluster->kept_endpoint),
			"kubelet moves to %.120s, because %.120s does not answer, but the cluster's ConfigMaps do not name the new endpoint, and kube-proxy needs that; " SEE_MANUAL,
			cluster->endpoint, running.endpoint);
		return 0;
	}
	if (read_accepted(env, accepted) && strcmp(accepted, cluster->endpoint) == 0)
		return keep_route(cluster, &running);
	return err_set(err, E_NOT_YET,
		"the endpoint changes from %.150s to %.150s, and the cluster answers at neither: start the control planes, or correct 'endpoint' in the cluster file",
		running.endpoint, cluster->endpoint);
}

/* The only member takes the endpoint along to its new address (member/steps/member_address.h). */
static bool moves_with_member(const struct env *env, const struct role *role,
	const json_t *api_server, const char *running)
{
	const char *wanted = role->cluster.endpoint,
		   *given = role->cluster.advertise_address;
	const char *own = manifest_flag(api_server, "advertise-address");
	char host[URL_HOST_SIZE];

	if (!api_server || move_is_interrupted(env))
		return api_server != NULL;
	return move_url_is_at(running, own) && !move_url_is_at(wanted, own) &&
	       (given ? move_url_is_at(wanted, given)
		      : url_host(wanted, host) && address_is_local(host)) &&
	       member_address_is_free(env, role);
}

int settings_keep(struct env *env, struct role *role, struct err *err)
{
	struct kubeconfig config CLEANUP(kubeconfig_done) = {.server = NULL};
	struct role_cluster *cluster = &role->cluster;
	const bool is_control_plane = cluster_is_control_plane(cluster);
	json_t *api_server CLEANUP(json_done) = NULL;
	char accepted[URL_SERVER_SIZE];
	bool has_config;
	int rc = 0;

	if (cluster->action == ROLE_CLUSTER_NONE)
		return 0;
	/* Operators move a static pod away to stop it, and the hourly timer may run meanwhile. */
	if (is_control_plane &&
		manifest_read(env->target_fd, "", COMPONENT_API_SERVER, &api_server,
			&(struct err)ERR_INIT) < 0 &&
		!join_record_exists(env))
		return 0;
	has_config = read_kubeconfig(
		env, is_control_plane ? CLIENT_ADMIN : CLIENT_NODE, cluster, &config);
	/* admin.conf may have been deleted, and kubelet.conf names the local API server. */
	if (is_control_plane && !config.server && read_accepted(env, accepted)) {
		has_config = read_kubeconfig(env, CLIENT_NODE, cluster, &config);
		config.server = accepted;
	}
	if (is_control_plane && (has_config || join_record_exists(env)))
		rc = keep_networks(env, api_server, cluster);
	/* An operator may have pointed admin.conf at this machine's own server. */
	if (rc == 0 && has_config && strcmp(config.server, cluster->endpoint) != 0 &&
		!(is_control_plane && url_is_loopback(config.server)) &&
		!moves_with_member(env, role, api_server, config.server))
		rc = keep_endpoint(env, &config, cluster, err);
	if (rc == 0 && is_control_plane && *cluster->next_host)
		rc = keep_virtual_address(env, api_server, cluster);
	return rc == -ENOMEM ? ERR_OOM(err) : rc;
}

static int settings_check(struct step_context *context, const struct step *step UNUSED,
	struct step_report *ret, struct err *err UNUSED)
{
	const struct role_cluster *cluster = &context->role->cluster;

	if (*cluster->kept_networks)
		strlist_add(&ret->warnings, cluster->kept_networks);
	if (*cluster->kept_endpoint)
		strlist_add(&ret->warnings, cluster->kept_endpoint);
	return 0;
}

const struct step_ops step_settings_ops = {.name = "settings", .check = settings_check};
