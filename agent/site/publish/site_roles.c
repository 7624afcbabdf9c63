/* SPDX-License-Identifier: MIT */
/* Renders the document, with what it leaves out filled in, and puts each role where its machine asks. */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <time.h>

#include "base/fs.h"
#include "crypto/secret.h"
#include "crypto/verify.h"
#include "formats/json.h"
#include "formats/url.h"
#include "record/record.h"
#include "role/cloud/groups.h"
#include "site/addons/addons.h"
#include "site/change/revisions.h"
#include "site/change/version.h"
#include "site/cloud/enrollment.h"
#include "site/publish/parts.h"
#include "site/rack_key.h"
#include "site/render/cluster_record.h"
#include "site/render/render.h"
#include "site/site_first.h"

#define SERVED "serve/https/"
#define PATH_SIZE 400

/* A load balancer may have been put before the cluster, so that this is no mistake. */
static void warn_of_move(const struct site *site, const char *endpoint)
{
	struct buf text CLEANUP(secret_done) = BUF_INIT;

	if (!site->first.is_learned &&
		(site->first.joins || site_is_released(site, site->first.name)) &&
		record_read(site->fd, RECORD_SITE_ADMIN, &text, NULL) == 0 &&
		!strstr(buf_text(&text), endpoint))
		screen_say(site->screen,
			"warning: the cluster is made, and its API was not at %s so far. Unless that address leads to the cluster too, or you are moving its only control plane there, put 'endpoint' and 'advertiseAddress' back",
			endpoint);
}

static bool is_waiting(const struct site *site)
{
	return site->jobs && site->jobs->is_waiting;
}

/* Rendering a large site takes seconds, so a preview first finds the missing files. Returns 1 while there are any. */
static int render_when_ready(struct site *site, const struct render_input *input,
	struct render_files *ret, struct err *err)
{
	if (site->jobs) {
		TRY(render_preview(input, err));
		site->has_chosen_images = false;
	}
	if (!is_waiting(site))
		TRY(render_make(input, ret, err));
	return is_waiting(site);
}

/* Where the first machine's address is not known yet, one from RFC 5737 stands in for it. */
static int render(struct site *site, struct render_files *ret, struct err *err)
{
	struct cluster_document document = site->document; /* borrows */
	struct cluster_machine *first =
		*site->first.name ? site_find_first(&document, "") : NULL;
	const struct str_path enroll_url = str_path("%s/enroll", site->https);
	const struct str_path secrets_url = str_path("%s/secrets/", site->https);
	const struct render_input input = {.document = &document,
		.enroll_url = enroll_url.text,
		.secrets_url = secrets_url.text,
		.out_fd = site->fd,
		.signing_key = site->signing_key,
		.now = (int64_t)time(NULL),
		.refresh = true,
		.complete = site_complete_role,
		.architecture = site_arch_of_machine,
		.context = site};
	char address[ADDRESS_TEXT_MAX], endpoint[URL_SERVER_SIZE], credentials[100];
	int rc;

	TRY(enrollment_check_machines(site, err));
	if (site->is_blocked)
		return 0;
	if (!document.machine_count) {
		TRY(addons_build(site, "https://192.0.2.2:" URL_API_PORT, err));
		TRY(site_prefetch(site, err));
		return is_waiting(site);
	}
	if (site_is_released(site, site->first.name) &&
		!fs_exists(site->fd, RECORD_SITE_PKI))
		return err_set(err, E_TRUST,
			"'%s/pki' is gone, and its cluster is there: restore that directory from your backup, or from /etc/kubernetes/pki of a control plane",
			site->folder);
	(void)str_copy(address, sizeof(address),
		*site->first.address ? site->first.address : "192.0.2.2");
	if (first && site->first.is_learned)
		first->advertise_address = address;
	if (first && !document.endpoint) {
		(void)url_of_server(first->advertise_address, URL_API_PORT, endpoint);
		document.endpoint = endpoint;
	}
	if (first)
		warn_of_move(site, document.endpoint);
	(void)snprintf(credentials, sizeof(credentials), "%s/sealed/", site->https);
	if (!document.credentials_url)
		document.credentials_url = credentials;
	rc = addons_build(site, document.endpoint, err);
	if (rc == 0)
		rc = render_when_ready(site, &input, ret, err);
	if (first && site->first.is_learned)
		first->advertise_address = NULL;
	for (size_t i = 0; i < ret->gaps.count; i++)
		screen_say_once(site->screen, "warning: %s", ret->gaps.items[i]);
	return rc;
}

/* nginx appends the architecture of the agent that asks. */
static struct str_path served_to(const struct architecture *arch, const char *path)
{
	return str_path("%s%s", path, site_arch_tag("@", arch, "").text);
}

