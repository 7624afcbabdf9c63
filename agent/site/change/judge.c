/* SPDX-License-Identifier: MIT */
#include "site/change/judge.h"

#include <string.h>
#include <strings.h>

#include "base/fs.h"
#include "formats/json.h"
#include "record/record.h"
#include "role/role_decode.h"
#include "site/addons/addons.h"
#include "site/change/change.h"
#include "site/render/cluster_record.h"
#include "site/site.h"

int change_check(const struct site *site, struct err *err)
{
	json_t *before CLEANUP(json_done) = site_read_json(site, RECORD_SITE_SNAPSHOT);
	const char *had = json_text_at(before, "podNetwork"),
		   *has = addons_pod_network(&site->document);
	const char *range = json_find_text(before, "shared.networking.podCIDR");

	if (!site->document.version || !cluster_record_exists(site->fd))
		return 0;
	if (!json_object_size(before) &&
		site_role_had(site, site->first.name, "cluster:") &&
		!site_role_had(site, site->first.name, "flannel: false"))
		had = "flannel";
	if (*had && *has && strcmp(had, has) != 0)
		return err_set(err, E_ROLE,
			"the pod network of a running cluster cannot change from %s to %s in one step. Turn both off, with 'addons: {flannel: false}', uninstall %s, and then turn %s on: see \"Changing the pod network\" in how-to/pod-network.md",
			had, has, had, has);
	/* The file of an older site may already differ from its cluster, and must be able to return to the running value. */
	if (*range && fs_exists(site->fd, RECORD_SITE_DEFAULTS) && addons_follow(site) &&
		strcasecmp(range, site->document.shared.networking.pod_cidr) != 0)
		return err_set(err, E_ROLE,
			"networking.podCIDR of a running cluster cannot change, because every Node keeps its range. Restore %s, or create a new cluster: see \"Starting over\" in serve.md",
			range);
	return 0;
}

/* Unless the file has its own archives, the machines get the images of exactly those add-ons that it names. */
static bool changes_archives(const json_t *after, const char *key)
{
	return !json_find(after, "shared.archives") &&
	       (str_has_prefix(key, "addons.") || str_has_prefix(key, "images."));
}

static bool has_ipv6_pods(const json_t *snapshot)
{
	return strchr(json_find_text(snapshot, "shared.networking.podCIDR"), ':') != NULL;
}

struct effect change_judge(const struct site *site, const json_t *before,
	const json_t *after, const char *key)
{
	const struct effect *effect = effect_of(key);

	if (!effect)
		return (struct effect){.kind = EFFECT_NEXT_BOOT,
			.note = "this release does not know that key, so the roles lose it"};
	if (strcmp(key, "version") == 0 && site->version_change.note)
		return site->version_change;
	if (str_has_prefix(key, "recover") && !json_find(after, "shared.recover"))
		return (struct effect){.kind = EFFECT_LIVE,
			.note = "no further machine starts a recovery"};
	if (strcmp(key, "networking.podCIDR") == 0 &&
		(has_ipv6_pods(before) || has_ipv6_pods(after)))
		return (struct effect){.kind = EFFECT_NEXT_BOOT,
			.note = "the cluster keeps its ranges, but workers set up their address families by this value; restore it"};
	if (role_has_word("addons.flannel addons.cilium addons.calico", key) &&
		!*json_text_at(after, "podNetwork"))
		return changes_archives(after, key)
			       ? (struct effect){.kind = EFFECT_NEXT_BOOT,
					 .note = "a pod network is never pruned, and keeps running unmanaged, but the machines no longer get its images"}
			       : (struct effect){.kind = EFFECT_NONE,
					 .note = "a pod network is never pruned, and keeps running unmanaged"};
	if (effect->kind == EFFECT_ADDON && !addons_follow(site) &&
		changes_archives(after, key))
		return (struct effect){.kind = EFFECT_NEXT_BOOT,
			.note = "this changes only the images that the machines get; for the add-on itself, set addons.follow to true"};
	return *effect;
}
