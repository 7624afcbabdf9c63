/* SPDX-License-Identifier: MIT */
/* Step identity: what all machines of one image would share becomes this machine's own, and its
 * operator can log in. */
#include <errno.h>
#include <fnmatch.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <sys/random.h>
#include <unistd.h>

#include "base/fs.h"
#include "host/probe/probe.h"
#include "host/storage_names.h"
#include "record/format.h"
#include "steps/edit/own_units.h"
#include "steps/install/install_parts.h"
#include "steps/install/slot_parts.h"
#include "steps/ops.h"

#define IMAGE_RECORD RECORD_INSTALL "/image"
#define SEED_DIR "/var/lib/cloud/seed/nocloud"
#define AUTHORIZED_KEYS "/root/.ssh/authorized_keys"
#define NO_LOGIN "os.install.sshKeys lets nobody in, because "
/* Ends the comment of each key that the role has put there. */
#define KEY_MARK " (os.install.sshKeys)"

/* The OS makes each of these anew where it is missing. The last one names the disk that the image was
 * built on, and lvm2 would ignore any other (lvmdevices(8)). */
static const char *const shared_files[] = {"/var/lib/systemd/random-seed",
	"/var/lib/urandom/random-seed", "/var/lib/random-seed",
	"/boot/loader/random-seed", "/boot/efi/loader/random-seed",
	"/efi/loader/random-seed", "/var/lib/systemd/credential.secret",
	"/var/lib/dbus/machine-id", "/var/lib/NetworkManager/secret_key",
	"/var/lib/NetworkManager/*.lease", "/var/lib/dhcp/dhclient*.leases",
	"/var/lib/dhclient/*.lease*", "/var/lib/dhcpcd/duid", "/var/lib/wicked/duid.xml",
	"/var/lib/wicked/lease-*.xml", "/etc/lvm/devices/system.devices"};

/* These keep cloud-init from the seed: Ubuntu's installer leaves the first, and the second can name a
 * data source before all lists (ds-identify, read_config). One that is made later is the operator's. */
static const char *const seed_blockers[] = {
	"/etc/cloud/cloud-init.disabled", "/etc/cloud/ds-identify.cfg"};

struct sshd_setting {
	char value[256], path[PATH_MAX];
};

/* The first value counts, distributions include the folder at the top, and what follows Match in a
 * file is for some logins alone (sshd_config(5)). */
static bool find_setting(
	const struct env *env, const char *name, struct sshd_setting *ret)
{
	struct strlist paths CLEANUP(strlist_done) = STRLIST_INIT;

	IGNORE_RESULT(fs_glob(env->target_fd, "/etc/ssh/sshd_config.d/*.conf", &paths));
	strlist_add(&paths, "/etc/ssh/sshd_config");
	for (size_t i = 0; i < paths.count; i++) {
		struct buf text CLEANUP(buf_done) = BUF_INIT;
		char key[24];

		IGNORE_RESULT(env_read(env, paths.items[i], &text, NULL));
		for (char *rest = text.bytes; rest;) {
			if (sscanf(strsep(&rest, "\n"),
				    " %23[A-Za-z]%*[ \t=\"]%255[^#\r]", key,
				    ret->value) != 2)
				continue;
			if (strcasecmp(key, "Match") == 0)
				break;
			if (strcasecmp(key, name) != 0)
				continue;
			(void)str_copy(ret->path, sizeof(ret->path), paths.items[i]);
			return true;
		}
	}
	return false;
}

static bool is_off(const struct env *env, const char *name, struct sshd_setting *ret)
{
	return find_setting(env, name, ret) && strncasecmp(ret->value, "no", 2) == 0;
}

