/* SPDX-License-Identifier: MIT */
#include "net/net.h"

#include <linux/rtnetlink.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#include "base/fs.h"
#include "base/log.h"
#include "net/net_state.h"
#include "net/ipv6/slaac.h"

/* How long a configuration that the kernel refused is not tried again. */
#define REFUSED_PAUSE_MS 10000U
#define WAIT_STEP "network"
/* The longest sleep: idle() feeds a watchdog. */
#define POLL_MAX_MS 1000U
/* An answer that takes longer may be one that never comes. TCP has tried three times by
 * then. */
#define SLOW_MS 4000U
/* Between the turns of networks that gave no role; the last where one leads to a role server.
 */
#define ROUND_FIRST_MS 60000U
#define ROUND_LAST_MS 300000U
#define ROUND_SERVED_MS 3600000U
#define DUPLICATE_LOOKS 20
#define DUPLICATE_LOOK_MS 100U
/* Sockets that a link may have. */
#define LINK_SOCKETS 3

int net_new(struct env *env, const struct net_request *request, struct net **ret,
	struct err *err)
{
	struct net *net;
	int code;

	net = calloc(1, sizeof(*net));
	TRY(OOM_IF(!net, err));
	net->env = env;
	net->request = *request;
	/* The rest is for a lease on another link. */
	if (request->timeout_ms && request->timeout_ms / 4 * 3 < request->patience_ms)
		net->request.patience_ms = request->timeout_ms / 4 * 3;
	net->netlink = (struct netlink)NETLINK_INIT;
	net->boot_name = "";
	net->monitor_fd = netlink_monitor_open(err);
	code = net->monitor_fd;
	if (code >= 0)
		code = netlink_open(&net->netlink, env->sys, err);
	if (code >= 0)
		code = wires_new(net, err);
	if (code < 0) {
		net_free(net);
		return code;
	}
	*ret = net;
	return 0;
}

void net_free(struct net *net)
{
	if (!net)
		return;
	for (size_t i = 0; i < net->count; i++) {
		fd_close(&net->links[i].fd);
		fd_close(&net->links[i].dhcp6_fd);
	}
	wires_free(net);
	fd_close(&net->monitor_fd);
	netlink_close(&net->netlink);
	free(net);
}

static void take_rdnss(void *context, const struct nlmsg_rdnss *rdnss)
{
	struct net *net = context;

	for (size_t i = 0; i < net->count; i++)
		if (net->links[i].present && net->links[i].link.index == rdnss->index)
			slaac_take(&net->links[i].advertised, rdnss);
}

static void drain_monitor(struct net *net)
{
	if (netlink_monitor_drain(net->monitor_fd, take_rdnss, net))
		net->links_changed = true;
}

/* What net_sleep() sleeps for. */
struct sleep {
	struct pollfd fds[LINK_SOCKETS * NETLINK_LINKS_MAX + 2];
	nfds_t count;
	uint64_t until_ms;
};

/* A socket that is read, or -1, and when its protocol has something to do. */
static void sleep_for(struct sleep *sleep, int fd, uint64_t next_ms)
{
	sleep->fds[sleep->count++] = (struct pollfd){.fd = fd, .events = POLLIN};
	if (fd >= 0 && next_ms < sleep->until_ms)
		sleep->until_ms = next_ms;
}

void net_sleep(struct net *net, unsigned int max_ms)
{
	uint64_t now_ms = net->env->now_ms();
	struct sleep sleep = {.until_ms = now_ms + max_ms};
	bool paused = now_ms < net->pause_until_ms;

	wires_follow(net, now_ms); /* costs no time while servers think */
	sleep_for(&sleep, net->request.idle_fd, UINT64_MAX);
	sleep_for(&sleep, paused ? -1 : net->monitor_fd, UINT64_MAX);
	for (size_t i = 0; i < net->count && !paused; i++) {
		const struct net_link *link = &net->links[i];

		sleep_for(&sleep, link->fd, link->client.next_ms);
		sleep_for(&sleep, link->fd, link->spare.next_ms);
		sleep_for(&sleep, link->dhcp6_fd, link->dhcp6.next_ms);
	}
	if ((net->links_changed && !paused) || sleep.until_ms < now_ms)
		sleep.until_ms = now_ms;
	/* EINTR is a wake-up too. */
	IGNORE_RESULT(poll(sleep.fds, sleep.count, (int)(sleep.until_ms - now_ms)));
	drain_monitor(net);
	if (net->request.idle)
		net->request.idle(net->request.context);
}

