/* SPDX-License-Identifier: MIT */
/* From the entries of the cluster file to objects and images. */
#include "site/addons/parts.h"

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <string.h>

#include "base/fs.h"
#include "crypto/base64.h"
#include "crypto/secret.h"
#include "crypto/verify.h"
#include "fetch/fetch.h"
#include "formats/json.h"
#include "kube/api/api_kind.h"
#include "kube/images/image_name.h"
#include "record/record.h"
#include "role/role_decode.h"
#include "role/role_tree.h"
#include "role/role_value.h"
#include "role/tree/kube_yaml.h"
#include "site/addons/addons.h"
#include "site/inputs.h"
#include "site/render/render.h"
#include "site/screen.h"
#include "site/store/store.h"

#define DOWNLOAD_MS 120000U

struct source {
	struct site *site;
	const struct cluster_addon *addon;
	json_t *built; /* the future site->addons */
	json_t *items; /* of this entry */
	json_t *hooks; /* the pre-delete hooks of the chart, or of the file that is being read */
	json_t *images; /* of this entry, as a set */
	json_t *mark;   /* the latest `hook` for its items, or NULL */
	bool is_network;
};

#define SOURCE_INIT(of, entry, into)                                                     \
	{                                                                                \
		.site = (of), .addon = (entry), .built = (into), .items = json_object(), \
		.hooks = json_array(), .images = json_object()                           \
	}

static void source_done(struct source *source)
{
	json_done(&source->items);
	json_done(&source->hooks);
	json_done(&source->mark);
	json_done(&source->images);
}

bool addons_follow(const struct site *site)
{
	const struct cluster_document *document = &site->document;

	return tree_child(tree_child(document->tree.root, "addons"), "follow")
		       ? document->follow
		       : render_has_new_defaults(document, site->fd);
}

static struct str_path release_name(const struct cluster_addon *addon)
{
	struct str_path chart = str_path("%.*s",
		(int)strlen(addon->chart) - str_has_suffix(addon->chart, "/"),
		addon->chart);
	char *name = chart.text + (str_base_name(chart.text) - chart.text);

	/* An archive is called NAME-VERSION.tgz, and the release must outlive the version. */
	if (str_has_suffix(name, ".tgz")) {
		char *dot = strchr(name, '.'),
		     *dash = memrchr(name, '-', (size_t)(dot - name));

		*(dash && isdigit((unsigned char)dot[1]) ? dash : dot) = '\0';
	}
	return str_path("%s", addon->name ? addon->name : name);
}

struct str_path addons_label(const struct cluster_addon *addon)
{
	if (addon->chart)
		return str_path("chart %s/%s",
			addon->namespace ? addon->namespace : "default",
			release_name(addon).text);
	return addon->url ? str_path("%.*s", (int)strcspn(addon->url, " ?"), addon->url)
			  : str_path("%s", addon->file ? addon->file : "");
}

/* Finds the images of containers, and mounts that show a pod network. */
static int scan(struct source *source, const char *parent, json_t *value)
{
	const char *image = json_text_at(value, "image"), *key;
	char name[IMAGE_NAME_SIZE];
	json_t *inner;
	size_t i;

	if (role_has_word("containers initContainers", parent) && !value_image(image)) {
		source->is_network |= strstr(image, "tigera/operator") != NULL;
		if (source->addon->mirror_images &&
			(source->site->fetch || source->addon->file))
			TRY(json_object_set(source->images,
				image_name_normalize(image, name), json_true()));
	}
	source->is_network |= strcmp(parent, "hostPath") == 0 &&
			      strstr(json_text_at(value, "path"), "/cni");
	json_array_foreach(value, i, inner)
	{
		TRY(scan(source, parent, inner));
	}
	json_object_foreach(value, key, inner)
	{
		TRY(scan(source, key, inner));
	}
	return 0;
}

