/* SPDX-License-Identifier: MIT */
/*
 * The format version of stored state (files.md#format-versions), and the migrations between formats. State in an
 * earlier format is translated when it is read, so that the earlier release can still boot the machine.
 */
#ifndef PROMENADE_RECORD_FORMAT_H
#define PROMENADE_RECORD_FORMAT_H

#include "record/record.h"

/* Succeeds if this release can read the state. path is RECORD_FORMAT or RECORD_SITE_FORMAT. Errors: E_NEWER,
 * E_FORMAT, errno. */
int record_check_format(int fd, const char *path, struct err *err) MUST_USE;

/* Records that this release writes the state, unless the file says so already. Errors: those of
 * record_check_format() and record_write(). */
int record_stamp(
	const struct sys_ops *sys, int fd, const char *path, struct err *err) MUST_USE;

/* RECORD_BOOTSTRAP, or RECORD_GENESIS on a disk that was bootstrapped in format 1. */
const char *record_bootstrap_path(int fd) MUST_USE;

/* Makes RECORD_BOOTSTRAP visible under its name in format 1. Errors: errno. */
int record_link_genesis(const struct sys_ops *sys, int fd, struct err *err) MUST_USE;

/* For a site directory that predates RECORD_SITE_CLUSTER: true if its page last showed a Ready node. */
bool record_site_was_ready(int fd) MUST_USE;

/* The scopes to forget on a disk that comes from another machine. A control plane either continues as the same
 * member or is refused. Both need its last good role and the state of its upgrade. */
unsigned int record_scopes_of_clone(int fd) MUST_USE;

#endif
