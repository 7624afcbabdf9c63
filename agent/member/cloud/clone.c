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

/* They hold the other instance's address, and its number of CPUs and memory size, with which kubelet would not start. */
static const char *const stale[] = {KUBELET_FLAGS_PATH,
	"/var/lib/kubelet/cpu_manager_state", "/var/lib/kubelet/memory_manager_state"};

static struct owner read_owner(const struct env *env)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	struct owner owner;

	IGNORE_RESULT(record_read(env->target_fd, RECORD_DISK_OWNER, &text,
		NULL)); /* earlier releases wrote none */
	if (fs_read_line(env->target_fd, RECORD_INSTANCE, owner.instance,
		    sizeof(owner.instance)) < 0)
		record_value(&text, "instance", owner.instance, sizeof(owner.instance));
	record_value(&text, "uuid", owner.uuid, sizeof(owner.uuid));
	record_value(&text, "machineID", owner.machine_id, sizeof(owner.machine_id));
	return owner;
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
	const struct owner owner = read_owner(env);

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
	const struct str_path line = str_path("%s\n", owner->instance);
	const bool is_same = is_same_machine(owner, facts);
	struct err minor = ERR_INIT;

	log_event(LOG_LEVEL_NOTICE, "instance", "other",
		"this disk was prepared as instance '%s' and is another one's now",
		owner->instance);
	if (!is_same || fs_exists(env->target_fd, RECORD_WORKER))
		TRY(env_write_record(env, RECORD_CLONED, BUF_OF(line.text), err));
	TRY(record_forget(
		env->sys, env->target_fd, record_scopes_of_clone(env->target_fd), err));
	TRY(env_remove(env, RECORD_WORKER, err));
	if (!is_same && !has_control_plane(env)) {
		for (size_t i = 0; i < ARRAY_LEN(stale); i++)
			TRY(env_remove(env, stale[i], err));
		if (*owner->machine_id &&
			fs_line_is(env->target_fd, MACHINE_ID, owner->machine_id) &&
			renew_machine_id(env, &minor) < 0)
			log_event(LOG_LEVEL_WARN, "instance", "warn",
				"this clone keeps the original's machine ID: %s",
				minor.text);
	}
	return env_remove(env, RECORD_INSTANCE, err);
}

int cloud_claim_disk(struct env *env, const struct facts *facts, struct err *err)
{
	struct owner owner = read_owner(env);
	struct buf text CLEANUP(buf_done) = BUF_INIT;

	if (lacks_data_source(facts) && cloud_is_prepared(env, facts))
		return 0;
	if (*owner.instance && strcmp(owner.instance, cloud_instance_id(facts)) != 0)
		TRY(forget_owner(env, &owner, facts, err));
	if (fs_read_line(env->target_fd, MACHINE_ID, owner.machine_id,
		    sizeof(owner.machine_id)) < 0)
		*owner.machine_id = '\0';
	buf_printf(&text, "instance=%s\nuuid=%s\nmachineID=%s\n",
		cloud_instance_id(facts), facts->uuid, owner.machine_id);
	return record_holds(env->target_fd, RECORD_DISK_OWNER, &text)
		       ? 0
		       : env_write_record(env, RECORD_DISK_OWNER, &text, err);
}

/* member_guard.c tells a control plane from its clone by the system UUID. */
int cloud_check_clone(const struct env *env, const struct facts *facts,
	const struct role *role, struct err *err)
{
	const bool is_checked = role->cluster.leave.present ||
				(role->cluster.action != ROLE_CLUSTER_NONE &&
					(*facts->uuid || !has_control_plane(env)));
	char original[200];

	if (is_checked || !fs_exists(env->target_fd, JOIN_KUBELET_CONF) ||
		fs_read_line(env->target_fd, RECORD_CLONED, original, sizeof(original)) <
			0)
		return 0;
	return err_set(err, E_EXISTS,
		"this disk has the cluster credentials of instance '%s': launch '%s' from a stock image. If this is the same VM with a new instance ID, rename " RECORD_CLONED,
		original, role->name);
}
