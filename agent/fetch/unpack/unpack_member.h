/* SPDX-License-Identifier: MIT */
/* Single files out of archives. Not for hostile input: it is parsed in this process, so
 * the archive's SHA-256 must have been checked. */
#ifndef PROMENADE_FETCH_UNPACK_UNPACK_MEMBER_H
#define PROMENADE_FETCH_UNPACK_UNPACK_MEMBER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/compiler.h"
#include "base/err.h"
#include "base/str.h"
#include "base/sys.h"

/* A file to read, and what was read. Caller buf_done()s bytes. */
struct unpack_member {
	const char *name; /* as in the archive, without "./" in front */
	bool found;
	struct buf bytes;
};

/* Reads the members of the tar archive fd (borrowed; plain or in gzip,
 * xz or zstd); archive is its name, for messages. Blocks on the disk. Errors: E_ARCHIVE
 * with libarchive's text, E_TOO_BIG (a member above max bytes), -ENOMEM. */
int unpack_members(int fd, const char *archive, struct unpack_member *members,
	size_t count, size_t max, struct err *err) MUST_USE;

/* Appends the names of all members of the tar archive fd (borrowed), which
 * is not compressed. Blocks on the disk. Errors: E_ARCHIVE, also for one that is cut short;
 * -ENOMEM. */
int unpack_names(
	int fd, const char *archive, struct strlist *ret, struct err *err) MUST_USE;

/* A program in a layer of a container image, which is an archive in an archive. Borrowed.
 */
struct unpack_layer {
	int fd;              /* of the outer archive */
	const char *archive; /* its name, for messages */
	const char *layer;   /* the member that is the layer: tar, plain or compressed */
	const char *program; /* "etcd": a regular file in "/", "bin" or "sbin" */
	struct strlist
		*hidden; /* what whiteouts take away from the layers below: empty for
				 * the uppermost one, and then handed on */
};

/* Writes the program to out_fd, at most max bytes. Where the layer lacks it *ret_found is
 * false and nothing was written. Blocks on the disk. Errors: E_ARCHIVE with libarchive's
 * text, also when the archive has no such layer; E_TOO_BIG; errno of writing. */
int unpack_layer_program(const struct sys_ops *sys, const struct unpack_layer *layer,
	int out_fd, uint64_t max, bool *ret_found, struct err *err) MUST_USE;

#endif
