/* SPDX-License-Identifier: MIT */
#include "fetch/unpack/unpack_pipe.h"

#include <poll.h>
#include <sys/socket.h>

#include "fetch/unpack/unpack_ring.h"

#define STUCK_MS 120000

/* Waits until the child has a chunk, or takes bytes from feed_fd. */
static int take_turn(struct unpack_pipe *stream, int feed_fd, struct err *err)
{
	struct pollfd fds[] = {{stream->ring.turn_fd, POLLIN, 0}, {feed_fd, POLLOUT, 0}};
	const unsigned char *chunk = NULL;
	int len;

	if (poll(fds, ARRAY_LEN(fds), STUCK_MS) == 0)
		return err_set(err, E_TIMEOUT, "the decompressor does not respond");
	if (!fds[0].revents)
		return 0;
	len = unpack_ring_next(&stream->ring, &chunk, err);
	stream->has_ended = len != UNPACK_CHUNK_BYTES;
	return len < 0 ? len : stream->take(stream->context, chunk, (size_t)len, err);
}

int unpack_pipe_write(
	struct unpack_pipe *stream, const void *bytes, size_t len, struct err *err)
{
	if (!stream->ring.pid)
		TRY(unpack_ring_start(stream->sys, &stream->ring, err));
	for (size_t at = 0; at < len && !stream->has_ended;) {
		const ssize_t sent = send(stream->ring.feed_fd, (const char *)bytes + at,
			len - at, MSG_NOSIGNAL | MSG_DONTWAIT);

		at += sent > 0 ? (size_t)sent : 0;
		TRY(take_turn(stream, stream->ring.feed_fd, err));
	}
	return 0;
}

int unpack_pipe_finish(struct unpack_pipe *stream, struct err *err)
{
	TRY(unpack_pipe_write(stream, "", 0, err));
	(void)shutdown(stream->ring.feed_fd, SHUT_WR);
	while (!stream->has_ended)
		TRY(take_turn(stream, -1, err));
	return 0;
}

void unpack_pipe_done(struct unpack_pipe *stream)
{
	unpack_ring_done(&stream->ring);
	stream->has_ended = false;
}
