/* SPDX-License-Identifier: MIT */
/*
 * The folder "artifacts": what the machines download, fetched once. Its file SHA256SUMS is the lock: a file that it
 * names must have that digest, whether it was fetched or came on a disk. The folder and its files may be links to
 * another disk, so that they are opened by their whole paths.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/fsuid.h>
#include <unistd.h>

#include "base/fs.h"
#include "crypto/verify.h"
#include "formats/json.h"
#include "site/inputs.h"
#include "site/store/parts.h"

#define NOBODY 65534
#define PLACEHOLDER "0000000000000000000000000000000000000000000000000000000000000000"

/* The results of get(), besides 0 and errors. */
enum { NOT_YET = 1, LACKING };

static void path_of(const struct site *site, const char *name, char ret[PATH_MAX])
{
	(void)snprintf(ret, PATH_MAX, "%s/artifacts/%s", site->folder, name);
}

/* Names go into URLs as they are. */
static void PRINTF(2, 3) make_name(char ret[NAME_SIZE], const char *fmt, ...)
{
	va_list args;

	va_start(args, fmt);
	(void)vsnprintf(ret, NAME_SIZE, fmt, args);
	va_end(args);
	while (*(
		ret += strspn(ret,
			"abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-")))
		*ret = '_';
}

/* The digest that the lock has for the artifact, "" without one. A person may have made it from another folder. */
static void look_up(const struct artifact *artifact, const struct buf *lock, char ret[65])
{
	for (const char *line = buf_text(lock); *line; line += strspn(line, "\r\n")) {
		char name[NAME_SIZE];

		if (sscanf(line, "%64[0-9a-fA-F]%*[ \t*]%239[^\r\n]", ret, name) == 2 &&
			strcmp(str_base_name(name), artifact->name) == 0)
			return;
		line += strcspn(line, "\n");
	}
	ret[0] = '\0';
}

int store_check_lock(const struct artifact *artifact, bool is_new, struct err *err)
{
	if (!*artifact->locked || strcasecmp(artifact->locked, artifact->digest) == 0)
		return 0;
	return err_set(err, E_DIGEST,
		"%s '%s' has another digest than '%s/artifacts/" LOCK
		"' says: %sremove its line there to accept it",
		is_new ? "what was fetched as" : "the file", artifact->name,
		artifact->site->folder,
		is_new ? "" : "rename the file to have it fetched again, or ");
}

/* A role that did without the file gets it only from a saved cluster file, so that renewing the roles never waits for it. */
static int get_optional(struct artifact *artifact, struct err *err)
{
	struct site *site = artifact->site;
	int rc;

	if (site->jobs->owner != JOB_FOR_FILE ||
		json_object_get(site->artifacts, artifact->name))
		return LACKING;
	rc = store_bring(artifact, err);
	if (rc >= 0)
		return rc;
	screen_say(site->screen, "warning: the roles still lack '%s': %s", artifact->name,
		err->text);
	(void)json_object_set_new(site->artifacts, artifact->name, json_false());
	*err = (struct err)ERR_INIT;
	return LACKING;
}

static int get_missing(struct artifact *artifact, struct err *err)
{
	struct site *site = artifact->site;
	int rc;

	if (!site->fetch) {
		if (!site->hides_downloads)
			screen_say_once(site->screen, "not fetched yet: %s%s",
				artifact->source,
				artifact->kind == SITE_IMAGE
					? site_arch_tag(" for ", artifact->arch, "").text
					: "");
		return NOT_YET;
	}
	artifact->is_optional =
		artifact->role ? site_did_without(site, artifact->role, artifact->part)
			       : artifact->kind == SITE_IMAGE;
	if (artifact->role && artifact->is_optional)
		return get_optional(artifact, err);
	rc = store_bring(artifact, err);
	if (rc == -E_NOT_FOUND && artifact->kind == SITE_IMAGE)
		return err_wrap(err,
			"an image does not exist or access is denied (check 'version' and 'images'; serve.md, \"Downloads\")");
	if (rc >= 0 || rc == -E_DIGEST || rc == -E_NOT_FOUND)
		return rc;
	if (artifact->origin == ORIGIN_CONVERSION)
		return err_wrap(err, "serve.image");
	return err_wrap(err, "no '%s' (see how-to/offline.md)", artifact->path);
}

/* What came on a disk has the modes of that disk. Only root can ask in another user's name. */
static void check_readable(const struct artifact *artifact)
{
	const struct site *site = artifact->site;
	int fd CLEANUP(fd_close) = -1;
	char path[PATH_MAX + NAME_SIZE + 16];

	(void)snprintf(path, sizeof(path), "%s/artifacts/%s", site->served_folder,
		artifact->name);
	(void)setfsgid(NOBODY);
	(void)setfsuid(NOBODY);
	fd = open(path, O_RDONLY | O_CLOEXEC);
	(void)setfsuid(geteuid());
	(void)setfsgid(getegid());
	if (fd < 0)
		screen_say_once(site->screen,
			"warning: nginx runs as another user, and cannot read all of '%s/artifacts': chmod -R a+rX that folder; a link must be absolute, and lead to a folder that all users may enter",
			site->folder);
}

