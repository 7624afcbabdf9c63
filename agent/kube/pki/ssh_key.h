/* SPDX-License-Identifier: MIT */
/* Public keys as OpenSSH writes them. */
#ifndef PROMENADE_KUBE_PKI_SSH_KEY_H
#define PROMENADE_KUBE_PKI_SSH_KEY_H

#include <stdbool.h>

#include "base/str.h"

/* True if a line of authorized_keys has a complete key of the type that it names. */
bool ssh_key_is_intact(const char *line) MUST_USE;

#endif
