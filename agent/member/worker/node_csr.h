/* SPDX-License-Identifier: MIT */
/* A kubelet client certificate by CertificateSigningRequest (cluster.md#csr): the key is
 * made here and never sent; kube-controller-manager approves and signs. */
#ifndef PROMENADE_MEMBER_WORKER_NODE_CSR_H
#define PROMENADE_MEMBER_WORKER_NODE_CSR_H

#include <stdbool.h>
#include <stdint.h>

#include "base/compiler.h"
#include "base/err.h"
#include "base/str.h"
#include "kube/api/api.h"
#include "crypto/key.h"
#include "host/env.h"

/* One request. It may go on with another token, because a token only sends it. */
struct node_csr {
	struct key *key;
	struct buf request; /* PEM */
	char name[96];      /* of the object: node-csr-NODE-HEX, "" before it is made */
	char uid[64];
	bool sent;
	uint64_t deadline_ms; /* by env->now_ms(), from when it was sent */
};

/* A key and a request for node. Caller node_csr_done()s. Errors: those of key_generate()
 * and certificate_request(). */
int node_csr_init(struct node_csr *csr, enum key_kind kind, const char *node,
	struct err *err) MUST_USE;

/* Sends the request unless it was sent, and waits for the certificate, at most timeout_s
 * from then on. Appends the certificates in PEM. Blocks. Errors: E_UNAUTHORIZED (the
 * token has expired: call again with an api that has another), E_TIMEOUT with the
 * probable cause, E_FORBIDDEN (denied, or the token may not ask), E_INVALID (it could
 * not be signed, or was replaced by somebody), E_NOT_FOUND (somebody deleted it), those
 * of api_post(). */
int node_csr_run(struct node_csr *csr, struct env *env, struct api *api,
	unsigned int timeout_s, struct buf *ret, struct err *err) MUST_USE;

/* Wipes and frees; takes an empty one. For CLEANUP. */
void node_csr_done(struct node_csr *csr);

#endif
