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
#include "base/proc.h"
#include "crypto/verify.h"
#include "formats/json.h"
#include "kube/images/image_archive.h"
#include "kube/images/image_name.h"
#include "kube/images/image_program.h"
#include "site/store/store.h"

#define LOCK "SHA256SUMS"
/* A folder for all that is being made, so that what a kill leaves is found again. */
#define UNFINISHED "unfinished"
#define NOBODY 65534
#define NAME_SIZE 240
#define HOUR_MS 3600000U
/* The time in which the server of an optional file must answer. A firewall may drop the packets. */
#define PROBE_S 8U

extern char **environ;

struct artifact {
	struct site *site;
	const struct architecture *arch;
	enum site_artifact kind;
	const json_t *role; /* that may do without it, or NULL */
	unsigned int part;  /* of that role */
	bool is_optional;
	char name[NAME_SIZE];
	char source[PATH_MAX]; /* a URL, the name of an image, or a file */
	bool has_digest;       /* beside it on the server */
	bool is_one_frame;     /* an OS image is converted as earlier releases did */
	/* Makes the file at path. NULL: it is downloaded. */
	int (*make)(const struct artifact *artifact, const char *path,
		struct site_attempt *ret, struct err *err);
	char path[PATH_MAX], digest[65];
};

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

/* Reads a file once in the life of the process, unless it changes. */
static int hash_file(struct site *site, const char *path, char ret[65], struct err *err)
{
	int fd CLEANUP(fd_close) = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
	struct verify_sha256 *sha CLEANUP(verify_sha256_free) = NULL;
	char bytes[65536], stamp[128];
	struct stat st;
	ssize_t len;

	if (fd < 0 || fstat(fd, &st) < 0)
		return err_errno(err, errno, "open '%s'", path);
	if (!S_ISREG(st.st_mode) || !st.st_size)
		return err_set(err, E_FORMAT, "'%s' is empty, or no file", path);
	(void)snprintf(stamp, sizeof(stamp), "%llu %llu %lld %lld.%ld ",
		(unsigned long long)st.st_dev, (unsigned long long)st.st_ino,
		(long long)st.st_size, (long long)st.st_mtim.tv_sec, st.st_mtim.tv_nsec);
	for (size_t i = 0; i < site->digests.count; i++)
		if (str_has_prefix(site->digests.items[i], stamp))
			return !str_copy(ret, 65, site->digests.items[i] + strlen(stamp));
	TRY(verify_sha256_new(&sha, err));
	while ((len = read(fd, bytes, sizeof(bytes))) > 0)
		verify_sha256_update(sha, bytes, (size_t)len);
	if (len < 0)
		return err_errno(err, errno, "read '%s'", path);
	TRY(verify_sha256_finish(sha, ret, err));
	strlist_printf(&site->digests, "%s%s", stamp, ret);
	return 0;
}

struct sink {
	const struct site *site;
	const char *path;
	int fd;
};

static int write_piece(void *context, const void *bytes, size_t len, struct err *err)
{
	const struct sink *sink = context;
	int rc = fs_write_all(sink->site->env->sys, sink->fd, bytes, len);

	return rc < 0 ? err_errno(err, -rc, "write '%s'", sink->path) : 0;
}

static int request(const struct artifact *artifact, const struct fetch_request *what,
	struct buf *ret_body, struct site_attempt *ret, struct err *err)
{
	struct fetch_answer answer = {.status = 0};
	const int rc = fetch_small(artifact->site->fetch, what, &answer, err);

	if (ret_body)
		*ret_body = answer.body;
	*ret = (struct site_attempt){answer.retry_after_s, !answer.status};
	if (answer.status != 404)
		return rc;
	if (artifact->kind == SITE_KUBELET || artifact->kind == SITE_KUBECTL)
		return err_set(err, E_NOT_FOUND,
			"Kubernetes has no release %s at that source ('%s': HTTP status 404); correct 'version', or serve.sources.kubernetes",
			artifact->site->document.version, what->url);
	return err_set(
		err, E_NOT_FOUND, "'%s' does not exist (HTTP status 404)", what->url);
}

