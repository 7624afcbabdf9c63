/* SPDX-License-Identifier: MIT */
/* Whose disk this is. A new instance ID does not prove a clone: Proxmox derives the ID from the VM's cloud-init settings. */
#include <errno.h>
#include <string.h>
#include <sys/random.h>

#include "base/log.h"
#include "host/systemd.h"
#include "member/cloud/cloud.h"
#include "member/worker/join.h"
#include "record/format.h"
#include "steps/network/node_ip.h"

#define MACHINE_ID "/etc/machine-id"
/* What cloud-init reports when it cannot reach its data source. */
#define NO_DATA_SOURCE "iid-datasource-none"

struct owner {
	char instance[200], uuid[64], machine_id[40];
};

/* They hold the other instance's name and address, and its number of CPUs and memory size, with which kubelet would not start. */
static const char *const stale[] = {KUBELET_FLAGS_PATH,
	"/var/lib/kubelet/cpu_manager_state", "/var/lib/kubelet/memory_manager_state",
	"/var/lib/calico/nodename"};

static struct owner read_owner(const struct env *env, const char *path)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	struct owner owner = {.instance = ""};

	IGNORE_RESULT(record_read(
		env->target_fd, path, &text, NULL)); /* earlier releases wrote none */
	if (fs_read_line(env->target_fd, RECORD_INSTANCE, owner.instance,
		    sizeof(owner.instance)) < 0)
		record_value(&text, "instance", owner.instance, sizeof(owner.instance));
	record_value(&text, "uuid", owner.uuid, sizeof(owner.uuid));
	record_value(&text, "machineID", owner.machine_id, sizeof(owner.machine_id));
	return owner;
}

static int write_owner(const struct env *env, const char *path, const struct owner *owner,
	struct err *err)
{
	const struct str_path text = str_path("instance=%s\nuuid=%s\nmachineID=%s\n",
		owner->instance, owner->uuid, owner->machine_id);

	return record_holds(env->target_fd, path, BUF_OF(text.text))
		       ? 0
		       : env_write_record(env, path, BUF_OF(text.text), err);
}

static bool is_same_machine(const struct owner *owner, const struct facts *facts)
{
	return *facts->uuid && strcmp(owner->uuid, facts->uuid) == 0;
}

static bool lacks_data_source(const struct facts *facts)
{
	return !*facts->instance.id || strcmp(facts->instance.id, NO_DATA_SOURCE) == 0;
}

static bool has_control_plane(const struct env *env)
{
	return !(record_scopes_of_clone(env->target_fd) & RECORD_SCOPE_ROLE);
}

const char *cloud_instance_id(const struct facts *facts)
{
	return *facts->instance.id ? facts->instance.id : facts->uuid;
}

bool cloud_is_prepared(const struct env *env, const struct facts *facts)
{
	const struct owner owner = read_owner(env, RECORD_DISK_OWNER);

	return fs_exists(env->target_fd, RECORD_INSTANCE) &&
	       (strcmp(owner.instance, cloud_instance_id(facts)) == 0 ||
		       (lacks_data_source(facts) && is_same_machine(&owner, facts)));
}

/* udev derives the MAC address of flannel's link from the machine ID, and networkd its DHCP identity. */
static int renew_machine_id(struct env *env, struct err *err)
{
	uint8_t bytes[32];
	char hex[65];

	if (getrandom(bytes, sizeof(bytes), 0) != sizeof(bytes))
		return err_errno(err, errno, "generate a machine ID");
	str_hex32(bytes, hex);
	hex[32] = '\n';
	TRY(env_remove(env, "/var/lib/dbus/machine-id", err));
	TRY(env_write(env, MACHINE_ID, BUF_VIEW(hex, 33), 0444, err));
	if (systemd_runs(env)) /* otherwise they use the new ID from the next boot on */
		IGNORE_RESULT(systemd_call(env,
			(const char *[]){"try-restart", "systemd-journald.service",
				"systemd-udevd.service", NULL},
			NULL));
	return 0;
}

/* Without RECORD_WORKER the cluster step runs again, and asks the cluster whose certificate is on the disk. */
static int forget_owner(struct env *env, const struct owner *owner,
	const struct facts *facts, struct err *err)
{
	log_event(LOG_LEVEL_NOTICE, "instance", "other",
		"this disk was prepared as instance '%s' and is another one's now",
		owner->instance);
	if (!is_same_machine(owner, facts))
		TRY(write_owner(env, RECORD_CLONED, owner, err));
	TRY(record_forget(
		env->sys, env->target_fd, record_scopes_of_clone(env->target_fd), err));
	TRY(env_remove(env, RECORD_WORKER, err));
	return env_remove(env, RECORD_INSTANCE, err);
}

int cloud_claim_disk(struct env *env, const struct facts *facts, struct err *err)
{
	struct owner owner = read_owner(env, RECORD_DISK_OWNER);

	if (lacks_data_source(facts) && cloud_is_prepared(env, facts))
		return 0;
	if (*owner.instance && strcmp(owner.instance, cloud_instance_id(facts)) != 0)
		TRY(forget_owner(env, &owner, facts, err));
	(void)str_copy(owner.instance, sizeof(owner.instance), cloud_instance_id(facts));
	(void)str_copy(owner.uuid, sizeof(owner.uuid), facts->uuid);
	if (fs_read_line(env->target_fd, MACHINE_ID, owner.machine_id,
		    sizeof(owner.machine_id)) < 0)
		*owner.machine_id = '\0';
	return write_owner(env, RECORD_DISK_OWNER, &owner, err);
}

/* member_guard.c tells a control plane from its clone by the system UUID, and by a match that names one machine. */
static bool has_identity_check(
	const struct env *env, const struct facts *facts, const struct role *role)
{
	if (has_control_plane(env) && (!*facts->uuid || role->match.cloud))
		return false;
	return role->cluster.action != ROLE_CLUSTER_NONE || role->cluster.leave.present;
}

int cloud_separate_clone(struct env *env, const struct facts *facts,
	const struct role *role, struct err *err)
{
	const struct owner original = read_owner(env, RECORD_CLONED);
	struct err minor = ERR_INIT;

	if (!fs_exists(env->target_fd, RECORD_CLONED))
		return 0;
	if (fs_exists(env->target_fd, JOIN_KUBELET_CONF) &&
		!has_identity_check(env, facts, role))
		return err_set(err, E_EXISTS,
			"this disk has the cluster credentials of instance '%s': launch '%s' from a stock image. If this is the same VM, or replaces it permanently, rename " RECORD_CLONED,
			original.instance, role->name);
	if (has_control_plane(env))
		return 0;
	for (size_t i = 0; role->node.kubelet.present && i < ARRAY_LEN(stale); i++)
		TRY(env_remove(env, stale[i], err));
	if (*original.machine_id &&
		fs_line_is(env->target_fd, MACHINE_ID, original.machine_id) &&
		renew_machine_id(env, &minor) < 0)
		log_event(LOG_LEVEL_WARN, "instance", "warn",
			"this clone keeps the original's machine ID: %s", minor.text);
	return cloud_claim_disk(env, facts, err);
}
