/* SPDX-License-Identifier: MIT */
/* File systems on loop devices for the tests of steps/root: images in a folder, a target to mount
 * them on, and what was logged. */
#ifndef PROMENADE_TESTS_UNIT_ROOT_WORLD_H
#define PROMENADE_TESTS_UNIT_ROOT_WORLD_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/fs.h"
#include "base/log.h"
#include "base/proc.h"
#include "host/mount.h"
#include "member/steps/steps.h"
#include "steps/blobs.h"
#include "steps/ops.h"
#include "steps/root/root.h"
#include "steps/root/root_parts.h"
#include "unit/own_mounts.h"

#define VOLUMES 4

struct world {
	char dir[64];
	char target[96];
	char outside[96];
	struct env env;
	struct facts facts;
	struct fact_disk disk;
	struct fact_partition parts[VOLUMES];
	struct role role;
	struct plan plan;
	struct step step;
	struct step_context context;
	struct buf log;
};

static inline char *tool(const char *const *argv)
{
	struct proc_spec spec = {.argv = argv, .timeout_ms = 120000};
	struct proc_result result = {0};
	struct err err = ERR_INIT;

	if (proc_run(sys_real(), &spec, &result, &err) < 0)
		fail_msg("%s", err.text);
	if (result.status != 0)
		fail_msg("%s: status %d: %s", argv[0], result.status,
			buf_text(&result.output));
	return buf_steal(&result.output);
}

#define TOOL(...) free(tool((const char *const[]){__VA_ARGS__, NULL}))

static inline void image_path(struct world *w, int i, char *path, size_t size)
{
	(void)snprintf(path, size, "%s/image%d", w->dir, i);
}

/* Puts image i on a loop device and into the facts. */
static inline void attach(struct world *w, int i, const char *type, const char *label)
{
	struct fact_partition *part = &w->parts[i];
	char path[128];
	char *device CLEANUP(str_free) = NULL;

	image_path(w, i, path, sizeof(path));
	device = tool((const char *const[]){"/sbin/losetup", "-f", "--show", path, NULL});
	device[strcspn(device, "\n")] = '\0';
	(void)str_copy(part->path, sizeof(part->path), device);
	(void)str_copy(part->type, sizeof(part->type), type);
	(void)str_copy(part->label, sizeof(part->label), label);
	part->number = (unsigned int)i + 1;
	if (w->disk.partition_count < (size_t)i + 1)
		w->disk.partition_count = (size_t)i + 1;
}

static inline void detach(struct world *w, int i)
{
	if (w->parts[i].path[0])
		TOOL("/sbin/losetup", "-d", w->parts[i].path);
	w->parts[i].path[0] = '\0';
}

static inline void make_volume(
	struct world *w, int i, const char *type, const char *label)
{
	char path[128];
	int fd;

	image_path(w, i, path, sizeof(path));
	fd = open(path, O_CREAT | O_TRUNC | O_WRONLY | O_CLOEXEC, 0600);
	assert_true(fd >= 0);
	/* XFS wants 300 MiB, btrfs 109 MiB; sparse. */
	assert_int_equal(ftruncate(fd, (off_t)(type[0] == 'e' ? 64 : 320) << 20), 0);
	close(fd);
	if (type[0] == 'e')
		TOOL("/sbin/mke2fs", "-q", "-t", type, "-E", "lazy_itable_init=0", path);
	else if (strcmp(type, "xfs") == 0)
		TOOL("/sbin/mkfs.xfs", "-q", path);
	else
		TOOL("/sbin/mkfs.btrfs", "-q", path);
	attach(w, i, type, label);
}

/* Mounts volume i read-write outside the target, to fill it. */
static inline void open_volume(struct world *w, int i, const char *data)
{
	struct fact_partition *part = &w->parts[i];

	if (mount(part->path, w->outside, part->type, 0, data) < 0)
		fail_msg("mount %s: %s", part->path, strerror(errno));
}

static inline void put(struct world *w, const char *path, const char *text)
{
	struct fs_content content = {text, strlen(text), 0644};
	struct err err = ERR_INIT;
	int fd CLEANUP(fd_close) = open(w->outside, O_RDONLY | O_DIRECTORY);

	if (fs_replace(sys_real(), fd, path, &content, &err) < 0)
		fail_msg("%s", err.text);
}

static inline void close_volume(struct world *w)
{
	assert_int_equal(umount2(w->outside, 0), 0);
}

/* What tells a root from a disk of data. */
static inline void put_folders(struct world *w)
{
	static const char *const names[] = {"dev", "proc", "sys", "run"};
	int fd CLEANUP(fd_close) = open(w->outside, O_RDONLY | O_DIRECTORY);

	for (size_t i = 0; i < ARRAY_LEN(names); i++)
		assert_true(mkdirat(fd, names[i], 0755) == 0 || errno == EEXIST);
}

static inline void fill_root(struct world *w, int i, const char *fstab)
{
	open_volume(w, i, NULL);
	put(w, "etc/os-release", "ID=debian\n");
	put_folders(w);
	put(w, "etc/fstab", fstab);
	put(w, "var/beneath", "hidden when /var is mounted\n");
	close_volume(w);
}

