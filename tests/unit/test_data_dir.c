/* SPDX-License-Identifier: MIT */
/* Where etcd's static pod says that its data are, and that an upgrade and its rollback follow it. */
#include "temp_root.h"

#include "formats/json.h"
#include "kube/assets/manifests.h"
#include "role/yaml.h"
#include "member/etcd/wal.h"
#include "member/data/aside.h"
#include "member/upgrade/upgrade.h"

#define POD_PATH "etc/kubernetes/manifests/etcd.yaml"
#define POD(container, mounts, volumes)                                                  \
	"spec:\n  containers:\n  - {" container ", volumeMounts: [" mounts               \
	"]}\n  volumes: [" volumes "]\n"
#define MOUNT(name, path) "{name: " name ", mountPath: " path "}"
#define VOLUME(name, path) "{name: " name ", hostPath: {path: " path "}}"
#define USUAL "command: [etcd, --data-dir=/var/lib/etcd]"
#define POD_AT(host)                                                                     \
	POD(USUAL, MOUNT("etcd-data", "/var/lib/etcd"), VOLUME("etcd-data", host))

static const struct {
	const char *pod;
	const char *data; /* NULL: unknown */
} pods[] = {
	{POD_AT("/var/lib/etcd"), "/var/lib/etcd"},
	{POD_AT("/var/lib/etcd-restored/"), "/var/lib/etcd-restored"},
	{POD("command: [etcd, --data-dir=/mnt/e/]", MOUNT("a", "/mnt//e"),
		 VOLUME("a", "/mnt/e")),
		"/mnt/e"},
	{POD("command: [etcd, --data-dir=/a], args: [--data-dir, /d/x]", MOUNT("a", "/d"),
		 VOLUME("a", "/h")),
		"/h/x"},
	{POD(USUAL, MOUNT("b", "/var/lib/etcd") "," MOUNT("a", "/var/lib"),
		 VOLUME("a", "/a") "," VOLUME("b", "/b")),
		"/b"},
	{POD(USUAL, "{name: a, mountPath: /var/lib/etcd, subPath: ./one}",
		 VOLUME("a", "/h")),
		"/h/one"},
	{POD("command: [etcd], env: [{name: ETCD_DATA_DIR, value: /d}]", MOUNT("a", "/d"),
		 VOLUME("a", "/h")),
		"/h"},
	{POD("command: [etcd, --data-dir=/d, --wal-dir=/d/member/wal/]", MOUNT("a", "/d"),
		 VOLUME("a", "/h")),
		"/h"},
	{POD(USUAL, MOUNT("a", "/var/lib/et"), VOLUME("a", "/h")), NULL},
	{POD(USUAL, MOUNT("a", "/var/lib/etcd"), "{name: a, emptyDir: {}}"), NULL},
	{POD(USUAL, MOUNT("a", "/var/lib/etcd") "," MOUNT("b", "/var/lib/etcd/member"),
		 VOLUME("a", "/a") "," VOLUME("b", "/b")),
		NULL},
	{POD("command: [etcd, --data-dir=/d, --wal-dir=/w]", MOUNT("a", "/d"),
		 VOLUME("a", "/h")),
		NULL},
	{POD("command: [etcd, --data-dir=/d, --config-file=/c]", MOUNT("a", "/d"),
		 VOLUME("a", "/h")),
		NULL},
	{POD("command: [etcd, \"--data-dir=/d/$(NAME)\"]", MOUNT("a", "/d"),
		 VOLUME("a", "/h")),
		NULL},
	{POD("command: [etcd, --data-dir]", MOUNT("a", "/d"), VOLUME("a", "/h")), NULL},
	{POD_AT("/"), NULL},
	{POD_AT("/srv/../etc"), NULL},
	{"spec: [", NULL},
};

static int open_root(void **state)
{
	struct temp_root *root = *state = calloc(1, sizeof(*root));

	temp_root_open(root);
	root->env.target_fd = dup(root->env.run_fd);
	return 0;
}

static int close_root(void **state)
{
	temp_root_close(*state);
	free(*state);
	return 0;
}

static void put(struct temp_root *root, const char *path, const char *text)
{
	temp_root_put(root, path, text, strlen(text));
}

static void follows_the_pod_or_moves_nothing(void **state)
{
	struct temp_root *root = *state;
	struct err err = ERR_INIT;

	assert_string_equal(etcd_paths(&root->env).db, "/var/lib/etcd/member/snap/db");
	assert_int_equal(etcd_paths_check(&root->env, &err), 0);
	put(root, "var/lib/etcd/member/snap/db", "stale");
	for (size_t i = 0; i < ARRAY_LEN(pods); i++) {
		put(root, POD_PATH, pods[i].pod);
		assert_int_equal(etcd_paths_check(&root->env, &err),
			pods[i].data ? 0 : -E_UNSUPPORTED);
		if (pods[i].data) {
			assert_string_equal(etcd_paths(&root->env).data, pods[i].data);
			continue;
		}
		assert_int_equal(aside_park_pod(&root->env, &err), -E_UNSUPPORTED);
		assert_int_equal(aside_put(&root->env, &err), -E_UNSUPPORTED);
	}
	assert_true(fs_exists(root->env.target_fd, "var/lib/etcd/member/snap/db"));
}

