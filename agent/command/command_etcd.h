/* SPDX-License-Identifier: MIT */
/* The part of `promenade etcd` that `promenade update` needs. */
#ifndef PROMENADE_COMMAND_COMMAND_ETCD_H
#define PROMENADE_COMMAND_COMMAND_ETCD_H

#include <stdint.h>

#include "command/service.h"

/* Afterwards this control plane has a backup that is younger than age_s seconds, and uploaded
 * where the role asks for that; unless the role wants none (everyHours: 0). Blocks and fails as
 * backup_make() and backup_upload(). */
int etcd_have_backup(struct service *service, int64_t age_s, struct err *err) MUST_USE;

/* An update that fails again and again must not push all older backups out. */
#define ETCD_RECENT_BACKUP_S 3600

#endif
