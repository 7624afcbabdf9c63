/* SPDX-License-Identifier: MIT */
#include "role/cluster_document.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "formats/json.h"
#include "role/cloud/groups.h"
#include "role/config/configuration.h"
#include "role/rack/bmc_address.h"
#include "role/rack/inventory.h"
#include "role/rack/merge.h"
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

/* One machine would take both roles. */
static void check_match(const struct tree_node *node, const struct role_match *match,
	json_t **lines, struct role_mistakes *mistakes)
{
	const struct str_path key = str_path("%s\n%s\n%s", match->uuid ? match->uuid : "",
		match->mac ? match->mac : "", match->serial ? match->serial : "");
	const size_t twin = json_index_get(*lines, key.text);

	if (twin != SIZE_MAX)
		role_mistake_add(mistakes, tree_child(node, "match")->key_place,
			"'match': the machine in line %zu has the same", twin);
	else if ((match->uuid || match->mac || match->serial) &&
		 json_index_put(lines, key.text, node->place.line) < 0)
		role_mistake_add(mistakes, node->place, "out of memory");
}

static void check_machines(const struct tree_node *machines,
	const struct cluster_document *document, struct role_mistakes *mistakes)
{
	const struct tree_node *node = machines->first;
	const struct tree_node *first = NULL;
	const bool is_one =
		document->resolve_endpoint || document->shared.virtual_address.address;
	json_t *lines CLEANUP(json_done) = NULL;
	bool has_control_plane = false;

	role_check_unique(machines, "name", mistakes);
	role_check_unique(machines, "advertiseAddress", mistakes);
	for (size_t i = 0; i < document->machine_count && node; i++, node = node->next) {
		const struct cluster_machine *machine = &document->machines[i];

		check_machine(node, machine, mistakes);
		check_match(node, &machine->match, &lines, mistakes);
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

const struct tree_format cluster_format = {
	.noun = "a cluster document", .api_version = "promenade/v1", .is_cluster = true};

/* As in Compose, "x-" keys are a place for anchors. */
static void drop_extensions(struct tree_node *root)
{
	for (const struct tree_node *entry = root->first; entry && entry->key;
		entry = entry->next)
		if (str_has_prefix(entry->key, "x-") ||
			strcmp(entry->key, "$schema") == 0)
			(void)tree_detach(root, entry->key);
}

static bool is_unset(const struct tree_node *node)
{
	return !node || (node->plain && value_kind_of(node->text) == VALUE_NULL);
}

/* Makes 'machines' a list that also has the rows of the inventory. */
static int gather_machines(const struct cluster_source *source,
	struct cluster_document *ret, struct role_mistakes *mistakes)
{
	struct tree_node *root = ret->tree.root,
			 *machines = tree_detach(root, "machines");
	const struct tree_node *name = tree_child(root, "inventory"),
			       *more = tree_child(root, "machines+");
	const struct tree_node empty = {.kind = TREE_LIST,
		.key = (char *)"machines",
		.place = root->place,
		.key_place = root->place};
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	struct err err = ERR_INIT;

	if (more)
		role_mistake_add(
			mistakes, more->key_place, "'machines+': write 'machines'");
	if (!machines && is_unset(name))
		return 0;
	machines =
		tree_add_view(&ret->tree, root, is_unset(machines) ? &empty : machines);
	if (!machines)
		return -ENOMEM;
	if (is_unset(name) || name->kind != TREE_SCALAR || machines->kind != TREE_LIST)
		return 0;
	if (source->read && source->read(source->context, name->text, &text, &err) == 0)
		return inventory_add_machines(
			&text, &ret->tree, machines, &ret->warnings, mistakes);
	role_mistake_add(mistakes, name->place, "'inventory': %s",
		err.code ? err.text : "cannot be read here");
	return -E_ROLE;
}

static int decode(const struct tree_node *root, bool inherit,
	struct cluster_document *ret, struct role_mistakes *mistakes)
{
	struct merge merge = {
		.tree = &ret->tree, .mistakes = mistakes, .warnings = &ret->warnings};

	fields_free(&cluster_fields, ret);
	*ret = (struct cluster_document){.tree = ret->tree, .warnings = ret->warnings};
	TRY(merge_document(&merge, root, inherit));
	TRY(fields_respell(&ret->tree, &cluster_fields, ret->tree.root));
	return fields_decode(&cluster_fields, cluster_format.noun, ret->tree.root, ret,
		NULL, mistakes);
}

/* A mistake in the CSV file is reported at the key that names the file. */
static void place_inventory_mistakes(
	const struct tree_node *name, struct role_mistakes *mistakes)
{
	for (size_t i = 0;
		name && name->text && i < mistakes->count && i < ROLE_MISTAKES_MAX; i++) {
		struct role_mistake *item = &mistakes->items[i];

		if (item->column)
			continue;
		(void)str_copy(item->text, sizeof(item->text),
			PATH("%s, line %u: %s", role_show(name->text).text, item->line,
				item->text));
		item->line = name->place.line;
		item->column = name->place.column;
	}
}

/* The file is decoded as it was written first, so that a mistake in 'defaults' is not reported once for each machine. */
static int parse(const struct cluster_source *source, struct cluster_document *ret,
	struct role_mistakes *mistakes)
{
	const struct tree_node *machines, *root;

	TRY(tree_read(source->bytes, source->len, &cluster_format, &ret->tree, mistakes));
	root = ret->tree.root;
	drop_extensions(ret->tree.root);
	TRY(gather_machines(source, ret, mistakes));
	TRY(decode(root, false, ret, mistakes));
	if (root->kind == TREE_MAP && !tree_child(root, "machines") &&
		!mistakes->has_unknown)
		role_mistake_add(mistakes, root->place, "'machines' is missing");
	if (!mistakes->count)
		TRY(decode(root, true, ret, mistakes));
	else if (ret->group_count)
		return -E_ROLE; /* the machines' roles are not known */
	if (!mistakes->count) {
		for (size_t i = ret->machine_count; i-- > 0;)
			TRY(json_index_put(&ret->positions, ret->machines[i].name, i));
		groups_check(ret, root, mistakes);
		bmc_check_machines(ret, root, mistakes);
	}
	machines = tree_child(ret->tree.root, "machines");
	if (machines && machines->kind == TREE_LIST)
		check_machines(machines, ret, mistakes);
	if (ret->resolve_endpoint &&
		(ret->endpoint || !tree_child(ret->tree.root, "endpoint")))
		role_check_resolvable(tree_child(ret->tree.root, "resolveEndpoint"),
			ret->endpoint, mistakes);
	configuration_check_cluster(ret->tree.root, mistakes);
	if (!mistakes->count)
		TRY(configuration_complete(source, ret, mistakes));
	role_check_leases(
		tree_child(ret->tree.root, "leases"), &ret->shared.leases, mistakes);
	return mistakes->count ? -E_ROLE : 0;
}

int cluster_document_load(const struct cluster_source *source,
	struct cluster_document *ret, struct role_mistakes *mistakes, struct err *err)
{
	struct cluster_document made CLEANUP(cluster_document_done) = {.tree = {0}};
	int rc;

	mistakes->count = 0;
	rc = parse(source, &made, mistakes);
	place_inventory_mistakes(tree_child(made.tree.root, "inventory"), mistakes);
	if (rc < 0)
		return role_mistakes_report(mistakes, "cluster document", rc, err);
	*ret = made;
	made = (struct cluster_document){.tree = {0}};
	return 0;
}

int cluster_document_parse(const char *bytes, size_t len, struct cluster_document *ret,
	struct role_mistakes *mistakes, struct err *err)
{
	return cluster_document_load(
		&(struct cluster_source){.bytes = bytes, .len = len}, ret, mistakes, err);
}

/* After a syntax error, the tree has only the keys above it. */
bool cluster_document_is(const char *bytes, size_t len)
{
	struct role_mistakes mistakes = {.count = 0};
	struct tree tree CLEANUP(tree_done) = {0};
	const int rc = tree_read(bytes, len, &cluster_format, &tree, &mistakes);
	const struct tree_node *kind = tree_child(tree.root, "kind");

	if (kind && kind->text && role_word_distance(kind->text, "Role") < 2)
		return false;
	if (kind && kind->text && role_word_distance(kind->text, "Cluster") < 3 &&
		!tree_child(tree.root, "os"))
		return true;
	for (const struct tree_node *entry = tree.root ? tree.root->first : NULL;
		entry && entry->key; entry = entry->next)
		if (role_has_word(
			    "version serve defaults groups inventory", entry->key) ||
			role_word_distance(entry->key, "machines") < 3)
			return true;
	return rc < 0 && (memmem(bytes, len, "machines:", 9) ||
				 memmem(bytes, len, "\"machines\"", 10));
}

void cluster_document_done(struct cluster_document *document)
{
	fields_free(&cluster_fields, document);
	tree_done(&document->tree);
	json_done(&document->positions);
	strlist_done(&document->warnings);
	strlist_done(&document->file_names);
	strlist_done(&document->file_texts);
	*document = (struct cluster_document){.tree = {0}};
}

const struct cluster_machine *cluster_document_find(
	const struct cluster_document *document, const char *name)
{
	const size_t position = json_index_get(document->positions, name);

	return position < document->machine_count ? &document->machines[position] : NULL;
}
