/* SPDX-License-Identifier: MIT */
/* A worker without a TPM has a new key at each boot, and asks for a credential again when its certificate has expired. */
#ifndef PROMENADE_SITE_RACK_READMIT_H
#define PROMENADE_SITE_RACK_READMIT_H

#include "site/rack/rack.h"
#include "site/screen.h"
#include "site/seal/seal.h"

/* As at its first contact, the first key that asks gets the credential: once, and only if the cluster itself says that
 * the node has been away for long enough. ask names a machine of the rack. readmitted gets "NAME HEARTBEAT" for each
 * success. Blocks on the lock of the site directory. */
void readmit_worker(const struct seal_folders *folders, const struct seal_ask *ask,
	struct rack *rack, struct strlist *readmitted, struct screen *screen);

#endif
