/* SPDX-License-Identifier: MIT */
/* The step `mirror` adds the second disk. A new mirror starts out degraded, so its creation is a rebuild too. */
#include "steps/ops.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "base/fs.h"
#include "base/random.h"
#include "formats/gpt.h"
#include "model/disk/slot_state.h"
#include "host/probe/block.h"
#include "host/volume/mirror.h"
#include "host/volume/slot_store.h"
#include "model/disk/disk_rule.h"
#include "model/disk/disk_search.h"
#include "model/facts.h"
#include "model/disk/slots.h"
#include "model/storage.h"
#include "steps/install/data_parts.h"
#include "steps/install/install_parts.h"
#include "steps/install/mirror_prepare.h"
#include "steps/install/slot_parts.h"

#define ARRAYS (SLOT_VAR - SLOT_A + 1)

struct mirror {
	struct step_context *context;
	struct facts facts;
	struct data_claims claims;
	const struct fact_disk *own;
	const struct fact_disk *half; /* has its partitions, and may join the arrays */
	const struct fact_disk *replacement; /* must be partitioned first */
	struct err why; /* there is neither, although one is needed */
};

static void mirror_done(struct mirror *mirror)
{
	facts_done(&mirror->facts);
	data_claims_done(&mirror->claims);
}

static bool is_member(
	const struct mirror *mirror, const struct fact_disk *disk, unsigned int number)
{
	const char *array = slots_device(&mirror->facts, mirror->own, number);

	return array && strcmp(slots_partition(disk, number)->holder, array) == 0;
}

static unsigned int count_members(
	const struct mirror *mirror, const struct fact_disk *disk)
{
	unsigned int count = 0;

	for (unsigned int number = SLOT_A; number <= SLOT_VAR; number++)
		count += is_member(mirror, disk, number);
	return count;
}

/* True if the disk can only be behind the arrays, so that overwriting it loses nothing. */
static bool may_rejoin(const struct mirror *mirror, const struct fact_disk *disk)
{
	for (unsigned int number = SLOT_A; number <= SLOT_VAR; number++) {
		const struct fact_partition *part = slots_partition(disk, number);

		if (!is_member(mirror, disk, number) &&
			number != slot_state_idle(&disk->slots) &&
			(mirror_ran_alone(mirror->context->env, part) ||
				storage_is_root_type(part->type)))
			return false;
	}
	return strcmp(disk->slots.pair, mirror->own->slots.pair) == 0;
}

static bool is_taken(const void *context, const struct fact_disk *disk)
{
	const struct mirror *mirror = context;

	return !disk_given_name(&mirror->context->role->os.install.mirror) &&
	       (disk_is_data(disk) || data_claims_find(&mirror->claims, disk));
}

static int find_second(struct mirror *mirror, struct err *err)
{
	const struct role_install *install = &mirror->context->role->os.install;
	struct disk_search search =
		disk_search_mirror(&mirror->facts, install, mirror->own, false);
	const struct fact_disk *half = NULL, *spare;

	for (size_t i = 0; i < mirror->facts.disk_count; i++) {
		const struct fact_disk *disk = &mirror->facts.disks[i];

		if (disk != mirror->own && slots_is_half(mirror->own, disk) &&
			may_rejoin(mirror, disk))
			half = disk;
	}
	if ((half && count_members(mirror, half) + count_members(mirror, mirror->own) ==
			     2 * ARRAYS) ||
		mirror_get_health(mirror->context->env, &mirror->facts, mirror->own) !=
			MIRROR_DEGRADED)
		return 0;
	if (mirror->context->is_stale || !install->mirror.present)
		return err_set(err, E_NOT_YET,
			"a rebuild needs a role from the boot server, with os.install.mirror");
	if (!may_rejoin(mirror, mirror->own) ||
		(!half && count_members(mirror, mirror->own) < ARRAYS))
		return err_set(err, E_ROOT,
			"%s is not in all of its arrays; see /proc/mdstat",
			mirror->own->path);
	mirror->half = half;
	if (half)
		return 0;
	search.is_taken = is_taken;
	search.context = mirror;
	TRY(mirror_find_spare(mirror->context->env, &search, &spare, err));
	if (!disk_given_name(&install->mirror))
		TRY(data_claims_check_unparsed(&mirror->claims, spare, err));
	mirror->replacement = spare;
	return 0;
}

