/* SPDX-License-Identifier: MIT */
/* Deals the numbered zstd frames of an OS image to two decompressors (install.md#image-format). Any other stream goes to the first. */
#ifndef PROMENADE_FETCH_UNPACK_UNPACK_FRAMES_H
#define PROMENADE_FETCH_UNPACK_UNPACK_FRAMES_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/compiler.h"

#define UNPACK_LANES 2U
#define UNPACK_FRAME_BYTES (8U << 20)

/* Starts zeroed. */
struct unpack_frames {
	size_t lane;    /* gets the next bytes */
	bool is_broken; /* something else follows a numbered frame */
	_Atomic uint32_t count;
	uint64_t left_bytes; /* of the current frame */
	unsigned char mark[16];
	size_t mark_len;
};

/* How many of the next len bytes go to the current lane. */
size_t unpack_frames_limit(const struct unpack_frames *frames, size_t len) MUST_USE;

/* Notes that the lane has taken these bytes, which are at most that many. */
void unpack_frames_advance(struct unpack_frames *frames, const void *bytes, size_t len);

/* The lane that produces this offset of the image, once all earlier output has been read. Another thread may call this. */
size_t unpack_frames_lane_at(
	const struct unpack_frames *frames, uint64_t offset) MUST_USE;

#endif