/* Each project names the file with the digest in its own way. */
static void name_digest(const struct artifact *artifact, char ret[PATH_MAX])
{
	const char *url = artifact->source, *query = url + strcspn(url, "?#");
	const char *end = artifact->kind == SITE_RUNC
				  ? memrchr(url, '/', (size_t)(query - url))
				  : query;

	(void)snprintf(ret, PATH_MAX, "%.*s%s%s", (int)(end - url), url,
		artifact->kind == SITE_RUNC ? "/runc.sha256sum"
		: artifact->kind == SITE_CONTAINERD || artifact->kind == SITE_HELM
			? ".sha256sum"
			: ".sha256",
		query);
}

/* Over HTTPS from a server that this host trusts: no digest is known before. */
static int download(const struct artifact *artifact, const char *path,
	struct site_attempt *ret, struct err *err)
{
	struct site *site = artifact->site;
	struct buf published CLEANUP(buf_done) = BUF_INIT;
	int fd CLEANUP(fd_close) =
		open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0644);
	struct sink sink = {site, path, fd};

	char url[PATH_MAX], digest[65];

	if (fd < 0)
		return err_errno(err, errno, "make '%s'", path);
	name_digest(artifact, url);
	if (artifact->has_digest)
		TRY(request(artifact,
			&(struct fetch_request){.url = url,
				.limit = FS_TEXT_MAX,
				.max_ms = artifact->is_optional ? 1000 * PROBE_S : 0},
			&published, ret, err));
	if (strcasestr(buf_text(&published), "<html"))
		return err_set(err, E_FORMAT,
			"'%s' is a web page, not a digest: if it is the login page of a proxy or portal, log in or set https_proxy",
			url);
	TRY(request(artifact,
		&(struct fetch_request){.url = artifact->source,
			.limit = SIZE_MAX / 2,
			.max_ms = 12 * HOUR_MS,
			.write = write_piece,
			.context = &sink},
		NULL, ret, err));
	TRY(hash_file(site, path, digest, err));
	if (artifact->has_digest && !strcasestr(buf_text(&published), digest))
		return err_set(err, E_DIGEST,
			"'%s' has not the digest that is published beside it: try again, or take another source",
			artifact->source);
	return 0;
}

/* The message has the last line that the program has written. ret_lacks_runtime is for os_image.py, whose other warnings
 * are shown; or NULL. */
static int run(const struct site *site, const char *const *argv, bool *ret_lacks_runtime,
	struct err *err)
{
	const struct proc_spec spec = {
		.argv = argv, .envp = (const char *const *)environ};
	struct proc_result result CLEANUP(proc_result_done) = {.status = 0};
	const char *last = "";
	char how[64];

	TRY(proc_run(site->env->sys, &spec, &result, err));
	for (char *rest = result.output.bytes, *line; (line = strsep(&rest, "\n"));) {
		const char *words =
			strstr(line, "msg=\""); /* skopeo has the time before them */

		last = words ? words + strlen("msg=") : *line ? line : last;
		if (ret_lacks_runtime && strstr(line, "neither containerd nor Docker"))
			*ret_lacks_runtime = true;
		else if (ret_lacks_runtime && str_has_prefix(line, "warning: "))
			screen_say(site->screen, "%s", line);
	}
	proc_result_text(&result, how, sizeof(how));
	return result.status ? err_set(err, E_CHILD, "%s: %s", str_base_name(argv[0]),
				       *last ? last : how)
			     : 0;
}

/* skopeo has one exit status for all failures. Registries also answer "denied" for a name that does not exist. */
static int classify_pull(struct site_attempt *ret, struct err *err)
{
	static const char *const absent[] = {"manifest unknown", "name unknown",
		"not found", "404 Not Found", "404 (Not Found)", "StatusCode: 404",
		"denied", "unauthorized", "Forbidden", "StatusCode: 403", "HTTP 403"};
	static const char *const permanent[] = {"x509:", "Invalid ", "no space left",
		"no image found", "permission denied"};

	ret->is_unreachable =
		strstr(err->text, "dial ") || strstr(err->text, "deadline exceeded");
	if (err->code == -E_CHILD &&
		!str_contains_any(err->text, permanent, ARRAY_LEN(permanent)))
		err->code = str_contains_any(err->text, absent, ARRAY_LEN(absent))
				    ? -E_NOT_FOUND
				    : -E_NET;
	return err->code;
}

