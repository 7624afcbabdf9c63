/* SPDX-License-Identifier: MIT */
#include "site/serve/checkpoint.h"

#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/fs.h"
#include "crypto/verify.h"
#include "formats/json.h"
#include "record/record.h"
#include "site/rack/rack_store.h"

#define INTERVAL_BYTES (16 << 20)
/* The size at which `serve` rotates the log, and what may arrive until it does. */
#define REPLAY_BYTES_MAX (65 << 20)
#define CHECKPOINT_BYTES_MAX (128U << 20)

/* The log is recognized by the bytes before the offset, because a copy of the site directory has other inodes. */
static bool mark_log(int fd, off_t offset, char ret[65])
{
	char bytes[4096];
	const off_t len = offset < (off_t)sizeof(bytes) ? offset : (off_t)sizeof(bytes);

	return offset >= 0 && pread(fd, bytes, (size_t)len, offset - len) == len &&
	       verify_sha256_of(bytes, (size_t)len, ret, NULL) == 0;
}

static int open_log(const struct site *site)
{
	return openat(site->fd, RECORD_SITE_LOG, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
}

void checkpoint_load(
	const struct site *site, struct rack *rack, struct loop_position *ret)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	int log CLEANUP(fd_close) = open_log(site);
	struct stat status;

	*ret = (struct loop_position){.offset = 0};
	if (log < 0 || fstat(log, &status) < 0)
		return;
	if (fs_read(site->fd, RECORD_SITE_CHECKPOINT, CHECKPOINT_BYTES_MAX, &text,
		    NULL) == 0) {
		char *rest = text.bytes, mark[65];
		json_t *head CLEANUP(json_done) =
			json_loads(strsep(&rest, "\n"), 0, NULL);
		const off_t offset = json_integer_value(json_object_get(head, "offset"));

		if (rack_restore(rack, rest) && mark_log(log, offset, mark) &&
			strcmp(mark, json_text_at(head, "mark")) == 0)
			ret->offset = offset;
	}
	if (status.st_size - ret->offset > REPLAY_BYTES_MAX)
		ret->offset = status.st_size - REPLAY_BYTES_MAX;
}

void checkpoint_save(const struct site *site, const struct rack *rack,
	const struct loop_position *now, struct loop_position *saved)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	int log CLEANUP(fd_close) = -1;
	struct err err = ERR_INIT;
	char mark[65];

	if (now->rotations == saved->rotations &&
		now->offset - saved->offset < INTERVAL_BYTES)
		return;
	*saved = *now;
	log = open_log(site);
	if (log < 0 || !mark_log(log, now->offset, mark))
		return;
	buf_printf(&text, "{\"offset\":%lld,\"mark\":\"%s\"}\n", (long long)now->offset,
		mark);
	if (OOM_IF(rack_store(rack, &text) < 0, &err) < 0 ||
		record_write(site->env->sys, site->fd, RECORD_SITE_CHECKPOINT, &text,
			&err) < 0)
		screen_say_once(site->screen, "warning: %s", err.text);
}
