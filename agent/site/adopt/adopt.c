/* SPDX-License-Identifier: MIT */
#include "site/adopt/adopt.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>

#include "formats/json.h"
#include "role/rack/append.h"
#include "role/role_decode.h"
#include "site/cluster_file.h"
#include "site/site_first.h"

/* The hash covers the machine's identity and the disk's present contents, so it is void after the first installation. */
static int add_disk(const struct site *site, const json_t *candidate,
	const json_t *choice, json_t *entry, struct err *err)
{
	const json_t *disks = json_object_get(candidate, "disks"), *disk = NULL;
	const char *name = json_text_at(choice, "name"),
		   *id = json_text_at(choice, "disk"),
		   *hash = json_text_at(choice, "hash");
	json_int_t generation;

	for (size_t i = 0; i < json_array_size(disks) && *id && !disk; i++)
		if (strcmp(json_text_at(json_array_get(disks, i), "id"), id) == 0)
			disk = json_array_get(disks, i);
	if (!disk && !*json_text_at(candidate, "proposed"))
		return err_set(err, E_USAGE,
			"%s has no usable disk for the OS; its list of disks gives the reasons",
			name);
	if (!disk || !role_has_word("serial wwn byPath", json_text_at(disk, "key")))
		return err_set(err, E_USAGE,
			"%s: choose one of its usable disks for the OS", name);
	if (*json_text_at(disk, "obstacle"))
		return err_set(err, E_USAGE, "%s: the disk %s %s", name,
			json_text_at(disk, "name"), json_text_at(disk, "obstacle"));
	if (strcmp(json_text_at(disk, "hash"), hash) != 0)
		return err_set(err, E_CONFLICT,
			"%s: what is on the disk %s is not what was approved; look at it again",
			name, json_text_at(disk, "name"));
	/* A machine keeps an OS that it has installed itself, unless the generation is higher. */
	generation = json_integer_value(json_object_get(disk, "generation")) + 1;
	return OOM_IF(
		json_object_set_new(entry, "os",
			json_pack("{s:{s:{s:s}, s:s*, s:o*}, s:o*}", "install", "disk",
				json_text_at(disk, "key"), id, "destroy",
				*hash ? hash : NULL, "generation",
				generation > site->document.defaults.os.install.generation
					? json_integer(generation)
					: NULL,
				"root",
				role_root_is_named(&site->document.defaults.os.root) &&
						!site->document.defaults.os.install
							 .present
					? json_null()
					: NULL)) < 0,
		err);
}

/* A listed machine that netboots from another port is not a new one. */
static int check_unlisted(
	const struct site *site, const json_t *candidate, struct err *err)
{
	const json_t *nics = json_object_get(candidate, "nics");

	for (size_t i = 0; i < site->document.machine_count; i++) {
		const struct cluster_machine *machine = &site->document.machines[i];

		for (size_t k = 0; machine->match.mac && k < json_array_size(nics); k++)
			if (strcasestr(json_string_value(json_array_get(nics, k)),
				    machine->match.mac))
				return err_set(err, E_CONFLICT,
					"this is %s, which has netbooted from another NIC: change its match.mac to %s",
					machine->name, json_text_at(candidate, "mac"));
	}
	return 0;
}

static int add_entry(const struct site *site, const struct rack *rack,
	const json_t *choice, json_t *entries, struct err *err)
{
	const char *name = json_text_at(choice, "name"),
		   *role = json_text_at(choice, "role"),
		   *mac = json_text_at(choice, "mac");
	json_t *candidate CLEANUP(json_done) = NULL, *entry;

	for (size_t i = rack->named_count; i < rack->count && !candidate; i++)
		if (strcmp(rack->machines[i].ids[RACK_MAC], mac) == 0)
			candidate = adopt_describe(site, rack, &rack->machines[i]);
	if (!candidate)
		return err_set(err, E_CONFLICT, "%.17s is not waiting for adoption", mac);
	TRY(check_unlisted(site, candidate, err));
	if (value_host_name(name))
		return err_set(err, E_USAGE, "the name '%.64s' must be %s", name,
			value_host_name(name));
	if (rack_find(rack, name))
		return err_set(err, E_USAGE, "there is a machine named %s already", name);
	entry = json_pack("{s:s, s:s, s:s, s:{s:s}, s:s*}", "#",
		json_text_at(candidate, "model"), "name", name, "role", role, "match",
		"mac", mac, "advertiseAddress",
		strcmp(role, "control-plane") == 0 ? json_text_at(candidate, "address")
						   : NULL);
	TRY(OOM_IF(json_array_append_new(entries, entry) < 0, err));
	return adopt_installs(site) ? add_disk(site, candidate, choice, entry, err) : 0;
}

