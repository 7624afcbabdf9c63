/* SPDX-License-Identifier: MIT */
/* Which images an archive holds: an OCI image layout in a tar (image-spec,
 * image-layout.md), or what `docker save` writes. */
#ifndef PROMENADE_KUBE_IMAGES_IMAGE_ARCHIVE_H
#define PROMENADE_KUBE_IMAGES_IMAGE_ARCHIVE_H

#include <jansson.h>

#include "base/compiler.h"
#include "base/err.h"
#include "base/str.h"

/* Appends "DIGEST NAME" for each image of the archive fd (borrowed):
 * the digest of its manifest, "-" where the archive does not say, and the name that `ctr
 * images import` gives it. An image without a full name, which no pod could use, becomes a
 * warning. path is for messages. Blocks on the disk. Errors: E_ARCHIVE (containerd would not
 * see an image in it), those of unpack_members(). */
int image_archive_names(int fd, const char *path, struct strlist *ret,
	struct strlist *warnings, struct err *err) MUST_USE;

/* The same from the bytes of index.json and manifest.json, NULL for one that does not count.
 * For tests. */
int image_archive_parse(const struct buf *index, const struct buf *manifest,
	const char *path, struct strlist *ret, struct strlist *warnings,
	struct err *err) MUST_USE;

/* Parses a JSON file of an archive; both names are for messages. Caller json_decref()s.
 * Errors: E_ARCHIVE. */
int image_archive_json(const struct buf *text, const char *file, const char *archive,
	json_t **ret, struct err *err) MUST_USE;

#endif
