/* SPDX-License-Identifier: MIT */
/* When the Kubernetes certificates of a node expire (operating-a-cluster.md#certificates). */
#ifndef PROMENADE_KUBE_PKI_PKI_EXPIRY_H
#define PROMENADE_KUBE_PKI_PKI_EXPIRY_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#include "kube/pki/pki.h"

#define PKI_EXPIRY_TEXT_SIZE 400

struct pki_expiry {
	const char *name; /* as pki_entry_name() gives it */
	int64_t expires;  /* seconds since the epoch */
	bool is_ca;
	bool is_kubelet; /* kubelet renews this one itself, late in its life */
	bool is_urgent; /* it should have been renewed by now, or is a CA in its last year */
};

/* Sorted by expiry. */
struct pki_expiries {
	struct pki_expiry items[PKI_ENTRIES];
	size_t count;
};

/* Lists the certificates beneath root_fd that can be read, CAs included. Needs no key. */
void pki_expiries_read(int root_fd, int64_t now, struct pki_expiries *ret);

/* The one to show: the first urgent one, or else the first that is not kubelet's. NULL if there
 * is none. Borrowed from list. */
const struct pki_expiry *pki_expiries_first(const struct pki_expiries *list) MUST_USE;

/* Writes a sentence with the date and, if it is urgent, what to do. Returns ret. */
const char *pki_expiry_describe(
	const struct pki_expiry *expiry, int64_t now, char ret[PKI_EXPIRY_TEXT_SIZE]);

/* The object of events and of `promenade status --json`, or NULL without memory. Caller
 * json_decref()s. */
json_t *pki_expiry_json(const struct pki_expiry *expiry) MUST_USE;

#endif
