/* SPDX-License-Identifier: MIT */
#include "site/inputs.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>

#include "base/fs.h"
#include "crypto/verify.h"
#include "record/record.h"
#include "role/role_decode.h"
#include "role/tree/kube_yaml.h"
#include "site/site_arch.h"

#define CHART_DEPTH_MAX 12U
#define PATHS_MAX 20000U
/* How long the writer of an open file may pause. Some editors keep a text file open for good. */
#define TEXT_STALL_S 10
#define BINARY_STALL_S 600

struct input {
	char *path;
	uint64_t stamp;
	bool is_binary; /* an OS image, a kernel or an initramfs */
};

int inputs_read(const char *path, struct buf *ret, struct err *err)
{
	int fd CLEANUP(fd_close) =
		open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_NOCTTY);
	struct stat status;

	if (fd < 0 || fstat(fd, &status) < 0)
		return err_errno(err, errno, "open '%s'", path);
	if (!S_ISREG(status.st_mode))
		return err_set(err, E_FORMAT, "'%s' is not a regular file", path);
	return fs_read_fd(fd, path, KUBE_YAML_BYTES_MAX, ret, err);
}

bool inputs_is_local_chart(const struct cluster_addon *addon)
{
	return addon->chart && !addon->repo && !str_has_prefix(addon->chart, "oci://");
}

/* With depth 0 only manifests are listed, as by `kubectl apply -f DIRECTORY`. */
static void list_tree(const char *path, unsigned int depth, struct strlist *ret)
{
	int fd CLEANUP(fd_close) = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	struct strlist names CLEANUP(strlist_done) = STRLIST_INIT;

	if (fd < 0 || fs_list(fd, ".", &names) < 0) {
		strlist_printf(ret, "%s%s", path,
			str_has_suffix(path, "/")
				? "."
				: ""); /* reading it reports the error */
		return;
	}
	if (fs_exists(fd, RECORD_SITE_FORMAT))
		return;
	strlist_printf(ret, "%s/", path);
	for (size_t i = 0; i < names.count && !ret->failed; i++) {
		const char *name = names.items[i], *dot = strrchr(name, '.');

		ret->failed |= ret->count > PATHS_MAX;
		if (*name == '.')
			continue;
		if (depth)
			list_tree(PATH("%s/%s", path, name), depth - 1, ret);
		else if (dot && role_has_word(".yaml .yml .json", dot))
			strlist_printf(ret, "%s/%s", path, name);
	}
}

static void add_beside(const struct site *site, const char *name, struct strlist *ret)
{
	char path[PATH_MAX];

	site_path_beside(site, name, path);
	strlist_add(ret, path);
}

void inputs_of_addon(
	const struct site *site, const struct cluster_addon *addon, struct strlist *ret)
{
	char path[PATH_MAX];

	if (addon->file || inputs_is_local_chart(addon)) {
		site_path_beside(site, addon->file ? addon->file : addon->chart, path);
		list_tree(path, addon->file ? 0 : CHART_DEPTH_MAX, ret);
	}
	for (size_t i = 0; i < addon->values_files.count; i++)
		add_beside(site, addon->values_files.items[i], ret);
}

/* FNV-1a, by words. */
static uint64_t mix(uint64_t hash, uint64_t value)
{
	return (hash ^ value) * 0x100000001b3U;
}

/* The inode shows a link that leads to another file now, even to an older one. 0 for a missing file. */
static uint64_t stamp_of(const char *path)
{
	struct stat status;

	if (stat(path, &status) < 0)
		return 0;
	return mix(mix(mix(mix(1, status.st_ino), (uint64_t)status.st_size),
			   (uint64_t)status.st_ctime),
		(uint64_t)status.st_ctim.tv_nsec);
}

/* True if the file is open for writing, which keeps the kernel from granting a read lease, and was modified within so many seconds.
 * SIGURG, which is ignored, reports a writer that comes before the descriptor is closed. */
static bool is_being_written(const char *path, time_t seconds)
{
	int fd CLEANUP(fd_close) =
		open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_NOCTTY);
	struct stat status;

	return fd >= 0 && fstat(fd, &status) == 0 &&
	       time(NULL) - status.st_ctime < seconds &&
	       fcntl(fd, F_SETSIG, SIGURG) == 0 && fcntl(fd, F_SETLEASE, F_RDLCK) < 0 &&
	       errno == EAGAIN;
}

