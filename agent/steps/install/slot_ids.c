/* SPDX-License-Identifier: MIT */
/* Gives an installation of the node OS its own IDs, so that it never mounts another machine's disk (node-os.md#ids). */
#include "steps/install/slot_parts.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "base/fs.h"
#include "base/le.h"
#include "base/random.h"
#include "formats/fstab.h"
#include "model/disk/slots.h"
#include "steps/edit/own_units.h"

#define BLOCK_BYTES 4096U
#define ROOT_PARAMETER "root=UUID="
#define FSTAB_PATH "/etc/fstab"

/* In the ext4 superblock (Documentation/filesystems/ext4/super.rst). */
enum {
	SUPER = 1024,
	MAGIC = 0x38,
	INCOMPAT = 0x60,
	RO_COMPAT = 0x64,
	UUID = 0x68,
	CHECKSUM = 0x3fc
};
enum {
	INCOMPAT_CSUM_SEED = 0x2000,
	RO_COMPAT_GDT_CSUM = 0x10,
	RO_COMPAT_METADATA_CSUM = 0x400
};

static uint32_t crc32c(const unsigned char *bytes, size_t len)
{
	uint32_t crc = ~0U;

	while (len--) {
		crc ^= *bytes++;
		for (int bit = 0; bit < 8; bit++)
			crc = crc >> 1 ^ (crc & 1 ? 0x82f63b78U : 0);
	}
	return crc;
}

int slot_renew_uuid(
	unsigned char *start, char ret_old[37], char ret_new[37], struct err *err)
{
	unsigned char *super = start + SUPER;

	if (le_read(super + MAGIC, 2) != 0xef53 ||
		(le_read(super + RO_COMPAT, 4) &
				(RO_COMPAT_GDT_CSUM | RO_COMPAT_METADATA_CSUM) &&
			!(le_read(super + INCOMPAT, 4) & INCOMPAT_CSUM_SEED)))
		return err_set(err, E_INSTALL,
			"the image's root must be ext4 with the feature metadata_csum_seed");
	uuid_format(super + UUID, ret_old);
	TRY(random_bytes(super + UUID, 16, err));
	uuid_format(super + UUID, ret_new);
	le_write(super + CHECKSUM, 4, crc32c(super, CHECKSUM));
	return 0;
}

bool slot_has_standard_ids(struct gpt *gpt)
{
	struct gpt_partition part;

	/* The first field of ID_PREFIX in initramfs/node-os/node_disk.py. */
	return gpt_partition(gpt, SLOT_VAR, &part) &&
	       le_read(gpt_entry(gpt, SLOT_VAR) + 16, 4) == 0x70726f6d;
}

int slot_renew_partuuids(struct gpt *gpt, struct err *err)
{
	struct gpt_partition part;

	for (unsigned int number = 1; number <= SLOT_VAR; number++)
		if (gpt_partition(gpt, number, &part))
			TRY(random_bytes(gpt_entry(gpt, number) + 16, 16, err));
	return 0;
}

/* A file system that cannot get another UUID keeps its own. So does a /var that slot_ids_apply() would not find in fstab. */
int slot_renew_filesystems(
	const struct install_disk *disk, unsigned char *buffer, struct err *err)
{
	const unsigned int numbers[] = {disk->slots.slot, SLOT_VAR};
	struct gpt_partition part;
	char old[37], new[37];

	for (size_t i = 0;
		i < ARRAY_LEN(numbers) && gpt_partition(&disk->gpt, numbers[i], &part);
		i++) {
		if (pread(disk->fd, buffer, BLOCK_BYTES, (off_t)part.start_bytes) < 0)
			return err_errno(err, errno, "read from %s", disk->choice->name);
		if (slot_renew_uuid(buffer, old, new, err) == 0 &&
			(numbers[i] != SLOT_VAR ||
				strcmp(old, SLOTS_IMAGE_VAR_UUID) == 0))
			TRY(install_disk_put(
				disk, buffer, BLOCK_BYTES, part.start_bytes, err));
	}
	return 0;
}

