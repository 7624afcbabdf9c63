/* SPDX-License-Identifier: MIT */
/* model/lvm on what lvm2 has written (tests/fuzz/corpus/lvm), and on that with one thing changed. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <fcntl.h>
#include <stdio.h>
#include <string.h>

#include "base/fs.h"
#include "model/lvm.h"

#define CORPUS "tests/fuzz/corpus/lvm/"
#define ROOT                                                                             \
	"a-b/root a--b-root: 0 40960 linear 254:0 2048\n"                                \
	"40960 57344 linear 254:0 67584\n98304 24576 linear 254:16 26624\n"
#define STRIPED                                                                          \
	"a-b/str-ipe a--b-str--ipe: 0 49152 striped 2 128 254:0 43008 254:16 2048\n"
#define DAMAGED "its metadata is damaged\n"

static void read_file(const char *name, struct buf *ret)
{
	char path[200];

	(void)snprintf(path, sizeof(path), CORPUS "%s", name);
	assert_int_equal(fs_read(AT_FDCWD, path, FS_TEXT_MAX, ret, NULL), 0);
}

/* What becomes of all volumes of a text: "VG/LV MAP: TABLE or reason". */
static void describe(const char *text, size_t device_count, struct buf *ret)
{
	struct fact_partition members[] = {
		{.uuid = "VZB40A-1rQE-GtC0-NmeN-2GCm-se8K-7OMMt7"},
		{.uuid = "G8Y7O9-tFvB-BEwn-pelh-rhjV-Pdwh-e6CuL5"}};
	struct lvm_copy copies[] = {{.member = &members[0], .number = "254:0"},
		{.member = &members[1], .number = "254:16"}};
	struct lvm_copy *group = &copies[0];
	struct lvm_volume volume;
	struct err err = ERR_INIT;
	size_t at = 0;
	int rc;

	group->text = strdup(text);
	group->all = copies;
	group->all_count = device_count;
	lvm_parse(group);
	if (!group->name[0])
		buf_add_str(ret, "damaged\n");
	else if (lvm_check_group(group, &err) < 0)
		buf_printf(ret, "%s\n", err.text);
	while (group->name[0] && !err.code &&
		(rc = lvm_next_volume(group, &at, &volume, &err)) != 0) {
		buf_printf(ret, "%s %s: %s%s", volume.name, volume.map,
			rc < 0 ? err.text : buf_text(&volume.table), rc < 0 ? "\n" : "");
		assert_int_equal(lvm_has_volume(group, &volume), rc > 0);
		buf_done(&volume.table);
		err = (struct err)ERR_INIT;
	}
	lvm_copy_done(group);
}

static void texts(void **state UNUSED)
{
	static const struct {
		const char *file, *from, *to, *says;
		size_t devices;
	} rows[] = {
		{"linear-and-striped", "", "", ROOT STRIPED, 2},
		{"linear-and-striped", "", "",
			"a-b/root a--b-root: a disk is missing (PV G8Y7O9-tFvB-BEwn-pelh-rhjV-Pdwh-e6CuL5): connect it\n"
			"a-b/str-ipe a--b-str--ipe: a disk is missing (PV G8Y7O9-tFvB-BEwn-pelh-rhjV-Pdwh-e6CuL5): connect it\n",
			1},
		{"exported", "", "",
			"VG 'a-b' is exported; `vgimport a-b` makes it usable\n", 2},
		{"system-id", "", "",
			"VG 'a-b' belongs to the system ID 'other'; `vgchange --systemid '' a-b` on that machine gives it up\n",
			2},
		{"snapshot", "", "",
			"vg0/root vg0-root: it has a snapshot, which would be lost: back it up, then `lvremove vg0/snap`\n"
			"vg0/snapshot0 vg0-snapshot0: type 'snapshot' is not supported at netboot\n",
			2},
		{"snapshot", "cow_store", "merging_store",
			"vg0/root vg0-root: a snapshot is being merged into it: start the OS without promenade until `lvs` shows that no more\n"
			"vg0/snapshot0 vg0-snapshot0: type 'snapshot' is not supported at netboot\n",
			2},
		{"raid1", "", "",
			"vg0/root vg0-root: type 'raid1' is not supported at netboot\n",
			2},
		{"thin", "", "",
			"vg0/pool vg0-pool: type 'thin-pool' is not supported at netboot\n"
			"vg0/root vg0-root: type 'thin' is not supported at netboot\n",
			2},
		{"pvmove", "", "",
			"vg0/root vg0-root: on another LV (pvmove0), which is not supported at netboot; if `pvmove` was cut short, let it end\n",
			2},
		{"linear-and-striped", "\"RESIZEABLE\"", "\"CLUSTERED\"",
			"VG 'a-b' is shared with other machines, which is not supported at netboot\n",
			2},
		/* A hostile text. */
		{"linear-and-striped", "root {", "r/.t {", "a-b/? : " DAMAGED STRIPED, 2},
		{"linear-and-striped", "a-b {", "../ {", "damaged\n", 2},
		{"linear-and-striped", "seqno = 4", "seqno = -", "damaged\n", 2},
		{"linear-and-striped", "extent_count = 3",
			"extent_count = 9999999999999999",
			"a-b/root a--b-root: " DAMAGED STRIPED, 2},
		{"linear-and-striped", "start_extent = 12",
			"start_extent = 9223372036854775807",
			"a-b/root a--b-root: " DAMAGED STRIPED, 2},
		{"linear-and-striped", "stripe_count = 2", "stripe_count = 3",
			ROOT "a-b/str-ipe a--b-str--ipe: " DAMAGED, 2},
		{"linear-and-striped", "stripe_count = 2", "stripe_count = 0",
			ROOT "a-b/str-ipe a--b-str--ipe: " DAMAGED, 2},
		{"linear-and-striped", "extent_size = 8192", "extent_size = 0",
			"a-b/root a--b-root: " DAMAGED
			"a-b/str-ipe a--b-str--ipe: " DAMAGED,
			2},
		{"linear-and-striped", "logical_volumes {", "logical_volumes {{",
			"damaged\n", 2},
	};

	for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
		struct buf text CLEANUP(buf_done) = BUF_INIT,
				changed CLEANUP(buf_done) = BUF_INIT,
				found CLEANUP(buf_done) = BUF_INIT;
		const char *at;

		read_file(rows[i].file, &text);
		at = strstr(text.bytes, rows[i].from);
		assert_non_null(at);
		buf_add(&changed, text.bytes, (size_t)(at - text.bytes));
		buf_add_str(&changed, rows[i].to);
		buf_add_str(&changed, at + strlen(rows[i].from));
		describe(changed.bytes, rows[i].devices, &found);
		if (strcmp(buf_text(&found), rows[i].says) != 0)
			fail_msg("%s, '%s' for '%s':\n%s", rows[i].file, rows[i].to,
				rows[i].from, buf_text(&found));
	}
}

