/* SPDX-License-Identifier: MIT */
/*
 * Decompresses a stream that nobody has verified yet, in a confined child that can open nothing.
 * The child fills a ring of chunks in memory that both see, from which they can go to a disk
 * without another copy. One thread may feed it while another one takes the chunks.
 */
#ifndef PROMENADE_FETCH_UNPACK_UNPACK_RING_H
#define PROMENADE_FETCH_UNPACK_UNPACK_RING_H

#include <stddef.h>
#include <sys/types.h>

#include "base/compiler.h"
#include "base/err.h"
#include "base/sys.h"

#define UNPACK_CHUNK_BYTES (1U << 20)

/* argv[0] of the child; a program that is started by this name must call unpack_ring_main(). */
#define UNPACK_RING_PROGRAM "promenade-decompress"

struct unpack_ring {
	int feed_fd; /* a socket for the stream: plain, gzip, bzip2, xz or zstd; shutdown(2) ends it */
	int turn_fd;
	pid_t pid; /* 0: there is no child, and no other member counts */
	unsigned char *chunks;
	size_t taken;
};

/* The child's work. */
NORETURN void unpack_ring_main(void);

/* Starts the child. Caller unpack_ring_done()s ret. Errors: errno. */
int unpack_ring_start(
	const struct sys_ops *sys, struct unpack_ring *ret, struct err *err) MUST_USE;

/* Waits for the next chunk, which begins at a page and is valid until the next call; a child that
 * hostile bytes have taken over can change it at any time. Returns its length, which is
 * UNPACK_CHUNK_BYTES for all but the last. Errors: E_ARCHIVE, with a text that follows the name of
 * the stream; E_INSTALL when the child has failed, whatever the stream is. */
int unpack_ring_next(
	struct unpack_ring *ring, const unsigned char **ret, struct err *err) MUST_USE;

/* Kills the child, so that nobody who waits for it blocks any longer. */
void unpack_ring_stop(const struct unpack_ring *ring);

/* Ends the child and frees all; takes a zeroed one. */
void unpack_ring_done(struct unpack_ring *ring);

#endif
