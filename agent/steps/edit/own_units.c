/* SPDX-License-Identifier: MIT */
#include "steps/edit/own_units.h"

#include "base/fs.h"

void edits_enable_unit(struct edits *edits, const char *name)
{
	const struct unit_paths paths = unit_paths(name);

	if (*paths.link)
		edits_add_link(
			edits, paths.link, paths.link_target, "started at each boot");
}

void edits_add_unit(struct edits *edits, const char *name, const struct hole *holes)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;

	holes_expand(unit_text(name), holes, &text);
	edits_add_file(edits, unit_paths(name).file, &text,
		str_has_suffix(name, ".sh") ? 0755 : 0644, unit_named(name)->why);
	edits_enable_unit(edits, name);
}

static void add_removal(struct edits *edits, const struct env *env, const char *path)
{
	if (*path && fs_has_entry(env->target_fd, path))
		edits_add_absent(edits, path, "the role no longer asks for it");
}

void edits_add_units(struct edits *edits, const struct env *env, const struct role *role,
	enum step_kind step, const struct hole *holes)
{
	for (const struct unit *unit = unit_table; unit->name; unit++) {
		if (unit->step != step || !unit->is_wanted)
			continue;
		if (unit->is_wanted(role)) {
			edits_add_unit(edits, unit->name, holes);
		} else {
			add_removal(edits, env, unit_paths(unit->name).file);
			add_removal(edits, env, unit_paths(unit->name).link);
		}
	}
}
