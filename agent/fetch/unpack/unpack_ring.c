/* SPDX-License-Identifier: MIT */
/* Over the socket of turns the child sends the length of each chunk, or a negative errno, and the
 * parent one byte for each chunk that is free again. */
#include "fetch/unpack/unpack_ring.h"

#include <errno.h>
#include <signal.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <unistd.h>

#include <archive.h>
#define ZSTD_STATIC_LINKING_ONLY
#include <zstd.h>

#include "base/confine.h"
#include "base/fs.h"
#include "base/proc.h"
#include "fetch/unpack/unpack_confine.h"
#include "formats/compression.h"

#define CHUNKS 8U
#define RING_BYTES ((size_t)CHUNKS * UNPACK_CHUNK_BYTES)
/* The most that is written at once: a block of zstd, and room for its copies to run over. So much
 * memory follows the ring. */
#define STEP_BYTES (ZSTD_BLOCKSIZE_MAX + 4096U)
/* Enough for the largest window that zstd takes without being asked, 128 MiB, and for xz -9. */
#define MEMORY_MIB 160U

enum { FD_FEED, FD_TURN, FD_CHUNKS, FDS };

struct child {
	const struct sys_ops *sys;
	int fds[FDS];
};

/* The child's side of the ring. */
struct filler {
	unsigned char *chunks;
	uint64_t made_bytes,
		free_bytes; /* where in the stream its bytes end, and its room */
	size_t unread;      /* so much of bytes[] was looked at, and not used yet */
	unsigned char bytes[STEP_BYTES];
};

/* Waits until the next STEP_BYTES may be written, and returns their place; NULL: the parent is gone. */
static unsigned char *await_room(struct filler *filler)
{
	for (char turn; filler->made_bytes + STEP_BYTES > filler->free_bytes;
		filler->free_bytes += UNPACK_CHUNK_BYTES)
		if (read(FD_TURN, &turn, 1) != 1)
			return NULL;
	return filler->chunks + filler->made_bytes % RING_BYTES;
}

/* Takes len bytes at that place. What runs over the end of the ring belongs at its beginning. */
static int hand_over(struct filler *filler, size_t len)
{
	const size_t at = filler->made_bytes % RING_BYTES;
	const int whole = UNPACK_CHUNK_BYTES;

	if (at + len > RING_BYTES)
		memcpy(filler->chunks, filler->chunks + RING_BYTES,
			at + len - RING_BYTES);
	filler->made_bytes += len;
	return at % UNPACK_CHUNK_BYTES + len >= UNPACK_CHUNK_BYTES &&
			       write(FD_TURN, &whole, sizeof(whole)) < 0
		       ? -EPIPE
		       : 0;
}

/* Reads until len bytes are unread. False: the stream ends before that. */
static bool look_at(struct filler *filler, size_t len)
{
	while (filler->unread < len && len <= STEP_BYTES) {
		ssize_t n = read(
			FD_FEED, filler->bytes + filler->unread, len - filler->unread);

		if (n <= 0)
			break;
		filler->unread += (size_t)n;
	}
	return filler->unread >= len;
}

/* The ring is the frame's window too, which saves two copies of each byte: a quarter of the time. */
static int fill_from_frame(struct filler *filler, ZSTD_DCtx *zstd)
{
	(void)ZSTD_decompressBegin(zstd);
	for (size_t len, made; (len = ZSTD_nextSrcSizeToDecompress(zstd));) {
		unsigned char *room = await_room(filler);

		if (!room || !look_at(filler, len))
			return -EBADMSG;
		made = ZSTD_decompressContinue(
			zstd, room, STEP_BYTES, filler->bytes, len);
		if (ZSTD_isError(made))
			return -EBADMSG;
		filler->unread -= len;
		memmove(filler->bytes, filler->bytes + len, filler->unread);
		TRY(hand_over(filler, made));
	}
	return 0;
}

/* Its header is all that is unread. A file that can be read at any place ends with such a frame. */
static int skip_frame(struct filler *filler, uint64_t left)
{
	for (filler->unread = 0; left; filler->unread = 0) {
		if (!look_at(filler, left < STEP_BYTES ? left : STEP_BYTES))
			return -EBADMSG;
		left -= filler->unread;
	}
	return 0;
}

/* Stops before what is no frame of zstd, or one whose window is too large for the ring. */
static int fill_from_frames(struct filler *filler)
{
	ZSTD_DCtx *zstd = ZSTD_createDCtx();
	ZSTD_frameHeader header;

	while (zstd && look_at(filler, COMPRESSION_MAGIC_MAX)) {
		size_t len = ZSTD_getFrameHeader(&header, filler->bytes, filler->unread);

		if (len && look_at(filler, len))
			continue;
		if (len || header.windowSize > RING_BYTES - UNPACK_CHUNK_BYTES)
			break;
		TRY(header.frameType == ZSTD_frame
				? fill_from_frame(filler, zstd)
				: skip_frame(filler, header.frameContentSize));
	}
	return zstd ? 0 : -ENOMEM;
}

/* Reads into bytes, which has room for STEP_BYTES, beginning with what was looked at. */
static ssize_t read_plain(struct filler *filler, void *bytes)
{
	size_t len = filler->unread;

	filler->unread = 0;
	memmove(bytes, filler->bytes, len);
	return len ? (ssize_t)len : read(FD_FEED, bytes, STEP_BYTES);
}

static la_ssize_t read_feed(
	struct archive *archive UNUSED, void *context, const void **ret)
{
	struct filler *filler = context;

	*ret = filler->bytes;
	return read_plain(filler, filler->bytes);
}

static int error_of(struct archive *archive)
{
	const char *text = archive_error_string(archive);

	return archive_errno(archive) == ENOMEM || (text && strstr(text, "memory"))
		       ? -ENOMEM
		       : -EBADMSG;
}

