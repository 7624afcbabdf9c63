/* SPDX-License-Identifier: MIT */
/*
 * Whether any part of a cluster still runs, even one that cannot serve. A server is recognized by
 * the CA of the certificate that it shows in the TLS handshake, also an expired one. No credential
 * is sent.
 */
#ifndef PROMENADE_MEMBER_CONTROL_SURVIVORS_H
#define PROMENADE_MEMBER_CONTROL_SURVIVORS_H

#include "formats/url.h"
#include "member/control/control_plane.h"

struct survivor {
	char url[URL_SERVER_SIZE]; /* "": there is none */
	/* A port of etcd accepts connections and does not answer, as etcd does until it has had a
	 * quorum, and nothing at that address shows that it belongs to another cluster. */
	bool is_silent;
	char unresolved
		[URL_HOST_SIZE]; /* a name at which nothing could be asked, or "" */
};

/* Probes the API port and both ports of etcd at every address of the role's endpoint, endpoints
 * and controlPlanes. node has its keys. Blocks up to 10 s, and as long again for each server that
 * is silent. Errors: errno. */
int survivors_find(
	const struct control_plane *node, struct survivor *ret, struct err *err) MUST_USE;

#endif
