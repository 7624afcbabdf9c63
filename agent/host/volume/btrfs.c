/* SPDX-License-Identifier: MIT */
/*
 * A btrfs keeps no record of who took part in a write, and two halves that were each mounted alone
 * may even have the same generation and the same addresses in their superblocks. What differs is in
 * the tree of roots, which has the time of each subvolume's last change. All devices get that tree
 * before any gets the superblock, so that two have one history if one of them holds the other's last
 * tree; a power cut does not change that. Every number is a hostile disk's. Layouts: the kernel's
 * include/uapi/linux/btrfs_tree.h.
 */
#include "host/volume/btrfs.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/fs.h"
#include "base/le.h"
#include "model/storage.h"

enum {
	SUPER_AT = 64 << 10,
	SUPER_GENERATION = 72,
	SUPER_ROOT = 80,
	SUPER_CHUNK_ROOT = 88,
	SUPER_LOG_ROOT = 96,
	SUPER_NODE_SIZE = 148,
	SUPER_CHUNKS_SIZE = 160,
	SUPER_CHUNK_GENERATION = 164,
	SUPER_INCOMPAT = 188,
	SUPER_DEVICE = 201,
	SUPER_CHUNKS = 811,
	INCOMPAT_RAID1C34 = 1 << 11,

	SUM_SIZE = 32,
	NODE_ADDRESS = 48,
	NODE_GENERATION = 80,
	NODE_COUNT = 96,
	NODE_LEVEL = 100,
	NODE_HEAD = 101,
	NODE_MAX = 64 << 10,
	LEVELS = 8,

	KEY_TYPE = 8,
	KEY_OFFSET = 9,
	KEY_SIZE = 17,
	ITEM_SIZE = KEY_SIZE + 8,     /* where its data is, and how long */
	POINTER_SIZE = KEY_SIZE + 16, /* address and generation */

	CHUNK_KEY = 228,
	CHUNK_TYPE = 24,
	CHUNK_STRIPES = 44,
	CHUNK_HEAD = 48,
	STRIPE_SIZE = 32,
	TYPE_STRIPED = 1 << 3 | 1 << 6 | 1 << 7 | 1 << 8, /* RAID 0, 10, 5, 6 */

	/* A btrfs may lack three devices at most, so that one of more than six cannot be mounted
	 * in halves. All pairs of a hostile disk's partitions would take many minutes. */
	OTHERS_MAX = 6,
	READS_MAX = 4096 /* of one device, so that it cannot hold the boot */
};

struct half {
	int fd;
	unsigned int reads;
	size_t node_size;
	unsigned char super[4096];
	unsigned char nodes[LEVELS][NODE_MAX], scratch[NODE_MAX];
};

/* Where a device has an address, by the chunk of this key that has room bytes at most; 0: nowhere. */
static uint64_t place_in(const unsigned char *key, const unsigned char *chunk,
	size_t room, uint64_t address, const struct half *device)
{
	uint64_t offset = address - le_read(key + KEY_OFFSET, 8);

	if (key[KEY_TYPE] != CHUNK_KEY || room < CHUNK_HEAD ||
		offset >= le_read(chunk, 8) ||
		le_read(chunk + CHUNK_TYPE, 8) & TYPE_STRIPED)
		return 0;
	for (size_t i = 0, at = CHUNK_HEAD;
		i < le_read(chunk + CHUNK_STRIPES, 2) && at + STRIPE_SIZE <= room;
		i++, at += STRIPE_SIZE)
		if (memcmp(chunk + at, device->super + SUPER_DEVICE, 8) == 0)
			return le_read(chunk + at + 8, 8) + offset;
	return 0;
}