int site_read_lock(const struct site *site, struct buf *ret, struct err *err)
{
	int folder CLEANUP(fd_close) = open(
		PATH("%s/artifacts", site->folder), O_RDONLY | O_DIRECTORY | O_CLOEXEC);

	return folder >= 0 && fs_exists(folder, LOCK)
		       ? fs_read(folder, LOCK, FS_TEXT_MAX, ret, err)
		       : 0;
}

/* Fills in path and digest. */
static int get(struct artifact *artifact, struct err *err)
{
	struct site *site = artifact->site;
	struct buf lock CLEANUP(buf_done) = BUF_INIT;
	int folder CLEANUP(fd_close) = -1, rc;
	char path[PATH_MAX];

	path_of(site, "", path);
	TRY(site_read_lock(site, &lock, err));
	look_up(artifact, &lock, artifact->locked);
	path_of(site, artifact->name, artifact->path);
	if (access(artifact->path, F_OK) < 0)
		TRY(get_missing(artifact, err));
	TRY(store_hash_file(site, artifact->path, artifact->digest, err));
	if (*artifact->locked || !site->fetch)
		return store_check_lock(artifact, false, err);
	folder = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	TRY(OOM_IF(buf_printf(&lock, "%s%s  %s\n",
			   lock.len && lock.bytes[lock.len - 1] != '\n' ? "\n" : "",
			   artifact->digest, artifact->name) < 0,
		err));
	rc = fs_replace(site->env->sys, folder, LOCK,
		&(struct fs_content){lock.bytes, lock.len, 0644}, NULL);
	if (rc < 0) /* a disk that is read-only */
		screen_say_once(site->screen,
			"warning: files that '%s" LOCK "' lacks are served unchecked: %s",
			path, strerror(-rc));
	return 0;
}

/* What is served is named after the digest of what it was made of. A URL is fetched once, under a name that has nothing
 * of its text: that may hold a token, and everybody can read the lock. */
static int describe_os(struct artifact *artifact, struct err *err)
{
	const char *given = artifact->site->document.serve.image;
	struct artifact original = {.site = artifact->site,
		.kind = SITE_OS,
		.role = artifact->role,
		.part = SITE_OS};
	const struct architecture *arch = artifact->arch;
	int rc;

	artifact->role = NULL; /* a conversion is not a download */
	if (given &&
		site_arch_rename(artifact->site, arch, given, original.source, err) < 0)
		return err_wrap(err, "serve.image");
	if (!given) {
		if (!site_arch_find_stock(arch, "node-os.raw.zst", original.path))
			return err_set(err, E_NOT_FOUND,
				"serve.nodeOS: the node OS is not installed: install the package promenade-%s, which 'make %sdeb' builds; or put its node-os.raw.zst beside that architecture's vmlinuz",
				arch == ARCHITECTURE_OWN ? "node-os" : arch->debian,
				arch == ARCHITECTURE_OWN ? ""
							 : PATH("ARCH=%s ", arch->go));
		TRY(store_hash_file(artifact->site, original.path, original.digest, err));
	} else if (strstr(given, "://")) {
		TRY(verify_sha256_of(
			original.source, strlen(original.source), original.digest, err));
		make_name(original.name, "original-%.16s", original.digest);
		if ((rc = get(&original, err)) != 0)
			return rc;
	} else {
		site_path_beside(artifact->site, original.source, original.path);
		rc = inputs_check_complete(original.path, err);
		if (rc == 0)
			rc = store_hash_file(
				artifact->site, original.path, original.digest, err);
		if (rc != 0)
			return rc < 0 ? err_wrap(err, "serve.image") : rc;
	}
	make_name(artifact->name, "%sos-%.16s.raw.zst", site_arch_tag("", arch, "-").text,
		original.digest);
	(void)str_copy(artifact->source, PATH_MAX, original.path);
	artifact->origin = given ? ORIGIN_CONVERSION : ORIGIN_COPY;
	return 0;
}

