/* SPDX-License-Identifier: MIT */
/* The boot protocol is in Linux's Documentation/arch/arm64/booting.rst. */
#include "host/kexec/arm64.h"

#include <endian.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <unistd.h>

#include "base/fs.h"
#include "base/le.h"
#include "crypto/secret.h"
#include "host/kexec/device_tree.h"

/* The kernel's alignment and the limit of a device tree. It is a multiple of every page size. */
#define ALIGN_BYTES ((size_t)2 << 20)
#define FILE_BYTES_MAX ((size_t)1 << 30)

enum { IMAGE_OFFSET = 8, IMAGE_SIZE = 16, IMAGE_MAGIC = 56 };
/* In the order of their addresses. */
enum part { PART_KERNEL, PART_ENTRY, PART_TREE, PART_INITRD, PARTS };

struct image {
	struct buf parts[PARTS];
	size_t at[PARTS + 1]; /* physical addresses; the last is the end */
};

static void image_done(struct image *image)
{
	for (enum part part = 0; part < PARTS; part++)
		secret_done(&image->parts[part]);
}

bool arm64_is_kernel(int fd)
{
	char magic[4];

	return pread(fd, magic, sizeof(magic), IMAGE_MAGIC) == sizeof(magic) &&
	       memcmp(magic, "ARMd", sizeof(magic)) == 0;
}

static size_t align(size_t address)
{
	return address + -address % ALIGN_BYTES;
}

/* The lines are sorted, and indented ones are in use, for example by the firmware's tables. Returns 0 if nothing fits. */
static size_t find_gap(const char *iomem, size_t len)
{
	size_t start = 0, ram_end = 0;

	for (const char *line = iomem; *line; line = str_next_line(line)) {
		char *rest;
		const size_t first = strtoul(line, &rest, 16),
			     end = strtoul(rest + (*rest == '-'), &rest, 16) + 1;

		if (start + len <= (first < ram_end ? first : ram_end))
			return start;
		if (*line != ' ') {
			start = align(first ? first : 1);
			ram_end = str_has_prefix(rest, " : System RAM\n") ? end : 0;
		} else if (end > start) {
			start = align(end);
		}
	}
	return start + len <= ram_end ? start : 0;
}

static int place_parts(const struct env *env, struct image *image, struct err *err)
{
	const unsigned char *header =
		(const unsigned char *)image->parts[PART_KERNEL].bytes;
	const size_t offset = le_read(header + IMAGE_OFFSET, 8),
		     size = le_read(header + IMAGE_SIZE, 8),
		     file_len = image->parts[PART_KERNEL].len;
	struct buf iomem CLEANUP(buf_done) = BUF_INIT;
	size_t *at = image->at, base;

	if (offset >= ALIGN_BYTES || !size || size > FILE_BYTES_MAX)
		return err_set(err, E_KERNEL, "the kernel's header is invalid");
	at[PART_KERNEL] = offset;
	at[PART_ENTRY] = align(
		offset +
		(size > file_len ? size
				 : file_len)); /* a signature may follow the image */
	at[PART_TREE] = at[PART_ENTRY] + ALIGN_BYTES;
	at[PART_INITRD] = at[PART_TREE] + ALIGN_BYTES;
	at[PARTS] = at[PART_INITRD] + align(image->parts[PART_INITRD].len);
	TRY(fs_read(env->run_fd, "proc/iomem", FS_TEXT_MAX, &iomem, err));
	base = find_gap(buf_text(&iomem), at[PARTS]);
	if (!base)
		return err_set(err, E_KERNEL,
			"there are no %zu MiB of contiguous memory for the kernel and its initramfs",
			at[PARTS] >> 20);
	for (size_t i = 0; i <= PARTS; i++)
		at[i] += base;
	return 0;
}

/* An ACPI machine also has a tree: the EFI stub has created one that points to the firmware's tables. */
static int make_tree(
	const struct env *env, const char *cmdline, struct image *image, struct err *err)
{
	const size_t initrd_len = image->parts[PART_INITRD].len;
	const uint64_t start = htobe64(image->at[PART_INITRD]),
		       end = htobe64(image->at[PART_INITRD] + initrd_len);
	struct buf running CLEANUP(buf_done) = BUF_INIT;
	unsigned char seeds[8 + 32];
	const bool has_seeds = getrandom(seeds, sizeof(seeds), 0) == sizeof(seeds);
	const struct device_tree_property properties[] = {
		{"bootargs", cmdline, strlen(cmdline) + 1},
		{"linux,initrd-start", initrd_len ? &start : NULL, sizeof(start)},
		{"linux,initrd-end", initrd_len ? &end : NULL, sizeof(end)},
		{"kaslr-seed", has_seeds ? seeds : NULL, 8},
		{"rng-seed", has_seeds ? seeds + 8 : NULL, sizeof(seeds) - 8},
		{NULL, NULL, 0}};

	TRY(fs_read(env->run_fd, "sys/firmware/fdt", ALIGN_BYTES, &running, err));
	return device_tree_choose(&running, properties, &image->parts[PART_TREE], err);
}

/* The kernel expects its tree in x0. kexec_load() starts this code with x0 to x3 cleared (relocate_kernel.S). */
static int make_entry(struct image *image, struct err *err)
{
	static const uint32_t code[] = {
		0x58000080, /* ldr x0, addresses[0] */
		0x580000a4, /* ldr x4, addresses[1] */
		0xd61f0080, /* br x4 */
		0xd503201f, /* nop, for alignment */
	};
	const uint64_t addresses[] = {image->at[PART_TREE], image->at[PART_KERNEL]};

	buf_add(&image->parts[PART_ENTRY], code, sizeof(code));
	buf_add(&image->parts[PART_ENTRY], addresses, sizeof(addresses));
	return OOM_IF(image->parts[PART_ENTRY].failed, err);
}

int arm64_load_kernel(const struct env *env, int kernel_fd, int initrd_fd,
	const char *cmdline, struct err *err)
{
	struct image image CLEANUP(image_done) = {.at = {0}};
	struct sys_segment segments[PARTS];
	size_t count;

	TRY(fs_read_fd(
		kernel_fd, "the kernel", FILE_BYTES_MAX, &image.parts[PART_KERNEL], err));
	if (initrd_fd >= 0)
		TRY(fs_read_fd(initrd_fd, "the initramfs", FILE_BYTES_MAX,
			&image.parts[PART_INITRD], err));
	TRY(place_parts(env, &image, err));
	TRY(make_tree(env, cmdline, &image, err));
	TRY(make_entry(&image, err));
	for (count = 0; count < PARTS && image.parts[count].len; count++)
		segments[count] = (struct sys_segment){image.parts[count].bytes,
			image.parts[count].len, image.at[count],
			image.at[count + 1] - image.at[count]};
	return env->sys->kexec_load(image.at[PART_ENTRY], count, segments) < 0
		       ? err_errno(err, errno, "kexec_load")
		       : 0;
}
