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

int command_promote(const struct options *options, struct err *err)
{
	struct env env CLEANUP(env_done) = {.run_fd = -1, .target_fd = -1};

	TRY(command_open_root(&env, options->root, err));
	if (promote_run(&env, print_progress, err) < 0)
		return err->code;
	print_progress("etcd on this machine has its vote");
	return 0;
}
