/* SPDX-License-Identifier: MIT */
/* `promenade release-leases`, which promenade-leases.timer runs. */
#include <stdio.h>

#include "command/command.h"
#include "command/command_parts.h"
#include "member/running/leases.h"

int command_release_leases(const struct options *options, struct err *err)
{
	struct env env CLEANUP(env_done) = {.run_fd = -1, .target_fd = -1};
	struct strlist changes CLEANUP(strlist_done) = STRLIST_INIT;
	int rc;

	TRY(command_open_root(&env, options->root, err));
	rc = leases_release(&env, &changes, err);
	for (size_t i = 0; i < changes.count; i++)
		(void)puts(changes.items[i]);
	(void)fflush(stdout); /* before the message of an error */
	return rc < 0 ? rc : command_flush(err);
}
