/* SPDX-License-Identifier: MIT */
/* What the files of addons/ share. */
#ifndef PROMENADE_SITE_ADDONS_PARTS_H
#define PROMENADE_SITE_ADDONS_PARTS_H

#include "kube/api/api.h"
#include "record/record.h"
#include "site/addons/addons.h"

#define ADDON_KEEP_NETWORK "it belongs to a pod network"
#define ADDON_HOOK_ADVICE "see \"Pre-delete hooks\" in how-to/add-ons.md"

/* The record is in the cluster, so that a recovery restores it together with the objects. */
#define INVENTORY_NAME "promenade-addons"
#define INVENTORY "/api/v1/namespaces/kube-system/configmaps/" INVENTORY_NAME

/* "KIND.GROUP NAMESPACE/NAME", without the parts that the object lacks. */
struct str_path addon_key(const json_t *object) MUST_USE;

/* The key of an item in one spelling: without the namespace `default`, or a namespace that its kind ignores. */
struct str_path addon_identity(const char *key) MUST_USE;

/* Adds an object to items, in place of one with the same identity, and returns the item. Borrowed; NULL without memory. */
json_t *addon_add_item(json_t *items, json_t *object) MUST_USE;

/* A chart to render. All borrowed. */
struct helm_release {
	const struct cluster_addon *addon; /* with name and namespace */
	const json_t *defaults;            /* values that the user's override, or NULL */
	const json_t *items; /* earlier objects, whose CRDs the chart may look for */
};

/* Has a file NAMESPACE_NAME.json for each chart that was ever rendered. */
#define HELM_RENDERED RECORD_SITE_ADDONS "/rendered"

/* Renders the chart twice, into an array of two arrays of documents, or takes that from the site's cache. Returns 1 and NULL while
 * it waits for a job. Without site->fetch it returns 1 instead of running Helm, with the last rendering or NULL. The caller json_decref()s.
 * Errors: E_CHILD, those of site_artifact() and kube_yaml_read(). */
int helm_render(struct site *site, const struct helm_release *release, json_t **ret,
	struct err *err) MUST_USE;

/* The chart of Cilium or Calico, with the defaults filled in. Borrows from the document. */
struct cluster_addon pod_network_chart(const struct cluster_document *document) MUST_USE;

/* Its default values. The caller json_decref()s. NULL without memory. */
json_t *pod_network_values(
	const struct cluster_document *document, const char *endpoint) MUST_USE;

/* Adds the images that Calico's operator starts, which no manifest names. Errors: -ENOMEM. */
int pod_network_add_images(
	const struct cluster_document *document, json_t *images) MUST_USE;

/* Copies the defaults that Calico's operator has added to its Installation into object. Errors: -ENOMEM. */
int pod_network_keep_defaults(json_t *object, const json_t *live) MUST_USE;

/* Succeeds unless the cluster runs another pod network than the file's. Errors: E_CONFLICT, those of api_get(). */
int pod_network_check(struct api *api, const struct cluster_document *document,
	struct err *err) MUST_USE;

/* Succeeds if the running cluster has the file's networks and, with is_strict, its version and endpoint. Errors: E_CONFLICT,
 * those of api_get(). */
int built_in_check(struct api *api, const struct site *site, bool is_strict,
	struct err *err) MUST_USE;

/* Adds the items of CoreDNS, kube-proxy and flannel. Without api, only their names are reliable. Errors: those of api_get(). */
int built_in_add_items(struct api *api, const struct site *site, json_t *items,
	struct err *err) MUST_USE;

/* Labels each Node with its variant of kube-proxy. Errors: those of api_get(). */
int built_in_label_nodes(
	struct api *api, const struct site *site, struct err *err) MUST_USE;

/* One round of applying and pruning. */
struct addon_round {
	const struct addons_follower *follower;
	struct api *api;
	int output; /* gets a line for each change, which begins with '+', and for each problem, with '!' */
	struct buf salt;      /* of the digests, which must not reveal a Secret */
	const json_t *addons; /* site->addons */
	const json_t *map;    /* the ConfigMap of the record before this round, or NULL */
	json_t *items;
	json_t *record;     /* by the keys of items: {path, uid, digest, keep, hook} */
	json_t *in_use;     /* the UIDs of wanted objects */
	json_t *saved;      /* the record as the cluster has it */
	json_t *generated;  /* by chart: whether values were kept or newly generated */
	bool is_incomplete; /* a manifest is missing */
	bool has_failed;
};

/* Writes such a line. */
void addon_tell(const struct addon_round *round, const char *fmt, ...) PRINTF(2, 3);

/* Appends the keys of the recorded objects that this round would change and, with is_pruning, prune. Built-in add-ons change with
 * the release, so they are left out. Errors: -ENOMEM. */
int addon_list_at_risk(const struct addon_round *round, bool is_pruning,
	struct strlist *ret, struct err *err) MUST_USE;

/* Applies the items that have changed, and records them. Failures are reported, and set has_failed. */
void addon_apply_all(struct addon_round *round);

/* Why an item would never be pruned, as far as its definition shows, or NULL. */
const char *addon_why_keep_item(const json_t *item) MUST_USE;

/* The same for an entry of the record, by its live object. ret may borrow from entry. Errors: those of api_get(). */
int addon_why_keep_entry(
	struct api *api, const json_t *entry, const char **ret, struct err *err) MUST_USE;

/* Deletes or reports the recorded objects that are not among the items. */
void addon_prune_all(struct addon_round *round);

/* Writes the record to the cluster, if it has changed. Errors: those of api_apply(). */
int addon_save_record(struct addon_round *round, struct err *err) MUST_USE;

/* The chart or manifest whose pre-delete hook forbids pruning an unwanted entry of the record, or NULL. */
const char *hooks_holder(const json_t *addons, const json_t *entry) MUST_USE;

/* Updates `hook` in each entry of the record. Errors: -ENOMEM. */
int hooks_mark(struct addon_round *round) MUST_USE;

/* Acts on the annotation with which the operator confirms a removal. Errors: those of api_apply(). */
int hooks_confirm(struct addon_round *round, struct err *err) MUST_USE;

/* Gives the generated fields of an item their live values, and reports that. live may be NULL. Errors: -ENOMEM. */
int generated_keep(const struct addon_round *round, const char *key, const json_t *item,
	const json_t *live) MUST_USE;

/* True if two renderings, each with its twin, differ only in generated values. */
bool generated_is_equivalent(json_t *one, const json_t *its_twin, const json_t *other,
	const json_t *twin) MUST_USE;

#endif
