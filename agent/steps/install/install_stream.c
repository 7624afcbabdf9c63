/* SPDX-License-Identifier: MIT */
/*
 * From the server to the disk in one pass. Three work side by side, so that the slowest of network,
 * decompression and disk sets the pace:
 *
 *	this thread: fetch, hash  ->  confined children: decompress  ->  second thread: write
 */
#include <errno.h>
#include <poll.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/architecture.h"
#include "base/fs.h"
#include "crypto/verify.h"
#include "fetch/fetch.h"
#include "fetch/unpack/unpack_frames.h"
#include "fetch/unpack/unpack_ring.h"
#include "steps/install/install_parts.h"
#include "steps/install/slot_parts.h"
#include "steps/root/next_boot.h"

_Static_assert(UNPACK_CHUNK_BYTES == GPT_HEAD_BYTES, "the first chunk is the head");

/* So much larger than the disk may an image be, by what follows its last partition. */
#define SLACK_BYTES (64ULL << 30)
/* So long the child may neither take bytes nor give any. */
#define STUCK_MS 600000U
#define TURN_MS 250

struct flow {
	struct step_context *context;
	struct install_disk *disk;
	struct fetch_stream stream;
	struct verify_sha256 *sha; /* NULL: no pass has begun */
	struct unpack_ring rings[UNPACK_LANES];
	struct unpack_frames frames;
	pthread_t writer;
	bool has_writer;
	/* The writer's; the failure is read after it has ended. */
	_Atomic uint64_t done_bytes, total_bytes;
	atomic_bool has_ended;
	struct err failure;
	uint64_t *ret_bytes; /* not NULL: only the size of the image is wanted */
};

/* Ends the download with ECANCELED. */
static int measure_head(struct flow *flow, const unsigned char *chunk, struct err *err)
{
	char *head CLEANUP(str_free) = malloc(GPT_HEAD_BYTES);
	struct gpt gpt;

	TRY(OOM_IF(!head, err));
	TRY(gpt_parse(memcpy(head, chunk, GPT_HEAD_BYTES), &gpt, err));
	(void)install_spread(&gpt, 512);
	*flow->ret_bytes = gpt_least_bytes(&gpt);
	return err_set(err, ECANCELED, "the size of the image is known");
}

static int check_census(const struct architecture_census *census, struct err *err)
{
	const struct architecture *foreign = architecture_find_foreign(census);

	return foreign ? err_set(err, E_INSTALL,
				 "the image is for %s; take an image for " ARCH_NAME,
				 foreign->name)
		       : 0;
}

/* Most images show their architecture in the type of the root partition, before the first write. */
static int check_root_types(const unsigned char *chunk, struct err *err)
{
	char *head CLEANUP(str_free) = malloc(GPT_HEAD_BYTES);
	struct architecture_census census = {{0}};
	struct gpt_partition entry;
	struct gpt gpt;

	TRY(OOM_IF(!head, err));
	TRY(gpt_parse(memcpy(head, chunk, GPT_HEAD_BYTES), &gpt, err));
	for (unsigned int number = 1; number <= GPT_NUMBER_MAX; number++)
		for (size_t i = 0; i < ARCH_COUNT; i++)
			census.counts[i] +=
				gpt_partition(&gpt, number, &entry) &&
				strcmp(entry.type, architectures[i].root_type) == 0;
	return check_census(&census, err);
}

static int next_chunk(struct flow *flow, const unsigned char **ret, struct err *err)
{
	return unpack_ring_next(
		&flow->rings[unpack_frames_lane_at(&flow->frames, flow->done_bytes)], ret,
		err);
}

static void stop_children(const struct flow *flow)
{
	for (size_t i = 0; i < UNPACK_LANES; i++)
		unpack_ring_stop(&flow->rings[i]);
}

/* The other child verifies its last frame's checksum only after it has handed that frame over. */
static int check_frames(struct flow *flow, struct err *err)
{
	const size_t other =
		(unpack_frames_lane_at(&flow->frames, flow->done_bytes) + 1) %
		UNPACK_LANES;
	const unsigned char *chunk = NULL;
	const int len = flow->frames.count > 1
				? unpack_ring_next(&flow->rings[other], &chunk, err)
				: 0;

	if (len < 0)
		return len;
	return len || flow->frames.count != (flow->done_bytes + UNPACK_FRAME_BYTES - 1) /
						    UNPACK_FRAME_BYTES
		       ? err_set(err, E_ARCHIVE, "has frames that do not hold 8 MiB each")
		       : 0;
}

