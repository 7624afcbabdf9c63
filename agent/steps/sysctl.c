/* SPDX-License-Identifier: MIT */
/*
 * Kernel parameters and modules that the OS sets and loads at boot: those of the role and
 * those that pods need. A file that is read later may set a parameter to another value. That
 * file stays, because a person has put it there, and each boot warns of it.
 */

#include "steps/edit/own_units.h"
#include "steps/kernel/kernel_parts.h"
#include "steps/ops.h"

#define IPV6_FORWARDING "net.ipv6.conf.all.forwarding"
#define MODULES_PATH "/etc/modules-load.d/promenade.conf"
#define ALLOWED_PATH "/etc/modprobe.d/promenade.conf"

/* kubernetes.io, Container Runtimes, "Forwarding IPv4 and letting iptables see bridged
 * traffic": kube-proxy and most CNI plugins do not work without. */
static const struct {
	const char *key, *value;
} pod_needs[] = {
	{"net.bridge.bridge-nf-call-ip6tables", "1"},
	{"net.bridge.bridge-nf-call-iptables", "1"},
	{"net.ipv4.ip_forward", "1"},
};

static const char *const pod_modules[] = {"br_netfilter", "overlay"};

/* Networks of pods have these loaded when they need them, which a block would prevent. */
static const char *const network_modules[] = {"llc", "stp", "bridge", "veth", "vxlan",
	"nf_conntrack", "nf_tables", "ip_tables"};

static const struct role_pair *role_value(const struct role_map *map, const char *key)
{
	for (size_t i = 0; i < map->count; i++)
		if (sysctl_same_key(map->items[i].key, key))
			return &map->items[i];
	return NULL;
}

/* "key = value" lines: the role's, then the pods' needs that the role does not decide. */
static void list_sysctl(const struct role *role, struct strlist *ret)
{
	const struct role_node *node = &role->node;
	const char *pods = role->cluster.networking.pod_cidr;

	if (pods && strchr(pods, ':') && !role_value(&node->sysctl, IPV6_FORWARDING))
		strlist_add(ret, IPV6_FORWARDING " = 1");
	for (size_t i = 0; i < node->sysctl.count; i++)
		strlist_printf(ret, "%s = %s", node->sysctl.items[i].key,
			node->sysctl.items[i].value);
	for (size_t i = 0; i < ARRAY_LEN(pod_needs); i++)
		if (node->engine != ROLE_ENGINE_NONE &&
			!role_value(&node->sysctl, pod_needs[i].key))
			strlist_printf(
				ret, "%s = %s", pod_needs[i].key, pod_needs[i].value);
	strlist_sort(ret);
}

static void list_modules(const struct role_node *node, struct strlist *ret)
{
	for (size_t i = 0; i < ARRAY_LEN(pod_modules); i++)
		if (node->engine != ROLE_ENGINE_NONE)
			strlist_add(ret, pod_modules[i]);
	for (size_t i = 0; i < node->modules_load.count; i++)
		if (!strlist_has(ret, node->modules_load.items[i]))
			strlist_add(ret, node->modules_load.items[i]);
}

/* Takes a module that the OS blocks under another name, which no line of the OS can block. An
 * install line makes that name known (node.md#blocked-modules). */
static void allow_module(const struct env *env, const char *name, struct strlist *modules,
	struct strlist *allowed)
{
	char where[512];

	if (module_is_blocked(env, name, where, sizeof(where))) {
		strlist_printf(allowed, "# %s blocks %s.", where, name);
		strlist_printf(allowed,
			"install promenade-%s /sbin/modprobe --ignore-install %s", name,
			name);
		strlist_printf(modules, "promenade-%s", name);
	}
}

/* Adds a file with these lines, or its absence when there are none. */
static void add_lines(struct edits *edits, const char *path, const struct strlist *lines,
	const char *why)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;

	edits->failed = edits->failed || lines->failed;
	if (!lines->count) {
		edits_add_absent(edits, path, "the role asks for nothing there");
		return;
	}
	buf_add_str(&text,
		"# Written by promenade from the role of this machine; changes here do not last.\n");
	for (size_t i = 0; i < lines->count; i++)
		buf_printf(&text, "%s\n", lines->items[i]);
	edits_add_file(edits, path, &text, 0644, why);
}

static int sysctl_compute(
	struct step_context *context, struct edits *ret, struct err *err)
{
	const struct role_node *node = &context->role->node;
	struct strlist keys CLEANUP(strlist_done) = STRLIST_INIT;
	struct strlist names CLEANUP(strlist_done) = STRLIST_INIT;
	struct strlist modules CLEANUP(strlist_done) = STRLIST_INIT;
	struct strlist allowed CLEANUP(strlist_done) = STRLIST_INIT;

	list_sysctl(context->role, &keys);
	list_modules(node, &names);
	for (size_t i = 0; i < ARRAY_LEN(network_modules); i++)
		if (node->engine != ROLE_ENGINE_NONE)
			allow_module(
				context->env, network_modules[i], &modules, &allowed);
	for (size_t i = 0; i < names.count; i++) {
		size_t before = modules.count;

		allow_module(context->env, names.items[i], &modules, &allowed);
		if (modules.count == before)
			strlist_add(&modules, names.items[i]);
	}
	ret->failed = ret->failed || names.failed;
	add_lines(ret, SYSCTL_PATH, &keys, "kernel parameters");
	add_lines(ret, ALLOWED_PATH, &allowed, "loads modules that the OS blocks");
	add_lines(ret, MODULES_PATH, &modules, "modules loaded at boot");
	edits_add_units(ret, context->env, context->role, STEP_KIND_SYSCTL, NULL);
	return OOM_IF(sysctl_list_undone(context->env, &keys,
			      node->engine != ROLE_ENGINE_NONE, &ret->warnings) < 0,
		err);
}

const struct step_ops step_sysctl_ops = {
	.name = "sysctl", .writes_target = true, .compute = sysctl_compute};