static void follows_a_parked_pod(void **state)
{
	struct temp_root *root = *state;
	json_t *pod CLEANUP(json_done) = NULL;
	struct err err = ERR_INIT;

	put(root, POD_PATH,
		POD("command: [etcd], args: [--data-dir, /d, --initial-cluster, old]",
			MOUNT("a", "/d"), VOLUME("a", "/h")));
	put(root, "h/member/snap/db", "data");
	assert_int_equal(aside_park_pod(&root->env, &err), 0);
	assert_int_equal(aside_put(&root->env, &err), 0);
	assert_true(fs_exists(root->env.target_fd, "h/promenade/aside/000001/snap/db"));
	assert_int_equal(aside_unpark_pod(&root->env, "new", &err), 0);
	assert_int_equal(etcd_pod_read(&root->env, &pod, &err), 0);
	assert_string_equal(etcd_pod_flag(pod, "initial-cluster"), "new");
	assert_string_equal(etcd_pod_flag(pod, "initial-cluster-state"), "existing");
}

static void upgrade_and_rollback_follow(void **state)
{
	struct temp_root *root = *state;
	struct strlist files CLEANUP(strlist_done) = STRLIST_INIT;
	struct upgrade_record record = {
		.from.etcd = "etcd:3.6.1", .to.etcd = "etcd:3.6.2"};
	json_t *pod CLEANUP(json_done) = NULL;
	struct err err = ERR_INIT;

	put(root, POD_PATH, "kind: old\n" POD_AT("/first"));
	put(root, "first/member/used", "");
	put(root, "var/lib/etcd/member/stale", "");
	strlist_add(&files, "/" POD_PATH);
	assert_int_equal(upgrade_begin(&root->env, &files, true, &record, &err), 0);
	assert_true(fs_exists(root->env.target_fd, UPGRADE_ETCD "/used"));
	assert_false(fs_exists(root->env.target_fd, UPGRADE_ETCD "/stale"));
	/* The operator restores a snapshot during the trial. */
	put(root, POD_PATH, "kind: new\n" POD_AT("/second"));
	assert_int_equal(upgrade_go_back(&root->env, &record, &err), 0);
	assert_int_equal(etcd_pod_read(&root->env, &pod, &err), 0);
	assert_string_equal(json_text_at(pod, "kind"), "old");
	assert_string_equal(etcd_paths(&root->env).data, "/second");
}

static void gathers_a_separate_log(void **state)
{
	static const char text[] = POD("command: [etcd, --data-dir=/d, --wal-dir, /w]",
		MOUNT("a", "/d") "," MOUNT("b", "/w"),
		VOLUME("a", "/h") "," VOLUME("b", "/log"));
	struct temp_root *root = *state;
	const int fd = root->env.target_fd;
	json_t *saved CLEANUP(json_done) = NULL;
	struct err err = ERR_INIT;

	put(root, POD_PATH, text);
	put(root, &(UPGRADE_FILES "/" POD_PATH)[1], text);
	put(root, "h/member/snap/db", "data");
	assert_int_equal(wal_gather(&root->env, &err), -E_UNSUPPORTED);
	assert_non_null(strstr(err.text, "is not mounted"));
	put(root, "log/1.wal", "current");
	put(root, "h/member/wal/0.wal", "other");
	assert_int_equal(wal_gather(&root->env, &err), -E_UNSUPPORTED);
	assert_true(fs_exists(fd, "h/member/wal/0.wal"));
	assert_non_null(etcd_paths(&root->env).unknown);
	/* With the marker, the other log is the copy of an interrupted run. */
	put(root, "h/promenade-wal", "");
	assert_int_equal(wal_gather(&root->env, &err), 0);
	assert_int_equal(etcd_paths_check(&root->env, &err), 0);
	assert_true(fs_exists(fd, "h/member/wal/1.wal") && fs_exists(fd, "log/1.wal"));
	assert_false(
		fs_exists(fd, "h/member/wal/0.wal") || fs_exists(fd, "h/promenade-wal"));
	assert_int_equal(
		manifest_read(fd, UPGRADE_FILES, COMPONENT_ETCD, &saved, &err), 0);
	assert_null(etcd_paths_of_pod(saved).unknown);
}

static void changed_pods_give_plain_paths(void **state UNUSED)
{
	static const char bytes[] = "/.-=$a ,";
	unsigned int seed = 1, known = 0;

	for (int round = 0; round < 3000; round++) {
		json_t *pod CLEANUP(json_done) = NULL;
		struct etcd_paths paths;
		char text[512];

		(void)str_copy(text, sizeof(text),
			pods[(size_t)rand_r(&seed) % ARRAY_LEN(pods)].pod);
		for (int i = 0; i < 2; i++)
			text[(size_t)rand_r(&seed) % strlen(text)] =
				bytes[(size_t)rand_r(&seed) % (sizeof(bytes) - 1)];
		if (yaml_read(text, strlen(text), "pod", &pod, NULL) < 0)
			continue;
		paths = etcd_paths_of_pod(pod);
		known += !paths.unknown;
		assert_true(paths.data[0] == '/' && paths.data[1]);
		assert_false(strstr(paths.db, "//") || strstr(paths.db, "/../") ||
			     strchr(paths.db, '$'));
	}
	assert_true(known > 10);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(
			follows_the_pod_or_moves_nothing, open_root, close_root),
		cmocka_unit_test_setup_teardown(
			follows_a_parked_pod, open_root, close_root),
		cmocka_unit_test_setup_teardown(
			upgrade_and_rollback_follow, open_root, close_root),
		cmocka_unit_test_setup_teardown(
			gathers_a_separate_log, open_root, close_root),
		cmocka_unit_test(changed_pods_give_plain_paths),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
