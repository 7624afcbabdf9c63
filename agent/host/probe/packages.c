/* SPDX-License-Identifier: MIT */
#include "host/probe/packages.h"

#include <stdio.h>
#include <string.h>

#include "base/fs.h"

#define STATUS_BYTES_MAX (32U << 20)

/* The node OS has the file in its slot, so it can be read without /var. */
void packages_read(int root_fd, struct buf *ret)
{
	if (fs_read(root_fd, "/usr/lib/sysimage/dpkg/status", STATUS_BYTES_MAX, ret,
		    NULL) < 0)
		IGNORE_RESULT(fs_read(
			root_fd, "/var/lib/dpkg/status", STATUS_BYTES_MAX, ret, NULL));
}

/* An empty line ends a package (deb822(5)). The status is "WANTED FLAG STATE". */
bool packages_next(const char **rest, struct package *ret)
{
	while (**rest) {
		char state[24] = "";

		*ret = (struct package){.name = ""};
		for (; **rest && **rest != '\n'; *rest = str_next_line(*rest)) {
			char line[160];

			str_copy_bytes(line, sizeof(line), *rest, strcspn(*rest, "\n"));
			(void)sscanf(line, "Package: %127s", ret->name);
			(void)sscanf(line, "Version: %127s", ret->version);
			(void)sscanf(line, "Status: %*s %*s %23s", state);
		}
		*rest += **rest == '\n';
		if (*ret->name && strcmp(state, "installed") == 0)
			return true;
	}
	return false;
}

bool packages_have_newer(const char *status, const struct package *other)
{
	struct package package;

	while (packages_next(&status, &package))
		if (strcmp(package.name, other->name) == 0)
			return strverscmp(package.version, other->version) > 0;
	return false;
}
