/* SPDX-License-Identifier: MIT */
/* Turns the cluster file into what the boot server serves. */
#ifndef PROMENADE_SITE_PUBLISH_PUBLISH_H
#define PROMENADE_SITE_PUBLISH_PUBLISH_H

#include "site/site.h"

/* Takes the document over, in the place of the one before, and finds the link. On failure both stay as they were.
 * With is_dry the link is made up. Errors: E_ROLE, E_NET, -ENOMEM. */
int site_set_document(struct site *site, struct cluster_document *document, bool is_dry,
	struct err *err) MUST_USE;

/* Makes all roles in memory, and says what they lack. Writes nothing. Errors: as site_write(). */
int site_check_roles(struct site *site, struct err *err) MUST_USE;

/* Notes the address from which the first machine has asked, as a reason to publish. is_proven: it has asked with
 * the key that a person has released. Until then each address counts, and afterwards none.
 * Errors: errno. */
int site_learn_address(
	struct site *site, const char *address, bool is_proven, struct err *err) MUST_USE;

#endif
