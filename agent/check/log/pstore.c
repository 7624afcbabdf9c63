/* SPDX-License-Identifier: MIT */
#include "check/log/pstore.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/vfs.h>

#include <linux/magic.h>

#include "base/fs.h"
#include "host/module/module.h"

#define FOLDER "sys/fs/pstore"

static void free_records(struct pstore_record *records, struct buf *texts, size_t count)
{
	for (size_t i = 0; i < count; i++)
		buf_done(&texts[i]);
	free(texts);
	free(records);
}

static int read_records(
	struct source *source, const struct strlist *names, struct pstore_panic *ret)
{
	size_t count = names->count;
	struct pstore_record *records = calloc(count + 1, sizeof(*records));
	struct buf *texts = calloc(count + 1, sizeof(*texts));
	int code = records && texts ? 0 : -ENOMEM;

	for (size_t i = 0; i < count && code == 0; i++) {
		if (str_has_prefix(names->items[i], "dmesg-") &&
			source_read(source, PATH(FOLDER "/%s", names->items[i]),
				&texts[i]) == -ENOMEM)
			code = -ENOMEM;
		records[i] = (struct pstore_record){names->items[i], buf_text(&texts[i])};
	}
	if (code == 0)
		code = pstore_judge(records, count, ret);
	free_records(records, texts, texts ? count : 0);
	return code;
}

int pstore_look(struct source *source, struct pstore_panic *ret)
{
	struct strlist names CLEANUP(strlist_done) = STRLIST_INIT;
	int code = source_list(source, FOLDER, &names);

	if (code == -ENOENT || (code == 0 && names.count == 0)) {
		*ret = (struct pstore_panic){.found = false};
		return 0;
	}
	return code < 0 ? code : read_records(source, &names, ret);
}

static bool is_mounted(int fd)
{
	struct statfs fs;

	return fstatfs(fd, &fs) == 0 && fs.f_type == PSTOREFS_MAGIC;
}

int pstore_mount(struct env *env, struct err *err)
{
	int fd CLEANUP(fd_close) =
		fs_open(env->run_fd, FOLDER, O_PATH | O_DIRECTORY | O_NOFOLLOW);

	if (fd < 0)
		return err_errno(err, -fd, "mount pstore on '/" FOLDER "'");
	if (is_mounted(fd))
		return 0;
	/* efi_pstore is a module in Debian's kernels; other backends (ERST) are built in.
	 * If it does not load pstore stays empty, as on a machine without a backend. */
	if (fs_exists(env->run_fd, "sys/firmware/efi"))
		IGNORE_RESULT(module_load(env, "efi_pstore", NULL));
	if (env->sys->mount("pstore", PATH("/proc/self/fd/%d", fd), "pstore",
		    MS_NOSUID | MS_NODEV | MS_NOEXEC, NULL) < 0)
		return err_errno(err, errno, "mount pstore on '/" FOLDER "'");
	return 0;
}

static int remove_record(struct env *env, const char *name, struct err *err)
{
	if (!str_has_prefix(name, "dmesg-") || strchr(name, '/'))
		return err_set(err, EINVAL,
			"remove '%s' from '/" FOLDER
			"': the name of a record begins with dmesg-",
			name);
	return fs_remove(env->sys, env->run_fd, PATH(FOLDER "/%s", name), err);
}

int pstore_clear(struct env *env, const struct strlist *names, struct err *err)
{
	int first = 0;

	for (size_t i = 0; i < names->count; i++) {
		int code = remove_record(env, names->items[i], first ? NULL : err);

		if (!first)
			first = code;
	}
	return first;
}