static int survey(struct step_context *context, struct mirror *ret, struct err *err)
{
	mirror_done(ret);
	*ret = (struct mirror){.context = context};
	TRY(block_probe_again(context->env, context->facts, &ret->facts, err));
	TRY(data_claims_read(context->env, &ret->claims, err));
	ret->own = slot_store_find(&ret->facts, context->plan->install.disk->slots.id);
	if (ret->own && ret->own->slots.is_mirrored)
		IGNORE_RESULT(find_second(ret, &ret->why));
	else if (ret->own && ret->own->slots.has_raid)
		IGNORE_RESULT(mirror_find_second(context->env, &ret->facts,
			&context->role->os.install, ret->own, &ret->why));
	return 0;
}

/* Copies the boot loaders, and clears both ends of the other partitions. */
static int copy_start(struct install_disk *disk, int from, struct err *err)
{
	unsigned char *buffer = disk->memory + GPT_HEAD_BYTES;
	struct gpt_partition part;

	TRY(slot_renew_partuuids(&disk->gpt, err));
	for (unsigned int number = 1; number <= SLOT_VAR; number++) {
		if (!gpt_partition(&disk->gpt, number, &part))
			continue;
		memset(buffer, 0, GPT_HEAD_BYTES);
		for (uint64_t at = 0; at < part.size_bytes;
			at += number < SLOT_A ? GPT_HEAD_BYTES
					      : part.size_bytes - GPT_HEAD_BYTES) {
			if (number < SLOT_A &&
				pread(from, buffer, GPT_HEAD_BYTES,
					(off_t)(part.start_bytes + at)) != GPT_HEAD_BYTES)
				return err_errno(err, EIO, "read the boot loader");
			TRY(install_disk_put(disk, buffer, GPT_HEAD_BYTES,
				part.start_bytes + at, err));
		}
	}
	return 0;
}

/* As in an installation, the disk counts as blank until the last write. */
static int partition(const struct mirror *mirror, struct err *err)
{
	struct env *env = mirror->context->env;
	const struct role_install *install = &mirror->context->role->os.install;
	struct install_choice choice = {.disk = mirror->replacement,
		.action = INSTALL_DESTROY,
		.approval =
			disk_find_approval(&mirror->facts, install, mirror->replacement)};
	struct install_disk disk CLEANUP(install_disk_done) = {
		.env = env, .facts = &mirror->facts, .role = install, .choice = &choice};
	int from CLEANUP(fd_close) = fs_open(env->run_fd, mirror->own->path, O_RDONLY);
	struct slots_state state = mirror->own->slots;
	char guid[GPT_GUID_SIZE];

	disk_describe(&mirror->facts, choice.disk, choice.name, sizeof(choice.name));
	TRY(random_hex(state.pair, sizeof(state.pair), err));
	TRY(random_uuid(guid, err));
	TRY(install_disk_open(&disk, err));
	if (pread(from, disk.memory, GPT_HEAD_BYTES, 0) != GPT_HEAD_BYTES ||
		gpt_parse(disk.memory, &disk.gpt, err) < 0)
		return err_errno(
			err, EIO, "read the partition table of %s", mirror->own->path);
	for (unsigned int number = SLOT_VAR + 1; gpt_entry(&disk.gpt, number); number++)
		memset(gpt_entry(&disk.gpt, number), 0, GPT_ENTRY_BYTES);
	disk.gpt.last = SLOT_VAR;
	disk.gpt.end_bytes = slots_partition(mirror->own, SLOT_VAR)->start_bytes +
			     slots_partition(mirror->own, SLOT_VAR)->size_bytes;
	TRY(install_disk_blank(&disk, err));
	TRY(copy_start(&disk, from, err));
	/* The new pair shuts out a half that is only loose, so it waits until the spare has proved usable. */
	TRY(slot_store_write(env, &state, err));
	state.serial++; /* still lower than that of the first disk */
	slot_state_format(&state, disk.memory + SLOT_STATE_OFFSET);
	return install_disk_commit(&disk,
		&(struct gpt_disk){.size_bytes = disk.size_bytes, .guid = guid}, err);
}