static inline unsigned long long sectors_written(struct world *w, int i)
{
	unsigned long long sectors = 0;
	char path[96], line[256];

	(void)snprintf(path, sizeof(path), "sys/block/%s/stat",
		strrchr(w->parts[i].path, '/') + 1);
	assert_int_equal(fs_read_line(w->env.run_fd, path, line, sizeof(line)), 0);
	assert_int_equal(sscanf(line, "%*u %*u %*u %*u %*u %*u %llu", &sectors), 1);
	return sectors;
}

static inline int apply(struct world *w, struct err *err)
{
	return step_root_ops.apply(&w->context, &w->step, err);
}

static inline void must_apply(struct world *w)
{
	struct err err = ERR_INIT;

	if (apply(w, &err) < 0)
		fail_msg("%s", err.text);
}

static inline enum step_state check(struct world *w)
{
	struct step_report report = {.state = STEP_DONE};
	struct err err = ERR_INIT;
	enum step_state state;

	assert_int_equal(step_check(&w->context, &w->step, &report, &err), 0);
	state = report.state;
	step_report_done(&report);
	return state;
}

static inline size_t mounts(struct world *w, const char *path)
{
	struct mount_points points = {NULL, 0};
	struct err err = ERR_INIT;
	size_t count;

	assert_int_equal(mount_points_beneath(&w->env, path, &points, &err), 0);
	count = points.count;
	mount_points_done(&points);
	return count;
}

static inline bool is_writable(struct world *w, const char *suffix)
{
	struct mount_points points = {NULL, 0};
	struct err err = ERR_INIT;
	char path[256];
	bool writable;

	(void)snprintf(path, sizeof(path), "%s%s", w->target, suffix);
	assert_int_equal(mount_points_beneath(&w->env, path, &points, &err), 0);
	assert_true(points.count > 0);
	assert_string_equal(points.items[0].path, path);
	writable = points.items[0].writable;
	mount_points_done(&points);
	return writable;
}

static inline void keep_line(void *context, enum log_level level, const char *line)
{
	struct world *w = context;

	(void)level;
	assert_int_equal(buf_printf(&w->log, "%s\n", line), 0);
}

static inline void log_has(struct world *w, const char *part)
{
	if (!strstr(buf_text(&w->log), part))
		fail_msg("no '%s' in the log:\n%s", part, buf_text(&w->log));
}

static inline int set_up(void **state)
{
	struct world *w = calloc(1, sizeof(*w));
	struct log_sink sink = {.write_line = keep_line, .context = w};
	struct err err = ERR_INIT;

	(void)snprintf(w->dir, sizeof(w->dir), "/tmp/test_root.XXXXXX");
	if (!mkdtemp(w->dir) || env_init(&w->env, &err) < 0)
		return -1;
	(void)snprintf(w->target, sizeof(w->target), "%s/target", w->dir);
	(void)snprintf(w->outside, sizeof(w->outside), "%s/outside", w->dir);
	if (mkdir(w->target, 0755) < 0 || mkdir(w->outside, 0755) < 0)
		return -1;
	(void)str_copy(w->env.target_path, sizeof(w->env.target_path), w->target);
	w->env.initramfs = true;
	w->disk.partitions = w->parts;
	w->facts.disks = &w->disk;
	w->facts.disk_count = 1;
	w->role.os.fsck = true;
	w->step = (struct step){.kind = STEP_KIND_ROOT, .root = &w->parts[0]};
	w->context = (struct step_context){.steps = &all_steps,
		.env = &w->env,
		.facts = &w->facts,
		.role = &w->role,
		.plan = &w->plan};
	log_reset();
	log_add_sink(&sink);
	*state = w;
	return 0;
}

static inline int tear_down(void **state)
{
	struct world *w = *state;
	struct err err = ERR_INIT;
	int tmp CLEANUP(fd_close) = open("/tmp", O_RDONLY | O_DIRECTORY);

	log_reset();
	IGNORE_RESULT(root_unmount(&w->env, &err));
	while (umount2(w->outside, MNT_DETACH) == 0)
		continue;
	for (int i = 0; i < VOLUMES; i++)
		detach(w, i);
	env_done(&w->env);
	IGNORE_RESULT(fs_remove_tree(sys_real(), tmp, w->dir + 5, NULL));
	buf_done(&w->log);
	free(w);
	return 0;
}

/* The agent refuses to mount what this fstab names, says why, and goes on with the root alone. */
static inline void refuses(struct world *w, const char *fstab, const char *part)
{
	struct err err = ERR_INIT;

	fill_root(w, 0, fstab);
	must_apply(w);
	log_has(w, part);
	assert_int_equal(mounts(w, w->target), 1);
	assert_int_equal(root_unmount(&w->env, &err), 0);
}

/* Copies the image of a mounted file system: what a power cut leaves. */
static inline void cut_power(struct world *w, int i, const char *type, const char *label)
{
	char path[128], copy[140];

	image_path(w, i, path, sizeof(path));
	(void)snprintf(copy, sizeof(copy), "%s.cut", path);
	open_volume(w, i, NULL);
	put(w, "stray", "written before the cut\n");
	sync();
	TOOL("/bin/cp", "--sparse=always", path, copy);
	close_volume(w);
	detach(w, i);
	assert_int_equal(rename(copy, path), 0);
	attach(w, i, type, label);
}

#endif
