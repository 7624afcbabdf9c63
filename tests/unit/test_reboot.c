/* SPDX-License-Identifier: MIT */
/* How a running machine gets to its next boot. */
#include <arpa/inet.h>
#include <errno.h>
#include <signal.h>
#include <sys/wait.h>

#include "member/upgrade/reboot.h"
#include "steps/install/node_os.h"
#include "steps/root/next_boot.h"
#include "unit/temp_root.h"

#include "unit/own_mounts.h"

#define DIGEST "1111111111111111111111111111111111111111111111111111111111111111"
#define SOURCE "{url: 'http://a/b', sha256: '" DIGEST "'}"
#define NETBOOT                                                                          \
	"vmlinuz initrd=initrd.magic BOOTIF=01-02-00-00-00-00-0a promenade.role=https://old/ ip=192.0.2.1::192.0.2.9:255.255.255.0:::none"
#define UNVERIFIED NETBOOT " promenade.unverified"
#define SECURE_BOOT                                                                      \
	"sys/firmware/efi/efivars/SecureBoot-8be4df61-93ca-11d2-aa0d-00e098032b8c"

struct machine {
	struct temp_root root;
	struct sys_ops sys;
	struct facts facts;
	struct role role;
	struct role_text text;
	struct reboot reboot;
};

static char loaded[2048];
static int refusal;

static int load(int kernel UNUSED, int initrd UNUSED, const char *cmdline,
	unsigned long flags UNUSED)
{
	(void)str_copy(loaded, sizeof(loaded), cmdline);
	errno = refusal;
	return refusal ? -1 : 0;
}

static int set_up(void **state)
{
	static const char text[] =
		"{apiVersion: promenade/v1, kind: Role, name: cp1, node: {engine: {name: containerd}, kubelet: {binary: /bin/kubelet}},"
		" cluster: {action: join, role: control-plane, advertiseAddress: 192.0.2.1, endpoint: 'https://192.0.2.1:6443', version: '1.34.1',"
		" caCertHashes: ['sha256:" DIGEST "'], update: {onChange: true},"
		" netboot: {kernel: " SOURCE ", initramfs: " SOURCE
		", cmdline: 'promenade.role=https://new/'}}}";
	struct machine *machine = calloc(1, sizeof(*machine));
	struct err err = ERR_INIT;

	assert_non_null(machine);
	temp_root_open(&machine->root);
	assert_int_equal(env_set_target(&machine->root.env, machine->root.path, &err), 0);
	machine->sys = *sys_real();
	machine->sys.kexec_file_load = load;
	machine->root.env.sys = &machine->sys;
	assert_int_equal(role_parse(text, strlen(text), &machine->role,
				 &(struct role_mistakes){.count = 0}, &err),
		0);
	assert_int_equal(buf_add_str(&machine->text.bytes, text), 0);
	temp_root_text(&machine->root, "role", text);
	temp_root_shell(&machine->root,
		"mkdir -p run/systemd/system ." RECORD_NEXT_BOOT "; cd ." RECORD_NEXT_BOOT
		"; echo a >vmlinuz; echo b >initramfs");
	*loaded = '\0';
	refusal = 0;
	*state = machine;
	return 0;
}

static int tear_down(void **state)
{
	struct machine *machine = *state;

	role_done(&machine->role);
	role_text_done(&machine->text);
	temp_root_close(&machine->root);
	free(machine);
	return 0;
}

static void boot(struct machine *machine, const char *cmdline)
{
	const struct step_context context = {
		.env = &machine->root.env, .role = &machine->role};
	struct edits edits CLEANUP(edits_done) = EDITS_INIT;
	struct err err = ERR_INIT;

	temp_root_text(&machine->root, "proc/cmdline", cmdline);
	assert_int_equal(reboot_note_netboot(&context, &edits, &err), 0);
	assert_int_equal(edits_apply(context.env, &edits, &err), 0);
}

static const char *choose(struct machine *machine)
{
	machine->reboot = (struct reboot){&machine->root.env, &machine->facts,
		&machine->role, &machine->role, .text = &machine->text};
	reboot_choose(&machine->reboot);
	return machine->reboot.uses_kexec     ? "kexec"
	       : machine->reboot.starts_image ? "disk"
					      : "netboot";
}

