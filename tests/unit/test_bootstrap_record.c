/* SPDX-License-Identifier: MIT */
/* member/bootstrap/bootstrap_record: each state that a disk can be in, and what may be done then. */
#include "temp_root.h"

#include <sys/stat.h>

#include "member/bootstrap/bootstrap_record.h"
#include "member/control/join_record.h"
#include "record/record.h"

#define PIN "sha256:abcd"
#define OTHER_PIN "sha256:1234"

static struct temp_root root;
static struct strlist pins;
static struct claim claim;

static int open_root(void **state)
{
	(void)state;
	temp_root_open(&root);
	root.env.target_fd = openat(root.env.run_fd, ".", O_RDONLY | O_CLOEXEC);
	pins = (struct strlist)STRLIST_INIT;
	claim = (struct claim){"aa:bb:cc:dd:ee:ff", "cp1", "192.0.2.10", &pins};
	return root.env.target_fd < 0 || strlist_add(&pins, PIN) < 0;
}

static int close_root(void **state)
{
	(void)state;
	strlist_done(&pins);
	temp_root_close(&root);
	return 0;
}

static enum bootstrap_state look(void)
{
	enum bootstrap_state found;
	struct err err = ERR_INIT;

	if (bootstrap_record_look(&root.env, &claim, &found, &err) < 0)
		fail_msg("%s", err.text);
	return found;
}

static void refused(const char *words)
{
	enum bootstrap_state found;
	struct err err = ERR_INIT;

	assert_int_equal(
		bootstrap_record_look(&root.env, &claim, &found, &err), -E_EXISTS);
	if (!strstr(err.text, words))
		fail_msg("'%s' does not say '%s'", err.text, words);
}

static void begin(void)
{
	struct err err = ERR_INIT;

	if (bootstrap_record_begin(&root.env, &claim, &err) < 0)
		fail_msg("%s", err.text);
}

static void finish(void)
{
	struct err err = ERR_INIT;

	temp_root_shell(&root, "mkdir -p var/lib/etcd/member/wal");
	if (bootstrap_record_done(&root.env, &claim, PIN, 0x12abULL, &err) < 0)
		fail_msg("%s", err.text);
}

static void end(void)
{
	struct err err = ERR_INIT;

	if (bootstrap_record_end(&root.env, &err) < 0)
		fail_msg("%s", err.text);
}

/* In the order of a bootstrap that nothing disturbs. */
static void whole_life(void **state)
{
	struct buf record CLEANUP(buf_done) = BUF_INIT;
	struct stat st;

	(void)state;
	assert_int_equal(look(), BOOTSTRAP_NEW);
	begin();
	assert_int_equal(look(), BOOTSTRAP_BROKEN_OFF);
	assert_int_equal(
		fs_stat(root.env.target_fd, ETCD_DEFAULT_DATA_DIR, true, &st), 0);
	assert_int_equal(st.st_mode & 07777, 0700);
	finish();
	assert_int_equal(look(), BOOTSTRAP_UNFINISHED);
	end();
	assert_int_equal(look(), BOOTSTRAP_DONE);
	assert_int_equal(
		fs_read(root.env.target_fd, RECORD_BOOTSTRAP, 4096, &record, NULL), 0);
	assert_string_equal(buf_text(&record),
		"machine=aa:bb:cc:dd:ee:ff\nnode=cp1\naddress=192.0.2.10\n"
		"caCertHash=" PIN "\netcdCluster=00000000000012ab\n");
	end(); /* again: it is gone already */
}

/* Killed anywhere, begun again: no data of the attempt before is left. */
static void begins_clean(void **state)
{
	(void)state;
	begin();
	temp_root_shell(&root,
		"mkdir -p var/lib/etcd/member/wal && chmod 755 var/lib/etcd "
		"&& echo old >var/lib/etcd/member/wal/0.wal");
	assert_int_equal(look(), BOOTSTRAP_BROKEN_OFF);
	begin();
	assert_false(fs_exists(root.env.target_fd, "/var/lib/etcd/member"));
	temp_root_shell(&root, "test $(stat -c %a var/lib/etcd) = 700");
}

/* A fresh file system, and a marker whose writing was cut off: nobody's data. */
static void counts_as_empty(void **state)
{
	(void)state;
	temp_root_shell(&root, "mkdir -p var/lib/etcd/lost+found");
	assert_int_equal(look(), BOOTSTRAP_NEW);
	temp_root_text(&root, "var/lib/etcd/.promenade-bootstrap.promenade", "mach");
	assert_int_equal(look(), BOOTSTRAP_NEW);
	temp_root_text(&root, "var/lib/etcd/name", "x");
	refused("no bootstrap of this agent made. To keep that cluster");
}

