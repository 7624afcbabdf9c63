/* SPDX-License-Identifier: MIT */
#include "steps/made.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "base/fs.h"
#include "record/record.h"
#include "steps/edit/original.h"

#define V2_PREFIX "v2 "

int made_add(struct made *made, const struct made_thing *thing)
{
	struct made_thing copy = *thing;
	size_t at = made->count;

	copy.path = strdup(thing->path);
	if (!copy.path ||
		array_append(&made->things, &made->count, &copy, sizeof(copy)) < 0) {
		free(copy.path);
		return -ENOMEM;
	}
	for (; at > 0 && strcmp(made->things[at - 1].path, copy.path) > 0; at--)
		made->things[at] = made->things[at - 1];
	made->things[at] = copy;
	made->settled[0] = '\0';
	return 0;
}

static bool has_original(const struct env *env, const char *path)
{
	struct original at;

	for (int follow = 0; follow < 2; follow++)
		if (original_locate(env, path, follow, &at, NULL) == 0 &&
			fs_has_entry(env->target_fd, at.saved))
			return true;
	return false;
}

/* The older agent may have used up an original. The line would then have a file of the OS deleted. */
static bool is_recoverable(const struct env *env, const struct made_thing *thing)
{
	return thing->is_v2 &&
	       (strcmp(thing->sha256, MADE_DIR) == 0 ||
		       (thing->shared && strstr(thing->path, "promenade")) ||
		       has_original(env, thing->path));
}

static int parse_line(struct made *made, char *line)
{
	struct made_thing thing = {.is_v2 = str_has_prefix(line, V2_PREFIX)};
	char *plus;
	int at = 0;

	if (thing.is_v2)
		line += strlen(V2_PREFIX);
	if (sscanf(line, "%15s %64s %n", thing.step, thing.sha256, &at) != 2)
		return 0;
	plus = strchr(thing.step, '+');
	thing.shared = plus != NULL;
	if (plus)
		*plus = '\0';
	if (strcmp(thing.step, "settled") == 0) {
		(void)str_copy(made->settled, sizeof(made->settled), thing.sha256);
		return 0;
	}
	thing.path = line + at;
	return thing.path[0] == '/' ? made_add(made, &thing) : 0;
}

static int read_file(
	const struct env *env, const char *path, struct made *made, struct err *err)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	int rc = record_read(env->target_fd, path, &text, err);

	if (rc < 0 && rc != -ENOENT)
		return rc;
	for (char *rest = text.bytes, *line; rest && (line = strsep(&rest, "\n"));)
		TRY(OOM_IF(parse_line(made, line) < 0, err));
	return 0;
}

/* Adds what an older agent has dropped, as older than the lines that it has written. */
static int recover(const struct env *env, struct made *made, struct err *err)
{
	struct made copy CLEANUP(made_done) = {NULL, 0, ""};
	struct made all CLEANUP(made_done) = {NULL, 0, ""};
	int rc = 0;

	TRY(read_file(env, RECORD_MADE_COPY, &copy, err));
	for (size_t i = 0; i < copy.count && rc == 0; i++)
		if (is_recoverable(env, &copy.things[i]))
			rc = made_add(&all, &copy.things[i]);
	if (rc == 0 && !all.count)
		return 0;
	for (size_t i = 0; i < made->count && rc == 0; i++)
		rc = made_add(&all, &made->things[i]);
	TRY(OOM_IF(rc < 0, err));
	made_done(made);
	*made = all;
	all = (struct made){NULL, 0, ""};
	return 0;
}

int made_read(const struct env *env, struct made *ret, struct err *err)
{
	struct made made CLEANUP(made_done) = {NULL, 0, ""};
	bool has_v2 = false;

	TRY(read_file(env, RECORD_MADE, &made, err));
	for (size_t i = 0; i < made.count; i++)
		has_v2 |= made.things[i].is_v2;
	if (!has_v2)
		TRY(recover(env, &made, err));
	*ret = made;
	made = (struct made){NULL, 0, ""};
	return 0;
}

