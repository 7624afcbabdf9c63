/* SPDX-License-Identifier: MIT */
/*
 * For each artifact, first a look at the target (LOOK_*), and where it has to be fetched, a
 * job with one stream. The bytes go to a staged file, which stays when the servers are away,
 * and is gone on from by the next run. When all are there, job_finish() compares the digest,
 * has an archive unpacked, and publishes.
 */
#include "fetch/artifact/artifact.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/fs.h"
#include "base/log.h"
#include "fetch/artifact/artifact_place.h"
#include "fetch/artifact/artifact_stamp.h"
#include "fetch/unpack/unpack.h"
#include "formats/compression.h"

enum look {
	LOOK_DONE,
	LOOK_STAMP, /* only the stamp is missing */
	LOOK_MODE,  /* only the mode is wrong */
	LOOK_FETCH
};

struct job {
	struct env *env;
	const struct artifact *artifact;
	struct artifact_place place;
	struct artifact_stamp old;
	bool todo;
	bool only_stages;
	int fd; /* the staged file with the bytes */
	struct fetch_stream *stream;
};

static const struct unpack_limits *limits_of(enum artifact_kind kind)
{
	static const struct unpack_limits plain = UNPACK_LIMITS_PLAIN;
	static const struct unpack_limits part = UNPACK_LIMITS_PART;
	static const struct unpack_limits tree = UNPACK_LIMITS_TREE;

	if (kind == ARTIFACT_FILE)
		return &plain;
	return kind == ARTIFACT_TREE ? &tree : &part;
}

static int hash_file(const struct artifact_place *place, char hex[65], struct err *err)
{
	int fd CLEANUP(fd_close) =
		fs_open_file(place->parent_fd, place->name, O_NOFOLLOW, err);

	return fd < 0 ? fd
		      : artifact_hash(place->env, fd, place->artifact->path, hex, err);
}

static int look_at_file(const struct artifact_place *place,
	const struct artifact_stamp *stamp, enum look *ret, struct err *err)
{
	const struct artifact *artifact = place->artifact;
	struct stat st;
	char hex[65];
	bool fits;
	int rc = fs_stat(place->parent_fd, place->name, false, &st);

	*ret = LOOK_FETCH;
	if (rc == -ENOENT || (rc == 0 && S_ISLNK(st.st_mode)))
		return 0;
	if (rc == 0 && S_ISDIR(st.st_mode))
		return err_set(err, EISDIR,
			"'%s' is a directory, but the artifact is a file; add the file's name to its path, or 'unpack: true'",
			artifact->path);
	if (rc < 0)
		return err_errno(err, -rc, "look at '%s'", artifact->path);
	if (!S_ISREG(st.st_mode))
		return 0;
	fits = strcmp(stamp->sha256, artifact->sha256) == 0 && stamp->count == 1 &&
	       artifact_stamp_fits(&stamp->files[0], &st);
	if (!fits) {
		rc = hash_file(place, hex, err);
		if (rc < 0 || strcmp(hex, artifact->sha256) != 0)
			return rc;
	}
	if ((st.st_mode & 07777) != artifact->mode)
		*ret = LOOK_MODE;
	else
		*ret = fits ? LOOK_DONE : LOOK_STAMP;
	return 0;
}

/* A directory that others filled is not ours to replace. */
static int check_ours(const struct artifact_place *place,
	const struct artifact_stamp *stamp, int fd, struct err *err)
{
	struct strlist names CLEANUP(strlist_done) = STRLIST_INIT;
	int rc;

	if (place->artifact->kind != ARTIFACT_TREE || stamp->sha256[0])
		return 0;
	rc = fs_list(fd, ".", &names);
	if (rc < 0)
		return err_errno(err, -rc, "look at '%s'", place->artifact->path);
	if (names.count == 0)
		return 0;
	return err_set(err, EEXIST,
		"'%s' is there and was not unpacked by this agent (it holds '%.80s'); choose a directory of its own, or move this one elsewhere",
		place->artifact->path, names.items[0]);
}

