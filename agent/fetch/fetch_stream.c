/* SPDX-License-Identifier: MIT */
/*
 * Streams: several files at once over one multi handle, each through these states:
 *
 *   WAITING --start--> RUNNING --all bytes, and they are right--> DONE
 *      ^----- failed -----'
 *
 * What a file has already is not fetched again: the next request has Range: bytes=N-. Each
 * answer says where its bytes belong, and they are written there, over what is there.
 * Whether all parts are of the same file is told by the digest alone. No If-Range is sent:
 * the servers of one name often give the same bytes different ETags.
 */
#include "fetch/fetch.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "base/fs.h"
#include "fetch/fetch_exchange.h"

#define PROGRESS_MS 250U

/* Who says nothing for so long is named. */
#define SILENT_MS 10000U

/* So much of a file may wait in the page cache: the fsync at its end stops all downloads
 * and must be short. */
#define WRITE_BACK_BYTES (8U << 20)

/* One of the URLs of a file. */
struct source {
	const char *url;
	struct backoff backoff;
	uint64_t retry_at_ms;
	bool whole; /* Range does not work here */
	bool out;   /* is not asked again */
};

enum slot_state { SLOT_FREE, SLOT_WAITING, SLOT_RUNNING };

struct loop;

struct slot {
	struct loop *loop;
	enum slot_state state;
	struct fetch_stream *stream;
	struct fetch_exchange exchange;
	char *urls; /* the text that the sources point into */
	struct source sources[FETCH_URLS_MAX];
	size_t source_count;
	struct source *source; /* that is asked now, or next */
	uint64_t at;           /* where in the file the next byte goes */
	bool mixed;            /* the file has bytes of more than one answer */
	bool head_done;        /* the head of this answer was looked at */
	bool failed_here;      /* no server can help */
	uint64_t start;        /* stream->received when this try began */
	uint64_t start_ms;
	uint64_t heard_ms; /* when the last byte came, or the first try began */
};

struct loop {
	struct fetch *fetch;
	struct fetch_stream *streams;
	size_t count;
	size_t next; /* first stream that has had no slot */
	struct slot slots[FETCH_PARALLEL];
	const struct fetch_progress *progress;
	uint64_t progress_ms;
};

static struct env *env_of(const struct slot *slot)
{
	return slot->exchange.fetch->env;
}

static int check_space(const struct fetch_stream *stream, struct err *err)
{
	uint64_t free_bytes, missing = stream->size - stream->received;
	struct statvfs vfs;

	if (stream->size <= stream->received || fstatvfs(stream->fd, &vfs) < 0)
		return 0;
	free_bytes = (uint64_t)vfs.f_bavail * vfs.f_frsize;
	if (missing <= free_bytes)
		return 0;
	return err_set(err, ENOSPC,
		"'%s' needs %llu MiB, %llu MiB are free on its file system", stream->name,
		(unsigned long long)((missing >> 20) + 1),
		(unsigned long long)(free_bytes >> 20));
}

/* Finds out where the bytes of a 2xx answer belong. */
static int check_head(struct slot *slot)
{
	const struct fetch_head *head = &slot->exchange.head;
	struct fetch_stream *stream = slot->stream;
	struct err *err = &slot->exchange.err;
	bool part = head->status == 206;
	uint64_t size = part ? head->range_total : head->has_length ? head->length : 0;
	int rc;

	slot->head_done = true;
	if (head->status != 200 && !part)
		return err_set(err, E_HTTP, "HTTP status %ld has no body to fetch",
			head->status);
	if (part && (!head->has_range || head->range_start > stream->received ||
			    (size && stream->size && size != stream->size))) {
		slot->source->whole = true;
		return err_set(err, E_NET,
			"the server sent another part than the one asked for");
	}
	if (size || !part)
		stream->size = size;
	if (size > stream->limit)
		return err_set(err, E_TOO_BIG,
			"%llu bytes, more than the %llu allowed; is that the right file?",
			(unsigned long long)size, (unsigned long long)stream->limit);
	slot->at = part ? head->range_start : 0;
	slot->mixed = stream->write ? stream->received > 0 : slot->at > 0;
	if (stream->write)
		return 0;
	rc = check_space(stream, err);
	if (rc == 0 && lseek(stream->fd, (off_t)slot->at, SEEK_SET) < 0)
		rc = err_errno(err, errno, "write '%s'", stream->name);
	slot->failed_here = rc < 0;
	return rc;
}

