/* SPDX-License-Identifier: MIT */
#include "site/site_arch.h"

#include <errno.h>
#include <string.h>

#include "base/architecture.h"
#include "formats/json.h"
#include "record/record.h"
#include "role/cloud/groups.h"
#include "role/cluster_document.h"
#include "role/role_tree.h"
#include "site/rack_key.h"
#include "site/screen.h"
#include "site/site.h"

const struct architecture *site_arch_usual(const struct site *site)
{
	const char *image = site->document.serve.image;

	if (site->document.defaults.arch)
		return architecture_find(site->document.defaults.arch);
	for (size_t i = 0; image && i < ARCH_COUNT; i++)
		if (architecture_is_named(&architectures[i], str_base_name(image)))
			return &architectures[i];
	return ARCHITECTURE_OWN;
}

const struct architecture *site_arch_of_role(const json_t *role)
{
	const struct architecture *arch = architecture_find(json_text_at(role, "arch"));

	return arch ? arch : ARCHITECTURE_DEFAULT;
}

/* New hardware under the same name begins again. */
struct str_path site_arch_key(const struct cluster_machine *machine)
{
	const char *id = NULL;

	IGNORE_RESULT(rack_key_of(&machine->match, &id));
	return str_path("%s %s", machine->name, id ? id : "cloud");
}

const struct architecture *site_arch_of_machine(
	const void *context, const struct cluster_machine *machine, size_t index)
{
	const struct site *site = context;
	const json_t *learned =
		json_object_get(site->architectures, site_arch_key(machine).text);
	const struct architecture *arch =
		architecture_find(json_string_value(json_array_get(learned, index)));

	if (machine->own.arch)
		return index ? NULL : architecture_find(machine->own.arch);
	return arch || index ? arch : site_arch_usual(site);
}

struct str_path site_arch_tag(
	const char *before, const struct architecture *arch, const char *after)
{
	return arch == ARCHITECTURE_DEFAULT ? str_path("%s", "")
					    : str_path("%s%s%s", before, arch->go, after);
}

/* If the text begins with the name of an architecture, appends the same kind of name for arch. Returns the length that it replaces. */
static size_t replace_name(
	const char *text, const struct architecture *arch, struct buf *ret)
{
	for (const struct architecture *row = architectures;
		row < architectures + ARCH_COUNT; row++) {
		const bool is_go = str_has_prefix(text, row->go);

		if (is_go || str_has_prefix(text, row->machine)) {
			buf_add_str(ret, is_go ? arch->go : arch->machine);
			return strlen(is_go ? row->go : row->machine);
		}
	}
	return 0;
}

/* Only the file's own name says what it is for. Its directories are renamed with it, but not a URL's host or query. */
int site_arch_rename(const struct site *site, const struct architecture *arch,
	const char *given, char ret[PATH_MAX], struct err *err)
{
	const char *host = strstr(given, "://"),
		   *at = host ? strchrnul(host + 3, '/') : given;
	const char *end = at + strcspn(at, host ? "?#" : "");
	const struct str_path path = str_path("%.*s", (int)(end - at), at);
	const char *name = str_base_name(path.text);
	struct buf renamed CLEANUP(buf_done) = BUF_INIT;
	bool names_any = false;

	(void)str_copy(ret, PATH_MAX, given);
	for (size_t i = 0; i < ARCH_COUNT; i++)
		names_any |= architecture_is_named(&architectures[i], name);
	if (architecture_is_named(arch, name) ||
		(!names_any && arch == site_arch_usual(site)))
		return 0;
	if (!names_any)
		return err_set(err, E_ROLE,
			"'%s' is taken to be for %s, and a machine needs it for %s: put '%s' into its name, and provide the same file with '%s' in its name; or set defaults.arch if all machines have that architecture",
			name, site_arch_usual(site)->name, arch->name,
			site_arch_usual(site)->go, arch->go);
	buf_add(&renamed, given, (size_t)(at - given));
	for (size_t len; at < end; at += len ? len : 1) {
		len = replace_name(at, arch, &renamed);
		buf_add(&renamed, at, !len);
	}
	return OOM_IF(buf_add_str(&renamed, end) < 0 ||
			      !str_copy(ret, PATH_MAX, buf_text(&renamed)),
		err);
}

bool site_arch_find_stock(
	const struct architecture *arch, const char *name, char ret[PATH_MAX])
{
	return site_find_stock(
		arch == ARCHITECTURE_OWN ? name : PATH("%s/%s", arch->go, name), ret);
}

bool site_arch_is_installed(const struct architecture *arch)
{
	char path[PATH_MAX];

	return arch == ARCHITECTURE_OWN || site_arch_find_stock(arch, "promenade", path);
}

bool site_arch_require(const struct site *site, const struct architecture *arch)
{
	if (site_arch_is_installed(arch))
		return true;
	screen_say_once(site->screen,
		"warning: %s machines need the package promenade-%s on the boot server: 'make ARCH=%s deb' builds it. Then restart 'serve'",
		arch->name, arch->debian, arch->go);
	return false;
}
