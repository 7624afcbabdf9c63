/* SPDX-License-Identifier: MIT */
/* `promenade promote`: run by the unit that a joined control plane has (member/control/promote.h).
 */
#include <stdio.h>

#include "command/command.h"
#include "command/command_parts.h"
#include "host/env.h"
#include "member/control/promote.h"

static void print_progress(const char *what)
{
	(void)printf("promenade: %s\n", what);
	(void)fflush(stdout);
}

int command_promote(const struct options *options)
{
	struct env env CLEANUP(env_done) = {.run_fd = -1, .target_fd = -1};
	struct err err = ERR_INIT;

	if (env_init(&env, &err) < 0 || env_set_target(&env, options->root, &err) < 0 ||
		promote_run(&env, print_progress, &err) < 0)
		return command_fail(&err);
	print_progress("etcd on this machine has its vote");
	return 0;
}
