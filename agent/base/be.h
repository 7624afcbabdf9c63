/* SPDX-License-Identifier: MIT */
/* Big-endian numbers in protocol messages. */
#ifndef PROMENADE_BASE_BE_H
#define PROMENADE_BASE_BE_H

#include <stdint.h>

/* The number in two bytes of any alignment. */
static inline uint16_t be_read16(const uint8_t *at)
{
	return (uint16_t)(at[0] << 8 | at[1]);
}

/* The same of four bytes. */
static inline uint32_t be_read32(const uint8_t *at)
{
	return (uint32_t)be_read16(at) << 16 | be_read16(at + 2);
}

#endif
