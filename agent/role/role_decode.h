/* SPDX-License-Identifier: MIT */
/* Tree -> struct by the tables of role_fields.h, the freeing of it, and the checks that
 * need more than one key. */
#ifndef PROMENADE_ROLE_ROLE_DECODE_H
#define PROMENADE_ROLE_ROLE_DECODE_H

#include "base/compiler.h"
#include "role/role.h"
#include "role/role_fields.h"
#include "role/role_tree.h"

/* Fills ret, the zeroed struct that the offsets of top are into, with every value that is
 * right and with the defaults of absent keys; what is wrong or missing is added to
 * mistakes and left zero. Lists of sections keep one item per entry of the document,
 * right or not. noun is the document's in messages: "a role". With unknown, which may be
 * NULL, unknown keys are listed there and are not mistakes.
 * ret: caller fields_free()s, also on failure. Errors: -ENOMEM. */
int fields_decode(const struct field_section *top, const char *noun,
	const struct tree_node *root, void *ret, struct role_unknown *unknown,
	struct role_mistakes *mistakes) MUST_USE;

/* Frees what fields_decode() put into a struct; takes a zeroed one. */
void fields_free(const struct field_section *section, void *decoded);

/* Times of leader election that do not fit each other; node is the map, NULL when it is
 * absent. */
void role_check_leases(const struct tree_node *node, const struct role_leases *leases,
	struct role_mistakes *mistakes);

/* Adds a mistake at node, which may be NULL, where endpoint cannot be resolved to the control
 * planes by /etc/hosts. */
void role_check_resolvable(const struct tree_node *node, const char *endpoint,
	struct role_mistakes *mistakes);

/* True when address is in the network that text gives; one without a prefix is a host's. Also
 * true where address is none, so that no second mistake is told of it. */
bool role_address_is_in(const char *address, const char *text) MUST_USE;

/* No two maps of the list may have the same text at key. */
void role_check_unique(
	const struct tree_node *list, const char *key, struct role_mistakes *mistakes);

/* Links of `network:` that lack what their kind needs, name a link that is not there, or have
 * what another one has; gateways outside of the link's networks. network may be NULL. Errors:
 * -ENOMEM. */
int role_check_network(
	const struct tree_node *network, struct role_mistakes *mistakes) MUST_USE;

/* Checks that need more than one value: what excludes or needs what, targets that
 * overlap, names given twice. role is what fields_decode() made of root. Errors: -ENOMEM.
 */
int role_check(const struct tree_node *root, const struct role *role,
	struct role_mistakes *mistakes) MUST_USE;

/* True when word is one of words, which have a space between them and may be NULL. */
bool role_has_word(const char *words, const char *word) MUST_USE;

/* Gives the values beneath map their canonical spelling. Call it before fields_decode(). Errors: -ENOMEM. */
int fields_respell(struct tree *tree, const struct field_section *section,
	struct tree_node *map) MUST_USE;

#endif