/* Puts a configuration into effect, and its link becomes the chosen one. Returns 1. */
static int apply(struct net *net, const struct net_choice *choice, struct fact_lease *ret,
	struct err *err)
{
	struct net_link *link = choice->link;
	const struct net_config *config = &choice->config;
	bool is_given = choice->way == NET_WAY_GIVEN;
	struct fact_lease lease;

	if (choice->way == NET_WAY_ROUTER)
		config_prefer_router(&net->netlink, &link->link, config);
	else
		TRY(config_apply(&net->netlink, &link->link, config,
			is_given ? RTPROT_STATIC : RTPROT_DHCP, false, err));
	TRY(config_write_resolver(net->env, &link->link, config, net->first_server, err));
	TRY(config_to_lease(&link->link, config, &lease, err));
	if (choice->way != NET_WAY_ROUTER && !is_given)
		dhcp_client_id_text(link->link.mac, lease.client_id);
	net_ipv6_name_client(link, config, &lease);
	wait_end(&net->env->waits, WAIT_STEP);
	net->chosen = link;
	net->way = choice->way;
	net->config = *config;
	net->found_ms = net->env->now_ms();
	link->others = 0;
	net_add_others(net);
	*ret = lease;
	return 1;
}

/* Shows what is awaited; -E_TIMEOUT at the hard end, if there is one. */
static int show_waiting(struct net *net, uint64_t now_ms, struct err *err)
{
	struct net_wait text CLEANUP(net_wait_done) = {.advice = NULL};
	unsigned int timeout_ms = net->request.timeout_ms;
	struct wait wait = {.step = WAIT_STEP,
		.since_ms = net->started_ms,
		.end = timeout_ms ? net->request.end : "does not give up",
		.end_ms = timeout_ms ? net->started_ms + timeout_ms : 0};

	net_wait_describe(net, now_ms, &text);
	wait.what = buf_text(&text.what);
	wait.seen = text.seen.len ? text.seen.bytes : NULL;
	wait.advice = text.advice;
	if (!timeout_ms || now_ms < wait.end_ms) {
		wait_show(&net->env->waits, &wait, now_ms);
		return 0;
	}
	wait_end(&net->env->waits, WAIT_STEP);
	return err_set(err, E_TIMEOUT, "no network: waited %u s for %s%s%s",
		timeout_ms / 1000U, wait.what, wait.seen ? ": " : "",
		buf_text(&text.seen));
}

static void start_waiting(struct net *net)
{
	const struct nlmsg_link loopback = {.index = 1, .name = "lo"};

	net->started_ms = net->env->now_ms();
	net->chosen = NULL;
	for (size_t i = 0; i < net->count; i++)
		if (net->links[i].client.state == DHCP_STATE_SELECTING)
			net->links[i].client.next_ms = net->started_ms;
	/* Local clients of a control plane need it. Not having one is no error. */
	IGNORE_RESULT(netlink_set_up(&net->netlink, &loopback, true, NULL));
}

/* A turn of all links but the one in use. Once that one stays, the others fall silent. */
static void turn_others(struct net *net, uint64_t now_ms)
{
	for (size_t i = 0; i < net->count; i++) {
		struct net_link *link = &net->links[i];

		if (link == net->chosen)
			continue;
		if (net->chosen && net->settled) {
			net_link_stop(link);
			continue;
		}
		net_link_follow(net, link, now_ms);
		(void)net_link_turn(net, link, now_ms);
	}
}

/* One turn of asking: what has come, what is due, and whether a link will do by now.
 * Returns 1 when one does. */
static int seek(struct net *net, struct fact_lease *ret, struct err *err)
{
	uint64_t now_ms = net->env->now_ms();
	struct net_choice choice;

	TRY(net_links_refresh(net, now_ms, err));
	turn_others(net, now_ms);
	return net_choose(net, now_ms, &choice) ? apply(net, &choice, ret, err) : 0;
}

/* Links that did not go up for want of a firmware file are tried again at once when
 * there is a new one. */
static void find_firmware(struct net *net)
{
	if (!net->misses_firmware || !net->request.find_firmware)
		return;
	net->misses_firmware = false;
	if (!net->request.find_firmware(net->request.context))
		return;
	for (size_t i = 0; i < net->count; i++)
		net->links[i].up_retry_ms = 0;
	net->links_changed = true;
}

static bool is_off(const struct net *net)
{
	return cmdline_network_is_off(&net->request.words);
}

bool net_is_up(const struct net *net)
{
	return net->chosen || is_off(net);
}

/* What the kernel refused is not tried again at every turn. */
static int begin_again(struct net *net, int code)
{
	start_waiting(net);
	net->pause_until_ms = net->started_ms + REFUSED_PAUSE_MS;
	return code;
}

