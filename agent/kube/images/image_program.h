/* SPDX-License-Identifier: MIT */
/* Extracting a program from a container image in an archive, so that the temporary
 * control plane runs the same bytes as the static pods later. */
#ifndef PROMENADE_KUBE_IMAGES_IMAGE_PROGRAM_H
#define PROMENADE_KUBE_IMAGES_IMAGE_PROGRAM_H

#include "base/compiler.h"
#include "base/err.h"
#include "host/env.h"

/* Which program, and where to. Borrowed. */
struct image_program {
	const char *image;   /* full name, "registry.k8s.io/etcd:3.6.5-0" */
	const char *program; /* "etcd" */
	const char *path;    /* where it shall be on the target; mode 0755 */
	const char *goarch;  /* of this machine: an index may hold several */
	bool stays;          /* it must outlast a power cut; else it is extracted again */
};

/* Writes the program of that image to wanted->path, in place of what is there. 1: archive
 * (a path on the target) does not hold the image. Blocks on the disk. Errors: E_ARCHIVE
 * naming what the image lacks, those of unpack_members(), errno of writing. */
int image_program_extract(const struct env *env, const char *archive,
	const struct image_program *wanted, struct err *err) MUST_USE;

/* Refuses an image that containerd would not import, or not run: its program is not asked
 * for. fd is the archive, borrowed; members are its unpack_names(). 1: there is no such image.
 * Blocks on the disk. Errors: those of image_program_extract(). */
int image_program_check(int fd, const char *archive, const struct image_program *wanted,
	const struct strlist *members, struct err *err) MUST_USE;

/* True if the archive has that image only for another architecture. Blocks on the disk. */
bool image_program_is_foreign(int fd, const struct image_program *wanted) MUST_USE;

#endif