static int write_chunks(struct flow *flow, struct err *err)
{
	struct install_disk *disk = flow->disk;
	struct architecture_census census = {
		.counts[ARCH_INDEX] = 1}; /* a compressed root shows few binaries */
	const unsigned char *chunk = NULL;
	int len = next_chunk(flow, &chunk, err);

	if (len < 0)
		return len;
	if (flow->ret_bytes)
		return measure_head(flow, chunk, err);
	TRY(check_root_types(chunk, err));
	TRY((disk->slot ? slot_write_begin : install_disk_begin)(disk, chunk, err));
	flow->total_bytes = disk->spread.image_end_bytes;
	flow->done_bytes = (uint64_t)len;
	while (len == UNPACK_CHUNK_BYTES) {
		if (flow->done_bytes > disk->size_bytes + SLACK_BYTES)
			return err_set(
				err, E_ARCHIVE, "is far larger than its partitions");
		len = next_chunk(flow, &chunk, err);
		if (len < 0)
			return len;
		TRY((disk->slot ? slot_write_chunk : install_disk_write)(disk, chunk,
			(size_t)(len - len % disk->sector_bytes), flow->done_bytes, err));
		architecture_count(&census, chunk, (size_t)len);
		flow->done_bytes += (uint64_t)len;
	}
	if (flow->frames.count)
		TRY(check_frames(flow, err));
	return flow->done_bytes < flow->total_bytes
		       ? err_set(err, E_ARCHIVE, "ends before its last partition does")
		       : check_census(&census, err);
}

static void *run_writer(void *context)
{
	struct flow *flow = context;

	flow->failure.code = write_chunks(flow, &flow->failure);
	flow->has_ended = true;
	stop_children(flow);
	return NULL;
}

/* Nothing ends a write to a disk that is stuck, but the console says for which one the machine waits. */
static void join_writer(struct flow *flow)
{
	struct env *env = flow->context->env;
	const struct wait wait = {
		.what = flow->disk->choice->name, .since_ms = env->now_ms()};

	while (flow->has_writer && !flow->has_ended)
		env_wait(env, 10, &wait);
	if (flow->has_writer)
		(void)pthread_join(flow->writer, NULL);
	flow->has_writer = false;
	flow->has_ended = false;
}

static void end_pass(struct flow *flow)
{
	stop_children(flow);
	join_writer(flow);
	for (size_t i = 0; i < UNPACK_LANES; i++)
		unpack_ring_done(&flow->rings[i]);
	verify_sha256_free(&flow->sha);
}

/* Each pass has a new child: the bytes of the pass before were not the role's. */
static int begin_pass(struct flow *flow, struct err *err)
{
	int rc;

	if (flow->sha)
		return 0;
	flow->failure.code = 0;
	flow->done_bytes = flow->total_bytes = 0;
	TRY(verify_sha256_new(&flow->sha, err));
	flow->frames = (struct unpack_frames){.lane = 0};
	for (size_t i = 0; i < UNPACK_LANES; i++)
		TRY(unpack_ring_start(flow->context->env->sys, &flow->rings[i], err));
	rc = pthread_create(&flow->writer, NULL, run_writer, flow);
	flow->has_writer = rc == 0;
	return rc ? err_errno(err, rc, "start to write the image") : 0;
}

/* By the image's own table, which has its size also where the server does not tell one. An image
 * that the writer has refused is still fetched to its end, which may take minutes. */
static void show(void *context, uint64_t fetched, uint64_t size)
{
	struct flow *flow = context;
	uint64_t done = flow->done_bytes, total = flow->total_bytes;
	const char *what =
		flow->disk->is_rehearsal ? "verifying the image" : "writing the image";

	if (!flow->has_writer && flow->failure.code) {
		what = "reading the image for its digest";
		done = fetched;
		total = size;
	}
	if (flow->context->progress)
		flow->context->progress(flow->context->progress_context, what,
			done < total ? done : total, total);
}

/* Waits until the child takes bytes (POLLOUT) or has ended, while the network is kept up. */
static int await_child(struct flow *flow, short events, struct err *err)
{
	struct env *env = flow->context->env;
	struct wait wait = {.what = flow->disk->choice->name, .since_ms = env->now_ms()};
	struct pollfd feed = {
		.fd = flow->rings[flow->frames.lane].feed_fd, .events = events};
	uint64_t done = flow->done_bytes;

	while (poll(&feed, 1, TURN_MS) <= 0) {
		if (done != flow->done_bytes)
			wait.since_ms = env->now_ms();
		done = flow->done_bytes;
		if (env->now_ms() - wait.since_ms > STUCK_MS)
			return err_set(err, E_TIMEOUT,
				"nothing was written to %s for %u s; is it stuck?",
				wait.what, STUCK_MS / 1000U);
		env_wait(env, 0, &wait);
		show(flow, 0, 0);
	}
	return 0;
}