static void prepare(struct machine *machine)
{
	struct err err = ERR_INIT;

	assert_string_equal(choose(machine), "kexec");
	assert_int_equal(reboot_prepare(&machine->reboot, &err), 0);
}

static void the_image_gets_the_roles_parameters_and_the_machines(void **state)
{
	for (int i = 0; i < 2; i++) {
		boot(*state, i ? PATH("%s", loaded) : UNVERIFIED);
		prepare(*state);
		assert_string_equal(loaded,
			"BOOTIF=01-02-00-00-00-00-0a ip=192.0.2.1::192.0.2.9:255.255.255.0:::none promenade.unverified promenade.start=kexec promenade.role=https://new/");
	}
}

static void sign(struct machine *machine, const char *key)
{
	temp_root_shell(&machine->root,
		PATH("openssl genpkey -algorithm EC -pkeyopt ec_paramgen_curve:P-256 -out %s && openssl dgst -sha256 -sign %s -out sig role",
			key, key));
	buf_done(&machine->text.signature);
	assert_int_equal(fs_read(machine->root.env.run_fd, "sig", 4096,
				 &machine->text.signature, NULL),
		0);
	machine->text.is_signed = true;
}

static void a_verified_image_is_replaced_only_by_one_of_its_own_keys(void **state)
{
	struct machine *machine = *state;

	assert_string_equal(choose(machine), "netboot");
	boot(machine, NETBOOT);
	assert_string_equal(choose(machine), "netboot");
	sign(machine, "own");
	temp_root_shell(&machine->root,
		"mkdir ." RECORD_SOURCE
		"/keys; openssl pkey -in own -pubout -out ." RECORD_SOURCE
		"/keys/all.pem");
	temp_root_put(&machine->root, SECURE_BOOT, "\6\0\0\0\1", 5);
	assert_string_equal(choose(machine), "kexec");
	sign(machine, "live");
	assert_string_equal(choose(machine), "netboot");
}

static void the_firmware_replaces_kexec(void **state)
{
	struct machine *machine = *state;
	struct role_update *update = &machine->role.cluster.update;

	boot(machine, UNVERIFIED);
	temp_root_put(&machine->root, SECURE_BOOT, "\6\0\0\0\1", 5);
	assert_string_equal(choose(machine), "disk");
	temp_root_put(&machine->root, SECURE_BOOT, "\6\0\0\0\0", 5);
	assert_string_equal(choose(machine), "kexec");
	update->kured = true;
	assert_string_equal(choose(machine), "disk");
	update->kured = update->kexec = false;
	assert_string_equal(choose(machine), "disk");
	update->kexec = true;
	machine->role.os.pivot = ROLE_PIVOT_SWITCH_ROOT;
	assert_string_equal(choose(machine), "disk");
	update->on_change = false;
	assert_string_equal(choose(machine), "netboot");
}

static void a_refused_kexec_is_not_tried_again(void **state)
{
	struct machine *machine = *state;

	boot(machine, UNVERIFIED);
	refusal = EPERM;
	prepare(machine);
	assert_false(machine->reboot.uses_kexec);
	assert_string_equal(choose(machine), "disk");
	assert_non_null(strstr(machine->reboot.obstacle.text, "the kernel refuses"));
}

static void what_the_image_cannot_do_needs_a_netboot(void **state)
{
	struct machine *machine = *state;
	struct role accepted = machine->role;
	char *cmdline = calloc(1, 2048);

	boot(machine, UNVERIFIED);
	assert_string_equal(choose(machine), "kexec");
	accepted.cluster.advertise_address = NULL;
	machine->reboot = (struct reboot){&machine->root.env, &machine->facts, &accepted,
		&machine->role, .text = &machine->text};
	reboot_choose(&machine->reboot);
	assert_false(machine->reboot.starts_image);
	assert_non_null(strstr(machine->reboot.obstacle.text, "advertiseAddress"));

	assert_non_null(cmdline);
	memset(cmdline, 'a', 2047);
	free(machine->role.cluster.netboot.cmdline);
	machine->role.cluster.netboot.cmdline = cmdline;
	assert_string_equal(choose(machine), "netboot");
	assert_non_null(strstr(machine->reboot.obstacle.text, "too long"));
}

