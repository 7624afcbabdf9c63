/* SPDX-License-Identifier: MIT */
/*
 * `promenade seal`: turns the secrets that `promenade render` has written, or a person
 * has put beside them, into files that only one machine can open (crypto/hpke.h). They
 * may then lie on any web server.
 *
 *   FROM/credentials/NAME.pem             of a worker                          0600
 *   FROM/credentials/NAME.json            of a control plane                   0600
 *   FROM/credentials/NAME.token           a bootstrap token                    0600
 *   FROM/credentials/NAME.certificateKey  of kubeadm's upload-certs            0600
 *   FROM/released/NAME                    the key that they are sealed to      0600
 *   OUT/                                  the sealed files, of the same names  0644
 */
#ifndef PROMENADE_SITE_SEAL_SEAL_H
#define PROMENADE_SITE_SEAL_SEAL_H

#include <stdbool.h>
#include <stdint.h>

#include "base/compiler.h"
#include "base/err.h"
#include "base/sys.h"
#include "crypto/hpke.h"

struct seal_folders {
	const struct sys_ops *sys;
	int from_fd;
	int out_fd;
	/* True for a worker whose first key must be compared too. May be NULL. */
	bool (*needs_proof)(const void *context, const char *name);
	const void *context;
};

/* A machine that has asked for a secret. */
struct seal_ask {
	char name[256];
	uint8_t key[HPKE_PUBLIC_LEN];
	bool compared; /* a person has compared the code of the key */
};

enum seal_state {
	SEAL_DONE,    /* sealed to this key */
	SEAL_NEW,     /* not released yet */
	SEAL_COMPARE, /* likewise, and a person must compare the code: the secrets lead
			 * to the cluster's CA keys */
	SEAL_CHANGED, /* released for this key, but a secret is newer than what is sealed */
	SEAL_OTHER_KEY, /* released for another key */
	SEAL_FORGED     /* released for another key, which has the same code */
};

/* What was done for the name so far, as seen by the owner of the key. Sets ask->compared
 * to what is noted of this key. */
enum seal_state seal_look(
	const struct seal_folders *folders, struct seal_ask *ask) MUST_USE;

/* True when the name is released for a key whose code a person has compared, or its record cannot be read. */
bool seal_was_compared(int from_fd, const char *name) MUST_USE;

/* True when a secret of this name leads to the cluster's CA keys. */
bool seal_is_control_plane(const struct seal_folders *folders, const char *name) MUST_USE;

/* Notes that the name is released for this key, whatever was there, and seals its secrets
 * to it; those that lead to the CA keys only if the key was compared. Errors: E_NOT_FOUND
 * (no secret of that name), E_FORMAT (the key is no point on P-256), errno, -ENOMEM. */
int seal_machine(const struct seal_folders *folders, const struct seal_ask *ask,
	struct err *err) MUST_USE;

/* What a line of an access log is. */
enum seal_line {
	SEAL_LINE_OTHER,   /* no request for a secret of FROM/credentials */
	SEAL_LINE_ASKS,    /* ret has name and key */
	SEAL_LINE_KEYLESS, /* ret has the name; the log does not have the key */
	SEAL_LINE_REFUSED  /* likewise; the server has shut the client out */
};

/* Reads a line of any web server and format: the path ends in the name of the secret's
 * file, and the key is in a header that the log has. */
enum seal_line seal_read_line(const struct seal_folders *folders, const char *line,
	struct seal_ask *ret) MUST_USE;

#endif
