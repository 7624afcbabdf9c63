/* SPDX-License-Identifier: MIT */
#include "site/rack/checkpoint.h"

#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "base/fs.h"
#include "crypto/verify.h"
#include "formats/json.h"
#include "record/record.h"
#include "site/rack/rack_store.h"

#define INTERVAL_BYTES (16 << 20)
/* The size at which `serve` rotates the log, and what may arrive until it does. */
#define REPLAY_BYTES_MAX (65 << 20)
#define STRANGER_KEPT_S 86400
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

/* A laptop that has netbooted once would otherwise stay on the page permanently. */
static void forget_strangers(struct rack *rack, int64_t heard_before)
{
	size_t kept = rack->named_count;

	for (size_t i = rack->named_count; i < rack->count; i++) {
		struct rack_machine *machine = &rack->machines[i];

		if (machine->heard >= heard_before) {
			rack->machines[kept++] = *machine;
			continue;
		}
		(void)json_object_del(rack->inventories, machine->ids[RACK_MAC]);
		json_decref(machine->nics);
	}
	rack->count = kept;
}

json_t *checkpoint_load(
	const struct site *site, struct rack *rack, struct loop_position *ret)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	int log CLEANUP(fd_close) = open_log(site);
	json_t *head CLEANUP(json_done) = NULL;
	struct stat status;

	*ret = (struct loop_position){.offset = 0};
	if (log < 0 || fstat(log, &status) < 0)
		return NULL;
	if (fs_read(site->fd, RECORD_SITE_CHECKPOINT, CHECKPOINT_BYTES_MAX, &text,
		    NULL) == 0) {
		char *rest = text.bytes, mark[65];
		off_t offset;

		head = json_loads(strsep(&rest, "\n"), 0, NULL);
		offset = json_integer_value(json_object_get(head, "offset"));
		if (rack_restore(rack, rest) && mark_log(log, offset, mark) &&
			strcmp(mark, json_text_at(head, "mark")) == 0)
			ret->offset = offset;
		forget_strangers(rack, (int64_t)time(NULL) - STRANGER_KEPT_S);
	}
	if (status.st_size - ret->offset > REPLAY_BYTES_MAX)
		ret->offset = status.st_size - REPLAY_BYTES_MAX;
	return json_incref(json_object_get(head, "pending"));
}

bool checkpoint_is_due(const struct loop_position *now, const struct loop_position *saved)
{
	return now->rotations != saved->rotations ||
	       now->offset - saved->offset >= INTERVAL_BYTES;
}

void checkpoint_save(
	const struct site *site, const struct rack *rack, off_t offset, json_t *pending)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	int log CLEANUP(fd_close) = open_log(site);
	char *more CLEANUP(str_free) = json_dumps(pending, JSON_COMPACT);
	struct err err = ERR_INIT;
	char mark[65] = "";

	(void)mark_log(log, offset,
		mark); /* fails if the log was just rotated, which is then read from its start */
	buf_printf(&text, "{\"offset\":%lld,\"mark\":\"%s\",\"pending\":%s}\n",
		(long long)offset, mark, more ? more : "{}");
	if (OOM_IF(rack_store(rack, &text) < 0, &err) < 0 ||
		record_write(site->env->sys, site->fd, RECORD_SITE_CHECKPOINT, &text,
			&err) < 0)
		screen_say_once(site->screen, "warning: %s", err.text);
}
