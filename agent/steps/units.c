/* SPDX-License-Identifier: MIT */
/* The units of the role (node.units): their files, enabled or masked. */
#include <errno.h>
#include <string.h>

#include "steps/ops.h"
#include "steps/edit/unit_file.h"

static int add_unit(struct unit_set *set, const struct role_unit *unit, struct err *err)
{
	if (unit->mask && (unit->enable || unit->content))
		return err_set(err, E_ROLE,
			"unit '%s': mask excludes enable and content; keep one of them",
			unit->name);
	if (strlen(unit->name) >= UNIT_NAME_MAX)
		return err_errno(err, ENAMETOOLONG, "unit '%s'", unit->name);
	if (unit->mask) {
		edits_add_link(set->edits, PATH(UNIT_DIR "/%s", unit->name), "/dev/null",
			"masked by the role");
		return 0;
	}
	if (unit->content)
		unit_add_file(set, unit->name, unit->content);
	return unit->enable ? unit_add_enable(set, unit->name, err) : 0;
}

/* A unit that cannot be as the role asks keeps no machine from its OS. */
static int units_compute(struct step_context *context, struct edits *ret, struct err *err)
{
	const struct role_node *node = &context->role->node;
	struct unit_set set = {.env = context->env,
		.edits = ret,
		.units = node->units,
		.unit_count = node->unit_count};

	for (size_t i = 0; i < node->unit_count; i++) {
		struct err why = ERR_INIT;
		int rc = add_unit(&set, &node->units[i], &why);

		if (rc == -E_ROLE || rc == -E_FORMAT) {
			strlist_add(&ret->warnings, why.text);
		} else if (rc < 0) {
			*err = why;
			return rc;
		}
	}
	edits_own(ret, step_units_ops.name);
	return 0;
}

const struct step_ops step_units_ops = {
	.name = "units", .writes_target = true, .compute = units_compute};