static int rebuild(struct step_context *context, struct err *err)
{
	struct mirror mirror CLEANUP(mirror_done) = {.own = NULL};

	TRY(survey(context, &mirror, err));
	if (mirror.replacement) {
		TRY(partition(&mirror, err));
		TRY(survey(context, &mirror, err));
	}
	if (!mirror.half)
		return err_set(err, E_NOT_YET, "the second disk has disappeared");

	/* The kernel rebuilds one array at a time. */
	const unsigned int order[] = {
		mirror.own->slots.slot, SLOT_VAR, slot_state_idle(&mirror.own->slots)};
	struct slots_state state = mirror.own->slots;
	char sector[SLOT_STATE_BYTES];

	/* A half that was away may still name the slot of an earlier OS. */
	state.serial -= state.serial > 0;
	slot_state_format(&state, sector);
	if (!is_member(&mirror, mirror.half, state.slot))
		TRY(block_write(context->env, mirror.half->path,
			BUF_VIEW(sector, sizeof(sector)), SLOT_STATE_OFFSET, err));
	for (size_t i = 0; i < ARRAY_LEN(order); i++) {
		const struct fact_partition *own = slots_partition(mirror.own, order[i]),
					    *other = slots_partition(
						    mirror.half, order[i]);
		const bool has_own = is_member(&mirror, mirror.own, order[i]);

		if (!has_own || !is_member(&mirror, mirror.half, order[i]))
			TRY(mirror_add(context->env, has_own ? own : other,
				has_own ? other : own, err));
	}
	return slot_store_write(context->env, &state, err);
}

static int mirror_check(struct step_context *context, const struct step *step UNUSED,
	struct step_report *ret, struct err *err)
{
	struct mirror mirror CLEANUP(mirror_done) = {.own = NULL};

	TRY(survey(context, &mirror, err));
	if (context->put_off.code)
		mirror.why = context->put_off;
	context->put_off.code = 0;
	if (!mirror.own || !mirror.own->slots.is_mirrored)
		strlist_printf(&ret->warnings, "the OS is not mirrored: %s",
			mirror.why.code
				? mirror.why.text
				: "os.install.mirror needs the node OS or an image built like it, with mdadm in its initramfs, 1 MiB free after each file system, and both disks present early in the boot");
	else if (mirror.why.code)
		strlist_printf(
			&ret->warnings, "the mirror is degraded: %s", mirror.why.text);
	else if (mirror.half || mirror.replacement)
		strlist_printf(&ret->changes, "add %s to the mirror",
			(mirror.half ? mirror.half : mirror.replacement)->path);
	else if (!context->role->os.install.mirror.present)
		strlist_add(&ret->warnings,
			"the OS stays mirrored until it is reinstalled, but without os.install.mirror a failed disk is not replaced");
	return 0;
}

/* A second disk that fails must not keep the machine from running on the first. */
static int mirror_apply(struct step_context *context, const struct step *step UNUSED,
	struct err *err UNUSED)
{
	context->put_off.code = rebuild(context, &context->put_off);
	return 0;
}

const struct step_ops step_mirror_ops = {.name = "mirror",
	.writes_target = true,
	.check = mirror_check,
	.apply = mirror_apply};
