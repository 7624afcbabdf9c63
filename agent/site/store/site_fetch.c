/* SPDX-License-Identifier: MIT */
/* The jobs that download, convert or hash one file. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/fs.h"
#include "base/proc.h"
#include "crypto/verify.h"
#include "kube/config/registry.h"
#include "kube/images/image_archive.h"
#include "kube/images/image_name.h"
#include "kube/images/image_program.h"
#include "site/store/parts.h"

/* A directory for all that is being made, so that what a kill leaves is found again. */
#define UNFINISHED RECORD_SITE_ARTIFACTS "/unfinished"
#define HOUR_MS 3600000U
/* The time in which the server of an optional file must answer. A firewall may drop the packets. */
#define PROBE_S 8U
/* Up to this size, hashing a file takes less time than a job. */
#define SMALL_BYTES (4 << 20)

extern char **environ;

struct hashing {
	const char *path, *stamp;
	int fd;
};

static int hash(void *context, const char *directory UNUSED, struct job_result *ret)
{
	const struct hashing *hashing = context;
	struct verify_sha256 *sha CLEANUP(verify_sha256_free) = NULL;
	char bytes[65536], digest[65];
	ssize_t len;

	TRY(verify_sha256_new(&sha, &ret->err));
	while ((len = read(hashing->fd, bytes, sizeof(bytes))) > 0)
		verify_sha256_update(sha, bytes, (size_t)len);
	if (len < 0)
		return err_errno(&ret->err, errno, "read '%s'", hashing->path);
	TRY(verify_sha256_finish(sha, digest, &ret->err));
	(void)snprintf(ret->digest, sizeof(ret->digest), "%s%s", hashing->stamp, digest);
	return 0;
}

int store_hash_file(struct site *site, const char *path, char ret[65], struct err *err)
{
	int fd CLEANUP(fd_close) = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
	struct job_result result;
	char stamp[128];
	struct job_spec spec = {.key = stamp,
		.kind = JOB_LOCAL,
		.run = hash,
		.context = &(struct hashing){path, stamp, fd}};
	struct stat st;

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
	TRY(st.st_size > SMALL_BYTES ? job_need(site, &spec, &result, err)
				     : job_run_here(&spec, &result, err));
	strlist_add(&site->digests, result.digest);
	return !str_copy(ret, 65, result.digest + strlen(stamp));
}

/* A file in the directory of the job. */
static struct str_path unfinished(const struct artifact *artifact, const char *name)
{
	return str_path("%s/%s/%s", artifact->site->folder, artifact->directory, name);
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
	*ret = (struct site_attempt){
		.retry_after_s = answer.retry_after_s, .is_unreachable = !answer.status};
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
	TRY(store_hash_file(site, path, digest, err));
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
		.argv = argv, .envp = (const char *const *)environ, .shares_group = true};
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
	ret->is_limited = strstr(err->text, "toomanyrequests") ||
			  strcasestr(err->text, "too many requests");
	if (ret->is_limited)
		err->code = -E_NOT_YET;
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
	const struct str_path folder = unfinished(artifact, ""),
			      to = unfinished(artifact, "ca.crt");
	char program[PATH_MAX], from[PATH_MAX];

	TRY(site_find_program("skopeo", "skopeo", program, err));
	if (ca &&
		(!realpath(ca, from) || (symlink(from, to.text) < 0 && errno != EEXIST)))
		return err_errno(err, errno, "hand '%s' to skopeo", ca);
	strlist_add(&argv, program);
	if (site->document.shared.registry_count)
		strlist_printf(&argv, "--registries-conf=%s/" SITE_MIRRORS, site->folder);
	strlist_add_words(&argv, (const char *[]){"--override-os=linux",
					 PATH("--override-arch=%s", artifact->arch->go),
					 "--tmpdir", folder.text, NULL});
	strlist_add_words(&argv, command);
	if (fs_exists(site->fd, SITE_LOGINS))
		strlist_printf(&argv, "%sauthfile=%s/" SITE_LOGINS, prefix, site->folder);
	if (ca)
		strlist_printf(&argv, "%scert-dir=%s", prefix, folder.text);
	TRY(OOM_IF(argv.failed, err));
	memcpy(words, argv.items, argv.count * sizeof(*words));
	return run(site, words, NULL, err);
}

/* skopeo takes what follows a colon in the path for the image's name, and the servers' path has none. Its timeout would also limit a copy. */
static int pull_image(const struct artifact *artifact, const char *path,
	struct site_attempt *ret, struct err *err)
{
	const struct site *site = artifact->site;
	char name[IMAGE_NAME_SIZE];
	const struct str_path from = str_path("docker://%s",
				      image_name_normalize(artifact->source, name)),
			      to = str_path("oci-archive:%s%s:%s", site->served_folder,
				      path + strlen(site->folder), name),
			      timeout = str_path("--command-timeout=%us", PROBE_S);
	const char *const probe[] = {timeout.text, "inspect", "--raw", from.text, NULL};
	const char *const copy[] = {
		"copy", "--quiet", "--remove-signatures", from.text, to.text, NULL};

	if ((artifact->is_optional && run_skopeo(artifact, probe, "--", err) < 0) ||
		run_skopeo(artifact, copy, "--src-", err) < 0)
		return classify_pull(ret, err);
	return check_platform(artifact, path, err);
}

