/* SPDX-License-Identifier: MIT */
/*
 * What the next netboot reads: the accepted role, which it uses when no server answers, and
 * the highest serial that was accepted. They are in /etc, because /var may be a file system
 * of its own that is not mounted yet.
 */
#include <errno.h>

#include "base/fs.h"
#include "record/history.h"
#include "record/record.h"
#include "steps/ops.h"
#include "steps/root/proof.h"

/* Keeps the role that the machine has its Kubernetes version from while the accepted role
 * asks for another version, or has one on trial (member/upgrade/member_version.h). It is added first, because the
 * accepted role takes its place. */
static int add_role_of_version(
	struct step_context *context, struct edits *edits, struct err *err)
{
	static const char path[] = RECORD_ROLE_OF_VERSION;
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	int fd = context->env->target_fd;
	int rc;

	if (!context->role->cluster.keeps_version && !context->plan->next.upgrades) {
		edits_add_absent(edits, path, "this machine has the role's version");
		return 0;
	}
	if (fs_exists(fd, path))
		return 0;
	rc = record_read(fd, RECORD_ROLE, &text, err);
	if (rc == 0)
		edits_add_record(edits, path, &text,
			"the role that this machine has its version from");
	return rc == -ENOENT ? 0 : rc;
}

/* The accepted role may have values that only the next netboot applies (member/live/live.h). */
static int add_role_of_boot(
	const struct step_context *context, struct edits *edits, struct err *err)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	const int fd = context->env->target_fd;

	if (!context->plan->live) {
		if (!context->is_stale)
			edits_add_absent(
				edits, RECORD_ROLE_OF_BOOT, "the whole role is applied");
		edits_add_absent(edits, RECORD_LIVE, "this replaces the live change");
		edits_add_absent(
			edits, RECORD_INTERRUPTIONS, "this replaces the live change");
	} else if (!fs_exists(fd, RECORD_ROLE_OF_BOOT)) {
		TRY(record_read(fd, RECORD_ROLE, &text, err));
		edits_add_record(edits, RECORD_ROLE_OF_BOOT, &text,
			"the role of the last netboot");
	}
	return 0;
}

/* A role without serial leaves the recorded serial as it is: else an older role that has one
 * would be accepted after it. */
static uint64_t add_serial(const struct step_context *context, struct edits *edits)
{
	static const char path[] = RECORD_SERIAL;
	uint64_t serial = context->role->serial;
	struct buf text CLEANUP(buf_done) = BUF_INIT;

	if (serial < context->facts->target.last_serial)
		serial = context->facts->target.last_serial;
	buf_printf(&text, "%llu\n", (unsigned long long)serial);
	if (serial)
		edits_add_record(edits, path, &text, "highest accepted serial");
	else
		edits_add_absent(edits, path, "it was another machine's");
	return serial;
}

/* Without a proof the role is believed only where no other disk holds an OS. */
static int add_proof(const struct step_context *context, const struct buf *role,
	uint64_t serial, struct edits *edits, struct err *err)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	char record[65];

	TRY(proof_record(context->facts, role, serial, record, err));
	TRY(proof_make(context->env, record, context->role_signature, &text, err));
	if (text.len)
		edits_add_record(
			edits, RECORD_PROOF, &text, "that this machine accepted it");
	else
		edits_add_absent(edits, RECORD_PROOF, "nothing proves the accepted role");
	return 0;
}

/* Only with a new role, so that a change to another machine's role writes nothing here. */
static int add_revision(const struct step_context *context, const struct buf *role,
	struct edits *edits, struct err *err)
{
	struct history site CLEANUP(history_done) = {.base = 0};
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	const int fd = context->env->target_fd;

	TRY(OOM_IF(
		context->site_history && history_parse(context->site_history, &site) < 0,
		err));
	if (!site.head || (fs_exists(fd, RECORD_ROLE_REVISION) &&
				  record_holds(fd, RECORD_ROLE, role)))
		return 0;
	buf_printf(&text, "%llu\n", (unsigned long long)site.head);
	edits_add_record(edits, RECORD_ROLE_REVISION, &text, "the revision of the site");
	return 0;
}

static int state_compute(struct step_context *context, struct edits *ret, struct err *err)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;

	if (!context->role_text)
		return err_set(
			err, E_BUG, "keep the accepted role: its text is not known");
	TRY(add_role_of_version(context, ret, err));
	buf_add(&text, context->role_text, context->role_len);
	TRY(add_revision(context, &text, ret, err));
	TRY(add_role_of_boot(context, ret, err));
	edits_add_record(ret, RECORD_ROLE, &text, "the accepted role");
	return add_proof(context, &text, add_serial(context, ret), ret, err);
}

/* Whether another init than systemd starts the services: OpenRC, sysvinit or runit. */
static bool has_other_init(int fd)
{
	return !fs_exists(fd, "/usr/lib/systemd/systemd") &&
	       !fs_exists(fd, "/lib/systemd/systemd") &&
	       (fs_exists(fd, "/etc/inittab") || fs_exists(fd, "/etc/runit"));
}

/* Here, because every role has this step. */
static int state_check(struct step_context *context, const struct step *step UNUSED,
	struct step_report *ret, struct err *err UNUSED)
{
	const struct role_node *node = &context->role->node;

	if ((node->kubelet.present || node->unit_count) &&
		has_other_init(context->env->target_fd))
		strlist_printf(&ret->warnings,
			"the installed OS has no systemd, so that nothing starts kubelet and the units of the role: have its own init start them, or install an OS with systemd");
	return 0;
}

const struct step_ops step_state_ops = {.name = "state",
	.writes_target = true,
	.compute = state_compute,
	.check = state_check};
