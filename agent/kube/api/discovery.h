/* SPDX-License-Identifier: MIT */
/* kubeadm's discovery: the cluster's CA from the public ConfigMap cluster-info, vouched
 * for by the bootstrap token's signature and by the pin. */
#ifndef PROMENADE_KUBE_API_DISCOVERY_H
#define PROMENADE_KUBE_API_DISCOVERY_H

#include "base/compiler.h"
#include "base/err.h"
#include "base/str.h"
#include "kube/api/call.h"
#include "crypto/jws.h"
#include "formats/url.h"
#include "host/env.h"

/* The cluster's CA in PEM. config gives endpoints and limits; CA and token in it are not
 * used. cluster-info is read twice, first from any server, then from one that the CA
 * found vouches for, and both answers must be equal (cmd/kubeadm/app/discovery/token).
 * Caller buf_done()s ret. Blocks. Errors: E_UNAUTHORIZED (no signature for this token:
 * it is unknown or expired), E_TRUST (wrong signature, pin or CA), E_FORMAT, E_NOT_FOUND
 * (no cluster-info), those of api_get(). */
int discovery_ca(struct env *env, const struct call_config *config,
	const struct jws_token *token, const struct strlist *pins, struct buf *ret,
	struct err *err) MUST_USE;

/* The endpoint that cluster-info publishes, from a server that config verifies. Blocks as
 * config's limits say. Errors: E_FORMAT, those of api_get(). */
int discovery_endpoint(struct env *env, const struct call_config *config,
	char ret[URL_SERVER_SIZE], struct err *err) MUST_USE;

#endif
