/* SPDX-License-Identifier: MIT */
/* Random identifiers from the kernel. */
#ifndef PROMENADE_BASE_RANDOM_H
#define PROMENADE_BASE_RANDOM_H

#include <stddef.h>
#include <stdint.h>

#include "base/err.h"

/* Fills at most 256 bytes. Errors: errno. */
int random_bytes(void *ret, size_t len, struct err *err) MUST_USE;

/* Fills ret[size] with at most 64 hex digits. Errors: errno. */
int random_hex(char *ret, size_t size, struct err *err) MUST_USE;

/* Writes a UUID as text. Errors: errno. */
int random_uuid(char ret[37], struct err *err) MUST_USE;

/* The text of a UUID, in the byte order of RFC 9562. */
void uuid_format(const uint8_t bytes[16], char ret[37]);

#endif
