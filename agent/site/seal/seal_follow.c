/* SPDX-License-Identifier: MIT */
#include "site/seal/seal_follow.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/fs.h"
#include "base/wait.h"
#include "host/machine_key.h"

#define LOOK_MS 500
#define READS_MAX                                                                        \
	256U /* in a row, so that a flood of requests does not keep a person out */
#define LINE_LEN_MAX (64U * 1024U)
/* So many keys may ask in one name, and no more: a person's code is compared with all of
 * them. By chance one in 10^8 keys has it. */
#define KEYS_MAX 32U

#define HOW_TO_GO_ON                                                                     \
	"the log has the addresses that asked; keep others than the machine from that server, rotate the log (rename it, and have the web server reopen it), and start this command anew"

/* What a person is told, behind the machine's name. */
static const char *const news[] = {
	[SEAL_COMPARE] =
		" asks for the control plane's keys: type the code that its console shows",
	[SEAL_OTHER_KEY] =
		": REFUSED a second key: somebody else asks in its name, or it has a new one (a new mainboard; no TPM and a new boot). To release it, type the code that its console shows",
	[SEAL_FORGED] =
		": REFUSED a second key that has the code of the first: somebody forges it. " HOW_TO_GO_ON,
};

/* Why the machine may wait in vain, behind its name. */
static const char *const problems[] = {
	[SEAL_LINE_KEYLESS] =
		"the log does not say with which key its secret was asked for. If the machine asked, let the web server write the header User-Agent into the log (nginx and Apache: log format 'combined')",
	[SEAL_LINE_REFUSED] =
		"the web server refuses a client that asks for its secret (status 4xx). If that is the machine, let it in",
};

/* Lines of a descriptor. */
struct lines {
	int fd;
	struct buf text; /* the last one, as far as it has come */
};

struct follow {
	const struct seal_folders *folders;
	const struct seal_watcher *watcher;
	const char *path;
	struct lines log, typed;
	struct asked *asked; /* each name with each key, once */
	size_t asked_count;
	off_t history_len;              /* of the log at the start */
	bool is_live;                   /* that much is read */
	uint64_t turn_ms;               /* when the watcher's next turn is due */
	bool has_ended;                 /* by the watcher */
	bool told[ARRAY_LEN(problems)]; /* to a person, once */
};

struct asked {
	struct seal_ask ask;
	enum seal_state told; /* the last news of it */
};

static void PRINTF(2, 3) say(const struct follow *follow, const char *fmt, ...)
{
	char text[1024];
	va_list args;

	va_start(args, fmt);
	(void)str_show_args(text, sizeof(text), fmt, args);
	va_end(args);
	follow->watcher->say(follow->watcher->context, text);
}

bool seal_read_code(const char *line, char ret[MACHINE_KEY_CODE_SIZE])
{
	char digits[9] = "";
	size_t len = 0;

	for (; *line; line++) {
		if (*line < '0' || *line > '9')
			continue;
		if (len == 8)
			return false;
		digits[len++] = *line;
	}
	(void)snprintf(ret, MACHINE_KEY_CODE_SIZE, "%.4s %s", digits,
		len == 8 ? digits + 4 : "");
	return len == 8;
}

/* Notes who has asked, and tells a person what he must know: once for each name until the
 * name is released. */
static void note(struct follow *follow, const struct seal_ask *ask, enum seal_state state)
{
	const struct asked now = {*ask, state};
	struct asked *same = NULL;
	bool is_news = news[state] != NULL;
	size_t keys = 0;

	for (size_t i = 0; i < follow->asked_count; i++) {
		struct asked *asked = &follow->asked[i];

		if (strcmp(asked->ask.name, ask->name) != 0)
			continue;
		keys++;
		is_news = is_news && asked->told != state;
		if (memcmp(asked->ask.key, ask->key, sizeof(ask->key)) == 0)
			same = asked;
	}
	if (same)
		same->told = state;
	else if (keys == KEYS_MAX || array_append(&follow->asked, &follow->asked_count,
					     &now, sizeof(now)) < 0)
		return;
	if (is_news)
		say(follow, "%s%s", ask->name, news[state]);
	if (!same && keys == KEYS_MAX - 1)
		say(follow,
			"%s: %u keys have asked in its name, and no code is taken for it any more: " HOW_TO_GO_ON,
			ask->name, KEYS_MAX);
}

static void release(struct follow *follow, const struct seal_ask *ask)
{
	struct err err = ERR_INIT;
	char code[MACHINE_KEY_CODE_SIZE] = "";

	if (seal_machine(follow->folders, ask, &err) < 0 ||
		machine_key_code(ask->key, code, &err) < 0) {
		say(follow, "%s: %s", ask->name, err.text);
	} else {
		say(follow, "%s: sealed to the key %s", ask->name, code);
		if (follow->watcher->released)
			follow->watcher->released(follow->watcher->context, ask->name);
	}
	for (size_t i = 0; i < follow->asked_count; i++)
		if (strcmp(follow->asked[i].ask.name, ask->name) == 0)
			follow->asked[i].told = SEAL_DONE;
}

