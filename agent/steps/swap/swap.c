/* SPDX-License-Identifier: MIT */
/*
 * Step swap: everything that brings swap back on a systemd distribution is turned off
 * from outside, by the union of all known ways (node.md#swap), and what is on now is
 * turned off. The partition, its signature and swap files stay: a missing device would
 * make the next boot wait.
 */
#include <errno.h>

#include "host/probe/probe.h"
#include "steps/edit/own_units.h"
#include "steps/ops.h"
#include "steps/swap/swap_parts.h"

static int swap_compute(struct step_context *context, struct edits *ret, struct err *err)
{
	edits_add_unit(ret, "kubelet-swap.conf", NULL);
	edits_own(ret, step_swap_ops.name);
	TRY(swap_edit_fstab(context->env, context->facts, ret, err));
	swap_edit_sources(context->env, ret);
	swap_edit_commands(context->env, ret);
	swap_warn_of_cmdline(context, &ret->warnings);
	return 0;
}

/* What swaps now; nothing where the kernel that runs is not the node's. */
static int probe_active(struct env *env, struct facts *ret, struct err *err)
{
	return probe_is_own_kernel(env) ? probe_swaps(env, ret, err) : 0;
}

static int swap_check(struct step_context *context, const struct step *step UNUSED,
	struct step_report *ret, struct err *err)
{
	struct facts now CLEANUP(facts_done) = {.kernel = ""};

	TRY(probe_active(context->env, &now, err));
	for (size_t i = 0; i < now.swap_count; i++)
		strlist_printf(&ret->changes, "swapoff '%s' (%llu KiB)",
			now.swaps[i].device, (unsigned long long)now.swaps[i].size_kib);
	if (!ret->changes.count && !ret->warnings.count)
		step_report_set(ret, STEP_DONE, 0,
			"no swap is on; what is turned on later goes off when kubelet starts");
	return 0;
}

/* After the files: when swapoff fails, a reboot finishes the work. */
static int swap_apply(
	struct step_context *context, const struct step *step UNUSED, struct err *err)
{
	struct facts now CLEANUP(facts_done) = {.kernel = ""};

	TRY(probe_active(context->env, &now, err));
	for (size_t i = 0; i < now.swap_count; i++)
		if (context->env->sys->swapoff(now.swaps[i].device) < 0)
			return err_errno(err, errno, "swapoff '%s'%s",
				now.swaps[i].device,
				errno == ENOMEM
					? " (its pages do not fit into memory: stop services or reboot, the swap will stay off)"
					: "");
	return 0;
}

const struct step_ops step_swap_ops = {
	.name = "swap",
	.writes_target = true,
	.compute = swap_compute,
	.check = swap_check,
	.apply = swap_apply,
};