/* Server-side apply cannot remove a key that was written as stringData. */
static int encode_string_data(json_t *object, struct err *err)
{
	const char *key;
	json_t *value;

	if (strcmp(json_text_at(object, "kind"), "Secret") != 0 ||
		strcmp(json_text_at(object, "apiVersion"), "v1") != 0)
		return 0;
	json_object_foreach(json_object_get(object, "stringData"), key, value)
	{
		struct buf text CLEANUP(secret_done) = BUF_INIT;

		if (!json_is_string(value) && !json_is_null(value))
			return err_set(err, E_FORMAT,
				"'%s' in the Secret '%s' is not text: put it in quotes",
				key, json_find_text(object, "metadata.name"));
		TRY(OOM_IF(base64_add(&text,
				   json_is_null(value) ? "" : json_string_value(value),
				   json_string_length(value)) < 0 ||
				   json_object_set_new(json_ensure(object, "data"), key,
					   json_string(buf_text(&text))) < 0,
			err));
	}
	(void)json_object_del(object, "stringData");
	return 0;
}

/* The output of `kubectl get` has fields that the server owns. */
static int normalize(const struct cluster_addon *addon, json_t *object, struct err *err)
{
	static const char *const generated[] = {"managedFields", "resourceVersion", "uid",
		"creationTimestamp", "generation"};
	struct api_kind kind = {.namespaced = strcmp(json_text_at(object, "kind"),
						      "CustomResourceDefinition") != 0};

	for (size_t i = 0; i < ARRAY_LEN(generated); i++)
		(void)json_object_del(json_object_get(object, "metadata"), generated[i]);
	IGNORE_RESULT(api_kind_builtin(
		json_text_at(object, "apiVersion"), json_text_at(object, "kind"), &kind));
	if (addon->namespace && kind.namespaced &&
		!*json_find_text(object, "metadata.namespace"))
		TRY(OOM_IF(json_put(object, "metadata.namespace",
				   json_string(addon->namespace)) < 0,
			err));
	return encode_string_data(object, err);
}

/* `helm template` writes hooks into a manifest too, where applying one for a deletion would uninstall the chart. */
static bool is_skipped(const struct cluster_addon *addon, const char *hook)
{
	if (!*hook || strstr(hook, "-install"))
		return false;
	return addon->chart || (strcasestr(hook, "-delete") && !strstr(hook, "-upgrade"));
}

static int add_hook(struct source *source, const json_t *object)
{
	json_t *copy = json_deep_copy(object);

	TRY(json_array_append_new(source->hooks, copy));
	/* A mistake in a hook shows when the operator creates it. */
	IGNORE_RESULT(normalize(source->addon, copy, NULL));
	return 0;
}

static int add_owner(const struct source *source, const char *name)
{
	return json_object_set(json_ensure(source->built, "owners"), name, json_true());
}

static int mark_items(const struct source *source)
{
	const char *key;
	json_t *item;

	json_object_foreach(source->items, key, item)
	{
		if (source->mark && !json_object_get(item, "hook"))
			TRY(json_object_set(item, "hook", source->mark));
	}
	return 0;
}

/* Each file of a directory may be a chart of its own. Files without a hook may be parts of a chart (`--output-dir`), so they
 * share the mark of a neighbor. */
static int mark_manifest(struct source *source, const char *label)
{
	struct str_path key = {""};

	for (size_t i = 0; i < json_array_size(source->hooks); i++) {
		const json_t *hook = json_array_get(source->hooks, i);

		/* The workload identifies the chart. Charts may share its ServiceAccount and RBAC. */
		if (*key.text && !role_has_word("Job Pod", json_text_at(hook, "kind")))
			continue;
		key = str_path("%s%s", addon_identity(addon_key(hook).text).text,
			json_find_text(hook, "metadata.generateName"));
		TRY(add_owner(source, key.text));
	}
	if (!*key.text)
		return 0;
	json_done(&source->mark);
	source->mark = json_pack("{s:s, s:s}", "source", label, "key", key.text);
	TRY(source->mark ? add_owner(source, label) : -ENOMEM);
	TRY(json_array_clear(source->hooks));
	return mark_items(source);
}

static int add_documents(struct source *source, const json_t *documents,
	const json_t *twins, struct err *err);

static int add_object(
	struct source *source, json_t *object, json_t *twin, struct err *err)
{
	const char *hook =
		json_text_at(json_find(object, "metadata.annotations"), "helm.sh/hook");
	json_t *item;

