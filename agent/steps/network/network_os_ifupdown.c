/* SPDX-License-Identifier: MIT */
/* What /etc/network/interfaces, and what it includes, give to links (interfaces(5)). */
#include <errno.h>
#include <fnmatch.h>
#include <stdio.h>
#include <string.h>

#include "base/fs.h"
#include "steps/network/network_os.h"
#include "steps/network/network_pin.h"

#define SOURCE_DEPTH_MAX 8

/* Patterns behind "source", and files: a file can name itself in many spellings. */
#define SOURCES_MAX 1024

struct reader {
	struct os_network *os;
	struct strlist read; /* paths, so that each file is read once */
	unsigned int sources;
	size_t text_left; /* bytes that all files together may still have */
	char name[256];   /* of the stanza that is being read; "": of no interest */
	unsigned int depth;
};

static int read_interfaces(struct reader *reader, const char *path, struct err *err);

/* The words behind "auto": NAME, /PATTERN, or either with "=STANZA". */
static int take_auto(struct os_network *os, char *words)
{
	char *save = NULL;

	for (char *word = strtok_r(words, " \t", &save); word;
		word = strtok_r(NULL, " \t", &save)) {
		const char *stanza = strchr(word, '=');

		if (os->up.count == OS_LINKS_MAX)
			return -EMLINK;
		os->mapped |= stanza != NULL;
		strlist_add(&os->up, stanza ? stanza + 1 : word + (*word == '/'));
	}
	return os->up.failed ? -ENOMEM : 0;
}

/* ifupdown2 and ifupdown-ng also take a stanza without family and method. */
static int take_stanza(struct reader *reader, const char *words)
{
	char name[64], family[16] = "inet", method[16] = "";
	struct os_link *link;

	reader->name[0] = '\0';
	if (sscanf(words, "%63s %15s %15s", name, family, method) < 1 ||
		strcmp(name, "lo") == 0)
		return 0;
	link = os_link(reader->os, name, PIN_INTERFACES);
	if (!link)
		return -errno;
	(void)str_copy(reader->name, sizeof(reader->name), name);
	os_link_set_names(reader->os, link, name);
	link->above |= strchr(name, '.') || str_has_prefix(name, "vlan");
	link->virtual |= link->above;
	if (strcmp(family, "inet6") != 0)
		link->dhcp |= strcmp(method, "dhcp") == 0;
	else if (strcmp(method, "auto") == 0 || strcmp(method, "dhcp") == 0)
		(void)str_copy(reader->os->inet6, sizeof(reader->os->inet6), method);
	return 0;
}

static int take_option(struct reader *reader, const struct os_place *place,
	const char *key, const char *value)
{
	static const char *const ports[] = {
		"bridge[-_]ports", "bond[-_]slaves", "slaves", "bond[-_]master", NULL};
	struct os_link *link = os_link(reader->os, reader->name, PIN_INTERFACES);

	if (!link)
		return -errno;
	for (const char *const *port = ports; *port; port++)
		if (fnmatch(*port, key, 0) == 0 && strcmp(value, "none") != 0)
			os_link_set_port(link, place);
	if (strcmp(key, "address") == 0)
		os_link_set_address(reader->os, link, place, value);
	else if (strcmp(key, "use") == 0 && strcmp(value, "dhcp") == 0)
		link->dhcp = true;
	else if (strcmp(key, "hwaddress") == 0)
		os_link_set_own_mac(reader->os, link, place, value);
	else
		link->more = true;
	if (strcmp(key, "client") == 0) {
		link->identified = true;
		link->place = *place;
	}
	return 0;
}

static int count_source(struct reader *reader, struct err *err)
{
	if (reader->sources++ < SOURCES_MAX)
		return 0;
	return err_set(err, E_FORMAT,
		"read '%s': its source lines name more than %d files; correct them",
		PIN_INTERFACES, SOURCES_MAX);
}

/* Reads the files of folder whose names match pattern. Ours is not read, only noted.
 * source-directory leaves out names as those of backups. */
static int include_matching(struct reader *reader, const char *folder,
	const char *pattern, bool directory, struct err *err)
{
	struct strlist names CLEANUP(strlist_done) = STRLIST_INIT;

	if (strcmp(folder, PIN_INTERFACES_DIR) == 0 &&
		fnmatch(pattern, PIN_OWN_NAME, 0) == 0)
		reader->os->sourced = true;
	TRY(count_source(reader, err));
	if (fs_list(reader->os->env->target_fd, folder, &names) < 0)
		return 0;
	for (size_t i = 0; i < names.count; i++) {
		char path[512];

		if (fnmatch(pattern, names.items[i], FNM_PERIOD) != 0 ||
			(directory && strpbrk(names.items[i], ".~")) ||
			strstr(names.items[i], PIN_OWN_NAME))
			continue;
		(void)snprintf(path, sizeof(path), "%s/%s", folder, names.items[i]);
		TRY(read_interfaces(reader, path, err));
	}
	return 0;
}

/* Reads what "source" and "source-directory" name, relative to the folder of the file that
 * has the line. Patterns are understood only in the last component. */
