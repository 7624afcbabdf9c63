/* SPDX-License-Identifier: MIT */
/* One role for each machine: the document's defaults, changed by the machine's own keys,
 * and the cluster's settings. Each is parsed as a role before anything is written. */
#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <time.h>

#include "crypto/key_sign.h"
#include "formats/json.h"
#include "formats/url.h"
#include "kube/assets/preflight.h"
#include "record/record.h"
#include "role/cloud/groups.h"
#include "role/cloud/variables.h"
#include "role/role_fields.h"
#include "role/tree/kube_yaml.h"
#include "role/yaml.h"
#include "site/render/render_parts.h"

#define DAY_S 86400
#define ENDPOINTS_MAX 16U /* of cluster.endpoints, role/keys.py */

/* Keys of a machine that are no keys of a role. */
static const char *const machine_keys[] = {"name", "role", "groups", "bootstrap", "match",
	"advertiseAddress", "archives", "leave", "instances", "bmc"};

/* Keys of the document that go into section cluster as they are. */
static const char *const shared_keys[] = {"endpoints", "networking", "images", "archives",
	"keys", "timeouts", "probes", "leases", "exposeCAKeys", "update"};

/* Those for control planes alone. A URL of the first two may have a key to all Secrets. */
static const char *const control_plane_keys[] = {
	"backup", "recover", "selfHosted", "schedulableControlPlanes", "virtualAddress"};

/* Copies an entry of a map of the document, if it is there. */
static int copy_entry(json_t *into, const struct tree_node *map, const char *key)
{
	const struct tree_node *node = tree_child(map, key);

	return node ? json_object_set_new(into, key, yaml_of_node(node)) : 0;
}

static json_t *make_credential(
	const struct render *render, const struct cluster_machine *machine)
{
	const char *base = render->input->document->credentials_url;
	char path[96], url[2400];

	if (render_enrolls(render, machine))
		return json_pack("{s:s, s:s}", "url", render->input->enroll_url, "group",
			machine->name);
	render_credential_path(machine, path, sizeof(path));
	(void)snprintf(url, sizeof(url), "%s%s%s", base,
		str_has_suffix(base, "/") ? "" : "/", strchr(path, '/') + 1);
	return json_pack("{s:s}", "url", url);
}

/* With a new disk, only the other control planes can tell a machine that the cluster is there, and
 * without a load balancer it would ask none but the first. */
static int add_other_servers(const struct cluster_document *document,
	const struct cluster_machine *machine, json_t *cluster)
{
	json_t *others CLEANUP(json_done) = json_array();

	for (size_t i = 0; i < document->machine_count; i++) {
		const struct cluster_machine *other = &document->machines[i];
		const char *address = other->advertise_address;
		char url[URL_SERVER_SIZE];

		if (other == machine || other->role == ROLE_NODE_WORKER || !address)
			continue;
		(void)url_of_server(address, URL_API_PORT, url);
		if (strcmp(url, document->endpoint) != 0 &&
			json_array_size(others) < ENDPOINTS_MAX)
			TRY(json_array_append_new(others, json_string(url)));
	}
	return json_array_size(others) && !json_object_get(cluster, "endpoints")
		       ? json_object_set(cluster, "endpoints", others)
		       : 0;
}

static bool leaves_this(
	const struct render *render, const struct cluster_machine *machine)
{
	const struct role_leave *leave = &machine->own.cluster.leave;

	return leave->present && (!leave->ca_cert_hash || strcasecmp(leave->ca_cert_hash,
								  render->pin) == 0);
}

/* A control plane that leaves is not listed. */
static int add_control_planes(const struct render *render, json_t *cluster)
{
	const struct cluster_document *document = render->input->document;
	json_t *addresses = json_array();

	TRY(json_object_set_new(cluster, "controlPlanes", addresses));
	for (size_t i = 0; i < document->machine_count; i++) {
		const struct cluster_machine *machine = &document->machines[i];

		if (machine->advertise_address && !leaves_this(render, machine))
			TRY(json_array_append_new(
				addresses, json_string(machine->advertise_address)));
	}
	return 0;
}

/* With update the machine takes a turn and drains its node first. */
static int fill_leave(const struct render *render, json_t *cluster)
{
	TRY(copy_entry(cluster, render->input->document->tree.root, "update"));
	TRY(json_object_set_new(json_object_get(cluster, "leave"), "caCertHash",
		json_string(render->pin)));
	return json_object_set_new(cluster, "action", json_string("none"));
}

