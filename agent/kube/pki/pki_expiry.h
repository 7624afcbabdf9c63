/* SPDX-License-Identifier: MIT */
/* When certificates expire, and what people are told of it (certificates.md).
 * This module lists those of a node, and site/render/expiry.h those of a site directory. */
#ifndef PROMENADE_KUBE_PKI_PKI_EXPIRY_H
#define PROMENADE_KUBE_PKI_PKI_EXPIRY_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#include "kube/pki/pki.h"

#define EXPIRY_TEXT_SIZE 400

struct expiry {
	char name[64]; /* a file of the site directory, or as pki_entry_name() gives it */
	int64_t expires; /* seconds since the epoch; 0: there is no such certificate */
	int64_t life_s;  /* from notBefore to notAfter; 0: not known */
	bool is_ca;
	bool is_kubelet; /* kubelet renews it, late in its life */
	bool is_due; /* a leaf of the site that is past half of its life, and that its CA outlasts */
};

/* Reads the certificate of a file beneath dir_fd, as pki_stored_read() does. One that is missing or
 * damaged has expires 0. */
struct expiry expiry_of_file(
	int dir_fd, const char *path, const char *name, bool is_ca) MUST_USE;

/* True for a leaf with less than 90 days left, for a CA with less than a year, and for a certificate
 * that kubelet should have rotated by now. */
bool expiry_is_near(const struct expiry *expiry, int64_t now) MUST_USE;

/* Writes a sentence that says when the certificate expires and, if that is near, what to do. machine is
 * the control plane that has it, "" for a file of the site directory, or NULL on the node itself.
 * Returns ret. */
const char *expiry_describe(const struct expiry *expiry, const char *machine, int64_t now,
	char ret[EXPIRY_TEXT_SIZE]);

/* The object of events and of `promenade status --json`, or NULL without memory. Caller
 * json_decref()s. */
json_t *expiry_json(const struct expiry *expiry) MUST_USE;

#define EXPIRY_POD_FLAGS 6U

/* Sorted by expiry. */
struct pki_expiries {
	struct expiry items[PKI_ENTRIES + EXPIRY_POD_FLAGS];
	size_t count;
};

/* Lists the node's certificates beneath root_fd that can be read, CAs included. Needs no key. External
 * certificates, and others that the static pods use, have their absolute path as their name. */
void pki_expiries_read(int root_fd, struct pki_expiries *ret);

/* The one of that list to show: an expired CA, because it prevents all renewals; or else the first that
 * is near; or else the first that is not kubelet's. It has expires 0 if there is none. */
struct expiry pki_expiry_first(int root_fd, int64_t now) MUST_USE;

#endif
