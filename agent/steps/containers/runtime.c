/* SPDX-License-Identifier: MIT */
/* Step runtime: containerd, runc, crictl and kubectl for an OS that lacks them. */
#include <stdlib.h>
#include <string.h>

#include "base/fs.h"
#include "steps/artifact_step.h"
#include "steps/containers/engine_parts.h"
#include "steps/edit/own_units.h"
#include "steps/ops.h"

#define TOP "/opt/promenade/"
#define KUBECONFIG "/root/.kube/config"
#define ADMIN_CONF "/etc/kubernetes/admin.conf"

enum { CONTAINERD, RUNC, CRICTL, KUBECTL };

/* SELinux labels the files in any "bin" beneath /opt as binaries. */
static const struct tool {
	size_t source; /* its offset in struct role_runtime */
	const char *path;
	enum artifact_kind kind;
	const char *binaries[4]; /* the first one tells whether the OS has the tool */
} tools[] = {
	[CONTAINERD] = {offsetof(struct role_runtime, containerd), TOP "containerd",
		ARTIFACT_TREE,
		{"containerd/bin/containerd", "containerd/bin/containerd-shim-runc-v2",
			"containerd/bin/ctr"}},
	[RUNC] = {offsetof(struct role_runtime, runc), TOP "bin/runc", ARTIFACT_FILE,
		{"bin/runc"}},
	[CRICTL] = {offsetof(struct role_runtime, crictl), TOP "bin/crictl",
		ARTIFACT_TREE, {"bin/crictl/crictl"}},
	[KUBECTL] = {offsetof(struct role_runtime, kubectl), TOP "bin/kubectl",
		ARTIFACT_FILE, {"bin/kubectl"}},
};

static const char *const directories[] = {"/usr/local/sbin", "/usr/local/bin",
	"/usr/sbin", "/usr/bin", "/sbin", "/bin", "/opt/bin"};

bool runtime_has_program(const struct step_context *context, const char *name)
{
	for (size_t i = 0; i < context->role->artifact_count; i++)
		if (strcmp(str_base_name(context->role->artifacts[i].path), name) == 0)
			return true;
	for (size_t i = 0; i < ARRAY_LEN(directories); i++)
		if (fs_exists(
			    context->env->target_fd, PATH("%s/%s", directories[i], name)))
			return true;
	return false;
}

/* NULL if the node does not get the tool. A node keeps one that it has, even if a package brings another later. */
static const struct role_source *source_of(
	const struct step_context *context, const struct tool *tool)
{
	const struct role_source *source =
		(const void *)((const char *)&context->role->node.runtime + tool->source);

	return source->url && (fs_exists(context->env->target_fd, tool->path) ||
				      !runtime_has_program(
					      context, str_base_name(tool->binaries[0])))
		       ? source
		       : NULL;
}

bool runtime_brings_containerd(const struct step_context *context, unsigned int ret[3])
{
	const struct role_source *source = source_of(context, &tools[CONTAINERD]);
	const char *name = source ? str_base_name(source->url) : "";
	const char *version =
		strstr(name, "-2.") ? strstr(name, "-2.") : strstr(name, "-1.");

	if (!source)
		return false;
	ret[0] = version && version[1] == '1' ? 1 : 2;
	ret[1] = version ? (unsigned int)strtoul(version + 3, NULL, 10) : 1;
	ret[2] = 0;
	return true;
}

static void runtime_fetches(const struct step_context *context, struct artifact_list *ret)
{
	for (const struct tool *tool = tools; tool < tools + ARRAY_LEN(tools); tool++) {
		const struct role_source *source = source_of(context, tool);

		if (source)
			artifact_list_add(ret, &(struct artifact){.kind = tool->kind,
						       .url = source->url,
						       .sha256 = source->sha256,
						       .path = tool->path,
						       .mode = 0755});
	}
}

static bool has_other_kubeconfig(const struct env *env)
{
	char target[64];

	return fs_has_entry(env->target_fd, KUBECONFIG) &&
	       (fs_read_link(env->target_fd, KUBECONFIG, target, sizeof(target)) < 0 ||
		       strcmp(target, ADMIN_CONF) != 0);
}

static int runtime_compute(
	struct step_context *context, struct edits *ret, struct err *err UNUSED)
{
	const struct role *role = context->role;

	for (const struct tool *tool = tools; tool < tools + ARRAY_LEN(tools); tool++)
		for (const char *const *binary = tool->binaries;
			*binary && source_of(context, tool); binary++)
			edits_add_link(ret,
				PATH("/usr/local/bin/%s", str_base_name(*binary)),
				PATH(TOP "%s", *binary), "node.runtime");
	if (source_of(context, &tools[CONTAINERD]))
		edits_add_unit(ret, "containerd.service", NULL);
	if (source_of(context, &tools[CRICTL]) &&
		role->node.engine == ROLE_ENGINE_CONTAINERD)
		edits_add_text(ret, "/etc/crictl.yaml",
			"runtime-endpoint: unix:///run/containerd/containerd.sock\ntimeout: 60\n",
			"where crictl finds containerd");
	if (role->node.runtime.kubectl.url && role_runs_control_plane(role) &&
		!has_other_kubeconfig(context->env))
		edits_add_link(ret, KUBECONFIG, ADMIN_CONF, "kubectl works for root");
	edits_own(ret, step_runtime_ops.name);
	return 0;
}

const struct step_ops step_runtime_ops = {.name = "runtime",
	.writes_target = true,
	.may_keep_old = true,
	.fetches = runtime_fetches,
	.compute = runtime_compute};
