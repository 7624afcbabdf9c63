/* SPDX-License-Identifier: MIT */
/* What the installed OS will start by itself. */
#include <fnmatch.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "base/fs.h"
#include "host/probe/probe.h"

bool probe_unit_masked(int target_fd, const char *unit)
{
	char target[256];

	return fs_read_link(target_fd, PATH("etc/systemd/system/%s", unit), target,
		       sizeof(target)) == 0 &&
	       strcmp(target, "/dev/null") == 0;
}

static bool is_wanted(int fd, const char *folder, const char *unit)
{
	struct strlist names CLEANUP(strlist_done) = STRLIST_INIT;

	if (fs_list(fd, folder, &names) < 0)
		return false;
	for (size_t i = 0; i < names.count; i++) {
		if (!str_has_suffix(names.items[i], ".wants") &&
			!str_has_suffix(names.items[i], ".requires"))
			continue;
		if (fs_has_entry(fd, PATH("%s/%s/%s", folder, names.items[i], unit)))
			return true;
	}
	return false;
}

/* What the first line about unit says: 1 enable, 0 disable, -1 there is none. */
static int read_preset(int fd, const char *path, const char *unit)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	char *at;

	if (fs_read(fd, path, FS_TEXT_MAX, &text, NULL) < 0)
		return -1;
	at = text.bytes;
	while (at) {
		char verb[16], pattern[256];

		if (sscanf(strsep(&at, "\n"), " %15s %255s", verb, pattern) == 2 &&
			fnmatch(pattern, unit, 0) == 0 &&
			(strcmp(verb, "enable") == 0 || strcmp(verb, "disable") == 0))
			return *verb == 'e';
	}
	return -1;
}

/* At its first boot systemd enables units by its presets (machine-id(5), "First Boot
 * Semantics"; systemd.preset(5)). */
static bool is_preset(int fd, const char *unit)
{
	static const char *const folders[] = {"etc/systemd/system-preset",
		"usr/local/lib/systemd/system-preset", "usr/lib/systemd/system-preset",
		"lib/systemd/system-preset", NULL};
	struct strlist files CLEANUP(strlist_done) = STRLIST_INIT;
	char path[300], id[64];
	int answer = -1;

	(void)snprintf(path, sizeof(path), "usr/lib/systemd/system/%s", unit);
	if ((fs_exists(fd, "etc/machine-id") &&
		    (fs_read_line(fd, "etc/machine-id", id, sizeof(id)) < 0 ||
			    strcmp(id, "uninitialized") != 0)) ||
		(!fs_exists(fd, path) && !fs_exists(fd, path + strlen("usr/"))) ||
		fs_list_layers(fd, folders, ".preset", &files) < 0)
		return false;
	for (size_t i = 0; answer < 0 && i < files.count; i++)
		answer = read_preset(fd, files.items[i], unit);
	return answer > 0;
}

bool probe_unit_enabled(int target_fd, const char *unit)
{
	return !probe_unit_masked(target_fd, unit) &&
	       (is_wanted(target_fd, "etc/systemd/system", unit) ||
		       is_wanted(target_fd, "usr/lib/systemd/system", unit) ||
		       is_preset(target_fd, unit));
}

/* cloud.cfg.d/99-disable-network-config.cfg, as Ubuntu's installer and cloud-init's own
 * manual write it: "network: {config: disabled}" in either style. */
static bool configures_network(int fd)
{
	static const char *const folders[] = {"etc/cloud/cloud.cfg.d", NULL};
	struct strlist files CLEANUP(strlist_done) = STRLIST_INIT;

	if (fs_list_layers(fd, folders, ".cfg", &files) < 0 ||
		strlist_add(&files, "etc/cloud/cloud.cfg") < 0)
		return false;
	for (size_t i = 0; i < files.count; i++) {
		struct buf text CLEANUP(buf_done) = BUF_INIT;

		if (fs_read(fd, files.items[i], FS_TEXT_MAX, &text, NULL) == 0 &&
			strstr(buf_text(&text), "config: disabled"))
			return false;
	}
	return true;
}

/* An OS that has run without cloud-init's doing anything will go on so: no data source. */
bool probe_cloud_init_waits(int target_fd)
{
	char id[64] = "";

	if (fs_read_line(target_fd, "etc/machine-id", id, sizeof(id)) == 0 && id[0] &&
		strcmp(id, "uninitialized") != 0)
		return false;
	return fs_exists(target_fd, "usr/bin/cloud-init") &&
	       !fs_exists(target_fd, "etc/cloud/cloud-init.disabled") &&
	       !fs_has_entry(target_fd, "var/lib/cloud/instance") &&
	       configures_network(target_fd);
}
