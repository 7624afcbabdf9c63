/* SPDX-License-Identifier: MIT */
/* Byte buffers and lists of strings that grow, and functions on text. Out of memory is
 * -ENOMEM, never an abort. A buffer or list that could not grow remembers it: every later
 * append fails too, so that a row of appends needs one check, of the last call or of
 * `failed`. */
#ifndef PROMENADE_BASE_STR_H
#define PROMENADE_BASE_STR_H

#include <stdarg.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "base/compiler.h"

/* bytes is NULL or NUL-terminated at bytes[len]; len excludes the NUL. */
struct buf {
	char *bytes;
	size_t len;
	size_t cap;
	bool failed; /* an append is missing: out of memory */
};

#define BUF_INIT                                                                         \
	{                                                                                \
		NULL, 0, 0, false                                                        \
	}

/* A read-only buffer that borrows these bytes, or this string. */
#define BUF_VIEW(at, size) (&(const struct buf){(char *)(uintptr_t)(at), size, 0, false})
#define BUF_OF(text) BUF_VIEW(text, strlen(text))

/* Appends len bytes; the buffer stays NUL-terminated and is unchanged on failure.
 * Errors: -ENOMEM. */
int buf_add(struct buf *buf, const void *bytes, size_t len);

/* Appends a NUL-terminated string. Errors: -ENOMEM. */
int buf_add_str(struct buf *buf, const char *text);

/* Appends formatted text. Errors: -ENOMEM. */
int buf_printf(struct buf *buf, const char *fmt, ...) PRINTF(2, 3);

/* Appends text for the inside of a shell's single quotes. Errors: -ENOMEM. */
int buf_add_shell_escaped(struct buf *buf, const char *text);

/* The text, "" when empty; valid until the next change. */
const char *buf_text(const struct buf *buf) MUST_USE;

/* Moves the bytes out (caller frees) and empties buf. NULL when an append has failed or
 * memory runs out now. */
char *buf_steal(struct buf *buf) MUST_USE;

/* Returns what buf holds, which the caller owns from now on, and empties buf. */
struct buf buf_move(struct buf *buf) MUST_USE;

/* Frees and empties; takes an empty one. */
void buf_done(struct buf *buf);

/* A list of owned strings in insertion order. */
struct strlist {
	char **items;
	size_t count;
	size_t cap;
	bool failed; /* an item is missing: out of memory */
};

#define STRLIST_INIT                                                                     \
	{                                                                                \
		NULL, 0, 0, false                                                        \
	}

/* Appends a copy. Errors: -ENOMEM. */
int strlist_add(struct strlist *list, const char *text);

/* Appends a copy of each item of more; list->failed tells of a failure. */
void strlist_add_all(struct strlist *list, const struct strlist *more);

/* The same for an array that ends with NULL. */
void strlist_add_words(struct strlist *list, const char *const *words);

/* Appends formatted text. Errors: -ENOMEM. */
int strlist_printf(struct strlist *list, const char *fmt, ...) PRINTF(2, 3);

/* True when an item equals text. */
bool strlist_has(const struct strlist *list, const char *text) MUST_USE;

/* The same, ignoring case. */
bool strlist_has_nocase(const struct strlist *list, const char *text) MUST_USE;

/* Sorts by strcmp. */
void strlist_sort(struct strlist *list);

/* Frees all; takes an empty one. */
void strlist_done(struct strlist *list);

/* Appends the items of list to buf, with separator between them. Errors: -ENOMEM. */
int buf_add_list(struct buf *buf, const struct strlist *list, const char *separator);

/* Appends a copy of item, which has size bytes, to an array of such items. items points to
 * the pointer to its first one (NULL: empty), which changes when the array moves. Errors:
 * -ENOMEM; the array is as it was then. */
int array_append(void *items, size_t *count, const void *item, size_t size) MUST_USE;

/* Whole of text as decimal digits into ret, at most max. False on anything else (sign,
 * space, empty, overflow); ret untouched then. */
bool str_to_u64(const char *text, uint64_t max, uint64_t *ret) MUST_USE;