/* Settings and owners are the image's policy, and stay. */
static void check_root_login(const struct env *env, struct edits *ret)
{
	static const char *const way[] = {"/root", "/root/.ssh", AUTHORIZED_KEYS};
	struct sshd_setting found;
	struct stat st;

	if (is_off(env, "PermitRootLogin", &found))
		strlist_printf(&ret->warnings,
			NO_LOGIN
			"'%s' has 'PermitRootLogin no'; write 'prohibit-password' there, or make a user by os.install.userData",
			found.path);
	if (find_setting(env, "AuthorizedKeysFile", &found) &&
		!strstr(found.value, ".ssh/authorized_keys"))
		strlist_printf(&ret->warnings,
			NO_LOGIN
			"'%s' names another AuthorizedKeysFile; add '.ssh/authorized_keys' to that line",
			found.path);
	if (is_off(env, "StrictModes", &found))
		return;
	/* As sshd does (OpenSSH, misc.c, safe_path). A tree that a user prepares is that user's. */
	for (size_t i = 0; i < ARRAY_LEN(way); i++)
		if (fs_stat(env->target_fd, way[i], true, &st) == 0 &&
			((st.st_uid && st.st_uid != geteuid()) || st.st_mode & S_IWOTH))
			strlist_printf(&ret->warnings,
				NO_LOGIN
				"another user can change '%s'; in the image run 'chown root: %s; chmod go-w %s'",
				way[i], way[i], way[i]);
}

/* The role's keys come first, so that what others append changes nothing at the next boot. */
static int add_keys(
	const struct step_context *context, struct edits *ret, struct err *err)
{
	const struct strlist *keys = &context->role->os.install.ssh_keys;
	struct buf old CLEANUP(buf_done) = BUF_INIT, new CLEANUP(buf_done) = BUF_INIT;
	int rc = env_read(context->env, AUTHORIZED_KEYS, &old, err);

	if (!keys->count && !strstr(buf_text(&old), KEY_MARK))
		return 0;
	if (rc < 0 && rc != -ENOENT)
		return rc;
	/* An earlier role must not restore a key that was revoked on the running machine. */
	if (rc == 0 && context->is_stale && context->role->cluster.update.on_change)
		return 0;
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

bool ssh_keys_are_revoked(const struct env *env, const struct role *role)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;

	IGNORE_RESULT(env_read(env, AUTHORIZED_KEYS, &text, NULL));
	for (char *rest = text.bytes, *line; (line = strsep(&rest, "\n"));) {
		if (!str_has_suffix(line, KEY_MARK))
			continue;
		line[strlen(line) - strlen(KEY_MARK)] = '\0';
		if (!strlist_has(&role->os.install.ssh_keys, line))
			return role->os.install.present;
	}
	return false;
}

static int ssh_keys_compute(
	struct step_context *context, struct edits *ret, struct err *err)
{
	ret->step = NULL; /* as in identity_compute() */
	return add_keys(context, ret, err);
}

const struct step_ops step_ssh_keys_ops = {
	.name = "ssh-keys", .writes_target = true, .compute = ssh_keys_compute};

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
	/* NoCloud prefers a volume with the label CIDATA, and a URL, to the folder (its _get_data). */
	edits_add_text(ret, "/etc/cloud/cloud.cfg.d/zz-promenade-seed.cfg",
		"datasource_list: [NoCloud, None]\n"
		"datasource: {NoCloud: {fs_label: null, seedfrom: null}}\n",
		"the image may name other sources");
	if (role->node.pin_address || role->network.present)
		edits_add_text(ret, SEED_DIR "/network-config", "config: disabled\n",
			"cloud-init leaves the network to step network");
}

/* The record is "GUID DIGEST". For a disk that an earlier release installed, it starts with the current role's image. */
static void compare_image(const struct step_context *context, struct edits *ret)
{
	const struct install_choice *choice = &context->plan->install;
	const char *digest = context->role->os.install.image.sha256;
	struct buf record CLEANUP(buf_done) = BUF_INIT;
	char line[128];

	if (fs_read_line(context->env->target_fd, IMAGE_RECORD, line, sizeof(line)) < 0 ||
		!str_has_prefix(line, choice->disk->table)) {
		buf_printf(&record, "%s %s", choice->disk->table, digest);
		edits_add_record(
			ret, IMAGE_RECORD, &record, "the digest of the installed image");
		return;
	}
	if (!str_has_suffix(line, digest) && !context->role->os.install.keep_image &&
		(!choice->disk->slots.format ||
			role_root_is_named(&context->role->os.root)))
		strlist_printf(&ret->warnings,
			"the OS image has changed, but this machine keeps the one that it has installed, because only the node OS, without os.root, has slots for updates; to install the new image, which erases this OS, raise os.install.generation to %u",
			choice->generation + 1);
}

