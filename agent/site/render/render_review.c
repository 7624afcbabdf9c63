/* SPDX-License-Identifier: MIT */
/* What the machines will make of their roles, for people to read beforehand. */
#include <stdio.h>

#include "formats/json.h"
#include "kube/assets/kubelet_config.h"
#include "kube/assets/manifests.h"
#include "kube/assets/objects.h"
#include "record/record.h"
#include "role/yaml.h"
#include "site/render/render_parts.h"

/* All objects in one file, in the order in which they are applied. */
static int add_objects(struct render *render)
{
	json_t *objects CLEANUP(json_done) = NULL;
	struct buf text CLEANUP(buf_done) = BUF_INIT;

	TRY(objects_make(&render->params,
		buf_text(&render->authorities.ca.certificate_pem), &objects,
		render->err));
	for (size_t i = 0; i < json_array_size(objects); i++) {
		buf_add_str(&text, i ? "---\n" : "");
		yaml_write(json_array_get(objects, i), &text);
	}
	return render_add(render, RECORD_SITE_REVIEW "/objects.yaml", &text);
}

static int add_kubelet_config(struct render *render)
{
	json_t *config CLEANUP(json_done) = NULL;
	struct buf text CLEANUP(buf_done) = BUF_INIT;

	TRY(kubelet_config_base(&render->params, &config, render->err));
	yaml_write(config, &text);
	for (size_t i = 0; i < render->input->document->machine_count; i++) {
		const struct cluster_machine *machine =
			&render->input->document->machines[i];
		struct buf own CLEANUP(buf_done) = BUF_INIT;

		if (!machine->own.node.kubelet.config)
			continue;
		kubelet_drop_in_write(&machine->own.node.kubelet, &own);
		TRY(render_add(render,
			PATH(RECORD_SITE_REVIEW "/%s/kubelet-drop-in.yaml",
				machine->name),
			&own));
	}
	return render_add(render, RECORD_SITE_REVIEW "/kubelet-config.yaml", &text);
}

static int add_static_pods(struct render *render, const struct cluster_machine *machine)
{
	struct cluster_params params = render->params;

	(void)str_copy(params.node_name, sizeof(params.node_name), machine->name);
	(void)str_copy(params.advertise_address, sizeof(params.advertise_address),
		machine->advertise_address);
	TRY(params_finish(&params, render->err));
	for (int i = 0; i < COMPONENT_COUNT; i++) {
		struct buf text CLEANUP(buf_done) = BUF_INIT;
		char path[160];

		/* etcd's members are known only when a machine joins. */
		if (i == COMPONENT_ETCD && !machine->bootstrap)
			continue;
		(void)snprintf(path, sizeof(path),
			RECORD_SITE_REVIEW "/%s/etc/kubernetes/manifests/%s.yaml",
			machine->name, component_name((enum component)i));
		TRY(manifest_write(&params, (enum component)i, &text, render->err));
		TRY(render_add(render, path, &text));
	}
	return 0;
}

/* Static pods hold the machine's address, so there are none here where the document does
 * not say it. */
int render_review(struct render *render)
{
	const struct cluster_document *document = render->input->document;

	TRY(add_objects(render));
	TRY(add_kubelet_config(render));
	for (size_t i = 0; i < document->machine_count; i++)
		if (document->machines[i].role == ROLE_NODE_CONTROL_PLANE &&
			document->machines[i].advertise_address)
			TRY(add_static_pods(render, &document->machines[i]));
	return 0;
}
