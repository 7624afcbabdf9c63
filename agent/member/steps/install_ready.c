/* SPDX-License-Identifier: MIT */
/* What can be known before a disk is written about whether the role will end well. */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "crypto/secret.h"
#include "fetch/artifact/artifact_place.h"
#include "kube/api/api.h"
#include "kube/api/delivery.h"
#include "kube/api/discovery.h"
#include "kube/assets/params.h"
#include "member/bootstrap/bootstrap.h"
#include "member/control/control_plane.h"
#include "member/etcd/recover_check.h"
#include "member/steps/steps.h"
#include "member/worker/join.h"
#include "steps/install/artifact_probe.h"

#define SECRET_BYTES_MAX (256U * 1024U)
#define LOOK_MS 10000U

/* The role's cluster and how it is reached. */
struct cluster {
	struct step_context *context;
	const struct role_cluster *role;
	struct strlist endpoints;
	struct buf ca; /* that the credential has brought */
};

static void cluster_done(struct cluster *cluster)
{
	strlist_done(&cluster->endpoints);
	buf_done(&cluster->ca);
}

typedef int secret_check(
	struct cluster *cluster, const struct buf *secret, struct err *err);

static int check_certificate(
	struct cluster *cluster, const struct buf *secret, struct err *err)
{
	const struct identity_wanted wanted = {
		cluster->context->role->name, &cluster->role->ca_cert_hashes, time(NULL)};
	struct identity identity CLEANUP(identity_done) = IDENTITY_INIT;

	TRY(identity_parse(secret, "the credential", &identity, err));
	buf_add(&cluster->ca, identity.ca.bytes, identity.ca.len);
	return identity_check(&identity, &wanted, "the credential", err);
}

static int check_authorities(
	struct cluster *cluster, const struct buf *secret, struct err *err)
{
	struct authorities found CLEANUP(authorities_done) = {0};
	const struct buf *ca = &found.ca.certificate_pem;

	TRY(control_plane_read_keys(secret, "its server", time(NULL), &found, err));
	buf_add(&cluster->ca, ca->bytes, ca->len);
	return certificate_pin_check(
		&(struct certificate_text){ca->bytes, ca->len, "the credential's CA"},
		&cluster->role->ca_cert_hashes, err);
}

/* A cluster signs its cluster-info with each token that it still takes. */
static int check_token(struct cluster *cluster, const struct buf *secret, struct err *err)
{
	struct call_config call = api_config(cluster->role, &cluster->endpoints, NULL);
	struct buf ca CLEANUP(buf_done) = BUF_INIT;
	struct jws_token token;
	int rc = jws_token_parse(secret->bytes, secret->len, &token, err);

	if (rc == 0)
		rc = discovery_ca(cluster->context->env, &call, &token,
			&cluster->role->ca_cert_hashes, &ca, err);
	explicit_bzero(&token, sizeof(token));
	return rc;
}

static int reserve_secret(struct cluster *cluster, const char *what, const char *url,
	secret_check *check, struct err *err)
{
	const struct step_context *context = cluster->context;
	const struct delivery delivery = {.env = context->env,
		.fetch = context->fetch,
		.what = what,
		.url = url,
		.role = context->role,
		.max = SECRET_BYTES_MAX,
		.timeout_s = context->role->cluster.timeouts.api};
	struct buf secret CLEANUP(secret_done) = BUF_INIT;
	char from[512];

	TRY(delivery_get(&delivery, &secret, from, sizeof(from), err));
	if (check)
		TRY(check(cluster, &secret, err));
	return delivery_reserve(&delivery, &secret, err);
}

/* Such a machine needs neither a running cluster nor its old disk. */
static bool restores_upload(const struct role *role)
{
	return role->cluster.recover.url && recover_is_on(role);
}

/*
 * An API server is not ready while etcd lacks its quorum, which the old OS of a control plane may be
 * needed for. A worker also takes one that answers nobody without a credential. The server is verified
 * where the CA is known by now; else its answer can only hold back what the role asks for.
 */
static int check_servers(const struct cluster *cluster, struct err *err)
{
	const struct fetch_config config = {.trust = FETCH_TRUST_CLUSTER,
		.ca_pem = cluster->ca.bytes,
		.ca_len = cluster->ca.len,
		.unverified = !cluster->ca.len,
		.user_agent = "promenade",
		.limits = FETCH_LIMITS_DEFAULT};
	const bool joins = cluster->role->action == ROLE_CLUSTER_JOIN;
	struct fetch *fetch CLEANUP(fetch_free) = NULL;
	char url[FETCH_HOST_SIZE + 32];
	const struct fetch_request request = {
		.url = url, .limit = 65536, .stay = true, .max_ms = LOOK_MS};

	TRY(fetch_new(cluster->context->env, &config, &fetch, err));
	for (size_t i = 0; i < cluster->endpoints.count; i++) {
		struct fetch_answer answer = {.status = 0};
		int rc;

		(void)snprintf(
			url, sizeof(url), "%s/readyz", cluster->endpoints.items[i]);
		rc = fetch_status(fetch, &request, &answer, err);
		if (!joins && answer.status)
			return err_set(err, E_INSTALL,
				"this machine could make no cluster, because one answers at '%s'; give this machine a role with 'action: join'",
				cluster->endpoints.items[i]);
		if (rc == 0 || (rc == -E_HTTP && cluster->role->role == ROLE_NODE_WORKER))
			return 0;
	}
	return joins && !restores_upload(cluster->context->role)
		       ? err_wrap(err, "the cluster is not ready without this machine")
		       : 0;
}

int install_check_cluster(struct step_context *context, struct err *err)
{
	const struct role_cluster *role = &context->role->cluster;
	struct cluster cluster CLEANUP(cluster_done) = {.context = context, .role = role};

	TRY(api_endpoints(role, &cluster.endpoints, err));
	/* Other machines of the new cluster may still serve the one that this machine leaves. */
	if (!context->plan->next.leaves || role->action == ROLE_CLUSTER_JOIN)
		TRY(check_servers(&cluster, err));
	TRY(join_check_version(context->env, context->role, err));
	if (role->certificate_key_url)
		TRY(reserve_secret(&cluster, "certificateKey", role->certificate_key_url,
			NULL, err));
	if (role->token_url)
		return reserve_secret(
			&cluster, "token", role->token_url, check_token, err);
	TRY(reserve_secret(&cluster, "credential", role->credential_url,
		role->role == ROLE_NODE_WORKER ? check_certificate : check_authorities,
		err));
	/* The server that has answered may be of the cluster that the machine leaves. */
	return context->plan->next.leaves ? check_servers(&cluster, err) : 0;
}

int install_check_ready(struct step_context *context, bool has_data, struct err *err)
{
	const struct role *role = context->role;

	if (context->facts->lease.kind[0] && role->node.pin_address &&
		!role->network.present)
		return err_set(err, E_ROLE,
			"this machine has booted over a %s, which the new OS would lack; describe it in 'network' of the role, or set node.pinAddress: false if the image configures it",
			context->facts->lease.kind);
	TRY(params_check_role(role, err));
	TRY(bootstrap_check_role(role, err));
	TRY(artifact_probe_all(context,
		has_data ? ARTIFACT_PROBE_DIGESTS : ARTIFACT_PROBE_PRESENCE, err));
	return has_data && role->cluster.action != ROLE_CLUSTER_NONE
		       ? install_check_cluster(context, err)
		       : 0;
}
