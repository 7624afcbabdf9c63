/* SPDX-License-Identifier: MIT */
#include "role/role.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "role/role_decode.h"
#include "role/role_mistake.h"
#include "role/role_tree.h"

static bool is_web_page(const char *bytes, size_t len)
{
	char head[1024];

	str_copy_bytes(head, sizeof(head), bytes, len);
	return head[strspn(head, "\xef\xbb\xbf \t\r\n")] == '<' &&
	       (strcasestr(head, "html") || strcasestr(head, "<head") ||
		       strcasestr(head, "<script"));
}

static int parse(const char *bytes, size_t len, struct role *ret,
	struct role_unknown *unknown, struct role_mistakes *mistakes)
{
	const struct tree_format format = {
		.noun = "a role", .api_version = "promenade/v1"};
	struct tree tree CLEANUP(tree_done) = {NULL, NULL};
	const struct tree_node *kind;

	if (is_web_page(bytes, len)) {
		role_mistake_add(mistakes, (struct role_place){.line = 1, .column = 1},
			"this is a web page, not a role: if it is the login page of a proxy or portal, exempt the role's URL from the login; otherwise use the URL of the raw file");
		return -E_ROLE;
	}
	TRY(tree_read(bytes, len, &format, &tree, mistakes));
	kind = tree_child(tree.root, "kind");
	if (kind && kind->kind == TREE_SCALAR && strcmp(kind->text, "Cluster") == 0) {
		role_mistake_add(mistakes, kind->place,
			"this is a cluster document; 'promenade render --cluster FILE' makes the roles of it");
		return -E_ROLE;
	}
	(void)tree_detach(tree.root, "$schema");
	TRY(fields_respell(&tree, &role_fields, tree.root));
	TRY(fields_decode(&role_fields, format.noun, tree.root, ret, unknown, mistakes));
	if (!mistakes->has_unknown)
		TRY(role_check(tree.root, ret, mistakes));
	return mistakes->count ? -E_ROLE : 0;
}

static int read_role(const char *bytes, size_t len, struct role *ret,
	struct role_unknown *unknown, struct role_mistakes *mistakes, struct err *err)
{
	struct role role CLEANUP(role_done) = {0};
	int rc;

	mistakes->count = 0;
	rc = parse(bytes, len, &role, unknown, mistakes);
	if (rc < 0)
		return role_mistakes_report(mistakes, "role", rc, err);
	role.os.install.data_disks = role.os.disks;
	role.os.install.data_disk_count = role.os.disk_count;
	role.os.install.inherits = role.match.present &&
				   role.cluster.action != ROLE_CLUSTER_NONE &&
				   role.cluster.role == ROLE_NODE_CONTROL_PLANE;
	/* The default means the same when it is written out. */
	if (role.checks.kernel_newer_than &&
		strcmp(role.checks.kernel_newer_than, ROLE_KERNEL_NEWER_THAN) == 0) {
		free(role.checks.kernel_newer_than);
		role.checks.kernel_newer_than = NULL;
	}
	*ret = role;
	role = (struct role){0};
	return 0;
}

int role_parse(const char *bytes, size_t len, struct role *ret,
	struct role_mistakes *mistakes, struct err *err)
{
	return read_role(bytes, len, ret, NULL, mistakes, err);
}

int role_parse_known(const struct buf *text, struct role *ret,
	struct role_unknown *unknown, struct err *err)
{
	struct role_mistakes mistakes = {.count = 0};
	struct role_unknown ignored = {.keys = ""};

	return read_role(buf_text(text), text->len, ret, unknown ? unknown : &ignored,
		&mistakes, err);
}

void role_done(struct role *role)
{
	fields_free(&role_fields, role);
	*role = (struct role){0};
}

enum role_pivot role_pivot_of(const struct role *role)
{
	return !role || role->os.pivot == ROLE_PIVOT_AUTOMATIC ? ROLE_PIVOT_SWITCH_ROOT
							       : role->os.pivot;
}

bool role_root_is_named(const struct role_root *root)
{
	return root->label || root->uuid || root->partuuid || root->lv ||
	       root->disk_wwn || root->disk_serial || root->disk_by_path;
}

static int refuse_machine(
	struct err *err, const char *what, const char *wanted, const char *found)
{
	return err_set(err, E_ROLE_MATCH,
		"the role is for the machine with %s '%s', this one has '%s': serve each machine its own role",
		what, role_show(wanted).text, *found ? role_show(found).text : "none");
}

