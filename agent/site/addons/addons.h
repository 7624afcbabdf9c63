/* SPDX-License-Identifier: MIT */
/*
 * The objects that the cluster file asks for (how-to/add-ons.md). They are built once for each version of the file, into site->addons:
 *
 *	items       by "KIND.GROUP NAMESPACE/NAME": {object, source, twin, keep, hook, builtIn, yields}
 *	owners      a set: the charts of the cluster file, the manifests with a pre-delete hook, and the keys of those hooks
 *	former      by addon_identity(): the `hook` of the objects of charts that are only in the cache
 *	unknown     the entries whose objects are not known without a download or Helm: true for a URL, false for a chart
 *	images      by name: whether the image belongs to a pod network
 *	archives-ARCH  by name: the image's archive, null while it is missing, or false if it cannot be fetched
 *	incomplete  why some objects are missing, so that nothing may be pruned
 *	endpoint    for which the charts were rendered
 *	passwords   of the registries
 *
 * `twin` is a second rendering of a chart's object, if that differs. `keep` is a reason never to prune the object.
 * With `yields`, a missing manifest may override the object, so it is not updated meanwhile.
 * `hook` is {source, key}: the chart or manifest whose pre-delete hook protects the object, and for a manifest that hook's key.
 */
#ifndef PROMENADE_SITE_ADDONS_ADDONS_H
#define PROMENADE_SITE_ADDONS_ADDONS_H

#include "base/architecture.h"
#include "base/proc.h"
#include "site/cluster_api.h"

/* True if changes are applied to the running cluster. */
bool addons_follow(const struct site *site) MUST_USE;

/* "flannel", "cilium", "calico" or "". */
const char *addons_pod_network(const struct cluster_document *document) MUST_USE;

/* How messages name an entry of `manifests`. */
struct str_path addons_label(const struct cluster_addon *addon) MUST_USE;

/* Fills site->addons, unless that has been done for this endpoint. Without site->fetch it only reads local files and the
 * cache. While it waits for jobs, it sets site->jobs->is_waiting and changes nothing. Errors: E_ROLE, E_FORMAT, E_CHILD, those of the downloads. */
int addons_build(struct site *site, const char *endpoint, struct err *err) MUST_USE;

/* Appends the add-ons' images that the site has to a role's archives. It waits only for those that a node cannot do without. Errors: -ENOMEM. */
int addons_add_archives(struct site *site, const struct architecture *arch,
	json_t *archives, struct err *err) MUST_USE;

/* Has the other images fetched in the background, and sets SITE_REASON_IMAGE when one has arrived. Does not block. */
void addons_fetch_images(struct site *site);

/* All wanted objects, the built-in ones included, by key: {source, keep, hook}. It holds none of their values. The caller
 * json_decref()s ret, also after a failure. Errors: those of render_params() and blueprint_expand(). */
int addons_list_objects(const struct site *site, json_t **ret, struct err *err) MUST_USE;

/* What becomes of the objects that a change leaves out, as lines for the operator. Starts zeroed. */
struct addons_forecast {
	struct strlist pruned; /* certainly or perhaps */
	struct strlist kept;
	bool is_unconfirmed; /* the cluster has not answered, and may keep more */
};

/* Compares two results of addons_list_objects(). If objects are left out, it reads them from the cluster, and blocks for one
 * attempt if that is unreachable. Errors: -ENOMEM. */
int addons_forecast(const struct site *site, json_t *before, json_t *after,
	struct addons_forecast *ret) MUST_USE;

/* Frees the lines. */
void addons_forecast_done(struct addons_forecast *forecast);

/* Applies the add-ons in a child process, so that a slow cluster does not hold up the machines. The caller sets the first member,
 * and zeroes the rest. */
struct addons_follower {
	/* lineage_compare() of site/change/lineage.h */
	int (*compare_site)(const struct site *site, const struct lineage_query *query,
		struct buf *ret, struct err *err);
	struct proc_child child;
	bool has_news;   /* the problems have changed; the caller clears this */
	bool is_pending; /* the file has changed since the cluster last answered */
	bool has_warned; /* of site_warning, for this version of the file */
	uint64_t next_ms;
	json_t *version;         /* site->addons, as the last child had it */
	struct strlist problems; /* that it reported */
	struct buf site_warning; /* from lineage_compare(), if there is one */
};

/* Starts a child when one is due, and shows what the last one did. Does not block. */
void addons_turn(struct addons_follower *follower, const struct site *site);

/* Stops the child, and frees everything. */
void addons_follower_done(struct addons_follower *follower);

#endif
