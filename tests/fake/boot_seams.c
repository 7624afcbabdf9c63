/* SPDX-License-Identifier: MIT */
/*
 * What tests/ns and tests/fault put beneath the agent as PID 1, beside sys_fault.c: time
 * that passes faster, so that pauses for a person do not hold a test up, and a clock that
 * can be set without setting the host's.
 *
 *	BOOT_SPEED=N   CLOCK_BOOTTIME, sleeps and polls N times faster (1)
 *	BOOT_UPTIME=S  CLOCK_BOOTTIME is S seconds ahead (0)
 *	BOOT_CLOCK=S   the time of day is the host's and S seconds, until it is set
 */
#include <poll.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <time.h>
#include <unistd.h>

#include "base/compiler.h"

int __real_clock_gettime(clockid_t clock, struct timespec *now);
int __wrap_clock_gettime(clockid_t clock, struct timespec *now);
int __real_poll(struct pollfd *fds, nfds_t count, int timeout_ms);
int __wrap_poll(struct pollfd *fds, nfds_t count, int timeout_ms);
unsigned int __wrap_sleep(unsigned int seconds);

int __real_clock_settime(clockid_t clock, const struct timespec *now);
int __wrap_clock_settime(clockid_t clock, const struct timespec *now);
time_t __wrap_time(time_t *ret);

static long speed(void)
{
	const char *text = getenv("BOOT_SPEED");

	return text ? strtol(text, NULL, 10) : 1;
}

/* How far the time of day is from the host's, or NULL. Like a real clock, it is shared by all processes. */
static long long *ahead_s;

static void __attribute__((constructor)) share_clock(void)
{
	const char *text = getenv("BOOT_CLOCK");

	if (!text)
		return;
	ahead_s = mmap(NULL, sizeof(*ahead_s), PROT_READ | PROT_WRITE,
		MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	if (ahead_s == MAP_FAILED)
		abort();
	*ahead_s = strtoll(text, NULL, 10);
}

int __wrap_clock_gettime(clockid_t clock, struct timespec *now)
{
	int rc = __real_clock_gettime(clock, now);
	const char *uptime = getenv("BOOT_UPTIME");
	long long ns;

	if (rc == 0 && clock == CLOCK_REALTIME && ahead_s)
		now->tv_sec += (time_t)*ahead_s;
	if (rc < 0 || clock != CLOCK_BOOTTIME)
		return rc;
	ns = (now->tv_sec * 1000000000LL + now->tv_nsec) * speed();
	*now = (struct timespec){.tv_sec = ns / 1000000000, .tv_nsec = ns % 1000000000};
	now->tv_sec += uptime ? strtol(uptime, NULL, 10) : 0;
	return rc;
}

time_t __wrap_time(time_t *ret)
{
	struct timespec now = {0, 0};

	(void)__wrap_clock_gettime(CLOCK_REALTIME, &now);
	if (ret)
		*ret = now.tv_sec;
	return now.tv_sec;
}

int __wrap_clock_settime(clockid_t clock, const struct timespec *now)
{
	struct timespec host;

	if (clock != CLOCK_REALTIME || !ahead_s)
		return __real_clock_settime(clock, now);
	if (__real_clock_gettime(clock, &host) < 0)
		return -1;
	*ahead_s = (long long)now->tv_sec - host.tv_sec;
	return 0;
}

int __wrap_poll(struct pollfd *fds, nfds_t count, int timeout_ms)
{
	int scaled = timeout_ms > 0 ? (int)(timeout_ms / speed()) : timeout_ms;

	/* Never a busy loop: what asked for a wait gets one. */
	return __real_poll(fds, count, timeout_ms > 0 && scaled == 0 ? 1 : scaled);
}

unsigned int __wrap_sleep(unsigned int seconds)
{
	(void)usleep((useconds_t)(seconds * 1000000L / speed()));
	return 0;
}