static int look_at_tree(const struct artifact_place *place,
	const struct artifact_stamp *stamp, enum look *ret, struct err *err)
{
	int fd CLEANUP(fd_close) = fs_open(
		place->parent_fd, place->name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW);
	int rc;

	*ret = LOOK_FETCH;
	if (fd == -ENOENT)
		return 0;
	if (fd < 0)
		return err_errno(err, -fd, "look at '%s'", place->artifact->path);
	if (place->artifact->kind == ARTIFACT_MODULES) {
		if (fs_exists(fd, "modules.dep"))
			*ret = LOOK_DONE;
		return 0;
	}
	rc = check_ours(place, stamp, fd, err);
	/* The containers of networks replace plugins by their own. */
	if (rc == 0 && strcmp(stamp->sha256, place->artifact->sha256) == 0 &&
		(place->artifact->kind == ARTIFACT_PLUGINS
				? artifact_stamp_all_there(stamp, fd)
				: artifact_stamp_fits_tree(stamp, fd)))
		*ret = LOOK_DONE;
	return rc;
}

/* Compares what is there with the artifact; reads its stamp too (sha256 "": none). */
static int look(const struct artifact_place *place, struct artifact_stamp *ret_stamp,
	enum look *ret, struct err *err)
{
	int rc = artifact_stamp_read(place->env, place->stamp, ret_stamp);

	if (rc < 0 && rc != -ENOENT)
		return err_errno(
			err, -rc, "read the stamp of '%s'", place->artifact->path);
	if (place->artifact->kind == ARTIFACT_FILE)
		return look_at_file(place, ret_stamp, ret, err);
	return look_at_tree(place, ret_stamp, ret, err);
}

static void describe(
	const struct artifact *artifact, enum look seen, char *text, size_t size)
{
	char url[200];

	fetch_url_printable(artifact->url, url, sizeof(url));
	url[strcspn(url, " ")] = '\0';
	if (seen == LOOK_MODE)
		(void)snprintf(text, size, "set the mode of '%s' to %04o", artifact->path,
			(unsigned int)artifact->mode);
	else if (seen == LOOK_DONE || seen == LOOK_STAMP)
		(void)snprintf(text, size, "remove what a stopped run left beside '%s'",
			artifact->path);
	else
		(void)snprintf(text, size, "%s '%s'%s into '%s'",
			artifact->kind == ARTIFACT_FILE ? "fetch" : "unpack", url,
			strchr(artifact->url, ' ') ? " (or another server's)" : "",
			artifact->path);
}

int artifact_check(struct env *env, const struct artifact *artifact, bool *ret_done,
	char *change, size_t size, struct err *err)
{
	struct artifact_stamp stamp CLEANUP(artifact_stamp_done) = {.count = 0};
	struct artifact_place place CLEANUP(artifact_place_close) = {.parent_fd = -1};
	enum look seen = LOOK_FETCH;
	int rc = artifact_place_open(env, artifact, false, &place, err);

	if (rc == 0)
		rc = look(&place, &stamp, &seen, err);
	else if (rc == -ENOENT)
		rc = 0; /* not even its directory is there */
	if (rc < 0)
		return rc;
	*ret_done = (seen == LOOK_DONE || seen == LOOK_STAMP) &&
		    !artifact_place_has_leftover(&place);
	if (!*ret_done)
		describe(artifact, seen, change, size);
	return 0;
}

/* Kernel modules have links to their sources, which nobody misses. */
static void warn_left_out(
	const struct job *job, const char *url, const struct unpack_result *result)
{
	if (!result->left_out || job->artifact->kind == ARTIFACT_MODULES)
		return;
	log_event(LOG_LEVEL_WARN, "artifacts", "warn",
		"'%s': '%s' and %llu other(s) are left out: devices, or links to what is not in the archive; 'tar -h' packs the files that links lead to",
		url, result->left, (unsigned long long)result->left_out - 1);
}