	if (str_has_suffix(json_text_at(object, "kind"), "List") &&
		json_object_get(object, "items"))
		return add_documents(source, json_object_get(object, "items"),
			json_object_get(twin, "items"), err);
	if (strcasestr(hook, "pre-delete"))
		TRY(OOM_IF(add_hook(source, object) < 0, err));
	if (is_skipped(source->addon, hook))
		return 0;
	if (json_find(object, "metadata.generateName") &&
		!json_find(object, "metadata.name"))
		return err_set(err, E_FORMAT,
			"server-side apply does not support generateName: set metadata.name");
	if (!*json_text_at(object, "apiVersion") || !*json_text_at(object, "kind") ||
		!*json_find_text(object, "metadata.name"))
		return err_set(err, E_FORMAT,
			"a document (kind '%.60s') lacks apiVersion, kind or metadata.name",
			json_text_at(object, "kind"));
	if (json_equal(object, twin))
		twin = NULL;
	TRY(normalize(source->addon, object, err));
	if (twin)
		TRY(normalize(source->addon, twin, err));
	item = addon_add_item(source->items, object);
	return OOM_IF(!item || (twin && json_object_set(item, "twin", twin) < 0) ||
			      scan(source, "", object) < 0,
		err);
}

static int add_documents(struct source *source, const json_t *documents,
	const json_t *twins, struct err *err)
{
	for (size_t i = 0; i < json_array_size(documents); i++)
		TRY(add_object(source, json_array_get(documents, i),
			json_array_get(twins, i), err));
	return 0;
}

/* An empty file is more likely half saved than meant to prune everything. */
static int add_text(
	struct source *source, const struct buf *text, const char *name, struct err *err)
{
	json_t *documents CLEANUP(json_done) = NULL;

	if (!text->len)
		return err_set(err, E_FORMAT, "'%s' is empty", name);
	TRY(kube_yaml_read(text, name, &documents, err));
	return add_documents(source, documents, NULL, err) < 0
		       ? err_wrap(err, "'%s'", name)
		       : 0;
}

static int check_directory(const struct site *site, const char *path, struct err *err)
{
	int fd CLEANUP(fd_close) = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	struct strlist nested CLEANUP(strlist_done) = STRLIST_INIT;

	if (fs_exists(fd, "Chart.yaml"))
		return err_set(err, E_ROLE,
			"this is a Helm chart: use 'chart' instead of 'file'");
	if (fs_exists(fd, "kustomization.yaml") || fs_exists(fd, "kustomization.yml"))
		return err_set(err, E_ROLE,
			"Kustomize is not supported: save the output of 'kubectl kustomize' in a file, and name that file");
	if (fs_glob(fd, "/*/*.y*ml", &nested) == 0 && nested.count)
		screen_say_once(site->screen,
			"warning: the subdirectories of '%s' are not read: give each its own entry in 'manifests'",
			path);
	return 0;
}

static int add_files(struct source *source, struct err *err)
{
	struct strlist paths CLEANUP(strlist_done) = STRLIST_INIT;
	const char *file = source->addon->file;

	inputs_of_addon(source->site, source->addon, &paths);
	TRY(OOM_IF(paths.failed, err));
	if (paths.count && str_has_suffix(paths.items[0], "/"))
		TRY(check_directory(source->site, paths.items[0], err));
	if (!paths.count || str_has_suffix(paths.items[paths.count - 1], "/"))
		return err_set(
			err, E_FORMAT, "the directory has no .yaml, .yml or .json file");
	for (size_t i = 0; i < paths.count; i++) {
		struct buf text CLEANUP(secret_done) = BUF_INIT;
		const char *name = str_base_name(paths.items[i]);

		if (str_has_suffix(paths.items[i], "/"))
			continue;
		TRY(inputs_read(paths.items[i], &text, err));
		TRY(add_text(source, &text, name, err));
		TRY(OOM_IF(mark_manifest(source,
				   i ? PATH("%s%s%s", file,
					       str_has_suffix(file, "/") ? "" : "/", name)
				     : file) < 0,
			err));
	}
	return 0;
}

