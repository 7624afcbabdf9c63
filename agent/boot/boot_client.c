/* SPDX-License-Identifier: MIT */
#include "boot/boot_client.h"

#include <stdio.h>

#include "arch.h"
#include "build_info.h"

/* About once a second while a server takes its time. */
static bool idle(void *context, const char *url, uint64_t waited_ms)
{
	struct boot_network *network = context;
	struct env *env = network->machine->env;
	uint64_t now_ms = env->now_ms();
	char what[300];
	const struct wait wait = {.what = what, .since_ms = now_ms - waited_ms};

	(void)snprintf(what, sizeof(what), "an answer from '%.200s'", url);
	boot_turn(network);
	wait_show(&env->waits, &wait, now_ms);
	return !network->net || net_awaits(network->net, waited_ms);
}

int boot_open_client(struct boot_client *client, struct boot_network *network,
	const struct policy *policy, struct err *err)
{
	bool mtls = policy->client_pem.len > 0;

	strlist_done(&client->headers);
	TRY(OOM_IF(fetch_identity_headers(&network->machine->facts, &client->headers) < 0,
		err));
	client->config = (struct fetch_config){
		.ca_pem = policy->ca_pem.len ? policy->ca_pem.bytes : NULL,
		.ca_len = policy->ca_pem.len,
		/* One file holds certificate and key; each reader takes its own block. */
		.client_cert_pem = mtls ? policy->client_pem.bytes : NULL,
		.client_key_pem = mtls ? policy->client_pem.bytes : NULL,
		.user_agent = "promenade/" BUILD_VERSION ARCH_USER_AGENT,
		.role_urls = &network->options->role_urls,
		.headers = &client->headers,
		.limits = FETCH_LIMITS_DEFAULT,
		.idle = idle,
		.idle_context = network,
	};
	client->changes = network->changes;
	network->machine->env->proxy = network->options->proxy;
	network->machine->env->no_proxy = network->options->no_proxy;
	fetch_free(&client->fetch);
	return fetch_new(network->machine->env, &client->config, &client->fetch, err);
}

int boot_follow_network(struct boot_client *client, struct boot_network *network,
	const struct policy *policy, struct err *err)
{
	return client->changes == network->changes
		       ? 0
		       : boot_open_client(client, network, policy, err);
}

void boot_client_done(struct boot_client *client)
{
	fetch_free(&client->fetch);
	strlist_done(&client->headers);
}