/* Puts bytes to where slot->at says. What write() has had already is left out. */
static int store(struct slot *slot, const char *bytes, size_t len, struct err *err)
{
	struct fetch_stream *stream = slot->stream;
	uint64_t known = stream->received - slot->at;
	int rc;

	if (stream->write)
		return known < len ? stream->write(stream->context, bytes + known,
					     len - known, err)
				   : 0;
	rc = fs_write_all(env_of(slot)->sys, stream->fd, bytes, len);
	if (rc < 0)
		return err_errno(err, -rc, "write '%s'", stream->name);
	if (slot->at / WRITE_BACK_BYTES != (slot->at + len) / WRITE_BACK_BYTES)
		fs_write_back(stream->fd);
	return 0;
}

/* Cuts the file to what was received. Returns what ftruncate(2) does. */
static int cut(const struct slot *slot)
{
	const struct fetch_stream *stream = slot->stream;

	return stream->write ? 0
			     : env_of(slot)->sys->ftruncate(
				       stream->fd, (off_t)stream->received);
}

static int stream_body(struct fetch_exchange *exchange, const void *bytes, size_t len)
{
	struct slot *slot = exchange->owner;
	struct fetch_stream *stream = slot->stream;
	int rc;

	if (!slot->head_done)
		TRY(check_head(slot));
	if (len > stream->limit - slot->at)
		return err_set(&exchange->err, E_TOO_BIG,
			"more than the %llu bytes allowed",
			(unsigned long long)stream->limit);
	rc = store(slot, bytes, len, &exchange->err);
	slot->failed_here = rc < 0;
	TRY(rc);
	slot->at += len;
	slot->heard_ms = env_of(slot)->now_ms();
	if (slot->at > stream->received)
		stream->received = slot->at;
	return 0;
}

static void slot_end(struct slot *slot, int code)
{
	slot->stream->code = code;
	fetch_exchange_stop(&slot->exchange);
	strlist_done(&slot->exchange.headers);
	free(slot->urls);
	slot->state = SLOT_FREE;
}

static void slot_start(struct slot *slot)
{
	struct fetch_stream *stream = slot->stream;
	struct strlist *headers = &slot->exchange.headers;
	int rc;

	strlist_done(headers);
	/* Without it a cache may send any encoding that it has (RFC 9110 12.5.3). */
	strlist_add(headers, "Accept-Encoding: identity");
	if (stream->received && !slot->source->whole)
		strlist_printf(headers, "Range: bytes=%llu-",
			(unsigned long long)stream->received);
	slot->exchange.request.url = slot->source->url;
	slot->start = stream->received;
	slot->start_ms = env_of(slot)->now_ms();
	slot->head_done = false;
	slot->state = SLOT_RUNNING;
	rc = headers->failed ? ERR_OOM(&stream->err)
			     : fetch_exchange_start(&slot->exchange, &stream->err);
	if (rc < 0)
		slot_end(slot, rc);
}

/* True when the file grew in this try, and not at the pace of a server that only keeps the
 * machine busy. */
static bool has_grown(const struct slot *slot)
{
	uint64_t bytes = slot->stream->received - slot->start;

	return bytes && bytes * 1000U >= (env_of(slot)->now_ms() - slot->start_ms) *
						 FETCH_MIN_RATE;
}

/* Of the sources that may be asked now, the first with the fewest failures: a timeout can outlast another source's pause. Otherwise
 * the source whose pause ends first. NULL: none is left. */
static struct source *choose_source(struct slot *slot)
{
	uint64_t now = env_of(slot)->now_ms();
	struct source *best = NULL;

	for (size_t i = 0; i < slot->source_count; i++) {
		struct source *source = &slot->sources[i];

		if (source->out)
			continue;
		if (!best ||
			(best->retry_at_ms > now ? source->retry_at_ms < best->retry_at_ms
						 : source->retry_at_ms <= now &&
							   source->backoff.tries <
								   best->backoff.tries))
			best = source;
	}
	return best;
}

