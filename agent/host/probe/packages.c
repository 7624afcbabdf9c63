/* SPDX-License-Identifier: MIT */
#include "host/probe/packages.h"

#include <ctype.h>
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

/* A tilde sorts before the end of a version, and letters before all other characters. */
static int rank(char c)
{
	if (c == '~')
		return -1;
	if (!c || isdigit((unsigned char)c))
		return 0;
	return (unsigned char)c + (isalpha((unsigned char)c) ? 0 : 256);
}

/* Compares alternately text and numbers. */
static int compare_part(const char *a, const char *b)
{
	while (*a || *b) {
		unsigned long long number_a = 0, number_b = 0;

		for (; rank(*a) || rank(*b); a++, b++)
			if (*a != *b)
				return rank(*a) - rank(*b);
		while (isdigit((unsigned char)*a))
			number_a = number_a * 10 + (unsigned int)(*a++ - '0');
		while (isdigit((unsigned char)*b))
			number_b = number_b * 10 + (unsigned int)(*b++ - '0');
		if (number_a != number_b)
			return number_a < number_b ? -1 : 1;
	}
	return 0;
}

/* A version is [EPOCH:]UPSTREAM[-REVISION] (deb-version(7)). Modifies it. */
static void split_version(char *version, const char *ret[3])
{
	const char *epoch = strchr(version, ':') ? strsep(&version, ":") : "";
	char *hyphen = strrchr(version, '-');

	if (hyphen)
		*hyphen = '\0';
	ret[0] = epoch;
	ret[1] = version;
	ret[2] = hyphen ? hyphen + 1 : "";
}

static bool is_newer(struct package a, struct package b)
{
	const char *parts_a[3], *parts_b[3];
	int order = 0;

	split_version(a.version, parts_a);
	split_version(b.version, parts_b);
	for (size_t i = 0; i < ARRAY_LEN(parts_a) && !order; i++)
		order = compare_part(parts_a[i], parts_b[i]);
	return order > 0;
}

bool packages_have_newer(const char *status, const struct package *other)
{
	struct package package;

	while (packages_next(&status, &package))
		if (strcmp(package.name, other->name) == 0)
			return is_newer(package, *other);
	return false;
}
