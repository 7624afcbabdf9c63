/* SPDX-License-Identifier: MIT */
/* Streams the root partition of an image to the idle slot. The first MiB, with the superblock, is written last. */
#include "steps/install/slot_parts.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/openat2.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/fs.h"
#include "formats/gpt.h"
#include "model/disk/slot_state.h"
#include "steps/install/install_parts.h"

#define CHUNK ((size_t)GPT_HEAD_BYTES)

/* This only has to detect a faulty disk, because the digest covers the download. */
static uint64_t add_to_checksum(uint64_t sum, const void *chunk)
{
	const uint64_t *words = chunk;

	for (size_t i = 0; i < CHUNK / sizeof(*words); i++)
		sum = ((sum << 31 | sum >> 33) ^ words[i]) * 0x9e3779b97f4a7c15U + 1;
	return sum;
}

static int flush(const struct install_disk *disk, struct err *err)
{
	return disk->env->sys->fsync(disk->fd) < 0
		       ? err_errno(err, errno, "write to '%s'", disk->slot->path)
		       : 0;
}

int slot_write_begin(
	struct install_disk *disk, const unsigned char *head, struct err *err)
{
	const struct slots_state image = slot_state_parse(head + SLOT_STATE_OFFSET);
	struct slot_writer *slot = disk->slot;
	struct gpt_partition *root = &slot->root;

	TRY(gpt_parse(memcpy(disk->memory, head, CHUNK), &disk->gpt, err));
	if (image.format != SLOT_FORMAT || !gpt_partition(&disk->gpt, image.slot, root) ||
		(root->start_bytes | root->size_bytes) % CHUNK)
		return err_set(err, E_INSTALL,
			"only the node OS and images built like it can be written to a slot; set os.install.keepImage, or reinstall");
	if (slot->needs_raid && !image.has_raid)
		return err_set(err, E_INSTALL,
			"the image's initramfs cannot assemble this machine's mirror");
	if (root->size_bytes > slot->size_bytes)
		return err_set(err, E_INSTALL,
			"the image's root has %llu MiB, and the slot has room for %llu",
			(unsigned long long)root->size_bytes >> 20,
			(unsigned long long)slot->size_bytes >> 20);
	slot->has_raid = image.has_raid;
	slot->checksum = 0;
	disk->spread.image_end_bytes = disk->gpt.end_bytes;
	TRY(install_disk_put(disk, memset(disk->memory, 0, CHUNK), CHUNK, 0, err));
	return flush(disk, err);
}

int slot_write_chunk(struct install_disk *disk, const unsigned char *bytes, size_t len,
	uint64_t offset, struct err *err)
{
	struct slot_writer *slot = disk->slot;
	const uint64_t at = offset - slot->root.start_bytes;

	if (offset < slot->root.start_bytes || at >= slot->root.size_bytes || len < CHUNK)
		return 0;
	if (at == 0) {
		memcpy(disk->memory, bytes, CHUNK);
		return 0;
	}
	slot->checksum = add_to_checksum(slot->checksum, bytes);
	return install_disk_put(disk, bytes, CHUNK, at, err);
}

static int read_back(const struct install_disk *disk, uint64_t from, uint64_t to,
	uint64_t expected, struct err *err)
{
	unsigned char *buffer = disk->memory + CHUNK;
	uint64_t sum = 0;

	TRY(flush(disk, err));
	for (; from < to && pread(disk->fd, buffer, CHUNK, (off_t)from) == CHUNK;
		from += CHUNK)
		sum = add_to_checksum(sum, buffer);
	return from == to && sum == expected
		       ? 0
		       : err_set(err, E_INSTALL,
				 "'%s' does not return what was written to it; replace the disk",
				 disk->slot->path);
}

int slot_write(struct step_context *context, struct slot_writer *slot, struct err *err)
{
	const struct open_how how = {.flags = O_RDWR | O_EXCL | O_DIRECT | O_CLOEXEC,
		.resolve = RESOLVE_IN_ROOT};
	const struct install_choice choice = {.name = "the idle slot"};
	struct env *env = context->env;
	char *memory CLEANUP(str_free) = aligned_alloc(4096, 2 * CHUNK);
	int fd CLEANUP(fd_close) = env->sys->open_write(env->run_fd, slot->path, &how);
	struct install_disk disk = {.env = env,
		.role = &context->role->os.install,
		.choice = &choice,
		.slot = slot,
		.fd = fd,
		.size_bytes = slot->size_bytes,
		.sector_bytes = 4096,
		.memory = (unsigned char *)memory};

	if (fd < 0 || !memory)
		return err_errno(err, fd < 0 ? errno : ENOMEM, "open '%s'", slot->path);
	TRY(install_stream(context, &disk, err));
	TRY(read_back(&disk, CHUNK, slot->root.size_bytes, slot->checksum, err));
	/* The initramfs finds its root by UUID, and two images may have the same one. */
	TRY(slot_renew_uuid(disk.memory, slot->image_uuid, slot->uuid, err));
	TRY(install_disk_put(&disk, disk.memory, CHUNK, 0, err));
	return read_back(&disk, 0, CHUNK, add_to_checksum(0, memory), err);
}
