/* SPDX-License-Identifier: MIT */
/* `promenade convert`: from a kubeadm configuration to the keys of a cluster file. Pure. */
#ifndef PROMENADE_SITE_CHANGE_KUBEADM_H
#define PROMENADE_SITE_CHANGE_KUBEADM_H

#include <jansson.h>

#include "base/err.h"
#include "base/str.h"

/* Adds the keys to file, and a line to rest for each setting that has no equivalent. Those lines have no values, which may be
 * tokens. Errors: E_FORMAT, E_UNSUPPORTED, -ENOMEM. */
int kubeadm_convert(const struct buf *text, const char *name, json_t *file,
	struct strlist *rest, struct err *err) MUST_USE;

#endif
