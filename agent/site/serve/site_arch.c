/* SPDX-License-Identifier: MIT */
#include "site/serve/site_arch.h"

#include <errno.h>
#include <string.h>

#include "base/architecture.h"
#include "formats/json.h"
#include "record/record.h"
#include "role/cloud/groups.h"
#include "role/cluster_document.h"
#include "role/role_tree.h"
#include "site/rack/rack.h"
#include "site/serve/screen.h"
#include "site/serve/site.h"
#include "site/serve/site_parts.h"

#define RETRY_MS 60000U
/* Each attempt renders all roles. */
#define SPLITS_MAX 6U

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
static struct str_path key_of(const struct cluster_machine *machine)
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
		json_object_get(site->architectures, key_of(machine).text);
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

static const struct architecture *find_in_request(const json_t *request)
{
	for (size_t i = 1; i < ARCH_COUNT; i++)
		if (strstr(json_text_at(request, "agent"),
			    PATH("(%s)", architectures[i].machine)) ||
			str_has_prefix(json_text_at(request, "uri"),
				PATH("/%s/", architectures[i].go)))
			return &architectures[i];
	return ARCHITECTURE_DEFAULT;
}

static bool has_choice(void)
{
	size_t count = 0;

	for (size_t i = 0; i < ARCH_COUNT; i++)
		count += site_arch_is_installed(&architectures[i]);
	return count > 1;
}

/* Names have dots, which json_push() would take for a path. */
static void add_learned(json_t *record, const char *key, const struct architecture *arch)
{
	if (!json_is_array(json_object_get(record, key)))
		(void)json_object_set_new(record, key, json_array());
	for (size_t i = 0; i < ARCH_COUNT; i++)
		if (architecture_find(json_string_value(
			    json_array_get(json_object_get(record, key), i))) == arch)
			return;
	(void)json_array_append_new(json_object_get(record, key), json_string(arch->go));
}

static void note(struct arch_learner *learner, struct site *site,
	const struct cluster_machine *machine, const struct architecture *arch)
{
	json_t **pending = &learner->pending[arch - architectures];
	const struct architecture *served;

	for (size_t i = 0;
		(served = site_arch_of_machine(site, machine, i)) && served != arch;)
		i++;
	if (!served && site_arch_require(site, arch)) {
		*pending = *pending ? *pending : json_object();
		(void)json_object_set_new(*pending, key_of(machine).text, json_true());
	} else if (served &&
		   !json_object_get(site->architectures, key_of(machine).text) &&
		   has_choice()) {
		add_learned(site->architectures, key_of(machine).text, arch);
		learner->is_dirty = true;
	}
}

void arch_learner_take(struct arch_learner *learner, struct site *site,
	const json_t *request, const struct rack_machine *sender)
{
	const char *uri = json_text_at(request, "uri");
	const struct cluster_machine *machine;

	if (str_has_suffix(uri, "/vmlinuz"))
		(void)site_arch_require(site, find_in_request(request));
	if (!str_has_prefix(uri, "/roles/") ||
		!str_has_prefix(json_text_at(request, "agent"), "promenade/"))
		return;
	for (const struct tree_node *group = NULL;
		(group = groups_next(&site->document, group));)
		if (!tree_child(group, "arch") &&
			strcmp(uri, PATH("/roles/cloud/%s.yaml", group->key)) == 0)
			note(learner, site, &(struct cluster_machine){.name = group->key},
				find_in_request(request));
	machine = sender ? cluster_document_find(&site->document, sender->name) : NULL;
	if (machine && !machine->own.arch)
		note(learner, site, machine, find_in_request(request));
}

/* A machine or group that ran before a second architecture was installed has no record. */
static bool has_run(const struct site *site, json_t *applied, const char *name)
{
	for (void *at = json_object_iter(applied); at;
		at = json_object_iter_next(applied, at))
		if (strcmp(json_text_at(json_object_iter_value(at), "role"), name) == 0)
			return true;
	return fs_exists(site->fd, PATH(RECORD_SITE_RELEASED "/%s", name));
}

/* The name may have a record with the ID of its previous hardware. */
static bool has_record(json_t *record, const char *name)
{
	const struct str_path prefix = str_path("%s ", name);

	for (void *at = json_object_iter(record); at;
		at = json_object_iter_next(record, at))
		if (str_has_prefix(json_object_iter_key(at), prefix.text))
			return true;
	return false;
}

/* Learns the architecture for count machines of the set, beginning with the one at first. */
static int learn(struct site *site, json_t *machines, size_t first, size_t count,
	const struct architecture *arch, struct err *err)
{
	size_t index = 0;
	json_t *before CLEANUP(json_done) = json_deep_copy(site->architectures);
	json_t *applied CLEANUP(json_done) = site_read_json(site, RECORD_SITE_APPLIED);

	TRY(OOM_IF(!before, err));
	for (void *at = json_object_iter(machines); at;
		at = json_object_iter_next(machines, at)) {
		const char *key = json_object_iter_key(at);
		const struct str_path name =
			str_path("%.*s", (int)strcspn(key, " "), key);

		if (index++ < first || index > first + count)
			continue;
		screen_say_once(
			site->screen, "%s needs a role for %s", name.text, arch->name);
		if (has_run(site, applied, name.text) && !has_record(before, name.text))
			add_learned(site->architectures, key, site_arch_usual(site));
		add_learned(site->architectures, key, arch);
	}
	if (site_write_roles(site, err) == 0)
		return 0;
	json_done(&site->architectures);
	site->architectures = json_incref(before);
	return err->code;
}

/* One machine's settings may be at fault, so a range that fails permanently is tried again in halves. */
static void learn_range(struct arch_learner *learner, struct site *site, size_t arch,
	size_t first, size_t count)
{
	struct err err = ERR_INIT;

	if (learn(site, learner->pending[arch], first, count, &architectures[arch],
		    &err) == 0) {
		learner->is_dirty = true;
	} else if (count > 1 && err_class(err.code) != ERR_CLASS_RETRY &&
		   learner->splits++ < SPLITS_MAX) {
		learn_range(learner, site, arch, first, count / 2);
		learn_range(learner, site, arch, first + count / 2, count - count / 2);
	} else {
		screen_say_once(site->screen,
			"error: new %s machines get no role: %s. This is tried again every minute",
			architectures[arch].name, err.text);
		learner->retry_ms[arch] = site->env->now_ms() + RETRY_MS;
	}
}

/* A machine keeps asking, so a failure leaves nothing pending. */
void arch_learner_turn(struct arch_learner *learner, struct site *site)
{
	struct err err = ERR_INIT;

	for (size_t i = 0; i < ARCH_COUNT; i++) {
		if (!learner->pending[i] || site->env->now_ms() < learner->retry_ms[i])
			continue;
		learner->splits = 0;
		site->is_learning = true;
		learn_range(learner, site, i, 0, json_object_size(learner->pending[i]));
		site->is_learning = false;
		json_done(&learner->pending[i]);
	}
	if (learner->is_dirty)
		learner->is_dirty = site_put_json(site, RECORD_SITE_ARCHITECTURES,
					    site->architectures, &err) < 0;
}

void arch_learner_done(struct arch_learner *learner)
{
	for (size_t i = 0; i < ARCH_COUNT; i++)
		json_done(&learner->pending[i]);
}
