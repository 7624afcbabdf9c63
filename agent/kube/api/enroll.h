/* SPDX-License-Identifier: MIT */
/*
 * How a cloud VM gets a worker's credential from `promenade serve` (design.md#enrollment). It polls
 *
 *   GET URL/PROOF?group=GROUP&name=NAME&key=KEY
 *
 * where PROOF is the HMAC of the query with the group's token. The answer is the credential, sealed to KEY, or the reason
 * for a refusal as text.
 */
#ifndef PROMENADE_KUBE_API_ENROLL_H
#define PROMENADE_KUBE_API_ENROLL_H

#include "kube/api/delivery.h"

/* Where the user-data puts its files. */
#define USER_DATA_DIR "/var/lib/cloud/instance/promenade"

/* The proof in hex, with the token that is at token_path beneath fd. Errors: errno, E_FORMAT for a token that is too short. */
int enroll_prove(int fd, const char *token_path, const char *query, char ret[65],
	struct err *err) MUST_USE;

/* As delivery_get(), for a role with cluster.credential.group. Errors also: those of enroll_prove(), E_FORBIDDEN. */
int enroll_request(const struct delivery *delivery, struct buf *ret, char *from,
	size_t size, struct err *err) MUST_USE;

#endif
