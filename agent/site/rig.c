/* SPDX-License-Identifier: MIT */
#include "site/rig.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "site/site.h"

int rig_execute(char *const *words, struct err *err)
{
	char python[PATH_MAX], script[PATH_MAX], kernel[PATH_MAX], self[PATH_MAX];
	struct strlist argv CLEANUP(strlist_done) = STRLIST_INIT;
	char **vector;

	/* The first python3 in PATH may be that of a virtual environment, without PyYAML. */
	(void)str_copy(python, sizeof(python), "/usr/bin/python3");
	if (access(python, X_OK) < 0)
		TRY(site_find_program("python3", "python3 python3-yaml", python, err));
	if (!site_find_stock("qemu/rig_command.py", script) &&
		!site_find_stock("../qemu/rig_command.py", script))
		return err_set(err, E_NOT_FOUND,
			"qemu/rig_command.py is not beside this program: install the package, or run build/promenade in the source tree");
	if (!site_find_stock("vmlinuz", kernel))
		return err_set(err, E_NOT_FOUND,
			"the netboot kernel is not beside this program: install the package, or run 'make deb' in the source tree");
	if (!realpath("/proc/self/exe", self) ||
		setenv("PROMENADE_PROGRAM", self, 1) < 0 ||
		setenv("PROMENADE_KERNEL", kernel, 1) < 0)
		return err_errno(err, errno, "find this program");
	strlist_add_words(&argv, (const char *[]){python, "-B", script, NULL});
	strlist_add_words(&argv, (const char *const *)words);
	vector = argv.failed ? NULL : calloc(argv.count + 1, sizeof(*vector));
	TRY(OOM_IF(!vector, err));
	(void)execv(python, memcpy(vector, argv.items, argv.count * sizeof(*vector)));
	IGNORE_RESULT(err_errno(err, errno, "run '%s'", python));
	free(vector);
	return err->code;
}
