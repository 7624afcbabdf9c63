/* SPDX-License-Identifier: MIT */
/* The gap between the boot server's clock and a machine's, which both sides report in the same words (node.md#clock). */
#ifndef PROMENADE_FETCH_CLOCK_GAP_H
#define PROMENADE_FETCH_CLOCK_GAP_H

#include <stdbool.h>
#include <stdint.h>

#include "base/compiler.h"

#define CLOCK_GAP_TEXT_SIZE 160

/* True when two times, in seconds since the epoch, differ by more than a time zone or drift can explain. */
bool clock_gap_is_wide(int64_t one, int64_t other) MUST_USE;

/* Writes a sentence, without its period, that names both clocks and their times. Returns ret. */
const char *clock_gap_describe(
	int64_t server, int64_t machine, char ret[CLOCK_GAP_TEXT_SIZE]);

#endif