static int open_archive(struct filler *filler, struct archive **ret)
{
	struct archive *archive = archive_read_new();
	struct archive_entry *entry;

	if (!archive || !compression_enable(archive) ||
		archive_read_support_filter_bzip2(archive) != ARCHIVE_OK ||
		archive_read_support_format_raw(archive) != ARCHIVE_OK)
		return -ENOMEM;
	if (archive_read_open(archive, filler, NULL, read_feed, NULL) != ARCHIVE_OK ||
		archive_read_next_header(archive, &entry) != ARCHIVE_OK)
		return error_of(archive);
	*ret = archive;
	return 0;
}

/* Returns what ends the stream: the length of its last chunk, or an error. */
static int fill_chunks(unsigned char *chunks)
{
	struct filler filler = {.chunks = chunks, .free_bytes = RING_BYTES};
	struct archive *archive = NULL;
	ssize_t len;

	TRY(fill_from_frames(&filler));
	if (compression_of(filler.bytes, filler.unread))
		TRY(open_archive(&filler, &archive));
	else if (filler.made_bytes ? filler.unread : !filler.unread)
		return -EBADMSG; /* something else behind the frames, or nothing at all */
	do {
		unsigned char *room = await_room(&filler);

		if (!room)
			return -EPIPE;
		len = archive ? archive_read_data(archive, room, STEP_BYTES)
			      : read_plain(&filler, room);
		if (len < 0)
			return archive ? error_of(archive) : -EPIPE;
		TRY(hand_over(&filler, (size_t)len));
	} while (len);
	return (int)(filler.made_bytes % UNPACK_CHUNK_BYTES);
}

void unpack_ring_main(void)
{
	void *chunks = mmap(NULL, RING_BYTES + STEP_BYTES, PROT_READ | PROT_WRITE,
		MAP_SHARED, FD_CHUNKS, 0);
	int end = -EPERM;

	if (chunks != MAP_FAILED && close(FD_CHUNKS) == 0 &&
		unpack_confine_filter(MEMORY_MIB) == 0)
		end = fill_chunks(chunks);
	/* It stays until it is killed: a socket that is closed with turns in it would give the
	 * parent ECONNRESET in the place of the last chunks. */
	if (write(FD_TURN, &end, sizeof(end)) > 0)
		while (read(FD_TURN, &end, 1) > 0)
			;
	_exit(0);
}

static int start_child(void *context)
{
	const struct child *child = context;

	confine_exec(child->sys, UNPACK_RING_PROGRAM, child->fds, FDS);
	return PROC_FAILED;
}

static void free_ring(struct unpack_ring *ring)
{
	fd_close(&ring->feed_fd);
	fd_close(&ring->turn_fd);
	if (ring->chunks != MAP_FAILED)
		(void)munmap(ring->chunks, RING_BYTES);
	ring->pid = 0;
}

int unpack_ring_start(const struct sys_ops *sys, struct unpack_ring *ret, struct err *err)
{
	int memory CLEANUP(fd_close) = memfd_create("chunks", MFD_CLOEXEC);
	int feed[2] = {-1, -1}, turn[2] = {-1, -1}, room = RING_BYTES / 2;
	void *chunks = MAP_FAILED;
	pid_t pid;

	if (memory >= 0 && ftruncate(memory, RING_BYTES + STEP_BYTES) == 0 &&
		socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, feed) == 0 &&
		socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, turn) == 0)
		chunks = mmap(NULL, RING_BYTES, PROT_READ, MAP_SHARED, memory, 0);
	pid = chunks == MAP_FAILED
		      ? -errno
		      : proc_fork(sys, start_child,
				&(struct child){sys, {feed[1], turn[1], memory}});
	/* Room for a whole frame, so that the other child can be fed meanwhile. Without it the download only waits more often. */
	(void)setsockopt(feed[0], SOL_SOCKET, SO_SNDBUFFORCE, &room, sizeof(room));
	fd_close(&feed[1]);
	fd_close(&turn[1]);
	*ret = (struct unpack_ring){feed[0], turn[0], pid, chunks, 0};
	if (pid > 0)
		return 0;
	free_ring(ret);
	return err_errno(err, -pid, "start the child that decompresses");
}

int unpack_ring_next(struct unpack_ring *ring, const unsigned char **ret, struct err *err)
{
	int len = -EPIPE;

	if (ring->taken)
		IGNORE_RESULT(send(ring->turn_fd, "", 1, MSG_NOSIGNAL | MSG_DONTWAIT));
	while (recv(ring->turn_fd, &len, sizeof(len), 0) < 0 && errno == EINTR)
		;
	if (len == -ENOMEM)
		return err_set(err, E_ARCHIVE,
			"needs more than %u MiB of memory to be decompressed",
			MEMORY_MIB);
	if (len == -EBADMSG)
		return err_set(err, E_ARCHIVE, "is empty, damaged or cut short");
	if (len < 0 || len > (int)UNPACK_CHUNK_BYTES)
		return err_set(err, E_INSTALL, "the child that decompresses the image %s",
			len == -EPERM
				? "cannot be confined; netboot a kernel that has seccomp"
				: "was killed; if that happens again, look for a lack of memory in the kernel's log");
	*ret = ring->chunks + ring->taken++ % CHUNKS * UNPACK_CHUNK_BYTES;
	return len;
}

void unpack_ring_stop(const struct unpack_ring *ring)
{
	if (ring->pid)
		(void)kill(ring->pid, SIGKILL);
}

void unpack_ring_done(struct unpack_ring *ring)
{
	if (!ring->pid)
		return;
	unpack_ring_stop(ring);
	(void)proc_wait(ring->pid);
	free_ring(ring);
}