static void data_of_others(void **state)
{
	(void)state;
	temp_root_text(&root, "var/lib/etcd/member/wal/0.wal", "precious");
	refused("'/var/lib/etcd' holds etcd data");
	temp_root_text(&root, "var/lib/etcd/promenade-bootstrap",
		"machine=11:22:33:44:55:66\nnode=cp1\n");
	refused("machine '11:22:33:44:55:66' became a control plane as 'cp1', which");
	temp_root_text(&root, "var/lib/etcd/promenade-bootstrap",
		"machine=AA:BB:CC:DD:EE:FF\nnode=cp2\n");
	refused("the control plane 'cp2', but its role names it 'cp1'");
	temp_root_text(&root, "var/lib/etcd/promenade-bootstrap",
		"machine=AA:BB:CC:DD:EE:FF\nnode=cp1\n");
	assert_int_equal(look(), BOOTSTRAP_BROKEN_OFF);
}

/* Files that no agent wrote, or not to the end. */
static void claims_that_say_nothing(void **state)
{
	static const char *const texts[] = {"", "\n\n", "machine\n",
		"machine=", "xmachine=aa:bb:cc:dd:ee:ff\nnode=cp1\n", "node=cp1\n",
		"=\n"};

	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(texts); i++) {
		temp_root_text(&root, "var/lib/etcd/promenade-bootstrap", texts[i]);
		refused("says that machine '");
	}
}

static void records(void **state)
{
	(void)state;
	begin();
	finish();
	end();
	strlist_done(&pins);
	assert_int_equal(look(), BOOTSTRAP_DONE); /* without a pin any CA will do */
	assert_int_equal(strlist_add(&pins, OTHER_PIN), 0);
	refused("another cluster, its CA is " PIN ": correct caCertHashes");
	assert_int_equal(strlist_add(&pins, "SHA256:ABCD"), 0);
	assert_int_equal(look(), BOOTSTRAP_DONE);
	temp_root_shell(&root, "mv var/lib/etcd/member var/lib/etcd/member.old");
	refused("etcd's data is not in '/var/lib/etcd': mount it");
	claim.machine = "another";
	refused("'/etc/promenade/bootstrap' says that machine 'aa:bb:cc:dd:ee:ff'");
}

/* The record keeps its earlier name, so that the earlier release still finds it. */
static void record_of_an_earlier_release(void **state)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	struct join_record join;

	(void)state;
	assert_int_equal(join_record_read(&root.env, &text, NULL), 1);
	begin();
	finish();
	temp_root_shell(&root, "mv etc/promenade/bootstrap etc/promenade/genesis");
	assert_int_equal(look(), BOOTSTRAP_UNFINISHED);
	end();
	assert_int_equal(look(), BOOTSTRAP_DONE);
	assert_int_equal(join_record_look(&root.env, &claim, &join, NULL), 0);
	assert_int_equal(join.state, JOIN_DONE);
	assert_int_equal(join_record_read(&root.env, &text, NULL), 0);
	assert_non_null(strstr(buf_text(&text), "caCertHash=" PIN));
	assert_string_equal(join_record_path(&root.env), "/etc/promenade/genesis");
	/* A release that knew only the new name has taken the machine out of its cluster. */
	temp_root_shell(&root, "rm -r var/lib/etcd/member; touch etc/promenade/left");
	assert_false(join_record_exists(&root.env));
	assert_int_equal(look(), BOOTSTRAP_NEW);
}

static void record_for_an_earlier_release(void **state)
{
	(void)state;
	begin();
	finish();
	temp_root_shell(&root, "cmp etc/promenade/bootstrap etc/promenade/genesis");
	temp_root_shell(&root, "rm etc/promenade/bootstrap");
	assert_false(join_record_exists(&root.env));
}

int main(void)
{
#define EACH(test) cmocka_unit_test_setup_teardown(test, open_root, close_root)
	const struct CMUnitTest tests[] = {
		EACH(whole_life),
		EACH(begins_clean),
		EACH(counts_as_empty),
		EACH(data_of_others),
		EACH(claims_that_say_nothing),
		EACH(records),
		EACH(record_of_an_earlier_release),
		EACH(record_for_an_earlier_release),
	};
#undef EACH

	return cmocka_run_group_tests(tests, NULL, NULL);
}
