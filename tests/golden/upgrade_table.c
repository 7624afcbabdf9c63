/* SPDX-License-Identifier: MIT */
/*
 * Prints the transitions of upgrade_next() for upgrade.py, for every stored state of the upgrade and of the lock.
 * The machine is a worker, and its record is of an upgrade from 1.33.1 to 1.34.1. A role's digest is its version.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "member/upgrade/next.h"

#define OLD "1.33.1"
#define NEW "1.34.1"
#define HAS(word) (strstr(situation, word) != NULL)

static const char *const states[] = {UPGRADE_STATE_NAMES};
static const char *const locks[] = {TURN_STATE_NAMES};
static const char *const actions[] = {"nothing", "refuse", "join", "stay", "keep",
	"begin", "resume", "test-node", "record-verdict", "roll-back", "finish",
	"take-lock", "end-lock", "await-kured", "apply"};

static const struct moment {
	const char *name;
	const char *situations[28]; /* each begins with the role's version */
} moments[] = {
	[UPGRADE_AT_BOOT] = {"boot",
		{OLD, NEW, "1.34.2", (OLD " copy"), (NEW " copy"), "1.34.2 copy",
			(OLD " copy running"), "1.34.2 running", "1.34.2 denied",
			"1.34.2 renews-etcd", (NEW " newcomer"), (NEW " newcomer denied"),
			(NEW " newcomer kubeconfig denied"), (OLD " leave-due"),
			(OLD " settings"), (OLD " on-change rolled-back")}},
	[UPGRADE_AT_STALE_BOOT] = {"stale-boot",
		{OLD, (NEW " copy"), "1.34.2", (OLD " leave-due"),
			(OLD " leave-due leaving"), (OLD " has-left")}},
	[UPGRADE_AT_SETTLE] = {"settle",
		{OLD, NEW, (NEW " copy"), (NEW " same-boot"), (NEW " confirmed"),
			(NEW " denied"), (NEW " other-text"), (NEW " interrupted")}},
	[UPGRADE_AT_TIMER] = {"timer", {OLD, (OLD " same-boot")}},
	[UPGRADE_AT_OFFER] = {"offer",
		{OLD, NEW, "1.34.2", "1.34.2 denied", (OLD " generation"),
			(OLD " leave-due"), (NEW " kured"), (OLD " settings"),
			(OLD " revision"), (OLD " settings on-change"),
			(OLD " revision on-change"), (NEW " failed-drain"),
			(OLD " failed-drain"), (OLD " leave-due failed-drain"),
			(OLD " live"), (OLD " live on-change"),
			(OLD " live on-change copy"),
			(OLD " live on-change failed-drain"),
			(OLD " live on-change generation"),
			(OLD " live on-change rolled-back"), (NEW " live on-change"),
			(NEW " live version on-change"),
			(NEW " live version on-change denied"),
			(OLD " live version on-change")}},
};

static const char *shown(const char *state)
{
	return *state ? state : "none";
}

static void make_role(const char *situation, struct role *ret)
{
	struct err err = ERR_INIT;
	char text[512];

	(void)snprintf(text, sizeof(text),
		"{apiVersion: promenade/v1, kind: Role, name: w1, node: {engine: {name: containerd}, kubelet: {binary: /bin/kubelet}},"
		" cluster: {action: join, endpoint: 'https://192.0.2.1:6443', version: '%.6s', caCertHashes: ['sha256:%064d'],"
		" update: {generation: %d, kured: %s, onChange: %s}}}",
		situation, 1, HAS("generation"), HAS("kured") ? "true" : "false",
		HAS("on-change") ? "true" : "false");
	if (role_parse(text, strlen(text), ret, &(struct role_mistakes){.count = 0},
		    &err) < 0) {
		(void)fprintf(stderr, "%s\n", err.text);
		exit(2);
	}
}

static void print_row(size_t moment, size_t state, size_t lock, const char *situation)
{
	struct role role CLEANUP(role_done) = {.name = NULL};
	struct upgrade_records records = {
		.upgrade = {(enum upgrade_state)state, {.kubernetes = OLD},
			{.kubernetes = NEW}, .role = NEW, .boot = "1",
			.reason = "NotReady"},
		.lock = {(enum turn_state)lock, NEW, OLD, .boot = "1"},
		.has_copy = HAS("copy"),
		.has_live_change = HAS("interrupted")};
	struct upgrade_facts facts = {(enum upgrade_moment)moment,
		{.joined = !HAS("newcomer"),
			.has_kubeconfig = HAS("kubeconfig"),
			.is_leaving = HAS("leaving"),
			.kubernetes = OLD,
			.role_name = "w1",
			.role_version = OLD},
		.boot = {HAS("same-boot") ? '1' : '2'}, .leave_is_due = HAS("leave-due"),
		.has_other_settings = HAS("settings"),
		.has_other_revision = HAS("revision"), .is_live = HAS("live"),
		.has_live_version = HAS("version"), .has_left = HAS("has-left"),
		.is_running = HAS("running"), .renews_etcd = HAS("renews-etcd"),
		.kured_is_told = HAS("kured"),
		.has_answer = HAS("denied") || HAS("confirmed")};
	struct upgrade_next next;

	make_role(situation, &role);
	(void)str_copy(facts.role, sizeof(facts.role), role.cluster.version);
	if (state == UPGRADE_TRIAL || state == UPGRADE_PROVEN)
		(void)str_copy(facts.member.kubernetes, sizeof(NEW), NEW);
	if (state == UPGRADE_PROVEN)
		(void)str_copy(facts.member.role_version, sizeof(NEW), NEW);
	if (HAS("rolled-back")) {
		records.upgrade.to = records.upgrade.from;
		(void)str_copy(records.upgrade.role, sizeof(records.upgrade.role), OLD);
	}
	if (HAS("other-text"))
		(void)str_copy(records.lock.role, sizeof(records.lock.role), "other");
	if (HAS("denied"))
		(void)err_set(&facts.answer, E_NOT_YET, "denied");
	if (HAS("failed-drain"))
		(void)err_set(&facts.failed_drain, E_TIMEOUT, "not drained");
	next = upgrade_next(&records, &facts, &role);
	(void)printf("%s|%s|%s|%s|%s|%s|%s|%s%s%s%s%s%s%s|%s\n", moments[moment].name,
		shown(states[state]), shown(locks[lock]), situation, actions[next.action],
		shown(states[next.state]), shown(locks[next.lock]),
		next.action == NEXT_KEEP || next.action == NEXT_STAY ? next.version : "",
		next.action == NEXT_END_LOCK && next.lock != TURN_NONE ? next.lock_role
								       : "",
		next.upgrades ? " upgrades" : "", next.goes_back ? " goes-back" : "",
		next.leaves ? " leaves" : "", next.detaches ? " detaches" : "",
		next.reboots ? " reboots" : "", next.why.text);
}

int main(void)
{
	for (size_t moment = 0; moment < ARRAY_LEN(moments); moment++)
		for (size_t state = 0; state < ARRAY_LEN(states); state++)
			for (const char *const *at = moments[moment].situations; *at;
				at++)
				for (size_t lock = 0; lock < ARRAY_LEN(locks); lock++)
					print_row(moment, state, lock, *at);
	return 0;
}
