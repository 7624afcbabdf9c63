/* SPDX-License-Identifier: MIT */
#include "site/site.h"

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
#include "site/render/render.h"
#include "site/seal/seal.h"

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

bool site_role_had(const struct site *site, const char *name, const char *text)
{
	struct buf before CLEANUP(buf_done) = BUF_INIT;

	return fs_read(site->fd, PATH("roles/%s.yaml", name), ROLE_BYTES_MAX, &before,
		       NULL) == 0 &&
	       strstr(buf_text(&before), text);
}

bool site_is_for_cloud(const json_t *role)
{
	return json_is_true(json_object_get(json_object_get(role, "match"), "cloud"));
}

const char *site_owner_of_role(const json_t *role)
{
	const char *group = json_text_at(
		json_object_get(json_object_get(role, "cluster"), "credential"), "group");

	return *group ? group : json_text_at(role, "name");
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
	json_done(&site->os_images);
	json_done(&site->architectures);
	fd_close(&site->fd);
}
