/* SPDX-License-Identifier: MIT */
/*
 * Most steps on the installed OS come down to "these files shall be so". Such a step
 * computes a set of edits from the target and the role, once; check compares them with the
 * target, apply writes what differs, verify compares again (steps/step.h).
 *
 * What the OS had there is kept (steps/edit/original.h), and a file that it had keeps its owner
 * and permissions.
 */
#ifndef PROMENADE_STEPS_EDIT_EDIT_H
#define PROMENADE_STEPS_EDIT_EDIT_H

#include <stdbool.h>
#include <stddef.h>
#include <sys/types.h>

#include "base/compiler.h"
#include "base/err.h"
#include "base/str.h"
#include "host/env.h"

enum edit_kind {
	EDIT_FILE,   /* exactly these bytes and this mode */
	EDIT_LINK,   /* a symlink to content */
	EDIT_DIR,    /* a directory; an existing one stays as it is */
	EDIT_ABSENT, /* no file or link there */
	EDIT_AS_IS   /* whatever is there stays (steps/edit/trial.h) */
};

struct edit {
	enum edit_kind kind;
	char *path; /* beneath the target root, starts with '/' */
	char *content;
	size_t len;
	mode_t mode;
	bool secret; /* content is never printed */
	/* FILE: it gets this mode, and root as its owner, also where the OS has it with
	 * others. */
	bool exact;
	/* FILE: the text is all the step's. A warning names what it took the place of. */
	bool whole;
	/* FILE: a symlink at path is replaced, not followed: systemd's unit folders,
	 * where a link is an alias or a mask and what it names is the package's. Set
	 * after adding. */
	bool no_follow;
	/* FILE, LINK: the step that alone writes it. It is removed, or what the OS had is
	 * given back, when no role lists it any more (steps/made.h). NULL: others may write
	 * it too, and that is done when the role has no such step any more. Set by
	 * edits_own(). */
	const char *owner;
	char *why;  /* for people: "fstab line 5: swap made noauto" */
	bool todo;  /* not so yet; for edits_apply() alone */
	char *kept; /* where edits_apply() has kept the text that was there, or NULL */
};

/* When an edit cannot be added, or its content is a buf that has failed, the list holds
 * that: all later additions fail, and so do edits_check() and edits_apply(). So the result
 * of an addition need not be checked. */
struct edits {
	struct edit *items;
	size_t count;
	bool failed;             /* an edit is missing: out of memory */
	struct strlist warnings; /* what stays as it is and a person should know */
	/* Whose edits they are; static storage. NULL: the OS is not to get back what it
	 * had, which is not kept. */
	const char *step;
};

#define EDITS_INIT                                                                       \
	{                                                                                \
		.items = NULL                                                            \
	}

/* Adds "path shall hold these bytes", with this mode where the OS has no such file. One that
 * it has keeps its mode, where mode is 0644. content is copied. A later edit of the same path
 * takes the place of the earlier one, here as in every edits_add_*(): two that contradict
 * each other would be written again at every boot. Errors: -ENOMEM, also when an append to
 * content has failed. */
int edits_add_file(struct edits *edits, const char *path, const struct buf *content,
	mode_t mode, const char *why);

/* As edits_add_file() for a file that others write too: it keeps its mode, 0644 when it is
 * missing, and changes say what is new in it. No edit when there are none. Errors:
 * -ENOMEM. */
int edits_add_changed(struct edits *edits, const struct env *env, const char *path,
	const struct buf *content, const struct strlist *changes);

/* As edits_add_file() for a constant text with mode 0644. Errors: -ENOMEM. */
int edits_add_text(
	struct edits *edits, const char *path, const char *text, const char *why);

/* As edits_add_file() for a record, which gets the mode that the table of records has for it. */
void edits_add_record(
	struct edits *edits, const char *path, const struct buf *text, const char *why);

/* Adds "path shall be a symlink to target". Errors: -ENOMEM. */
int edits_add_link(
	struct edits *edits, const char *path, const char *target, const char *why);

/* Adds "path shall be a directory", made with mode 0755 when missing. Errors: -ENOMEM. */
int edits_add_dir(struct edits *edits, const char *path, const char *why);

/* Adds "nothing shall be at path". Errors: -ENOMEM. */
int edits_add_absent(struct edits *edits, const char *path, const char *why);

/* Marks all files and links of the list as the step's own. Only for a step that lists them at
 * every boot, also when they are so already. step: static storage. */
void edits_own(struct edits *edits, const char *step);

/* Leaves in ret_changes one line per edit that is not so yet ("write '/etc/fstab': why").
 * Reads only. 0 with ret_changes empty means done. Errors: errno of reading. */
int edits_check(const struct env *env, const struct edits *edits,
	struct strlist *ret_changes, struct err *err) MUST_USE;

/* Makes every edit so, in order, each atomically; those already so are not touched. Before
 * the first, what the OS had is kept, and what will be there is recorded (steps/made.h). May
 * be killed at any instant. Errors: errno, with the path. Blocks on fsync. */
int edits_apply(struct env *env, struct edits *edits, struct err *err) MUST_USE;

/* Appends to ret a warning for each whole text that edits_apply() has put in the place of
 * another. */
void edits_warn(const struct edits *edits, struct strlist *ret);

/* The edit of exactly this path, or NULL. Borrowed. */
struct edit *edits_find(const struct edits *edits, const char *path) MUST_USE;

/* Appends to ret every path of the edits that is not an absence: what SELinux must label
 * (steps/root/selinux.h). Errors: -ENOMEM. */
int edits_paths(const struct edits *edits, struct strlist *ret) MUST_USE;

/* Frees all. */
void edits_done(struct edits *edits);

#endif