/* Fills section cluster; node is the machine in the document. */
static int fill_cluster(const struct render *render,
	const struct cluster_machine *machine, const struct tree_node *node,
	json_t *cluster)
{
	const struct cluster_document *document = render->input->document;

	TRY(copy_entry(cluster, node, "leave"));
	if (leaves_this(render, machine))
		return fill_leave(render, cluster);
	for (size_t i = 0; i < ARRAY_LEN(shared_keys); i++)
		TRY(copy_entry(cluster, document->tree.root, shared_keys[i]));
	TRY(json_object_update(cluster, render->for_all));
	if (machine->role != ROLE_NODE_WORKER) {
		TRY(json_object_update(cluster, render->for_control_planes));
		for (size_t i = 0; i < ARRAY_LEN(control_plane_keys); i++)
			TRY(copy_entry(
				cluster, document->tree.root, control_plane_keys[i]));
		TRY(add_other_servers(document, machine, cluster));
	}
	if (document->resolve_endpoint)
		TRY(add_control_planes(render, cluster));
	TRY(copy_entry(cluster, node, "archives")); /* in place of the document's */
	if (document->credentials_url)
		TRY(json_object_set_new(
			cluster, "credential", make_credential(render, machine)));
	return json_object_update_new(cluster,
		json_pack("{s:[s], s:s, s:s, s:s, s:s, s:s, s:s*}", "caCertHashes",
			render->pin, "action",
			machine->bootstrap && !render->cluster_exists ? "bootstrap"
								      : "join",
			"role",
			machine->role == ROLE_NODE_WORKER ? "worker" : "control-plane",
			"name", document->name, "version", document->version, "endpoint",
			document->endpoint, "advertiseAddress",
			machine->advertise_address));
}

/* A signed role must have notAfter and a serial (design.md#trust). */
static int put_times(
	const struct render *render, int64_t made, uint64_t next_serial, json_t *role)
{
	const struct cluster_document *document = render->input->document;
	bool is_signed = render->input->signing_key != NULL;
	time_t until = (time_t)(made + (int64_t)document->role_days * DAY_S);
	uint64_t serial = document->serial;
	struct tm utc;
	char text[32];

	if (!serial && is_signed)
		serial = next_serial;
	if (serial)
		TRY(json_object_set_new(
			role, "serial", json_integer((json_int_t)serial)));
	if (!is_signed)
		return 0;
	if (!gmtime_r(&until, &utc) ||
		!strftime(text, sizeof(text), "%Y-%m-%dT%H:%M:%SZ", &utc))
		return -1;
	return json_object_set_new(role, "notAfter", json_string(text));
}

bool render_role_can_join(const json_t *role)
{
	return !json_is_false(
		json_object_get(json_object_get(role, "node"), "installAgent"));
}

/* Kubernetes reads these by YAML 1.1, and they may have fractions. */
static int copy_config(json_t *role, const struct tree_node *node, const char *program)
{
	const struct tree_node *config =
		tree_child(tree_child(tree_child(node, "node"), program), "config");

	return config ? json_put(role, PATH("node.%s.config", program),
				kube_yaml_of_node(config))
		      : 0;
}

static int fill_role(const struct render *render, const struct cluster_machine *machine,
	const struct tree_node *node, json_t *role)
{

	json_t *cluster;

	if (!role)
		return -1;
	for (size_t i = 0; i < ARRAY_LEN(machine_keys); i++)
		(void)json_object_del(
			role, machine_keys[i]); /* fails when it is not there */

	TRY(copy_entry(role, node, "match"));
	if (machine->bmc.url && !machine->match.present)
		TRY(json_put(role, "match",
			json_pack("{s:s*, s:s*}", "uuid", machine->match.uuid, "serial",
				machine->match.serial)));
	TRY(copy_config(role, node, "kubelet"));
	TRY(copy_config(role, node, "kubeProxy"));
	TRY(json_object_update_new(role,
		json_pack("{s:s, s:s, s:s}", "apiVersion", "promenade/v1", "kind", "Role",
			"name",
			node->key ? groups_name_template(node).text : machine->name)));
	if (machine->match.cloud) {
		(void)json_object_del(
			role, "os"); /* inherited, and meant for netbooted machines */
		TRY(json_object_set_new(
			role, "match", json_pack("{s:b}", "cloud", true)));
	}
	if (!render->input->document->version)
		return 0;
	if (leaves_this(render, machine)) /* it gets no archives */
		(void)json_object_del(
			json_object_get(json_object_get(role, "node"), "kubelet"),
			"image");
	cluster = json_object();
	TRY(json_object_set_new(role, "cluster", cluster));
	TRY(fill_cluster(render, machine, node, cluster));
	if (!machine->bootstrap || !render->cluster_exists ||
		render_role_can_join(role) || leaves_this(render, machine))
		return 0;
	strlist_printf(&render->files->remarks,
		"warning: 'roles/%s.yaml' still bootstraps, and on a blank disk it could create a second cluster: remove node.installAgent, which a control plane needs to join",
		machine->name);
	return json_object_set_new(cluster, "action", json_string("bootstrap"));
}

