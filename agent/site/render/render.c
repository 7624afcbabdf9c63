/* SPDX-License-Identifier: MIT */
#include "site/render/render.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/fs.h"
#include "crypto/secret.h"
#include "formats/json.h"
#include "kube/pki/pki.h"
#include "record/record.h"
#include "site/render/cluster_record.h"
#include "site/render/expiry.h"
#include "site/render/render_parts.h"

void render_files_done(struct render_files *files)
{
	for (size_t i = 0; i < files->count; i++) {
		free(files->items[i].path);
		secret_done(&files->items[i].bytes);
	}
	free(files->items);
	strlist_done(&files->remarks);
	strlist_done(&files->gaps);
	json_done(&files->passwords);
	*files = (struct render_files){.count = 0};
}

/* Reads the files of OUT/pki; *ret_found is how many there are. */
static int read_authorities(struct render *render, size_t *ret_found)
{
	const char *missing = NULL;

	*ret_found = 0;
	for (size_t i = 0; i < AUTHORITIES_PARTS; i++) {
		const struct authorities_part *part = &authorities_parts[i];
		struct buf pem CLEANUP(secret_done) = BUF_INIT;
		char path[64];

		(void)snprintf(path, sizeof(path), RECORD_SITE_PKI "/%s", part->path);
		TRY(render_read(render, path, &pem));
		/* The public key of service accounts can be derived from the private one. */
		if (!pem.len && !missing && !str_has_suffix(path, ".pub"))
			missing = part->path;
		if (!pem.len)
			continue;
		if (authorities_part_take(&render->authorities, part, pem.bytes, pem.len,
			    render->err) < 0)
			return err_wrap(render->err, "read '%s'", path);
		++*ret_found;
	}
	return *ret_found && missing
		       ? err_set(render->err, E_FORMAT,
				 "'pki/%s' is missing, and the CAs in 'pki' are used and never made anew: put the file back from your backup, or from /etc/kubernetes/pki of a control plane",
				 missing)
		       : 0;
}

static int create_authorities(struct render *render)
{
	TRY(authorities_create(pki_key_kind(render->input->document->shared.keys),
		render->input->now, &render->authorities, render->err));
	for (size_t i = 0; i < AUTHORITIES_PARTS; i++) {
		const struct authorities_part *part = &authorities_parts[i];
		struct buf pem CLEANUP(secret_done) = BUF_INIT;

		TRY(authorities_part_pem(&render->authorities, part, &pem, render->err));
		TRY(render_add(render, PATH(RECORD_SITE_PKI "/%s", part->path), &pem));
	}
	return 0;
}

/* Where no server answers, the cluster may exist all the same: see add_warnings(). */
static int find_cluster(struct render *render)
{
	struct env env CLEANUP(env_done) = {.run_fd = -1, .target_fd = -1};
	struct buf text CLEANUP(buf_done) = BUF_INIT;

	if (render->cluster_exists || render->input->refresh)
		return 0;
	TRY(env_init(&env, render->err));
	if (!cluster_record_probe(
		    &env, render->input->document, render->input->out_fd, NULL))
		return 0;
	render->cluster_exists = true;
	buf_add_str(&text, CLUSTER_RECORD_TEXT);
	return render_add(render, RECORD_SITE_CLUSTER, &text);
}

/* Uses the CAs of OUT/pki. New ones are made only where none of their files is there. */
static int load_authorities(struct render *render)
{
	size_t found;

	TRY(read_authorities(render, &found));
	if (!found && render->cluster_exists)
		return err_set(render->err, E_TRUST,
			"the CAs in 'pki' are gone, and their cluster exists: restore that directory from your backup, or from /etc/kubernetes/pki of a control plane");
	if (!found && render->input->out_fd >= 0 &&
		fs_exists(render->input->out_fd, RECORD_SITE_REVIEW))
		strlist_add(&render->files->remarks,
			"warning: this directory was rendered before, but 'pki' is missing, as in a new Git clone, so these roles are for a new cluster. To keep an existing cluster, restore its 'pki' and render again before you serve them");
	if (!found)
		return create_authorities(render);
	if (authorities_check(&render->authorities, render->input->now, render->err) < 0)
		return err_wrap(render->err,
			"the CAs in 'pki' are used and never made anew; put the missing or right file back from your backup, or render a new cluster into another directory");
	return find_cluster(render);
}

