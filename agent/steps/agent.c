/* SPDX-License-Identifier: MIT */
/*
 * Installs the running agent on the target, for `promenade status` and `promenade check`
 * on the node, and the unit that looks after its network. Comparing its 2.5 MiB at every boot
 * costs milliseconds.
 */
#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "base/fs.h"
#include "fetch/fetch.h"
#include "kube/backup/backup.h"
#include "kube/running/leases.h"
#include "kube/control/self_host.h"
#include "record/record.h"
#include "steps/edit/trial.h"
#include "steps/edit/unit_file.h"
#include "steps/kube/cluster_parts.h"
#include "steps/kube/update_source.h"
#include "steps/network/network_map.h"
#include "steps/ops.h"
#include "steps/root/kexec.h"

/* Flatcar and others have /usr/local in a /usr that takes no writes. In the initramfs every
 * file system is read-only until a step writes. */
static bool is_read_only(const struct env *env)
{
	char path[] = AGENT_PATH;
	int fd CLEANUP(fd_close) = -1;

	if (env->initramfs || !fs_go_up(path))
		return false;
	fd = fs_open_nearest(env->target_fd, path);
	return fd >= 0 && faccessat(fd, ".", W_OK, 0) < 0 && errno == EROFS;
}

static int agent_check(struct step_context *context, const struct step *step UNUSED,
	struct step_report *ret, struct err *err UNUSED)
{
	if (is_read_only(context->env))
		strlist_printf(&ret->warnings,
			"the agent is not installed, because '%s' is on a read-only file system: keep a copy elsewhere for `promenade status`",
			AGENT_PATH);
	return 0;
}

/* Adds " SCHEME://HOST:PORT" of where the role comes from, without what only the agent
 * may know. */
static void add_server(const struct fetch_config *config, struct buf *text)
{
	const struct strlist *urls = config ? config->role_urls : NULL;
	const char *url = urls && urls->count ? urls->items[0] : "";
	const char *host = strstr(url, "://"), *end, *at;

	if (!host)
		return;
	host += strlen("://");
	end = host + strcspn(host, "/?#");
	at = memrchr(host, '@', (size_t)(end - host));
	buf_printf(text, " %.*s", (int)(host - url), url);
	host = at ? at + 1 : host;
	buf_add(text, host, (size_t)(end - host));
}

static bool has_etcd(const struct role *role)
{
	return role->cluster.action != ROLE_CLUSTER_NONE &&
	       cluster_is_control_plane(&role->cluster);
}

static bool is_self_hosted(const struct role *role)
{
	return has_etcd(role) && role->cluster.self_hosted;
}

/* The timer would not be faster than a shorter lease expires. */
static bool has_long_leases(const struct role *role)
{
	return has_etcd(role) && role->cluster.leases.duration > 60;
}

/* At the first boot of an image systemd disables what the presets of Fedora, RHEL and others do
 * not name (systemd.preset(5)). */
static void add_preset(const struct role *role, struct edits *ret)
{
	const struct role_node *node = &role->node;
	struct buf text CLEANUP(buf_done) = BUF_INIT;

	buf_add_str(&text, "enable promenade-*.service\nenable kubelet.service\n");
	if (role->cluster.update.present)
		buf_add_str(&text, "enable " UPDATE_TIMER "\n");
	if (has_etcd(role))
		buf_add_str(&text, "enable " BACKUP_TIMER "\n");
	if (is_self_hosted(role))
		buf_add_str(&text, "enable " SELF_HOST_TIMER "\n");
	if (has_long_leases(role))
		buf_add_str(&text, "enable " LEASES_TIMER "\n");
	if (node->engine != ROLE_ENGINE_NONE)
		buf_printf(&text, "enable %s.service\n",
			node->engine == ROLE_ENGINE_DOCKER ? "docker" : "containerd");
	for (size_t i = 0; i < node->unit_count; i++)
		if (node->units[i].enable)
			buf_printf(&text, "enable %s\n", node->units[i].name);
	edits_add_file(ret, "/etc/systemd/system-preset/00-promenade.preset", &text, 0644,
		"enabled at the first boot, too");
}