static int convert_os(const struct artifact *artifact, const char *path,
	struct site_attempt *ret UNUSED, struct err *err)
{
	const struct str_path folder = unfinished(artifact, ""),
			      made = unfinished(artifact, "converted.raw.zst");
	char program[PATH_MAX], script[PATH_MAX];
	bool lacks_runtime = false;

	TRY(site_find_program("python3", "python3 qemu-utils zstd", program, err));
	if (!site_find_stock("os_image.py", script))
		return err_set(err, E_NOT_FOUND,
			"os_image.py is not beside this program: install the package anew");
	TRY(run(artifact->site,
		(const char *[]){program, script, "--out", folder.text, "--name",
			"converted", "--arch", artifact->arch->go, artifact->source,
			artifact->is_one_frame ? "--one-frame" : NULL, NULL},
		&lacks_runtime, err));
	if (lacks_runtime)
		TRY(site_need_runtime(artifact->site, err));
	return rename(made.text, path) < 0
		       ? err_errno(err, errno, "rename '%s'", made.text)
		       : 0;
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

static int attempt_once(
	const struct artifact *artifact, struct site_attempt *ret, struct err *err)
{
	static int (*const makers[])(const struct artifact *artifact, const char *path,
		struct site_attempt *ret, struct err *err) = {[ORIGIN_URL] = download,
		[ORIGIN_REGISTRY] = pull_image,
		[ORIGIN_CONVERSION] = convert_os,
		[ORIGIN_COPY] = copy_os};
	const struct str_path path = unfinished(artifact, "file");

	*ret = (struct site_attempt){.retry_after_s = 0};
	(void)unlink(path.text); /* of the previous attempt */
	return makers[artifact->origin](artifact, path.text, ret, err);
}

static int create(struct artifact *artifact, struct job_result *ret)
{
	struct site_attempt attempt;
	unsigned int retries = 0;
	int rc;

	screen_say(artifact->site->screen, "%s %s%s",
		artifact->origin == ORIGIN_CONVERSION ? "converting"
		: artifact->origin == ORIGIN_COPY     ? "copying"
						      : "fetching",
		artifact->source,
		artifact->kind == SITE_IMAGE
			? site_arch_tag(" for ", artifact->arch, "").text
			: "");
	do
		rc = attempt_once(artifact, &attempt, &ret->err);
	while (rc < 0 && site_retry(artifact, retries++, &attempt, &ret->err));
	ret->is_host_down = rc < 0 && (attempt.is_unreachable || attempt.is_limited);
	TRY(rc);
	TRY(store_hash_file(artifact->site, unfinished(artifact, "file").text,
		artifact->digest, &ret->err));
	return store_check_lock(artifact, true, &ret->err);
}

/* The file gets its name when it is whole, and durable. */
static int bring(void *context, const char *directory, struct job_result *ret)
{
	struct artifact *artifact = context;
	const struct strlist *digests = &artifact->site->digests;
	int fd CLEANUP(fd_close) = -1, rc;
	struct str_path part;

	artifact->directory = directory;
	part = unfinished(artifact, "file");
	rc = create(artifact, ret);
	if (rc == -E_DIGEST && artifact->origin == ORIGIN_CONVERSION) {
		artifact->is_one_frame = true;
		rc = create(artifact, ret);
	}
	TRY(rc);
	fd = open(part.text, O_RDONLY | O_CLOEXEC);
	if (fd < 0 || fchmod(fd, 0644) < 0 || fsync(fd) < 0 ||
		rename(part.text, artifact->path) < 0)
		return err_errno(&ret->err, errno, "write '%s'", artifact->path);
	ret->bytes = (uint64_t)lseek(fd, 0, SEEK_END);
	if (digests->count) /* the last one is this file's */
		(void)str_copy(ret->digest, sizeof(ret->digest),
			digests->items[digests->count - 1]);
	return 0;
}

struct str_path site_host_of(enum site_artifact kind, const char *source)
{
	char image[IMAGE_NAME_SIZE];
	const char *scheme = strstr(source, "://"),
		   *host = kind == SITE_IMAGE ? image_name_normalize(source, image)
			   : scheme           ? scheme + strlen("://")
					      : source;

	return str_path("%.*s", (int)strcspn(host, "/"), host);
}

/* The key has the source, so that an edit that names a faster one starts the download again. */
int store_bring(struct artifact *artifact, struct err *err)
{
	const struct str_path host = site_host_of(artifact->kind, artifact->source);
	const struct role_registry *registry =
		artifact->kind == SITE_IMAGE
			? registry_find(&artifact->site->document.shared, host.text)
			: NULL;
	struct buf key CLEANUP(buf_done) = BUF_INIT;
	struct job_result result;

	buf_printf(&key, "%s %s ", artifact->name, artifact->source);
	if (registry)
		buf_add_list(&key, &registry->mirrors, " ");
	TRY(OOM_IF(key.failed, err));
	return job_need(artifact->site,
		&(struct job_spec){.key = key.bytes,
			.kind = artifact->origin >= ORIGIN_CONVERSION ? JOB_LOCAL
								      : JOB_DOWNLOAD,
			.directory = UNFINISHED,
			.host = artifact->is_optional ? host.text : NULL,
			.leads_to_more =
				artifact->kind == SITE_OS || artifact->kind == SITE_HELM,
			.run = bring,
			.context = artifact},
		&result, err);
}