/* The message gives the line of the machine in the document: the role with its own lines
 * is not written. */
static int check_role(struct render *render, const struct cluster_machine *machine,
	const struct tree_node *node, const struct buf *text)
{
	const char *kind = node->key ? "group" : "machine";
	struct role role CLEANUP(role_done) = {.name = NULL};
	struct role_mistakes mistakes = {.count = 0};

	if (role_parse(buf_text(text), text->len, &role, &mistakes, render->err) < 0)
		return err_set(render->err, E_ROLE,
			"cluster document: line %u: %s '%s': its role, made of 'defaults' and the %s's own keys, is refused: %s",
			node->place.line, kind, machine->name, kind,
			mistakes.count ? mistakes.items[0].text : "out of memory");
	if (preflight_role(&role, &render->files->gaps, render->err) < 0 ||
		role_check_bootstrap(&role, render->err) < 0)
		return err_wrap(render->err, "%s '%s'", kind, machine->name);
	if (!machine->match.cloud && variables_find_unfilled(&role))
		return err_set(render->err, E_ROLE,
			"machine '%s': '%s': only cloud VMs fill in variables, or a subnet in node-ip: write the value itself, or move the setting to their group",
			machine->name, variables_find_unfilled(&role));
	if (*role.network.ignored)
		strlist_printf(&render->files->gaps,
			"these keys in 'network' work only in an OS with netplan, and the default node OS has neither netplan nor Wi-Fi: %s",
			role.network.ignored);
	if (!render->control_plane.name && role_runs_control_plane(&role)) {
		render->control_plane = role;
		role = (struct role){.name = NULL};
	}
	return 0;
}

static int add_signature(struct render *render, const char *path, const struct buf *text)
{
	struct buf signature CLEANUP(buf_done) = BUF_INIT;

	if (!render->input->signing_key)
		return 0;
	if (key_sign(render->input->signing_key, buf_text(text), text->len, &signature,
		    render->err) < 0)
		return err_wrap(render->err, "sign '%s'", path);
	return render_add(render, PATH("%s.sig", path), &signature);
}

/* When the signed role in text was made; 0 where it is none, or half of its time is over. */
static int64_t find_time(
	const struct render_input *input, const struct buf *text, uint64_t *ret_serial)
{
	const int64_t valid_s = (int64_t)input->document->role_days * DAY_S;
	struct role role CLEANUP(role_done) = {.name = NULL};
	struct role_mistakes mistakes = {.count = 0};
	struct err err = ERR_INIT;

	if (role_parse(buf_text(text), text->len, &role, &mistakes, &err) < 0)
		return 0;
	*ret_serial = role.serial;
	if (role.not_after < input->now + valid_s / 2 ||
		role.not_after > input->now + valid_s)
		return 0;
	return role.not_after - valid_s;
}

/* A new serial costs a machine a write, or a reboot. So a role that is refreshed keeps its times while all else is the
 * same. Machines reject a lower serial, so it keeps rising after this host's clock has been set back. */
static int write_role(
	const struct render *render, json_t *role, const char *path, struct buf *ret)
{
	const struct render_input *input = render->input;
	struct buf old CLEANUP(buf_done) = BUF_INIT;
	const uint64_t now = (uint64_t)input->now;
	uint64_t serial = 0;
	int64_t made;

	if (input->refresh && input->signing_key &&
		render_read(render, path, &old) == 0 &&
		(made = find_time(input, &old, &serial))) {
		TRY(put_times(render, made, serial, role));
		TRY(yaml_write(role, ret));
		if (strcmp(buf_text(ret), buf_text(&old)) == 0)
			return 0;
		buf_done(ret);
	}
	TRY(put_times(render, input->now, serial > now ? serial + 1 : now, role));
	return yaml_write(role, ret);
}

/* Removes the keys that an agent with this schema does not know, and returns how many. */
static size_t drop_later_keys(
	json_t *map, const struct field_section *section, unsigned int schema)
{
	size_t count = 0;

	for (size_t i = 0; i < json_array_size(map); i++)
		count += drop_later_keys(json_array_get(map, i), section, schema);
	for (const struct field *field = section->fields; field->key; field++) {
		json_t *value = json_object_get(map, field->key);

		if (value && field->since > schema)
			count += json_object_del(map, field->key) == 0;
		else if (field->check == value_cidrs && schema == ROLE_SCHEMA_FIRST &&
			 strchr(json_text_at(map, field->key), ','))
			count += json_object_set_new(map, field->key,
					 json_stringn(json_string_value(value),
						 strcspn(json_string_value(value),
							 ","))) == 0;
		else if (value && field->section && !field->check_key)
			count += drop_later_keys(value, field->section, schema);
		else if (value &&
			 field->section) /* maps with names that the user chooses */
			for (void *at = json_object_iter(value); at;
				at = json_object_iter_next(value, at))
				count += drop_later_keys(json_object_iter_value(at),
					field->section, schema);
	}
	return count;
}