/* The superblock has the chunks of the tree that has all others. */
static uint64_t place_by_super(const struct half *half, uint64_t address)
{
	const unsigned char *all = half->super + SUPER_CHUNKS;
	size_t size = le_read(half->super + SUPER_CHUNKS_SIZE, 4);
	uint64_t place = 0;

	for (size_t at = 0;
		!place && size <= 2048 && at + KEY_SIZE + CHUNK_HEAD <= size;) {
		const unsigned char *chunk = all + at + KEY_SIZE;

		place = place_in(all + at, chunk, size - at - KEY_SIZE, address, half);
		at += KEY_SIZE + CHUNK_HEAD +
		      STRIPE_SIZE * le_read(chunk + CHUNK_STRIPES, 2);
	}
	return place;
}

static bool read_node(struct half *half, uint64_t place, uint64_t address,
	uint64_t generation, unsigned char ret[NODE_MAX])
{
	return place && half->reads++ < READS_MAX &&
	       pread(half->fd, ret, half->node_size, (off_t)place) ==
		       (ssize_t)half->node_size &&
	       le_read(ret + NODE_ADDRESS, 8) == address &&
	       le_read(ret + NODE_GENERATION, 8) == generation &&
	       NODE_HEAD + le_read(ret + NODE_COUNT, 4) *
				       (ret[NODE_LEVEL] ? POINTER_SIZE : ITEM_SIZE) <=
		       half->node_size;
}

/* Where device has an address, as far as half knows; 0: nowhere. */
static uint64_t find_place(struct half *half, uint64_t address, const struct half *device)
{
	uint64_t next = le_read(half->super + SUPER_CHUNK_ROOT, 8);
	uint64_t generation = le_read(half->super + SUPER_CHUNK_GENERATION, 8);
	unsigned char *node = half->scratch;

	while (read_node(half, place_by_super(half, next), next, generation, node)) {
		const unsigned char *key = node + NODE_HEAD, *found = key;
		size_t data;

		for (size_t i = 0; i < le_read(node + NODE_COUNT, 4); i++) {
			if (key[KEY_TYPE] == CHUNK_KEY &&
				le_read(key + KEY_OFFSET, 8) <= address)
				found = key;
			key += node[NODE_LEVEL] ? POINTER_SIZE : ITEM_SIZE;
		}
		data = NODE_HEAD + le_read(found + KEY_SIZE, 4);
		if (!node[NODE_LEVEL])
			return data < half->node_size
				       ? place_in(found, node + data,
						 half->node_size - data, address, device)
				       : 0;
		next = le_read(found + KEY_SIZE, 8);
		generation = le_read(found + KEY_SIZE + 8, 8);
	}
	return 0;
}

/* True when half has a node of this generation, at the address or beneath it, that other has not. What
 * half cannot read by itself it has not written alone either. */
static bool has_own(struct half *half, struct half *other, uint64_t address,
	uint64_t generation, unsigned int depth)
{
	unsigned char *node = depth < LEVELS ? half->nodes[depth] : NULL;

	if (!address || !node ||
		!read_node(
			half, find_place(half, address, half), address, generation, node))
		return false;
	if (!read_node(other, find_place(half, address, other), address, generation,
		    other->scratch))
		return half->reads < READS_MAX && other->reads < READS_MAX;
	if (memcmp(node, other->scratch, SUM_SIZE) != 0)
		return true;
	for (size_t i = 0; node[NODE_LEVEL] && i < le_read(node + NODE_COUNT, 4); i++) {
		const unsigned char *pointer =
			node + NODE_HEAD + i * POINTER_SIZE + KEY_SIZE;

		if (le_read(pointer + 8, 8) == generation &&
			has_own(half, other, le_read(pointer, 8), generation, depth + 1))
			return true;
	}
	return false;
}

/* The log has what was synced since the last generation. */
static bool has_own_state(struct half *half, struct half *other)
{
	uint64_t generation = le_read(half->super + SUPER_GENERATION, 8);

	return has_own(half, other, le_read(half->super + SUPER_ROOT, 8), generation,
		       0) ||
	       has_own(half, other, le_read(half->super + SUPER_LOG_ROOT, 8),
		       generation + 1, 0);
}

