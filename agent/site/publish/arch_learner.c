/* SPDX-License-Identifier: MIT */
#include "site/publish/arch_learner.h"

#include <string.h>

#include "base/fs.h"
#include "formats/json.h"
#include "role/cloud/groups.h"
#include "site/publish/parts.h"
#include "site/site_arch.h"

#define RETRY_MS 60000U
/* Each attempt renders all roles. */
#define SPLITS_MAX 6U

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
		(void)json_object_set_new(
			*pending, site_arch_key(machine).text, json_true());
	} else if (served &&
		   !json_object_get(site->architectures, site_arch_key(machine).text) &&
		   has_choice()) {
		add_learned(site->architectures, site_arch_key(machine).text, arch);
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

/* Learns the architecture for count machines of the set, beginning with the one at first. Returns 1 while it waits for jobs. */
static int learn(struct site *site, json_t *machines, size_t first, size_t count,
	const struct architecture *arch, struct err *err)
{
	size_t index = 0;
	int rc;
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
	rc = site_refresh(site, false, err);
	if (rc == 0)
		return 0;
	json_done(&site->architectures);
	site->architectures = json_incref(before);
	return rc;
}

/* One machine's settings may be at fault, so a range that fails permanently is tried again in halves. */
static void learn_range(struct arch_learner *learner, struct site *site, size_t arch,
	size_t first, size_t count)
{
	struct err err = ERR_INIT;
	const int rc = learn(
		site, learner->pending[arch], first, count, &architectures[arch], &err);

	if (rc >= 0) {
		learner->is_dirty |= rc == 0;
		learner->waits[arch] |= rc > 0;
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

static bool is_new(
	const struct arch_learner *learner, const struct site *site, size_t arch)
{
	return learner->pending[arch] && !learner->waits[arch] &&
	       site->env->now_ms() >= learner->retry_ms[arch];
}

bool arch_learner_is_due(
	const struct arch_learner *learner, const struct site *site, bool have_jobs_ended)
{
	for (size_t i = 0; i < ARCH_COUNT; i++)
		if (is_new(learner, site, i))
			return true;
	return learner->is_waiting && (have_jobs_ended || learner->has_new_document);
}

/* A machine keeps asking, so a failure leaves nothing pending. */
void arch_learner_turn(struct arch_learner *learner, struct site *site)
{
	learner->is_waiting = learner->has_new_document = false;
	for (size_t i = 0; i < ARCH_COUNT; i++) {
		if (!learner->waits[i] && !is_new(learner, site, i))
			continue;
		learner->splits = 0;
		learner->waits[i] = false;
		learn_range(learner, site, i, 0, json_object_size(learner->pending[i]));
		learner->is_waiting |= learner->waits[i];
		if (!learner->waits[i])
			json_done(&learner->pending[i]);
	}
}

void arch_learner_save(struct arch_learner *learner, const struct site *site)
{
	if (learner->is_dirty)
		learner->is_dirty =
			site_put_json(site, RECORD_SITE_ARCHITECTURES,
				site->architectures, &(struct err)ERR_INIT) < 0;
}

void arch_learner_reset(struct arch_learner *learner)
{
	memset(learner->retry_ms, 0, sizeof(learner->retry_ms));
	learner->has_new_document = true;
}

void arch_learner_done(struct arch_learner *learner)
{
	for (size_t i = 0; i < ARCH_COUNT; i++)
		json_done(&learner->pending[i]);
}
