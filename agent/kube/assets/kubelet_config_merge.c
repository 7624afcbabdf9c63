/* SPDX-License-Identifier: MIT */
/*
 * What a person has set in kubelet's configuration file stays when the agent writes it. Keys
 * that do not change keep their lines, with the comments in them.
 */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/fs.h"
#include "base/log.h"
#include "formats/json.h"
#include "kube/assets/kubelet_config.h"
#include "role/yaml.h"

/* What the role or the engine says (role.md#node). The rest are defaults of kubeadm. */
static bool is_of_role(const char *key)
{
	static const char *const keys[] = {"apiVersion", "kind", "cgroupDriver",
		"clusterDNS", "clusterDomain", "containerRuntimeEndpoint", "failSwapOn"};

	return str_equals_any(key, keys, ARRAY_LEN(keys));
}

/* Sets in config what ours has. Depth is bounded by the reader (ROLE_DEPTH_MAX). */
static int merge(json_t *config, json_t *ours, bool ours_wins)
{
	const char *key;
	json_t *value;

	json_object_foreach(ours, key, value)
	{
		json_t *found = json_object_get(config, key);
		bool wins = ours_wins || is_of_role(key);

		if (json_is_object(found) && json_is_object(value))
			TRY(merge(found, value, ours_wins));
		else if (!found || json_is_null(found) || wins)
			TRY(json_object_set(config, key, value));
	}
	return 0;
}

/* Takes away what an earlier boot may have written and is wrong now. A feature gate that
 * kubelet's version no longer knows keeps it from starting, so a cluster's gates are those of
 * its own configuration. */
static void drop_stale(json_t *config, const json_t *ours, enum kubelet_config_rule rule)
{
	if (kubelet_config_needs_resolved(config) && !json_object_get(ours, "resolvConf"))
		IGNORE_RESULT(json_object_del(config, "resolvConf"));
	if (rule == KUBELET_CONFIG_OF_CLUSTER)
		IGNORE_RESULT(json_object_del(config, "featureGates"));
}

static const char *next_line(const char *line)
{
	line += strcspn(line, "\n");
	return *line ? line + 1 : line;
}

/* True for a line that begins a key of the document. */
static bool begins_key(const char *line)
{
	return *line && !strchr(" \t\r\n#-}]", *line) && strncmp(line, "...", 3) != 0;
}

/* The end of the key that begins at line: comments behind it belong to the next one. */
static const char *end_of_key(const char *line)
{
	const char *end = next_line(line);

	for (const char *p = end; *p && !begins_key(p) && strncmp(p, "---", 3) != 0;) {
		bool more = !strchr("#\r\n", *p);

		p = next_line(p);
		end = more ? p : end;
	}
	return end;
}

static int write_key(const char *key, json_t *value, struct buf *ret)
{
	json_t *one CLEANUP(json_done) = json_object();

	TRY(json_object_set(one, key, value));
	kubelet_config_restore_fraction(one);
	return yaml_write(one, ret);
}

/* Writes the keys of merged in the order and, where they are as before, the words of text. */
static int write_merged(
	const char *text, const json_t *before, const json_t *merged, struct buf *ret)
{
	json_t *left CLEANUP(json_done) = json_copy((json_t *)merged);
	const char *name, *end;
	json_t *value;

	for (; *text; text = end) {
		char key[128] = "";

		end = begins_key(text) ? end_of_key(text) : next_line(text);
		if (begins_key(text))
			(void)snprintf(key, sizeof(key), "%.*s",
				(int)strcspn(text, ": \t\n"), text);
		value = json_object_get(merged, key);
		if (value && !json_equal(value, json_object_get(before, key)))
			TRY(write_key(key, value, ret));
		else if (value || !*key)
			buf_add(ret, text, (size_t)(end - text));
		IGNORE_RESULT(json_object_del(left, key));
	}
	if (ret->len && ret->bytes[ret->len - 1] != '\n')
		buf_add_str(ret, "\n");
	json_object_foreach(left, name, value)
	{
		TRY(write_key(name, value, ret));
	}
	return ret->failed ? -ENOMEM : 0;
}