/* They are written even when no key is dropped, so that none is left over from an earlier run. */
static int add_earlier_schemas(struct render *render, json_t *role, const char *path)
{
	static const char remark[] =
		"warning: the roles have keys that earlier releases do not know. Serve the copies in 'schema/N/roles' to their 'promenade update', starting with 'schema/2/roles': see how-to/upgrade-promenade.md";

	for (unsigned int schema = role_schema - 1; schema >= ROLE_SCHEMA_FIRST;
		schema--) {
		struct buf text CLEANUP(buf_done) = BUF_INIT;
		char copy[120];

		if (drop_later_keys(role, &role_fields, schema) &&
			!render_has_new_defaults(
				render->input->document, render->input->out_fd) &&
			!strlist_has(&render->files->remarks, remark))
			strlist_add(&render->files->remarks, remark);
		(void)snprintf(
			copy, sizeof(copy), RECORD_SITE_SCHEMA "/%u/%s", schema, path);
		yaml_write(role, &text);
		TRY(add_signature(render, copy, &text));
		TRY(render_add(render, copy, &text));
	}
	return 0;
}

static int add_variant(struct render *render, const struct cluster_machine *machine,
	const struct tree_node *node, const struct architecture *arch, const char *path)
{
	const struct render_input *input = render->input;

	json_t *role CLEANUP(json_done) = yaml_of_node(node);
	struct buf text CLEANUP(buf_done) = BUF_INIT;

	if (arch != ARCHITECTURE_DEFAULT)
		TRY(OOM_IF(json_object_set_new(role, "arch", json_string(arch->go)) < 0,
			render->err));
	TRY(OOM_IF(fill_role(render, machine, node, role) < 0, render->err));
	if (input->complete && input->complete(input->context,
				       input->document->version ? &render->params : NULL,
				       role, render->err) < 0)
		return arch == ARCHITECTURE_OWN ? render->err->code
						: err_wrap(render->err, "'%s' is %s",
							  machine->name, arch->name);
	if (render->is_preview)
		return 0;
	TRY(OOM_IF(write_role(render, role, path, &text) < 0, render->err));
	TRY(check_role(render, machine, node, &text));
	TRY(add_signature(render, path, &text));
	TRY(render_add(render, path, &text));
	return machine->match.cloud ? 0 : add_earlier_schemas(render, role, path);
}

static int add_role(struct render *render, const struct cluster_machine *machine,
	const struct tree_node *node)
{
	const struct render_input *input = render->input;
	const struct architecture *arch;

	if (!input->architecture)
		return add_variant(render, machine, node, ARCHITECTURE_DEFAULT,
			PATH("roles/%s.yaml", machine->name));
	for (size_t i = 0; (arch = input->architecture(input->context, machine, i)); i++)
		TRY(add_variant(render, machine, node, arch,
			PATH("roles/%s%s%s.yaml", machine->name, i ? "@" : "",
				i ? arch->go : "")));
	return 0;
}

/* All control planes would set their data aside, and wait for a machine that is not there. */
static int check_recover(const struct render *render, struct err *err)
{
	const struct cluster_document *document = render->input->document;
	const char *on = document->shared.recover.on;

	for (size_t i = 0; on && i < document->machine_count; i++)
		if (document->machines[i].role != ROLE_NODE_WORKER &&
			strcmp(document->machines[i].name, on) == 0)
			return leaves_this(render, &document->machines[i])
				       ? err_set(err, E_ROLE,
						 "cluster document: 'recover.on': '%s' has 'leave', and so recovers nothing: take one of the two keys out",
						 on)
				       : 0;
	return on ? err_set(err, E_ROLE,
			    "cluster document: 'recover.on': no control plane is named '%s': give the name of the one that is to restore the snapshot",
			    on)
		  : 0;
}

int render_roles(struct render *render)
{
	const struct cluster_document *document = render->input->document;
	const struct tree_node *node = tree_child(document->tree.root, "machines")->first;

	TRY(check_recover(render, render->err));
	for (size_t i = 0; i < document->machine_count; i++, node = node->next)
		TRY(add_role(render, &document->machines[i], node));
	for (node = NULL; (node = groups_next(document, node));) {
		const struct cluster_machine instance = groups_instance(node);

		if (!render->input->enroll_url)
			return err_set(render->err, E_ROLE,
				"group '%s' has 'instances', which get their credentials only from 'promenade serve'",
				node->key);
		TRY(add_role(render, &instance, node));
	}
	return 0;
}
