/* SPDX-License-Identifier: MIT */
/* The network, and the worker's waiting: whatever it waits for, devices that appear get
 * their drivers, and the network is kept. */
#ifndef PROMENADE_BOOT_BOOT_NETWORK_H
#define PROMENADE_BOOT_BOOT_NETWORK_H

#include <stdint.h>

#include "base/compiler.h"
#include "base/err.h"
#include "boot/boot_machine.h"
#include "boot/boot_options.h"
#include "net/net.h"
#include "report/journal.h"

/* All but the first block is boot_network.c's. */
struct boot_network {
	struct boot_machine *machine; /* its facts get the lease */
	const struct boot_options *options;
	struct journal *journal;
	/* Ends boot_wait() early by returning true; or NULL. */
	bool (*wakes)(void *context);
	void *wakes_context;
	struct net *net;
	struct net_request request;
	uint64_t usb_due_ms;         /* when USB NICs are tried; 0: they are not needed */
	unsigned int firmware_looks; /* on the disks, in vain */
	unsigned int changes;        /* of the lease in the facts */
	/* Of a network that came or changed in the middle of something, and what net.h returned
	 * with it: 0 when it is in the facts already. */
	struct fact_lease next_lease;
	int next;
};

/* Sets all links up and does not wait for them, so that carriers come while the disks are
 * looked at. */
void boot_wake_links(const struct boot_network *network);

/* Address and name servers. Blocks for a minute at most, on a prepared machine until
 * deadline_ms (else UINT64_MAX); boot_turn() goes on from there. Errors: those of
 * net_up(). */
int boot_open_network(
	struct boot_network *network, uint64_t deadline_ms, struct err *err) MUST_USE;

/* True when it can be used; a network that nobody wants (ip=off) always can. */
bool boot_has_network(const struct boot_network *network) MUST_USE;

/* What must go on whatever the worker waits for: drivers of devices that appear, the
 * lease, a network that was lost. To be called every second or so, with a struct
 * boot_network. Does not block. */
void boot_turn(void *network);

/* Waits with boot_turn() until until_ms and shows wait (NULL: nothing); then takes what is
 * new of the network into the facts. Ends at once when another network takes the place of one
 * that net_doubt() was told of. A machine that was never prepared waits until it has
 * a network, or a prepared disk that appears. The target must not be mounted. */
void boot_wait(struct boot_network *network, uint64_t until_ms, const struct wait *wait);

/* The search for a role is over. local: see net_settle(). */
void boot_settle_network(struct boot_network *network, const char *local);

/* Takes what is new of the network into the facts. Where the role came over IPv6, DHCPv4
 * gets some seconds more first: a node must not change its address because a server was
 * slow. */
void boot_await_lease(struct boot_network *network);

/* Frees; takes a zeroed one. */
void boot_network_done(struct boot_network *network);

#endif
