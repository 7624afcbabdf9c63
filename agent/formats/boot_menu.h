/* SPDX-License-Identifier: MIT */
/*
 * What the boot loader of an installed OS would start by itself: the default entry of a grub.cfg
 * as grub-mkconfig writes it, or of the Boot Loader Specification's files. Of GRUB's language it
 * knows variables, `if`, submenus, source, load_env and blscfg. Pure.
 */
#ifndef PROMENADE_FORMATS_BOOT_MENU_H
#define PROMENADE_FORMATS_BOOT_MENU_H

#include <stdint.h>

#include "base/compiler.h"
#include "base/str.h"

/* No file is longer; those of a hostile disk are not read. */
#define BOOT_MENU_MAX (256U * 1024U)

/* Paths as the entry has them: beneath the file system that the boot loader read it from, perhaps
 * with a device in front, "($root)/vmlinuz". */
struct boot_entry {
	char kernel[256];
	struct strlist initrds;
	struct buf words; /* of the command line */
};

/* What a boot loader finds. */
struct boot_source {
	const char *script, *folder; /* its configuration, and where that is */
	/* Name (without ".conf", but with ".efi") and text of each entry in turns, in the order of
	 * the menu. */
	const struct strlist *bls;
	bool is_efi;
	/* Whether the file is there. With ret, reads at most BOOT_MENU_MAX bytes of it. */
	bool (*read_file)(const void *context, const char *path, struct buf *ret);
	const void *context;
};

/* Fills ret with the default entry. Without a kernel there is none, or it starts something else.
 * ret: caller boot_entry_done()s. Errors: -ENOMEM. */
int boot_menu_choose(const struct boot_source *source, struct boot_entry *ret) MUST_USE;

/* Puts such a list into the order of the menu: by name, the newest first. systemd-boot (by_key)
 * looks at sort-key, machine-id and version before that. */
void boot_menu_sort(struct strlist *bls, bool by_key);

/* A part of a file. */
struct boot_section {
	uint32_t offset, size_bytes;
};

/* Finds a section of a unified kernel image, such as ".linux", by the first len bytes of that file.
 * False where it has none, or is no PE file. The section may reach beyond the file's end. */
bool boot_image_find(const void *head, size_t len, const char *name,
	struct boot_section *ret) MUST_USE;

/* Frees; takes a zeroed one. */
void boot_entry_done(struct boot_entry *entry);

#endif
