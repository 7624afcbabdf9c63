/* SPDX-License-Identifier: MIT */
#include "role/cluster_document.h"

#include <string.h>

#include "role/role_decode.h"
#include "role/role_fields.h"
#include "role/role_mistake.h"

static void check_machine(const struct tree_node *node,
	const struct cluster_machine *machine, struct role_mistakes *mistakes)
{
	const struct tree_node *address = tree_child(node, "advertiseAddress");
	const struct tree_node *bootstrap = tree_child(node, "bootstrap");

	if (machine->role == ROLE_NODE_CONTROL_PLANE)
		return;
	if (machine->bootstrap)
		role_mistake_add(mistakes, bootstrap->key_place,
			"'bootstrap': only a machine with 'role: control-plane' can make the cluster");
	if (address)
		role_mistake_add(mistakes, address->key_place,
			"'advertiseAddress': only with 'role: control-plane'");
}

static bool is_same(const char *one, const char *other)
{
	return one == other || (one && other && strcmp(one, other) == 0);
}

/* One machine would take both roles. */
static void check_match(const struct tree_node *machines,
	const struct cluster_document *document, size_t index,
	struct role_mistakes *mistakes)
{
	const struct role_match *own = &document->machines[index].match;
	const struct tree_node *node = machines->first, *twin = NULL;

	for (size_t i = 0; i < index; i++, node = node->next) {
		const struct role_match *other = &document->machines[i].match;

		if (!twin && (own->uuid || own->mac || own->serial) &&
			is_same(own->uuid, other->uuid) &&
			is_same(own->mac, other->mac) &&
			is_same(own->serial, other->serial))
			twin = node;
	}
	if (twin)
		role_mistake_add(mistakes, tree_child(node, "match")->key_place,
			"'match': the machine in line %u has the same", twin->place.line);
}

static void check_machines(const struct tree_node *machines,
	const struct cluster_document *document, struct role_mistakes *mistakes)
{
	const struct tree_node *node = machines->first;
	const struct tree_node *first = NULL;
	const bool is_one =
		document->resolve_endpoint || document->shared.virtual_address.address;
	bool has_control_plane = false;

	role_check_unique(machines, "name", mistakes);
	role_check_unique(machines, "advertiseAddress", mistakes);
	for (size_t i = 0; i < document->machine_count && node; i++, node = node->next) {
		const struct cluster_machine *machine = &document->machines[i];

		check_machine(node, machine, mistakes);
		check_match(machines, document, i, mistakes);
		has_control_plane |= machine->role == ROLE_NODE_CONTROL_PLANE;
		if (is_one && machine->role == ROLE_NODE_CONTROL_PLANE &&
			!tree_child(node, "advertiseAddress"))
			role_mistake_add(mistakes, node->place,
				"'advertiseAddress' is missing: with 'resolveEndpoint' or 'virtualAddress' each control plane needs it");
		if (machine->bootstrap && first)
			role_mistake_add(mistakes,
				tree_child(node, "bootstrap")->key_place,
				"'bootstrap': one machine makes the cluster, and line %u names one already",
				first->place.line);
		if (machine->bootstrap && !first)
			first = tree_child(node, "bootstrap");
	}
	/* promenade serve would make the first machine one, without an address. */
	if (is_one && machines->first && !has_control_plane)
		role_mistake_add(mistakes, machines->key_place,
			"'machines': with 'resolveEndpoint' or 'virtualAddress' one needs 'role: control-plane' and 'advertiseAddress'");
}

static int parse(const char *bytes, size_t len, struct cluster_document *ret,
	struct role_mistakes *mistakes)
{
	const struct tree_format format = {
		.noun = "a cluster document", .api_version = "promenade/v1"};
	const struct tree_node *machines;

	TRY(tree_read(bytes, len, &format, &ret->tree, mistakes));
	TRY(fields_decode(
		&cluster_fields, format.noun, ret->tree.root, ret, NULL, mistakes));
	machines = tree_child(ret->tree.root, "machines");
	if (machines && machines->kind == TREE_LIST)
		check_machines(machines, ret, mistakes);
	if (ret->resolve_endpoint &&
		(ret->endpoint || !tree_child(ret->tree.root, "endpoint")))
		role_check_resolvable(tree_child(ret->tree.root, "resolveEndpoint"),
			ret->endpoint, mistakes);
	role_check_single_stack(tree_child(ret->tree.root, "networking"), mistakes);
	role_check_leases(
		tree_child(ret->tree.root, "leases"), &ret->shared.leases, mistakes);
	return mistakes->count ? -E_ROLE : 0;
}

int cluster_document_parse(const char *bytes, size_t len, struct cluster_document *ret,
	struct role_mistakes *mistakes, struct err *err)
{
	struct cluster_document made CLEANUP(cluster_document_done) = {.tree = {0}};
	int rc;

	mistakes->count = 0;
	rc = parse(bytes, len, &made, mistakes);
	if (rc < 0)
		return role_mistakes_report(mistakes, "cluster document", rc, err);
	*ret = made;
	made = (struct cluster_document){.tree = {0}};
	return 0;
}

bool cluster_document_is(const char *bytes, size_t len)
{
	const struct tree_format format = {.noun = "a document"};
	struct role_mistakes mistakes = {.count = 0};
	struct tree tree CLEANUP(tree_done) = {0};
	const struct tree_node *kind;

	if (tree_read(bytes, len, &format, &tree, &mistakes) < 0)
		return false;
	kind = tree_child(tree.root, "kind");
	return kind ? is_same(kind->text, "Cluster")
		    : tree_child(tree.root, "machines") != NULL;
}

void cluster_document_done(struct cluster_document *document)
{
	fields_free(&cluster_fields, document);
	tree_done(&document->tree);
	*document = (struct cluster_document){.tree = {0}};
}
