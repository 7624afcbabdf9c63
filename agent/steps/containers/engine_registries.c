/* SPDX-License-Identifier: MIT */
/* The step registries: containerd's hosts.toml files, which it reads at each pull. */
#include "steps/ops.h"

#include <errno.h>
#include <string.h>

#include "crypto/secret.h"
#include "formats/json.h"
#include "host/env.h"
#include "kube/config/registry.h"
#include "record/record.h"
#include "steps/edit/edit.h"

#define KUBELET_LOGINS "/var/lib/kubelet/config.json"
#define MARK "writtenByPromenade"

/* table is "" for the registry itself, whose keys are at the top level. */
static void add_access(const struct role_registry *registry, const json_t *logins,
	const char *table, struct buf *ret)
{
	if (registry && registry->ca)
		buf_printf(ret, "ca = \"" REGISTRY_DIR "/%s/ca.crt\"\n", registry->host);
	if (registry && *registry_login(logins, registry->host))
		buf_printf(ret, "[%s%sheader]\nAuthorization = \"Basic %s\"\n", table,
			*table ? "." : "", registry_login(logins, registry->host));
}

static void make_hosts(const struct role_cluster *cluster,
	const struct role_registry *registry, const json_t *logins, struct buf *ret)
{
	buf_printf(ret,
		"# Written by promenade from 'registries'.\nserver = \"https://%s\"\n",
		strcmp(registry->host, "docker.io") == 0 ? "registry-1.docker.io"
							 : registry->host);
	add_access(registry, logins, "", ret);
	buf_add_str(
		ret, "\n[host]\n"); /* containerd 1.x rejects a file without this table */
	for (size_t i = 0; i < registry->mirrors.count; i++) {
		const struct registry_mirror mirror =
			registry_mirror_of(registry->mirrors.items[i]);
		const struct str_path table = str_path("host.\"%s://%s/v2%s\"",
			mirror.is_http ? "http" : "https", mirror.host, mirror.prefix);

		if (strstr(buf_text(ret), table.text))
			continue;
		buf_printf(ret,
			"[%s]\ncapabilities = [\"pull\", \"resolve\"]\noverride_path = true\n",
			table.text);
		add_access(registry_find(cluster, mirror.host), logins, table.text, ret);
	}
}

/* While a new password is missing, an existing file keeps the previous one. */
static void add_private(const struct env *env, const char *path, const struct buf *text,
	bool is_complete, struct edits *edits)
{
	struct buf old CLEANUP(secret_done) = BUF_INIT;
	struct edit *edit;

	if (!is_complete && env_read(env, path, &old, NULL) == 0)
		text = &old;
	if (edits_add_file(edits, path, text, 0600, "registries") < 0)
		return;
	edit = edits_find(edits, path);
	edit->secret = edit->exact = edit->whole = true;
}

/* containerd 1.x does not send the headers of hosts.toml to a token service, but it does use the login that kubelet passes on. */
static void add_kubelet_logins(const struct env *env, const json_t *logins,
	bool is_complete, struct edits *edits)
{
	char *text CLEANUP(secret_text_free) = json_dumps(logins, JSON_SORT_KEYS);
	struct buf old CLEANUP(secret_done) = BUF_INIT;

	edits->failed |= !text;
	if (!text || (is_complete && !json_object_get(logins, "auths")))
		return;
	if (env_read(env, KUBELET_LOGINS, &old, NULL) == 0 &&
		!strstr(buf_text(&old), MARK))
		strlist_add(&edits->warnings,
			"'" KUBELET_LOGINS
			"' is your own, so only containerd gets the passwords of 'registries'");
	else
		add_private(env, KUBELET_LOGINS, BUF_OF(text), is_complete, edits);
}

static int registries_compute(
	struct step_context *context, struct edits *ret, struct err *err)
{
	const struct role_cluster *cluster = &context->role->cluster;
	const struct role_registry *const end =
		cluster->registries + cluster->registry_count;
	json_t *logins CLEANUP(json_done) = json_pack("{s:b}", MARK, true);
	bool is_complete = true;

	for (const struct role_registry *registry = cluster->registries; registry < end;
		registry++) {
		struct buf password CLEANUP(secret_done) = BUF_INIT;

		if (registry->ca)
			edits_add_text(ret,
				PATH(REGISTRY_DIR "/%s/ca.crt", registry->host),
				registry->ca, "registries");
		if (!*registry->sealed)
			continue;
		if (record_read(context->env->target_fd,
			    PATH(RECORD_SECRETS "/%s", registry->sealed), &password,
			    NULL) < 0)
			is_complete = false;
		else
			TRY(OOM_IF(registry_add_login(logins, registry, &password) < 0,
				err));
	}
	for (const struct role_registry *registry = cluster->registries; registry < end;
		registry++) {
		struct buf text CLEANUP(secret_done) = BUF_INIT;

		make_hosts(cluster, registry, logins, &text);
		add_private(context->env,
			PATH(REGISTRY_DIR "/%s/hosts.toml", registry->host), &text,
			is_complete, ret);
	}
	add_kubelet_logins(context->env, logins, is_complete, ret);
	edits_own(ret, step_registries_ops.name);
	return 0;
}

const struct step_ops step_registries_ops = {
	.name = "registries", .writes_target = true, .compute = registries_compute};