static bool read_super(
	struct env *env, const struct fact_partition *part, unsigned char ret[4096])
{
	int fd CLEANUP(fd_close) = fs_open(env->run_fd, part->path, O_RDONLY);

	/* A btrfs that is mounted writes past the cache of its device. */
	(void)posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED);
	return pread(fd, ret, 4096, SUPER_AT) == 4096;
}

/* False also where no two sets of devices can be mounted at once: RAID 1 may lack only one. */
static bool open_half(
	struct env *env, const struct fact_partition *part, struct half *ret)
{
	ret->fd = fs_open(env->run_fd, part->path, O_RDONLY);
	if (!read_super(env, part, ret->super))
		return false;
	ret->node_size = le_read(ret->super + SUPER_NODE_SIZE, 4);
	return ret->node_size >= 4096 && ret->node_size <= NODE_MAX &&
	       (part->devices == 2 ||
		       le_read(ret->super + SUPER_INCOMPAT, 8) & INCOMPAT_RAID1C34);
}

static void compare(
	struct env *env, struct fact_partition *a, const struct fact_partition *b)
{
	struct half *halves = calloc(2, sizeof(*halves));

	if (!halves) {
		(void)snprintf(a->why, sizeof(a->why),
			"%s and %s (no memory to compare them)", a->path, b->path);
		return;
	}
	halves[1].fd = -1;
	if (open_half(env, a, &halves[0]) && open_half(env, b, &halves[1]) &&
		has_own_state(&halves[0], &halves[1]) &&
		has_own_state(&halves[1], &halves[0]))
		(void)snprintf(a->why, sizeof(a->why),
			"%s (generation %llu) and %s (%llu)", a->path,
			(unsigned long long)le_read(
				halves[0].super + SUPER_GENERATION, 8),
			b->path,
			(unsigned long long)le_read(
				halves[1].super + SUPER_GENERATION, 8));
	fd_close(&halves[0].fd);
	fd_close(&halves[1].fd);
	free(halves);
}

/* The target of a `btrfs replace` that was cut short has the ID 0, and no superblock counts it; the
 * kernel needs it to go on. It counts only with the very trees of another device, so that it cannot
 * bring a file system of its own. */
static bool is_target(
	struct env *env, const struct facts *facts, const struct fact_partition *part)
{
	const struct fact_partition *other = NULL;
	unsigned char own[4096], theirs[4096];

	if (!read_super(env, part, own) || le_read(own + SUPER_DEVICE, 8) != 0)
		return false;
	for (unsigned int i = 0;
		i < OTHERS_MAX && (other = storage_next_device(facts, part, other)); i++)
		if (read_super(env, other, theirs) &&
			le_read(theirs + SUPER_DEVICE, 8) != 0 &&
			memcmp(own + SUPER_GENERATION, theirs + SUPER_GENERATION,
				SUPER_DEVICE - SUPER_GENERATION) == 0 &&
			memcmp(own + SUPER_CHUNKS, theirs + SUPER_CHUNKS,
				sizeof(own) - SUPER_CHUNKS) == 0)
			return true;
	return false;
}

static void count_target(struct facts *facts, const char *uuid)
{
	struct fact_partition *part;

	FOR_EACH_PARTITION (part, facts)
		part->devices += part->devices && strcmp(part->uuid, uuid) == 0;
}

bool btrfs_judge(struct env *env, struct facts *facts)
{
	struct fact_partition *part;

	FOR_EACH_PARTITION (part, facts) {
		const struct fact_partition *other = part;
		unsigned int count = 0;

		while (part->devices > 1 && !part->why[0] && count++ < OTHERS_MAX &&
			(other = storage_next_device(facts, part, other)))
			compare(env, part, other);
	}
	FOR_EACH_PARTITION (part, facts)
		if (part->devices && is_target(env, facts, part))
			count_target(facts, part->uuid);
	return false;
}
