/* SPDX-License-Identifier: MIT */
/*
 * Drives agent/net/ for tests/net/run.py inside a network namespace. Everything is real
 * but the clock: setting it would set the host's, so clock_settime only prints.
 *
 *   nettool RUNDIR up [mac=MAC] [timeout=MS] [grace=MS] [patience=MS] [ra=MS] [keep=SECONDS]
 *                     [firmware=LOOKS] [nowhere=START-OF-ADDRESSES] [from=ADDRESS]
 *                     [WORD OF THE KERNEL COMMAND LINE]...
 *   nettool RUNDIR wake|down
 *   nettool RUNDIR sync FLOOR SERVER...
 *   nettool RUNDIR floor FLOOR
 */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <linux/if.h>
#include <linux/rtnetlink.h>

#include "base/fs.h"
#include "base/log.h"
#include "host/env.h"
#include "model/cmdline_network.h"
#include "net/address.h"
#include "net/clock.h"
#include "net/net.h"

struct tool {
	struct env env;
	struct net_request request;
	struct buf words;
	uint64_t keep_ms;
	unsigned int idle_calls;
	unsigned int firmware_looks;
	char nowhere[20]; /* networks with these addresses or this router give no role */
	bool is_nowhere;
	char from[ADDRESS_TEXT_MAX]; /* where the request for the role came from */
};

/* Looks after which the firmware of every link is there; until then none goes up. */
static unsigned int looks_left;

static ssize_t miss_firmware(int fd, const void *message, size_t len)
{
	struct nlmsghdr head;
	struct ifinfomsg info;

	memcpy(&head, message, sizeof(head));
	memcpy(&info, (const char *)message + sizeof(head), sizeof(info));
	if (looks_left && info.ifi_index > 1 && (info.ifi_flags & IFF_UP) &&
		(head.nlmsg_type == RTM_NEWLINK || head.nlmsg_type == RTM_SETLINK)) {
		errno = ENOENT;
		return -1;
	}
	return sys_real()->netlink_send(fd, message, len);
}

static bool find_firmware(void *context)
{
	struct tool *tool = context;

	tool->firmware_looks++;
	return --looks_left == 0;
}

static int print_settime(clockid_t clock, const struct timespec *time)
{
	printf("clock_settime=%d,%lld.%03ld\n", (int)clock, (long long)time->tv_sec,
		time->tv_nsec / 1000000L);
	return 0;
}

/* Time passes between any two looks, as it does now and then: a moment that is noted later lies
 * in the future of the earlier look, and their difference wraps. */
static uint64_t slow_now_ms(void)
{
	(void)usleep(1000);
	return wait_now_ms();
}

static void count_idle(void *context)
{
	struct tool *tool = context;

	tool->idle_calls++;
}

static bool read_number(const char *argument, const char *name, unsigned int *ret)
{
	uint64_t number;

	if (!str_has_prefix(argument, name) ||
		!str_to_u64(argument + strlen(name), UINT32_MAX, &number))
		return false;
	*ret = (unsigned int)number;
	return true;
}

static void read_argument(struct tool *tool, const char *argument)
{
	unsigned int keep_s;

	if (read_number(argument, "timeout=", &tool->request.timeout_ms) ||
		read_number(argument, "grace=", &tool->request.grace_ms) ||
		read_number(argument, "patience=", &tool->request.patience_ms) ||
		read_number(argument, "ra=", &tool->request.ra_ms) ||
		read_number(argument, "firmware=", &looks_left))
		return;
	if (read_number(argument, "keep=", &keep_s))
		tool->keep_ms = keep_s * 1000ULL;
	else if (str_has_prefix(argument, "from="))
		(void)str_copy(tool->from, sizeof(tool->from), argument + 5);
	else if (!str_has_prefix(argument, "nowhere=") ||
		 !str_copy(tool->nowhere, sizeof(tool->nowhere), argument + 8))
		buf_printf(&tool->words, "%s%s ",
			str_has_prefix(argument, "mac=") ? "hw_addr=" : "",
			argument + (str_has_prefix(argument, "mac=") ? 4 : 0));
}

static int read_words(struct tool *tool, struct err *err)
{
	struct strlist mistakes CLEANUP(strlist_done) = STRLIST_INIT;
	struct cmdline cmdline CLEANUP(cmdline_done) = {NULL, NULL, 0};

	TRY(cmdline_parse(buf_text(&tool->words), &cmdline, err));
	buf_done(&tool->words);
	if (cmdline_network_read(&cmdline, &tool->request.words, &mistakes) < 0)
		return err_errno(err, ENOMEM, "read the words");
	for (size_t i = 0; i < mistakes.count; i++)
		printf("mistake=%s\n", mistakes.items[i]);
	return 0;
}

static void print_list(const char *name, const struct strlist *list)
{
	printf("%s=", name);
	for (size_t i = 0; i < list->count; i++)
		printf("%s%s", i ? " " : "", list->items[i]);
	printf("\n");
}

static void print_lease(struct tool *tool, struct fact_lease *lease)
{
	tool->is_nowhere =
		tool->nowhere[0] && (str_has_prefix(lease->address, tool->nowhere) ||
					    !strcmp(lease->gateway, tool->nowhere));
	printf("known=%d\nlink=%s\nmac=%s\naddress=%s/%u\ngateway=%s\n", lease->known,
		lease->link, lease->mac, lease->address, lease->prefix_len,
		lease->gateway);
	printf("hostname=%s\ndomain=%s\nmtu=%u\nclient_id=%s\nidle_calls=%u\n"
	       "firmware_looks=%u\n",
		lease->hostname, lease->domain, lease->mtu, lease->client_id,
		tool->idle_calls, tool->firmware_looks);
	print_list("dns", &lease->dns);
	print_list("ntp", &lease->ntp);
	printf("up\n");
	fflush(stdout);
	strlist_done(&lease->dns);
	strlist_done(&lease->ntp);
}