/* skopeo copies an image without an index whatever its architecture is. */
static int check_platform(
	const struct artifact *artifact, const char *path, struct err *err)
{
	int fd CLEANUP(fd_close) = open(path, O_RDONLY | O_CLOEXEC);
	struct strlist names CLEANUP(strlist_done) = STRLIST_INIT,
			     warnings CLEANUP(strlist_done) = STRLIST_INIT;

	if (image_archive_names(fd, path, &names, &warnings, NULL) == 0 && names.count &&
		image_program_is_foreign(fd,
			&(struct image_program){.image = strchr(names.items[0], ' ') + 1,
				.goarch = artifact->arch->go}))
		return err_set(err, E_NOT_FOUND, "'%s' is not built for %s",
			artifact->source, artifact->arch->go);
	return 0;
}

/* prefix begins the command's options for the registry. skopeo takes each *.crt of a folder for a CA. */
static int run_skopeo(const struct artifact *artifact, const char *const *command,
	const char *prefix, struct err *err)
{
	const struct site *site = artifact->site;
	const struct str_path bundle = str_path("%s/" SITE_REGISTRY_CAS, site->folder);
	const char *ca = fs_exists(site->fd, SITE_REGISTRY_CAS) ? bundle.text
								: site->ca_path,
		   *words[16] = {NULL};
	struct strlist argv CLEANUP(strlist_done) = STRLIST_INIT;
	char program[PATH_MAX], folder[PATH_MAX], from[PATH_MAX], to[PATH_MAX];

	TRY(site_find_program("skopeo", "skopeo", program, err));
	path_of(site, UNFINISHED "/ca.crt", to);
	if (ca && (!realpath(ca, from) || (symlink(from, to) < 0 && errno != EEXIST)))
		return err_errno(err, errno, "hand '%s' to skopeo", ca);
	path_of(site, UNFINISHED, folder);
	strlist_add(&argv, program);
	if (site->document.shared.registry_count)
		strlist_printf(&argv, "--registries-conf=%s/" SITE_MIRRORS, site->folder);
	strlist_add_words(&argv, (const char *[]){"--override-os=linux",
					 PATH("--override-arch=%s", artifact->arch->go),
					 "--tmpdir", folder, NULL});
	strlist_add_words(&argv, command);
	if (fs_exists(site->fd, SITE_LOGINS))
		strlist_printf(&argv, "%sauthfile=%s/" SITE_LOGINS, prefix, site->folder);
	if (ca)
		strlist_printf(&argv, "%scert-dir=%s", prefix, folder);
	TRY(OOM_IF(argv.failed, err));
	memcpy(words, argv.items, argv.count * sizeof(*words));
	return run(site, words, NULL, err);
}

/* skopeo takes what follows a colon in the path for the image's name. Its timeout would also limit a copy. */
static int pull_image(const struct artifact *artifact, const char *path,
	struct site_attempt *ret, struct err *err)
{
	char name[IMAGE_NAME_SIZE];
	const struct str_path from = str_path("docker://%s",
				      image_name_normalize(artifact->source, name)),
			      to = str_path("oci-archive:%s:%s", path, name),
			      timeout = str_path("--command-timeout=%us", PROBE_S);
	const char *const probe[] = {timeout.text, "inspect", "--raw", from.text, NULL};
	const char *const copy[] = {
		"copy", "--quiet", "--remove-signatures", from.text, to.text, NULL};

	if (strchr(path, ':'))
		return err_set(err, E_USAGE,
			"skopeo takes no path with a colon: move the cluster file to another folder");
	if ((artifact->is_optional && run_skopeo(artifact, probe, "--", err) < 0) ||
		run_skopeo(artifact, copy, "--src-", err) < 0)
		return classify_pull(ret, err);
	return check_platform(artifact, path, err);
}

static int convert_os(const struct artifact *artifact, const char *path,
	struct site_attempt *ret UNUSED, struct err *err)
{
	char program[PATH_MAX], script[PATH_MAX], folder[PATH_MAX], made[PATH_MAX];
	bool lacks_runtime = false;

