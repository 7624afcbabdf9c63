/* SPDX-License-Identifier: MIT */
/* Turns the role of a group into the role of this instance. Everything else, including the stored role, sees only the result. */
#include <arpa/inet.h>
#include <ctype.h>
#include <errno.h>
#include <ifaddrs.h>
#include <net/if.h>
#include <string.h>

#include "formats/json.h"
#include "host/probe/probe.h"
#include "kube/assets/preflight.h"
#include "member/cloud/cloud.h"
#include "model/template.h"
#include "record/record.h"
#include "role/cloud/variables.h"
#include "role/role_decode.h"
#include "role/yaml.h"

struct filler {
	const struct env *env;
	const struct facts *facts;
	struct err *err;
};

/* A comma in a cloud's tag must not add a label, nor a space a flag. */
static int add_variable(const struct filler *filler, const char *name, struct buf *ret)
{
	const struct template_values values = template_values_of(filler->facts);
	const size_t start = ret->len;

	if (strchr(name, '.'))
		probe_instance_value(filler->env, name, ret);
	else
		template_add_value(&values, name, ret);
	TRY(OOM_IF(ret->failed, filler->err));
	if (ret->len == start)
		return err_set(filler->err, E_ROLE,
			"this instance has no value for {%s}: see /run/cloud-init/instance-data.json for what it has",
			name);
	for (const char *at = ret->bytes + start; *at; at++)
		if (!isalnum((unsigned char)*at) && !strchr("._-:/@+()", *at))
			return err_set(filler->err, E_ROLE,
				"{%s} is '%.100s', but a variable can have only letters, digits and ._-:/@+()",
				name, ret->bytes + start);
	return 0;
}

static int expand(const struct filler *filler, const char *text, struct buf *ret)
{
	for (const char *start = text; *text;) {
		const size_t len = variables_length(start, text);

		if (len)
			TRY(add_variable(
				filler, PATH("%.*s", (int)len - 2, text + 1), ret));
		else
			buf_add(ret, text, 1);
		text += len ? len : 1;
	}
	return OOM_IF(ret->failed, filler->err);
}

static bool format_address(const struct ifaddrs *entry, char ret[INET6_ADDRSTRLEN])
{
	const int family = entry->ifa_addr ? entry->ifa_addr->sa_family : AF_UNSPEC;
	const size_t offset = family == AF_INET
				      ? offsetof(struct sockaddr_in, sin_addr)
				      : offsetof(struct sockaddr_in6, sin6_addr);

	return (family == AF_INET || family == AF_INET6) && entry->ifa_flags & IFF_UP &&
	       inet_ntop(family, (const char *)entry->ifa_addr + offset, ret,
		       INET6_ADDRSTRLEN) &&
	       !str_has_prefix(ret, "127.") && !str_has_prefix(ret, "fe80:") &&
	       strcmp(ret, "::1") != 0;
}

/* The kernel lists an interface's primary address first. */
static int add_address_in(const char *subnet, struct buf *ret, struct err *err)
{
	char address[INET6_ADDRSTRLEN], seen[200] = "";
	struct ifaddrs *all;
	bool found = false;

	if (getifaddrs(&all) < 0)
		return err_errno(err, errno, "list this instance's addresses");
	for (const struct ifaddrs *entry = all; entry && !found;
		entry = entry->ifa_next) {
		if (!format_address(entry, address))
			continue;
		found = role_address_is_in(address, subnet);
		str_add_item(seen, sizeof(seen), "%s", address);
	}
	freeifaddrs(all);
	if (!found)
		return err_set(err, E_NOT_YET,
			"this instance has no address in %s (it has %s): attach that network, or correct the subnet",
			subnet, *seen ? seen : "none");
	return OOM_IF(buf_add_str(ret, address) < 0, err);
}