/* One turn without a network. */
static int keep_seeking(struct net *net, struct fact_lease *ret, struct err *err)
{
	uint64_t now_ms = net->env->now_ms();
	int code = now_ms < net->pause_until_ms ? 0 : seek(net, ret, err);

	if (code < 0)
		return begin_again(net, code);
	return code ? code : show_waiting(net, now_ms, err);
}

int net_up(struct net *net, struct fact_lease *ret, struct err *err)
{
	int code;

	if (is_off(net)) {
		*ret = (struct fact_lease){0};
		return 0;
	}
	start_waiting(net);
	while ((code = keep_seeking(net, ret, err)) == 0) {
		find_firmware(net);
		net_sleep(net, POLL_MAX_MS);
	}
	net->request.timeout_ms = 0; /* from now on there is no end to give up at */
	return code < 0 ? code : 0;
}

/* Nobody may use the address any longer. What the kernel took from a router it lets go by
 * itself. */
static void take_off(struct net *net)
{
	struct net_link *link = net->chosen;
	struct err err = ERR_INIT;

	link->others = 0;
	if (net->way != NET_WAY_ROUTER && link->present &&
		netlink_flush(&net->netlink, link->link.index, net->config.address.family,
			NULL, &err) < 0)
		log_event(LOG_LEVEL_WARN, "network", "lost", "%s, ignoring", err.text);
}

static int lose(struct net *net, const char *why, struct err *err)
{
	struct net_link *link = net->chosen;

	net_link_stop(link);
	/* What has led to a role server would keep the link's other ways out for ever. */
	memset(link->tried, 0, sizeof(link->tried));
	take_off(net);
	start_waiting(net);
	return err_set(err, E_NET, "the network on %s is lost: %s", link->link.name, why);
}

/* Puts into effect what has changed: options of a renewed lease, routers and their name servers.
 * The first lease takes the place of a router's network, unless it gave no role. */
static int follow(
	struct net *net, uint64_t now_ms, struct fact_lease *ret, struct err *err)
{
	struct net_link *link = net->chosen;
	struct net_choice choice = {.link = link, .way = net->way};
	const struct address *before = config_gateway(&net->config), *after;
	bool turns, is_news;
	int code;

	if (net->way == NET_WAY_ROUTER && link->client.state >= DHCP_STATE_BOUND &&
		!link->tried[NET_WAY_LEASE].failed_ms)
		choice.way = NET_WAY_LEASE;
	if (!net_find_config(net, now_ms, &choice))
		return net->way == NET_WAY_ROUTER &&
				       now_ms - net->found_ms >= net->request.patience_ms
			       ? lose(net, "no router advertises it any more", err)
			       : 0;
	net->found_ms = now_ms;
	if (choice.way == net->way && config_equal(&choice.config, &net->config))
		return 0;
	after = config_gateway(&choice.config);
	/* Routers that take turns are no news, and must not keep other networks from theirs. */
	turns = net->doubted && choice.way == net->way && before && after &&
		!address_equal(before, after);
	is_news = !turns || !address_equal(&choice.config.address, &net->config.address);
	code = apply(net, &choice, ret, err);
	if (!turns)
		link->tried[choice.way].failed_ms = 0; /* it may lead further now */
	return code < 0 ? begin_again(net, code) : is_news ? 1 : 2;
}

int net_keep(struct net *net, struct fact_lease *ret, struct err *err)
{
	uint64_t now_ms = net->env->now_ms();
	struct net_link *link = net->chosen;
	uint64_t carrier_since_ms;

	if (is_off(net))
		return 0;
	drain_monitor(net);
	wires_follow(net, now_ms);
	if (!link)
		return keep_seeking(net, ret, err);
	carrier_since_ms = link->carrier_since_ms;
	if (net->links_changed) {
		TRY(net_links_refresh(net, now_ms, err));
		net_add_others(net);
	}
	if (!link->present)
		return lose(net, "the link is gone", err);
	if (!link->carrier_since_ms &&
		now_ms - link->carrier_gone_ms >= net->request.patience_ms)
		return lose(net, "its carrier does not come back", err);
	if (link->carrier_since_ms && link->carrier_since_ms != carrier_since_ms)
		dhcp_client_confirm(net_link_client(net, link), now_ms);
	turn_others(net, now_ms);
	if (net->doubted)
		net_link_follow(net, link, now_ms);
	if (net_link_turn(net, link, now_ms) &&
		(net->way == NET_WAY_LEASE || net->way == NET_WAY_SPARE))
		return lose(net,
			net_link_client(net, link)->refusals
				? "the DHCP server took the lease back"
				: "the lease ended, no DHCP server renewed it",
			err);
	return follow(net, now_ms, ret, err);
}

