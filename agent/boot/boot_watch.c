/* SPDX-License-Identifier: MIT */
/*
 * What a machine does while it waits for the operator of `promenade serve`. Asking for the role every few seconds would flood the
 * server's log, so it polls one small file that changes with any role. That file is only a hint, and needs no TLS.
 */
#include <string.h>

#include "base/log.h"
#include "boot/boot_role.h"

#define POLL_MS 3000U
#define POLL_JITTER_MS 2000U

static bool role_has_changed(void *context)
{
	struct boot_role *asked = context;
	struct env *env = asked->network->machine->env;
	const struct fetch_request request = {
		.url = asked->network->options->revision_url,
		.limit = 1024,
		.allow_http = true,
		.max_ms = POLL_MS};
	struct role_text text CLEANUP(role_text_done) = {.is_signed = false};
	struct buf revision CLEANUP(buf_done) = BUF_INIT;
	struct fetch_answer answer = {.status = 0};
	struct err err = ERR_INIT;
	int rc;

	if (env->now_ms() < asked->watch.poll_ms || !boot_has_network(asked->network))
		return false;
	rc = fetch_small(asked->client->fetch, &request, &answer, &err);
	revision = answer.body;
	asked->watch.poll_ms = env->now_ms() + POLL_MS + env_jitter(env, POLL_JITTER_MS);
	if (rc < 0 || strcmp(buf_text(&revision), buf_text(&asked->watch.revision)) == 0)
		return false;
	rc = boot_ask_once(asked, &text, &err);
	if (rc == -E_NET || rc == -E_TIMEOUT || rc == -E_TLS)
		return false;
	buf_done(&asked->watch.revision);
	asked->watch.revision = buf_move(&revision);
	asked->watch.has_changed =
		rc == 0 &&
		strcmp(buf_text(&text.bytes), buf_text(&asked->watch.offered)) != 0;
	return asked->watch.has_changed;
}

void boot_watch_begin(struct boot_role *asked)
{
	asked->watch.has_changed = false;
	if (!asked->network->options->revision_url || !asked->client->fetch)
		return;
	asked->network->wakes = role_has_changed;
	asked->network->wakes_context = asked;
}

bool boot_watch_end(struct boot_role *asked)
{
	asked->network->wakes = NULL;
	return asked->watch.has_changed;
}

void boot_introduce(struct boot_role *asked)
{
	struct boot_machine *machine = asked->network->machine;
	struct err err = ERR_INIT;

	if (!asked->network->options->revision_url || !report_is_open(asked->report))
		return;
	if (boot_load_storage(machine, &err) < 0 || boot_look(machine, &err) < 0)
		log_event(LOG_LEVEL_WARN, "role", "warn", "%s, ignoring", err.text);
	else
		report_inventory(asked->report, &machine->facts, machine->env->now_ms(),
			&asked->watch.inventory);
}
