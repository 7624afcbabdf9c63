/* SPDX-License-Identifier: MIT */
/* model/raid on the superblocks that mdadm and the kernel have written: a file of
 * tests/fuzz/corpus/raid has those of one array's members, each behind its length. */
#include "unit/temp_root.h"

#include "host/volume/mirror.h"
#include "model/raid.h"

#define CORPUS "tests/fuzz/corpus/raid/"

/* Reads the members whose letter is in letters: 'a' is the first. */
static size_t read_members(
	const char *name, const char *letters, struct raid_member *members)
{
	static struct fact_partition parts[] = {{.path = "/dev/sda"},
		{.path = "/dev/sdb"}, {.path = "/dev/sdc"}, {.path = "/dev/sdd"},
		{.path = "/dev/sde"}};
	char path[128];
	size_t count = 0;
	int high;

	(void)snprintf(path, sizeof(path), CORPUS "%s", name);
	FILE *file = fopen(path, "re");

	assert_non_null(file);
	for (size_t i = 0; (high = fgetc(file)) != EOF; i++) {
		size_t len = (size_t)high << 8 | (size_t)fgetc(file);
		uint8_t super[RAID_SUPER_SIZE] = {0};
		uint64_t sector;

		assert_int_equal(fread(super, 1, len, file), len);
		if (!strchr(letters, 'a' + (int)i))
			continue;
		members[count].part = &parts[i];
		memcpy(&sector, &super[144], sizeof(sector)); /* super_offset */
		assert_true(raid_read(super, sector * 512, &members[count++]));
	}
	(void)fclose(file);
	return count;
}