static int describe(struct artifact *artifact, enum site_artifact kind,
	const char *source, struct err *err)
{
	const struct cluster_document *document = &artifact->site->document;
	const char *base = document->serve.kubernetes_url, *tag;
	const struct str_path prefix = site_arch_tag("", artifact->arch, "-");

	artifact->kind = kind;
	artifact->has_digest = kind != SITE_IMAGE && kind != SITE_OS;
	switch (kind) {
	case SITE_KUBELET:
	case SITE_KUBECTL:
		tag = kind == SITE_KUBELET ? "kubelet" : "kubectl";
		make_name(
			artifact->name, "%s%s-v%s", prefix.text, tag, document->version);
		(void)snprintf(artifact->source, PATH_MAX, "%s%sv%s/bin/linux/%s/%s",
			base, str_has_suffix(base, "/") ? "" : "/", document->version,
			artifact->arch->go, tag);
		break;
	case SITE_CONTAINERD:
	case SITE_RUNC:
	case SITE_CRICTL:
	case SITE_HELM:
	case SITE_CNI:
		/* Helm runs on this host, whatever the machines are. */
		if (site_arch_rename(artifact->site, artifact->arch, source,
			    artifact->source, err) < 0 &&
			kind != SITE_HELM)
			return err_wrap(err, "serve.sources");
		source = artifact->source;
		/* Many URLs end in the same name, and a query may hold a token. */
		TRY(verify_sha256_of(source, strlen(source), artifact->digest, err));
		tag = (const char *)memrchr(source, '/', strcspn(source, "?#")) + 1;
		make_name(artifact->name, "%s-%.8s-%.*s",
			kind == SITE_CNI    ? "cni"
			: kind == SITE_HELM ? "tool"
					    : "runtime",
			artifact->digest, (int)strcspn(tag, "?#"), tag);
		break;
	case SITE_IMAGE:
		make_name(artifact->name, "%simage-%.220s.tar", prefix.text, source);
		(void)str_copy(artifact->source, PATH_MAX, source);
		artifact->origin = ORIGIN_REGISTRY;
		break;
	case SITE_OS:
		return describe_os(artifact, err);
	}
	return 0;
}

bool site_knows_artifact(struct site *site, enum site_artifact kind, const char *source)
{
	struct buf lock CLEANUP(buf_done) = BUF_INIT;

	if (site_read_lock(site, &lock, NULL) < 0)
		return false;
	for (size_t i = 0; i < ARCH_COUNT; i++) {
		struct artifact artifact = {.site = site, .arch = &architectures[i]};

		if (describe(&artifact, kind, source, &(struct err)ERR_INIT) < 0)
			continue;
		look_up(&artifact, &lock, artifact.digest);
		path_of(site, artifact.name, artifact.path);
		if (*artifact.digest || access(artifact.path, F_OK) == 0)
			return true;
	}
	return false;
}

static int provide(
	struct artifact *artifact, const char *source, json_t **ret, struct err *err)
{
	struct site *site = artifact->site;
	struct buf key CLEANUP(buf_done) = BUF_INIT;
	int rc;

	TRY(OOM_IF(buf_printf(&key, "%s %d %s", artifact->arch->go, (int)artifact->kind,
			   source ? source : "") < 0,
		err));
	*ret = json_copy(json_object_get(site->artifacts, key.bytes));
	if (!*ret && site->jobs && site->jobs->owner != JOB_FOR_FILE)
		*ret = json_copy(json_object_get(site->os_images, key.bytes));
	if (*ret)
		return 0;
	rc = describe(artifact, artifact->kind, source, err);
	if (rc == 0)
		rc = get(artifact, err);
	if (rc < 0 || rc == LACKING)
		return rc < 0 ? rc : 0;
	if (rc == NOT_YET) /* a role is checked as it will be */
		(void)str_copy(artifact->digest, sizeof(artifact->digest), PLACEHOLDER);
	else if (site->fetch)
		check_readable(artifact);
	*ret = json_pack("{s:o, s:s}", "url",
		json_sprintf("%s/artifacts/%s", site->http, artifact->name), "sha256",
		artifact->digest);
	(void)json_object_set_new(site->artifacts, key.bytes, json_copy(*ret));
	if (rc == 0 && artifact->kind == SITE_OS)
		(void)json_object_set_new(site->os_images, key.bytes, json_copy(*ret));
	return OOM_IF(!*ret, err);
}

int site_artifact(struct site *site, const struct architecture *arch,
	enum site_artifact kind, const char *source, json_t **ret, struct err *err)
{
	return provide(&(struct artifact){.site = site, .arch = arch, .kind = kind},
		source, ret, err);
}

bool site_artifact_is_ready(const json_t *artifact)
{
	return artifact && strcmp(json_text_at(artifact, "sha256"), PLACEHOLDER) != 0;
}

bool site_has_image(struct site *site, const struct architecture *arch, const char *name)
{
	struct artifact artifact = {.site = site, .arch = arch};

	if (describe(&artifact, SITE_IMAGE, name, &(struct err)ERR_INIT) < 0)
		return false;
	path_of(site, artifact.name, artifact.path);
	return access(artifact.path, F_OK) == 0;
}

int site_role_artifact(struct site *site, const json_t *role, unsigned int part,
	const char *source, json_t **ret, struct err *err)
{
	struct artifact artifact = {.site = site,
		.arch = site_arch_of_role(role),
		.kind = part > SITE_OS ? SITE_IMAGE : (enum site_artifact)part,
		.role = role,
		.part = part};

	return provide(&artifact, source, ret, err);
}