/* The unit that looks after the network, once its managers have been started. The gateway
 * tells it whether IPv4 or IPv6 counts, unless the role gives the OS the other one alone. A boot
 * without a network has nothing new to say. */
static void add_unit(const struct step_context *context, struct edits *ret)
{
	static const char path[] = UNIT_DIR "/" TRIAL_UNIT;
	const struct fetch_config *config = context->posts;
	const struct fact_lease *lease = &context->facts->lease;
	bool counts =
		lease->gateway[0] &&
		(!context->role->network.present ||
			map_has_family(context, strchr(lease->gateway, ':') != NULL));
	struct buf unit CLEANUP(buf_done) = BUF_INIT, ca CLEANUP(buf_done) = BUF_INIT;

	buf_printf(&unit,
		"[Unit]\n"
		"Description=Whether the network leads anywhere\n"
		"Documentation=man:promenade(8)\n"
		"After=network.target\n"
		"\n"
		"[Service]\n"
		"ExecStartPre=-" KEXEC_NOTE_UP "\n"
		"ExecStart=" AGENT_PATH " network %s",
		counts ? lease->gateway : "-");
	add_server(config, &unit);
	buf_add_str(&unit, "\n"
			   "Restart=on-failure\n"
			   "RestartSec=30\n"
			   "\n"
			   "[Install]\n"
			   "WantedBy=multi-user.target\n");
	if (lease->known || !fs_exists(context->env->target_fd, path))
		edits_add_file(ret, path, &unit, 0644, "looks after the network");
	edits_add_link(ret, UNIT_DIR "/multi-user.target.wants/" TRIAL_UNIT,
		"../" TRIAL_UNIT, "started at each boot");
	add_preset(context->role, ret);
	if (!config || config->trust != FETCH_TRUST_POLICY || !config->ca_pem)
		return;
	buf_add(&ca, config->ca_pem, config->ca_len);
	edits_add_record(
		ret, RECORD_EVENTS_CA, &ca, "who vouches for the receiver of its events");
}

/* A file of a unit, or with "../" a link to one. */
struct unit_text {
	const char *path, *text, *why;
};

/* Each hour, so that a database that fills is seen in time; the command knows when a backup is
 * due. It yields the processor and the disk to etcd. */
static const struct unit_text etcd_units[] = {
	{UNIT_DIR "/promenade-etcd.service",
		"[Unit]\n"
		"Description=Space and backups of etcd\n"
		"Documentation=man:promenade(8)\n"
		"\n"
		"[Service]\n"
		"Type=oneshot\n"
		"ExecStart=" AGENT_PATH " etcd watch\n"
		"Nice=10\n"
		"IOSchedulingPriority=7\n",
		"looks after etcd"},
	{UNIT_DIR "/" BACKUP_TIMER,
		"[Unit]\n"
		"Description=Space and backups of etcd, each hour\n"
		"\n"
		"[Timer]\n"
		"OnActiveSec=10min\n"
		"OnUnitActiveSec=55min\n"
		"RandomizedDelaySec=5min\n"
		"\n"
		"[Install]\n"
		"WantedBy=timers.target\n",
		"each hour"},
	{UNIT_DIR "/timers.target.wants/" BACKUP_TIMER, "../" BACKUP_TIMER,
		"started at each boot"},
	{NULL, NULL, NULL}};

