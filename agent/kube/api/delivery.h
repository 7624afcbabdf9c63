/* SPDX-License-Identifier: MIT */
/* How a secret comes to the machine (design.md#trust): injected through the initramfs or
 * the firmware, or from an HTTPS server that a CA of the policy vouches for. */
#ifndef PROMENADE_KUBE_API_DELIVERY_H
#define PROMENADE_KUBE_API_DELIVERY_H

#include <stddef.h>

#include "base/compiler.h"
#include "base/err.h"
#include "base/str.h"
#include "host/env.h"
#include "fetch/fetch.h"
#include "role/role.h"

/* What is wanted. All borrowed. */
struct delivery {
	struct env *env;
	struct fetch *fetch; /* with the policy's trust; NULL: no network */
	const char *what;    /* "credential": file /promenade/WHAT, systemd credential
				 * promenade.WHAT */
	const char *url;     /* https; NULL: only what was injected */
	size_t max;          /* bytes */
	unsigned int
		timeout_s; /* how long a server that does not answer is asked again */
	/* Whose secret it is: what is sealed names the machine. */
	const struct role *role;
	const char *advice; /* shown during the wait instead of the key's code, or NULL */
};

/* The secret's bytes; from[size] says where it came from, for messages. Caller
 * secret_done()s ret. Blocks up to the timeout. Errors: E_ROLE (none was injected and
 * the role names no URL), E_HTTP (refused, for example a one-time URL that was used),
 * those of fetch_small() and credential_read(). */
int delivery_get(const struct delivery *delivery, struct buf *ret, char *from,
	size_t size, struct err *err) MUST_USE;

/* In the initramfs: keeps a secret in memory for the next delivery_get(), because its URL may work only
 * once. Errors: errno. */
int delivery_reserve(const struct delivery *delivery, const struct buf *secret,
	struct err *err) MUST_USE;

#endif
