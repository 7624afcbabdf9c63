/* SPDX-License-Identifier: MIT */
/* nginx and dnsmasq as children of this process, with the configuration of a site's folder. */
#ifndef PROMENADE_SITE_SERVE_SERVERS_H
#define PROMENADE_SITE_SERVE_SERVERS_H

#include <sys/types.h>

#include "base/compiler.h"
#include "base/err.h"
#include "site/ask/ask.h"
#include "site/site.h"

/* Zeroed, none runs. */
struct servers {
	pid_t keepers[2];
	off_t dnsmasq_read; /* bytes of its log */
	struct ask ask;     /* open while the link is asked beside the servers */
	char asked[32];     /* the link that was asked last, and whether for a range */
};

/* Sets site->served_folder to a path that the servers can take and enter. Where the folder has none, this process gets
 * a mount namespace with one if may_mount. Errors: E_USAGE, with what to do. */
int servers_find_path(struct site *site, bool may_mount, struct err *err) MUST_USE;

/* True for root, and for a user whose programs inherit the network capabilities, as in the namespaces of a rig. */
bool servers_are_permitted(void) MUST_USE;

/* Ends those that run, starts both, and waits until they listen. They end with this process, however that ends.
 * Errors: those of ask_check_alone(); E_NOT_FOUND; E_CHILD with the server's own words; E_TIMEOUT. */
int servers_start(
	struct servers *servers, const struct site *site, struct err *err) MUST_USE;

/* Copies dnsmasq's new requests to the site's log, keeps the logs small, and warns of the link's other servers. Does not block. Errors: E_CHILD when a server has ended,
 * or has lost its folder. */
int servers_tend(
	struct servers *servers, const struct site *site, struct err *err) MUST_USE;

/* Ends those that run, and waits for them. */
void servers_done(struct servers *servers);

/* Writes a systemd unit that runs `promenade serve` for the site, with the further words of more, and has systemd
 * enable and start it. ret[size] gets its name. Errors: E_USAGE (a path that a unit does not take), E_NOT_FOUND,
 * E_CHILD, errno. */
int servers_install(const struct site *site, const char *more, char *ret, size_t size,
	struct err *err) MUST_USE;

#endif
