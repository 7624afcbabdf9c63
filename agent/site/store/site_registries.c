/* SPDX-License-Identifier: MIT */
/* `registries` for this host's own downloads. Passwords go into files, because other users can read a command line. */
#include "site/store/store.h"

#include <errno.h>
#include <string.h>

#include "base/fs.h"
#include "crypto/secret.h"
#include "formats/json.h"
#include "kube/config/registry.h"
#include "role/config/configuration.h"
#include "site/inputs.h"
#include "site/render/render.h"

/* containers-registries.conf(5). For skopeo, only an insecure mirror can use plain HTTP. */
static void add_mirrors(const struct role_registry *registry, struct buf *ret)
{
	buf_printf(ret, "[[registry]]\nlocation = \"%s\"\n", registry->host);
	for (size_t i = 0; i < registry->mirrors.count; i++) {
		const struct registry_mirror mirror =
			registry_mirror_of(registry->mirrors.items[i]);

		buf_printf(ret,
			"[[registry.mirror]]\nlocation = \"%s%s\"\ninsecure = %s\n",
			mirror.host, mirror.prefix, mirror.is_http ? "true" : "false");
	}
}

static int put(const struct site *site, const char *path, const struct buf *text,
	struct err *err)
{
	if (text->len ? !render_is_written(site->fd, path, text)
		      : fs_exists(site->fd, path))
		(void)json_object_clear(site->back_offs);
	return text->len || text->failed ? site_put(site, path, text, err)
					 : fs_remove(site->env->sys, site->fd, path, err);
}

int site_write_registries(const struct site *site, struct err *err)
{
	const struct cluster_document *document = &site->document;
	struct buf mirrors CLEANUP(buf_done) = BUF_INIT, cas CLEANUP(buf_done) = BUF_INIT;
	json_t *logins CLEANUP(json_done) = json_object();
	char *text CLEANUP(secret_text_free) = NULL;

	if (site->ca_path && document->shared.registry_count)
		TRY(inputs_read(site->ca_path, &cas, err));
	for (size_t i = 0; i < document->shared.registry_count; i++) {
		const struct role_registry *registry = &document->shared.registries[i];
		const struct buf password = configuration_password(
			registry->password_file
				? configuration_file(document, registry->password_file)
				: "");

		add_mirrors(registry, &mirrors);
		if (registry->ca || registry->ca_file)
			buf_printf(&cas, "\n%s\n",
				registry->ca ? registry->ca
					     : configuration_file(
						       document, registry->ca_file));
		if (registry->username)
			TRY(OOM_IF(registry_add_login(logins, registry, &password) < 0,
				err));
	}
	text = json_object_size(logins) ? json_dumps(logins, 0) : strdup("");
	TRY(text ? put(site, SITE_LOGINS, BUF_OF(text), err) : ERR_OOM(err));
	TRY(put(site, SITE_MIRRORS, &mirrors, err));
	return put(site, SITE_REGISTRY_CAS, &cas, err);
}