static int download(
	const struct source *source, const char *url, struct buf *ret, struct err *err)
{
	struct fetch_answer answer = {.status = 0};
	char digest[65];
	int rc;

	screen_say(source->site->screen, "fetching %.*s", (int)strcspn(url, "?"), url);
	rc = fetch_small(source->site->fetch,
		&(struct fetch_request){
			.url = url, .limit = KUBE_YAML_BYTES_MAX, .max_ms = DOWNLOAD_MS},
		&answer, err);
	buf_done(ret);
	*ret = answer.body;
	TRY(rc);
	TRY(verify_sha256_of(buf_text(ret), ret->len, digest, err));
	if (*source->addon->sha256 && strcmp(digest, source->addon->sha256) != 0)
		return err_set(err, E_DIGEST,
			"its SHA-256 is %s; correct 'sha256' or 'url'", digest);
	return 0;
}

static int note_unknown(const struct source *source)
{
	return json_object_set(json_ensure(source->built, "unknown"),
		addons_label(source->addon).text, json_boolean(source->addon->url));
}

static int note_missing(const struct source *source, const char *why)
{
	const char *key;
	json_t *item;

	json_object_foreach(json_object_get(source->built, "items"), key, item)
	{
		TRY(json_put(item, "yields", json_true()));
	}
	TRY(note_unknown(source));
	return json_put(source->built, "incomplete",
		json_sprintf(
			"%s could not be downloaded (%s); save the cluster file to try again",
			addons_label(source->addon).text, why));
}

struct manifest {
	struct source *source;
	const char *path; /* in the cache */
};

/* The job's value is 1 once a server has delivered the file. Only a valid manifest is kept. */
static int fetch_manifest(
	void *context, const char *directory UNUSED, struct job_result *ret)
{
	const struct manifest *manifest = context;
	struct source *source = manifest->source;
	char *urls CLEANUP(str_free) = strdup(source->addon->url);
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	int rc = urls ? 1 : ERR_OOM(&ret->err);

	for (char *rest = urls; rest && rc != 0;)
		rc = download(source, strsep(&rest, " "), &text, &ret->err);
	TRY(rc);
	ret->value = 1;
	TRY(add_text(source, &text, "the download", &ret->err));
	return site_put(source->site, manifest->path, &text, &ret->err);
}

static int add_url(struct source *source, struct err *err)
{
	const struct cluster_addon *addon = source->addon;
	struct site *site = source->site;
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	struct job_result result = {.value = 0};
	struct str_path path;
	char digest[65];
	int rc = 0;

	TRY(verify_sha256_of(addon->url, strlen(addon->url), digest, err));
	path = str_path(RECORD_SITE_ADDONS "/downloads/%s.yaml",
		*addon->sha256 ? addon->sha256 : digest);
	if (!fs_exists(site->fd, path.text))
		rc = !site->fetch ? 1
				  : job_need(site,
					    &(struct job_spec){.key = PATH("%s %s",
								       path.text, digest),
						    .leads_to_more = true,
						    .run = fetch_manifest,
						    .context = &(struct manifest){source,
							    path.text}},
					    &result, err);
	if (rc > 0)
		return OOM_IF(note_unknown(source) < 0, err);
	/* A bootstrap fetches a pinned manifest itself, perhaps from a server that only the machines reach. */
	if (rc < 0 && *addon->sha256 && !result.value)
		return OOM_IF(note_missing(source, err->text) < 0, err);
	TRY(rc);
	TRY(fs_read(site->fd, path.text, KUBE_YAML_BYTES_MAX, &text, err));
	TRY(add_text(source, &text, "the download", err));
	return OOM_IF(mark_manifest(source, addons_label(addon).text) < 0, err);
}

/* What can be checked without running Helm. */
static int check_chart(const struct source *source, struct err *err)
{
	const struct strlist *names = &source->addon->values_files;
	char digest[65], path[PATH_MAX];

	for (size_t i = 0; i < names->count; i++) {
		struct buf text CLEANUP(secret_done) = BUF_INIT;
		json_t *documents CLEANUP(json_done) = NULL;

		site_path_beside(source->site, names->items[i], path);
		TRY(inputs_read(path, &text, err));
		TRY(kube_yaml_read(&text, names->items[i], &documents, err));
	}
	return inputs_digest(source->site, source->addon, digest, err);
}

