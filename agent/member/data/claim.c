/* SPDX-License-Identifier: MIT */
#include "member/data/claim.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "base/fs.h"
#include "formats/json.h"
#include "kube/pki/identity.h"
#include "kube/pki/pki_stored.h"
#include "record/record.h"

int claim_refuse_name(const char *recorded, const char *wanted, struct err *err)
{
	return err_set(err, E_EXISTS,
		"this machine is the control plane '%.63s', but its role names it '%.63s'. An etcd member and its Node cannot be renamed: change 'name' back to '%.63s'. To rename one of several control planes, remove it from the cluster with 'leave' first, and then let it join under the new name",
		recorded, wanted, recorded);
}

int claim_read(const struct env *env, const char *path, const struct claim *claim,
	struct buf *ret, struct err *err)
{
	char machine[64], node[256];
	int rc = record_read(env->target_fd, path, ret, err);

	if (rc < 0)
		return rc == -ENOENT ? 1 : rc;
	record_value(ret, "machine", machine, sizeof(machine));
	record_value(ret, "node", node, sizeof(node));
	if (*node && strcmp(node, claim->node) != 0)
		return claim_refuse_name(node, claim->node, err);
	if (*node && (!claim->machine || strcasecmp(machine, claim->machine) == 0))
		return 0;
	return err_set(err, E_EXISTS,
		"'%s' says that machine '%s' became a control plane as '%.63s', which is not this one: put the disk back into that machine. If the file is damaged, or the disk is this machine's now, correct its lines 'machine=' and 'node=' (see 'promenade facts')",
		path, machine, node);
}

struct claim_marker claim_marker(const struct env *env, const char *name)
{
	struct claim_marker marker;

	(void)snprintf(
		marker.path, sizeof(marker.path), "%s/%.32s", etcd_paths(env).data, name);
	return marker;
}

int claim_refuse_data(const struct env *env, const char *maker, struct err *err)
{
	const struct etcd_paths paths = etcd_paths(env);

	return err_set(err, E_EXISTS,
		"'%.100s' holds etcd data that no %s of this agent made. To keep that cluster, restore its files in '/etc/kubernetes' and use a role with 'action: join'; or name the data in cluster.recover.file. To proceed without the data, move the contents of '%.100s' to a backup directory outside of it",
		paths.data, maker, paths.data);
}

int claim_write(const struct env *env, const char *path, const struct claim *claim,
	const char *more, struct err *err)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;

	buf_printf(&text, "machine=%s\nnode=%s\naddress=%s\n%s", claim->machine,
		claim->node, claim->address, more);
	return env_write_record(env, path, &text, err);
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
	const struct etcd_paths paths = etcd_paths(env);
	int rc = fs_list(env->target_fd, paths.data, &names);

	*ret = false;
	if (rc < 0)
		return rc == -ENOENT ? 0 : err_errno(err, -rc, "list '%s'", paths.data);
	for (size_t i = 0; i < names.count; i++)
		if (strcmp(names.items[i], "lost+found") != 0 &&
			strcmp(names.items[i], RECORD_ETCD_ASIDE) != 0 &&
			!is_temporary(names.items[i], marker))
			*ret = true;
	return 0;
}

static bool accepts_pin(const struct claim *claim, const char *pin)
{
	return !claim->pins->count || strlist_has_nocase(claim->pins, pin);
}

/* The record has the pin from before a CA rotation. */
static bool accepts_current_ca(const struct env *env, const struct claim *claim)
{
	struct pki_stored ca CLEANUP(pki_stored_done) = {.server = ""};

	return pki_stored_read(env->target_fd, IDENTITY_CA_PATH, &ca) &&
	       accepts_pin(claim, ca.info.spki_pin);
}

int claim_check_owner(const struct env *env, const char *path, const struct claim *claim,
	struct err *err)
{
	struct buf record CLEANUP(buf_done) = BUF_INIT;
	char pin[128];

	TRY(claim_read(env, path, claim, &record, err));
	record_value(&record, "caCertHash", pin, sizeof(pin));
	if (!accepts_pin(claim, pin) && !accepts_current_ca(env, claim))
		return err_set(err, E_EXISTS,
			"this machine is a control plane of another cluster, its CA is %s: correct caCertHashes; or, to take it out of that cluster, name that pin in cluster.leave.caCertHash",
			pin);
	return 0;
}

int claim_check_record(const struct env *env, const char *path, const struct claim *claim,
	struct err *err)
{
	const struct etcd_paths paths = etcd_paths(env);
	json_t *pod CLEANUP(json_done) = NULL;

	TRY(claim_check_owner(env, path, claim, err));
	/* Other files there are no data of etcd, which would begin an empty cluster. */
	if (fs_exists(env->target_fd, paths.member) ||
		fs_exists(env->target_fd, claim_marker(env, RECORD_JOIN_MARKER).path))
		return 0;
	TRY(etcd_paths_check(env, err));
	return err_set(err, E_EXISTS,
		"this machine is a control plane, but etcd's data is not in '%.100s': mount it, or %s. If the data are lost and the other control planes have a quorum, stop kubelet, move any '%.100s' to a backup directory, remove '%s', and reboot to join again. Otherwise restore a snapshot with cluster.recover",
		paths.data,
		etcd_pod_read(env, &pod, &(struct err)ERR_INIT) == 1
			? "put back etcd's static pod, which is missing and may name another directory"
			: "move the directory 'member' back",
		paths.member, path);
}

int claim_data_begin(const struct env *env, const char *marker, const struct claim *claim,
	struct err *err)
{
	const struct etcd_paths paths = etcd_paths(env);
	int fd CLEANUP(fd_close) = -1;

	TRY(etcd_paths_check(env, err));
	TRY(fs_make_dirs(env->sys, env->target_fd, paths.data, err));
	/* The marker comes first, so that the folder is ours whenever a kill comes. etcd
	 * ignores files that it does not know there (server/etcdmain/etcd.go,
	 * identifyDataDirOrDie). */
	TRY(claim_write(env, claim_marker(env, marker).path, claim, "", err));
	TRY(env_remove_tree(env, paths.member, err));
	fd = fs_open(env->target_fd, paths.data, O_RDONLY | O_DIRECTORY);
	if (fd < 0 || env->sys->fchmod(fd, 0700) < 0)
		return err_errno(err, fd < 0 ? -fd : errno, "protect '%s'", paths.data);
	return 0;
}
