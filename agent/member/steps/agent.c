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
#include "member/running/self_host.h"
#include "member/steps/steps.h"
#include "record/record.h"
#include "steps/edit/own_units.h"
#include "steps/network/network_map.h"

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

/* At the first boot of an image systemd disables what the presets of Fedora, RHEL and others do
 * not name (systemd.preset(5)). */
static void add_preset(const struct role *role, struct edits *ret)
{
	const struct role_node *node = &role->node;
	struct buf text CLEANUP(buf_done) = BUF_INIT;

	buf_add_str(&text, "enable promenade-*.service\nenable kubelet.service\n");
	for (const struct unit *unit = unit_table; unit->name; unit++)
		if (str_has_suffix(unit->name, ".timer") &&
			(!unit->is_wanted || unit->is_wanted(role)))
			buf_printf(&text, "enable %s\n", unit->name);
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
	struct buf words CLEANUP(buf_done) = BUF_INIT, ca CLEANUP(buf_done) = BUF_INIT;

	buf_add_str(&words, counts ? lease->gateway : "-");
	add_server(config, &words);
	ret->failed |= words.failed;
	if (lease->known || !fs_exists(context->env->target_fd, path))
		edits_add_unit(ret, TRIAL_UNIT, HOLES({"arguments", buf_text(&words)}));
	else
		edits_enable_unit(ret, TRIAL_UNIT);
	add_preset(context->role, ret);
	if (!config || config->trust != FETCH_TRUST_POLICY || !config->ca_pem)
		return;
	buf_add(&ca, config->ca_pem, config->ca_len);
	edits_add_record(
		ret, RECORD_EVENTS_CA, &ca, "who vouches for the receiver of its events");
}

static int agent_compute(struct step_context *context, struct edits *ret, struct err *err)
{
	struct buf bytes CLEANUP(buf_done) = BUF_INIT;

	if (is_read_only(context->env))
		return 0;
	TRY(env_read_program(context->env, &bytes, err));
	edits_add_file(ret, AGENT_PATH, &bytes, 0755, "the running agent");
	add_unit(context, ret);
	edits_add_units(ret, context->env, context->role, STEP_KIND_AGENT, NULL);
	return 0;
}

/* Nothing would bring the static pods back once the units are gone. */
static int agent_prove(struct step_context *context, struct err *err)
{
	return role_is_self_hosted(context->role) ? 0
						  : self_host_restore(context->env, err);
}

const struct step_ops step_agent_ops = {
	.name = "agent",
	.writes_target = true,
	.path = AGENT_PATH,
	.compute = agent_compute,
	.check = agent_check,
	.prove = agent_prove,
};