static void test_verdicts(void **state)
{
	static const struct {
		const char *array, *members;
		enum raid_lack lack;
		unsigned int use;
		const char *says; /* NULL: nothing */
	} rows[] = {
		{"mirror", "ab", RAID_LACK_NOTHING, 3, NULL},
		{"mirror", "b", RAID_LACK_NOTHING, 0,
			"device 0 (of 0 to 1) is missing and may have newer data"},
		{"mirror", "b", RAID_LACK_OLD, 0, "`os.degraded: allow`"},
		{"mirror", "b", RAID_LACK_ANY, 1, "device 0 (of 0 to 1) is missing"},
		{"bitmap", "ab", RAID_LACK_NOTHING, 3, NULL},
		{"end", "ab", RAID_LACK_NOTHING, 3, NULL},
		{"start", "ab", RAID_LACK_NOTHING, 3, NULL},
		{"old", "ab", RAID_LACK_NOTHING, 3, NULL},
		{"old", "a", RAID_LACK_OLD, 0, "device 1 (of 0 to 1) is missing"},
		/* Its device 1 has failed, and the array was written after that. */
		{"stale", "ab", RAID_LACK_NOTHING, 1, "device 1 (of 0 to 1)"},
		{"stale", "a", RAID_LACK_NOTHING, 1, "device 1 (of 0 to 1)"},
		{"stale", "b", RAID_LACK_OLD, 0,
			"device 0 (of 0 to 1) is missing and may have newer data"},
		{"old-stale", "ab", RAID_LACK_NOTHING, 1, "device 1 (of 0 to 1)"},
		{"old-stale", "b", RAID_LACK_OLD, 0, "may have newer data"},
		{"alone", "ab", RAID_LACK_ANY, 0,
			"/dev/sda and /dev/sdb were each written without the other"},
		{"alone", "b", RAID_LACK_NOTHING, 1, "device 0 (of 0 to 1)"},
		/* /dev/sdc has taken the place of /dev/sdb. */
		{"replaced", "abc", RAID_LACK_NOTHING, 5, NULL},
		{"replaced", "bc", RAID_LACK_OLD, 0,
			"device 0 (of 0 to 1) is missing and may have newer data"},
		{"recovering", "ab", RAID_LACK_NOTHING, 3,
			"device 1 (of 0 to 1) is missing, has failed or is being rebuilt"},
		{"recovering", "b", RAID_LACK_ANY, 0, "the others have not all data"},
		{"stripe", "ab", RAID_LACK_NOTHING, 3, NULL},
		{"stripe", "a", RAID_LACK_ANY, 0,
			"device 1 (of 0 to 1) is missing or has failed"},
		/* /dev/sde is a spare. */
		{"raid10", "abcde", RAID_LACK_NOTHING, 31, NULL},
		{"raid10", "e", RAID_LACK_ANY, 0, "device 0, 1, 2, 3 (of 0 to 3)"},
		{"raid10", "abc", RAID_LACK_NOTHING, 0,
			"device 3 (of 0 to 3) is missing: connect it"},
		{"raid10", "abc", RAID_LACK_OLD, 7, "device 3 (of 0 to 3)"},
		{"raid10", "ac", RAID_LACK_OLD, 0,
			"device 1, 3 (of 0 to 3) is missing and may have newer"},
		{"raid10", "ac", RAID_LACK_ANY, 3, "device 1, 3 (of 0 to 3)"},
		/* Here only the kernel knows that these two have the same data. */
		{"raid10", "ab", RAID_LACK_ANY, 3, "device 2, 3 (of 0 to 3)"},
		{"raid10-far", "bc", RAID_LACK_OLD, 3, "device 0 (of 0 to 2)"},
		{"raid10-far", "c", RAID_LACK_ANY, 0, "the others have not all data"},
		{"raid6-degraded", "abc", RAID_LACK_NOTHING, 7, "device 3 (of 0 to 3)"},
		{"raid6-degraded", "ab", RAID_LACK_OLD, 3, "device 2, 3 (of 0 to 3)"},
		{"raid6-degraded", "a", RAID_LACK_ANY, 0, "the others have not all data"},
		{"journal", "abcd", RAID_LACK_NOTHING, 15, NULL},
		{"reshape", "abcde", RAID_LACK_ANY, 0, "a reshape of it is not complete"},
		{"reshape", "ab", RAID_LACK_OLD, 0, "is missing"},
	};
	struct raid_member members[5];

	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
		size_t count = read_members(rows[i].array, rows[i].members, members);
		struct raid_start start;
		struct err err = ERR_INIT;
		int rc = raid_judge(members, count, rows[i].lack, &start, &err);
		const char *text = rc < 0 ? err.text : start.warning;

		print_message("%s %s: %s\n", rows[i].array, rows[i].members, text);
		assert_int_equal(rc < 0 ? 0 : start.use, rows[i].use);
		assert_int_equal(rc, rows[i].use               ? 0
				     : strstr(text, "reshape") ? -E_UNSUPPORTED
							       : -E_ROOT);
		if (rows[i].says)
			assert_non_null(strstr(text, rows[i].says));
		else
			assert_string_equal(text, "");
	}
}

/* A cloned disk is refused as long as nobody can say which of the two is the right one. */
static void test_copies(void **state)
{
	struct fact_partition copy = {.path = "/dev/sdc"};
	struct raid_member members[3];
	struct raid_start start;
	struct err err = ERR_INIT;

	(void)state;
	assert_int_equal(read_members("mirror", "ab", members), 2);
	members[2] = members[0];
	members[2].part = &copy;
	assert_int_equal(
		raid_judge(members, 3, RAID_LACK_NOTHING, &start, &err), -E_ROOT);
	assert_string_equal(err.text,
		"/dev/sda and /dev/sdc are copies of one disk: disconnect the wrong one");
	members[0].events += 4;
	members[1].events += 4;
	assert_int_equal(raid_judge(members, 3, RAID_LACK_NOTHING, &start, &err), 0);
	assert_int_equal(start.use, 3);
}

/* A disk that claims to be the mirror's device 1, and that device 0 has failed long ago, does not take
 * the place of both. */
static void test_usurper(void **state)
{
	struct fact_partition other = {.path = "/dev/sdc"};
	struct raid_member members[3];
	struct raid_start start;
	struct err err = ERR_INIT;

	(void)state;
	assert_int_equal(read_members("mirror", "ab", members), 2);
	members[2] = members[1];
	members[2].part = &other;
	members[2].device[0]++;
	members[2].events += 1000;
	members[2].roles[0] = 0xfffe;
	assert_int_equal(raid_judge(members, 3, RAID_LACK_ANY, &start, &err), -E_ROOT);
	assert_string_equal(err.text,
		"/dev/sdc and /dev/sda were each written without the other: take out the one whose data you do not want");
}

