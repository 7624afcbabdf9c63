/* SPDX-License-Identifier: MIT */
#include "site/change/version.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "formats/json.h"
#include "record/record.h"
#include "site/change/change.h"
#include "site/cluster_api.h"
#include "site/render/cluster_record.h"
#include "site/store/jobs.h"

enum verdict {
	VERDICT_UPGRADE,
	VERDICT_ABANDONS,
	VERDICT_MAY_ABANDON,
	VERDICT_TOO_OLD,
	VERDICT_TOO_NEW
};

/* Minor versions. */
struct minors {
	unsigned int wanted, served;
	unsigned int cluster; /* 0 if it is not known */
	bool is_current;      /* otherwise an upgrade may have finished since */
};

static enum verdict judge(const struct minors *minors)
{
	const unsigned int newest = minors->is_current || minors->cluster > minors->served
					    ? minors->cluster
					    : minors->served;

	if (minors->wanted < minors->cluster)
		return VERDICT_TOO_OLD;
	if (minors->wanted > newest + 1)
		return VERDICT_TOO_NEW;
	if (minors->wanted > minors->served)
		return VERDICT_UPGRADE;
	return minors->is_current ? VERDICT_ABANDONS : VERDICT_MAY_ABANDON;
}

/* The value is the cluster's minor version, or 0 if the API server does not answer. */
static int ask_minor(void *site, const char *directory UNUSED, struct job_result *ret)
{
	struct client client CLEANUP(client_done) = {.api = NULL};
	unsigned int minor = 0;

	if (nodes_connect_briefly(site, &client, &ret->err) == 0 &&
		version_ask_cluster(client.api, &minor, &ret->err) == 0)
		ret->value = (int)minor;
	return 0;
}

static int find_cluster(
	struct site *site, bool recovers, struct minors *minors, struct err *err)
{
	struct job_result answer;
	char line[32];

	TRY(job_need(site,
		&(struct job_spec){.key = "minor version",
			.kind = JOB_QUERY,
			.run = ask_minor,
			.context = site},
		&answer, err));
	minors->cluster = (unsigned int)answer.value;
	minors->is_current = answer.value != 0;
	/* A recovery may restore the cluster as it was before an upgrade. */
	if (!minors->is_current && !recovers &&
		fs_read_line(site->fd, RECORD_SITE_VERSION, line, sizeof(line)) == 0)
		minors->cluster = params_minor_of(line);
	return 0;
}

static bool names_kubelet(const json_t *machine)
{
	const json_t *artifacts = json_object_get(machine, "artifacts");

	for (size_t i = 0; i < json_array_size(artifacts); i++)
		if (str_has_suffix(json_text_at(json_array_get(artifacts, i), "path"),
			    "/kubelet"))
			return true;
	return json_find(machine, "node.kubelet.binary") != NULL;
}

/* Returns 1 if the operator's own kubelet or images have changed too. They would not fit the previous version. */
static int brings_binaries(const struct site *site, const json_t *before, struct err *err)
{
	json_t *after CLEANUP(json_done) = NULL, *machine;
	const char *name;

	TRY(change_snapshot(site, &after, err));
	json_object_foreach(json_object_get(after, "machines"), name, machine)
	{
		const json_t *old =
			json_object_get(json_object_get(before, "machines"), name);

		if (old && (json_differs_at(old, machine, "archives") ||
				   json_differs_at(old, machine, "node.kubelet.image") ||
				   (json_differs_at(old, machine, "artifacts") &&
					   names_kubelet(machine))))
			return 1;
	}
	return json_differs_at(before, after, "shared.archives");
}

static int keep_served(struct site *site, const char *served, struct err *err)
{
	char *copy = strdup(served);

	TRY(OOM_IF(!copy, err));
	screen_say(site->screen,
		"warning: the machines keep Kubernetes %s: set 'version' in %s back to that",
		served, str_base_name(site->path));
	site->keeps_version = true;
	free(site->document.version);
	site->document.version = copy;
	return 0;
}

