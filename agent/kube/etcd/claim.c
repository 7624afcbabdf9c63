/* SPDX-License-Identifier: MIT */
#include "kube/etcd/claim.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "base/fs.h"

#define BYTES_MAX 8192U

/* The value of the next line KEY=VALUE from at on, NULL when there is none. */
static const char *find_value(const char *at, const char *key, size_t *ret_len)
{
	size_t len = strlen(key);

	for (; *at; at += strcspn(at, "\n"), at += *at == '\n') {
		if (strncmp(at, key, len) != 0 || at[len] != '=')
			continue;
		*ret_len = strcspn(at + len + 1, "\n");
		return at + len + 1;
	}
	return NULL;
}

void claim_value(const struct buf *text, const char *key, char *value, size_t size)
{
	size_t len = 0;
	const char *found = find_value(buf_text(text), key, &len);

	(void)snprintf(value, size, "%.*s", (int)len, found ? found : "");
}

int claim_values(const struct buf *text, const char *key, struct strlist *ret)
{
	const char *at = buf_text(text);
	size_t len = 0;

	while ((at = find_value(at, key, &len))) {
		strlist_printf(ret, "%.*s", (int)len, at);
		at += len;
		at += *at == '\n';
	}
	return ret->failed ? -ENOMEM : 0;
}

int claim_read(const struct env *env, const char *path, const struct claim *claim,
	struct buf *ret, struct err *err)
{
	char machine[64], node[256];
	int rc = fs_read(env->target_fd, path, BYTES_MAX, ret, err);

	if (rc < 0)
		return rc == -ENOENT ? 1 : rc;
	claim_value(ret, "machine", machine, sizeof(machine));
	claim_value(ret, "node", node, sizeof(node));
	if (strcasecmp(machine, claim->machine) == 0 && strcmp(node, claim->node) == 0)
		return 0;
	return err_set(err, E_EXISTS,
		"'%s' says that machine '%s' became a control plane as '%s', and this is '%s' as '%s': put the disk back, or empty '" CLAIM_DATA_DIR
		"' and remove that file",
		path, machine, node, claim->machine, claim->node);
}

int claim_write(const struct env *env, const char *path, const struct claim *claim,
	const char *more, struct err *err)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	struct fs_content content = {.mode = 0644};

	if (buf_printf(&text, "machine=%s\nnode=%s\naddress=%s\n%s", claim->machine,
		    claim->node, claim->address, more) < 0)
		return err_errno(err, ENOMEM, "write '%s'", path);
	content.bytes = text.bytes;
	content.len = text.len;
	return fs_replace(env->sys, env->target_fd, path, &content, err);
}

/* Named as fs_replace() names its temporary files. */
static bool is_temporary(const char *name, const char *marker)
{
	size_t len = strlen(marker);

	return name[0] == '.' && strncmp(name + 1, marker, len) == 0 &&
	       strcmp(name + 1 + len, ".promenade") == 0;
}

int claim_data_found(
	const struct env *env, const char *marker, bool *ret, struct err *err)
{
	struct strlist names CLEANUP(strlist_done) = STRLIST_INIT;
	int rc = fs_list(env->target_fd, CLAIM_DATA_DIR, &names);

	*ret = false;
	if (rc < 0)
		return rc == -ENOENT ? 0
				     : err_errno(err, -rc, "list '" CLAIM_DATA_DIR "'");
	for (size_t i = 0; i < names.count; i++)
		if (strcmp(names.items[i], "lost+found") != 0 &&
			strcmp(names.items[i], CLAIM_OWN_NAME) != 0 &&
			!is_temporary(names.items[i], marker))
			*ret = true;
	return 0;
}

static bool accepts_pin(const struct claim *claim, const char *pin)
{
	for (size_t i = 0; i < claim->pins->count; i++)
		if (strcasecmp(claim->pins->items[i], pin) == 0)
			return true;
	return !claim->pins->count;
}

int claim_check_owner(const struct env *env, const char *path, const struct claim *claim,
	struct err *err)
{
	struct buf record CLEANUP(buf_done) = BUF_INIT;
	char pin[128];

	TRY(claim_read(env, path, claim, &record, err));
	claim_value(&record, "caCertHash", pin, sizeof(pin));
	if (!accepts_pin(claim, pin))
		return err_set(err, E_EXISTS,
			"this machine is a control plane of another cluster, its CA is %s: correct caCertHashes; or, to take it out of that cluster, name that pin in cluster.leave.caCertHash",
			pin);
	return 0;
}

int claim_check_record(const struct env *env, const char *path, const struct claim *claim,
	struct err *err)
{
	TRY(claim_check_owner(env, path, claim, err));
	/* Other files there are no data of etcd, which would begin an empty cluster. */
	if (!fs_exists(env->target_fd, CLAIM_MEMBER_DIR) &&
		!fs_exists(env->target_fd, CLAIM_DATA_DIR "/" CLAIM_JOIN_MARKER))
		return err_set(err, E_EXISTS,
			"this machine is a control plane, but etcd's data is not in '" CLAIM_DATA_DIR
			"': mount it; or, to join anew if the others have a quorum, stop kubelet, remove '" CLAIM_MEMBER_DIR
			"' and '%s', and reboot; else restore a snapshot by cluster.recover",
			path);
	return 0;
}

int claim_data_begin(const struct env *env, const char *marker, const struct claim *claim,
	struct err *err)
{
	char path[128];
	int fd CLEANUP(fd_close) = -1;

	TRY(fs_make_dirs(env->sys, env->target_fd, CLAIM_DATA_DIR, err));
	/* The marker comes first, so that the folder is ours whenever a kill comes. etcd
	 * ignores files that it does not know there (server/etcdmain/etcd.go,
	 * identifyDataDirOrDie). */
	(void)snprintf(path, sizeof(path), CLAIM_DATA_DIR "/%s", marker);
	TRY(claim_write(env, path, claim, "", err));
	TRY(fs_remove_tree(env->sys, env->target_fd, CLAIM_MEMBER_DIR, err));
	fd = fs_open(env->target_fd, CLAIM_DATA_DIR, O_RDONLY | O_DIRECTORY);
	if (fd < 0 || env->sys->fchmod(fd, 0700) < 0)
		return err_errno(
			err, fd < 0 ? -fd : errno, "protect '" CLAIM_DATA_DIR "'");
	return 0;
}
