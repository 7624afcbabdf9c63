/* SPDX-License-Identifier: MIT */
#include "units/units.h"

#include <stdio.h>
#include <string.h>

#include "base/fs.h"
#include "unit_files.h"

const struct unit *unit_named(const char *name)
{
	const struct unit *unit = unit_table;

	while (unit->name && strcmp(unit->name, name) != 0)
		unit++;
	return unit;
}

struct unit_paths unit_paths(const char *name)
{
	const struct unit *unit = unit_named(name);
	struct unit_paths paths = {.file = ""};

	if (unit->path)
		(void)str_copy(paths.file, sizeof(paths.file), unit->path);
	else
		(void)snprintf(paths.file, sizeof(paths.file), UNIT_DIR "/%s", name);
	if (!unit->wanted_by)
		return paths;
	(void)snprintf(paths.link, sizeof(paths.link), UNIT_DIR "/%s.wants/%s",
		unit->wanted_by, name);
	(void)snprintf(paths.link_target, sizeof(paths.link_target), "../%s", name);
	return paths;
}

/* tests/lint/units.py checks the names that callers use. */
const char *unit_text(const char *name)
{
	for (size_t i = 0; i < ARRAY_LEN(unit_files); i++)
		if (strcmp(unit_files[i].name, name) == 0)
			return unit_files[i].text;
	return "";
}

int unit_install(const struct env *env, const char *name, struct err *err)
{
	const struct unit_paths paths = unit_paths(name);
	const char *text = unit_text(name);

	TRY(env_write(env, paths.file, BUF_OF(text), 0644, err));
	return fs_replace_link(
		env->sys, env->target_fd, paths.link, paths.link_target, err);
}

int unit_uninstall(const struct env *env, const char *name, struct err *err)
{
	const struct unit_paths paths = unit_paths(name);

	TRY(env_remove(env, paths.link, err));
	return env_remove(env, paths.file, err);
}
