/* SPDX-License-Identifier: MIT */
#include "site/serve/site.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "base/fs.h"
#include "formats/json.h"
#include "record/format.h"
#include "role/role_decode.h"
#include "site/bmc/bmc.h"
#include "site/change/change.h"
#include "site/change/inputs.h"
#include "site/change/lineage.h"
#include "site/change/other_cluster.h"
#include "site/change/version.h"
#include "site/cluster_file.h"
#include "site/render/cluster_record.h"
#include "site/render/render.h"
#include "site/seal/seal.h"
#include "site/serve/certificates.h"
#include "site/serve/page.h"
#include "site/serve/site_parts.h"

int site_put(const struct site *site, const char *path, const struct buf *bytes,
	struct err *err)
{
	if (!bytes->failed && render_is_written(site->fd, path, bytes))
		return 0;
	return record_write(site->env->sys, site->fd, path, bytes, err) < 0
		       ? err_wrap(err, "in '%s'", site->folder)
		       : 0;
}

int site_put_json(
	const struct site *site, const char *path, const json_t *value, struct err *err)
{
	char *text CLEANUP(str_free) = json_dumps(value, JSON_COMPACT);

	return text ? site_put(site, path, BUF_OF(text), err) : ERR_OOM(err);
}

json_t *site_read_json(const struct site *site, const char *path)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	json_t *value CLEANUP(json_done) = NULL;

	if (site->fd >= 0 && fs_read(site->fd, path, 512U << 20, &text, NULL) == 0)
		value = json_loadb(buf_text(&text), text.len, 0, NULL);
	return json_is_object(value) ? json_incref(value) : json_object();
}

void site_path_beside(const struct site *site, const char *name, char ret[PATH_MAX])
{
	int len = *name == '/' ? 0 : (int)(strrchr(site->path, '/') - site->path) + 1;

	(void)snprintf(ret, PATH_MAX, "%.*s%s", len, site->path, name);
}

bool site_find_stock(const char *name, char ret[PATH_MAX])
{
	static const char *const places[] = {"", "../lib/promenade/", "../initramfs/"};
	char folder[PATH_MAX] = "";

	/* After an upgrade of the package the link ends in " (deleted)", and leads nowhere. */
	if (readlink("/proc/self/exe", folder, sizeof(folder) - 1) < 0 || *folder != '/')
		return false;
	*strrchr(folder, '/') = '\0';
	for (size_t i = 0; i < ARRAY_LEN(places); i++) {
		(void)snprintf(ret, PATH_MAX, "%s/%s%s", folder, places[i], name);
		if (access(ret, R_OK) == 0)
			return true;
	}
	return false;
}

int site_find_program(
	const char *name, const char *package, char ret[PATH_MAX], struct err *err)
{
	char folders[PATH_MAX];

	(void)snprintf(folders, sizeof(folders), "%s:/usr/sbin:/usr/bin:/sbin:/bin",
		getenv("PATH") ? getenv("PATH") : "");
	for (char *rest = folders, *folder; (folder = strsep(&rest, ":"));) {
		(void)snprintf(ret, PATH_MAX, "%s/%s", folder, name);
		if (*folder == '/' && access(ret, X_OK) == 0)
			return 0;
	}
	return err_set(err, E_NOT_FOUND, "%s is not installed: %s", name,
		site_install_command(package).text);
}

