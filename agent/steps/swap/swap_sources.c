/* SPDX-License-Identifier: MIT */
/* The sources of swap beside fstab. Each function adds edits only for what the target has. */
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "base/fs.h"
#include "steps/swap/swap_parts.h"
#include "steps/edit/unit_file.h"

/* Services that make swap (their packages: zram-tools, zram-config, dphys-swapfile,
 * rpi-swap, swapspace, systemd-swap, util-linux's init script). */
static const char *const services[] = {"zramswap.service", "zram-config.service",
	"dphys-swapfile.service", "rpi-zram-writeback.timer",
	"rpi-resize-swap-file.service", "swapspace.service", "systemd-swap.service",
	"zram-swap.service", "zramd.service"};

/* Its package is rpi-swap. A link to /dev/null masks a generator (systemd.generator(7)). */
#define RPI_GENERATOR "/usr/lib/systemd/system-generators/rpi-swap-generator"

static void mask_unit(struct edits *edits, const char *name, const char *why)
{
	edits_add_link(edits, PATH(UNIT_DIR "/%s", name), "/dev/null", why);
}

/* A start script of the same name becomes a unit by systemd-sysv-generator. */
static bool has_service(const struct env *env, const char *service)
{
	char path[UNIT_PATH_MAX];

	if (unit_find(env, service, path))
		return true;
	(void)snprintf(path, sizeof(path), "/etc/init.d/%.*s", (int)strcspn(service, "."),
		service);
	return fs_exists(env->target_fd, path);
}

/* sysinit.target only wants swap.target (systemd units/sysinit.target), so the boot goes
 * on without it. */
static void mask_units(const struct env *env, struct edits *edits)
{
	struct strlist paths CLEANUP(strlist_done) = STRLIST_INIT;
	char path[UNIT_PATH_MAX];

	IGNORE_RESULT(fs_list_layers(env->target_fd, unit_dirs, ".swap", &paths));
	for (size_t i = 0; i < paths.count; i++)
		mask_unit(edits, strrchr(paths.items[i], '/') + 1, "swap unit masked");
	if (unit_find(env, "swap.target", path))
		mask_unit(edits, "swap.target", "swap.target masked");
	for (size_t i = 0; i < ARRAY_LEN(services); i++)
		if (has_service(env, services[i]))
			mask_unit(edits, services[i], "makes swap: masked");
}

/* zram-generator.conf(5): a link to /dev/null in /etc masks the file of that name in
 * every directory, for the main file and for each drop-in. */
#define ZRAM_CONF "/systemd/zram-generator.conf"
#define ZRAM_PROGRAM "/systemd/system-generators/zram-generator"

static void mask_zram(const struct env *env, struct edits *edits)
{
	static const char *const files[] = {"/etc" ZRAM_CONF, "/usr/lib" ZRAM_CONF,
		"/lib" ZRAM_CONF, "/usr/local/lib" ZRAM_CONF, "/usr/lib" ZRAM_PROGRAM,
		"/lib" ZRAM_PROGRAM, "/usr/local/lib" ZRAM_PROGRAM};
	static const char *const dirs[] = {"/etc" ZRAM_CONF ".d",
		"/usr/lib" ZRAM_CONF ".d", "/lib" ZRAM_CONF ".d",
		"/usr/local/lib" ZRAM_CONF ".d", NULL};
	struct strlist dropins CLEANUP(strlist_done) = STRLIST_INIT;

	IGNORE_RESULT(fs_list_layers(env->target_fd, dirs, ".conf", &dropins));
	for (size_t i = 0; i < dropins.count; i++)
		edits_add_link(edits,
			PATH("%s%s", dirs[0], strrchr(dropins.items[i], '/')),
			"/dev/null", "zram-generator drop-in masked");
	for (size_t i = 0; i < ARRAY_LEN(files); i++)
		if (fs_exists(env->target_fd, files[i]))
			edits_add_link(
				edits, files[0], "/dev/null", "zram-generator masked");
}

/* cloud-init's cc_mounts makes a swap file when told a size; a size of 0 is "no need to setup
 * swap" (cloudinit/config/cc_mounts.py handle_swapcfg). This is for the image's own
 * configuration: vendor and user data win over it (node.md#swap). */
static void edit_cloud_init(const struct env *env, struct edits *edits)
{
	if (fs_exists(env->target_fd, "/etc/cloud/cloud.cfg"))
		edits_add_text(edits, "/etc/cloud/cloud.cfg.d/99-promenade-noswap.cfg",
			"# Written by promenade: this node runs without swap.\n"
			"swap:\n  size: 0\n",
			"cloud-init makes no swap file");
}

