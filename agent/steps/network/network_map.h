/* SPDX-License-Identifier: MIT */
/*
 * The role's `network:`, which has netplan's structure, for the installed OS. It is kept as
 * JSON of that structure, in which NICs are matched by their MAC where that is known, because
 * the name that the OS will give them may not be.
 */
#ifndef PROMENADE_STEPS_NETWORK_NETWORK_MAP_H
#define PROMENADE_STEPS_NETWORK_NETWORK_MAP_H

#include <jansson.h>
#include <stdbool.h>
#include <stddef.h>

#include "base/compiler.h"
#include "base/err.h"
#include "model/cmdline_network.h"
#include "steps/edit/edit.h"
#include "steps/step.h"

/* Whose files the record (steps/made.h) says that these are. */
#define MAP_OWNER "network-map"

/* With ifupdown. The pin has the same, so that its line in a file of the OS is this one. */
#define MAP_INTERFACES PIN_INTERFACES_DIR "/" PIN_OWN_NAME

#define MAP_WRITTEN_BY "# Written by promenade from the role's 'network'.\n"

enum map_kind { MAP_ETHERNET, MAP_BOND, MAP_BRIDGE, MAP_VLAN, MAP_KIND_COUNT };

struct map_link {
	enum map_kind kind;
	const char *id;   /* by which others name it */
	const char *name; /* in the installed OS; of a NIC with a MAC it may be another */
	json_t *set;      /* its keys; borrowed from the map */
	char mac[60];     /* by which a NIC is found, or ""; 20 bytes with InfiniBand */
};

struct map {
	const struct step_context *context;
	json_t *root;
	struct map_link *links;
	size_t count;
};

/* netplan's words for the kinds, and those of the kernel. */
extern const char *const map_kinds[MAP_KIND_COUNT], *const map_kind_names[MAP_KIND_COUNT];

/* Reads the map of the role. ret: caller map_done()s, also on failure. Errors: -ENOMEM. */
int map_read(
	const struct step_context *context, struct map *ret, struct err *err) MUST_USE;

/* Frees all; takes a zeroed one. */
void map_done(struct map *map);

/* What is at a path of keys like "nameservers.search", or NULL. Borrowed. */
json_t *map_get(const json_t *set, const char *path) MUST_USE;

/* The text there, "" when there is none. */
const char *map_text(const json_t *set, const char *path) MUST_USE;

/* An entry of `addresses`, which may have options below it. */
const char *map_address(const json_t *entry) MUST_USE;

/* True where it says true, yes or on. */
bool map_is_on(const json_t *set, const char *path) MUST_USE;

/* The link of which this one is a member or port, or NULL. */
const struct map_link *map_above(
	const struct map *map, const struct map_link *link) MUST_USE;

/* True when the role's map gives a link addresses of that family. */
bool map_has_family(const struct step_context *context, bool ipv6) MUST_USE;

/* True when the NIC of this boot's lease is none of the map's for sure. */
bool map_leaves_boot_nic(const struct step_context *context) MUST_USE;

/* The address that the node will have: that of the link with the default route. certain is
 * false where kubelet must find it out. Returns 1 when the map leaves that route and the boot NIC
 * to the OS. Errors: -ENOMEM. */
int map_node_address(
	const struct step_context *context, char address[64], bool *ret_certain) MUST_USE;

/* True for a file that the role writes itself (node.files). */
bool map_is_of_role(const struct role *role, const char *path) MUST_USE;

/* Adds the files for what configures the network of the installed OS, and sets aside what the
 * OS itself says of the same links. Errors: -ENOMEM, errno of reading. */
int map_compute(
	struct step_context *context, struct edits *ret, struct err *err) MUST_USE;

/* Appends the .network file of a link, behind its first line. */
void map_add_networkd(
	const struct map *map, const struct map_link *link, struct buf *text);

/* Appends NetworkManager's profile of a link, but for [connection]. */
void map_add_keyfile(
	const struct map *map, const struct map_link *link, struct buf *text);

/* Appends the stanzas of a link, without `auto`. */
void map_add_stanzas(
	const struct map *map, const struct map_link *link, struct buf *text);

/* Adds the files of one manager. Errors: -ENOMEM. */
int map_write(const struct map *map, struct edits *edits) MUST_USE;

/* Takes the links of the map, and what hangs together with them, out of the files of the OS.
 * Errors: -ENOMEM, errno of reading. */
int map_set_aside(const struct map *map, struct edits *edits, struct err *err) MUST_USE;

/* Appends the names of the links that may stay up through switch_root: bonds and VLANs of this
 * boot that the OS will use as they are, and NICs below such VLANs. words have made the bonds.
 * What cannot be found out is left out. */
void map_list_adopted(const struct step_context *context,
	const struct cmdline_network *words, struct strlist *ret);

/* Finds a static address of the other family on the link that has first; ret is "" before. Errors: those of map_read(). */
int map_second_address(
	const struct step_context *context, const char *first, char ret[64]) MUST_USE;

#endif