/* Also checks that there is room for so many more machines. */
static int check_text(
	const struct site *site, const struct buf *text, size_t more, struct err *err)
{
	struct cluster_document document CLEANUP(cluster_document_done) = {.tree = {0}};
	struct role_mistakes mistakes = {.count = 0};
	struct site_first first;

	if (cluster_file_parse(site->path, text, &document, &mistakes, err) < 0)
		return more || !mistakes.count
			       ? err_wrap(err, "correct '%s' first", site->path)
			       : err_set(err, E_USAGE, "%s", mistakes.items[0].text);
	if (document.machine_count + more > CLUSTER_MACHINES_MAX)
		return err_set(err, E_TOO_BIG, "a cluster file takes at most %u machines",
			CLUSTER_MACHINES_MAX);
	return more ? 0 : site_choose_first(site, &document, &first, err);
}

/* The file keeps its owner and mode, and a link to it stays a link. */
static int edit_file(
	const struct site *site, const json_t *entries, bool is_dry, struct err *err)
{
	struct buf old CLEANUP(buf_done) = BUF_INIT, new CLEANUP(buf_done) = BUF_INIT,
		       again CLEANUP(buf_done) = BUF_INIT;
	int top CLEANUP(fd_close) = open("/", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	struct stat status;

	TRY(cluster_file_read(site->path, &old, err));
	TRY(check_text(site, &old, json_array_size(entries), err));
	TRY(cluster_append_machines(&old, entries, &new, err));
	TRY(check_text(site, &new, 0, err));
	if (is_dry)
		return 0;
	TRY(cluster_file_read(site->path, &again, err));
	if (stat(site->path, &status) < 0 ||
		strcmp(buf_text(&old), buf_text(&again)) != 0)
		return err_set(err, E_CONFLICT,
			"'%s' was saved in the meantime; try again", site->path);
	return fs_replace_owned(site->env->sys, top, site->path,
		&(struct fs_content){new.bytes, new.len, status.st_mode & 0777}, &status,
		err);
}

static void say_adopted(const struct site *site, const json_t *entry)
{
	const char *name = json_text_at(entry, "name"),
		   *address = json_text_at(entry, "advertiseAddress");

	screen_say(site->screen, "added %s to %s", name, str_base_name(site->path));
	if (*address && site->document.resolve_endpoint && site->document.machine_count)
		screen_say(site->screen,
			"when %s is Ready, netboot the earlier machines one by one, so that they can fail over to it",
			name);
	if (*address && !site->document.serve.range)
		screen_say(site->screen,
			"%s keeps the address %s: reserve it for %s in your DHCP server",
			name, address,
			json_text_at(json_object_get(entry, "match"), "mac"));
}

int adopt_machines(const struct site *site, const struct rack *rack,
	const json_t *choices, bool is_dry, struct err *err)
{
	json_t *entries CLEANUP(json_done) = json_array();
	bool has_control_plane = !adopt_needs_control_plane(site);
	int rc;

	if (!json_array_size(choices))
		return err_set(err, E_USAGE, "no machine is waiting, or none was chosen");
	for (size_t i = 0; i < json_array_size(choices); i++) {
		TRY(add_entry(site, rack, json_array_get(choices, i), entries, err));
		has_control_plane |=
			strcmp(json_text_at(json_array_get(choices, i), "role"),
				"worker") != 0;
	}
	if (!has_control_plane)
		return err_set(err, E_USAGE,
			"the cluster has no control plane yet; adopt one first");
	/* A second `serve` that only shows the machines can adopt too. */
	(void)flock(site->fd, LOCK_EX);
	rc = edit_file(site, entries, is_dry, err);
	(void)flock(site->fd, LOCK_UN);
	for (size_t i = 0; rc == 0 && !is_dry && i < json_array_size(entries); i++)
		say_adopted(site, json_array_get(entries, i));
	return rc;
}
