/* SPDX-License-Identifier: MIT */
/* The slot state's format, and what upgrade_next() decides from it. */
#include "unit/temp_root.h"

#include "member/upgrade/next.h"

#define FILL(text) memset(text, 'a', sizeof(text) - 1)

static void any_sector_round_trips(void **unused UNUSED)
{
	struct slots_state full = {.format = 9999999,
		.slot = SLOT_B,
		.size_mib = 9999999,
		.serial = 9999999,
		.is_mirrored = 9999999,
		.has_raid = 9999999,
		.next_has_raid = 9999999};
	char sector[SLOT_STATE_BYTES], again[SLOT_STATE_BYTES];
	unsigned int seed = 1, valid = 0;

	FILL(full.id);
	FILL(full.guid);
	FILL(full.pair);
	FILL(full.image);
	FILL(full.next_image);
	FILL(full.role);
	FILL(full.reason);
	for (int round = 0; round < 20000; round++) {
		struct slots_state state;

		slot_state_format(&full, sector);
		for (int i = round % 4; i > 0; i--)
			sector[(size_t)rand_r(&seed) % sizeof(sector)] =
				(char)rand_r(&seed);
		state = slot_state_parse(sector);
		if (round == 0)
			assert_string_equal(state.reason, full.reason);
		if (!state.format)
			continue;
		valid++;
		assert_in_range(state.slot, SLOT_A, SLOT_B);
		slot_state_format(&state, sector);
		state = slot_state_parse(sector);
		slot_state_format(&state, again);
		assert_memory_equal(sector, again, sizeof(sector));
		assert_null(memchr(sector, '\\', sizeof(sector)));
	}
	assert_in_range(valid, 10000, 19999);
}

static void a_reason_cannot_add_a_key(void **unused UNUSED)
{
	char sector[SLOT_STATE_BYTES];

	slot_state_format(
		&(struct slots_state){.format = 1, .slot = SLOT_A, .reason = "\nslot=4"},
		sector);
	assert_int_equal(slot_state_parse(sector).slot, SLOT_A);
}

/* A worker with this version, whose role, with the digest "new", asks for 1.34.1 and the image 00...0. */
static struct upgrade_next decide(const struct upgrade_records *records,
	enum upgrade_moment moment, const char *version)
{
	const struct str_path text = str_path(
		"{apiVersion: promenade/v1, kind: Role, name: w1, node: {engine: {name: containerd}, kubelet: {binary: /bin/kubelet}},"
		" os: {install: {image: {url: 'http://a/b', sha256: '%064d'}}},"
		" cluster: {action: join, endpoint: 'https://a:6443', version: '1.34.1', caCertHashes: ['sha256:%064d'], update: {}}}",
		0, 1);
	struct upgrade_facts facts = {.moment = moment,
		.member = {.joined = true, .role_name = "w1"},
		.role = "new",
		.boot = "now"};
	struct role role CLEANUP(role_done) = {.name = NULL};

	(void)str_copy(facts.member.kubernetes, sizeof(facts.member.kubernetes), version);
	assert_int_equal(role_parse(text.text, strlen(text.text), &role,
				 &(struct role_mistakes){.count = 0}, NULL),
		0);
	return upgrade_next(records, &facts, &role);
}

static const struct upgrade_records outdated = {.slot = SLOT_A,
	.slots = {.format = 1,
		.slot = SLOT_A,
		.guid = "0-0001",
		.image = "11",
		.next_image = "00",
		.role = "new"}};
static const struct turn_note rebooted = {
	.state = TURN_REBOOTS, .role = "new", .before = "old", .boot = "earlier"};

static void kubernetes_comes_first(void **unused UNUSED)
{
	struct upgrade_records records = outdated;

	assert_int_equal(decide(&records, UPGRADE_AT_BOOT, "1.33.1").action, NEXT_BEGIN);
	assert_int_equal(decide(&records, UPGRADE_AT_BOOT, "1.33.1").os, OS_POSTPONE);
	records.upgrade.state = UPGRADE_PROVEN;
	records.lock = rebooted;
	assert_int_equal(decide(&records, UPGRADE_AT_BOOT, "1.34.1").os, OS_POSTPONE);
	assert_int_equal(decide(&records, UPGRADE_AT_SETTLE, "1.34.1").lock, TURN_NONE);
	assert_int_equal(
		decide(&outdated, UPGRADE_AT_OFFER, "1.34.1").action, NEXT_TAKE_LOCK);
	assert_int_equal(decide(&outdated, UPGRADE_AT_BOOT, "1.34.1").os, OS_WRITE);
	assert_int_equal(
		decide(&outdated, UPGRADE_AT_STALE_BOOT, "1.34.1").os, OS_POSTPONE);
}

static void a_rollback_keeps_the_lock(void **unused UNUSED)
{
	struct upgrade_records records = outdated;

	records.lock = rebooted;
	records.slots.phase = SLOT_FAILED;
	assert_int_equal(decide(&records, UPGRADE_AT_SETTLE, "1.34.1").lock, TURN_KEPT);
	records.lock.state = TURN_KEPT;
	assert_int_equal(
		decide(&records, UPGRADE_AT_OFFER, "1.34.1").action, NEXT_REFUSE);
	records.lock.role[0] = records.slots.role[0] = 'x';
	assert_int_equal(
		decide(&records, UPGRADE_AT_OFFER, "1.34.1").action, NEXT_TAKE_LOCK);
	(void)str_copy(records.slots.image, sizeof(records.slots.image), "00");
	assert_int_equal(decide(&records, UPGRADE_AT_OFFER, "1.34.1").lock, TURN_NONE);
}

static void a_useless_reboot_is_not_repeated(void **unused UNUSED)
{
	struct upgrade_records records = outdated;

	records.lock = rebooted;
	(void)str_copy(records.lock.before, sizeof(records.lock.before), "new");
	assert_int_equal(decide(&records, UPGRADE_AT_SETTLE, "1.34.1").lock, TURN_MISSED);
}

static void a_reinstallation_is_no_update(void **unused UNUSED)
{
	struct upgrade_records records = outdated;

	(void)str_copy(records.slots.guid, sizeof(records.slots.guid), "0-0000");
	assert_int_equal(
		decide(&records, UPGRADE_AT_OFFER, "1.34.1").action, NEXT_END_LOCK);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(any_sector_round_trips),
		cmocka_unit_test(a_reason_cannot_add_a_key),
		cmocka_unit_test(kubernetes_comes_first),
		cmocka_unit_test(a_rollback_keeps_the_lock),
		cmocka_unit_test(a_useless_reboot_is_not_repeated),
		cmocka_unit_test(a_reinstallation_is_no_update)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
