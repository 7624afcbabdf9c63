/* SPDX-License-Identifier: MIT */
#include "fetch/unpack/unpack_rules.h"

#include <string.h>
#include <sys/stat.h>

#include "base/str.h"

const char *unpack_name_text(const char *name, char text[UNPACK_NAME_TEXT])
{
	(void)str_copy(text, UNPACK_NAME_TEXT, name ? name : "?"); /* may be cut */
	str_make_printable(text);
	str_replace_char(text, '\'', '?');
	return text;
}

static bool has_control(const char *name)
{
	for (; *name; name++)
		if ((unsigned char)*name < 0x20 || *name == 0x7f)
			return true;
	return false;
}

/* Appends a component to path, which has *used bytes; false when it does not fit. */
static bool add_component(
	char *path, size_t size, size_t *used, const char *part, size_t len)
{
	if (len > 255 || *used + 1 + len >= size)
		return false;
	if (*used)
		path[(*used)++] = '/';
	memcpy(path + *used, part, len);
	*used += len;
	path[*used] = '\0';
	return true;
}

int unpack_name(
	const char *name, unsigned int depth, char *path, size_t size, struct err *err)
{
	char text[UNPACK_NAME_TEXT];
	const char *part;
	unsigned int components = 0;
	size_t used = 0, len;

	path[0] = '\0';
	(void)unpack_name_text(name, text);
	if (!name || !*name || has_control(name))
		return err_set(err, E_ARCHIVE,
			"entry '%s': its name is empty or has control characters; rename the file and pack it anew",
			text);
	for (part = name; *part; part += len) {
		part += strspn(part, "/");
		len = strcspn(part, "/");
		if (len == 0 || (len == 1 && part[0] == '.'))
			continue;
		if (len == 2 && part[0] == '.' && part[1] == '.')
			return err_set(err, E_ARCHIVE,
				"entry '%s': its name has '..'; pack with 'tar -C FOLDER -cf ARCHIVE .'",
				text);
		if (!add_component(path, size, &used, part, len))
			return err_set(err, E_ARCHIVE,
				"entry '%s': its name is too long; shorten it and pack the archive anew",
				text);
		components++;
	}
	if (components <= depth)
		return 0;
	return err_set(err, E_ARCHIVE,
		"entry '%s': deeper than %u folders; pack it from a folder further down",
		text, depth);
}

bool unpack_link(const char *path, const char *target, bool whole, char *ret, size_t size)
{
	size_t used = 0, up = 0, named = 0, above = 0, len;

	for (; *path; path++)
		above += whole && *path == '/';
	ret[0] = '\0';
	if (*target == '/')
		return false;
	for (; *target; target += len) {
		target += strspn(target, "/");
		len = strcspn(target, "/");
		if (len == 0 || (len == 1 && *target == '.'))
			continue;
		if (len != 2 || strncmp(target, "..", 2) != 0) {
			named++;
		} else if (named) {
			char *slash = strrchr(ret, '/');

			used = slash ? (size_t)(slash - ret) : 0;
			ret[used] = '\0';
			named--;
			continue;
		} else if (++up > above) {
			return false;
		}
		if (!add_component(ret, size, &used, target, len))
			return false;
	}
	return used || str_copy(ret, size, ".");
}

int unpack_entry_check(const struct unpack_entry *entry,
	const struct unpack_limits *limits, struct unpack_totals *totals, struct err *err)
{
	char text[UNPACK_NAME_TEXT];
	uint64_t size = S_ISREG(entry->mode) ? entry->size : 0;

	(void)unpack_name_text(entry->name, text);
	if (size > limits->file_bytes)
		return err_set(err, E_TOO_BIG,
			"entry '%s': %llu MiB, more than the %llu allowed; make it an artifact of its own",
			text, (unsigned long long)(size >> 20),
			(unsigned long long)(limits->file_bytes >> 20));
	if (size > limits->total_bytes - totals->bytes)
		return err_set(err, E_TOO_BIG,
			"entry '%s': with it more than %llu MiB are unpacked; make two archives of it",
			text, (unsigned long long)(limits->total_bytes >> 20));
	if (totals->entries >= limits->entries)
		return err_set(err, E_TOO_BIG,
			"entry '%s': more than %llu entries; make two archives of it",
			text, (unsigned long long)limits->entries);
	totals->entries++;
	totals->bytes += size;
	return 0;
}

mode_t unpack_mode(mode_t mode)
{
	return (mode & 0775) | (S_ISDIR(mode) ? 0700 : 0400);
}
