/* SPDX-License-Identifier: MIT */
/*
 * systemd's unit files, read and written from outside. Units are enabled and masked as
 * `systemctl --root=DIR enable` and `mask` do it: by links in /etc/systemd/system, which
 * the [Install] section asks for (systemd.unit(5)).
 */
#ifndef PROMENADE_STEPS_EDIT_UNIT_FILE_H
#define PROMENADE_STEPS_EDIT_UNIT_FILE_H

#include "base/compiler.h"
#include "base/err.h"
#include "host/env.h"
#include "role/role.h"
#include "steps/edit/edit.h"
#include "units/units.h"

#define UNIT_NAME_MAX 256 /* systemd's UNIT_NAME_MAX (basic/unit-def.h) with its NUL */
#define UNIT_PATH_MAX 512

/* Where unit files are, in systemd's order; /run is not of the disk. */
#define UNIT_DIR_COUNT 4
extern const char *const unit_dirs[UNIT_DIR_COUNT + 1]; /* ends with NULL */

/* Reads the settings of a unit file, whose text the caller has put into a zeroed one.
 * Continuation lines are joined, comments left out. Caller unit_reader_done()s. */
struct unit_reader {
	struct buf text;    /* changed by reading */
	size_t next;        /* where in text to go on */
	unsigned int lines; /* read so far */
	bool inside;        /* the section */
	/* The setting. */
	char *key;
	char *value;
	unsigned int line; /* where it begins */
};

/* Goes to the next "key=value" of a section ("[Install]"), always the same one. False at
 * the end. */
bool unit_next_setting(struct unit_reader *reader, const char *section) MUST_USE;

/* Frees the text. */
void unit_reader_done(struct unit_reader *reader);

/* True when path is a link to /dev/null, systemd's word for a masked unit. */
bool unit_is_mask(const struct env *env, const char *path) MUST_USE;

/* What unit files are looked up in: those of the role, then those of the installed OS.
 * The resulting edits go to edits. All borrowed. */
struct unit_set {
	const struct env *env;
	struct edits *edits;
	const struct role_unit *units;
	size_t unit_count;
};

/* Path in the installed OS of the file of a unit or, for an instance, of its template; a
 * mask does not count. False when there is none. */
bool unit_find(
	const struct env *env, const char *name, char path[UNIT_PATH_MAX]) MUST_USE;

/* As unit_find(), but the files at these paths do not count either. */
bool unit_find_other(const struct env *env, const char *name,
	const struct strlist *without, char path[UNIT_PATH_MAX]) MUST_USE;

/* Replaces the specifiers of text that are parts of the unit's name (systemd.unit(5)), into
 * ret[size]. Errors: E_FORMAT for another specifier, ENAMETOOLONG. */
int unit_expand_specifiers(const char *text, const char *name, char *ret, size_t size,
	struct err *err) MUST_USE;

/* Adds the file of a unit with content. Errors: -ENOMEM. */
int unit_add_file(struct unit_set *set, const char *name, const char *content);

/* Adds the links that the unit's [Install] section asks for, also those of Also=, and
 * takes a mask away. A link that is there and names the same unit is kept, whatever its
 * spelling. Errors: E_ROLE when the unit is nowhere, has no [Install] section, or is a
 * template without instance; E_FORMAT for a specifier that is not known; -ENOMEM. */
int unit_add_enable(struct unit_set *set, const char *name, struct err *err) MUST_USE;

#endif