/* The pause counts from the end of the turn, so that slow turns leave time for the log. */
static void give_turn(struct follow *follow)
{
	const struct seal_watcher *watcher = follow->watcher;

	if (watcher->turn && !follow->has_ended)
		follow->has_ended = !watcher->turn(watcher->context);
	follow->turn_ms = wait_now_ms() + LOOK_MS;
}

/* A key that has asked before the start may be one that its machine has lost since: one
 * that waits asks again. The lock is for another `promenade seal` on the same folder. */
static void take_request(struct follow *follow, const char *line)
{
	struct seal_ask ask = {.name = ""};
	const struct seal_watcher *watcher = follow->watcher;
	enum seal_line what;
	enum seal_state state;

	/* One row of reads may have the requests of a thousand machines, each of which is sealed. */
	if (follow->is_live && wait_now_ms() >= follow->turn_ms)
		give_turn(follow);
	if (watcher->line && !watcher->line(watcher->context, line, follow->is_live))
		return;
	what = seal_read_line(follow->folders, line, &ask);
	if (problems[what] && !follow->told[what])
		say(follow, "%s: %s", ask.name, problems[what]);
	follow->told[what] = true;
	if (what != SEAL_LINE_ASKS)
		return;
	(void)flock(follow->folders->from_fd, LOCK_EX);
	state = seal_look(follow->folders, &ask);
	if ((state == SEAL_NEW && follow->is_live) || state == SEAL_CHANGED) {
		release(follow, &ask);
		state = SEAL_DONE;
	}
	(void)flock(follow->folders->from_fd, LOCK_UN);
	note(follow, &ask, state);
}

/* Who has asked with this code, and in this name if there is one: the last one, and how
 * many. */
static size_t find_code(const struct follow *follow, const char *name, const char *typed,
	struct seal_ask *ret)
{
	char code[MACHINE_KEY_CODE_SIZE];
	size_t count = 0;

	for (size_t i = 0; i < follow->asked_count; i++) {
		const struct seal_ask *ask = &follow->asked[i].ask;

		if ((*name && strcmp(name, ask->name) != 0) ||
			machine_key_code(ask->key, code, NULL) < 0 ||
			strcmp(code, typed) != 0)
			continue;
		*ret = *ask;
		count++;
	}
	return count;
}

static bool is_crowded(const struct follow *follow, const char *name)
{
	size_t keys = 0;

	for (size_t i = 0; i < follow->asked_count; i++)
		keys += strcmp(follow->asked[i].ask.name, name) == 0;
	return keys == KEYS_MAX;
}

/* Why the code releases nobody; NULL: it releases ask. */
static const char *refuse(
	const struct follow *follow, struct seal_ask *ask, size_t count, bool has_name)
{
	enum seal_state state = count ? seal_look(follow->folders, ask) : SEAL_DONE;

	if (count > 1 && !has_name)
		return "several machines have it: type the name before the code";
	if (count > 1 || state == SEAL_FORGED)
		return "several keys have it: somebody forges it. " HOW_TO_GO_ON;
	if (state != SEAL_COMPARE && state != SEAL_OTHER_KEY)
		return "no machine waits with it. If a console shows it, look at that machine's role and at the web server's log";
	if (is_crowded(follow, ask->name))
		return "too many keys have asked in this machine's name. " HOW_TO_GO_ON;
	return NULL;
}

/* "7059 7665", or with the machine's name before it. */
static void take_code(struct follow *follow, const char *line)
{
	char name[256] = "", typed[MACHINE_KEY_CODE_SIZE];
	struct seal_ask ask = {.name = ""};
	size_t word = strcspn(line, " "), count;
	const char *why;

	if (line[word] && strspn(line, "0123456789") < word) {
		(void)snprintf(name, sizeof(name), "%.*s", (int)word, line);
		line += word;
	}
	if (!seal_read_code(line, typed)) {
		say(follow, "a code has eight digits");
		return;
	}
	count = find_code(follow, name, typed, &ask);
	why = refuse(follow, &ask, count, *name != '\0');
	if (why) {
		say(follow, "REFUSED the code %s: %s", typed, why);
		return;
	}
	ask.compared = true;
	(void)flock(follow->folders->from_fd, LOCK_EX);
	release(follow, &ask);
	(void)flock(follow->folders->from_fd, LOCK_UN);
}

static void take_typed(struct follow *follow, const char *line)
{
	if (follow->watcher->typed)
		follow->watcher->typed(follow->watcher->context);
	take_code(follow, line);
}

