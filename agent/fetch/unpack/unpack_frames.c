/* SPDX-License-Identifier: MIT */
#include "fetch/unpack/unpack_frames.h"

#include <endian.h>
#include <string.h>

/* As initramfs/image_frames.py writes them. A mark is a skippable frame (RFC 8878, 3.1.2), so it can go to any lane. */
#define MARK_MAGIC 0x184d2a5bU
/* Above zstd's worst case. A larger frame could fill one lane while the writer waits for the other. */
#define PACKED_BYTES_MAX (UNPACK_FRAME_BYTES + UNPACK_FRAME_BYTES / 128)

size_t unpack_frames_limit(const struct unpack_frames *frames, size_t len)
{
	const uint64_t limit = frames->left_bytes
				       ? frames->left_bytes
				       : sizeof(frames->mark) - frames->mark_len;

	return len < limit ? len : (size_t)limit;
}

void unpack_frames_advance(struct unpack_frames *frames, const void *bytes, size_t len)
{
	struct {
		uint32_t magic, payload_bytes, number, frame_bytes;
	} mark;

	if (frames->left_bytes) {
		frames->left_bytes -= len;
		return;
	}
	memcpy(frames->mark + frames->mark_len, bytes, len);
	frames->mark_len = (frames->mark_len + len) % sizeof(mark);
	if (frames->mark_len || !len)
		return;
	memcpy(&mark, frames->mark, sizeof(mark));
	if (le32toh(mark.magic) == MARK_MAGIC && le32toh(mark.payload_bytes) == 8 &&
		le32toh(mark.number) == frames->count &&
		le32toh(mark.frame_bytes) <= PACKED_BYTES_MAX) {
		frames->lane = frames->count++ % UNPACK_LANES;
		frames->left_bytes = le32toh(mark.frame_bytes);
	} else {
		frames->is_broken = frames->count > 0;
		frames->left_bytes = UINT64_MAX;
	}
}

size_t unpack_frames_lane_at(const struct unpack_frames *frames, uint64_t offset)
{
	return frames->count ? offset / UNPACK_FRAME_BYTES % UNPACK_LANES : 0;
}
