/* SPDX-License-Identifier: MIT */
/*
 * Where the log of PID 1 and its worker goes: /dev/kmsg, every console that the kernel
 * has active, the firmware's serial port,
 * and the virtio-serial port org.promenade.agent where a test rig provides
 * one. Opened before the worker is forked, and again when its drivers are loaded.
 */
#ifndef PROMENADE_PID1_CONSOLE_H
#define PROMENADE_PID1_CONSOLE_H

#include "base/compiler.h"

/* Opens what is there below run_fd and installs it as the log's sinks; consoles are
 * opened O_NONBLOCK so that a dead serial line never stops the boot. Missing ones are
 * skipped. Calling it again closes and reopens. */
void console_open(int run_fd);

/* Closes all and empties the sinks. */
void console_close(void);

#endif
