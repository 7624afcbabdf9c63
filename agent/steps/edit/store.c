/* SPDX-License-Identifier: MIT */
#include "steps/edit/store.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/fs.h"

/* True when a change of path would be made in the store, because a folder above it or the file
 * itself is a link there. */
static bool leads_into_store(const struct env *env, const char *path)
{
	char real[4096], place[4096];
	ssize_t len;

	if (fs_follow_links(env->target_fd, path, real, sizeof(real)) < 0)
		return false;
	int fd CLEANUP(fd_close) = fs_open_nearest(env->target_fd, real);

	len = fd < 0 ? -1
		     : readlink(PATH("/proc/self/fd/%d", fd), place, sizeof(place) - 1);
	if (len < 0)
		return false;
	place[len] = '\0';
	return strstr(place, "/nix/store/") || strstr(place, "/gnu/store/");
}

/* Both systems keep in /etc/static what they make /etc of; some files they copy. */
static bool is_made_by_os(const struct env *env, const char *path)
{
	if (str_has_prefix(path, "/etc/")) {
		if (fs_exists(env->target_fd, PATH("/etc/static/%s", path + 5)))
			return true;
	}
	return leads_into_store(env, path);
}

/* True for a change that the OS would undo, or that must not be made. */
static bool is_in_vain(const struct env *env, struct edit *edit)
{
	const struct edits one = {.items = edit, .count = 1};
	struct strlist changes CLEANUP(strlist_done) = STRLIST_INIT;

	return edits_check(env, &one, &changes, NULL) == 0 && changes.count &&
	       is_made_by_os(env, edit->path);
}

int edits_leave_store(const struct env *env, struct edits *edits)
{
	struct edits out CLEANUP(edits_done) = EDITS_INIT;
	struct buf paths CLEANUP(buf_done) = BUF_INIT;
	size_t kept = 0;

	if (!edits->count || !fs_has_entry(env->target_fd, "/etc/static"))
		return 0;
	out.items = calloc(edits->count, sizeof(*out.items));
	if (!out.items)
		return -ENOMEM;
	for (size_t i = 0; i < edits->count; i++) {
		struct edit *edit = &edits->items[i];

		if (is_in_vain(env, edit)) {
			buf_printf(&paths, "%s'%s'", out.count ? ", " : "", edit->path);
			out.items[out.count++] = *edit;
		} else {
			edits->items[kept++] = *edit;
		}
	}
	edits->count = kept;
	if (!out.count)
		return 0;
	return strlist_printf(&edits->warnings,
		"the OS makes %s from its own configuration at each boot, so that the agent writes nothing there: set in that configuration what the role asks for",
		buf_text(&paths));
}
