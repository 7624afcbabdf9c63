/* SPDX-License-Identifier: MIT */
/* Little-endian numbers in on-disk formats. */
#ifndef PROMENADE_BASE_LE_H
#define PROMENADE_BASE_LE_H

#include <stddef.h>
#include <stdint.h>

/* The number in len bytes, at most 8, of any alignment. */
static inline uint64_t le_read(const unsigned char *at, size_t len)
{
	uint64_t value = 0;

	while (len--)
		value = value << 8 | at[len];
	return value;
}

/* Stores the low len bytes of value. */
static inline void le_write(unsigned char *at, size_t len, uint64_t value)
{
	for (; len--; value >>= 8)
		*at++ = (unsigned char)value;
}

#endif
