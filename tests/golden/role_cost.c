/* SPDX-License-Identifier: MIT */
/* usage: role_cost BEFORE AFTER   Prints what the change between two roles costs a running machine, and the units to restart. */
#include <fcntl.h>
#include <stdio.h>

#include "base/fs.h"
#include "kube/config/cost.h"

static int read_role(const char *path, struct buf *ret, struct err *err)
{
	int fd CLEANUP(fd_close) = open(path, O_RDONLY | O_CLOEXEC);

	return fs_read_fd(fd, path, FS_TEXT_MAX, ret, err);
}

int main(int argc, char **argv)
{
	static const char *const words[] = {[COST_NONE] = "none",
		[COST_APPLY] = "live",
		[COST_RESTART] = "restart",
		[COST_DRAIN] = "drain",
		[COST_REBOOT] = "reboot"};
	struct buf before CLEANUP(buf_done) = BUF_INIT,
			  after CLEANUP(buf_done) = BUF_INIT;
	struct role_change change CLEANUP(role_change_done) = {.cost = COST_AS_KIND};
	struct err err = ERR_INIT;

	if (argc != 3 || read_role(argv[1], &before, &err) < 0 ||
		read_role(argv[2], &after, &err) < 0 ||
		cost_compare_roles(&before, &after, &change, &err) < 0) {
		(void)fprintf(stderr, "role_cost: %s\n", err.text);
		return 2;
	}
	(void)printf("%s", words[change.cost]);
	for (size_t i = 0; i < change.units.count; i++)
		(void)printf(" %s", change.units.items[i]);
	return puts("") < 0;
}