/* True when another request to the same URL may succeed. */
static bool worth_retry(struct slot *slot, int code)
{
	long status = slot->exchange.head.status;

	/* The server cannot send the rest alone; filters before it answer 400, 403 or 501. */
	if ((status == 416 || status == 400 || status == 403 || status == 501) &&
		slot->stream->received && !slot->source->whole) {
		slot->source->whole = true;
		return true;
	}
	if (code == -E_NOT_YET) /* these two do not pass within seconds */
		return status != 404 && status != 412;
	return code == -E_NET || code == -E_TIMEOUT;
}

/* Tells which server failed, how, and what comes next. The number of the try makes each a
 * line of its own, and several files of one server one line. */
static void tell_failure(const struct slot *slot, const struct source *next)
{
	struct env *env = env_of(slot);
	const char *text = slot->stream->err.text, *cause = strstr(text, "': ");
	char host[FETCH_HOST_SIZE], what[FETCH_HOST_SIZE + 32], seen[ERR_TEXT_MAX];
	const struct wait wait = {.what = what,
		.since_ms = slot->heard_ms,
		.seen = seen,
		.next = next == slot->source ? "tries again"
					     : "asks the role's next server",
		.next_ms = next->retry_at_ms};

	fetch_url_host(slot->source->url, host);
	(void)snprintf(what, sizeof(what), "files from '%s'", host);
	(void)snprintf(seen, sizeof(seen), "try %u: %.400s", slot->source->backoff.tries,
		cause ? cause + 3 : text);
	wait_show(&env->waits, &wait, env->now_ms());
}

/* The servers are away: those files that were not begun would only wait for them, too. */
static void loop_give_up(struct loop *loop, const struct fetch_stream *failed, int code)
{
	for (; loop->next < loop->count; loop->next++) {
		loop->streams[loop->next].code = code;
		loop->streams[loop->next].err = failed->err;
	}
}

/* stream->err says why. */
static void slot_failed(struct slot *slot, int code)
{
	const struct fetch_limits *limits = &slot->exchange.fetch->config.limits;
	struct source *source = slot->source, *next;
	unsigned int asked_ms = 1000U * fetch_head_retry_after(&slot->exchange.head);
	unsigned int pause_ms;

	if (slot->failed_here) {
		slot_end(slot, code);
		return;
	}
	if (has_grown(slot))
		source->backoff.tries = 0;
	/* With jitter beyond what the server asks for, which is the same for a whole rack. */
	pause_ms = env_back_off(env_of(slot), &source->backoff) +
		   (asked_ms < limits->retry_cap_ms ? asked_ms : limits->retry_cap_ms);
	source->retry_at_ms = env_of(slot)->now_ms() + pause_ms;
	source->out =
		!worth_retry(slot, code) || source->backoff.tries >= limits->retry_count;
	next = choose_source(slot);
	if (!next) {
		if (source->backoff.tries > 1)
			code = err_wrap(&slot->stream->err, "after %u attempts",
				source->backoff.tries);
		if (source->backoff.tries >= limits->retry_count)
			loop_give_up(slot->loop, slot->stream, code);
		slot_end(slot, code);
		return;
	}
	tell_failure(slot, next);
	fetch_exchange_stop(&slot->exchange);
	slot->source = next;
	slot->state = SLOT_WAITING;
}

/* All bytes are there, as far as the servers say. Where they are not those that were meant,
 * the file is fetched anew: in one piece, if it was put together, else from another URL. */
static void slot_finish(struct slot *slot)
{
	struct fetch_stream *stream = slot->stream;
	struct source *source = slot->source;
	int rc;

	stream->url = source->url;
	rc = stream->finish(stream->context, &stream->err);
	if (rc != -E_DIGEST) {
		slot_end(slot, rc);
		return;
	}
	source->out = source->whole || (!slot->mixed && stream->size);
	source->whole = true;
	slot->source = choose_source(slot);
	stream->received = 0;
	if (!slot->source || cut(slot) < 0) {
		slot_end(slot, rc);
		return;
	}
	fetch_exchange_stop(&slot->exchange);
	slot->state = SLOT_WAITING;
}

/* True where the server has nothing behind what the file has: it was complete when an earlier
 * run was stopped. */
