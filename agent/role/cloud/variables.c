/* SPDX-License-Identifier: MIT */
#include "role/cloud/variables.h"

#include <ctype.h>
#include <string.h>

#include "role/role_decode.h"

/* The variables of model/template.c, except those of the netboot NIC. */
#define NAMES "instance-id hostname region zone uuid serial asset arch"
#define KNOWN                                                                            \
	"{instance-id}, {hostname}, {region}, {zone}, {uuid} or a path in the instance data like {ds.meta_data.NAME}"
/* These flags have no other use for braces or dollar signs. */
#define IDENTITY_FLAGS                                                                   \
	"provider-id node-ip hostname-override node-labels register-with-taints"

size_t variables_length(const char *start, const char *text)
{
	size_t len = 1;

	if (*text != '{' || !isalpha((unsigned char)text[1]) ||
		(text > start && strchr("$%{", text[-1])))
		return 0;
	while (isalnum((unsigned char)text[len]) ||
		(text[len] && strchr("_.-", text[len])))
		len++;
	return text[len] == '}' ? len + 1 : 0;
}

bool variables_occur(const char *text)
{
	for (const char *at = text; *at; at++)
		if (variables_length(text, at))
			return true;
	return false;
}

static bool is_known(const char *variable, size_t len)
{
	return ((str_has_prefix(variable, "{ds.") || str_has_prefix(variable, "{v1.")) &&
		       variable[len - 2] != '.') ||
	       role_has_word(NAMES, PATH("%.*s", (int)len - 2, variable + 1));
}

struct str_path variables_mask(const char *text, char mask)
{
	const char *start = text;
	struct str_path ret = {""};

	for (size_t used = 0; *text && used < sizeof(ret.text) - 1; used++) {
		const size_t len = variables_length(start, text);

		if (len && is_known(text, len)) {
			ret.text[used] = mask;
			text += len;
		} else {
			ret.text[used] = *text++;
		}
	}
	return ret;
}

static const char *check_template(const char *text, value_check *check)
{
	const struct str_path sample = variables_mask(text, 'x');

	return variables_occur(sample.text) ? "text with known variables: " KNOWN
					    : check(sample.text);
}

const char *value_name_template(const char *text)
{
	return check_template(text, value_host_name);
}

const char *value_label_template(const char *text)
{
	return check_template(text, value_label_value);
}

const char *variables_find_unfilled(const struct role *role)
{
	const struct role_map *labels = &role->node.kubelet.labels,
			      *flags = &role->node.kubelet.extra_args;

	if (role->name && variables_occur(role->name))
		return role->name;
	for (size_t i = 0; i < labels->count; i++)
		if (variables_occur(labels->items[i].value))
			return labels->items[i].value;
	for (size_t i = 0; i < flags->count; i++)
		if (variables_occur(flags->items[i].value) ||
			(strcmp(flags->items[i].key, "node-ip") == 0 &&
				strchr(flags->items[i].value, '/')))
			return flags->items[i].value;
	return NULL;
}

int variables_check_flag(const struct role_pair *flag, struct err *err)
{
	struct str_path sample = variables_mask(flag->value, '\1');

	if (variables_occur(sample.text) ||
		(role_has_word(IDENTITY_FLAGS, flag->key) && strpbrk(sample.text, "{}$")))
		return err_set(err, E_ROLE,
			"kubelet.extraArgs '%s': '%.100s' has an unknown variable; use " KNOWN,
			flag->key, flag->value);
	if (strcmp(flag->key, "node-ip") != 0)
		return 0;
	for (char *rest = sample.text, *item; (item = strsep(&rest, ","));)
		if (*item && !strchr(item, '\1') && value_address(item) &&
			value_cidr(item))
			return err_set(err, E_ROLE,
				"kubelet.extraArgs 'node-ip': '%s' is neither an address nor a subnet",
				item);
	return 0;
}
