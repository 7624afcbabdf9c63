/* SPDX-License-Identifier: MIT */
#include "boot/boot_network.h"

#include <poll.h>

#include "base/fs.h"
#include "base/log.h"
#include "steps/blobs.h"

/* Longest turn of a wait: uevents and the lease are looked at this often. */
#define TURN_MS 1000U

/* How often it is looked for a DHCPv4 lease that others wait for. */
#define LEASE_LOOK_MS 200U

/* A machine that was never prepared waits so long before it asks for its role without a
 * network, which goes on coming up. */
#define NETWORK_MS 60000U
/* Other NICs get this head start over USB NICs, one of which may be a BMC that answers DHCP. */
#define USB_AFTER_MS 15000U

/* A NIC that misses a firmware file is tried every ten seconds, and disks may take half a
 * minute to appear; after that they have been looked at often enough. */
#define FIRMWARE_LOOKS 4U

static void drop_lease(struct fact_lease *lease)
{
	strlist_done(&lease->dns);
	strlist_done(&lease->ntp);
	*lease = (struct fact_lease){.known = false};
}

/* Makes next_lease, if there is one, known to all that follows. */
static void take_lease(struct boot_network *network)
{
	struct fact_lease *lease = &network->machine->facts.lease;
	int next = network->next;

	network->next = 0;
	if (next == 0)
		return;
	drop_lease(lease);
	*lease = network->next_lease;
	network->next_lease = (struct fact_lease){.known = false};
	network->changes++;
	if (next == 2) /* no news */
		return;
	if (!lease->known) {
		log_event(LOG_LEVEL_NOTICE, "network", "off", "ip=off: no network");
		return;
	}
	log_event(LOG_LEVEL_NOTICE, "network", "up", "%s/%u on %s (%s), router %s",
		lease->address, lease->prefix_len, lease->link, lease->mac,
		lease->gateway[0] ? lease->gateway : "none");
	journal_add(network->journal, "network", "up", lease->address);
}

/* Notes what net_keep(), net_move() or net_settle() returned: the newest counts. */
static void note_lease(struct boot_network *network, int rc,
	const struct fact_lease *lease, const struct err *err)
{
	if (rc < 0)
		log_event(LOG_LEVEL_WARN, "network", "lost", "%s", err->text);
	if (rc <= 0)
		return;
	drop_lease(&network->next_lease);
	network->next_lease = *lease;
	network->next = rc;
}

void boot_wake_links(const struct boot_network *network)
{
	const struct boot_options *options = network->options;
	struct err err = ERR_INIT;

	if (cmdline_network_is_off(&options->network))
		return;
	if (net_wake(network->machine->env, &err) < 0)
		log_event(LOG_LEVEL_DEBUG, "network", "wake", "%s", err.text);
}

static bool has_boot_nic(const struct boot_network *network)
{
	struct strlist paths CLEANUP(strlist_done) = STRLIST_INIT;
	const char *mac = network->options->network.boot_mac;
	const int fd = network->machine->env->run_fd;

	IGNORE_RESULT(fs_glob(fd, "/sys/class/net/*/address", &paths));
	for (size_t i = 0; i < paths.count && mac[0]; i++)
		if (fs_line_is(fd, paths.items[i], mac))
			return true;
	return false;
}

/* While net_up() waits, which keeps the network itself. */
static void load_arrived(void *context)
{
	struct boot_network *network = context;

	boot_load_arrived(network->machine);
	if (!network->usb_due_ms || network->machine->env->now_ms() < network->usb_due_ms)
		return;
	network->usb_due_ms = 0;
	if (!has_boot_nic(network))
		(void)boot_load_deferred(network->machine, MODULE_GROUP_USB);
}

/* The image lacks a file that a NIC's driver asks for; the installed OS may have it. */
static bool find_firmware(void *context)
{
	struct boot_network *network = context;
	struct boot_machine *machine = network->machine;
	struct err err = ERR_INIT;
	size_t count = 0;
	int rc;

	if (network->firmware_looks == FIRMWARE_LOOKS)
		return false;
	rc = boot_search(machine, &err);
	if (rc == 0)
		rc = blobs_bring(machine->env, &machine->facts, machine->prepared.device,
			&count, &err);
	if (rc < 0)
		log_event(
			LOG_LEVEL_WARN, "network", "firmware", "%s, ignoring", err.text);
	network->firmware_looks += count ? 0 : 1;
	return count > 0;
}