/* All but the network in use have another turn. The pause until the next one grows, and more
 * where that network leads to a role server, which may get a role for this machine. */
static void begin_round(struct net *net, uint64_t now_ms)
{
	bool served = net_link_proof(net->chosen) >= NET_PROOF_TLS;

	net->rounds.first_ms = ROUND_FIRST_MS;
	net->rounds.last_ms = served ? ROUND_SERVED_MS : ROUND_LAST_MS;
	net->round_ms = net->chosen->tried[net->way].failed_ms;
	net->round_end_ms = now_ms + env_back_off(net->env, &net->rounds);
}

/* As net_doubt(), but a request that still runs keeps its router. */
static void doubt(struct net *net, enum net_proof proof, const char *why)
{
	uint64_t now_ms = net->env->now_ms();
	struct net_tried *tried = &net->chosen->tried[net->way];

	if (proof > tried->proof)
		tried->proof = proof;
	tried->failed_ms = now_ms;
	/* The C library asks three name servers: others have their turn. */
	net->first_server += RESOLVER_SERVERS_MAX;
	if (proof < NET_PROOF_NAME && net->config.dns_count > RESOLVER_SERVERS_MAX)
		IGNORE_RESULT(config_write_resolver(net->env, &net->chosen->link,
			&net->config, net->first_server, NULL));
	if (!net->doubted)
		begin_round(net, now_ms);
	net->doubted = true;
	net->settled = false;
	net->links_changed = true; /* VLANs may be made now */
	(void)str_copy(net->doubt, sizeof(net->doubt), why);
}

void net_doubt(struct net *net, enum net_proof proof, const char *why)
{
	if (!net->chosen)
		return;
	doubt(net, proof, why);
	if (net->chosen->tried[net->way].proof >= NET_PROOF_SERVER)
		return;
	net->chosen->tried[net->way].router++;
	/* Routers may have told their prefixes before anybody listened. */
	if (net->way == NET_WAY_ROUTER)
		slaac_solicit(net->env->sys, net->chosen->link.index, net->env->now_ms(),
			&net->chosen->solicited_ms);
}

/* Changes to another network, if it is one. Returns 1, or 2 where it was in use before. */
static int move(struct net *net, const struct net_choice *choice, struct fact_lease *ret,
	struct err *err)
{
	bool known = choice->link->tried[choice->way].failed_ms != 0;
	char address[ADDRESS_TEXT_MAX];
	int code;

	if (choice->link == net->chosen && choice->way == net->way)
		return 0;
	address_format(&net->config.address, address);
	if (!known && !net->settled)
		log_event(LOG_LEVEL_WARN, "network", "left",
			"%s on %s gave no role, trying another network: %s", address,
			net->chosen->link.name, net->doubt);
	take_off(net);
	code = apply(net, choice, ret, err);
	if (code < 0)
		return begin_again(net, code);
	return known ? 2 : 1;
}

int net_move(struct net *net, struct fact_lease *ret, struct err *err)
{
	uint64_t now_ms = net->env->now_ms();
	struct net_choice choice;

	if (!net->chosen || !net->doubted ||
		net->chosen->tried[net->way].failed_ms < net->round_ms)
		return 0;
	if (now_ms >= net->round_end_ms)
		begin_round(net, now_ms);
	return net_choose(net, now_ms, &choice) ? move(net, &choice, ret, err) : 0;
}

/* The link other than the one in use that has this address, or NULL. */
static struct net_link *other_link_with(struct net *net, const struct address *address)
{
	for (size_t i = 0; i < net->count; i++) {
		struct net_link *link = &net->links[i];
		struct netlink_addresses list;

		if (link == net->chosen || !link->present ||
			netlink_list_addresses(
				&net->netlink, link->link.index, &list, NULL) < 0)
			continue;
		for (size_t k = 0; k < list.count; k++)
			if (address_equal(&list.items[k].address, address))
				return link;
	}
	return NULL;
}

int net_settle(
	struct net *net, const char *local, struct fact_lease *ret, struct err *err)
{
	struct net_link *other = NULL;
	struct net_choice choice;
	struct address address;
	bool moves;
	int code = 0;

