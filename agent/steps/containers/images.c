/* SPDX-License-Identifier: MIT */
/*
 * The container images of the role: OCI archives on the root, a list of what they hold, and a
 * unit that imports and pins what containerd does not have, before kubelet starts. The
 * archives stay, so that a containerd that has lost its data gets the images again at the
 * next boot.
 */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "arch.h"
#include "base/fs.h"
#include "fetch/unpack/unpack_member.h"
#include "kube/images/image_archive.h"
#include "kube/images/image_program.h"
#include "record/record.h"
#include "steps/artifact_step.h"
#include "steps/edit/own_units.h"
#include "steps/ops.h"
#include "steps/edit/unit_file.h"

#define UNIT_NAME "promenade-images.service"
#define PATH_SIZE (sizeof(RECORD_IMAGES) + 72)

/* The archives, each digest once. */
static void images_fetches(const struct step_context *context, struct artifact_list *ret)
{
	const struct role_cluster *cluster = &context->role->cluster;

	for (size_t i = 0; i < cluster->archive_count; i++) {
		const struct role_source *source = &cluster->archives[i].source;
		char path[PATH_SIZE];
		struct artifact archive = {.kind = ARTIFACT_FILE,
			.url = source->url,
			.sha256 = source->sha256,
			.path = path,
			.mode = 0644,
			.plain = true};

		(void)snprintf(
			path, sizeof(path), RECORD_IMAGES "/%s.tar", source->sha256);
		if (!strlist_has(&ret->paths, path))
			artifact_list_add(ret, &archive);
	}
}

/* True when an earlier archive has an image of this name, which then counts: the role's own
 * archives come before those of the version that the machine keeps
 * (member/upgrade/member_version.h). name begins with a space. */
static bool is_listed(const struct buf *text, const char *name)
{
	size_t len = strlen(name);

	for (const char *at = buf_text(text); (at = strstr(at, name)); at += len)
		if (at[len] == '\n')
			return true;
	return false;
}

struct listing {
	const struct step_context *context;
	struct buf text;
	struct buf broken; /* lines that come last: when all is imported */
	struct strlist *warnings;
};

/* Lines of the archive fd. An image that containerd cannot import, or not run, has "!" for its
 * digest, and is a warning. */
static int list_images(struct listing *listing, int fd, const char *url, const char *file,
	struct err *err)
{
	struct strlist names CLEANUP(strlist_done) = STRLIST_INIT;
	struct strlist members CLEANUP(strlist_done) = STRLIST_INIT;

	TRY(unpack_names(fd, url, &members, err));
	TRY(image_archive_names(fd, url, &names, listing->warnings, err));
	for (size_t i = 0; i < names.count; i++) {
		const char *name = strchr(names.items[i], ' ');
		const struct image_program image = {.image = name + 1, .goarch = ARCH_GO};
		struct err why = ERR_INIT;
		int rc = image_program_check(fd, url, &image, &members, &why);

		if (rc < 0 && rc != -E_ARCHIVE)
			return err_set(err, -rc, "%s", why.text);
		if (rc < 0) {
			strlist_add(listing->warnings, why.text);
			buf_printf(&listing->broken, "%s !%s\n", file, name);
		} else if (!is_listed(&listing->text, name)) {
			buf_printf(&listing->text, "%s %s\n", file, names.items[i]);
		}
	}
	return 0;
}

/* Lines of one archive. 1: it is not there yet. What is wrong with an archive keeps no machine
 * from its OS, where kubelet may pull the images. */
static int add_archive(
	struct listing *listing, const struct artifact *archive, struct err *err)
{
	int fd CLEANUP(fd_close) =
		fs_open_file(listing->context->env->target_fd, archive->path, 0, err);
	struct err why = ERR_INIT;
	char url[200];
	int rc;

	if (fd < 0)
		return fd == -ENOENT ? 1 : fd;
	fetch_url_printable(archive->url, url, sizeof(url));
	rc = list_images(listing, fd, url, strrchr(archive->path, '/') + 1, &why);
	if (rc == -E_ARCHIVE || rc == -E_TOO_BIG)
		return strlist_add(listing->warnings, why.text);
	return rc < 0 ? err_set(err, -rc, "%s", why.text) : 0;
}

/* The unit and the script that it starts. */
static int add_import(struct step_context *context, struct edits *edits, struct err *err)
{
	char *text = (char *)(uintptr_t)unit_text(UNIT_NAME), snapshotter[96] = "";
	struct role_unit unit = {.name = (char[]){UNIT_NAME}, .content = text};
	struct unit_set set = {
		.env = context->env, .edits = edits, .units = &unit, .unit_count = 1};

	/* ctr does not read containerd's configuration; overlayfs is its own default. */
	if (context->snapshotter[0] && strcmp(context->snapshotter, "overlayfs") != 0)
		(void)snprintf(snapshotter, sizeof(snapshotter), " --snapshotter %s",
			context->snapshotter);
	edits_add_unit(edits, "import-images.sh", HOLES({"options", snapshotter}));
	unit_add_file(&set, UNIT_NAME, text);
	return unit_add_enable(&set, UNIT_NAME, err);
}

/* Known when all archives are there; until then there is no such file. */
static int add_list(struct step_context *context, struct edits *edits, struct err *err)
{
	struct artifact_list list CLEANUP(artifact_list_done) = ARTIFACT_LIST_INIT;
	struct listing listing = {context, BUF_INIT, BUF_INIT, &edits->warnings};
	int rc = 0;

	images_fetches(context, &list);
	TRY(OOM_IF(list.paths.failed, err));
	for (size_t i = 0; rc == 0 && i < list.count; i++)
		rc = add_archive(&listing, &list.items[i], err);
	if (rc == 0) {
		buf_add(&listing.text, buf_text(&listing.broken), listing.broken.len);
		edits_add_record(edits, RECORD_IMAGES "/list", &listing.text,
			"images of the archives");
	}
	buf_done(&listing.broken);
	buf_done(&listing.text);
	return rc < 0 ? rc : 0;
}

static int images_compute(
	struct step_context *context, struct edits *ret, struct err *err)
{
	TRY(add_list(context, ret, err));
	TRY(add_import(context, ret, err));
	edits_own(ret, step_images_ops.name);
	return 0;
}

const struct step_ops step_images_ops = {.name = "images",
	.writes_target = true,
	.may_keep_old = true,
	.fetches = images_fetches,
	.compute = images_compute};