static bool is_taken(const json_t *taken, const char *path)
{
	for (size_t i = 0; i < ARCH_COUNT; i++)
		if (json_object_get(taken, served_to(&architectures[i], path).text))
			return true;
	return false;
}

/* Where a machine asks for its role, beneath SERVED. Blades may share a serial, and boards a UUID. */
static int name_role(const struct site *site, const struct cluster_machine *machine,
	const json_t *taken, char ret[PATH_SIZE], struct err *err)
{
	const char *value;
	enum rack_key key = rack_key_of(&machine->match, &value);
	int len = snprintf(ret, PATH_SIZE, SERVED "roles/%s/",
		machine->match.cloud ? "cloud" : rack_key_name(key));

	if (machine->match.cloud)
		value = machine->name;
	(void)snprintf(ret + len, PATH_SIZE - (size_t)len, "%s.yaml", value);
	if (key == RACK_MAC)
		str_replace_char(ret, ':', '-');
	if (strlen(value) > 200 || strstr(ret, "//") || strstr(ret, "/./") ||
		strstr(ret, "/../"))
		return err_set(err, E_ROLE,
			"machine '%s': no file can be named after its serial: match it by uuid or mac",
			machine->name);
	if (is_taken(taken, ret))
		return err_set(err, E_ROLE,
			"machine '%s': another one has the same %s, by which it asks for its role: take that key out of both matches",
			machine->name, rack_key_name(key));
	if (machine->bootstrap && site->first.is_learned && !site->first.is_final) {
		char plain[PATH_SIZE];

		(void)str_copy(plain, sizeof(plain), ret + strlen(SERVED));
		(void)snprintf(
			ret, PATH_SIZE, SERVED "for/%s/%s", site->first.address, plain);
	}
	return 0;
}

/* Removes the files beneath a folder that are not kept, and the folders of addresses that are over. */
static int sweep(
	const struct site *site, const char *folder, const json_t *kept, struct err *err)
{
	struct strlist names CLEANUP(strlist_done) = STRLIST_INIT;

	if (fs_list(site->fd, folder, &names) < 0)
		return 0;
	for (size_t i = 0; i < names.count; i++) {
		char path[PATH_SIZE];
		const json_t *is_folder;

		(void)snprintf(path, sizeof(path), "%s/%s", folder, names.items[i]);
		is_folder = json_object_get(kept, path);
		if (!is_folder)
			TRY(fs_remove_tree(site->env->sys, site->fd, path, err));
		else if (json_is_true(is_folder))
			TRY(sweep(site, path, kept, err));
	}
	return 0;
}

struct publication {
	const struct site *site;
	const struct render_files *files;
	bool is_dry;
	json_t *kept;      /* path: whether it is a directory */
	json_t *positions; /* of the files, by path */
};

static int keep(json_t *kept, struct str_path path)
{
	TRY(json_object_set_nocheck(kept, path.text, json_false()));
	for (char *slash; (slash = strrchr(path.text, '/'));) {
		*slash = '\0';
		TRY(json_object_set_nocheck(kept, path.text, json_true()));
	}
	return 0;
}

static int publish_file(const struct publication *publication, const char *name,
	struct str_path served, struct err *err)
{
	const size_t position = json_index_get(publication->positions, name);

	if (position >= publication->files->count)
		return 0;
	TRY(OOM_IF(keep(publication->kept, served) < 0, err));
	return publication->is_dry
		       ? 0
		       : site_put(publication->site, served.text,
				 &publication->files->items[position].bytes, err);
}

/* Serves the role `own`, with its signature and its earlier schemas, at path. */
static int publish_variant(const struct publication *publication, const char *own,
	const char *path, const struct architecture *arch, struct err *err)
{
	static const char *const suffixes[] = {".sig", ""};
	/* A role for a single address must not be public, and no running agent asks for it. */
	const unsigned int oldest =
		str_has_prefix(path, SERVED "for/") ? role_schema : ROLE_SCHEMA_FIRST;

	for (unsigned int schema = role_schema; schema >= oldest; schema--) {
		char prefix[32] = "";

		if (schema < role_schema)
			(void)snprintf(prefix, sizeof(prefix), RECORD_SITE_SCHEMA "/%u/",
				schema);
		for (size_t i = 0; i < ARRAY_LEN(suffixes); i++)
			TRY(publish_file(publication,
				PATH("%s%s%s", prefix, own, suffixes[i]),
				served_to(arch,
					PATH(SERVED "%s%s%s", prefix,
						&path[strlen(SERVED)], suffixes[i])),
				err));
	}
	return 0;
}

