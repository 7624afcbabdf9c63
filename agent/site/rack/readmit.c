/* SPDX-License-Identifier: MIT */
#include "site/rack/readmit.h"

#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <time.h>

#include "site/rack/clocks.h"

#define DAY_S 86400
/* kubelet renews its certificate of a year with 36 days left at the latest, so the certificate of a node that the
 * cluster has heard more recently has not expired (client-go, util/certificate/certificate_manager.go). */
#define LAPSED_S (30LL * DAY_S)

void readmit_worker(const struct seal_folders *folders, const struct seal_ask *ask,
	struct rack *rack, struct strlist *readmitted, struct screen *screen)
{
	const struct rack_machine *machine = rack_find(rack, ask->name);
	const int64_t heartbeat = machine->node_heartbeat, now = (int64_t)time(NULL),
		      cluster_now = clocks_cluster_time(rack);
	struct err err = ERR_INIT;
	char absence[sizeof(ask->name) + 24], host_day[STR_TIME_SIZE],
		cluster_day[STR_TIME_SIZE];

	(void)snprintf(
		absence, sizeof(absence), "%s %lld", ask->name, (long long)heartbeat);
	if (heartbeat <= 0 || now - heartbeat < LAPSED_S ||
		strcmp(machine->node, "Ready") == 0 ||
		seal_is_control_plane(folders, ask->name) ||
		strlist_has(readmitted, absence))
		return;
	/* By a clock that is ahead, anybody could take the name of any node that is rebooting. */
	if (cluster_now && cluster_now - heartbeat < LAPSED_S) {
		screen_say_once(screen,
			"warning: %s gets no new credential, because it has been away for 30 days by the boot server's clock (%.10s), but not by the cluster's clock (%.10s). If the dates differ, correct the boot server's clock",
			ask->name, str_time(now, host_day),
			str_time(cluster_now, cluster_day));
		return;
	}
	(void)flock(folders->from_fd, LOCK_EX);
	if (seal_machine(folders, ask, &err) < 0)
		screen_say_once(screen, "%s: %s", ask->name, err.text);
	else if (strlist_add(readmitted, absence) == 0)
		screen_say(screen,
			"%s: sealed a new credential to its new key, because the cluster has not heard from this node for %lld days",
			ask->name, (long long)((now - heartbeat) / DAY_S));
	(void)flock(folders->from_fd, LOCK_UN);
}
