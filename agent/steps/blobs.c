/* SPDX-License-Identifier: MIT */
#include "steps/blobs.h"

#include <stdio.h>
#include <string.h>

#include "base/fs.h"
#include "base/log.h"
#include "check/log/kmsg.h"
#include "steps/root/root_parts.h"

/* The largest firmware file for a NIC in linux-firmware has 2 MiB. */
#define BLOB_MAX (16U << 20)

#define IMAGE_FOLDER "lib/firmware/"

/* Where the kernel looks, and the compressions that it unpacks
 * (drivers/base/firmware_loader/main.c). */
static const char *const folders[] = {"lib/firmware/updates/", "lib/firmware/"};
static const char *const suffixes[] = {"", ".xz", ".zst"};

struct bringing {
	struct env *env;
	const char *device;     /* of the installed OS */
	struct strlist missing; /* names that the kernel asked for */
	size_t left;            /* how many of them are still missing */
	size_t count;           /* how many were copied */
};

static bool is_there(int fd, const char *folder, const char *name, char path[512])
{
	for (size_t i = 0; i < ARRAY_LEN(suffixes); i++) {
		(void)snprintf(path, 512, "%s%s%s", folder, name, suffixes[i]);
		if (fs_exists(fd, path))
			return true;
	}
	return false;
}

/* name is path without the folder, as the kernel asks for it, and with its suffix. */
static int copy_blob(const struct bringing *bringing, int fd, const char *path,
	const char *name, struct err *err)
{
	struct buf bytes CLEANUP(buf_done) = BUF_INIT;

	TRY(fs_read(fd, path, BLOB_MAX, &bytes, err));
	return env_write_run(
		bringing->env, PATH(IMAGE_FOLDER "%s", name), &bytes, 0644, err);
}

static bool is_of_os(void *context, const struct fact_disk *disk UNUSED,
	const struct fact_partition *partition)
{
	const struct bringing *bringing = context;

	return strcmp(partition->path, bringing->device) == 0;
}

static int take_from_root(
	void *context, const struct fact_partition *partition, int fd, struct err *err)
{
	struct bringing *bringing = context;
	char path[512];

	for (size_t i = 0; i < bringing->missing.count; i++) {
		const char *name = bringing->missing.items[i];
		size_t folder = 0;

		if (is_there(bringing->env->run_fd, IMAGE_FOLDER, name, path))
			continue;
		while (folder < ARRAY_LEN(folders) &&
			!is_there(fd, folders[folder], name, path))
			folder++;
		if (folder == ARRAY_LEN(folders))
			continue;
		if (copy_blob(bringing, fd, path, path + strlen(folders[folder]), err) <
			0)
			return err->code;
		log_event(LOG_LEVEL_WARN, "network", "firmware",
			"the image lacks '%s': it is taken from %s; put it into the image (initramfs/contents)",
			name, partition->path);
		bringing->count++;
		bringing->left--;
	}
	return bringing->left == 0;
}

static int find_missing(struct bringing *bringing, struct err *err)
{
	struct buf log CLEANUP(buf_done) = BUF_INIT;
	int rc = kmsg_read(bringing->env, &log);
	char path[512];

	if (rc == 0)
		rc = kmsg_missing_firmware(buf_text(&log), &bringing->missing);
	if (rc < 0)
		return err_errno(err, -rc, "look for missing firmware in '/dev/kmsg'");
	for (size_t i = 0; i < bringing->missing.count; i++)
		if (!is_there(bringing->env->run_fd, IMAGE_FOLDER,
			    bringing->missing.items[i], path))
			bringing->left++;
	return 0;
}

int blobs_bring(struct env *env, const struct facts *facts, const char *device,
	size_t *ret_count, struct err *err)
{
	struct bringing bringing = {env, device, STRLIST_INIT, 0, 0};
	const struct root_visitor visitor = {is_of_os, take_from_root, &bringing};
	int rc = find_missing(&bringing, err);

	if (rc == 0 && bringing.left)
		rc = root_visit_all(env, facts, &visitor, err);
	strlist_done(&bringing.missing);
	if (rc == 0)
		*ret_count = bringing.count;
	return rc;
}
