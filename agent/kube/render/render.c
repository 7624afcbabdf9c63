/* SPDX-License-Identifier: MIT */
#include "kube/render/render.h"

#include <stdio.h>
#include <stdlib.h>

#include "crypto/secret.h"
#include "kube/pki/pki.h"
#include "kube/render/render_parts.h"

void render_files_done(struct render_files *files)
{
	for (size_t i = 0; i < files->count; i++) {
		free(files->items[i].path);
		secret_done(&files->items[i].bytes);
	}
	free(files->items);
	strlist_done(&files->remarks);
	strlist_done(&files->gaps);
	*files = (struct render_files){.count = 0};
}

/* Reads the files of OUT/pki; *ret_found is how many there are. */
static int read_authorities(struct render *render, size_t *ret_found)
{
	*ret_found = 0;
	for (size_t i = 0; i < AUTHORITIES_PARTS; i++) {
		const struct authorities_part *part = &authorities_parts[i];
		struct buf pem CLEANUP(secret_done) = BUF_INIT;
		char path[64];

		(void)snprintf(path, sizeof(path), "pki/%s", part->path);
		TRY(render_read(render, path, &pem));
		if (!pem.len)
			continue;
		if (authorities_part_take(&render->authorities, part, pem.bytes, pem.len,
			    render->err) < 0)
			return err_wrap(render->err, "read '%s'", path);
		++*ret_found;
	}
	return 0;
}

static int create_authorities(struct render *render)
{
	TRY(authorities_create(pki_key_kind(render->input->document->shared.keys),
		render->input->now, &render->authorities, render->err));
	for (size_t i = 0; i < AUTHORITIES_PARTS; i++) {
		const struct authorities_part *part = &authorities_parts[i];
		struct buf pem CLEANUP(secret_done) = BUF_INIT;
		char path[64];

		(void)snprintf(path, sizeof(path), "pki/%s", part->path);
		TRY(authorities_part_pem(&render->authorities, part, &pem, render->err));
		TRY(render_add(render, path, 0600, &pem));
	}
	return 0;
}

/* Uses the CAs of OUT/pki. New ones are made only where none of their files is there. */
static int load_authorities(struct render *render)
{
	size_t found;

	TRY(read_authorities(render, &found));
	if (!found)
		return create_authorities(render);
	if (authorities_check(&render->authorities, render->input->now, render->err) < 0)
		return err_wrap(render->err,
			"the CAs in 'pki' are used and never made anew; put the missing or right file back from your backup, or render a new cluster into another directory");
	return 0;
}

static int read_pin(struct render *render)
{
	const struct buf *pem = &render->authorities.ca.certificate_pem;
	struct certificate_info info CLEANUP(certificate_info_done) = {.ca = false};

	TRY(certificate_read(pem->bytes, pem->len, "pki/ca.crt", &info, render->err));
	(void)str_copy(render->pin, sizeof(render->pin), info.spki_pin);
	return 0;
}

/* The document is treated as a role, so that params_from_role() serves both. */
static int make_params(struct render *render)
{
	const struct cluster_document *document = render->input->document;
	struct role role = {.name = NULL, .cluster = document->shared};

	role.node.systemd_cgroup = true;
	role.cluster.name = document->name;
	role.cluster.version = document->version;
	role.cluster.endpoint = document->endpoint;
	TRY(params_from_role(&role, &render->params, render->err));
	return params_finish(&render->params, render->err);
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

static int make_files(struct render *render)
{
	if (!render->input->document->version)
		return render_roles(render);
	TRY(check_document(render->input->document, render->err));
	TRY(make_params(render));
	TRY(load_authorities(render));
	TRY(read_pin(render));
	TRY(render_credentials(render));
	TRY(render_roles(render));
	return render_review(render);
}

int render_make(
	const struct render_input *input, struct render_files *ret, struct err *err)
{
	struct render_files files CLEANUP(render_files_done) = {.count = 0};
	struct render render = {.input = input, .files = &files, .err = err};
	int rc = make_files(&render);

	authorities_done(&render.authorities);
	if (rc < 0)
		return rc;
	*ret = files;
	files = (struct render_files){.count = 0};
	return 0;
}
