/* SPDX-License-Identifier: MIT */
#include "site/loop.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <string.h>
#include <sys/inotify.h>
#include <unistd.h>

#include "base/fs.h"
#include "base/wait.h"

#define LOOK_MS 500
#define TICK_MIN_MS                                                                      \
	200U /* between two ticks, however busy the log and the keyboard are */
#define READS_MAX                                                                        \
	256U /* in a row, so that a flood of requests does not keep a person out */
#define LINE_LEN_MAX (64U * 1024U)

/* Lines of a descriptor. */
struct lines {
	int fd;
	struct buf text; /* the last one, as far as it has come */
	off_t offset;    /* of the next byte */
};

struct loop {
	const char *path;
	const struct loop_part *parts, *end;
	void *context;
	struct err *err;
	struct lines log, typed;
	int changes; /* inotify, so that a machine's request does not wait for LOOK_MS; optional */
	struct loop_position *position;
	off_t history_len; /* of the log at the start; unlimited for a pipe */
	bool is_live;      /* that much has been read */
	uint64_t tick_ms;  /* when the last tick ended */
	int rc;            /* of the tick that has ended the loop */
};

/* The pause counts from the end of the tick, so that slow ticks leave time for the log. */
static void tick(struct loop *loop)
{
	for (const struct loop_part *part = loop->parts; part < loop->end; part++)
		if (part->tick && !loop->rc)
			loop->rc = part->tick(loop->context, loop->err);
	loop->tick_ms = wait_now_ms();
}

/* One series of reads may hold the requests of a thousand machines. */
static void take_line(struct loop *loop, const char *line)
{
	loop->is_live |= loop->log.offset > loop->history_len;
	if (loop->is_live && wait_now_ms() >= loop->tick_ms + LOOK_MS)
		tick(loop);
	for (const struct loop_part *part = loop->parts; part < loop->end; part++)
		if (part->line)
			part->line(loop->context, line, loop->is_live);
	loop->position->offset = loop->log.offset;
}

static void take_typed(struct loop *loop, const char *line)
{
	for (const struct loop_part *part = loop->parts; part < loop->end; part++)
		if (part->typed)
			part->typed(loop->context, line);
}

/* Hands over each line that is complete. Returns what read(2) does. */
static ssize_t read_lines(struct loop *loop, struct lines *lines,
	void (*take)(struct loop *loop, const char *line))
{
	char chunk[16384];
	ssize_t got = read(lines->fd, chunk, sizeof(chunk));

	for (ssize_t at = 0; at < got;) {
		const char *end = memchr(chunk + at, '\n', (size_t)(got - at));
		size_t len = end ? (size_t)(end - chunk - at) : (size_t)(got - at);

		if (lines->text.len + len <= LINE_LEN_MAX)
			buf_add(&lines->text, chunk + at, len);
		at += (ssize_t)len + (end != NULL);
		lines->offset += (off_t)len + (end != NULL);
		if (!end)
			continue;
		take(loop, buf_text(&lines->text));
		buf_done(&lines->text);
	}
	return got;
}

/* Another file has the name, or this one was cut. As long as the other is empty, the server may still write to this. */
static bool is_rotated(const struct loop *loop)
{
	struct stat now, open_one;

	return stat(loop->path, &now) == 0 && fstat(loop->log.fd, &open_one) == 0 &&
	       (now.st_ino != open_one.st_ino || now.st_dev != open_one.st_dev
			       ? now.st_size > 0
			       : now.st_size < lseek(loop->log.fd, 0, SEEK_CUR));
}

static void watch_log(struct loop *loop)
{
	fd_close(&loop->changes);
	loop->changes = inotify_init1(IN_CLOEXEC | IN_NONBLOCK);
	(void)inotify_add_watch(loop->changes, loop->path, IN_MODIFY);
}