int slot_replace_text(const struct env *env, const char *path, const char *from,
	const char *to, struct err *err)
{
	struct buf old CLEANUP(buf_done) = BUF_INIT, new CLEANUP(buf_done) = BUF_INIT;
	const char *rest = NULL;
	struct stat status;

	TRY(env_read_optional(env, path, &old, err));
	rest = buf_text(&old);
	if (!*from || !strstr(rest, from) || strcmp(from, to) == 0 ||
		fs_stat(env->target_fd, path, true, &status) < 0)
		return 0;
	for (const char *at; (at = strstr(rest, from)); rest = at + strlen(from))
		buf_printf(&new, "%.*s%s", (int)(at - rest), rest, to);
	buf_add_str(&new, rest);
	return env_write(env, path, &new, status.st_mode & 0777, err);
}

static const struct fact_partition *find_var(const struct step_context *context)
{
	const struct fact_disk *disk = context->plan->install.disk;

	return disk->slots.format ? slots_filesystem(context->facts, disk, SLOT_VAR)
				  : NULL;
}

void slot_ids_edit(const struct step_context *context, struct edits *ret)
{
	const struct fact_partition *var = find_var(context);

	if (!var || strcmp(var->uuid, SLOTS_IMAGE_VAR_UUID) != 0)
		return;
	edits_add_unit(ret, "installation-id.sh", NULL);
	edits_add_unit(ret, "installation-var.rules", NULL);
}

/* Returns the line of fstab if it names /var as the image does. Another line may name a retired disk so. */
static struct str_path find_shared_line(const struct step_context *context)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	struct fstab fstab CLEANUP(fstab_done) = {NULL, 0};
	const struct fstab_entry *entry = NULL;
	const char *line = NULL;

	if (find_var(context) && !slots_role_names_image_var(context->role) &&
		env_read(context->env, FSTAB_PATH, &text, NULL) == 0 &&
		fstab_parse(buf_text(&text), text.len, &fstab) == 0)
		entry = fstab_find(&fstab, "/var");
	if (!entry || strcmp(entry->spec, SLOTS_IMAGE_VAR) != 0)
		return (struct str_path){""};
	line = buf_text(&text);
	for (unsigned int number = 1; number < entry->line; number++)
		line = str_next_line(line);
	line += strspn(line, " \t");
	return str_path("%.*s", (int)strcspn(line, "\n"), line);
}

bool slot_ids_are_shared(const struct step_context *context)
{
	return *find_shared_line(context).text;
}

/* Only the boot entry still has the UUID that the root had in the image, so it is changed last. */
static int adopt_root(const struct step_context *context, struct err *err)
{
	struct buf menu CLEANUP(buf_done) = BUF_INIT;
	const struct fact_partition *root = NULL;
	const char *parameter = NULL;
	char old[37] = "";

	TRY(slots_find_root(context->facts, context->plan->install.disk, &root, err));
	TRY(env_read_optional(context->env, SLOT_MENU_PATH, &menu, err));
	parameter = strstr(buf_text(&menu), ROOT_PARAMETER);
	if (parameter && strspn(parameter + strlen(ROOT_PARAMETER),
				 "0123456789abcdef-") == sizeof(old) - 1)
		memcpy(old, parameter + strlen(ROOT_PARAMETER), sizeof(old) - 1);
	TRY(slot_replace_text(context->env, FSTAB_PATH, old, root->uuid, err));
	return slot_replace_text(context->env, SLOT_MENU_PATH, old, root->uuid, err);
}

int slot_ids_apply(const struct step_context *context, bool is_new, struct err *err)
{
	const struct fact_partition *var = find_var(context);
	struct str_path line, spec;

	if (!var)
		return 0;
	if (is_new && !role_root_is_named(&context->role->os.root))
		TRY(adopt_root(context, err));
	line = find_shared_line(context);
	if (!*line.text)
		return 0;
	spec = strcmp(var->uuid, SLOTS_IMAGE_VAR_UUID) == 0
		       ? str_path(SLOTS_VAR_LINK, context->plan->install.disk->slots.id)
		       : str_path("UUID=%s", var->uuid);
	return slot_replace_text(context->env, FSTAB_PATH, line.text,
		PATH("%s%s", spec.text, line.text + strlen(SLOTS_IMAGE_VAR)), err);
}