static unsigned int patience_ms(const struct boot_network *network, uint64_t deadline_ms)
{
	uint64_t now = network->machine->env->now_ms();

	if (deadline_ms == UINT64_MAX)
		return NETWORK_MS;
	return now + 1000 < deadline_ms ? (unsigned int)(deadline_ms - now) : 1000;
}

int boot_open_network(struct boot_network *network, uint64_t deadline_ms, struct err *err)
{
	const struct boot_options *options = network->options;
	struct boot_machine *machine = network->machine;
	struct net_request *request = &network->request;
	struct fact_lease lease = {.known = false};
	int rc;

	*request = (struct net_request)NET_REQUEST_INIT;
	request->words = options->network;
	request->timeout_ms = patience_ms(network, deadline_ms);
	request->end = deadline_ms == UINT64_MAX ? "looks for a role without a network"
						 : boot_last_resort(machine);
	request->idle = load_arrived;
	request->context = network;
	request->idle_fd = module_uevent_fd(machine->modules);
	request->find_firmware = find_firmware;
	request->facts = &machine->facts;
	network->usb_due_ms = machine->env->now_ms() + USB_AFTER_MS;
	rc = net_new(machine->env, request, &network->net, err);
	if (rc == 0)
		rc = net_up(network->net, &lease, err);
	if (rc < 0)
		return err_wrap(err, "network");
	note_lease(network, 1, &lease, err);
	take_lease(network);
	return 0;
}

bool boot_has_network(const struct boot_network *network)
{
	return network->net && net_is_up(network->net);
}

/* A new lease is not taken here: this is called in the middle of a step or a request, and
 * they read the facts. */
void boot_turn(void *context)
{
	struct boot_network *network = context;
	struct fact_lease lease;
	struct err err = ERR_INIT;

	load_arrived(network);
	if (network->net)
		note_lease(network, net_keep(network->net, &lease, &err), &lease, &err);
}

void boot_settle_network(struct boot_network *network, const char *local)
{
	struct fact_lease lease;
	struct err err = ERR_INIT;

	network->usb_due_ms = 0;
	if (network->net)
		note_lease(network, net_settle(network->net, local, &lease, &err), &lease,
			&err);
	take_lease(network);
}

/* Takes what is new. True when another network has taken the place of one without a role. */
static bool changes_network(struct boot_network *network)
{
	struct fact_lease lease;
	struct err err = ERR_INIT;
	int rc = network->net ? net_move(network->net, &lease, &err) : 0;

	note_lease(network, rc, &lease, &err);
	take_lease(network);
	return rc > 0;
}

/* A machine that was never prepared can do nothing without a network. */
static bool is_cut_off(const struct boot_network *network)
{
	return network->net && boot_is_new(network->machine) &&
	       !net_is_up(network->net) && !network->options->is_by_kexec;
}

void boot_wait(struct boot_network *network, uint64_t until_ms, const struct wait *wait)
{
	struct boot_machine *machine = network->machine;
	struct env *env = machine->env;

	for (;;) {
		struct pollfd fd = {
			.fd = machine->modules ? module_uevent_fd(machine->modules) : -1,
			.events = POLLIN};
		uint64_t now = env->now_ms();
		uint64_t left = now < until_ms ? until_ms - now : 0;

		if (changes_network(network))
			return;
		if ((!left && !is_cut_off(network)) || boot_finds_late_disk(machine))
			return;
		if (wait && left)
			wait_show(&env->waits, wait, now);
		else if (wait) /* for the network alone, which shows its own */
			wait_end(&env->waits, wait->step);
		if (network->wakes && network->wakes(network->wakes_context))
			return;
		if (left == 0 || left > TURN_MS)
			left = TURN_MS;
		if (network->net)
			net_sleep(network->net, (unsigned int)left);
		else
			(void)poll(&fd, 1, (int)left);
		boot_turn(network);
	}
}

void boot_await_lease(struct boot_network *network)
{
	const struct env *env = network->machine->env;

	boot_wait(network, 0, NULL);
	while (network->net && env->now_ms() < net_lease_due_ms(network->net))
		boot_wait(network, env->now_ms() + LEASE_LOOK_MS, NULL);
}

void boot_network_done(struct boot_network *network)
{
	net_free(network->net);
	drop_lease(&network->next_lease);
}
