/* SPDX-License-Identifier: MIT */
/* Compares what all downloads need with what is free. Each download looks again by itself
 * (fetch_stream.c), when the others may have filled the disk already. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>

#include "base/fs.h"
#include "fetch/artifact/artifact_place.h"

/* Where the answer takes longer the size counts as unknown. */
#define SIZE_MS 10000U
/* What an artifact takes at least, less what was fetched of it before. An archive lies beside
 * its tree until that is published, and a file beside the one that it replaces. */
struct need {
	int64_t meanwhile;
	int64_t in_the_end;
};

struct volume {
	dev_t dev;
	char path[512];   /* its top, as the installed OS sees it */
	struct need need; /* the most of all meanwhile, the sum in the end */
	int64_t available;
	size_t count;
};

/* Cuts path to the top of the file system that it is on. */
static void go_to_top(int target_fd, char path[512], dev_t dev)
{
	char parent[512];
	struct stat st;

	(void)str_copy(parent, sizeof(parent), path);
	while (fs_go_up(parent) &&
		fs_stat(target_fd, parent[0] ? parent : "/", true, &st) == 0 &&
		st.st_dev == dev)
		(void)str_copy(path, 512, parent);
}

/* The volume that path is on, added when it is new. NULL when it cannot be read; the
 * download will say why. */
static struct volume *find_volume(
	struct env *env, const char *path, struct volume *volumes, size_t *count)
{
	struct volume new = {.count = 0};
	int fd CLEANUP(fd_close) = -1;
	struct statvfs vfs;
	struct stat st;

	if (!str_copy(new.path, sizeof(new.path), path) || !fs_go_up(new.path))
		return NULL;
	fd = fs_open_nearest(env->target_fd, new.path);
	if (fd < 0 || fstat(fd, &st) < 0 || fstatvfs(fd, &vfs) < 0)
		return NULL;
	for (size_t i = 0; i < *count; i++)
		if (volumes[i].dev == st.st_dev)
			return &volumes[i];
	new.dev = st.st_dev;
	new.available = (int64_t)((uint64_t)vfs.f_bavail * vfs.f_frsize);
	go_to_top(env->target_fd, new.path, new.dev);
	volumes[*count] = new;
	return &volumes[(*count)++];
}

static uint64_t fetched_before(struct env *env, const struct artifact *artifact)
{
	struct artifact_place place CLEANUP(artifact_place_close) = {.parent_fd = -1};

	return artifact_place_open(env, artifact, false, &place, NULL) < 0
		       ? 0
		       : artifact_place_fetched(&place);
}

/* Nothing when the artifact is published, or its size is not known. Negative when no server
 * answers: the others would only take time. */
static int ask_size(struct env *env, struct fetch *fetch, const struct artifact *artifact,
	struct need *ret)
{
	struct buf url CLEANUP(buf_done) = BUF_INIT;
	struct fetch_request request = {
		.method = "HEAD", .bound = true, .max_ms = SIZE_MS};
	struct fetch_answer answer = {.status = 0};
	char change[400];
	struct stat st;
	bool done = false;
	int rc;

	*ret = (struct need){0, 0};
	if (artifact_check(env, artifact, &done, change, sizeof(change), NULL) < 0 ||
		done)
		return 0; /* the step reports what is wrong there */
	TRY(buf_printf(&url, "%.*s", (int)strcspn(artifact->url, " "), artifact->url));
	request.url = url.bytes;
	rc = fetch_status(fetch, &request, &answer, NULL);
	if (rc == -E_NET || rc == -E_TIMEOUT || rc == -ENOMEM)
		return rc;
	if (rc < 0 || !answer.length || answer.length > ARTIFACT_BYTES_MAX)
		return 0;
	ret->in_the_end = (int64_t)(answer.length - fetched_before(env, artifact));
	ret->meanwhile = ret->in_the_end;
	if (artifact->kind != ARTIFACT_FILE)
		ret->meanwhile += (int64_t)answer.length;
	else if (fs_stat(env->target_fd, artifact->path, false, &st) == 0)
		ret->in_the_end -= st.st_size;
	return 0;
}

static int refuse_full(const struct volume *volume, struct err *err)
{
	const struct need *need = &volume->need;
	int64_t needed =
		need->in_the_end > need->meanwhile ? need->in_the_end : need->meanwhile;
	int64_t missing = needed - volume->available;

	if (missing <= 0)
		return 0;
	return err_set(err, ENOSPC,
		"the file system of '%s' has %lld MiB free, and %zu download(s) of the role need at least %lld MiB there: %lld MiB are missing; make room, or put them on a larger disk",
		volume->path[0] ? volume->path : "/",
		(long long)(volume->available >> 20), volume->count,
		(long long)((needed >> 20) + 1), (long long)((missing >> 20) + 1));
}

int artifacts_check_space(struct env *env, struct fetch *fetch,
	const struct artifact *artifacts, size_t count, struct err *err)
{
	struct volume *volumes = calloc(count ? count : 1, sizeof(*volumes));
	size_t volume_count = 0;
	int rc = 0;

	TRY(OOM_IF(!volumes, err));
	for (size_t i = 0; i < count; i++) {
		struct volume *volume;
		struct need need;

		if (ask_size(env, fetch, &artifacts[i], &need) < 0)
			break;
		volume = need.meanwhile ? find_volume(env, artifacts[i].path, volumes,
						  &volume_count)
					: NULL;
		if (!volume)
			continue;
		volume->need.in_the_end += need.in_the_end;
		if (need.meanwhile > volume->need.meanwhile)
			volume->need.meanwhile = need.meanwhile;
		volume->count++;
	}
	for (size_t i = 0; i < volume_count && rc == 0; i++)
		rc = refuse_full(&volumes[i], err);
	free(volumes);
	return rc;
}
