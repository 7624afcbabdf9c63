/* SPDX-License-Identifier: MIT */
/* A live change accepts a whole role, including keys that only a netboot applies. The operator may withdraw those again, so a
 * boot that cannot ask the server must not act on them. */
#include "member/upgrade/member_version.h"
#include "record/record.h"
#include "unit/temp_root.h"

#define HEAD "apiVersion: promenade/v1\nkind: Role\nname: cp1\ncluster:\n  action: none\n"

static unsigned int recovery_of_boot(bool is_stale)
{
	const struct buf *accepted =
		BUF_OF(HEAD "  recover: {id: 2, on: cp1, file: /a.db}\n");
	struct version_choice choice = {.role.name = NULL};
	struct role role CLEANUP(role_done) = {.name = NULL};
	struct err err = ERR_INIT;
	struct temp_root root;

	temp_root_open(&root);
	assert_int_equal(env_set_target(&root.env, root.path, &err), 0);
	assert_int_equal(
		env_write_record(&root.env, RECORD_ROLE_OF_BOOT, BUF_OF(HEAD), &err), 0);
	assert_int_equal(role_parse_known(accepted, &role, NULL, &err), 0);
	assert_int_equal(
		version_choose(&root.env, &role, accepted, is_stale, &choice, &err), 0);
	const unsigned int id = choice.role.cluster.recover.id;

	role_done(&choice.role);
	temp_root_close(&root);
	return id;
}

static void only_the_server_starts_a_recovery(void **state UNUSED)
{
	assert_int_equal(recovery_of_boot(false), 2);
	assert_int_equal(recovery_of_boot(true), 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(only_the_server_starts_a_recovery)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