static bool reopen(struct loop *loop)
{
	int fd = open(loop->path, O_RDONLY | O_CLOEXEC);

	if (fd < 0)
		return false;
	fd_close(&loop->log.fd);
	loop->log.fd = fd;
	loop->log.offset = loop->position->offset = loop->history_len = 0;
	loop->position->rotations++;
	buf_done(&loop->log.text);
	watch_log(loop);
	return true;
}

/* What is typed while this process is in the background is for the shell. */
static bool is_in_background(int fd)
{
	const pid_t group = tcgetpgrp(fd);

	return group > 0 && group != getpgrp();
}

static int pause_ms(const struct loop *loop)
{
	for (const struct loop_part *part = loop->parts; part < loop->end; part++)
		if (part->is_busy && part->is_busy(loop->context))
			return TICK_MIN_MS;
	return LOOK_MS;
}

/* A rotated file is read to its end before the new one is opened. */
static int run(struct loop *loop, bool is_file)
{
	bool has_typed = false;

	for (unsigned int reads = 1; !loop->rc; reads++) {
		struct pollfd fds[] = {{.fd = loop->typed.fd, .events = POLLIN},
			{.fd = is_file ? loop->changes : loop->log.fd, .events = POLLIN}};
		bool rotated = is_file && is_rotated(loop);
		ssize_t got = read_lines(loop, &loop->log, take_line);

		if (got > 0 &&
			(reads % READS_MAX ||
				(!loop->is_live && lseek(loop->log.fd, 0, SEEK_CUR) <
							   loop->history_len)))
			continue;
		if (got < 0 && errno != EAGAIN && errno != EINTR)
			return err_errno(loop->err, errno, "read '%s'", loop->path);
		if (got == 0 && !is_file)
			return 0;
		if (rotated && got <= 0 && reopen(loop))
			continue;
		loop->is_live = true;
		if (has_typed && read_lines(loop, &loop->typed, take_typed) <= 0)
			fds[0].fd = loop->typed.fd = -1; /* nobody is there to type */
		for (const struct loop_part *part = loop->parts; part < loop->end; part++)
			if (part->caught_up)
				part->caught_up(loop->context);
		if (wait_now_ms() >= loop->tick_ms + TICK_MIN_MS)
			tick(loop);
		if (fds[0].fd >= 0 && is_in_background(fds[0].fd))
			fds[0].fd = -1;
		has_typed = poll(fds, 2, got > 0 || loop->rc ? 0 : pause_ms(loop)) > 0 &&
			    fds[0].revents;
		if (is_file && fds[1].revents &&
			read(loop->changes, (char[256]){0}, 256) < 0)
			fd_close(&loop->changes);
	}
	return loop->rc < 0 ? loop->rc : 0;
}

int loop_run(const char *path, struct loop_position *position,
	const struct loop_part *parts, size_t count, void *context, struct err *err)
{
	struct loop loop = {path, parts, parts + count, context, err,
		.typed.fd = STDIN_FILENO, .changes = -1, .position = position};
	struct stat status;
	int rc;

	loop.log.fd = open(path, O_RDONLY | O_CLOEXEC); /* a pipe waits for its writer */
	if (loop.log.fd < 0 || fstat(loop.log.fd, &status) < 0 ||
		fcntl(loop.log.fd, F_SETFL, O_NONBLOCK) < 0)
		return err_errno(err, errno, "open '%s'", path);
	if (position->offset)
		loop.log.offset = lseek(loop.log.fd, position->offset, SEEK_SET);
	loop.history_len = S_ISREG(status.st_mode) ? status.st_size : INT64_MAX;
	watch_log(&loop);
	for (const struct loop_part *part = parts; part < loop.end; part++)
		if (part->started)
			part->started(context);
	rc = run(&loop, S_ISREG(status.st_mode));
	fd_close(&loop.changes);
	fd_close(&loop.log.fd);
	buf_done(&loop.log.text);
	buf_done(&loop.typed.text);
	return rc;
}
