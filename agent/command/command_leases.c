/* SPDX-License-Identifier: MIT */
/* `promenade release-leases`, which promenade-leases.timer runs. */
#include "command/command.h"
#include "command/command_parts.h"
#include "member/running/leases.h"

int command_release_leases(const struct options *options)
{
	struct env env CLEANUP(env_done) = {.run_fd = -1, .target_fd = -1};
	struct strlist changes CLEANUP(strlist_done) = STRLIST_INIT;
	struct buf out CLEANUP(buf_done) = BUF_INIT;
	struct err err = ERR_INIT;
	int rc, status;

	if (env_init(&env, &err) < 0 || env_set_target(&env, options->root, &err) < 0)
		return command_fail(&err);
	rc = leases_release(&env, &changes, &err);
	for (size_t i = 0; i < changes.count; i++)
		buf_printf(&out, "%s\n", changes.items[i]);
	status = command_print(&out);
	return rc < 0 ? command_fail(&err) : status;
}
