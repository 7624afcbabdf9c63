/* SPDX-License-Identifier: MIT */
/* Renews the certificates of a control plane while it runs, one control plane at a time
 * (certificates.md). etcd is never restarted, so the quorum is not at risk. */
#ifndef PROMENADE_MEMBER_RUNNING_ROTATION_H
#define PROMENADE_MEMBER_RUNNING_ROTATION_H

#include "member/control/control_plane.h"

/* Renews what is due, and restarts the components that would go on using a previous certificate.
 * Appends a sentence for each thing that it has done to changes, and for what it has postponed or
 * done without the lock to warnings. Blocks up to the role's timeouts.ready for the lock, and as
 * long again for the restarts. Errors: E_NOT_YET (the lock stays taken), those of
 * control_plane_renew() and restart_run(). */
int rotation_run(const struct control_plane_config *config, struct strlist *changes,
	struct strlist *warnings, struct err *err) MUST_USE;

#endif
