/* SPDX-License-Identifier: MIT */
/*
 * Stored state, on a node and in a site directory. table.py lists every record and defines its path as
 * RECORD_<NAME>. In all functions, fd is the root of the installed OS or the site directory.
 */
#ifndef PROMENADE_RECORD_RECORD_H
#define PROMENADE_RECORD_RECORD_H

#include "base/fs.h"
#include "records.h"

/* table.py describes them. */
enum record_scope {
	RECORD_SCOPE_MACHINE = 1,
	RECORD_SCOPE_ROLE = 2,
	RECORD_SCOPE_CLUSTER = 4
};

/* The permissions of the record at path, or 0 if the table does not have it. */
mode_t record_mode(const char *path) MUST_USE;

/* Reads a record. The caller frees ret. Errors: those of fs_read(); only ENOENT means that it is absent. */
int record_read(int fd, const char *path, struct buf *ret, struct err *err) MUST_USE;

/* True if the record exists and has exactly this text. */
bool record_holds(int fd, const char *path, const struct buf *text) MUST_USE;

/* Replaces a record atomically and durably. Errors: errno, including ENOMEM if text->failed is set; E_BUG if
 * the table does not have the path. */
int record_write(const struct sys_ops *sys, int fd, const char *path,
	const struct buf *text, struct err *err) MUST_USE;

/* Deletes the records that have any of these scopes. Directories are emptied, and mounts in them stay. Errors: errno. */
int record_forget(
	const struct sys_ops *sys, int fd, unsigned int scopes, struct err *err) MUST_USE;

/* Copies the value of the first line KEY=VALUE, or "" if there is none. */
void record_value(const struct buf *text, const char *key, char *value, size_t size);

/* Appends the values of all such lines, in order. Errors: -ENOMEM. */
int record_values(const struct buf *text, const char *key, struct strlist *ret) MUST_USE;

/* Sets one value in a KEY=VALUE record, if the record exists, and keeps all other lines. Errors: errno. */
int record_set(const struct sys_ops *sys, int fd, const char *path, const char *key,
	const char *value, struct err *err) MUST_USE;

/* The index of a record's state in names, which ends with NULL. Index 0 stands for an absent record and is never
 * returned. Errors: E_NEWER. */
int record_state(const char *path, const char *state, const char *const *names,
	struct err *err) MUST_USE;

/* Reports a state that this release does not know. Returns -E_NEWER. */
int record_refuse_state(const char *path, const char *state, struct err *err) MUST_USE;

#endif
