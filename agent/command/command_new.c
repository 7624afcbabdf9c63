/* SPDX-License-Identifier: MIT */
/* The commands that begin a site: `promenade new` writes a first cluster file from what this host can tell, and `rig` adds VMs. */
#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <ifaddrs.h>
#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/proc.h"
#include "command/command.h"
#include "command/command_parts.h"
#include "formats/holes.h"
#include "formats/json.h"
#include "kube/assets/versions.h"
#include "kube/pki/ssh_key.h"
#include "role/role_value.h"
#include "site/rig.h"
#include "site/site.h"
#include "templates.h"

#define KEYS_MAX 16U

/* The pod range and the Service range. The first pair is the default. */
static const char *const ranges[][2] = {{"10.244.0.0/16", "10.96.0.0/12"},
	{"172.28.0.0/16", "172.29.0.0/16"}, {"100.96.0.0/16", "100.97.0.0/16"}};

/* A key with options is restricted to some task, and is left out. */
static void add_keys(char *text, struct strlist *keys)
{
	for (char *line; (line = strsep(&text, "\r\n")) && keys->count < KEYS_MAX;) {
		str_replace_char(line, '\t', ' ');
		line = str_trim(line);
		str_make_printable(line);
		if (*line != '#' && strchr(line, ' ') == strstr(line, " AAAA") &&
			ssh_key_is_intact(line) && !value_ssh_key(line) &&
			!strlist_has(keys, line))
			strlist_add(keys, line);
	}
}

static bool add_key_files(const char *home, const char *pattern, struct strlist *keys)
{
	glob_t found;

	if (glob(PATH("%s/.ssh/%s", home, pattern), 0, NULL, &found) != 0)
		return false;
	for (size_t i = 0; i < found.gl_pathc; i++) {
		struct buf text CLEANUP(buf_done) = BUF_INIT;

		if (command_read_path(found.gl_pathv[i], FS_TEXT_MAX, &text, NULL) == 0)
			add_keys(text.bytes, keys);
	}
	globfree(&found);
	return keys->count;
}

static bool add_agent_keys(struct strlist *keys)
{
	struct proc_result result CLEANUP(proc_result_done) = {.status = 0};
	char program[PATH_MAX];
	const struct proc_spec spec = {.argv = (const char *[]){program, "-L", NULL},
		.envp = (const char *const *)environ};
	struct err err = ERR_INIT;

	if (getenv("SSH_AUTH_SOCK") &&
		site_find_program("ssh-add", "openssh-client", program, &err) == 0 &&
		proc_run(sys_default(), &spec, &result, &err) == 0)
		add_keys(result.output.bytes, keys);
	return keys->count;
}

/* Returns where the keys were found, or NULL. On a host that the user reaches by SSH, the key is only in authorized_keys. */
static const char *find_keys(const char *home, struct strlist *keys)
{
	if (add_key_files(home, "id_*.pub", keys))
		return "~/.ssh/id_*.pub";
	if (add_agent_keys(keys))
		return "your SSH agent";
	if (add_key_files(home, "*.pub", keys))
		return "~/.ssh/*.pub";
	return add_key_files(home, "authorized_keys", keys) ? "~/.ssh/authorized_keys"
							    : NULL;
}

static bool overlaps_host(const struct ifaddrs *links, const char *range)
{
	const uint32_t mask =
		htonl(~0U << (32 - strtoul(strchr(range, '/') + 1, NULL, 10)));
	const uint32_t network = inet_addr(PATH("%.*s", (int)strcspn(range, "/"), range));
	struct sockaddr_in address, netmask;

	for (; links; links = links->ifa_next) {
		if (!links->ifa_addr || links->ifa_addr->sa_family != AF_INET ||
			!links->ifa_netmask)
			continue;
		memcpy(&address, links->ifa_addr, sizeof(address));
		memcpy(&netmask, links->ifa_netmask, sizeof(netmask));
		if (!((address.sin_addr.s_addr ^ network) & mask &
			    netmask.sin_addr.s_addr))
			return true;
	}
	return false;
}

static size_t choose_ranges(void)
{
	struct ifaddrs *links;
	size_t i = 0;

	if (getifaddrs(&links) < 0)
		return 0;
	while (i < ARRAY_LEN(ranges) && (overlaps_host(links, ranges[i][0]) ||
						overlaps_host(links, ranges[i][1])))
		i++;
	freeifaddrs(links);
	return i % ARRAY_LEN(ranges);
}

static void write_text(const char *name, const struct strlist *keys, struct buf *ret)
{
	struct buf list CLEANUP(buf_done) = BUF_INIT;
	const size_t pair = choose_ranges();

	for (size_t i = 0; i < keys->count; i++) {
		json_t *key CLEANUP(json_done) = json_string(keys->items[i]);
		char *quoted CLEANUP(str_free) = json_dumps(key, JSON_ENCODE_ANY);

		ret->failed |= !quoted || buf_printf(&list, "\n        - %s", quoted) < 0;
	}
	holes_expand(template_new_cluster_txt,
		HOLES({"name", value_host_name(name) ? "kubernetes" : name},
			{"version", &VERSION_KUBERNETES[1]},
			{"pods", pair ? ranges[pair][0] : NULL},
			{"services", ranges[pair][1]},
			{"keys", list.len ? list.bytes : " []"}),
		ret);
}

static int create_file(const char *path, const struct buf *text,
	const struct passwd *owner, struct err *err)
{
	int fd CLEANUP(fd_close) =
		open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0644);
	int rc;

	if (fd < 0)
		return errno == EEXIST
			       ? err_set(err, E_USAGE,
					 "'%s' exists already: edit it, or choose another name",
					 path)
			       : err_errno(err, errno, "create '%s'", path);
	if (owner)
		IGNORE_RESULT(fchown(fd, owner->pw_uid,
			owner->pw_gid)); /* it stays root's otherwise */
	rc = text->failed ? -ENOMEM
			  : fs_write_all(sys_default(), fd, text->bytes, text->len);
	if (rc == 0)
		return 0;
	(void)unlink(path);
	return err_errno(err, -rc, "write '%s'", path);
}

int command_new(const struct options *options, struct err *err)
{
	const char *path = options->role ? options->role : "lab.yaml",
		   *sudo = getenv("SUDO_USER"), *home = getenv("HOME"), *from;
	const struct passwd *user = sudo && geteuid() == 0 ? getpwnam(sudo) : NULL;
	struct strlist keys CLEANUP(strlist_done) = STRLIST_INIT;
	struct site site CLEANUP(site_done) = {.fd = -1};
	struct buf text CLEANUP(buf_done) = BUF_INIT;

	if (str_has_suffix(path, ".json"))
		return err_set(err, E_USAGE,
			"the file is YAML with comments: choose a name that ends in .yaml");
	TRY(site_open(&site, path, err));
	from = find_keys(user ? user->pw_dir : home ? home : "", &keys);
	write_text(str_base_name(site.folder), &keys, &text);
	TRY(create_file(path, &text, user, err));
	if (from)
		(void)printf("Wrote %s, with %zu SSH key(s) from %s.\n", path, keys.count,
			from);
	else
		(void)printf(
			"Wrote %s.\nwarning: found no SSH public key; to log in to the machines, run ssh-keygen and add the .pub file's line to sshKeys\n",
			path);
	(void)printf("Next: sudo promenade serve %s\n", path);
	return command_flush(err);
}

int command_rig(const struct options *options, struct err *err)
{
	return rig_execute(options->words, err);
}