static int include_all(struct reader *reader, const struct os_place *place,
	bool directory, char *words, struct err *err)
{
	char *save = NULL;

	for (char *word = strtok_r(words, " \t", &save); word;
		word = strtok_r(NULL, " \t", &save)) {
		char path[512], *slash;

		(void)snprintf(path, sizeof(path), "%.*s%s",
			*word == '/' ? 0
				     : (int)(strrchr(place->path, '/') - place->path + 1),
			place->path, word);
		while (str_has_suffix(path, "/"))
			path[strlen(path) - 1] = '\0';
		slash = strrchr(path, '/');
		if (directory || !slash) {
			TRY(include_matching(reader, path, "*", directory, err));
			continue;
		}
		*slash = '\0';
		TRY(include_matching(reader, path, slash + 1, false, err));
	}
	return 0;
}

static int take_line(
	struct reader *reader, const struct os_place *place, char *line, struct err *err)
{
	char *words = line + strcspn(line, " \t");
	int rc = 0;

	if (*words)
		*words++ = '\0';
	words = str_trim(words);
	if (strcmp(line, "source") == 0 || strcmp(line, "source-directory") == 0)
		return include_all(reader, place, strlen(line) > 6, words, err);
	if (strcmp(line, "iface") == 0)
		rc = take_stanza(reader, words);
	else if (strcmp(line, "auto") == 0 || str_has_prefix(line, "allow-"))
		rc = take_auto(reader->os, words);
	else if (strcmp(line, "mapping") == 0)
		reader->os->mapped = true;
	else if (*line && *line != '#' && reader->name[0])
		rc = take_option(reader, place, line, words);
	return rc < 0 ? err_errno(err, -rc, "read '%s'", place->path) : 0;
}

/* A missing file is an empty one. */
static int read_interfaces(struct reader *reader, const char *path, struct err *err)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	struct os_place place = {.line = 0};
	char *at;
	int rc = 0;

	if (reader->depth == SOURCE_DEPTH_MAX || strlist_has(&reader->read, path))
		return 0;
	TRY(count_source(reader, err));
	TRY(OOM_IF(strlist_add(&reader->read, path) < 0, err));
	rc = fs_read(reader->os->env->target_fd, path, reader->text_left, &text, err);
	if (rc < 0)
		return rc == -ENOENT || rc == -EISDIR ? 0 : rc;
	(void)str_copy(place.path, sizeof(place.path), path);
	reader->text_left -= text.len;
	reader->depth++;
	at = text.bytes;
	while (at && rc == 0) {
		char *line = strsep(&at, "\n");
		unsigned int more = 0;

		for (; at && at - line > 1 && at[-2] == '\\'; more++) {
			at[-2] = at[-1] = ' '; /* the next line belongs to this one */
			(void)strsep(&at, "\n");
		}
		place.line++;
		rc = take_line(reader, &place, str_trim(line), err);
		place.line += more;
	}
	reader->depth--;
	return rc;
}

/* Where the configuration of a DHCP client has a line that begins with key, but does not ask
 * for the MAC as ours does. */
static bool find_identifier(const struct os_network *os, const char *path,
	const char *key, const char *ours, struct os_place *ret)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	unsigned int line = 0;
	char *at;

	if (env_read(os->env, path, &text, NULL) < 0)
		return false;
	at = text.bytes;
	while (at) {
		const char *found = str_trim(strsep(&at, "\n"));

		line++;
		if (!str_has_prefix(found, key) || strcmp(found, ours) == 0)
			continue;
		ret->line = line;
		(void)str_copy(ret->path, sizeof(ret->path), path);
		return true;
	}
	return false;
}

/* Marks what is brought up, and what sends an identifier that a person chose. */
static void complete_link(const struct os_network *os, struct os_link *link)
{
	link->identified |=
		link->dhcp && (find_identifier(os, PIN_DHCLIENT, PIN_DHCLIENT_KEY,
				       PIN_DHCLIENT_LINE, &link->place) ||
				      find_identifier(os, PIN_DHCPCD, PIN_DHCPCD_LINE,
					      PIN_DHCPCD_LINE, &link->place));
	/* Whoever brings it up: one without an address gets none. */
	link->idle = link->dhcp || link->address[0];
	for (size_t i = 0; i < os->up.count; i++)
		if (fnmatch(os->up.items[i], link->name, 0) == 0)
			link->idle = false;
}

int os_network_read_ifupdown(struct os_network *os, struct err *err)
{
	/* Neither has mappings, nor patterns of MACs. */
	static const char *const others[] = {
		"/usr/share/ifupdown2", "/usr/libexec/ifupdown-ng"};
	struct reader reader = {.os = os, .text_left = FS_TEXT_MAX};
	int rc = read_interfaces(&reader, PIN_INTERFACES, err);

	strlist_done(&reader.read);
	if (rc < 0)
		return rc;
	for (size_t i = 0; i < ARRAY_LEN(others); i++)
		os->mapped |= fs_exists(os->env->target_fd, others[i]);
	for (size_t i = 0; i < os->count; i++)
		complete_link(os, &os->links[i]);
	return 0;
}
