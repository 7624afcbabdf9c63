/* SPDX-License-Identifier: MIT */
/* `promenade addresses`, which promenade-addresses.timer runs. */
#include "base/fs.h"
#include "base/log.h"
#include "command/service.h"
#include "member/live/addresses.h"

static int follow(
	struct service *service, const struct options *options UNUSED, struct err *err)
{
	struct turn turn CLEANUP(turn_done) = {
		.env = &service->node.env, .role = &service->node.role};
	struct strlist changes CLEANUP(strlist_done) = STRLIST_INIT;
	int lock CLEANUP(fd_close) = service_try_lock(service);
	int rc = 0;

	/* `promenade update` may be writing the same files. */
	if (lock < 0 || !fs_exists(turn.env->target_fd, CLIENT_NODE))
		return 0;
	rc = turn_open(&turn, err);
	if (rc == 0) {
		struct err why = ERR_INIT;

		rc = addresses_follow_lease(&turn, &changes, err);
		if (addresses_follow_cluster(&turn, &changes, &why) < 0 && rc == 0)
			rc = err_set(err, -why.code, "%s", why.text);
	}
	for (size_t i = 0; i < changes.count; i++)
		log_event(
			LOG_LEVEL_NOTICE, service->step, "done", "%s", changes.items[i]);
	/* An event every half minute would flood the boot server while the API is down. */
	if (rc < 0)
		log_event(LOG_LEVEL_WARN, service->step, "warn", "%s", err->text);
	service->status = rc < 0 ? err_exit_status(rc) : 0;
	return 0;
}

int command_addresses(const struct options *options, struct err *err)
{
	struct options own = *options;

	own.is_frequent = true;
	return service_run(&own, "addresses", follow, err);
}
