/* SPDX-License-Identifier: MIT */
/* The serial port to which the firmware redirects its console, according to the ACPI table SPCR. Linux
 * does not use that table on x86. */
#ifndef PROMENADE_PID1_SPCR_H
#define PROMENADE_PID1_SPCR_H

#include <stdbool.h>
#include <termios.h>

#include "base/compiler.h"

struct spcr_port {
	char name[16]; /* ttyS1 */
	speed_t speed;
};

/* Returns false if redirection is off, or if the kernel has no port at that address. */
bool spcr_find_port(int run_fd, struct spcr_port *ret) MUST_USE;

#endif