static int read_pin(struct render *render)
{
	const struct buf *pem = &render->authorities.ca.certificate_pem;
	struct certificate_info info CLEANUP(certificate_info_done) = {.ca = false};

	TRY(certificate_read(
		pem->bytes, pem->len, RECORD_SITE_PKI "/ca.crt", &info, render->err));
	(void)str_copy(render->pin, sizeof(render->pin), info.spki_pin);
	return 0;
}

/* The document is treated as a role, so that params_from_role() serves both. */
int render_params(const struct cluster_document *document, struct cluster_params *ret,
	struct err *err)
{
	struct role role = {.name = NULL, .cluster = document->shared};

	role.node.systemd_cgroup = true;
	role.cluster.name = document->name;
	role.cluster.version = document->version;
	role.cluster.endpoint = document->endpoint;
	TRY(params_from_role(&role, ret, err));
	return params_finish(ret, err);
}

static int check_document(const struct cluster_document *document, struct err *err)
{
	bool has_first = false;

	for (size_t i = 0; i < document->machine_count; i++)
		has_first |= document->machines[i].bootstrap;
	if (!document->endpoint)
		return err_set(err, E_ROLE,
			"cluster document: 'endpoint' is missing; only 'promenade serve' finds it out");
	if (!has_first)
		return err_set(err, E_ROLE,
			"cluster document: 'machines': one must have 'bootstrap: true', a control plane; the others join it");
	return 0;
}

static bool is_rendered(const struct render *render, const char *path)
{
	for (size_t i = 0; i < render->files->count; i++)
		if (strcmp(render->files->items[i].path, path) == 0)
			return true;
	return false;
}

/* The role of a machine that was renamed or taken out stays in OUT/roles, and still matches that machine. */
static void warn_of_stale_roles(const struct render *render)
{
	const int out_fd = render->input->out_fd;
	struct strlist names CLEANUP(strlist_done) = STRLIST_INIT;

	if (out_fd < 0 || fs_list(out_fd, "roles", &names) < 0)
		return;
	for (size_t i = 0; i < names.count; i++) {
		struct buf text CLEANUP(buf_done) = BUF_INIT;
		struct role role CLEANUP(role_done) = {.name = NULL};
		char path[300];

		(void)snprintf(path, sizeof(path), "roles/%s", names.items[i]);
		if (!is_rendered(render, path) &&
			fs_read(out_fd, path, FS_TEXT_MAX, &text, NULL) == 0 &&
			role_parse(buf_text(&text), text.len, &role,
				&(struct role_mistakes){.count = 0},
				&(struct err)ERR_INIT) == 0 &&
			role.cluster.action == ROLE_CLUSTER_BOOTSTRAP &&
			strlist_has(&role.cluster.ca_cert_hashes, render->pin))
			strlist_printf(&render->files->remarks,
				"warning: '%s' belongs to no machine of the cluster file, but it still bootstraps this cluster, and on a blank disk it could create a second one. Stop serving that role, and move it out of 'roles'",
				path);
	}
}

