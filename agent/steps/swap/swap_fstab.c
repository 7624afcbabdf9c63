/* SPDX-License-Identifier: MIT */
/* Swap in fstab, and swap partitions that systemd-gpt-auto-generator turns on when fstab has
 * no swap line. */
#include <string.h>

#include "formats/fstab.h"
#include "model/storage.h"
#include "steps/swap/swap_parts.h"

#define FSTAB "/etc/fstab"

/* SD_GPT_SWAP, uapi-group Discoverable Partitions Specification. */
#define GPT_SWAP "0657fd6d-a4ab-43c4-84e5-0933c84b4f4f"

static int has_swap_line(const struct buf *text, bool *ret)
{
	struct fstab fstab CLEANUP(fstab_done) = {NULL, 0};

	TRY(fstab_parse(buf_text(text), text->len, &fstab));
	*ret = false;
	for (size_t i = 0; i < fstab.count; i++)
		if (strcmp(fstab.items[i].type, "swap") == 0)
			*ret = true;
	return 0;
}

/* Adds a line for each GPT swap partition, when fstab has no swap line at all. */
static int suppress_gpt(
	const struct facts *facts, struct buf *text, struct strlist *changes)
{
	static const char comment[] =
		"# promenade: swap stays off. Without a swap line systemd would turn on every\n# partition of type swap by itself (systemd-gpt-auto-generator).\n";
	const char *intro = comment;
	const size_t own = text->len;
	bool found;
	const struct fact_partition *part;

	TRY(has_swap_line(text, &found));
	if (found)
		return 0;
	FOR_EACH_PARTITION (part, facts) {
		/* Halves of a mirror and two paths show one partition twice. */
		if (strcmp(part->part_type, GPT_SWAP) != 0 || !part->partuuid[0] ||
			strstr(buf_text(text) + own, part->partuuid))
			continue;
		if (text->len && text->bytes[text->len - 1] != '\n')
			buf_add_str(text, "\n");
		buf_printf(text, "%sPARTUUID=%s none swap noauto,nofail 0 0\n", intro,
			part->partuuid);
		intro = "";
		strlist_printf(changes, "noauto line added for GPT swap partition '%s'",
			part->path);
	}
	return 0;
}

int swap_edit_fstab(
	struct env *env, const struct facts *facts, struct edits *edits, struct err *err)
{
	struct buf before CLEANUP(buf_done) = BUF_INIT,
			  after CLEANUP(buf_done) = BUF_INIT;
	struct strlist changes CLEANUP(strlist_done) = STRLIST_INIT;

	TRY(env_read_optional(env, FSTAB, &before, err));
	TRY(OOM_IF(
		fstab_disable_swap(buf_text(&before), before.len, &after, &changes) < 0 ||
			suppress_gpt(facts, &after, &changes) < 0,
		err));
	edits_add_changed(edits, env, FSTAB, &after, &changes);
	return 0;
}