static int match_mac(const char *wanted, const struct strlist *mac_list, struct err *err)
{
	char found[160] = "";

	for (size_t i = 0; i < mac_list->count; i++) {
		if (strcasecmp(mac_list->items[i], wanted) == 0)
			return 0;
		role_list_add(found, sizeof(found), mac_list->items[i]);
	}
	return err_set(err, E_ROLE_MATCH,
		"the role is for the machine with MAC address '%s', this one has %s: serve each machine its own role",
		wanted, *found ? found : "none");
}

bool role_has_pin(const struct role_cluster *cluster, const char *pin)
{
	return strlist_has_nocase(&cluster->ca_cert_hashes, pin);
}

int role_match_machine(const struct role *role, const char *uuid, const char *serial,
	const struct strlist *mac_list, struct err *err)
{
	const struct role_match *match = &role->match;

	if (match->uuid && strcasecmp(match->uuid, uuid) != 0)
		return refuse_machine(err, "UUID", match->uuid, uuid);
	if (match->serial && strcmp(match->serial, serial) != 0)
		return refuse_machine(err, "serial number", match->serial, serial);
	return match->mac ? match_mac(match->mac, mac_list, err) : 0;
}

int role_check_fresh(
	const struct role *role, int64_t now, uint64_t last_serial, struct err *err)
{
	if (role->not_after && now > role->not_after)
		return err_set(err, E_ROLE_EXPIRED,
			"the role expired %lld seconds ago by this machine's clock: renew its notAfter, or fix the clock",
			(long long)(now - role->not_after));
	if (!role->serial && last_serial)
		return err_set(err, E_ROLE_SERIAL,
			"the role has no serial, and this machine accepted %llu before: write 'serial: %llu' into the role, or a higher one",
			(unsigned long long)last_serial, (unsigned long long)last_serial);
	if (role->serial < last_serial)
		return err_set(err, E_ROLE_SERIAL,
			"the role has serial %llu, and this machine accepted %llu before: serve one with a serial that is not lower",
			(unsigned long long)role->serial,
			(unsigned long long)last_serial);
	return 0;
}

int role_check_signed(const struct role *role, struct err *err)
{
	bool no_match = !role->match.present, no_end = !role->not_after;

	if (!no_match && !no_end && role->serial)
		return 0;
	return err_set(err, E_TRUST,
		"the role is signed and lacks%s%s%s: without match, notAfter and serial anybody could serve it to another machine, or after a newer one; add what is missing and sign the role again",
		no_match ? " 'match'" : "", no_end ? " 'notAfter'" : "",
		role->serial ? "" : " 'serial'");
}

bool cluster_is_control_plane(const struct role_cluster *cluster)
{
	return cluster->action == ROLE_CLUSTER_BOOTSTRAP ||
	       cluster->role == ROLE_NODE_CONTROL_PLANE;
}

bool role_runs_control_plane(const struct role *role)
{
	return role->cluster.action != ROLE_CLUSTER_NONE &&
	       cluster_is_control_plane(&role->cluster);
}

bool role_is_self_hosted(const struct role *role)
{
	return role_runs_control_plane(role) && role->cluster.self_hosted;
}

int role_check_bootstrap(const struct role *role, struct err *err)
{
	/* Two machines that both bootstrap would be two clusters of one name. */
	if (role->cluster.action == ROLE_CLUSTER_BOOTSTRAP && !role->match.present)
		return err_set(err, E_ROLE,
			"a bootstrap must name its machine: add match (uuid, serial, mac or cloud) to the role, or a second machine that gets it makes a second cluster");
	if (role->cluster.action == ROLE_CLUSTER_BOOTSTRAP && role->match.cloud &&
		(role->cluster.expose_ca_keys || !role->cluster.credential_url))
		return err_set(err, E_ROLE,
			"a bootstrap with match.cloud needs a sealed credential, or every VM with this user-data creates a cluster: set cluster.credential, and do not set exposeCAKeys");
	return 0;
}

const char *role_map_get(const struct role_map *map, const char *key)
{
	for (size_t i = map->count; i-- > 0;)
		if (strcmp(map->items[i].key, key) == 0)
			return map->items[i].value;
	return NULL;
}
