/* SPDX-License-Identifier: MIT */
#include "host/volume/dm.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/dm-ioctl.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include "base/fs.h"
#include "host/module/module.h"

#define CONTROL "dev/mapper/control"

/* Sends a command: the header, then rest (targets), which may be empty. Returns what the
 * kernel has answered in the header by ret. */
static int call(struct env *env, unsigned long command, struct dm_ioctl *header,
	const struct buf *rest, struct err *err)
{
	struct buf request CLEANUP(buf_done) = BUF_INIT;
	int fd CLEANUP(fd_close) = fs_open(env->run_fd, CONTROL, O_RDWR);

	if (fd < 0)
		return err_errno(err, -fd, "open '/" CONTROL "'");
	header->version[0] = DM_VERSION_MAJOR;
	header->data_start = sizeof(*header);
	header->data_size = (uint32_t)(sizeof(*header) + (rest ? rest->len : 0));
	TRY(OOM_IF(buf_add(&request, header, sizeof(*header)) < 0 ||
			   (rest && buf_add(&request, rest->bytes, rest->len) < 0),
		err));
	if (env->sys->ioctl(fd, command, request.bytes) < 0)
		return err_errno(err, errno, "device-mapper: '%s'", header->name);
	memcpy(header, request.bytes, sizeof(*header));
	return 0;
}

static int name_device(
	const struct dm_device *device, struct dm_ioctl *ret, struct err *err)
{
	*ret = (struct dm_ioctl){.flags = device->read_only ? DM_READONLY_FLAG : 0};
	if (strchr(device->name, '/') ||
		!str_copy(ret->name, sizeof(ret->name), device->name))
		return err_errno(err, EINVAL, "map '%s'", device->name);
	return 0;
}

/* Appends one line of a table as the kernel takes it (struct dm_target_spec). */
static int add_target(const char *line, size_t len, struct buf *ret)
{
	static const char zeros[8] = "";
	struct dm_target_spec target = {.status = 0};
	unsigned long long start, length;
	char head[80];
	int used = 0;
	size_t size;

	(void)snprintf(head, sizeof(head), "%.*s", (int)len, line);
	if (sscanf(head, "%llu %llu %15s %n", &start, &length, target.target_type,
		    &used) != 3 ||
		!used)
		return -EINVAL;
	target.sector_start = start;
	target.length = length;
	size = sizeof(target) + len - (size_t)used + 1;
	target.next = (uint32_t)(size + 7) & ~7U;
	buf_add(ret, &target, sizeof(target));
	buf_add(ret, line + used, len - (size_t)used);
	return buf_add(ret, zeros, target.next - size + 1);
}

static int load_table(struct env *env, const struct dm_device *device, struct err *err)
{
	struct buf targets CLEANUP(buf_done) = BUF_INIT;
	struct dm_ioctl header;

	TRY(name_device(device, &header, err));
	for (const char *line = device->table; *line;) {
		size_t len = strcspn(line, "\n");
		int rc = add_target(line, len, &targets);

		if (rc < 0)
			return err_errno(err, -rc, "map '%s'", device->name);
		header.target_count++;
		line += len + (line[len] == '\n');
	}
	TRY(call(env, DM_TABLE_LOAD, &header, &targets, err));
	TRY(name_device(device, &header, err));
	return call(
		env, DM_DEV_SUSPEND, &header, NULL, err); /* without its flag: resume */
}

/* True when a device has this uuid. One without a table is what a worker has left that ended
 * at the wrong moment. */
static bool is_there(struct env *env, const struct dm_device *device)
{
	struct dm_ioctl header = {.flags = 0};

	if (!str_copy(header.uuid, sizeof(header.uuid), device->uuid) ||
		call(env, DM_DEV_STATUS, &header, NULL, NULL) < 0)
		return false;
	return (header.flags & DM_ACTIVE_PRESENT_FLAG) ||
	       dm_remove(env, header.name, NULL) < 0;
}

/* Where udev runs it makes the same link. */
static int link_device(struct env *env, const struct dm_ioctl *made, struct err *err)
{
	return fs_replace_link(env->sys, env->run_fd, PATH("dev/mapper/%s", made->name),
		PATH("../dm-%u", minor((dev_t)made->dev)), err);
}

int dm_create(struct env *env, const struct dm_device *device, struct err *err)
{
	struct dm_ioctl header;
	int rc;

	if (!fs_exists(env->run_fd, CONTROL))
		TRY(module_load(env, "dm-mod", err));
	if (is_there(env, device))
		return 0;
	TRY(name_device(device, &header, err));
	if (!str_copy(header.uuid, sizeof(header.uuid), device->uuid))
		return err_errno(err, EINVAL, "map '%s'", device->name);
	TRY(call(env, DM_DEV_CREATE, &header, NULL, err));
	rc = load_table(env, device, err);
	if (rc == 0)
		rc = link_device(env, &header, err);
	if (rc == 0)
		return 1;
	IGNORE_RESULT(dm_remove(env, device->name, NULL));
	return rc;
}

int dm_remove(struct env *env, const char *name, struct err *err)
{
	const struct dm_device device = {.name = name};
	struct dm_ioctl header;

	TRY(name_device(&device, &header, err));
	TRY(call(env, DM_DEV_REMOVE, &header, NULL, err));
	return fs_remove(env->sys, env->run_fd, PATH("dev/mapper/%s", name), err);
}

bool dm_number(struct env *env, const char *path, char ret[24])
{
	struct stat st;

	if (fs_stat(env->run_fd, path, true, &st) < 0 || !S_ISBLK(st.st_mode))
		return false;
	(void)snprintf(ret, 24, "%u:%u", major(st.st_rdev), minor(st.st_rdev));
	return true;
}
