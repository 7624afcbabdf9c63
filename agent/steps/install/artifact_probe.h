/* SPDX-License-Identifier: MIT */
/* Checks a role's downloads without storing them. */
#ifndef PROMENADE_STEPS_INSTALL_ARTIFACT_PROBE_H
#define PROMENADE_STEPS_INSTALL_ARTIFACT_PROBE_H

#include "steps/step.h"

enum artifact_probe {
	ARTIFACT_PROBE_DOUBTFUL, /* for an installed OS: only new files whose architecture is doubtful */
	ARTIFACT_PROBE_PRESENCE, /* the beginning of each file */
	ARTIFACT_PROBE_DIGESTS   /* all of each file */
};

/* True if the file at this URL may well be for another architecture, so that an additional download is worthwhile. */
bool artifact_probe_is_doubtful(const char *url) MUST_USE;

/* Blocks on the network. Errors: E_ROLE for binaries of another architecture; E_DIGEST; those of fetch_streams(). */
int artifact_probe_all(struct step_context *context, enum artifact_probe depth,
	struct err *err) MUST_USE;

#endif