int inputs_check_complete(const char *path, struct err *err)
{
	return is_being_written(path, BINARY_STALL_S)
		       ? err_set(err, E_CONFLICT, "another program is still writing '%s'",
				 path)
		       : 0;
}

/* A binary that is incomplete counts as missing, so that closing it is a change. */
static void follow(struct inputs *inputs, const char *path, bool is_binary)
{
	struct input *items =
		inputs ? reallocarray(inputs->items, inputs->count + 1, sizeof(*items))
		       : NULL;

	if (!items)
		return;
	inputs->items = items;
	items[inputs->count] = (struct input){strdup(path),
		is_binary && is_being_written(path, BINARY_STALL_S) ? 0 : stamp_of(path),
		is_binary};
	inputs->count += items[inputs->count].path != NULL;
}

void inputs_follow(struct inputs *inputs, const char *path)
{
	follow(inputs, path, false);
}

static void follow_binary(const struct site *site, const char *given)
{
	char renamed[PATH_MAX], path[PATH_MAX];

	for (size_t i = 0; given && !strstr(given, "://") && i < ARCH_COUNT; i++) {
		if (site_arch_rename(site, &architectures[i], given, renamed, NULL) < 0)
			continue;
		site_path_beside(site, renamed, path);
		follow(site->inputs, path, true);
	}
}

void inputs_follow_document(const struct site *site)
{
	const struct cluster_document *document = &site->document;
	struct strlist paths CLEANUP(strlist_done) = STRLIST_INIT;

	for (size_t i = 0; i < document->manifest_count; i++)
		inputs_of_addon(site, &document->manifests[i], &paths);
	inputs_of_addon(site, &document->cilium, &paths);
	inputs_of_addon(site, &document->calico, &paths);
	for (size_t i = 0; i < paths.count; i++)
		inputs_follow(site->inputs, paths.items[i]);
	follow_binary(site, document->serve.image);
	follow_binary(site, document->serve.kernel);
	follow_binary(site, document->serve.initramfs);
}

enum inputs_state inputs_look(struct inputs *inputs)
{
	const uint64_t before = inputs->last_look;

	inputs->last_look = 0;
	for (size_t i = 0; i < inputs->count; i++) {
		const struct input *input = &inputs->items[i];
		const uint64_t stamp = stamp_of(input->path);

		if (stamp != input->stamp &&
			!is_being_written(input->path,
				input->is_binary ? BINARY_STALL_S : TEXT_STALL_S))
			inputs->last_look = mix(mix(inputs->last_look, i + 1), stamp);
	}
	if (!inputs->last_look)
		return INPUTS_SAME;
	return inputs->last_look == before ? INPUTS_CHANGED : INPUTS_CHANGING;
}

void inputs_done(struct inputs *inputs)
{
	for (size_t i = 0; i < inputs->count; i++)
		free(inputs->items[i].path);
	free(inputs->items);
	*inputs = (struct inputs){.count = 0};
}

int inputs_digest(const struct site *site, const struct cluster_addon *addon,
	char ret[65], struct err *err)
{
	struct verify_sha256 *sha CLEANUP(verify_sha256_free) = NULL;
	struct strlist paths CLEANUP(strlist_done) = STRLIST_INIT;

	inputs_of_addon(site, addon, &paths);
	if (paths.failed)
		return err_set(
			err, E_TOO_BIG, "an add-on has more than %u files", PATHS_MAX);
	TRY(verify_sha256_new(&sha, err));
	for (size_t i = 0; i < paths.count; i++) {
		struct buf text CLEANUP(buf_done) = BUF_INIT;
		const char *name = str_base_name(paths.items[i]);

		if (*name)
			TRY(inputs_read(paths.items[i], &text, err));
		verify_sha256_update(sha, name, strlen(name) + 1);
		verify_sha256_update(sha, buf_text(&text), text.len + 1);
	}
	return verify_sha256_finish(sha, ret, err);
}