static bool had_all(const struct slot *slot)
{
	const struct fetch_head *head = &slot->exchange.head;
	const struct fetch_stream *stream = slot->stream;

	return stream->received && !slot->source->whole &&
	       (!stream->size || stream->size == stream->received) &&
	       (head->status == 416 ||
		       (head->status == 206 && head->has_length && !head->length));
}

/* libcurl has ended an exchange. */
static void slot_message(struct slot *slot, CURLcode result)
{
	struct fetch_stream *stream = slot->stream;
	bool is_part;
	int rc;

	if (slot->failed_here) {
		stream->err = slot->exchange.err;
		slot_end(slot, stream->err.code);
		return;
	}
	rc = fetch_exchange_end(&slot->exchange, result, &stream->err);
	if (rc == 1) {
		slot->head_done = false;
		return;
	}
	if (!slot->head_done && had_all(slot)) {
		slot->mixed = true;
		slot_finish(slot);
		return;
	}
	if (rc == 0 && !slot->head_done && check_head(slot) < 0)
		rc = fetch_exchange_end(&slot->exchange, result, &stream->err);
	is_part = slot->at < stream->size ||
		  (!stream->size && slot->exchange.head.status == 206);
	if (rc == 0 && is_part && has_grown(slot)) {
		fetch_exchange_stop(&slot->exchange); /* a part; the next one at once */
		slot->state = SLOT_WAITING;
		return;
	}
	if (rc == 0 && is_part)
		rc = err_set(&stream->err, E_NET, "'%s': the body ends after %llu bytes",
			stream->name, (unsigned long long)slot->at);
	if (rc == 0 && slot->at < stream->received) { /* it was longer before */
		stream->received = slot->at;
		slot->failed_here = cut(slot) < 0;
		if (slot->failed_here)
			rc = err_errno(&stream->err, errno, "write '%s'", stream->name);
	}
	if (rc < 0)
		slot_failed(slot, rc);
	else
		slot_finish(slot);
}

static void slot_init(struct slot *slot, struct loop *loop, struct fetch_stream *stream)
{
	struct fetch *fetch = loop->fetch;
	char *rest, *url;

	*slot = (struct slot){.loop = loop,
		.state = SLOT_WAITING,
		.stream = stream,
		.urls = strdup(stream->urls)};
	rest = slot->urls;
	while ((url = strsep(&rest, " ")) && slot->source_count < FETCH_URLS_MAX)
		slot->sources[slot->source_count++] = (struct source){.url = url,
			.backoff = {fetch->config.limits.retry_base_ms,
				fetch->config.limits.retry_cap_ms, 0}};
	slot->source = slot->sources;
	slot->heard_ms = fetch->env->now_ms();
	slot->exchange.fetch = fetch;
	slot->exchange.request.bound = true;
	slot->exchange.max_ms = fetch->config.limits.stream_ms;
	slot->exchange.body = stream_body;
	slot->exchange.owner = slot;
	if (!slot->urls)
		slot_end(slot, ERR_OOM(&stream->err));
}

/* Gives free slots to streams, starts those whose pause is over. False: all are done. */
static bool loop_fill(struct loop *loop)
{
	bool busy = false;

	for (size_t i = 0; i < FETCH_PARALLEL; i++) {
		struct slot *slot = &loop->slots[i];

		if (slot->state == SLOT_FREE && loop->next < loop->count)
			slot_init(slot, loop, &loop->streams[loop->next++]);
		if (slot->state == SLOT_WAITING &&
			env_of(slot)->now_ms() >= slot->source->retry_at_ms)
			slot_start(slot);
		busy = busy || slot->state != SLOT_FREE;
	}
	return busy || loop->next < loop->count;
}

static void loop_messages(struct loop *loop)
{
	const CURLMsg *message;
	int left;

	while ((message = curl_multi_info_read(loop->fetch->multi, &left))) {
		struct fetch_exchange *exchange = NULL;

		if (message->msg == CURLMSG_DONE &&
			curl_easy_getinfo(message->easy_handle, CURLINFO_PRIVATE,
				&exchange) == CURLE_OK &&
			exchange)
			slot_message(exchange->owner, message->data.result);
	}
}