/* The pre-delete hooks are saved for the operator, who runs them after the chart has left the cluster file. */
static int add_renderings(struct source *source, const json_t *both, struct err *err)
{
	const struct cluster_addon *addon = source->addon;
	const struct str_path path = str_path(RECORD_SITE_ADDONS "/hooks/%s_%s.json",
		addon->namespace ? addon->namespace : "default",
		release_name(addon).text);
	json_t *list CLEANUP(json_done) = NULL;

	TRY(add_documents(source, json_array_get(both, 0), json_array_get(both, 1), err));
	if (!json_array_size(source->hooks))
		return 0;
	source->mark = json_pack("{s:s}", "source", addons_label(addon).text);
	list = json_pack("{s:s, s:s, s:O}", "apiVersion", "v1", "kind", "List", "items",
		source->hooks);
	TRY(OOM_IF(!source->mark || !list, err));
	return source->site->fetch ? site_put_json(source->site, path.text, list, err)
				   : 0;
}

static int add_chart(struct source *source, const json_t *defaults, struct err *err)
{
	struct cluster_addon addon = *source->addon; /* borrows */
	struct str_path name = release_name(&addon);
	json_t *both CLEANUP(json_done) = NULL;
	int rc;

	if (value_word(name.text))
		return err_set(err, E_ROLE, "give it a 'name' of a-z, 0-9 and hyphens");
	if (json_find(source->built, PATH("owners.%s", addons_label(&addon).text)))
		return err_set(
			err, E_ROLE, "it is listed twice; give one entry another 'name'");
	TRY(OOM_IF(add_owner(source, addons_label(&addon).text) < 0, err));
	if (!source->site->fetch)
		TRY(check_chart(source, err));
	addon.name = name.text;
	addon.namespace = addon.namespace ? addon.namespace : (char *)"default";
	rc = helm_render(source->site,
		&(struct helm_release){
			&addon, defaults, json_object_get(source->built, "items")},
		&both, err);
	if (rc <= 0)
		return rc < 0 ? rc : add_renderings(source, both, err);
	/* The last rendering stands in, because the charts below depend on its CRDs. Its mistakes may have been corrected. */
	IGNORE_RESULT(add_renderings(source, both, err));
	return OOM_IF(note_unknown(source) < 0, err);
}

static int merge_images(const struct source *source, bool is_for_network)
{
	json_t *all = json_ensure(source->built, "images"), *value;
	const char *name;

	json_object_foreach(source->images, name, value)
	{
		if (!json_is_true(json_object_get(all, name)))
			TRY(json_object_set(all, name, json_boolean(is_for_network)));
	}
	return 0;
}

static int merge_items(const struct source *source, bool is_built_in)
{
	const char *namespace = source->addon->namespace, *key;
	json_t *all = json_ensure(source->built, "items"), *item;

	if (namespace && !role_has_word("default kube-system", namespace) &&
		!json_object_get(all, PATH("Namespace %s", namespace))) {
		json_t *object CLEANUP(json_done) =
			json_pack("{s:s, s:s, s:{s:s}}", "apiVersion", "v1", "kind",
				"Namespace", "metadata", "name", namespace);

		TRY(json_object_update_new(addon_add_item(all, object),
			json_pack("{s:b, s:O*}", "yields", true, "hook", source->mark)));
	}
	TRY(mark_items(source));
	json_object_foreach(source->items, key, item)
	{
		json_t *hook = json_object_get(json_object_get(all, key), "hook");

		/* An object that overrides part of a chart still belongs to that chart. */
		if (hook && !json_object_get(item, "hook"))
			TRY(json_object_set(item, "hook", hook));
		if (source->is_network || is_built_in)
			TRY(json_put(item, "keep", json_string(ADDON_KEEP_NETWORK)));
		TRY(json_put(
			item, "source", json_string(addons_label(source->addon).text)));
		TRY(json_put(item, "builtIn", json_boolean(is_built_in)));
		TRY(json_object_set(all, key, item));
	}
	return 0;
}

