/* SPDX-License-Identifier: MIT */
/*
 * The bytes of a role or of a cluster document. A verdict is a whole one, or mistakes that
 * are fit for a console.
 */
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "role/cluster_document.h"
#include "role/role.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len);

static void demand(bool holds)
{
	if (!holds)
		abort();
}

static void check_printable(const char *text)
{
	demand(*text);
	for (; *text; text++)
		demand((unsigned char)*text >= 0x20 && *text != 0x7f);
}

static void check_mistakes(
	const struct role_mistakes *mistakes, int rc, const struct err *err)
{
	size_t count =
		mistakes->count < ROLE_MISTAKES_MAX ? mistakes->count : ROLE_MISTAKES_MAX;

	demand(rc == -E_ROLE || rc == -E_TOO_BIG);
	demand(err->code == rc && count > 0);
	check_printable(err->text);
	for (size_t i = 0; i < count; i++) {
		const struct role_mistake *item = &mistakes->items[i];

		demand(item->line >= 1 && item->column >= 1);
		check_printable(item->text);
		demand(i == 0 || item->line > item[-1].line ||
			(item->line == item[-1].line && item->column >= item[-1].column));
	}
}

static void check_path(const char *path)
{
	demand(path && path[0] == '/' && path[1] && !strstr(path, "/../") &&
		!strstr(path, "//") && strncmp(path, "/proc/", 6) != 0 &&
		!strpbrk(path, "\n\t"));
}

static void check_role(const struct role *role)
{
	demand(role->name && *role->name && strlen(role->name) <= 63);
	check_path(role->os.init);
	for (size_t i = 0; i < role->cni.plugin_count; i++)
		check_path(role->cni.plugins[i].dir);
	for (size_t i = 0; i < role->artifact_count; i++) {
		check_path(role->artifacts[i].path);
		demand(strncmp(role->artifacts[i].source.url, "http", 4) == 0);
		demand(strlen(role->artifacts[i].source.sha256) == 64);
		demand(role->artifacts[i].mode <= 0777);
	}
	for (size_t i = 0; i < role->node.file_count; i++) {
		check_path(role->node.files[i].path);
		demand(role->node.files[i].content && role->node.files[i].mode <= 0777);
	}
	for (size_t i = 0; i < role->node.unit_count; i++)
		demand(role->node.units[i].name &&
			!strchr(role->node.units[i].name, '/'));
	for (size_t i = 0; i < role->node.sysctl.count; i++)
		demand(!strpbrk(role->node.sysctl.items[i].value, "\n\t") &&
			!strpbrk(role->node.sysctl.items[i].key, "\n= "));
	demand(!role->cluster.credential_url ||
		strncmp(role->cluster.credential_url, "https://", 8) == 0);
}

static void check_document(const struct cluster_document *document)
{
	size_t bootstrap = 0;

	demand(document->name);
	for (size_t i = 0; i < document->machine_count; i++) {
		const char *name = document->machines[i].name;

		demand(name && *name && !strchr(name, '/')); /* it becomes a file's */
		bootstrap += document->machines[i].bootstrap;
	}
	demand(bootstrap <= 1);
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len)
{
	static struct role_mistakes mistakes;
	struct cluster_document document CLEANUP(cluster_document_done) = {.name = NULL};
	struct role role CLEANUP(role_done) = {0};
	struct err err = ERR_INIT;
	int rc = role_parse((const char *)bytes, len, &role, &mistakes, &err);

	if (rc < 0)
		check_mistakes(&mistakes, rc, &err);
	else
		check_role(&role);
	if (rc < 0 && role_parse_known(BUF_VIEW(bytes, len), &role, NULL, &err) == 0)
		check_role(&role);
	rc = cluster_document_parse((const char *)bytes, len, &document, &mistakes, &err);
	if (rc < 0)
		check_mistakes(&mistakes, rc, &err);
	else
		check_document(&document);
	return 0;
}