/* Hands over each line that is complete. Returns what read(2) does. */
static ssize_t read_lines(struct follow *follow, struct lines *lines,
	void (*take)(struct follow *follow, const char *line))
{
	char chunk[16384];
	ssize_t got = read(lines->fd, chunk, sizeof(chunk));

	for (ssize_t at = 0; at < got;) {
		const char *end = memchr(chunk + at, '\n', (size_t)(got - at));
		size_t len = end ? (size_t)(end - chunk - at) : (size_t)(got - at);

		if (lines->text.len + len <= LINE_LEN_MAX)
			buf_add(&lines->text, chunk + at, len);
		at += (ssize_t)len + (end != NULL);
		if (!end)
			continue;
		take(follow, buf_text(&lines->text));
		buf_done(&lines->text);
	}
	return got;
}

/* Another file has the name, or this one was cut. As long as the other is empty, the server may still write to this. */
static bool is_rotated(const struct follow *follow)
{
	struct stat now, open_one;

	return stat(follow->path, &now) == 0 && fstat(follow->log.fd, &open_one) == 0 &&
	       (now.st_ino != open_one.st_ino || now.st_dev != open_one.st_dev
			       ? now.st_size > 0
			       : now.st_size < lseek(follow->log.fd, 0, SEEK_CUR));
}

static bool reopen(struct follow *follow)
{
	int fd = open(follow->path, O_RDONLY | O_CLOEXEC);

	if (fd < 0)
		return false;
	fd_close(&follow->log.fd);
	follow->log.fd = fd;
	buf_done(&follow->log.text);
	return true;
}

static void begin(struct follow *follow)
{
	if (!follow->is_live && !follow->watcher->turn)
		say(follow, "waiting for machines that ask in '%s'", follow->path);
	follow->is_live = true;
}

/* What is typed while this process is in the background is for the shell. */
static bool is_in_background(int fd)
{
	const pid_t group = tcgetpgrp(fd);

	return group > 0 && group != getpgrp();
}

/* A code is looked at when the log was read to its end: the request that it is for is
 * there by then. So is what a file got before it was rotated. */
static int run(struct follow *follow, bool is_file, struct err *err)
{
	const struct seal_watcher *watcher = follow->watcher;
	bool has_typed = false;
	const char *code;

	for (unsigned int reads = 1;; reads++) {
		struct pollfd fds[] = {{.fd = follow->typed.fd, .events = POLLIN},
			{.fd = is_file ? -1 : follow->log.fd, .events = POLLIN}};
		bool rotated = is_file && is_rotated(follow);
		ssize_t got = read_lines(follow, &follow->log, take_request);

		if (follow->has_ended)
			return 0;
		if (got > 0 &&
			(reads % READS_MAX ||
				(!follow->is_live && lseek(follow->log.fd, 0, SEEK_CUR) <
							     follow->history_len)))
			continue;
		if (got < 0 && errno != EAGAIN && errno != EINTR)
			return err_errno(err, errno, "read '%s'", follow->path);
		if (got == 0 && !is_file)
			return 0;
		if (rotated && got <= 0 && reopen(follow))
			continue;
		begin(follow);
		if (has_typed && read_lines(follow, &follow->typed, take_typed) <= 0)
			fds[0].fd = follow->typed.fd = -1; /* nobody is there to type */
		code = watcher->code ? watcher->code(watcher->context) : NULL;
		if (code)
			take_code(follow, code);
		give_turn(follow);
		if (follow->has_ended)
			return 0;
		if (fds[0].fd >= 0 && is_in_background(fds[0].fd))
			fds[0].fd = -1;
		has_typed = poll(fds, 2, got > 0 ? 0 : LOOK_MS) > 0 && fds[0].revents;
	}
}

int seal_follow(const struct seal_folders *folders, const char *path,
	const struct seal_watcher *watcher, struct err *err)
{
	struct follow follow = {.folders = folders,
		.watcher = watcher,
		.path = path,
		.log = {.text = BUF_INIT},
		.typed = {.text = BUF_INIT}};
	struct stat status;
	int rc;

	follow.log.fd = open(path, O_RDONLY | O_CLOEXEC); /* a pipe: awaits its writer */
	if (follow.log.fd < 0 || fstat(follow.log.fd, &status) < 0 ||
		fcntl(follow.log.fd, F_SETFL, O_NONBLOCK) < 0)
		return err_errno(err, errno, "open '%s'", path);
	follow.history_len = status.st_size;
	rc = run(&follow, S_ISREG(status.st_mode), err);
	fd_close(&follow.log.fd);
	buf_done(&follow.log.text);
	buf_done(&follow.typed.text);
	free(follow.asked);
	return rc;
}