static int refuse_program(
	const char *path UNUSED, char *const argv[] UNUSED, char *const envp[] UNUSED)
{
	errno = ENOENT;
	return -1;
}

/* The node is drained by then. */
static void a_watchdog_that_cannot_be_requested_does_not_stop_the_kexec(void **state)
{
	static const char options[] = "etc/modprobe.d/promenade-watchdog.conf";
	struct machine *machine = *state;
	const int root = machine->root.env.target_fd;

	machine->sys.execve = refuse_program;
	temp_root_text(
		&machine->root, "sys/class/watchdog/watchdog0/identity", "iTCO_wdt\n");
	boot(machine, UNVERIFIED);
	prepare(machine);
	assert_true(machine->reboot.uses_kexec);
	assert_true(fs_exists(root, "run/systemd/system.conf.d/promenade.conf"));
	assert_true(fs_exists(root, options));
	machine->role.cluster.update.on_change = false;
	boot(machine, UNVERIFIED);
	assert_false(fs_exists(root, options));
}

/* Only a server that answers after the firmware shows that kexec was the cause. */
static void kexec_is_blamed_if_the_firmware_does_better(void **state)
{
	static const struct {
		const char *start;
		bool is_stale;
		const char *then;
	} boots[] = {{" promenade.start=kexec", false, "kexec"},
		{" promenade.start=disk", true, "kexec"}, {"", false, "disk"}};
	struct machine *machine = *state;
	struct plan *plan = calloc(1, sizeof(*plan));
	struct err err = ERR_INIT;

	boot(machine, UNVERIFIED);
	for (size_t i = 0; i < ARRAY_LEN(boots); i++) {
		prepare(machine);
		temp_root_text(&machine->root, "." NEXT_BOOT_TOKEN, "");
		boot(machine, PATH(UNVERIFIED "%s", boots[i].start));
		assert_int_equal(
			next_boot_arrive(&(struct step_context){.env = &machine->root.env,
						 .plan = plan,
						 .is_stale = boots[i].is_stale},
				&err),
			0);
		assert_string_equal(choose(machine), boots[i].then);
		assert_false(fs_exists(machine->root.env.target_fd, NEXT_BOOT_TOKEN));
	}
	free(plan);
}

static void the_hook_is_added_once_and_leaves_the_default_entry(void **state)
{
	struct machine *machine = *state;
	struct err err = ERR_INIT;

	temp_root_text(&machine->root, "boot/grub/grub.cfg", "menuentry a {\n}\n");
	for (int i = 0; i < 2; i++) {
		struct edits edits CLEANUP(edits_done) = EDITS_INIT;

		assert_int_equal(slot_once_add_hook(&machine->root.env, &edits, &err), 0);
		assert_int_equal(edits_apply(&machine->root.env, &edits, &err), 0);
	}
	temp_root_shell(&machine->root,
		"cd boot/grub; [ \"$(sed -n '2,$p' grub.cfg)\" = \"$(printf 'menuentry a {\\n}')\" ] && grep -q configfile grub.cfg && grep -q save_env promenade-once.cfg");
}

static int start_trial(struct machine *machine, const char *kernel, enum role_pivot *ret)
{
	struct plan *plan = calloc(1, sizeof(*plan));
	const struct step_context context = {.env = &machine->root.env,
		.role = &machine->role,
		.facts = &machine->facts,
		.plan = plan};
	struct kexec_plan entry = {.cmdline = "root=/dev/sda4"};
	struct err err = ERR_INIT;
	int rc;

	assert_non_null(plan);
	assert_true(str_copy(entry.kernel, sizeof(entry.kernel), kernel));
	*ret = ROLE_PIVOT_KEXEC;
	rc = next_boot_prepare_trial(&context, &entry, ret, &err);
	free(plan);
	return rc;
}

