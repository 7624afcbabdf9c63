/* SPDX-License-Identifier: MIT */
/* The images of the add-ons. Nodes can pull them too, so a failure is only a warning. */
#include "site/addons/parts.h"

#include <sys/param.h>

#include "formats/json.h"
#include "kube/api/api_status.h"
#include "site/store/store.h"

#define ARCHIVES_MAX 64U /* of cluster.archives */
#define BACK_OFF_FIRST_S 15
#define BACK_OFF_MAX_S 3600

static struct str_path key_of_archives(const struct architecture *arch)
{
	return str_path("archives-%s", arch->go);
}

/* site->back_offs has [the last pause in seconds, the end of that pause in milliseconds] for a registry or an image. */
static json_int_t read_back_off(const struct site *site, const char *key, size_t index)
{
	return json_integer_value(
		json_array_get(json_object_get(site->back_offs, key), index));
}

static bool is_paused(const struct site *site, const char *key)
{
	return read_back_off(site, key, 1) > (json_int_t)site->env->now_ms();
}

static void back_off(const struct site *site, const char *key)
{
	const json_int_t last_s = read_back_off(site, key, 0),
			 pause_s = last_s ? MIN(2 * last_s, BACK_OFF_MAX_S)
					  : BACK_OFF_FIRST_S;

	(void)json_object_set_new(site->back_offs, key,
		json_pack("[I, I]", pause_s,
			(json_int_t)site->env->now_ms() + 1000 * pause_s));
}

static void warn(const struct site *site, const struct architecture *arch,
	const char *name, const char *why)
{
	screen_say_once(site->screen,
		"warning: the %smachines must pull %s themselves: %s",
		site_arch_tag("", arch, " ").text, name, why);
}

/* Returns the result of site_artifact(), null during a back-off, or false after a permanent failure. */
static json_t *fetch(struct site *site, const struct architecture *arch, const char *name)
{
	const struct str_path host = site_host_of(SITE_IMAGE, name);
	struct err why = ERR_INIT;
	json_t *archive = NULL;

	if ((is_paused(site, host.text) || is_paused(site, name)) &&
		!site_has_image(site, arch, name)) {
		if (!json_object_get(site->back_offs, name))
			warn(site, arch, name,
				PATH("%s is not asked again yet", host.text));
		return json_null();
	}
	if (site_artifact(site, arch, SITE_IMAGE, name, &archive, &why) == 0)
		return archive;
	warn(site, arch, name, why.text);
	if (!site->jobs || err_class(why.code) != ERR_CLASS_RETRY)
		return json_false();
	back_off(site, name);
	if (jobs_blame_host(site->jobs))
		back_off(site, host.text);
	return json_null();
}

/* A node gets images only when it boots. It cannot pull one without a router, and is not Ready without its pod network. */
static bool is_awaited(const struct site *site, const json_t *is_for_network)
{
	const struct cluster_serve *serve = &site->document.serve;

	return site->jobs->owner != JOB_FOR_SITE &&
	       (json_is_true(is_for_network) || (serve->range && !serve->router));
}

int addons_add_archives(struct site *site, const struct architecture *arch,
	json_t *archives, struct err *err)
{
	json_t *images = json_object_get(site->addons, "images"), *is_for_network;
	json_t *fetched = json_ensure(site->addons, key_of_archives(arch).text);
	size_t missing = 0;
	const char *name;

	json_object_foreach(images, name, is_for_network)
	{
		json_t *archive CLEANUP(json_done) =
			json_incref(json_object_get(fetched, name));

		if (json_array_size(archives) + missing >= ARCHIVES_MAX) {
			screen_say_once(site->screen,
				"warning: a machine gets at most %u images, and must pull %s itself",
				ARCHIVES_MAX, name);
			continue;
		}
		if (!archive)
			archive = !site->jobs || is_awaited(site, is_for_network) ||
						  site_has_image(site, arch, name)
					  ? fetch(site, arch, name)
					  : json_null();
		if (site->jobs && json_is_object(archive) &&
			!site_artifact_is_ready(archive)) {
			missing++;
			continue;
		}
		missing += json_is_null(archive);
		TRY(OOM_IF(json_object_set(fetched, name, archive) < 0, err));
		if (json_is_object(archive) &&
			!api_json_find(archives, "url", json_text_at(archive, "url")))
			TRY(OOM_IF(
				json_array_append_new(archives, json_copy(archive)) < 0,
				err));
	}
	return 0;
}

static void fetch_missing(struct site *site, const struct architecture *arch)
{
	json_t *fetched = json_object_get(site->addons, key_of_archives(arch).text);

	for (void *at = json_object_iter(fetched); at;
		at = json_object_iter_next(fetched, at)) {
		const char *name = json_object_iter_key(at);
		json_t *archive CLEANUP(json_done) = NULL;

		if (!json_is_null(json_object_iter_value(at)))
			continue;
		site->jobs->is_waiting = false; /* no image waits for another one */
		archive = fetch(site, arch, name);
		if (site->jobs->is_waiting ||
			json_object_iter_set(fetched, at, archive) < 0 ||
			!json_is_object(archive))
			continue;
		(void)json_object_del(
			site->back_offs, site_host_of(SITE_IMAGE, name).text);
		site->reasons |= SITE_REASON_IMAGE;
	}
}

void addons_fetch_images(struct site *site)
{
	jobs_begin(site->jobs, JOB_IN_BACKGROUND);
	for (size_t i = 0; i < ARCH_COUNT; i++)
		fetch_missing(site, &architectures[i]);
	jobs_sweep(site);
}