const struct made_thing *made_find(
	const struct made *made, const char *path, const char *sha256)
{
	for (size_t i = made->count; i-- > 0;)
		if (strcmp(made->things[i].path, path) == 0 &&
			(!sha256 || strcmp(made->things[i].sha256, sha256) == 0))
			return &made->things[i];
	return NULL;
}

int made_expect(const struct env *env, struct made *made, const struct made_thing *thing)
{
	const struct made_thing *last = made_find(made, thing->path, NULL);
	struct made_thing other = *thing;
	struct stat st;

	if (last && (strcmp(last->sha256, "-") == 0 ||
			    (strcmp(last->sha256, thing->sha256) == 0 &&
				    strcmp(last->step, thing->step) == 0)))
		return 0;
	if (!last && fs_stat(env->target_fd, thing->path, false, &st) == 0 &&
		S_ISDIR(st.st_mode))
		(void)str_copy(other.sha256, sizeof(other.sha256), "-");
	return made_add(made, &other);
}

int made_expect_parents(const struct env *env, struct made *made,
	const struct made_thing *thing, const char *path)
{
	struct made_thing parent = *thing;
	char name[4096], real[4096];

	parent.path = name;
	parent.shared = false;
	(void)str_copy(parent.sha256, sizeof(parent.sha256), MADE_DIR);
	if (!str_copy(name, sizeof(name), path))
		return 0; /* nothing can be made there */
	while (fs_go_up(name) && name[0] && !fs_exists(env->target_fd, name)) {
		/* A link that leads to nothing yet: all is made where it leads. */
		if (fs_follow_links(env->target_fd, name, real, sizeof(real)) == 0 &&
			strcmp(real, name) != 0) {
			path += strlen(name);
			if (strlen(real) + strlen(path) >= sizeof(real))
				return 0;
			return made_expect_parents(env, made, thing, strcat(real, path));
		}
		if (!made_find(made, name, MADE_DIR))
			TRY(made_add(made, &parent));
	}
	return 0;
}

/* Every agent may see a line about an absent file: none deletes anything for it, and those that
 * know of originals restore the OS's network configuration from it. */
static bool needs_prefix(const struct env *env, const struct made_thing *thing)
{
	return strcmp(thing->sha256, MADE_ABSENT) != 0 &&
	       (thing->shared || strcmp(thing->sha256, MADE_DIR) == 0 ||
		       has_original(env, thing->path));
}

bool made_needs_migration(const struct env *env, const struct made *made)
{
	for (size_t i = 0; i < made->count; i++)
		if (!made->things[i].is_v2 && needs_prefix(env, &made->things[i]))
			return true;
	return false;
}

int made_write(const struct env *env, const struct made *made, struct err *err)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	bool has_v2 = false;

	for (size_t i = 0; i < made->count; i++) {
		const struct made_thing *thing = &made->things[i];
		const bool is_v2 = thing->is_v2 || needs_prefix(env, thing);

		has_v2 |= is_v2;
		buf_printf(&text, "%s%s%s %s %s\n", is_v2 ? V2_PREFIX : "", thing->step,
			thing->shared ? "+" : "", thing->sha256, thing->path);
	}
	if (made->settled[0])
		buf_printf(&text, "settled %s\n", made->settled);
	TRY(OOM_IF(text.failed, err));
	if (!has_v2 && fs_exists(env->target_fd, RECORD_MADE_COPY))
		TRY(env_remove(env, RECORD_MADE_COPY, err));
	if (has_v2 && made->settled[0])
		TRY(env_write_record(env, RECORD_MADE_COPY, &text, err));
	return made->count ? env_write_record(env, RECORD_MADE, &text, err)
			   : env_remove(env, RECORD_MADE, err);
}

void made_done(struct made *made)
{
	for (size_t i = 0; i < made->count; i++)
		free(made->things[i].path);
	free(made->things);
	*made = (struct made){NULL, 0, ""};
}