/* Only the chart of the pod network has defaults. */
static int add_entry(struct site *site, const struct cluster_addon *addon,
	const json_t *defaults, json_t *built, struct err *err)
{
	struct source source CLEANUP(source_done) = SOURCE_INIT(site, addon, built);
	int rc = 0;

	if (addon->file)
		rc = add_files(&source, err);
	else if (addon->chart)
		rc = add_chart(&source, defaults, err);
	else
		rc = add_url(&source, err);
	if (rc < 0)
		return err_wrap(err, "%s: %s", defaults ? "addons" : "manifests",
			addons_label(addon).text);
	return OOM_IF(merge_items(&source, defaults != NULL) < 0 ||
			      merge_images(&source, defaults || source.is_network) < 0,
		err);
}

/* Notes the objects of a cached chart that has a pre-delete hook and is no longer in the cluster file. */
static int add_former(struct site *site, const char *file, json_t *built, struct err *err)
{
	struct str_path words = str_path("%.*s", (int)strcspn(file, "."), file);
	char *name = words.text, *namespace = strsep(&name, "_");
	const struct cluster_addon addon = {.chart = name, .namespace = namespace};
	json_t *own CLEANUP(json_done) = json_object(), *cached CLEANUP(json_done) = NULL,
		    *item;
	struct source source CLEANUP(source_done) = SOURCE_INIT(site, &addon, own);
	const char *key;

	if (!name || json_find(built, PATH("owners.%s", addons_label(&addon).text)))
		return 0;
	cached = site_read_json(site, PATH(HELM_RENDERED "/%s", file));
	/* A rendering with a mistake was refused, and never applied. */
	if (add_renderings(&source, json_object_get(cached, "renderings"), err) < 0)
		return err->code == -E_FORMAT ? 0 : err->code;
	if (!source.mark)
		return 0;
	TRY(OOM_IF(merge_items(&source, false) < 0, err));
	json_object_foreach(json_object_get(own, "items"), key, item)
	{
		TRY(OOM_IF(json_object_set(json_ensure(built, "former"),
				   addon_identity(key).text, source.mark) < 0,
			err));
	}
	return 0;
}

static int add_entries(
	struct site *site, const char *endpoint, json_t *built, struct err *err)
{
	const struct cluster_document *document = &site->document;
	struct strlist cached CLEANUP(strlist_done) = STRLIST_INIT;

	if (document->cilium.present || document->calico.present) {
		const struct cluster_addon chart = pod_network_chart(document);
		json_t *values CLEANUP(json_done) =
			pod_network_values(document, endpoint);

		TRY(OOM_IF(!values || pod_network_add_images(
					      document, json_ensure(built, "images")) < 0,
			err));
		TRY(add_entry(site, &chart, values, built, err));
	}
	for (size_t i = 0; i < document->manifest_count; i++)
		TRY(add_entry(site, &document->manifests[i], NULL, built, err));
	if (!site->fetch || site->jobs->is_waiting ||
		fs_list(site->fd, HELM_RENDERED, &cached) < 0)
		return 0;
	for (size_t i = 0; i < cached.count; i++)
		TRY(add_former(site, cached.items[i], built, err));
	return 0;
}

int addons_build(struct site *site, const char *endpoint, struct err *err)
{
	json_t *built CLEANUP(json_done) = json_pack("{s:s?}", "endpoint", endpoint);
	const char *unapplied = render_needs_serve(&site->document);

	if (!site->document.version && unapplied)
		return err_set(err, E_ROLE,
			"'manifests' and node.kubeProxy need 'version'; without it there is no cluster");
	if (!site->document.version ||
		json_equal(json_object_get(site->addons, "endpoint"),
			json_object_get(built, "endpoint")))
		return 0;
	if (addons_follow(site))
		TRY(add_entries(site, endpoint, built, err));
	else if (unapplied)
		screen_say(site->screen,
			"warning: %s is not applied: set addons.follow to true",
			unapplied);
	/* A part of the objects must never be applied, because the rest would be pruned. */
	if (site->jobs && site->jobs->is_waiting) {
		site->jobs->lacks_addons = true;
		return 0;
	}
	if (json_object_get(built, "incomplete"))
		screen_say(
			site->screen, "warning: %s", json_text_at(built, "incomplete"));
	json_done(&site->addons);
	site->addons = json_incref(built);
	return OOM_IF(!built, err);
}