/* What asking for a role over the network in use would lead to. */
static int search(
	struct tool *tool, struct net *net, struct fact_lease *lease, struct err *err)
{
	if (!tool->nowhere[0])
		return 0;
	if (!tool->is_nowhere)
		return net_settle(net, tool->from, lease, err);
	net_doubt(net, NET_PROOF_NONE, "it leads nowhere");
	return net_move(net, lease, err);
}

/* Keeps the network for keep_ms, as the agent does while it waits for others. */
static void keep(struct tool *tool, struct net *net)
{
	uint64_t end_ms = tool->env.now_ms() + tool->keep_ms;

	while (tool->env.now_ms() < end_ms) {
		struct err lost = ERR_INIT;
		struct fact_lease lease;
		int code;

		net_sleep(net, 100);
		code = net_keep(net, &lease, &lost);
		if (code == 0)
			code = search(tool, net, &lease, &lost);
		if (code > 0)
			print_lease(tool, &lease);
		if (code < 0)
			printf("lost=%s\n", lost.text);
		fflush(stdout);
	}
	printf("idle_calls=%u\n", tool->idle_calls);
}

static void print_error(const struct err *err)
{
	printf("error=%s %s\n", err_name(err->code), err->text);
	fflush(stdout);
}

static int run_up(struct tool *tool, char **arguments, struct err *err)
{
	struct fact_lease lease;
	struct net *net = NULL;
	int code;

	tool->env.now_ms = slow_now_ms;
	tool->request = (struct net_request)NET_REQUEST_INIT;
	tool->request.idle = count_idle;
	tool->request.find_firmware = find_firmware;
	tool->request.context = tool;
	for (; *arguments; arguments++)
		read_argument(tool, *arguments);
	code = read_words(tool, err);
	if (code == 0)
		code = net_new(&tool->env, &tool->request, &net, err);
	if (code == 0)
		code = net_up(net, &lease, err);
	if (code == 0)
		printf("lease_due=%d\n", net_lease_due_ms(net) > tool->env.now_ms());
	if (code == 0)
		print_lease(tool, &lease);
	if (code == -E_TIMEOUT && tool->keep_ms) {
		print_error(err);
		code = 0;
	}
	if (code == 0)
		keep(tool, net);
	net_free(net);
	return code;
}

static int run_sync(struct tool *tool, char **arguments, struct err *err)
{
	struct strlist servers CLEANUP(strlist_done) = STRLIST_INIT;
	struct clock_result result;
	int64_t floor_s = strtoll(arguments[0], NULL, 10);
	const struct clock_window window = {floor_s, floor_s + CLOCK_CREDIBLE_S};
	int code = 0;

	for (arguments++; *arguments && code == 0; arguments++)
		code = strlist_add(&servers, *arguments);
	if (code == 0)
		code = clock_sync(&tool->env, &servers, &window, &result, err);
	if (code == 0)
		printf("server=%s\nstratum=%u\nskew_ms=%" PRId64 "\nstepped=%d\n",
			result.server, result.stratum, result.skew_ms, result.stepped);
	return code;
}

static int run_floor(struct tool *tool, char **arguments, struct err *err)
{
	enum clock_floor_change change = CLOCK_FLOOR_KEPT;
	int code = clock_apply_floor(
		&tool->env, strtoll(arguments[0], NULL, 10), &change, err);

	if (code == 0)
		printf("change=%d\n", (int)change);
	return code;
}

static int run(struct tool *tool, char **arguments, struct err *err)
{
	if (!strcmp(arguments[0], "up"))
		return run_up(tool, arguments + 1, err);
	if (!strcmp(arguments[0], "down"))
		return net_down(&tool->env, &(struct strlist)STRLIST_INIT, err);
	if (!strcmp(arguments[0], "wake"))
		return net_wake(&tool->env, err);
	if (!strcmp(arguments[0], "sync") && arguments[1])
		return run_sync(tool, arguments + 1, err);
	if (!strcmp(arguments[0], "floor") && arguments[1])
		return run_floor(tool, arguments + 1, err);
	return err_set(err, E_USAGE, "command '%s'", arguments[0]);
}

int main(int argc, char **argv)
{
	struct tool tool = {0};
	struct err err = ERR_INIT;
	struct log_sink sink = log_sink_stderr();
	struct sys_ops sys = *sys_real();
	int code;

	if (strcmp(argv[0], WIRE_PROGRAM) == 0)
		wire_child_main();
	if (argc < 3) {
		fprintf(stderr, "usage: see the head of nettool.c\n");
		return 2;
	}
	IGNORE_RESULT(log_add_sink(&sink));
	log_set_level(LOG_LEVEL_DEBUG);
	code = env_init(&tool.env, &err);
	sys.clock_settime = print_settime;
	sys.netlink_send = miss_firmware;
	tool.env.sys = &sys;
	if (code == 0) {
		fd_close(&tool.env.run_fd);
		tool.env.run_fd = open(argv[1], O_RDONLY | O_DIRECTORY | O_CLOEXEC);
		tool.env.waits.run_fd = tool.env.run_fd;
		code = tool.env.run_fd < 0 ? err_errno(&err, errno, "open '%s'", argv[1])
					   : run(&tool, argv + 2, &err);
	}
	if (code < 0)
		print_error(&err);
	env_done(&tool.env);
	return code < 0 ? 1 : 0;
}
