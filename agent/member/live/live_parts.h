/* SPDX-License-Identifier: MIT */
/* What live.c shares with live_upgrade.c, which has the additions for another version of Kubernetes. */
#ifndef PROMENADE_MEMBER_LIVE_LIVE_PARTS_H
#define PROMENADE_MEMBER_LIVE_LIVE_PARTS_H

#include "member/live/live.h"
#include "steps/step.h"

#define FILE_STEPS                                                                       \
	(STEP_BIT(SSH_KEYS) | STEP_BIT(ENGINE) | STEP_BIT(IMAGES) | STEP_BIT(KUBELET) |  \
		STEP_BIT(TIMER) | STEP_BIT(FILES) | STEP_BIT(UNITS) | STEP_BIT(SYSCTL) | \
		STEP_BIT(TIME) | STEP_BIT(SECRETS) | STEP_BIT(REGISTRIES) |              \
		STEP_BIT(LEFTOVERS))
/* The step runtime replaces kubectl. It runs only after the trial, so that a rollback need not download the previous one. */
#define BINARY_STEPS (STEP_BIT(ARTIFACTS) | STEP_BIT(RUNTIME))

/* Each has the digest of the role whose downloads are complete. */
#define STAGED_PATH "run/promenade/update-staged"
#define BOOT_STAGED_PATH "run/promenade/update-staged-for-boot"

/* One run of the engine. Starts zeroed, and stays where it is. */
struct live_pass {
	struct role role;
	struct plan plan;
	struct step_context context;
};

/* Frees the role. */
void live_pass_done(struct live_pass *pass);

/* Plans these steps for a role's text. Errors: E_ROLE, errno. */
int live_pass_begin(struct live *live, const struct buf *text, uint64_t steps,
	struct live_pass *ret, struct err *err) MUST_USE;

/* The same, and runs them. Errors: also those of run_plan(). */
int live_pass_run(struct live *live, const struct buf *text, uint64_t steps,
	struct live_pass *pass, struct err *err) MUST_USE;

/* The record of a trial of the offer, from the versions that the machine has now. Errors: those of survey_read(). */
int live_make_record(
	const struct live *live, struct upgrade_record *ret, struct err *err) MUST_USE;

/* True if the offer takes the control plane's images from another registry than the role in effect, which only a netboot changes. */
bool live_upgrade_moves_images(
	const struct live *live, const struct role *effective) MUST_USE;

/* Checks the steps and downloads their files, once for each role. Returns and fails as live_prepare(). */
int live_upgrade_prepare(struct live *live, struct err *err) MUST_USE;

/* Does all that the previous version does not notice, and then stops that version if the minor changes. Adds to *steps what the
 * switch needs. Errors: as live_apply(). */
int live_upgrade_begin(struct live *live, struct health *health, uint64_t *steps,
	struct err *err) MUST_USE;

/* Before a rollback restores the copy: stops the containers of another minor version. */
void live_upgrade_stop(struct live *live, const struct health *health);

#endif