	net->settled = true;
	net->round_ms = 0; /* nobody is due */
	if (net->chosen && local && *local && address_parse(local, &address))
		other = other_link_with(net, &address);
	if (other)
		other->tried[address.family == AF_INET6 ? NET_WAY_ROUTER : NET_WAY_GIVEN]
			.proof = NET_PROOF_ROLE;
	else if (net->chosen && local)
		net->chosen->tried[net->way].proof = NET_PROOF_ROLE;
	moves = other || (net->chosen && net->doubted && !local);
	net->doubted = moves; /* any link may be chosen */
	/* The kernel may still look for a duplicate of the address, for a second. */
	for (int looks = 0; moves && looks < DUPLICATE_LOOKS; looks++) {
		if (net_choose(net, net->env->now_ms(), &choice) &&
			(!other || choice.link == other)) {
			code = move(net, &choice, ret, err);
			break;
		}
		net->env->sleep_ms(DUPLICATE_LOOK_MS);
	}
	net->doubted = false;
	if (net->chosen)
		dhcp_client_stop(net->way == NET_WAY_SPARE ? &net->chosen->client
							   : &net->chosen->spare);
	net_remove_links(net);
	return code;
}

bool net_has_untried(const struct net *net)
{
	for (size_t i = 0; i < net->count; i++)
		if (net->links[i].carrier_since_ms &&
			net_link_proof(&net->links[i]) == NET_PROOF_UNASKED)
			return true;
	return false;
}

void net_describe_tried(const struct net *net, struct err *err)
{
	static const char *const words[] = {[NET_PROOF_UNASKED] = "leads nowhere",
		[NET_PROOF_NONE] = "leads nowhere",
		[NET_PROOF_NAME] = "does not reach the server",
		[NET_PROOF_SERVER] = "leads to a server that refuses or is not trusted",
		[NET_PROOF_TLS] = "leads to a role server",
		[NET_PROOF_ANSWER] = "leads to a role server",
		[NET_PROOF_ROLE] = "has given a role"};
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	size_t count = 0;

	for (size_t i = 0; i < net->count; i++)
		for (size_t way = 0; way < NET_WAY_COUNT; way++) {
			const struct net_tried *tried = &net->links[i].tried[way];

			if (!tried->failed_ms)
				continue;
			buf_printf(&text, "%s%s%s %s", count++ ? ", " : "",
				net->links[i].link.name,
				way == NET_WAY_SPARE ? " by another DHCP server" : "",
				words[tried->proof]);
		}
	if (count > 1)
		IGNORE_RESULT(err_wrap(err, "%s", buf_text(&text)));
}

bool net_awaits(struct net *net, uint64_t waited_ms)
{
	struct net_choice choice;

	if (!net->chosen || net->settled || waited_ms < SLOW_MS)
		return true;
	if (!net->chosen->tried[net->way].failed_ms)
		doubt(net, NET_PROOF_NONE, "it is slow");
	return !net_choose(net, net->env->now_ms(), &choice) ||
	       choice.link->tried[choice.way].failed_ms;
}

/* Sets all wired links up; or down, without addresses and what the agent made, but for kept. The
 * first error is what is reported. */
static int set_all(struct env *env, bool up, const struct strlist *kept, struct err *err)
{
	struct netlink netlink CLEANUP(netlink_close) = NETLINK_INIT;
	struct err first = ERR_INIT;
	struct netlink_links links;

	TRY(netlink_open(&netlink, env->sys, err));
	/* What was made goes first: its ports are wired links of their own then. */
	for (int made = up ? 0 : 1; made >= 0; made--) {
		TRY(netlink_list_links(&netlink, &links, err));
		for (size_t i = 0; i < links.count; i++) {
			const struct nlmsg_link *link = &links.items[i];
			bool stays = !up && strlist_has(kept, link->name);
			struct err this_err = ERR_INIT;

			if (!net_link_is_wired(link) || (made && (!link->made || stays)))
				continue;
			slaac_prepare(env, link->name, up);
			if (stays) /* their addresses would pass the OS's trial */
				slaac_ignore_routers(env, link->name);
			if (made)
				IGNORE_RESULT(
					netlink_remove_link(&netlink, link, &this_err));
			else if (!up)
				IGNORE_RESULT(netlink_flush(&netlink, link->index,
					AF_UNSPEC, NULL, &this_err));
			if (!made && !stays && link->up != up)
				IGNORE_RESULT(
					netlink_set_up(&netlink, link, up, &this_err));
			if (!first.code)
				first = this_err;
		}
	}
	return first.code ? err_set(err, -first.code, "%s", first.text) : 0;
}

int net_wake(struct env *env, struct err *err)
{
	return set_all(env, true, NULL, err);
}

int net_down(struct env *env, const struct strlist *kept, struct err *err)
{
	return set_all(env, false, kept, err);
}
