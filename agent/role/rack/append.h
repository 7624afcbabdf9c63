/* SPDX-License-Identifier: MIT */
/* Adds machines to the text of a cluster file, and keeps all its other bytes. Pure. */
#ifndef PROMENADE_ROLE_RACK_APPEND_H
#define PROMENADE_ROLE_RACK_APPEND_H

#include "role/yaml.h"

/* machines is an array of objects. A member "#" of one becomes a comment. text is a valid cluster file. Errors: E_FORMAT if the result would
 * differ from it in more than these machines; -ENOMEM. */
int cluster_append_machines(const struct buf *text, const json_t *machines,
	struct buf *ret, struct err *err) MUST_USE;

#endif