static int select_minor(struct site *site, const json_t *before, const char *served,
	bool is_dry, struct err *err)
{
	/* The second effect is for a version that comes with its own binaries, and therefore always reaches the roles. */
	static const struct effect answers[][2] = {
		[VERDICT_ABANDONS] = {{.kind = EFFECT_REBOOT,
			.note = "this abandons the upgrade: only the machines that have taken it go back"}},
		[VERDICT_MAY_ABANDON] = {{.kind = EFFECT_REBOOT,
			.note = "this abandons the upgrade, but the API server does not tell whether it has finished; if it has, the workers go back and the control planes refuse"}},
		[VERDICT_TOO_OLD] =
			{{.kind = EFFECT_NONE,
				 .note = "the cluster runs a later minor version, and a finished upgrade cannot be undone"},
				{.kind = EFFECT_REBOOT,
					.note = "the workers go back to the earlier minor version, and the control planes refuse it"}},
		[VERDICT_TOO_NEW] = {
			{.kind = EFFECT_NONE,
				.note = "control planes cannot skip a minor version, so finish one upgrade at a time"},
			{.kind = EFFECT_NEXT_BOOT,
				.note = "members refuse to skip a minor version, and new machines cannot join"}}};
	const bool recovers = site->document.shared.recover.id >
			      json_integer_value(json_find(before, "shared.recover.id"));
	struct minors minors = {.wanted = params_minor_of(site->document.version),
		.served = params_minor_of(served)};
	enum verdict verdict;
	int is_own = 0;

	/* What was reported as not applied must not start by itself, such as when `serve` restarts. */
	if (strcmp(json_find_text(before, "shared.version"), site->document.version) == 0)
		return keep_served(site, served, err);
	TRY(find_cluster(site, recovers, &minors, err));
	if (minors.is_current && !is_dry)
		TRY(version_write_minor(site, minors.cluster, err));
	verdict = judge(&minors);
	if (answers[verdict][0].kind == EFFECT_NONE && json_object_size(before))
		is_own = brings_binaries(site, before, err);
	if (is_own < 0)
		return is_own;
	site->version_change = answers[verdict][is_own];
	return site->version_change.kind == EFFECT_NONE ? keep_served(site, served, err)
							: 0;
}

/* The version in the role that a machine was last served. It is empty for one that is new or leaves. */
static struct str_path read_served(const struct site *site, const char *name)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	struct role role CLEANUP(role_done) = {.name = NULL};

	if (record_read(site->fd, PATH(RECORD_SITE_ROLES "/%s.yaml", name), &text, NULL) <
			0 ||
		role_parse_known(&text, &role, NULL, NULL) < 0 || !role.cluster.version)
		return (struct str_path){""};
	return str_path("%s", role.cluster.version);
}

int version_select(struct site *site, bool is_dry, struct err *err)
{
	json_t *before CLEANUP(json_done) = NULL;
	const char *wanted = site->document.version;
	struct cluster_params params;
	struct str_path served;

	site->version_change = (struct effect){.note = NULL};
	site->keeps_version = false;
	/* Rendering refuses a version that this release does not know. */
	if (!wanted || params_init(&params, wanted, NULL) < 0)
		return 0;
	if (!cluster_record_exists(site->fd))
		return is_dry ? 0 : version_write_minor(site, params.minor, err);
	/* Without control planes of its own, the site's workers may lag behind their cluster. */
	if (!*site->first.name)
		return 0;
	served = read_served(site, site->first.name);
	for (size_t i = 0; !*served.text && i < site->document.machine_count; i++)
		served = read_served(site, site->document.machines[i].name);
	if (!*served.text)
		return 0;
	if (strcmp(wanted, served.text) == 0)
		site->version_change = (struct effect){.kind = EFFECT_LIVE,
			.note = "the machines have kept this version"};
	if (params.minor == params_minor_of(served.text))
		return 0;
	before = site_read_json(site, RECORD_SITE_SNAPSHOT);
	return select_minor(site, before, served.text, is_dry, err);
}
