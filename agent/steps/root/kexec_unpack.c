/* SPDX-License-Identifier: MIT */
/* An arm64 kernel cannot decompress itself. The file is not trusted yet, so the decompressor is confined. */
#include "steps/root/kexec.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "base/fs.h"
#include "base/le.h"
#include "fetch/unpack/unpack_pipe.h"
#include "formats/compression.h"

#define KERNEL_BYTES_MAX ((size_t)512 << 20)

/* drivers/firmware/efi/libstub/zboot-header.S */
enum { ZBOOT_MAGIC = 4, ZBOOT_OFFSET = 8, ZBOOT_SIZE = 12, ZBOOT_BYTES = 16 };

struct sink {
	const struct sys_ops *sys;
	int fd;
	size_t len;
};

static int write_chunk(
	void *context, const unsigned char *chunk, size_t len, struct err *err)
{
	struct sink *sink = context;
	int rc;

	sink->len += len;
	if (sink->len > KERNEL_BYTES_MAX)
		return err_set(
			err, E_TOO_BIG, "is larger than %zu MiB", KERNEL_BYTES_MAX >> 20);
	rc = fs_write_all(sink->sys, sink->fd, chunk, len);
	return rc < 0 ? err_errno(err, -rc, "write the result") : 0;
}

int kexec_unpack(const struct sys_ops *sys, int fd, int out_fd, struct err *err)
{
	struct sink sink = {sys, out_fd, 0};
	struct unpack_pipe stream CLEANUP(unpack_pipe_done) = {
		.sys = sys, .take = write_chunk, .context = &sink};
	size_t at = 0, end = KERNEL_BYTES_MAX;
	unsigned char bytes[65536];
	ssize_t len;

	if (pread(fd, bytes, ZBOOT_BYTES, 0) != ZBOOT_BYTES)
		return 1;
	if (memcmp(bytes + ZBOOT_MAGIC, "zimg", 4) == 0) {
		at = le_read(bytes + ZBOOT_OFFSET, 4);
		end = at + le_read(bytes + ZBOOT_SIZE, 4);
	} else if (!compression_of(bytes, ZBOOT_BYTES)) {
		return 1;
	}
	for (; (len = pread(fd, bytes,
			end - at < sizeof(bytes) ? end - at : sizeof(bytes), (off_t)at)) >
		0;
		at += (size_t)len)
		TRY(unpack_pipe_write(&stream, bytes, (size_t)len, err));
	return len < 0 ? err_errno(err, errno, "read") : unpack_pipe_finish(&stream, err);
}