/* Switches in configuration files of others: "KEY=VALUE" lines. */
static const struct {
	const char *path;
	const char *user; /* is there where somebody reads the file */
	const char *key, *value;
	bool by_default; /* on where no line says so */
	const char *why;
} switches[] = {
	/* Debian's initramfs waits for the swap partition that it may resume from. */
	{"/etc/initramfs-tools/conf.d/resume", "/etc/initramfs-tools", "RESUME", "none",
		true, "no resume from swap"},
	{"/etc/waagent.conf", "/etc/waagent.conf", "ResourceDisk.EnableSwap", "n", false,
		"the Azure agent makes no swap file"},
	{"/etc/default/armbian-zram-config", "/usr/lib/armbian/armbian-zram-config",
		"SWAP", "false", true, "Armbian makes no swap"},
};

bool swap_has_switch(const char *script)
{
	for (size_t i = 0; i < ARRAY_LEN(switches); i++)
		if (strcmp(switches[i].user, script) == 0)
			return true;
	return false;
}

/* Gives every line of key this value; without one, a line is added where that is asked for. */
static void set_value(
	const char *text, const char *key, const char *value, bool add, struct buf *ret)
{
	while (*text) {
		const char *word = text + strspn(text, " \t");
		size_t len = strcspn(text, "\n");
		const char *after = word + strlen(key);

		if (str_has_prefix(word, key) && after[strspn(after, " \t")] == '=') {
			add = false;
			buf_printf(ret, "%s=%s", key, value);
		} else {
			buf_add(ret, text, len);
		}
		buf_add_str(ret, "\n");
		text += len + (text[len] == '\n');
	}
	if (add)
		buf_printf(ret, "%s=%s\n", key, value);
}

static void edit_switches(const struct env *env, struct edits *edits)
{
	for (size_t i = 0; i < ARRAY_LEN(switches); i++) {
		struct buf before CLEANUP(buf_done) = BUF_INIT,
				  after CLEANUP(buf_done) = BUF_INIT;
		struct strlist changes CLEANUP(strlist_done) = STRLIST_INIT;
		int rc = env_read_optional(env, switches[i].path, &before, NULL);

		if (!fs_exists(env->target_fd, switches[i].user) || rc < 0)
			continue;
		set_value(buf_text(&before), switches[i].key, switches[i].value,
			switches[i].by_default, &after);
		if (after.failed || strcmp(buf_text(&before), buf_text(&after)) != 0)
			strlist_add(&changes, switches[i].why);
		edits_add_changed(edits, env, switches[i].path, &after, &changes);
	}
}

void swap_edit_sources(const struct env *env, struct edits *edits)
{
	mask_units(env, edits);
	mask_zram(env, edits);
	if (fs_exists(env->target_fd, RPI_GENERATOR))
		edits_add_link(edits, "/etc/systemd/system-generators/rpi-swap-generator",
			"/dev/null", "Raspberry Pi OS makes no swap");
	edit_cloud_init(env, edits);
	edit_switches(env, edits);
}

void swap_warn_of_cmdline(const struct step_context *context, struct strlist *warnings)
{
	const struct env *env = context->env;
	/* After a netboot the OS does not see the boot server's word (cmdline_for_os()). */
	const char *cmdline =
		env->initramfs ? context->role->os.cmdline : context->facts->cmdline;
	static const char *const files[] = {"/etc/default/grub", "/boot/grub/grub.cfg",
		"/boot/grub2/grub.cfg", "/etc/kernel/cmdline",
		"/boot/extlinux/extlinux.conf", "/boot/firmware/cmdline.txt",
		"/boot/loader/entries/*"};
	struct strlist paths CLEANUP(strlist_done) = STRLIST_INIT;

	if (cmdline && strstr(cmdline, "systemd.swap-extra="))
		strlist_printf(warnings,
			"%s has systemd.swap-extra=, which turns swap on: take it out there",
			env->initramfs ? "os.cmdline of the role"
				       : "the running kernel's command line");
	for (size_t i = 0; i < ARRAY_LEN(files); i++)
		IGNORE_RESULT(fs_glob(env->target_fd, files[i], &paths));
	for (size_t i = 0; i < paths.count; i++) {
		struct buf text CLEANUP(buf_done) = BUF_INIT;

		if (env_read(env, paths.items[i], &text, NULL) == 0 &&
			strstr(buf_text(&text), "systemd.swap-extra="))
			strlist_printf(warnings,
				"'%s' has systemd.swap-extra= on a kernel command line, which turns swap on: take it out there",
				paths.items[i]);
	}
}
