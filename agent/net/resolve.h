/* SPDX-License-Identifier: MIT */
/* Host names: what the C library is asked, and whom it asks. */
#ifndef PROMENADE_NET_RESOLVE_H
#define PROMENADE_NET_RESOLVE_H

#include <stdbool.h>

#define RESOLVE_LINE_MAX 512

/* The values of all lines with this word ("search", "nameserver") in /etc/resolv.conf, with
 * spaces between them, as many as fit; "" without any. */
void resolve_read(const char *word, char ret[RESOLVE_LINE_MAX]);

/* After a look-up that failed: true when a name server says anything at all about host.
 * Blocks for half a second for each server that does not. */
bool resolve_is_answered(const char *host);

#endif
