/* SPDX-License-Identifier: MIT */
/* kube/images/image_program on archives of both kinds, which tar makes from files written
 * here. Digests are names only: containerd checks them, and the archive's own SHA-256 is
 * the role's. */
#include "temp_root.h"

#include <sys/stat.h>

#include "kube/images/image_program.h"

#define IMAGE "registry.k8s.io/etcd:3.6.5-0"
#define PROGRAM "/usr/local/bin/etcd"
#define NAMED(digest)                                                                    \
	"{\"digest\":\"sha256:" digest "\",\"annotations\":"                             \
	"{\"io.containerd.image.name\":\"" IMAGE "\"}}"
#define PLATFORM(digest, arch)                                                           \
	"{\"digest\":\"sha256:" digest "\",\"platform\":{\"os\":\"linux\","              \
	"\"architecture\":\"" arch "\"}}"
#define LAYERS2 "{\"layers\":[{\"digest\":\"sha256:low\"},{\"digest\":\"sha256:high\"}]}"

static struct temp_root root;

static int open_root(void **state)
{
	(void)state;
	temp_root_open(&root);
	root.env.target_fd = openat(root.env.run_fd, ".", O_RDONLY | O_CLOEXEC);
	temp_root_shell(&root, "mkdir -p usr/local/bin a/blobs/sha256");
	temp_root_text(&root, "a/oci-layout", "{}");
	return root.env.target_fd < 0;
}

static int close_root(void **state)
{
	(void)state;
	temp_root_close(&root);
	return 0;
}

/* A member of the archive. */
static void put(const char *name, const char *text)
{
	char path[256];

	(void)snprintf(path, sizeof(path), "a/%s", name);
	temp_root_text(&root, path, text);
}

/* A layer with PATH, which holds the text. */
static void put_layer(const char *name, const char *path, const char *text)
{
	char line[512];

	(void)snprintf(line, sizeof(line),
		"rm -rf l && mkdir -p l/$(dirname %s) && printf %s >l/%s && "
		"tar -czf a/blobs/sha256/%s -C l .",
		path, text, path, name);
	temp_root_shell(&root, line);
}

static int extract(struct err *err)
{
	const struct image_program wanted = {IMAGE, "etcd", PROGRAM, "amd64", true};

	temp_root_shell(&root, "tar -cf x.tar -C a .");
	return image_program_extract(&root.env, "/x.tar", &wanted, err);
}

static void expect_program(const char *wanted)
{
	struct buf have CLEANUP(buf_done) = BUF_INIT;
	struct err err = ERR_INIT;
	struct stat st;

	if (extract(&err) != 0)
		fail_msg("%s", err.text);
	assert_int_equal(fs_read(root.env.target_fd, PROGRAM, 1000, &have, NULL), 0);
	assert_string_equal(buf_text(&have), wanted);
	assert_int_equal(fs_stat(root.env.target_fd, PROGRAM, true, &st), 0);
	assert_int_equal(st.st_mode & 07777, 0755);
	assert_false(fs_exists(root.env.target_fd, PROGRAM ".tmp"));
}

static void expect_refused(const char *words)
{
	struct err err = ERR_INIT;

	assert_int_equal(extract(&err), -E_ARCHIVE);
	if (!strstr(err.text, words))
		fail_msg("'%s' does not say '%s'", err.text, words);
	assert_false(fs_exists(root.env.target_fd, PROGRAM));
}

static void upper_layer_hides_the_lower(void **state)
{
	(void)state;
	put("index.json", "{\"manifests\":[" NAMED("m") "]}");
	put("blobs/sha256/m", LAYERS2);
	put_layer("low", "usr/local/bin/etcd", "low");
	put_layer("high", "usr/local/bin/etcd", "high");
	expect_program("high");
	put_layer("high", "usr/local/bin/other", "high");
	expect_program("low"); /* in the place of the one before */
	put_layer("high", "etcd", "top");
	expect_program("top");
}

static void other_annotation(void **state)
{
	(void)state;
	put("index.json",
		"{\"manifests\":[{\"digest\":\"sha256:wrong\"},{\"digest\":\"sha256:m\","
		"\"annotations\":{\"org.opencontainers.image.ref.name\":\"" IMAGE
		"\"}}]}");
	put("blobs/sha256/m", "{\"layers\":[{\"digest\":\"sha256:low\"}]}");
	put_layer("low", "bin/etcd", "one");
	expect_program("one");
}

/* The archive names the image by its tag alone. */
static void by_digest(void **state)
{
	struct image_program wanted = {
		IMAGE "@sha256:other", "etcd", PROGRAM, "amd64", true};
	struct err err = ERR_INIT;

	other_annotation(state);
	assert_int_equal(image_program_extract(&root.env, "/x.tar", &wanted, &err), 1);
	wanted.image = IMAGE "@sha256:m";
	assert_int_equal(image_program_extract(&root.env, "/x.tar", &wanted, &err), 0);
}

/* A name leads to an index of several machines, that to a manifest. */
static void several_platforms(void **state)
{
	(void)state;
	put("index.json", "{\"manifests\":[" NAMED("i") "]}");
	put("blobs/sha256/i", "{\"manifests\":[" PLATFORM("arm", "arm64") "," PLATFORM(
				      "m", "amd64") "]}");
	put("blobs/sha256/m", "{\"layers\":[{\"digest\":\"sha256:low\"}]}");
	put_layer("low", "bin/etcd", "amd");
	expect_program("amd");
}

static void docker_save(void **state)
{
	(void)state;
	temp_root_shell(&root, "rm a/oci-layout");
	put("manifest.json",
		"[{\"RepoTags\":[\"x:1\"],\"Layers\":[\"none\"]},{\"RepoTags\":[\"y\","
		"\"" IMAGE "\"],\"Layers\":[\"blobs/sha256/low\"]}]");
	put_layer("low", "usr/bin/etcd", "docker");
	expect_program("docker");
}