static void add_warnings(const struct render *render)
{
	const struct render_input *input = render->input;
	struct expiry expiries[EXPIRY_FILES];
	char text[EXPIRY_TEXT_SIZE];

	for (size_t i = 0; i < input->document->machine_count; i++)
		if (input->document->machines[i].bootstrap && !render->cluster_exists)
			strlist_printf(&render->files->remarks,
				"warning: 'roles/%s.yaml' bootstraps the cluster, and on a blank disk it could create a second, empty one. Once the cluster is up, run this command again and serve the new role. If this host cannot reach the API server, first create the file '" RECORD_SITE_CLUSTER
				"' in the output directory",
				input->document->machines[i].name);
	if (!input->refresh) /* serve withdraws such roles itself */
		warn_of_stale_roles(render);
	if (input->out_fd >= 0 &&
		fs_exists(input->out_fd, PATH(RECORD_SITE_SCHEMA "/%u", role_schema)))
		strlist_printf(&render->files->remarks,
			"warning: a newer release wrote '" RECORD_SITE_SCHEMA
			"/%u', which this one does not update: stop serving it and all later schemas",
			role_schema);
	expiry_read_all(input->out_fd, input->now, expiries);
	for (size_t i = 0; i < EXPIRY_FILES; i++)
		if (expiries[i].is_ca && expiry_is_near(&expiries[i], input->now))
			strlist_printf(&render->files->remarks, "warning: %s",
				expiry_describe(&expiries[i], "", input->now, text));
}

static int make_files(struct render *render)
{
	for (size_t i = 0;
		i < render->input->document->machine_count && !render->input->complete;
		i++)
		if (render->input->document->machines[i].bmc.url)
			return err_set(render->err, E_ROLE,
				"'bmc' needs 'promenade serve', which also works with your own servers (how-to/own-servers.md)");
	if (!render->input->document->version)
		return render_roles(render);
	TRY(check_document(render->input->document, render->err));
	TRY(render_params(render->input->document, &render->params, render->err));
	render->cluster_exists = cluster_record_exists(render->input->out_fd);
	TRY(load_authorities(render));
	TRY(read_pin(render));
	TRY(render_settings(render));
	TRY(render_credentials(render));
	TRY(render_roles(render));
	add_warnings(render);
	render->files->params = render->params;
	render->params.settings = &render->control_plane.cluster;
	render->params.kube_proxy_config =
		render->input->document->defaults.node.kube_proxy_config;
	return render_review(render);
}

int render_make(
	const struct render_input *input, struct render_files *ret, struct err *err)
{
	struct render_files files CLEANUP(render_files_done) = {.count = 0};
	struct render render = {.input = input, .files = &files, .err = err};
	int rc = make_files(&render);

	authorities_done(&render.authorities);
	json_done(&render.secrets);
	json_done(&render.for_all);
	json_done(&render.for_control_planes);
	role_done(&render.control_plane);
	if (rc < 0)
		return rc;
	*ret = files;
	files = (struct render_files){.count = 0};
	return 0;
}

/* The pin tells which machines leave this cluster. render_make() reports CAs that cannot be read. */
static int preview(struct render *render)
{
	const struct cluster_document *document = render->input->document;
	size_t found = 0;

	if (document->version) {
		TRY(check_document(document, render->err));
		TRY(render_params(document, &render->params, render->err));
		render->cluster_exists = cluster_record_exists(render->input->out_fd);
		if (read_authorities(render, &found) == 0 && found)
			IGNORE_RESULT(read_pin(render));
	}
	return render_roles(render);
}

int render_preview(const struct render_input *input, struct err *err)
{
	struct render_files files CLEANUP(render_files_done) = {.count = 0};
	json_t *no_keys CLEANUP(json_done) = json_object();
	struct render render = {.input = input,
		.is_preview = true,
		.for_all = no_keys,
		.for_control_planes = no_keys,
		.files = &files,
		.err = err};
	const int rc = preview(&render);

	authorities_done(&render.authorities);
	return rc;
}

int render_issue_worker(const struct render_input *input, const char *node,
	struct buf *ret, struct err *err)
{
	struct render render = {.input = input, .cluster_exists = true, .err = err};
	int rc = load_authorities(&render);

	if (rc == 0)
		rc = render_worker_bundle(&render, node, ret);
	authorities_done(&render.authorities);
	return rc;
}

int render_issue_user(const struct render_input *input, const struct render_user *user,
	struct buf *ret, struct err *err)
{
	struct render render = {.input = input, .cluster_exists = true, .err = err};
	int rc = load_authorities(&render);

	if (rc == 0)
		rc = render_user_config(&render, user, ret);
	authorities_done(&render.authorities);
	return rc;
}