/* What is wrong with the image is said only once its digest is right: before that it may be the
 * fault of this server, and the role's next one is asked. */
static int check_writer(struct flow *flow, bool is_verified, struct err *err)
{
	join_writer(flow);
	if (flow->failure.code == -E_ARCHIVE && is_verified)
		return err_set(err, E_INSTALL,
			"the image %s; serve what `make image FROM=FILE` makes of the original, and put its URL and digest into the role",
			flow->failure.text);
	if (!flow->failure.code || flow->failure.code == -E_ARCHIVE ||
		(flow->failure.code == -E_INSTALL && !is_verified))
		return 0;
	*err = flow->failure;
	return err->code;
}

static int feed(void *context, const void *bytes, size_t len, struct err *err)
{
	struct flow *flow = context;

	TRY(begin_pass(flow, err));
	verify_sha256_update(flow->sha, bytes, len);
	for (size_t at = 0; at < len && flow->has_writer && !flow->frames.is_broken;) {
		ssize_t sent = send(flow->rings[flow->frames.lane].feed_fd,
			(const char *)bytes + at,
			unpack_frames_limit(&flow->frames, len - at),
			MSG_NOSIGNAL | MSG_DONTWAIT);

		if (sent >= 0) {
			unpack_frames_advance(
				&flow->frames, (const char *)bytes + at, (size_t)sent);
			at += (size_t)sent;
		} else if (errno == EAGAIN) {
			TRY(await_child(flow, POLLOUT, err));
		} else {
			stop_children(flow);
			TRY(check_writer(flow, false, err));
		}
	}
	return 0;
}

static int finish(void *context, struct err *err)
{
	struct flow *flow = context;
	char hex[65];

	TRY(begin_pass(flow, err)); /* of an empty file */
	TRY(verify_sha256_finish(flow->sha, hex, err));
	if (fetch_check_digest(&flow->stream, hex, flow->disk->role->image.sha256, err) <
		0) {
		end_pass(flow);
		return err->code;
	}
	if (flow->has_writer && flow->frames.count &&
		(flow->frames.left_bytes || flow->frames.mark_len))
		return err_set(err, E_INSTALL,
			"the image is damaged or cut short; serve what `make image FROM=FILE` makes of the original, and put its URL and digest into the role");
	for (size_t i = 0; i < UNPACK_LANES; i++)
		(void)shutdown(flow->rings[i].feed_fd, SHUT_WR);
	TRY(await_child(flow, 0, err));
	return check_writer(flow, true, err);
}

/* Returns 1 if the running OS has not downloaded the image, or if the file has been damaged since. */
static int feed_download(struct flow *flow, struct err *err)
{
	const struct artifact image = next_boot_os_image(flow->disk->role);
	struct env *env = flow->context->env;
	int fd CLEANUP(fd_close) = fs_open_file(env->target_fd, image.path, 0, NULL);
	char bytes[65536];
	bool is_current = false;
	int rc = 0;

	if (fd < 0 ||
		artifact_check(env, &image, &is_current, bytes, sizeof(bytes), NULL) <
			0 ||
		!is_current)
		return 1;
	flow->stream.url = image.path;
	for (ssize_t len; (len = read(fd, bytes, sizeof(bytes))) > 0;) {
		TRY(feed(flow, bytes, (size_t)len, err));
		show(flow, 0, 0);
	}
	rc = finish(flow, err);
	return rc == -E_DIGEST ? 1 : rc;
}

static int run_flow(struct step_context *context, struct install_disk *disk,
	uint64_t *ret_bytes, struct err *err)
{
	struct flow flow CLEANUP(end_pass) = {.context = context,
		.disk = disk,
		.ret_bytes = ret_bytes,
		.stream = {.urls = disk->role->image.url,
			.name = "the image",
			.limit = disk->size_bytes + SLACK_BYTES,
			.write = feed,
			.finish = finish,
			.context = &flow}};
	const struct fetch_progress progress = {show, &flow};
	const int rc = disk->slot ? feed_download(&flow, err) : 1;

	return rc <= 0 ? rc
		       : fetch_streams(context->fetch, &flow.stream, 1, &progress, err);
}

int install_stream(
	struct step_context *context, struct install_disk *disk, struct err *err)
{
	return run_flow(context, disk, NULL, err);
}

int install_measure(struct step_context *context, const struct role_install *role,
	uint64_t *ret_bytes, struct err *err)
{
	const struct install_choice choice = {.name = "the image's partition table"};
	struct install_disk disk = {.role = role,
		.choice = &choice,
		.is_rehearsal = true,
		.size_bytes = 1ULL << 40};
	const int rc = run_flow(context, &disk, ret_bytes, err);

	return rc == -ECANCELED ? 0 : rc;
}