static int unpack_and_publish(struct job *job, struct err *err)
{
	int fd CLEANUP(fd_close) = artifact_place_stage_tree(&job->place, err);
	const struct unpack_source source = {
		job->fd, job->artifact->path, fd, limits_of(job->artifact->kind)};
	struct unpack_result result;
	char url[200];
	int rc;

	if (fd < 0)
		return fd;
	fetch_url_printable(
		job->stream ? job->stream->url : job->artifact->url, url, sizeof(url));
	rc = unpack_archive(job->env, &source, &result, err);
	if (job->artifact->kind == ARTIFACT_FILE) {
		/* What comes before the damage is kept, as of an archive that is cut off. */
		if (rc == -E_ARCHIVE || rc == -E_TOO_BIG)
			log_event(LOG_LEVEL_WARN, "artifacts", "warn", "'%s': %s", url,
				err->text);
		if (rc == 0 || rc == -E_ARCHIVE || rc == -E_TOO_BIG)
			rc = artifact_place_publish_plain(&job->place, fd, err);
	} else if (rc == 0) {
		warn_left_out(job, url, &result);
		if (job->artifact->kind == ARTIFACT_TREE)
			job->place.mode = result.mode;
		rc = artifact_place_publish_tree(&job->place, fd, &job->old, err);
	}
	return rc < 0 ? err_wrap(err, "unpack '%s'", url) : 0;
}

static bool is_packed(int fd)
{
	unsigned char magic[COMPRESSION_MAGIC_MAX];
	ssize_t n = pread(fd, magic, sizeof(magic), 0);

	return n > 0 && compression_of(magic, (size_t)n);
}

static int job_publish(struct job *job, struct err *err)
{
	if (job->only_stages)
		return 0;
	return job->artifact->kind == ARTIFACT_FILE &&
			       !(job->artifact->plain && is_packed(job->fd))
		       ? artifact_place_publish_file(&job->place, job->fd, err)
		       : unpack_and_publish(job, err);
}

/* The archive is not opened before its digest is right. */
static int job_finish(void *context, struct err *err)
{
	struct job *job = context;
	char hex[65];

	TRY(artifact_hash(job->env, job->fd, job->artifact->path, hex, err));
	TRY(fetch_check_digest(job->stream, hex, job->artifact->sha256, err));
	return job_publish(job, err);
}

/* Sets the mode and writes the stamp of a file whose bytes are right already. */
static int fix_file(const struct job *job, struct err *err)
{
	const struct sys_ops *sys = job->env->sys;
	int fd CLEANUP(fd_close) =
		fs_open_file(job->place.parent_fd, job->place.name, O_NOFOLLOW, err);

	if (fd < 0)
		return fd;
	if (sys->fchmod(fd, job->artifact->mode) < 0 || sys->fsync(fd) < 0)
		return err_errno(err, errno, "set the mode of '%s'", job->artifact->path);
	return artifact_place_stamp_file(&job->place, fd, err);
}

/* Sees what is to be done, and cleans up after a killed run where that is nothing. */
static int job_init(struct job *job, struct err *err)
{
	enum look seen = LOOK_FETCH;

	TRY(artifact_place_open(job->env, job->artifact, true, &job->place, err));
	TRY(look(&job->place, &job->old, &seen, err));
	job->todo = seen == LOOK_FETCH;
	if (job->todo || job->only_stages)
		return 0;
	TRY(artifact_place_clean(&job->place, err));
	return seen == LOOK_DONE ? 0 : fix_file(job, err);
}

static void job_done(struct job *job)
{
	fd_close(&job->fd);
	artifact_stamp_done(&job->old);
	artifact_place_close(&job->place);
}