/* A document in another layout than one key a line is written anew. */
static int write_checked(
	const char *text, const json_t *before, json_t *merged, struct buf *ret)
{
	struct buf out CLEANUP(buf_done) = BUF_INIT;
	json_t *again CLEANUP(json_done) = NULL;

	TRY(write_merged(text, before, merged, &out));
	if (yaml_read(out.bytes, out.len, "", &again, NULL) < 0 ||
		!json_equal(again, merged)) {
		buf_done(&out);
		kubelet_config_restore_fraction(merged);
		TRY(yaml_write(merged, &out));
	}
	buf_done(ret);
	*ret = buf_move(&out);
	return 0;
}

/* /run is empty before the OS has booted. NetworkManager and resolvconf write to a directory there
 * that has the name of their binary. */
static void check_resolver(int dirfd, const json_t *config)
{
	const char *path = json_text_at(config, "resolvConf"),
		   *run = strstr(path, "/run/");
	char name[64], binary[80];

	if (!*path || !kubelet_config_has_own_resolver(config) || fs_exists(dirfd, path))
		return;
	if (run && sscanf(run, "/run/%63[^/]", name) == 1) {
		(void)snprintf(binary, sizeof(binary), "/usr/sbin/%s", name);
		if (fs_exists(dirfd, binary) || fs_exists(dirfd, binary + strlen("/usr")))
			return;
	}
	log_event(LOG_LEVEL_WARN, "cluster", "warn",
		"resolvConf '%.200s' is not on this node, and kubelet starts no pod without it: provide the file, or set 'resolv-conf' in node.kubelet.extraArgs",
		path);
}

int kubelet_config_merge(int dirfd, const char *path, enum kubelet_config_rule rule,
	struct buf *ret, struct err *err)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	json_t *found CLEANUP(json_done) = NULL, *merged CLEANUP(json_done) = NULL;
	json_t *ours CLEANUP(json_done) = NULL;
	const char *kind;
	int rc;

	TRY(yaml_read(buf_text(ret), ret->len, path, &ours, err));
	check_resolver(dirfd, ours);
	rc = fs_read(dirfd, path, FS_TEXT_MAX, &text, err);
	if (rc < 0)
		return rc == -ENOENT ? 0 : rc == -E_TOO_BIG ? 1 : rc;
	rc = yaml_read(buf_text(&text), text.len, path, &found, err);
	if (rc < 0)
		return rc == -ENOMEM ? rc : 1;
	kind = json_string_value(json_object_get(found, "kind"));
	if (!kind || strcmp(kind, "KubeletConfiguration") != 0) {
		IGNORE_RESULT(err_set(
			err, E_FORMAT, "read '%s': it is no KubeletConfiguration", path));
		return 1;
	}
	if (kubelet_config_has_own_resolver(found) &&
		!kubelet_config_has_own_resolver(ours))
		IGNORE_RESULT(json_object_del(ours, "resolvConf"));
	merged = json_deep_copy(found);
	if (merged)
		drop_stale(merged, ours, rule);
	return OOM_IF(
		!merged || merge(merged, ours, rule == KUBELET_CONFIG_OF_CLUSTER) < 0 ||
			write_checked(buf_text(&text), found, merged, ret) < 0,
		err);
}

int kubelet_config_repair(int dirfd, const char *path,
	const struct kubelet_config_local *local, struct buf *ret, struct err *err)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	json_t *found CLEANUP(json_done) = NULL, *repaired CLEANUP(json_done) = NULL;
	const bool has_resolved = local->systemd_resolved;

	if (has_resolved != local->links_to_resolved ||
		fs_read(dirfd, path, FS_TEXT_MAX, &text, NULL) < 0 ||
		yaml_read(buf_text(&text), text.len, path, &found, NULL) < 0 ||
		!json_is_object(found))
		return 0;
	if (has_resolved ? json_object_get(found, "resolvConf") != NULL
			 : !kubelet_config_needs_resolved(found))
		return 0;
	repaired = json_deep_copy(found);
	TRY(OOM_IF((has_resolved ? json_object_set_new(repaired, "resolvConf",
					   json_string(KUBELET_RESOLVED_CONF))
				 : json_object_del(repaired, "resolvConf")) < 0 ||
			   write_checked(buf_text(&text), found, repaired, ret) < 0,
		err));
	return 1;
}
