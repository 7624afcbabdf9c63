/* SPDX-License-Identifier: MIT */
#include "record/format.h"

#include <errno.h>
#include <string.h>

#include "build_info.h"
#include "formats/json.h"

#define FORMAT 2U

int record_check_format(int fd, const char *path, struct err *err)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	char number[24], release[80];
	uint64_t format;
	int rc = record_read(fd, path, &text, err);

	if (!text.len)
		return rc == -ENOENT ? 0 : rc;
	record_value(&text, "format", number, sizeof(number));
	record_value(&text, "release", release, sizeof(release));
	if (!str_to_u64(str_trim(number), UINT64_MAX, &format))
		return err_set(err, E_FORMAT,
			"'%s' names no format version: restore the file, or rename it if no newer release was used here",
			path);
	if (format > FORMAT)
		return err_set(err, E_NEWER,
			"'%s' says that a newer release, %s, wrote this state in format %s. This release reads up to format %u: use that release or a later one",
			path, *release ? str_trim(release) : "unnamed", number, FORMAT);
	return 0;
}

int record_stamp(const struct sys_ops *sys, int fd, const char *path, struct err *err)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;

	buf_printf(&text, "format=%u\nrelease=%s\n", FORMAT, BUILD_VERSION);
	if (record_holds(fd, path, &text))
		return 0;
	TRY(record_check_format(fd, path, err));
	return record_write(sys, fd, path, &text, err);
}

/* A release that did not know the earlier name kept that file when the machine left its cluster. */
const char *record_bootstrap_path(int fd)
{
	if (fs_exists(fd, RECORD_BOOTSTRAP) || fs_exists(fd, RECORD_LEFT))
		return RECORD_BOOTSTRAP;
	return fs_exists(fd, RECORD_GENESIS) ? RECORD_GENESIS : RECORD_BOOTSTRAP;
}

/* Without that name, a format 1 agent advises emptying etcd's data directory. A link does not outlive the record,
 * whichever release removes that. */
int record_link_genesis(const struct sys_ops *sys, int fd, struct err *err)
{
	return fs_replace_link(
		sys, fd, RECORD_GENESIS, strrchr(RECORD_BOOTSTRAP, '/') + 1, err);
}

/* Only the API server can make a machine of a cluster "ready". */
bool record_site_was_ready(int fd)
{
	int file CLEANUP(fd_close) = fs_open_file(fd, RECORD_SITE_VIEW, 0, NULL);
	json_t *view CLEANUP(json_done) = file < 0 ? NULL : json_loadfd(file, 0, NULL);
	const json_t *ready = json_object_get(json_object_get(view, "counts"), "ready");

	return *json_text_at(view, "version") && json_integer_value(ready) > 0;
}

unsigned int record_scopes_of_clone(int fd)
{
	if (fs_exists(fd, RECORD_CONTROL_PLANE) ||
		fs_exists(fd, record_bootstrap_path(fd)))
		return RECORD_SCOPE_MACHINE;
	return RECORD_SCOPE_MACHINE | RECORD_SCOPE_ROLE;
}
