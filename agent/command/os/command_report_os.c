/* SPDX-License-Identifier: MIT */
/* `promenade report-os`, which a timer runs on machines with a mirror or data disks. */
#include "command/command.h"

#include "command/service.h"
#include "report/os_status.h"

static int send_status(struct service *service, const struct options *options UNUSED,
	struct err *err UNUSED)
{
	report_os_status(&service->node.env, &service->node.facts, service->report,
		&service->journal);
	return 0;
}

int command_report_os(const struct options *options, struct err *err)
{
	return service_run(options, "os", send_status, err);
}