/* True when text begins with prefix. */
bool str_has_prefix(const char *text, const char *prefix) MUST_USE;

/* True when text ends with suffix. */
bool str_has_suffix(const char *text, const char *suffix) MUST_USE;

/* True when text equals one of the words. */
bool str_equals_any(const char *text, const char *const *words, size_t count) MUST_USE;

/* True when text begins with one of the words. */
bool str_has_any_prefix(
	const char *text, const char *const *words, size_t count) MUST_USE;

/* True when text contains one of the words. */
bool str_contains_any(const char *text, const char *const *words, size_t count) MUST_USE;

/* True when path is dir or beneath it. Neither ends in '/'. */
bool str_is_beneath(const char *path, const char *dir) MUST_USE;

/* What follows the last '/' of path, or all of it. */
const char *str_base_name(const char *path) MUST_USE;

/* Where the next line begins, or the end of the text. */
const char *str_next_line(const char *line) MUST_USE;

/* Copies at most size-1 bytes, always terminates. True when everything fitted. */
bool str_copy(char *dest, size_t size, const char *text);

/* Copies len bytes, or size-1 if that is less, and terminates them. */
void str_copy_bytes(char *dest, size_t size, const char *bytes, size_t len);

struct str_path {
	char text[4097]; /* PATH_MAX + 1: the kernel rejects a path that was truncated */
};

/* Formats a path. The result of PATH() is valid until the end of the full expression, so use it only as an argument. */
struct str_path str_path(const char *fmt, ...) PRINTF(1, 2) MUST_USE;
#define PATH(...) ((const char *)str_path(__VA_ARGS__).text)

/* Appends an item to the list in text[size], with ", " before all but the first. What does
 * not fit is cut. */
void str_add_item(char *text, size_t size, const char *fmt, ...) PRINTF(3, 4);

/* True for space, tab, CR and LF. */
bool str_is_space(char c) MUST_USE;

/* The text without white space at both ends: where it begins, and its length in *len. */
const char *str_trim_bytes(const char *text, size_t *len) MUST_USE;

/* Removes white space (space, tab, CR, LF) at both ends in place; returns text moved to
 * its first other byte. */
char *str_trim(char *text) MUST_USE;

/* Replaces each occurrence of one character with another, in place. */
void str_replace_char(char *text, char from, char to);

/* Replaces in place the octal escapes by which /proc writes blanks, line breaks and
 * backslashes of names (the kernel's mangle_path() in fs/seq_file.c). */
void str_unescape_octal(char *text);

/* Replaces every byte outside printable ASCII with '?' in place: for text of foreign
 * origin that a console will show. */
void str_make_printable(char *text);

/* Copies text as every message shows it: one line of UTF-8 that commands no terminal, without
 * the secrets of URLs. Controls, invisible characters and bytes that are no UTF-8 become
 * \xNN; "..." stands for a user's name and password, and for all behind "?", "#" or ";". A
 * secret in a URL's path cannot be told from a name, and stays. Text that was shown before
 * stays as it is. False when it was cut, which never leaves half a character. err_set(), the
 * log, the journal, waits, events and findings call this. */
bool str_show(char *dest, size_t size, const char *text);

/* As str_show(), of a text that is meant as one URL: it may have spaces, or no scheme. */
bool str_show_url(char *dest, size_t size, const char *url);

/* str_show() of formatted text. */
bool str_show_args(char *dest, size_t size, const char *fmt, va_list args) PRINTF(3, 0);

/* Appends text as str_show() makes it. Errors: -ENOMEM. */
int buf_add_shown(struct buf *buf, const char *text);

/* FNV-1a with 64 bits. It is not a cryptographic hash. */
uint64_t str_hash(const char *bytes, size_t len) MUST_USE;

/* 64 lower-case hex digits of 32 bytes into hex[65]. */
void str_hex32(const uint8_t bytes[32], char hex[65]);

#define STR_TIME_SIZE 24U

/* "2026-11-22T19:00:00Z" into text, which is returned. */
const char *str_time(int64_t time, char text[STR_TIME_SIZE]);

/* Frees *text; for CLEANUP on a char pointer. */
void str_free(char **text);

#endif
