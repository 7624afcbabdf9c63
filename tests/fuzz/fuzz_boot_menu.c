/* SPDX-License-Identifier: MIT */
/* A grub.cfg by any hand, whose text is grubenv and an entry of the Boot Loader Specification too;
 * and the head of a unified kernel image. */
#include <stdint.h>

#include "formats/boot_menu.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len);

/* Every file has the text of the configuration. */
static bool read_file(const void *text, const char *path, struct buf *ret)
{
	return path[0] == '/' && (!ret || buf_add_str(ret, text) == 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len)
{
	struct buf text = BUF_INIT;
	struct strlist bls = STRLIST_INIT;
	struct boot_entry entry;
	struct boot_section section;

	buf_add(&text, bytes, len);
	strlist_add(&bls, "name");
	strlist_add(&bls, buf_text(&text));
	strlist_add(&bls, "other.efi");
	strlist_add(&bls, "sort-key a\n");
	boot_menu_sort(&bls, true);
	IGNORE_RESULT(boot_image_find(bytes, len, ".linux", &section));
	if (boot_menu_choose(&(struct boot_source){buf_text(&text), "/", &bls, true,
				     read_file, buf_text(&text)},
		    &entry) == 0)
		boot_entry_done(&entry);
	buf_done(&text);
	strlist_done(&bls);
	return 0;
}
