/* SPDX-License-Identifier: MIT */
/*
 * The kernel command line as the kernel itself splits it (lib/cmdline.c next_arg()):
 * words at white space, double quotes around a word or a value keep white space in, '-'
 * and '_' in names are the same. Words that nobody asks for are ignored: an image name
 * that UEFI puts first, "--", options of the kernel. Pure.
 */
#ifndef PROMENADE_MODEL_CMDLINE_H
#define PROMENADE_MODEL_CMDLINE_H

#include <stdbool.h>
#include <stddef.h>

#include "base/compiler.h"
#include "base/err.h"
#include "base/str.h"

/* COMMAND_LINE_SIZE is at most 4096, and a bootconfig adds up to 32 KiB (XBC_DATA_MAX in
 * linux/bootconfig.h). */
#define CMDLINE_BYTES_MAX 65536U

/* One word; value is NULL without '='. Both point into the text of struct cmdline. */
struct cmdline_word {
	const char *name;
	const char *value;
};

struct cmdline {
	char *text;
	struct cmdline_word *words;
	size_t count;
};

/* Splits text. ret: caller cmdline_done()s. Errors: E_TOO_BIG, -ENOMEM. */
int cmdline_parse(const char *text, struct cmdline *ret, struct err *err) MUST_USE;

/* True for the same name as the kernel sees it: its parameq() takes '-' and '_' for one. */
bool cmdline_is_name(const char *a, const char *b) MUST_USE;

/* True if a command line has the word root=. */
bool cmdline_names_root(const char *text) MUST_USE;

/* The value of the last word with this name, as the kernel lets the last one win: "" for
 * a word without '=', NULL when there is none. Borrowed from cmdline. */
const char *cmdline_last(const struct cmdline *cmdline, const char *name) MUST_USE;

/* The values of all words with this name that have one, in order; for what may be
 * repeated (promenade.role=, ip=). ret: caller strlist_done()s. Errors: -ENOMEM. */
int cmdline_all(
	const struct cmdline *cmdline, const char *name, struct strlist *ret) MUST_USE;

/* Appends to ret the words that the installed OS may see. Whoever serves the boot wrote the
 * command line, and systemd would run what it says: so these are only words by whose name no
 * program of the OS can be led, those named in more, and of both only what holds no quote,
 * escape or white space. ret_left_out gets the names of the others, each once, but for those
 * that are the agent's or the boot loader's. The names may hold any byte. Errors: -ENOMEM. */
int cmdline_for_os(const struct cmdline *cmdline, const struct strlist *more,
	struct buf *ret, struct strlist *ret_left_out) MUST_USE;

/* The MAC address of the boot NIC, lower-case with colons, from BOOTIF= (01-aa-bb-.. as
 * pxelinux has it, with hyphens, colons or none, with or without the hardware type 01 or
 * 00), else hw_addr= (Tinkerbell). Errors: ENOENT when neither is there; E_USAGE when one
 * is no MAC. */
int cmdline_boot_mac(
	const struct cmdline *cmdline, char ret[18], struct err *err) MUST_USE;

/* Reads six pairs of hex digits that hyphens, colons or dots may part. Returns false, with
 * *ret as it was, for other text and for the address of no NIC (a group, all zeros). */
bool cmdline_read_mac(const char *text, char ret[18]) MUST_USE;

/* Frees; takes an empty one. */
void cmdline_done(struct cmdline *cmdline);

#endif
