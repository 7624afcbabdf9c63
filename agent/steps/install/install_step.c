/* SPDX-License-Identifier: MIT */
/* Step install: the image of os.install goes onto the disk that model/install.h has chosen. Also the
 * record of the steps that follow once on the new OS. */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/fs.h"
#include "host/probe/block.h"
#include "host/probe/probe.h"
#include "host/volume/md.h"
#include "model/disk/slots.h"
#include "record/record.h"
#include "steps/install/artifact_probe.h"
#include "steps/install/install_parts.h"
#include "steps/ops.h"

/* Of arrays on arrays, as in the hash of a disk. */
#define DEPTH_MAX 4U

/* The choice by the disks as they are now. Caller facts_done()s ret_facts, also on failure. */
static int choose_again(struct step_context *context, struct facts *ret_facts,
	struct install_choice *ret, struct err *err)
{
	TRY(block_probe_again(context->env, context->facts, ret_facts, err));
	return install_choose(ret_facts, context->role, ret, err);
}

static int install_check(struct step_context *context, const struct step *step,
	struct step_report *ret, struct err *err)
{
	struct facts now CLEANUP(facts_done) = {.disk_count = 0};
	struct install_choice choice = context->plan->install;

	if (choice.action != INSTALL_KEEP)
		TRY(choose_again(context, &now, &choice, err));
	if (choice.action != INSTALL_KEEP)
		strlist_add(&ret->changes, step->reason);
	return 0;
}

/* The servers may have taken minutes, in which /dev/sda may have become another disk. */
static int pass_image(struct step_context *context, bool is_rehearsal, struct err *err)
{
	struct facts now CLEANUP(facts_done) = {.disk_count = 0};
	struct install_choice choice;
	struct install_disk disk CLEANUP(install_disk_done) = {.env = context->env,
		.facts = &now,
		.role = &context->role->os.install,
		.choice = &choice,
		.keeps_ids = role_root_is_named(&context->role->os.root) ||
			     slots_role_names_image_var(context->role),
		.is_rehearsal = is_rehearsal};

	TRY(choose_again(context, &now, &choice, err));
	if (strcmp(choice.hash, context->plan->install.hash) != 0)
		return err_set(err, E_NOT_YET,
			"the disks have changed since %s was chosen",
			context->plan->install.name);
	TRY(install_disk_open(&disk, err));
	TRY(install_stream(context, &disk, err));
	return is_rehearsal ? install_disk_judge(&disk, &context->role->os.root, err)
			    : install_disk_finish(&disk, err);
}

static bool replaces_other(const struct step_context *context)
{
	for (size_t i = 0; i < context->facts->disk_count; i++)
		if (install_replaces(&context->plan->install, &context->facts->disks[i]))
			return true;
	return false;
}

/* Adds the UUIDs of the running arrays that the disk is a member of, and of the arrays on those. */
static void list_arrays(const struct facts *facts, const struct fact_disk *disk,
	unsigned int depth, struct strlist *ret)
{
	for (size_t i = 0; i < disk->partition_count; i++) {
		const struct fact_partition *part = &disk->partitions[i];

		if (part->holder[0] && strcmp(part->type, "linux_raid_member") == 0)
			strlist_add(ret, part->uuid);
		for (size_t d = 0; d < facts->disk_count && depth < DEPTH_MAX; d++)
			if (install_is_made_of(&facts->disks[d], part))
				list_arrays(facts, &facts->disks[d], depth + 1, ret);
	}
}

/* The hash of the first disk covers its arrays, so those that it shared with an erased disk must start without that disk. */
static int restart_arrays(struct env *env, const struct strlist *uuids, struct err *err)
{
	struct facts now CLEANUP(facts_done) = {.disk_count = 0};

	TRY(OOM_IF(uuids->failed, err));
	for (size_t round = 0; env->initramfs && round < uuids->count; round++) {
		TRY(block_probe(env, &now, err));
		if (!md_start_degraded(env, &now, uuids))
			break;
	}
	return 0;
}

static int erase_others(struct step_context *context, struct err *err)
{
	const struct facts *facts = context->facts;
	struct strlist uuids CLEANUP(strlist_done) = STRLIST_INIT;

	for (size_t i = 0; i < facts->disk_count; i++) {
		if (!install_replaces(&context->plan->install, &facts->disks[i]))
			continue;
		TRY(install_erase(context->env, facts, &context->role->os.install,
			&facts->disks[i], err));
		list_arrays(facts, &facts->disks[i], 0, &uuids);
	}
	return restart_arrays(context->env, &uuids, err);
}

/* A digest is known only at the end of a download. So where that would be too late for an old OS,
 * the image is fetched twice. So it is after an attempt that has failed, or a bad image would be
 * written every few minutes until the disk is worn out. */
static int install_apply(
	struct step_context *context, const struct step *step UNUSED, struct err *err)
{
	const struct install_choice *choice = &context->plan->install;
	bool has_data = choice->action == INSTALL_DESTROY || replaces_other(context);
	bool is_first = !has_data &&
			strcmp(choice->disk->content, FACT_CONTENT_BLANK) == 0 &&
			!artifact_probe_is_doubtful(context->role->os.install.image.url);

	if (context->steps->check_install(context, has_data, err) < 0 ||
		(!is_first && pass_image(context, true, err) < 0))
		return err_wrap(err, "nothing was written");
	TRY(erase_others(context, err));
	return pass_image(context, false, err);
}

const struct step_ops step_install_ops = {
	.name = "install", .check = install_check, .apply = install_apply};

/* A record holds the GUID of the disk, because the image may have been taken from another machine
 * with that one's records. */
bool install_is_recorded(const struct step_context *context, const struct step *step)
{
	return probe_is_recorded(context->env->target_fd, step_kind_name(step->kind),
		context->plan->install.disk->table);
}

int install_check_once(struct step_context *context, const struct step *step,
	struct step_report *ret, struct err *err UNUSED)
{
	if (context->put_off.code)
		strlist_printf(&ret->warnings, "%s; the next boot tries again",
			context->put_off.text);
	else if (!install_is_recorded(context, step))
		strlist_add(&ret->changes, step->reason);
	context->put_off.code = 0;
	return 0;
}

int install_record(struct step_context *context, const struct step *step,
	const struct err *failure, struct err *err)
{
	const char *guid = context->plan->install.disk->table;

	if (failure) {
		context->put_off = *failure;
		return 0;
	}
	return env_write_record(context->env,
		PATH(RECORD_INSTALL "/%s", step_kind_name(step->kind)), BUF_OF(guid),
		err);
}

int install_read_table(const struct env *env, const struct fact_disk *disk,
	struct gpt *ret, struct err *err)
{
	int fd CLEANUP(fd_close) = fs_open(env->run_fd, disk->path, O_RDONLY);
	unsigned char *head = calloc(1, GPT_HEAD_BYTES);
	int rc = fd < 0 || !head || read(fd, head, GPT_HEAD_BYTES) < 0
			 ? err_errno(err, fd < 0 ? -fd : errno, "read")
			 : gpt_parse(head, ret, err);

	if (rc == 0)
		return 0;
	free(head);
	return err_wrap(err, "'%s'", disk->path);
}
