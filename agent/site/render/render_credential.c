/* SPDX-License-Identifier: MIT */
/* A worker's short-lived client certificate for exactly one node name, a control plane's
 * shared PKI, and the operator's own admin.conf. */
#include <ctype.h>
#include <stdio.h>
#include <string.h>

#include "crypto/secret.h"
#include "formats/json.h"
#include "kube/pki/kubeadm_certs.h"
#include "kube/pki/kubeconfig.h"
#include "kube/pki/pki.h"
#include "record/record.h"
#include "site/render/expiry.h"
#include "site/render/render_parts.h"

#define ADMIN_NAME "kubernetes-admin"
#define HOUR_S 3600
/* More than validity.credentialHours allows. A lower value of that key must not replace existing credentials. */
#define CREDENTIAL_MAX_S ((int64_t)(8760 + 1) * HOUR_S)

void render_credential_path(
	const struct cluster_machine *machine, char *path, size_t size)
{
	(void)snprintf(path, size, RECORD_SITE_CREDENTIALS "/%s.%s", machine->name,
		machine->role == ROLE_NODE_WORKER ? "pem" : "json");
}

/* Why an existing credential is of no use; NULL when it is good, and has left_s seconds left. */
static const char *why_useless(const struct render *render, const struct buf *pem,
	const char *common_name, int64_t left_s)
{
	const struct buf *ca = &render->authorities.ca.certificate_pem;
	struct certificate_text leaf = {pem->bytes, pem->len, "credential"};
	struct certificate_text authority = {
		ca->bytes, ca->len, RECORD_SITE_PKI "/ca.crt"};
	struct certificate_info info CLEANUP(certificate_info_done) = {.ca = false};

	if (certificate_read(pem->bytes, pem->len, "credential", &info, NULL) < 0)
		return "holds no certificate";
	if (strcmp(info.common_name, common_name) != 0)
		return "is for another name";
	if (render->input->now >= info.not_after)
		return "has expired";
	if (info.not_after - render->input->now < left_s)
		return "ends soon";
	if (left_s && info.not_after - render->input->now > CREDENTIAL_MAX_S)
		return "was issued by a clock that was ahead";
	/* A worker's bundle ends with the CA that issued it. Verifying thousands of them would stall `serve` at each edit. */
	if (render->input->refresh && render->input->now >= info.not_before &&
		str_has_suffix(buf_text(pem), buf_text(ca)))
		return NULL;
	return certificate_check_chain(&leaf, &authority, render->input->now, NULL) < 0
		       ? "is not by this cluster's CA"
		       : NULL;
}

/* *ret: the file must be made, because it is missing or renewing is asked for. One that
 * is useless stays with a remark, because the machine may have fetched it already. */
static int is_wanted(
	const struct render *render, const char *path, const char *common_name, bool *ret)
{
	const int64_t half_s =
		(int64_t)render->input->document->credential_hours * HOUR_S / 2;
	struct buf pem CLEANUP(secret_done) = BUF_INIT;
	const char *why;

	TRY(render_read(render, path, &pem));
	*ret = !pem.len || render->input->renew;
	why = *ret ? NULL
		   : why_useless(render, &pem, common_name,
			     render->input->refresh ? half_s : 0);
	if (why && render->input->refresh)
		*ret = true;
	else if (why)
		strlist_printf(&render->files->remarks,
			"'%s' %s and was kept: --renew makes it anew", path, why);
	return 0;
}

static int issue_client(const struct render *render, const char *name,
	const char *organization, int64_t seconds, struct issued_pair *ret)
{
	const struct certificate_spec spec = {.common_name = name,
		.organization = organization,
		.client = true,
		.not_after = render->input->now + seconds};

	return authority_issue(&render->authorities.ca,
		pki_key_kind(render->input->document->shared.keys), &spec, ret,
		render->err);
}

bool render_enrolls(const struct render *render, const struct cluster_machine *machine)
{
	return render->input->enroll_url && machine->match.cloud &&
	       machine->role == ROLE_NODE_WORKER;
}

int render_worker_bundle(const struct render *render, const char *node, struct buf *ret)
{
	const struct buf *ca = &render->authorities.ca.certificate_pem;
	struct issued_pair pair CLEANUP(issued_pair_done) = {0};

	TRY(issue_client(render, PATH("system:node:%s", node), "system:nodes",
		(int64_t)render->input->document->credential_hours * HOUR_S, &pair));
	return OOM_IF(secret_add(ret, pair.certificate.bytes, pair.certificate.len) < 0 ||
			      secret_add(ret, pair.key.bytes, pair.key.len) < 0 ||
			      secret_add(ret, ca->bytes, ca->len) < 0,
		render->err);
}

static int add_worker(struct render *render, const char *node, const char *path)
{
	struct buf bundle CLEANUP(secret_done) = BUF_INIT;
	bool wanted;

	TRY(is_wanted(render, path, PATH("system:node:%s", node), &wanted));
	if (!wanted)
		return 0;
	TRY(render_worker_bundle(render, node, &bundle));
	return render_add(render, path, &bundle);
}

