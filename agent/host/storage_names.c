/* SPDX-License-Identifier: MIT */
#include "host/storage_names.h"

#include <string.h>

#include "base/fs.h"
#include "crypto/verify.h"

const struct storage_name storage_names[STORAGE_NAME_COUNT] = {
	{"/etc/iscsi/initiatorname.iscsi",
		"InitiatorName=iqn.2016-04.com.open-iscsi:", "/usr/sbin/iscsid"},
	{"/etc/nvme/hostnqn", "nqn.2014-08.org.nvmexpress:uuid:", "/usr/sbin/nvme"},
	{"/etc/nvme/hostid", "", "/usr/sbin/nvme"},
};

struct str_path storage_name_read(const struct env *env, const struct storage_name *name)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;

	IGNORE_RESULT(env_read(env, name->path, &text, NULL));
	for (char *rest = text.bytes; rest;) {
		const char *line = str_trim(strsep(&rest, "\n"));

		if (*line && *line != '#' && !str_has_prefix(line, "InitiatorAlias") &&
			!str_has_prefix(line, "GenerateName"))
			return str_path("%s", line);
	}
	return (struct str_path){""};
}

static bool is_missing(const struct env *env, const struct storage_name *name)
{
	return (fs_exists(env->target_fd, name->path) ||
		       fs_exists(env->target_fd, name->user)) &&
	       !*storage_name_read(env, name).text;
}

bool storage_names_are_missing(const struct env *env)
{
	for (size_t i = 0; i < STORAGE_NAME_COUNT; i++)
		if (is_missing(env, &storage_names[i]))
			return true;
	return false;
}

static int write_name(
	const struct env *env, const char *path, const char *text, struct err *err)
{
	struct stat status = {.st_mode = 0644};

	IGNORE_RESULT(fs_stat(env->target_fd, path, true, &status)); /* it may be new */
	return env_write(env, path, BUF_OF(text), status.st_mode & 0777, err);
}

int storage_names_clear(const struct env *env, struct err *err)
{
	for (size_t i = 0; i < STORAGE_NAME_COUNT; i++)
		if (fs_exists(env->target_fd, storage_names[i].path))
			TRY(write_name(env, storage_names[i].path, "", err));
	return 0;
}

/* The machine ID itself must not leave the machine (machine-id(5)). The result is a UUID of version 4 (RFC 9562, 5.4). */
int storage_names_fill(const struct env *env, struct err *err)
{
	struct buf seed CLEANUP(buf_done) = BUF_INIT;
	char hex[65];

	if (!storage_names_are_missing(env))
		return 0;
	TRY(env_read(env, "/etc/machine-id", &seed, err));
	TRY(OOM_IF(buf_add_str(&seed, "storage names") < 0, err));
	TRY(verify_sha256_of(seed.bytes, seed.len, hex, err));
	for (const struct storage_name *name = storage_names;
		name < storage_names + STORAGE_NAME_COUNT; name++)
		if (is_missing(env, name))
			TRY(write_name(env, name->path,
				PATH("%s%.8s-%.4s-4%.3s-8%.3s-%.12s\n", name->prefix, hex,
					hex + 8, hex + 12, hex + 15, hex + 18),
				err));
	return 0;
}