/* With an explicit `arch`, every agent gets the role, and one of another architecture says why it rejects it. */
static int publish_role(const struct publication *publication,
	const struct cluster_machine *machine, struct err *err)
{
	char path[PATH_SIZE];

	TRY(name_role(publication->site, machine, publication->kept, path, err));
	for (size_t i = 0; i < ARCH_COUNT; i++) {
		const struct architecture *arch =
			machine->own.arch
				? &architectures[i]
				: site_arch_of_machine(publication->site, machine, i);

		if (arch)
			TRY(publish_variant(publication,
				i && !machine->own.arch
					? PATH("roles/%s@%s.yaml", machine->name,
						  arch->go)
					: PATH("roles/%s.yaml", machine->name),
				path, arch, err));
	}
	return 0;
}

/* With is_dry only the names are checked. */
static int publish(const struct site *site, const struct render_files *files, bool is_dry,
	json_t *kept, struct err *err)
{
	json_t *positions CLEANUP(json_done) = json_object();
	const struct publication publication = {site, files, is_dry, kept, positions};

	for (size_t i = 0; i < files->count; i++)
		TRY(OOM_IF(!positions || json_index_put(
						 &positions, files->items[i].path, i) < 0,
			err));
	for (size_t m = 0; m < site->document.machine_count; m++)
		TRY(publish_role(&publication, &site->document.machines[m], err));
	for (const struct tree_node *group = NULL;
		(group = groups_next(&site->document, group));) {
		const struct cluster_machine instance = groups_instance(group);

		TRY(publish_role(&publication, &instance, err));
	}
	return 0;
}

static int drop_credential(
	const struct site *site, const char *name, const char *suffix, struct err *err)
{
	TRY(fs_remove(site->env->sys, site->fd,
		PATH(RECORD_SITE_SEALED "/%s.%s", name, suffix), err));
	return fs_remove(site->env->sys, site->fd,
		PATH(RECORD_SITE_CREDENTIALS "/%s.%s", name, suffix), err);
}

/* A worker that once was to make the cluster would wait for a code, and then get the cluster's keys. "roles" also has
 * the machines that have left the document. Their keys stay noted: one that comes back does not ask again, so that
 * anybody could in its name. */
static int drop_former_credentials(const struct site *site, struct err *err)
{
	struct strlist names CLEANUP(strlist_done) = STRLIST_INIT;

	TRY(OOM_IF(fs_list(site->fd, "roles", &names) == -ENOMEM, err));
	for (size_t i = 0; i < names.count; i++) {
		const struct cluster_machine *machine;
		char *name = names.items[i];

		if (!str_has_suffix(name, ".yaml"))
			continue;
		*strrchr(name, '.') = '\0';
		machine = cluster_document_find(&site->document, name);
		if (!machine || machine->role == ROLE_NODE_WORKER)
			TRY(drop_credential(site, name, "json", err));
		if (!machine || machine->role != ROLE_NODE_WORKER || machine->match.cloud)
			TRY(drop_credential(site, name, "pem", err));
	}
	return 0;
}

/* A worker that came back after months would get its expired credential. Without the file it waits, and its request
 * has the new one sealed. */
static int drop_outdated_seals(
	const struct site *site, const struct render_files *files, struct err *err)
{
	for (size_t i = 0; i < files->count; i++) {
		const char *name = files->items[i].path;

		if (!str_has_prefix(name, RECORD_SITE_CREDENTIALS "/") ||
			!str_has_suffix(name, ".pem"))
			continue;
		TRY(fs_remove(site->env->sys, site->fd,
			PATH(RECORD_SITE_SEALED "%s", strchr(name, '/')), err));
	}
	return 0;
}

int site_make_roles(struct site *site, struct render_files *ret, struct err *err)
{
	json_t *names CLEANUP(json_done) = json_object();
	int rc;

	if (site->jobs)
		site->jobs->is_waiting = false;
	site->artifacts = json_object();
	site->erasures = site_read_json(site, RECORD_SITE_ERASE);
	site->has_chosen_images = false;
	rc = render(site, ret, err);
	json_done(&site->artifacts);
	json_done(&site->erasures);
	TRY(rc);
	return publish(site, ret, true, names, err);
}

int site_check_roles(struct site *site, struct err *err)
{
	struct render_files files CLEANUP(render_files_done) = {.count = 0};

	TRY(version_select(site, true, err));
	return site_make_roles(site, &files, err);
}