static int identity_compute(
	struct step_context *context, struct edits *ret, struct err *err)
{
	/* These belong to the OS: a role without os.install does not take them back. */
	ret->step = NULL;
	install_pin_labels(context,
		!probe_is_recorded(context->env->target_fd, "identity",
			context->plan->install.disk->table),
		ret);
	slot_ids_edit(context, ret);
	compare_image(context, ret);
	if (fs_exists(context->env->target_fd, "/etc/ssh/sshd_config") ||
		fs_exists(context->env->target_fd, "/usr/sbin/sshd"))
		edits_add_unit(ret, "promenade-host-keys.service", NULL);
	if (context->role->os.install.grow_to_gib)
		edits_add_text(ret, "/etc/growroot-disabled", "",
			"cloud-init leaves the partition as large as it is");
	if (context->role->os.install.user_data)
		add_seed(context, ret);
	if (context->role->os.install.ssh_keys.count)
		check_root_login(context->env, ret);
	return add_keys(context, ret, err);
}

/* With "uninitialized" systemd would apply presets (node.md#machine-id). */
static int write_ids(const struct env *env, struct err *err)
{
	uint8_t bytes[32];
	char hex[65];

	if (getrandom(bytes, sizeof(bytes), 0) != sizeof(bytes))
		return err_errno(err, errno, "make a machine ID");
	str_hex32(bytes, hex);
	TRY(storage_names_clear(env, err));
	hex[32] = '\n';
	return env_write(env, "/etc/machine-id", BUF_VIEW(hex, 33), 0444, err);
}

/* fs_glob() passes over a link that leads nowhere, which is no key but has the name of one. */
static int list_host_keys(const struct env *env, struct strlist *ret)
{
	struct strlist names CLEANUP(strlist_done) = STRLIST_INIT;

	if (fs_list(env->target_fd, "/etc/ssh", &names) == -ENOMEM)
		return -ENOMEM;
	for (size_t i = 0; i < names.count; i++)
		if (fnmatch("ssh_host_*_key*", names.items[i], 0) == 0)
			TRY(strlist_printf(ret, "/etc/ssh/%s", names.items[i]));
	return 0;
}

/* An update can bring a storage client, and the operator may delete a name that two machines share. */
static bool lacks_storage_names(const struct step_context *context)
{
	return context->plan->install.disk->slots.format &&
	       storage_names_are_missing(context->env);
}

static int identity_check(struct step_context *context, const struct step *step,
	struct step_report *ret, struct err *err)
{
	if (lacks_storage_names(context))
		strlist_add(&ret->changes,
			"generate this machine's names for iSCSI and NVMe");
	if (slot_ids_are_shared(context))
		strlist_add(&ret->changes, "mount /var only from this machine's disk");
	return install_check_once(context, step, ret, err);
}

static int identity_apply(
	struct step_context *context, const struct step *step, struct err *err)
{
	struct strlist paths CLEANUP(strlist_done) = STRLIST_INIT;
	const struct env *env = context->env;
	/* As a node may, whose operator has removed the record of this step. */
	const bool uses_kept_role =
		context->ran_before || context->role->cluster.keeps_version ||
		context->plan->next.upgrades || context->plan->next.goes_back;

	TRY(slot_ids_apply(context, !install_is_recorded(context, step), err));
	if (install_is_recorded(context, step))
		return lacks_storage_names(context) ? storage_names_fill(env, err) : 0;
	TRY(OOM_IF(list_host_keys(env, &paths) < 0, err));
	for (size_t i = 0; i < ARRAY_LEN(shared_files); i++)
		TRY(OOM_IF(fs_glob(env->target_fd, shared_files[i], &paths) < 0, err));
	for (size_t i = 0; i < paths.count; i++)
		TRY(env_remove(env, paths.items[i], err));
	if (!uses_kept_role)
		TRY(record_forget(env->sys, env->target_fd,
			record_scopes_of_clone(env->target_fd) |
				(context->plan->next.leaves ? RECORD_SCOPE_ROLE : 0),
			err));
	for (size_t i = 0;
		i < ARRAY_LEN(seed_blockers) && context->role->os.install.user_data; i++)
		TRY(env_remove(env, seed_blockers[i], err));
	TRY(write_ids(env, err));
	TRY(storage_names_fill(env, err));
	return install_record(context, step, NULL, err);
}

const struct step_ops step_identity_ops = {.name = "identity",
	.writes_target = true,
	.compute = identity_compute,
	.check = identity_check,
	.apply = identity_apply};
