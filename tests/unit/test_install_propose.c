/* SPDX-License-Identifier: MIT */
/* Which used disk bmc.eraseOnce may approve. */
#include "unit/temp_root.h"

#include "model/install.h"

static const char *propose(const struct facts *facts, struct role_install install)
{
	struct install_offer offer;

	return install_offer_used(facts, install_propose(facts, &install), &offer)
		       ? offer.id
		       : "";
}

static void only_an_unambiguous_foreign_disk(void **state UNUSED)
{
	struct fact_disk disks[] = {{.path = "/dev/sda",
					    .serial = "large",
					    .kind = "ssd",
					    .size_bytes = 9ULL << 30,
					    .content = "0123"},
		{.path = "/dev/sdb",
			.serial = "small",
			.kind = "ssd",
			.size_bytes = 4ULL << 30,
			.content = "4567"}};
	const struct facts facts = {.disks = disks, .disk_count = ARRAY_LEN(disks)};
	const struct role_install smallest = {.disk.pick = ROLE_PICK_SMALLEST},
				  named = {.disk.serial = disks[0].serial};

	assert_string_equal(
		propose(&facts, (struct role_install){.disk.pick = ROLE_PICK_ONLY}), "");
	assert_string_equal(propose(&facts, smallest), "small");
	assert_string_equal(propose(&facts, named), "large");
	(void)str_copy(disks[0].content, sizeof(disks[0].content), FACT_CONTENT_BLANK);
	assert_string_equal(propose(&facts, smallest), "");
	(void)str_copy(disks[0].content, sizeof(disks[0].content), "0123");
	assert_int_equal(install_make_guid(&facts, disks, 1, 1, disks[0].table, NULL), 0);
	assert_string_equal(propose(&facts, smallest), "");
	assert_string_equal(propose(&facts, named), "");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(only_an_unambiguous_foreign_disk)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