/* Up to version 24 a layer that comes again is a link. */
static void docker_save_with_links(void **state)
{
	(void)state;
	temp_root_shell(&root, "rm a/oci-layout");
	put("manifest.json",
		"[{\"RepoTags\":[\"" IMAGE "\"],\"Layers\":[\"two/layer.tar\"]}]");
	put_layer("low", "usr/bin/etcd", "linked");
	temp_root_shell(&root,
		"mkdir a/one a/two && mv a/blobs/sha256/low a/one/layer.tar && "
		"ln -s ../one/layer.tar a/two/layer.tar");
	expect_program("linked");
}

/* What an upper layer has taken away is not what containerd would run. */
static void whiteouts(void **state)
{
	(void)state;
	put("index.json", "{\"manifests\":[" NAMED("m") "]}");
	put("blobs/sha256/m", "{\"layers\":[{\"digest\":\"sha256:low\"},{\"digest\":"
			      "\"sha256:mid\"},{\"digest\":\"sha256:high\"}]}");
	put_layer("low", "usr/bin/etcd", "low");
	put_layer("mid", "opt/etcd/bin/etcd", "mid");
	put_layer("high", "opt/etcd/bin/.wh.etcd", "x");
	expect_program("low");
	put_layer("high", "opt/.wh.etcd", "x");
	expect_program("low");
	put_layer("high", "opt/.wh..wh..opq", "x");
	expect_program("low");
	put_layer("high", "opt/etcd/bin/.wh.etcdctl", "x");
	expect_program("mid");
}

static void another_image(void **state)
{
	struct err err = ERR_INIT;

	(void)state;
	put("index.json", "{\"manifests\":[{\"digest\":\"sha256:m\"}]}");
	assert_int_equal(extract(&err), 1);
	put("index.json", "[]");
	assert_int_equal(extract(&err), 1);
	temp_root_shell(&root, "rm a/index.json");
	assert_int_equal(extract(&err), 1);
	put("manifest.json", "[{\"RepoTags\":[7,null]},8]");
	assert_int_equal(extract(&err), 1);
	assert_false(fs_exists(root.env.target_fd, PROGRAM));
}

static void refused(void **state)
{
	(void)state;
	put("index.json", "{");
	expect_refused("'index.json' of '/x.tar': line 1: ");
	put("index.json", "{\"manifests\":[" NAMED("m") "]}");
	expect_refused("'/x.tar' lacks 'blobs/sha256/m'");
	put("blobs/sha256/m", "{\"layers\":7}");
	expect_refused("is not for linux/amd64");
	put("blobs/sha256/m", "{\"manifests\":[" PLATFORM("a", "arm64") "]}");
	expect_refused("image '" IMAGE "' is not for linux/amd64");
	put("blobs/sha256/m", "{\"manifests\":[" NAMED("m") "]}"); /* in a circle */
	expect_refused("is not for linux/amd64");
	put("blobs/sha256/m", "{\"layers\":[],\"config\":{\"digest\":\"sha256:c\"}}");
	expect_refused("'/x.tar' lacks 'blobs/sha256/c'");
	put("blobs/sha256/c", "{\"architecture\":\"arm64\"}");
	expect_refused("is not for linux/amd64");
	put("blobs/sha256/m", LAYERS2);
	expect_refused("'/x.tar' has no layer 'blobs/sha256/high'");
	put_layer("low", "bin/x", "x");
	put_layer("high", "bin/x", "x");
	expect_refused("has no program 'etcd' as a regular file");
}

static void digests_that_are_none(void **state)
{
	static const char *const entries[] = {"{}", "{\"digest\":7}", "{\"digest\":\"\"}",
		"{\"digest\":\"m\"}", "{\"digest\":\"sha256:../../x\"}",
		"{\"digest\":\"sha256:/etc/passwd\"}"};

	(void)state;
	put("index.json", "{\"manifests\":[" NAMED("m") "]}");
	for (size_t i = 0; i < ARRAY_LEN(entries); i++) {
		char text[128];

		(void)snprintf(text, sizeof(text), "{\"layers\":[%s]}", entries[i]);
		put("blobs/sha256/m", text);
		expect_refused("is no digest");
	}
}

/* What stood there stays when nothing better comes. */
static void old_program_stays(void **state)
{
	struct buf have CLEANUP(buf_done) = BUF_INIT;
	struct err err = ERR_INIT;

	(void)state;
	temp_root_text(&root, "usr/local/bin/etcd", "old");
	put("index.json", "{\"manifests\":[" NAMED("m") "]}");
	put("blobs/sha256/m", "{\"layers\":[{\"digest\":\"sha256:low\"}]}");
	put("blobs/sha256/low", "junk");
	assert_int_equal(extract(&err), -E_ARCHIVE);
	assert_int_equal(fs_read(root.env.target_fd, PROGRAM, 1000, &have, NULL), 0);
	assert_string_equal(buf_text(&have), "old");
}

int main(void)
{
#define EACH(test) cmocka_unit_test_setup_teardown(test, open_root, close_root)
	const struct CMUnitTest tests[] = {
		EACH(upper_layer_hides_the_lower),
		EACH(other_annotation),
		EACH(by_digest),
		EACH(several_platforms),
		EACH(docker_save),
		EACH(docker_save_with_links),
		EACH(whiteouts),
		EACH(another_image),
		EACH(refused),
		EACH(digests_that_are_none),
		EACH(old_program_stays),
	};
#undef EACH

	return cmocka_run_group_tests(tests, NULL, NULL);
}
