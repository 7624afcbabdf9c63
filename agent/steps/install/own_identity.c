/* SPDX-License-Identifier: MIT */
/* Step identity: what all machines of one image would share becomes this machine's own, and its
 * operator can log in. */
#include <errno.h>
#include <string.h>
#include <sys/random.h>

#include "base/fs.h"
#include "steps/edit/unit_file.h"
#include "steps/install/install_parts.h"
#include "steps/ops.h"

#define SEED_DIR "/var/lib/cloud/seed/nocloud"
#define KEYS_UNIT "promenade-host-keys.service"
#define AUTHORIZED_KEYS "/root/.ssh/authorized_keys"
/* Ends the comment of each key that the role has put there. */
#define KEY_MARK " (os.install.sshKeys)"

/* The OS makes each of these anew where it is missing. The last one names the disk that the image was
 * built on, and lvm2 would ignore any other (lvmdevices(8)). */
static const char *const shared_files[] = {"/etc/ssh/ssh_host_*_key*",
	"/var/lib/systemd/random-seed", "/var/lib/systemd/credential.secret",
	"/var/lib/dbus/machine-id", "/var/lib/NetworkManager/secret_key",
	"/var/lib/dhcpcd/duid", "/etc/lvm/devices/system.devices"};

/* For an OS in which neither cloud-init nor a unit of its own has made them by then. */
static const char keys_unit[] =
	"[Unit]\n"
	"Description=Host keys of this machine's own\n"
	"ConditionPathExistsGlob=!/etc/ssh/ssh_host_*_key\n"
	"After=sshd-keygen.target sshd-keygen.service cloud-init.service cloud-init-network.service\n"
	"Before=ssh.service sshd.service\n"
	"\n"
	"[Service]\n"
	"Type=oneshot\n"
	"ExecStart=/usr/bin/ssh-keygen -A\n"
	"\n"
	"[Install]\n"
	"WantedBy=multi-user.target\n";

/* The role's keys come first, so that what others append changes nothing at the next boot. */
static int add_keys(
	const struct step_context *context, struct edits *ret, struct err *err)
{
	const struct strlist *keys = &context->role->os.install.ssh_keys;
	struct buf old CLEANUP(buf_done) = BUF_INIT, new CLEANUP(buf_done) = BUF_INIT;
	int rc =
		fs_read(context->env->target_fd, AUTHORIZED_KEYS, FS_TEXT_MAX, &old, err);

	if (!keys->count && !strstr(buf_text(&old), KEY_MARK))
		return 0;
	if (rc < 0 && rc != -ENOENT)
		return rc;
	for (size_t i = 0; i < keys->count; i++)
		buf_printf(&new, "%s" KEY_MARK "\n", keys->items[i]);
	for (char *rest = old.bytes; rest && *rest;) {
		const char *line = strsep(&rest, "\n");

		if (!str_has_suffix(line, KEY_MARK))
			buf_printf(&new, "%s\n", line);
	}
	edits_add_file(ret, AUTHORIZED_KEYS, &new, 0600, "who may log in as root");
	return 0;
}

/* A folder with these files is a data source (cloud-init's ds-identify, check_seed_dir). */
static void add_seed(const struct step_context *context, struct edits *ret)
{
	const struct role *role = context->role;
	struct buf meta CLEANUP(buf_done) = BUF_INIT, user CLEANUP(buf_done) = BUF_INIT;

	if (!fs_exists(context->env->target_fd, "/usr/bin/cloud-init")) {
		strlist_add(&ret->warnings,
			"os.install.userData has no effect, because the image has no cloud-init; os.install.sshKeys works without it");
		return;
	}
	buf_printf(&meta, "instance-id: \"%s\"\nlocal-hostname: \"%s\"\n",
		context->plan->install.disk->table, role->name);
	buf_add_str(&user, role->os.install.user_data);
	edits_add_file(ret, SEED_DIR "/meta-data", &meta, 0600, "for cloud-init");
	edits_add_file(ret, SEED_DIR "/user-data", &user, 0600, "for cloud-init");
	edits_add_text(ret, "/etc/cloud/cloud.cfg.d/zz-promenade-seed.cfg",
		"datasource_list: [NoCloud, None]\n", "the image may name other sources");
	if (role->node.pin_address || role->network.present)
		edits_add_text(ret, SEED_DIR "/network-config", "config: disabled\n",
			"cloud-init leaves the network to step network");
}

static int identity_compute(
	struct step_context *context, struct edits *ret, struct err *err)
{
	/* These belong to the OS: a role without os.install does not take them back. */
	ret->step = NULL;
	if (fs_exists(context->env->target_fd, "/etc/ssh/sshd_config")) {
		edits_add_text(ret, UNIT_DIR "/" KEYS_UNIT, keys_unit, "makes host keys");
		edits_add_link(ret, UNIT_DIR "/multi-user.target.wants/" KEYS_UNIT,
			"../" KEYS_UNIT, "before the SSH server starts");
	}
	if (context->role->os.install.grow_to_gib)
		edits_add_text(ret, "/etc/growroot-disabled", "",
			"cloud-init leaves the partition as large as it is");
	if (context->role->os.install.user_data)
		add_seed(context, ret);
	return add_keys(context, ret, err);
}

/* With "uninitialized" systemd would apply presets (node.md#machine-id). */
static int write_machine_id(const struct env *env, struct err *err)
{
	uint8_t bytes[32];
	char hex[65];
	const struct fs_content content = {hex, 33, 0444};

	if (getrandom(bytes, sizeof(bytes), 0) != sizeof(bytes))
		return err_errno(err, errno, "make a machine ID");
	str_hex32(bytes, hex);
	hex[32] = '\n';
	return fs_replace(env->sys, env->target_fd, "/etc/machine-id", &content, err);
}

static int identity_apply(
	struct step_context *context, const struct step *step, struct err *err)
{
	struct strlist paths CLEANUP(strlist_done) = STRLIST_INIT;
	const struct env *env = context->env;

	if (install_is_recorded(context, step)) /* the role has other keys */
		return 0;
	for (size_t i = 0; i < ARRAY_LEN(shared_files); i++)
		if (fs_glob(env->target_fd, shared_files[i], &paths) < 0)
			return err_errno(err, ENOMEM, "list '%s'", shared_files[i]);
	for (size_t i = 0; i < paths.count; i++)
		TRY(fs_remove(env->sys, env->target_fd, paths.items[i], err));
	/* Ubuntu's installer leaves it. One that is made later is the operator's. */
	if (context->role->os.install.user_data)
		TRY(fs_remove(
			env->sys, env->target_fd, "/etc/cloud/cloud-init.disabled", err));
	TRY(write_machine_id(env, err));
	return install_record(context, step, NULL, err);
}

const struct step_ops step_identity_ops = {.name = "identity",
	.writes_target = true,
	.compute = identity_compute,
	.check = install_check_once,
	.apply = identity_apply};