/* Waiting machines poll this file, and ask for their roles when it changes. So it is written last. */
static int write_revision(
	const struct site *site, const struct render_files *files, struct err *err)
{
	struct verify_sha256 *sha CLEANUP(verify_sha256_free) = NULL;
	char digest[65];

	TRY(verify_sha256_new(&sha, err));
	for (const struct render_file *file = files->items;
		file && file < files->items + files->count; file++)
		if (str_has_prefix(file->path, "roles/") &&
			str_has_suffix(file->path, ".yaml"))
			verify_sha256_update(sha, file->bytes.bytes, file->bytes.len);
	TRY(verify_sha256_finish(sha, digest, err));
	return site_put(site, "serve/www/revision", BUF_OF(digest), err);
}

int site_put_roles(struct site *site, const struct render_files *files, struct err *err)
{
	struct strlist done CLEANUP(strlist_done) = STRLIST_INIT;
	json_t *kept CLEANUP(json_done) = json_object();
	const bool had_authorities = fs_exists(site->fd, RECORD_SITE_PKI);

	if (site->has_cluster)
		TRY(site_put_cluster_record(site, err));
	TRY(site_write_first(site, err));
	if (site->document.version)
		TRY(drop_former_credentials(site, err));
	if (!site->is_blocked && (!site->first.is_learned || *site->first.address)) {
		site->params = files->params;
		if (files->passwords)
			TRY(OOM_IF(json_object_set(site->addons, "passwords",
					   files->passwords) < 0,
				err));
		TRY(revisions_record(site, files, err));
		TRY(drop_outdated_seals(site, files, err));
		TRY(render_write(site->env->sys, site->fd, files, &done, err));
		TRY(publish(site, files, false, kept, err));
	}
	if (!had_authorities && fs_exists(site->fd, RECORD_SITE_PKI))
		screen_say(site->screen,
			"made the cluster's CAs in '%s/pki': keep that folder safe and backed up. For kubectl: --kubeconfig %s/admin.conf",
			site->folder, site->folder);
	TRY(sweep(site, SERVED "for", kept, err));
	TRY(sweep(site, SERVED RECORD_SITE_SCHEMA, kept, err));
	TRY(sweep(site, SERVED "roles", kept, err));
	TRY(site_write_kubectl(site, err));
	return write_revision(site, files, err);
}

static bool bootstraps(const struct site *site, const char *path)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	struct role role CLEANUP(role_done) = {.name = NULL};

	return fs_read(site->fd, path, ROLE_BYTES_MAX, &text, NULL) == 0 &&
	       strstr(buf_text(&text), "bootstrap") &&
	       role_parse_known(&text, &role, NULL, NULL) == 0 &&
	       role.cluster.action == ROLE_CLUSTER_BOOTSTRAP;
}

static void withdraw_below(const struct site *site, const char *path)
{
	struct strlist names CLEANUP(strlist_done) = STRLIST_INIT;

	/* The caller has an error of its own to report, or tries again. */
	if (fs_list(site->fd, path, &names) < 0 && bootstraps(site, path))
		IGNORE_RESULT(fs_remove(site->env->sys, site->fd, path, NULL));
	for (size_t i = 0; i < names.count; i++)
		withdraw_below(site, PATH("%s/%s", path, names.items[i]));
}

/* By content, because the roles may be those of a cluster file that matched the first machine in another way. */
void site_withdraw_bootstrap(const struct site *site)
{
	const struct str_path last =
		str_path(RECORD_SITE_ROLES "/%s.yaml", site->first.name);

	if (!site->first.joins ||
		(fs_exists(site->fd, last.text) && !bootstraps(site, last.text)))
		return;
	withdraw_below(site, SERVED "for");
	withdraw_below(site, SERVED "roles");
	withdraw_below(site, SERVED RECORD_SITE_SCHEMA);
}

int site_learn_address(
	struct site *site, const char *address, bool is_proven, struct err *err)
{
	struct site_first *first = &site->first;
	const bool is_new = strcmp(first->address, address) != 0;
	struct address parsed;

	if (!first->is_learned || !address_parse(address, &parsed) ||
		parsed.family != AF_INET)
		return 0;
	if (first->is_final && is_new)
		screen_say_once(site->screen,
			"warning: %s asks from %s, but the cluster's API is at %s: have the DHCP server give it that address",
			first->name, address, first->address);
	if (first->is_final || (!is_proven && !is_new))
		return 0;
	(void)str_copy(first->address, sizeof(first->address), address);
	first->is_final = is_proven;
	if (is_proven && !site->document.serve.range)
		screen_say(site->screen,
			"the cluster's API is at %s for good: reserve that address for %s in your %s",
			address, first->name,
			site_find_first(&site->document, "")->match.cloud
				? "cloud"
				: "DHCP server");
	site->reasons |= SITE_REASON_ADDRESS;
	return site_write_first(site, err);
}