static int resolve_subnets(struct buf *list, struct err *err)
{
	struct buf given CLEANUP(buf_done) = buf_move(list);

	for (char *rest = given.bytes, *item; (item = strsep(&rest, ","));) {
		if (!value_cidr(item))
			TRY(add_address_in(item, list, err));
		else
			buf_add_str(list, item);
		buf_add_str(list, rest ? "," : "");
	}
	return OOM_IF(list->failed, err);
}

static int fill_map(
	const struct filler *filler, const struct role_map *pairs, json_t *map)
{
	for (size_t i = 0; i < pairs->count; i++) {
		const struct role_pair *pair = &pairs->items[i];
		struct buf value CLEANUP(buf_done) = BUF_INIT;

		if (expand(filler, pair->value, &value) < 0 ||
			(strcmp(pair->key, "node-ip") == 0 &&
				resolve_subnets(&value, filler->err) < 0))
			return err_wrap(filler->err, "'%s'", pair->key);
		TRY(OOM_IF(json_object_set_new(
				   map, pair->key, json_string(buf_text(&value))) < 0,
			filler->err));
	}
	return 0;
}

/* A prepared instance keeps its name when the template or its host name in the cloud changes. */
static int fill_name(const struct filler *filler, const char *template, json_t *role)
{
	struct buf name CLEANUP(buf_done) = BUF_INIT, text CLEANUP(buf_done) = BUF_INIT;
	struct role kept CLEANUP(role_done) = {.name = NULL};

	if (variables_occur(template) && cloud_is_prepared(filler->env, filler->facts) &&
		record_read(filler->env->target_fd, RECORD_ROLE, &text, NULL) == 0 &&
		role_parse_known(&text, &kept, NULL, NULL) == 0)
		template = kept.name;
	if (expand(filler, template, &name) < 0)
		return err_wrap(filler->err, "'name'");
	for (size_t i = 0; i < name.len; i++)
		name.bytes[i] = (char)(name.bytes[i] == '_'
					       ? '-'
					       : tolower((unsigned char)name.bytes[i]));
	if (variables_occur(template) && strcmp(buf_text(&name), "localhost") == 0)
		return err_set(filler->err, E_ROLE,
			"'name' would be 'localhost', because the cloud gives this instance no host name: use {instance-id}");
	return OOM_IF(json_object_set_new(role, "name", json_string(buf_text(&name))) < 0,
		filler->err);
}

int cloud_fill_role(const struct env *env, const struct facts *facts, struct buf *text,
	struct role *role, struct err *err)
{
	const struct filler filler = {env, facts, err};
	struct role_mistakes mistakes = {.count = 0};
	struct tree tree CLEANUP(tree_done) = {NULL, NULL};
	json_t *root CLEANUP(json_done) = NULL, *kubelet;
	struct role filled;

	TRY(preflight_kubelet_args(&role->node.kubelet.extra_args, err));
	if (!variables_find_unfilled(role))
		return 0;
	TRY(OOM_IF(
		tree_read(buf_text(text), text->len,
			&(struct tree_format){.noun = "a role"}, &tree, &mistakes) < 0 ||
			fields_respell(&tree, &role_fields, tree.root) < 0,
		err));
	root = yaml_of_node(tree.root);
	kubelet = json_object_get(json_object_get(root, "node"), "kubelet");
	TRY(fill_name(&filler, role->name, root));
	TRY(fill_map(
		&filler, &role->node.kubelet.labels, json_object_get(kubelet, "labels")));
	TRY(fill_map(&filler, &role->node.kubelet.extra_args,
		json_object_get(kubelet, "extraArgs")));
	buf_done(text);
	TRY(OOM_IF(yaml_write(root, text) < 0, err));
	if (role_parse(text->bytes, text->len, &filled, &mistakes, err) < 0)
		return mistakes.count
			       ? err_set(err, E_ROLE, "with this instance's values, %s",
					 mistakes.items[0].text)
			       : err->code;
	role_done(role);
	*role = filled;
	return preflight_kubelet_args(&role->node.kubelet.extra_args, err);
}
