/* SPDX-License-Identifier: MIT */
#include "net/clock.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/rtc.h>
#include <netdb.h>
#include <poll.h>
#include <signal.h>
#include <string.h>
#include <sys/random.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

#include "base/fs.h"
#include "base/proc.h"
#include "build_info.h"
#include "net/sntp.h"

/* A smaller error stays: a step puts log lines out of order. */
#define STEP_MIN_MS 50

/* What became of one server, sent through a pipe in one piece. */
struct answer {
	int code;
	struct clock_result result;
	struct err err;
};

/* A server being asked, in a process of its own: host names block too. */
struct question {
	struct env *env;
	const char *server;
	const struct clock_window *window;
	int fd;
	uint64_t nonce;
	uint64_t asked_ms;
	int reply_fd;
};

int64_t clock_build_floor(void)
{
	return BUILD_EPOCH;
}

static int64_t realtime_ms(void)
{
	struct timespec now = {0, 0};

	(void)clock_gettime(CLOCK_REALTIME, &now); /* cannot fail on Linux */
	return (int64_t)now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

static int set_realtime(const struct env *env, int64_t unix_ms, struct err *err)
{
	struct timespec time = {.tv_sec = (time_t)(unix_ms / 1000),
		.tv_nsec = (long)(unix_ms % 1000) * 1000000L};

	if (env->sys->clock_settime(CLOCK_REALTIME, &time) < 0)
		return err_errno(err, errno, "set the system clock");
	return 0;
}

int clock_shift(const struct env *env, int64_t by_s, struct err *err)
{
	return set_realtime(env, realtime_ms() + by_s * 1000, err);
}

static bool is_credible(int64_t unix_ms, const struct clock_window *window)
{
	return unix_ms >= window->from_s * 1000 && unix_ms <= window->to_s * 1000;
}

int clock_apply_floor(const struct env *env, int64_t floor_s,
	enum clock_floor_change *ret_change, struct err *err)
{
	const struct clock_window window = {floor_s, floor_s + CLOCK_CREDIBLE_S};
	int64_t now_ms = realtime_ms();
	enum clock_floor_change change = CLOCK_FLOOR_KEPT;

	if (!is_credible(now_ms, &window)) {
		change = now_ms < floor_s * 1000 ? CLOCK_FLOOR_RAISED
						 : CLOCK_FLOOR_LOWERED;
		TRY(set_realtime(env, floor_s * 1000, err));
	}
	*ret_change = change;
	return 0;
}

/* Only who sees the question knows it. Where the kernel has no entropy yet it comes from
 * env_jitter(), because the boot must not block here (node.md#entropy). */
static uint64_t make_nonce(struct env *env)
{
	uint64_t nonce;

	if (getrandom(&nonce, sizeof(nonce), GRND_NONBLOCK) == (ssize_t)sizeof(nonce))
		return nonce;
	nonce = env->now_ms();
	for (int i = 0; i < 4; i++)
		nonce = nonce << 16 ^ env_jitter(env, 65536);
	return nonce;
}

static void free_addresses(struct addrinfo **list)
{
	if (*list)
		freeaddrinfo(*list);
}

/* A connected socket: the kernel drops datagrams of any other sender. */
static int connect_server(const char *server, struct err *err)
{
	struct addrinfo hints = {.ai_socktype = SOCK_DGRAM, .ai_protocol = IPPROTO_UDP};
	struct addrinfo *list CLEANUP(free_addresses) = NULL;
	int fd CLEANUP(fd_close) = -1;
	int code = getaddrinfo(server, "123", &hints, &list);
	int ret;

	if (code != 0)
		return err_set(
			err, E_NET, "the name is not resolved (%s)", gai_strerror(code));
	fd = socket(
		list->ai_family, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, IPPROTO_UDP);
	if (fd < 0 || connect(fd, list->ai_addr, list->ai_addrlen) < 0)
		return err_set(err, E_NET, "no way to it (%s)", strerror(errno));
	ret = fd;
	fd = -1;
	return ret;
}

static int check_time(const struct question *question, const struct sntp_reply *reply,
	int64_t *ret_unix_ms, struct err *err)
{
	uint64_t round_trip_ms = question->env->now_ms() - question->asked_ms;
	int64_t unix_ms = sntp_now_ms(reply, round_trip_ms, question->window->from_s);
	char text[32];
	time_t seconds = (time_t)(unix_ms / 1000);
	struct tm tm;

	if (is_credible(unix_ms, question->window)) {
		*ret_unix_ms = unix_ms;
		return 0;
	}
	if (!gmtime_r(&seconds, &tm) ||
		!strftime(text, sizeof(text), "%Y-%m-%d %H:%M", &tm))
		(void)str_copy(text, sizeof(text), "a time");
	return err_set(err, E_FORMAT, "it says %s, which is not credible", text);
}

/* Awaits the answer to one try. Errors: -E_TIMEOUT when none came; -E_FORMAT and -E_NET for
 * an answer after which the server need not be asked again. */
static int await_answer(const struct question *question, struct clock_result *result,
	int64_t *ret_unix_ms, struct err *err)
{
	struct pollfd poll_fd = {.fd = question->fd, .events = POLLIN};
	struct sntp_reply reply;

	for (;;) {
		uint8_t bytes[SNTP_PACKET_LEN * 4]; /* room for extension fields */
		uint64_t waited_ms = question->env->now_ms() - question->asked_ms;
		ssize_t len;

		if (waited_ms >= CLOCK_WAIT_MS)
			return err_set(err, E_TIMEOUT, "no answer");
		if (poll(&poll_fd, 1, (int)(CLOCK_WAIT_MS - waited_ms)) <= 0)
			continue; /* EINTR and the end: the clock decides */
		len = recv(question->fd, bytes, sizeof(bytes), 0);
		if (len < 0 && (errno == EAGAIN || errno == EINTR))
			continue;
		if (len < 0)
			return err_set(err, E_NET, "no way to it (%s)", strerror(errno));
		switch (sntp_parse(bytes, (size_t)len, question->nonce, &reply, err)) {
		case SNTP_IGNORE:
			continue;
		case SNTP_REFUSED:
			return -E_NET;
		case SNTP_TIME:
			result->stratum = reply.stratum;
			return check_time(question, &reply, ret_unix_ms, err);
		}
	}
}

/* Asks one server up to CLOCK_TRIES times. */
static int ask_server(struct question *question, struct clock_result *result,
	int64_t *ret_unix_ms, struct err *err)
{
	int fd CLEANUP(fd_close) = connect_server(question->server, err);
	int code = fd;

	for (int try = 0; fd >= 0 && try < CLOCK_TRIES; try++) {
		uint8_t packet[SNTP_PACKET_LEN];

		question->fd = fd;
		question->nonce = make_nonce(question->env);
		question->asked_ms = question->env->now_ms();
		sntp_build(question->nonce, packet);
		if (question->env->sys->write(fd, packet, sizeof(packet)) < 0)
			return err_set(err, E_NET, "no way to it (%s)", strerror(errno));
		code = await_answer(question, result, ret_unix_ms, err);
		if (code != -E_TIMEOUT)
			break;
	}
	return code < 0 ? code : 0;
}

static int ask_apart(void *context)
{
	struct question *question = context;
	struct answer answer = {.code = 0};
	int64_t unix_ms = 0;

	answer.code = ask_server(question, &answer.result, &unix_ms, &answer.err);
	answer.result.skew_ms = unix_ms - realtime_ms();
	return question->env->sys->write(question->reply_fd, &answer, sizeof(answer)) < 0;
}

/* Returns the descriptor that the answer comes through, or -1. */
static int start_child(struct question *question, pid_t *ret_child)
{
	int fds[2];

	*ret_child = -1;
	if (pipe2(fds, O_CLOEXEC) < 0)
		return -1;
	question->reply_fd = fds[1];
	*ret_child = proc_fork(question->env->sys, ask_apart, question);
	fd_close(&fds[1]);
	return fds[0];
}

/* Takes the answer of one server, if there is one before end_ms. True when it has a time. */
static bool await_child(
	const struct env *env, int fd, uint64_t end_ms, struct answer *ret)
{
	struct pollfd ready = {.fd = fd, .events = POLLIN};
	uint64_t now_ms = env->now_ms();

	*ret = (struct answer){.err.text = "no answer"};
	while (poll(&ready, 1, now_ms < end_ms ? (int)(end_ms - now_ms) : 0) < 0 &&
		errno == EINTR)
		now_ms = env->now_ms();
	return (ready.revents & POLLIN) &&
	       read(fd, ret, sizeof(*ret)) == (ssize_t)sizeof(*ret) && ret->code == 0;
}

int clock_ask(struct env *env, const struct strlist *servers,
	const struct clock_window *window, struct clock_result *ret, struct err *err)
{
	size_t count =
		servers->count < CLOCK_SERVERS_MAX ? servers->count : CLOCK_SERVERS_MAX;
	uint64_t end_ms = env->now_ms() + CLOCK_PATIENCE_MS;
	struct buf failures CLEANUP(buf_done) = BUF_INIT;
	pid_t children[CLOCK_SERVERS_MAX];
	int fds[CLOCK_SERVERS_MAX];
	struct answer answer = {.code = 0};
	bool found = false;

	for (size_t i = 0; i < count; i++)
		fds[i] = start_child(&(struct question){.env = env,
					     .server = servers->items[i],
					     .window = window},
			&children[i]);
	for (size_t i = 0; i < count && !found; i++) {
		found = await_child(env, fds[i], end_ms, &answer);
		(void)str_copy(answer.result.server, sizeof(answer.result.server),
			servers->items[i]);
		if (!found)
			buf_printf(&failures, "%s%s: %s", i ? "; " : "",
				servers->items[i], answer.err.text);
	}
	for (size_t i = 0; i < count; i++) {
		fd_close(&fds[i]);
		if (children[i] <= 0)
			continue;
		(void)kill(children[i], SIGKILL); /* fails for one that has ended */
		(void)proc_wait(children[i]);
	}
	if (!found)
		return err_set(err, E_NET,
			"no NTP server gave a usable time (%.300s); give one by DHCP option 42 or promenade.ntp=",
			count ? buf_text(&failures) : "none is configured");
	*ret = answer.result;
	return 0;
}

int clock_sync(struct env *env, const struct strlist *servers,
	const struct clock_window *window, struct clock_result *ret, struct err *err)
{
	struct clock_result result = {.stepped = false};

	TRY(clock_ask(env, servers, window, &result, err));
	result.stepped = result.skew_ms <= -STEP_MIN_MS || result.skew_ms >= STEP_MIN_MS;
	if (result.stepped)
		TRY(set_realtime(env, realtime_ms() + result.skew_ms, err));
	*ret = result;
	return 0;
}

int clock_write_rtc(const struct env *env, struct err *err)
{
	int fd CLEANUP(fd_close) = fs_open(env->run_fd, "dev/rtc0", O_RDONLY);
	time_t now = time(NULL);
	struct rtc_time rtc;
	struct tm tm;

	if (fd < 0)
		return err_errno(err, -fd, "open '/dev/rtc0' to keep the time");
	if (!gmtime_r(&now, &tm))
		return err_errno(err, EOVERFLOW, "write the time into the RTC");
	rtc = (struct rtc_time){
		.tm_sec = tm.tm_sec,
		.tm_min = tm.tm_min,
		.tm_hour = tm.tm_hour,
		.tm_mday = tm.tm_mday,
		.tm_mon = tm.tm_mon,
		.tm_year = tm.tm_year,
	};
	if (env->sys->ioctl(fd, RTC_SET_TIME, &rtc) < 0)
		return err_errno(err, errno, "write the time into the RTC");
	return 0;
}