/* kubelet starts even if `self-host prepare` fails; the timer then brings the static pods back. */
static const struct unit_text self_host_units[] = {
	{UNIT_DIR "/kubelet.service.d/30-promenade-self-host.conf",
		"[Service]\n"
		"ExecStartPre=-" AGENT_PATH " self-host prepare\n",
		"the static pods come back before kubelet starts"},
	{UNIT_DIR "/promenade-self-host.service",
		"[Unit]\n"
		"Description=Static pods of the self-hosted control plane\n"
		"Documentation=man:promenade(8)\n"
		"\n"
		"[Service]\n"
		"Type=oneshot\n"
		"ExecStart=" AGENT_PATH " self-host\n"
		"SyslogLevel=notice\n"
		"LogLevelMax=notice\n",
		"has them step aside and come back"},
	{UNIT_DIR "/" SELF_HOST_TIMER,
		"[Unit]\n"
		"Description=Static pods of the self-hosted control plane, twice a minute\n"
		"\n"
		"[Timer]\n"
		"OnActiveSec=30\n"
		"OnUnitInactiveSec=30\n"
		"AccuracySec=1\n"
		"\n"
		"[Install]\n"
		"WantedBy=timers.target\n",
		"twice a minute"},
	{UNIT_DIR "/timers.target.wants/" SELF_HOST_TIMER, "../" SELF_HOST_TIMER,
		"started at each boot"},
	{NULL, NULL, NULL}};

/* The command fails for as long as the API server is starting, which is not the unit's fault. */
static const struct unit_text lease_units[] = {
	{UNIT_DIR "/promenade-leases.service",
		"[Unit]\n"
		"Description=Release the leader leases of components that have exited\n"
		"Documentation=man:promenade(8)\n"
		"\n"
		"[Service]\n"
		"Type=oneshot\n"
		"ExecStart=-" AGENT_PATH " release-leases\n"
		"SyslogLevel=notice\n"
		"LogLevelMax=notice\n",
		"releases leader leases"},
	{UNIT_DIR "/" LEASES_TIMER,
		"[Unit]\n"
		"Description=Release the leader leases of components that have exited, twice a minute\n"
		"\n"
		"[Timer]\n"
		"OnActiveSec=30\n"
		"OnUnitInactiveSec=30\n"
		"AccuracySec=1\n"
		"\n"
		"[Install]\n"
		"WantedBy=timers.target\n",
		"twice a minute"},
	{UNIT_DIR "/timers.target.wants/" LEASES_TIMER, "../" LEASES_TIMER,
		"started at each boot"},
	{NULL, NULL, NULL}};

/* Units that are not wanted are removed here, because step leftovers does not know them. */
static void add_units(const struct env *env, const struct unit_text *units,
	bool is_wanted, struct edits *ret)
{
	struct stat st;

	for (; units->path; units++) {
		if (is_wanted && str_has_prefix(units->text, "../"))
			edits_add_link(ret, units->path, units->text, units->why);
		else if (is_wanted)
			edits_add_text(ret, units->path, units->text, units->why);
		else if (fs_stat(env->target_fd, units->path, false, &st) == 0)
			edits_add_absent(
				ret, units->path, "the role no longer asks for it");
	}
}

static int agent_compute(struct step_context *context, struct edits *ret, struct err *err)
{
	struct buf bytes CLEANUP(buf_done) = BUF_INIT;

	if (is_read_only(context->env))
		return 0;
	TRY(env_read_program(context->env, &bytes, err));
	edits_add_file(ret, AGENT_PATH, &bytes, 0755, "the running agent");
	add_unit(context, ret);
	add_units(context->env, etcd_units, has_etcd(context->role), ret);
	add_units(context->env, lease_units, has_long_leases(context->role), ret);
	add_units(context->env, self_host_units, is_self_hosted(context->role), ret);
	return 0;
}

/* Nothing would bring the static pods back once the units are gone. */
static int agent_prove(struct step_context *context, struct err *err)
{
	return is_self_hosted(context->role) ? 0 : self_host_restore(context->env, err);
}

const struct step_ops step_agent_ops = {
	.name = "agent",
	.writes_target = true,
	.path = AGENT_PATH,
	.compute = agent_compute,
	.check = agent_check,
	.prove = agent_prove,
};
