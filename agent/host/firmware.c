/* SPDX-License-Identifier: MIT */
#include "host/firmware.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/openat2.h>
#include <stdio.h>
#include <string.h>

#include "base/fs.h"
#include "host/mount.h"

#define VARIABLES "sys/firmware/efi/efivars"
#define GLOBAL "-8be4df61-93ca-11d2-aa0d-00e098032b8c"
#define VARIABLE_MAX 65536U

/* A file has four bytes of attributes before the value (Documentation/filesystems/efivarfs.rst). */
#define ATTRIBUTES 4U
#define NON_VOLATILE 7U /* and visible before and after the OS starts */

/* A load option is attributes, length of the path, a name that ends with 0, and the path, whose
 * nodes have type, subtype and length (UEFI 2.10, 3.1.3 and 10.3). */
#define NAME_AT (ATTRIBUTES + 6U)
#define ACTIVE 1U
enum node {
	NODE_MAC = 3 | 11 << 8,
	NODE_PARTITION = 4 | 1 << 8,
	NODE_FILE = 4 | 4 << 8,
	NODE_END = 0x7f | 0xff << 8
};

/* In UTF-16, as x86 and the firmware have it. */
static const uint16_t entry_name[] = u"OS installed by promenade";
/* Firmware counts its entries from 0, and keeps far fewer. */
#define NUMBERS 512U

static unsigned int u16(const struct buf *value, size_t at)
{
	return at + 2 > value->len
		       ? 0
		       : (unsigned char)value->bytes[at] |
				 (unsigned int)(unsigned char)value->bytes[at + 1] << 8;
}

static int read_variable(
	const struct env *env, const char *name, struct buf *ret, struct err *err)
{
	return fs_read(
		env->run_fd, PATH(VARIABLES "/%s" GLOBAL, name), VARIABLE_MAX, ret, err);
}

static int read_option(const struct env *env, unsigned int number, struct buf *ret)
{
	char name[16];

	(void)snprintf(name, sizeof(name), "Boot%04X", number);
	return read_variable(env, name, ret, NULL);
}

/* False also for an entry that is switched off. */
static bool has_node(const struct env *env, unsigned int number, enum node node)
{
	struct buf option CLEANUP(buf_done) = BUF_INIT;
	size_t at = NAME_AT, end;

	if (read_option(env, number, &option) < 0 || !(u16(&option, ATTRIBUTES) & ACTIVE))
		return false;
	while (at < option.len && u16(&option, at))
		at += 2;
	at += 2;
	end = at + u16(&option, ATTRIBUTES + 4);
	for (unsigned int len; at + 4 <= end && at + 4 <= option.len; at += len) {
		if (u16(&option, at) == node)
			return true;
		len = u16(&option, at + 2);
		if (len < 4)
			break;
	}
	return false;
}

static bool is_own(const struct env *env, unsigned int number)
{
	struct buf option CLEANUP(buf_done) = BUF_INIT;

	return read_option(env, number, &option) == 0 &&
	       option.len >= NAME_AT + sizeof(entry_name) &&
	       memcmp(option.bytes + NAME_AT, entry_name, sizeof(entry_name)) == 0;
}

static void add_number(struct buf *value, size_t len, uint64_t number)
{
	for (; len--; number >>= 8)
		buf_add(value, &(unsigned char){(unsigned char)number}, 1);
}

/* ASCII as UTF-16, with its 0 and with the firmware's separator of folders. */
static void add_text(struct buf *value, const char *text)
{
	do
		add_number(value, 2, *text == '/' ? '\\' : (unsigned char)*text);
	while (*text++);
}

static int write_variable(
	const struct env *env, const char *name, const struct buf *value, struct err *err)
{
	struct open_how how = {.flags = O_WRONLY | O_CREAT | O_CLOEXEC, .mode = 0644};
	int fd CLEANUP(fd_close) = -1, rc = -ENOMEM;
	char path[128];

	(void)snprintf(path, sizeof(path), VARIABLES "/%s" GLOBAL, name);
	if (!value->failed) {
		fd = env->sys->open_write(env->run_fd, path, &how);
		rc = fd < 0 ? -errno
			    : fs_write_all(env->sys, fd, value->bytes, value->len);
	}
	return rc < 0 ? err_errno(err, -rc, "write the UEFI variable %s", name) : 0;
}

/* ret stays empty where the firmware has no order. ret_current: the entry that this boot began with, or a number that none has. */
static int read_order(
	struct env *env, struct buf *ret, unsigned int *ret_current, struct err *err)
{
	const struct mount_wish wish = {.source = "efivarfs", .type = "efivarfs"};
	struct buf current CLEANUP(buf_done) = BUF_INIT;
	struct strlist names CLEANUP(strlist_done) = STRLIST_INIT;
	int rc;

	if (!fs_exists(env->run_fd, VARIABLES))
		return err_set(
			err, E_UNSUPPORTED, "this machine has booted without UEFI");
	if (fs_list(env->run_fd, VARIABLES, &names) == 0 && !names.count)
		TRY(mount_device(env, env->run_fd, VARIABLES, &wish, err));
	IGNORE_RESULT(read_variable(env, "BootCurrent", &current, NULL));
	*ret_current = current.len < ATTRIBUTES + 2 ? ~0U : u16(&current, ATTRIBUTES);
	rc = read_variable(env, "BootOrder", ret, err);
	return rc == -ENOENT ? 0 : rc;
}