/* A controller has lost the active disks, and the kernel went on writing to the spare's superblock. */
static void test_stray_spare(void **state)
{
	struct raid_member members[5];
	struct raid_start start;

	(void)state;
	assert_int_equal(read_members("raid10", "abcde", members), 5);
	members[4].events += 5;
	assert_int_equal(raid_judge(members, 5, RAID_LACK_NOTHING, &start, NULL), 0);
	assert_int_equal(start.use, 15);
}

/* A disk that has failed long ago is still in the machine. Its successor has its number, and is not. */
static void test_predecessor(void **state)
{
	struct raid_member members[2];
	struct raid_start start;
	struct err err = ERR_INIT;

	(void)state;
	assert_int_equal(read_members("old", "ab", members), 2);
	members[0].events += 20;
	assert_int_equal(raid_judge(members, 2, RAID_LACK_OLD, &start, &err), -E_ROOT);
	assert_non_null(strstr(err.text, "device 1 (of 0 to 1) is missing and may have"));
	assert_int_equal(raid_judge(members, 2, RAID_LACK_ANY, &start, NULL), 0);
	assert_int_equal(start.use, 1);
}

/* A cable has taken too many disks away, and they are back. */
static void test_dropped_out(void **state)
{
	struct raid_member members[3];
	struct raid_start start;
	struct err err = ERR_INIT;

	(void)state;
	assert_int_equal(read_members("raid6-degraded", "abc", members), 3);
	members[0].events += 5;
	assert_int_equal(raid_judge(members, 3, RAID_LACK_ANY, &start, &err), -E_ROOT);
	assert_non_null(strstr(err.text, "--assemble --force"));
}

static void test_names(void **state)
{
	struct raid_member members[2];

	(void)state;
	assert_int_equal(read_members("mirror", "ab", members), 2);
	assert_string_equal(members[0].name, "box:root");
	assert_int_equal(members[0].minor, 2);
	assert_int_equal(read_members("old", "ab", members), 2);
	assert_string_equal(members[0].name, "0");
	assert_int_equal(members[1].minor, 90);
	assert_true(raid_place(0, 4096) == UINT64_MAX);
}

/* In this superblock, every device number but one belongs to a member. */
static void a_spare_never_gets_the_number_of_a_member(void **state UNUSED)
{
	const struct fact_partition member = {.path = "/a",
					    .number = SLOT_A,
					    .size_bytes = 4 << 20},
				    spare = {.path = "/b",
					    .size_bytes = member.size_bytes};
	const unsigned long long offset = raid_place(1, member.size_bytes);
	struct err err = ERR_INIT;
	struct temp_root root;

	temp_root_open(&root);
	temp_root_shell(&root, "truncate -s 4M a b");
	assert_int_equal(mirror_create(&root.env, &member, &err), 0);
	temp_root_shell(&root,
		PATH("(head -c 154 /dev/zero; printf '\\377\\377'; head -c 100 /dev/zero) | dd of=a bs=1 seek=%llu conv=notrunc status=none",
			offset + 256));
	for (int i = 0; i < 3; i++) {
		/* No array runs here, so only the superblock is written. */
		assert_true(mirror_add(&root.env, &member, &spare, &err) < 0);
		temp_root_shell(&root,
			PATH("[ $(od -An -tu1 -N1 -j%llu b) = 77 ]", offset + 160));
	}
	temp_root_close(&root);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_verdicts),
		cmocka_unit_test(test_copies),
		cmocka_unit_test(test_usurper),
		cmocka_unit_test(test_stray_spare),
		cmocka_unit_test(test_dropped_out),
		cmocka_unit_test(test_names),
		cmocka_unit_test(test_predecessor),
		cmocka_unit_test(a_spare_never_gets_the_number_of_a_member),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