/* Finishes the job without a server, if an earlier run has fetched all its bytes. */
static int use_staged(struct job *job, struct err *err)
{
	char hex[65];

	if (!artifact_place_fetched(&job->place))
		return 0;
	job->fd = artifact_place_stage(&job->place, err);
	if (job->fd < 0)
		return job->fd;
	TRY(artifact_hash(job->env, job->fd, job->artifact->path, hex, err));
	job->todo = strcmp(hex, job->artifact->sha256) != 0;
	return job->todo ? 0 : job_publish(job, err);
}

static int fill_stream(struct job *job, struct fetch_stream *stream, struct err *err)
{
	struct stat st;

	if (job->fd < 0)
		job->fd = artifact_place_stage(&job->place, err);
	if (job->fd < 0)
		return job->fd;
	if (fstat(job->fd, &st) < 0)
		return err_errno(err, errno, "look at '%s'", job->place.staging);
	*stream = (struct fetch_stream){
		.urls = job->artifact->url,
		.name = job->artifact->path,
		.limit = ARTIFACT_BYTES_MAX,
		.fd = job->fd,
		.received = (uint64_t)st.st_size,
		.finish = job_finish,
		.context = job,
	};
	job->stream = stream;
	return 0;
}

/* What was fetched stays for the next run, unless it fills the disk. An archive that is refused
 * stays too: the machine tries again, and shall not fetch it each time. */
static void clean_failed(const struct job *job)
{
	const struct fetch_stream *stream = job->stream;

	if (stream->code < 0 && (!stream->received || stream->code == -ENOSPC ||
					stream->code == -E_TOO_BIG))
		IGNORE_RESULT(artifact_place_clean(
			&job->place, NULL)); /* the next run tries again */
}

static int run_jobs(struct job *jobs, size_t count, struct fetch *fetch,
	struct fetch_stream *streams, const struct fetch_progress *progress,
	struct err *err)
{
	size_t used = 0;
	int rc;

	for (size_t i = 0; i < count; i++)
		TRY(job_init(&jobs[i], err));
	for (size_t i = 0; i < count; i++)
		if (jobs[i].todo)
			TRY(use_staged(&jobs[i], err));
	for (size_t i = 0; i < count; i++) {
		if (jobs[i].todo && !fetch)
			return err_set(err, E_NET, "there is no network to fetch '%s' by",
				jobs[i].artifact->path);
		if (jobs[i].todo)
			TRY(fill_stream(&jobs[i], &streams[used++], err));
	}
	rc = used ? fetch_streams(fetch, streams, used, progress, err) : 0;
	for (size_t i = 0; i < count; i++)
		if (jobs[i].todo)
			clean_failed(&jobs[i]);
	return rc;
}

/* Each job starts as a copy of the template. */
static int run_all(const struct job *template, struct fetch *fetch,
	const struct artifact *artifacts, size_t count,
	const struct fetch_progress *progress, struct err *err)
{
	struct job *jobs = calloc(count + 1, sizeof(*jobs));
	struct fetch_stream *streams = calloc(count + 1, sizeof(*streams));
	int rc = jobs && streams ? 0 : ERR_OOM(err);

	for (size_t i = 0; rc == 0 && i < count; i++) {
		jobs[i] = *template;
		jobs[i].artifact = &artifacts[i];
		jobs[i].place.parent_fd = -1;
		jobs[i].fd = -1;
	}
	if (rc == 0) {
		rc = run_jobs(jobs, count, fetch, streams, progress, err);
		for (size_t i = 0; i < count; i++)
			job_done(&jobs[i]);
	}
	free(streams);
	free(jobs);
	return rc;
}

int artifacts_apply(struct env *env, struct fetch *fetch,
	const struct artifact *artifacts, size_t count,
	const struct fetch_progress *progress, struct err *err)
{
	return run_all(&(struct job){.env = env}, fetch, artifacts, count, progress, err);
}

int artifacts_stage(struct env *env, struct fetch *fetch,
	const struct artifact *artifacts, size_t count, struct err *err)
{
	return run_all(&(struct job){.env = env, .only_stages = true}, fetch, artifacts,
		count, NULL, err);
}