bool firmware_lacks_entry(struct env *env)
{
	struct buf order CLEANUP(buf_done) = BUF_INIT;
	unsigned int current = 0;

	if (read_order(env, &order, &current, NULL) < 0)
		return false;
	for (size_t i = ATTRIBUTES; i + 2 <= order.len; i += 2)
		if (is_own(env, u16(&order, i)))
			return false;
	return true;
}

bool firmware_has_secure_boot(const struct env *env)
{
	struct buf value CLEANUP(buf_done) = BUF_INIT;

	return read_variable(env, "SecureBoot", &value, NULL) == 0 &&
	       value.len > ATTRIBUTES && value.bytes[ATTRIBUTES];
}

/* Firmware's own entries for networks, shells and whole disks have no node of a partition. */
int firmware_boot_disk_next(struct env *env, bool is_installed, struct err *err)
{
	struct buf order CLEANUP(buf_done) = BUF_INIT, next CLEANUP(buf_done) = BUF_INIT;
	unsigned int current = 0;
	size_t best = 0;

	TRY(read_order(env, &order, &current, err));
	for (size_t i = ATTRIBUTES; i + 2 <= order.len; i += 2) {
		unsigned int number = u16(&order, i);

		if (number != current && has_node(env, number, NODE_PARTITION) &&
			(!best || (is_installed && is_own(env, number))))
			best = i;
	}
	if (!best)
		return err_set(err, E_UNSUPPORTED,
			"the boot order of the firmware has no entry of an OS on a disk");
	add_number(&next, ATTRIBUTES, NON_VOLATILE);
	add_number(&next, 2, u16(&order, best));
	return write_variable(env, "BootNext", &next, err);
}

/* The short form of a path, which begins at the partition, wherever its disk is (3.1.2). */
static bool make_option(
	const struct gpt *gpt, unsigned int number, const char *loader, struct buf *ret)
{
	const size_t partition_len = 42, file_len = 4 + 2 * (strlen(loader) + 1),
		     end_len = 4;
	struct gpt_partition part;

	if (!gpt_partition(gpt, number, &part))
		return false;
	add_number(ret, ATTRIBUTES, NON_VOLATILE);
	add_number(ret, 4, ACTIVE);
	add_number(ret, 2, partition_len + file_len + end_len);
	buf_add(ret, entry_name, sizeof(entry_name));
	add_number(ret, 4, NODE_PARTITION | partition_len << 16);
	add_number(ret, 4, number);
	add_number(ret, 8, part.start_bytes / gpt->sector_bytes);
	add_number(ret, 8, part.size_bytes / gpt->sector_bytes);
	buf_add(ret, part.raw_uuid, 16);
	buf_add(ret, "\2\2", 2); /* it is in a GPT, and that was a GUID */
	add_number(ret, 4, NODE_FILE | file_len << 16);
	add_text(ret, loader);
	add_number(ret, 4, NODE_END | end_len << 16);
	return !ret->failed;
}

/* That of the agent's earlier entry, else the first that is free, else NUMBERS. An empty file is
 * what a write that failed has left. */
static unsigned int choose_number(const struct env *env, unsigned int half)
{
	unsigned int unused = NUMBERS;

	for (unsigned int number = 0; number < NUMBERS; number++) {
		struct buf old CLEANUP(buf_done) = BUF_INIT;
		int rc = read_option(env, number, &old);

		if (rc == -ENOENT || (rc == 0 && !old.len))
			unused = number < unused ? number : unused;
		else if (is_own(env, number) && half-- == 0)
			return number;
	}
	return unused;
}

/* For firmware without an order: one with the disk alone would end its netboots. */
static void make_order(const struct env *env, unsigned int current, struct buf *ret)
{
	add_number(ret, ATTRIBUTES, NON_VOLATILE);
	if (current <= UINT16_MAX)
		add_number(ret, 2, current);
	for (unsigned int number = 0; number < NUMBERS; number++)
		if (number != current && has_node(env, number, NODE_MAC))
			add_number(ret, 2, number);
}

int firmware_add_entry(struct env *env, const struct gpt *gpt, unsigned int partition,
	const char *loader, unsigned int half, struct err *err)
{
	struct buf old CLEANUP(buf_done) = BUF_INIT, order CLEANUP(buf_done) = BUF_INIT;
	struct buf option CLEANUP(buf_done) = BUF_INIT;
	unsigned int current = 0, number;
	size_t behind = 0;
	char name[16];

	TRY(read_order(env, &old, &current, err));
	if (!old.len)
		make_order(env, current, &old);
	if (!make_option(gpt, partition, loader, &option) ||
		(number = choose_number(env, half)) == NUMBERS)
		return err_errno(
			err, ENOSPC, "make an entry for the firmware's boot order");
	(void)snprintf(name, sizeof(name), "Boot%04X", number);
	TRY(write_variable(env, name, &option, err));
	for (size_t i = ATTRIBUTES; i + 2 <= old.len; i += 2)
		if (u16(&old, i) == current ||
			((!behind || behind == i - 2) &&
				has_node(env, u16(&old, i), NODE_MAC)))
			behind = i;
	add_number(&order, ATTRIBUTES, NON_VOLATILE);
	for (size_t i = ATTRIBUTES; i + 2 <= old.len; i += 2) {
		if (u16(&old, i) != number && (half || !is_own(env, u16(&old, i))))
			add_number(&order, 2, u16(&old, i));
		if (i == behind)
			add_number(&order, 2, number);
	}
	if (!behind)
		add_number(&order, 2, number);
	return write_variable(env, "BootOrder", &order, err);
}