/* A group may name a disk that has gone over to another one, or that was never its own. */
static void disk_of_another_group(void **state UNUSED)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	struct fact_partition members[] = {
		{.uuid = "VZB40A-1rQE-GtC0-NmeN-2GCm-se8K-7OMMt7"},
		{.uuid = "G8Y7O9-tFvB-BEwn-pelh-rhjV-Pdwh-e6CuL5"}};
	struct lvm_copy copies[] = {
		{.member = &members[0], .number = "254:0", .all = copies, .all_count = 2},
		{.member = &members[1],
			.number = "254:16",
			.name = "vg0",
			.id = "other"}};
	struct lvm_volume volume;
	size_t at = 0;

	read_file("linear-and-striped", &text);
	copies->text = strdup(text.bytes);
	lvm_parse(copies);
	assert_int_equal(lvm_next_volume(copies, &at, &volume, NULL), -E_ROOT);
	lvm_copy_done(copies);
}

/* Each of many stripes is looked up behind many other keys. */
static void slow_text(void **state UNUSED)
{
	struct buf real CLEANUP(buf_done) = BUF_INIT, text CLEANUP(buf_done) = BUF_INIT,
			found CLEANUP(buf_done) = BUF_INIT;
	const char *at;

	read_file("linear-and-striped", &real);
	at = strstr(real.bytes, "stripe_count = 2");
	while (text.len < 4000)
		buf_add_str(&text, "a=1 ");
	buf_add(&text, real.bytes, (size_t)(at - real.bytes));
	buf_add_str(&text, "stripe_count = 60000 stripes = [");
	for (int i = 0; i < 60000; i++)
		buf_add_str(&text, "\"pv0\",0,");
	buf_printf(&text, "] %s", at);
	describe(text.bytes, 2, &found);
	assert_non_null(strstr(buf_text(&found), ROOT));
	assert_null(strstr(buf_text(&found), "striped 60000"));
}

static void area(void **state UNUSED)
{
	struct buf header CLEANUP(buf_done) = BUF_INIT;
	struct lvm_place text;
	uint32_t sum;

	read_file("area", &header);
	assert_true(lvm_find_text((unsigned char *)header.bytes, &text));
	assert_int_equal(text.area_size, (1 << 20) - 4096);
	assert_int_equal(text.size, 1883);
	header.bytes[100]++;
	assert_false(lvm_find_text((unsigned char *)header.bytes, &text));
	header.bytes[100]--;
	header.bytes[60] = 1; /* to be ignored */
	sum = lvm_checksum(header.bytes + 4, LVM_SECTOR - 4);
	memcpy(header.bytes, &sum, sizeof(sum));
	assert_false(lvm_find_text((unsigned char *)header.bytes, &text));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(texts),
		cmocka_unit_test(disk_of_another_group),
		cmocka_unit_test(slow_text),
		cmocka_unit_test(area),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
