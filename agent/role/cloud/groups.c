/* SPDX-License-Identifier: MIT */
#include "role/cloud/groups.h"

#include <fnmatch.h>
#include <string.h>

#include "role/cloud/variables.h"
#include "role/role_decode.h"

const struct tree_node *groups_next(
	const struct cluster_document *document, const struct tree_node *previous)
{
	const struct tree_node *groups = tree_child(document->tree.root, "groups"),
			       *group = groups ? groups->first : NULL;

	if (previous)
		group = previous->next;
	while (group && !tree_child(group, "instances"))
		group = group->next;
	return group;
}

const struct tree_node *groups_find(
	const struct cluster_document *document, const char *name)
{
	const struct tree_node *group =
		tree_child(tree_child(document->tree.root, "groups"), name);

	return tree_child(group, "instances") ? group : NULL;
}

struct str_path groups_name_template(const struct tree_node *group)
{
	const struct tree_node *name = tree_child(tree_child(group, "instances"), "name");

	return name ? str_path("%s", name->text)
		    : str_path("%s-{instance-id}", group->key);
}

/* The number of fixed characters in the group's template, or -1 if the name does not fit it. */
static int rate_fit(const struct tree_node *group, const char *name)
{
	const struct str_path pattern =
		variables_mask(groups_name_template(group).text, '*');
	int fixed = 0;

	for (const char *at = pattern.text; *at; at++)
		fixed += *at != '*';
	return fnmatch(pattern.text, name, 0) == 0 ? fixed : -1;
}

bool groups_own_name(const struct cluster_document *document,
	const struct tree_node *group, const char *name)
{
	const int own = rate_fit(group, name);

	for (const struct tree_node *other = NULL;
		(other = groups_next(document, other));)
		if (rate_fit(other, name) > own)
			return false;
	return own >= 0;
}

static void refuse(
	const struct tree_node *node, const char *why, struct role_mistakes *mistakes)
{
	if (node)
		role_mistake_add(mistakes, node->key_place, "'%s': %s", node->key, why);
}

static void refuse_os(const struct tree_node *written, struct role_mistakes *mistakes)
{
	const struct tree_node *os = tree_child(written, "os");

	if (os && os->kind == TREE_MAP)
		refuse(os,
			"a cloud VM keeps the OS of its image; set SSH keys and disks in the cloud or with cloud-init",
			mistakes);
}

static void refuse_shared_flags(
	const struct tree_node *group, struct role_mistakes *mistakes)
{
	const struct tree_node *flags = tree_child(
				       tree_child(tree_child(group, "node"), "kubelet"),
				       "extraArgs"),
			       *id = tree_child(flags, "provider-id"),
			       *address = tree_child(flags, "node-ip");

	if (id && !strpbrk(id->text, "{$"))
		refuse(id,
			"all instances would have this ID; use a variable such as {instance-id}",
			mistakes);
	if (address && !value_address(address->text) &&
		!role_has_word("0.0.0.0 ::", address->text))
		refuse(address,
			"all instances would have this address; write their subnet instead",
			mistakes);
}

static void check_group(const struct cluster_document *document,
	const struct tree_node *group, struct role_mistakes *mistakes)
{
	static const char *const distinct[] = {"{instance-id}", "{hostname}", "{uuid}",
		"{serial}", "{asset}", "{ds.", "{v1."};
	const struct tree_node *instances = tree_child(group, "instances"),
			       *role = tree_child(group, "role");

	if (!document->version)
		refuse(instances, "instances join a cluster, so the file needs 'version'",
			mistakes);
	if (role && strcmp(role->text, "worker") != 0)
		refuse(role,
			"instances are always workers; list each control plane in 'machines', with 'match: {cloud: true}'",
			mistakes);
	if (!str_contains_any(
		    groups_name_template(group).text, distinct, ARRAY_LEN(distinct)))
		refuse(tree_child(instances, "name"),
			"needs a variable that differs between instances, such as {instance-id} or {hostname}",
			mistakes);
	if (cluster_document_find(document, group->key))
		refuse(group, "a group with instances cannot have the name of a machine",
			mistakes);
}

void groups_check(const struct cluster_document *document,
	const struct tree_node *written, struct role_mistakes *mistakes)
{
	const struct tree_node *node = tree_child(written, "machines")->first;

	for (const struct tree_node *group = NULL;
		(group = groups_next(document, group));) {
		check_group(document, group, mistakes);
		refuse_shared_flags(group, mistakes);
		refuse_os(
			tree_child(tree_child(written, "groups"), group->key), mistakes);
	}
	for (size_t i = 0; i < document->machine_count; i++, node = node->next) {
		const struct role_match *match = &document->machines[i].match;

		if (match->cloud)
			refuse_os(node, mistakes);
		if (!match->cloud || match->uuid || match->mac || match->serial)
			refuse(tree_child(tree_child(node, "match"), "cloud"),
				"write 'match: {cloud: true}' without other keys, or leave 'cloud' out",
				mistakes);
	}
}

struct cluster_machine groups_instance(const struct tree_node *group)
{
	const struct tree_node *arch = tree_child(group, "arch");

	return (struct cluster_machine){.name = group->key,
		.role = ROLE_NODE_WORKER,
		.match.cloud = true,
		.own.arch = arch ? arch->text : NULL};
}