/* Names the server that has been silent for the longest time. What failed was told. */
static void show_silence(struct loop *loop)
{
	struct env *env = loop->fetch->env;
	const struct slot *silent = NULL;
	char host[FETCH_HOST_SIZE], what[FETCH_HOST_SIZE + 32];
	struct wait wait = {.what = what};

	for (size_t i = 0; i < FETCH_PARALLEL; i++) {
		const struct slot *slot = &loop->slots[i];

		if (slot->state == SLOT_WAITING)
			return;
		if (slot->state == SLOT_RUNNING &&
			(!silent || slot->heard_ms < silent->heard_ms))
			silent = slot;
	}
	if (!silent || env->now_ms() - silent->heard_ms < SILENT_MS) {
		wait_end(&env->waits, NULL);
		return;
	}
	fetch_url_host(silent->exchange.url, host);
	(void)snprintf(what, sizeof(what), "%s from '%s'",
		silent->head_done ? "more bytes" : "an answer", host);
	wait.since_ms = silent->heard_ms;
	wait_show(&env->waits, &wait, env->now_ms());
}

static void loop_progress(struct loop *loop)
{
	struct env *env = loop->fetch->env;
	uint64_t now = env->now_ms(), done = 0, total = 0;

	if (now - loop->progress_ms < PROGRESS_MS)
		return;
	loop->progress_ms = now;
	if (env->idle)
		env->idle(env->idle_context);
	show_silence(loop);
	for (size_t i = 0; i < loop->count; i++) {
		done += loop->streams[i].received;
		total += loop->streams[i].size;
	}
	if (loop->progress)
		loop->progress->update(loop->progress->context, done, total);
}

/* Waits until a socket is ready, a pause ends or progress is due. */
static CURLMcode loop_wait(const struct loop *loop)
{
	uint64_t now = loop->fetch->env->now_ms(), wait = PROGRESS_MS;

	for (size_t i = 0; i < FETCH_PARALLEL; i++) {
		const struct slot *slot = &loop->slots[i];

		if (slot->state == SLOT_FREE && loop->next < loop->count)
			wait = 0;
		if (slot->state == SLOT_WAITING && slot->source->retry_at_ms < now + wait)
			wait = slot->source->retry_at_ms > now
				       ? slot->source->retry_at_ms - now
				       : 0;
	}
	return curl_multi_poll(loop->fetch->multi, NULL, 0, (int)wait, NULL);
}

static int loop_run(struct loop *loop, struct err *err)
{
	CURLMcode rc = CURLM_OK;
	int running;

	while (rc == CURLM_OK && loop_fill(loop)) {
		rc = curl_multi_perform(loop->fetch->multi, &running);
		loop_messages(loop);
		loop_progress(loop);
		if (rc == CURLM_OK && loop_fill(loop))
			rc = loop_wait(loop);
	}
	wait_end(&loop->fetch->env->waits, NULL);
	if (rc == CURLM_OK)
		return 0;
	for (size_t i = 0; i < FETCH_PARALLEL; i++)
		if (loop->slots[i].state != SLOT_FREE)
			slot_end(&loop->slots[i], -E_BUG);
	return err_set(err, E_BUG, "fetch: %s", curl_multi_strerror(rc));
}

int fetch_check_digest(const struct fetch_stream *stream, const char *found,
	const char *wanted, struct err *err)
{
	char url[200];

	if (strcmp(found, wanted) == 0)
		return 0;
	fetch_url_printable(stream->url, url, sizeof(url));
	return err_set(err, E_DIGEST,
		"'%s' (%llu bytes) has SHA-256 %s, the role says %s; put the right file on the server or the right hash into the role",
		url, (unsigned long long)stream->received, found, wanted);
}

int fetch_streams(struct fetch *fetch, struct fetch_stream *streams, size_t count,
	const struct fetch_progress *progress, struct err *err)
{
	struct loop loop = {
		.fetch = fetch, .streams = streams, .count = count, .progress = progress};

	TRY(loop_run(&loop, err));
	for (size_t i = 0; i < count; i++) {
		if (streams[i].code == 0)
			continue;
		if (err)
			*err = streams[i].err;
		return streams[i].code;
	}
	loop.progress_ms = 0;
	loop_progress(&loop);
	return 0;
}