/* A link to a document elsewhere has its folder beside the link. */
int site_open(struct site *site, const char *path, struct err *err)
{
	const char *name = str_base_name(path), *dot = strrchr(name, '.');
	char above[PATH_MAX];

	if (!dot || dot == name || !dot[1] || strspn(name, ".") >= (size_t)(dot - name))
		return err_set(err, E_USAGE,
			"the folder beside '%s' gets its name without the suffix: call it NAME.yaml",
			path);
	(void)snprintf(site->path, sizeof(site->path), "%.*s.", (int)(name - path), path);
	if (!realpath(site->path, above))
		return err_errno(err, errno, "open '%s'", path);
	if (snprintf(site->path, PATH_MAX, "%s/%s", above[1] ? above : "", name) >
		PATH_MAX / 2)
		return err_errno(err, ENAMETOOLONG, "open '%s'", path);
	(void)snprintf(site->folder, PATH_MAX, "%.*s",
		(int)(strlen(site->path) - strlen(dot)), site->path);
	(void)str_copy(site->served_folder, PATH_MAX, site->folder);
	site->fd = open(site->folder, O_PATH | O_DIRECTORY | O_CLOEXEC);
	if (site->fd < 0 && errno == ENOTDIR && str_has_suffix(site->folder, ".yaml"))
		return err_errno(err, errno,
			"name a copy of NAME.yaml NAME.draft, with a single suffix: open '%s'",
			site->folder);
	if (site->fd < 0 && errno != ENOENT)
		return err_errno(err, errno, "open directory '%s'", site->folder);
	site->architectures = site_read_json(site, RECORD_SITE_ARCHITECTURES);
	return OOM_IF(!site->architectures, err);
}

/* What a person has put into a closed folder may have no mode of its own. mask is what stays of each. */
static int close_entries(const struct site *site, mode_t mask)
{
	struct strlist names CLEANUP(strlist_done) = STRLIST_INIT;
	struct stat status;

	TRY(fs_list(site->fd, ".", &names));
	for (size_t i = 0; i < names.count; i++) {
		const char *name = names.items[i];

		if (strcmp(name, "serve") != 0 && strcmp(name, "artifacts") != 0 &&
			fs_stat(site->fd, name, false, &status) == 0 &&
			!S_ISLNK(status.st_mode) && status.st_mode & 07777 & ~mask &&
			fchmodat(site->fd, name, status.st_mode & mask, 0) < 0)
			return -errno;
	}
	return 0;
}

/* The servers enter it as another user. Others must not read it, because that lets them hold its lock (seal_follow.c). */
static int set_mode(const struct site *site, struct err *err)
{
	struct stat status, document;
	mode_t mode;
	int rc = 0;

	if (fstat(site->fd, &status) < 0 || stat(site->path, &document) < 0)
		return err_errno(err, errno, "look at '%s'", site->path);
	if (status.st_mode & S_IWOTH || (status.st_uid && status.st_uid != geteuid() &&
						status.st_uid != document.st_uid))
		return err_set(err, E_TRUST,
			"another user can change '%s', and so the cluster's keys and what runs here as root: move the cluster file to a folder of your own; or, if you trust all that is in it, chown it to the document's owner, and chmod o-w it",
			site->folder);
	mode = (status.st_mode & 07770) | 0011;
	if (!(status.st_mode & S_IXOTH))
		rc = close_entries(site, status.st_mode & S_IXGRP ? 07770 : 07700);
	if (rc == 0 && mode != (status.st_mode & 07777) && fchmod(site->fd, mode) < 0)
		rc = -errno;
	return rc < 0 ? err_errno(err, -rc, "let the servers enter '%s'", site->folder)
		      : 0;
}

/* A copy that was made under a strict umask has such modes: nginx answers 404, and dnsmasq ends. They stay, because
 * a person may have closed a file of their own there. */
static void check_served(const struct site *site)
{
	struct stat status;

	if (fs_stat(site->fd, "serve", true, &status) == 0 && !(status.st_mode & S_IXOTH))
		screen_say_once(site->screen,
			"warning: the servers run as another user, and can serve nothing: in '%s/serve' run 'chmod a+x . tmp; chmod -R a+rX tftp www https page'",
			site->folder);
}