	TRY(site_find_program("python3", "python3 qemu-utils zstd", program, err));
	if (!site_find_stock("os_image.py", script))
		return err_set(err, E_NOT_FOUND,
			"os_image.py is not beside this program: install the package anew");
	path_of(artifact->site, UNFINISHED, folder);
	path_of(artifact->site, UNFINISHED "/converted.raw.zst", made);
	TRY(run(artifact->site,
		(const char *[]){program, script, "--out", folder, "--name", "converted",
			"--arch", artifact->arch->go, artifact->source,
			artifact->is_one_frame ? "--one-frame" : NULL, NULL},
		&lacks_runtime, err));
	if (lacks_runtime)
		TRY(site_need_runtime(artifact->site, err));
	return rename(made, path) < 0 ? err_errno(err, errno, "rename '%s'", made) : 0;
}

/* A copy, because an upgrade of the package must not change a file that a role names. */
static int copy_os(const struct artifact *artifact, const char *path,
	struct site_attempt *ret UNUSED, struct err *err)
{
	char program[PATH_MAX];

	TRY(site_find_program("cp", "coreutils", program, err));
	return run(artifact->site,
		(const char *[]){program, artifact->source, path, NULL}, NULL, err);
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

static int check_lock(
	const struct artifact *artifact, const char *locked, bool is_new, struct err *err)
{
	if (!*locked || strcasecmp(locked, artifact->digest) == 0)
		return 0;
	return err_set(err, E_DIGEST,
		"%s '%s' has another digest than '%s/artifacts/" LOCK
		"' says: %sremove its line there to accept it",
		is_new ? "what was fetched as" : "the file", artifact->name,
		artifact->site->folder,
		is_new ? "" : "rename the file to have it fetched again, or ");
}

static int create(const void *context, struct site_attempt *ret, struct err *err)
{
	const struct artifact *artifact = context;
	char path[PATH_MAX];

	path_of(artifact->site, UNFINISHED "/file", path);
	(void)unlink(path); /* of the previous attempt */
	return (artifact->make ? artifact->make : download)(artifact, path, ret, err);
}

/* The file gets its name when it is whole, and durable. */
static int bring(struct artifact *artifact, const char *locked, struct err *err)
{
	struct site *site = artifact->site;
	int fd CLEANUP(fd_close) = -1, folder CLEANUP(fd_close) = -1;
	char part[PATH_MAX], image[IMAGE_NAME_SIZE];
	int rc;

	path_of(site, "", part);
	if ((mkdir(part, 0755) < 0 && errno != EEXIST) ||
		(folder = open(part, O_RDONLY | O_DIRECTORY | O_CLOEXEC)) < 0)
		return err_errno(err, errno, "open directory '%s'", part);
	TRY(fs_remove_tree(site->env->sys, folder, UNFINISHED, err));
	if (mkdirat(folder, UNFINISHED, 0700) < 0)
		return err_errno(err, errno, "make directory '%s" UNFINISHED "'", part);
	path_of(site, UNFINISHED "/file", part);
	screen_say(site->screen, "%s %s%s",
		artifact->make == convert_os ? "converting"
		: artifact->make == copy_os  ? "copying"
					     : "fetching",
		artifact->source,
		artifact->kind == SITE_IMAGE
			? site_arch_tag(" for ", artifact->arch, "").text
			: "");
	rc = site_retry(site,
		&(struct site_download){
			artifact->kind == SITE_IMAGE
				? image_name_normalize(artifact->source, image)
				: artifact->source,
			PATH("%s/artifacts/" UNFINISHED, site->folder),
			artifact->is_optional},
		create, artifact, err);
	if (rc == 0)
		rc = hash_file(site, part, artifact->digest, err);
	if (rc == 0)
		rc = check_lock(artifact, locked, true, err);
	if (rc == 0 &&
		((fd = open(part, O_RDONLY | O_CLOEXEC)) < 0 || fchmod(fd, 0644) < 0 ||
			fsync(fd) < 0 || rename(part, artifact->path) < 0))
		rc = err_errno(err, errno, "write '%s'", artifact->path);
	IGNORE_RESULT(fs_remove_tree(
		site->env->sys, folder, UNFINISHED, NULL)); /* or the next time */
	return rc;
}

/* An image without a role is an add-on's, which the nodes can pull themselves. */
static bool is_optional(const struct artifact *artifact)
{
	struct site *site = artifact->site;

	if (artifact->role)
		return site_did_without(site, artifact->role, artifact->part);
	return artifact->kind == SITE_IMAGE &&
	       fs_exists(site->fd, PATH("roles/%s.yaml", site->first.name)) &&
	       !site_role_had(site, site->first.name, artifact->name);
}

/* Returns 1 if nothing may be fetched, or if the role does without the file. */
static int get_missing(struct artifact *artifact, const char *locked, struct err *err)
{
	struct site *site = artifact->site;
	int rc;

	if (!artifact->site->fetch) {
		if (!artifact->site->hides_downloads)
			screen_say_once(artifact->site->screen, "not fetched yet: %s%s",
				artifact->source,
				artifact->kind == SITE_IMAGE
					? site_arch_tag(" for ", artifact->arch, "").text
					: "");
		return 1;
	}
	artifact->is_optional = is_optional(artifact);
	if (artifact->role && artifact->is_optional &&
		json_object_get(site->artifacts, artifact->name))
		return 1; /* it has failed for another role */
	rc = bring(artifact, locked, err);
	if (rc == -E_DIGEST && artifact->make == convert_os) {
		artifact->is_one_frame = true;
		rc = bring(artifact, locked, err);
	}
	if (rc < 0 && artifact->role && artifact->is_optional) {
		screen_say(site->screen, "warning: the roles still lack '%s': %s",
			artifact->name, err->text);
		(void)json_object_set_new(site->artifacts, artifact->name, json_false());
		*err = (struct err)ERR_INIT;
		return 1;
	}
	if (rc == -E_NOT_FOUND && artifact->kind == SITE_IMAGE)
		return err_wrap(err,
			"an image does not exist or access is denied (check 'version' and 'images'; serve.md, \"Downloads\")");
	if (rc == 0 || rc == -E_DIGEST || rc == -E_NOT_FOUND)
		return rc;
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

/* Fills in path and digest. Returns 1 when it is missing. */
static int get(struct artifact *artifact, struct err *err)
{
	struct site *site = artifact->site;
	struct buf lock CLEANUP(buf_done) = BUF_INIT;
	int folder CLEANUP(fd_close) = -1, rc;
	char path[PATH_MAX], locked[65];

	path_of(site, "", path);
	TRY(site_read_lock(site, &lock, err));
	look_up(artifact, &lock, locked);
	path_of(site, artifact->name, artifact->path);
	if (access(artifact->path, F_OK) < 0 &&
		(rc = get_missing(artifact, locked, err)) != 0)
		return rc;
	TRY(hash_file(site, artifact->path, artifact->digest, err));
	if (*locked || !site->fetch)
		return check_lock(artifact, locked, false, err);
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
		TRY(hash_file(artifact->site, original.path, original.digest, err));
	} else if (strstr(given, "://")) {
		TRY(verify_sha256_of(
			original.source, strlen(original.source), original.digest, err));
		make_name(original.name, "original-%.16s", original.digest);
		if ((rc = get(&original, err)) != 0)
			return rc;
	} else {
		site_path_beside(artifact->site, original.source, original.path);
		if (hash_file(artifact->site, original.path, original.digest, err) < 0)
			return err_wrap(err, "serve.image");
	}
	make_name(artifact->name, "%sos-%.16s.raw.zst", site_arch_tag("", arch, "-").text,
		original.digest);
	(void)str_copy(artifact->source, PATH_MAX, original.path);
	artifact->make = given ? convert_os : copy_os;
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
		artifact->make = pull_image;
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
	if (*ret)
		return 0;
	rc = describe(artifact, artifact->kind, source, err);
	if (rc == 0)
		rc = get(artifact, err);
	if (rc < 0 || (rc > 0 && site->fetch))
		return rc < 0 ? rc : 0;
	if (site->fetch)
		check_readable(artifact);
	if (rc > 0) /* a role is checked as it will be */
		(void)snprintf(artifact->digest, sizeof(artifact->digest), "%064d", 0);
	*ret = json_pack("{s:o, s:s}", "url",
		json_sprintf("%s/artifacts/%s", site->http, artifact->name), "sha256",
		artifact->digest);
	(void)json_object_set_new(site->artifacts, key.bytes, json_copy(*ret));
	return OOM_IF(!*ret, err);
}

int site_artifact(struct site *site, const struct architecture *arch,
	enum site_artifact kind, const char *source, json_t **ret, struct err *err)
{
	return provide(&(struct artifact){.site = site, .arch = arch, .kind = kind},
		source, ret, err);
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
