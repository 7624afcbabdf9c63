/* SPDX-License-Identifier: MIT */
/* The files that are rendered, and those of an earlier run. */
#include "site/render/render_parts.h"

#include <stdlib.h>
#include <string.h>

#include "base/fs.h"

int render_add(struct render *render, const char *path, struct buf *bytes)
{
	struct render_files *files = render->files;
	struct render_file file = {.path = strdup(path), .bytes = *bytes};

	if (!file.path || bytes->failed ||
		array_append(&files->items, &files->count, &file, sizeof(file)) < 0) {
		free(file.path);
		return ERR_OOM(render->err);
	}
	*bytes = (struct buf)BUF_INIT;
	return 0;
}

int render_read(const struct render *render, const char *path, struct buf *ret)
{
	if (render->input->out_fd < 0 || !fs_exists(render->input->out_fd, path))
		return 0;
	if (fs_read(render->input->out_fd, path, FS_TEXT_MAX, ret, render->err) < 0)
		return err_wrap(render->err, "read what was rendered before");
	return 0;
}
