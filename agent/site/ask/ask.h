/* SPDX-License-Identifier: MIT */
/* Asks a link's DHCP servers as the machines will, and says what follows from the answers. It takes no lease. */
#ifndef PROMENADE_SITE_ASK_ASK_H
#define PROMENADE_SITE_ASK_ASK_H

#include "site/ask/pxe.h"
#include "site/site.h"

#define ASK_OFFERS_MAX 8U

struct ask_offer {
	struct address server, offered;
	struct pxe_answer last; /* the offer, or what it has led to */
	unsigned int steps;     /* answers of PXE_PORT so far */
};

/* Zeroed it is not open. */
struct ask {
	bool is_open, has_carrier;
	const struct env *env;
	struct site_link link;
	uint8_t mac[6];
	int frames, datagrams; /* sockets */
	uint32_t xid;
	unsigned int turns;
	uint64_t turn_ms; /* when the next one is due */
	struct ask_offer offers[PXE_CLIENTS][ASK_OFFERS_MAX]; /* one of each server */
	size_t counts[PXE_CLIENTS];
};

/* Needs root. env is borrowed. Errors: errno; E_UNSUPPORTED for a link that is no Ethernet. */
int ask_open(struct ask *ask, const struct env *env, const struct site_link *link,
	struct err *err) MUST_USE;

/* Takes the answers that are there, and asks what is due. Does not block. True when the time is over: after five
 * seconds, and if is_patient after nine where an answer is missing. */
bool ask_turn(struct ask *ask, bool is_patient) MUST_USE;

/* True when a server has offered that client an address. */
bool ask_has_address(const struct ask *ask, enum pxe_client client) MUST_USE;

/* Blocks until ask_turn() has something to do. */
void ask_wait(const struct ask *ask);

/* Closes; takes a zeroed one. */
void ask_done(struct ask *ask);

/* Fetches the first block of a file; server is NULL where file is a URL of HTTP. Blocks for seconds. Errors: E_NET
 * when no TFTP server answers, E_NOT_FOUND with its words, those of fetch_small(), errno. */
int ask_try_file(const struct site *site, const struct address *server, const char *file,
	struct err *err) MUST_USE;

/* `promenade serve --ask` on site->link: asks, tries the files, and says all. Blocks for seconds. Errors: E_CHECK when
 * BIOS or UEFI would not boot; those of ask_open(). */
int ask_explain(const struct site *site, struct err *err) MUST_USE;

/* Before this host gives addresses. Blocks for five seconds. Errors: E_CHECK when another server gives some. */
int ask_check_alone(const struct site *site, struct err *err) MUST_USE;

/* Warns of what the answers show to be in the way of this site. */
void ask_warn(const struct ask *ask, const struct site *site);

#endif
