/* SPDX-License-Identifier: MIT */
/* The role's CNI plugins, and its CNI configuration file. */

#include "steps/artifact_step.h"
#include "steps/ops.h"

#define CONFIG_DIR "/etc/cni/net.d/"

static void cni_fetches(const struct step_context *context, struct artifact_list *ret)
{
	const struct role_cni *cni = &context->role->cni;

	for (size_t i = 0; i < cni->plugin_count; i++) {
		const struct role_plugins *plugins = &cni->plugins[i];
		struct artifact artifact = {
			.kind = ARTIFACT_PLUGINS,
			.url = plugins->source.url,
			.sha256 = plugins->source.sha256,
			.path = plugins->dir,
			.part = (unsigned int)i,
		};

		artifact_list_add(ret, &artifact);
	}
}

static int cni_compute(
	struct step_context *context, struct edits *ret, struct err *err UNUSED)
{
	const struct role_cni *cni = &context->role->cni;

	if (!cni->config_name)
		return 0;
	edits_add_text(ret, PATH(CONFIG_DIR "%s", cni->config_name), cni->config_content,
		"CNI configuration of the role");
	edits_own(ret, step_cni_ops.name);
	return 0;
}

const struct step_ops step_cni_ops = {.name = "cni",
	.writes_target = true,
	.may_keep_old = true,
	.fetches = cni_fetches,
	.compute = cni_compute};
