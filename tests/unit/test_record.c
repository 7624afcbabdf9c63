/* SPDX-License-Identifier: MIT */
/* record/: the modes of the table, and what each event forgets. */
#include "unit/temp_root.h"

#include "record/format.h"

static const char *const stored[] = {RECORD_SERIAL, RECORD_PROOF, RECORD_ROLE,
	RECORD_UPGRADE, RECORD_TURN, (RECORD_UPGRADE_COPY "/files/kubelet"),
	(RECORD_ETCD "/backups/1.db"), RECORD_MADE};

/* expected has a 1 for each of `stored` that must remain. scopes 0 stands for a clone. */
static void check_forget(
	const char *membership, unsigned int scopes, const char *expected)
{
	char left[ARRAY_LEN(stored) + 1] = "";
	struct temp_root root;
	int fd;

	temp_root_open(&root);
	fd = root.env.run_fd;
	temp_root_text(&root, membership + 1, "node=n1\n");
	for (size_t i = 0; i < ARRAY_LEN(stored); i++)
		temp_root_text(&root, stored[i] + 1, "x");
	assert_int_equal(record_forget(root.env.sys, fd,
				 scopes ? scopes : record_scopes_of_clone(fd), NULL),
		0);
	for (size_t i = 0; i < ARRAY_LEN(stored); i++)
		left[i] = fs_exists(fd, stored[i]) ? '1' : '0';
	assert_string_equal(left, expected);
	assert_int_equal(fs_exists(fd, membership), !scopes);
	temp_root_close(&root);
}

static void forgets_by_scope(void **state UNUSED)
{
	check_forget(RECORD_WORKER, 0, "00000011");
	check_forget(RECORD_CONTROL_PLANE, 0, "00111111");
	check_forget(RECORD_GENESIS, 0, "00111111");
	check_forget(RECORD_BOOTSTRAP, RECORD_SCOPE_CLUSTER, "11100001");
}

static void knows_only_the_table(void **state UNUSED)
{
	assert_int_equal(record_mode("serve/www/vmlinuz"), 0644);
	assert_int_equal(record_mode("serve/tls/ca.pem"), 0600);
	assert_int_equal(record_mode("/data/etcd/promenade-join"), 0644);
	assert_int_equal(record_mode("released/promenade-join"), 0600);
	assert_int_equal(
		record_write(sys_refusing(), -1, RECORD_ROLE ".old", BUF_OF(""), NULL),
		-E_BUG);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(forgets_by_scope),
		cmocka_unit_test(knows_only_the_table)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