static int add_control_plane(struct render *render, const char *path)
{
	json_t *secret CLEANUP(json_done) = NULL;
	struct buf bytes CLEANUP(secret_done) = BUF_INIT;
	char *text CLEANUP(secret_text_free) = NULL;
	struct buf old CLEANUP(secret_done) = BUF_INIT;

	TRY(kubeadm_certs_write(&render->authorities, &secret, render->err));
	if (json_object_size(render->secrets))
		TRY(OOM_IF(json_object_set(secret, "secrets", render->secrets) < 0,
			render->err));
	text = json_dumps(secret, JSON_INDENT(2));
	bytes.failed = !text || secret_add_str(&bytes, text) < 0 ||
		       secret_add_str(&bytes, "\n") < 0;
	TRY(render_read(render, path, &old));
	/* The same CAs give the same bytes. */
	if (!render->input->renew && !render->input->refresh && !bytes.failed &&
		strcmp(buf_text(&old), buf_text(&bytes)) == 0)
		return 0;
	return render_add(render, path, &bytes);
}

/* For `serve`: true when admin.conf is for another endpoint, or its certificate is of no use. */
static bool is_admin_stale(const struct render *render, const struct kubeconfig *config)
{
	return !config->server ||
	       strcmp(config->server, render->input->document->endpoint) != 0 ||
	       why_useless(render, &config->certificate_pem, ADMIN_NAME, 0);
}

static int add_admin(struct render *render)
{
	const struct render_input *input = render->input;
	const struct buf *ca = &render->authorities.ca.certificate_pem;
	struct kubeconfig_cluster cluster = {
		input->document->endpoint, ca->bytes, ca->len, render->params.minor};
	struct issued_pair pair CLEANUP(issued_pair_done) = {0};
	struct buf old CLEANUP(secret_done) = BUF_INIT,
		       text CLEANUP(secret_done) = BUF_INIT;
	struct kubeconfig config CLEANUP(kubeconfig_done) = {.document = NULL};
	bool keeps_edits = false;

	TRY(render_read(render, RECORD_SITE_ADMIN, &old));
	IGNORE_RESULT(kubeconfig_read(buf_text(&old), old.len, RECORD_SITE_ADMIN, &config,
		NULL)); /* a damaged one has no server */
	if (old.len && !input->renew &&
		!(input->refresh && is_admin_stale(render, &config))) {
		if (!config.server ||
			!expiry_read(input->out_fd, RECORD_SITE_ADMIN, input->now).is_due)
			return 0;
		cluster.server = config.server;
		keeps_edits = true; /* such as the operator's tunnel or proxy */
	}
	TRY(issue_client(render, ADMIN_NAME, PKI_ADMIN_GROUP, PKI_VALID_S, &pair));
	if (keeps_edits &&
		kubeconfig_replace_data(
			&old, &config.certificate_pem, &pair.certificate) &&
		kubeconfig_replace_data(&old, &config.key_pem, &pair.key) &&
		kubeconfig_replace_data(&old, &config.ca_pem, ca))
		return render_add(render, RECORD_SITE_ADMIN, &old);
	text.failed = kubeconfig_write_user(&cluster, ADMIN_NAME, &pair, &text) < 0;
	return render_add(render, RECORD_SITE_ADMIN, &text);
}

int render_credentials(struct render *render)
{
	const struct cluster_document *document = render->input->document;

	TRY(add_admin(render));
	for (size_t i = 0; i < document->machine_count; i++) {
		const struct cluster_machine *machine = &document->machines[i];
		char path[96];

		if (render_enrolls(render, machine))
			continue;
		render_credential_path(machine, path, sizeof(path));
		TRY(machine->role == ROLE_NODE_WORKER
				? add_worker(render, machine->name, path)
				: add_control_plane(render, path));
	}
	return 0;
}

int render_user_config(
	const struct render *render, const struct render_user *user, struct buf *ret)
{
	const struct buf *ca = &render->authorities.ca.certificate_pem;
	struct kubeconfig admin CLEANUP(kubeconfig_done) = {.document = NULL};
	struct issued_pair pair CLEANUP(issued_pair_done) = {0};
	struct buf text CLEANUP(secret_done) = BUF_INIT;
	struct str_path label = str_path("user-%s", user->name);

	/* It is written into the YAML without quotes. */
	for (char *at = label.text; *at; at++)
		*at = isalnum((unsigned char)*at) ? *at : '-';
	TRY(record_read(render->input->out_fd, RECORD_SITE_ADMIN, &text, render->err));
	TRY(kubeconfig_read(
		buf_text(&text), text.len, RECORD_SITE_ADMIN, &admin, render->err));
	TRY(issue_client(
		render, user->name, user->group, (int64_t)user->hours * HOUR_S, &pair));
	return OOM_IF(kubeconfig_write_user(&(struct kubeconfig_cluster){admin.server,
						    ca->bytes, ca->len, PARAMS_MINOR_MAX},
			      label.text, &pair, ret) < 0,
		render->err);
}
