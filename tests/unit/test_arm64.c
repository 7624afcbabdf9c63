/* SPDX-License-Identifier: MIT */
/* What kexec_load() gets on arm64. tests/arm64/boots.py starts real kernels. */
#include "temp_root.h"

#include "base/le.h"
#include "host/kexec/arm64.h"
#include "host/kexec/device_tree.h"
#include "fetch/unpack/unpack_ring.h"
#include "steps/root/kexec.h"

#define WORD(byte) "\0\0\0" byte
#define MIB ((size_t)1 << 20)

/* / { bootargs = "top"; chosen { bootargs = "old"; kept = "yes"; }; }; */
/* clang-format off */
static const char tree[] =
	"\xd0\x0d\xfe\xed" WORD("\x96") WORD("\x38") WORD("\x88") WORD("\x28") WORD("\x11") WORD("\x10") WORD("\0") WORD("\x0e") WORD("\x50")
	WORD("\0") WORD("\0") WORD("\0") WORD("\0")
	WORD("\1") WORD("\0") WORD("\3") WORD("\4") WORD("\0") "top\0"
	WORD("\1") "chosen\0\0" WORD("\3") WORD("\4") WORD("\0") "old\0" WORD("\3") WORD("\4") WORD("\x09") "yes\0"
	WORD("\2") WORD("\2") WORD("\x09") "bootargs\0kept";
/* clang-format on */

static bool has(const struct sys_segment *segment, const char *text)
{
	return memmem(segment->bytes, segment->len, text, strlen(text) + 1);
}

static int check_segments(size_t entry, size_t count, const struct sys_segment *segments)
{
	const unsigned char *code = segments[1].bytes;

	assert_int_equal(count, 4);
	assert_int_equal(segments[0].address, 0x50c80000);
	assert_int_equal(entry, 0x50c00000 + 10 * MIB);
	assert_int_equal(le_read(code + 16, 8), segments[2].address);
	assert_int_equal(le_read(code + 24, 8), segments[0].address);
	assert_true(has(&segments[2], "top") && has(&segments[2], "yes") &&
		    has(&segments[2], "root=new") && !has(&segments[2], "old"));
	assert_non_null(memmem(segments[2].bytes, segments[2].len, "\0\0\0\0\x51\xa0\0\6",
		8)); /* the end of the initramfs */
	return 0;
}

static int load(struct temp_root *root, const char *iomem)
{
	int kernel CLEANUP(fd_close) = fs_open_file(root->env.run_fd, "kernel", 0, NULL);
	int initrd CLEANUP(fd_close) = fs_open_file(root->env.run_fd, "initrd", 0, NULL);

	assert_true(arm64_is_kernel(kernel) && !arm64_is_kernel(initrd));
	temp_root_text(root, "proc/iomem", iomem);
	return arm64_load_kernel(&root->env, kernel, initrd, "root=new", NULL);
}

static void test_segments_avoid_reserved_memory(void **state UNUSED)
{
	const unsigned char header[64] = {
		[10] = 0x08, [18] = 0x80, [56] = 'A', 'R', 'M', 'd'};
	struct sys_ops sys = *sys_real();
	struct temp_root root;

	temp_root_open(&root);
	sys.kexec_load = check_segments;
	root.env.sys = &sys;
	temp_root_put(&root, "kernel", header, sizeof(header));
	temp_root_text(&root, "initrd", "initrd");
	temp_root_put(&root, "sys/firmware/fdt", tree, sizeof(tree));
	assert_int_equal(
		load(&root,
			"10000000-3effffff : PCI Bus\n40000000-407fffff : System RAM\n40800000-4fffffff : reserved\n"
			"50000000-5fffffff : System RAM\n  50800000-50a0ffff : reserved\n    50800000-5080ffff : table\n  51c00000-5fffffff : reserved\n"),
		0);
	assert_int_equal(
		load(&root,
			"50c00000-5fffffff : System RAM\n  51bff000-5fffffff : reserved\n"),
		-E_KERNEL);
	temp_root_close(&root);
}

/* Whatever is accepted must be accepted again, and the sanitizers check the bounds. */
static void test_damaged_trees(void **state UNUSED)
{
	const struct device_tree_property properties[] = {
		{"bootargs", "a", 2}, {"kept", NULL, 0}, {NULL, NULL, 0}};
	unsigned int seed = 1, accepted = 0;

	for (size_t i = 0; i < 20000; i++) {
		const size_t len = i % 8 ? sizeof(tree) : 1 + i % sizeof(tree);
		struct buf once CLEANUP(buf_done) = BUF_INIT,
				twice CLEANUP(buf_done) = BUF_INIT;
		char *bytes CLEANUP(str_free) = malloc(len);

		assert_non_null(bytes);
		memcpy(bytes, tree, len);
		for (size_t n = 0; n <= i % 3; n++) {
			const size_t at = (size_t)rand_r(&seed) % len;

			bytes[at] = (char)(rand_r(&seed) % (i % 2 ? 10 : 256));
		}
		if (device_tree_choose(&(struct buf){.bytes = bytes, .len = len},
			    properties, &once, NULL) < 0)
			continue;
		accepted++;
		assert_int_equal(device_tree_choose(&once, properties, &twice, NULL), 0);
	}
	assert_in_range(accepted, 1000, 19000);
}

static int unpack(struct temp_root *root, const char *script)
{
	int fd CLEANUP(fd_close) = -1,
	       out CLEANUP(fd_close) = openat(root->env.run_fd, "out",
		       O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
	int rc;

	temp_root_shell(root,
		PATH("zboot() { python3 -c \"import struct, sys; data = sys.stdin.buffer.read(); "
		     "sys.stdout.buffer.write(struct.pack('<4s4sII84x', b'MZ', b'zimg', 100, len(data)) + data + b'signature')\"; }; "
		     "seq 2000000 >plain; <plain %s >kernel",
			script));
	fd = fs_open_file(root->env.run_fd, "kernel", 0, NULL);
	rc = kexec_unpack(sys_real(), fd, out, NULL);
	if (rc == 0)
		temp_root_shell(root, "cmp plain out");
	return rc;
}

static void test_compressed_kernels(void **state UNUSED)
{
	struct temp_root root;

	temp_root_open(&root);
	assert_int_equal(unpack(&root, "cat"), 1);
	assert_int_equal(unpack(&root, "gzip -1"), 0);
	assert_int_equal(unpack(&root, "gzip -1 | zboot"), 0);
	assert_int_equal(unpack(&root, "zstd -1 --long=27 | zboot"), 0);
	assert_int_equal(unpack(&root, "zstd -1 | zboot | head -c -999"), -E_ARCHIVE);
	temp_root_close(&root);
}

int main(int argc UNUSED, char **argv)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_segments_avoid_reserved_memory),
		cmocka_unit_test(test_damaged_trees),
		cmocka_unit_test(test_compressed_kernels),
	};

	if (strcmp(argv[0], UNPACK_RING_PROGRAM) == 0)
		unpack_ring_main();
	return cmocka_run_group_tests(tests, NULL, NULL);
}
