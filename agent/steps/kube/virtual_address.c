/* SPDX-License-Identifier: MIT */
/*
 * Step address: cluster.virtualAddress, by the distribution's keepalived (VRRP, RFC 5798). It runs in a
 * unit of its own, beside whatever the OS's keepalived.service does.
 */
#include <stdio.h>
#include <string.h>

#include "base/fs.h"
#include "kube/api/client.h"
#include "steps/edit/unit_file.h"
#include "steps/kube/cluster_parts.h"
#include "steps/kube/settings.h"
#include "steps/ops.h"

#define PROGRAM "/usr/sbin/keepalived"
#define LINK_PATH "/etc/keepalived/promenade-link.conf"

/* Only the running OS knows the name of the link. The unit fails until a link has the address. */
static const char unit_text[] =
	"[Unit]\n"
	"Description=Virtual address of the Kubernetes API\n"
	"Documentation=man:promenade(8)\n"
	"ConditionFileIsExecutable=" PROGRAM "\n"
	"ConditionPathExists=" CLIENT_ADMIN "\n"
	"Wants=network-online.target\n"
	"After=network-online.target\n"
	"StartLimitIntervalSec=0\n"
	"\n"
	"[Service]\n"
	"ExecStartPre=/bin/sh -ec 'set -- $$(ip -o address show to %s); echo \"interface $${2:?no link has the address}\" >" LINK_PATH
	"'\n"
	"ExecStart=" PROGRAM " --dont-fork --vrrp --use-file=" VIRTUAL_ADDRESS_CONFIG "\n"
	"Restart=always\n"
	"RestartSec=5\n"
	"\n"
	"[Install]\n"
	"WantedBy=multi-user.target\n";

/* All have one priority, so that the address does not move back. A failed check only lowers it: without
 * a quorum no API server is ready, and the address stays where it is. They speak by multicast: with
 * lists of peers a new control plane would hear nobody, and take the address too. */
static const char config_text[] = "# Written by promenade, for cluster.virtualAddress.\n"
				  "instance promenade\n"
				  "global_defs {\n"
				  "  enable_script_security\n"
				  "  script_user root\n"
				  "  vrrp_version 3\n"
				  "}\n"
				  "vrrp_script api {\n"
				  "  script \"" AGENT_PATH " ready\"\n"
				  "  interval 2\n"
				  "  timeout 5\n"
				  "  fall 2\n"
				  "  rise 2\n"
				  "  weight -50\n"
				  "  init_fail\n"
				  "}\n"
				  "vrrp_instance api {\n"
				  "  include " LINK_PATH "\n"
				  "  state BACKUP\n"
				  "  priority 100\n"
				  "  virtual_router_id %u\n"
				  "  track_script {\n"
				  "    api\n"
				  "  }\n"
				  "  virtual_ipaddress {\n"
				  "    %s%s\n"
				  "  }\n";

/* Not advertised, so that the control planes agree while only some of them have it. */
static const char next_text[] = "  virtual_ipaddress_excluded {\n"
				"    %s%s\n"
				"  }\n";

bool virtual_address_read(
	const struct env *env, char address[48], unsigned int *router_id)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	const char *id, *block;

	if (fs_read(env->target_fd, VIRTUAL_ADDRESS_CONFIG, FS_TEXT_MAX, &text, NULL) < 0)
		return false;
	id = strstr(buf_text(&text), "virtual_router_id");
	block = strstr(buf_text(&text), "virtual_ipaddress {");
	return id && block &&
	       sscanf(block, "virtual_ipaddress { %47[0-9a-fA-F.:]", address) == 1 &&
	       sscanf(id, "virtual_router_id %3u", router_id) == 1;
}

static int compute(
	struct step_context *context, struct edits *ret, struct err *err UNUSED)
{
	const struct role_cluster *cluster = &context->role->cluster;
	const char *address = cluster->virtual_address.address;
	struct buf config CLEANUP(buf_done) = BUF_INIT, unit CLEANUP(buf_done) = BUF_INIT;

	/* A deprecated IPv6 address is not chosen as the source of the machine's own connections. */
	buf_printf(&config, config_text, cluster->virtual_address.router_id, address,
		strchr(address, ':') ? " preferred_lft 0" : "");
	if (*cluster->next_address)
		buf_printf(&config, next_text, cluster->next_address,
			strchr(cluster->next_address, ':') ? " preferred_lft 0" : "");
	buf_add_str(&config, "}\n");
	buf_printf(&unit, unit_text, cluster->advertise_address);
	edits_add_file(ret, VIRTUAL_ADDRESS_CONFIG, &config, 0644, address);
	edits_add_file(
		ret, UNIT_DIR "/" VIRTUAL_ADDRESS_UNIT, &unit, 0644, "runs keepalived");
	edits_add_link(ret, UNIT_DIR "/multi-user.target.wants/" VIRTUAL_ADDRESS_UNIT,
		"../" VIRTUAL_ADDRESS_UNIT, "started at each boot");
	if (!fs_exists(context->env->target_fd, PROGRAM))
		strlist_printf(&ret->warnings,
			"this machine will not take the address %s, because the installed OS has no '" PROGRAM
			"': install the package keepalived, and reboot",
			address);
	return 0;
}

const struct step_ops step_address_ops = {
	.name = "address", .writes_target = true, .compute = compute};
