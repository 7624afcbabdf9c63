/* SPDX-License-Identifier: MIT */
#include "command/first_boot_notice.h"

#include <limits.h>
#include <stdio.h>
#include <string.h>

#include "base/fs.h"
#include "base/log.h"
#include "record/record.h"
#include "units/units.h"

/* cloud-init, doc/rtd/reference/modules: scripts_per_boot */
#define FOLDER "/var/lib/cloud/scripts/per-boot"
#define PREFIX "promenade: "

/* U+2215, which looks like a slash and may be in a file's name. */
#define SLASH "\xe2\x88\x95"

/* Of the reason only what no shell and no terminal gives a meaning: others see the name. */
static void file_name(const char *reason, char name[NAME_MAX + 1])
{
	static const char safe[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
				   "0123456789 '()+,-.:;=?@_%";
	size_t len = strlen(PREFIX);

	memcpy(name, PREFIX, len);
	for (; *reason; reason++) {
		size_t size = *reason == '/' ? strlen(SLASH) : 1;

		if (len + size > NAME_MAX)
			break;
		memcpy(name + len,
			*reason == '/'          ? SLASH
			: strchr(safe, *reason) ? reason
						: "_",
			size);
		len += size;
	}
	name[len] = '\0';
}

/* Removes all our scripts but the one called name. */
static int remove_others(const struct env *env, const char *name, struct err *err)
{
	struct strlist names CLEANUP(strlist_done) = STRLIST_INIT;

	IGNORE_RESULT(fs_list(env->target_fd, FOLDER, &names));
	for (size_t i = 0; i < names.count; i++) {
		if (!str_has_prefix(names.items[i], PREFIX) ||
			strcmp(names.items[i], name) == 0)
			continue;
		TRY(env_remove(env, PATH(FOLDER "/%s", names.items[i]), err));
	}
	return 0;
}

/* The reason may quote anybody, and is therefore no part of the script, which finds it from
 * its own place. */
static int write_script(
	const struct env *env, const char *name, const char *reason, struct err *err)
{
	char text[ERR_TEXT_MAX + 16];

	(void)snprintf(text, sizeof(text), PREFIX "%s\n", reason);
	TRY(env_write_record(env, RECORD_REASON, BUF_OF(text), err));
	return env_write(env, PATH(FOLDER "/%s", name),
		BUF_OF(unit_text("first-boot-notice.sh")), 0755, err);
}

void first_boot_notice(const struct env *env, const char *reason)
{
	char name[NAME_MAX + 1] = "";
	struct err err = ERR_INIT;
	int rc;

	if (!fs_exists(env->target_fd, FOLDER))
		return;
	if (reason)
		file_name(reason, name);
	rc = reason ? write_script(env, name, reason, &err)
		    : env_remove(env, RECORD_REASON, &err);
	if (rc == 0)
		rc = remove_others(env, name, &err);
	if (rc < 0)
		log_event(LOG_LEVEL_WARN, "instance", "warn", "%s, ignoring", err.text);
}