int site_make_folder(struct site *site, struct err *err)
{
	fd_close(&site->fd);
	if (mkdir(site->folder, 0711) < 0 && errno != EEXIST)
		return err_errno(err, errno, "make directory '%s'", site->folder);
	site->fd = open(site->folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (site->fd < 0)
		return err_errno(err, errno, "open directory '%s'", site->folder);
	if (record_check_format(site->fd, RECORD_SITE_FORMAT, err) < 0)
		return err_wrap(err, "in '%s'", site->folder);
	TRY(set_mode(site, err));
	check_served(site);
	if (render_ignore(site->env->sys, site->fd, "*\n", err) < 0)
		return err_wrap(err, "in '%s'", site->folder);
	TRY(fs_make_dirs(site->env->sys, site->fd, "serve/tmp", err));
	return fs_make_dirs(site->env->sys, site->fd, RECORD_SITE_SEALED, err);
}

static int check_dhcp(const struct cluster_serve *serve, struct err *err)
{
	struct address range[2];

	if (!serve->range && (serve->router || serve->dns.count))
		return err_set(err, E_ROLE,
			"serve.dhcp: 'router' and 'dns' go with 'range'; without that the site's DHCP server names them");
	if (serve->range && serve->relayed.count)
		return err_set(err, E_ROLE,
			"serve.dhcp: 'relayed' is for a site with a DHCP server of its own, and excludes 'range'");
	if (site_range(serve, range) && memcmp(range[0].bytes, range[1].bytes, 4) > 0)
		return err_set(
			err, E_ROLE, "serve.dhcp.range: write the lower one first");
	for (size_t i = 0; i < serve->relayed.count; i++)
		if (strchr(serve->relayed.items[i], ':'))
			return err_set(err, E_ROLE,
				"serve.dhcp.relayed: '%s' is no IPv4 subnet",
				serve->relayed.items[i]);
	return 0;
}

/* What is wrong on any host, so that `validate` refuses it too. */
static int check_settings(const struct cluster_serve *serve, struct err *err)
{
	if (serve->secure_boot && serve->ipxe_drivers)
		return err_set(err, E_ROLE,
			"serve.secureBoot replaces iPXE with GRUB: remove serve.ipxeDrivers");
	if (serve->node_os && serve->image)
		return err_set(err, E_ROLE,
			"serve.nodeOS and serve.image both name the OS: set only one of them");
	if (serve->http_port == serve->https_port)
		return err_set(
			err, E_ROLE, "serve.httpPort and serve.httpsPort must differ");
	if (serve->image && strstr(serve->image, "://") &&
		strncasecmp(serve->image, "https://", 8) != 0)
		return err_set(err, E_ROLE, "serve.image must be a file or an https URL");
	for (size_t i = 0; i < serve->mirrors.count; i++)
		if (strchr(serve->mirrors.items[i], '?'))
			return err_set(err, E_ROLE,
				"serve.mirrors: a URL cannot have a query, because '/artifacts/FILE' is appended to it");
	return check_dhcp(serve, err);
}

static int check_netboot(
	const struct site *site, const struct cluster_document *document, struct err *err)
{
	if (document->serve.netboot)
		return 0;
	for (const struct tree_node *key =
			tree_child(document->tree.root, "serve")->first;
		key; key = key->next)
		if (role_has_word(
			    "dhcp cmdline secureBoot ipxeDrivers kernel initramfs image nodeOS",
			    key->key) &&
			(!key->text || strcmp(key->text, "false") != 0))
			return err_set(err, E_ROLE,
				"serve.%s is for netbooted machines, and serve.netboot is false: set only one of them",
				key->key);
	for (size_t i = 0; i < document->machine_count; i++)
		if (!document->machines[i].match.cloud)
			screen_say_once(site->screen,
				"warning: %s cannot netboot, because serve.netboot is false; a cloud VM needs 'match: {cloud: true}'",
				document->machines[i].name);
	return 0;
}

int site_set_document(struct site *site, struct cluster_document *document, bool is_dry,
	struct err *err)
{
	const struct cluster_serve *serve = &site->document.serve;
	struct site_link link = {
		.address = address_from_ipv4((const uint8_t[]){192, 0, 2, 1}, 24)};
	struct site_first first;

	TRY(check_settings(&document->serve, err));
	TRY(check_netboot(site, document, err));
	TRY(cluster_file_check_inventory(site->path, document, site->fd, err));
	if (!is_dry)
		TRY(site_find_link(site->env, document, &link, err));
	TRY(OOM_IF(bmc_identify_machines(site, document) < 0, err));
	TRY(site_choose_first(site, document, &first, err));
	cluster_document_done(&site->document);
	site->document = *document;
	*document = (struct cluster_document){.tree = {0}};
	site->link = link;
	site->first = first;
	address_format(&link.address, site->host);
	if (serve->address)
		(void)str_copy(site->host, sizeof(site->host), serve->address);
	(void)snprintf(site->http, sizeof(site->http), "http://%s:%u", site->host,
		serve->http_port);
	(void)snprintf(site->https, sizeof(site->https), "https://%s:%u", site->host,
		serve->https_port);
	return 0;
}

/* Before this process writes its first roles, and before it generates CAs; otherwise nodes.c looks, without blocking. */
static int find_cluster(struct site *site, struct err *err)
{
	int rc = 1;

	site->has_probed = true;
	if (!site->document.version)
		return 0;
	if (!cluster_record_exists(site->fd) &&
		!(site_is_released(site, site->first.name) &&
			record_site_was_ready(site->fd)))
		rc = other_cluster_probe(site, err);
	return rc > 0 ? site_put_cluster_record(site, err) : rc;
}

int site_write(struct site *site, struct err *err)
{
	struct render_files files CLEANUP(render_files_done) = {.count = 0};
	struct buf warning CLEANUP(buf_done) = BUF_INIT;
	struct expiry expiries[EXPIRY_FILES];
	const bool is_start = !site->has_probed;
	/* The log has the machines' keys, from which their codes follow. */
	int log CLEANUP(fd_close) =
		fs_open_append(site->env->sys, site->fd, RECORD_SITE_LOG, 0600, err);

	if (log < 0)
		return log;
	TRY(record_stamp(site->env->sys, site->fd, RECORD_SITE_FORMAT, err));
	if (is_start || !fs_exists(site->fd, RECORD_SITE_PKI))
		TRY(find_cluster(site, err));
	site->is_blocked = other_cluster_blocks(site, &warning);
	if (site->is_blocked)
		screen_say(site->screen, "warning: %s", buf_text(&warning));
	TRY(change_check(site, err));
	TRY(version_select(site, false, err));
	TRY(site_write_registries(site, err));
	/* A mistake of the document shows in its roles, before anything is served anew. */
	TRY(site_make_roles(site, &files, err));
	TRY(page_write(site, err));
	TRY(site_write_boot(site, err));
	TRY(lineage_advance(site, err));
	TRY(site_put_roles(site, &files, err));
	TRY(change_commit(site, err));
	if (is_start) {
		expiry_read_all(site->fd, (int64_t)time(NULL), expiries);
		certificates_say(site, expiries, NULL);
	}
	return 0;
}

bool site_is_released(const struct site *site, const char *name)
{
	return *name && site->fd >= 0 && seal_was_compared(site->fd, name);
}

void site_done(struct site *site)
{
	cluster_document_done(&site->document);
	strlist_done(&site->digests);
	json_done(&site->addons);
	json_done(&site->architectures);
	fd_close(&site->fd);
}

bool site_find_change(const struct site *site, struct timespec *ret)
{
	struct strlist paths CLEANUP(strlist_done) = STRLIST_INIT;
	struct stat status;

	if (stat(site->path, &status) < 0)
		return false;
	*ret = status.st_ctim;
	inputs_list(site, &paths);
	for (size_t i = 0; i < paths.count; i++)
		if (stat(paths.items[i], &status) == 0 &&
			(status.st_ctime != ret->tv_sec
					? status.st_ctime > ret->tv_sec
					: status.st_ctim.tv_nsec > ret->tv_nsec))
			*ret = status.st_ctim;
	return true;
}
