/* SPDX-License-Identifier: MIT */
/* The confined decompressor of unpack_ring.h, for a caller with one thread. */
#ifndef PROMENADE_FETCH_UNPACK_UNPACK_PIPE_H
#define PROMENADE_FETCH_UNPACK_UNPACK_PIPE_H

#include <stdbool.h>

#include "fetch/unpack/unpack_ring.h"

/* The caller sets the first three members. */
struct unpack_pipe {
	const struct sys_ops *sys;
	/* Receives the chunks of unpack_ring_next(). */
	int (*take)(
		void *context, const unsigned char *chunk, size_t len, struct err *err);
	void *context;
	struct unpack_ring ring;
	bool has_ended;
};

/* Feeds bytes of the stream. Blocks. Errors: those of take() and unpack_ring_next(); E_TIMEOUT; errno. */
int unpack_pipe_write(struct unpack_pipe *stream, const void *bytes, size_t len,
	struct err *err) MUST_USE;

/* Ends the stream, and delivers the remaining chunks. Errors: as unpack_pipe_write(). */
int unpack_pipe_finish(struct unpack_pipe *stream, struct err *err) MUST_USE;

/* Ends the child. Another stream can follow. */
void unpack_pipe_done(struct unpack_pipe *stream);

#endif