static void only_a_refusal_of_a_sound_kernel_turns_kexec_off(void **state)
{
	static const char kernel[] = RECORD_NEXT_BOOT "/vmlinuz";
	struct machine *machine = *state;
	enum role_pivot pivot;

	boot(machine, UNVERIFIED);
	assert_int_equal(start_trial(machine, "/boot/missing", &pivot), -ENOENT);
	refusal = ENOEXEC;
	assert_int_equal(start_trial(machine, kernel, &pivot), -ENOEXEC);
	assert_string_equal(choose(machine), "kexec");

	/* This root has no slots for GRUB to start, and its kernel is the running one. */
	refusal = EPERM;
	assert_int_equal(start_trial(machine, kernel, &pivot), 0);
	assert_int_equal(pivot, ROLE_PIVOT_SWITCH_ROOT);
	assert_string_equal(choose(machine), "disk");
}

/* Starts a process that claims a size of 2 MiB for any file, and returns its ID. */
static pid_t start_server(struct buf *ret_url)
{
	static const char answer[] =
		"HTTP/1.1 200 OK\r\nContent-Length: 2097152\r\nConnection: close\r\n\r\n";
	struct sockaddr_in address = {
		.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
	int fd CLEANUP(fd_close) = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
	socklen_t len = sizeof(address);
	pid_t pid;

	assert_int_equal(bind(fd, (struct sockaddr *)&address, len), 0);
	assert_int_equal(listen(fd, 4), 0);
	assert_int_equal(getsockname(fd, (struct sockaddr *)&address, &len), 0);
	assert_int_equal(
		buf_printf(ret_url, "http://127.0.0.1:%u/file", ntohs(address.sin_port)),
		0);
	pid = fork();
	assert_true(pid >= 0);
	if (pid > 0)
		return pid;
	alarm(60);
	for (;;) {
		int client CLEANUP(fd_close) = accept4(fd, NULL, NULL, SOCK_CLOEXEC);
		char request[4096];

		if (read(client, request, sizeof(request)) < 0 ||
			write(client, answer, strlen(answer)) < 0)
			_exit(1);
	}
}

static void only_the_os_may_be_too_large_to_download_first(void **state)
{
	const struct fetch_config config = {
		.user_agent = "test", .limits = FETCH_LIMITS_DEFAULT};
	struct fetch *fetch CLEANUP(fetch_free) = NULL;
	struct buf url CLEANUP(buf_done) = BUF_INIT;
	struct machine *machine = *state;
	const struct str_path directory =
		str_path("%s" RECORD_NEXT_BOOT, machine->root.path);
	struct role role = machine->role;
	struct reboot reboot = {.env = &machine->root.env, .role = &role};
	struct err err = ERR_INIT;
	pid_t server;

	if (geteuid() != 0)
		skip();
	assert_int_equal(mount("tmpfs", directory.text, "tmpfs", 0, "size=1m"), 0);
	server = start_server(&url);
	role.cluster.netboot.kernel.url = url.bytes;
	role.os.install.image = role.cluster.netboot.kernel;
	assert_int_equal(fetch_new(reboot.env, &config, &fetch, &err), 0);

	assert_int_equal(reboot_download(&reboot, fetch, true, &err), 0);
	assert_non_null(strstr(reboot.no_room.text, "MiB are missing"));
	reboot.starts_image = true;
	assert_int_equal(reboot_download(&reboot, fetch, true, &err), -ENOSPC);

	assert_int_equal(kill(server, SIGKILL), 0);
	assert_int_equal(waitpid(server, NULL, 0), server);
	assert_int_equal(umount(directory.text), 0);
}

#define CASE(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		CASE(the_image_gets_the_roles_parameters_and_the_machines),
		CASE(a_verified_image_is_replaced_only_by_one_of_its_own_keys),
		CASE(the_firmware_replaces_kexec),
		CASE(a_refused_kexec_is_not_tried_again),
		CASE(what_the_image_cannot_do_needs_a_netboot),
		CASE(a_watchdog_that_cannot_be_requested_does_not_stop_the_kexec),
		CASE(kexec_is_blamed_if_the_firmware_does_better),
		CASE(the_hook_is_added_once_and_leaves_the_default_entry),
		CASE(only_a_refusal_of_a_sound_kernel_turns_kexec_off),
		CASE(only_the_os_may_be_too_large_to_download_first)};

	if (geteuid() == 0)
		(void)enter_own_mounts(0);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
